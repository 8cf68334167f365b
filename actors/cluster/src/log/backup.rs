//! Online backup of the replicated state to a file, and its restore.
//!
//! A backup holds all records as they were at one position of the log. A restore replaces the records of a
//! running cluster with those of a backup, by ordinary writes. So it works the same for a new single node
//! after a total loss and for a large cluster that is rolled back, and no node has to be stopped or emptied.
//! The price is that a restore is not atomic: a concurrent reader sees some records restored and others not
//! yet. Once begun, a restore runs to its end even if its caller stops waiting. If its node stops, running
//! the restore again completes it.
//!
//! A restore leaves the log's own records (members, voters) unchanged: they describe the cluster, not its
//! data.

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Seek, Write};
use std::iter::Peekable;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_protocol::wire;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::replicated::{
    RECORD_BATCH_BYTES_MAX, RECORD_BATCH_CHANGES_MAX, RecordChange, RecordGuard, ReplicatedSnapshot,
    records_of_chunk,
};
use troupe_store::{RecordBatch, StoreError};

use super::command::LogCommand;
use super::core::LogCore;
use super::error::LogError;
use super::forward;
use super::image::{ImageError, ImageReader, ImageWriter};
use super::machine::{OWN_TREES, number};
use super::raft::LogId;

/// How many batches may wait for the log while the next ones are computed.
const BATCHES_READY_MAX: usize = 4;
/// Restores that wait for their turn.
const RESTORES_WAITING_MAX: usize = 4;
/// The timeout of one write of a restore, including retries while there is no leader.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause before a retry.
const WRITE_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// The metadata of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHeader {
    /// The last entry of the log that the backup includes.
    pub position: u64,
    /// The membership's epoch at that position; only for display.
    pub epoch: Epoch,
    /// The node that wrote it.
    pub node: NodeId,
    /// The fingerprint of the cluster, which alone can decrypt the backup's secrets.
    pub authority: String,
    pub made_at: Timestamp,
    /// The version of the program that wrote it.
    pub version: String,
}

/// What a restore did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreCounts {
    /// Records that were put.
    pub put: u64,
    /// Records that were removed because the backup lacks them.
    pub removed: u64,
    /// Records that were as in the backup already.
    pub unchanged: u64,
}

