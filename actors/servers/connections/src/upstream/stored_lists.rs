//! The last lists of all servers. They answer for a server that is late, and for an idle process after a restart. Replicated.
//!
//! The node that has read a list queues it, and one task writes those that have changed. So no request waits for a write. Shared
//! lists are also cached, which is all there is while the cluster has no majority.
//!
//! A list is valid only for its *origin*: the server's registration, its transport, and the secrets of the connection. Readers
//! compare the origin, so a list of another command, URL or account is never served, even before its record is removed.
//!
//! # Layout
//! - `record`: keys and records; `recheck_queue`: the servers whose tools are to be read again

pub(super) mod recheck_queue;
pub(super) mod record;

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use troupe_protocol::access::SecretName;
use troupe_protocol::mcp::ListKind;
use troupe_protocol::server::{Accounts, ServerName, Transport};
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_secrets::vault::VaultHandle;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

use crate::upstream::account::AccountKey;
use crate::upstream::connection_key::FOR_LISTS;
use crate::upstream::logs::ServerLogs;
use recheck_queue::RecheckQueue;
use record::{GivenList, ListKey, ListRecord};
use troupe_outbound::sources::ServerSource;

/// Maximum number of stored lists of one server, besides its shared ones.
const DEDICATED_LISTS_MAX: usize = 1_000;
/// How long such a list stays after it was written: its owner may have left.
const DEDICATED_RETENTION_MS: i64 = 30 * 24 * 3_600_000;
/// Number of queued lists from which only shared ones are added.
const QUEUED_LISTS_MAX: usize = 4_096;
/// The shortest time between two writes of one list, because some lists differ at each reading.
const WRITE_PAUSE: Duration = Duration::from_secs(2);
/// How long an unchanged shared list is not compared with its record again.
const COMPARE_PAUSE: Duration = Duration::from_secs(60);
const REMOVE_OUTDATED_INTERVAL: Duration = Duration::from_secs(600);
/// How long a record of another origin stays: this node's view of the registry may be older than the record.
const OUTDATED_AFTER_MS: i64 = 60_000;

/// The result of reading a list.
#[derive(Clone)]
struct ListReading {
    key: ListKey,
    origin: String,
    read_at_ms: i64,
    /// `None` discards the stored list.
    list: Option<GivenList>,
}

struct CachedReading {
    reading: ListReading,
    /// `None` if another node has read the list from the server.
    queued_at: Option<Instant>,
}

#[derive(Debug, thiserror::Error)]
enum ListWriteError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
}

/// The last lists of all servers.
pub struct StoredLists {
    store: Store,
    tree: ReplicatedTree<ListRecord>,
    servers: Arc<dyn ServerSource>,
    vault: VaultHandle,
    /// The shared lists, by the key of their record.
    cached: Mutex<HashMap<String, CachedReading>>,
    /// The lists to compare with their records, by the same key.
    queued: Mutex<HashMap<String, ListReading>>,
    has_queued: Notify,
    pub(super) rechecks: RecheckQueue,
}

impl fmt::Debug for StoredLists {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StoredLists")
    }
}

impl StoredLists {
    pub fn new(store: &Store, servers: Arc<dyn ServerSource>, vault: VaultHandle) -> Self {
        Self {
            store: store.clone(),
            tree: record::tree(store),
            servers,
            vault,
            cached: Mutex::default(),
            queued: Mutex::default(),
            has_queued: Notify::new(),
            rechecks: RecheckQueue::default(),
        }
    }

    /// Declares the tree to the store.
    pub fn open_tree(store: &Store) {
        record::tree(store);
    }

