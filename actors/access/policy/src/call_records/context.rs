//! Writing, copying and finding records: what the actor, the handle and other nodes have in common.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use futures::future::join_all;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;
use troupe_cluster::Rpc;
use troupe_cluster::{ClusterError, ClusterHandle, ServiceError};
use troupe_protocol::call_record::{CallRecordId, CallRecordPage, CallRecordQuery};
use troupe_protocol::cluster::Generation;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use ulid::Ulid;

use super::arguments::{ArgumentPolicy, HashKey};
use super::journal::{JournalStore, NodeRun};
use super::line::write_line;
use super::queue::RecordQueue;
use super::running::RunningCalls;
use super::segments::RecordSegments;
use super::wire::{RecordsRequest, RecordsResponse};
use super::{CallRecordError, CallRecordSettings, search};
use crate::FinishedCall;

pub(super) const RPC: Rpc<RecordsRequest, RecordsResponse> = Rpc::new("call_records");
/// Lines that travel together, in bytes. One message holds up to 256 KiB.
const BATCH_BYTES_MAX: usize = 128 * 1024;
/// Lines that wait for a copy on another node. Beyond this, the oldest stay without a copy.
const UNCOPIED_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Records in an answer to another node, in bytes.
const PAGE_BYTES_MAX: usize = 160 * 1024;
const COPY_TIMEOUT: Duration = Duration::from_secs(2);
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct RecordsContext {
    pub queue: RecordQueue<FinishedCall>,
    pub running: RunningCalls,
    pub run: NodeRun,
    pub journal_store: Arc<Mutex<JournalStore>>,
    pub arguments: ArgumentPolicy,
    pub hash_key: HashKey,
    pub cluster: ClusterHandle,
    pub segments: Arc<Mutex<RecordSegments>>,
    /// The last ID. Locked during a write, so that IDs rise.
    writing: Arc<tokio::sync::Mutex<Ulid>>,
    copying: tokio::sync::Mutex<()>,
    uncopied: Mutex<UnreplicatedLines>,
    /// Calls that could not be written.
    pub lost: AtomicU64,
    /// For each node whose history was copied here: the nodes whose copies counted, and its newest record.
    pub copied_histories: Mutex<BTreeMap<NodeId, (BTreeSet<NodeId>, CallRecordId)>>,
}

/// Lines of which no other node has a copy yet.
#[derive(Default)]
struct UnreplicatedLines {
    batches: VecDeque<ReplicationBatch>,
    bytes: usize,
}

#[derive(Clone)]
struct ReplicationBatch {
    first: CallRecordId,
    lines: Arc<str>,
    /// Whether this node has them. Otherwise the copy will be the only record.
    is_written: bool,
}

impl ReplicationBatch {
    /// How many records are lost if no other node has a copy.
    fn lost(&self) -> u64 {
        if self.is_written {
            0
        } else {
            self.lines.lines().count() as u64
        }
    }
}

impl UnreplicatedLines {
    /// Adds lines, and answers how many records are lost because there was no room for all.
    fn push(&mut self, batch: ReplicationBatch) -> u64 {
        self.bytes += batch.lines.len();
        self.batches.push_back(batch);
        let mut lost = 0;
        while self.bytes > UNCOPIED_BYTES_MAX {
            lost += self.pop().as_ref().map_or(0, ReplicationBatch::lost);
        }
        lost
    }

    fn pop(&mut self) -> Option<ReplicationBatch> {
        let batch = self.batches.pop_front()?;
        self.bytes -= batch.lines.len();
        Some(batch)
    }
}

