//! What the health evaluator knows of a server, apart from its calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_policy::OTHER;
use troupe_protocol::access::SecretName;
use troupe_protocol::crash_series::CrashSeries;
use troupe_protocol::failure::FailureCause;
use troupe_protocol::health::{BlockingCall, HealthReport};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::StartStep;

/// A server that is in service.
#[derive(Debug, Clone, Default)]
pub struct ActiveServer {
    pub kind: ServerKind,
    /// The time of its registration. Earlier calls went to another server of this name.
    pub since_us: i64,
    /// Empty if they are unknown.
    pub tools: BTreeSet<String>,
    pub has_personal_accounts: bool,
    /// With personal accounts: the user of each key that has one, by their names.
    pub users_of_keys: Arc<BTreeMap<String, String>>,
    /// Whether a guard holds back tools whose definitions have changed.
    pub has_held_tools: bool,
    /// The secret that holds its credentials, if that is certain.
    pub credentials: Option<SecretName>,
    /// A secret that it needs, and that is not set.
    pub missing_secret: Option<SecretName>,
    /// Whether it is allowed hosts that the sandbox of its node cannot enforce. Known only during an outage.
    pub cannot_allow_hosts: bool,
    pub start_obstacle: Option<StartObstacle>,
    /// Whether its last health check has found that its files keep it on a node that is away.
    pub waits_for_node: bool,
    /// The command that takes back the last change of its package, if it has not answered since.
    pub undo_command: Option<String>,
    /// Its last restart, or the last change of its settings or secrets.
    pub changed_us: i64,
    /// Its last health check, if it has passed that; otherwise 0.
    pub checked_us: i64,
    /// The end of the last outage that its health checks have seen; 0 without one.
    pub outage_ended_us: i64,
    pub crashes: Option<CrashSeries>,
    /// How its last process ended, as every user may read it.
    pub crash_reason: Option<String>,
    pub tools_lost_at: Option<Timestamp>,
    pub blocking_call: Option<BlockingCall>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServerKind {
    #[default]
    Builtin,
    Process,
    Url,
}

/// What keeps a process from starting, although its command may be right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartObstacle {
    Installation,
    Sandbox,
    SlowStart,
}

impl StartObstacle {
    /// As the last health check has seen it.
    pub fn of(report: &HealthReport) -> Option<Self> {
        // A later start is only the next attempt after a failure.
        if let Some(progress) = &report.starting
            && Some(progress.since) <= report.last_probe
        {
            return Some(match progress.step {
                StartStep::WaitingToInstall | StartStep::InstallingPackages => Self::Installation,
                StartStep::Starting => Self::SlowStart,
            });
        }
        match report.last_failure()?.cause {
            _ if report.failures_in_a_row == 0 => None,
            FailureCause::Installation => Some(Self::Installation),
            FailureCause::Sandbox { .. } | FailureCause::HostsNotEnforceable => Some(Self::Sandbox),
            _ => None,
        }
    }
}

impl ActiveServer {
    /// Whose account a client uses.
    pub(super) fn person_of<'a>(&'a self, client: &'a str) -> &'a str {
        match self.users_of_keys.get(client) {
            Some(user) => user,
            None => client.strip_prefix("oauth:").unwrap_or(client),
        }
    }

    pub(super) fn has_tool(&self, tool: &str) -> bool {
        !["", OTHER].contains(&tool) && (self.tools.is_empty() || self.tools.contains(tool))
    }
}

/// By the name of the server.
pub type ActiveServers = BTreeMap<String, ActiveServer>;
