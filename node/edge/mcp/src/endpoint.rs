//! The endpoint that a path names.

use axum::extract::{FromRequestParts, MatchedPath, Path};
use http::request::Parts;
use troupe_calls::McpEndpoint;
use troupe_edge::Caller;
use troupe_edge::state::MissingReason;
use troupe_protocol::server::ServerName;

use crate::McpState;
use crate::fault::RequestFault;

/// Paths of the endpoints: all servers combined, single servers, virtual servers.
pub(crate) const AGGREGATE_PATH: &str = "/mcp";
pub(crate) const SERVER_PATH: &str = "/mcp/servers/{name}";
pub(crate) const VIRTUAL_PATH: &str = "/mcp/virtual/{name}";

/// The endpoint of a path: all servers combined, one server, or a virtual server.
pub(crate) struct PathEndpoint(pub McpEndpoint);

impl FromRequestParts<McpState> for PathEndpoint {
    type Rejection = RequestFault;

    async fn from_request_parts(parts: &mut Parts, state: &McpState) -> Result<Self, RequestFault> {
        match Option::<Path<String>>::from_request_parts(parts, state).await {
            Ok(None) => Ok(Self(aggregate(state).await)),
            Ok(Some(Path(name))) => {
                let route = parts.extensions.get::<MatchedPath>();
                let is_virtual = route.is_some_and(|route| route.as_str() == VIRTUAL_PATH);
                let caller = parts.extensions.get::<Caller>().cloned();
                endpoint_of(state, caller.as_ref(), &name, is_virtual)
                    .await
                    .map(Self)
            }
            Err(_not_text) => Err(RequestFault::unknown_server(parts.uri.path())),
        }
    }
}

/// All servers combined, once this node has read them.
pub(crate) async fn aggregate(state: &McpState) -> McpEndpoint {
    state.started().await;
    McpEndpoint::Aggregate
}

pub(crate) async fn endpoint_of(
    state: &McpState,
    caller: Option<&Caller>,
    name: &str,
    is_virtual: bool,
) -> Result<McpEndpoint, RequestFault> {
    let find = || {
        if is_virtual {
            if state.gateway.directory().knows_virtual(name) {
                ServerName::new(name).ok().map(McpEndpoint::Virtual)
            } else {
                None
            }
        } else {
            state
                .gateway
                .directory()
                .known_name(name)
                .map(McpEndpoint::Server)
        }
    };
    let is_shown = || caller.is_some_and(|caller| state.shows_server(&caller.principal, name));
    let is_disabled = || state.registry.view().get(name).is_some();
    state.find(find).await.map_err(|missing| match missing {
        MissingReason::Unknown if is_virtual => RequestFault::unknown_virtual_server(name),
        MissingReason::Unknown if is_disabled() && is_shown() => RequestFault::disabled_server(name),
        MissingReason::Unknown => RequestFault::unknown_server(name),
        MissingReason::NotReadYet => {
            RequestFault::no_node("this node has just started and has not read all servers yet")
        }
    })
}
