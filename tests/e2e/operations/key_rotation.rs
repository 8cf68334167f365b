//! The rotation of the secrets' key: what a removed node can still decrypt, and what members and backups keep.

use std::path::Path;

use serde_json::json;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::{Cluster, Node, eventually};

fn utf8(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

async fn set(node: &Node, name: &str, value: &str) {
    let path = format!("/api/v1/secrets/{name}");
    node.api.put(&path, &json!({ "value": value })).await.ok();
}

/// Shows that this node decrypts both secrets: it names the server that restarts only if the value differs from the stored one.
async fn assert_decrypts(node: &Node) {
    eventually("the server that uses the secrets", SETTLED_WITHIN, async || {
        let secrets = node.api.try_get("/api/v1/secrets?search=new").await?;
        secrets.to_string().contains("server/keeper").then_some(())
    })
    .await;
    for name in ["old", "new"] {
        let path = format!("/api/v1/secrets/{name}");
        let same = json!({ "value": format!("{name}-value") });
        let answer = node.api.put(&path, &same).await.ok();
        assert_eq!(answer["used_by"], json!(["server/keeper"]), "{answer:#}");
        assert!(answer["restarted"].is_null(), "{answer:#}");
    }
}

async fn wait_written(file: &Path, values: &str) {
    eventually("a server started with the secrets", SETTLED_WITHIN, async || {
        (std::fs::read_to_string(file).ok()? == values).then_some(())
    })
    .await;
}

/// Registers a server whose process writes these secrets into a file.
async fn add_keeper(node: &Node, file: &Path, secrets: &str) {
    let script = format!(
        "printf %s \"$TOKEN\" > {}; exec {} keeper",
        file.display(),
        notes::PROGRAM
    );
    let server =
        json!({ "name": "keeper", "command": "sh", "args": ["-c", script], "env": { "TOKEN": secrets } });
    node.api.post("/api/v1/servers", &server).await.ok();
}

#[tokio::test]
async fn a_removed_node_decrypts_no_secret_that_is_set_after_a_rotation() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let [used, before, after] =
        ["used", "before.backup", "after.backup"].map(|name| folder.path().join(name));
    let mut cluster = Cluster::start(4).await;
    cluster.wait_settled().await;
    set(&cluster.nodes[0], "old", "old-value").await;
    let removed = cluster.nodes[0]
        .cli(&["node", "remove", &Cluster::name(3), "--yes"])
        .await;
    assert!(removed.stderr.contains("troupe secret rotate-key"), "{removed:?}");
    assert!(removed.stderr.contains("block its machine"), "{removed:?}");
    removed.ok();
    cluster.nodes[3].wait_exit(SETTLED_WITHIN).await;
    cluster.wait_voters(3).await;
    cluster.kill(2).await;
    cluster.wait_state(2, "down").await;

    let node = &cluster.nodes[0];
    add_keeper(node, &used, "${secret:old}").await;
    let process = first_answer(&node.api, "keeper", "work", &json!({})).await;
    node.back_up(utf8(&before)).await;
    let said = node.cli(&["secret", "rotate-key"]).await.ok();
    assert!(
        said.contains("\n  old\n") && said.contains("certificate authority stays"),
        "{said}"
    );
    assert!(said.contains("Block that access and rotate again"), "{said}");
    node.wait_audited("action=secret.rotate_key", "secret.rotate_key")
        .await;
    let puts = node.api.get("/api/v1/audit?action=secret.put").await.ok();
    assert_eq!(puts["items"].as_array().map(Vec::len), Some(1), "{puts:#}");
    assert_eq!(notes::call(&node.api, "keeper", "work").await, process);
    node.cli(&["server", "remove", "keeper"]).await.ok();
    set(node, "new", "new-value").await;
    add_keeper(node, &used, "${secret:old} ${secret:new}").await;
    wait_written(&used, "old-value new-value").await;
    node.back_up(utf8(&after)).await;

    cluster.nodes[2].start_again().await;
    let joined = cluster.join().await;
    for node in [&cluster.nodes[2], &cluster.nodes[joined]] {
        let keys = node.data().join("vault.keys");
        eventually("the new key", SETTLED_WITHIN, async || {
            keys.exists().then_some(())
        })
        .await;
        // The node uses the key only after it has synced the file. This write waits for that.
        set(node, "unused", "value").await;
        assert_decrypts(node).await;
    }
    for node in cluster.live() {
        cluster.kill(node).await;
    }

    // Another cluster stands for an attacker with the removed node's files and later records.
    let other = Node::start().await;
    let restore = async |backup: &Path, key: &Path| {
        other
            .cli(&[
                "restore",
                utf8(backup),
                "--replace-everything",
                "--key-file",
                utf8(key),
            ])
            .await
    };
    assert!(!cluster.nodes[3].data().join("vault.keys").exists());
    let identity = cluster.nodes[3].data().join("cluster").join("identity.json");
    std::fs::remove_file(&used).expect("the file is there");
    restore(&before, &identity).await.ok();
    wait_written(&used, "old-value").await;
    let refused = restore(&after, &identity).await.failed();
    assert!(refused.contains("the backup is encrypted"), "{refused}");
    restore(&after, &cluster.nodes[joined].data().join("vault.keys"))
        .await
        .ok();
    assert_decrypts(&other).await;
}

