//! When the processes, sessions and records of a window begin and end.

use serde_json::json;
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::ledger::Ledger;
use troupe_tests::mcp::Era;
use troupe_tests::window::{Window, WindowOptions};
use troupe_tests::{Cluster, Node, NodeOptions, eventually, process};

use super::workbench::{PER_SESSION, Workbench, add, assert_told, serve_url};

/// Calls a tool that answers the ID of its process.
async fn read_pid(window: &mut Window, tool: &str) -> u32 {
    window.call(tool, json!({})).await.parse().unwrap()
}

async fn wait_exit(pid: u32) {
    let has_ended = async || (!process::is_running(pid)).then_some(());
    eventually("the end of a window's process", SETTLED_WITHIN, has_ended).await;
}

/// Waits until the cluster has so many actors for connections of single clients. Stopped actors stay listed for a while.
async fn wait_connections(node: &Node, expected: usize) {
    eventually(
        &format!("{expected} connections of windows"),
        SETTLED_WITHIN,
        async || {
            let page = node.api.get("/api/v1/actors").await.ok();
            let actors = page["items"].as_array().unwrap().iter();
            let running = actors.filter(|actor| actor["status"] != "stopped");
            let paths = running.map(|actor| actor["path"].as_str().unwrap());
            let connections = paths.filter(|path| path.contains("@window-") || path.contains("@session-"));
            (connections.count() == expected).then_some(())
        },
    )
    .await;
}

/// Whether a record of a window or its MCP session is stored. A backup has the keys of all records.
async fn has_window_records(node: &Node) -> bool {
    let bytes = crate::erasure::decrypted_backup(&node.api).await;
    let text = String::from_utf8_lossy(&bytes);
    text.contains("@window/") || text.contains("@session/")
}

#[tokio::test]
async fn a_process_starts_with_the_first_call_and_not_with_a_list() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    node.add_server_with("own", PER_SESSION, &workbench.command).await;
    for era in Era::BOTH {
        let before = workbench.count_event("process started");
        let mut window = Window::open(&node, era).await;
        assert!(window.lists_tool("own__add").await);
        assert_eq!(workbench.count_event("process started"), before, "{era:?}");
        add(&mut window, "own", "a").await;
        assert!(window.lists_tool("own__add").await);
        assert_eq!(workbench.count_event("process started"), before + 1, "{era:?}");
    }
}

#[tokio::test]
async fn an_idle_window_keeps_its_process_and_a_killed_or_paused_one_loses_it() {
    let Some(workbench) = Workbench::new() else { return };
    // Long enough for a heartbeat on a busy machine.
    let options = NodeOptions::default().environment("TROUPE_UPSTREAM_CONNECTION_IDLE_MS_MAX", "6000");
    let node = options.start().await;
    let _web = workbench.add_own_and_web(&node).await;
    // This window calls first, so it has been idle for longer than those that lose their processes.
    let mut idle = Window::open(&node, Era::Modern).await;
    add(&mut idle, "own", "a").await;
    let mut killed = Window::open(&node, Era::Modern).await;
    let process_of_killed = read_pid(&mut killed, "own__id").await;
    let mut paused = Window::open(&node, Era::Modern).await;
    add(&mut paused, "own", "x").await;
    add(&mut paused, "web", "x").await;
    let process_of_paused = read_pid(&mut paused, "own__id").await;

    process::signal(killed.pid(), "KILL");
    process::signal(paused.pid(), "STOP");
    wait_exit(process_of_killed).await;
    wait_exit(process_of_paused).await;
    wait_connections(&node, 1).await;
    assert_eq!(add(&mut idle, "own", "b").await, "a b");

    process::signal(paused.pid(), "CONT");
    assert_eq!(add(&mut paused, "web", "y").await, "x y");
    assert_told(&add(&mut paused, "own", "y").await, "y");
    assert_eq!(add(&mut paused, "own", "z").await, "y z");
}

#[tokio::test]
async fn the_idlest_process_ends_at_the_limit_and_its_window_is_told() {
    let Some(workbench) = Workbench::new() else { return };
    let options = NodeOptions::default().environment("TROUPE_UPSTREAM_CONNECTIONS_PER_SERVER_MAX", "2");
    let node = options.start().await;
    node.add_server_with("own", PER_SESSION, &workbench.command).await;
    let mut oldest = Window::open(&node, Era::Modern).await;
    add(&mut oldest, "own", "a").await;
    let mut idlest = Window::open(&node, Era::Modern).await;
    let process_of_idlest = read_pid(&mut idlest, "own__id").await;
    let mut newest = Window::open(&node, Era::Modern).await;
    add(&mut oldest, "own", "b").await;

    assert_eq!(add(&mut newest, "own", "n").await, "n");
    wait_exit(process_of_idlest).await;
    assert_eq!(add(&mut oldest, "own", "c").await, "a b c");
    assert_told(&add(&mut idlest, "own", "x").await, "x");
    assert_eq!(add(&mut idlest, "own", "y").await, "x y");
}

