//! Counts the requests for servers that the edge itself ends; see [`troupe_policy::early`].

use axum::response::Response;
use troupe_policy::{CALLS, CallContext, CallSource, early};
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::jsonrpc::{Message, edit};
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;

use crate::state::EdgeState;

/// The errors of handlers at `/v1` that concern the request itself. The others concern a question, whose calls the gate counts.
const OF_OPENAI_REQUESTS: [Code; 6] = [
    Code::MalformedJson,
    Code::InvalidField,
    Code::BodyTooLarge,
    Code::UnsupportedMediaType,
    Code::RequestTimeout,
    Code::TooManyRequests,
];

/// Why a request has failed. A response that is no problem document has it among its extensions.
#[derive(Debug, Clone)]
pub struct RequestFailure {
    pub cause: Code,
    /// The method of a call, and its tool, prompt or resource.
    call: Option<(&'static str, Option<String>)>,
}

impl RequestFailure {
    pub fn new(cause: Code) -> Self {
        Self { cause, call: None }
    }

    /// Notes what the message calls, if it is a call.
    pub fn note_message(&mut self, message: &Message<'_>) {
        let call = CALLS.into_iter().find(|call| *call == message.method());
        let key = if call == Some(method::RESOURCES_READ) {
            "uri"
        } else {
            "name"
        };
        let name = message.params.and_then(|params| edit::string_member(params, key));
        self.call = call.map(|call| (call, name.map(String::from)));
    }
}

/// What the path of a request for servers tells.
pub(crate) struct Address<'a> {
    source: CallSource,
    /// As the caller wrote it; may be empty.
    server: &'a str,
    /// As in [`RequestFailure`].
    call: Option<(&'static str, Option<&'a str>)>,
}

impl<'a> Address<'a> {
    /// `None` for all other requests.
    pub(crate) fn of(path: &'a str) -> Option<Self> {
        let segments: Vec<&str> = path.split('/').skip(1).collect();
        let (source, server, call) = match segments[..] {
            // Clients look for OAuth metadata at several addresses.
            _ if segments.contains(&".well-known") => return None,
            ["mcp", "servers", server, ..] => (CallSource::Server, server, None),
            ["mcp", "virtual", name, ..] => (
                ServerName::new(name).map_or(CallSource::Mcp, CallSource::Virtual),
                name,
                None,
            ),
            ["mcp", ..] => (CallSource::Mcp, "", None),
            ["v1", ..] => (CallSource::Chat, "", None),
            ["api", "v1", "servers", server, ref rest @ ..] => {
                let call = match *rest {
                    ["tools", tool, "call"] => (method::TOOLS_CALL, Some(tool)),
                    ["prompts", prompt, "get"] => (method::PROMPTS_GET, Some(prompt)),
                    ["resources", "read"] => (method::RESOURCES_READ, None),
                    _ => return None,
                };
                (CallSource::Rest, server, Some(call))
            }
            _ => return None,
        };
        Some(Self { source, server, call })
    }
}

/// Counts the error with which a handler has responded, or a served request at `/v1`.
pub(crate) fn count_response(state: &EdgeState, principal: &Principal, path: &str, response: &Response) {
    let status = response.status();
    let extensions = response.extensions();
    if !status.is_client_error() && !status.is_server_error() {
        if path.starts_with("/v1/") {
            state.upstreams.gate().count_served(&principal.name);
        }
        return;
    }
    if early::is_counted() {
        return;
    }
    if let Some(failure) = extensions.get::<RequestFailure>() {
        count(state, principal, path, failure);
    } else if let Some(Ok(cause)) = extensions.get::<Box<Problem>>().map(|problem| problem.code.parse::<Code>())
        // This code passes on a reply, which is counted.
        && cause != Code::UpstreamError
    {
        count(state, principal, path, &RequestFailure::new(cause));
    }
}

/// Counts the failure of an admitted caller's request, and records it if the request is a call.
pub fn count(state: &EdgeState, principal: &Principal, path: &str, failure: &RequestFailure) {
    let Some(Address { source, server, call }) = Address::of(path) else {
        return;
    };
    let cause = failure.cause;
    if source.is_chat() {
        if !OF_OPENAI_REQUESTS.contains(&cause) {
            return;
        }
        state.upstreams.gate().note_unserved(&principal.name, cause);
    }
    let Ok(server) = ServerName::new(server) else {
        return state.upstreams.gate().count_early(&principal.name, "", cause);
    };
    let of_message = failure
        .call
        .as_ref()
        .map(|(method, name)| (*method, name.as_deref()));
    let (method, name) = call.or(of_message).unwrap_or_default();
    let request = CallContext::new(&source, principal, &server, method, None);
    state.upstreams.count_refusal(&request, name, cause);
}
