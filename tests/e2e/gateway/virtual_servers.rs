//! Virtual servers over real ones: a legacy server that is a process and one over HTTP of both eras, seen by clients of
//! both eras; made by the command line, kept by the cluster.

use std::time::Duration;

use rmcp::model::{GetPromptRequestParams, ReadResourceRequestParams};
use serde_json::{Value, json};
use troupe_tests::conformance::Fixture;
use troupe_tests::mcp::{Client, Era, call, text, tool_names, try_connect};
use troupe_tests::{Cluster, Node, eventually};

const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");

/// As an administrator would write it.
const DESK: &str = r#"
title = "Desk"
description = "What the desk may use"

[[items]]
server = "process"
name = "greet"
as = "welcome"
title = "Welcome"
description = "Welcomes the world"
fixed = { name = "world" }

[[items]]
server = "remote"
name = "test_custom_header"
as = "say"

[[items]]
server = "remote"
name = "slow_compute"
fixed = { seconds = 30 }
hidden = ["label"]
timeout_ms = 300

[[items]]
kind = "prompt"
server = "process"
name = "test_prompt_with_arguments"
as = "brief"
fixed = { arg1 = "fixed" }

[[items]]
kind = "resource"
server = "process"
name = "test://static-text"
as = "desk://text"

[[items]]
kind = "resource_template"
server = "remote"
name = "test://template/{id}/data"
"#;

/// A node with the two servers and the virtual one over them.
async fn desk() -> (Node, Fixture, String) {
    let node = Node::start().await;
    let fixture = Fixture::start(FIXTURE, "both").await;
    let process = [FIXTURE, "legacy", "--stdio"].map(str::to_owned);
    node.add_server("process", &process).await;
    // One server for each era. The fixture's slow tool waits as long as it is told only in the modern one.
    let remote = [
        "server",
        "add",
        "remote",
        "--url",
        &fixture.url,
        "--generation",
        "modern",
    ];
    node.cli(&remote).await.ok();
    node.wait_online("remote").await;
    let file = node.scratch().join("desk.toml");
    std::fs::write(&file, DESK).unwrap();
    let file = file.display().to_string();
    let said = node.cli(&["virtual", "add", "desk", "--file", &file]).await.ok();
    (node, fixture, said)
}

