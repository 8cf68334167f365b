//! Conversations as clients see them.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::access::EarlierRead;
use crate::document::Attachment;
use crate::error::Problem;
use crate::id::{ConversationId, CorrelationId, TurnId};
use crate::language_model::ModelUsage;
pub use crate::long_call::CallProgress;
use crate::routing::Route;
use crate::screen::ScreenContext;
use crate::server::ServerName;
use crate::time::Timestamp;

/// A message from the user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UserInput {
    /// The text. Above 32,768 bytes, it becomes an attached file.
    pub text: String,
}

/// What the client of a message knows and can show.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ChatClientInfo {
    /// IANA name of the user's time zone, such as `Europe/Berlin`. Default: the zone of the previous message, or of the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Whether the client shows the forms with which servers ask for input during a call.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub shows_forms: bool,
    /// Whether the answer is read aloud. A language model is told so, and a request for approval is worded for listening.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_spoken: bool,
    /// Whether the person spoke before the previous answer was read to its end, or the message is too long to be a reply. It then
    /// approves no call.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub interrupts_answer: bool,
}

/// The tools among which Troupe chooses for a question.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Scope {
    /// All tools that the user may use.
    #[default]
    All,
    /// The tools of a virtual server.
    Virtual {
        /// Name of the virtual server.
        name: ServerName,
    },
}

impl Scope {
    /// Whether the scope contains all tools.
    pub fn is_all(&self) -> bool {
        *self == Self::All
    }
}

/// A conversation in a list.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ConversationSummary {
    /// ID of the conversation.
    pub id: ConversationId,
    /// Title: given by the user, or the beginning of the first question.
    pub title: String,
    /// Whether the conversation is pinned to the top of the list.
    pub pinned: bool,
    /// Creation time.
    pub created_at: Timestamp,
    /// Time of the last message.
    pub updated_at: Timestamp,
    /// Number of turns.
    pub turns: u32,
    /// Virtual server whose tools the conversation uses; absent for all tools.
    pub virtual_server: Option<ServerName>,
    /// Name of the language model that the conversation uses; absent for the default model.
    pub model: Option<String>,
    /// Tools that the user has allowed for this conversation, as `SERVER/TOOL`. Their calls need no approval.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_tools: Vec<String>,
}

/// A conversation that a search found.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FoundConversation {
    /// The conversation as in the list.
    #[serde(flatten)]
    pub summary: ConversationSummary,
    /// The text around the match, if a question or an answer contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<String>,
}

impl From<ConversationSummary> for FoundConversation {
    fn from(summary: ConversationSummary) -> Self {
        Self {
            summary,
            excerpt: None,
        }
    }
}

/// A conversation with its turns.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Conversation {
    /// The conversation as in the list.
    #[serde(flatten)]
    pub summary: ConversationSummary,
    /// Turns, oldest first.
    pub history: Vec<Turn>,
}

/// A question and its answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Turn {
    /// ID of the turn.
    pub id: TurnId,
    /// ID of the turn's trace.
    pub correlation_id: CorrelationId,
    /// Start time of the turn.
    pub at: Timestamp,
    /// The question.
    pub question: String,
    /// Turn that this turn replaced, together with all later turns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<TurnId>,
    /// Whether a later turn has replaced this one. It stays in the conversation because its calls may have changed something.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_replaced: bool,
    /// The client that sent the question.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<ChatClientInfo>,
    /// Documents that are attached to the question.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// The part of the answer that is already written.
    pub answer: String,
    /// Status of the turn.
    pub status: TurnStatus,
    /// Content of the screen, for questions about the screen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub screen: Option<Box<ScreenContext>>,
    /// Chosen server and tool, with the reasons. For several calls, the choice of the first one.
    pub route: Option<Route>,
    /// Choices for the further parts of a question that contains several requests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_routes: Vec<Route>,
    /// Calls in the order in which they began, including refused calls. Some calls run at the same time.
    pub calls: Vec<ToolCall>,
    /// Calls that wait for approval, while the status is `approval_needed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<ApprovalRequest>,
    /// Forms for the tools that match best, best first, if the turn ended without a call. `answer` names these tools,
    /// too, for clients that show only text. A client that shows the forms can leave out all but the first paragraph of
    /// `answer`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offers: Vec<ToolOffer>,
    /// Tokens and cost of the language model in this turn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage: Option<Box<ModelUsage>>,
    /// Time from the question to the answer, in milliseconds.
    pub duration_ms: Option<u64>,
    /// Error, if the turn failed.
    pub problem: Option<Problem>,
}

