//! Commands for MCP servers: their registration, tools, accounts and secrets.

pub mod virtual_server;
pub mod tool;
pub mod setup;
pub mod server;
pub mod secret;
mod held_tools;
pub mod catalog;
pub mod account;

