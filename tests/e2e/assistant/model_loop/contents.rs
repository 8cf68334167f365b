//! The results and transcripts of chats are on three nodes, and stay whole through what happens to a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::files::files_containing;
use troupe_tests::{Api, Cluster, Node, eventually};

use super::script::{Script, Step, calls, follow_up, rows, texts};

/// Its first result fits into a step, and its second does not.
struct Chat {
    answer: Value,
    rows: [u64; 2],
}

impl Chat {
    async fn begin(script: &Script, node: &Node, number: u64) -> Self {
        let rows = [60 + number, 600 + number];
        script.restart(rows.map(|n| calls("lab__list_samples", json!({ "n": n }))));
        script.then([Step::Says("Listed.")]);
        let answer = node.ask("list the samples").await;
        assert_eq!(answer["answer"], "Listed.", "{answer}");
        Self { answer, rows }
    }

    fn path(&self) -> String {
        format!(
            "/api/v1/conversations/{}",
            self.answer["conversation_id"].as_str().unwrap()
        )
    }

    fn follow_up(&self) -> Value {
        json!({ "text": "Is that all?", "conversation_id": self.answer["conversation_id"] })
    }

    fn csv_path(&self, call: usize) -> String {
        let name = self.answer["calls"][call]["table"]["name"].as_str().unwrap();
        format!("/api/v1/results/{name}/csv")
    }

    /// The person, an export and the model all get the results.
    async fn assert_whole(&self, script: &Script, api: &Api) {
        let chat = eventually("the chat's node", SETTLED_WITHIN, async || {
            api.try_get(&self.path()).await
        })
        .await;
        let shown = &chat["history"][0]["calls"][0]["result"]["content"][0]["text"];
        assert_eq!(*shown, rows(self.rows[0]));
        for (call, count) in self.rows.into_iter().enumerate() {
            let file = api.get(&self.csv_path(call)).await;
            assert_eq!(file.text.lines().count() as u64, count + 1, "{}", file.status);
        }
        script.restart([Step::Says("Yes.")]);
        let answer = api.post("/api/v1/ask", &self.follow_up()).await.ok();
        assert_eq!(answer["answer"], "Yes.", "{answer}");
        let results = texts(&script.last_request(), "tool");
        assert!(results.len() == 2 && results.iter().all(|text| text.contains("Größe")));
    }
}

async fn chats_at(script: &Script, nodes: &[Node]) -> Vec<Chat> {
    script.connect(&nodes[0]).await;
    let mut chats = Vec::new();
    for (number, node) in (0..).zip(nodes) {
        node.wait_tools("lab").await;
        chats.push(Chat::begin(script, node, number).await);
    }
    chats
}

/// A node's blobs.
pub fn files_of(node: &Node) -> Vec<PathBuf> {
    let folders = fs::read_dir(node.data().join("blobs")).unwrap().flatten();
    let folders = folders.filter(|folder| folder.file_name().len() == 2);
    let files = folders.flat_map(|folder| fs::read_dir(folder.path()).unwrap().flatten());
    files.map(|file| file.path()).collect()
}

/// The numbers of copies that the blobs have on these nodes.
fn copy_counts(nodes: &[Node]) -> BTreeSet<usize> {
    let mut copies = BTreeMap::new();
    for file in nodes.iter().flat_map(files_of) {
        *copies.entry(file.file_name().unwrap().to_owned()).or_insert(0) += 1;
    }
    copies.into_values().collect()
}

async fn remove(cluster: &Cluster, node: usize) {
    let arguments = ["node", "remove", &Cluster::name(node), "--yes"];
    cluster.nodes[0].cli(&arguments).await.ok();
}

