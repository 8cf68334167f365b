//! A tool's result as text: text unchanged, JSON as lists and tables, other content by its type. Nothing is added to it.
//!
//! # Layout
//! - [`values`]: JSON; [`shapes`]: its common shapes in words; `python`: results of Python servers that are no JSON
//! - [`data`]: a result as a value; [`table`]: its rows

pub mod data;
mod python;
pub mod shapes;
pub mod table;
pub mod values;

use serde_json::{Map, Value};

pub use data::value_of;

/// Member of a result's `_meta` with a short answer, for results that are too long to read.
pub const SHORT_ANSWER: &str = "troupe/answer";
/// Member of a result's `_meta` with the confidence in that answer, from 0 to 1.
pub const CONFIDENCE: &str = "troupe/confidence";
/// Member of a result's `_meta` that says that the text has all of the structured content, so a model needs only the text.
pub const TEXT_IS_COMPLETE: &str = "troupe/text_is_complete";
/// Longest answer, in bytes; the rest of the result is in the tool's card.
const ANSWER_BYTES_MAX: usize = 32 * 1024;

/// A `CallToolResult` as an answer: the tool's own short answer if it has one, otherwise all of it.
pub fn of_result(result: &Value) -> String {
    short(result).map_or_else(|| of_whole_result(result), |short| cut(short.to_owned()))
}

/// With a capital at the beginning.
pub fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_uppercase().to_string());
    first.unwrap_or_default() + letters.as_str()
}

/// The tool's own short answer, if the result has one.
pub fn short(result: &Value) -> Option<&str> {
    result.get("_meta")?.get(SHORT_ANSWER)?.as_str()
}

/// The confidence in the short answer, if the result states one.
pub fn confidence(result: &Value) -> Option<f32> {
    let confidence = result.get("_meta")?.get(CONFIDENCE)?.as_f64()?;
    Some(confidence.clamp(0.0, 1.0) as f32)
}

/// The result as one value: its only block, or the structured content.
pub fn only_value(result: &Value) -> Option<Value> {
    let blocks = result.get("content").and_then(Value::as_array);
    let blocks = blocks.map(Vec::as_slice).unwrap_or_default();
    let text = |block: &Value| block.get("text").and_then(Value::as_str).map(str::to_owned);
    let texts: Vec<String> = blocks.iter().filter_map(text).collect();
    match texts.as_slice() {
        [] if blocks.is_empty() => result.get("structuredContent").cloned(),
        _ if texts.len() < blocks.len() => None,
        [only] => {
            let read = serde_json::from_str(only.trim()).ok();
            let read = read.or_else(|| python::literal(only));
            Some(read.unwrap_or_else(|| Value::String(only.clone())))
        }
        // Some servers give each object of a list a block of its own.
        several => {
            let objects = several
                .iter()
                .map(|text| serde_json::from_str::<Map<String, Value>>(text));
            let objects: Vec<Value> = objects
                .map(|object| object.map(Value::Object))
                .collect::<Result<_, _>>()
                .ok()?;
            Some(Value::Array(objects))
        }
    }
}

/// A tool's whole result in words.
pub fn of_whole_result(result: &Value) -> String {
    let blocks = result
        .get("content")
        .and_then(Value::as_array)
        .map(Vec::as_slice)
        .unwrap_or_default();
    let mut parts: Vec<String> = blocks.iter().filter_map(of_block).collect();
    if parts.is_empty()
        && let Some(structured) = result.get("structuredContent")
    {
        parts.push(values::of_json(structured));
    }
    let text = if parts.is_empty() {
        "The tool returned nothing.".to_owned()
    } else {
        parts.join("\n\n")
    };
    cut(if is_error(result) {
        format!("The tool returned an error: {text}")
    } else {
        text
    })
}

/// Whether a result says that the tool failed.
pub fn is_error(result: &Value) -> bool {
    result.get("isError").and_then(Value::as_bool) == Some(true)
}

/// The results of several calls as one answer, each below its part of the question.
pub fn of_parts<'a>(parts: impl Iterator<Item = (Option<&'a str>, &'a str)>) -> String {
    let describe = parts.map(|(question, text)| match question {
        Some(question) => format!("**{}**\n\n{text}", capitalised(question)),
        None => text.to_owned(),
    });
    let text = describe.collect::<Vec<_>>().join("\n\n");
    if text.is_empty() {
        "The tools returned nothing.".to_owned()
    } else {
        cut(text)
    }
}

fn of_block(block: &Value) -> Option<String> {
    let text = |field: &str| block.get(field).and_then(Value::as_str);
    match text("type")? {
        "text" => Some(of_text(text("text")?)),
        "image" => Some(format!(
            "[an image, {}{}]",
            text("mimeType").unwrap_or("of unknown type"),
            size_of(block)
        )),
        "audio" => Some(format!(
            "[audio, {}{}]",
            text("mimeType").unwrap_or("of unknown type"),
            size_of(block)
        )),
        "resource_link" => {
            let uri = text("uri")?;
            let title = text("title").or_else(|| text("name")).unwrap_or(uri);
            Some(format!("{title}: {uri}"))
        }
        "resource" => {
            let resource = block.get("resource")?;
            let uri = resource.get("uri").and_then(Value::as_str).unwrap_or_default();
            match resource.get("text").and_then(Value::as_str) {
                Some(text) => Some(format!("{uri}:\n{}", of_text(text))),
                None => Some(format!("[a resource: {uri}]")),
            }
        }
        other => Some(format!("[{other}]")),
    }
}

