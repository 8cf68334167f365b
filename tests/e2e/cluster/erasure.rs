//! An erased person's words are in no file of any node, and in no new backup.
//!
//! Only the log's snapshot is compressed, and the search unpacks it. Records are JSON, and homes are plain tar archives: in chunks, or whole in backups.
//! Secrets and the parameters of long calls are encrypted. The search of the test proves this by finding each word first.

use std::io::{Read, Write};
use std::path::PathBuf;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_secrets::vault::BackupKey;
use troupe_tests::cluster::{SETTLED_WITHIN, notes, servers::first_answer};
use troupe_tests::conversation::ended_turn;
use troupe_tests::files::files_containing;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, Node, eventually, parts};

/// Each word is a person's prefix and one of these.
const PLACES: [&str; 6] = ["chat", "document", "argument", "result", "home", "kept"];
const NEEDS_APPROVAL: &str = "/api/v1/servers/desk/tools/work/call";
const ADA: &str = "zanzibar";
const BEN: &str = "timbuktu";

fn has(bytes: &[u8], word: &str) -> bool {
    String::from_utf8_lossy(bytes).contains(word)
}

/// How many nodes have a word in a folder of theirs.
fn nodes_with(cluster: &Cluster, folder: &str, word: &str) -> usize {
    let has_word = |node: &&Node| !files_containing(&node.data().join(folder), word).is_empty();
    cluster.nodes.iter().filter(has_word).count()
}

/// Whether a node has a word in a kept result. Its file ends with a line of JSON, which no chunk of a home does.
fn is_in_kept_result(cluster: &Cluster, word: &str) -> bool {
    let of_node = |node: &Node| files_containing(&node.data().join("blobs"), word);
    let mut blobs = cluster.nodes.iter().flat_map(of_node);
    blobs.any(|blob| {
        let text = std::fs::read_to_string(blob).unwrap_or_default();
        serde_json::from_str::<Value>(text.lines().last().unwrap_or_default()).is_ok()
    })
}

async fn download(api: &Api, path: &str) -> Vec<u8> {
    let response = api.request(Method::GET, path).send().await.unwrap();
    assert_eq!(response.status(), 200, "{path}");
    response.bytes().await.unwrap().to_vec()
}

/// The contents of a new backup, as its passphrase shows them.
pub async fn decrypted_backup(api: &Api) -> Vec<u8> {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(&api.download_backup().await).unwrap();
    let key = BackupKey::Passphrase(Node::BACKUP_PASSPHRASE.into());
    let mut contents = Vec::new();
    let mut backup = troupe_backup::open(file, &[key]).unwrap();
    backup.read_to_end(&mut contents).unwrap();
    contents
}

async fn add_user(node: &Node, name: &str) -> Api {
    node.api
        .post("/api/v1/users", &json!({ "name": name }))
        .await
        .ok();
    let key = json!({ "name": format!("{name}-laptop"), "role": "user", "user": name });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    node.api.with_key(key["key"].as_str())
}

async fn chat(api: &Api, questions: &[String]) {
    let conversation = api.post("/api/v1/conversations", &json!({})).await.ok();
    let id = conversation["id"].as_str().unwrap();
    for question in questions {
        let path = format!("/api/v1/conversations/{id}/messages");
        api.post(&path, &json!({ "text": question })).await.ok();
        ended_turn(api, id).await;
    }
}

/// Leaves a word in each of the [`PLACES`].
async fn work(api: &Api, mark: &str) {
    let upload = api.request(Method::POST, &format!("/api/v1/documents?name={mark}.txt"));
    Answer::of(upload.body(format!("The rent in {mark}document is 900 euros.")))
        .await
        .ok();
    notes::write(api, "notes", &format!("{mark}argument")).await;
    notes::write(api, "notes", &format!("{mark}result")).await;
    chat(api, &[format!("who is {mark}chat?"), "notes/read {}".to_owned()]).await;
    notes::write(api, "notes", &format!("{mark}home")).await;
    notes::write(api, "slow", &format!("{mark}kept")).await;
    notes::call(api, "slow", "read").await;
}

