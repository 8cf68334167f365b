//! A collection follows its folder.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::cli::Printed;
use troupe_tests::{Node, NodeOptions, binary, eventually};

use super::{WITHIN, ask, cited, documents, search, write};
use crate::documents::read;

pub(super) const LOCKED: &[u8] = include_bytes!("../../../../actors/assistant/reading/samples/locked.pdf");

pub(super) async fn sync(node: &Node, folder: &Path, options: &[&str]) -> Printed {
    let command = [
        "document",
        "sync",
        folder.to_str().unwrap(),
        "--collection",
        "depot",
    ];
    node.cli(&[command.as_slice(), options].concat()).await
}

/// The IDs of the documents, by path.
pub(super) async fn ids(node: &Node) -> BTreeMap<String, Value> {
    let mut ids = BTreeMap::new();
    for document in documents(&node.api, "depot").await {
        ids.insert(
            document["path"].as_str().unwrap_or("no path").to_owned(),
            document["id"].clone(),
        );
    }
    ids
}

/// A word that only one file contains.
fn word(number: usize) -> String {
    let digits = format!("{number:04}");
    let letters: String = digits
        .bytes()
        .map(|digit| char::from(b"bdfgkmnprt"[usize::from(digit - b'0')]))
        .collect();
    format!("zu{letters}o")
}

fn path(number: usize) -> String {
    format!("shelf-{}/item-{number:04}.txt", number % 4)
}

fn sentence(number: usize, colour: &str) -> String {
    format!("The parcel {} is painted {colour}.", word(number))
}

/// Of so many files, ten change and ten vanish.
async fn files_are_mirrored(count: usize) {
    let node = Node::start().await;
    let api = &node.api;
    let folder = node.scratch().join("depot");
    for number in 0..count {
        write(&folder, &path(number), sentence(number, "green"));
    }
    let report = sync(&node, &folder, &["--json"]).await.json();
    assert_eq!(report["added"].as_array().unwrap().len(), count, "{report}");
    let listed = documents(api, "depot").await;
    assert!(
        listed.iter().all(|document| document["status"] == "ready"),
        "{listed:?}"
    );
    let before = ids(&node).await;
    assert_eq!(before.len(), count);
    let citation = cited(api, &word(0)).await;
    let vanished_citation = cited(api, &word(10)).await;

    let mut changed = Vec::new();
    let mut vanished = Vec::new();
    for number in 0..10 {
        // The size stays the same.
        write(&folder, &path(number), sentence(number, "amber"));
        changed.push(path(number));
        fs::remove_file(folder.join(path(number + 10))).unwrap();
        vanished.push(path(number + 10));
    }
    changed.sort();
    vanished.sort();
    // Only the time changes.
    write(&folder, &path(20), sentence(20, "green"));
    let mut wanted = json!({
        "added": [], "replaced": changed, "removed": vanished, "unchanged": count - 20, "skipped": [], "failures": [], "dry_run": true,
    });
    assert_eq!(
        sync(&node, &folder, &["--json", "--dry-run"]).await.json(),
        wanted
    );
    assert_eq!(ids(&node).await, before);
    wanted["dry_run"] = json!(false);
    assert_eq!(sync(&node, &folder, &["--json"]).await.json(), wanted);
    let after = ids(&node).await;
    for (path, id) in &before {
        assert_eq!(after.contains_key(path), !vanished.contains(path), "{path}");
        assert_eq!(
            after.get(path) == Some(id),
            !vanished.contains(path) && !changed.contains(path),
            "{path}"
        );
    }

    for number in 0..20 {
        let question = format!("what does the contract say about the parcel {}?", word(number));
        for said in [search(api, &word(number)).await, ask(api, &question).await] {
            assert!(!said.contains(&sentence(number, "green")), "{said}");
            assert_eq!(said.contains(&sentence(number, "amber")), number < 10, "{said}");
        }
    }
    let old = format!("/api/v1/documents/{citation}");
    assert_eq!(api.get(&old).await.ok()["replaced_by"], after[&path(0)]);
    assert_eq!(api.get(&format!("{old}/file")).await.text, sentence(0, "green"));
    assert!(
        api.get(&format!("{old}/passages"))
            .await
            .text
            .contains(&sentence(0, "green"))
    );
    assert_eq!(
        api.get(&format!("/api/v1/documents/{vanished_citation}"))
            .await
            .status,
        404
    );
    let shown = node.cli(&["document", "show", &path(0), "--json"]).await.json();
    assert_eq!(shown["document"]["version"], 2, "{shown}");

    let empty = node.scratch().join("empty");
    let other = node.scratch().join("other");
    fs::create_dir(&empty).unwrap();
    write(&other, "letter.txt", "We thank you for your order.");
    for (wrong, reason) in [
        (&empty, "has no files"),
        (&node.scratch().join("missing"), "cannot be read"),
        (&other, "--yes"),
    ] {
        let refused = sync(&node, wrong, &[]).await;
        assert!(
            refused.code == Some(1) && refused.stderr.contains(reason),
            "{refused:?}"
        );
        assert_eq!(ids(&node).await, after);
    }
}

