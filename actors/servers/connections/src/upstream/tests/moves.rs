//! Calls during a planned stop of the server's node, and after its loss.

use std::sync::Arc;

use tokio::task::JoinHandle;
use troupe_outbound::UpstreamError;
use troupe_protocol::jsonrpc::RawReply;
use troupe_runtime::testkit;

use super::bed::*;
use super::placed::{Nodes, starts};

/// Calls a tool from this node in the background.
fn call(
    nodes: &Nodes,
    node: usize,
    server: &str,
    tool: &'static str,
) -> JoinHandle<Result<RawReply, UpstreamError>> {
    let bed = Arc::clone(&nodes.beds[node]);
    let server = server.to_owned();
    tokio::spawn(async move { bed.call(&server, tool).await })
}

/// Lets the tools `wait` and `hang_once` answer.
fn release(nodes: &Nodes) {
    std::fs::write(nodes.beds[0].log_path().with_extension("go"), "").unwrap();
}

#[tokio::test]
async fn before_a_planned_stop_running_calls_finish_and_new_ones_wait_for_the_next_node() {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(0, LEGACY);
    let first = text(&nodes.beds[1].call(&server, "pid").await.unwrap());
    let running = call(&nodes, 1, &server, "wait");
    nodes.beds[0].logged(r#""name":"wait""#).await;
    let node = nodes.net.node(0);
    let finishing = tokio::spawn(async move { node.operations().finish_work(soon()).await });
    let pooled_server = nodes.beds[0].upstreams.pooled_server(&name(&server)).unwrap();
    let is_leaving = || pooled_server.is_leaving();
    testkit::eventually(testkit::PATIENCE, is_leaving).await.unwrap();
    let new = [0, 1].map(|node| call(&nodes, node, &server, "pid"));
    assert!(!finishing.is_finished(), "a call is running");
    release(&nodes);
    assert!(running.await.unwrap().is_ok(), "the call finished on its process");
    finishing.await.unwrap();

    nodes.net.up(&[1]).await;
    for call in new {
        let next = text(&call.await.unwrap().unwrap());
        assert_ne!(
            next, first,
            "a call that began later is executed by the next process"
        );
    }
    let log = nodes.log();
    assert_eq!(starts(&log), 2, "{log}");
    assert_eq!(
        log.matches(r#""name":"pid""#).count(),
        3,
        "each call was executed once: {log}"
    );
}

/// Two nodes, and a server that moves from the first to the second during a long call. Returns the call, and the process that
/// executes it.
async fn move_during_a_call() -> (Nodes, String, JoinHandle<Result<RawReply, UpstreamError>>, String) {
    let nodes = Nodes::new(2, 2).await;
    let server = nodes.register_at(1, LEGACY);
    nodes.net.up(&[0]).await;
    let process = text(&nodes.beds[0].call(&server, "pid").await.unwrap());
    let running = call(&nodes, 0, &server, "wait");
    nodes.beds[0].logged(r#""name":"wait""#).await;
    nodes.net.up(&[0, 1]).await;
    assert!(!running.is_finished(), "the call is running");
    (nodes, server, running, process)
}

#[tokio::test]
async fn when_a_node_joins_a_long_call_finishes_while_the_node_executes_new_ones() {
    let (nodes, server, running, first) = move_during_a_call().await;
    let next = text(&nodes.beds[0].call(&server, "pid").await.unwrap());
    assert_ne!(next, first, "the next process executes new calls");
    assert_eq!(
        nodes.beds[0].upstreams.calls().len(),
        1,
        "the long call is listed"
    );
    release(&nodes);
    let answered = running.await.unwrap();
    assert!(answered.is_ok(), "{answered:?}");
    nodes.beds[0].logged(&format!("end {first}")).await;
}

#[tokio::test]
async fn a_server_that_returns_during_a_long_call_continues_on_its_former_process() {
    let (nodes, server, running, first) = move_during_a_call().await;
    nodes.net.up(&[0]).await;
    let new = call(&nodes, 0, &server, "pid");
    let are_both_running = || nodes.beds[0].upstreams.calls().len() == 2;
    testkit::eventually(testkit::PATIENCE, are_both_running)
        .await
        .unwrap();
    release(&nodes);
    assert!(running.await.unwrap().is_ok());
    assert_eq!(text(&new.await.unwrap().unwrap()), first);
}

#[tokio::test]
async fn a_read_only_call_is_sent_again_after_the_loss_of_its_node() {
    // The first process never answers.
    let script = LEGACY
        .replace(
            r#"*'"name":"hang"'*) ;;"#,
            r#"*'"name":"hang"'*) if [ -e "$LOG.go" ]; then text "$$"; fi ;;"#,
        )
        .replace(
            r#"{"name":"pid","inputSchema""#,
            r#"{"name":"hang","annotations":{"readOnlyHint":true},"inputSchema""#,
        );
    for has_listed in [true, false] {
        let nodes = Nodes::new(3, 3).await;
        let server = nodes.register_at(0, &script);
        if has_listed {
            let upstream = nodes.beds[1].upstreams.get(&name(&server), soon()).await.unwrap();
            upstream.tools(soon()).await.unwrap();
        }
        let lost = call(&nodes, 1, &server, "hang");
        nodes.beds[0].logged(r#""name":"hang""#).await;
        nodes.net.kill(0);
        nodes.beds[0].shutdown().await;
        release(&nodes);
        nodes.net.up(&[1, 2]).await;
        let answered = lost.await.unwrap();
        assert!(answered.is_ok(), "{answered:?}");
        let log = nodes.log();
        assert_eq!(log.matches(r#""name":"hang""#).count(), 2, "{log}");
    }
}
