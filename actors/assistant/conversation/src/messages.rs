//! Messages of a conversation's actor.

use serde::{Deserialize, Serialize};
use troupe_protocol::access::Principal;
use troupe_protocol::api::{ApprovalDecision, FormReply};
use troupe_protocol::conversation::{
    CallForm, CallProgress, ChatClientInfo, Conversation, ConversationSummary, Scope,
};
use troupe_protocol::document::Attachment;
use troupe_protocol::id::{CorrelationId, TurnId};

use super::error::ConversationError;
use super::state::{CallResult, ModelReply, ScreenResult};
use super::storage::contents::PreparedContent;
use crate::script::WaitingScript;
use troupe_router::responder::{PlannedCall, Response};
use troupe_runtime::Reply;
use troupe_tool_calls::CallFailure;

pub(super) type ConversationReply<T> = Reply<Result<T, ConversationError>>;

/// The parts of a message beside its text. Sent between nodes as JSON, so that later releases can add members.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct MessageDetails {
    /// Documents that came with it.
    pub attachments: Vec<Attachment>,
    /// The tools that it may use.
    pub scope: Scope,
    /// The client program's instructions for a language model.
    pub instructions: Option<String>,
    /// The language model that is to answer, by its name; nothing for the default.
    pub model: Option<String>,
    /// The turn that it replaces, with all turns after it.
    pub replaces: Option<TurnId>,
    pub client: Option<ChatClientInfo>,
}

/// Messages of a conversation's actor.
#[derive(strum::IntoStaticStr)]
pub enum ConversationMessage {
    UserInput {
        /// The turn it begins.
        turn_id: TurnId,
        correlation_id: CorrelationId,
        text: String,
        details: MessageDetails,
        principal: Box<Principal>,
        /// The turn whose question for approval it answers, if it does.
        answers: Option<TurnId>,
        /// Answered when the message is stored.
        reply: ConversationReply<TurnId>,
    },
    /// Continues the paused turn.
    Decision {
        correlation_id: CorrelationId,
        decision: ApprovalDecision,
        details: MessageDetails,
        principal: Box<Principal>,
        /// Answered when the decision is stored.
        reply: ConversationReply<TurnId>,
    },
    /// The screen was read, or could not be.
    Seen {
        turn_id: TurnId,
        /// The content, or why it is unknown.
        seen: Box<ScreenResult>,
    },
    /// A responder has answered, or requests calls.
    Responded {
        turn_id: TurnId,
        response: Box<Response>,
        /// Present if that was a language model.
        model: Option<ModelReply>,
        /// The model's page of the transcript, or the phrasebook's memo.
        kept: Option<PreparedContent>,
    },
    /// The server reports the progress of a call.
    CallProgressed {
        turn_id: TurnId,
        /// Which of its calls.
        number: u32,
        progress: CallProgress,
    },
    /// The server of a call asks for input.
    FormShown {
        turn_id: TurnId,
        /// Which of its calls.
        number: u32,
        form: CallForm,
        reply: Reply<FormReply>,
    },
    /// The call no longer waits for the form with this ID.
    FormClosed(String),
    /// A form was not answered within the time limit of the turn.
    FormExpired { turn_id: TurnId },
    /// The user's reply to a form.
    AnswerForm(FormReply, ConversationReply<()>),
    /// A call has ended.
    CallEnded {
        turn_id: TurnId,
        /// Which of its calls.
        number: u32,
        /// The result, or why there is none.
        outcome: Result<Box<CallResult>, CallFailure>,
        /// The result for a language model, if a step cannot hold it.
        kept: Option<PreparedContent>,
        /// How long it took, in milliseconds.
        duration_ms: u64,
    },
    /// A script waits for calls that the turn has to make.
    ScriptWaits {
        turn_id: TurnId,
        /// Which of its calls the script is.
        number: u32,
        planned: Vec<PlannedCall>,
        stage: PreparedContent,
        waiting: Option<Box<WaitingScript>>,
    },
    /// The turn has exceeded its time limit.
    TurnTimedOut { turn_id: TurnId },
    /// Choosing, filling or calling panicked.
    WorkPanicked { turn_id: TurnId },
    /// Cancel the running turn. Answers whether there was one.
    Cancel(Reply<bool>),
    /// As `Cancel`, but a running call that may change something finishes first.
    Interrupt(Reply<bool>),
    /// The conversation with its turns.
    Read(Reply<Conversation>),
    /// Change title or pin.
    Change {
        title: Option<String>,
        /// Whether to keep it on top.
        pinned: Option<bool>,
        reply: ConversationReply<ConversationSummary>,
    },
    /// Store the steps that wait for the next ones.
    StepsDue,
    /// Store the end of a turn, which failed before.
    EndDue,
    /// Stop: the actor is idle, and no request can reach it.
    Sleep,
    /// The conversation moves to another node: answered when no turn is running.
    Rest(Reply<()>),
}
