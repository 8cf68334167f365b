//! The built-in server `troupe`: what a fresh node can answer before anything is registered.
//!
//! # Layout
//! - [`server`]: runs the tools that [`troupe_tools::builtin`] describes
//! - `services`, `reply`: what all tools use; `truncation`: results that are cut; `arguments`: contents for references
//! - `clock`: the time; [`calculator`]: numbers and units
//! - `documents`: the tools that find documents; `reading`: those that read documents, tables and results
//! - `screen`: the caller's screen; `chats`: the caller's earlier chats
//! - [`script`]: scripts and waits; `results`: earlier results by name; `files`: new files, and resources of servers

mod arguments;
pub mod calculator;
mod chats;
mod clock;
mod documents;
mod files;
pub mod launcher;
mod reading;
mod reply;
mod results;
mod screen;
pub mod script;
pub mod server;
mod services;
mod truncation;

pub use screen::SCREEN;
pub use server::BuiltinTools;
pub use services::BuiltinServices;
pub use troupe_tools::builtin as tools;
pub use troupe_tools::builtin::{SERVER_NAME, document};
