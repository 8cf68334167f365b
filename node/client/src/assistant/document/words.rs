//! Documents and passages as text.

use std::fmt::Write;

use serde_json::Value;
use troupe_protocol::document::{
    Document, DocumentList, FoundPassages, PassageList, SimilarPicture, SimilarPictures, StaleCollection,
    StaleReason,
};

use crate::output::{Table, ago, or_dash, shortened};

/// Longest excerpt of a passage, in characters.
const PASSAGE_CHARS: usize = 400;

/// The path of a document, or its name if it has no path.
pub(super) fn label(document: &Document) -> &str {
    document.path.as_deref().unwrap_or(&document.name)
}

pub(super) fn describe(list: DocumentList) -> String {
    table(&list, false)
}

pub(super) fn table(list: &DocumentList, with_owners: bool) -> String {
    let mut headings = vec!["id", "name", "collection", "status", "pages", "passages", "added"];
    headings.extend(with_owners.then_some("owner"));
    let mut table = Table::new(&headings);
    for document in &list.documents {
        let status = match &document.problem {
            Some(problem) => format!("{}: {}", document.status, shortened(&problem.detail, 80)),
            None => document.status.to_string(),
        };
        let cells = [
            document.id.to_string(),
            with_mark(label(document), document.stale),
            document.collection.to_string(),
            status,
            or_dash(document.pages),
            document.passages.to_string(),
            ago(document.created_at),
        ];
        let owner = with_owners.then(|| owner(document.user.as_ref(), &document.owner));
        table.whole_row(cells.into_iter().chain(owner));
    }
    let text = table.or("no documents; add one with `troupe document add FILE`");
    with_ages(text, &list.stale_collections)
}

fn with_mark(name: &str, stale: Option<StaleReason>) -> String {
    match stale {
        Some(reason) => format!("{name} ({})", reason.label()),
        None => name.to_owned(),
    }
}

/// A result with a last line for each collection that may be out of date.
fn with_ages(mut text: String, collections: &[StaleCollection]) -> String {
    for collection in collections {
        if !text.ends_with('\n') {
            text.push('\n');
        }
        let _ = writeln!(text, "{collection}");
    }
    text
}

/// The user who owns something, or the key if that belongs to no user.
pub(super) fn owner(user: Option<&String>, key: &str) -> String {
    user.map_or(key, String::as_str).to_owned()
}

pub(super) fn describe_found(found: FoundPassages) -> String {
    let mut text = String::new();
    for found in &found.passages {
        let passage = &found.passage;
        let page = passage
            .page
            .map_or_else(String::new, |page| format!(", page {page}"));
        let heading = passage
            .heading
            .as_deref()
            .map_or_else(String::new, |heading| format!(" ({heading})"));
        let _ = writeln!(
            text,
            "{:.2}  {}{page}{heading}  [{}]",
            found.score,
            with_mark(found.cited_name(), found.stale),
            passage.document_id
        );
        let _ = writeln!(text, "{}\n", truncated(&passage.text));
    }
    if text.is_empty() {
        text.push_str("nothing found");
    }
    if found.is_incomplete {
        text = format!(
            "{}\n\n{}",
            text.trim_end(),
            troupe_protocol::document::INCOMPLETE_SEARCH
        );
    }
    with_ages(text, &found.stale_collections)
}

pub(super) fn describe_similar(similar: SimilarPictures) -> String {
    let mut table = Table::new(&["similarity", "id", "name", "collection"]);
    for SimilarPicture { document, likeness } in &similar.pictures {
        table.row([
            format!("{likeness:.2}"),
            document.id.to_string(),
            shortened(label(document), 40),
            document.collection.to_string(),
        ]);
    }
    table.or("no similar images")
}

pub(super) fn describe_one(shown: &Value) -> String {
    let document = serde_json::from_value::<Document>(shown["document"].clone());
    let passages = serde_json::from_value::<PassageList>(shown.clone());
    let Ok(document) = document else {
        return format!("{shown:#}");
    };
    let Ok(list) = passages else {
        return format!("{shown:#}");
    };
    let encoding = document.encoding.iter().map(|name| format!("Encoding: {name}"));
    let version = match document.replaced_by {
        Some(id) => Some(format!("Version: {}, replaced by {id}", document.version)),
        None => document
            .path
            .is_some()
            .then(|| format!("Version: {}", document.version)),
    };
    let notes: Vec<String> = version
        .into_iter()
        .chain(encoding)
        .chain(document.notes.clone())
        .chain(document.stale.map(|reason| reason.describe(label(&document))))
        .collect();
    let mut text = describe(DocumentList {
        documents: vec![document],
        next_offset: None,
        stale_collections: list.stale_collections,
    });
    if !notes.is_empty() {
        let _ = writeln!(text, "\n{}", notes.join("\n"));
    }
    for passage in list.passages.iter().take(5) {
        let page = passage
            .page
            .map_or_else(String::new, |page| format!(" (page {page})"));
        let _ = writeln!(text, "\n{}{page}: {}", passage.number, truncated(&passage.text));
    }
    text
}

fn truncated(text: &str) -> String {
    shortened(
        &text.split_whitespace().collect::<Vec<_>>().join(" "),
        PASSAGE_CHARS,
    )
}
