//! The registry's replicated records: reading and following them; `change`: changing them.

mod change;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_protocol::server::ServerName;
use troupe_runtime::blocking;

use crate::messages::RegistryEvent;
use crate::record::{LIFE_CYCLE, RecordAssembler, SCHEMA_VERSION, StoredRecord, TREE, server_key};
use crate::soft_deleted::SoftDeletedTree;
use crate::state::{RegistryChange, RegistryState};
pub(super) use change::ChangePart;
use troupe_runtime::Deadline;
use troupe_store::replicated::{RecordVersion, WRITE_TIMEOUT};
use troupe_store::{RecordChange, ReplicatedTree, Store, StoreError, TreeChange, TreeFeed, WriteError};

/// The registry's replicated trees.
pub const TREES: &[&str] = &[TREE];
const SERVER_PREFIX: &str = "server/";
const VERSION_PREFIX: &str = "version/";
const DELETED_PREFIX: &str = "deleted/";
/// Up to this number of servers that change together, each has an event of its own.
const TOLD_ONE_BY_ONE_MAX: usize = 8;

/// The names of the stored servers that can be called: a mere entry of the registry is not a server yet. Blocks.
///
/// # Errors
/// When the store cannot read.
pub fn stored_servers(store: &Store) -> Result<BTreeSet<String>, StoreError> {
    let tree: ReplicatedTree<StoredRecord> = store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE);
    let mut names = BTreeSet::new();
    for record in tree.scan_prefix(SERVER_PREFIX) {
        names.extend(callable_name(&record?.1));
    }
    Ok(names)
}

fn callable_name(record: &StoredRecord) -> Option<String> {
    match record {
        StoredRecord::Server(head) if head.operation.transport.is_some() => Some(head.name.to_string()),
        _ => None,
    }
}

/// The name that a record of a backup adds to the [`stored_servers`], if any.
///
/// # Errors
/// Why the record cannot be read.
pub fn backed_up_server(change: &RecordChange) -> Result<Option<String>, String> {
    if change.tree != TREE || !change.key.starts_with(SERVER_PREFIX) {
        return Ok(None);
    }
    Ok(change.value::<StoredRecord>()?.as_ref().and_then(callable_name))
}

/// What has changed since the state was as it was given.
#[derive(Default)]
pub(super) struct StoredChanges {
    pub change: RegistryChange,
    pub events: Vec<RegistryEvent>,
}

/// The records, as far as they have been read.
pub(super) struct RegistryStorage {
    store: Store,
    tree: ReplicatedTree<StoredRecord>,
    pub aside: SoftDeletedTree,
    feed: TreeFeed,
    /// Of each server's record, as it was read: what a change was decided on.
    heads: Heads,
}

