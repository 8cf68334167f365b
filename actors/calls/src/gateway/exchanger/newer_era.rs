//! Requests that a process for all clients cannot serve in the older era, which it uses to be able to ask its callers.
//!
//! A tool written for 2026-07-28 alone returns its questions as a result, and expects to be called again with the answers.
//! SDKs refuse such a result in the older era. The error then names the option that chooses the era.
//!
//! The opposite case gets advice, too: a command that follows its client's era cannot ask a modern client during a call.

use troupe_connections::upstream::UpstreamHandle;
use troupe_policy::guards::with_notice;
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{self, Era, ProtocolVersion, method};
use troupe_protocol::server::ServerName;
use troupe_runtime::boxed;

use super::RequestExchanger;
use super::questions::may_want_input;
use crate::gateway::ClientRequest;
use crate::gateway::params::with_member;

/// The whole error of the official Python SDK for a result that its era lacks. Other SDKs name the revision.
const INVALID_RESULT: &str = "Handler returned an invalid result";
/// A longer reply is not searched for an SDK's refusal to ask.
const REFUSAL_BYTES_MAX: usize = 1_024;

/// What to do if a request fails because of the era of its process.
pub(super) enum EraRemedy {
    /// Name the option that chooses the older era for this server.
    AdviseOlder(ServerName),
    /// Name the option that chooses the newer era for this process.
    AdviseNewer(UpstreamHandle),
}

impl RequestExchanger {
    /// The remedy that this request may need. It is prepared first, because sending consumes the request.
    pub(super) fn era_remedy(&self, upstream: &UpstreamHandle, request: &ClientRequest) -> Option<EraRemedy> {
        if !may_want_input(&request.method) {
            return None;
        }
        if self.upstreams.is_shared_older_process(upstream) {
            return Some(EraRemedy::AdviseNewer(upstream.clone()));
        }
        let may_need_older =
            request.client.era == Era::Modern && self.upstreams.is_newer_by_default(upstream);
        may_need_older.then(|| EraRemedy::AdviseOlder(upstream.name().clone()))
    }

    /// Adds the remedy if the reply calls for it. Also returns the era of the reply.
    pub(super) async fn apply_remedy(&self, remedy: EraRemedy, reply: RawReply) -> (Era, RawReply) {
        match remedy {
            EraRemedy::AdviseOlder(server) => (Era::Modern, self.advise_older(&server, reply)),
            EraRemedy::AdviseNewer(older) => (Era::Legacy, self.advise_newer(&older, reply).await),
        }
    }

    fn advise_older(&self, server: &ServerName, reply: RawReply) -> RawReply {
        if !is_refusal_to_ask(&reply) || self.connector.has_url(server) {
            return reply;
        }
        let advice = format!(
            "In revision {}, a tool cannot ask during a call. To allow that, run `troupe server set {server} \
             --generation legacy`.",
            ProtocolVersion::LATEST_MODERN,
        );
        with_notice(reply, advice)
    }

    async fn advise_newer(&self, older: &UpstreamHandle, reply: RawReply) -> RawReply {
        let server = older.name();
        let RawReply::Error(error) = &reply else {
            return reply;
        };
        let Some(refusal) = ErrorObject::read(error).filter(is_about_era) else {
            return reply;
        };
        let deadline = self.connector.deadline(server);
        boxed(|| self.upstreams.report_newer_era_needed(older, deadline)).await;
        let remedy = format!("`troupe server set {server} --generation modern`");
        // The server may have passed on Troupe's own refusal of its question.
        if refusal.message.contains(&remedy) {
            return reply;
        }
        let message = format!(
            "{}. The shared process uses an earlier revision than {}. If the tool needs that revision, run {remedy}",
            refusal.message.trim_end_matches('.'),
            ProtocolVersion::LATEST_MODERN,
        );
        let explained = with_member(Some(error), "message", json_string(&message));
        explained.map_or(reply, RawReply::Error)
    }
}

/// Whether a call has failed because its server wanted to send a request to the client. No error code says so; SDKs name the request,
/// or its capability and the revision.
fn is_refusal_to_ask(reply: &RawReply) -> bool {
    let (RawReply::Result(raw) | RawReply::Error(raw)) = reply;
    if raw.get().len() > REFUSAL_BYTES_MAX {
        return false;
    }
    let text = match reply {
        RawReply::Error(error) => match ErrorObject::read(error) {
            Some(error) if !mcp::code::is_modern(error.code) => error.message,
            _ => return false,
        },
        RawReply::Result(result) => match edit::find(result, ["isError", "content"]) {
            [Some(is_error), Some(content)] if is_error.get() == "true" => content.get().to_owned(),
            _ => return false,
        },
    };
    let names_revision = text.contains(ProtocolVersion::LATEST_MODERN.as_str());
    let requests = [
        method::ELICITATION_CREATE,
        method::SAMPLING_CREATE_MESSAGE,
        method::ROOTS_LIST,
    ];
    requests.into_iter().any(|request| {
        let capability = request.split('/').next().unwrap_or(request);
        text.contains(request) || (names_revision && text.contains(capability))
    })
}

/// Whether a server's error says that the request needs the newer era.
pub fn is_about_era(error: &ErrorObject) -> bool {
    error.message == INVALID_RESULT || error.message.contains(ProtocolVersion::LATEST_MODERN.as_str())
}
