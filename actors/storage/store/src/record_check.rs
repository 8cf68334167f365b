//! Checks records against the formats of their trees, and remembers the unreadable ones.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use troupe_protocol::record::TreeScope;

use crate::StoreError;
use crate::formats::Formats;

/// The most records that are registered.
pub const UNREADABLE_RECORDS_MAX: usize = 1_000;

/// Where a record is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RecordLocation {
    pub(crate) scope: TreeScope,
    pub(crate) tree: String,
    pub(crate) key: Vec<u8>,
}

impl RecordLocation {
    pub(crate) fn key_text(&self) -> String {
        String::from_utf8_lossy(&self.key).into_owned()
    }
}

/// The formats of all trees, and the records that do not have them.
#[derive(Default)]
pub(super) struct RecordCheck {
    pub(super) formats: Formats,
    pub(crate) unreadable: Mutex<BTreeSet<RecordLocation>>,
    /// Whether every record was inspected since the store was opened.
    pub(crate) is_complete: AtomicBool,
}

impl RecordCheck {
    /// The value of a record, or nothing when the record is unreadable; it is registered then.
    ///
    /// # Errors
    /// Those that are not about this record alone.
    pub(super) fn readable<T>(
        &self,
        scope: TreeScope,
        tree: &str,
        key: &[u8],
        decoded: Result<T, StoreError>,
    ) -> Result<Option<T>, StoreError> {
        let error = match decoded {
            Ok(value) => return Ok(Some(value)),
            Err(error) => error,
        };
        let Some(reason) = error.record_problem() else {
            return Err(error);
        };
        let place = RecordLocation {
            scope,
            tree: tree.to_owned(),
            key: key.to_owned(),
        };
        let mut unreadable = self.unreadable.lock();
        if unreadable.len() < UNREADABLE_RECORDS_MAX && unreadable.insert(place) {
            let key = String::from_utf8_lossy(key);
            tracing::warn!(tree, %key, %reason, "skipping an unreadable record");
        }
        Ok(None)
    }

    /// Whether a record at this place would be readable, without reading it: all records were inspected, and none is registered
    /// there.
    pub(super) fn is_known_readable(&self, scope: TreeScope, tree: &str, key: &str) -> bool {
        if !self.is_complete.load(Ordering::Acquire) {
            return false;
        }
        let unreadable = self.unreadable.lock();
        let is_meant = |place: &RecordLocation| {
            place.scope == scope && place.tree == tree && place.key == key.as_bytes()
        };
        unreadable.len() < UNREADABLE_RECORDS_MAX && !unreadable.iter().any(is_meant)
    }

    /// Registers a record if it is unreadable. Records of unknown trees are not read by anything, so they are left out.
    pub(super) fn inspect(&self, scope: TreeScope, tree: &str, key: &[u8], record: &[u8]) {
        if let Err(error) = self.check(scope, tree, key, record)
            && !matches!(error, StoreError::UnknownTree { .. })
        {
            let _registered = self.readable::<()>(scope, tree, key, Err(error));
        }
    }

    pub(super) fn check(
        &self,
        scope: TreeScope,
        tree: &str,
        key: &[u8],
        record: &[u8],
    ) -> Result<(), StoreError> {
        // A tree that became replicated may have left records at this node.
        let format = self.formats.of(scope, tree);
        let format = format.or_else(|_| self.formats.of(TreeScope::Replicated, tree))?;
        let key = std::str::from_utf8(key).map_err(|_| StoreError::Shape {
            tree: tree.to_owned(),
            key: String::from_utf8_lossy(key).into_owned(),
            schema: format.schema_version(),
            reason: "its key is not UTF-8".to_owned(),
        })?;
        format.check(key, record)
    }
}
