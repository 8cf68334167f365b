//! The sessions in which people have called tools, and the last one of each of their clients. Replicated (tree `server_sessions`).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_cluster::ClusterHandle;
use troupe_protocol::cluster::{ClusterFormat, FormatError};
use troupe_protocol::server::{ServerName, Sharing};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::{VaultError, VaultHandle};
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

use super::last_use::LastUse;
use crate::upstream::call::connection_key::{ConnectionIdentity, ConnectionKey, ConnectionOwner};
use troupe_outbound::sources::ServerSource;

/// How long an unused session is resumed. After that, the next call begins a new one without a notice.
const UNUSED_RETENTION_MS: i64 = 7 * 24 * 3_600_000;
const REMOVE_UNUSED_INTERVAL: Duration = Duration::from_secs(3_600);
/// Short, because the answer of a call waits for the write.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longer instructions are left out of a record; clients get those of the shared connection.
const INSTRUCTIONS_BYTES_MAX: usize = 4 * 1024;
/// Records of one person's clients at one server. The oldest makes room, and its client then counts as a new one.
const USES_OF_PERSON_MAX: usize = 64;

/// A session that has ended must not go on.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::OfIdentity("/owner"), Audit::None);

/// What a connection needs to continue a session.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::upstream) struct ResumableSession {
    pub id: String,
    /// Of the URL and the credentials with which the session was opened.
    pub endpoint_digest: String,
    /// The server's answer to `initialize`.
    pub info: UpstreamInfo,
}

/// The record of a session under `FOLDER/CONNECTION`, or of a client's last use of one under `FOLDER/uses/PERSON/CLIENT+CONNECTION`.
/// A server keeps the name of its folder when it is renamed.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct SessionRecord {
    /// The identity of the person, for an erasure; empty for the session of one client or of all callers.
    owner: String,
    /// Tells the server from others of its name.
    registered_at_ms: i64,
    stored_at_ms: i64,
    /// The [`ResumableSession`] or [`LastUse`] as JSON. Whoever knows a session's ID may be able to use it.
    sealed: String,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum SessionStoreError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("this node cannot reach a majority of the cluster")]
    NoMajority,
}

/// The stored sessions at all servers.
pub struct StoredSessions {
    store: Store,
    tree: ReplicatedTree<SessionRecord>,
    cluster: ClusterHandle,
    vault: VaultHandle,
    pub(super) servers: Arc<dyn ServerSource>,
}

impl fmt::Debug for StoredSessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StoredSessions")
    }
}

fn tree(store: &Store) -> ReplicatedTree<SessionRecord> {
    store.replicated("server_sessions", 1, LIFE_CYCLE)
}

impl StoredSessions {
    /// Declares the tree to the store.
    pub fn open_tree(store: &Store) {
        tree(store);
    }

    pub fn new(
        store: &Store,
        cluster: ClusterHandle,
        vault: VaultHandle,
        servers: Arc<dyn ServerSource>,
    ) -> Self {
        Self {
            store: store.clone(),
            tree: tree(store),
            cluster,
            vault,
            servers,
        }
    }

    fn record_key(&self, server: &ServerName, connection: &ConnectionKey) -> String {
        format!("{}/{}", self.servers.folder(server), connection.path_suffix())
    }

    fn registered_at_ms(&self, server: &ServerName) -> i64 {
        self.servers.registered_at(server).map_or(0, |at| at.unix_ms())
    }

    pub(super) fn restarted_at_ms(&self, server: &ServerName) -> i64 {
        let restarted_at = self.servers.find(server).and_then(|server| server.restarted_at);
        restarted_at.map_or(0, |at| at.unix_ms())
    }

    /// Whether all callers share the server's session, and all nodes agree on that. Below format 5, a node
    /// of release 0.5 has its own.
    pub(super) fn is_shared_by_all(&self, server: &ServerName) -> bool {
        !self.servers.has_default_sharing(server)
            && self.servers.sharing(server) == Sharing::Shared
            && self.cluster.membership().format() >= ClusterFormat::V5
    }

    pub(super) fn contains(&self, server: &ServerName, connection: &ConnectionKey) -> bool {
        self.tree
            .contains(&self.record_key(server, connection))
            .unwrap_or(false)
    }

    pub(super) fn get(
        &self,
        server: &ServerName,
        connection: &ConnectionKey,
    ) -> Result<Option<ResumableSession>, SessionStoreError> {
        let key = self.record_key(server, connection);
        let record = self.tree.get(&key)?;
        let Some(record) = record.filter(|record| record.registered_at_ms == self.registered_at_ms(server))
        else {
            return Ok(None);
        };
        let clear = self.vault.open_text(&purpose(&key), &record.sealed)?;
        Ok(Some(serde_json::from_str(&clear)?))
    }

