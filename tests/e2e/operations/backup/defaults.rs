//! With default settings, no backup is readable, none loses its secrets unnoticed, and none is called complete in vain.

use serde_json::{Value, json};
use troupe_tests::cli::at_terminal;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Node, NodeOptions, eventually};

use super::{TOKEN, utf8};

async fn set_secret(node: &Node) {
    let value = json!({ "value": TOKEN });
    node.api.put("/api/v1/secrets/token", &value).await.ok();
}

#[tokio::test]
async fn a_backup_replaces_only_an_earlier_backup() {
    let node = Node::start().await;
    let path = node.scratch().join("notes.txt");
    std::fs::write(&path, "my notes").unwrap();
    let refused = node.cli_with_passphrase(&["backup", utf8(&path)]).await.failed();
    assert!(refused.contains("is no backup"), "{refused}");
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "my notes");
    // As `mktemp` leaves it.
    std::fs::write(&path, "").unwrap();
    for _ in 0..2 {
        node.back_up(utf8(&path)).await;
    }
}

#[tokio::test]
async fn no_backup_is_written_without_a_passphrase_and_a_terminal_asks_for_one() {
    const PASSPHRASE: &str = Node::BACKUP_PASSPHRASE;
    let node = Node::start().await;
    set_secret(&node).await;
    let path = node.scratch().join("cluster.backup");
    let backup = ["backup", utf8(&path)];
    let refused = node.cli(&backup).await.failed();
    assert!(refused.contains("--passphrase-file"), "{refused}");
    let refused = node.api.get("/api/v1/cluster/backup").await;
    assert!(
        refused.status >= 400 && refused.text.contains("needs a passphrase"),
        "{refused:?}"
    );
    for (answers, reason) in [
        (&[""][..], "needs a passphrase"),
        (&["short", "short"], "must have at least 12"),
        (&[PASSPHRASE, "correct horse batterie"], "differ"),
    ] {
        let (is_written, screen) = at_terminal(&node.data(), answers, &backup).await;
        assert!(
            !is_written && screen.contains(reason) && !path.exists(),
            "{screen}"
        );
    }

    let (is_written, screen) = at_terminal(&node.data(), &[PASSPHRASE; 2], &backup).await;
    assert!(is_written && !screen.contains(PASSPHRASE), "{screen}");
    let (_, screen) = at_terminal(&node.data(), &[PASSPHRASE], &["backup", "verify", utf8(&path)]).await;
    assert!(screen.contains("is a complete backup"), "{screen}");
    let new = Node::start().await;
    let restore = ["restore", utf8(&path), "--replace-everything"];
    let (is_restored, screen) = at_terminal(&new.data(), &[PASSPHRASE], &restore).await;
    assert!(is_restored, "{screen}");
    assert!(new.cli(&["secret", "list"]).await.ok().contains("token"));
}

#[tokio::test]
async fn a_backup_is_not_complete_while_a_command_can_keep_files_outside_it() {
    let node = Node::start().await;
    let server = json!({ "name": "notes", "command": "true", "enabled": false });
    node.api.post("/api/v1/servers", &server).await.ok();
    let file = node.scratch().join("cluster.backup").display().to_string();
    let verify = ["backup", "verify", &file];
    node.back_up(&file).await;
    let printed = node.cli_with_passphrase(&verify).await;
    assert!(printed.stderr.contains("home folder: notes"), "{printed:?}");
    let said = printed.ok();
    assert!(!said.contains("complete"), "{said}");
    let restored = node.cli(&["restore", &file, "--replace-everything"]).await.ok();
    assert!(restored.contains("were not restored: notes"), "{restored}");

    let stateless = json!({ "stateless": true });
    node.api.patch("/api/v1/servers/notes", &stateless).await.ok();
    node.back_up(&file).await;
    let said = node.cli_with_passphrase(&verify).await.ok();
    assert!(said.contains("is a complete backup"), "{said}");
}

async fn schedule_error(node: &Node) -> Option<Value> {
    let status = node.api.get("/api/v1/status").await.ok();
    let mut warnings = status["warnings"].as_array().expect("warnings").iter();
    warnings
        .find(|warning| warning["code"] == "backup_unencrypted")
        .cloned()
}

#[tokio::test]
async fn a_schedule_without_a_passphrase_goes_on_as_an_error_and_its_restore_drops_no_secret_unasked() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let schedule = || NodeOptions::default().environment("TROUPE_BACKUP_FOLDER", utf8(folder.path()));
    let mut old = schedule()
        .environment("TROUPE_BACKUP_INTERVAL_MS", "1000")
        .start()
        .await;
    set_secret(&old).await;
    let error = schedule_error(&old).await.expect("an error");
    assert_eq!(error["severity"], "error", "{error}");
    let said = old.cli(&["doctor"]).await.stdout;
    assert!(said.contains("backup.passphrase_file"), "{said}");
    let file = old.scratch().join("scheduled.backup");
    let verified = eventually("a backup with the secret", SETTLED_WITHIN, async || {
        let files = std::fs::read_dir(folder.path()).ok()?.flatten();
        let written = files.filter(|file| file.file_name().to_string_lossy().starts_with("troupe-"));
        std::fs::copy(written.map(|file| file.path()).max()?, &file).ok()?;
        let verified = old.cli(&["backup", "verify", utf8(&file), "--json"]).await.json();
        (verified["contents"]["secrets"] == 1).then_some(verified)
    })
    .await;
    assert_eq!(verified["complete"], false, "{verified:#}");
    old.kill().await;

    let new = schedule().environment("TROUPE_BACKUP_PASSPHRASE_FILE", &old.passphrase_file());
    let new = new.start().await;
    assert_eq!(schedule_error(&new).await, None);
    new.cli(&["user", "add", "newcomer"]).await.ok();
    let own = json!({ "value": "a-token-of-the-new-cluster" });
    new.api.put("/api/v1/secrets/own", &own).await.ok();
    let restore = ["restore", utf8(&file), "--replace-everything"];
    let refused = new.cli(&restore).await.failed();
    assert!(refused.contains("--without-secrets"), "{refused}");
    assert!(new.cli(&["user", "list"]).await.ok().contains("newcomer"));
    assert!(new.cli(&["secret", "list"]).await.ok().contains("own"));
    let said = new
        .cli(&[&restore[..], &["--without-secrets"]].concat())
        .await
        .ok();
    assert!(said.contains("troupe secret set token"), "{said}");
}
