//! A server's reply as the answer to its client.

use std::borrow::Cow;

use serde_json::value::RawValue;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;

use crate::answer::GatewayResponse;
use crate::gateway::call_tool;
use crate::gateway::refusal::GatewayRefusal;
use crate::translation::bridge;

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
            GatewayResponse::Result(call_tool::tool_error(client_era, error.get(), "").into()),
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
pub fn owned(text: Cow<'_, str>) -> Option<Box<str>> {
    match text {
        Cow::Borrowed(_) => None,
        Cow::Owned(text) => Some(text.into()),
    }
}
