//! The defaults with which a cluster was created. An upgraded cluster has no record, and so keeps its behaviour.
//!
//! State: replicated (tree `conversation_defaults`).

use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError};

const CONFIRM_URLS: &str = "confirm_urls";
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);

/// Opens the tree, also for the list of all trees.
pub fn open_trees(store: &Store) -> ReplicatedTree<bool> {
    store.replicated("conversation_defaults", 1, LIFE_CYCLE)
}

/// The records with which a new cluster begins.
///
/// # Errors
/// When the store fails.
pub fn first_records(store: &Store) -> Result<RecordBatch, StoreError> {
    let mut batch = RecordBatch::default();
    open_trees(store).put_into(&mut batch, CONFIRM_URLS, &true)?;
    Ok(batch)
}

/// The value of `conversation.confirm_urls = "auto"`. True if the store cannot read it.
pub fn confirms_urls(store: &Store) -> bool {
    open_trees(store)
        .get(CONFIRM_URLS)
        .map_or(true, Option::unwrap_or_default)
}
