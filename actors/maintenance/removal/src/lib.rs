//! What happens to the data when a person or a node leaves. Trees take part by their declarations, and other data by its
//! [owner](troupe_policy::data_owner::DataOwner).
//!
//! # Layout
//! - `erasure`: a user's data is deleted on all nodes
//! - `handover`: the local data of a drained node is copied to two others

mod erasure;
mod handover;

use troupe_cluster::ClusterHandle;
use troupe_identity::access::AccessHandle;
use troupe_policy::audit::AuditHandle;
use troupe_policy::data_owner::DataOwners;
use troupe_registry::RegistryHandle;
use troupe_secrets::vault::VaultHandle;
use troupe_store::Store;

pub use erasure::ErasureSubject;
pub use handover::HandoverPeers;

/// Erases users, and hands over the data of nodes.
pub struct Removals {
    pub store: Store,
    pub cluster: ClusterHandle,
    pub access: AccessHandle,
    pub audit_log: AuditHandle,
    pub registry: RegistryHandle,
    pub vault: VaultHandle,
    pub owners: DataOwners,
}
