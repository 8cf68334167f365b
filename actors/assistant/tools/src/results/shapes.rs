//! Results of common shapes in words: a few values as a sentence, wrapped rows as a table, folders and paths as lists.

use serde_json::{Map, Value};
use troupe_protocol::text::{counted, escape_markdown};

use super::capitalised;
use super::values::{LIST_LINES_MAX, label, plain, wide_table};

/// Most values of a sentence.
const SENTENCE_VALUES_MAX: usize = 4;
/// Longest value in a sentence, in characters.
const SENTENCE_VALUE_CHARS_MAX: usize = 80;
/// Most names of files in a sentence.
const FILES_MAX: usize = 30;
/// Names that say nothing about their value.
const EMPTY_NAMES: [&str; 6] = ["result", "value", "answer", "output", "text", "message"];

/// "Employee: Anna, days left: 12."
pub fn sentence(object: &Map<String, Value>) -> Option<String> {
    if !(1..=SENTENCE_VALUES_MAX).contains(&object.len()) {
        return None;
    }
    let is_short = |value: &Value| {
        let text = plain(value);
        !value.is_object()
            && !value.is_array()
            && !text.contains('\n')
            && text.chars().count() <= SENTENCE_VALUE_CHARS_MAX
    };
    if !object.values().all(is_short) {
        return None;
    }
    if let (1, Some((name, value))) = (object.len(), object.iter().next())
        && EMPTY_NAMES.contains(&name.as_str())
    {
        return Some(plain(value));
    }
    let values = object
        .iter()
        .map(|(name, value)| format!("{}: {}", label(name), plain(value)));
    let values = values.collect::<Vec<_>>().join(", ");
    Some(format!("{}.", capitalised(values.trim_end_matches('.'))))
}

/// The sentence for an object that holds empty lists only: `{"issues": [], "total": 0}`.
pub fn nothing(object: &Map<String, Value>) -> Option<String> {
    let is_empty_list = |value: &Value| value.as_array().is_some_and(Vec::is_empty);
    let is_empty = |value: &Value| is_empty_list(value) || value.is_null() || value.as_u64() == Some(0);
    let finds_nothing = object.values().any(is_empty_list) && object.values().all(is_empty);
    finds_nothing.then(|| "Nothing found.".to_owned())
}

/// Folders with their `children` as a nested list. A table would leave out the children.
pub fn tree(entries: &[Value]) -> Option<String> {
    let has_children = |entry: &Value| entry["children"].is_array() && entry["type"] == "directory";
    if !entries.iter().any(has_children) {
        return None;
    }
    let mut lines = Vec::new();
    let mut open: Vec<(usize, &Value)> = entries.iter().rev().map(|entry| (0, entry)).collect();
    while let Some((depth, entry)) = open.pop() {
        let indent = "  ".repeat(depth);
        let name = escape_markdown(entry["name"].as_str()?);
        lines.push(format!(
            "{indent}- {name}{}",
            if has_children(entry) { "/" } else { "" }
        ));
        let children = entry["children"].as_array().into_iter().flatten();
        open.extend(children.rev().map(|child| (depth + 1, child)));
    }
    let more = lines.len().saturating_sub(LIST_LINES_MAX);
    lines.truncate(LIST_LINES_MAX);
    lines.extend((more > 0).then(|| format!("\n{more} more.")));
    Some(lines.join("\n"))
}

/// A table with a single cell, as a sentence: `[{"orders": 12}]`.
pub fn single_value(rows: &[Value]) -> Option<String> {
    let [Value::Object(row)] = rows else { return None };
    if row.len() == 1 { sentence(row) } else { None }
}

/// Several paths, one a line, as a numbered list: "open the second one" refers to it.
pub fn found_paths(text: &str) -> Option<String> {
    let paths: Vec<&str> = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty())
        .collect();
    let is_path = |line: &&str| line.starts_with('/') || line.get(1..3) == Some(":\\");
    if !(2..=FILES_MAX).contains(&paths.len()) || !paths.iter().all(is_path) {
        return None;
    }
    let line = |(place, path): (usize, &&str)| format!("{}. {}", place + 1, escape_markdown(path));
    let lines: Vec<String> = paths.iter().enumerate().map(line).collect();
    Some(format!("{} matches:\n\n{}", paths.len(), lines.join("\n")))
}

/// A list of objects that is wrapped in an object: `{"issues": […], "total": 12}`.
pub fn wrapped_rows(object: &Map<String, Value>) -> Option<String> {
    let is_list = |value: &&Value| value.is_array();
    let lists: Vec<&Value> = object.values().filter(is_list).collect();
    let [Value::Array(rows)] = lists.as_slice() else {
        return None;
    };
    let table = wide_table(rows)?;
    let others = object.iter().filter(|(_, value)| !value.is_array());
    if others.clone().any(|(_, value)| value.is_object()) {
        return None;
    }
    // How many rows there are can be seen.
    let is_news =
        |(_, value): &(&String, &Value)| !value.is_null() && value.as_u64() != Some(rows.len() as u64);
    let others = others
        .filter(is_news)
        .map(|(name, value)| format!("{}: {}", label(name), plain(value)));
    let others: Vec<String> = others.collect();
    Some(if others.is_empty() {
        table
    } else {
        format!("{table}\n\n{}.", capitalised(&others.join(", ")))
    })
}

/// What is in a folder, as file servers list it.
pub fn listing(text: &str) -> Option<String> {
    let mut folders = Vec::new();
    let mut files = Vec::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        match line.trim().split_once("] ")? {
            ("[DIR", name) => folders.push(escape_markdown(name.trim())),
            ("[FILE", name) => files.push(escape_markdown(name.trim())),
            _ => return None,
        }
    }
    if folders.len() + files.len() > FILES_MAX {
        let line = |name: &String| format!("- {name}");
        let names: Vec<String> = folders.iter().chain(&files).map(line).collect();
        let folders = counted(folders.len(), "folder");
        let files = counted(files.len(), "file");
        return Some(format!("{folders} and {files}:\n\n{}", names.join("\n")));
    }
    let listed = |names: &[String], noun: &str| {
        let count = counted(names.len(), noun);
        (!names.is_empty()).then(|| format!("{count}: {}", names.join(", ")))
    };
    let parts: Vec<String> = [listed(&folders, "folder"), listed(&files, "file")]
        .into_iter()
        .flatten()
        .collect();
    (!parts.is_empty()).then(|| parts.join("\n\n"))
}