/// The size of base64 data, for people.
fn size_of(block: &Value) -> String {
    let Some(data) = block.get("data").and_then(Value::as_str) else {
        return String::new();
    };
    format!(", {} KB", (data.len() * 3 / 4).div_ceil(1024))
}

/// Text as it is, unless it is JSON or a Python literal.
fn of_text(text: &str) -> String {
    let trimmed = text.trim();
    if !trimmed.starts_with(['{', '[']) {
        return text.to_owned();
    }
    let value = serde_json::from_str(trimmed).ok();
    match value.or_else(|| python::literal(trimmed)) {
        Some(value) => values::of_json(&value),
        None => text.to_owned(),
    }
}

/// A text within the limit of an answer.
pub fn cut(text: String) -> String {
    // Control characters are invisible and take six bytes each in JSON: an image that is read as text would exceed a record.
    let is_unprintable = |c: char| c.is_ascii_control() && !matches!(c, '\n' | '\r' | '\t');
    let text = if text.contains(is_unprintable) {
        text.replace(is_unprintable, "")
    } else {
        text
    };
    if text.len() <= ANSWER_BYTES_MAX {
        return text;
    }
    let end = (0..=ANSWER_BYTES_MAX)
        .rev()
        .find(|&at| text.is_char_boundary(at))
        .unwrap_or(0);
    format!(
        "{}…\n\n(Shortened; the result has {} bytes.)",
        &text[..end],
        text.len()
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    fn of(blocks: Value) -> String {
        of_result(&json!({ "content": blocks }))
    }

    #[test]
    fn text_is_passed_on_and_json_made_readable() {
        assert_eq!(
            of(json!([{"type": "text", "text": "Echo: hello"}])),
            "Echo: hello"
        );
        let time =
            json!({"timezone": "Asia/Tokyo", "datetime": "2026-11-22T21:30:00+09:00", "is_dst": false});
        assert!(
            of_whole_result(&json!({"content": [{"type": "text", "text": time.to_string()}]}))
                .starts_with("- timezone: Asia/Tokyo\n- datetime: 2026-11-22T21:30:00+09:00")
        );
        assert_eq!(
            of(json!([{"type": "text", "text": r#"[{"name":"a|b","n":1},{"name":"c","n":null}]"#}])),
            "| name | n |\n| --- | --- |\n| a\\|b | 1 |\n| c | – |"
        );
        assert_eq!(of(json!([{"type": "text", "text": "[1,2]"}])), "- 1\n- 2");
        assert_eq!(
            of(json!([{"type": "text", "text": r#"{"a":{"b":1},"c":2}"#}])),
            "- a:\n  - b: 1\n- c: 2"
        );
        assert_eq!(
            of(json!([{"type": "text", "text": "[]"}])),
            "The result is an empty list."
        );
        assert_eq!(
            of(
                json!([{"type": "text", "text": "[{'name': 'orders', 'rows': 3}, {'name': 'a|b', 'rows': None}]"}])
            ),
            "| name | rows |\n| --- | --- |\n| orders | 3 |\n| a\\|b | – |"
        );
        assert!(of(json!([{"type": "text", "text": r#"{"a":[{"b":[1]}]}"#}])).starts_with("```json\n{"));
        assert_eq!(of(json!([{"type": "text", "text": "{not json"}])), "{not json");
    }

    #[test]
    fn what_is_not_text_is_named() {
        let text = of(json!([
            {"type": "image", "data": "A".repeat(4096), "mimeType": "image/png"},
            {"type": "resource_link", "uri": "demo://1", "name": "One"},
            {"type": "resource", "resource": {"uri": "demo://2", "text": "two"}},
        ]));
        assert_eq!(
            text,
            "[an image, image/png, 3 KB]\n\nOne: demo://1\n\ndemo://2:\ntwo"
        );
        assert_eq!(
            of_result(&json!({"content": [], "structuredContent": {"a": 1}})),
            "- a: 1"
        );
        assert_eq!(of_result(&json!({})), "The tool returned nothing.");
    }

    #[test]
    fn several_results_stand_below_what_they_answer() {
        let parts = [
            (Some("what time is it in Tokyo"), "21:30"),
            (Some("in Paris"), "14:30"),
        ];
        assert_eq!(
            of_parts(parts.into_iter()),
            "**What time is it in Tokyo**\n\n21:30\n\n**In Paris**\n\n14:30"
        );
        assert_eq!(of_parts([(None, "21:30")].into_iter()), "21:30");
    }

    #[test]
    fn an_error_is_called_one_and_a_long_answer_is_cut() {
        let failed =
            of_result(&json!({"isError": true, "content": [{"type": "text", "text": "no such zone"}]}));
        assert_eq!(failed, "The tool returned an error: no such zone");
        let long = of(json!([{"type": "text", "text": "ä".repeat(ANSWER_BYTES_MAX)}]));
        assert!(long.len() < ANSWER_BYTES_MAX + 100 && long.contains("Shortened"));
        let binary =
            of(json!([{"type": "text", "text": format!("PNG\n{}", "\u{1}".repeat(ANSWER_BYTES_MAX))}]));
        assert_eq!(binary, "PNG\n");
    }
}
