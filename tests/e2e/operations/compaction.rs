//! Deleted data leaves the disks, on request and by itself.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::ended_turn;
use troupe_tests::files::files_containing;
use troupe_tests::{Cluster, ClusterOptions, Node, eventually};

const DELETED: &str = "zyxdeletedword";
const KEPT: &str = "zyxkeptword";
const WRITES: usize = 10;
const COMPACTED_AT: &str = "troupe_compaction_last_success_timestamp_seconds";

/// The path of a new chat with the word.
async fn chat(node: &Node, word: &str) -> String {
    let opened = node.api.post("/api/v1/conversations", &json!({})).await.ok();
    let id = opened["id"].as_str().unwrap();
    let path = format!("/api/v1/conversations/{id}");
    let said = json!({ "text": format!("Tell me about {word}") });
    node.api.post(&format!("{path}/messages"), &said).await.ok();
    ended_turn(&node.api, id).await;
    path
}

async fn assert_is_kept(node: &Node, chat: &str) {
    let read = node.api.get(chat).await.ok();
    assert!(read["history"].to_string().contains(KEPT), "{read:#}");
}

fn assert_is_erased(node: &Node) {
    let files = files_containing(&node.data(), DELETED);
    assert!(files.is_empty(), "{files:?}");
}

/// Deletes a chat that all three nodes have, while one of them is away. Returns that node, and the path of a chat that stays.
async fn delete_while_one_is_away(cluster: &mut Cluster) -> (usize, String) {
    cluster.wait_voters(3).await;
    let deleted = chat(&cluster.nodes[0], DELETED).await;
    let kept = chat(&cluster.nodes[0], KEPT).await;
    for node in &cluster.nodes {
        eventually("the word is on the disk", SETTLED_WITHIN, async || {
            files_containing(&node.data(), DELETED).pop()
        })
        .await;
    }
    let away = cluster.follower().await;
    cluster.kill(away).await;
    cluster.wait_settled().await;
    cluster.nodes[(away + 1) % 3].api.delete(&deleted).await.ok();
    (away, kept)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_erases_on_all_nodes_and_names_one_that_is_away() {
    let mut cluster = Cluster::start(3).await;
    let (away, kept) = delete_while_one_is_away(&mut cluster).await;
    let here = (away + 1) % 3;
    let writes = async {
        for number in 0..WRITES {
            cluster.wait_writable(here, &format!("server-{number}")).await;
        }
    };
    let (compacted, ()) = tokio::join!(cluster.nodes[here].cli(&["node", "compact"]), writes);
    let said = compacted.failed();
    assert!(
        said.contains(&format!("node node-{away} has not compacted")),
        "{said}"
    );
    assert_eq!(said.matches("has not compacted").count(), 1, "{said}");
    for node in cluster.live() {
        assert_is_erased(&cluster.nodes[node]);
    }

    // The entries that it lacks are gone, so it needs the snapshot.
    cluster.nodes[away].start_again().await;
    cluster.wait_settled().await;
    let table = cluster.nodes[here].cli(&["node", "compact"]).await.ok();
    for (number, node) in cluster.nodes.iter().enumerate() {
        assert!(table.contains(&Cluster::name(number)), "{table}");
        assert_is_erased(node);
        assert_is_kept(node, &kept).await;
        for number in 0..WRITES {
            node.api
                .get(&format!("/api/v1/servers/server-{number}"))
                .await
                .ok();
        }
        assert_eq!(node.metric("troupe_compaction_failed").await, Some(0.0));
    }
    cluster.nodes[here]
        .wait_audited("limit=100", "node.compact")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_erase_by_themselves_also_after_an_absence() {
    let options = ClusterOptions::default().environment("TROUPE_STORE_ERASE_WITHIN_MS", "10000");
    let mut cluster = options.start(3).await;
    let (away, kept) = delete_while_one_is_away(&mut cluster).await;
    cluster.nodes[away].start_again().await;
    cluster.wait_settled().await;
    for node in &cluster.nodes {
        eventually("the word has left the disk", SETTLED_WITHIN, async || {
            files_containing(&node.data(), DELETED).is_empty().then_some(())
        })
        .await;
        assert_is_kept(node, &kept).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_removes_a_file_without_a_record() {
    let node = Node::start().await;
    let said = node.cli(&["node", "compact"]).await.ok();
    assert!(!said.contains("warning"), "{said}");
    // As after a crash between the writes of a file and its record.
    let folder = node.data().join("blobs").join("ab");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("ab".repeat(32)), DELETED).unwrap();
    let said = node.cli(&["node", "compact"]).await.ok();
    assert!(!said.contains("warning"), "{said}");
    assert!(files_containing(&node.data(), DELETED).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_node_starts_again_from_an_empty_log() {
    let mut node = Node::start().await;
    let deleted = chat(&node, DELETED).await;
    let kept = chat(&node, KEPT).await;
    node.api.delete(&deleted).await.ok();
    assert!(!files_containing(&node.data(), DELETED).is_empty());
    node.cli(&["node", "compact"]).await.ok();
    assert_is_erased(&node);
    let compacted_at = node.metric(COMPACTED_AT).await.unwrap();

    node.kill().await;
    node.start_again().await;
    assert_eq!(node.metric(COMPACTED_AT).await, Some(compacted_at));
    assert_is_kept(&node, &kept).await;
    chat(&node, "anything").await;
}