#[tokio::test]
async fn clients_of_both_eras_use_a_virtual_server_over_both_eras() {
    let (node, _fixture, said) = desk().await;
    assert!(
        said.contains("/mcp/virtual/desk") && !said.contains("warning"),
        "{said}"
    );
    for era in Era::BOTH {
        let client = node.mcp("/mcp/virtual/desk", era).await;
        assert_eq!(
            tool_names(&client).await,
            ["welcome", "say", "slow_compute"],
            "{era:?}"
        );
        let tools = serde_json::to_value(client.list_all_tools().await.unwrap()).unwrap();
        assert_eq!(tools[0]["title"], "Welcome");
        assert_eq!(
            tools[0]["inputSchema"]["properties"],
            json!({}),
            "what is fixed is not shown"
        );
        assert_eq!(tools[0]["inputSchema"].get("required"), None);

        assert_eq!(
            text(&call(&client, "welcome", json!({})).await.unwrap()),
            "Hello, world!"
        );
        assert_eq!(
            text(&call(&client, "say", json!({ "value": "Hé!" })).await.unwrap()),
            "Hé!"
        );
        for (tool, arguments, named) in [
            ("welcome", json!({ "name": "me" }), "name"),
            ("slow_compute", json!({ "label": "x" }), "label"),
            ("greet", json!({ "name": "me" }), "desk has no tool"),
            ("process__greet", json!({ "name": "me" }), "desk has no tool"),
            ("find_tools", json!({ "query": "x" }), "desk has no tool"),
            ("slow_compute", json!({}), "300 ms"),
        ] {
            let refused = call(&client, tool, arguments).await.unwrap_err().to_string();
            assert!(refused.contains(named), "{era:?} {tool}: {refused}");
        }

        let prompts = serde_json::to_value(client.list_all_prompts().await.unwrap()).unwrap();
        assert_eq!(prompts[0]["name"], "brief");
        assert_eq!(prompts[0]["arguments"].as_array().unwrap().len(), 1, "{prompts}");
        let arguments = json!({ "arg2": "given" }).as_object().unwrap().clone();
        let prompt = GetPromptRequestParams::new("brief").with_arguments(arguments);
        let prompt = serde_json::to_value(client.get_prompt(prompt).await.unwrap()).unwrap();
        assert!(
            prompt.to_string().contains("arg1='fixed', arg2='given'"),
            "{prompt}"
        );

        let resources = serde_json::to_value(client.list_all_resources().await.unwrap()).unwrap();
        assert_eq!(
            (resources.as_array().unwrap().len(), &resources[0]["uri"]),
            (1, &json!("desk://text"))
        );
        let templates = client.list_all_resource_templates().await.unwrap();
        assert_eq!(templates.len(), 1);
        let read = async |uri: &str| {
            let read = client.read_resource(ReadResourceRequestParams::new(uri)).await;
            read.map(|result| serde_json::to_value(result).unwrap())
        };
        assert_eq!(
            read("desk://text").await.unwrap()["contents"][0]["uri"],
            "desk://text"
        );
        let record = read("test://template/7/data").await.unwrap();
        assert!(record.to_string().contains("Data for ID: 7"), "{record}");
        for unchosen in [
            "test://static-text",
            "test://template/7/8/data",
            "test://static-binary",
        ] {
            assert!(read(unchosen).await.is_err(), "{era:?}: {unchosen} was read");
        }
        client.cancel().await.unwrap();
    }
}

#[tokio::test]
async fn virtual_servers_are_administered_by_administrators_and_everything_is_said_clearly() {
    let (node, _fixture, _) = desk().await;
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "user", "role": "user" }))
        .await
        .ok();
    let user = node.api.with_key(key["key"].as_str());
    let listed = user.get("/api/v1/virtual").await.ok();
    assert_eq!(
        listed["items"][0]["servers"],
        json!(["process", "remote"]),
        "{listed}"
    );
    assert!(
        !listed.to_string().contains("world"),
        "fixed values are not for users: {listed}"
    );
    for refused in [
        user.get("/api/v1/virtual/desk").await,
        user.put("/api/v1/virtual/desk", &json!({ "items": [] })).await,
        user.delete("/api/v1/virtual/desk").await,
    ] {
        refused.problem(403, "T4002");
    }

    let put = async |items: Value| {
        node.api
            .put("/api/v1/virtual/other", &json!({ "items": items }))
            .await
    };
    let twice = json!([{ "server": "process", "name": "greet" }, { "server": "remote", "name": "greet" }]);
    put(twice).await.problem(422, "T2012");
    let hidden = json!([{ "server": "process", "name": "greet", "hidden": ["name"] }]);
    let problem = put(hidden).await.problem(422, "T2013");
    assert!(
        problem["detail"].as_str().unwrap().contains("\"name\""),
        "{problem}"
    );
    let elsewhere = json!([
        { "server": "nobody", "name": "x" },
        { "server": "process", "name": "nothing" },
        { "server": "process", "name": "greet", "fixed": { "nam": "x" } },
    ]);
    let warnings = put(elsewhere).await.ok()["warnings"].clone();
    assert_eq!(warnings.as_array().unwrap().len(), 3, "{warnings:#}");
    let shown = node.cli(&["virtual", "show", "other"]).await.ok();
    assert_eq!(shown.matches("warning: ").count(), 3, "{shown}");
    assert!(node.cli(&["virtual", "list"]).await.ok().contains("desk"));

    node.cli(&["virtual", "remove", "other"]).await.ok();
    node.api.get("/api/v1/virtual/other").await.problem(404, "T2011");
    let gone = node.cli(&["virtual", "remove", "other"]).await.failed();
    assert!(gone.contains("T2011"), "{gone}");
    let audit = node.wait_audited("limit=20", "virtual.remove").await.to_string();
    assert!(
        audit.contains("virtual.put") && audit.contains("virtual.remove"),
        "{audit}"
    );
}

