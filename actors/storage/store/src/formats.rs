//! The record format of every tree, by the tree's name: checks records without knowing their types.
//!
//! Each tree registers its format when it is opened ([`Store::tree`], [`Store::replicated`]). `troupe::stored_trees` opens all of
//! them at the start of a node, so that the formats are complete from then on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::RwLock;
use serde::Serialize;
use serde::de::DeserializeOwned;
use troupe_protocol::record::TreeScope;

use crate::StoreError;
use crate::codec::Codec;

/// The record format of one tree.
pub(super) trait RecordFormat: Send + Sync {
    /// The schema version that this program writes.
    fn schema_version(&self) -> u16;

    /// Decodes a record and drops the value.
    fn check(&self, key: &str, record: &[u8]) -> Result<(), StoreError>;

    /// Decodes a record and encodes its value as this program writes it.
    #[cfg(any(test, feature = "testkit"))]
    fn rewrite(&self, key: &str, record: &[u8]) -> Result<Vec<u8>, StoreError>;
}

impl<V: Serialize + DeserializeOwned> RecordFormat for Codec<V> {
    fn schema_version(&self) -> u16 {
        Self::schema_version(self)
    }

    fn check(&self, key: &str, record: &[u8]) -> Result<(), StoreError> {
        self.decode(key, record).map(drop)
    }

    #[cfg(any(test, feature = "testkit"))]
    fn rewrite(&self, key: &str, record: &[u8]) -> Result<Vec<u8>, StoreError> {
        self.encode(key, &self.decode(key, record)?)
    }
}

type FormatsByTree = BTreeMap<(TreeScope, &'static str), Arc<dyn RecordFormat>>;

/// The formats that are registered.
#[derive(Default)]
pub(super) struct Formats {
    known: RwLock<FormatsByTree>,
    /// Replicated trees whose readers fail at an unreadable record.
    strict: RwLock<BTreeSet<&'static str>>,
    is_complete: AtomicBool,
}

impl Formats {
    /// Notes that every tree has registered its format.
    pub fn close(&self) {
        self.is_complete.store(true, Ordering::Relaxed);
    }

    /// Registers a tree's format, in place of an earlier one.
    pub(super) fn register<V>(&self, scope: TreeScope, codec: Codec<V>)
    where
        V: Serialize + DeserializeOwned + 'static,
    {
        let tree = codec.tree();
        let earlier = self.known.write().insert((scope, tree), Arc::new(codec));
        debug_assert!(
            earlier.is_some() || !self.is_complete.load(Ordering::Relaxed),
            "tree `{tree}` is missing in node/src/stored_trees/mod.rs"
        );
    }

    /// Notes that reading an unreadable record of this replicated tree is an error.
    pub(super) fn register_strict(&self, tree: &'static str) {
        self.strict.write().insert(tree);
    }

    /// Whether reading an unreadable record of this replicated tree is an error.
    pub(super) fn is_strict(&self, tree: &str) -> bool {
        self.strict.read().contains(tree)
    }

    /// The format of a tree.
    ///
    /// # Errors
    /// [`StoreError::UnknownTree`] when this program has no such tree.
    pub(super) fn of(&self, scope: TreeScope, tree: &str) -> Result<Arc<dyn RecordFormat>, StoreError> {
        let formats = self.known.read();
        let format = formats.get(&(scope, tree)).map(Arc::clone);
        format.ok_or_else(|| StoreError::UnknownTree {
            tree: tree.to_owned(),
        })
    }

    /// The trees whose format is registered.
    pub(super) fn trees(&self) -> Vec<(TreeScope, &'static str)> {
        self.known.read().keys().copied().collect()
    }
}
