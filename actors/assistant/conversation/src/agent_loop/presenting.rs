//! How much of a result a model gets, and what Troupe says about it: its name, its files, and the shape of large data.

use serde_json::Value;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::document::Attachment;
use troupe_protocol::text::shortened;
use troupe_reading::sql::database::{Database, Layout};

use super::reading::ResultId;
use super::toolset::{QUERY_TABLES, READ_RESULT, RUN_SCRIPT, Toolset, function_name};
use troupe_tools::SERVER_NAME;
use troupe_tools::results::data::{prose_bytes, structure};
use troupe_tools::results::table::TableText;
use troupe_tools::results::{is_error, value_of};

/// A shorter result is cheaper to repeat than to name.
const NAMED_BYTES_MIN: usize = 200;
/// Of larger data, the model gets the shape and so many bytes.
const DATA_BYTES_MAX: usize = 8_000;
const BEGINNING_BYTES: usize = 2_500;
/// The same holds for any longer text, such as a log.
const TEXT_BYTES_MAX: usize = 100_000;
/// Length of each part of a shape.
const SHAPE_CHARS_MAX: usize = 1_000;
/// The most that `read_result` returns at once.
const RANGE_CHARS_MAX: usize = 100_000;
/// The built-in tools that return data. A model calls the others to read their text.
const DATA_TOOLS: [&str; 3] = [QUERY_TABLES, RUN_SCRIPT, "troupe__read_resource"];
const TRUNCATED: &str = "This result lacks the rest of its source, so a count or sum over it is wrong. Have the source compute that, or \
    request the rest from it.";

/// What a large table or JSON value looks like.
pub struct ResultShape {
    /// Rows, columns and notes, if it is a table.
    table: Option<String>,
    structure: String,
    /// Whether the result has only the first rows of its source.
    is_truncated: bool,
}

impl ResultShape {
    /// Whether the model may get less of this call's text than fits. It must be able to read the rest.
    pub fn may_replace(call: &ToolCall, text: &str, tools: &Toolset) -> bool {
        let name = function_name(&call.server, &call.tool);
        text.len() > DATA_BYTES_MAX
            && tools.get(READ_RESULT).is_some()
            && (call.server != SERVER_NAME || DATA_TOOLS.contains(&name.as_str()))
    }

    /// Nothing for prose and source code of a usual size, also within JSON. `bytes` is the size of the result's text. Blocks.
    pub fn of(result: &Value, bytes: usize) -> Option<Self> {
        let value = value_of(result);
        let text = TableText::of(result, &value).filter(|text| {
            let rows = text.only_table().map(|(_, rows)| rows.len());
            rows.is_some_and(|rows| text.markdown.len() - rows < BEGINNING_BYTES)
        });
        let is_data = match (&text, &value) {
            (Some(text), _) if text.layout == Layout::Document => true,
            (_, Value::String(_)) => text.is_some(),
            // A small value may only accompany a long text.
            _ => 2 * prose_bytes(&value) < bytes && 4 * value.to_string().len() > bytes,
        };
        if let Value::String(text) = &value
            && !is_data
            && bytes > TEXT_BYTES_MAX
        {
            return Some(Self {
                table: None,
                structure: format!("a string of {} lines", text.lines().count()),
                is_truncated: false,
            });
        }
        (is_data && !is_error(result)).then(|| Self {
            table: text.as_ref().and_then(described),
            structure: shortened(&structure(&value, 0), SHAPE_CHARS_MAX),
            is_truncated: value["truncated"] == true,
        })
    }

    fn describe(&self, id: ResultId, tools: &Toolset) -> String {
        let mut parts = Vec::new();
        if let Some(table) = &self.table {
            parts.push(format!("A table of {table}"));
        }
        if self.is_truncated {
            parts.push(TRUNCATED.to_owned());
        }
        if self.table.is_some() && tools.get(QUERY_TABLES).is_some() {
            let rows = if self.is_truncated {
                "only these rows"
            } else {
                "all rows"
            };
            parts.push(format!("{QUERY_TABLES} reads {rows}: SELECT … FROM {id}"));
        }
        // A script would refuse the truncated result of a built-in tool.
        if tools.get(RUN_SCRIPT).is_some() && !self.is_truncated {
            parts.push(format!(
                r#"In {RUN_SCRIPT}, await result("{id}") returns all of it: {}"#,
                self.structure
            ));
        } else if self.table.is_none() {
            parts.push(format!("JSON: {}", self.structure));
        }
        parts
            .iter()
            .flat_map(|part| ["\n[", part.as_str(), "]"])
            .collect()
    }
}

