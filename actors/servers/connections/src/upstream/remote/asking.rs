//! One question to the owner: long texts in pieces, and the errors of the way.

use super::relay::CallRelay;
use super::wire::{PartialResponse, RequestText, UpstreamRequest, UpstreamResponse};
use super::{RemoteCallError, RemoteServer, why_away};
use crate::upstream::failure::TransportFailure;
use crate::upstream::retry;
use futures::future::BoxFuture;
use serde_json::value::RawValue;
use std::time::Duration;
use tokio::time::Instant;
use troupe_cluster::pieces::{self, cut};
use troupe_cluster::{ClusterError, StreamItem};
use troupe_outbound::UpstreamError;
use troupe_protocol::cluster::Address;
use troupe_protocol::failure::Failure;
use troupe_protocol::wire::AsJson;
use troupe_runtime::Deadline;
use troupe_runtime::fair_share::BudgetHolder;
use troupe_runtime::result_memory::ResultMeter;

impl RemoteServer {
    pub(super) async fn text(
        &self,
        address: &Address,
        what: &str,
        question: UpstreamRequest,
        deadline: Deadline,
    ) -> Result<String, RemoteCallError> {
        match self.ask(address, what, question, None, deadline).await? {
            (UpstreamResponse::Text(_), text) => Ok(text),
            _ => Err(self.unexpected(what)),
        }
    }

    /// Asks the owner; returns the kind of the answer and its whole text.
    pub(super) async fn ask(
        &self,
        address: &Address,
        what: &str,
        question: UpstreamRequest,
        relay: Option<&CallRelay<'_>>,
        deadline: Deadline,
    ) -> Result<(UpstreamResponse, String), RemoteCallError> {
        let began = Instant::now();
        let trouble = |error| self.trouble(address, what, began, error);
        let stream = self.cluster.stream(address, &question, deadline);
        let mut stream = stream.map_err(trouble)?;
        let mut text = String::new();
        let holder = || {
            relay.map_or_else(
                || BudgetHolder::of(None),
                |relay| relay.calls.holder_of(relay.call),
            )
        };
        // Pieces that wait would fill this node's memory all the same.
        let mut meter = ResultMeter::new(&holder, false);
        loop {
            match stream.next().await.map_err(trouble)? {
                StreamItem::Part(PartialResponse::Notification(message)) => {
                    if let Some(relay) = relay {
                        relay.notification(message);
                    }
                }
                StreamItem::Part(PartialResponse::Question {
                    number,
                    method,
                    params,
                    id,
                }) => {
                    let raw =
                        |text: String| RawValue::from_string(text).map_err(|error| self.garbled(&error));
                    let params = params.map(raw).transpose()?;
                    let id = raw(id)?;
                    if let Some(relay) = relay {
                        relay.question(number, method, params, id);
                    }
                }
                StreamItem::Part(PartialResponse::Piece(piece)) => {
                    self.append(&mut text, &piece)?;
                    if meter.grow_to(text.len(), self.message_bytes_max).await.is_err() {
                        return Err(RemoteCallError::Final(
                            TransportFailure::Dropped.into_error(&self.name, what),
                        ));
                    }
                }
                StreamItem::End(Ok(UpstreamResponse::Failed(AsJson(error)))) => {
                    return Err(RemoteCallError::answered((*error).into()));
                }
                StreamItem::End(Ok(mut answer)) => {
                    if let UpstreamResponse::Result(rest)
                    | UpstreamResponse::Error(rest)
                    | UpstreamResponse::Text(rest) = &mut answer
                    {
                        if text.is_empty() {
                            text = std::mem::take(rest);
                        } else {
                            self.append(&mut text, rest)?;
                        }
                    }
                    meter.finish(text.len());
                    return Ok((answer, text));
                }
                StreamItem::End(Err(error)) => return Err(RemoteCallError::answered(error)),
            }
        }
    }