    /// The origin of the lists that a connection with this transport and owner reads now.
    pub(in crate::upstream) fn origin(
        &self,
        server: &ServerName,
        transport: &Transport,
        owner: Option<&str>,
    ) -> String {
        let accounts = self.servers.accounts(server);
        let account = match accounts {
            Accounts::Personal => owner.and_then(|owner| AccountKey::new(owner, server)),
            Accounts::Shared => None,
        };
        let changed_at = |name: &SecretName| self.vault.info(name).map(|info| info.updated_at);
        // Tokens are renewed for the same account. A new login discards the lists itself.
        let created_at = |name: &SecretName| self.vault.info(name).map(|info| info.created_at);
        let mut versions = Vec::new();
        for name in transport.secrets() {
            let Some(value) = name.account_value() else {
                versions.push(changed_at(&name));
                continue;
            };
            let own = account.as_ref().and_then(|account| account.value(value).ok());
            if self.servers.token_audience(server).is_some() {
                versions.push(own.as_ref().and_then(created_at));
            } else {
                versions.push(own.as_ref().and_then(changed_at));
            }
        }
        let login = match &account {
            Some(account) => account.login().ok(),
            None => troupe_registry::login_secret(server).ok(),
        };
        versions.push(login.as_ref().and_then(created_at));
        let origin = serde_json::json!([
            self.servers.registered_at(server),
            transport,
            accounts,
            self.servers.sharing(server),
            versions,
        ]);
        record::digest(&origin.to_string())
    }

    /// The origin according to the registry; `None` if the server is not registered.
    fn current_origin(&self, server: &ServerName, owner: Option<&str>) -> Option<String> {
        let transport = self.servers.find(server)?.transport?;
        Some(self.origin(server, &transport, owner))
    }

    /// Stores a list that this node has read from its server, in the background. `None` discards the stored list.
    pub(in crate::upstream) fn put(&self, key: ListKey, origin: String, list: Option<GivenList>) {
        let record_key = key.to_record_key();
        let reading = ListReading {
            key,
            origin,
            read_at_ms: clock::unix_ms(),
            list,
        };
        if reading.key.is_shared() {
            let mut cached = self.cached.lock();
            if cached
                .get(&record_key)
                .is_some_and(|known| known.covers(&reading))
            {
                return;
            }
            let known = CachedReading {
                reading: reading.clone(),
                queued_at: Some(Instant::now()),
            };
            cached.insert(record_key.clone(), known);
        }
        let mut queued = self.queued.lock();
        if reading.key.is_shared() || queued.len() < QUEUED_LISTS_MAX {
            queued.insert(record_key, reading);
            self.has_queued.notify_one();
        }
    }

    /// Caches a shared list that the server's node has sent. That node may be unable to store it.
    pub(in crate::upstream) fn cache(&self, key: ListKey, list: GivenList) {
        if let Some(origin) = self.current_origin(&key.server, None) {
            self.cache_reading(ListReading {
                key,
                origin,
                read_at_ms: clock::unix_ms(),
                list: Some(list),
            });
        }
    }

    fn cache_reading(&self, reading: ListReading) {
        let record_key = reading.key.to_record_key();
        let queued_at = None;
        self.cached
            .lock()
            .insert(record_key, CachedReading { reading, queued_at });
    }

    /// The cached form of a shared list. Reads no record.
    pub(super) fn cached(&self, key: &ListKey) -> Option<GivenList> {
        let origin = self.current_origin(&key.server, None)?;
        self.cached_reading(key, &origin)?.list
    }

    fn cached_reading(&self, key: &ListKey, origin: &str) -> Option<ListReading> {
        let cached = self.cached.lock();
        let reading = &cached.get(&key.to_record_key())?.reading;
        (reading.origin == origin).then(|| reading.clone())
    }

    /// The last list of the current origin that any node has read.
    pub(in crate::upstream) async fn get(&self, key: &ListKey) -> Option<GivenList> {
        let origin = self.current_origin(&key.server, key.owner.as_deref())?;
        let cached = self.cached_reading(key, &origin);
        let record = self.tree.get(&key.to_record_key()).unwrap_or_else(|error| {
            tracing::warn!(server = %key.server, %error, "cannot read the stored list of a server");
            None
        });
        let is_newer = |record: &ListRecord| {
            let cached_at_ms = cached.as_ref().map(|cached| cached.read_at_ms);
            record.origin == origin && Some(record.read_at_ms) > cached_at_ms
        };
        let Some(record) = record.filter(is_newer) else {
            return cached?.list;
        };
        let list = record.list(key.kind).await;
        if key.is_shared() {
            self.cache_reading(ListReading {
                key: key.clone(),
                origin,
                read_at_ms: record.read_at_ms,
                list: list.clone(),
            });
        }
        list
    }

