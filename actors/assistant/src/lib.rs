//! From a question to its answer. A language model or the phrasebook reads the question; no English pattern is here.
//!
//! # Layout
//! Each module knows only those below it.
//! - [`builtin`]: the MCP server `troupe` that every node offers
//! - [`documents`]: files that people add, and search in them
//! - [`conversation`]: one actor per conversation, with the loop of calls and answers
//! - [`responder`]: what leads that loop
//! - [`screen`]: the content of people's screens
//! - [`router`]: the index of all tools, and their ranking
//! - [`calls`]: calling a tool
//! - [`tools`]: a tool's description, schema, effect, form and results
//! - [`words`]: stems, synonyms and places

pub mod builtin;
pub mod calls;
pub mod conversation;
mod data_owners;
pub mod documents;
pub mod responder;
pub mod router;
pub mod screen;
pub mod tools;
pub mod words;
