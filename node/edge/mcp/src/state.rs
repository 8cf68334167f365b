//! The state of the MCP endpoints.

use std::ops::Deref;

use troupe_calls::{Gateway, SessionsHandle};
use troupe_edge::EdgeState;
use troupe_router::RouterHandle;
use troupe_runtime::{OpaqueArc, Timers};

use crate::streams::OpenStreams;

/// Shared by the handlers; cheap to clone.
#[derive(Clone)]
pub struct McpState(OpaqueArc<McpContext>);

/// See [`McpState`].
pub struct McpContext {
    pub edge: EdgeState,
    pub gateway: Gateway,
    /// The sessions of legacy clients.
    pub sessions: SessionsHandle,
    /// Knows which tools only read.
    pub router: RouterHandle,
    /// The streams of clients of the first revision.
    pub(crate) http_sse_2024_11_05: OpenStreams,
    /// For the time at which a response to a call becomes a stream.
    pub(crate) timers: Timers,
}

impl Deref for McpState {
    type Target = McpContext;

    fn deref(&self) -> &McpContext {
        &self.0
    }
}

impl Deref for McpContext {
    type Target = EdgeState;

    fn deref(&self) -> &EdgeState {
        &self.edge
    }
}

impl McpState {
    pub fn new(edge: EdgeState, gateway: Gateway, sessions: SessionsHandle, router: RouterHandle) -> Self {
        Self(OpaqueArc::new(McpContext {
            edge,
            gateway,
            sessions,
            router,
            http_sse_2024_11_05: OpenStreams::default(),
            timers: Timers::default(),
        }))
    }
}
