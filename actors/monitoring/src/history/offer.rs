//! What the health evaluator knows of a server, apart from its calls.

use std::collections::{BTreeMap, BTreeSet};

use troupe_policy::OTHER;
use troupe_protocol::access::SecretName;

/// A server that is in service.
#[derive(Debug, Clone, Default)]
pub struct ActiveServer {
    pub kind: ServerKind,
    /// The time of its registration. Earlier calls went to another server of this name.
    pub since_us: i64,
    /// Empty if they are unknown.
    pub tools: BTreeSet<String>,
    /// Whether its calls are meant to outlast their callers' patience.
    pub has_long_calls: bool,
    pub has_personal_accounts: bool,
    /// Whether a guard holds back tools whose definitions have changed.
    pub has_held_tools: bool,
    /// The secret that holds its credentials, if that is certain.
    pub credentials: Option<SecretName>,
    /// A secret that it needs, and that is not set.
    pub missing_secret: Option<SecretName>,
    /// Its last restart, or the last change of its settings or secrets.
    pub changed_us: i64,
    /// Its last health check, if it has passed that; otherwise 0.
    pub checked_us: i64,
    /// The end of the last outage that its health checks have seen; 0 without one.
    pub outage_ended_us: i64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServerKind {
    #[default]
    Builtin,
    Process,
    Url,
}

impl ActiveServer {
    pub(super) fn has_tool(&self, tool: &str) -> bool {
        !["", OTHER].contains(&tool) && (self.tools.is_empty() || self.tools.contains(tool))
    }
}

/// By the name of the server.
pub type ActiveServers = BTreeMap<String, ActiveServer>;
