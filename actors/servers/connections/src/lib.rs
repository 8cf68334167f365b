//! Connections to MCP servers.
//!
//! # Layout
//! - [`upstream`]: starts and reaches servers, and carries calls to them
//! - [`health`]: checks how they fare

pub mod health;
pub mod upstream;
