//! Conversations: one actor each, under one supervisor, from the question to the answer.
//!
//! State is **owned** and replicated: a question and an answer are on the disks of a majority before anyone hears of them, and each
//! step before a call that may change something follows. If the actor or the node stops in the middle of a turn, the next actor continues after the last stored step. A tool
//! call that may have had effects is reported instead of repeated, unless the tool says that a repeated call is harmless. For a long call,
//! the next actor waits for the outcome.
//!
//! # Layout
//! - [`service`]: the actors and their handle; `eviction`: when an actor stops
//! - [`state`]: the state machine. Pure
//! - `agent_loop`: a language model as a responder
//! - `calling`: tools, approvals and references; `script`: the calls of scripts
//! - [`storage`]: the stored records
//! - [`messages`], [`error`], [`settings`]

mod agent_loop;
mod calling;
pub mod error;
mod eviction;
pub mod messages;
pub(crate) mod script;
pub mod service;
pub mod settings;
pub mod state;
pub mod storage;

pub use crate::service::context::EventReceiver;
pub use crate::service::ephemeral::{NewTurn, TurnStream};
pub use crate::service::handle::{ConversationServices, ConversationsHandle};
pub use crate::service::results::is_result_name;
pub use crate::service::searching::FoundTurn;
pub use crate::service::turns_by_id::TurnPosition;
pub use agent_loop::result_writer::ConversationResult;
pub use agent_loop::result_writer::ResultError;
pub use agent_loop::services as model_services;
pub use calling::approval::ApprovalPolicy;
pub use calling::references::{INSERTED_BYTES_MAX, ReferencedContent};
pub use calling::toolbox::ToolboxServices;
pub use error::ConversationError;
pub use messages::{ConversationMessage, MessageDetails};
pub use settings::ConversationSettings;
pub use state::TurnLimits;
pub use storage::record::ThreadKey;
pub use storage::{TREES, record};
pub use troupe_tool_calls::{CallFailure, ToolCaller};

#[cfg(test)]
mod tests;
