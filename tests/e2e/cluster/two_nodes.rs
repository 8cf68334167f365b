//! Two nodes are named for what they are.

use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Cluster, eventually};

#[tokio::test]
async fn two_nodes_ask_for_a_third_and_only_operators_hear_of_the_recovery() {
    let mut cluster = Cluster::start(2).await;
    let note = cluster.wait_warning(1, "two_nodes", "node-0").await;
    assert!(note.contains("a third node is needed"), "{note}");
    let is_printed = async || {
        cluster.nodes[1]
            .log()
            .contains("note: a third node")
            .then_some(())
    };
    eventually("the note after the join", SETTLED_WITHIN, is_printed).await;

    cluster.kill(0).await;
    cluster.wait_without_quorum(1).await;
    cluster.wait_warning(1, "member_down", "node-0").await;
    let survivor = &cluster.nodes[1];
    let status = survivor.cli(&["status"]).await.ok();
    let removal = survivor
        .cli(&["node", "remove", "node-0", "--yes"])
        .await
        .failed();
    for text in [status, removal] {
        assert!(
            text.contains("`troupe node recover`") && text.contains("are lost"),
            "{text}"
        );
    }
    let (_, refusal) = cluster.register(1, "late").await;
    assert!(
        refusal.contains("T8001") && !refusal.contains("recover"),
        "{refusal}"
    );
}
