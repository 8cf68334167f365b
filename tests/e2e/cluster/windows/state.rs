//! A window has its own state, tools and long calls at a `per_session` command and at a URL with sessions.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_protocol::mcp::header;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::mcp::Era;
use troupe_tests::window::{Window, WindowOptions, success_text};
use troupe_tests::{Answer, Api, Cluster, Node, eventually};

use super::workbench::{Workbench, add, serve_url};

/// The generations of three windows. Modern ones have no MCP session that would tell them apart.
const ERAS: [Era; 3] = [Era::Modern, Era::Modern, Era::Legacy];

#[tokio::test]
async fn each_window_has_its_own_state_by_every_way_in() {
    let Some(workbench) = Workbench::new() else { return };
    let cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let _web = workbench.add_own_and_web(first).await;
    let personal = ["--header", "X-Token=${secret:mine/token}"];
    let _mail = serve_url(first, "mail", &personal, &workbench.command).await;
    let account = json!({ "values": { "token": "a-token" } });
    first.api.put("/api/v1/accounts/mail", &account).await.ok();
    for server in ["own", "web", "mail"] {
        assert_separate_at_mcp(&cluster, server).await;
        assert_separate_at_its_address(&cluster, server).await;
    }
    let mut window = Window::open(&cluster.nodes[1], Era::Modern).await;
    let has_token = window
        .call("mail__has_token", json!({ "token": "a-token" }))
        .await;
    assert_eq!(has_token, "true");
}

async fn assert_separate_at_mcp(cluster: &Cluster, server: &str) {
    let mut windows = Vec::new();
    for (number, era) in ERAS.into_iter().enumerate() {
        let mut window = Window::open(&cluster.nodes[number], era).await;
        let item = format!("window-{number}");
        assert_eq!(add(&mut window, server, &item).await, item, "{server}");
        windows.push((window, item));
    }
    for (mut window, item) in windows {
        let wrapped = json!({ "server": server, "tool": "add", "arguments": { "item": "wrapped" } });
        let items = window.call("call_tool", wrapped).await;
        assert_eq!(items, format!("{item} wrapped"), "{server}");
        let code = format!("return await call('{server}__add', {{item: 'scripted'}})");
        let items = window.call("run_script", json!({ "code": code })).await;
        assert_eq!(items, format!("{item} wrapped scripted"), "{server}");
        window.close().await;
    }
}

async fn assert_separate_at_its_address(cluster: &Cluster, server: &str) {
    let mut windows = Vec::new();
    for (number, era) in ERAS.into_iter().enumerate() {
        let mut options = WindowOptions::new(&cluster.nodes[number], era);
        options.arguments.push(server.to_owned());
        let mut window = options.open().await;
        let item = format!("window-{number}");
        assert_eq!(
            window.call("add", json!({ "item": item })).await,
            item,
            "{server}"
        );
        windows.push((window, item));
    }
    for (mut window, item) in windows {
        let items = window.call("add", json!({ "item": "again" })).await;
        assert_eq!(items, format!("{item} again"), "{server}");
        window.close().await;
    }
}

/// Adds an item over HTTP, always with the same name of a window.
async fn add_with_fixed_name(api: &Api, server: &str, item: &str) -> String {
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    let params = json!({ "name": "add", "arguments": { "item": item }, "_meta": meta });
    let request = api
        .request(Method::POST, &format!("/mcp/servers/{server}"))
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", "tools/call")
        .header("mcp-name", "add")
        .header(header::WINDOW, "0123456789abcdef0123456789abcdef")
        .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params }));
    success_text(&Answer::of(request).await.json())
}

#[tokio::test]
async fn a_name_is_one_window_at_every_node_and_another_window_with_another_key() {
    let Some(workbench) = Workbench::new() else { return };
    let cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let _web = workbench.add_own_and_web(first).await;
    first.cli(&["user", "add", "ada"]).await.ok();
    for device in ["laptop", "desktop"] {
        let key = first.cli(&["key", "add", device, "--user", "ada"]).await.ok();
        let mut expected = Vec::new();
        for node in &cluster.nodes {
            let api = node.api.with_key(Some(key.trim()));
            expected.push(device);
            for server in ["own", "web"] {
                let items = add_with_fixed_name(&api, server, device).await;
                assert_eq!(items, expected.join(" "), "{server}");
            }
        }
    }
}

