//! Receiving a snapshot from the leader, part by part, into a file.

use std::sync::Arc;

use openraft::raft::SnapshotResponse;
use tokio::sync::{Mutex, OwnedMutexGuard};
use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;
use troupe_runtime::blocking;

use super::core::LogCore;
use super::error::LogError;
use super::raft::{Raft, Snapshot, SnapshotMeta, Vote};
use super::repair::{self, Repair};
use super::snapshot::{SnapshotError, SnapshotFile, Snapshots};
use super::wire::{SnapshotAnswer, SnapshotPart};

/// At most one snapshot is received at a time: a new transfer aborts the previous one. An installation is
/// never aborted, and no transfer begins during it.
#[derive(Default)]
pub(super) struct SnapshotReceiver {
    receiving: Mutex<Option<IncomingSnapshot>>,
    /// Held while one is installed.
    installing: Arc<Mutex<()>>,
}

const IS_REPAIRED: &str = "the state of this node differs from the leader's and is being replaced";
const IS_INSTALLING: &str = "a snapshot is being installed";

struct IncomingSnapshot {
    from: NodeId,
    snapshot: u64,
    file: SnapshotFile,
    bytes: u64,
}

impl Drop for IncomingSnapshot {
    fn drop(&mut self) {
        self.file.discard();
    }
}

impl SnapshotReceiver {
    /// Discards a partly received snapshot. A leader that still sends it starts again.
    pub(super) async fn give_up(&self) {
        *self.receiving.lock().await = None;
    }

    /// Receives the next part.
    pub(super) async fn part(
        &self,
        core: &LogCore,
        from: NodeId,
        part: SnapshotPart,
    ) -> Result<SnapshotAnswer, LogError> {
        let own = own_vote(core).await?;
        if part.vote < own {
            return Ok(SnapshotAnswer::Taken { vote: own });
        }
        let mut receiving = self.receiving.lock().await;
        if part.offset == 0 {
            if self.installing.try_lock().is_err() {
                return Ok(restart(IS_INSTALLING));
            }
            let snapshots = core.machine.snapshots().clone();
            let begun = blocking(move || snapshots.begin()).await;
            let file = begun
                .map_err(|error| core.fatal(error))?
                .map_err(|error| core.fatal(error))?;
            *receiving = Some(IncomingSnapshot {
                from,
                snapshot: part.snapshot,
                file,
                bytes: 0,
            });
        }
        let expected = receiving
            .as_mut()
            .filter(|receiving| receiving.is(from, part.snapshot) && receiving.bytes == part.offset);
        let Some(expected) = expected else {
            return Ok(restart("the part does not follow the data received so far"));
        };
        expected.bytes += part.bytes.len() as u64;
        let file = expected.file.clone();
        let written = blocking(move || file.append(&part.bytes)).await;
        let written = written.map_err(std::io::Error::other).and_then(|written| written);
        if let Err(error) = written {
            *receiving = None;
            return Ok(restart(&error.to_string()));
        }
        Ok(SnapshotAnswer::Taken { vote: part.vote })
    }

    /// Checks the received file and installs it. The installation continues when the sender stops waiting.
    pub(super) async fn end(
        &self,
        core: &LogCore,
        from: NodeId,
        snapshot: u64,
        vote: Vote,
        meta: SnapshotMeta,
    ) -> Result<SnapshotAnswer, LogError> {
        let own = own_vote(core).await?;
        if vote < own {
            return Ok(SnapshotAnswer::Taken { vote: own });
        }
        let replaces_state = core.repair.expects(&meta);
        if !replaces_state && repair::refuses(core, &meta)? {
            return Ok(restart(IS_REPAIRED));
        }
        let received = self.receiving.lock().await.take();
        let Some(received) = received.filter(|received| received.is(from, snapshot)) else {
            return Ok(restart("the snapshot is incomplete"));
        };
        let Ok(turn) = Arc::clone(&self.installing).try_lock_owned() else {
            return Ok(restart(IS_INSTALLING));
        };
        let installation = Installation {
            raft: core.raft(),
            snapshots: core.machine.snapshots().clone(),
            received,
            repair: replaces_state.then(|| Arc::clone(&core.repair)),
            _turn: turn,
        };
        #[expect(
            clippy::disallowed_methods,
            reason = "it outlives the request; the permit that it holds keeps it the only one"
        )]
        let done = tokio::spawn(installation.run(vote, meta)).await;
        done.map_err(|error| core.fatal(error))?
    }
}

/// The installation of a received snapshot.
struct Installation {
    raft: Raft,
    snapshots: Snapshots,
    received: IncomingSnapshot,
    /// Set if the snapshot replaces a diverged state: the repair then installs it instead of openraft.
    repair: Option<Arc<Repair>>,
    _turn: OwnedMutexGuard<()>,
}

impl Installation {
    async fn run(self, vote: Vote, meta: SnapshotMeta) -> Result<SnapshotAnswer, LogError> {
        let stopped = |error: &dyn std::error::Error| LogError::Stopped {
            reason: error.to_string(),
        };
        let file = self.received.file.clone();
        let expected = meta.clone();
        let snapshots = self.snapshots.clone();
        let kept = blocking(move || {
            check(&file, &expected)?;
            let kept = snapshots.keep_to_install(&file);
            kept.map_err(|error| error.to_string())
        });
        let file = match kept.await.map_err(|error| stopped(&error))? {
            Ok(file) => file,
            Err(reason) => return Ok(restart(&reason)),
        };
        if let Some(repair) = self.repair {
            repair.received(&meta);
            return Ok(SnapshotAnswer::Taken { vote });
        }
        let snapshot = Snapshot {
            meta,
            snapshot: Box::new(file),
        };
        let installed = self.raft.install_full_snapshot(vote, snapshot).await;
        let SnapshotResponse { vote } = installed.map_err(|error| stopped(&error))?;
        // The file still exists if openraft did not need the snapshot.
        self.snapshots.forget_to_install();
        Ok(SnapshotAnswer::Taken { vote })
    }
}

impl IncomingSnapshot {
    fn is(&self, from: NodeId, snapshot: u64) -> bool {
        self.from == from && self.snapshot == snapshot
    }
}

async fn own_vote(core: &LogCore) -> Result<Vote, LogError> {
    let vote = core.raft().with_raft_state(|state| *state.vote_ref()).await;
    vote.map_err(|error| core.fatal(error))
}

fn restart(reason: &str) -> SnapshotAnswer {
    SnapshotAnswer::Restart {
        reason: reason.to_owned(),
    }
}

fn check(file: &SnapshotFile, expected: &SnapshotMeta) -> Result<(), String> {
    let describe = |error: SnapshotError| error.to_string();
    let reader = file.chunks().map_err(describe)?;
    let meta: SnapshotMeta = encoding::decode(reader.header()).map_err(|error| error.to_string())?;
    if meta != *expected {
        return Err("the file belongs to another snapshot".to_owned());
    }
    reader.verify().map_err(|error| describe(file.at(error)))
}
