//! JSON as text: lists of objects as a table, the rest as a list or as it is.

use serde_json::{Map, Value};
use troupe_protocol::text::{counted, shortened};

use troupe_words::analysis;

/// Most rows of a table that is cut to some columns, and of one that has all.
const ROWS_MAX: usize = 20;
const WHOLE_ROWS_MAX: usize = 50;
/// Most columns of a table.
const COLUMNS_MAX: usize = 8;
/// Longest cell, in characters.
const CELL_CHARS_MAX: usize = 120;
/// Deepest object that is shown as a list.
const LIST_DEPTH_MAX: usize = 3;
/// Most lines of an object that is shown as a list.
pub const LIST_LINES_MAX: usize = 60;

/// The name of a value as a person would say it.
pub fn label(name: &str) -> String {
    match analysis::spaced(name).to_lowercase() {
        spaced if spaced.is_empty() => name.to_owned(),
        spaced => spaced,
    }
}

/// A value as it is, but readable.
pub fn of_json(value: &Value) -> String {
    match value {
        Value::Array(rows) if rows.is_empty() => "The result is an empty list.".to_owned(),
        Value::Array(rows) => whole_table(rows)
            .or_else(|| list(rows))
            .unwrap_or_else(|| code(value)),
        Value::Object(object) if object.is_empty() => "The result is empty.".to_owned(),
        Value::Object(object) => outline(object).unwrap_or_else(|| code(value)),
        scalar => plain(scalar),
    }
}

/// An object as a list of its members, those of members below them; nothing if it is too deep, too long or holds lists.
fn outline(object: &Map<String, Value>) -> Option<String> {
    let mut lines = Vec::new();
    outline_into(&mut lines, object, 0)?;
    Some(lines.join("\n"))
}

fn outline_into(lines: &mut Vec<String>, object: &Map<String, Value>, depth: usize) -> Option<()> {
    for (name, value) in object {
        let indent = "  ".repeat(depth);
        match value {
            Value::Object(inner) if depth + 1 < LIST_DEPTH_MAX && !inner.is_empty() => {
                lines.push(format!("{indent}- {name}:"));
                outline_into(lines, inner, depth + 1)?;
            }
            Value::Object(_) | Value::Array(_) => return None,
            scalar => lines.push(format!("{indent}- {name}: {}", plain(scalar))),
        }
    }
    (lines.len() <= LIST_LINES_MAX).then_some(())
}

fn is_scalar(value: &Value) -> bool {
    !value.is_object() && !value.is_array()
}

fn list(items: &[Value]) -> Option<String> {
    items.iter().all(is_scalar).then(|| {
        let lines: Vec<String> = items.iter().map(|item| format!("- {}", plain(item))).collect();
        lines.join("\n")
    })
}

/// Rows with the same few flat columns: nothing is left out.
fn whole_table(rows: &[Value]) -> Option<String> {
    let columns: Vec<&String> = rows.first()?.as_object()?.keys().collect();
    let is_alike = |row: &Value| {
        row.as_object().is_some_and(|object| {
            object.values().all(is_scalar)
                && object.len() == columns.len()
                && columns.iter().all(|column| object.contains_key(*column))
        })
    };
    let is_table = (1..=COLUMNS_MAX).contains(&columns.len()) && rows.iter().all(is_alike);
    is_table.then(|| table(&columns, rows, WHOLE_ROWS_MAX))
}

/// Objects with the columns that fit: a person finds the rest with the call.
pub fn wide_table(rows: &[Value]) -> Option<String> {
    let objects: Vec<&Map<String, Value>> = rows.iter().map(Value::as_object).collect::<Option<_>>()?;
    let mut columns: Vec<&String> = Vec::new();
    for (name, value) in objects.iter().flat_map(|object| object.iter()) {
        if is_scalar(value) && !value.is_null() && !columns.contains(&name) && columns.len() < COLUMNS_MAX {
            columns.push(name);
        }
    }
    (!columns.is_empty()).then(|| table(&columns, rows, ROWS_MAX))
}

fn table(columns: &[&String], rows: &[Value], rows_max: usize) -> String {
    let line = |cells: Vec<String>| format!("| {} |", cells.join(" | "));
    let mut lines = vec![line(columns.iter().map(|column| cell(column)).collect())];
    lines.push(format!("|{}", " --- |".repeat(columns.len())));
    for row in rows.iter().take(rows_max) {
        let value = |column: &&String| row.get(column.as_str()).filter(|value| is_scalar(value));
        let cells = columns
            .iter()
            .map(|column| cell(&plain(value(column).unwrap_or(&Value::Null))));
        lines.push(line(cells.collect()));
    }
    let mut text = lines.join("\n");
    if rows.len() > rows_max {
        let more = counted(rows.len() - rows_max, "more row");
        text.push_str(&format!("\n\n… and {more}."));
    }
    text
}

fn cell(text: &str) -> String {
    shortened(text, CELL_CHARS_MAX)
        .replace('|', "\\|")
        .replace('\n', " ")
}

pub fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => "–".to_owned(),
        other => other.to_string(),
    }
}

fn code(value: &Value) -> String {
    let pretty = serde_json::to_string_pretty(value).unwrap_or_else(|_| value.to_string());
    format!("```json\n{pretty}\n```")
}
