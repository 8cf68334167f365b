//! Nothing is replaced or published by a slip.

use std::path::Path;

use futures::future::join_all;
use reqwest::Method;
use serde_json::json;
use troupe_tests::cli::Printed;
use troupe_tests::{Answer, Api, Node};

use super::sync::{LOCKED, ids, sync};
use super::{cited, documents, search, write};
use crate::documents::read;

async fn add(node: &Node, file: &Path, options: &[&str]) -> Printed {
    let command = ["document", "add", file.to_str().unwrap()];
    node.cli(&[command.as_slice(), options].concat()).await
}

async fn upload(api: &Api, query: &str, text: String) -> Answer {
    let request = api.request(Method::POST, &format!("/api/v1/documents?{query}"));
    Answer::of(request.body(text)).await
}

fn notice(weeks: &str) -> String {
    format!("The notice period is {weeks} weeks.")
}

async fn assert_only_answer(api: &Api, weeks: &str) {
    let found = search(api, "notice").await;
    for other in ["four", "six", "nine"] {
        assert_eq!(found.contains(&notice(other)), other == weeks, "{found}");
    }
}

#[tokio::test]
async fn another_folder_changes_nothing_unless_it_is_confirmed_or_equal() {
    let node = Node::start().await;
    let folder_with = |name: &str| {
        let folder = node.scratch().join(name);
        for file in ["a", "b", "c"] {
            write(&folder, &format!("{file}.txt"), format!("This is {file}."));
        }
        folder
    };
    let source = async || {
        let target = node.api.get("/api/v1/collections/depot/sync").await.ok();
        target["report"]["source"].clone()
    };
    let staff = folder_with("staff");
    sync(&node, &staff, &[]).await.ok();
    let before = ids(&node).await;

    let wrong = ["adds", "replaces", "removes", "moves"].map(folder_with);
    write(&wrong[0], "salaries.txt", "The salary of Ada is high.");
    write(&wrong[1], "a.txt", "Another text.");
    std::fs::remove_file(wrong[2].join("a.txt")).unwrap();
    std::fs::rename(wrong[3].join("a.txt"), wrong[3].join("d.txt")).unwrap();
    for folder in &wrong {
        sync(&node, folder, &["--dry-run"]).await.ok();
        for options in [&[][..], &["--watch"]] {
            let refused = sync(&node, folder, options).await.failed();
            assert!(
                refused.contains("another folder") && refused.contains("--yes"),
                "{refused}"
            );
        }
        assert_eq!(ids(&node).await, before);
        assert_eq!(source().await, json!(staff));
    }

    let copy = folder_with("copy");
    let synced = sync(&node, &copy, &[]).await;
    assert!(
        synced.code == Some(0) && !synced.stderr.contains("warning"),
        "{synced:?}"
    );
    assert_eq!(source().await, json!(copy));
    write(&copy, "e.txt", "This is e.");
    sync(&node, &staff.join("../copy"), &[]).await.ok();

    sync(&node, &wrong[0], &["--yes"]).await.ok();
    assert!(ids(&node).await.contains_key("salaries.txt"));
    assert_eq!(source().await, json!(wrong[0]));
}

#[tokio::test]
async fn a_reader_is_refused_before_any_confirmation() {
    let node = Node::start().await;
    let run = async |line: &str| node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    let [staff, other] = ["staff", "other"].map(|name| node.scratch().join(name));
    write(&staff, "contract.txt", notice("four"));
    write(&other, "contract.txt", notice("six"));
    sync(&node, &staff, &[]).await.ok();
    run("document collection depot --share").await.ok();
    run("user add bob").await.ok();
    let key = run("key add laptop --user bob").await.ok();
    for options in [&[][..], &["--dry-run"], &["--watch"], &["--yes"]] {
        let refused = sync(&node, &other, &[&["--key", key.trim()], options].concat()).await;
        assert!(
            refused.code == Some(4) && !refused.stderr.contains("--yes"),
            "{refused:?}"
        );
    }
    assert_only_answer(&node.api, "four").await;
}

