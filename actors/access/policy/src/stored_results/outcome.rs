//! The files of stored results: the outcome of a long call, or a result that a guard replaces with a link.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_blobs::{BlobError, BlobPins, EXPECTED_TIMEOUT, id_of};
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

/// For the other nodes to store a file. The caller waits meanwhile.
const STORE_TIMEOUT: Duration = Duration::from_secs(6);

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
    /// When enough nodes had stored it.
    copied_at: Option<Instant>,
    _pinned: BlobPins,
}

impl OutcomeFile {
    /// Whether enough nodes keep it long enough for another attempt to write its record.
    pub fn is_safe(&self) -> bool {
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
                // The file of an unknown outcome only adds the reason.
                let needs_file = call.state() != LongCallState::Unknown;
                if needs_file && self.context.copies().may_return(&record).await {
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
    /// Writes the file of a result on as many nodes as can take it now. Missing copies follow its record.
    async fn store_file(&self, id: &str, content: &str) -> Result<OutcomeFile, StoreError> {
        let file = file_with(id, content);
        let blob = id_of(&file).await;
        let mut stored = OutcomeFile {
            bytes: content.len() as u64,
            node: self.cluster.node_id(),
            copy: None,
            copied_at: None,
            _pinned: self.blobs.pin(std::slice::from_ref(&blob)),
            blob,
        };
        let replicas = self.blobs.replicas();
        if !replicas.is_supported() {
            return self.store_on_two_nodes(stored, file).await;
        }
        match replicas.store_as(&stored.blob, file.clone(), STORE_TIMEOUT).await {
            Ok(()) => stored.copied_at = Some(Instant::now()),
            // It is better in the disk's reserve than lost.
            Err(BlobError::TooFewCopies { copies: 0, .. }) => self.blobs.put(&stored.blob, file).await?,
            Err(error) => tracing::debug!(%error, "a result has too few copies yet"),
        }
        Ok(stored)
    }

    /// During an upgrade. If no node takes the copy now, one of them keeps trying when it sees the record.
    async fn store_on_two_nodes(
        &self,
        mut stored: OutcomeFile,
        file: Bytes,
    ) -> Result<OutcomeFile, StoreError> {
        if let Err(error) = self.blobs.put(&stored.blob, file.clone()).await {
            let _offered = self.blobs.offer(&stored.blob, file);
            stored.copy = Some(stored.node);
            stored.node = self.copies().have_copied(&stored.blob).await.ok_or(error)?;
            return Ok(stored);
        }
        let copied = self.copies().have_copied(&stored.blob).await;
        stored.copied_at = copied.map(|_| Instant::now());
        stored.copy =
            copied.or_else(|| copies::nodes_for_copy(&self.cluster.membership(), stored.node).pop());
        Ok(stored)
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
        let file = self.store_file(&id.to_string(), &content).await;
        file.inspect_err(|error| tracing::warn!(call = %id, %error, "cannot store the result of a long call"))
            .ok()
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
