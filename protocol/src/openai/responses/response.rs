//! A response: the calls that were made and the message that answers.

use serde::Serialize;
use serde_json::Value;

use crate::openai::chat;

/// A response.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Response {
    /// `resp_…`
    pub id: String,
    /// `response`
    pub object: &'static str,
    /// Start time in seconds since 1970.
    pub created_at: i64,
    /// End time in seconds since 1970.
    pub completed_at: Option<i64>,
    /// Status of the response.
    pub status: Status,
    /// Error, if the response failed.
    pub error: Option<ResponseError>,
    /// `null`
    pub incomplete_details: Option<Value>,
    /// The model.
    pub model: String,
    /// Tool calls, followed by the message.
    pub output: Vec<Item>,
    /// ID of the response that this response continues.
    pub previous_response_id: Option<String>,
    /// Token usage; absent until the response is complete.
    pub usage: Option<ResponseUsage>,
    /// Options from the request.
    #[serde(flatten)]
    pub options: ResponseOptions,
}

/// Options that a response repeats from its request.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ResponseOptions {
    /// Instructions from the request.
    pub instructions: Option<String>,
    /// Data of the client, returned unchanged.
    pub metadata: Value,
    /// Value from the request. Default: 1.
    pub temperature: f64,
    /// Value from the request. Default: 1.
    pub top_p: f64,
    /// Value from the request.
    pub max_output_tokens: Option<u64>,
    /// Whether the response can be retrieved later.
    pub store: bool,
    /// `false`
    pub background: bool,
    /// `true`
    pub parallel_tool_calls: bool,
    /// `auto`
    pub tool_choice: &'static str,
    /// Always empty: Troupe calls its own tools.
    pub tools: [Value; 0],
    /// `disabled`
    pub truncation: &'static str,
    /// `{"format": {"type": "text"}}`
    pub text: Value,
    /// Always without effort and summary.
    pub reasoning: Value,
}

impl Default for ResponseOptions {
    fn default() -> Self {
        Self {
            instructions: None,
            metadata: serde_json::json!({}),
            temperature: 1.0,
            top_p: 1.0,
            max_output_tokens: None,
            store: true,
            background: false,
            parallel_tool_calls: true,
            tool_choice: "auto",
            tools: [],
            truncation: "disabled",
            text: serde_json::json!({"format": {"type": "text"}}),
            reasoning: serde_json::json!({"effort": null, "summary": null}),
        }
    }
}

/// Status of an item or response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// In progress.
    InProgress,
    /// Complete.
    Completed,
    /// Failed.
    Failed,
    /// A call that has no result, because it waits for an approval.
    Incomplete,
}

/// The error of a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ResponseError {
    /// `server_error` or `rate_limit_exceeded`
    pub code: &'static str,
    /// Message for people.
    pub message: String,
}

/// An item of a response.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Item {
    /// A message.
    Message {
        /// `msg_…`
        id: String,
        /// Status of the message.
        status: Status,
        /// `assistant`, or `user` among the items of the input.
        role: &'static str,
        /// Parts of the message: one, or none before the first text.
        content: Vec<Part>,
    },
    /// A tool call.
    McpCall {
        /// `mcp_…`
        id: String,
        /// Status of the call.
        status: Status,
        /// The server.
        server_label: String,
        /// The tool.
        name: String,
        /// Arguments as JSON.
        arguments: String,
        /// Result as text.
        output: Option<String>,
        /// Error, if the call failed.
        error: Option<CallError>,
        /// `null`
        approval_request_id: Option<String>,
    },
}

/// A part of a message.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Part {
    /// Text of the assistant.
    OutputText {
        /// The text.
        text: String,
        /// Always empty.
        annotations: [Value; 0],
        /// Always empty.
        logprobs: [Value; 0],
    },
    /// Text of the user.
    InputText {
        /// The text.
        text: String,
    },
}

impl Part {
    /// A text of the assistant.
    pub fn output(text: impl Into<String>) -> Self {
        Self::OutputText {
            text: text.into(),
            annotations: [],
            logprobs: [],
        }
    }
}

/// Why a call failed.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CallError {
    /// `mcp_tool_execution_error`
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// Message of the tool, or the reason why the call failed.
    pub content: String,
}

/// Token usage of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct ResponseUsage {
    /// Tokens of the question and the earlier messages.
    pub input_tokens: u64,
    /// Number of cached input tokens.
    pub input_tokens_details: InputDetails,
    /// Tokens of the answer.
    pub output_tokens: u64,
    /// Number of reasoning tokens: always 0.
    pub output_tokens_details: OutputDetails,
    /// Sum of both.
    pub total_tokens: u64,
}

/// Cached tokens.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct InputDetails {
    /// Tokens that the provider read from its prompt cache.
    pub cached_tokens: u64,
    /// 0
    pub cache_write_tokens: u64,
}

/// Details of the output tokens.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct OutputDetails {
    /// 0
    pub reasoning_tokens: u64,
}

impl From<chat::Usage> for ResponseUsage {
    fn from(usage: chat::Usage) -> Self {
        Self {
            input_tokens: usage.prompt_tokens,
            input_tokens_details: InputDetails {
                cached_tokens: usage.prompt_tokens_details.unwrap_or_default().cached_tokens,
                cache_write_tokens: 0,
            },
            output_tokens: usage.completion_tokens,
            output_tokens_details: OutputDetails::default(),
            total_tokens: usage.total_tokens,
        }
    }
}

/// `DELETE /v1/responses/{id}`
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DeletedResponse {
    /// The response.
    pub id: String,
    /// `response`
    pub object: &'static str,
    /// `true`
    pub deleted: bool,
}

/// `GET /v1/responses/{id}/input_items`
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ItemList {
    /// `list`
    pub object: &'static str,
    /// The question of the response.
    pub data: [Item; 1],
    /// ID of the first item.
    pub first_id: String,
    /// ID of the last item.
    pub last_id: String,
    /// `false`
    pub has_more: bool,
}