#[tokio::test]
async fn a_first_sync_does_not_displace_what_was_added() {
    let node = Node::start().await;
    let [staff, other] = ["staff", "other"].map(|name| node.scratch().join(name));
    write(&staff, "contract.txt", notice("four"));
    write(&other, "contract.txt", notice("six"));
    add(&node, &staff, &["-c", "depot"]).await.ok();
    assert!(sync(&node, &other, &[]).await.failed().contains("--yes"));
    assert_only_answer(&node.api, "four").await;

    // A document without a path gives way only to its own file.
    write(&staff, "rent.txt", "The rent is low.");
    add(&node, &staff.join("rent.txt"), &["-c", "depot"]).await.ok();
    write(&staff, "rent.txt", "The rent is high.");
    assert!(
        sync(&node, &staff, &["--dry-run"])
            .await
            .stderr
            .contains("--replace")
    );
    assert!(sync(&node, &staff, &[]).await.failed().contains("--replace"));
    node.cli(&["document", "collection", "absent"]).await.failed();
    add(&node, &staff.join("rent.txt"), &["-c", "depot", "--replace"])
        .await
        .ok();
    sync(&node, &staff, &[]).await.ok();
    assert_eq!(
        Vec::from_iter(ids(&node).await.into_keys()),
        ["contract.txt", "rent.txt"]
    );
}

#[tokio::test]
async fn a_writer_replaces_another_persons_document_only_on_request() {
    let node = Node::start().await;
    let run = async |line: &str| node.cli(&line.split(' ').collect::<Vec<_>>()).await;
    run("user add bob").await.ok();
    let key = run("key add laptop --user bob").await.ok();
    let bob = node.api.with_key(Some(key.trim()));
    let folder = node.scratch().join("depot");
    write(&folder, "synced.txt", "A sync has added this.");
    sync(&node, &folder, &[]).await.ok();
    let file = node.scratch().join("contract.txt");
    write(&node.scratch(), "contract.txt", notice("four"));
    add(&node, &file, &["-c", "depot"]).await.ok();
    let citation = cited(&node.api, "notice").await;

    // Who may not write does not learn which names exist.
    let query = "name=contract.txt&collection=depot";
    assert_eq!(upload(&bob, query, notice("six")).await.status, 403);
    run("document collection depot --writer user:bob").await.ok();
    let refused = upload(&bob, query, notice("six")).await.problem(409, "T6105");
    assert!(
        refused["detail"].to_string().contains("added by admin"),
        "{refused}"
    );
    assert_eq!(upload(&bob, query, notice("four")).await.json()["id"], citation);
    assert_only_answer(&bob, "four").await;

    write(&node.scratch(), "contract.txt", notice("six"));
    add(&node, &file, &["-c", "depot", "--replace", "--key", key.trim()])
        .await
        .ok();
    // It has no path, so the sync leaves it.
    sync(&node, &folder, &[]).await.ok();
    for api in [&node.api, &bob] {
        assert_only_answer(api, "six").await;
    }
    let earlier = node.api.get(&format!("/api/v1/documents/{citation}/file")).await;
    assert_eq!(earlier.text, notice("four"));
    assert_eq!(
        run("document show contract.txt --json").await.json()["document"]["version"],
        2
    );

    run("document remove contract.txt").await.ok();
    assert_eq!(
        node.api
            .get(&format!("/api/v1/documents/{citation}"))
            .await
            .status,
        404
    );
    add(&node, &file, &["-c", "depot"]).await.ok();

    // Private names are each person's own.
    for (api, weeks) in [(&node.api, "four"), (&bob, "nine")] {
        assert_eq!(upload(api, "name=own.txt", notice(weeks)).await.status, 202);
    }
}

