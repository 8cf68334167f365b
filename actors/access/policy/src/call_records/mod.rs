//! The record of all calls through the cluster: who called what.
//!
//! Ended and refused calls go into a bounded queue. The actor writes them a few times a second, and another node stores a copy. So a
//! call waits for no disk, and the failure of a node loses the records of its last moment. A call that runs from one write to the
//! next is noted in the same way, and has a record with an unknown outcome if its node fails. Every node finds the records of all nodes.
//!
//! # Layout
//! - here: the actor, and [`CallRecordsHandle`], which takes calls at the [gate](crate::gate)
//! - `queue`: calls that wait; `line`: a call as a line of JSON; `arguments`: how arguments are recorded;
//!   `secrets`: masking; pure
//! - `segments`: files, and how long they are kept; `search`: finding records in them
//! - `context`: writing, copying, asking other nodes; `hand_over`: copying the records of a node that leaves
//! - `running`: calls that run; `journal`: their notes, and the files of these; `unknown`: copying and finding notes
//! - `sentence`: why a call ended as it did, in words; `erase`: records without their person
//! - `wire`: messages between nodes
//!
//! State: local files (`call_records/` in the data folder), each record on two nodes.

mod arguments;
mod context;
mod erase;
mod error;
mod hand_over;
mod journal;
mod line;
mod queue;
mod running;
mod search;
pub(crate) mod secrets;
mod segments;
mod sentence;
#[cfg(test)]
mod tests;
mod unknown;
mod wire;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::json;
use serde_json::value::RawValue;
use troupe_cluster::ClusterHandle;
use troupe_protocol::call_record::{CallRecordId, CallRecordPage, CallRecordQuery, ended_ms};
use troupe_protocol::cluster::Generation;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use ulid::Ulid;

pub use arguments::{ArgumentPolicy, HashKey};
pub use erase::erase_former_records;
pub use error::CallRecordError;
pub use segments::Retention;
pub use sentence::{decider_of, sentence_of};
pub use unknown::UnknownCalls;

use crate::erasure::Erasure;
use crate::{CallRecorder, FinishedCall, RunningId};
use context::RecordsContext;
use journal::NodeRun;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, ExitReason, Mailbox, System};

const LIMIT_DEFAULT: u32 = 50;
const LIMIT_MAX: u32 = 500;
const MAILBOX_MESSAGES_MAX: u32 = 64;
/// Calls wait this long, to be written together.
const GATHER_TIME: Duration = Duration::from_millis(250);
/// Pause before copies are tried again after no node took them.
const COPY_AGAIN_AFTER: Duration = Duration::from_secs(2);
const LAST_COPY_TIMEOUT: Duration = Duration::from_secs(1);

/// What is recorded.
#[derive(Debug, Clone, Copy)]
pub struct CallRecordSettings {
    pub arguments: ArgumentPolicy,
    pub retention: Retention,
}

/// Records calls and finds them. Cheap to clone.
#[derive(Clone)]
pub struct CallRecordsHandle {
    mailbox: Mailbox<CallRecordsMessage>,
    context: Arc<RecordsContext>,
}

/// Messages to the actor.
#[derive(Debug, Clone, Copy, strum::IntoStaticStr)]
pub enum CallRecordsMessage {
    /// Calls are waiting or running, or other nodes may have to keep the copies.
    Waiting,
    Write,
    Copy,
    /// Other nodes have copies, or none could be reached.
    Copied {
        is_complete: bool,
    },
}

/// The handle, and how to start the actor. `data` is the data folder.
///
/// # Errors
/// When the files of earlier records cannot be listed.
pub fn actor(
    system: &System,
    path: ActorPath,
    data: &Path,
    settings: CallRecordSettings,
    hash_key: HashKey,
    cluster: ClusterHandle,
    generation: Generation,
) -> Result<(CallRecordsHandle, ChildSpec), CallRecordError> {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let context = RecordsContext::open(data, settings, hash_key, cluster, generation)?;
    let handle = CallRecordsHandle {
        mailbox: mailbox.clone(),
        context: Arc::clone(&context),
    };
    let child = ChildSpec::actor(mailbox, move || CallRecords {
        context: Arc::clone(&context),
        is_write_due: false,
        is_copying: false,
        is_copy_due: false,
    });
    Ok((handle, child))
}

impl CallRecorder for CallRecordsHandle {
    fn record(&self, call: FinishedCall) {
        let text_bytes = text_bytes(&call);
        if self.context.queue.push(call, text_bytes) {
            self.wake();
        }
    }

    fn begin(&self, call: &FinishedCall) -> Option<RunningId> {
        let id = self.context.running.begin(call);
        if self.context.queue.announce() {
            self.wake();
        }
        id
    }

    fn end(&self, id: RunningId, call: FinishedCall) {
        if let Some(call) = self.context.running.end(id, call) {
            self.record(call);
        }
    }

    fn note_long_call(&self, id: RunningId) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.context.running.mark_long(id);
            self.context.write().await;
            // If no node takes the journal entry now, the actor tries again.
            self.context.copy_own_journal().await;
        })
    }

    fn keep_params(&self, params: &RawValue) -> Option<Box<str>> {
        arguments::kept(self.context.arguments, &self.context.hash_key, params)
    }
}

impl CallRecordsHandle {
    fn wake(&self) {
        if self.mailbox.tell(CallRecordsMessage::Waiting).is_err() {
            self.context.queue.unannounce(); // the next call tries again
        }
    }

