//! A server's question reaches only the window whose call asked.

use futures::future::join_all;
use serde_json::json;
use troupe_tests::Node;
use troupe_tests::mcp::Era;
use troupe_tests::window::{Window, success_text};

use super::workbench::Workbench;

const QUESTION: &str = "Drop the table?";

/// Opens a window whose call runs until the job is released.
async fn open_busy_window(node: &Node, era: Era, workbench: &Workbench, server: &str, job: &str) -> Window {
    let mut window = Window::open(node, era).await;
    window
        .begin_call(&format!("{server}__work"), json!({ "job": job }))
        .await;
    workbench.wait_event(&format!("began {job}")).await;
    window
}

async fn assert_finishes_unasked(mut window: Window, workbench: &Workbench, job: &str) {
    workbench.release(job);
    assert_eq!(success_text(&window.read_response().await), "done: []");
    assert!(window.forms.is_empty(), "{job}: {:?}", window.forms);
}

#[tokio::test]
async fn a_shared_process_is_refused_a_question_during_the_call_of_another_window() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    node.add_server("shared", &workbench.command).await;
    let busy = open_busy_window(&node, Era::Modern, &workbench, "shared", "build").await;
    let mut asking = Window::open(&node, Era::Modern).await;
    let refused = asking.try_call("shared__drop", json!({})).await;
    assert_eq!(refused["result"]["isError"], true, "{refused}");
    let remedy = "troupe server set shared --sharing per_session";
    assert!(refused.to_string().contains(remedy), "{refused}");
    assert_finishes_unasked(busy, &workbench, "build").await;

    assert_eq!(asking.call("shared__drop", json!({})).await, "accept");
    assert_eq!(asking.forms, [QUESTION]);
}

#[tokio::test]
async fn the_question_of_a_cancelled_call_reaches_no_other_window() {
    let node = Node::start().await;
    // Side by side, because the node holds each question for a while.
    join_all(Era::BOTH.map(|era| ask_after_cancellation(&node, era))).await;
}

async fn ask_after_cancellation(node: &Node, era: Era) {
    let Some(workbench) = Workbench::new() else { return };
    let server = format!("{era:?}").to_lowercase();
    node.add_server(&server, &workbench.command).await;
    let busy = open_busy_window(node, era, &workbench, &server, &server).await;
    let mut asking = Window::open(node, era).await;
    asking
        .begin_call(&format!("{server}__drop"), json!({ "job": "check" }))
        .await;
    workbench.wait_event("began check").await;
    asking.cancel_call().await;
    workbench.wait_event("cancelled check").await;
    workbench.release("check");
    workbench.wait_event("question refused").await;
    assert_finishes_unasked(busy, &workbench, &server).await;
}

#[tokio::test]
async fn a_process_or_session_of_one_window_asks_it_during_the_call_of_another() {
    let Some(workbench) = Workbench::new() else { return };
    let node = Node::start().await;
    let _web = workbench.add_own_and_web(&node).await;
    for era in Era::BOTH {
        for server in ["own", "web"] {
            let job = format!("{server}-{era:?}");
            let busy = open_busy_window(&node, era, &workbench, server, &job).await;
            let mut asking = Window::open(&node, era).await;
            let action = asking.call(&format!("{server}__drop"), json!({})).await;
            assert_eq!(action, "accept", "{job}");
            assert_eq!(asking.forms, [QUESTION], "{job}");
            assert_finishes_unasked(busy, &workbench, &job).await;
        }
    }
}
