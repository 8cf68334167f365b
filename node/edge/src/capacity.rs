//! How much of each limit of `[capacity]` is used.

use troupe_protocol::api::{Severity, Warning};

use crate::EdgeState;

/// The alert `TroupeCapacityAlmostUsed` has the same threshold.
const WARNING_PERCENT: usize = 80;

/// A limit and its use.
pub struct Usage {
    /// The name of the setting, without `_max`.
    pub resource: &'static str,
    pub used: usize,
    pub limit: usize,
}

/// The use of each limit that applies to the whole cluster.
pub fn usage(state: &EdgeState) -> [Usage; 6] {
    let (limits, access) = (state.config.capacity.limits(), state.access.counts());
    [
        ("users", access.users, limits.users_max),
        ("groups", access.groups, limits.groups_max),
        ("keys", access.keys, limits.keys_max),
        ("browser_sessions", access.sessions, limits.browser_sessions_max),
        ("secrets", state.vault.count(), limits.secrets_max),
        ("documents", state.documents.count(), limits.documents_max),
    ]
    .map(|(resource, used, limit)| Usage {
        resource,
        used,
        limit,
    })
}

impl Usage {
    pub fn warning(self) -> Option<Warning> {
        let Self {
            resource,
            used,
            limit,
        } = self;
        let things = resource.replace('_', " ");
        (used * 100 >= limit * WARNING_PERCENT).then(|| Warning {
            code: Warning::CAPACITY_ALMOST_USED.to_owned(),
            severity: Severity::Warning,
            text: format!(
                "the cluster has {used} of at most {limit} {things}, and refuses more at the limit; raise \
                 capacity.{resource}_max on all nodes"
            ),
            subject: String::new(),
        })
    }
}