impl RegistryStorage {
    pub fn new(store: &Store) -> Self {
        Self {
            store: store.clone(),
            tree: store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE),
            aside: SoftDeletedTree::new(store),
            feed: store.follow(TREES),
            heads: BTreeMap::new(),
        }
    }

    /// Wakes the followers of the registry.
    pub fn nudges(&self) -> TreeFeed {
        self.store.follow(TREES)
    }

    /// Reads the servers for a first view. Blocks.
    pub fn read_servers(&self) -> Result<RegistryState, StoreError> {
        Ok(read_all(&self.tree)?.0)
    }

    /// Reads everything, on a thread that may wait for the disk.
    pub async fn read(&mut self) -> Result<RegistryState, StoreError> {
        self.feed.drain();
        let tree = self.tree.clone();
        let read = blocking(move || read_all(&tree)).await;
        let (mut state, heads) = read.map_err(|error| StoreError::Failed {
            folder: self.store.folder().to_owned(),
            reason: error.to_string(),
        })??;
        self.heads = heads;
        state.taken_folders.extend(self.aside.folders()?);
        Ok(state)
    }

    /// What has changed, here or at other nodes, since `state` was read; nothing when nothing has.
    pub async fn catch_up(&mut self, state: &RegistryState) -> Result<Option<StoredChanges>, StoreError> {
        let keys = match self.feed.drain() {
            None => return Ok(None),
            Some(TreeChange::Everything) => {
                let now = self.read().await?;
                return Ok(Some(StoredChanges {
                    change: state.difference(&now),
                    events: vec![imported(now.servers().len())],
                }));
            }
            Some(TreeChange::Keys(keys)) => keys,
        };
        let mut news = StoredChanges::default();
        let names: BTreeSet<ServerName> = keys
            .iter()
            .filter_map(|changed| server_of(&changed.key))
            .collect();
        for name in names {
            self.read_server(state, name, &mut news)?;
        }
        if keys.iter().any(|changed| changed.key.starts_with(DELETED_PREFIX)) {
            self.read_deleted(state, &mut news.change)?;
        }
        if news.events.len() > TOLD_ONE_BY_ONE_MAX {
            news.events = vec![imported(news.events.len())];
        }
        Ok(Some(news))
    }

    fn read_server(
        &mut self,
        state: &RegistryState,
        name: ServerName,
        news: &mut StoredChanges,
    ) -> Result<(), StoreError> {
        // The head first: when it is older than the versions that are read then, a guard on it does not hold.
        let key = server_key(&name);
        let mut assembly = RecordAssembler::default();
        match self.tree.get_versioned(&key)? {
            Some(head) => {
                self.heads.insert(name.clone(), head.version);
                assembly.take(&key, head.value);
            }
            None => {
                self.heads.remove(&name);
            }
        }
        for version in self.tree.scan_prefix(&format!("{VERSION_PREFIX}{name}/")) {
            let (key, version) = version?;
            assembly.take(&key, version);
        }
        let now = assembly.finish().0.pop();
        let before = state.servers().get(&name);
        match (before, now) {
            (Some(before), Some(now)) if **before == now => {}
            (None, None) => {}
            (before, Some(now)) => {
                news.events.push(match before {
                    Some(_) => RegistryEvent::Updated { name },
                    None => RegistryEvent::Registered { name },
                });
                news.change.puts.push(Arc::new(now));
            }
            (Some(_), None) => {
                news.events.push(RegistryEvent::Removed { name: name.clone() });
                news.change.removes.push(name);
            }
        }
        Ok(())
    }

    fn read_deleted(&self, state: &RegistryState, change: &mut RegistryChange) -> Result<(), StoreError> {
        let mut assembly = RecordAssembler::default();
        for record in self.tree.scan_prefix(DELETED_PREFIX) {
            let (key, record) = record?;
            assembly.take(&key, record);
        }
        let now = RegistryState::from_records(assembly);
        let difference = state.difference_of_deleted(&now);
        change.forgets.extend(difference.forgets);
        change.remembers.extend(difference.remembers);
        Ok(())
    }

    /// Whether a server's entry can be read, or there is none.
    pub fn is_readable(&self, name: &ServerName) -> bool {
        self.tree.is_writable(&server_key(name)).unwrap_or(false)
    }

    /// Waits until the records show everything that was acknowledged before.
    pub async fn linearize(&self) -> Result<(), WriteError> {
        self.store.linearize(Deadline::within(WRITE_TIMEOUT)).await
    }
}

type Heads = BTreeMap<ServerName, RecordVersion>;

fn read_all(tree: &ReplicatedTree<StoredRecord>) -> Result<(RegistryState, Heads), StoreError> {
    let mut heads = Heads::new();
    let mut assembly = RecordAssembler::default();
    for record in tree.scan_versioned("") {
        let (key, record) = record?;
        if let StoredRecord::Server(head) = &record.value {
            heads.insert(head.name.clone(), record.version);
        }
        assembly.take(&key, record.value);
    }
    Ok((RegistryState::from_records(assembly), heads))
}

fn server_of(key: &str) -> Option<ServerName> {
    let name = match key.strip_prefix(VERSION_PREFIX) {
        Some(rest) => rest.split('/').next()?,
        None => key.strip_prefix(SERVER_PREFIX)?,
    };
    ServerName::new(name).ok()
}

fn imported(count: usize) -> RegistryEvent {
    let count = u32::try_from(count).unwrap_or(u32::MAX);
    RegistryEvent::Imported { count }
}

#[cfg(test)]
mod tests;
