//! A tool as the assistant sees it. Pure.
//!
//! # Layout
//! - [`document`]: its description; `statements`: what that affirms; [`schema`]: its parameters; [`effect`]: whether it changes something
//! - [`form`]: the tool as a form; [`results`]: its results as text
//! - [`builtin`], [`builtin::general`]: the tools of the server `troupe`

pub mod builtin;
pub mod document;
pub mod effect;
pub mod form;
pub mod results;
pub mod schema;
pub mod statements;

pub use builtin::SERVER_NAME;
pub use document::ToolDocument;

/// The arguments of a call, by name.
pub type Arguments = serde_json::Map<String, serde_json::Value>;
