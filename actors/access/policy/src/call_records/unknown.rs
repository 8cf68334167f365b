//! Calls with an unknown outcome: writing and copying the [notes](super::journal) of running calls, and finding those of failed nodes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_cluster::ServiceError;
use troupe_protocol::call_record::{CallRecord, CallRecordId};
use troupe_protocol::cluster::{Generation, MemberState};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;

use super::CallRecordError;
use super::context::{RPC, RecordsContext};
use super::journal::{Journal, JournalEntry, JournalHead, JournalStore, NodeRun, UnfinishedCall};
use super::line::write_line;
use super::running::RunningCall;
use super::wire::{RecordsRequest, RecordsResponse};
use crate::CallOutcome;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// The calls that ran on a node when it failed.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct UnknownCalls {
    /// Calls with an unknown outcome, without long calls and the calls that another node has recorded.
    pub calls: u32,
    /// Long calls with an unknown outcome.
    pub long_calls: u32,
    /// Whether the node's latest notes were found. Otherwise there may have been more calls.
    pub is_certain: bool,
    /// The records of both kinds of calls.
    pub records: Vec<CallRecord>,
}

/// The journal entries of all nodes that count as records.
pub(super) struct UnfinishedCalls {
    pub found: Vec<UnfinishedCall>,
    heads: Vec<JournalHead>,
    /// The nodes that answered, with their present runs.
    answered: BTreeMap<NodeId, Generation>,
}

impl RecordsContext {
    /// Notes a running call, or replaces its note by the true record. Blocks.
    pub fn note(&self, id: CallRecordId, mut running: RunningCall, has_ended: bool) {
        if !has_ended {
            running.call.outcome = CallOutcome::Failed(Code::CallOutcomeUnknown);
            running.call.interrupted_by = Some(self.run.node);
        }
        let mut line = Vec::new();
        write_line(&mut line, id, self.run.node, &running.call);
        let line = self.segments.lock().erased(&line).unwrap_or(line);
        let Ok(record) = serde_json::from_slice(&line) else {
            return;
        };
        let note = JournalEntry {
            record,
            is_long: running.is_long,
            has_ended,
        };
        if !self.journal_store.lock().put(running.id, note) {
            tracing::debug!("too many calls are running to note all of them");
        }
    }

