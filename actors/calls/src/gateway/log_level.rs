//! The level from which a legacy client wants log messages.

use std::sync::Arc;

use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{LogLevel, method};

use super::ClientRequest;
use super::refusal::GatewayRefusal;
use crate::sessions::session::Session;

/// Notes from which level on a legacy client wants log messages, if this request says so.
pub fn note_log_level(request: &ClientRequest) -> Result<(), GatewayRefusal> {
    note_wanted(wanted_log_level(request)?);
    Ok(())
}

/// From which level on a legacy client wants log messages, and in which session, if this request says so.
pub fn wanted_log_level(request: &ClientRequest) -> Result<Option<(Arc<Session>, LogLevel)>, GatewayRefusal> {
    let session = request.session.as_ref();
    if request.method != method::LOGGING_SET_LEVEL {
        return Ok(None);
    }
    let Some(session) = session else {
        return Ok(None);
    };
    let params = request.params.as_deref();
    let level = params.and_then(|params| edit::string_member(params, "level"));
    let level = level.and_then(|level| LogLevel::of(&level)).ok_or_else(|| {
        GatewayRefusal::InvalidParams(
            "params.level is required and must be a log level such as \"info\"".to_owned(),
        )
    })?;
    Ok(Some((Arc::clone(session), level)))
}

pub fn note_wanted(wanted: Option<(Arc<Session>, LogLevel)>) {
    if let Some((session, level)) = wanted {
        session.set_log_level(level);
    }
}
