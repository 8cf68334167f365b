//! The calls behind an answer that is no result of a call: "In gate.txt (`/data/gate.txt`): …" comes from reading this file, and "Source: the table
//! boats" from a query.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::{search_confidence, shown};
use crate::conversation::ahead::{CallAhead, Lookup};
use crate::conversation::state::Routed;
use crate::nouns;
use crate::router::planner::Arguments;
use troupe_models::pattern::constant;

/// Shorter lines are in many results by chance, in characters.
const QUOTED_CHARS_MIN: usize = 8;
/// The tables of an SQL statement.
static TABLE: LazyLock<Regex> = LazyLock::new(|| constant(r#"\bFROM (?:"((?:[^"]|"")+)"|`((?:[^`]|``)+)`)"#));

/// The calls that were made for a message. The turn lists those that have read what its answer says.
pub(in crate::conversation) fn with_sources(
    message: &str,
    found: &Routed,
    lookup: Lookup<'_>,
) -> Vec<CallAhead> {
    let (answer, is_certain) = match found {
        Routed::Said(text) => (text, true),
        Routed::Explained {
            text, route: None, ..
        } => (text, false),
        _ => return lookup.into_calls(),
    };
    let sources = Sources::of(answer);
    lookup.into_calls_behind(
        search_confidence::of(message, answer, is_certain),
        |arguments| sources.have(arguments),
        |result| is_certain && is_quoted(result, answer),
    )
}

/// The files and tables that an answer names.
struct Sources<'a> {
    answer: &'a str,
    paths: Vec<String>,
}

impl<'a> Sources<'a> {
    fn of(answer: &'a str) -> Self {
        let paths = shown::named(answer);
        Self { answer, paths }
    }

    /// Whether a call with these arguments reads one of them.
    fn have(&self, arguments: &Arguments) -> bool {
        let mut texts = arguments.values().filter_map(Value::as_str);
        texts.any(|text| {
            let tables = TABLE.captures_iter(text);
            let mut tables = tables.filter_map(|found| found.get(1).or_else(|| found.get(2)));
            self.paths.iter().any(|path| path == text) || tables.any(|table| self.have_table(table.as_str()))
        })
    }

    /// Whether the answer names a table, or has names of its rows in place of their keys: "owner: Ada Berg".
    fn have_table(&self, table: &str) -> bool {
        let (source, label) = (
            format!("the table {table}"),
            format!("{}: ", nouns::singular(table)),
        );
        let mut lines = self.answer.lines().map(|line| line.trim_end_matches('.'));
        let has_tables = self.answer.contains("the table ");
        lines.any(|line| line.ends_with(&source)) || (has_tables && self.answer.contains(&label))
    }
}

/// Whether an answer repeats a line of a result.
fn is_quoted(result: &str, answer: &str) -> bool {
    let is_mark = |c: char| c.is_whitespace() || matches!(c, '>' | '-' | '*' | '|');
    let mut lines = answer.lines().map(|line| line.trim_matches(is_mark));
    lines.any(|line| line.chars().count() >= QUOTED_CHARS_MIN && result.contains(line))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn reads(answer: &str, arguments: &Value) -> bool {
        let arguments = arguments.as_object().cloned().unwrap_or_default();
        Sources::of(answer).have(&arguments)
    }

    #[test]
    fn files_and_tables_of_an_answer_were_read() {
        let quoted = "In gate.txt (`/data/gate.txt`):\n\n> Code: 5520";
        assert!(reads(quoted, &json!({"path": "/data/gate.txt"})));
        assert!(!reads(quoted, &json!({"path": "/data/other.txt"})));
        let row = "1 of 3 rows (name: Otter).\n\n- name: Otter, owner: Ada Berg\n\nSource: the table boats";
        for (sql, is_source) in [
            ("SELECT * FROM \"boats\" LIMIT 2001", true),
            ("SELECT * FROM `boats` LIMIT 2001", true),
            // The name of the owner stands there instead of a key.
            ("SELECT * FROM \"owners\" LIMIT 2001", true),
            ("SELECT * FROM \"repairs\" LIMIT 2001", false),
        ] {
            assert_eq!(reads(row, &json!({"query": sql})), is_source, "{sql}");
        }
        let nothing = "I found nothing about “heron” in the table boats.";
        assert!(reads(
            nothing,
            &json!({"query": "SELECT \"name\" FROM \"boats\""})
        ));
    }

    #[test]
    fn a_result_is_known_by_a_line_that_is_quoted() {
        let notes = r#"{"observations": ["the spare key is with Ole"]}"#;
        assert!(is_quoted(notes, "- the spare key is with Ole"));
        assert!(!is_quoted(notes, "- Ole") && !is_quoted(notes, "There is no note about the gate."));
    }
}
