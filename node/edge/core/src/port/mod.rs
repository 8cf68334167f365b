//! The port: accepts connections, and passes their requests to the routes.
//!
//! # Layout
//! - [`actor`], [`listener`]: the listening socket and its connections; [`tls`]: encryption
//! - `head_limit`, `stall`, `header_timeout`: the limits of a connection
//! - [`peers`]: the same for requests of other nodes
//! - `pages`: the router, built on first use

pub mod actor;
mod head_limit;
mod header_timeout;
pub mod listener;
mod pages;
pub mod peers;
mod stall;
pub mod tls;

use crate::client_address::client_address;
use crate::state::EdgeState;
use axum::extract::{ConnectInfo, Request};
use axum::response::Response;
use futures::future::BoxFuture;
pub use pages::LazyRouter;
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::sync::Arc;
use tower::ServiceExt;

/// Marks a request whose path ended with a slash: its client resolves relative addresses one level deeper.
#[derive(Debug, Clone, Copy)]
pub struct FinalSlash;

/// What the port needs of the MCP endpoints beside their routes.
pub trait McpEndpoints: Send + Sync {
    /// Answers the message of a client, after the same checks as for all other requests. Any other request is handed back.
    fn answer_message(&self, request: Request) -> ControlFlow<ResponseFuture, Request>;

    /// Ends the sessions, with their running calls, of owners who have lost their access. Runs until cancelled.
    fn end_sessions_without_owner(&self) -> BoxFuture<'static, ()>;
}

/// Handles requests. Cheap to clone.
///
/// Messages of MCP clients, which are frequent, bypass the router, because it would take nearly a tenth of the time of a call.
#[derive(Clone)]
pub struct Port {
    pub state: EdgeState,
    pub pages: LazyRouter,
    pub mcp: Arc<dyn McpEndpoints>,
}

impl Port {
    /// Responds to a request of the client at this address.
    pub fn answer(&self, peer: SocketAddr, mut request: Request) -> ResponseFuture {
        if let Some(uri) = self.state.address.without_path(request.uri()) {
            if request.uri().path().ends_with('/') {
                request.extensions_mut().insert(FinalSlash);
            }
            *request.uri_mut() = uri;
        }
        let mut request = match self.mcp.answer_message(request) {
            ControlFlow::Break(answered) => return answered,
            ControlFlow::Continue(request) => request,
        };
        let client = client_address(peer, request.headers(), &self.state.config.edge.trusted_proxies);
        request.extensions_mut().insert(ConnectInfo(client));
        let answered = self.pages.router().oneshot(request);
        Box::pin(async move {
            match answered.await {
                Ok(response) => response,
                Err(never) => match never {},
            }
        })
    }
}

/// A pending response. Boxed, so that an idle connection reserves no memory for it.
pub type ResponseFuture = Pin<Box<dyn Future<Output = Response> + Send>>;