/// Writes a backup of the entries that this node has applied, and returns its header. Needs no majority.
pub(super) async fn backup<W: Write + Send + 'static>(
    core: &LogCore,
    out: W,
    authority: String,
    made_at: Timestamp,
) -> Result<BackupHeader, LogError> {
    let state = core.store.replicated_state().snapshot()?;
    let position: Option<LogId> = match state.position() {
        Some(position) => wire::decode(position).map_err(|error| unusable(&error))?,
        None => None,
    };
    let header = BackupHeader {
        position: number(position.as_ref()),
        epoch: core.membership().epoch,
        node: core.own,
        authority,
        made_at,
        version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    let encoded = serde_json::to_vec(&header).map_err(|error| unusable(&error))?;
    let written = blocking(move || write_image(out, &encoded, state));
    written.await.map_err(|error| unusable(&error))??;
    Ok(header)
}

fn write_image(out: impl Write, header: &[u8], mut state: ReplicatedSnapshot) -> Result<(), LogError> {
    let mut writer = ImageWriter::begin(BufWriter::new(out), header).map_err(|error| unusable(&error))?;
    while let Some(chunk) = state.next_chunk()? {
        writer.chunk(&chunk).map_err(|error| unusable(&error))?;
    }
    let mut out = writer.finish().map_err(|error| unusable(&error))?;
    out.flush().map_err(|error| unusable(&error))
}

/// Reads and verifies a whole backup, and returns its header. Blocks.
pub fn inspect_backup(backup: &mut File) -> Result<BackupHeader, LogError> {
    backup.rewind().map_err(|error| unusable(&error))?;
    let reader = ImageReader::begin(BufReader::new(&*backup)).map_err(|error| unusable(&error))?;
    let header = serde_json::from_slice(reader.header()).map_err(|error| {
        unusable_because(format!(
            "the file does not contain the state of a cluster ({error})"
        ))
    })?;
    reader.verify().map_err(|error| unusable(&error))?;
    backup.rewind().map_err(|error| unusable(&error))?;
    Ok(header)
}

/// The records that a restore leaves unchanged.
#[derive(Debug, Clone, Default)]
pub struct SparedRecords {
    /// All records of these trees.
    pub trees: Vec<&'static str>,
    /// The records of these trees, to which the backup's other records are added.
    pub growing_trees: Vec<&'static str>,
    /// Single records, by tree and key.
    pub records: HashSet<(String, String)>,
    /// Records that are replaced only in these versions. Another version ends the restore with [`LogError::Conflict`].
    pub guards: Vec<RecordGuard>,
    /// Trees whose records all have a guard. One without a guard was added since, and stays.
    pub guarded_trees: Vec<&'static str>,
    /// What spared records get instead of the backup's contents. Written together, before all else.
    pub replacements: Vec<RecordChange>,
}

impl SparedRecords {
    fn includes(&self, change: &RecordChange) -> bool {
        let tree = change.tree.as_str();
        OWN_TREES.contains(&tree)
            || self.trees.contains(&tree)
            || self.records.contains(&(change.tree.clone(), change.key.clone()))
    }
}

/// The queue of restores. They run one at a time, and to their end even if the caller stops waiting.
pub(super) struct RestoreQueue {
    queue: mpsc::Sender<RestoreRequest>,
    /// Locked by the task that runs the restores, again after a restart of the actor.
    waiting: Mutex<mpsc::Receiver<RestoreRequest>>,
}

struct RestoreRequest {
    backup: File,
    spared: SparedRecords,
    deadline: Deadline,
    reply: oneshot::Sender<Result<RestoreCounts, LogError>>,
}

impl Default for RestoreQueue {
    fn default() -> Self {
        let (queue, waiting) = mpsc::channel(RESTORES_WAITING_MAX);
        Self {
            queue,
            waiting: Mutex::new(waiting),
        }
    }
}

impl RestoreQueue {
    /// Replaces the records of the cluster by those of a backup.
    pub(super) async fn ask(
        &self,
        backup: File,
        spared: SparedRecords,
        deadline: Deadline,
    ) -> Result<RestoreCounts, LogError> {
        let (reply, restored) = oneshot::channel();
        let asked = RestoreRequest {
            backup,
            spared,
            deadline,
            reply,
        };
        self.queue.try_send(asked).map_err(|_| LogError::Overloaded {
            waiting: RESTORES_WAITING_MAX,
        })?;
        restored.await.map_err(|_| LogError::RestoreInterrupted)?
    }
}

/// Carries out restores, until cancelled.
pub(super) async fn run(core: &LogCore) {
    let mut waiting = core.restores.waiting.lock().await;
    while let Some(asked) = waiting.recv().await {
        let restored = restore(core, asked.backup, asked.spared, asked.deadline).await;
        match &restored {
            Ok(RestoreCounts {
                put,
                removed,
                unchanged,
            }) => tracing::info!(put, removed, unchanged, "backup restored"),
            Err(error) => tracing::warn!(%error, "cannot restore the backup"),
        }
        let _ = asked.reply.send(restored); // the caller may have stopped waiting
    }
}

/// Replaces the records by those of a backup, except the spared ones.
async fn restore(
    core: &LogCore,
    mut backup: File,
    spared: SparedRecords,
    deadline: Deadline,
) -> Result<RestoreCounts, LogError> {
    forward::linearize(core, deadline).await?;
    let state = core.store.replicated_state();
    let (batches, mut ready) = mpsc::channel(BATCHES_READY_MAX);
    let found_out = blocking(move || {
        inspect_backup(&mut backup)?; // nothing is written unless all of it is right
        let wanted = ImageReader::begin(BufReader::new(backup)).map_err(|error| unusable(&error))?;
        let is_meant = |change: &Result<RecordChange, LogError>| {
            change.as_ref().map_or(true, |change| !spared.includes(change))
        };
        let wanted = of_image(wanted).filter(is_meant);
        let current = of_state(state.snapshot()?).filter(is_meant);
        find_differences(wanted.peekable(), current.peekable(), &spared, &batches)
    });
    while let Some(batch) = ready.recv().await {
        write_for_sure(core, batch, deadline).await?;
    }
    found_out.await.map_err(|error| unusable(&error))?
}

/// Retries a write during a change of leader. That is safe, because the writes of a restore are idempotent.
async fn write_for_sure(core: &LogCore, batch: RecordBatch, deadline: Deadline) -> Result<(), LogError> {
    let deadline = deadline.earlier(Deadline::within(WRITE_TIMEOUT));
    loop {
        let written = forward::write(core, LogCommand::Records(batch.clone()), deadline).await;
        let may_pass = matches!(
            written,
            Err(LogError::NoQuorum { .. } | LogError::OutcomeUnknown { .. } | LogError::Overloaded { .. })
        );
        if !may_pass || deadline.instant() <= Instant::now() + WRITE_AGAIN_AFTER {
            return written.map(drop);
        }
        tokio::time::sleep(WRITE_AGAIN_AFTER).await;
    }
}

type RestoreChanges<I> = Peekable<I>;

/// Walks both sequences in the order of trees and keys, and sends the changes that turn `current` into
/// `wanted`.
fn find_differences(
    mut wanted: RestoreChanges<impl Iterator<Item = Result<RecordChange, LogError>>>,
    mut current: RestoreChanges<impl Iterator<Item = Result<RecordChange, LogError>>>,
    spared: &SparedRecords,
    batches: &mpsc::Sender<RecordBatch>,
) -> Result<RestoreCounts, LogError> {
    let guards: HashMap<_, _> = spared
        .guards
        .iter()
        .map(|guard| ((&guard.tree, &guard.key), guard))
        .collect();
    let mut restored = RestoreCounts::default();
    let mut batch = RecordBatch::default();
    for change in &spared.replacements {
        restored.put += 1;
        let guard = guards.get(&(&change.tree, &change.key));
        batch.guards.extend(guard.copied().cloned());
        batch.changes.push(change.clone());
    }
    let is_added = |record: &RecordChange| {
        spared.guarded_trees.contains(&record.tree.as_str())
            && !guards.contains_key(&(&record.tree, &record.key))
    };
    let mut bytes = batch.bytes();
    loop {
        let order = match (wanted.peek(), current.peek()) {
            (None, None) => break,
            (Some(Ok(wanted)), Some(Ok(current))) => {
                (&wanted.tree, &wanted.key).cmp(&(&current.tree, &current.key))
            }
            (Some(Ok(_)), None) => std::cmp::Ordering::Less,
            (None, Some(Ok(_))) => std::cmp::Ordering::Greater,
            (Some(Err(_)), _) => return Err(failure(wanted.next())),
            (_, Some(Err(_))) => return Err(failure(current.next())),
        };
        let put = match order {
            std::cmp::Ordering::Greater => None,
            _ => wanted.next().transpose()?,
        };
        let old = match order {
            std::cmp::Ordering::Less => None,
            _ => current.next().transpose()?,
        };
        let change = match (put, old) {
            (Some(put), Some(old)) if put == old => {
                restored.unchanged += 1;
                continue;
            }
            (_, Some(old)) if spared.growing_trees.contains(&old.tree.as_str()) => continue,
            (Some(put), _) => {
                restored.put += 1;
                put
            }
            (None, Some(old)) if is_added(&old) => continue,
            (None, Some(old)) => {
                restored.removed += 1;
                RecordChange { record: None, ..old }
            }
            (None, None) => continue,
        };
        let guard = guards.get(&(&change.tree, &change.key)).copied().cloned();
        let addition = RecordBatch {
            guards: Vec::from_iter(guard),
            changes: vec![change],
        };
        let is_full = bytes + addition.bytes() > RECORD_BATCH_BYTES_MAX
            || batch.changes.len() + batch.guards.len() + addition.guards.len() >= RECORD_BATCH_CHANGES_MAX;
        if is_full {
            bytes = 0;
            send(batches, std::mem::take(&mut batch))?;
        }
        bytes += addition.bytes();
        batch.append(addition);
    }
    if !batch.is_empty() {
        send(batches, batch)?;
    }
    Ok(restored)
}

fn send(batches: &mpsc::Sender<RecordBatch>, batch: RecordBatch) -> Result<(), LogError> {
    let sent = batches.blocking_send(batch);
    sent.map_err(|_| unusable_because("the restore was cancelled".to_owned()))
}

fn failure(result: Option<Result<RecordChange, LogError>>) -> LogError {
    match result {
        Some(Err(error)) => error,
        _ => unusable_because("the backup is incomplete".to_owned()),
    }
}

fn of_image<R: Read>(mut image: ImageReader<R>) -> impl Iterator<Item = Result<RecordChange, LogError>> {
    records(move || image.next_chunk().map_err(|error: ImageError| unusable(&error)))
}

fn of_state(mut state: ReplicatedSnapshot) -> impl Iterator<Item = Result<RecordChange, LogError>> {
    records(move || state.next_chunk().map_err(|error: StoreError| error.into()))
}

/// The records of chunks, one by one; ends with the first error.
fn records(
    mut next_chunk: impl FnMut() -> Result<Option<Vec<u8>>, LogError>,
) -> impl Iterator<Item = Result<RecordChange, LogError>> {
    let mut of_chunk = Vec::new().into_iter();
    let mut is_over = false;
    std::iter::from_fn(move || {
        loop {
            if let Some(record) = of_chunk.next() {
                return Some(Ok(record));
            }
            if is_over {
                return None;
            }
            let chunk = next_chunk().and_then(|chunk| match chunk {
                Some(chunk) => records_of_chunk(&chunk).map(Some).map_err(unusable_because),
                None => Ok(None),
            });
            match chunk {
                Ok(Some(records)) => of_chunk = records.into_iter(),
                Ok(None) => is_over = true,
                Err(error) => {
                    is_over = true;
                    return Some(Err(error));
                }
            }
        }
    })
}

fn unusable(error: &dyn std::error::Error) -> LogError {
    unusable_because(error.to_string())
}

fn unusable_because(reason: String) -> LogError {
    LogError::Backup { reason }
}