#[tokio::test]
async fn forty_files_are_mirrored() {
    files_are_mirrored(40).await;
}

#[tokio::test]
async fn a_thousand_files_are_mirrored() {
    files_are_mirrored(1_000).await;
}

#[tokio::test]
async fn a_mirror_that_is_not_whole_fails_until_it_is() {
    let node = NodeOptions::default()
        .environment("TROUPE_DOCUMENTS_FILE_BYTES_MAX", "65536")
        .start()
        .await;
    let folder = node.scratch().join("depot");
    let by_hand = node.scratch().join("by-hand.txt");
    fs::write(&by_hand, "This document has no path.").unwrap();
    node.cli(&[
        "document",
        "add",
        by_hand.to_str().unwrap(),
        "--collection",
        "depot",
    ])
    .await
    .ok();
    for (number, path) in [
        "grows.txt",
        "shrinks.txt",
        "share/mounted.txt",
        "Bu\u{308}ro/Gru\u{308}n.txt",
    ]
    .into_iter()
    .enumerate()
    {
        write(&folder, path, sentence(number, "green"));
    }
    write(&folder, "~$lock.docx", "ada");
    write(&folder, "film.mp4", "pictures");
    let synced = sync(&node, &folder, &[]).await;
    assert!(
        synced.stderr.contains("skipped film.mp4 (unsupported format)"),
        "{synced:?}"
    );
    assert!(
        synced
            .ok()
            .contains("4 added, 0 replaced, 0 removed, 0 unchanged, 2 skipped, 0 failed")
    );
    let before = ids(&node).await;
    assert!(
        before.contains_key("B\u{fc}ro/Gr\u{fc}n.txt") && before.contains_key("no path"),
        "{before:?}"
    );

    write(&folder, "grows.txt", "a".repeat(70_000));
    write(&folder, "shrinks.txt", "");
    fs::remove_file(folder.join("share/mounted.txt")).unwrap();
    write(&folder, "locked.pdf", LOCKED);
    for _ in 0..2 {
        let synced = sync(&node, &folder, &[]).await;
        assert_eq!(synced.code, Some(1), "{synced:?}");
        for (file, reason) in [
            ("grows.txt", "the earlier version stays"),
            ("shrinks.txt", "the earlier version stays"),
            ("share/mounted.txt", "empty folder"),
            ("locked.pdf", "password"),
        ] {
            let is_failure =
                |line: &str| line.starts_with(&format!("cannot sync {file}")) && line.contains(reason);
            assert!(synced.stderr.lines().any(is_failure), "{file}: {synced:?}");
        }
        let mut now = ids(&node).await;
        now.remove("locked.pdf");
        assert_eq!(now, before);
    }

    for file in ["grows.txt", "shrinks.txt", "locked.pdf"] {
        fs::remove_file(folder.join(file)).unwrap();
    }
    fs::remove_dir(folder.join("share")).unwrap();
    sync(&node, &folder, &["--yes"]).await.ok();
    assert_eq!(
        Vec::from_iter(ids(&node).await.into_keys()),
        ["B\u{fc}ro/Gr\u{fc}n.txt", "no path"]
    );
}

