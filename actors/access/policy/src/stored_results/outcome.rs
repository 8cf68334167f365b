//! The files of stored results: the outcome of a long call, or a result that a guard replaces with a link.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_blobs::{BlobPins, EXPECTED_TIMEOUT, id_of};
use troupe_outbound::{StructuredError, UpstreamError};
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::long_call::{LongCallId, LongCallState};
use troupe_protocol::mcp::Era;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed_future};
use troupe_store::{BlobId, RecordBatch, StoreError, WriteError};
use ulid::Ulid;

use super::record::{LongCallRecord, LongCallStage, READABLE_FOR, StoredResult};
use super::{ResultsContext, ResultsError, ResultsHandle, copies};
use crate::CallContext;

/// What the request of a long call returns, and the era of the server that wrote it.
#[derive(Debug, Clone)]
pub struct LongCallOutcome {
    pub reply: Result<RawReply, UpstreamError>,
    pub era: Era,
}

/// An outcome in its file.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredOutcome {
    Result(Era, Box<RawValue>),
    Error(Era, Box<RawValue>),
    Failure(Era, UpstreamError),
    /// From format 7 on.
    StructuredFailure(Era, StructuredError),
}

/// The file of a result, as its record names it.
pub(super) struct OutcomeFile {
    pub blob: BlobId,
    pub bytes: u64,
    pub node: NodeId,
    pub copy: Option<NodeId>,
    /// When the second of two nodes has stored it.
    copied_at: Option<Instant>,
    _pinned: BlobPins,
}

impl OutcomeFile {
    /// Whether two nodes keep it long enough for another attempt to write its record.
    pub fn is_on_two_nodes(&self) -> bool {
        self.copied_at
            .is_some_and(|at| at.elapsed() < EXPECTED_TIMEOUT / 2)
    }
}

impl LongCallOutcome {
    pub(super) fn state(&self) -> LongCallState {
        let is_error =
            |result: &RawValue| edit::member(result, "isError").is_some_and(|is| is.get() == "true");
        match &self.reply {
            Ok(RawReply::Result(result)) if !is_error(result) => LongCallState::Succeeded,
            Err(UpstreamError::Cancelled { .. }) => LongCallState::Cancelled,
            Err(UpstreamError::OutcomeUnknown { .. }) => LongCallState::Unknown,
            _ => LongCallState::Failed,
        }
    }
}

impl ResultsHandle {
    /// The outcome of a call that has ended. Reading it is not yet a [delivery](Self::deliver).
    ///
    /// # Errors
    /// [`ResultsError::ResultUnreachable`] while the nodes with the result are down. That is no outcome: it must not be delivered.
    #[boxed_future]
    pub async fn outcome(&self, id: LongCallId, deadline: Deadline) -> Result<LongCallOutcome, ResultsError> {
        // This node may learn of the end later than its caller.
        let ended = tokio::time::timeout_at(deadline.instant(), self.wait(id, LongCallRecord::has_ended));
        ended.await.map_err(|_| ResultsError::ResultUnreachable(id))??;
        let record = self
            .read(&id.to_string(), None)?
            .ok_or(ResultsError::NotFound(id))?;
        let call = record.call.as_ref().ok_or(ResultsError::NotFound(id))?;
        let content = self.content(&record, deadline).await;
        let (era, reply) = match content.and_then(|content| serde_json::from_slice(&content).ok()) {
            Some(StoredOutcome::Result(era, result)) => (era, Ok(RawReply::Result(result))),
            Some(StoredOutcome::Error(era, error)) => (era, Ok(RawReply::Error(error))),
            Some(StoredOutcome::Failure(era, error)) => (era, Err(error)),
            Some(StoredOutcome::StructuredFailure(era, error)) => (era, Err(error.into())),
            None => {
                let membership = self.context.cluster.membership();
                // The file of an unknown outcome only adds the reason.
                let needs_file = call.state() != LongCallState::Unknown;
                if needs_file && membership.members.keys().any(|node| record.is_on(*node)) {
                    return Err(ResultsError::ResultUnreachable(id));
                }
                (Era::Modern, Err(self.context.without_result(call)))
            }
        };
        Ok(LongCallOutcome { reply, era })
    }

    /// Stores a result that a guard replaces with a link. Returns its ID, and when it expires.
    pub(crate) async fn keep(
        &self,
        request: &CallContext<'_>,
        tool: &str,
        result: &RawValue,
    ) -> Result<(String, Timestamp), WriteError> {
        let context = &self.context;
        let id = Ulid::generate().to_string();
        let file = context.store_file(&id, result.get()).await?;
        let identity = context.policy.load().caller(request.principal).identity();
        let record = StoredResult {
            node: file.node,
            copy: file.copy,
            blob: file.blob.to_string(),
            bytes: Some(file.bytes),
            identity,
            server: request.server.clone(),
            server_registered_at: context.renames.registered_at(request.server),
            tool: tool.to_owned(),
            expires_at: clock::now().plus(READABLE_FOR),
            connected_client: request.principal.connected_client(),
            call: None,
        };
        context.put(RecordBatch::default(), &id, &record).await?;
        Ok((id, record.expires_at))
    }

