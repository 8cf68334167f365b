//! Requests of the administration API about questions and conversations.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::conversation::ChatClientInfo;
use crate::document::DocumentId;
use crate::id::TurnId;
use crate::known_fields::stated;
use crate::server::ServerName;

/// A question to the assistant.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AskRequest {
    /// The question. Above 32,768 bytes, it becomes an attached file.
    pub text: String,
    /// Conversation to continue. Default: a new conversation, which is not listed and expires a day after its last
    /// question.
    #[serde(default)]
    pub conversation_id: Option<crate::id::ConversationId>,
    /// IDs of documents to attach to the question; at most 16.
    #[serde(default)]
    pub attachments: Vec<DocumentId>,
    /// Name of the language model that the conversation uses from this question on. Default: the model that the
    /// conversation already uses.
    #[serde(default)]
    pub model: Option<String>,
    /// Time zone and capabilities of the client.
    #[serde(default)]
    pub client: Option<ChatClientInfo>,
}

/// Request for a new conversation.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
pub struct NewConversation {
    /// Title, at most 200 bytes. Default: the beginning of the first question.
    #[serde(default)]
    pub title: Option<String>,
    /// Virtual server whose tools the conversation uses. Default: all tools.
    #[serde(default)]
    pub virtual_server: Option<ServerName>,
    /// Name of the language model that the conversation uses. Default: the default model.
    #[serde(default)]
    pub model: Option<String>,
}

/// A message to a conversation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SayRequest {
    /// Text of the message.
    pub text: String,
    /// IDs of documents to attach to the message; at most 16.
    #[serde(default)]
    pub attachments: Vec<DocumentId>,
    /// Turn that the message replaces, together with all later turns. Turns whose calls may have changed something stay, with
    /// `is_replaced`.
    #[serde(default)]
    pub replaces: Option<TurnId>,
    /// Time zone and capabilities of the client.
    #[serde(default)]
    pub client: Option<ChatClientInfo>,
}

/// Decision on the calls that a turn has proposed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ApprovalDecision {
    /// The last turn of the conversation, whose status must be `approval_needed`.
    pub turn_id: TurnId,
    /// `true` makes the calls; `false` rejects them.
    pub approved: bool,
    /// `approval.number` of the turn. With it, the same turn continues. Without it, the decision is a message that begins the
    /// next turn.
    #[serde(default)]
    pub number: Option<u32>,
    /// Positions in `approval.calls`, from 0, of calls that are rejected although the others are approved. Requires `number`.
    #[serde(default)]
    pub rejected: Vec<u32>,
    /// Whether later calls of the approved tools need no approval until this turn ends, unless a rule asks for each call. Requires
    /// `number`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_this_answer: bool,
}

/// The user's reply to the form of a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FormReply {
    /// `form.id` of the call.
    pub form_id: String,
    /// Whether the user accepts or declines the request.
    pub accepted: bool,
    /// Values of the fields, if the user accepts a form that has a schema.
    #[serde(default)]
    pub content: Option<serde_json::Value>,
}

/// A user's own instructions for the language model. They apply to all conversations of this user.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OwnInstructions {
    /// The instructions, at most 8,192 bytes; empty for none.
    pub text: String,
}

/// A tool without annotations that a user's conversations call without an approval, as long as its definition stays the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AllowedTool {
    /// The server.
    pub server: ServerName,
    /// The tool.
    pub tool: String,
    /// `tool_digest` of a proposed call.
    pub tool_digest: String,
}

/// Confirmation that a message was accepted. The answer arrives in the conversation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SayAccepted {
    /// Turn that answers the message.
    pub turn_id: TurnId,
}

/// Changes to a conversation. Absent fields keep their values.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ConversationPatch {
    /// New title.
    #[serde(default)]
    pub title: Option<String>,
    /// Whether to pin the conversation to the top of the list.
    #[serde(default)]
    pub pinned: Option<bool>,
    /// Virtual server whose tools the conversation uses; `null` for all tools.
    #[serde(default, deserialize_with = "stated", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<ServerName>)]
    pub virtual_server: Option<Option<ServerName>>,
    /// Name of the language model that the conversation uses; `null` for the default model.
    #[serde(default, deserialize_with = "stated", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub model: Option<Option<String>>,
    /// All tools whose calls need no approval in this conversation, as `SERVER/TOOL`.
    #[serde(default)]
    pub allowed_tools: Option<Vec<String>>,
}
