//! Events to clients.

use serde::Serialize;
use serde_json::Value;

use super::session::{Modality, Session};
use crate::openai::error::ErrorObject;

/// An event with its id.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ServerEvent {
    /// `event_…`
    pub event_id: String,
    /// What.
    #[serde(flatten)]
    pub what: EventBody,
}

/// Events to clients.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type")]
#[expect(
    missing_docs,
    reason = "each is explained by its name and by the Realtime API's reference"
)]
pub enum EventBody {
    #[serde(rename = "error")]
    Error { error: RealtimeError },
    #[serde(rename = "session.created")]
    SessionCreated { session: Box<Session> },
    #[serde(rename = "session.updated")]
    SessionUpdated { session: Box<Session> },
    #[serde(rename = "conversation.item.added")]
    ItemAdded {
        item: Item,
        previous_item_id: Option<String>,
    },
    #[serde(rename = "conversation.item.done")]
    ItemDone {
        item: Item,
        previous_item_id: Option<String>,
    },
    #[serde(rename = "conversation.item.retrieved")]
    ItemRetrieved { item: Item },
    #[serde(rename = "conversation.item.deleted")]
    ItemDeleted { item_id: String },
    #[serde(rename = "conversation.item.truncated")]
    ItemTruncated {
        item_id: String,
        content_index: u32,
        audio_end_ms: u64,
    },
    #[serde(rename = "conversation.item.input_audio_transcription.completed")]
    Transcribed {
        item_id: String,
        content_index: u32,
        transcript: String,
        usage: AudioUsage,
    },
    #[serde(rename = "conversation.item.input_audio_transcription.failed")]
    NotTranscribed {
        item_id: String,
        content_index: u32,
        error: ErrorObject,
    },
    #[serde(rename = "input_audio_buffer.speech_started")]
    SpeechStarted { item_id: String, audio_start_ms: u64 },
    #[serde(rename = "input_audio_buffer.speech_stopped")]
    SpeechStopped { item_id: String, audio_end_ms: u64 },
    #[serde(rename = "input_audio_buffer.committed")]
    AudioCommitted {
        item_id: String,
        previous_item_id: Option<String>,
    },
    #[serde(rename = "input_audio_buffer.cleared")]
    AudioCleared {},
    #[serde(rename = "response.created")]
    ResponseCreated { response: Response },
    #[serde(rename = "response.output_item.added")]
    OutputItemAdded {
        response_id: String,
        output_index: u32,
        item: Item,
    },
    #[serde(rename = "response.output_item.done")]
    OutputItemDone {
        response_id: String,
        output_index: u32,
        item: Item,
    },
    #[serde(rename = "response.content_part.added")]
    PartAdded {
        #[serde(flatten)]
        at: ItemPosition,
        part: SpokenPart,
    },
    #[serde(rename = "response.content_part.done")]
    PartDone {
        #[serde(flatten)]
        at: ItemPosition,
        part: SpokenPart,
    },
    #[serde(rename = "response.output_text.delta")]
    TextDelta {
        #[serde(flatten)]
        at: ItemPosition,
        delta: String,
    },
    #[serde(rename = "response.output_text.done")]
    TextDone {
        #[serde(flatten)]
        at: ItemPosition,
        text: String,
    },
    #[serde(rename = "response.output_audio.delta")]
    AudioDelta {
        #[serde(flatten)]
        at: ItemPosition,
        delta: String,
    },
    #[serde(rename = "response.output_audio.done")]
    AudioDone {
        #[serde(flatten)]
        at: ItemPosition,
    },
    #[serde(rename = "response.output_audio_transcript.delta")]
    TranscriptDelta {
        #[serde(flatten)]
        at: ItemPosition,
        delta: String,
    },
    #[serde(rename = "response.output_audio_transcript.done")]
    TranscriptDone {
        #[serde(flatten)]
        at: ItemPosition,
        transcript: String,
    },
    #[serde(rename = "response.mcp_call_arguments.done")]
    CallArguments {
        response_id: String,
        item_id: String,
        output_index: u32,
        arguments: String,
    },
    #[serde(rename = "response.mcp_call.in_progress")]
    CallInProgress { item_id: String, output_index: u32 },
    #[serde(rename = "response.mcp_call.completed")]
    CallCompleted { item_id: String, output_index: u32 },
    #[serde(rename = "response.mcp_call.failed")]
    CallFailed { item_id: String, output_index: u32 },
    #[serde(rename = "response.done")]
    ResponseDone { response: Response },
}