#[tokio::test]
async fn the_windows_of_one_person_do_not_displace_the_process_of_another() {
    let Some(workbench) = Workbench::new() else { return };
    let options = NodeOptions::default().environment("TROUPE_UPSTREAM_CONNECTIONS_PER_SERVER_MAX", "2");
    let node = options.start().await;
    node.add_server_with("own", PER_SESSION, &workbench.command).await;
    node.cli(&["user", "add", "bob", "--role", "admin"]).await.ok();
    let key = node.cli(&["key", "add", "laptop", "--user", "bob"]).await.ok();
    let mut options = WindowOptions::new(&node, Era::Modern);
    options.arguments.pop();
    options.arguments.push(key.trim().to_owned());
    let mut of_bob = options.open().await;
    add(&mut of_bob, "own", "a").await;

    let mut first = Window::open(&node, Era::Modern).await;
    let process_of_first = read_pid(&mut first, "own__id").await;
    let mut second = Window::open(&node, Era::Modern).await;
    assert_eq!(add(&mut second, "own", "n").await, "n");
    wait_exit(process_of_first).await;
    assert_eq!(add(&mut of_bob, "own", "b").await, "a b");
}

async fn open_call_and_close(window_count: usize) {
    let Some(workbench) = Workbench::new() else { return };
    let cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let command = notes::command("windows");
    first.add_server_with("own", PER_SESSION, &command).await;
    first.add_server("shared", &workbench.command).await;
    let _web = serve_url(first, "web", &[], &workbench.command).await;
    let mut closed = Vec::new();
    for number in 0..window_count {
        let node = &cluster.nodes[number % 3];
        let mut window = Window::open(node, [Era::Modern, Era::Legacy][number % 2]).await;
        let pid = read_pid(&mut window, "own__work").await;
        let session = window.call("web__id", json!({})).await;
        window.call("shared__id", json!({})).await;
        if number == 0 {
            // The final checks can see what they look for.
            wait_connections(first, 2).await;
            let is_stored = async || has_window_records(first).await.then_some(());
            eventually("a record of the window", SETTLED_WITHIN, is_stored).await;
        }
        window.close().await;
        closed.push((pid, session));
    }
    for (pid, session) in closed {
        wait_exit(pid).await;
        workbench.wait_event(&format!("closed {session}")).await;
    }
    wait_connections(first, 0).await;
    let are_removed = async || (!has_window_records(first).await).then_some(());
    eventually("no record of a window", SETTLED_WITHIN, are_removed).await;
}

#[tokio::test]
async fn six_closed_windows_leave_nothing_behind() {
    open_call_and_close(6).await;
}

#[tokio::test]
async fn two_hundred_closed_windows_leave_nothing_behind() {
    open_call_and_close(200).await;
}

async fn open_and_book(node: &Node) -> Window {
    let mut window = Window::open(node, Era::Modern).await;
    assert_eq!(
        window.call("ledger__book", json!({ "entry": "a" })).await,
        "booked a"
    );
    window
}

#[tokio::test]
async fn a_window_at_a_url_without_sessions_writes_nothing_and_needs_no_majority() {
    const WINDOWS: u64 = 20;
    let Some(ledger) = Ledger::new() else { return };
    let mut cluster = Cluster::start(3).await;
    let _server = serve_url(&cluster.nodes[0], "ledger", &[], &ledger.command).await;
    let mut earlier = open_and_book(&cluster.nodes[0]).await;
    let before = cluster.status(0).await["log"]["last"].as_u64().unwrap();
    for _ in 0..WINDOWS {
        open_and_book(&cluster.nodes[0]).await.close().await;
    }
    // The registration's background writes may still arrive. A write for each window would be far more.
    let written = cluster.status(0).await["log"]["last"].as_u64().unwrap() - before;
    assert!(written < WINDOWS / 2, "{written} entries of the log");
    assert!(!has_window_records(&cluster.nodes[0]).await);

    cluster.kill(1).await;
    cluster.kill(2).await;
    cluster.wait_without_quorum(0).await;
    assert_eq!(
        earlier.call("ledger__book", json!({ "entry": "b" })).await,
        "booked b"
    );
    open_and_book(&cluster.nodes[0]).await.close().await;
}