    /// The list for a kind of client, unless the server's shared list has changed since it was read.
    pub(in crate::upstream) async fn get_unless_outdated(&self, key: &ListKey) -> Option<GivenList> {
        let shared_key = ListKey::shared(&key.server, key.kind).to_record_key();
        let read_at_ms = |key: &str| Some(self.tree.get(key).ok()??.read_at_ms);
        let is_current = read_at_ms(&key.to_record_key())? >= read_at_ms(&shared_key)?;
        if !is_current || self.queued.lock().contains_key(&shared_key) {
            return None;
        }
        self.get(key).await
    }

    /// Discards the lists that were read with an earlier login of this owner, or with the server's own.
    pub(in crate::upstream) async fn discard(&self, server: &ServerName, owner: Option<&str>) {
        let prefix = match owner {
            Some(owner) => record::prefix_of_owner(server, owner),
            None => record::prefix_of_dedicated(server),
        };
        if owner.is_none()
            && let Some(origin) = self.current_origin(server, None)
        {
            for kind in KINDS {
                self.put(ListKey::shared(server, kind), origin.clone(), None);
            }
        }
        self.queued.lock().retain(|key, _| !key.starts_with(&prefix));
        let mut batch = RecordBatch::default();
        for key in self.tree.keys_with_prefix(&prefix).flatten() {
            self.tree.remove_into(&mut batch, &key);
        }
        if let Err(error) = self.write_batch(batch).await {
            tracing::warn!(%server, %error, "cannot remove the lists of an earlier login");
        }
    }

    /// Writes the queued lists, and removes outdated ones from time to time. Never returns.
    pub(super) async fn keep_writing(&self, logs: &ServerLogs) {
        let mut written_at: HashMap<String, Instant> = HashMap::new();
        let mut remove_at = Instant::now() + REMOVE_OUTDATED_INTERVAL;
        loop {
            let mut wake_at = remove_at;
            if !self.queued.lock().is_empty() {
                wake_at = Instant::now() + WRITE_PAUSE;
            }
            // The timeout is one of two reasons to go on.
            let _ = tokio::time::timeout_at(wake_at, self.has_queued.notified()).await;
            written_at.retain(|_, at| at.elapsed() < WRITE_PAUSE);
            let mut due = Vec::new();
            for key in self.queued.lock().keys() {
                if !written_at.contains_key(key) {
                    due.push(key.clone());
                }
            }
            for key in due {
                let Some(reading) = self.queued.lock().remove(&key) else {
                    continue;
                };
                written_at.insert(key.clone(), Instant::now());
                let Err(error) = self.write(&key, &reading, logs).await else {
                    continue;
                };
                tracing::debug!(server = %reading.key.server, %error, "cannot store the list of a server yet");
                // The list of a person does not wait: the person may be erased meanwhile.
                if reading.key.is_shared() {
                    self.queued.lock().entry(key).or_insert(reading);
                }
            }
            if Instant::now() >= remove_at {
                if let Err(error) = self.remove_outdated().await {
                    tracing::debug!(%error, "cannot remove outdated lists yet");
                }
                remove_at = Instant::now() + REMOVE_OUTDATED_INTERVAL;
            }
        }
    }

