//! What a node publishes about a server that it runs.

use serde::Deserialize;
use serde::Serialize;
use std::sync::Arc;
use troupe_cluster::shared_status::SharedStatus;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::LogLine;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_protocol::upstream::UpstreamState;
use troupe_sandbox::Refusal;

/// The information of a server is published up to this length, in bytes.
const INSTRUCTIONS_BYTES_MAX: usize = 16 * 1024;

/// News about a server that runs on the sending node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::upstream) enum UpstreamNews {
    /// The state of its connection, and the server's information.
    State(UpstreamState, Option<Arc<UpstreamInfo>>),
    /// One of its lists has changed.
    ListChanged(ListKind),
    /// A resource has changed.
    ResourceUpdated(String),
    /// The last lines of the server's log.
    Log(Vec<LogLine>),
    /// What its sandbox has refused.
    Refusals(Vec<Refusal>),
}

impl UpstreamNews {
    /// Publishes news to the other nodes.
    pub fn publish(&self, server: &ServerName, shared_status: &SharedStatus) {
        match self {
            Self::State(state, info) => {
                let is_long = |info: &Arc<UpstreamInfo>| {
                    let instructions = info.instructions.as_ref().map_or(0, String::len);
                    instructions > INSTRUCTIONS_BYTES_MAX
                };
                let info = info.clone().filter(|info| !is_long(info));
                shared_status.publish_json(server.as_str(), &(server, Self::State(state.clone(), info)));
            }
            Self::ListChanged(kind) => {
                shared_status.publish_json(format!("{server} {kind}"), &(server, self))
            }
            Self::ResourceUpdated(uri) => {
                shared_status.publish_json(format!("{server} {uri}"), &(server, self))
            }
            Self::Log(_) => shared_status.publish_json(format!("{server} .log"), &(server, self)),
            Self::Refusals(_) => shared_status.publish_json(format!("{server} .refusals"), &(server, self)),
        }
    }
}
