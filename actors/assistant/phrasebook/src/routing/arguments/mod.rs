//! Reads a message as the arguments of one tool, by the tool's schema. Nothing is guessed: a word that no argument can take for
//! certain stays without a place, and then the tool is not called.
//!
//! # Layout
//! - `vocabulary`: the data; `question`: the values in a message; `profile`: the words and arguments of a tool
//! - `sheet`: the arguments while they are filled, by `times`, `pairing` and `text` in this order
//! - `reading`: the result; `source`: where a value came from

mod pairing;
mod profile;
mod question;
mod reading;
mod sheet;
mod source;
mod text;
mod times;
mod vocabulary;

pub use profile::Slot;
pub use question::{Kind, Question};
pub use reading::{Known, Reading};
pub use source::{ValueSource, explained};
pub use vocabulary::{FORMS, Role, WORDS, is_among, is_changing, synonyms};
