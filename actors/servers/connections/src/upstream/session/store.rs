//! The sessions in which people have called tools. Replicated (tree `server_sessions`).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_cluster::ClusterHandle;
use troupe_protocol::cluster::{ClusterFormat, FormatError};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;
use troupe_secrets::vault::{VaultError, VaultHandle};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

use crate::upstream::call::connection_key::{ConnectionKey, Identity};
use crate::upstream::sources::ServerSource;

/// How long an unused session is resumed. After that, the next call begins a new one without a notice.
const UNUSED_KEPT_MS: i64 = 7 * 24 * 3_600_000;
const REMOVE_UNUSED_EVERY: Duration = Duration::from_secs(3_600);
/// Short, because the answer of a call waits for the write.
const WRITE_WITHIN: Duration = Duration::from_secs(2);
/// Longer instructions are left out of a record; clients get those of the shared connection.
const INSTRUCTIONS_BYTES_MAX: usize = 4 * 1024;

/// What a connection needs to continue a session.
#[derive(Clone, Serialize, Deserialize)]
pub(in crate::upstream) struct ResumableSession {
    pub id: String,
    /// Of the URL and the credentials with which the session was opened.
    pub endpoint_digest: String,
    /// The server's answer to `initialize`.
    pub info: UpstreamInfo,
}

/// The record under `FOLDER/CONNECTION`. A server keeps the name of its folder when it is renamed.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct SessionRecord {
    /// The identity of the person, for an erasure; empty for the session of one client.
    owner: String,
    /// Tells the server from others of its name.
    registered_at_ms: i64,
    stored_at_ms: i64,
    /// The [`ResumableSession`] as JSON. Whoever knows its ID may be able to use it.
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
    store.replicated("server_sessions", 1)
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
        let record = SessionRecord {
            owner: match &connection.identity {
                Identity::Principal(identity) => identity.clone(),
                Identity::Everybody | Identity::Session(_) => String::new(),
            },
            registered_at_ms: self.registered_at_ms(server),
            stored_at_ms: now_ms(),
            sealed: self
                .vault
                .seal_text(&purpose(&key), &serde_json::to_string(&session)?)?,
        };
        let mut batch = RecordBatch::default();
        self.tree.put_into(&mut batch, &key, &record)?;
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
            .write_records(batch, Deadline::within(WRITE_WITHIN))
            .await?)
    }
}

/// Removes the records of unused sessions from time to time, on the leader.
pub(in crate::upstream) async fn remove_unused(sessions: Option<Arc<StoredSessions>>) {
    let Some(sessions) = sessions else { return };
    loop {
        tokio::time::sleep(REMOVE_UNUSED_EVERY).await;
        if !sessions.cluster.leads() {
            continue;
        }
        let records = sessions.tree.scan_versioned("").flatten();
        let unused: Vec<_> = records
            .filter(|(_, record)| now_ms() - record.value.stored_at_ms > UNUSED_KEPT_MS)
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

fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
