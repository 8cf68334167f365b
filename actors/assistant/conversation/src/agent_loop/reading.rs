//! A tool's result as a language model reads it: its text and pictures, unchanged.

use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::id::TurnId;
use troupe_runtime::blocking;

use crate::state::RESULT_BYTES_KEY;
use troupe_providers::Picture;
use troupe_tools::results::TEXT_IS_COMPLETE;
use troupe_tools::results::data::{blocks, wrapped};

/// Pictures of one result.
const PICTURES_MAX: usize = 8;
/// Structured content with more values than this is not searched for in the text.
const COMPARED_VALUES_MAX: usize = 1_000;
/// Characters of a turn's ID in the name of a result.
const TURN_CHARS: usize = 6;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelInput {
    pub text: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pictures: Vec<Picture>,
}

/// The result of a call. It is shown as its name, such as `r_k3x9ab_0`, which is valid in SQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResultId {
    pub turn: TurnId,
    pub call: u32,
}

impl fmt::Display for ResultId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let turn = self.turn.to_string().to_lowercase();
        write!(f, "r_{}_{}", &turn[turn.len() - TURN_CHARS..], self.call)
    }
}

/// What a name says about its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResultName {
    /// The end of the turn's ID, in upper case.
    turn: String,
    pub call: u32,
}

impl ResultName {
    /// Reads a name, or `TURN-CALL` as in the transcripts of release 0.3.
    pub fn read(text: &str) -> Option<Self> {
        let text = text.trim().to_uppercase();
        let (turn, call) = match text.strip_prefix("R_") {
            Some(name) => name
                .split_once('_')
                .filter(|(turn, _)| turn.len() == TURN_CHARS)?,
            None => text
                .split_once('-')
                .filter(|(turn, _)| turn.parse::<TurnId>().is_ok())?,
        };
        let call = call.parse().ok()?;
        turn.chars()
            .all(|letter| letter.is_ascii_alphanumeric())
            .then(|| Self {
                turn: turn.to_owned(),
                call,
            })
    }

    pub fn is_in(&self, turn: TurnId) -> bool {
        turn.to_string().ends_with(&self.turn)
    }
}

impl ModelInput {
    /// A `CallToolResult` as it came from its server.
    pub async fn of(result: Arc<Value>) -> Self {
        let mut pictures = Vec::new();
        let files: Vec<&str> = blocks(&result).iter().filter_map(picture_file).collect();
        for file in files.iter().take(PICTURES_MAX) {
            if let Ok(file) = STANDARD.decode(file) {
                pictures.extend(Picture::of(file).await);
            }
        }
        let left_out = files.len() - pictures.len();
        let text = blocking(move || text_of(&result, left_out)).await;
        let text = text.unwrap_or_else(|_| "[The result cannot be read.]".to_owned());
        Self { text, pictures }
    }

    /// A result without its pictures. The text says if a step has only an excerpt.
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
    let is_repeated = result["_meta"][TEXT_IS_COMPLETE] == true
        || (!blocks(result).is_empty() && wrapped(result).is_some());
    if !structured.is_null() && !is_repeated && !is_told(structured, &texts.join("\n")) {
        texts.push(structured.to_string());
    }
    if pictures_left_out > 0 {
        texts.push(format!(
            "[Pictures of this result that cannot be shown: {pictures_left_out}]"
        ));
    }
    texts.join("\n")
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
    let described = Value::Object(described);
    if block["type"] == "resource_link" {
        return format!("{described} [troupe__read_resource reads this uri at the tool's server]");
    }
    described.to_string()
}

/// Whether the text has every value of the structured content. Servers usually send the same in both.
fn is_told(structured: &Value, text: &str) -> bool {
    let parsed: Option<Value> = serde_json::from_str(text).ok();
    let mut open = vec![structured];
    let mut compared = 0;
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
            ModelInput::of_step(&result).text
        };
        assert_eq!(read("{ \"n\": 1.50 }", json!({"n": 1.5})), "{ \"n\": 1.50 }");
        assert_eq!(read("a\n\"b\"", json!({"content": "a\n\"b\""})), "a\n\"b\"");
        assert_eq!(read("Done.", json!({"id": 7})), "Done.\n{\"id\":7}");
        assert_eq!(
            ModelInput::of_step(&json!({"structuredContent": {"rows": []}})).text,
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
        assert_eq!(ModelInput::of(Arc::new(result)).await.text, expected);
    }

    #[test]
    fn names_and_earlier_ids_are_read() {
        let turn: TurnId = "01MADG79WQXVGB229PDVSYM3CG".parse().unwrap();
        assert_eq!(ResultId { turn, call: 2 }.to_string(), "r_sym3cg_2");
        for text in ["r_sym3cg_2", " R_SYM3CG_2", "01MADG79WQXVGB229PDVSYM3CG-2"] {
            let name = ResultName::read(text).unwrap();
            assert!(name.is_in(turn) && name.call == 2, "{text}");
        }
        for text in ["r__2", "r_m3cg_2", "r_sym3cg", "CG-2"] {
            assert_eq!(ResultName::read(text), None, "{text}");
        }
    }
}