#[tokio::test]
async fn of_two_files_with_one_name_none_wins_by_chance() {
    let node = Node::start().await;
    write(&node.scratch(), "a/contract.txt", notice("four"));
    write(&node.scratch(), "b/contract.txt", notice("six"));
    let [first, second] = ["a", "b"].map(|name| node.scratch().join(name).join("contract.txt"));
    for options in [&[][..], &["--replace"]] {
        let options = [&[second.to_str().unwrap()], options].concat();
        let refused = add(&node, &first, &options).await.failed();
        assert!(refused.contains("would also be contract.txt"), "{refused}");
    }
    assert!(documents(&node.api, "personal").await.is_empty());

    let at_once = ["four", "six", "nine"].map(|weeks| upload(&node.api, "name=contract.txt", notice(weeks)));
    let mut statuses: Vec<_> = join_all(at_once)
        .await
        .iter()
        .map(|answer| answer.status)
        .collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [202, 409, 409]);
}

#[tokio::test]
async fn an_unreadable_file_neither_blocks_its_name_nor_displaces_a_document() {
    let node = Node::start().await;
    let file = node.scratch().join("contract.pdf");
    write(&node.scratch(), "contract.pdf", LOCKED);
    add(&node, &file, &[]).await.failed();
    write(
        &node.scratch(),
        "contract.pdf",
        troupe_tests::files::pdf(&[notice("four")]),
    );
    add(&node, &file, &[]).await.ok();
    write(&node.scratch(), "contract.pdf", LOCKED);
    add(&node, &file, &["--replace"]).await.failed();
    troupe_tests::eventually("the earlier version answers", super::WITHIN, async || {
        search(&node.api, "notice")
            .await
            .contains("four weeks")
            .then_some(())
    })
    .await;
    assert_eq!(documents(&node.api, "personal").await.len(), 1);
}

#[tokio::test]
async fn attachments_stay_separate() {
    let node = Node::start().await;
    let file = node.scratch().join("contract.txt");
    let question = [
        "ask",
        "what is the notice period?",
        "--document",
        file.to_str().unwrap(),
    ];
    for weeks in ["four", "six"] {
        write(&node.scratch(), "contract.txt", notice(weeks));
        let said = node.cli(&question).await.ok();
        assert!(said.contains(&notice(weeks)), "{said}");
    }
    // Adding the file of an attachment makes that the document of its name.
    add(&node, &file, &[]).await.ok();
    write(&node.scratch(), "contract.txt", notice("nine"));
    add(&node, &file, &[]).await.failed();
    add(&node, &file, &["--replace"]).await.ok();
    let found = search(&node.api, "notice").await;
    assert!(
        found.contains("four") && !found.contains("six") && found.contains("nine"),
        "{found}"
    );
    let attached = read(&node.api, "contract.txt&attachment=true", notice("ten").into()).await;
    assert_eq!(attached["version"], 1);
    assert_eq!(documents(&node.api, "personal").await.len(), 3);
    let both = upload(
        &node.api,
        "name=a.txt&attachment=true&replace=true",
        notice("ten"),
    )
    .await;
    assert_eq!(both.status, 422);
}

#[tokio::test]
async fn the_collection_of_a_revoked_key_can_be_taken_over() {
    let node = Node::start().await;
    let new = serde_json::json!({ "name": "former", "role": "user" });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    let file = node.scratch().join("hours.txt");
    std::fs::write(&file, "Open on Mondays.").unwrap();
    let add = ["document", "add", file.to_str().unwrap(), "--collection", "staff"];
    node.cli(&[add.as_slice(), &["--key", key["key"].as_str().unwrap()]].concat())
        .await
        .ok();
    let take_over = ["document", "collection", "staff", "--take-over"];
    node.cli(&take_over).await.failed();
    node.cli(&["key", "revoke", "former"]).await.ok();
    node.cli(&take_over).await.ok();
    let shown = node.cli(&["document", "show", "staff/hours.txt"]).await.ok();
    assert!(shown.contains("Open on Mondays."), "{shown}");
}
