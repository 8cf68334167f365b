//! A server's reply as the answer to its client.

use std::borrow::Cow;
use std::time::Duration;

use serde_json::value::RawValue;
use serde_json::{Value, json};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;

use super::refusal::GatewayRefusal;
use crate::answer::GatewayResponse;
use crate::translation::bridge;
use crate::translation::merge::ListPage;
use crate::translation::readdress::{readdressed, readdressed_error};

/// How long a client may cache a complete list of several servers without a TTL. Clients are also notified of changes.
const LIST_TTL: Duration = Duration::from_secs(5);
/// How long it may at most, whatever they say: others may be registered.
const LIST_TTL_MAX: Duration = Duration::from_secs(60);

/// A server's reply as the client's era has it; between peers of one era the very bytes.
pub fn translate(
    server: &ServerName,
    server_era: Era,
    client_era: Era,
    method: &str,
    reply: RawReply,
) -> Result<GatewayResponse, GatewayRefusal> {
    match reply {
        RawReply::Result(result) => {
            let changed = bridge::result_for(client_era, server_era, method, &result)
                .map_err(|bridge::InputRequired| GatewayRefusal::InputRequired(server.clone()))?;
            let changed = owned(changed);
            Ok(GatewayResponse::Result(changed.unwrap_or_else(|| result.into())))
        }
        RawReply::Error(error) if server.is_builtin() && has_invalid_arguments(&error) => Ok(
            GatewayResponse::Result(tool_error(client_era, error.get(), "").into()),
        ),
        RawReply::Error(error) => {
            let changed = owned(bridge::error_for(client_era, server_era, method, &error));
            Ok(GatewayResponse::of_error(changed.unwrap_or_else(|| error.into())))
        }
    }
}

/// Whether a built-in tool refuses its arguments. The model can correct them, so it must see the error.
fn has_invalid_arguments(error: &RawValue) -> bool {
    let code = edit::member(error, "data").and_then(|data| edit::string_member(data, "code"));
    code.is_some_and(|code| code == Code::ArgumentsInvalid.to_string())
}

/// The text if it was changed: what was not is moved instead of copied.
fn owned(text: Cow<'_, str>) -> Option<Box<str>> {
    match text {
        Cow::Borrowed(_) => None,
        Cow::Owned(text) => Some(text.into()),
    }
}

/// A server's answer with its addresses as they are `exposed`.
pub(super) fn with_addresses(
    method: &str,
    mut answer: GatewayResponse,
    exposed: &dyn Fn(&str) -> Option<String>,
) -> GatewayResponse {
    match &mut answer {
        GatewayResponse::Result(result) => {
            let changed = edit::known(result).and_then(|result| owned(readdressed(method, exposed, result)));
            if let Some(changed) = changed {
                *result = changed;
            }
        }
        GatewayResponse::Error { object, .. } => {
            let error = serde_json::from_str::<&RawValue>(object).ok();
            if let Some(changed) = error.and_then(|error| readdressed_error(exposed, error)) {
                *object = changed.into();
            }
        }
    }
    answer
}

/// A page as the answer for a client of this era; `ttl` is the time for which the shortest-lived part of it counts,
/// nothing if no part says.
pub(super) fn listed(method: &str, page: ListPage, ttl: Option<Duration>, client: Era) -> GatewayResponse {
    if client == Era::Legacy {
        return GatewayResponse::Result(page.result.into());
    }
    let ttl = ttl.unwrap_or(LIST_TTL).min(LIST_TTL_MAX);
    let ttl_ms = if page.is_incomplete { 0 } else { ttl.as_millis() };
    let timed = page.result.replacen('{', &format!("{{\"ttlMs\":{ttl_ms},"), 1);
    GatewayResponse::Result(bridge::completed(method, &timed).into())
}

/// The message and the code of a JSON-RPC error object.
pub(super) fn error_text(error: &str) -> String {
    let error: Value = serde_json::from_str(error).unwrap_or_default();
    let message = error["message"].as_str().unwrap_or("the call failed");
    let code = error["data"]["code"]
        .as_str()
        .map_or_else(|| error["code"].to_string(), str::to_owned);
    format!("{message} ({code})")
}

/// A JSON-RPC error object as the result of a tool that failed.
pub(super) fn tool_error(client: Era, error: &str, advice: &str) -> String {
    let text = error_text(error) + advice;
    let mut result = json!({ "content": [{ "type": "text", "text": text }], "isError": true });
    if client == Era::Modern {
        result["resultType"] = "complete".into();
    }
    result.to_string()
}
