//! What can go wrong with a conversation, apart from what its answers say.

use troupe_protocol::error::{Code, Coded, Problem, ProblemReason};
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::server::ServerName;
use troupe_runtime::{AskError, StartChildError};
use troupe_store::{StoreError, WriteError};

use super::state::TURNS_MAX;
use crate::storage::ContentUnavailable;
use troupe_providers::models::NotConnected;

/// Most conversation actors of this node, over all users.
pub const AWAKE_MAX: usize = 2_048;

/// Tools that a person may allow for one conversation.
pub(super) const ALLOWED_TOOLS_MAX: usize = 200;

/// Tools that a person may allow for all conversations.
pub(super) const ALLOWED_FOR_GOOD_MAX: usize = 1_000;

/// Why a conversation could not do what was asked.
#[derive(Debug, thiserror::Error)]
pub enum ConversationError {
    /// There is none, or it belongs to another user.
    #[error("conversation {0} does not exist or belongs to another user")]
    NotFound(ConversationId),
    /// A turn is running.
    #[error(
        "conversation {0} is still answering the previous question; wait for the answer, or cancel the turn"
    )]
    TurnInProgress(ConversationId),
    /// It does not wait for the approval that was given or denied.
    #[error("conversation {0} no longer waits for this approval; reload the conversation")]
    ApprovalNotPending(ConversationId),
    #[error("conversation {0} no longer waits for this form; reload the conversation")]
    FormNotPending(ConversationId),
    #[error("`content` does not match the form: {0}")]
    InvalidFormContent(String),
    #[error("`rejected` must contain positions of the {calls} calls that wait, from 0")]
    UnknownRejectedCall { calls: usize },
    #[error("a decision with `for_this_answer` or `rejected` requires `number`")]
    RejectedWithoutNumber,
    #[error("`allowed_tools` must be at most {ALLOWED_TOOLS_MAX} names of the form SERVER/TOOL")]
    InvalidAllowedTools,
    #[error("you have allowed {ALLOWED_FOR_GOOD_MAX} tools for good, which is the limit; revoke one first")]
    TooManyAllowed,
    #[error("you have not allowed this tool for good; see `troupe tool allowed`")]
    NotAllowed,
    #[error(
        "a tool can be allowed for good only after all nodes are upgraded; until then, allow it in this chat"
    )]
    NoAllowingYet,
    #[error("`client.time_zone` must be an IANA name such as Europe/Berlin, not {0:?}")]
    UnknownTimeZone(String),
    #[error("conversation {0} has {TURNS_MAX} turns, which is the limit; start a new conversation")]
    Full(ConversationId),
    /// The turn that a message is to replace does not exist.
    #[error("`replaces` must be the ID of a turn in this conversation, not {0}")]
    TurnNotFound(TurnId),
    /// The virtual server that a conversation is to use does not exist.
    #[error("virtual server {0} does not exist; see `troupe virtual list`")]
    VirtualServerNotFound(ServerName),
    #[error(transparent)]
    Model(#[from] NotConnected),
    /// The text is empty or too long, or the title is.
    #[error("`{field}` must be 1 to {bytes_max} bytes long, not {bytes}")]
    InvalidText {
        field: &'static str,
        /// How many there are.
        bytes: usize,
        /// How many there may be.
        bytes_max: usize,
    },
    #[error("the message is too long for a question, and cannot be attached as a file: {}", .0.detail)]
    LongMessage(Box<Problem>),
    /// The owner has as many saved conversations as allowed.
    #[error(
        "you have {count} saved conversations; the limit is {conversations_max} (conversation.saved_max). \
         Delete a conversation first"
    )]
    TooManySaved {
        /// How many there are.
        count: usize,
        /// How many there may be.
        conversations_max: usize,
    },
    /// Nearly all actors of this node have a running turn, and the rest is kept for people with fewer.
    #[error(
        "this node has no room for a further active conversation of yours (its limit is {AWAKE_MAX}); retry later"
    )]
    TooManyAtWork,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Content(#[from] ContentUnavailable),
    /// It could not be stored.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The actor could not be started.
    #[error(transparent)]
    Start(#[from] StartChildError),
    /// The actor did not answer.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// The answer did not come in time; the turn continues.
    #[error(
        "the answer is not ready yet, and the turn continues. Do not ask again; read the answer later with \
         GET /api/v1/conversations/{0}"
    )]
    DeadlineExceeded(ConversationId),
    /// The node that has it answered with an error, or none could be asked.
    #[error("{detail}")]
    Elsewhere { code: Code, detail: String },
    /// The conversation was deleted while it was answering.
    #[error("conversation {0} was deleted")]
    Deleted(ConversationId),
}

impl Coded for ConversationError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) | Self::Deleted(_) => Code::ConversationNotFound,
            Self::TurnInProgress(_) => Code::TurnInProgress,
            Self::ApprovalNotPending(_) => Code::ApprovalNotPending,
            Self::FormNotPending(_) => Code::FormNotPending,
            Self::Full(_) => Code::ConversationFull,
            Self::InvalidText { .. }
            | Self::TurnNotFound(_)
            | Self::Model(_)
            | Self::UnknownRejectedCall { .. }
            | Self::RejectedWithoutNumber
            | Self::InvalidAllowedTools
            | Self::TooManyAllowed
            | Self::InvalidFormContent(_)
            | Self::UnknownTimeZone(_) => Code::InvalidField,
            Self::VirtualServerNotFound(_) => Code::VirtualServerNotFound,
            Self::NotAllowed => Code::NotFound,
            Self::NoAllowingYet => Code::WireVersionUnsupported,
            Self::TooManySaved { .. } => Code::TooManyConversations,
            Self::TooManyAtWork => Code::TooManyRequests,
            Self::Store(error) => error.code(),
            Self::Content(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Start(_) => Code::Internal,
            Self::Ask(error) => error.code(),
            Self::DeadlineExceeded(_) => Code::DeadlineExceeded,
            Self::Elsewhere { code, .. } => *code,
            Self::LongMessage(problem) => problem.code.parse().unwrap_or(Code::Internal),
        }
    }

    fn problem_reason(&self) -> Option<ProblemReason> {
        match *self {
            Self::UnknownTimeZone(_) => Some(ProblemReason::UnknownTimeZone),
            Self::DeadlineExceeded(conversation_id) => Some(ProblemReason::TurnContinues { conversation_id }),
            _ => None,
        }
    }
}

impl ConversationError {
    pub fn code(&self) -> Code {
        Coded::code(self)
    }

    /// The answer of another node does not match the request, as its release differs.
    pub(super) fn unexpected() -> Self {
        let detail = "the node that runs the conversation sent an unexpected response. If \
                      the nodes run different releases, upgrade all nodes"
            .to_owned();
        Self::Elsewhere {
            code: Code::Internal,
            detail,
        }
    }
}
