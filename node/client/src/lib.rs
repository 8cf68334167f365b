//! The commands that use the HTTP API of a running node, so that both offer the same functions.
//!
//! This crate knows no actor, and compiles beside them. The few files that a command must read as a node does are read by the
//! [`Readers`] of the program.
//!
//! # Layout
//! - [`servers`], [`access`], [`cluster`], [`assistant`], [`mcp_clients`]: the commands, one file per family
//! - `target`: the flags that select a node; `header_option`: `--header`; [`client`]: finds the node and its key, and sends requests
//! - `change`: how a command changes an object: the consequences first, and no other change is undone
//! - [`error`]: error messages and exit codes; [`output`]: tables and text for people, JSON for programs; `prompt`: questions
//! - [`unknown_names`], `tool_details`: warnings about names and arguments that match nothing; `tool_name`: the spellings of a tool
//! - `running_calls`, `tool_result`: what `troupe call` and `troupe tool call` share; `tool_count`: the hint for many tools
//! - [`program`], [`text_file`]: for commands that edit configuration files of other programs

pub mod access;
pub mod assistant;
mod change;
pub mod client;
pub mod cluster;
pub mod duration;
pub mod error;
mod header_option;
pub mod login;
pub mod mcp_clients;
pub mod output;
pub mod program;
mod prompt;
mod readers;
mod running_calls;
pub mod servers;
pub mod system;
mod target;
pub mod text_file;
mod tool_count;
mod tool_details;
mod tool_name;
mod tool_result;
pub mod unknown_names;

pub use readers::Readers;
pub use target::Target;
