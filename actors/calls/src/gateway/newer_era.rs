//! Requests that a process for all clients cannot serve in the older era, which it uses to be able to ask its callers.
//!
//! A tool written for 2026-07-28 alone returns its questions as a result, and expects to be called again with the answers.
//! SDKs refuse such a result in the older era. The error then names the option that chooses the era. A command of release 0.4
//! or earlier restarts in the newer era instead and gets the request again, if that was its first call.

use std::time::Duration;

use tokio::time::Instant;
use troupe_connections::upstream::UpstreamHandle;
use troupe_protocol::jsonrpc::edit::json_string;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{Era, ProtocolVersion};
use troupe_protocol::server::ServerName;
use troupe_runtime::boxed;

use super::aggregate::with_member;
use super::exchange::may_want_input;
use super::refusal::Refusal;
use super::{ClientRequest, Gateway};

/// The whole error of the official Python SDK for a result that its era lacks. Other SDKs name the revision.
const INVALID_RESULT: &str = "Handler returned an invalid result";

impl Gateway {
    /// As [`Self::exchange`], in the newer era if the request needs it. Also returns the era of the reply.
    pub(super) async fn exchange_in_either_era(
        &self,
        server: &ServerName,
        upstream: UpstreamHandle,
        request: ClientRequest,
        timeout: Option<Duration>,
        began: Instant,
    ) -> Result<(Era, RawReply), Refusal> {
        let (era, upstreams) = (upstream.era(), &self.parts.upstreams);
        let may_need_newer = may_want_input(&request.method) && upstreams.is_shared_older_process(&upstream);
        let repeatable = may_need_newer.then(|| (request.clone(), upstream.clone()));
        let reply = self.exchange(server, upstream, request, timeout, began).await?;
        let (Some((request, older)), RawReply::Error(error)) = (repeatable, &reply) else {
            return Ok((era, reply));
        };
        let Some(refusal) = ErrorObject::read(error).filter(is_about_era) else {
            return Ok((era, reply));
        };
        let newer = boxed(|| upstreams.in_newer_era(&older, self.deadline(server)));
        if let Some(newer) = newer.await {
            let reply = boxed(|| self.exchange(server, newer, request, timeout, began)).await?;
            return Ok((Era::Modern, reply));
        }
        let message = format!(
            "{}. The shared process uses an earlier revision than {}. If the tool needs that revision, run `troupe \
             server set {server} --generation modern`",
            refusal.message.trim_end_matches('.'),
            ProtocolVersion::LATEST_MODERN,
        );
        let explained = with_member(Some(error), "message", json_string(&message));
        Ok((era, explained.map_or(reply, RawReply::Error)))
    }
}

/// Whether a server's error says that the request needs the newer era.
pub fn is_about_era(error: &ErrorObject) -> bool {
    error.message == INVALID_RESULT || error.message.contains(ProtocolVersion::LATEST_MODERN.as_str())
}
