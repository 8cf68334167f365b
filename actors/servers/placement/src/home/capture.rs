//! One home at one moment, as chunks on this node.

use std::collections::{HashSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use tokio::sync::OwnedMutexGuard;
use tokio::time::Instant;
use troupe_blobs::{BlobBatch, BlobError, BlobPins, BlobService};
use troupe_connections::upstream::{HomeProcesses, mapped_inodes};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::time::Timestamp;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;
use troupe_runtime::clock;
use troupe_runtime::try_blocking;
use troupe_store::BlobId;

use crate::context::PlacementContext;
use crate::copies::archive::HomeListing;
use crate::copies::changes::{ChangeTracker, HomeBaseline, file_clock};
use crate::copies::chunker::ChunkStore;
use crate::copies::chunks::{HomeScan, SegmentCache};
use crate::copies::index::{CopyIndex, HomeVersion, write_list};
use crate::copies::state::{HomeState, PendingVersion};
use crate::error::PlacementError;
use crate::home::copy::HomeCopier;
use crate::home::newest::EnclosedBlob;

/// A copy is given up if it would pause the processes for longer.
pub(super) const PAUSE_MAX: Duration = Duration::from_secs(10);
/// So much travels with the request to store a version. The second node fetches the rest, which takes a further round trip.
const ENCLOSED_BYTES_MAX: usize = MESSAGE_BYTES_MAX - 16 * 1024;
/// For the length of each, so that many small ones fit into the message, too.
const BYTES_PER_BLOB: usize = 16;
const TICK_POLL_INTERVAL: Duration = Duration::from_micros(200);

/// How long a capture waits for a moment between calls, and may then hold new calls until short ones have ended.
#[derive(Clone, Copy)]
pub(super) struct CaptureWait {
    pub wait: Duration,
    pub hold: Duration,
}

/// What a reading has found.
pub(super) struct HomeContent {
    pub version: HomeVersion,
    pub chunks: Vec<BlobId>,
    /// Present if an equal stamp proves that nothing has changed since.
    pub stamp: Option<u64>,
    /// Present if the home is tracked.
    pub baseline: Option<Arc<HomeBaseline>>,
}

pub(super) struct HomeCapture {
    pub content: HomeContent,
    pub pending: PendingVersion,
    /// It has all changes up to this moment.
    pub paused_at: Instant,
    pub pause: Duration,
    pub is_during_call: bool,
}

impl HomeCapture {
    /// Makes this the home's newest version, unless a later one was noted meanwhile.
    pub fn note_in(&self, state: &HomeState) {
        let mut status = state.status.lock();
        if status.number > self.pending.number {
            return;
        }
        let HomeContent { version, stamp, .. } = &self.content;
        status.number = self.pending.number;
        status.stamp = *stamp;
        status.current_at = Some(version.taken_at);
        status.versions.add(version.clone(), self.is_during_call);
    }
}

/// The blobs of a reading, before they are durable.
pub(super) struct ReadBlobs {
    batch: BlobBatch,
    /// The last of those that this node did not have, as far as they fit into one message. The list of chunks comes last.
    pub enclosed: VecDeque<EnclosedBlob>,
    enclosed_bytes: usize,
}

impl ReadBlobs {
    fn new(blobs: &BlobService) -> Self {
        Self {
            batch: blobs.batch(),
            enclosed: VecDeque::new(),
            enclosed_bytes: 0,
        }
    }

    pub fn are_all_enclosed(&self) -> bool {
        self.enclosed.len() == self.batch.new_count()
    }

    pub async fn finish(self) -> Result<BlobPins, PlacementError> {
        try_blocking(move || Ok(self.batch.finish()?)).await
    }
}

impl ChunkStore for ReadBlobs {
    fn add(&mut self, content: &[u8]) -> Result<BlobId, BlobError> {
        let count_before = self.batch.new_count();
        let id = self.batch.add(content)?;
        if self.batch.new_count() > count_before && content.len() < ENCLOSED_BYTES_MAX {
            self.enclosed.push_back(EnclosedBlob(content.to_vec()));
            self.enclosed_bytes += content.len() + BYTES_PER_BLOB;
            while self.enclosed_bytes > ENCLOSED_BYTES_MAX
                && let Some(first) = self.enclosed.pop_front()
            {
                self.enclosed_bytes -= first.0.len() + BYTES_PER_BLOB;
            }
        }
        Ok(id)
    }

    fn reuse(&mut self, id: &BlobId) -> bool {
        self.batch.reuse(id)
    }
}

/// Reads one home.
pub(super) struct HomeReader<'a> {
    shared: &'a PlacementContext,
    server: &'a PlacementUnit,
    home: &'a str,
    root: PathBuf,
    state: &'a HomeState,
    /// What was read while the processes ran.
    pins: BlobPins,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadingKind {
    Unpaused,
    Paused,
    /// Paused, and caches may change meanwhile.
    ForAnswer,
}

/// The part of a reading that blocks.
struct BlockingRead {
    root: PathBuf,
    home: String,
    processes: Vec<u32>,
    tracker: Option<Arc<ChangeTracker>>,
    kind: ReadingKind,
    bytes_max: u64,
    taken_at: Timestamp,
}

impl<'a> HomeCopier<'a> {
    pub(super) fn home_reader(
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
            state,
            pins: BlobPins::default(),
        })
    }
}

