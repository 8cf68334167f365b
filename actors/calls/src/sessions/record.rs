//! The replicated part of a session: enough to resume it after the failure of its node.
//!
//! A record is written when the client comes back after `initialize` (clients that vanish cost the log nothing), before
//! it gets an answer; then only when it subscribes to resources, and removed with the session. Only the session's
//! node knows the time of the last request: after a failure the idle time starts again.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_protocol::mcp::{ClientCapabilities, ProtocolVersion};
use troupe_protocol::server::ServerName;

use super::session::{NewSession, Session};
use crate::endpoint::McpEndpoint;

/// The tree's name and the version of its records.
pub(super) const TREE: &str = "mcp_sessions";
pub(super) const SCHEMA_VERSION: u16 = 1;
/// Maximum size of the subscriptions in a record, in bytes; further ones are lost with the session's node.
const SUBSCRIPTIONS_BYTES_MAX: usize = 32 * 1024;

/// A session without what belongs to the moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionRecord {
    owner: String,
    /// The server at whose endpoint it was opened; nothing for all servers together.
    server: Option<ServerName>,
    /// Whether that is a virtual server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_virtual: bool,
    protocol_version: String,
    client_capabilities: String,
    client: String,
    /// The addresses of the resources to which the client is subscribed.
    subscriptions: Vec<String>,
    /// Absent before format 5, whose lists were the first to declare the notice.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_notice_declared: bool,
}

impl SessionRecord {
    pub(super) fn of(session: &Session) -> Self {
        let settled = &session.settled;
        let mut bytes = 0;
        let mut subscriptions = session.subscriptions();
        subscriptions.retain(|uri| {
            bytes += uri.len();
            bytes <= SUBSCRIPTIONS_BYTES_MAX
        });
        Self {
            owner: settled.owner.to_string(),
            server: match &settled.endpoint {
                McpEndpoint::Aggregate => None,
                McpEndpoint::Server(server) | McpEndpoint::Virtual(server) => Some(server.clone()),
            },
            is_virtual: matches!(settled.endpoint, McpEndpoint::Virtual(_)),
            protocol_version: settled.protocol_version.to_string(),
            client_capabilities: settled.client_capabilities.as_str().to_owned(),
            client: settled.client.to_string(),
            subscriptions,
            is_notice_declared: session.is_notice_declared,
        }
    }

    /// Whether it is this owner's.
    pub(super) fn is_of(&self, owner: &(impl PartialEq<str> + ?Sized)) -> bool {
        *owner == *self.owner
    }

    /// What `initialize` settled, and the subscriptions.
    pub(super) fn into_parts(self) -> (NewSession, Vec<String>) {
        let capabilities = RawValue::from_string(self.client_capabilities).map(ClientCapabilities::new);
        let settled = NewSession {
            owner: self.owner.into(),
            endpoint: match self.server {
                None => McpEndpoint::Aggregate,
                Some(server) if self.is_virtual => McpEndpoint::Virtual(server),
                Some(server) => McpEndpoint::Server(server),
            },
            protocol_version: self
                .protocol_version
                .parse()
                .unwrap_or(ProtocolVersion::LATEST_LEGACY),
            client_capabilities: capabilities.unwrap_or_default(),
            client: Arc::from(self.client),
        };
        (settled, self.subscriptions)
    }
}