#[tokio::test]
async fn chats_are_whole_after_two_of_five_nodes_are_destroyed_and_after_a_restore() {
    let script = Script::start(200_000, 0).await;
    let mut cluster = Cluster::start(5).await;
    let chats = chats_at(&script, &cluster.nodes).await;
    assert_eq!(copy_counts(&cluster.nodes).first(), Some(&3));
    let backup = cluster.nodes[0].scratch().join("backup").display().to_string();
    cluster.nodes[0].back_up(&backup).await;
    let verified = cluster.nodes[0]
        .cli_with_passphrase(&["backup", "verify", &backup])
        .await;
    assert!(verified.ok().contains("a complete backup"));

    cluster.kill(3).await;
    cluster.kill(4).await;
    let unconfirmed = cluster.nodes[4].cli(&["node", "recover"]).await;
    assert!(
        unconfirmed.stderr.contains("lacks results or transcripts of"),
        "{unconfirmed:?}"
    );
    for node in [3, 4] {
        cluster.nodes[node].wipe();
        cluster.wait_state(node, "down").await;
    }
    cluster.wait_writable(0, "after").await;
    for (chat, node) in chats.iter().zip(cluster.nodes[..3].iter().cycle()) {
        chat.assert_whole(&script, &node.api).await;
    }
    remove(&cluster, 3).await;
    assert_eq!(copy_counts(&cluster.nodes[..3]), [3].into());

    let other = Cluster::start(3).await;
    let restore = ["restore", &backup, "--replace-everything"];
    other.nodes[0].cli_with_passphrase(&restore).await.ok();
    assert_eq!(copy_counts(&other.nodes), [3].into());
    let owner = other.nodes[1].api.with_key(Some(&cluster.nodes[0].key));
    for chat in &chats {
        chat.assert_whole(&script, &owner).await;
    }
}

#[tokio::test]
async fn a_leaving_node_hands_the_files_over_and_they_go_with_their_chats() {
    let script = Script::start(200_000, 0).await;
    let cluster = Cluster::start(4).await;
    let chats = chats_at(&script, &cluster.nodes).await;
    remove(&cluster, 3).await;
    let staying = &cluster.nodes[..3];
    assert_eq!(copy_counts(staying), [3].into());
    for chat in &chats {
        chat.assert_whole(&script, &staying[1].api).await;
        staying[0].api.delete(&chat.path()).await.ok();
    }
    eventually("no files", SETTLED_WITHIN, async || {
        copy_counts(staying).is_empty().then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_content_that_no_node_has_is_an_error_until_it_is_back() {
    let script = Script::start(200_000, 0).await;
    let mut node = script.node().await;
    let chat = Chat::begin(&script, &node, 0).await;
    node.stop(Duration::from_secs(60)).await;
    let mut taken = Vec::new();
    for file in files_of(&node) {
        taken.push((fs::read(&file).unwrap(), file.clone()));
        fs::remove_file(file).unwrap();
    }
    node.start_again().await;

    let turn = &node.api.get(&chat.path()).await.ok()["history"][0];
    assert_eq!(turn["answer"], "Listed.");
    assert!(
        turn["calls"][0]["result"]
            .to_string()
            .contains("cannot be reached"),
        "{turn}"
    );
    let refusals = [
        node.api.get(&chat.csv_path(0)).await,
        node.api.get(&chat.csv_path(1)).await,
        node.api.post("/api/v1/ask", &chat.follow_up()).await,
    ];
    for refusal in refusals {
        assert!(
            refusal.status >= 500 && refusal.text.contains("cannot be reached"),
            "{refusal:?}"
        );
    }
    let backup = node.scratch().join("backup").display().to_string();
    let printed = node.cli_with_passphrase(&["backup", &backup]).await;
    assert!(
        printed.stderr.contains("of chats, which no reachable node had"),
        "{printed:?}"
    );

    for (content, file) in taken {
        fs::write(file, content).unwrap();
    }
    chat.assert_whole(&script, &node.api).await;
}

#[tokio::test]
async fn a_turn_that_only_reads_has_one_entry_for_its_question_and_one_for_the_rest() {
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    let applied = async || {
        node.api.get("/api/v1/cluster").await.ok()["log"]["applied"]
            .as_u64()
            .unwrap()
    };
    // Other work writes entries too, now and then.
    let mut fewest = u64::MAX;
    for _ in 0..5 {
        script.restart([60, 61].map(|n| calls("lab__list_samples", json!({ "n": n }))));
        script.then([Step::Says("Listed.")]);
        let before = applied().await;
        let answer = node.ask("list the samples").await;
        fewest = fewest.min(applied().await - before);

        // Each result is one file, which the transcript shares.
        assert_eq!(files_containing(&node.data().join("blobs"), "sample").len(), 2);

        script.restart([Step::Says("Yes.")]);
        follow_up(&node, &answer, "Is that all?").await;
        let results = texts(&script.last_request(), "tool");
        assert!(results.len() == 2 && results.iter().all(|text| text.contains("Größe")));
    }
    assert_eq!(fewest, 2);
}
