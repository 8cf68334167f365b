//! The package versions on which all nodes agree, for each command line of a server. Replicated (tree `package_locks`).
//!
//! A lock is written when the server has answered, and the first writer wins. The lock of a trial belongs to no registration yet; the
//! server's first start adopts it, so that what was tried is what runs.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use async_compression::tokio::bufread::{GzipDecoder, GzipEncoder};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::AsyncReadExt;
use troupe_outbound::FilePersistence;
use troupe_protocol::server::{InstalledPackage, ServerName};
use troupe_registry::package_locks::{StoredLock, tree};
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::replicated::{RecordVersion, WRITE_TIMEOUT};
use troupe_store::{
    RecordBatch, ReplicatedTree, Store, StoreError, Versioned, WriteError, retry_on_conflict,
};

use troupe_outbound::sources::ServerSource;

/// The installed version, the one before it, and one on trial.
pub const INSTALLATIONS_MAX: usize = 3;
/// Maximum size of a lock before it is compressed.
pub const LOCK_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// How long a lock is kept that belongs to no registered server.
const UNCLAIMED_RETENTION_MS: i64 = 3_600_000;
const REMOVE_OUTDATED_INTERVAL: Duration = Duration::from_secs(600);

/// The versions of an installation.
#[derive(Clone)]
pub struct PackageLock {
    /// In the form of its tool.
    pub text: String,
    pub package: Option<InstalledPackage>,
}

fn is_recent(lock: &StoredLock, now_ms: i64) -> bool {
    now_ms - lock.stored_at_ms < UNCLAIMED_RETENTION_MS
}

fn applies(lock: &StoredLock, registration: Option<i64>) -> bool {
    lock.belongs_to(registration) || (lock.registered_at_ms.is_none() && is_recent(lock, clock::unix_ms()))
}

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error("the list of versions cannot be read ({0})")]
    Unreadable(#[from] io::Error),
    #[error("a package is named by a URL or a path, which may be private")]
    Private,
}

/// The locks of all servers.
pub struct PackageLocks {
    store: Store,
    tree: ReplicatedTree<StoredLock>,
    servers: Arc<dyn ServerSource>,
}

impl fmt::Debug for PackageLocks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PackageLocks")
    }
}

/// Declares the tree to the store.
pub fn open_trees(store: &Store) {
    tree(store);
}

impl PackageLocks {
    pub fn new(store: &Store, servers: Arc<dyn ServerSource>) -> Self {
        Self {
            store: store.clone(),
            tree: tree(store),
            servers,
        }
    }

    /// The lock that holds for the command line with this digest.
    pub async fn find(&self, server: &ServerName, digest: &str) -> Result<Option<PackageLock>, LockError> {
        let registration = self.registration(server.as_str());
        let found = self.tree.get(&format!("{server}/{digest}"))?;
        let Some(found) = found.filter(|lock| applies(lock, registration)) else {
            return Ok(None);
        };
        Ok(Some(PackageLock {
            text: unpack(&found.packed).await?,
            package: found.package,
        }))
    }

    /// Records that the server has answered with these versions. Returns false if another node was first with others.
    pub async fn agree(
        &self,
        server: &ServerName,
        digest: &str,
        is_trial: bool,
        own: &PackageLock,
    ) -> Result<bool, LockError> {
        let key = format!("{server}/{digest}");
        retry_on_conflict!({
            let registration = self.registration(server.as_str());
            let found = self.tree.get_versioned(&key)?;
            let version = found.as_ref().map(|found| found.version);
            if let Some(Versioned { value: lock, .. }) = found
                && applies(&lock, registration)
            {
                if unpack(&lock.packed).await? != own.text {
                    return Ok(false);
                }
                let is_complete = lock.package.is_some() && self.is_latest(server, &lock);
                if lock.belongs_to(registration) && (is_trial || is_complete) {
                    return Ok(true);
                }
            }
            let lock = StoredLock {
                registered_at_ms: if is_trial { None } else { registration },
                stored_at_ms: clock::unix_ms(),
                packed: pack(&own.text).await?,
                package: own.package.clone(),
            };
            self.replace(&key, version, Some(&lock)).await
        })?;
        Ok(true)
    }

    /// The oldest locks are removed, so one to which a server returns must become its latest.
    fn is_latest(&self, server: &ServerName, lock: &StoredLock) -> bool {
        let mut others = self.tree.scan_prefix(&format!("{server}/")).flatten();
        !others.any(|(_, other)| other.registered_at_ms.is_some() && other.stored_at_ms > lock.stored_at_ms)
    }

