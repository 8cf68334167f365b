//! Counts the refusals that the gate has not counted; see [`early`].

use troupe_policy::{CallContext, early};
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::names;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;

use super::Gateway;
use super::exchange::source_of;
use super::refusal::Refusal;
use crate::endpoint::Endpoint;
use crate::sessions::session::CALLS_IN_FLIGHT_MAX;

impl Gateway {
    /// Counts and returns the refusal of a request for which its session has no room.
    pub fn too_many_calls(&self, endpoint: &Endpoint, principal: &Principal) -> Refusal {
        let refusal = Refusal::TooManyCalls(CALLS_IN_FLIGHT_MAX);
        self.count_refusal(endpoint, principal, "", &refusal);
        refusal
    }

    /// Counts a refusal, and records it if `method` is that of a call.
    pub(super) fn count_refusal(
        &self,
        endpoint: &Endpoint,
        principal: &Principal,
        method: &str,
        refusal: &Refusal,
    ) {
        let code = match (refusal, refusal.code()) {
            (_, Code::StillRunning) => return,
            (Refusal::MethodNotFound(_), _) => Code::ProtocolStep,
            (_, code) => code,
        };
        let target = early::take_target();
        let (server, name) = match (&target, refusal, endpoint) {
            (Some((server, name)), ..) | (_, Refusal::NotChosen { server, name, .. }, _) => {
                (Some(server), Some(name.as_str()))
            }
            (_, Refusal::Upstream(error), _) if error.server().is_some() => (error.server(), None),
            (_, _, Endpoint::Server(server))
            | (_, Refusal::InputRequired(server) | Refusal::InputRefused { server, .. }, _) => {
                (Some(server), None)
            }
            _ => (None, None),
        };
        let view = self.parts.registry.view();
        let registered = server.filter(|server| server.is_builtin() || view.get(server.as_str()).is_some());
        let gate = self.parts.upstreams.gate();
        gate.count_early(&principal.name, registered.map_or("", ServerName::as_str), code);
        if let Some(server) = server {
            let source = source_of(endpoint);
            gate.record_early(
                &CallContext::new(&source, principal, server, method, None),
                name,
                code,
            );
        }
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
