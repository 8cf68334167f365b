//! What `server show` says about a server without a chosen sharing.

use std::time::Duration;

use troupe_tests::{Node, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_shared_process_that_asks_for_roots_shows_that_until_sharing_is_chosen() {
    let node = Node::start().await;
    let folder = node.scratch().canonicalize().unwrap();
    let Some(filesystem) = parts::filesystem(&folder) else {
        return;
    };
    node.add_server("files", &filesystem).await;
    let show = async || node.cli(&["server", "show", "files"]).await.ok();
    let shown = eventually("the request for roots", PATIENCE, async || {
        Some(show().await).filter(|shown| shown.contains("asks for the client's roots"))
    })
    .await;
    assert!(shown.contains("--sharing per_session"), "{shown}");
    assert!(!node.cli(&["status"]).await.ok().contains("--sharing"));
    node.cli(&["server", "set", "files", "--sharing", "shared"])
        .await
        .ok();
    assert!(!show().await.contains("--sharing per_session"));
}