impl RecordsContext {
    pub fn open(
        data: &std::path::Path,
        settings: CallRecordSettings,
        hash_key: HashKey,
        cluster: ClusterHandle,
        generation: Generation,
    ) -> io::Result<Arc<Self>> {
        let node = cluster.node_id();
        let run = NodeRun { node, generation };
        let context = Arc::new(Self {
            queue: RecordQueue::default(),
            running: RunningCalls::default(),
            run,
            journal_store: Arc::new(Mutex::new(JournalStore::open(
                data,
                run,
                settings.retention.age_max,
            )?)),
            arguments: settings.arguments,
            hash_key,
            segments: Arc::new(Mutex::new(RecordSegments::open(data, settings.retention)?)),
            writing: Arc::default(),
            copying: tokio::sync::Mutex::default(),
            uncopied: Mutex::default(),
            lost: AtomicU64::new(0),
            copied_histories: Mutex::default(),
            cluster,
        });
        context
            .cluster
            .serve_with(RPC, &context, |context, request, _| async move {
                context.answer(request).await
            });
        Ok(context)
    }

    /// Writes all waiting calls, also if the request for the write is cancelled.
    pub async fn write(self: &Arc<Self>) {
        let last_id = Arc::clone(&self.writing).lock_owned().await;
        let context = Arc::clone(self);
        // It fails only while the node is stopping.
        let _ = blocking(move || context.write_waiting(last_id)).await;
    }

    /// Takes the calls that have ended, and returns them with rising IDs for their positions. The journal entries are written first, so that
    /// a failure between the two writes leaves no call with both a journal entry and a record.
    fn take_ended(&self, last_id: &mut Ulid) -> (Vec<FinishedCall>, Vec<(CallRecordId, usize)>) {
        let mut new_id = || {
            *last_id = next_id(*last_id);
            CallRecordId::from_ulid(*last_id)
        };
        let mut calls = self.queue.drain();
        let swept = self.running.sweep();
        if !self.has_uncopied() {
            self.journal_store.lock().forget_ended();
        }
        for running in swept.to_note {
            self.note(new_id(), running, false);
        }
        let ended_ms = |call: &FinishedCall| call.began_at.unix_ms() + call.duration.as_millis() as i64;
        calls.extend(swept.ended.iter().map(|running| running.call.clone()));
        // Calls of several threads: in the order in which they ended, to within a moment.
        let mut order: Vec<usize> = (0..calls.len()).collect();
        order.sort_by_cached_key(|position| ended_ms(&calls[*position]));
        let first_noted = calls.len() - swept.ended.len();
        let mut ids = Vec::with_capacity(calls.len());
        for position in order {
            let id = new_id();
            if let Some(noted) = position.checked_sub(first_noted) {
                self.note(id, swept.ended[noted].clone(), true);
            }
            let call = &calls[position];
            if let Some((failed, trace)) = call.interrupted_by.zip(call.correlation_id) {
                self.journal_store.lock().take_over(failed, trace);
            }
            ids.push((id, position));
        }
        self.journal_store.lock().save();
        (calls, ids)
    }

    fn write_waiting(&self, mut last_id: OwnedMutexGuard<Ulid>) {
        let (calls, ids) = self.take_ended(&mut last_id);
        if calls.is_empty() {
            return;
        }
        let node = self.cluster.node_id();
        let mut lines = Vec::new();
        let mut first = None;
        let count = calls.len();
        for (number, (id, position)) in ids.into_iter().enumerate() {
            write_line(&mut lines, id, node, &calls[position]);
            let first_id = *first.get_or_insert(id);
            if lines.len() < BATCH_BYTES_MAX && number + 1 < count {
                continue;
            }
            first = None;
            let lines = std::mem::take(&mut lines);
            let written = self.segments.lock().append(node, first_id, &lines);
            if let Err(error) = &written {
                tracing::error!(%error, "this node cannot write call records to its disk");
            }
            if let Ok(lines) = String::from_utf8(lines) {
                let batch = ReplicationBatch {
                    first: first_id,
                    lines: lines.into(),
                    is_written: written.is_ok(),
                };
                let lost = self.uncopied.lock().push(batch);
                self.lost.fetch_add(lost, Ordering::Relaxed);
            }
        }
        let pruned = self.segments.lock().prune(clock::unix_ms());
        if let Err(error) = pruned {
            tracing::warn!(%error, "cannot delete old call records yet");
        }
    }

