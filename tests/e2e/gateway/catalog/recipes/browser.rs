//! A browser in a person's work: its files in the project folder of a window, and its page as the screen.

use serde_json::json;
use troupe_tests::mcp::Era;
use troupe_tests::window::WindowOptions;
use troupe_tests::{Node, NodeOptions};

use super::fixtures::Fixtures;
use super::{assert_has, case_of, install, node_for, run};

async fn node_with_browser() -> Option<(Node, Fixtures)> {
    let case = case_of("playwright");
    let (node, fixtures) = node_for(case, NodeOptions::default()).await?;
    install(&node, case, &fixtures).await;
    Some((node, fixtures))
}

/// The sandbox has its own `/tmp`, in which the browser could create the project's path, and to which it falls back.
#[tokio::test]
async fn a_screenshot_is_in_the_project_unless_the_result_says_otherwise() {
    let Some((node, fixtures)) = node_with_browser().await else {
        return;
    };
    let key = json!({ "name": "laptop", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let project = tempfile::tempdir_in("/tmp").unwrap();
    let file = project.path().join("page.png");
    let remedy = format!("server set playwright --allow-write {}", project.path().display());
    for is_allowed in [false, true] {
        if is_allowed {
            run(&node, &remedy).await.ok();
        }
        let mut options = WindowOptions::new(&node, Era::Legacy);
        options.arguments.pop();
        options.arguments.push(key["key"].as_str().unwrap().to_owned());
        options.root = project.path().to_owned();
        let mut window = options.open().await;
        // As an agent does. The list says that the screenshot only reads.
        assert!(window.lists_tool("playwright__browser_take_screenshot").await);
        let page = json!({ "url": fixtures.fill("http://{site}/") });
        window.call("playwright__browser_navigate", page).await;
        // Without a name, the browser chooses the folder.
        for (arguments, needs_project) in [(json!({}), false), (json!({ "filename": file }), true)] {
            let response = window
                .try_call("playwright__browser_take_screenshot", arguments)
                .await;
            let has_failed = response["result"]["isError"] == true;
            assert_eq!(has_failed, needs_project && !is_allowed, "{response}");
            if is_allowed {
                assert!(!response.to_string().contains("Troupe's sandbox"), "{response}");
            } else {
                assert_has(&response.to_string(), &[&format!("{remedy}`")]);
            }
        }
        assert_eq!(file.exists(), is_allowed);
        window.close().await;
    }
}

/// Codex sends no roots. The browser then saves in its working directory, and names the file relative to that.
#[tokio::test]
async fn a_window_without_roots_is_told_that_a_screenshot_is_not_in_its_project() {
    let Some((node, fixtures)) = node_with_browser().await else {
        return;
    };
    let project = node.scratch();
    let remedy = "server set playwright --allow-write PROJECT --cwd PROJECT";
    for is_allowed in [false, true] {
        if is_allowed {
            run(&node, &remedy.replace("PROJECT", project.to_str().unwrap()))
                .await
                .ok();
        }
        let mut options = WindowOptions::new(&node, Era::Legacy);
        options.capabilities = json!({});
        let mut window = options.open().await;
        let page = json!({ "url": fixtures.fill("http://{site}/") });
        window.call("playwright__browser_navigate", page).await;
        let arguments = json!({ "filename": "page.png" });
        let response = window
            .try_call("playwright__browser_take_screenshot", arguments)
            .await;
        assert_ne!(response["result"]["isError"], true, "{response}");
        assert_eq!(response.to_string().contains(remedy), !is_allowed, "{response}");
        assert_eq!(project.join("page.png").exists(), is_allowed);
        window.close().await;
    }
}

/// While it starts, Chromium also asks for hosts of its own.
#[tokio::test]
async fn only_the_host_of_a_refused_page_is_advised() {
    let Some((node, _fixtures)) = node_with_browser().await else {
        return;
    };
    let called = run(
        &node,
        "tool call playwright/browser_navigate url=https://shop.invalid/",
    )
    .await;
    let text = called.stdout + &called.stderr;
    assert_has(&text, &["--allow-host shop.invalid:443`"]);
    assert_eq!(text.matches("--allow-host").count(), 1, "{text}");
}

/// The browser has further tools whose descriptions mention its snapshot.
#[tokio::test]
async fn the_screen_is_read_from_the_browsers_page() {
    let Some((node, fixtures)) = node_with_browser().await else {
        return;
    };
    // A call waits for the browser's start; reading the screen gives up after a few seconds.
    node.call_tool("playwright", "browser_snapshot", json!({})).await;
    assert_has(&run(&node, "screen").await.stderr, &["has no page open"]);
    let page = json!({ "url": fixtures.fill("http://{site}/") });
    node.call_tool("playwright", "browser_navigate", page).await;
    assert_has(&run(&node, "screen").await.ok(), &["Hours"]);
}
