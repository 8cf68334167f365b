//! The built-in server `troupe`: what a fresh node can answer before anything is registered.
//!
//! # Layout
//! - [`tools`]: what its tools are called and take; [`general`]: those for language models. Pure
//! - [`server`]: runs them
//! - `clock`: the time; [`calculator`]: numbers and units
//! - `documents`: the tools that find documents; `reading`: those that read documents, tables and results
//! - `screen`: the caller's screen; `chats`: the caller's earlier chats

pub mod calculator;
mod chats;
mod clock;
mod documents;
pub mod general;
mod reading;
mod screen;
pub mod server;
pub mod tools;

pub use screen::SCREEN;
pub use server::{Builtin, BuiltinServices};
pub use tools::{SERVER_NAME, document};
