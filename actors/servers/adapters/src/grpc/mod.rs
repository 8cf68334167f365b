//! gRPC services as MCP servers: each unary and server-streaming method is a tool.
//!
//! # Layout
//! - `prepare`: a service that a user registers, checked; `proto`: `.proto` files as a descriptor set
//! - `files`: files of descriptors, completed with their imports; `reflection`: the files that a service itself gives
//! - `method`, `comments`: methods as tools; `schema`: messages as JSON Schema
//! - `server`: the service as a server; `call`: a call and its result; `status`: errors
//! - `channel`, `codec`: the connection to the service, and messages on it; `meter`: the memory of a response
//!
//! Messages are converted by the JSON mapping of proto3. A service that is registered without descriptors is asked for them at
//! each connection, so that its tools follow its releases. Descriptor sets are stored as [OpenAPI documents](crate::openapi)
//! are.
//!
//! Sources: the gRPC protocol over HTTP/2; `grpc.reflection.v1` and `v1alpha`; `grpc.health.v1`; ProtoJSON Format.

mod call;
mod channel;
mod codec;
mod comments;
mod error;
mod files;
mod foreign_types;
mod meter;
mod method;
mod prepare;
mod proto;
mod reflection;
mod schema;
mod server;
mod status;

pub use channel::{GrpcAccess, checked_url};
pub use error::DescriptorsError;
pub use prepare::prepare;
pub use proto::compile_files;
pub use server::GrpcServer;

#[cfg(test)]
mod tests;