    /// Works on the journal entries, on a thread that may wait for the disk.
    async fn with_journals<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut JournalStore) -> T + Send + 'static,
    ) -> Result<T, CallRecordError> {
        let journal_store = Arc::clone(&self.journal_store);
        let done = blocking(move || work(&mut journal_store.lock()));
        done.await.map_err(|_| CallRecordError::Files {
            reason: "the node is stopping".to_owned(),
        })
    }

    /// Copies the changed journals to another node. Returns false if no node took them.
    pub async fn copy_own_journal(&self) -> bool {
        let replicas = self.replicas();
        if replicas.is_empty() {
            return true;
        }
        let nodes = replicas.clone();
        let uncopied = self
            .with_journals(move |journal_store| journal_store.uncopied(&nodes))
            .await;
        let uncopied = uncopied.unwrap_or_default();
        let copies = uncopied
            .iter()
            .map(|journal| self.copy_journal(journal, &replicas));
        join_all(copies).await.iter().all(Option::is_some)
    }

    async fn copy_journal(&self, journal: &Journal, replicas: &[NodeId]) -> Option<()> {
        let head = journal.head;
        let question = RecordsRequest::KeepSheet {
            journal: serde_json::to_string(journal).ok()?,
        };
        let node = self.copy_to_one(replicas, &question).await?;
        self.with_journals(move |journal_store| journal_store.copied(head, node))
            .await
            .ok()
    }

    async fn ask(&self, node: NodeId, question: &RecordsRequest) -> Option<RecordsResponse> {
        let deadline = Deadline::within(RESPONSE_TIMEOUT);
        self.cluster.ask_node(node, RPC, question, deadline).await.ok()
    }

    pub async fn keep_journal(&self, journal: &str) -> Result<RecordsResponse, ServiceError> {
        let journal: Journal = serde_json::from_str(journal).map_err(invalid)?;
        let kept = self
            .with_journals(move |journal_store| journal_store.keep(journal))
            .await;
        let kept = kept.map_err(|error| ServiceError::from(&error))?;
        kept.map_err(|error| ServiceError::from(&CallRecordError::from(error)))?;
        Ok(RecordsResponse::Kept)
    }

    pub async fn list_journals(self: &Arc<Self>) -> Result<RecordsResponse, ServiceError> {
        let heads = self.heads().await.map_err(|error| ServiceError::from(&error))?;
        let json = serde_json::to_string(&(self.run.generation, heads)).map_err(invalid)?;
        Ok(RecordsResponse::Sheets { json })
    }

    pub async fn read_journal(&self, id: &str) -> Result<RecordsResponse, ServiceError> {
        let id: CallRecordId = id.parse().map_err(invalid)?;
        let json = self.with_journals(move |journal_store| serde_json::to_string(&journal_store.journal(id)));
        let json = json.await.map_err(|error| ServiceError::from(&error))?;
        Ok(RecordsResponse::Sheets {
            json: json.map_err(invalid)?,
        })
    }

    /// The journals on this node, with all calls that have ended.
    async fn heads(self: &Arc<Self>) -> Result<Vec<JournalHead>, CallRecordError> {
        self.write().await;
        self.with_journals(|journal_store| {
            journal_store.prune();
            journal_store.heads()
        })
        .await
    }

    async fn journals_of(&self, node: NodeId) -> Option<(NodeId, Generation, Vec<JournalHead>)> {
        let RecordsResponse::Sheets { json } = self.ask(node, &RecordsRequest::ListSheets).await? else {
            return None;
        };
        let (generation, heads) = serde_json::from_str(&json).ok()?;
        Some((node, generation, heads))
    }

    async fn fetch_journal(&self, node: NodeId, id: CallRecordId) -> Option<()> {
        let question = RecordsRequest::ReadSheet { id: id.to_string() };
        let RecordsResponse::Sheets { json } = self.ask(node, &question).await? else {
            return None;
        };
        let journal: Journal = serde_json::from_str(&json).ok()?;
        // If the disk fails, the journal is still in memory.
        self.with_journals(move |journal_store| drop(journal_store.keep(journal)))
            .await
            .ok()
    }

    /// Fetches the latest versions of the journals that count from all nodes but the `silent` ones, and reads them. Adds the nodes that
    /// do not answer to `silent`.
    pub async fn gather(
        self: &Arc<Self>,
        silent: &mut Vec<NodeId>,
    ) -> Result<UnfinishedCalls, CallRecordError> {
        let membership = self.cluster.membership();
        let mut asked = Vec::new();
        for member in membership.members.values() {
            if member.id != self.run.node && !silent.contains(&member.id) {
                asked.push(member.id);
            }
        }
        let lists = join_all(asked.iter().map(|node| self.journals_of(*node))).await;
        let lists: Vec<_> = lists.into_iter().flatten().collect();
        let mut answered = BTreeMap::from([(self.run.node, self.run.generation)]);
        answered.extend(lists.iter().map(|(node, generation, _)| (*node, *generation)));
        let runs = answered.clone();
        let is_over = move |run: NodeRun| match (runs.get(&run.node), membership.members.get(&run.node)) {
            (Some(generation), _) => *generation != run.generation,
            (None, Some(member)) => member.state == MemberState::Down || member.generation > run.generation,
            (None, None) => true,
        };
        let heads = self.heads().await?;
        let mut known: BTreeMap<_, _> = heads.iter().map(|head| (head.id, head.version_ms)).collect();
        for (node, _, heads) in lists {
            for head in heads {
                let is_wanted = match known.get(&head.id) {
                    Some(version_ms) => *version_ms < head.version_ms,
                    None => head.has_takeovers || is_over(head.run),
                };
                if !is_wanted {
                    continue;
                }
                if self.fetch_journal(node, head.id).await.is_none() {
                    answered.remove(&node);
                    break;
                }
                known.insert(head.id, head.version_ms);
            }
        }
        silent.extend(asked.into_iter().filter(|node| !answered.contains_key(node)));
        self.with_journals(move |journal_store| UnfinishedCalls {
            found: journal_store.found(is_over),
            heads: journal_store.heads(),
            answered,
        })
        .await
    }

    pub async fn unknown_calls(self: &Arc<Self>, run: NodeRun) -> Result<UnknownCalls, CallRecordError> {
        let membership = self.cluster.membership();
        let mut silent = Vec::new();
        for member in membership.members.values() {
            if member.state == MemberState::Down {
                silent.push(member.id);
            }
        }
        let gathered = self.gather(&mut silent).await?;
        let mut unknown = gathered.found;
        unknown.retain(|found| found.run == run && found.is_unknown);
        let long_calls = unknown.iter().filter(|found| found.is_long).count();
        let present_run = gathered.answered.get(&run.node);
        let has_journal = gathered.heads.iter().any(|head| head.run == run);
        // Any other node may have been the last to keep the copies.
        let has_latest = present_run.is_some() || silent.iter().all(|node| *node == run.node);
        Ok(UnknownCalls {
            calls: (unknown.len() - long_calls) as u32,
            long_calls: long_calls as u32,
            is_certain: present_run == Some(&run.generation) || (has_journal && has_latest),
            records: unknown.into_iter().map(|found| found.record).collect(),
        })
    }
}

fn invalid(error: impl std::fmt::Display) -> ServiceError {
    ServiceError::new(
        Code::Internal,
        format!("invalid notes of running calls ({error})"),
    )
}
