//! The sessions in which people have called tools, and the last one of each of their clients. Replicated (tree `server_sessions`).

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_cluster::ClusterHandle;
use troupe_protocol::server::{ServerName, Sharing};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::{VaultError, VaultHandle};
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

use super::last_use::{LastUse, NamedClient};
use crate::upstream::connection_key::{ConnectionKey, ConnectionOwner};
use crate::upstream::in_flight::CallerId;
use troupe_outbound::sources::ServerSource;

/// How long an unused session is resumed. After that, the next call begins a new one without a notice.
const UNUSED_RETENTION_MS: i64 = 7 * 24 * 3_600_000;
/// How long the records of an MCP session stay if it is not among the open ones. It may have begun since these were listed.
const ENDED_RETENTION_MS: i64 = 3_600_000;
/// Short, because the answer of a call waits for the write.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longer instructions are left out of a record; clients get those of the shared connection.
const INSTRUCTIONS_BYTES_MAX: usize = 4 * 1024;
/// Records of one person's clients at one server. The oldest makes room, and its client then counts as a new one.
const USES_OF_PERSON_MAX: usize = 64;
/// Records of windows that have vanished, and may only be asleep. The oldest are removed early.
const RECORDS_OF_SILENT_WINDOWS_MAX: usize = 100_000;
const REMOVALS_PER_WRITE_MAX: usize = 256;
/// The beginnings of the keys of named clients. No folder of a server has such a name.
const WINDOWS: &str = "@window";
const SESSIONS: &str = "@session";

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
/// A server keeps the name of its folder when it is renamed. The keys of a named client begin with `@window/ID/` or `@session/ID/`,
/// and have no person, so that its end finds them all.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct SessionRecord {
    /// The identity of the person, for an erasure; empty for the session of an MCP session or of all callers.
    owner: String,
    /// Tells the server from others of its name.
    registered_at_ms: i64,
    stored_at_ms: i64,
    /// The [`ResumableSession`] or [`LastUse`] as JSON. Whoever knows a session's ID may be able to use it.
    sealed: String,
}

#[derive(Debug, thiserror::Error)]
pub(in crate::upstream) enum SessionStoreError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("this node cannot reach a majority of the cluster")]
    NoMajority,
}

