//! The router, built on first use.
//!
//! Describing the whole API takes as long as the rest of a start, and calls of MCP clients do not pass the router. So
//! the router is built on first use.

use std::sync::{Arc, LazyLock};

use axum::Router;

/// The router of a node. Cheap to clone.
///
/// MCP messages bypass the router, so a restarted node answers them before it is built.
#[derive(Clone)]
pub struct LazyRouter(Arc<LazyLock<Router, Box<dyn FnOnce() -> Router + Send>>>);

impl LazyRouter {
    /// The router that this function builds later.
    pub fn new(build: impl FnOnce() -> Router + Send + 'static) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(build))))
    }

    /// The router. The first call builds it.
    pub fn router(&self) -> Router {
        Router::clone(&self.0)
    }
}
