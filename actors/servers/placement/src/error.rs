//! Why a server or its files cannot be moved.

use std::io;

use tokio::task::JoinError;
use troupe_blobs::BlobError;
use troupe_cluster::ClusterError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;
use troupe_registry::RegistryError;
use troupe_store::{StoreError, WriteError};

/// The texts name no paths, because every user of a server may read them.
#[derive(Debug, thiserror::Error)]
pub enum PlacementError {
    #[error("server {0} has no node to leave. Only enabled servers with a command have one")]
    NotPlaced(ServerName),
    #[error("no node has the name or label {0}; start a node with --label {0}, or change --on of the server")]
    NoNodeMatches(String),
    #[error("the cluster has not chosen a node for the server yet; retry")]
    Undecided,
    #[error(
        "server {0} is stateless, so the cluster balances it. To choose its nodes, run `troupe server set {0} --on NODE`"
    )]
    Stateless(ServerName),
    #[error("server {server} is moving to {node}; retry when that move has ended")]
    Moving { server: ServerName, node: String },
    #[error("server {server} cannot move to {node}: {reason}")]
    Unfit {
        server: ServerName,
        node: String,
        reason: String,
    },
    #[error(
        "server {server} would leave files on {node}: {reason}. To move it without these files, add --leave-files"
    )]
    Bound {
        server: ServerName,
        node: String,
        reason: String,
    },
    #[error(
        "its files are on {node}, and this node cannot get them. Start {node}, or run `troupe server move {server} NODE --leave-files`"
    )]
    FilesAway { server: ServerName, node: String },
    #[error("server {server} did not move: {reason}")]
    MoveFailed { server: ServerName, reason: String },
    #[error("the move of server {0} has not finished, and continues; see `troupe server show {0}`")]
    StillMoving(ServerName),
    #[error(
        "the records are restored, but server {0} does not have its restored files yet; see `troupe server show {0}`"
    )]
    NotRestored(ServerName),
    #[error("node {0} does not say which servers it can run or give up; retry, or see `troupe status`")]
    NoReport(String),
    #[error("the server belongs to another node now")]
    NotHere,
    #[error("another node has changed the record of its files meanwhile")]
    Overtaken,
    #[error("its calls leave no pause for a copy")]
    Busy,
    #[error("its private home folder is larger than upstream.home_bytes_max")]
    TooLarge,
    #[error("no second node has its files")]
    NoSecondNode,
    #[error("the copy of its files takes too long")]
    CopyTooSlow,
    #[error("too much changes at once: the copy would pause the server for too long")]
    PauseTooLong,
    #[error(
        "server {0} has no earlier files to go back to. They are kept for seven days after a failover from a copy that was made during a call; for older files, restore a backup"
    )]
    NothingToRevert(ServerName),
    #[error("node {0} is away, and may have the earlier home folders of some people")]
    SnapshotAway(String),
    #[error("one of its people has a process again")]
    Awake,
    #[error("its files changed while they were copied")]
    Changed,
    #[error("a copy of its files is damaged")]
    Damaged,
    #[error("{0}")]
    Start(String),
    #[error("access to its files failed ({0})")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Blob(#[from] BlobError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl From<JoinError> for PlacementError {
    fn from(error: JoinError) -> Self {
        std::io::Error::from(error).into()
    }
}

impl Coded for PlacementError {
    fn code(&self) -> Code {
        match self {
            Self::NotPlaced(_) | Self::Stateless(_) | Self::Unfit { .. } | Self::NoNodeMatches(_) => {
                Code::InvalidField
            }
            Self::Bound { .. } | Self::FilesAway { .. } => Code::ServerStays,
            Self::Undecided
            | Self::Moving { .. }
            | Self::StillMoving(_)
            | Self::NotRestored(_)
            | Self::Awake
            | Self::NotHere => Code::PlacedElsewhere,
            Self::MoveFailed { .. } | Self::Start(_) => Code::UpstreamUnreachable,
            Self::NothingToRevert(_) => Code::NotFound,
            Self::Blob(error) => error.code(),
            Self::Busy
            | Self::TooLarge
            | Self::CopyTooSlow
            | Self::PauseTooLong
            | Self::Changed
            | Self::Damaged
            | Self::Io(_) => Code::StoreUnavailable,
            Self::Overtaken => Code::WriteConflict,
            Self::NoReport(_) | Self::NoSecondNode | Self::SnapshotAway(_) => Code::NodeUnreachable,
            Self::Cluster(error) => error.code(),
            Self::Registry(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Store(error) => error.code(),
        }
    }
}
