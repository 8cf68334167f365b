//! Events of connections, for the rest of the node.

use troupe_protocol::failure::Failure;
use troupe_protocol::mcp::Era;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;

/// An event of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpstreamEvent {
    /// The server is connected.
    Up {
        server: ServerName,
        /// The protocol generation of the connection.
        era: Era,
    },
    /// The connection was lost or closed, or connecting failed.
    Down {
        server: ServerName,
        reason: Box<Failure>,
    },
    /// A list of the server has changed.
    ListChanged { server: ServerName, kind: ListKind },
    /// A subscribed resource has changed.
    ResourceUpdated { server: ServerName, uri: String },
}
