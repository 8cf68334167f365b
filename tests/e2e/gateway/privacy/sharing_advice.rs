//! What `server add` and `status` say about a server whose sharing nobody has chosen.

use std::time::Duration;

use troupe_tests::{Node, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_shared_process_that_asks_for_roots_is_named_until_sharing_is_chosen() {
    let node = Node::start().await;
    let folder = node.scratch().canonicalize().unwrap();
    let Some(filesystem) = parts::filesystem(&folder) else {
        return;
    };
    let mut line = vec!["server", "add", "files", "--"];
    line.extend(filesystem.iter().map(String::as_str));
    let notes = node.cli(&line).await.stderr;
    assert!(notes.contains("--sharing per_session"), "{notes}");
    assert!(notes.contains("each window of `troupe connect`"), "{notes}");
    assert!(notes.contains("with neither shares its user's"), "{notes}");
    let advises = async || node.cli(&["status"]).await.ok().contains("--sharing per_session");
    eventually("the advice", PATIENCE, async || advises().await.then_some(())).await;
    node.cli(&["server", "set", "files", "--sharing", "shared"])
        .await
        .ok();
    assert!(!advises().await);
}