type LockedCache = OwnedMutexGuard<SegmentCache>;

impl HomeReader<'_> {
    fn processes(&self) -> HomeProcesses {
        self.shared
            .upstreams
            .local_servers()
            .processes_in_home(self.server, self.home)
    }

    /// Stores what has changed, while the processes run. The result may mix several moments, so it only serves to tell whether
    /// anything has changed. It is absent if a file vanished.
    pub async fn read_ahead(&mut self) -> Result<Option<HomeContent>, PlacementError> {
        let cache = Arc::clone(&self.state.cache).lock_owned().await;
        let (content, blobs, _) = self
            .read(cache, self.processes().ids(), ReadingKind::Unpaused)
            .await?;
        let content = match content {
            Err(PlacementError::Io(_)) => None,
            content => Some(content?),
        };
        self.pins.merge(blobs.finish().await?);
        Ok(content)
    }

    /// Waits for a moment between calls, pauses the processes, and stores what has changed since [`read_ahead`](Self::read_ahead).
    pub async fn capture(
        &self,
        patience: CaptureWait,
        accepts_running_call: bool,
    ) -> Result<(HomeCapture, BlobPins), PlacementError> {
        let _turn = self.state.holding_calls.lock().await;
        let calls = self.processes().calls;
        let held = calls.hold_when_idle(patience.wait, patience.hold).await;
        if held.is_none() && !accepts_running_call {
            return Err(PlacementError::Busy);
        }
        let (capture, blobs) = self.read_paused(ReadingKind::Paused).await?;
        drop(held);
        Ok((capture, blobs.finish().await?))
    }

    /// Pauses the processes at once, whatever calls they work on.
    pub async fn capture_for_answer(&self) -> Result<(HomeCapture, ReadBlobs), PlacementError> {
        self.read_paused(ReadingKind::ForAnswer).await
    }

    async fn read_paused(&self, kind: ReadingKind) -> Result<(HomeCapture, ReadBlobs), PlacementError> {
        let cache = Arc::clone(&self.state.cache).lock_owned().await;
        let pending = self.shared.local(self.server).versions.next();
        let processes = self.processes();
        let paused_at = Instant::now();
        let paused = processes.pause();
        let is_during_call = !processes.calls.is_idle();
        let read = tokio::time::timeout(PAUSE_MAX, self.read(cache, processes.ids(), kind)).await;
        // Before the cache is unlocked, so that this does not end the pause of the next reading.
        drop(paused);
        let (content, blobs, _cache) = read.map_err(|_| PlacementError::PauseTooLong)??;
        let capture = HomeCapture {
            content: content?,
            pending,
            paused_at,
            pause: paused_at.elapsed(),
            is_during_call,
        };
        Ok((capture, blobs))
    }

    async fn read(
        &self,
        mut cache: LockedCache,
        processes: Vec<u32>,
        kind: ReadingKind,
    ) -> Result<(Result<HomeContent, PlacementError>, ReadBlobs, LockedCache), PlacementError> {
        let is_for_answer = kind == ReadingKind::ForAnswer;
        let reading = BlockingRead {
            root: self.root.clone(),
            home: self.home.to_owned(),
            processes,
            tracker: is_for_answer.then(|| self.state.tracker.lock().clone()).flatten(),
            kind,
            // A move takes a home of any size.
            bytes_max: if is_for_answer {
                self.shared.home_bytes_max
            } else {
                u64::MAX
            },
            taken_at: clock::now(),
        };
        let mut blobs = ReadBlobs::new(&self.shared.blobs);
        try_blocking(move || Ok((reading.read(&mut cache, &mut blobs), blobs, cache))).await
    }
}

