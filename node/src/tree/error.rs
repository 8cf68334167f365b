//! Why a node does not start.

use std::{io, net::SocketAddr};

use troupe_cluster::ClusterStartError;
use troupe_cluster::identity::IdentityError;
use troupe_cluster::log::LogError;
use troupe_config::ConfigError;
use troupe_conversation::ConversationError;
use troupe_identity::access::AccessError;
use troupe_policy::audit::AuditError;
use troupe_policy::call_records::CallRecordError;
use troupe_protocol::error::{Code, Coded};
use troupe_secrets::vault::VaultError;
use troupe_store::{StoreError, WriteError};

/// The message for a node that the cluster has removed.
pub const REMOVED: &str = "this node was removed from its cluster. To join again, use an empty data folder: \
    --data DIR --join STRING";

/// Why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The replicated records.
    #[error(transparent)]
    Records(#[from] WriteError),
    /// The identity of the node.
    #[error("{code}: {error}", code = .0.code(), error = .0)]
    Identity(#[from] IdentityError),
    #[error("{code}: {error}", code = .0.code(), error = .0)]
    Cluster(#[from] ClusterStartError),
    /// The state of the cluster could not be loaded.
    #[error("{code}: this new node could not load the data of the cluster, because {error}", code = .0.code(), error = .0)]
    CatchUp(LogError),
    /// The cluster has removed this node.
    #[error("{}: {REMOVED}", Code::JoinRefused)]
    Removed,
    /// A member runs a release that cannot work beside this one.
    #[error("{0}")]
    OldMember(String),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error(transparent)]
    Audit(#[from] AuditError),
    #[error(transparent)]
    CallRecords(#[from] CallRecordError),
    #[error(transparent)]
    Conversations(#[from] ConversationError),
    #[error("cannot listen on {address}: {reason}; choose another address with {flag}")]
    Listen {
        address: SocketAddr,
        reason: io::Error,
        flag: &'static str,
    },
    #[error("cannot start the node: {0}")]
    Tree(String),
}
