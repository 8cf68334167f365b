//! Conversations: one actor each, under one supervisor, from the question to the answer.
//!
//! State is **owned** and replicated: each step of a turn is on the disk of a majority before the next begins. If the actor or
//! the node stops in the middle of a turn, the next actor continues where it stopped. A tool call that may have had effects is
//! reported instead of repeated, unless the tool says that a repeated call is harmless.
//!
//! # Layout
//! - [`handle`]: the API for the rest of the node; `asking`: a question and its answer in one call
//! - [`state`]: the state machine. Pure
//! - `actor`: the actor of one conversation; `receiving`: its messages; `work`: what it runs in the background; `telling`: its
//!   steps, stored and published; `unwritten`: turns whose steps cannot be stored
//! - [`understanding`]: the interpretation of a message by rules; `direct`: answers that need no tool; `parts`: messages with
//!   several requests; `unclaimed`: questions that tools leave to documents; `foreign`: questions in other languages; `topics`: notes, files, tables, repositories and tasks; `ahead`: calls that are made to see whether a tool
//!   has an answer
//! - [`fill`]: continuing with the tool of the previous turn; `replies`: replies to questions for arguments
//! - [`offer`]: tools as forms, and the message that submits one. Pure
//! - [`approval`]: which calls need an approval. Pure
//! - [`attached`]: questions with attached documents. Pure
//! - `thinking`: asking a language model for the next step; `thinking_work`: what the actor gives it; [`model_services`]: what it
//!   needs of the node; `history`: messages that a client brings; `kept`: results that a model reads by range
//! - [`answer`]: results in words, by templates. Pure
//! - [`record`]: the stored records; [`storage`]: reading and writing them; `contents`: transcripts and large results
//! - [`caller`]: calling a tool; `counted_once`: searches that count as one call; `progress`: the progress that servers report;
//!   `scope`: the tools of a virtual server; `choosing`: the virtual server of a conversation
//! - `replacing`: edited and repeated questions; `searching`: full-text search
//! - `saving`: how many conversations an owner may save; [`ephemeral`]: conversations that expire; `stored`: turns that clients
//!   name by id
//! - `live`: the actors on this node; `awake`: when they stop. Pure
//! - `placed`, `watch`: conversations on other nodes
//! - `keeper`: resumes interrupted turns and deletes expired conversations
//! - [`messages`], [`error`], [`settings`]

mod actor;
pub mod answer;
pub mod approval;
mod asking;
mod awake;
pub mod caller;
mod choosing;
mod contents;
pub mod ephemeral;
pub mod error;
pub mod handle;
mod history;
mod keeper;
mod kept;
mod live;
pub mod messages;
pub mod model_services;
mod placed;
mod progress;
mod receiving;
pub mod record;
mod replacing;
mod responding;
mod saving;
mod scope;
mod searching;
pub mod settings;
mod shared;
pub mod state;
pub mod storage;
mod stored;
mod submission;
mod telling;
mod thinking;
mod toolbox;
mod unwritten;
mod watch;
mod work;

use troupe_protocol::time::Timestamp;

pub use approval::ApprovalPolicy;
pub use caller::{CallFailure, ToolCaller};
pub use ephemeral::{NewTurn, TurnStream};
pub use error::ConversationError;
pub use handle::{ConversationServices, ConversationsHandle};
pub use messages::ConversationMessage;
pub use record::ThreadKey;
pub use searching::FoundTurn;
pub use settings::ConversationSettings;
pub use shared::EventReceiver;
pub use state::TurnLimits;
pub use storage::TREES;
pub use stored::TurnPosition;
pub use toolbox::ToolboxServices;

fn now() -> Timestamp {
    Timestamp::from(jiff::Timestamp::now())
}

#[cfg(test)]
mod tests;
