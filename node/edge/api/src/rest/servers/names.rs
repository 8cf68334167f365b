//! The server that a name in a request's path means.

use troupe_edge::state::MissingReason;
use troupe_edge::{ApiError, ApiResult, Caller};
use troupe_protocol::{error::Code, server::ServerName};
use troupe_registry::RegistryError;

use crate::state::ApiState;

/// Checks the form of a name. Whether the server exists is decided by the change itself, not by the state of this node.
pub(super) fn named(name: &str) -> ApiResult<ServerName> {
    let not_found = |_| RegistryError::NotFound {
        name: name.to_owned(),
    };
    Ok(ServerName::new(name).map_err(not_found)?)
}

/// The name of a registered server or of the built-in server.
pub async fn resolve_server_name(state: &ApiState, name: &str) -> ApiResult<ServerName> {
    let not_found = || RegistryError::NotFound {
        name: name.to_owned(),
    };
    let slug = ServerName::new(name).map_err(|_| not_found())?;
    let is_known = || slug.is_builtin() || state.registry.view().get(slug.as_str()).is_some();
    match state.find(|| is_known().then_some(())).await {
        Ok(()) => Ok(slug),
        Err(MissingReason::Unknown) => Err(not_found().into()),
        Err(MissingReason::NotReadYet) => {
            let detail = "this node has just started and has not read all servers yet; retry";
            Err(ApiError::new(Code::PlacedElsewhere, detail))
        }
    }
}

/// As [`resolve_server_name`], but servers that the caller may not use count as unknown.
pub async fn shown(state: &ApiState, caller: &Caller, name: &str) -> ApiResult<ServerName> {
    let found = resolve_server_name(state, name).await?;
    if state.shows_server(&caller.principal, found.as_str()) {
        return Ok(found);
    }
    let name = name.to_owned();
    Err(RegistryError::NotFound { name }.into())
}
