//! What the caller of a change has seen. Unlike a guard of the writer, it does not make the writer decide again: it ends the change.

use super::batch::{RecordGuard, RecordVersion};
use super::hook::Replacement;
use crate::{Store, StoreError};

/// A condition on the records that a change replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Precondition {
    /// The record is as it was read, or still absent.
    Unchanged(RecordGuard),
    /// The change alters no existing record of this tree.
    OnlyAdds(&'static str),
}

impl Precondition {
    /// The condition that a record stays as it is now.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn unchanged(store: &Store, tree: &str, key: String) -> Result<Self, StoreError> {
        let record = store.core().get(tree, &key)?;
        Ok(Self::Unchanged(RecordGuard {
            tree: tree.to_owned(),
            key,
            expected: record.as_deref().map(RecordVersion::of),
        }))
    }

    /// `None` if the replacement is not of its records. A batch with a hook is guarded by its former records, so what holds here
    /// also holds when it is applied.
    pub fn holds_for(&self, Replacement { former, new }: &Replacement) -> Option<bool> {
        match self {
            Self::Unchanged(guard) => (guard.tree == former.tree && guard.key == former.key)
                .then(|| former.record.as_ref().map(|record| RecordVersion::of(&record.0)) == guard.expected),
            Self::OnlyAdds(tree) => (*tree == former.tree).then(|| former.record.is_none() || former == new),
        }
    }
}
