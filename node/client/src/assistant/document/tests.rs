//! How documents are named, listed and added.

#![allow(clippy::unwrap_used)]

use super::collection::describe_collections;
use super::*;

fn document(number: u8, name: &str) -> Document {
    let id = format!("01J000000000000000000000{number:02}");
    serde_json::from_value(json!({
        "id": id, "name": name, "media_type": "text/plain", "size_bytes": 1, "collection": "private", "owner": "ada",
        "created_at": "2026-01-01T00:00:00Z", "status": "ready", "progress": 1.0, "passages": 1,
    }))
    .unwrap()
}

#[test]
fn owners_are_users_or_keys_without_a_user() {
    let mut documents = vec![document(1, "a.txt"), document(2, "b.txt")];
    documents[0].user = Some("Ada".to_owned());
    let shown = table(
        &DocumentList {
            documents,
            next_offset: None,
            stale_collections: Vec::new(),
        },
        true,
    );
    let rows: Vec<&str> = shown.lines().map(str::trim_end).collect();
    assert!(rows[1].ends_with("Ada"), "{shown}");
    assert!(rows[2].ends_with("ada"), "{shown}");
    let collections = json!({ "collections": [
        { "name": "wiki", "owner": "laptop", "user": "Ada", "shared": true, "documents": 2 },
    ] });
    let shown = describe_collections(&serde_json::from_value(collections).unwrap());
    assert!(shown.contains("Ada") && !shown.contains("laptop"), "{shown}");
}

/// The manual lists the formats in one sentence.
#[test]
fn the_help_names_every_format() {
    let mut command = DocumentCommand::augment_subcommands(clap::Command::new("document"));
    let add = command.find_subcommand_mut("add").unwrap();
    let help = add.render_long_help().to_string().to_lowercase();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/documents.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (_, list) = page.split_once("Troupe reads these formats:").unwrap();
    let (list, _) = list.split_once('.').unwrap();
    let mut checked = 0;
    for format in list.to_lowercase().split(|c: char| !c.is_alphabetic()) {
        if !format.is_empty() && format != "and" {
            assert!(help.contains(format), "{format} is missing in: {help}");
            checked += 1;
        }
    }
    assert!(checked >= 20, "only {checked} formats were found");
}
