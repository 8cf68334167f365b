//! Servers that are processes: how many run, when one is replaced, and in which folder they start.

use std::time::Duration;

use serde_json::json;
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::{ClusterOptions, Node, NodeOptions, eventually};

const SERIAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/serial.py");
const PATIENCE: Duration = Duration::from_secs(60);

/// The ID of the process, and the capabilities that it has received.
async fn work(node: &Node, server: &str, seconds: u32) -> String {
    let result = node
        .call_tool(server, "work", json!({ "seconds": seconds }))
        .await;
    result["content"][0]["text"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn clients_with_different_capabilities_use_one_process() {
    let node = Node::start().await;
    node.cli(&["server", "add", "one", "--", "python3", "servers/serial.py"])
        .await
        .ok();
    let detail = node.api.get("/api/v1/servers/one").await.ok();
    assert_eq!(
        detail["operation"]["transport"]["cwd"],
        json!(std::env::current_dir().unwrap())
    );
    let person = mcp::connect_as(Person::default(), &node.url("/mcp"), Some(&node.key), Era::Legacy)
        .await
        .unwrap();
    let of_person = async || mcp::text(&mcp::call(&person, "one__work", json!({})).await.unwrap());
    let process = work(&node, "one", 0).await;
    assert!(
        process.ends_with("['elicitation', 'extensions', 'roots', 'sampling']"),
        "{process}"
    );
    assert_eq!(of_person().await, process);
    assert!(
        node.cli(&["tool", "call", "one", "half_emoji"])
            .await
            .ok()
            .contains('\u{fffd}')
    );

    node.cli(&["server", "set", "one", "--process-per-capabilities"])
        .await
        .ok();
    assert!(work(&node, "one", 0).await.ends_with("[]"));
    assert!(of_person().await.contains("elicitation"));
}

#[tokio::test]
async fn a_hung_process_is_replaced_and_a_busy_one_is_not() {
    let node = NodeOptions::default()
        .environment("TROUPE_UPSTREAM_HANG_TIMEOUT_MS", "3000")
        .start()
        .await;
    node.cli(&[
        "server",
        "add",
        "one",
        "--tool-timeout-ms=hurry=500",
        "--",
        "python3",
        SERIAL,
    ])
    .await
    .ok();
    let first = work(&node, "one", 0).await;
    let abandoned = async {
        let runs = async || {
            node.api
                .get("/api/v1/calls")
                .await
                .ok()
                .to_string()
                .contains("work")
                .then_some(())
        };
        eventually("the long call", PATIENCE, runs).await;
        node.cli(&["tool", "call", "one", "hurry"]).await
    };
    assert_eq!(tokio::join!(work(&node, "one", 8), abandoned).0, first);

    node.cli(&["tool", "call", "one", "hurry", r#"{"seconds": 9999}"#])
        .await
        .failed();
    let answered = async || {
        Some(node.cli(&["tool", "call", "one", "hurry"]).await).filter(|printed| printed.code == Some(0))
    };
    let printed = eventually("a new process", PATIENCE, answered).await.stdout;
    assert!(!printed.contains(&first), "{printed}");
    assert!(
        printed.contains("The earlier process of this server has ended"),
        "{printed}"
    );
    let events = eventually("the event of the restart", PATIENCE, async || {
        let page = node.api.get("/api/v1/events?kind=server&subject=one").await.ok();
        Some(page.to_string()).filter(|events| events.contains("Troupe restarted the process of one"))
    })
    .await;
    assert!(!events.contains("had not stopped it"), "{events}");
    assert!(
        node.cli(&["server", "log", "one"])
            .await
            .ok()
            .contains("has answered no request for 3000 ms")
    );
}

#[tokio::test]
async fn a_warning_names_the_call_behind_which_other_people_wait() {
    let options = NodeOptions::default().environment("TROUPE_HEALTH_PROBE_INTERVAL_MS", "500");
    let node = options.start().await;
    node.add_server_with(
        "one",
        &["--sharing", "shared"],
        &["python3", SERIAL].map(str::to_owned),
    )
    .await;
    node.wait_online("one").await;
    let new = json!({ "name": "bob", "role": "admin" });
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    let bob = node.api.with_key(made["key"].as_str());
    let stuck = json!({ "arguments": { "seconds": 600, "note": "private-7431" } });
    let behind = async {
        eventually("the first call", PATIENCE, async || {
            let calls = node.api.get("/api/v1/calls").await.ok();
            calls.to_string().contains("\"work\"").then_some(())
        })
        .await;
        let call = json!({ "arguments": {} });
        bob.post("/api/v1/servers/one/tools/hurry/call", &call).await
    };
    let warned = eventually("the warning", PATIENCE, async || {
        let overview = node.api.get("/api/v1/overview").await.ok();
        let mut warnings = overview["warnings"].as_array()?.iter();
        warnings
            .find(|warning| warning["code"] == "calls_blocked")
            .cloned()
    });
    let warning = tokio::select! {
        warning = warned => warning,
        answer = node.api.post("/api/v1/servers/one/tools/work/call", &stuck) => panic!("{answer:?}"),
        answer = behind => panic!("{answer:?}"),
    };
    assert_eq!(warning["subject"], "one");
    let text = warning.to_string();
    assert!(
        text.contains("a call of work") && !text.contains("private-7431"),
        "{text}"
    );
    let detail = node.api.get("/api/v1/servers/one").await.ok();
    assert_ne!(detail["status"], "online", "{detail:#}");
}

#[tokio::test]
async fn servers_that_never_start_keep_no_other_from_its_turn() {
    let node = Node::start().await;
    for number in 0..16 {
        let new = json!({ "name": format!("silent-{number}"), "command": "sleep", "args": ["600"] });
        node.api.post("/api/v1/servers", &new).await.ok();
    }
    let began = std::time::Instant::now();
    node.add_server("one", &["python3", SERIAL].map(str::to_owned))
        .await;
    work(&node, "one", 0).await;
    // The others would keep their turns until the start timeout of a minute.
    assert!(began.elapsed() < PATIENCE / 2, "{:?}", began.elapsed());
}

#[tokio::test]
async fn an_import_keeps_the_paths_and_the_choice_of_tools() {
    let node = Node::start().await;
    let project = node.scratch().join("my project");
    std::fs::create_dir_all(project.join(".cursor")).unwrap();
    std::fs::copy(SERIAL, project.join("main.py")).unwrap();
    let servers = json!({ "mcpServers": {
        "denying": { "command": "python3 main.py", "disabledTools": ["hurry"] },
        "allowing": { "command": "python3", "args": ["${workspaceFolder}/main.py"], "includeTools": ["work"] },
        "absent": { "command": "python3", "args": ["~/no-such-server.py"] },
        "search": { "url": "http://127.0.0.1:1/mcp?apiKey=abc", "disabled": true },
    }});
    let file = project.join(".cursor/mcp.json");
    std::fs::write(&file, servers.to_string()).unwrap();
    let printed = node
        .cli(&["server", "import", "--wait-ms=60000", file.to_str().unwrap()])
        .await;
    assert!(
        printed.stderr.contains("absent is offline") && !printed.stderr.contains('~'),
        "{}",
        printed.stderr
    );
    assert_eq!(printed.code, Some(1), "{printed:?}");
    let report = printed.stdout;
    assert!(
        report.contains("search: the URL seems to contain a credential"),
        "{report}"
    );
    for server in ["denying", "allowing"] {
        assert!(
            node.cli(&["tool", "call", server, "hurry"])
                .await
                .failed()
                .contains("disabled")
        );
        let note = report
            .lines()
            .find(|line| line.contains(&format!("{server}: the file switches")))
            .unwrap();
        for command in note.split('`').skip(1).step_by(2) {
            let words = shlex::split(command).unwrap();
            node.cli(&words[1..].iter().map(String::as_str).collect::<Vec<_>>())
                .await
                .ok();
        }
        work(&node, server, 0).await;
        let client = node.mcp(&format!("/mcp/servers/{server}"), Era::Legacy).await;
        assert!(mcp::call(&client, "hurry", json!({})).await.is_err());
    }
    let again = node.cli(&["server", "import", file.to_str().unwrap()]).await;
    assert!(again.stderr.contains("not started: absent"), "{again:?}");
    let again = again.stdout;
    assert!(
        again.contains("deny everyone denying --tool hurry") && !again.contains("server disable"),
        "{again}"
    );

    let changed = node
        .cli(&["server", "set", "denying", "--", "python3", "./main.py"])
        .await;
    let folder = project.to_str().unwrap();
    assert!(changed.stderr.contains(folder), "{}", changed.stderr);
    assert!(
        node.cli(&["server", "show", "denying"])
            .await
            .ok()
            .contains(folder)
    );
}

#[tokio::test]
async fn the_actor_of_an_offline_server_is_first_and_says_what_a_suspension_stops() {
    let node = Node::start().await;
    node.cli(&["server", "add", "fine", "--", "python3", SERIAL])
        .await
        .ok();
    node.cli(&["server", "add", "one", "--", "false"]).await.failed();
    node.wait_online("fine").await;
    node.wait_status("one", "offline").await;

    let list = node.cli(&["actor", "list"]).await.ok();
    let rows = Vec::from_iter(list.lines().skip(1));
    assert!(
        rows[0].contains("node/upstreams/one") && rows[0].contains("offline"),
        "{list}"
    );
    let tree = node.cli(&["actor", "tree"]).await.ok();
    let rows = Vec::from_iter(tree.lines().skip(1));
    for (row, expected) in ["upstreams (", "one (offline", "fine ("].iter().enumerate() {
        assert!(rows[row].contains(expected), "{tree}");
    }

    let actor = "node/upstreams/fine";
    for command in ["suspend", "show"] {
        let text = node.cli(&["actor", command, actor]).await.ok();
        assert!(text.contains("To stop calls, disable the server."), "{text}");
    }
    node.cli(&["actor", "resume", actor]).await.ok();
}

/// The connection and the health check each hear of a change by a message of their own.
#[tokio::test]
async fn a_check_after_a_change_waits_for_the_new_connection() {
    let node = Node::start().await;
    node.cli(&["server", "add", "one", "--", "false"]).await.failed();
    let starter = "node/upstreams/.starter";
    node.cli(&["actor", "suspend", starter]).await.ok();

    let set = ["server", "set", "one", "--", "python3", SERIAL];
    let resuming = async {
        node.wait_status("one", "testing").await;
        node.cli(&["actor", "resume", starter]).await.ok();
    };
    let (changed, ()) = tokio::join!(node.cli(&set), resuming);
    assert!(changed.ok().contains("online"));
}

#[tokio::test]
async fn a_busy_process_is_online_until_its_call_times_out() {
    let options = ClusterOptions::default()
        .environment("TROUPE_HEALTH_PROBE_INTERVAL_MS", "200")
        .environment("TROUPE_HEALTH_PROBE_TIMEOUT_MS", "2000");
    let cluster = options.start(2).await;
    let node = &cluster.nodes[0];
    let command = ["python3", SERIAL].map(str::to_owned);
    node.add_server_with("serial", &["--call-timeout-ms", "7000"], &command)
        .await;
    node.wait_online("serial").await;
    let arguments = json!({ "arguments": { "seconds": 600 } });
    let call = node
        .api
        .post("/api/v1/servers/serial/tools/work/call", &arguments);
    let watch = async {
        tokio::time::sleep(Duration::from_secs(6)).await;
        node.api.get("/api/v1/servers/serial").await.ok()
    };
    let (answer, detail) = tokio::join!(call, watch);
    assert_eq!(detail["status"], "online", "{detail:#}");
    assert!(answer.text.contains("T3003"), "{}", answer.text);
    node.wait_status("serial", "degraded").await;
}
