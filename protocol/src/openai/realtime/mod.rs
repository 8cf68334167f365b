//! `/v1/realtime`: what is said over the WebSocket, by the names of the Realtime API as it has been since 2025-08-28.
//!
//! # Layout
//! - here: what clients say; [`session`]: how the session is set; [`server`]: what servers say

pub mod server;
pub mod session;

use serde::Deserialize;
use serde_json::Value;

use session::{Modality, SessionChange};

/// An event from a client.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(tag = "type")]
pub enum ClientEvent {
    /// Changes the session. Absent members stay.
    #[serde(rename = "session.update")]
    SessionUpdate {
        /// Changes to the session.
        session: Box<SessionChange>,
    },
    /// Adds an item to the conversation, without requesting a response.
    #[serde(rename = "conversation.item.create")]
    ItemCreate {
        /// Item to add.
        item: GivenItem,
        /// ID of the item after which to add the new item; `root` for the first position. Default: the end.
        #[serde(default)]
        previous_item_id: Option<String>,
    },
    /// Deletes an item.
    #[serde(rename = "conversation.item.delete")]
    ItemDelete {
        /// ID of the item.
        item_id: String,
    },
    /// Requests an item.
    #[serde(rename = "conversation.item.retrieve")]
    ItemRetrieve {
        /// ID of the item.
        item_id: String,
    },
    /// Reports how much of a spoken answer was played.
    #[serde(rename = "conversation.item.truncate")]
    ItemTruncate {
        /// ID of the item.
        item_id: String,
        /// Index of the part.
        content_index: u32,
        /// Played time in milliseconds.
        audio_end_ms: u64,
    },
    /// Appends audio from the microphone to the buffer.
    #[serde(rename = "input_audio_buffer.append")]
    AudioAppend {
        /// Samples in the input format of the session, in Base64.
        audio: String,
    },
    /// Ends the user's turn: the buffer becomes a message.
    #[serde(rename = "input_audio_buffer.commit")]
    AudioCommit {},
    /// Clears the buffer.
    #[serde(rename = "input_audio_buffer.clear")]
    AudioClear {},
    /// Requests a response.
    #[serde(rename = "response.create")]
    ResponseCreate {
        /// Settings of this response that differ from the session.
        #[serde(default)]
        response: Option<ResponseOptions>,
    },
    /// Cancels a response.
    #[serde(rename = "response.cancel")]
    ResponseCancel {
        /// ID of the response. Default: the current response.
        #[serde(default)]
        response_id: Option<String>,
    },
}

/// An item from a client.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct GivenItem {
    /// ID of the item, if the client chooses it.
    #[serde(default)]
    pub id: Option<String>,
    /// `message`
    #[serde(rename = "type")]
    pub kind: String,
    /// Role of the author: `user`, `assistant` or `system`.
    #[serde(default)]
    pub role: Option<String>,
    /// Parts of the message.
    #[serde(default)]
    pub content: Vec<GivenPart>,
}

/// A part of an item from a client.
#[derive(Debug, Clone, PartialEq, Deserialize)]
pub struct GivenPart {
    /// `input_text`, `input_audio`, `output_text`, …
    #[serde(rename = "type")]
    pub kind: String,
    /// Text of the part.
    #[serde(default)]
    pub text: Option<String>,
    /// Transcript of the audio, if known.
    #[serde(default)]
    pub transcript: Option<String>,
    /// Audio in Base64.
    #[serde(default)]
    pub audio: Option<String>,
}

/// Settings of a response. Other members are ignored.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
pub struct ResponseOptions {
    /// `["text"]` or `["audio"]`.
    #[serde(default)]
    pub output_modalities: Option<Vec<Modality>>,
    /// Instructions for this response, in addition to those of the session.
    #[serde(default)]
    pub instructions: Option<String>,
    /// Returned with the answer.
    #[serde(default)]
    pub metadata: Option<Value>,
    /// `auto`. `none`, for a response outside of the conversation, is not supported.
    #[serde(default)]
    pub conversation: Option<String>,
    /// Input in place of the conversation. Not supported.
    #[serde(default)]
    pub input: Option<Vec<Value>>,
}
