//! `POST /v1/chat/completions`: the request and what is said in it, the completion, and the chunks of a stream.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::question::{ChatQuestion, SentMessage, Unsupported, question_of};
use crate::document::Attachment;
use crate::id::{CorrelationId, TurnId};
use crate::language_model::ModelUsage;

/// Number of bytes that count as one token. Token counts are estimates.
const TOKEN_BYTES: u64 = 4;

/// A request for a chat completion. Other members (`temperature`, `seed`, …) are ignored.
#[derive(Debug, Clone, Deserialize)]
pub struct ChatRequest {
    /// `troupe`, or the name of a virtual server.
    pub model: String,
    /// Messages of the conversation, oldest first.
    pub messages: Vec<ChatMessage>,
    /// Whether to stream the answer.
    #[serde(default)]
    pub stream: Option<bool>,
    /// Options for streaming.
    #[serde(default)]
    pub stream_options: Option<StreamOptions>,
    /// Number of answers.
    #[serde(default)]
    pub n: Option<u32>,
    /// Whether to return the probabilities of tokens.
    #[serde(default)]
    pub logprobs: Option<bool>,
    /// Modalities of the answer.
    #[serde(default)]
    pub modalities: Option<Vec<String>>,
    /// Options for a spoken answer.
    #[serde(default)]
    pub audio: Option<Value>,
    /// Functions of the client.
    #[serde(default)]
    pub tools: Option<Vec<Value>>,
    /// Deprecated form of `tools`.
    #[serde(default)]
    pub functions: Option<Vec<Value>>,
    /// Whether the model must call a function, and which one.
    #[serde(default)]
    pub tool_choice: Option<Value>,
    /// Required format of the answer.
    #[serde(default)]
    pub response_format: Option<Value>,
}

/// Options for streaming.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
pub struct StreamOptions {
    /// Whether the last chunk contains the token usage.
    #[serde(default)]
    pub include_usage: Option<bool>,
}

/// A message of a chat.
#[derive(Debug, Clone, Deserialize)]
pub struct ChatMessage {
    /// Role of the author: `system`, `developer`, `user`, `assistant`, `tool` or `function`.
    pub role: String,
    /// Content: a text, or a list of parts.
    #[serde(default)]
    pub content: Value,
}

impl ChatRequest {
    /// Whether to stream the answer.
    pub fn streams(&self) -> bool {
        self.stream == Some(true)
    }

    /// Whether the last chunk of the stream contains the token usage.
    pub fn wants_usage(&self) -> bool {
        let options = self.stream_options.unwrap_or_default();
        options.include_usage == Some(true)
    }

    /// The question, with the earlier messages.
    ///
    /// # Errors
    /// If the request requires a feature that Troupe does not support and that the client relies on.
    pub fn said(&self) -> Result<ChatQuestion, Unsupported> {
        self.check()?;
        let messages = self
            .messages
            .iter()
            .enumerate()
            .map(|(place, message)| SentMessage {
                param: format!("messages[{place}].content"),
                role: &message.role,
                content: &message.content,
            });
        let question = question_of("messages", &messages.collect::<Vec<_>>())?;
        Ok(ChatQuestion {
            functions: self.tools.as_ref().map_or(0, Vec::len) + self.functions.as_ref().map_or(0, Vec::len),
            ..question
        })
    }

    fn check(&self) -> Result<(), Unsupported> {
        let refuse = |param: &str, reason: &str| Err(Unsupported::new(param, reason));
        if self.n.is_some_and(|n| n != 1) {
            return refuse("n", "only one answer per question is supported; set `n` to 1");
        }
        if self.logprobs == Some(true) {
            return refuse("logprobs", "log probabilities are not supported; omit `logprobs`");
        }
        let wants_text = |modality: &String| modality == "text";
        if self.audio.as_ref().is_some_and(|audio| !audio.is_null())
            || !self.modalities.iter().flatten().all(wants_text)
        {
            return refuse(
                "modalities",
                "only text output is supported; set `modalities` to [\"text\"]",
            );
        }
        if let Some(form) = self.response_format.as_ref().filter(|form| !form.is_null())
            && form.get("type").and_then(Value::as_str) != Some("text")
        {
            let reason = "structured output is not supported; set `response_format.type` to \"text\"";
            return refuse("response_format", reason);
        }
        let must_call = |choice: &Value| choice.is_object() || choice.as_str() == Some("required");
        if self.tool_choice.as_ref().is_some_and(must_call) {
            let reason = "client-side functions are not supported; use \"auto\" or \"none\"";
            return refuse("tool_choice", reason);
        }
        Ok(())
    }
}

