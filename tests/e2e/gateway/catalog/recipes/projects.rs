//! A browser's files in the project folder of a window.

use serde_json::json;
use troupe_tests::NodeOptions;
use troupe_tests::mcp::Era;
use troupe_tests::window::WindowOptions;

use super::{case_of, install, node_for, run};

/// The sandbox has its own `/tmp`, in which the browser could create the project's path.
#[tokio::test]
async fn a_screenshot_for_a_project_below_tmp_is_saved_there_or_fails() {
    let case = case_of("playwright");
    let Some((node, fixtures)) = node_for(case, NodeOptions::default()).await else {
        return;
    };
    install(&node, case, &fixtures).await;
    let project = tempfile::tempdir_in("/tmp").unwrap();
    for is_allowed in [false, true] {
        if is_allowed {
            let line = format!("server set playwright --allow-write {}", project.path().display());
            run(&node, &line).await.ok();
        }
        let mut options = WindowOptions::new(&node, Era::Legacy);
        options.root = project.path().to_owned();
        let mut window = options.open().await;
        let page = json!({ "url": fixtures.fill("http://{site}/") });
        window.call("playwright__browser_navigate", page).await;
        let file = json!({ "filename": "page.png" });
        let response = window.try_call("playwright__browser_take_screenshot", file).await;
        assert_eq!(response["result"]["isError"] != true, is_allowed, "{response}");
        assert_eq!(project.path().join("page.png").exists(), is_allowed);
        window.close().await;
    }
}
