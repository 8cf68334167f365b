//! Services that do not speak MCP, offered as MCP servers.
//!
//! # Layout
//! - [`openapi`]: the operations of an OpenAPI document as tools
//! - [`grpc`]: the methods of a gRPC service as tools

pub mod grpc;
pub mod openapi;