/// Token usage of an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    /// Tokens that were sent.
    pub prompt_tokens: u64,
    /// Tokens that were written.
    pub completion_tokens: u64,
    /// Sum of both.
    pub total_tokens: u64,
    /// Absent if no language model answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prompt_tokens_details: Option<CachedTokens>,
}

/// Details of the tokens that were sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedTokens {
    /// Tokens that the provider read from its prompt cache.
    pub cached_tokens: u64,
}

impl Usage {
    /// The tokens of all requests to the language model; without a model, an estimate for texts of these sizes.
    pub fn new(model: Option<&ModelUsage>, prompt_bytes: u64, answer_bytes: u64) -> Self {
        let prompt_tokens = model.map_or(tokens_of(prompt_bytes), |model| model.input_tokens);
        let completion_tokens = model.map_or(tokens_of(answer_bytes), |model| model.output_tokens);
        Self {
            prompt_tokens,
            completion_tokens,
            total_tokens: prompt_tokens.saturating_add(completion_tokens),
            prompt_tokens_details: model.map(|model| CachedTokens {
                cached_tokens: model.cached_input_tokens,
            }),
        }
    }
}

/// The estimated number of tokens in a text of this size.
pub const fn tokens_of(bytes: u64) -> u64 {
    bytes.div_ceil(TOKEN_BYTES)
}

/// A complete answer.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Completion {
    /// `chatcmpl-…`
    pub id: String,
    /// `chat.completion`
    pub object: &'static str,
    /// Start time in seconds since 1970.
    pub created: i64,
    /// The model.
    pub model: String,
    /// The answer. There is always exactly one.
    pub choices: [CompletionChoice; 1],
    /// Token usage.
    pub usage: Usage,
    /// Tool calls and other actions for this answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub troupe: Option<Activity>,
}

/// The answer in a completion.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CompletionChoice {
    /// 0
    pub index: u32,
    /// The answer.
    pub message: AssistantMessage,
    /// `null`
    pub logprobs: Option<Value>,
    /// `stop`
    pub finish_reason: &'static str,
}

/// The message of the assistant.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AssistantMessage {
    /// `assistant`
    pub role: &'static str,
    /// The answer.
    pub content: String,
    /// `null`
    pub refusal: Option<String>,
    /// Actions for this answer, described for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reasoning_content: Option<String>,
}

/// A part of a streamed answer.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Chunk {
    /// `chatcmpl-…`, the same in all chunks.
    pub id: String,
    /// `chat.completion.chunk`
    pub object: &'static str,
    /// Start time in seconds since 1970, the same in all chunks.
    pub created: i64,
    /// The model.
    pub model: String,
    /// New content; empty in the chunk with the token usage.
    pub choices: Vec<ChunkChoice>,
    /// Token usage in the last chunk, and `null` in all others. Absent unless the client requested it.
    pub usage: Option<Option<Usage>>,
    /// Current action of Troupe.
    pub troupe: Option<Activity>,
}

/// The new content of a chunk.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ChunkChoice {
    /// 0
    pub index: u32,
    /// New content.
    pub delta: Delta,
    /// `null`
    pub logprobs: Option<Value>,
    /// `stop` in the last chunk.
    pub finish_reason: Option<&'static str>,
}

/// New content of an answer.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Delta {
    /// `assistant`, in the first chunk.
    pub role: Option<&'static str>,
    /// Next part of the answer.
    pub content: Option<String>,
    /// Description of the current action for people.
    pub reasoning_content: Option<String>,
}