/// Status of a turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TurnStatus {
    /// Troupe is choosing a server and a tool.
    Routing,
    /// Troupe is waiting for the tool.
    Calling,
    /// The answer contains the result of a tool.
    Answered,
    /// An argument is missing. The answer asks for the argument.
    ArgumentNeeded,
    /// A call may change something. The turn pauses until a decision continues it, or the next message approves or rejects the call.
    ApprovalNeeded,
    /// The question was declined. The answer gives the reason, and `offers` may have guesses.
    NothingFits,
    /// The turn failed. The answer gives the reason.
    Failed,
    /// The turn was cancelled.
    Cancelled,
}

impl TurnStatus {
    /// Whether the turn has ended, or pauses for an approval.
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Routing | Self::Calling)
    }
}

/// A call of a turn.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolCall {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// Arguments of the call.
    pub arguments: Value,
    /// Result of the call (a `CallToolResult`); absent until the call ends.
    #[serialize_always]
    pub result: Option<Value>,
    /// Whether the call failed, or the tool reported an error.
    pub failed: bool,
    /// Start time of the call; absent if the call was not made, or if an earlier release made it.
    pub started_at: Option<Timestamp>,
    /// Last progress that the server reported while the call was running.
    pub progress: Option<CallProgress>,
    /// Duration of the call in milliseconds; absent until the call ends.
    #[serialize_always]
    pub duration_ms: Option<u64>,
    /// Part of the question that the call answers. Default: the whole question.
    pub question: Option<String>,
    /// Reason why the call has no result.
    pub problem: Option<Problem>,
    /// Whether the call was started and may have changed something.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_change: bool,
    /// Position in `calls` of the script that made this call. Calls of a script that only read are not listed.
    pub script: Option<u32>,
    /// Images and files of the result, as documents of the conversation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<Attachment>,
    /// The result as a table, if it has rows.
    pub table: Option<ResultTable>,
    /// Form with which the server asks for input, until the user has replied.
    pub form: Option<CallForm>,
    /// What the language model wrote just before this call. The answer of the turn begins with these remarks.
    pub remark: Option<String>,
}

/// A result that has rows. `/api/v1/results/{name}/rows` returns them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ResultTable {
    /// Name of the result.
    pub name: String,
    /// Number of rows.
    pub rows: u32,
}

/// Rows of a result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ResultRows {
    /// Names of the columns.
    pub columns: Vec<String>,
    /// Cells of each row: texts, numbers or `null`.
    pub rows: Vec<Vec<Value>>,
    /// Whether the result has further rows.
    pub truncated: bool,
}

/// A server's request for input during a call (an MCP elicitation).
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CallForm {
    /// ID of the form. Send it with the reply.
    pub id: String,
    /// The server that asks. During a script, it differs from the server of the call.
    pub server: String,
    /// What the server asks for.
    pub message: String,
    /// JSON Schema of the fields; absent if the server asks the user to open `url`.
    pub schema: Option<Value>,
    /// Page that the server asks the user to open.
    pub url: Option<String>,
}

impl ToolCall {
    /// Whether the call has ended, with or without a result.
    pub fn is_over(&self) -> bool {
        self.result.is_some() || self.failed
    }
}

/// A proposed call.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ProposedCall {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// Arguments of the call.
    pub arguments: Value,
    /// Part of the question that the call answers. Default: the whole question.
    pub question: Option<String>,
    /// Whether the tool declares that repeating a call has no further effect.
    pub safe_to_repeat: bool,
    /// Whether this call requires approval. The other calls of the turn wait for the same decision.
    pub needs_approval: bool,
    /// Whether the call may change something. Such calls and the calls proposed with them run in order.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_change: bool,
    /// The text that the call replaces.
    pub replaces: Option<ReplacedText>,
    /// Whether a script makes the call.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_script: bool,
    /// Whether the call may repeat a change: its tool was called for a replaced turn, or an equal call has an unknown outcome.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_repeat: bool,
    /// Whether an access rule requires an approval of each call, so that `allowed_tools` does not apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_asked_each_time: bool,
    /// Digest of the tool's definition; present if the user can allow this tool for good, with `PUT /api/v1/allowed-tools`.
    pub tool_digest: Option<String>,
    /// Earlier read of the conversation because of which a rule asks. The arguments may contain its data.
    pub after: Option<EarlierRead>,
    /// Whether the call requires approval because its arguments have a URL that the user did not type.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_untyped_url: bool,
    /// The documents and results that Troupe inserts where the arguments have `{"$insert": ID, "as": "text"}` or `"as": "base64"`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inserted: Vec<InsertedContent>,
}