    /// Copies records to another node. Returns false if no node took them.
    pub async fn copy(&self) -> bool {
        let _turn = self.copying.lock().await;
        loop {
            let batch = self.uncopied.lock().batches.front().cloned();
            // First, so that the other node never has the end of a call beside its note.
            if !self.copy_own_journal().await {
                return false;
            }
            let Some(batch) = batch else {
                return true;
            };
            if self.is_alone() {
                let uncopied = std::mem::take(&mut *self.uncopied.lock());
                let lost = uncopied.batches.iter().map(ReplicationBatch::lost).sum();
                self.lost.fetch_add(lost, Ordering::Relaxed);
                return true;
            }
            if !self.copy_batch(&batch).await {
                return false;
            }
            let mut uncopied = self.uncopied.lock();
            // A full queue may have dropped the batch meanwhile.
            if uncopied
                .batches
                .front()
                .is_some_and(|front| front.first == batch.first)
            {
                uncopied.pop();
            }
        }
    }

    pub fn has_uncopied(&self) -> bool {
        !self.uncopied.lock().batches.is_empty()
    }

    async fn copy_batch(&self, batch: &ReplicationBatch) -> bool {
        let question = RecordsRequest::Keep {
            node: self.cluster.node_id(),
            first: batch.first.to_string(),
            lines: (*batch.lines).to_owned(),
        };
        self.copy_to_one(&self.replicas(), &question).await.is_some()
    }

    /// Asks one replica after the other to store a copy. Returns the node that did.
    pub async fn copy_to_one(&self, replicas: &[NodeId], question: &RecordsRequest) -> Option<NodeId> {
        for node in replicas.iter().copied() {
            let deadline = Deadline::within(COPY_TIMEOUT);
            match self.cluster.ask_node(node, RPC, question, deadline).await {
                Ok(RecordsResponse::Kept) => return Some(node),
                Ok(_) => {}
                Err(error) => tracing::debug!(%node, %error, "a node did not store a copy of call records"),
            }
        }
        None
    }

    fn is_alone(&self) -> bool {
        self.cluster.membership().members.len() < 2
    }

    /// The nodes that may keep copies of this node's records: the next ones by id, so that each has about as many.
    pub fn replicas(&self) -> Vec<NodeId> {
        let own = self.cluster.node_id();
        let membership = self.cluster.membership();
        let up = membership.eligible().map(|member| member.id);
        let (mut later, before): (Vec<NodeId>, Vec<NodeId>) =
            up.filter(|id| *id != own).partition(|id| *id > own);
        later.extend(before);
        later
    }

    async fn answer(self: &Arc<Self>, question: RecordsRequest) -> Result<RecordsResponse, ServiceError> {
        let invalid = |detail: String| ServiceError::new(Code::Internal, detail);
        match question {
            RecordsRequest::Keep { node, first, lines } => {
                let first = first.parse::<CallRecordId>();
                let first = first.map_err(|error| invalid(error.to_string()))?;
                let segments = Arc::clone(&self.segments);
                let kept = blocking(move || {
                    let mut segments = segments.lock();
                    segments.append(node, first, lines.as_bytes())?;
                    segments.prune(clock::unix_ms())
                });
                let kept = kept.await.map_err(|_| ServiceError::stopping())?;
                kept.map_err(|error| ServiceError::from(&CallRecordError::from(error)))?;
                Ok(RecordsResponse::Kept)
            }
            RecordsRequest::Find { query } => {
                let query: CallRecordQuery = serde_json::from_str(&query)
                    .map_err(|error| invalid(format!("invalid query for call records ({error})")))?;
                let page = self
                    .find_here(&query)
                    .await
                    .map_err(|error| ServiceError::from(&error))?;
                let page =
                    serde_json::to_string(&shortened(page)).map_err(|error| invalid(error.to_string()))?;
                Ok(RecordsResponse::Found { page })
            }
            RecordsRequest::KeepSheet { journal } => self.keep_journal(&journal).await,
            RecordsRequest::ListSheets => self.list_journals().await,
            RecordsRequest::ReadSheet { id } => self.read_journal(&id).await,
        }
    }

