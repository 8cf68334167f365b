//! Requests that a process for all clients cannot serve in the older era, which it uses to be able to ask its callers.
//!
//! A tool written for 2026-07-28 alone returns its questions as a result, and expects to be called again with the answers.
//! SDKs refuse such a result in the older era. The request is then repeated at a second process, in the newer era.

use std::time::Duration;

use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_connections::upstream::UpstreamHandle;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{Era, ProtocolVersion, code, wants_input};
use troupe_protocol::server::ServerName;

use super::aggregate::with_member;
use super::exchange::may_want_input;
use super::refusal::Refusal;
use super::{ClientRequest, Gateway, REQUEST_STATE};
use troupe_protocol::jsonrpc::code::INVALID_REQUEST;

/// The start of every request state that Troupe issues.
const OWN_STATES: &str = "troupe";
/// Stands in for a state that the second process did not issue, so that the answers find their way to it.
const WITHOUT_STATE: &str = "newer-era";
/// The whole error of the official Python SDK for a result that its era lacks. Other SDKs name the revision.
const INVALID_RESULT: &str = "Handler returned an invalid result";

impl Gateway {
    /// As [`Self::exchange`], at the second process if the request needs it. Also returns the era of the reply.
    pub(super) async fn exchange_in_either_era(
        &self,
        server: &ServerName,
        upstream: UpstreamHandle,
        mut request: ClientRequest,
        timeout: Option<Duration>,
        began: Instant,
    ) -> Result<(Era, RawReply), Refusal> {
        let (era, upstreams) = (upstream.era(), &self.parts.upstreams);
        let has_second = may_want_input(&request.method) && upstreams.may_have_newer_era(&upstream);
        if !has_second {
            return Ok((
                era,
                self.exchange(server, upstream, request, timeout, began).await?,
            ));
        }
        let mut refused = None;
        if !continues_at_second_process(&request) {
            let reply =
                Box::pin(self.exchange(server, upstream.clone(), request.clone(), timeout, began)).await?;
            if !needs_newer_era(&reply) {
                return Ok((era, reply));
            }
            refused = Some(reply);
        }
        let newer = upstreams.in_newer_era(server, &request.client.principal, self.deadline(server));
        let Some(newer) = Box::pin(newer).await else {
            let reply = match refused {
                Some(refused) => refused,
                None => Box::pin(self.exchange(server, upstream, request, timeout, began)).await?,
            };
            return Ok((era, reply));
        };
        request.params = without_stand_in(request.params);
        let reply = Box::pin(self.exchange(server, newer, request, timeout, began)).await?;
        Ok(match refused {
            // The tool needs the older era after all, and the first error says what helps.
            Some(refused) if error_of(&reply).is_some_and(|error| error.code == INVALID_REQUEST) => {
                (era, refused)
            }
            _ => (Era::Modern, with_state(reply)),
        })
    }
}

/// Whether a modern client is back with the answers to questions that the server returned as a result.
fn continues_at_second_process(request: &ClientRequest) -> bool {
    let params = request.params.as_deref();
    let params =
        params.filter(|params| request.client.era == Era::Modern && params.get().contains(REQUEST_STATE));
    let state = params.and_then(|params| edit::string_member(params, REQUEST_STATE));
    state.is_some_and(|state| !state.starts_with(OWN_STATES))
}

/// Whether the server refuses because of its era. Failures of the tool itself are results, not errors.
fn needs_newer_era(reply: &RawReply) -> bool {
    error_of(reply).is_some_and(|error| {
        error.code == code::MISSING_CLIENT_CAPABILITY
            || error.message == INVALID_RESULT
            || error.message.contains(ProtocolVersion::LATEST_MODERN.as_str())
    })
}

fn error_of(reply: &RawReply) -> Option<ErrorObject> {
    match reply {
        RawReply::Error(error) => ErrorObject::read(error),
        RawReply::Result(_) => None,
    }
}

fn with_state(reply: RawReply) -> RawReply {
    match &reply {
        RawReply::Result(result) if wants_input(result) && edit::member(result, REQUEST_STATE).is_none() => {
            with_member(Some(result), REQUEST_STATE, json_string(WITHOUT_STATE))
                .map_or(reply, RawReply::Result)
        }
        _ => reply,
    }
}

fn without_stand_in(params: Option<Box<RawValue>>) -> Option<Box<RawValue>> {
    let given = params?;
    if edit::string_member(&given, REQUEST_STATE).is_none_or(|state| state != WITHOUT_STATE) {
        return Some(given);
    }
    let edits = ObjectEdits {
        set: Vec::new(),
        remove: vec![REQUEST_STATE],
    };
    RawValue::from_string(edit::with_members(&given, &edits)?).ok()
}