    fn append(&self, text: &mut String, piece: &str) -> Result<(), RemoteCallError> {
        if pieces::append(text, piece, self.message_bytes_max).is_continue() {
            return Ok(());
        }
        Err(RemoteCallError::Final(UpstreamError::TooLarge {
            server: self.name.clone(),
            bytes_max: self.message_bytes_max,
        }))
    }

    /// The parameters for a question. Long ones are sent before it, in pieces.
    pub(super) async fn text_of(
        &self,
        address: &Address,
        method: &str,
        params: Option<&RawValue>,
        deadline: Deadline,
    ) -> Result<Option<RequestText>, RemoteCallError> {
        let Some(params) = params else { return Ok(None) };
        let mut rest = params.get();
        if cut(rest) == rest.len() {
            return Ok(Some(RequestText::Whole(rest.to_owned())));
        }
        let upload = fastrand::u128(..);
        while !rest.is_empty() {
            let (piece, behind) = rest.split_at(cut(rest));
            let text = piece.to_owned();
            // Boxed: `ask` and this function call each other.
            let sending: BoxFuture<'_, _> = Box::pin(self.ask(
                address,
                method,
                UpstreamRequest::Piece { upload, text },
                None,
                deadline,
            ));
            // Whatever the error, the request itself has not begun.
            sending.await.map_err(|trouble| match trouble {
                RemoteCallError::Lost(error) => RemoteCallError::NotAsked(error),
                other => other,
            })?;
            rest = behind;
        }
        Ok(Some(RequestText::Uploaded(upload)))
    }

    pub(super) fn trouble(
        &self,
        address: &Address,
        what: &str,
        began: Instant,
        error: ClusterError,
    ) -> RemoteCallError {
        let server = self.name.clone();
        let method = what.to_owned();
        match &error {
            ClusterError::DeadlineExceeded => RemoteCallError::Final(self.too_late(what, began.elapsed())),
            ClusterError::Lost { node } => RemoteCallError::Lost(UpstreamError::Died {
                server,
                retryable: retry::is_idempotent(what),
                method,
                reason: Failure::described(format!("node {} disconnected", self.cluster.name_of(*node)))
                    .into(),
            }),
            ClusterError::Overloaded { .. } => RemoteCallError::Final(UpstreamError::Overloaded {
                server,
                reason: self.cluster.describe(&error),
            }),
            _ if error.is_harmless_to_repeat() => RemoteCallError::NotAsked(UpstreamError::NoOwner {
                server,
                reason: self.reason(address, &error).into(),
                code: error.code(),
            }),
            _ => RemoteCallError::Final(UpstreamError::NoOwner {
                server,
                reason: self.reason(address, &error).into(),
                code: error.code(),
            }),
        }
    }

    /// The reason without the address: the whole error names the server already.
    fn reason(&self, address: &Address, error: &ClusterError) -> Failure {
        match error {
            ClusterError::Elsewhere { detail, .. } => why_away(&self.cluster, &self.name, address)
                .unwrap_or_else(|| Failure::described(detail).with_advice("retry")),
            error => Failure::described(self.cluster.describe(error)),
        }
    }

    pub(super) fn too_late(&self, method: &str, waited: Duration) -> UpstreamError {
        UpstreamError::DeadlineExceeded {
            server: self.name.clone(),
            method: method.to_owned(),
            waited_ms: u64::try_from(waited.as_millis()).unwrap_or(u64::MAX),
        }
    }

    pub(super) fn raw(&self, text: String) -> Result<Box<RawValue>, RemoteCallError> {
        RawValue::from_string(text).map_err(|error| self.garbled(&error))
    }

    pub(super) fn garbled(&self, error: &serde_json::Error) -> RemoteCallError {
        RemoteCallError::Final(UpstreamError::InvalidNodeMessage {
            server: self.name.clone(),
            reason: error.to_string(),
        })
    }

    pub(super) fn unexpected(&self, what: &str) -> RemoteCallError {
        RemoteCallError::Final(UpstreamError::InvalidNodeMessage {
            server: self.name.clone(),
            reason: format!("unexpected response to {what}"),
        })
    }
}
