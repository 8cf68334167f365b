//! CSV files on file servers.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value;
use troupe_words::{letters, nouns};

use super::words::{Asked, singular};
use crate::asking::{Tools, Unread};
use crate::files::folders::{self, File, Text};
use crate::tables::schema::{Rows, Source, Table, listed};

const FILES_MAX: usize = 20;
/// Files that are loaded as tables, of those that were read.
const LOADED_MAX: usize = 4;

struct Sheet<'a>(&'a Tools<'a>, Text);

impl Source for Sheet<'_> {
    fn select<'a>(&'a self, sql: &'a str) -> BoxFuture<'a, Result<Rows, Unread>> {
        Box::pin(async move {
            let mut rows = Rows::of(&self.query(Some(sql)).await?);
            rows.read = Some(self.1.read.clone());
            Ok(rows)
        })
    }
}

impl Sheet<'_> {
    async fn query(&self, sql: Option<&str>) -> Result<Value, Unread> {
        let Self(tools, text) = self;
        let result = tools.node.query_text(text.file.own_name(), text.text(), sql);
        result.await.map_err(|problem| Unread {
            source: text.file.shown(),
            problem: problem.into(),
            is_of_tool: true,
        })
    }
}

/// Of the files with these paths, or else of all, those with most words of the question, at least `words_min`.
pub async fn tables<'a>(
    tools: &'a Tools<'a>,
    asked: &Asked,
    paths: &[String],
    words_min: u32,
) -> Result<Vec<Table<'a>>, Unread> {
    let listing = folders::list(tools).await;
    let is_named = !paths.is_empty();
    let mut files: Vec<&File> = listing.files().collect();
    files.retain(|file| paths.contains(&file.path) || (!is_named && file.is_text()));
    files.retain(|file| matches!(file.extension().as_str(), "csv" | "tsv"));
    files.sort_by_key(|file| Reverse(asked.in_name(&file.name).count_ones()));
    files.truncate(FILES_MAX);
    let (texts, mut unread) = folders::texts(tools, &files).await;
    let counts: Vec<_> = texts.iter().map(|text| words_in(text, asked)).collect();
    let most = counts.iter().fold(words_min, |most, count| most.max(*count));
    let best = texts.into_iter().zip(counts).filter(|(_, count)| *count == most);
    let mut tables = Vec::new();
    for (text, _) in best.take(LOADED_MAX) {
        let path = text.file.name.clone();
        let sheet = Sheet(tools, text);
        let found = sheet.query(None).await.map_err(|why| unread = Some(why));
        let source: Arc<dyn Source + 'a> = Arc::new(sheet);
        for mut table in listed(&found.unwrap_or_default(), &source) {
            table.title = path.clone();
            table.origin = path.clone();
            table.is_named = is_named;
            tables.push(table);
        }
    }
    match unread {
        Some(unread) if is_named && tables.is_empty() => Err(unread),
        _ => Ok(tables),
    }
}

/// How many words of the question a file has in its path, its header and its cells.
fn words_in(text: &Text, asked: &Asked) -> u32 {
    let cells = letters::without_accents(text.text());
    let cells = cells.split(|letter: char| !letter.is_alphabetic());
    let cells: HashSet<String> = cells.map(nouns::singular).collect();
    let values = asked.values().filter(|(_, word)| cells.contains(&singular(word)));
    let header = text.text().lines().next().unwrap_or_default();
    let names = asked.in_name(&text.file.name) | asked.in_name(header);
    values.fold(names, |words, (at, _)| words | 1 << at).count_ones()
}
