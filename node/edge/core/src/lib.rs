//! The port for people and clients, and what all its routes have in common. It decides only about access and limits.
//!
//! The routes are in `troupe-edge-mcp`, `troupe-edge-api` and `troupe-edge-openai`. Each adds the handles that it needs to
//! [`EdgeState`].
//!
//! # Layout
//! - [`port`]: connections and their limits; [`connections`]: their number; [`certificates`]: TLS certificates
//! - [`address`]: the addresses at which people and clients reach the node; `client_address`: the addresses of clients
//! - [`trace`]: the layer around every request; [`auth`], [`rules`], `origin`, `cors`: its checks; [`caller`]: their result
//! - [`resource`]: OAuth metadata; [`audited`]: the audit log; [`per_minute`]: bounds for callers without credentials
//! - [`endings`]: refused requests in the history of calls
//! - [`consistency`]: the wait until all nodes show a change; [`withdrawals`]: nodes that are out of date
//! - [`body`], [`extract`]: requests; [`headers`], [`sse`], [`problem`], [`jsonrpc_problem`], [`scim_problem`]: responses
//! - [`peer`]: HTTP between nodes
//!
//! Order of the layers, from the outside in: correlation ID and security headers, panic handler, host and origin check, caller
//! and role, then compression, the wait for other nodes and timeout (these only for the API), handler.

#![recursion_limit = "256"]

pub mod address;
pub mod audited;
pub mod auth;
pub mod body;
pub mod caller;
pub mod certificates;
mod client_address;
pub mod connections;
pub mod consistency;
mod cors;
mod delivery;
pub mod endings;
pub mod extract;
pub mod headers;
pub mod jsonrpc_problem;
mod origin;
pub mod peer;
pub mod per_minute;
pub mod port;
pub mod problem;
pub mod resource;
pub mod rules;
pub mod scim_problem;
pub mod scim_reports;
pub mod sse;
pub mod state;
pub mod trace;
pub mod withdrawals;

use axum::{Router, middleware};
use http::{Method, Uri};
use troupe_protocol::error::Code;

pub use caller::{Caller, Proof};
pub use extract::{ApiJson, ApiPath, ApiQuery};
pub use problem::{ApiError, ApiResult};
pub use state::EdgeState;

/// These routes behind the checks that every request passes.
pub fn checked(routes: Router, state: EdgeState) -> Router {
    routes
        .method_not_allowed_fallback(method_not_allowed)
        .layer(middleware::from_fn_with_state(state, trace::correlate))
}

async fn method_not_allowed(method: Method, uri: Uri) -> ApiError {
    ApiError::new(
        Code::MethodNotAllowed,
        format!("{} does not support {method}; see the Allow header", uri.path()),
    )
}
