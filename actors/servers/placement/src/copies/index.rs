//! The index of a copy names, for each home, the blobs that list the chunks of its versions. All of this blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, Read};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use troupe_blobs::{BlobBatch, BlobService};
use troupe_protocol::time::Timestamp;
use troupe_store::BlobId;

use super::archive::END;
use super::chunker::ChunkStore;
use crate::error::PlacementError;

/// Stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CopyIndex {
    /// By the names of their folders.
    pub homes: BTreeMap<String, HomeVersions>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HomeVersions {
    pub between_calls: Option<HomeVersion>,
    /// Newer than the one between calls.
    pub during_call: Option<HomeVersion>,
    /// The last one between calls before a failover that went on from one made during a call.
    pub before_failover: Option<HomeVersion>,
}

/// A home at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HomeVersion {
    /// A blob with the IDs of the chunks, one in each line.
    pub list: BlobId,
    pub bytes: u64,
    pub taken_at: Timestamp,
}

impl HomeVersions {
    pub fn newest(&self) -> Option<&HomeVersion> {
        self.during_call.as_ref().or(self.between_calls.as_ref())
    }

    /// What a failover from these versions can be reverted to.
    pub fn safer(&self) -> Option<&HomeVersion> {
        self.during_call.as_ref().and(self.between_calls.as_ref())
    }

    pub fn lists(&self) -> impl Iterator<Item = BlobId> {
        let versions = [&self.between_calls, &self.during_call, &self.before_failover];
        versions.into_iter().flatten().map(|version| version.list.clone())
    }

    /// Adds the versions of a later state of the same home.
    pub fn merge(&mut self, later: &Self) {
        if let Some(version) = &later.between_calls {
            self.add(version.clone(), false);
        }
        if let Some(version) = &later.during_call {
            self.add(version.clone(), true);
        }
    }

    pub fn add(&mut self, version: HomeVersion, is_during_call: bool) {
        if is_during_call {
            self.during_call = Some(version);
        } else {
            self.between_calls = Some(version);
            self.during_call = None;
        }
    }
}

impl CopyIndex {
    pub fn read(blobs: &BlobService, id: &BlobId) -> Result<Self, PlacementError> {
        serde_json::from_slice(&read(blobs, id)?).map_err(|_| PlacementError::Damaged)
    }

    pub fn write(&self, batch: &mut BlobBatch) -> Result<BlobId, PlacementError> {
        Ok(batch.add(&serde_json::to_vec(self).map_err(io::Error::other)?)?)
    }

    pub fn newest(&self) -> impl Iterator<Item = &HomeVersion> {
        self.homes.values().filter_map(HomeVersions::newest)
    }

    /// The size of the newest versions.
    pub fn bytes(&self) -> u64 {
        self.newest().map(|version| version.bytes).sum()
    }

    /// The lists of all versions.
    pub fn lists(&self) -> BTreeSet<BlobId> {
        self.homes.values().flat_map(HomeVersions::lists).collect()
    }
}

pub(crate) fn write_list(chunks: &[BlobId], batch: &mut impl ChunkStore) -> Result<BlobId, PlacementError> {
    let lines: Vec<&str> = chunks.iter().map(BlobId::as_str).collect();
    Ok(batch.add(lines.join("\n").as_bytes())?)
}

pub(crate) fn read_list(blobs: &BlobService, list: &BlobId) -> Result<Vec<BlobId>, PlacementError> {
    let list = read(blobs, list)?;
    let text = String::from_utf8_lossy(&list);
    let chunks: Result<_, _> = text.lines().map(str::parse).collect();
    chunks.map_err(|_| PlacementError::Damaged)
}

fn read(blobs: &BlobService, id: &BlobId) -> Result<Bytes, PlacementError> {
    blobs.read_blocking(id)?.ok_or(PlacementError::Damaged)
}

/// Reads one archive with some versions of homes.
pub(crate) struct ArchiveReader {
    blobs: BlobService,
    chunks: std::vec::IntoIter<BlobId>,
    current: Cursor<Bytes>,
}

impl ArchiveReader {
    pub fn of(blobs: &BlobService, versions: &[HomeVersion]) -> Result<impl Read + use<>, PlacementError> {
        let mut chunks = Vec::new();
        for version in versions {
            chunks.extend(read_list(blobs, &version.list)?);
        }
        let reader = Self {
            blobs: blobs.clone(),
            chunks: chunks.into_iter(),
            current: Cursor::default(),
        };
        Ok(reader.chain(END.as_slice()))
    }
}

impl Read for ArchiveReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.current.position() == self.current.get_ref().len() as u64 {
            let Some(id) = self.chunks.next() else {
                return Ok(0);
            };
            self.current = Cursor::new(read(&self.blobs, &id).map_err(io::Error::other)?);
        }
        self.current.read(buffer)
    }
}