#[tokio::test]
async fn call_tool_works_by_every_way_in_and_sloppy_arguments_are_read() {
    let (node, _fixture, _) = desk().await;
    let definition = json!({ "items": [{ "server": "troupe", "name": "call_tool", "as": "run" }] });
    node.api.put("/api/v1/virtual/runner", &definition).await.ok();
    let wrapped = json!({ "name": "process__greet", "arguments": r#"{"name":"you"}"# });
    for era in Era::BOTH {
        for (path, tool) in [
            ("/mcp/servers/troupe", "call_tool"),
            ("/mcp/virtual/runner", "run"),
        ] {
            let client = node.mcp(path, era).await;
            let called = call(&client, tool, wrapped.clone()).await.unwrap();
            assert_eq!(text(&called), "Hello, you!", "{path}");
        }
        let client = node.mcp("/mcp", era).await;
        for (limit, is_error) in [("3", false), ("three", true)] {
            let found = call(&client, "find_tools", json!({ "query": "greet", "limit": limit }))
                .await
                .unwrap();
            assert_eq!(found.is_error == Some(true), is_error, "{found:?}");
        }
    }
    let printed = node
        .cli(&["tool", "call", "troupe", "call_tool", &wrapped.to_string()])
        .await
        .ok();
    assert!(printed.contains("Hello, you!"), "{printed}");
    let rule = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["runner"], "tools": ["run"] });
    let key = node.cli(&["key", "add", "small"]).await.ok();
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    let client =
        troupe_tests::mcp::connect(&node.url("/mcp/virtual/runner"), Some(key.trim()), Era::Modern).await;
    let denied = call(&client, "run", wrapped).await.unwrap();
    assert_eq!(denied.is_error, Some(true), "{denied:?}");
}

