//! What `genai` does not pass on of the events of a stream. Pure.

use serde::Deserialize;
use serde_json::{Map, Value};
use troupe_multimodal::endpoint::usage::TokenUsage;

use super::super::listener::ANSWER_BYTES_MAX;
use super::super::native::is_text;

#[derive(Default)]
pub(super) struct RawEvents {
    pub bytes: usize,
    /// The provider's items in their order, with `null` for each call.
    items: Vec<Value>,
    /// Whether the next text is of another message or block.
    pub begins_text: bool,
    /// The words with which an OpenAI model declines.
    pub refusal: String,
    /// The error of a failed response of OpenAI, with its code.
    pub failure: Option<Value>,
    /// Why a response of OpenAI is incomplete.
    pub reason: Option<String>,
    /// Whether Gemini's content filter refused the request.
    pub is_blocked: bool,
    /// The counts so far, under the provider's names.
    counts: Map<String, Value>,
}

impl RawEvents {
    pub fn take(&mut self, data: &str) {
        self.bytes += data.len();
        let event = if self.bytes <= ANSWER_BYTES_MAX {
            Some(data)
        } else {
            None
        };
        let Some(event) = event.and_then(|data| serde_json::from_str::<Value>(data).ok()) else {
            return;
        };
        match event["type"].as_str().unwrap_or_default() {
            "response.output_item.added" => self.begins_text = is_text(&event["item"]),
            "response.output_item.done" => self.add_item(&event["item"]),
            "response.refusal.done" => self
                .refusal
                .push_str(event["refusal"].as_str().unwrap_or_default()),
            "response.failed" => self.failure = Some(event["response"]["error"].clone()),
            "response.incomplete" => {
                self.reason = event["response"]["incomplete_details"]["reason"]
                    .as_str()
                    .map(str::to_owned);
            }
            "content_block_start" => {
                self.begins_text = is_text(&event["content_block"]);
                self.add_item(&event["content_block"]);
            }
            "content_block_delta" => self.extend_block(&event["delta"]),
            _ => {}
        }
        self.is_blocked |= event["promptFeedback"]["blockReason"].is_string();
        for place in ["/usage", "/message/usage", "/response/usage", "/usageMetadata"] {
            let counts = event
                .pointer(place)
                .and_then(Value::as_object)
                .into_iter()
                .flatten();
            for (name, count) in counts.filter(|(_, count)| !count.is_null()) {
                self.counts.insert(name.clone(), count.clone());
            }
        }
    }

    fn add_item(&mut self, item: &Value) {
        let Some(mut members) = item.as_object().cloned() else {
            return;
        };
        // An ID refers to an item that OpenAI has stored, and it stores none.
        members.retain(|name, _| name != "id" && name != "status");
        let is_call = item["type"] == "function_call" || item["type"] == "tool_use";
        self.items.push(if is_call {
            Value::Null
        } else {
            Value::Object(members)
        });
    }

    fn extend_block(&mut self, delta: &Value) {
        let Some(block) = self.items.last_mut().and_then(Value::as_object_mut) else {
            return;
        };
        for name in ["text", "thinking", "signature"] {
            if let Some(more) = delta[name].as_str()
                && let Value::String(text) = block.entry(name).or_insert(Value::from(""))
            {
                text.push_str(more);
            }
        }
    }

    /// The items that the provider accepts again.
    pub fn take_items(&mut self) -> Vec<Value> {
        let has =
            |item: &Value, member: &str| item[member].as_str().is_some_and(|text| !text.trim().is_empty());
        self.items.retain(|item| match item["type"].as_str() {
            Some("text") => has(item, "text"),
            Some("thinking") => has(item, "signature"),
            Some("reasoning") => has(item, "encrypted_content"),
            _ => true,
        });
        std::mem::take(&mut self.items)
    }

    /// The tokens that the provider has reported so far.
    pub fn usage(&self) -> TokenUsage {
        let count = |name: &str| self.counts.get(name).and_then(Value::as_u64).unwrap_or_default();
        if self.counts.contains_key("promptTokenCount") {
            let input_tokens = count("promptTokenCount");
            let written = count("candidatesTokenCount").saturating_add(count("thoughtsTokenCount"));
            return TokenUsage {
                input_tokens,
                cached_input_tokens: count("cachedContentTokenCount"),
                output_tokens: written.max(count("totalTokenCount").saturating_sub(input_tokens)),
                ..TokenUsage::default()
            };
        }
        let mut usage = TokenUsage::deserialize(Value::Object(self.counts.clone())).unwrap_or_default();
        // Anthropic counts these apart from the input.
        let read = count("cache_read_input_tokens");
        let written = count("cache_creation_input_tokens");
        usage.add(TokenUsage {
            input_tokens: read.saturating_add(written),
            cached_input_tokens: read,
            cache_write_tokens: written,
            ..TokenUsage::default()
        });
        usage
    }
}
