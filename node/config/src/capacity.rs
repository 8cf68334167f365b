//! `[capacity]`: limits on what the cluster stores.

use serde::{Deserialize, Serialize};
use troupe_protocol::capacity::Capacity;

use super::{Bounded, KIB, MIB};

/// `[capacity]`: see [`Capacity`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CapacityConfig {
    pub users_max: Bounded<1, 10_000_000>,
    pub groups_max: Bounded<1, 10_000_000>,
    pub keys_max: Bounded<1, 10_000_000>,
    pub browser_sessions_max: Bounded<10, 10_000_000>,
    pub secrets_max: Bounded<1, 10_000_000>,
    pub access_rules_max: Bounded<1, 10_000_000>,
    pub servers_max: Bounded<1, 10_000_000>,
    pub tools_max: Bounded<100, 10_000_000>,
    pub documents_max: Bounded<1, 10_000_000>,
    pub documents_per_user_max: Bounded<1, 10_000_000>,
    pub document_bytes_per_user_max: Bounded<KIB, { 100 * MIB * MIB }>,
}

impl Default for CapacityConfig {
    fn default() -> Self {
        const DEFAULT: Capacity = Capacity::DEFAULT;
        Self {
            users_max: const { Bounded::new(DEFAULT.users_max as u64) },
            groups_max: const { Bounded::new(DEFAULT.groups_max as u64) },
            keys_max: const { Bounded::new(DEFAULT.keys_max as u64) },
            browser_sessions_max: const { Bounded::new(DEFAULT.browser_sessions_max as u64) },
            secrets_max: const { Bounded::new(DEFAULT.secrets_max as u64) },
            access_rules_max: const { Bounded::new(DEFAULT.access_rules_max as u64) },
            servers_max: const { Bounded::new(DEFAULT.servers_max as u64) },
            tools_max: const { Bounded::new(DEFAULT.tools_max as u64) },
            documents_max: const { Bounded::new(DEFAULT.documents_max as u64) },
            documents_per_user_max: const { Bounded::new(DEFAULT.documents_per_user_max as u64) },
            document_bytes_per_user_max: const { Bounded::new(DEFAULT.document_bytes_per_user_max) },
        }
    }
}

impl CapacityConfig {
    pub fn limits(&self) -> Capacity {
        Capacity {
            users_max: self.users_max.count(),
            groups_max: self.groups_max.count(),
            keys_max: self.keys_max.count(),
            browser_sessions_max: self.browser_sessions_max.count(),
            secrets_max: self.secrets_max.count(),
            access_rules_max: self.access_rules_max.count(),
            servers_max: self.servers_max.count(),
            tools_max: self.tools_max.count(),
            documents_max: self.documents_max.count(),
            documents_per_user_max: self.documents_per_user_max.count(),
            document_bytes_per_user_max: self.document_bytes_per_user_max.get(),
        }
    }
}
