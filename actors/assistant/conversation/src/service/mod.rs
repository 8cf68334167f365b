//! The actors of conversations, and the handle through which the node reaches them.
//!
//! # Layout
//! - `handle`: the API for the rest of the node; `results`: whole results, by their names
//! - `actor`: the actor of one conversation; `receiving`: its messages; `steps`: its steps, stored and published
//! - `responding`: asking a language model or the phrasebook for the next step; `work`, `call_work`: calls and the screen
//! - `forms`, `long`: calls that ask for input, and long calls
//! - `replacing`: edited and repeated questions; `searching`: full-text search; `history`: messages that a client brings
//! - `saving`: how many conversations an owner may save; `ephemeral`: conversations that expire
//! - `turns_by_id`: turns that clients name by id
//! - `live`: the actors on this node; `context`: what they share
//! - `placed`, `watch`: conversations on other nodes
//! - `reconciler`: resumes interrupted turns and deletes expired conversations

pub(crate) mod actor;
pub(crate) mod call_work;
pub(crate) mod context;
pub mod ephemeral;
pub(crate) mod forms;
pub mod handle;
pub(crate) mod history;
pub(crate) mod live;
pub(crate) mod long;
pub(crate) mod placed;
pub(crate) mod receiving;
pub(crate) mod reconciler;
pub(crate) mod replacing;
pub(crate) mod responding;
pub(crate) mod results;
pub(crate) mod saving;
pub(crate) mod searching;
pub(crate) mod steps;
pub(crate) mod turns_by_id;
pub(crate) mod watch;
pub(crate) mod work;
