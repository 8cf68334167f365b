//! The built-in server `troupe`: what a fresh node can answer before anything is registered.
//!
//! # Layout
//! - [`server`]: runs the tools that [`crate::tools::builtin`] describes
//! - `clock`: the time; [`calculator`]: numbers and units
//! - `documents`: the tools that find documents; `reading`: those that read documents, tables and results
//! - `screen`: the caller's screen; `chats`: the caller's earlier chats

pub mod calculator;
mod chats;
mod clock;
mod documents;
mod reading;
mod screen;
pub mod server;

pub use crate::tools::builtin::{self as tools, SERVER_NAME, document};
pub use screen::SCREEN;
pub use server::{Builtin, BuiltinServices};