    /// Makes the record agree with a reading. Writes nothing if it does.
    async fn write(&self, key: &str, reading: &ListReading, logs: &ServerLogs) -> Result<(), ListWriteError> {
        let ListKey {
            server, kind, owner, ..
        } = &reading.key;
        if self.current_origin(server, owner.as_deref()).as_ref() != Some(&reading.origin) {
            return Ok(());
        }
        let json = reading.list.as_ref().map(GivenList::to_json);
        let mut record = ListRecord {
            server: server.clone(),
            owner: owner.clone(),
            origin: reading.origin.clone(),
            read_at_ms: reading.read_at_ms,
            is_private: reading.list.as_ref().is_some_and(|list| list.is_private),
            digest: json.as_deref().map(record::digest),
            packed: None,
        };
        let stored = self.tree.get(key)?;
        let is_unneeded = json.is_none() || self.is_covered_by_shared(reading);
        match &stored {
            Some(stored) if stored.is_same(&record) => return Ok(()),
            Some(_) if is_unneeded && !reading.key.is_shared() => return Ok(self.tree.remove(key).await?),
            Some(_) => {}
            None if is_unneeded => return Ok(()),
            None if reading.key.is_shared() => {}
            None => {
                let dedicated = self.tree.keys_with_prefix(&record::prefix_of_dedicated(server));
                if dedicated.count() >= DEDICATED_LISTS_MAX {
                    logs.of(server).note(&format!(
                        "the list of a caller is not stored, because {DEDICATED_LISTS_MAX} such lists are stored already"
                    ));
                    return Ok(());
                }
            }
        }
        if let Some(json) = &json {
            record.packed = record::packed(json).await;
            if record.packed.is_none() {
                logs.of(server).note(&format!(
                    "the response to {} is too large to be stored ({} bytes); after a restart, the list is missing \
                     until the server answers",
                    kind.method(),
                    json.len()
                ));
            }
        }
        Ok(self.tree.put(key, &record).await?)
    }

    /// Whether a dedicated connection has read the shared list, and its callers may be shown that one.
    fn is_covered_by_shared(&self, reading: &ListReading) -> bool {
        let ListKey { server, kind, .. } = &reading.key;
        let Some(list) = &reading.list else {
            return false;
        };
        // Only its record tells that a kind of client gets the shared list.
        if reading.key.owner.as_deref() == Some(FOR_LISTS) {
            return false;
        }
        if reading.key.is_shared() || list.is_private || self.servers.accounts(server) == Accounts::Personal {
            return false;
        }
        let shared = self.cached(&ListKey::shared(server, *kind));
        shared.is_some_and(|shared| shared.is_same(list))
    }

    /// Removes the lists of other origins, and expired ones. All nodes may: the removals are guarded.
    async fn remove_outdated(&self) -> Result<(), WriteError> {
        self.cached
            .lock()
            .retain(|_, known| self.servers.find(&known.reading.key.server).is_some());
        let mut batches = Vec::new();
        for (key, found) in self.tree.scan_versioned("").flatten() {
            let record = found.value;
            let age_ms = clock::unix_ms() - record.read_at_ms;
            let origin = self.current_origin(&record.server, record.owner.as_deref());
            let is_dedicated = key.starts_with(&record::prefix_of_dedicated(&record.server));
            if (origin != Some(record.origin) && age_ms > OUTDATED_AFTER_MS)
                || (is_dedicated && age_ms > DEDICATED_RETENTION_MS)
            {
                let mut batch = RecordBatch::default();
                self.tree.guard_into(&mut batch, &key, Some(found.version));
                self.tree.remove_into(&mut batch, &key);
                batches.push(batch);
            }
        }
        for batch in batches {
            match self.write_batch(batch).await {
                Ok(()) | Err(WriteError::Conflict(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    async fn write_batch(&self, batch: RecordBatch) -> Result<(), WriteError> {
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }
}

impl CachedReading {
    /// Whether this node has recently queued the same list.
    fn covers(&self, reading: &ListReading) -> bool {
        let is_recent = self.queued_at.is_some_and(|at| at.elapsed() < COMPARE_PAUSE);
        let lists = self.reading.list.as_ref().zip(reading.list.as_ref());
        is_recent
            && self.reading.origin == reading.origin
            && lists.is_some_and(|(known, read)| known.is_same(read))
    }
}

pub(in crate::upstream) const KINDS: [ListKind; 4] = [
    ListKind::Tools,
    ListKind::Resources,
    ListKind::ResourceTemplates,
    ListKind::Prompts,
];
