//! From a question to its answer.
//!
//! # Layout
//! - [`conversation`]: one actor per conversation
//! - [`router`]: the index of all tools, the choice among them, and their arguments
//! - [`documents`]: files that people add, and search in them
//! - [`screen`]: the content of people's screens
//! - [`thesaurus`]: words and phrases with about the same meaning
//! - [`letters`]: words without their accents; [`nouns`]: in the singular
//! - [`builtin`]: the MCP server `troupe` that every node offers

pub mod builtin;
pub mod conversation;
pub mod documents;
pub mod letters;
pub mod nouns;
pub mod router;
pub mod screen;
pub mod thesaurus;
