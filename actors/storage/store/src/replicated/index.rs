//! Secondary indexes: copies of the records of a replicated tree under other keys, so that a scan finds related records together.
//!
//! An index belongs to this node: its entries are among the store's own records, which no snapshot contains. They are written in the same
//! batch as their records, together with a marker that repeats the position in the log. If marker and position differ, records have
//! changed without the index, as under an earlier release, and the index is built again.

use std::collections::HashMap;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::core::{OWN_SCHEMA, OWN_TREE, POSITION_KEY, ReplicatedCore, raw_key, split_raw_key};
use crate::codec::Codec;
use crate::engine::{EngineError, RawChange, Tree, apply_in_steps};
use crate::envelope::{self, RecordAddress};
use crate::tree::end_of_prefix;
use crate::{Store, StoreError};

/// Entries that are written or removed together while an index is built.
const BUILT_AT_ONCE: usize = 1_024;

/// The keys under which a value is indexed. Each must contain the key of its record.
pub type IndexKeys<V> = fn(&V) -> Vec<String>;
/// The same for a record with its key; nothing if the record cannot be read.
type RecordKeys = Box<dyn Fn(&str, &[u8]) -> Option<Vec<String>> + Send + Sync>;

/// Keeps the index of one tree up to date.
pub(super) struct Indexer {
    tree: &'static str,
    keys: RecordKeys,
    /// Whether an entry may be wrong. Then the marker stays behind, and the next start builds the index again.
    is_damaged: AtomicBool,
}

impl Indexer {
    fn prefix(&self) -> String {
        format!("index/{}/", self.tree)
    }

    fn marker_key(&self) -> String {
        format!("{POSITION_KEY}/{}", self.tree)
    }

    /// Confirms the index up to this position.
    pub(super) fn marker(&self, position: &[u8]) -> Option<RawChange> {
        let is_intact = !self.is_damaged.load(Ordering::Relaxed);
        is_intact.then(|| own_record(&self.marker_key(), OWN_SCHEMA, position))
    }

    /// The key of a record, if the record belongs to the indexed tree.
    fn key_of<'a>(&self, raw_key: &'a [u8]) -> Option<&'a str> {
        let (_, key) = split_raw_key(raw_key).filter(|(tree, _)| *tree == self.tree)?;
        std::str::from_utf8(key).ok()
    }

    /// The entries of a record; none if it cannot be read.
    pub(super) fn entries(&self, raw_key: &[u8], record: &[u8]) -> Vec<RawChange> {
        let entries = || {
            let key = self.key_of(raw_key)?;
            let place = RecordAddress {
                tree: self.tree,
                key: key.as_bytes(),
            };
            let opened = envelope::open(place, record).ok()?;
            let entry = |key: String| own_record(&(self.prefix() + &key), opened.schema, opened.payload);
            Some((self.keys)(key, record)?.into_iter().map(entry).collect())
        };
        entries().unwrap_or_default()
    }

    /// What the index needs when these records change.
    pub(super) fn changes(
        &self,
        raw: &dyn Tree,
        changed: &HashMap<Vec<u8>, Option<Vec<u8>>>,
    ) -> Result<Vec<RawChange>, EngineError> {
        let mut changes = Vec::new();
        for (place, record) in changed {
            let Some(key) = self.key_of(place) else { continue };
            if let Some(former) = raw.get(place)? {
                let keys = (self.keys)(key, &former);
                self.is_damaged.fetch_or(keys.is_none(), Ordering::Relaxed);
                changes.extend(keys.into_iter().flatten().map(|key| RawChange::Remove {
                    key: raw_key(OWN_TREE, self.prefix() + &key),
                }));
            }
            changes.extend(record.iter().flat_map(|record| self.entries(place, record)));
        }
        Ok(changes)
    }

    /// Builds the index, unless it is up to date. Nothing may be applied meanwhile.
    pub(super) fn build(&self, core: &ReplicatedCore) -> Result<(), StoreError> {
        let marker = core.applied()?.and_then(|position| self.marker(&position));
        let stored = core.get(OWN_TREE, &self.marker_key())?;
        if matches!(&marker, Some(RawChange::Put { value, .. }) if stored.as_ref() == Some(value)) {
            return Ok(());
        }
        if marker.is_some() {
            tracing::info!(
                tree = self.tree,
                "building an index; with many records this takes a while"
            );
        }
        let prefix = self.prefix();
        let stale = core.range(
            OWN_TREE,
            Bound::Included(prefix.clone().into()),
            end_of_prefix(&prefix),
        );
        let removals = stale.map(|entry| {
            let key = raw_key(OWN_TREE, entry?.0);
            Ok(vec![RawChange::Remove { key }])
        });
        let records = core.range(self.tree, Bound::Unbounded, Bound::Unbounded);
        let entries =
            records.map(|record| record.map(|(key, record)| self.entries(&raw_key(self.tree, key), &record)));
        let raw = core.raw();
        let mut batch = Vec::new();
        let failed = |error: EngineError| core.failed(&error);
        for changes in removals.chain(entries) {
            batch.extend(changes.map_err(failed)?);
            if batch.len() >= BUILT_AT_ONCE {
                apply_in_steps(raw.as_ref(), std::mem::take(&mut batch)).map_err(failed)?;
            }
        }
        batch.extend(marker);
        apply_in_steps(raw.as_ref(), batch).map_err(failed)
    }
}