/// Waits for an approval that never comes.
async fn ask_approval(api: &Api, mark: &str) -> Answer {
    let call = json!({ "arguments": { "text": format!("{mark}approval") } });
    api.post(NEEDS_APPROVAL, &call).await
}

async fn wait_approval(admin: &Api, mark: &str) {
    eventually("the request for approval", SETTLED_WITHIN, async || {
        let listed = admin.try_get("/api/v1/approvals").await?;
        listed
            .to_string()
            .contains(&format!("{mark}approval"))
            .then_some(())
    })
    .await;
}

async fn add_servers(cluster: &Cluster) {
    let first = &cluster.nodes[0];
    let flags = ["--sandbox", "--sharing", "per_principal"];
    first
        .add_server_with("notes", &flags, &notes::command("erasure"))
        .await;
    let flags = [&flags[..], &["--answer-within", "read=90s"]].concat();
    first
        .add_server_with("slow", &flags, &notes::command("erasure-slow"))
        .await;
    first.add_server("desk", &notes::command("erasure-desk")).await;
    for server in ["notes", "slow", "desk"] {
        cluster.wait_placement(server, "placed", |_| true).await;
    }
    let rule = json!({ "effect": "ask", "callers": ["everyone"], "servers": ["desk"], "tools": ["work"] });
    first.api.post("/api/v1/access/rules", &rule).await.ok();
}

async fn assert_is_whole(ben: &Api) {
    let archive = download(ben, "/api/v1/me/data").await;
    for place in ["chat", "document", "result"] {
        assert!(has(&archive, &format!("{BEN}{place}")), "{place}");
    }
    assert!(!has(&archive, ADA) && archive.len().is_multiple_of(512));
    assert_eq!(
        first_answer(ben, "notes", "read", &json!({})).await,
        format!("{BEN}home")
    );
}

#[tokio::test]
async fn an_erased_person_leaves_no_words_on_any_node() {
    if parts::sandbox().is_none() {
        return;
    }
    let options = ClusterOptions::default().environment("TROUPE_CALL_RECORDS_ARGUMENTS", "full");
    let cluster = options.start(3).await;
    add_servers(&cluster).await;
    let first = &cluster.nodes[0];
    let ada = add_user(first, "adeline").await;
    let ben = add_user(first, "ben").await;
    work(&ada, ADA).await;
    work(&ben, BEN).await;
    tokio::select! {
        _ = ask_approval(&ben, BEN) => {}
        () = wait_approval(&first.api, BEN) => {}
    }

    let backup = decrypted_backup(&first.api).await;
    for (place, folder, nodes) in [
        ("chat", "", 3),
        ("document", "", 3),
        ("argument", "call_records", 2),
        ("result", "", 3),
        ("home", "servers", 1),
        ("home", "blobs", 2),
        ("kept", "blobs", 1),
    ] {
        let word = format!("{ADA}{place}");
        let is_spread = async || (nodes_with(&cluster, folder, &word) >= nodes).then_some(());
        eventually(&format!("{word} on {nodes} nodes"), SETTLED_WITHIN, is_spread).await;
        // Backups have no call records.
        assert!(place == "argument" || has(&backup, &word), "{word} in the backup");
    }

    assert!(is_in_kept_result(&cluster, &format!("{ADA}kept")));

    // The record of a call that waits during the erasure keeps the name of its key.
    let key = json!({ "name": "tablet", "role": "user", "user": "adeline" });
    let key = first.api.post("/api/v1/keys", &key).await.ok();
    let tablet = first.api.with_key(key["key"].as_str());
    let erase = async {
        wait_approval(&first.api, ADA).await;
        first
            .cli(&["user", "erase", "adeline", "--yes", "--json"])
            .await
            .json()
    };
    let (held, erased) = tokio::join!(ask_approval(&tablet, ADA), erase);
    assert!(held.status >= 400, "{held:?}");
    for kind in ["chats", "documents", "kept_results"] {
        assert_eq!(erased[kind], 1, "{erased}");
    }
    first.cli(&["node", "compact"]).await.ok();

    let backup = decrypted_backup(&first.api).await;
    assert!(!has(&backup, ADA) && !has(&backup, "adeline"));
    for node in &cluster.nodes {
        assert_eq!(files_containing(&node.data(), ADA), Vec::<PathBuf>::new());
        node.cli(&["audit", "verify"]).await.ok();
    }
    let verified = first.cli(&["audit", "verify"]).await;
    assert!(
        verified.stderr.contains("the check covers neither"),
        "{verified:?}"
    );
    let pseudonym = erased["pseudonym"].as_str().unwrap();
    for path in ["/api/v1/audit", "/api/v1/call-records"] {
        let listed = first.api.get(path).await.ok().to_string();
        assert!(
            listed.contains(pseudonym) && !listed.contains("adeline"),
            "{listed}"
        );
    }
    assert_is_whole(&ben).await;
    wait_approval(&first.api, BEN).await;
    assert!(is_in_kept_result(&cluster, &format!("{BEN}kept")));
    for place in PLACES {
        assert!(nodes_with(&cluster, "", &format!("{BEN}{place}")) > 0, "{place}");
    }
}

