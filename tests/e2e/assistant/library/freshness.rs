//! A collection equals its folder, or says what differs.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::{Child, Command};
use troupe_tests::{Node, NodeOptions, binary, eventually};

use super::sync::{ids, sync};
use super::{WITHIN, documents, write};

/// Texts, by path.
type Files = BTreeMap<String, String>;

fn watch(node: &Node, folder: &Path) -> Child {
    Command::new(binary::path())
        .args(["document", "sync", "--watch", "--collection", "depot", "--data"])
        .arg(node.data())
        .arg(folder)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap()
}

async fn state(node: &Node) -> Value {
    node.api.get("/api/v1/collections").await.ok()["collections"][0]["sync"].take()
}

async fn text_of(node: &Node, id: &Value) -> String {
    node.api
        .get(&format!("/api/v1/documents/{}/file", id.as_str().unwrap()))
        .await
        .text
}

/// The paths at which the collection differs from these files.
async fn differences(node: &Node, files: &Files) -> Vec<String> {
    let mut stored = Files::new();
    for (path, id) in ids(node).await {
        stored.insert(path, text_of(node, &id).await);
    }
    stored
        .keys()
        .chain(files.keys())
        .filter(|path| stored.get(*path) != files.get(*path))
        .cloned()
        .collect()
}

#[tokio::test]
async fn random_changes_are_mirrored_or_reported() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    let mut random = fastrand::Rng::with_seed(86);
    let mut files: Files = (0..10)
        .map(|number| {
            (
                format!("f{}/first-{number}.txt", number % 4),
                format!("First text {number}."),
            )
        })
        .collect();
    for (path, text) in &files {
        write(&folder, path, text);
    }
    sync(&node, &folder, &[]).await.ok();
    // Of each path, the IDs that answers may have cited, by their texts.
    let mut citations: BTreeMap<String, BTreeMap<String, Value>> = BTreeMap::new();
    for step in 0..30 {
        for (path, id) in ids(&node).await {
            if let Some(text) = files.get(&path) {
                citations.entry(path).or_default().insert(text.clone(), id);
            }
        }
        let path = random.choice(files.keys()).unwrap().clone();
        let new_path = format!(
            "f{}/step-{step}.{}",
            random.u8(..6),
            ["txt", "md"][random.usize(..2)]
        );
        let (from, to) = match random.u8(..5) {
            0 => (
                format!("{}/", path.split('/').next().unwrap()),
                format!("folder-{step}/"),
            ),
            1 => (path, new_path),
            2 if files.len() > 2 => {
                fs::remove_file(folder.join(&path)).unwrap();
                files.remove(&path);
                citations.remove(&path);
                Default::default()
            }
            kind => {
                let path = if kind == 3 { path } else { new_path };
                write(&folder, &path, format!("Text {step}."));
                files.insert(path, format!("Text {step}."));
                Default::default()
            }
        };
        if from != to {
            fs::create_dir_all(folder.join(&to).parent().unwrap()).unwrap();
            fs::rename(folder.join(&from), folder.join(&to)).unwrap();
            files = files
                .into_iter()
                .map(|(path, text)| (path.replace(&from, &to), text))
                .collect();
            citations = citations
                .into_iter()
                .map(|(path, cited)| (path.replace(&from, &to), cited))
                .collect();
        }
        if random.bool() {
            let mut interrupted = watch(&node, &folder);
            tokio::time::sleep(Duration::from_millis(random.u64(..200))).await;
            interrupted.kill().await.unwrap();
        }

        let synced = sync(&node, &folder, if step % 10 == 9 { &["--yes"] } else { &[] }).await;
        let differing = differences(&node, &files).await;
        let state = state(&node).await;
        let reported: Vec<&str> = state["report"]["failures"]
            .as_array()
            .unwrap()
            .iter()
            .map(|failure| failure["file"].as_str().unwrap())
            .collect();
        assert_eq!(differing, reported, "step {step}: {synced:?}");
        assert_eq!(
            synced.code == Some(0),
            differing.is_empty(),
            "step {step}: {synced:?}"
        );
        assert_eq!(
            state["completed_at"] == state["reported_at"],
            differing.is_empty()
        );
        for (text, id) in citations.values().flatten() {
            assert_eq!(text_of(&node, id).await, *text, "step {step}");
        }
    }
    assert!(differences(&node, &files).await.is_empty());
}

#[tokio::test]
async fn a_removal_that_waits_is_in_the_status_and_holds_nothing_back() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    for name in ["old/a", "old/b", "c"] {
        write(&folder, &format!("{name}.txt"), format!("Text {name}."));
    }
    sync(&node, &folder, &[]).await.ok();
    fs::remove_dir_all(folder.join("old")).unwrap();
    write(&folder, "d.txt", "A new text.");
    let mut watching = watch(&node, &folder);
    let warns = async |cause: &str| {
        eventually(cause, WITHIN, async || {
            node.api
                .get("/api/v1/status")
                .await
                .text
                .contains(&format!("depot no longer follows its folder: its sync {cause}"))
                .then_some(())
        })
        .await
    };
    warns("cannot mirror 2 files").await;
    eventually("the sync has finished", WITHIN, async || {
        (state(&node).await["report"]["is_unfinished"] == false).then_some(())
    })
    .await;
    assert_eq!(
        Vec::from_iter(ids(&node).await.into_keys()),
        ["c.txt", "d.txt", "old/a.txt", "old/b.txt"]
    );
    let shown = node.cli(&["document", "collection", "depot"]).await.ok();
    assert!(
        shown.contains("old/a.txt: the sync would remove 2 of 3"),
        "{shown}"
    );
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "other", "role": "admin" }))
        .await
        .ok();
    let for_others = node
        .api
        .with_key(key["key"].as_str())
        .get("/api/v1/status")
        .await
        .text;
    assert!(
        for_others.contains("sync_stuck") && !for_others.contains("depot"),
        "{for_others}"
    );

    let away = node.scratch().join("away");
    fs::rename(&folder, &away).unwrap();
    warns("fails").await;
    watching.kill().await.unwrap();
    fs::rename(&away, &folder).unwrap();
    // The new document is no confirmation, although the removal is now one of only half.
    assert!(sync(&node, &folder, &[]).await.failed().contains("--yes"));
    sync(&node, &folder, &["--yes"]).await.ok();
    assert!(!node.api.get("/api/v1/status").await.text.contains("sync_stuck"));
}