/// The stored sessions at all servers.
pub struct StoredSessions {
    store: Store,
    tree: ReplicatedTree<SessionRecord>,
    pub cluster: ClusterHandle,
    vault: VaultHandle,
    pub servers: Arc<dyn ServerSource>,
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
        let folder = self.servers.folder(server);
        match connection.identity.window().map(NamedClient::Window) {
            Some(window) => format!("{}{folder}/{}", prefix_of(window), connection.profile_suffix()),
            None => format!("{folder}/{}", connection.path_suffix()),
        }
    }

    fn registered_at_ms(&self, server: &ServerName) -> i64 {
        self.servers.registered_at(server).map_or(0, |at| at.unix_ms())
    }

    pub(in crate::upstream) fn restarted_at_ms(&self, server: &ServerName) -> i64 {
        let restarted_at = self.servers.find(server).and_then(|server| server.restarted_at);
        restarted_at.map_or(0, |at| at.unix_ms())
    }

    /// Whether all callers share the server's session.
    pub(in crate::upstream) fn is_shared_by_all(&self, server: &ServerName) -> bool {
        !self.servers.has_default_sharing(server) && self.servers.sharing(server) == Sharing::Shared
    }

    /// Whether a person has a session at the server that all of this person's clients continue.
    pub(in crate::upstream) fn has_sessions_of_people(&self, server: &ServerName) -> bool {
        let folder = self.servers.folder(server);
        let uses = format!("{folder}/uses/");
        let registered_at_ms = self.registered_at_ms(server);
        let mut records = self.tree.scan_prefix(&format!("{folder}/")).flatten();
        records.any(|(key, record)| {
            !key.starts_with(&uses) && !record.owner.is_empty() && record.registered_at_ms == registered_at_ms
        })
    }

    pub(in crate::upstream) fn contains(&self, server: &ServerName, connection: &ConnectionKey) -> bool {
        self.tree
            .contains(&self.record_key(server, connection))
            .unwrap_or(false)
    }

    pub(in crate::upstream) fn get(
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

    pub(in crate::upstream) async fn put(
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
        let owner = connection.identity.person().unwrap_or_default();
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

    fn uses_prefix(&self, server: &ServerName, person: &str, named: Option<NamedClient>) -> String {
        if let Some(client) = named {
            return self.own_uses_prefix(server, client);
        }
        let person = ConnectionOwner::Identity(person).digest();
        format!("{}/uses/{person}/", self.servers.folder(server))
    }

    fn own_uses_prefix(&self, server: &ServerName, client: NamedClient) -> String {
        format!("{}{}/uses/", prefix_of(client), self.servers.folder(server))
    }

    /// Whether the client has called a tool over such a connection.
    pub(in crate::upstream) fn has_use(
        &self,
        server: &ServerName,
        client: NamedClient,
        connection: &ConnectionKey,
    ) -> bool {
        let prefix = self.own_uses_prefix(server, client);
        let key = use_key(&prefix, client.caller().0, &connection.client_suffix());
        self.tree.contains(&key).unwrap_or(false)
    }

    /// The last uses of a named client, or else of the person's other clients, the latest last. One that cannot be read counts as absent.
    pub(in crate::upstream) fn last_uses(
        &self,
        server: &ServerName,
        person: &str,
        named: Option<NamedClient>,
    ) -> Vec<LastUse> {
        let registered_at_ms = self.registered_at_ms(server);
        let records = self.tree.scan_prefix(&self.uses_prefix(server, person, named));
        let mut records: Vec<_> = records.flatten().collect();
        records.retain(|(_, record)| record.registered_at_ms == registered_at_ms);
        records.sort_by_key(|(_, record)| record.stored_at_ms);
        let opened = records
            .iter()
            .flat_map(|(key, record)| self.vault.open_text(&purpose(key), &record.sealed));
        opened.flat_map(|clear| serde_json::from_str(&clear)).collect()
    }

    /// Stores a client's use of a session, in place of its uses of the sessions that this one replaces.
    pub(in crate::upstream) async fn put_use(
        &self,
        server: &ServerName,
        person: &str,
        named: Option<NamedClient>,
        used: &LastUse,
    ) -> Result<(), SessionStoreError> {
        let prefix = self.uses_prefix(server, person, named);
        let key_of = |used: &LastUse| use_key(&prefix, used.client, &used.connection);
        let key = key_of(used);
        let mut earlier = self.last_uses(server, person, named);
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

    pub(in crate::upstream) async fn remove(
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

    /// Removes the records of a client that has ended. Those that stay are removed later, as unused.
    pub(in crate::upstream) async fn remove_client(&self, client: NamedClient) {
        // Another node may have stored the client's last call a moment ago.
        if self.cluster.holds_lease()
            && let Err(error) = self.tree.linearize(Deadline::within(WRITE_TIMEOUT)).await
        {
            tracing::debug!(%error, "cannot read the latest records of a client that has ended");
        }
        let records = self.tree.scan_prefix(&prefix_of(client));
        let keys: Vec<String> = records.flatten().map(|(key, _)| key).collect();
        for keys in keys.chunks(REMOVALS_PER_WRITE_MAX) {
            let mut batch = RecordBatch::default();
            for key in keys {
                self.tree.remove_into(&mut batch, key);
            }
            if let Err(error) = self.write(batch).await {
                return tracing::debug!(%error, "cannot remove the records of a client that has ended");
            }
        }
    }

    /// The batches that remove unused records. `open` are the open windows and MCP sessions.
    pub(in crate::upstream) fn removals(&self, open: &HashSet<CallerId>) -> Vec<RecordBatch> {
        let mut unused = Vec::new();
        let mut of_silent_windows = Vec::new();
        for (key, record) in self.tree.scan_versioned("").flatten() {
            let age_ms = clock::unix_ms() - record.value.stored_at_ms;
            match retention(&key, age_ms, open) {
                RecordRetention::Keep => {}
                RecordRetention::KeepIfRoom => of_silent_windows.push((age_ms, key, record.version)),
                RecordRetention::Remove => unused.push((age_ms, key, record.version)),
            }
        }
        of_silent_windows.sort_by_key(|(age_ms, ..)| *age_ms);
        unused.extend(of_silent_windows.into_iter().skip(RECORDS_OF_SILENT_WINDOWS_MAX));
        let mut batches = Vec::new();
        for records in unused.chunks(REMOVALS_PER_WRITE_MAX) {
            let mut batch = RecordBatch::default();
            for (_, key, version) in records {
                self.tree.guard_into(&mut batch, key, Some(*version));
                self.tree.remove_into(&mut batch, key);
            }
            batches.push(batch);
        }
        batches
    }

    pub(in crate::upstream) async fn write(&self, batch: RecordBatch) -> Result<(), SessionStoreError> {
        if !self.cluster.holds_lease() {
            return Err(SessionStoreError::NoMajority);
        }
        Ok(self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await?)
    }
}

#[derive(Debug, PartialEq, Eq)]
enum RecordRetention {
    Keep,
    KeepIfRoom,
    Remove,
}

fn retention(key: &str, age_ms: i64, open: &HashSet<CallerId>) -> RecordRetention {
    let mut segments = key.split('/');
    let kind = segments.next();
    let id = segments.next().and_then(|id| u64::from_str_radix(id, 16).ok());
    let is_open = id.is_some_and(|id| open.contains(&CallerId(id)));
    match kind {
        Some(WINDOWS | SESSIONS) if is_open => RecordRetention::Keep,
        _ if age_ms > UNUSED_RETENTION_MS => RecordRetention::Remove,
        Some(SESSIONS) if age_ms > ENDED_RETENTION_MS => RecordRetention::Remove,
        Some(WINDOWS) => RecordRetention::KeepIfRoom,
        _ => RecordRetention::Keep,
    }
}

fn prefix_of(client: NamedClient) -> String {
    let kind = match client {
        NamedClient::Window(_) => WINDOWS,
        NamedClient::Session(_) => SESSIONS,
    };
    format!("{kind}/{:016x}/", client.caller().0)
}

fn use_key(prefix: &str, client: u64, connection: &str) -> String {
    format!("{prefix}{client:016x}{connection}")
}

fn purpose(key: &str) -> String {
    format!("server session {key}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_protocol::access::WindowId;

    #[test]
    fn a_silent_window_keeps_its_records_for_a_week_and_an_open_one_for_good() {
        let window = NamedClient::Window(WindowId(1));
        let session = NamedClient::Session(CallerId(2));
        let of = |client, days: i64, open: &[CallerId]| {
            let key = format!("{}shop/uses/", prefix_of(client));
            retention(&key, days * 24 * 3_600_000, &open.iter().copied().collect())
        };
        assert_eq!(of(window, 30, &[window.caller()]), RecordRetention::Keep);
        assert_eq!(of(window, 6, &[]), RecordRetention::KeepIfRoom);
        assert_eq!(of(window, 8, &[]), RecordRetention::Remove);
        assert_eq!(of(session, 30, &[session.caller()]), RecordRetention::Keep);
        assert_eq!(of(session, 1, &[window.caller()]), RecordRetention::Remove);
    }
}