#[tokio::test]
async fn a_removed_user_is_erased_apart_from_a_namesake_and_on_a_node_that_returns() {
    let options = ClusterOptions::default().environment("TROUPE_CALL_RECORDS_ARGUMENTS", "full");
    let mut cluster = options.start(3).await;
    let last = &cluster.nodes[2];
    last.add_server("notes", &notes::command("namesake")).await;
    let former = add_user(last, "ada").await;
    let id = last.api.get("/api/v1/users/ada").await.ok()["id"].clone();
    first_answer(&former, "notes", "work", &json!({ "text": ADA })).await;
    chat(&former, &[format!("who is {ADA}?")]).await;
    last.cli(&["user", "remove", "ada"]).await.ok();
    let namesake = add_user(last, "ada").await;
    first_answer(&namesake, "notes", "work", &json!({ "text": BEN })).await;
    let is_copied = async || (nodes_with(&cluster, "call_records", BEN) >= 2).then_some(());
    eventually("the records on two nodes", SETTLED_WITHIN, is_copied).await;
    cluster.wait_stable().await;
    cluster.kill(2).await;
    cluster.wait_state(2, "down").await;
    cluster.wait_writable(0, "probe").await;

    let first = &cluster.nodes[0];
    let id = id.as_str().unwrap();
    let refusal = first.cli(&["user", "erase", "ada", "--yes"]).await.failed();
    assert!(refusal.contains(id), "{refusal}");
    let unconfirmed = first.cli(&["user", "erase", id]).await;
    assert!(unconfirmed.stderr.contains("add --yes"), "{unconfirmed:?}");
    let erased = first.cli(&["user", "erase", id, "--yes"]).await;
    assert_eq!(erased.code, Some(1), "{erased:?}");
    assert!(
        erased.stdout.contains("1 chat,") && erased.stdout.contains("node node-2"),
        "{erased:?}"
    );
    assert_eq!(nodes_with(&cluster, "call_records", ADA), 1);

    cluster.nodes[2].start_again().await;
    let is_gone = async || (nodes_with(&cluster, "call_records", ADA) == 0).then_some(());
    eventually("the erasure on the last node", SETTLED_WITHIN, is_gone).await;
    assert!(nodes_with(&cluster, "call_records", BEN) >= 2);
    cluster.nodes[0].api.get("/api/v1/users/ada").await.ok();
}