/// Without it a client would be given every tool of every server with each conversation.
#[tokio::test]
async fn a_key_may_be_listed_the_search_alone_and_still_call_everything() {
    let (node, _fixture, _) = desk().await;
    let key = node
        .cli(&["key", "add", "small", "--tools-shown", "search"])
        .await
        .ok();
    let listed = node.cli(&["key", "list", "--json"]).await.json().to_string();
    assert!(listed.contains(r#""tools":"search""#), "{listed}");
    for era in Era::BOTH {
        let client = troupe_tests::mcp::connect(&node.url("/mcp"), Some(key.trim()), era).await;
        assert_eq!(tool_names(&client).await, ["find_tools", "call_tool"], "{era:?}");
        let arguments = json!({ "server": "process", "tool": "greet", "arguments": { "name": "you" } });
        let called = call(&client, "call_tool", arguments).await.unwrap();
        assert!(text(&called).contains("Hello, you!"), "{called:?}");
        let named = call(&client, "process__greet", json!({ "name": "you" }))
            .await
            .unwrap();
        assert_eq!(text(&named), "Hello, you!");
        client.cancel().await.unwrap();
        let all = node.mcp("/mcp", era).await;
        assert!(
            tool_names(&all).await.contains(&"process__greet".to_owned()),
            "others see everything"
        );
        all.cancel().await.unwrap();
    }
}

#[tokio::test]
async fn a_virtual_server_outlives_the_node_where_it_was_made() {
    let mut cluster = Cluster::start(3).await;
    let folder = troupe_tests::journal::folder_in_memory();
    let journal = troupe_tests::journal::Journal::new(folder.path(), "notes");
    cluster.nodes[0]
        .add_server("notes", &journal.command(JOURNAL_SERVER, "notes"))
        .await;
    let tools = cluster.nodes[0].api.get("/api/v1/servers/notes/tools").await.ok();
    let tool = tools["items"][0]["name"].as_str().unwrap().to_owned();
    let items = json!({ "items": [{ "server": "notes", "name": tool, "as": "renamed" }] });
    cluster.nodes[0]
        .api
        .put("/api/v1/virtual/desk", &items)
        .await
        .ok();
    cluster.kill(0).await;
    let node = &cluster.nodes[1];
    let address = node.url("/mcp/virtual/desk");
    for era in Era::BOTH {
        // It is there when the node has applied it, which may take another leader.
        let listed = eventually("the tool at another node", Duration::from_secs(60), async || {
            let client = try_connect(&address, Some(&node.key), era).await.ok()?;
            let tools = client.list_all_tools().await.ok()?;
            client.cancel().await.unwrap();
            Some(tools).filter(|tools| !tools.is_empty())
        })
        .await;
        let names: Vec<&str> = listed.iter().map(|tool| tool.name.as_ref()).collect();
        assert_eq!(names, ["renamed"], "{era:?}");
    }
}

/// A node with the servers `one` and `two`, which have the same tools.
async fn players() -> Node {
    let node = Node::start().await;
    let script = format!("{}/servers/player.mjs", env!("CARGO_MANIFEST_DIR"));
    for name in ["one", "two"] {
        node.add_server(name, &["node", script.as_str(), name].map(str::to_owned))
            .await;
    }
    node
}

/// Defines the virtual server `v`, and returns its warnings.
async fn define(node: &Node, items: Value) -> String {
    let detail = node
        .api
        .put("/api/v1/virtual/v", &json!({ "items": items }))
        .await
        .ok();
    detail["warnings"].to_string()
}

async fn called(client: &Client, tool: &str) -> Option<String> {
    let result = call(client, tool, json!({})).await.ok()?;
    (result.is_error != Some(true)).then(|| text(&result))
}

async fn contents(client: &Client, uri: &str) -> Option<String> {
    let read = client.read_resource(ReadResourceRequestParams::new(uri)).await;
    let read = serde_json::to_value(read.ok()?).unwrap();
    read["contents"][0]["text"].as_str().map(str::to_owned)
}

#[tokio::test]
async fn a_whole_server_is_offered_as_it_is_unless_an_item_refines_it() {
    let node = players().await;
    let said = node.cli(&["virtual", "add", "v", "--server", "one"]).await.ok();
    assert!(!said.contains("warning"), "{said}");
    for era in Era::BOTH {
        let client = node.mcp("/mcp/virtual/v", era).await;
        assert_eq!(tool_names(&client).await, ["play", "poll", "erase"]);
        assert_eq!(called(&client, "unlisted").await.unwrap(), "one unlisted -");
        assert_eq!(contents(&client, "ui://view").await.unwrap(), "one ui://view");
        assert_eq!(
            contents(&client, "unlisted://1").await.unwrap(),
            "one unlisted://1"
        );
    }

    let erase = json!({ "server": "one", "name": "erase", "as": "tidy", "fixed": { "room": "a" } });
    define(
        &node,
        json!([{ "kind": "tool", "server": "one", "name": "*" }, erase]),
    )
    .await;
    let client = node.mcp("/mcp/virtual/v", Era::Modern).await;
    assert_eq!(tool_names(&client).await, ["play", "poll", "tidy"]);
    assert_eq!(called(&client, "erase").await.unwrap(), "one erase a");
    assert_eq!(called(&client, "ERASE").await, None);
    assert_eq!(contents(&client, "notes://one").await, None);
}

#[tokio::test]
async fn a_name_of_two_whole_servers_stays_with_the_first() {
    let node = players().await;
    let warnings = define(
        &node,
        json!([{ "server": "two", "name": "*" }, { "server": "one", "name": "*" }]),
    )
    .await;
    assert!(warnings.contains("leads to server two"), "{warnings}");
    let client = node.mcp("/mcp/virtual/v", Era::Modern).await;
    assert_eq!(tool_names(&client).await, ["play", "poll", "erase"]);
    assert_eq!(called(&client, "erase").await.unwrap(), "two erase -");
    assert_eq!(contents(&client, "notes://one").await.unwrap(), "one notes://one");

    node.cli(&["server", "disable", "two"]).await.ok();
    assert_eq!(called(&client, "erase").await, None);
    assert_eq!(contents(&client, "notes://one").await.unwrap(), "one notes://one");
}

#[tokio::test]
async fn a_tool_brings_what_its_interface_needs_and_what_it_links_to_and_nothing_else() {
    let node = players().await;
    let play = json!({ "server": "one", "name": "play", "as": "show", "fixed": { "room": "a" } });
    for era in Era::BOTH {
        // The app-only tool could reach another room.
        define(&node, json!([play])).await;
        let client = node.mcp("/mcp/virtual/v", era).await;
        assert_eq!(tool_names(&client).await, ["show"]);
        assert_eq!(called(&client, "poll").await, None);
        define(&node, json!([{ "server": "one", "name": "play" }])).await;
        let client = node.mcp("/mcp/virtual/v", era).await;
        assert_eq!(tool_names(&client).await, ["play", "poll"]);

        let warnings = define(&node, json!([play, { "server": "one", "name": "poll" }])).await;
        assert!(warnings.contains("videos://{id}"), "{warnings}");
        let client = node.mcp("/mcp/virtual/v", era).await;
        assert_eq!(tool_names(&client).await, ["show", "poll"]);
        assert_eq!(contents(&client, "ui://one/view").await.unwrap(), "one ui://view");
        assert_eq!(contents(&client, "logs://1").await, None, "not handed out yet");
        assert_eq!(called(&client, "play").await.unwrap(), "one play a");
        assert!(call(&client, "play", json!({ "room": "b" })).await.is_err());
        assert_eq!(called(&client, "poll").await.unwrap(), "one poll -");
        let link = link_of(&client, "poll").await;
        assert_eq!(contents(&client, &link).await.unwrap(), "one logs://1");
        assert_eq!(called(&client, "erase").await, None);
        for unselected in ["logs://2", "videos://1", "notes://one"] {
            assert_eq!(contents(&client, unselected).await, None, "{unselected}");
        }
    }

    // Without an interface, nothing calls the app-only tool.
    define(&node, json!([{ "server": "one", "name": "erase" }])).await;
    let client = node.mcp("/mcp/virtual/v", Era::Modern).await;
    assert_eq!(called(&client, "poll").await, None);
}

#[tokio::test]
async fn a_new_server_does_not_take_the_name_of_a_virtual_one() {
    let node = players().await;
    define(&node, json!([{ "server": "one", "name": "play" }])).await;
    let refused = node.cli(&["server", "add", "v", "--", FIXTURE]).await.failed();
    assert!(refused.contains("the name of a virtual server"), "{refused}");
    let file = node.scratch().join("mcp.json");
    std::fs::write(
        &file,
        json!({ "mcpServers": { "v": { "command": FIXTURE } } }).to_string(),
    )
    .unwrap();
    let imported = node.cli(&["server", "import", file.to_str().unwrap()]).await;
    assert_eq!(imported.code, Some(1), "{imported:?}");
    assert_eq!(node.api.get("/api/v1/servers/v").await.status, 404);
}

async fn link_of(client: &Client, tool: &str) -> String {
    let result = serde_json::to_value(call(client, tool, json!({})).await.unwrap()).unwrap();
    result["content"][1]["uri"].as_str().unwrap().to_owned()
}

fn player(name: &str, instructions: &str) -> [String; 4] {
    let script = format!("{}/servers/player.mjs", env!("CARGO_MANIFEST_DIR"));
    ["node", script.as_str(), name, instructions].map(str::to_owned)
}

#[tokio::test]
async fn a_link_is_read_at_every_node_by_its_caller_alone() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    first.add_server("one", &player("one", "")).await;
    let items = json!([{ "server": "one", "name": "erase" }]);
    define(first, items.clone()).await;
    let twin = json!({ "items": items });
    first.api.put("/api/v1/virtual/twin", &twin).await.ok();
    let client = first.mcp("/mcp/virtual/v", Era::Modern).await;
    let link = link_of(&client, "erase").await;
    eventually("the link at another node", Duration::from_secs(60), async || {
        let second = &cluster.nodes[1];
        let client = try_connect(&second.url("/mcp/virtual/v"), Some(&second.key), Era::Modern).await;
        let read = ReadResourceRequestParams::new(link.as_str());
        let read = serde_json::to_value(client.ok()?.read_resource(read).await.ok()?).unwrap();
        assert_eq!(
            read["contents"][0],
            json!({ "uri": link, "text": "one logs://1" })
        );
        Some(())
    })
    .await;

    assert_eq!(
        contents(&client, &link.replace("logs://1", "logs://2")).await,
        None
    );
    let at_twin = first.mcp("/mcp/virtual/twin", Era::Modern).await;
    assert_eq!(contents(&at_twin, &link).await, None);
    let key = first.cli(&["key", "add", "other"]).await.ok();
    let other = troupe_tests::mcp::connect(&first.url("/mcp/virtual/v"), Some(key.trim()), Era::Modern).await;
    assert_eq!(contents(&other, &link).await, None);
    assert!(contents(&other, &link_of(&other, "erase").await).await.is_some());
    define(first, json!([{ "server": "one", "name": "play" }])).await;
    assert_eq!(contents(&client, &link).await, None);
}

#[tokio::test]
async fn instructions_arrive_within_the_limit_and_the_rest_can_be_read() {
    let node = Node::start().await;
    let long = format!("{}The end.", "Play it twice. ".repeat(400));
    node.add_server("one", &player("one", "Ask ada@example.com."))
        .await;
    node.add_server("two", &player("two", &long)).await;
    for name in ["one", "two"] {
        node.wait_online(name).await;
    }
    let instructions = |client: &Client| client.peer_info().unwrap().instructions.clone().unwrap();
    node.cli(&["virtual", "add", "v", "--server", "one"]).await.ok();
    let client = node.mcp("/mcp/virtual/v", Era::Legacy).await;
    assert_eq!(instructions(&client), "# one\n\nAsk ada@example.com.");

    let items = json!([{ "server": "one", "name": "*" }, { "server": "two", "name": "erase", "as": "tidy" }]);
    define(&node, items.clone()).await;
    let guard = ["guard", "set", "privacy", "--find", "email", "--server", "v"];
    node.cli(&guard).await.ok();
    for era in Era::BOTH {
        let client = node.mcp("/mcp/virtual/v", era).await;
        let said = instructions(&client);
        assert!(said.chars().count() <= 4_096, "{said}");
        for part in [
            "Ask [masked email].",
            "# two\n\nPlay it twice.",
            "troupe://instructions",
        ] {
            assert!(said.contains(part), "{said}");
        }
        let full = contents(&client, "troupe://instructions").await.unwrap();
        assert!(full.ends_with(&long) && !full.contains("ada@"), "{full}");
        let listed = client.list_all_resources().await.unwrap();
        assert!(json!(listed).to_string().contains("troupe://instructions"));
    }

    let rule = json!({ "effect": "deny", "callers": ["everyone"], "servers": ["two"] });
    let key = node.cli(&["key", "add", "small"]).await.ok();
    node.api.post("/api/v1/access/rules", &rule).await.ok();
    let denied = troupe_tests::mcp::connect(&node.url("/mcp/virtual/v"), Some(key.trim()), Era::Modern).await;
    let full = contents(&denied, "troupe://instructions").await.unwrap();
    assert!(!full.contains("Play") && full == instructions(&denied), "{full}");

    let own = json!({ "instructions": "Mine.", "items": items });
    node.api.put("/api/v1/virtual/v", &own).await.ok();
    assert_eq!(
        instructions(&node.mcp("/mcp/virtual/v", Era::Modern).await),
        "Mine."
    );
}
