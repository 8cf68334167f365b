//! Conversations: one actor each, under one supervisor, from the question to the answer.
//!
//! State is **owned** and replicated: a step is on the disk of a majority before anyone hears of it, and before a call that may change
//! something follows. If the actor or the node stops in the middle of a turn, the next actor continues after the last stored step. A tool
//! call that may have had effects is reported instead of repeated, unless the tool says that a repeated call is harmless. For a long call,
//! the next actor waits for the outcome.
//!
//! # Layout
//! - [`handle`]: the API for the rest of the node
//! - [`state`]: the state machine. Pure
//! - `actor`: the actor of one conversation; `receiving`: its messages; `steps`: its steps, stored and published
//! - `write_failures`: turns whose steps cannot be stored
//! - `responding`: asking a language model or the phrasebook for the next step; `work`: calls and the screen
//! - `agent_loop`: a language model as a responder; `history`: messages that a client brings
//! - `results`: whole results, by their names
//! - `calling`: tools, approvals, scripts and forms
//! - [`storage`]: the stored records
//! - `replacing`: edited and repeated questions; `searching`: full-text search
//! - `saving`: how many conversations an owner may save; [`ephemeral`]: conversations that expire
//! - `turns_by_id`: turns that clients name by id
//! - `live`: the actors on this node; `eviction`: when they stop; `context`: what they share
//! - `placed`, `watch`: conversations on other nodes
//! - `reconciler`: resumes interrupted turns and deletes expired conversations
//! - [`messages`], [`error`], [`settings`], [`defaults`]

mod actor;
mod agent_loop;
mod calling;
mod context;
pub mod defaults;
pub mod ephemeral;
pub mod error;
mod eviction;
pub mod handle;
mod history;
mod live;
pub mod messages;
mod placed;
mod receiving;
mod reconciler;
mod replacing;
mod responding;
mod results;
mod saving;
mod searching;
pub mod settings;
pub mod state;
mod steps;
pub mod storage;
mod turns_by_id;
mod watch;
mod work;
mod write_failures;

pub use agent_loop::services as model_services;
pub use calling::approval::ApprovalPolicy;
pub use calling::references::{INSERTED_BYTES_MAX, ReferencedContent};
pub use calling::toolbox::ToolboxServices;
pub use context::EventReceiver;
pub use ephemeral::{NewTurn, TurnStream};
pub use error::ConversationError;
pub use handle::{ConversationServices, ConversationsHandle};
pub use messages::{ConversationMessage, MessageDetails};
pub use results::writer::ConversationResult;
pub use results::{ResultError, is_result_name};
pub use searching::FoundTurn;
pub use settings::ConversationSettings;
pub use state::TurnLimits;
pub use storage::record::ThreadKey;
pub use storage::{TREES, record};
pub use troupe_tool_calls::{CallFailure, ToolCaller};
pub use turns_by_id::TurnPosition;

#[cfg(test)]
mod tests;
