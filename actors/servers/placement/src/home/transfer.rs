//! A copy as a whole: how a node stores, fetches and reads it, and which blobs its copies need.

use std::collections::{BTreeSet, HashSet};
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::path::Path;

use troupe_blobs::{BlobError, BlobOwner, BlobPins, BlobService};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use super::folders::{ServerFolders, copies_in, copy_in, entries, unfinished_in, units_in};
use super::newest::versions_in;
use crate::context::PlacementContext;
use crate::copies::archive::DigestStream;
use crate::copies::index::{ArchiveReader, CopyIndex, HomeVersion, read_list};
use crate::error::PlacementError;
use crate::record::{CopyLayout, FilesRecord, HomeCopy};

/// Stores and fetches whole copies.
#[derive(Clone, Copy)]
pub(crate) struct CopyStore<'a> {
    pub context: &'a PlacementContext,
}

impl CopyStore<'_> {
    /// Makes a copy of versions that are on this node.
    pub(super) async fn store_copy(
        self,
        name: &PlacementUnit,
        index: &CopyIndex,
        taken_at: Timestamp,
    ) -> Result<HomeCopy, PlacementError> {
        let folders = self.context.folders(name)?;
        let blobs = self.context.blobs.clone();
        let index = index.clone();
        let mut copy = HomeCopy {
            id: BlobId::of(&[]),
            bytes: index.bytes(),
            taken_at,
            nodes: vec![self.context.own],
            layout: CopyLayout::Chunks,
            is_outdated: false,
        };
        try_blocking(move || {
            let mut batch = blobs.batch();
            copy.id = index.write(&mut batch)?;
            let _pins = batch.finish()?;
            folders.keep_index(&copy.id)?;
            Ok(copy)
        })
        .await
    }

    /// Gets a copy to this node.
    pub async fn fetch(self, server: &PlacementUnit, copy: &HomeCopy) -> Result<(), PlacementError> {
        self.fetch_pinned(server, copy).await.map(drop)
    }

    /// The same. Its chunks stay as long as the result.
    pub(super) async fn fetch_pinned(
        self,
        server: &PlacementUnit,
        copy: &HomeCopy,
    ) -> Result<BlobPins, PlacementError> {
        if copy.layout == CopyLayout::Archive {
            self.context.archives().fetch_archive(server, copy).await?;
            return Ok(BlobPins::default());
        }
        let membership = self.context.cluster.membership();
        let mut nodes = copy.nodes.clone();
        nodes.retain(|node| *node != self.context.own && membership.is_alive(*node));
        let mut pins = self
            .context
            .blobs
            .fetch_all(std::slice::from_ref(&copy.id), &nodes)
            .await?;
        let lists = Vec::from_iter(self.read_index(copy).await?.lists());
        pins.merge(self.fetch_lists(lists, &nodes).await?);
        let folders = self.context.folders(server)?;
        let id = copy.id.clone();
        try_blocking(move || folders.keep_index(&id)).await?;
        Ok(pins)
    }

    /// Gets these lists and their chunks to this node.
    pub(super) async fn fetch_lists(
        self,
        lists: Vec<BlobId>,
        nodes: &[NodeId],
    ) -> Result<BlobPins, PlacementError> {
        let mut pins = self.context.blobs.fetch_all(&lists, nodes).await?;
        let blobs = self.context.blobs.clone();
        let reading = try_blocking(move || {
            let mut chunks = BTreeSet::new();
            for list in &lists {
                chunks.extend(read_list(&blobs, list)?);
            }
            Ok::<_, PlacementError>(Vec::from_iter(chunks))
        });
        let chunks = reading.await?;
        pins.merge(self.context.blobs.fetch_all(&chunks, nodes).await?);
        Ok(pins)
    }

    pub(super) async fn read_index(self, copy: &HomeCopy) -> Result<CopyIndex, PlacementError> {
        let blobs = self.context.blobs.clone();
        let id = copy.id.clone();
        try_blocking(move || CopyIndex::read(&blobs, &id)).await
    }

    /// On the holder: the index of the copy in the record, unless this node has lost a part of it.
    pub(super) async fn recorded_index(
        self,
        files: &FilesRecord,
    ) -> Result<Option<CopyIndex>, PlacementError> {
        let Some(copy) = files
            .copy
            .as_ref()
            .filter(|copy| copy.layout == CopyLayout::Chunks)
        else {
            return Ok(None);
        };
        let blobs = self.context.blobs.clone();
        let id = copy.id.clone();
        let reading = try_blocking(move || {
            let index = CopyIndex::read(&blobs, &id)?;
            for list in index.lists() {
                if !read_list(&blobs, &list)?.iter().all(|chunk| blobs.has(chunk)) {
                    return Err(PlacementError::Damaged);
                }
            }
            Ok(index)
        });
        let mut index = match reading.await {
            Err(PlacementError::Damaged) => return Ok(None),
            index => index?,
        };
        for versions in index.homes.values_mut() {
            match &files.revertible {
                Some(revertible) if revertible.copy == copy.id => {
                    versions.before_failover = versions.safer().cloned();
                }
                Some(_) => {}
                None => versions.before_failover = None,
            }
        }
        Ok(Some(index))
    }
}

