//! Copies from before format 5: one archive of all homes, which travels in pieces over the link.
//!
//! Data folders of format 4 hold them.

use std::fs::File;
use std::io::SeekFrom;
use std::path::Path;

use futures::StreamExt;
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use super::folders::{renew, unfinished_in};
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::record::HomeCopy;

const PIECE_BYTES: usize = 192 * 1024;
/// Pieces under way at the same time, so that a distant node is hardly slower than a near one.
const PIECES_AT_ONCE: usize = 16;

/// Serves and fetches whole archives.
#[derive(Clone, Copy)]
pub(crate) struct WholeArchives<'a> {
    pub context: &'a PlacementContext,
}

impl WholeArchives<'_> {
    /// A piece of an archive on this node.
    pub async fn read_piece(
        self,
        server: &PlacementUnit,
        id: &BlobId,
        offset: u64,
    ) -> Result<Vec<u8>, PlacementError> {
        let mut file = tokio::fs::File::open(self.context.folders(server)?.archive(id)).await?;
        file.seek(SeekFrom::Start(offset)).await?;
        let mut piece = Vec::with_capacity(PIECE_BYTES);
        file.take(PIECE_BYTES as u64).read_to_end(&mut piece).await?;
        Ok(piece)
    }

    /// Gets an archive from any node that has it.
    pub(super) async fn fetch_archive(
        self,
        server: &PlacementUnit,
        copy: &HomeCopy,
    ) -> Result<(), PlacementError> {
        let to = self.context.folders(server)?.archive(&copy.id);
        // A power cut may have damaged this node's own.
        if id_of(&to).await.is_ok_and(|id| id == copy.id) && renew(&to).is_ok() {
            return Ok(());
        }
        self.context.blobs.reserve().check_space(copy.bytes)?;
        let membership = self.context.cluster.membership();
        let mut error = PlacementError::FilesAway {
            server: server.server.clone(),
            node: self.context.names_of(&copy.nodes),
        };
        for node in copy.nodes.iter().copied() {
            if node != self.context.own && membership.is_alive(node) {
                match self.fetch_from(node, server, copy, &to).await {
                    Ok(()) => return Ok(()),
                    Err(failure) => error = failure,
                }
            }
        }
        Err(error)
    }

    async fn fetch_from(
        self,
        node: NodeId,
        server: &PlacementUnit,
        copy: &HomeCopy,
        to: &Path,
    ) -> Result<(), PlacementError> {
        let (file, unfinished) = unfinished_in(to.parent().unwrap_or(to))?.into_parts();
        let mut file = tokio::fs::File::from_std(file);
        let offsets = futures::stream::iter((0..copy.bytes).step_by(PIECE_BYTES));
        let pieces = offsets.map(|offset| self.context.peers().piece_of(node, server, &copy.id, offset));
        let mut pieces = pieces.buffered(PIECES_AT_ONCE);
        while let Some(piece) = pieces.next().await {
            file.write_all(&piece?).await?;
        }
        file.flush().await?;
        file.sync_all().await?;
        if id_of(&unfinished).await? != copy.id {
            return Err(PlacementError::Damaged);
        }
        unfinished.persist(to).map_err(|failure| failure.error)?;
        Ok(troupe_store::files::sync_folder(to.parent().unwrap_or(to))?)
    }
}

async fn id_of(archive: &Path) -> Result<BlobId, PlacementError> {
    let path = archive.to_owned();
    try_blocking(move || Ok(BlobId::of_reader(File::open(path)?)?)).await
}