    fn registration(&self, server: &str) -> Option<i64> {
        let server = ServerName::new(server).ok()?;
        match self.servers.connect_options(&server).file_persistence {
            FilePersistence::All { registered_at } => Some(registered_at.unix_ms()),
            FilePersistence::Nothing | FilePersistence::Packages => None,
        }
    }

    async fn replace(
        &self,
        key: &str,
        version: Option<RecordVersion>,
        lock: Option<&StoredLock>,
    ) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.tree.guard_into(&mut batch, key, version);
        match lock {
            Some(lock) => self.tree.put_into(&mut batch, key, lock)?,
            None => self.tree.remove_into(&mut batch, key),
        }
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    fn outdated(&self) -> Vec<(String, RecordVersion)> {
        let locks = self.tree.scan_versioned("").flatten();
        let locks = locks.map(|(key, Versioned { value, version })| (key, value, version));
        outdated(
            locks.collect(),
            |server| self.registration(server),
            clock::unix_ms(),
        )
    }
}

/// Removes the locks of removed servers and of old command lines from time to time. All nodes may: the removals are guarded.
pub async fn remove_outdated(locks: Option<Arc<PackageLocks>>) {
    let Some(locks) = locks else { return };
    loop {
        tokio::time::sleep(REMOVE_OUTDATED_INTERVAL).await;
        for (key, version) in locks.outdated() {
            if let Err(error) = locks.replace(&key, Some(version), None).await {
                tracing::debug!(%error, %key, "cannot remove a package lock");
                break;
            }
        }
    }
}

fn outdated<V>(
    mut locks: Vec<(String, StoredLock, V)>,
    registration: impl Fn(&str) -> Option<i64>,
    now_ms: i64,
) -> Vec<(String, V)> {
    locks.sort_by_key(|(_, lock, _)| Reverse(lock.stored_at_ms));
    let mut counts: HashMap<String, usize> = HashMap::new();
    let mut outdated = Vec::new();
    for (key, lock, version) in locks {
        let server = key.split('/').next().unwrap_or_default();
        // Trials are not counted, or failed upgrades would displace the lock that runs.
        let is_kept = if lock.belongs_to(registration(server)) {
            let count = counts.entry(server.to_owned()).or_default();
            *count += 1;
            *count <= INSTALLATIONS_MAX
        } else {
            is_recent(&lock, now_ms)
        };
        if !is_kept {
            outdated.push((key, version));
        }
    }
    outdated
}

/// The text in gzip and Base64.
pub async fn pack(text: &str) -> io::Result<String> {
    let mut packed = Vec::new();
    GzipEncoder::new(text.as_bytes()).read_to_end(&mut packed).await?;
    Ok(STANDARD.encode(packed))
}

pub async fn unpack(packed: &str) -> io::Result<String> {
    let packed = STANDARD.decode(packed).map_err(io::Error::other)?;
    let mut text = String::new();
    let mut reader = GzipDecoder::new(packed.as_slice()).take(LOCK_BYTES_MAX);
    reader.read_to_string(&mut text).await?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_large_lock_is_packed_into_one_record() {
        let text = "package==1.0.0\n".repeat(20_000);
        let packed = pack(&text).await.unwrap();
        assert!(packed.len() < troupe_store::RECORD_BYTES_MAX);
        assert_eq!(unpack(&packed).await.unwrap(), text);
    }

    #[test]
    fn locks_of_removed_servers_old_command_lines_and_old_trials_are_outdated() {
        let now_ms = 2 * UNCLAIMED_RETENTION_MS;
        let locks = [
            ("a/oldest", Some(5), 10),
            ("a/second", Some(5), 11),
            ("a/third", Some(5), 12),
            ("a/newest", Some(5), 13),
            ("a/of-namesake", Some(4), 14),
            ("a/old-trial", None, 15),
            ("a/new-trial", None, now_ms),
            ("removed/line", Some(5), 16),
        ];
        let locks = locks.map(|(key, registered_at_ms, stored_at_ms)| {
            let lock = StoredLock {
                registered_at_ms,
                stored_at_ms,
                packed: String::new(),
                package: None,
            };
            (key.to_owned(), lock, ())
        });
        let found = outdated(locks.to_vec(), |server| (server == "a").then_some(5), now_ms);
        let keys: Vec<String> = found.into_iter().map(|(key, ())| key).collect();
        assert_eq!(keys, ["removed/line", "a/old-trial", "a/of-namesake", "a/oldest"]);
    }
}