#[tokio::test]
async fn an_unlocked_tool_is_listed_only_for_its_window() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    let _web = workbench.add_own_and_web(&node).await;
    for era in Era::BOTH {
        for capabilities in [json!({}), json!({ "elicitation": { "form": {} } })] {
            let options = || WindowOptions {
                capabilities: capabilities.clone(),
                ..WindowOptions::new(&node, era)
            };
            let mut unlocking = options().open().await;
            let mut other = options().open().await;
            for server in ["own", "web"] {
                let extra = format!("{server}__extra");
                let case = format!("{extra}, {era:?} with {capabilities}");
                assert!(!unlocking.lists_tool(&extra).await, "{case}");
                unlocking.call(&format!("{server}__unlock"), json!({})).await;
                // The node handles the server's notification beside the result.
                let is_listed = async || unlocking.lists_tool(&extra).await.then_some(());
                eventually(&case, SETTLED_WITHIN, is_listed).await;
                assert_eq!(unlocking.call(&extra, json!({})).await, "extra", "{case}");
                assert!(!other.lists_tool(&extra).await, "{case}");
            }
            unlocking.close().await;
            other.close().await;
        }
    }
}

/// The ID of the call, if the response is an early answer.
fn long_call_id(response: &Value) -> Option<&str> {
    response["result"]["_meta"]["troupe/longCall"]["id"].as_str()
}

async fn begin_long_call(window: &mut Window, server: &str, job: &str) -> String {
    let response = window
        .try_call(&format!("{server}__work"), json!({ "job": job }))
        .await;
    let id = long_call_id(&response).unwrap_or_else(|| panic!("not an early answer: {response}"));
    id.to_owned()
}

async fn read_result(window: &mut Window, id: &str) -> String {
    eventually("the end of the long call", SETTLED_WITHIN, async || {
        let response = window.try_call("read_result", json!({ "result": id })).await;
        long_call_id(&response).is_none().then(|| success_text(&response))
    })
    .await
}

#[tokio::test]
async fn a_long_call_joins_that_of_another_window_only_where_they_share_the_state() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    let early = "--answer-within=work=100ms";
    node.add_server_with("shared", &[early], &workbench.command).await;
    node.add_server_with("own", &[early, "--sharing=per_session"], &workbench.command)
        .await;
    let _web = serve_url(&node, "web", &[early], &workbench.command).await;
    for era in Era::BOTH {
        let mut first = Window::open(&node, era).await;
        let mut second = Window::open(&node, era).await;
        for server in ["own", "web"] {
            let job = format!("{server}-{era:?}");
            add(&mut first, server, "a").await;
            add(&mut second, server, "b").await;
            let first_id = begin_long_call(&mut first, server, &job).await;
            let second_id = begin_long_call(&mut second, server, &job).await;
            assert_ne!(first_id, second_id, "{job}");
            assert_eq!(begin_long_call(&mut first, server, &job).await, first_id, "{job}");
            workbench.release(&job);
            for (window, id, expected) in [
                (&mut second, second_id, "done: [b]"),
                (&mut first, first_id, "done: [a]"),
            ] {
                // The two may share files, so a second line can say that the other call has outdated the result.
                assert_eq!(
                    read_result(window, &id).await.lines().next(),
                    Some(expected),
                    "{job}"
                );
            }
            assert_eq!(workbench.count_event(&format!("began {job}")), 2);
        }

        let job = format!("shared-{era:?}");
        let id = begin_long_call(&mut first, "shared", &job).await;
        first.close().await;
        assert_eq!(begin_long_call(&mut second, "shared", &job).await, id, "{job}");
        workbench.release(&job);
        assert_eq!(read_result(&mut second, &id).await, "done: []", "{job}");
        assert_eq!(workbench.count_event(&format!("began {job}")), 1);
    }
}

#[tokio::test]
async fn a_call_that_is_approved_after_its_window_has_closed_finds_the_state() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    let options = ["--answer-within=work=100ms", "--sharing=per_session"];
    node.add_server_with("own", &options, &workbench.command).await;
    node.cli(&[
        "access",
        "ask",
        "everyone",
        "own",
        "--tool",
        "work",
        "--approver",
        "caller",
    ])
    .await
    .ok();
    // Without forms, in which the window itself would approve.
    let mut options = WindowOptions::new(&node, Era::Modern);
    options.capabilities = json!({});
    let mut window = options.open().await;
    add(&mut window, "own", "a").await;
    let id = begin_long_call(&mut window, "own", "late").await;
    let approval = eventually("the request for approval", SETTLED_WITHIN, async || {
        let page = node.api.try_get("/api/v1/approvals").await?;
        page["items"][0]["id"].as_str().map(str::to_owned)
    })
    .await;
    window.close().await;
    workbench.release("late");
    node.cli(&["approval", "approve", &approval]).await.ok();
    let mut later = Window::open(&node, Era::Modern).await;
    assert_eq!(read_result(&mut later, &id).await, "done: [a]");
}
