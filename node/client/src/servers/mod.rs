//! Commands for MCP servers: their registration, tools, accounts and secrets.

pub mod account;
pub mod catalog;
mod held_tools;
pub mod secret;
pub mod server;
pub mod setup;
pub mod tool;
pub mod virtual_server;
