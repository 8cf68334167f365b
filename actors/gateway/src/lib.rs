//! MCP servers, and the people and programs that call them.
//!
//! # Layout
//! - [`registry`]: servers, their versions, virtual servers
//! - [`openapi`]: servers made from OpenAPI documents; [`grpc`]: servers made from gRPC services
//! - [`upstream`]: connections to servers; [`health`]: their health
//! - [`session`]: MCP sessions of clients, and calls on their way to a server
//! - [`policy`]: who may call what, and the gate that every call passes
//! - [`access`]: keys and roles; [`vault`]: secrets; [`secret_sources`]: secrets outside of Troupe; [`audit`]: the audit log
//! - [`limits`]: how much people and programs may call; [`call_records`]: what they have called
//! - [`approvals`]: calls that a person has to approve; [`guards`]: what is checked in calls and results
//! - [`sensitive`]: the patterns of secrets and personal data, for guards, logs and call records

pub mod access;
mod apply_changes;
pub mod approvals;
pub mod audit;
pub mod call_records;
pub mod grpc;
pub mod guards;
pub mod health;
pub mod limits;
pub mod openapi;
pub mod policy;
pub mod registry;
pub mod secret_sources;
pub mod sensitive;
pub mod session;
pub mod upstream;
pub mod vault;