impl BlockingRead {
    fn list(&self) -> Result<HomeListing, PlacementError> {
        let listing = match &self.tracker {
            Some(tracker) => tracker.list()?,
            None => HomeListing::of_home(&self.root, &self.home, self.bytes_max)?,
        };
        if listing.bytes > self.bytes_max {
            return Err(PlacementError::TooLarge);
        }
        Ok(listing)
    }

    /// Each change after the listing gets at least this time. Two changes within a tick may give a file the same time, so paused
    /// processes stay so until the next one.
    #[expect(clippy::disallowed_methods, reason = "files are read on a blocking thread")]
    fn listing_time(&self) -> SystemTime {
        let tick = file_clock();
        if self.kind == ReadingKind::Unpaused || self.processes.is_empty() {
            return tick;
        }
        let paused_at = SystemTime::now();
        while file_clock() == tick {
            std::thread::sleep(TICK_POLL_INTERVAL);
        }
        paused_at.max(file_clock())
    }

    fn read(
        &self,
        cache: &mut SegmentCache,
        store: &mut impl ChunkStore,
    ) -> Result<HomeContent, PlacementError> {
        let listed_at = self.listing_time();
        let events = self.tracker.as_ref().and_then(|tracker| tracker.events());
        let listing = self.list()?;
        let scan = HomeScan {
            listing: &listing,
            listed_at,
            mapped_inodes: &inodes_mapped_by(&self.processes),
        };
        let chunks = scan.chunks(cache, store)?;
        let stamp = listing.stamp();
        // A process that is starting is not paused.
        let has_changed = match &self.tracker {
            Some(tracker) if events.is_some() && tracker.events() == events => false,
            Some(tracker) => tracker.stamp_of(&self.list()?) != tracker.stamp_of(&listing),
            None => self.kind != ReadingKind::Unpaused && self.list()?.stamp() != stamp,
        };
        if has_changed {
            return Err(PlacementError::Changed);
        }
        Ok(HomeContent {
            version: HomeVersion {
                list: write_list(&chunks, store)?,
                bytes: listing.bytes,
                taken_at: self.taken_at,
            },
            chunks,
            stamp: scan.has_reliable_stamp().then_some(stamp),
            baseline: self
                .tracker
                .as_ref()
                .map(|tracker| Arc::new(tracker.baseline_of(&scan, events))),
        })
    }
}

/// Blocks.
pub(super) fn inodes_mapped_by(processes: &[u32]) -> HashSet<u64> {
    processes.iter().copied().flat_map(mapped_inodes).collect()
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
            root: root.to_owned(),
            home,
            processes: Vec::new(),
            tracker: None,
            kind: ReadingKind::Unpaused,
            bytes_max: u64::MAX,
            taken_at,
        };
        let content = reading.read(&mut SegmentCache::default(), &mut batch)?;
        index
            .homes
            .entry(reading.home)
            .or_default()
            .add(content.version, false);
    }
    Ok((index, batch.finish()?))
}