    /// A page of the records on all nodes.
    pub async fn find(self: &Arc<Self>, query: &CallRecordQuery) -> Result<CallRecordPage, CallRecordError> {
        let own = self.cluster.node_id();
        let membership = self.cluster.membership();
        let others = membership.members.keys().copied();
        let limit = super::limit_of(query)?;
        let asked = others.filter(|node| *node != own).map(|node| async move {
            let page = self.page_of(node, query).await;
            page.unwrap_or_else(|| unanswered(node))
        });
        let (here, mut pages) = tokio::join!(self.find_here(query), join_all(asked));
        pages.push(here?);
        // After the records, so that the journal entries know of every end among them.
        let mut silent: Vec<NodeId> = pages
            .iter_mut()
            .flat_map(|page| page.unanswered.drain(..))
            .collect();
        let found = self.gather(&mut silent).await?.found;
        let mut items: Vec<_> = found.into_iter().map(|found| found.record).collect();
        items.retain(|record| query.matches(record) && query.cursor.is_none_or(|cursor| record.id < cursor));
        pages.push(CallRecordPage {
            items,
            next_cursor: None,
            unanswered: silent,
        });
        Ok(search::merge(pages, limit))
    }

    /// A page of the records on another node; `None` if the node does not respond.
    pub async fn page_of(&self, node: NodeId, query: &CallRecordQuery) -> Option<CallRecordPage> {
        let question = RecordsRequest::Find {
            query: serde_json::to_string(query).ok()?,
        };
        let deadline = Deadline::within(SEARCH_TIMEOUT);
        match self.cluster.ask_node(node, RPC, &question, deadline).await {
            Ok(RecordsResponse::Found { page }) => serde_json::from_str(&page).ok(),
            // The node records no calls, so it has none to hand over.
            Err(ClusterError::Refused(error)) if error.code == Code::NotFound => Some(unanswered(node)),
            _ => None,
        }
    }

    /// A page of the records on this node, with copies from other nodes.
    pub async fn find_here(
        self: &Arc<Self>,
        query: &CallRecordQuery,
    ) -> Result<CallRecordPage, CallRecordError> {
        self.write().await;
        let limit = super::limit_of(query)?;
        let segments = Arc::clone(&self.segments);
        let query = query.clone();
        let found = blocking(move || {
            let by_node = segments.lock().newest_first();
            let pages = by_node.values().map(|files| search::find(files, &query, limit));
            search::merge(pages.collect(), limit)
        });
        found.await.map_err(|_| CallRecordError::Files {
            reason: "the node is stopping".to_owned(),
        })
    }

    pub fn bytes(&self) -> u64 {
        self.segments.lock().bytes()
    }
}

fn unanswered(node: NodeId) -> CallRecordPage {
    CallRecordPage {
        unanswered: vec![node],
        ..CallRecordPage::default()
    }
}

/// An id of this moment, above the last one even if the clock was set back.
fn next_id(last: Ulid) -> Ulid {
    let fresh = Ulid::from_datetime(SystemTime::now());
    if fresh > last {
        fresh
    } else {
        last.increment().unwrap_or(fresh)
    }
}

/// A page that fits into one message.
fn shortened(mut page: CallRecordPage) -> CallRecordPage {
    let mut bytes = 0;
    let fitting = page.items.iter().take_while(|record| {
        bytes += serde_json::to_string(record).map_or(0, |text| text.len());
        bytes <= PAGE_BYTES_MAX
    });
    let fitting = fitting.count().max(1);
    if fitting < page.items.len() {
        page.items.truncate(fitting);
        page.next_cursor = page.items.last().map(|record| record.id);
    }
    page
}