    /// Removes the files that are past their retention. Otherwise only a new record does so.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn sweep(&self) -> Result<(), CallRecordError> {
        let segments = Arc::clone(&self.context.segments);
        let now_ms = clock::unix_ms();
        let pruned = blocking(move || segments.lock().prune(now_ms)).await;
        Ok(pruned.map_err(std::io::Error::other)??)
    }

    /// Counts the calls that have an unknown outcome because this run of a node failed.
    ///
    /// # Errors
    /// When this node is stopping.
    pub async fn unknown_calls(
        &self,
        node: NodeId,
        generation: Generation,
    ) -> Result<UnknownCalls, CallRecordError> {
        self.context.unknown_calls(NodeRun { node, generation }).await
    }

    /// A page of the records of all nodes, newest first, with all calls that ended before this was asked.
    ///
    /// # Errors
    /// When the limit is out of range, or this node's files cannot be read.
    pub async fn find(&self, query: &CallRecordQuery) -> Result<CallRecordPage, CallRecordError> {
        self.context.find(query).await
    }

    /// A page with this record alone, or without any.
    ///
    /// # Errors
    /// When this node's files cannot be read.
    pub async fn find_one(&self, id: CallRecordId) -> Result<CallRecordPage, CallRecordError> {
        // A query has no condition for an ID, so this asks for the first record before the next ID.
        let next = Ulid::from(u128::from(id.as_ulid()).saturating_add(1));
        let query = CallRecordQuery {
            cursor: Some(CallRecordId::from_ulid(next)),
            since: Some(Timestamp::from_unix_ms(ended_ms(id))),
            limit: Some(1),
            ..CallRecordQuery::default()
        };
        let mut page = self.find(&query).await?;
        page.items.retain(|record| record.id == id);
        Ok(page)
    }

    /// Copies the records of a leaving member to this node, unless two of the `staying` nodes have them. Returns their number.
    ///
    /// # Errors
    /// When the member does not answer, or this node cannot write.
    pub async fn copy_history_of(
        &self,
        leaving: NodeId,
        staying: &BTreeSet<NodeId>,
    ) -> Result<u64, CallRecordError> {
        self.context.copy_history_of(leaving, staying).await
    }

    /// Erases a person from this node's records and notes, and from those that arrive later.
    ///
    /// # Errors
    /// When this node's files cannot be rewritten.
    pub async fn erase(&self, erasure: Erasure) -> Result<(), CallRecordError> {
        self.context.write().await;
        let context = Arc::clone(&self.context);
        let erased = blocking(move || {
            erase::erase_files(&context.segments, &erasure)?;
            context.journal_store.lock().erase(&erasure)
        });
        erased.await.map_err(std::io::Error::from)??;
        self.wake();
        Ok(())
    }

    /// Calls that could not be recorded since the node started.
    pub fn lost(&self) -> u64 {
        self.context.queue.dropped() + self.context.lost.load(Ordering::Relaxed)
    }
}

/// Length of the texts in a call that clients determine.
fn text_bytes(call: &FinishedCall) -> usize {
    let of_name = call.name.as_deref().map_or(0, str::len);
    of_name + call.params.as_ref().map_or(0, |params| params.len())
}

fn limit_of(query: &CallRecordQuery) -> Result<usize, CallRecordError> {
    let limit = query.limit.unwrap_or(LIMIT_DEFAULT);
    if !(1..=LIMIT_MAX).contains(&limit) {
        return Err(CallRecordError::Limit {
            limit,
            limit_max: LIMIT_MAX,
        });
    }
    Ok(limit as usize)
}

struct CallRecords {
    context: Arc<RecordsContext>,
    is_write_due: bool,
    /// Copies are being made, or will be tried again.
    is_copying: bool,
    /// Notes may have changed during the copying.
    is_copy_due: bool,
}

impl CallRecords {
    fn write_soon(&mut self, ctx: &Context<Self>) {
        if !self.is_write_due {
            self.is_write_due = true;
            ctx.send_after(GATHER_TIME, CallRecordsMessage::Write);
        }
    }
}

impl Actor for CallRecords {
    type Message = CallRecordsMessage;
    const KIND: &'static str = "call_records";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        // Calls may be waiting since before a restart of the actor.
        self.write_soon(ctx);
        let mut epochs = self.context.cluster.epochs();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("follow members", async move {
            while epochs.changed().await.is_ok() {
                let _ = mailbox.tell(CallRecordsMessage::Waiting); // a full mailbox has such messages
            }
        });
        Ok(())
    }

    async fn handle(&mut self, message: CallRecordsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let context = Arc::clone(&self.context);
        match message {
            CallRecordsMessage::Waiting => self.write_soon(ctx),
            CallRecordsMessage::Write => {
                self.is_write_due = false;
                ctx.spawn_to_self("write", async move {
                    context.write().await;
                    CallRecordsMessage::Copy
                });
            }
            CallRecordsMessage::Copy => {
                // Each write is followed by this message.
                if !context.running.is_empty() {
                    self.write_soon(ctx);
                }
                if self.is_copying {
                    self.is_copy_due = true;
                    return Ok(());
                }
                self.is_copying = true;
                ctx.spawn_to_self("copy", async move {
                    let is_complete = context.copy().await;
                    CallRecordsMessage::Copied { is_complete }
                });
            }
            CallRecordsMessage::Copied { is_complete } => {
                self.is_copying = false;
                let is_due = std::mem::take(&mut self.is_copy_due);
                if !is_complete {
                    ctx.send_after(COPY_AGAIN_AFTER, CallRecordsMessage::Copy);
                } else if is_due || context.has_uncopied() {
                    ctx.send_after(GATHER_TIME, CallRecordsMessage::Copy);
                }
            }
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &ExitReason) {
        self.context.write().await;
        let _ = tokio::time::timeout(LAST_COPY_TIMEOUT, self.context.copy()).await;
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "bytes": self.context.bytes(),
            "dropped": self.context.queue.dropped(),
            "lost": self.context.lost.load(Ordering::Relaxed),
        })
    }
}