/// The text of a file that a call replaces as a whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReplacedText {
    /// Name of the file.
    pub file: String,
    /// Whether the file is known to have text. `false` if the file could not be read.
    pub certain: bool,
    /// Whether the request asks for the replacement. If not, a client must not approve the call without asking the user.
    pub requested: bool,
}

/// Calls that wait for the user's approval. The user can also reply with "yes" or "no" as the next message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ApprovalRequest {
    /// Proposed calls. None of them is made before the approval.
    pub calls: Vec<ProposedCall>,
    /// Expiry of the request. After this time, Troupe asks for approval again.
    pub expires_at: Timestamp,
    /// Number of the request within its turn, from 0. Send it with the decision.
    #[serde(default)]
    pub number: u32,
    /// The part of the answer that precedes the request.
    #[serde(default)]
    pub said: String,
}

/// A tool as a form to fill in and run. Troupe offers several forms when it is not sure which tool is meant, and one when
/// a required argument is missing. In a turn with the status `nothing_fits`, the forms are guesses: the closest tools, and then
/// search tools with the question as their query. A guessed tool that may change something has no other values.
///
/// A client shows `title` as the heading, and one field for each property of `input_schema`, with the value from `arguments`
/// where there is one. To run the tool, it sends a message with the text `SERVER/TOOL {"argument": "value"}` to the same
/// conversation, for example `time/get_current_time {"timezone": "Asia/Tokyo"}`. Running an offered form approves its call.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ToolOffer {
    /// The server.
    pub server: String,
    /// The tool.
    pub tool: String,
    /// Short description of the tool.
    pub title: String,
    /// JSON Schema of the arguments. A very large schema is reduced to the required properties.
    pub input_schema: Value,
    /// Values from the question, by argument.
    pub arguments: Value,
    /// Names of the required arguments that have no value yet.
    pub missing: Vec<String>,
    /// Probability that the user means this tool, from 0 to 1.
    pub confidence: f32,
    /// Whether a call may change something.
    pub may_change: bool,
}

impl ToolOffer {
    /// The message that runs the tool with these arguments.
    pub fn message(&self, arguments: &Value) -> String {
        format!("{}/{} {arguments}", self.server, self.tool)
    }
}

/// An event of a conversation. Clients receive the events in order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum ConversationEvent {
    /// A turn began.
    TurnStarted {
        /// The turn.
        turn: Turn,
    },
    /// The status, route or calls of a turn changed. Contains the whole turn.
    TurnChanged {
        /// The turn.
        turn: Turn,
    },
    /// A part of the answer.
    AnswerChunk {
        /// ID of the turn.
        turn_id: TurnId,
        /// Position of the part in the answer, in UTF-16 code units, to detect parts that were received twice.
        offset: u32,
        /// Text of the part.
        text: String,
    },
    /// A turn ended.
    TurnEnded {
        /// The turn.
        turn: Turn,
    },
    /// The title or pin of the conversation changed.
    SummaryChanged {
        /// The conversation as in the list.
        summary: ConversationSummary,
    },
    /// The conversation was deleted.
    Deleted,
}

/// The answer to a question over the API or the command line.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AskAnswer {
    /// ID of the conversation. Send it with a follow-up question.
    pub conversation_id: ConversationId,
    /// The turn with its answer, route and calls.
    #[serde(flatten)]
    pub turn: Turn,
}

/// A document or result that becomes an argument of a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InsertedContent {
    /// ID of the document, or name of the result.
    pub id: String,
    /// File name.
    pub name: String,
    /// Size before any encoding, in bytes.
    pub size_bytes: u64,
    /// Beginning of the content; empty if the content is not text.
    pub preview: String,
}

impl Turn {
    /// Whether the answer is read aloud.
    pub fn is_spoken(&self) -> bool {
        self.client.as_ref().is_some_and(|client| client.is_spoken)
    }
}