/// An action of Troupe for an answer. Clients can ignore it.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "activity", rename_all = "snake_case")]
pub enum Activity {
    /// The router chose a tool, or found none.
    RouteChosen {
        /// The server.
        server: String,
        /// The tool.
        tool: String,
        /// The decision: `call`, `ask`, `offer_nearest` or `nothing`.
        decision: String,
        /// Probability that the tool matches the question, from 0 to 1.
        confidence: f32,
        /// The reasons.
        why: String,
    },
    /// A call began.
    CallStarted {
        /// The server.
        server: String,
        /// The tool.
        tool: String,
        /// The arguments.
        arguments: Value,
    },
    /// A call ended.
    CallEnded {
        /// The server.
        server: String,
        /// The tool.
        tool: String,
        /// Whether the call failed.
        failed: bool,
        /// Duration of the call in milliseconds.
        duration_ms: Option<u64>,
    },
    /// The turn ended.
    Ended {
        /// ID of the turn.
        turn_id: TurnId,
        /// ID of the turn's trace.
        correlation_id: CorrelationId,
        /// Final status: `answered`, `argument_needed`, `nothing_fits` or `failed`.
        status: String,
        /// The calls that were made.
        calls: Vec<CallMade>,
        /// Troupe's error code, if the turn failed.
        #[serde(skip_serializing_if = "Option::is_none")]
        problem: Option<String>,
    },
}

/// A call that Troupe made for an answer.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CallMade {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// The arguments.
    pub arguments: Value,
    /// Whether the call failed.
    pub failed: bool,
    /// Duration of the call in milliseconds.
    pub duration_ms: Option<u64>,
    /// Images and files of the result. `/api/v1/documents/{id}/file` returns each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<Attachment>,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::openai::question::Speaker;

    fn request(change: Value) -> ChatRequest {
        let mut request = json!({"model": "troupe", "temperature": 0.2, "messages": [
            {"role": "system", "content": "Be brief."}, {"role": "user", "content": "convert a time"},
            {"role": "assistant", "content": "From which zone?", "refusal": null},
            {"role": "assistant", "content": null, "tool_calls": []},
            {"role": "user", "content": [{"type": "text", "text": "from"}, {"type": "text", "text": "Tokyo"}]}]});
        for (name, value) in change.as_object().unwrap() {
            request[name] = value.clone();
        }
        serde_json::from_value(request).unwrap()
    }

    #[test]
    fn the_last_thing_that_the_user_said_is_the_question() {
        let said = request(json!({})).said().unwrap();
        assert_eq!(said.question, "from\nTokyo");
        assert_eq!(
            said.before,
            [
                (Speaker::User, "convert a time".to_owned()),
                (Speaker::Assistant, "From which zone?".to_owned())
            ]
        );
        assert_eq!(said.bytes, 9 + 14 + 16 + 10);
        let tools = json!({"tools": [{"type": "function"}], "tool_choice": "auto", "n": 1, "modalities": ["text"],
            "response_format": {"type": "text"}, "logprobs": false, "audio": null});
        assert_eq!(request(tools).said().unwrap().functions, 1);
    }

    #[test]
    fn what_cannot_be_had_is_refused_where_it_stands() {
        let image = json!([{"role": "user", "content": [{"type": "text", "text": "what is this?"},
            {"type": "image_url", "image_url": {"url": "https://example.com/a.png"}}]}]);
        let cases = [
            (json!({"n": 2}), "n"),
            (json!({"logprobs": true}), "logprobs"),
            (json!({"modalities": ["text", "audio"]}), "modalities"),
            (
                json!({"response_format": {"type": "json_object"}}),
                "response_format",
            ),
            (json!({"tool_choice": "required"}), "tool_choice"),
            (json!({"messages": []}), "messages"),
            (json!({"messages": image}), "messages[0].content[1].image_url.url"),
            (
                json!({"messages": [{"role": "user", "content": " "}]}),
                "messages[0].content",
            ),
            (
                json!({"messages": [{"role": "user", "content": 7}]}),
                "messages[0].content",
            ),
            (
                json!({"messages": [{"role": "human"}, {"role": "user", "content": "hi"}]}),
                "messages[0].role",
            ),
        ];
        for (change, param) in cases {
            let refused = request(change.clone()).said().unwrap_err();
            assert_eq!(refused.param, param, "{change} {refused}");
        }
    }
}
