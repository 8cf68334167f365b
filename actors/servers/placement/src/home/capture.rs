//! One home at one moment, as chunks on this node.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use tokio::time::Instant;
use troupe_blobs::{BlobBatch, BlobPins, BlobService};
use troupe_connections::upstream::{HomeProcesses, mapped_inodes};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use crate::context::PlacementContext;
use crate::copies::archive::HomeListing;
use crate::copies::chunks::{CLOCK_TICK, HomeScan, SegmentCache};
use crate::copies::index::{CopyIndex, HomeVersion, write_list};
use crate::copies::state::HomeState;
use crate::error::PlacementError;
use crate::home::copy::HomeCopier;

/// A copy is given up if it would pause the processes for longer.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(10);

/// How long a capture waits for a moment between calls, and may then hold new calls until short ones have ended.
#[derive(Clone, Copy)]
pub(super) struct CaptureWait {
    pub wait: Duration,
    pub hold: Duration,
}

pub(super) struct HomeCapture {
    pub version: HomeVersion,
    pub pins: BlobPins,
    pub chunks: Vec<BlobId>,
    /// Present if an equal stamp proves that nothing has changed since.
    pub stamp: Option<u64>,
    pub is_during_call: bool,
    pub pause: Duration,
    read_at: Instant,
}

impl HomeCapture {
    /// Makes this the home's newest version, unless a backup has read a later one meanwhile.
    pub fn note_in(&self, state: &HomeState) {
        let mut status = state.status.lock();
        if status.read_at > Some(self.read_at) {
            return;
        }
        status.read_at = Some(self.read_at);
        status.stamp = self.stamp;
        status.current_at = Some(self.version.taken_at);
        status.versions.add(self.version.clone(), self.is_during_call);
    }
}

/// Reads one home. Its owner holds the home's cache, so no other task pauses its processes.
pub(super) struct HomeReader<'a> {
    shared: &'a PlacementContext,
    server: &'a PlacementUnit,
    home: &'a str,
    root: PathBuf,
    cache: tokio::sync::MutexGuard<'a, SegmentCache>,
    /// What was read while the processes ran.
    pins: BlobPins,
}

/// The part of a reading that blocks.
struct BlockingRead {
    blobs: BlobService,
    root: PathBuf,
    home: String,
    processes: Vec<u32>,
    is_paused: bool,
    taken_at: Timestamp,
}

impl<'a> HomeCopier<'a> {
    pub(super) async fn home_reader(
        self,
        server: &'a PlacementUnit,
        home: &'a str,
        state: &'a HomeState,
    ) -> Result<HomeReader<'a>, PlacementError> {
        Ok(HomeReader {
            shared: self.context,
            server,
            home,
            root: self.context.folders(server)?.homes(),
            cache: state.cache.lock().await,
            pins: BlobPins::default(),
        })
    }
}

impl HomeReader<'_> {
    fn processes(&self) -> HomeProcesses {
        self.shared
            .upstreams
            .local_servers()
            .processes_in_home(self.server, self.home)
    }

    /// Stores what has changed, while the processes run. The result may mix several moments, so it only serves to tell whether
    /// anything has changed. It is absent if a file vanished.
    pub async fn read_ahead(&mut self) -> Result<Option<(BlobId, Option<u64>)>, PlacementError> {
        let (capture, batch) = self.read(self.processes().ids(), false).await?;
        self.pins.merge(finish(batch).await?);
        match capture {
            Ok(capture) => Ok(Some((capture.version.list, capture.stamp))),
            Err(PlacementError::Io(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Pauses the processes, and stores what has changed since [`read_ahead`](Self::read_ahead).
    pub async fn capture(
        &mut self,
        patience: CaptureWait,
        accepts_running_call: bool,
    ) -> Result<HomeCapture, PlacementError> {
        let calls = self.processes().calls;
        let held = calls.hold_when_idle(patience.wait, patience.hold).await;
        let is_during_call = held.is_none();
        if is_during_call && !accepts_running_call {
            return Err(PlacementError::Busy);
        }
        let processes = self.processes();
        let paused_at = Instant::now();
        let paused = processes.pause();
        tokio::time::sleep(CLOCK_TICK).await;
        let read = tokio::time::timeout(PAUSE_MAX, self.read(processes.ids(), true)).await;
        drop(paused);
        drop(held);
        let pause = paused_at.elapsed();
        let (capture, batch) = read.map_err(|_| PlacementError::PauseTooLong)??;
        let mut capture = capture?;
        capture.pins = finish(batch).await?;
        capture.is_during_call = is_during_call;
        capture.pause = pause;
        Ok(capture)
    }

    async fn read(
        &mut self,
        processes: Vec<u32>,
        is_paused: bool,
    ) -> Result<(Result<HomeCapture, PlacementError>, BlobBatch), PlacementError> {
        let reading = BlockingRead {
            blobs: self.shared.blobs.clone(),
            root: self.root.clone(),
            home: self.home.to_owned(),
            processes,
            is_paused,
            taken_at: clock::now(),
        };
        let mut cache = std::mem::take(&mut *self.cache);
        let (capture, batch, cache) = try_blocking(move || {
            let mut batch = reading.blobs.batch();
            let capture = reading.read(&mut cache, &mut batch);
            Ok::<_, PlacementError>((capture, batch, cache))
        })
        .await?;
        *self.cache = cache;
        match capture {
            // What was written so far goes, too.
            Err(error @ PlacementError::Blob(_)) => Err(error),
            capture => Ok((capture, batch)),
        }
    }
}

impl BlockingRead {
    fn read(&self, cache: &mut SegmentCache, batch: &mut BlobBatch) -> Result<HomeCapture, PlacementError> {
        let listed_at = SystemTime::now();
        let listing = HomeListing::of_home(&self.root, &self.home, u64::MAX)?;
        let mapped: HashSet<u64> = self.processes.iter().copied().flat_map(mapped_inodes).collect();
        let scan = HomeScan {
            listing: &listing,
            listed_at,
            mapped_inodes: &mapped,
        };
        let chunks = scan.chunks(cache, batch)?;
        let stamp = listing.stamp();
        // A process that is starting is not paused.
        if self.is_paused && HomeListing::of_home(&self.root, &self.home, u64::MAX)?.stamp() != stamp {
            return Err(PlacementError::Changed);
        }
        Ok(HomeCapture {
            version: HomeVersion {
                list: write_list(&chunks, batch)?,
                bytes: listing.bytes,
                taken_at: self.taken_at,
            },
            pins: BlobPins::default(),
            chunks,
            stamp: scan.has_reliable_stamp().then_some(stamp),
            is_during_call: false,
            pause: Duration::ZERO,
            read_at: Instant::now(),
        })
    }
}

/// Stores homes that no process uses. Blocks.
pub(super) fn read_unused_homes(
    blobs: &BlobService,
    root: &Path,
    homes: Vec<String>,
    taken_at: Timestamp,
) -> Result<(CopyIndex, BlobPins), PlacementError> {
    let mut batch = blobs.batch();
    let mut index = CopyIndex::default();
    for home in homes {
        let reading = BlockingRead {
            blobs: blobs.clone(),
            root: root.to_owned(),
            home,
            processes: Vec::new(),
            is_paused: false,
            taken_at,
        };
        let capture = reading.read(&mut SegmentCache::default(), &mut batch)?;
        index
            .homes
            .entry(reading.home)
            .or_default()
            .add(capture.version, false);
    }
    Ok((index, batch.finish()?))
}

async fn finish(batch: BlobBatch) -> Result<BlobPins, PlacementError> {
    try_blocking(move || Ok(batch.finish()?)).await
}
