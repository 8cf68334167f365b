//! The compaction of this node.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use troupe_blobs::BlobService;
use troupe_cluster::{ClusterHandle, ServiceError, log::LogHandle};
use troupe_policy::data_owner::{DataOwner, DataOwners, failed};
use troupe_policy::erasure;
use troupe_protocol::cluster::NodeCompaction;
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_store::{Store, StoreError, files};

use crate::state::CompactionSchedule;

/// The file with [`CompactionSchedule::compacted_at`].
const FILE: &str = "compacted";
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// Longer than a new blob waits for its record.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(180);
const SWEPT_POLL_INTERVAL: Duration = Duration::from_millis(500);
const LOG_TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// The owners of everything in a data folder that can hold deleted data.
pub struct CompactionDependencies {
    pub store: Store,
    pub blobs: BlobService,
    pub cluster: ClusterHandle,
    pub log: LogHandle,
    pub owners: DataOwners,
    /// The time within which deleted data leaves the disk.
    pub erase_within: Duration,
}

pub struct Compactor {
    parts: CompactionDependencies,
    pub schedule: Mutex<CompactionSchedule>,
    /// Held while this node gives turns.
    pub round: Arc<tokio::sync::Mutex<()>>,
    /// Held while this node compacts.
    pub turn: Arc<tokio::sync::Mutex<()>>,
}

impl std::ops::Deref for Compactor {
    type Target = CompactionDependencies;

    fn deref(&self) -> &CompactionDependencies {
        &self.parts
    }
}

impl Compactor {
    pub fn new(parts: CompactionDependencies) -> Self {
        // After an unreadable time, the node is due at once.
        let compacted_at = read_time(&parts.store).unwrap_or_default();
        Self {
            schedule: Mutex::new(CompactionSchedule::new(
                parts.erase_within,
                compacted_at,
                clock::now(),
            )),
            parts,
            round: Arc::default(),
            turn: Arc::default(),
        }
    }

    /// Waits until this node knows of all deletions so far.
    pub async fn catch_up(&self) -> Result<(), ServiceError> {
        let caught_up = self.log.linearize(Deadline::within(CATCH_UP_TIMEOUT)).await;
        caught_up.map(drop).map_err(failed)
    }

    /// The caller holds [`turn`](Self::turn).
    pub async fn compact(self: Arc<Self>) -> Result<NodeCompaction, ServiceError> {
        let began_at = clock::now();
        // A node that is still behind stays due, without a pause.
        self.catch_up().await?;
        let done = self.erase(began_at).await;
        let mut schedule = self.schedule.lock();
        match &done {
            Ok(done) => {
                tracing::info!(
                    bytes_before = done.bytes_before,
                    bytes_after = done.bytes_after,
                    "compacted the data folder"
                );
                schedule.compacted_at = began_at;
                schedule.failure = None;
            }
            Err(error) => {
                tracing::warn!(%error, "cannot compact the data folder");
                schedule.failure = Some((clock::now(), error.to_string()));
            }
        }
        done
    }

    async fn erase(self: &Arc<Self>, began_at: Timestamp) -> Result<NodeCompaction, ServiceError> {
        // One file that stays is no reason to keep all other deleted data.
        let swept = self.sweep().await;
        let mut remaining = Vec::new();
        let mut owners_compacted = Ok(());
        for owner in self.owners.iter() {
            match compact_files(owner.as_ref()).await {
                Ok(notes) => remaining.extend(notes),
                Err(error) => owners_compacted = Err(error),
            }
        }
        // After the owners, because the removal of their files frees blobs.
        let removed = await_removal(|| self.unneeded_blobs()).await;
        let unstaged = self.store.remove_abandoned_pieces().await.map_err(failed);
        // The log first, because its entries are in the database.
        self.check_space().await?;
        self.log
            .compact(Deadline::within(LOG_TIMEOUT))
            .await
            .map_err(failed)?;
        let compacted = self.store.compact().await.map_err(failed)?;
        swept.and(owners_compacted).and(removed).and(unstaged)?;
        let store = self.store.clone();
        blocking(move || write_time(&store, began_at))
            .await?
            .map_err(failed)?;
        Ok(NodeCompaction {
            node_name: self.cluster.name_of(self.cluster.node_id()),
            bytes_before: compacted.bytes_before,
            bytes_after: compacted.bytes_after,
            write_pause_ms: compacted.write_pause.as_millis() as u64,
            remaining,
        })
    }