#[tokio::test]
async fn watch_follows_the_folder_and_outlasts_the_node() {
    let mut node = Node::start().await;
    let folder = node.scratch().join("depot");
    let screen = node.scratch().join("screen");
    write(&folder, "a.txt", sentence(0, "green"));
    write(&folder, "b.txt", sentence(1, "green"));
    let output = File::create(&screen).unwrap();
    let mut watch = Command::new(binary::path())
        .args(["document", "sync", "--watch", "--collection", "depot", "--data"])
        .args([node.data(), folder.clone()])
        .stdin(Stdio::null())
        .stdout(output.try_clone().unwrap())
        .stderr(output)
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let printed = async |text: &str| {
        eventually(text, WITHIN, async || {
            fs::read_to_string(&screen).unwrap().contains(text).then_some(())
        })
        .await;
    };
    printed("2 added").await;
    fs::remove_file(folder.join("b.txt")).unwrap();
    printed("removed b.txt").await;

    node.kill().await;
    write(&folder, "a.txt", sentence(0, "dark red"));
    printed("The sync continues").await;
    node.start_again().await;
    printed("replaced a.txt").await;
    assert!(search(&node.api, &word(0)).await.contains("dark red"));

    let away = node.scratch().join("away");
    fs::rename(&folder, &away).unwrap();
    printed("cannot be read").await;
    write(&away, "c.txt", sentence(2, "green"));
    fs::rename(&away, &folder).unwrap();
    printed("1 added, 0 replaced, 0 removed, 1 unchanged").await;
    assert!(watch.try_wait().unwrap().is_none());
}

#[tokio::test]
async fn add_takes_folders_and_replaces_only_on_request() {
    let node = Node::start().await;
    let folder = node.scratch().join("notes");
    let add = async |path: &Path, options: &[&str]| {
        node.cli(&[["document", "add", path.to_str().unwrap()].as_slice(), options].concat())
            .await
    };
    read(&node.api, "parcel.txt", sentence(0, "green").into()).await;
    write(&node.scratch(), "parcel.txt", sentence(0, "amber"));
    let file = node.scratch().join("parcel.txt");
    let refused = add(&file, &[]).await.failed();
    assert!(refused.contains("parcel.txt exists already"), "{refused}");
    add(&file, &["--replace"]).await.ok();
    assert_eq!(documents(&node.api, "personal").await.len(), 1);
    let found = search(&node.api, &word(0)).await;
    assert!(found.contains("amber") && !found.contains("green"), "{found}");

    write(&folder, "2025/plan.txt", sentence(1, "green"));
    write(&folder, "2026/plan.txt", sentence(2, "green"));
    let listed = add(&folder, &[]).await.ok();
    assert!(
        listed.contains("2025/plan.txt") && listed.contains("2026/plan.txt"),
        "{listed}"
    );
    write(&folder, "2026/plan.txt", sentence(2, "amber"));
    let refused = add(&folder, &[]).await.failed();
    assert!(
        refused.contains("2026/plan.txt exists already") && !refused.contains("2025/plan.txt"),
        "{refused}"
    );
    add(&folder, &["--replace"]).await.ok();
    let shown = node.cli(&["document", "show", "2026/plan.txt"]).await.ok();
    assert!(shown.contains("amber"), "{shown}");
    assert_eq!(documents(&node.api, "personal").await.len(), 3);

    // A single file replaces the document with its path, and none that has only its name.
    write(&folder, "2025/plan.txt", sentence(1, "amber"));
    let refused = add(&folder.join("2025/plan.txt"), &[]).await.failed();
    assert!(refused.contains("2025/plan.txt exists already"), "{refused}");
    add(&folder.join("2025/plan.txt"), &["--replace"]).await.ok();
    let found = search(&node.api, &word(1)).await;
    assert!(found.contains("amber") && !found.contains("green"), "{found}");
    write(&node.scratch(), "plan.txt", sentence(3, "green"));
    let refused = add(&node.scratch().join("plan.txt"), &["--replace"])
        .await
        .failed();
    assert!(refused.contains("add or sync its folder"), "{refused}");
    assert_eq!(documents(&node.api, "personal").await.len(), 3);
}

#[tokio::test]
async fn an_added_copy_of_a_synced_file_outlasts_that_file() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    let copy = node.scratch().join("signed.txt");
    for (number, path) in ["draft.txt", "a.txt", "b.txt"].into_iter().enumerate() {
        write(&folder, path, sentence(number, "green"));
    }
    sync(&node, &folder, &[]).await.ok();
    fs::rename(folder.join("draft.txt"), &copy).unwrap();
    let add = ["document", "add", copy.to_str().unwrap(), "--collection", "depot"];
    node.cli(&add).await.ok();
    assert!(sync(&node, &folder, &[]).await.ok().contains("removed draft.txt"));
    assert!(search(&node.api, &word(0)).await.contains(&sentence(0, "green")));
}