    /// The content of a result, from this node or from one that has it.
    pub(crate) async fn content(&self, record: &StoredResult, deadline: Deadline) -> Option<Bytes> {
        let file = self.context.copies().file_of(record, deadline).await?;
        let end_of_id = memchr::memchr(b'\n', &file)?;
        Some(file.slice(end_of_id + 1..))
    }

    /// Whether the result of an ended call is out of date, or may be: changes are not noted after its delivery.
    pub async fn may_be_outdated(&self, id: LongCallId) -> bool {
        let context = &self.context;
        // Before the record: a node forgets a delivery or a change when it has written it.
        let is_delivered = context.here.lock().delivered.contains(&id);
        if is_delivered || context.changes().unwritten_changes(&[id]).await.contains(&id) {
            return true;
        }
        // This node may not have applied a mark that another node has just written.
        if context.linearize().await.is_err() {
            return true;
        }
        let Ok(call) = self.get(id, None).await else {
            return true;
        };
        call.is_delivered || call.outdated(clock::now()).is_some()
    }
}

impl ResultsContext {
    /// Writes the file of a result, and has it copied. If no node takes the copy now, one of them keeps trying when it sees the record.
    async fn store_file(&self, id: &str, content: &str) -> Result<OutcomeFile, StoreError> {
        let file = file_with(id, content);
        let blob = id_of(&file).await;
        let pinned = self.blobs.pin(std::slice::from_ref(&blob));
        self.blobs.put(&blob, file).await?;
        let node = self.cluster.node_id();
        let copied = self.copies().have_copied(&blob).await;
        Ok(OutcomeFile {
            blob,
            bytes: content.len() as u64,
            node,
            copy: copied.or_else(|| copies::nodes_for_copy(&self.cluster.membership(), node).pop()),
            copied_at: copied.map(|_| Instant::now()),
            _pinned: pinned,
        })
    }

    /// Writes the file of an outcome, and has it copied. If no node stores it, the call still ends, and its result is lost.
    pub(super) async fn store_outcome(
        &self,
        id: LongCallId,
        outcome: &LongCallOutcome,
    ) -> Option<OutcomeFile> {
        let stored = match outcome.reply.clone() {
            Ok(RawReply::Result(result)) => StoredOutcome::Result(outcome.era, result),
            Ok(RawReply::Error(error)) => StoredOutcome::Error(outcome.era, error),
            Err(error) if self.cluster.membership().format() >= ClusterFormat::V7 => {
                StoredOutcome::StructuredFailure(outcome.era, error.into())
            }
            Err(error) => StoredOutcome::Failure(outcome.era, error),
        };
        let content = serde_json::to_string(&stored).ok()?;
        match self.store_file(&id.to_string(), &content).await {
            Ok(file) => return Some(file),
            Err(error) => {
                tracing::warn!(call = %id, %error, "cannot store the result of a long call on this node");
            }
        }
        let file = file_with(&id.to_string(), &content);
        let blob = id_of(&file).await;
        let _offered = self.blobs.offer(&blob, file);
        let node = self.copies().have_copied(&blob).await?;
        Some(OutcomeFile {
            blob,
            bytes: content.len() as u64,
            node,
            copy: Some(self.cluster.node_id()),
            copied_at: None,
            _pinned: BlobPins::default(),
        })
    }

    /// The outcome of a call that has no file.
    fn without_result(&self, call: &LongCallRecord) -> UpstreamError {
        let server = call.server.clone();
        let tool = call.tool.clone();
        let state = call.state();
        if state == LongCallState::Unknown {
            let node = self.cluster.name_of(call.runner.unwrap_or(call.entry));
            let reason =
                Failure::described(format!("node {node} stopped or failed while it ran the call")).into();
            return UpstreamError::OutcomeUnknown { server, tool, reason };
        }
        let effect = match call.stage {
            LongCallStage::Ended { was_sent: false, .. } => "The server did not receive the call",
            _ => "The server received the call; check its effect there",
        };
        let (code, end) = match state {
            LongCallState::Cancelled => (Code::CallCancelled, "was cancelled".to_owned()),
            _ => (
                Code::CallResultLost,
                format!("has ended ({state}), but its result is lost"),
            ),
        };
        let reason = format!("the call of {tool} at server {server} {end}. {effect}");
        UpstreamError::LongCall { reason, code }
    }
}

/// The ID makes the file unique: the same content may be stored for another caller.
fn file_with(id: &str, content: &str) -> Bytes {
    Bytes::from(format!("{id}\n{content}"))
}
