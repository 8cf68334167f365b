//! Commands for the MCP clients on this machine: their settings, and the bridge that they start.

pub mod client_config;
mod client_key;
pub mod connect;
