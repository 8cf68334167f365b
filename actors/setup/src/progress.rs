//! How far setups are applied: which files of the folder, what their tables stated, and which servers wait for secrets.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use troupe_identity::access::StatedRights;
use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ServerName, ServerPatch, Transport};
use troupe_protocol::setup::Setup;
use troupe_protocol::time::Timestamp;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, StoreError, WriteError};

use crate::references::Rename;
use crate::{ObjectId, SetupError, Setups, SourceRecord};

const APPLIED_KEY: &str = "applied";
/// How the keys of servers begin in the tree of sources.
const SERVERS_PREFIX: &str = "servers/";

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// The files of `node.setup_folder` that were last applied.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppliedFolder {
    pub digest: String,
    /// The newest modification time. It grows with each new digest, also if clocks differ.
    pub modified_at: Timestamp,
    /// The ID of the node that had the files.
    pub node: String,
    pub prune: bool,
    pub missing_secrets: Vec<SecretName>,
}

/// What the cluster has applied of its folder. Cheap to clone.
#[derive(Clone)]
pub struct FolderProgress {
    applied: ReplicatedTree<AppliedFolder>,
    differs: Arc<AtomicBool>,
}

impl FolderProgress {
    pub(super) fn open(store: &Store) -> Self {
        Self {
            applied: store.replicated("setup_folder", 1, LIFE_CYCLE),
            differs: Arc::default(),
        }
    }

    /// # Errors
    /// When the store cannot read.
    pub fn applied(&self) -> Result<Option<AppliedFolder>, StoreError> {
        self.applied.get(APPLIED_KEY)
    }

    /// # Errors
    /// When the write fails.
    pub async fn set_applied(&self, applied: &AppliedFolder) -> Result<(), WriteError> {
        self.applied.put(APPLIED_KEY, applied).await
    }

    /// Whether this node has other files than the applied ones.
    pub fn differs(&self) -> bool {
        self.differs.load(Ordering::Relaxed)
    }

    pub fn set_differs(&self, differs: bool) {
        self.differs.store(differs, Ordering::Relaxed);
    }
}

/// A server that a setup has left disabled, because secrets were missing.
pub struct WaitingServer {
    pub name: ServerName,
    /// The secrets that are still missing.
    pub missing: Vec<SecretName>,
    record: SourceRecord,
}

/// Enables the servers that an apply has left waiting.
#[derive(Clone, Copy)]
pub struct ServerRollout<'a> {
    pub(crate) setups: &'a Setups,
}

impl ServerRollout<'_> {
    /// # Errors
    /// When the store cannot read.
    pub fn waiting_servers(self) -> Result<Vec<WaitingServer>, StoreError> {
        let servers = self.setups.parts.registry.view();
        let mut waiting = Vec::new();
        for stored in self.setups.sources.scan_prefix(SERVERS_PREFIX) {
            let (key, record) = stored?;
            let entry = servers.get(&key[SERVERS_PREFIX.len()..]);
            let Some(entry) = entry.filter(|entry| record.waits_for_secrets && !entry.operation.enabled)
            else {
                continue;
            };
            let mut missing = Vec::from_iter(entry.operation.transport.iter().flat_map(Transport::secrets));
            missing.retain(|secret| {
                secret.account_value().is_none()
                    && secret.source_reference().is_none()
                    && !self.setups.parts.sealer.contains(secret)
            });
            let name = entry.name.clone();
            waiting.push(WaitingServer {
                name,
                missing,
                record,
            });
        }
        Ok(waiting)
    }

    /// Enables the waiting servers of a source whose secrets are set now, and changes nothing else. Returns their names.
    ///
    /// # Errors
    /// When a write fails.
    pub async fn enable_waiting(self, source: &str) -> Result<Vec<ServerName>, SetupError> {
        let mut enabled = Vec::new();
        for mut server in self.waiting_servers()? {
            if server.record.source != source || !server.missing.is_empty() {
                continue;
            }
            let patch = ServerPatch {
                enabled: Some(true),
                ..ServerPatch::default()
            };
            self.setups.parts.registry.update(&server.name, patch).await?;
            server.record.waits_for_secrets = false;
            let key = format!("{SERVERS_PREFIX}{}", server.name);
            self.setups.sources.put(&key, &server.record).await?;
            enabled.push(server.name);
        }
        Ok(enabled)
    }
}

/// `enabled` of the servers as their files last had it. A server that waits for secrets was disabled by its file.
pub(super) fn enabled_in_files(sources: &BTreeMap<ObjectId, SourceRecord>) -> BTreeMap<String, bool> {
    let stated = sources.iter().filter_map(|((_, name), record)| {
        let enabled = if record.waits_for_secrets {
            Some(false)
        } else {
            record.enabled
        };
        Some((name.clone(), enabled?))
    });
    stated.collect()
}

/// The rights of the users as their files last had them, with the new names of groups. A removed group is left out, so that it
/// returns with its members.
pub(super) fn rights_in_files(
    sources: &mut BTreeMap<ObjectId, SourceRecord>,
    renames: &[Rename],
    before: &Setup,
) -> BTreeMap<String, StatedRights> {
    let mut all = BTreeMap::new();
    for ((_, name), record) in sources {
        let Some(rights) = &mut record.rights else {
            continue;
        };
        for rename in renames.iter().filter(|rename| rename.table == "groups") {
            for group in rights.groups.iter_mut().filter(|group| **group == rename.old) {
                group.clone_from(&rename.new);
            }
        }
        rights.groups.retain(|group| before.groups.contains_key(group));
        all.insert(name.clone(), rights.clone());
    }
    all
}
