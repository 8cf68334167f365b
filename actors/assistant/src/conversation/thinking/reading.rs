//! A tool's result as a language model reads it: its text and pictures, unchanged.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::id::TurnId;

use super::budget::beginning;
use crate::chat::Picture;
use crate::conversation::state::RESULT_BYTES_KEY;

/// Longest text of a result that is kept.
const TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Pictures of one result.
const PICTURES_MAX: usize = 8;
/// Structured content with more values than this is not searched for in the text.
const COMPARED_VALUES_MAX: usize = 1_000;
/// The most that `read_result` returns at once.
const RANGE_CHARS_MAX: usize = 100_000;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    pub text: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures: Vec<Picture>,
}

/// Names a result for `read_result`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResultId {
    pub turn: TurnId,
    pub call: u32,
}

impl ResultId {
    pub fn read(text: &str) -> Option<Self> {
        let (turn, call) = text.trim().split_once('-')?;
        Some(Self {
            turn: turn.parse().ok()?,
            call: call.parse().ok()?,
        })
    }
}

impl fmt::Display for ResultId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.turn, self.call)
    }
}

impl Reading {
    /// A `CallToolResult` as it came from its server.
    pub async fn of(result: &Value) -> Self {
        let mut pictures = Vec::new();
        let files: Vec<&str> = blocks(result).iter().filter_map(picture_file).collect();
        for file in files.iter().take(PICTURES_MAX) {
            if let Ok(file) = STANDARD.decode(file) {
                pictures.extend(Picture::of(file).await);
            }
        }
        let text = text_of(result, files.len() - pictures.len());
        Self { text, pictures }
    }

    /// A result as a step has it, if it was not kept whole.
    pub fn of_step(result: &Value) -> Self {
        let mut text = text_of(result, blocks(result).iter().filter_map(picture_file).count());
        if let Some(bytes) = result["_meta"][RESULT_BYTES_KEY].as_u64() {
            text += &format!("\n\n[This is an excerpt. The result had {bytes} bytes, and was not kept.]");
        }
        Self {
            text,
            pictures: Vec::new(),
        }
    }

    pub fn has_pictures(result: &Value) -> bool {
        blocks(result).iter().any(|block| picture_file(block).is_some())
    }

    pub fn bytes(&self) -> usize {
        self.text.len()
            + self
                .pictures
                .iter()
                .map(|picture| picture.data.len())
                .sum::<usize>()
    }

    /// Cuts a long text, and says how to read on with this function. Returns whether it was long.
    pub fn cut(&mut self, bytes_max: usize, id: ResultId, reader: Option<&str>) -> bool {
        if self.text.len() <= bytes_max {
            return false;
        }
        let all = self.text.chars().count();
        self.text.truncate(self.text.floor_char_boundary(bytes_max));
        let shown = self.text.chars().count();
        self.text += &format!("\n\n[These are the first {shown} of {all} characters.");
        if let Some(reader) = reader {
            // The range has to fit again, with its own heading.
            let length = (shown * 4 / 5).clamp(1, RANGE_CHARS_MAX);
            self.text +=
                &format!(r#" Read on with {reader} {{"result":"{id}","offset":{shown},"length":{length}}}."#);
        }
        self.text.push(']');
        true
    }
}

fn blocks(result: &Value) -> &[Value] {
    result["content"].as_array().map_or(&[], Vec::as_slice)
}

/// The Base64 of a block that is a picture.
fn picture_file(block: &Value) -> Option<&str> {
    let resource = &block["resource"];
    match block["type"].as_str()? {
        "image" => block["data"].as_str(),
        "resource" if resource["mimeType"].as_str()?.starts_with("image/") => resource["blob"].as_str(),
        _ => None,
    }
}

fn text_of(result: &Value, pictures_left_out: usize) -> String {
    let texts = blocks(result)
        .iter()
        .filter(|block| picture_file(block).is_none());
    let mut texts: Vec<String> = texts.map(text_of_block).collect();
    let structured = &result["structuredContent"];
    if !structured.is_null() && !is_told(structured, &texts.join("\n")) {
        texts.push(structured.to_string());
    }
    if pictures_left_out > 0 {
        texts.push(format!(
            "[Pictures of this result that cannot be shown: {pictures_left_out}]"
        ));
    }
    beginning(&texts.join("\n"), TEXT_BYTES_MAX)
}

fn text_of_block(block: &Value) -> String {
    if let Some(text) = block["text"].as_str() {
        return text.to_owned();
    }
    let resource = &block["resource"];
    if let Some(text) = resource["text"].as_str() {
        return format!("{}:\n{text}", resource["uri"].as_str().unwrap_or_default());
    }
    // Links, sound and other files: all but their bytes.
    let mut described = resource
        .as_object()
        .or(block.as_object())
        .cloned()
        .unwrap_or_default();
    described.retain(|name, _| !matches!(name.as_str(), "data" | "blob"));
    Value::Object(described).to_string()
}

/// Whether the text has every value of the structured content. Servers usually send the same in both.
fn is_told(structured: &Value, text: &str) -> bool {
    let parsed: Option<Value> = serde_json::from_str(text).ok();
    let (mut open, mut compared) = (vec![structured], 0);
    while let Some(value) = open.pop() {
        let is_there = match value {
            _ if Some(value) == parsed.as_ref() => true,
            Value::Array(values) => {
                open.extend(values);
                continue;
            }
            Value::Object(members) => {
                open.extend(members.values());
                continue;
            }
            Value::String(string) => text.contains(string) || text.contains(&value.to_string()),
            _ => text.contains(&value.to_string()),
        };
        compared += 1;
        if !is_there || compared > COMPARED_VALUES_MAX {
            return false;
        }
    }
    compared > 0 || !text.is_empty()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn structured_content_is_added_only_if_it_says_more() {
        let read = |text: &str, structured: Value| {
            let result =
                json!({"content": [{"type": "text", "text": text}], "structuredContent": structured});
            Reading::of_step(&result).text
        };
        assert_eq!(read("{ \"n\": 1.50 }", json!({"n": 1.5})), "{ \"n\": 1.50 }");
        assert_eq!(read("a\n\"b\"", json!({"content": "a\n\"b\""})), "a\n\"b\"");
        assert_eq!(read("Done.", json!({"id": 7})), "Done.\n{\"id\":7}");
        assert_eq!(
            Reading::of_step(&json!({"structuredContent": {"rows": []}})).text,
            "{\"rows\":[]}"
        );
    }

    #[tokio::test]
    async fn what_a_model_cannot_read_is_named() {
        let result = json!({"content": [
            {"type": "image", "mimeType": "image/png", "data": "AAAA"},
            {"type": "audio", "mimeType": "audio/wav", "data": "AAAA"},
            {"type": "resource", "resource": {"uri": "file:///a.txt", "text": "one"}},
        ]});
        let expected = "{\"type\":\"audio\",\"mimeType\":\"audio/wav\"}\nfile:///a.txt:\none\n\
            [Pictures of this result that cannot be shown: 1]";
        assert_eq!(Reading::of(&result).await.text, expected);
    }

    #[test]
    fn a_cut_counts_characters() {
        let id = ResultId::read("01MADG79WQXVGB229PDVSYM3CG-2").unwrap();
        let mut reading = Reading {
            text: "ä".repeat(100),
            pictures: Vec::new(),
        };
        assert!(reading.cut(21, id, Some("read")));
        let note = r#"first 10 of 100 characters. Read on with read {"result":"01MADG79WQXVGB229PDVSYM3CG-2","offset":10,"length":8}.]"#;
        assert!(reading.text.ends_with(note), "{}", reading.text);
    }
}
