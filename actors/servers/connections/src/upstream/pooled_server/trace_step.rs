//! A request to a server as a step of its caller's trace.

use std::fmt;

use troupe_outbound::UpstreamError;
use troupe_policy::is_tool_error;
use troupe_protocol::failure::Failure;
use troupe_protocol::id::ActorPath;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::method::has_public_name;
use troupe_protocol::trace::{Outcome, SERVER_ERROR, TOOL_ERROR};
use troupe_runtime::{System, trace};

/// Makes a request as a step of the caller's trace, if there is one. `kind` is that of the step.
pub(in crate::upstream) async fn traced(
    system: &System,
    path: &ActorPath,
    kind: &'static str,
    method: &str,
    name: Option<&str>,
    work: impl Future<Output = Result<RawReply, UpstreamError>>,
) -> Result<RawReply, UpstreamError> {
    let Some(context) = trace::current() else {
        return work.await;
    };
    let title = TraceTitle { method, name };
    system
        .trace(path, kind, title, context.correlation_id, work, outcome_of)
        .await
}

/// The title of a request in traces.
struct TraceTitle<'a> {
    method: &'a str,
    name: Option<&'a str>,
}

impl fmt::Display for TraceTitle<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name {
            Some(name) if has_public_name(self.method) => write!(f, "{} {name}", self.method),
            _ => f.write_str(self.method),
        }
    }
}

/// The outcome of a step that makes a request. An error has only its code and status, because its text can quote the request.
pub(in crate::upstream) fn outcome_of(reply: &Result<RawReply, UpstreamError>) -> Outcome {
    let error = match reply {
        Ok(RawReply::Result(result)) if is_tool_error(result) => TOOL_ERROR.to_owned(),
        Ok(RawReply::Result(_)) => return Outcome::Done,
        Ok(RawReply::Error(error)) => match ErrorObject::read(error) {
            Some(error) => format!("{}: {SERVER_ERROR}", error.code),
            None => SERVER_ERROR.to_owned(),
        },
        Err(UpstreamError::Cancelled { .. }) => return Outcome::Cancelled,
        Err(error) => match error.server_failure().and_then(Failure::http_status) {
            Some(status) => format!("{}: HTTP {status}", error.code()),
            None => format!("{}: {}", error.code(), error.code().entry().title),
        },
    };
    Outcome::Failed { error }
}
