//! The replicated log: Raft, on which all nodes agree on one order of writes.
//!
//! openraft implements the consensus; this module provides its storage, its network and its state machine. An
//! entry is committed once a majority of the voters (one, three or five) has it on disk; learners receive it
//! too. An entry changes records of the store's replicated trees, or the membership, and has the same effect
//! on every node.
//!
//! Any node accepts writes, and each is applied once however often it is retried. Reads are local, from the
//! store. [`LogHandle::linearize`] waits until they show everything that was acknowledged anywhere.
//!
//! # Layout
//! - `messages`: [`LogHandle`]; `command`: the content of entries; `error`: the errors
//! - `core`: openraft and the shared state; `raft`: its types and timing; `reach`: since when the leader is
//!   unknown or unreachable
//! - `entries`: the log on the disk; `machine`: the state machine; `requests`: deduplication; `snapshot`,
//!   `image`: the state in a file; `compaction`: when a snapshot is taken; `backup`: backups and restores
//! - `transport`, `links`, `wire`, `network`, `serve`, `receive`: between nodes; `quorum`: when a majority last answered
//! - `propose`: from writes to entries; `forward`: from any node to the leader
//! - `members`: how the membership changes; `state`: which members should vote; `reconcile`: the leader makes
//!   them voters; `stand`: when a voter starts an election; `hand_over`: leadership transfer
//! - `recover`: continuing as a single node after the majority was lost
//! - `alive`: heartbeats that do not wait for a disk; `votes`: what their answers promise
//! - `repair`: replaces a state that has diverged from the leader's; `difference`, `digest`: detect that
//!
//! Not here: failure detection, and the ownership of placed actors ([`super::placement`]).

mod alive;
mod backup;
mod command;
mod compaction;
mod core;
mod difference;
mod digest;
mod entries;
mod error;
mod forward;
mod hand_over;
mod image;
mod links;
mod machine;
mod members;
mod messages;
mod network;
mod propose;
mod quorum;
mod raft;
mod reach;
mod receive;
mod reconcile;
mod recover;
mod repair;
mod requests;
mod serve;
mod snapshot;
mod stand;
mod state;
mod transport;
mod votes;
mod wire;
mod words;

use std::time::Duration;

use serde_json::json;
use troupe_runtime::Tick;

pub use backup::{BackupHeader, RestoreCounts, SparedRecords, inspect_backup};
pub use command::{CommittedWrite, LogCommand, MemberCommand, MemberRefusal, Term};
pub use core::Leader;
pub use error::LogError;
pub use image::{ImageError, ImageReader, ImageWriter, PARTS_FORMAT, RECORDS_FORMAT};
pub use machine::OWN_TREES;
pub use messages::LogHandle;
pub use raft::LogSettings;
pub use recover::{Recovery, RecoveryError};
pub use serve::LeadershipConfirmation;
pub(crate) use state::voters_wanted;
pub use transport::{NoTransport, RaftTransport, TransportError};
#[cfg(test)]
pub(crate) use words::LeaderWords;

use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, ExitReason, Mailbox, Message, System,
};
use troupe_store::Store;

/// Opens the log's own trees, for the list of all trees.
pub fn open_trees(store: &Store) {
    machine::LogTrees::open(store);
}

/// How often the actor checks that the log still runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a stopping leader waits for the next one.
const STEP_DOWN_TIMEOUT: Duration = Duration::from_secs(3);
const MAILBOX_MESSAGES_MAX: u32 = 16;

/// The message that the log's actor sends to itself.
#[derive(Debug)]
pub struct Check(Tick);

impl Message for Check {
    fn name(&self) -> &'static str {
        "check"
    }
}

/// Owns the log's tasks on this node. openraft's own tasks live as long as the handle. After a failure of the
/// disk they stop, and only a restart of the node brings them back; other nodes keep working, and so do reads
/// on this node.
pub struct LogActor {
    log: LogHandle,
}

/// The log's actor, for the cluster's supervisor.
pub fn child(system: &System, path: ActorPath, log: LogHandle) -> ChildSpec {
    let mailbox = Mailbox::<Check>::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || LogActor { log: log.clone() })
}

impl Actor for LogActor {
    type Message = Check;
    const KIND: &'static str = "log";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let log = self.log.clone();
        ctx.spawn("log", async move { log.run().await });
        ctx.every(CHECK_INTERVAL, Check);
        Ok(())
    }

    async fn handle(&mut self, Check(_tick): Check, _: &Context<Self>) -> Result<(), ActorError> {
        if let Err(error) = self.log.check() {
            tracing::error!(%error, "the log has stopped");
            return Ok(()); // final: no further checks
        }
        Ok(())
    }

    async fn stopped(&mut self, reason: &ExitReason) {
        if *reason != ExitReason::Shutdown {
            return;
        }
        // Transfer the leadership, so that the other nodes need not detect this leader's failure first.
        if let Err(error) = self.log.step_down(Deadline::within(STEP_DOWN_TIMEOUT)).await {
            tracing::info!(%error, "cannot hand over leadership before stopping");
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "status": self.log.status(), "epoch": self.log.membership().borrow().epoch })
    }
}

#[cfg(test)]
mod tests;