fn own_record(key: &str, schema: u16, payload: &[u8]) -> RawChange {
    let place = RecordAddress {
        tree: OWN_TREE,
        key: key.as_bytes(),
    };
    RawChange::Put {
        key: raw_key(OWN_TREE, key),
        value: envelope::seal(place, schema, payload),
    }
}

/// The index of a replicated tree, which shows what this node has applied. Cheap to clone.
#[derive(Clone)]
pub struct Index<V> {
    store: Store,
    indexer: Arc<Indexer>,
    entries: Codec<V>,
}

impl<V: Serialize + DeserializeOwned + 'static> Index<V> {
    pub(super) fn open(store: Store, records: Codec<V>, keys: IndexKeys<V>) -> Result<Self, StoreError> {
        let tree = records.tree();
        let entries = records.clone().in_tree(OWN_TREE);
        let indexer = Indexer {
            tree,
            keys: Box::new(move |key, record| Some(keys(&records.decode(key, record).ok()?))),
            is_damaged: AtomicBool::new(false),
        };
        let indexer = store.core().index(tree, indexer)?;
        Ok(Self {
            store,
            indexer,
            entries,
        })
    }

    /// How many keys begin with `prefix`. Walks over them.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn count(&self, prefix: &str) -> Result<usize, StoreError> {
        self.range(prefix)
            .try_fold(0, |count, entry| entry.map(|_| count + 1))
    }

    /// The values whose keys begin with `prefix`, in the order of keys; `rev()` walks from the end.
    pub fn scan(&self, prefix: &str) -> impl DoubleEndedIterator<Item = Result<V, StoreError>> + use<'_, V> {
        self.range(prefix).filter_map(move |entry| {
            let decode = |(key, record): (Vec<u8>, Vec<u8>)| {
                let value = self.entries.decode(&String::from_utf8_lossy(&key), &record).ok();
                self.indexer
                    .is_damaged
                    .fetch_or(value.is_none(), Ordering::Relaxed);
                value
            };
            entry.map(decode).transpose()
        })
    }

    fn range(
        &self,
        prefix: &str,
    ) -> impl DoubleEndedIterator<Item = Result<(Vec<u8>, Vec<u8>), StoreError>> + use<'_, V> {
        let core = self.store.core();
        let prefix = self.indexer.prefix() + prefix;
        let to = end_of_prefix(&prefix);
        let entries = core.range(OWN_TREE, Bound::Included(prefix.into()), to);
        entries.map(move |entry| entry.map_err(|error| core.failed(&error)))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::RecordBatch;
    use crate::life_cycle::LifeCycle;
    use crate::replicated::LogIndex;

    /// A name and a colour.
    type Thing = (String, String);

    fn by_colour(store: &Store) -> Index<Thing> {
        let things = store.replicated::<Thing>("things", 1, LifeCycle::TEST);
        things
            .indexed(|(name, colour)| vec![format!("{colour}/{name}")])
            .unwrap()
    }

    fn names(index: &Index<Thing>, colour: &str) -> Vec<String> {
        index.scan(colour).map(|thing| thing.unwrap().0).collect()
    }

    /// Applies an entry that paints things, or removes those without a colour.
    fn paint(store: &Store, entry: u8, changes: &[(&str, &str)]) {
        let things = store.replicated::<Thing>("things", 1, LifeCycle::TEST);
        let mut batch = RecordBatch::default();
        for &(name, colour) in changes {
            match colour {
                "" => things.remove_into(&mut batch, name),
                _ => things
                    .put_into(&mut batch, name, &(name.to_owned(), colour.to_owned()))
                    .unwrap(),
            }
        }
        let batches = vec![(LogIndex(entry.into()), batch)];
        store.replicated_state().apply(&[entry], batches).unwrap();
    }

    #[tokio::test]
    async fn an_index_follows_changes_also_those_that_were_made_without_it() {
        let folder = tempfile::tempdir().unwrap();
        {
            let store = Store::open(folder.path()).unwrap();
            paint(&store, 1, &[("a", "red"), ("b", "red")]);
            let index = by_colour(&store);
            paint(
                &store,
                2,
                &[("a", "blue"), ("b", "red"), ("c", "red"), ("d", "red")],
            );
            paint(&store, 3, &[("c", "")]);
            assert_eq!(names(&index, "red/"), ["b", "d"]);
            assert_eq!(index.count("blue/").unwrap(), 1);
            store.committer().sync().await.unwrap();
        }
        {
            let store = Store::open(folder.path()).unwrap();
            paint(&store, 4, &[("b", ""), ("e", "red")]);
            store.committer().sync().await.unwrap();
        }
        let store = Store::open(folder.path()).unwrap();
        assert_eq!(names(&by_colour(&store), "red/"), ["d", "e"]);
        assert_eq!(store.verify().unwrap().damaged, 0);
    }

    #[tokio::test]
    async fn an_installed_snapshot_replaces_the_index() {
        let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [from, to] = [0, 1].map(|number| Store::open(folders[number].path()).unwrap());
        let [_, index] = [&from, &to].map(by_colour);
        paint(&to, 1, &[("old", "red")]);
        paint(&from, 2, &[("new", "red")]);
        let mut snapshot = from.replicated_state().snapshot().unwrap();
        let mut installation = to.replicated_state().install().unwrap();
        while let Some(chunk) = snapshot.next_chunk().unwrap() {
            installation.take(&chunk).unwrap();
        }
        installation.finish(LogIndex(2), vec![2]).await.unwrap();
        assert_eq!(names(&index, "red/"), ["new"]);
    }
}