/// An error of the session or of a client's event.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RealtimeError {
    /// The error.
    #[serde(flatten)]
    pub error: ErrorObject,
    /// ID of the client's event that caused the error.
    pub event_id: Option<String>,
}

/// The position of a part in a response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ItemPosition {
    /// ID of the response.
    pub response_id: String,
    /// ID of the message in the response.
    pub item_id: String,
    /// Index of the message in the response.
    pub output_index: u32,
    /// Index of the part in the message: always 0.
    pub content_index: u32,
}

/// An item of the conversation.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Item {
    /// A message of the conversation.
    Message {
        /// `item_…`
        id: String,
        /// `realtime.item`
        object: &'static str,
        /// Status of the message.
        status: Status,
        /// Role of the author: `user`, `assistant` or `system`.
        role: &'static str,
        /// Parts of the message.
        content: Vec<Part>,
    },
    /// A tool call.
    McpCall {
        /// `mcp_…`
        id: String,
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

impl Item {
    /// The ID of the item.
    pub fn id(&self) -> &str {
        match self {
            Self::Message { id, .. } | Self::McpCall { id, .. } => id,
        }
    }
}

/// A part of a message. Responses do not repeat audio.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Part {
    /// `input_text`, `input_audio`, `output_text` or `output_audio`
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// Text of the part.
    pub text: Option<String>,
    /// Transcript of the audio, once it is available.
    pub transcript: Option<String>,
}

/// A part of a response in progress.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum SpokenPart {
    /// A written part.
    Text {
        /// Text so far.
        text: String,
    },
    /// A spoken part.
    Audio {
        /// Transcript so far.
        transcript: String,
    },
}

/// The error of a tool call.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CallError {
    /// `tool_execution_error`
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// Message of the tool, or the reason why it is unreachable.
    pub message: String,
}

/// Status of an item or response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// In progress.
    InProgress,
    /// Complete.
    Completed,
    /// Ended early.
    Incomplete,
    /// Cancelled.
    Cancelled,
    /// Failed.
    Failed,
}

/// A response.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Response {
    /// `resp_…`
    pub id: String,
    /// `realtime.response`
    pub object: &'static str,
    /// Status of the response.
    pub status: Status,
    /// Reason for the status.
    pub status_details: Option<StatusDetails>,
    /// Tool calls, followed by the message.
    pub output: Vec<Item>,
    /// ID of the conversation in Troupe.
    pub conversation_id: Option<String>,
    /// Modality of the response.
    pub output_modalities: [Modality; 1],
    /// Data of the client, returned unchanged.
    pub metadata: Option<Value>,
    /// Token usage.
    pub usage: Option<ResponseUsage>,
}

/// Reason why a response ended with its status.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct StatusDetails {
    /// Status of the response.
    #[serde(rename = "type")]
    pub kind: Status,
    /// `client_cancelled` or `turn_detected`
    pub reason: Option<&'static str>,
    /// Error, if the response failed.
    pub error: Option<ErrorObject>,
}

/// Token usage of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct ResponseUsage {
    /// Tokens of the conversation.
    pub input_tokens: u64,
    /// Tokens of the response.
    pub output_tokens: u64,
    /// Sum of both.
    pub total_tokens: u64,
    /// Absent if no language model answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub input_token_details: Option<crate::openai::chat::CachedTokens>,
}

/// The length of transcribed audio.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct AudioUsage {
    /// `duration`
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// Length in seconds.
    pub seconds: f32,
}
