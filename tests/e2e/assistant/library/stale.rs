//! Every reader learns that a document or a collection may be out of date.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use troupe_tests::Node;
use troupe_tests::mcp::{self, Era};

use super::sync::{LOCKED, ids, sync};
use super::{ask, search, write};

const CONTRACT: &[u8] = include_bytes!("../../../../actors/assistant/reading/samples/contract.pdf");
const DOT: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
const AGE: &str = "The collection depot may be out of date: its last complete sync was on ";

async fn call(node: &Node, tool: &str, arguments: Value) -> Value {
    let client = mcp::connect(&node.url("/mcp/servers/troupe"), Some(&node.key), Era::Modern).await;
    json!(mcp::call(&client, tool, arguments).await.unwrap())
}

async fn sync_state(node: &Node) -> Value {
    node.api.get("/api/v1/collections").await.ok()["collections"][0]["sync"].take()
}

async fn look_up(node: &Node, name: &str) -> Value {
    node.api
        .get(&format!("/api/v1/documents/lookup?name={name}"))
        .await
        .ok()
}

/// The ID of the warning about the sync.
async fn warning(node: &Node) -> Option<String> {
    let overview = node.api.get("/api/v1/overview").await.ok();
    let mut warnings = overview["warnings"].as_array().unwrap().iter();
    let found = warnings.find(|warning| warning["code"] == "sync_stuck")?;
    Some(found["id"].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn a_library_says_what_is_out_of_date() {
    let node = Node::start().await;
    let folder = node.scratch().join("depot");
    write(&folder, "drafts/offer.md", "The kayak costs 99 euros.");
    write(&folder, "drafts/fees.csv", "Port,Fee\nKiel,12\nRiga,9\n");
    write(&folder, "frist.txt", "Die Ku\u{308}ndigungsfrist ist kurz.");
    write(&folder, "contract.pdf", CONTRACT);
    write(&folder, "locked.pdf", LOCKED);
    write(&folder, "dot.gif", DOT);

    unreadable_files_spoil_nothing(&node, &folder).await;
    deleted_files_are_marked(&node, &folder).await;
    a_missing_folder_warns_until_it_is_dismissed(&node, &folder).await;
    a_wrong_folder_leaves_no_trace(&node, &folder).await;
    the_earlier_version_outlasts_a_damaged_save(&node, &folder).await;
    a_renamed_damaged_file_keeps_its_versions(&node, &folder).await;
    removed_text_does_not_answer_again(&node, &folder).await;
    the_personal_collection_marks_deleted_files(&node).await;
}

async fn unreadable_files_spoil_nothing(node: &Node, folder: &Path) {
    assert_eq!(sync(node, folder, &[]).await.code, Some(1));
    let state = sync_state(node).await;
    assert_eq!(state["report"]["failures"][0]["file"], "locked.pdf");
    assert_eq!(state["completed_at"], state["reported_at"]);
    assert_eq!(warning(node).await, None);
    let planned = sync(node, folder, &["--dry-run"]).await;
    assert!(
        planned.stdout.contains("0 added") && planned.stderr.contains("skipped dot.gif"),
        "{planned:?}"
    );
    let found = search(&node.api, "K%C3%BCndigungsfrist").await;
    assert!(found.contains("frist.txt") && !found.contains("stale"), "{found}");
    let refused = call(node, "list_documents", json!({ "collection": "typo" })).await;
    assert_eq!(refused["isError"], true, "{refused}");
    fs::remove_file(folder.join("locked.pdf")).unwrap();
    sync(node, folder, &[]).await.ok();
}

async fn deleted_files_are_marked(node: &Node, folder: &Path) {
    for name in ["offer.md", "fees.csv"] {
        fs::remove_file(folder.join("drafts").join(name)).unwrap();
    }
    write(folder, "sales/offer.md", "The kayak costs 120 euros.");
    assert_eq!(sync(node, folder, &[]).await.code, Some(1));
    assert!(warning(node).await.is_some());

    let found = node.api.get("/api/v1/documents/search?q=kayak").await.ok();
    assert_eq!(found["stale_collections"][0]["name"], "depot");
    let passages = found["passages"].as_array().unwrap();
    for (name, stale) in [
        ("drafts/offer.md", json!("file_missing")),
        ("sales/offer.md", Value::Null),
    ] {
        let passage = passages.iter().find(|passage| passage["name"] == name).unwrap();
        assert_eq!(passage["stale"], stale, "{found}");
    }
    for (tool, arguments) in [
        ("search_documents", json!({ "query": "kayak" })),
        ("read_document", json!({ "document": "drafts/offer.md" })),
        ("list_documents", json!({})),
        ("query_tables", json!({ "sql": "SELECT sum(Fee) FROM fees" })),
    ] {
        let result = call(node, tool, arguments).await;
        let structured = result["structuredContent"].to_string();
        assert!(
            structured.contains("file_missing") && structured.contains(AGE),
            "{result}"
        );
        let text = result["content"].to_string();
        assert_eq!(text.matches(AGE).count(), 1, "{result}");
        assert!(
            text.contains("no longer in its folder") || text.contains("file_missing"),
            "{result}"
        );
        assert!(!result.to_string().contains(folder.to_str().unwrap()), "{result}");
    }
    for command in [&["search", "kayak"][..], &["list"], &["show", "drafts/offer.md"]] {
        let printed = node.cli(&[&["document"][..], command].concat()).await.ok();
        assert!(
            printed.contains("drafts/offer.md (file missing)") && printed.contains(AGE),
            "{printed}"
        );
    }
    let turn = ask(&node.api, "what do my documents say about the kayak?").await;
    assert!(turn.contains("file_missing") && turn.contains(AGE), "{turn}");

    write(folder, "drafts/offer.md", "The kayak costs 99 euros.");
    sync(node, folder, &[]).await.ok();
    assert!(!search(&node.api, "kayak").await.contains("stale"));
    assert_eq!(warning(node).await, None);
}

async fn a_missing_folder_warns_until_it_is_dismissed(node: &Node, folder: &Path) {
    let completed_at = sync_state(node).await["completed_at"].take();
    let away = node.scratch().join("away");
    fs::rename(folder, &away).unwrap();
    // A further failure brings a dismissed warning back.
    for _ in 0..2 {
        assert_eq!(sync(node, folder, &[]).await.code, Some(1));
        let id = warning(node).await.unwrap();
        node.cli(&["warning", "dismiss", &id]).await.ok();
        assert_eq!(warning(node).await, None);
    }
    let found = node.api.get("/api/v1/documents/search?q=zeppelin").await.ok();
    assert_eq!(found["stale_collections"][0]["completed_at"], completed_at);

    let new_key = json!({ "name": "other", "role": "admin" });
    let key = node.api.post("/api/v1/keys", &new_key).await.ok();
    let other = node.api.with_key(key["key"].as_str());
    let listed = other.get("/api/v1/documents?collection=depot").await.ok();
    assert_eq!(listed, json!({ "documents": [] }));
    fs::rename(&away, folder).unwrap();
}

async fn a_wrong_folder_leaves_no_trace(node: &Node, folder: &Path) {
    let other = node.scratch().join("other");
    write(&other, "letter.txt", "We thank you for your order.");
    for wrong in [other, node.scratch().join("mistyped")] {
        sync(node, folder, &[]).await;
        assert_eq!(warning(node).await, None);
        let before = ids(node).await;
        let report = sync_state(node).await["report"].take();
        assert_eq!(report["source"], json!(folder));
        for options in [&[][..], &["--watch"]] {
            assert_eq!(sync(node, &wrong, options).await.code, Some(1));
            assert_eq!(warning(node).await, None);
            assert_eq!(sync_state(node).await["report"], report);
            assert_eq!(ids(node).await, before);
        }
    }
}

async fn the_earlier_version_outlasts_a_damaged_save(node: &Node, folder: &Path) {
    let before = ids(node).await;
    // The reader recovers text from this much.
    write(folder, "contract.pdf", &CONTRACT[..CONTRACT.len() * 4 / 5]);
    let synced = sync(node, folder, &[]).await;
    assert!(synced.stderr.contains("its end is missing"), "{synced:?}");
    assert_eq!(ids(node).await, before);

    write(folder, "contract.pdf", &CONTRACT[..CONTRACT.len() / 10]);
    for options in [&[][..], &[], &["--dry-run"]] {
        let synced = sync(node, folder, options).await;
        assert!(
            synced.code == Some(1) && synced.stderr.contains("the earlier version stays"),
            "{synced:?}"
        );
        assert_eq!(ids(node).await, before);
        let found = search(&node.api, "4,200 euros a month").await;
        assert!(
            found.contains("4,200") && found.contains("earlier_version"),
            "{found}"
        );
        assert!(warning(node).await.is_some());
    }

    let copy = node.scratch().join("copy.pdf");
    let download = [
        "document",
        "download",
        "contract.pdf",
        copy.to_str().unwrap(),
        "--json",
    ];
    assert_eq!(node.cli(&download).await.json()["stale"], "earlier_version");

    // The report of an unfinished sync may be older than the mark.
    let mut report = sync_state(node).await["report"].take();
    report["is_unfinished"] = json!(true);
    report["stale_documents"] = json!([]);
    node.api.put("/api/v1/collections/depot/sync", &report).await.ok();
    assert_eq!(look_up(node, "contract.pdf").await["stale"], "earlier_version");
}

async fn a_renamed_damaged_file_keeps_its_versions(node: &Node, folder: &Path) {
    let before = look_up(node, "contract.pdf").await;
    fs::rename(folder.join("contract.pdf"), folder.join("lease.pdf")).unwrap();
    let synced = sync(node, folder, &[]).await;
    assert!(synced.stderr.contains("the earlier version stays"), "{synced:?}");
    let moved = look_up(node, "lease.pdf").await;
    assert_eq!(moved["id"], before["id"]);
    assert_eq!(moved["stale"], "earlier_version");

    write(folder, "lease.pdf", [CONTRACT, b"\n"].concat());
    sync(node, folder, &[]).await.ok();
    let failed = format!("/api/v1/documents/{}", moved["failed_version"].as_str().unwrap());
    assert_eq!(node.api.get(&failed).await.ok()["version"], 3);
    let shown = node
        .cli(&["document", "show", "lease.pdf", "--json"])
        .await
        .json();
    assert_eq!(shown["document"]["version"], 4, "{shown}");
    assert!(!shown.to_string().contains("stale"), "{shown}");
}

async fn removed_text_does_not_answer_again(node: &Node, folder: &Path) {
    write(folder, "sales/offer.md", "\n");
    sync(node, folder, &[]).await;
    let found = search(&node.api, "kayak").await;
    assert!(
        !found.contains("120 euros") && !found.contains("stale"),
        "{found}"
    );
    assert_eq!(warning(node).await, None);
}

async fn the_personal_collection_marks_deleted_files(node: &Node) {
    let sync_personal = async |folder: &Path| {
        let path = folder.to_str().unwrap();
        node.cli(&["document", "sync", path, "--collection", "personal"])
            .await
    };
    let folder = node.scratch().join("notes");
    for name in ["canoe.md", "oar.md", "sail.md"] {
        write(&folder, name, format!("This is {name}."));
    }
    sync_personal(&folder).await.ok();

    let wrong = node.scratch().join("wrong");
    write(&wrong, "raft.md", "The raft is blue.");
    sync_personal(&wrong).await.failed();
    for name in ["oar.md", "sail.md"] {
        write(&wrong, name, format!("This is {name}."));
    }
    assert!(sync_personal(&wrong).await.failed().contains("another folder"));
    assert_eq!(look_up(node, "canoe.md").await["stale"], Value::Null);

    for name in ["canoe.md", "oar.md"] {
        fs::remove_file(folder.join(name)).unwrap();
    }
    sync_personal(&folder).await.failed();
    assert_eq!(look_up(node, "canoe.md").await["stale"], "file_missing");

    write(&folder, "canoe.md", "This is canoe.md.");
    sync_personal(&folder).await.ok();
    assert_eq!(look_up(node, "canoe.md").await["stale"], Value::Null);
}
