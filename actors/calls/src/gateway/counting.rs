//! Counts the refusals that the gate has not counted; see [`early`].

use troupe_connections::upstream::UpstreamsHandle;
use troupe_policy::{CALLS, CallContext, early};
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::names;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;

use super::exchange::source_of;
use super::refusal::GatewayRefusal;
use crate::endpoint::McpEndpoint;
use crate::sessions::session::CALLS_IN_FLIGHT_MAX;

/// Counts the requests that end before they reach the gate.
pub struct RefusalCounter {
    pub(super) upstreams: UpstreamsHandle,
}

impl RefusalCounter {
    /// Counts and returns the refusal of a request for which its session has no room.
    pub fn too_many_calls(&self, endpoint: &McpEndpoint, principal: &Principal) -> GatewayRefusal {
        let refusal = GatewayRefusal::TooManyCalls(CALLS_IN_FLIGHT_MAX);
        self.count_refusal(endpoint, principal, "", &refusal);
        refusal
    }

    /// The gate counts calls.
    pub(super) fn count_served(&self, principal: &Principal, method: &str) {
        if !CALLS.contains(&method) {
            self.upstreams.gate().count_served(&principal.name);
        }
    }

    /// Counts a refusal, and records it if `method` is that of a call.
    pub(super) fn count_refusal(
        &self,
        endpoint: &McpEndpoint,
        principal: &Principal,
        method: &str,
        refusal: &GatewayRefusal,
    ) {
        let code = match refusal {
            GatewayRefusal::MethodNotFound(_) => Code::ProtocolStep,
            // The client gives no input, as with `NeedsTasks`. The server has done nothing wrong.
            GatewayRefusal::InputRequired(_) | GatewayRefusal::InputRefused { .. } => Code::InvalidField,
            _ => refusal.code(),
        };
        if code == Code::StillRunning {
            return;
        }
        let upstreams = &self.upstreams;
        let noted = early::take_target();
        if !CALLS.contains(&method) {
            upstreams.gate().note_unserved(&principal.name, code);
        }
        let noted = noted.as_ref().map(|(server, name)| (server, Some(name.as_str())));
        let Some((server, name)) = noted.or_else(|| target_of(refusal, endpoint)) else {
            return upstreams.gate().count_early(&principal.name, "", code);
        };
        let source = source_of(endpoint);
        let request = CallContext::new(&source, principal, server, method, None);
        upstreams.count_refusal(&request, name, code);
    }
}

/// The server that a refusal is about, with the tool, prompt or resource if that is known.
fn target_of<'a>(
    refusal: &'a GatewayRefusal,
    endpoint: &'a McpEndpoint,
) -> Option<(&'a ServerName, Option<&'a str>)> {
    match (refusal, endpoint) {
        (GatewayRefusal::NotChosen { server, name, .. }, _) => Some((server, Some(name.as_str()))),
        (GatewayRefusal::InputRequired(server) | GatewayRefusal::InputRefused { server, .. }, _) => {
            Some((server, None))
        }
        (GatewayRefusal::Upstream(error), _) if error.server().is_some() => Some((error.server()?, None)),
        (_, McpEndpoint::Server(server)) => Some((server, None)),
        _ => None,
    }
}

/// Notes for the record what an exposed name that leads nowhere seems to mean. A name without a server is the built-in one's.
pub(super) fn note_unresolved(exposed: &str) {
    let of_uri = names::split_uri(exposed);
    let of_uri = of_uri.as_ref().map(|(server, uri)| (*server, &**uri));
    let meanings = [
        of_uri,
        exposed.split_once(names::SEPARATOR),
        Some((BUILTIN_SERVER, exposed)),
    ];
    for (server, name) in meanings.into_iter().flatten() {
        if let Ok(server) = ServerName::new(server) {
            return early::note_target(server, name);
        }
    }
}
