//! Every tree that a node stores.
//!
//! [`open`] opens them all, so that the store knows each record format from the start: it then checks records of any tree,
//! whichever actor runs. A new tree belongs into this list; a debug build refuses to open another afterwards.

use std::net::SocketAddr;

use troupe_adapters::openapi;

use troupe_identity::access;
use troupe_monitoring::{events, history};
use troupe_policy::{approvals, audit, erasure, guards, stored_results};
use troupe_protocol::id::NodeId;
use troupe_secrets::vault;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{Store, StoreError};

/// The node's port for other nodes, under `address`.
pub const NODE_PORT_TREE: &str = "node_port";
/// The id of a node whose data folder is older than clusters, under `node_id`.
pub const NODE_ID_TREE: &str = "node";
/// The schema version of both.
pub const NODE_SCHEMA: u16 = 1;

/// Opens every tree.
///
/// # Errors
/// When the engine cannot open one.
pub fn open(store: &Store) -> Result<(), StoreError> {
    store.tree::<SocketAddr>(NODE_PORT_TREE, NODE_SCHEMA, PersonalData::None)?;
    store.tree::<NodeId>(NODE_ID_TREE, NODE_SCHEMA, PersonalData::None)?;
    // Only releases 0.5 and 0.6 use this tree. Their backups have it, and a node that goes back to 0.6 needs
    // its record to confirm URLs, so a restore must neither refuse nor remove it.
    let unused = LifeCycle::new(Restore::Keep, PersonalData::None, Audit::None);
    store.replicated::<bool>("conversation_defaults", 1, unused);
    access::open_trees(store)?;
    troupe_blobs::BlobReference::tree(store);
    troupe_certificates::open_trees(store);
    approvals::open_trees(store);
    audit::open_trees(store)?;
    troupe_catalog::open_trees(store);
    troupe_cluster::open_trees(store)?;
    troupe_packages::package_locks::open_trees(store);
    troupe_connections::upstream::StoredLists::open_tree(store);
    troupe_connections::upstream::StoredSessions::open_tree(store);
    troupe_conversation::storage::ConversationTrees::open(store)?;
    troupe_documents::open_trees(store)?;
    erasure::open_trees(store);
    events::open_trees(store);
    guards::open_trees(store);
    history::open_trees(store);
    stored_results::open_trees(store)?;
    troupe_policy::read_marks::open_trees(store);
    troupe_glazyr::open_trees(store)?;
    troupe_provider_registry::open_trees(store);
    troupe_limits::open_trees(store);
    openapi::DescriptionStore::new(store);
    troupe_placement::open_trees(store);
    troupe_registry::open_trees(store);
    troupe_router::open_trees(store);
    troupe_calls::sessions::open_trees(store);
    troupe_setup::open_trees(store);
    vault::open_trees(store)?;
    store.close_declarations();
    Ok(())
}

#[cfg(test)]
mod tests;