    pub(super) async fn put(
        &self,
        server: &ServerName,
        connection: &ConnectionKey,
        session: &ResumableSession,
    ) -> Result<(), SessionStoreError> {
        let key = self.record_key(server, connection);
        let mut session = session.clone();
        session
            .info
            .instructions
            .take_if(|text| text.len() > INSTRUCTIONS_BYTES_MAX);
        let owner = match &connection.identity {
            ConnectionIdentity::Principal(identity) => identity.as_str(),
            ConnectionIdentity::Everybody | ConnectionIdentity::Session(_) => "",
        };
        let mut batch = RecordBatch::default();
        self.put_into(&mut batch, server, &key, owner, &serde_json::to_string(&session)?)?;
        self.write(batch).await
    }

    fn put_into(
        &self,
        batch: &mut RecordBatch,
        server: &ServerName,
        key: &str,
        owner: &str,
        clear: &str,
    ) -> Result<(), SessionStoreError> {
        let record = SessionRecord {
            owner: owner.to_owned(),
            registered_at_ms: self.registered_at_ms(server),
            stored_at_ms: clock::unix_ms(),
            sealed: self.vault.seal_text(&purpose(key), clear)?,
        };
        Ok(self.tree.put_into(batch, key, &record)?)
    }

    fn uses_prefix(&self, server: &ServerName, person: &str) -> String {
        let person = ConnectionOwner::Identity(person).digest();
        format!("{}/uses/{person}/", self.servers.folder(server))
    }

    /// The last uses of a person's clients, the latest last. One that cannot be read counts as absent.
    pub(super) fn last_uses(&self, server: &ServerName, person: &str) -> Vec<LastUse> {
        let registered_at_ms = self.registered_at_ms(server);
        let records = self.tree.scan_prefix(&self.uses_prefix(server, person));
        let mut records: Vec<_> = records.flatten().collect();
        records.retain(|(_, record)| record.registered_at_ms == registered_at_ms);
        records.sort_by_key(|(_, record)| record.stored_at_ms);
        let opened = records
            .iter()
            .flat_map(|(key, record)| self.vault.open_text(&purpose(key), &record.sealed));
        opened.flat_map(|clear| serde_json::from_str(&clear)).collect()
    }

    /// Stores a client's use of a session, in place of its uses of the sessions that this one replaces.
    pub(super) async fn put_use(
        &self,
        server: &ServerName,
        person: &str,
        used: &LastUse,
    ) -> Result<(), SessionStoreError> {
        let prefix = self.uses_prefix(server, person);
        let key_of = |used: &LastUse| format!("{prefix}{:016x}{}", used.client, used.connection);
        let key = key_of(used);
        let mut earlier = self.last_uses(server, person);
        earlier.retain(|earlier| key_of(earlier) != key);
        let mut batch = RecordBatch::default();
        for (age, earlier) in earlier.iter().rev().enumerate() {
            let is_replaced = earlier.client == used.client && used.replaces(earlier);
            if is_replaced || age + 1 >= USES_OF_PERSON_MAX {
                self.tree.remove_into(&mut batch, &key_of(earlier));
            }
        }
        self.put_into(&mut batch, server, &key, person, &serde_json::to_string(used)?)?;
        self.write(batch).await
    }

    pub(super) async fn remove(
        &self,
        server: &ServerName,
        connection: &ConnectionKey,
    ) -> Result<(), SessionStoreError> {
        let key = self.record_key(server, connection);
        if !self.tree.contains(&key)? {
            return Ok(());
        }
        let mut batch = RecordBatch::default();
        self.tree.remove_into(&mut batch, &key);
        self.write(batch).await
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), SessionStoreError> {
        self.cluster
            .membership()
            .format()
            .require(ClusterFormat::V5, "a stored session")?;
        if !self.cluster.holds_lease() {
            return Err(SessionStoreError::NoMajority);
        }
        Ok(self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }
}

/// Removes the records of unused sessions from time to time, on the leader.
pub(in crate::upstream) async fn remove_unused(sessions: Option<Arc<StoredSessions>>) {
    let Some(sessions) = sessions else { return };
    loop {
        tokio::time::sleep(REMOVE_UNUSED_INTERVAL).await;
        if !sessions.cluster.leads() {
            continue;
        }
        let records = sessions.tree.scan_versioned("").flatten();
        let unused: Vec<_> = records
            .filter(|(_, record)| clock::unix_ms() - record.value.stored_at_ms > UNUSED_RETENTION_MS)
            .collect();
        for (key, record) in unused {
            let mut batch = RecordBatch::default();
            sessions.tree.guard_into(&mut batch, &key, Some(record.version));
            sessions.tree.remove_into(&mut batch, &key);
            if let Err(error) = sessions.write(batch).await {
                tracing::debug!(%error, "cannot remove an unused session");
                break;
            }
        }
    }
}

fn purpose(key: &str) -> String {
    format!("server session {key}")
}