fn described(text: &TableText) -> Option<String> {
    let database = Database::with_layout(&text.markdown, text.layout).ok()?;
    let table = database.tables.first()?;
    let notes = [&text.notes[..], &table.notes[..]].concat().join(" ");
    let [columns, notes] = [table.describe(), notes].map(|part| shortened(&part, SHAPE_CHARS_MAX));
    Some(format!("{columns}. {notes}").trim_end().to_owned())
}

/// What Troupe adds to the text of a result.
pub struct ResultLabel {
    pub id: ResultId,
    pub shape: Option<ResultShape>,
    pub files: Vec<Attachment>,
}

impl ResultLabel {
    /// How much of a text the model gets if there is room.
    pub fn wanted_bytes(&self, text: &str) -> usize {
        match self.shape {
            Some(_) => BEGINNING_BYTES,
            None => text.len(),
        }
    }

    /// Cuts the text to its room, adds the label, and says how to read on.
    pub fn apply(&self, text: &mut String, room_bytes: usize, tools: &Toolset) {
        let id = self.id;
        let all = text.chars().count();
        let is_named = text.len() >= NAMED_BYTES_MIN;
        let mut end = text.floor_char_boundary(self.wanted_bytes(text).min(room_bytes));
        // A part of a row would show a wrong number.
        if let Some(line_end) = text[..end]
            .rfind('\n')
            .filter(|at| self.shape.is_some() && *at > end / 2)
        {
            end = line_end;
        }
        text.truncate(end);
        let shown = text.chars().count();
        if is_named {
            *text += &format!("\n\n[result {id}]");
        }
        if let Some(shape) = &self.shape {
            *text += &shape.describe(id, tools);
        }
        for file in &self.files {
            *text += &format!("\n[file {:?}, document {}]", file.name, file.id);
        }
        if !self.files.is_empty() {
            *text += "\n[The person sees these files below your answer. Do not repeat or link them.]";
        }
        if shown == all {
            return;
        }
        *text += &format!("\n[These are the first {shown} of {all} characters.");
        if tools.get(READ_RESULT).is_some() {
            // The range has to fit again, with its own heading.
            let fitting = if self.shape.is_some() { room_bytes } else { shown };
            let length = (fitting * 4 / 5).clamp(1, RANGE_CHARS_MAX);
            *text += &format!(
                r#" Read on with {READ_RESULT} {{"result":"{id}","offset":{shown},"length":{length}}}."#
            );
        }
        text.push(']');
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn shape(text: &str) -> Option<ResultShape> {
        ResultShape::of(
            &json!({ "content": [{ "type": "text", "text": text }] }),
            text.len(),
        )
    }

    #[test]
    fn only_data_has_a_shape() {
        let prose = "One sentence, and another.\n".repeat(500);
        let with_table = format!("{prose}\n| a |\n| - |\n| 1 |\n| 2 |\n");
        for text in [&prose, &with_table, &json!({ "body": prose }).to_string()] {
            assert!(shape(text).is_none());
        }
        let nested = shape(&json!({ "ids": vec![1; 5_000] }).to_string()).unwrap();
        assert_eq!(
            (nested.table, nested.structure.as_str()),
            (None, "{ids: [5000 × number]}")
        );
    }

    #[test]
    fn a_cut_counts_characters() {
        let turn = "01MADG79WQXVGB229PDVSYM3CG".parse().unwrap();
        let label = ResultLabel {
            id: ResultId { turn, call: 2 },
            shape: None,
            files: Vec::new(),
        };
        let mut text = "ä".repeat(100);
        label.apply(
            &mut text,
            21,
            &Toolset::of(troupe_tools::builtin::general::tools().to_vec()),
        );
        let note = r#"first 10 of 100 characters. Read on with troupe__read_result {"result":"r_sym3cg_2","offset":10,"length":8}.]"#;
        assert!(
            text.ends_with(note) && text.contains("[result r_sym3cg_2]"),
            "{text}"
        );
    }

    #[test]
    fn a_truncated_result_is_not_called_complete() {
        let tools = Toolset::of(troupe_tools::builtin::general::tools().to_vec());
        let turn = "01MADG79WQXVGB229PDVSYM3CG".parse().unwrap();
        for is_truncated in [false, true] {
            let rows = json!({ "columns": ["n"], "rows": vec![[1]; 1_000], "truncated": is_truncated });
            let label = shape(&rows.to_string())
                .unwrap()
                .describe(ResultId { turn, call: 0 }, &tools);
            for claim in ["all rows", "all of it"] {
                assert_eq!(label.contains(claim), !is_truncated, "{label}");
            }
        }
    }

    #[test]
    fn a_long_log_has_a_shape() {
        let log = shape(&"The job has started.\n".repeat(10_000)).unwrap();
        assert_eq!(log.structure, "a string of 10000 lines");
    }
}
