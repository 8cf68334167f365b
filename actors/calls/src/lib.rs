//! The path of a call from an MCP client to the connection of a server, and back.
//!
//! # Layout
//! - [`gateway`]: from a client's request to its answer, at every [`endpoint`]; `answer`: what the client gets
//! - [`translation`]: lists and results as a client of another era, or of several servers, must see them
//! - [`suspended`]: calls that stand still while a modern client gathers what a legacy server asks
//! - [`sessions`]: the sessions of legacy clients
//! - [`notices`]: notifications to clients
//!
//! Nothing here knows HTTP: bodies, headers and streams belong to `troupe_edge_mcp`.

// The future of a call contains the futures that connect and log in to its server.
#![recursion_limit = "256"]

mod answer;
pub mod endpoint;
pub mod gateway;
pub mod notices;
pub mod sessions;
pub mod suspended;
#[cfg(test)]
mod tests;
pub mod translation;

pub use answer::{GatewayResponse, NotBegun};
pub use endpoint::McpEndpoint;
pub use gateway::introduction::ServerIntroduction;
pub use gateway::refusal::GatewayRefusal;
pub use gateway::subscriptions::ClientSubscription;
pub use gateway::{ClientRequest, Gateway, GatewayLimits, McpClient};
pub use notices::{Notice, NoticeFeed, Notices};
pub use sessions::messages::{FoundSession, SessionError, SessionMessage, SessionsHandle, Unhurried};
pub use sessions::placed::SessionPlace;
pub use sessions::replay::{EventId, NotReplayable, StreamNumber};
pub use sessions::session::{
    CALLS_IN_FLIGHT_MAX, CallInSession, NewSession, SUBSCRIPTIONS_MAX, Session, StreamInSession,
};
pub use sessions::session_id::SessionId;
pub use sessions::state::SessionLimits;
