//! Why a blob cannot be stored, fetched or removed.

use std::io;

use troupe_protocol::error::{Code, Coded};
use troupe_store::{BlobId, StoreError, WriteError};

#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    /// The disk is full, or only its reserve is left.
    #[error(
        "the disk of the data folder has too little space for the copy, which must leave {} MB free. Free disk \
         space, or enlarge the disk",
        reserve_bytes.div_ceil(1_000_000)
    )]
    NoSpace { reserve_bytes: u64 },
    /// None of the nodes that were asked has returned the blob intact.
    #[error("no reachable node has the file with the SHA-256 {id}. Start the other nodes, then retry")]
    Missing { id: BlobId },
    #[error(
        "{copies} of the {required} required nodes have stored the file. Start the other nodes, or free disk space"
    )]
    TooFewCopies { copies: usize, required: usize },
    #[error("{files} stored files are on too few nodes. Start the other nodes, or free disk space")]
    NotReplicated { files: usize },
    /// Such a record may need any blob.
    #[error(
        "no file is removed while a record of tree `{tree}` cannot be read. Upgrade this node, or export and remove \
         the record with `troupe record`"
    )]
    UnreadableRecord { tree: &'static str },
    /// Not all owners of blobs run.
    #[error("no file is removed while the node starts or stops; retry")]
    OwnersAbsent,
    /// This node may lack records that need blobs.
    #[error(transparent)]
    Behind(WriteError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl Coded for BlobError {
    fn code(&self) -> Code {
        match self {
            Self::NoSpace { .. } | Self::OwnersAbsent | Self::Io(_) => Code::StoreUnavailable,
            Self::Missing { .. } | Self::TooFewCopies { .. } | Self::NotReplicated { .. } => {
                Code::NodeUnreachable
            }
            Self::UnreadableRecord { .. } => Code::StoreCorrupt,
            Self::Behind(error) => error.code(),
            Self::Store(error) => error.code(),
        }
    }
}