/// The archive of a copy that is on this node. Blocks.
pub(super) fn open_archive(
    blobs: &BlobService,
    folders: &ServerFolders,
    copy: &HomeCopy,
) -> Result<Box<dyn Read>, PlacementError> {
    if copy.layout == CopyLayout::Archive {
        return Ok(Box::new(File::open(folders.archive(&copy.id))?));
    }
    let newest: Vec<HomeVersion> = CopyIndex::read(blobs, &copy.id)?.newest().cloned().collect();
    Ok(Box::new(ArchiveReader::of(blobs, &newest)?))
}

/// Writes the newest versions as one archive, named by its ID, and returns `copy` in that layout. Blocks.
pub(super) fn write_archive(
    blobs: &BlobService,
    index: &CopyIndex,
    folder: &Path,
    copy: &HomeCopy,
) -> Result<HomeCopy, PlacementError> {
    blobs.reserve().check_space(index.bytes())?;
    let newest: Vec<HomeVersion> = index.newest().cloned().collect();
    let file = unfinished_in(folder)?;
    let mut written = DigestStream::new(BufWriter::new(file.as_file()));
    let bytes = io::copy(&mut ArchiveReader::of(blobs, &newest)?, &mut written)?;
    written.flush()?;
    let id = written.id()?;
    file.persist(folder.join(id.as_str())).map_err(io::Error::from)?;
    Ok(HomeCopy {
        id,
        bytes,
        layout: CopyLayout::Archive,
        ..copy.clone()
    })
}

impl BlobOwner for PlacementContext {
    /// The blobs of all copies that a folder on this node names, also of removed servers, and of the versions that wait for one.
    fn needed(&self) -> Result<HashSet<BlobId>, BlobError> {
        let mut needed = HashSet::new();
        let Some(root) = self.upstreams.local_servers().folder_named("") else {
            return Ok(needed);
        };
        let mut lists = BTreeSet::new();
        for local in self.local_servers() {
            lists.extend(local.copy_state.lock().lists());
        }
        for (_, folder) in entries(&root)?.iter().flat_map(|server| units_in(server)) {
            // These first: a failover makes an index of them before they are removed.
            for newest in versions_in(&folder)? {
                lists.extend(newest.versions.lists());
            }
            for file in copies_in(&folder)? {
                if let Some((id, CopyLayout::Chunks)) = copy_in(&file) {
                    lists.extend(unless_damaged(CopyIndex::read(&self.blobs, &id))?.lists());
                    needed.insert(id);
                }
            }
        }
        for list in lists {
            needed.extend(unless_damaged(read_list(&self.blobs, &list))?);
            needed.insert(list);
        }
        Ok(needed)
    }
}

/// Nothing can be read through a damaged index or list, so it needs no blobs.
fn unless_damaged<T: Default>(read: Result<T, PlacementError>) -> Result<T, BlobError> {
    match read {
        Err(PlacementError::Blob(error)) => Err(error),
        read => Ok(read.unwrap_or_default()),
    }
}