#[tokio::test]
async fn a_sync_takes_what_belongs_and_fits() {
    let node = NodeOptions::default()
        .environment("TROUPE_CAPACITY_DOCUMENTS_PER_USER_MAX", "4")
        .start()
        .await;
    let folder = node.scratch().join("depot");
    for path in [
        "a.md",
        "conf.yaml",
        "keys.json",
        ".hidden.yaml",
        "old/b.md",
        "#recycle/c.md",
        "x/node_modules/y/README.md",
    ] {
        write(&folder, path, format!("The text of {path}"));
    }
    write(
        &folder,
        "dot.gif",
        b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;",
    );
    // The collection remembers what is excluded.
    for options in [
        &["--include", "*.yaml", "--exclude", "old/"][..],
        &["--include", "*.yaml", "--exclude", "drafts/"],
        &["--include", "*.yaml"],
    ] {
        let synced = sync(&node, &folder, options).await;
        assert!(
            synced.code == Some(0) && synced.stderr.contains("skipped dot.gif"),
            "{synced:?}"
        );
        assert_eq!(
            Vec::from_iter(ids(&node).await.into_keys()),
            ["a.md", "conf.yaml"]
        );
        // The pattern of a refused sync does not stay.
        let refused = sync(&node, &folder, &["--exclude", "*"]).await;
        assert!(
            refused.stderr.contains("apart from what is excluded"),
            "{refused:?}"
        );
    }
    assert_eq!(sync(&node, &folder, &["--exclude", "[a"]).await.code, Some(2));
    sync(
        &node,
        &folder,
        &[
            "--exclude=",
            "--exclude",
            "*.yaml",
            "--exclude",
            "*.gif",
            "--exclude",
            "!node_modules",
        ],
    )
    .await
    .ok();
    assert_eq!(
        Vec::from_iter(ids(&node).await.into_keys()),
        ["a.md", "old/b.md", "x/node_modules/y/README.md"]
    );

    // To read this file would take hours.
    fs::File::create(folder.join("huge.txt"))
        .unwrap()
        .set_len(1 << 40)
        .unwrap();
    write(&folder, "m.txt", "It fits.");
    write(&folder, "n.txt", "It does not fit.");
    for options in [&["--dry-run"][..], &[]] {
        let synced = sync(&node, &folder, options).await;
        assert!(
            synced.stdout.contains("1 added") && synced.stdout.contains("2 failed"),
            "{synced:?}"
        );
    }
    fs::remove_file(folder.join("huge.txt")).unwrap();
}

#[tokio::test]
async fn an_administrator_takes_over_only_from_a_removed_user() {
    let node = Node::start().await;
    let run = async |line: &str| node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    run("user add ada").await.ok();
    let key = run("key add laptop --user ada --json").await.json();
    let ada = node.api.with_key(key["key"].as_str());
    for collection in ["depot", "drafts"] {
        crate::documents::read(
            &ada,
            &format!("a.txt&collection={collection}"),
            b"A text.".to_vec(),
        )
        .await;
    }
    ada.patch("/api/v1/collections/drafts", &json!({ "shared": true }))
        .await
        .ok();
    assert!(
        run("document collection depot --take-over")
            .await
            .failed()
            .contains("does not exist")
    );
    assert!(
        run("document collection drafts --take-over")
            .await
            .failed()
            .contains("has an owner")
    );

    node.api.delete("/api/v1/users/ada").await.ok();
    assert!(documents(&node.api, "depot").await.is_empty());
    run("document collection depot --take-over").await.ok();
    assert_eq!(documents(&node.api, "depot").await.len(), 1);
    run("document collection drafts --unshare").await.ok();
    run("document collection drafts --remove --with-documents")
        .await
        .ok();
    eventually("both are in the audit log", WITHIN, async || {
        let audit = node.api.get("/api/v1/audit").await.text;
        (audit.contains("taken_over_at") && audit.contains("collection.remove")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_refusal_counts_all_that_the_confirmation_removes() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    for name in ["a", "b", "c", "d", "old/e"] {
        write(&folder, &format!("{name}.txt"), format!("Text {name}."));
    }
    sync(&node, &folder, &[]).await.ok();
    for name in ["b", "c", "d", "old/e"] {
        fs::remove_file(folder.join(format!("{name}.txt"))).unwrap();
    }
    let refused = sync(&node, &folder, &[]).await;
    assert!(
        format!("{refused:?}").contains("would remove 4 of 5"),
        "{refused:?}"
    );
    sync(&node, &folder, &["--yes"]).await.ok();
    assert_eq!(Vec::from_iter(ids(&node).await.into_keys()), ["a.txt"]);
}
