//! The parts of a reply that only its provider understands: reasoning, signatures and the IDs of calls. Pure.
//!
//! They are stored with conversations, so their format only grows.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::quirks::LearntQuirks;

/// Most bytes that are kept of one reply: the reasoning of some 100,000 tokens.
const PARTS_BYTES_MAX: usize = 512 * 1024;
/// Members of a Chat Completions message that go back to the model: DeepSeek's and llama.cpp's, vLLM's and Ollama's, OpenRouter's,
/// Gemini's.
const MEMBERS: [&str; 4] = [
    "reasoning_content",
    "reasoning",
    "reasoning_details",
    "extra_content",
];

/// The parts of a reply that only its provider understands, such as reasoning and signatures. Stored with the conversation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NativeReply {
    /// Identifies the endpoint and the model that replied: no other gets `parts`.
    pub origin: String,
    pub parts: Value,
}

/// What [`NativeReply::parts`] contains.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct NativeParts {
    /// The IDs that the provider gave to calls. Other calls have IDs that Troupe made up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ids: Vec<String>,
    /// Those of [`MEMBERS`] that the message had.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub members: Map<String, Value>,
    /// Anthropic's content blocks or the output items of the Responses API, in their order. `null` is the place of a call.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<Value>,
    /// What came before the text at Gemini.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub thoughts: Vec<Thought>,
    /// By the call's ID: its `extra_content`, or Gemini's `thoughtSignature`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub signatures: BTreeMap<String, Value>,
    #[serde(skip_serializing_if = "LearntQuirks::is_empty")]
    #[serde(rename = "lessons")]
    pub learnt_quirks: LearntQuirks,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Thought {
    /// A signature, or encrypted reasoning.
    Signature(String),
    /// Stored by release 0.3, and not sent: the reasoning that the signature before it signs.
    Text(String),
    /// Likewise: a block of Anthropic.
    Block(Value),
}

impl NativeParts {
    /// The IDs, the texts and the learnt quirks alone.
    pub fn without_reasoning(mut self) -> Self {
        self.items.retain(|item| item.is_null() || is_text(item));
        Self {
            ids: self.ids,
            items: self.items,
            learnt_quirks: self.learnt_quirks,
            ..Self::default()
        }
    }

    pub fn only_learnt_quirks(self) -> Self {
        Self {
            learnt_quirks: self.learnt_quirks,
            ..Self::default()
        }
    }

    pub fn is_too_large(&self) -> bool {
        serde_json::to_string(self).is_ok_and(|stored| stored.len() > PARTS_BYTES_MAX)
    }

    /// As the parts are stored, still without their origin; nothing if there are none.
    pub fn into_reply(self) -> Option<NativeReply> {
        let parts = serde_json::to_value(&self).ok()?;
        let origin = String::new();
        (self != Self::default()).then_some(NativeReply { origin, parts })
    }

    /// Adds the reasoning in a piece of a Chat Completions message.
    pub fn take_members(&mut self, mut piece: Map<String, Value>) {
        for name in MEMBERS {
            let Some(value) = piece.remove(name).filter(|value| !is_blank(value)) else {
                continue;
            };
            match (self.members.entry(name).or_insert(Value::Null), value) {
                (Value::String(text), Value::String(more)) => text.push_str(&more),
                (Value::Array(details), Value::Array(more)) => {
                    more.into_iter().for_each(|detail| add_detail(details, detail));
                }
                (member, value) => *member = value,
            }
        }
    }
}

/// Whether one of [`NativeParts::items`] has text of the answer.
pub(super) fn is_text(item: &Value) -> bool {
    item["type"] == "text" || item["type"] == "message"
}

/// OpenRouter streams a block of `reasoning_details` in pieces, with the signature last, and wants it back whole. Encrypted blocks
/// come whole.
fn add_detail(details: &mut Vec<Value>, piece: Value) {
    let goes_on = |last: &&mut Value| {
        last["type"] == piece["type"] && last["index"] == piece["index"] && piece["data"].is_null()
    };
    let Some(last) = details.last_mut().filter(goes_on).and_then(Value::as_object_mut) else {
        details.push(piece);
        return;
    };
    let members = piece.as_object().into_iter().flatten();
    for (name, value) in members.filter(|(_, value)| !is_blank(value)) {
        match (last.entry(name).or_insert(Value::Null), value) {
            (Value::String(text), Value::String(more)) if name == "text" || name == "summary" => {
                text.push_str(more);
            }
            (member, value) => member.clone_from(value),
        }
    }
}

fn is_blank(value: &Value) -> bool {
    value.is_null() || value == "" || value.as_array().is_some_and(Vec::is_empty)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn streamed_reasoning_is_kept_whole() {
        let text = |text, signature| json!({"type": "reasoning.text", "index": 0, "text": text, "signature": signature});
        let encrypted = |data| json!({"type": "reasoning.encrypted", "index": 0, "data": data});
        let mut parts = NativeParts::default();
        for piece in [
            json!({"role": "assistant", "reasoning": "Le", "reasoning_details": [text("Le", "")]}),
            json!({"reasoning": "t me see", "reasoning_content": null, "reasoning_details": [text("t me see", "")]}),
            json!({"reasoning": "", "reasoning_details": [text("", "signed"), encrypted("a"), encrypted("b")]}),
        ] {
            parts.take_members(piece.as_object().unwrap().clone());
        }
        let details = json!([text("Let me see", "signed"), encrypted("a"), encrypted("b")]);
        assert_eq!(
            parts.into_reply().unwrap().parts,
            json!({"members": {"reasoning": "Let me see", "reasoning_details": details}})
        );
        assert_eq!(NativeParts::default().into_reply(), None);
    }

    #[test]
    fn stored_parts_keep_their_format() {
        let stored = json!({"ids": ["a"], "members": {"reasoning_content": "r"},
            "thoughts": [{"signature": "s"}, {"text": "t"}, {"block": {"type": "redacted_thinking"}}],
            "items": [{"type": "text", "text": "t"}, null], "signatures": {"a": "s"},
            "lessons": {"habits": {"without": [true, false, false, false], "simple_schemas": true, "free_objects": "as_text",
                "short_descriptions": true, "wants_signatures": true, "reasoning_off": true, "reasoning": "never", "alternates": true},
                "refused": ["f"], "drops_reasoning": true, "drops_pictures": true}});
        let parts = NativeParts::deserialize(&stored).unwrap();
        assert_eq!(parts.into_reply().unwrap().parts, stored);
    }
}