#[tokio::test]
async fn backups_from_before_and_after_a_rotation_restore_and_do_not_undo_it() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let files = [
        "used",
        "before.backup",
        "after.backup",
        "again.backup",
        "passphrase",
    ];
    let [used, before, after, again, passphrase] = files.map(|name| folder.path().join(name));
    std::fs::write(&passphrase, "correct horse battery").expect("a file");
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o600);
    std::fs::set_permissions(&passphrase, private).expect("a private file");
    let before = utf8(&before);
    let after = utf8(&after);
    let again = utf8(&again);
    let passphrase = utf8(&passphrase);
    let mut node = Node::start().await;
    set(&node, "old", "old-value").await;
    set(&node, "new", "new-value").await;
    add_keeper(&node, &used, "${secret:old} ${secret:new}").await;
    node.back_up(before).await;
    node.cli(&["secret", "rotate-key"]).await.ok();
    node.cli(&["backup", after, "--passphrase-file", passphrase])
        .await
        .ok();
    node.cli(&["secret", "rotate-key"]).await.ok();
    node.kill().await;
    node.start_again().await;

    let restore_after = [
        "restore",
        after,
        "--replace-everything",
        "--passphrase-file",
        passphrase,
    ];
    for restore in [
        &restore_after[..],
        &["restore", after, "--replace-everything"][..],
        &["restore", before, "--replace-everything"][..],
    ] {
        set(&node, "old", "changed").await;
        node.cli(restore).await.ok();
        assert_decrypts(&node).await;
    }
    node.back_up(again).await;
    node.kill().await;

    let other = Node::start().await;
    let identity = node.data().join("cluster").join("identity.json");
    let keys = node.data().join("vault.keys");
    let restore_again = [
        "restore",
        again,
        "--replace-everything",
        "--key-file",
        utf8(&identity),
    ];
    let refused = other.cli(&restore_again).await.failed();
    assert!(refused.contains("the backup is encrypted"), "{refused}");
    let with_key = |key| ["restore", after, "--replace-everything", "--key-file", key];
    let refused = other.cli(&with_key(utf8(&identity))).await.failed();
    assert!(refused.contains("the backup is encrypted"), "{refused}");
    other.cli(&restore_after).await.ok();
    assert_decrypts(&other).await;
    other.cli(&with_key(utf8(&keys))).await.ok();
    assert_decrypts(&other).await;
}

#[tokio::test]
async fn a_node_without_the_current_key_warns_and_gets_it_from_a_backup() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let [used, before, after, keys] =
        ["used", "before", "after", "keys"].map(|name| folder.path().join(name));
    let mut node = Node::start().await;
    set(&node, "old", "old-value").await;
    set(&node, "new", "new-value").await;
    add_keeper(&node, &used, "${secret:old} ${secret:new}").await;
    node.back_up(utf8(&before)).await;
    node.cli(&["secret", "rotate-key"]).await.ok();
    node.back_up(utf8(&after)).await;
    node.kill().await;
    std::fs::copy(node.data().join("vault.keys"), &keys).expect("a copy");
    std::fs::remove_file(node.data().join("vault.keys")).expect("the file is there");
    node.start_again().await;
    let warns = async || {
        let status = node.api.get("/api/v1/status").await.ok();
        status["warnings"].to_string().contains("secrets_key_absent")
    };
    assert!(warns().await);

    let refused = node
        .cli_with_passphrase(&["restore", utf8(&before), "--replace-everything"])
        .await
        .failed();
    assert!(refused.contains("has not received the current key"), "{refused}");
    node.cli(&[
        "restore",
        utf8(&after),
        "--replace-everything",
        "--key-file",
        utf8(&keys),
    ])
    .await
    .ok();
    assert!(!warns().await);
    assert_decrypts(&node).await;
}