    /// Runs the sweeps that otherwise wait for their timers.
    pub async fn sweep(&self) -> Result<(), ServiceError> {
        let mut swept = self.await_erasures().await;
        for owner in self.owners.iter() {
            swept = swept.and(owner.sweep().await);
        }
        swept
    }

    /// Each node erases a user's local data by itself.
    async fn await_erasures(&self) -> Result<(), ServiceError> {
        let deadline = Deadline::within(SWEEP_TIMEOUT);
        while erasure::waits_for(&self.store, self.cluster.node_id()).map_err(failed)? {
            if deadline.is_over() {
                let detail = "the erasure of a user is not finished; see `troupe log`".to_owned();
                return Err(ServiceError::new(Code::StoreUnavailable, detail));
            }
            tokio::time::sleep(SWEPT_POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Removes the blobs that nobody needs, and returns those of them that must stay for now.
    async fn unneeded_blobs(&self) -> Result<BTreeSet<PathBuf>, ServiceError> {
        let spared = self.blobs.sweep().await.map_err(failed)?;
        Ok(spared.iter().map(|id| self.blobs.path(id)).collect())
    }

    /// A snapshot that fills the disk would stop the log. The same space again is for the new database.
    async fn check_space(&self) -> Result<(), ServiceError> {
        let needed_bytes = 2 * self.log.state_bytes().await.map_err(failed)?;
        let disk = rustix::fs::statvfs(self.store.folder());
        if disk.is_ok_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) < needed_bytes) {
            let detail = format!(
                "the disk of the data folder needs {} MB of free space",
                needed_bytes.div_ceil(1_000_000)
            );
            return Err(ServiceError::new(Code::StoreUnavailable, detail));
        }
        Ok(())
    }
}

/// Returns the notes on what remains.
async fn compact_files(owner: &dyn DataOwner) -> Result<Vec<String>, ServiceError> {
    let remains = owner.compact().await?;
    if !remains.files.is_empty() {
        await_removal(|| async { Ok(owner.compact().await?.files) }).await?;
    }
    Ok(remains.notes)
}

/// Waits until the files that are unneeded now are gone, or needed again.
async fn await_removal<F>(unneeded_files: impl Fn() -> F) -> Result<(), ServiceError>
where
    F: Future<Output = Result<BTreeSet<PathBuf>, ServiceError>>,
{
    let deadline = Deadline::within(SWEEP_TIMEOUT);
    let mut awaited = unneeded_files().await?;
    while let Some(file) = awaited.first() {
        if deadline.is_over() {
            let detail = format!(
                "the unneeded file {} was not removed; see `troupe log`",
                file.display()
            );
            return Err(ServiceError::new(Code::StoreUnavailable, detail));
        }
        tokio::time::sleep(SWEPT_POLL_INTERVAL).await;
        let unneeded = unneeded_files().await?;
        awaited.retain(|file| unneeded.contains(file));
    }
    Ok(())
}

/// The time of a folder that was never compacted begins now.
fn read_time(store: &Store) -> Option<Timestamp> {
    if let Some(text) = files::read_private(&store.folder().join(FILE)).ok()? {
        return text.trim().parse().ok();
    }
    let _ = write_time(store, clock::now()); // the next start or compaction writes it
    Some(clock::now())
}

fn write_time(store: &Store, time: Timestamp) -> Result<(), StoreError> {
    files::write_private(&store.folder().join(FILE), time.to_string().as_bytes())
}
