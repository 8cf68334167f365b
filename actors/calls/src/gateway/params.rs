//! Reads and changes the parameters of a client's request.

use std::borrow::Cow;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::string_of;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_registry::virtual_servers::{members, view};

use super::ClientRequest;
use super::refusal::GatewayRefusal;
use crate::translation::merge::PagePosition;

/// Whether this request to this server is a call of this built-in tool.
pub(super) fn calls_builtin(server: &ServerName, request: &ClientRequest, tool: &str) -> bool {
    server.is_builtin()
        && request.method == method::TOOLS_CALL
        && request.envelope().name().is_some_and(|name| name == tool)
}

/// Where the page begins that a client asks for.
pub(super) fn start_of(request: &ClientRequest) -> Result<PagePosition, GatewayRefusal> {
    let params = request.params.as_deref();
    let Some(cursor) = params.and_then(|params| edit::member(params, "cursor")) else {
        return Ok(PagePosition::default());
    };
    let start = string_of(cursor).and_then(|cursor| PagePosition::from_cursor(&cursor));
    start.ok_or_else(|| {
        GatewayRefusal::InvalidParams("params.cursor must be the nextCursor of the previous page".to_owned())
    })
}

/// The address of the resource that a request is about.
pub(super) fn required_uri(params: Option<&RawValue>) -> Result<Cow<'_, str>, GatewayRefusal> {
    let uri = params.and_then(|params| edit::string_member(params, "uri"));
    uri.ok_or_else(|| GatewayRefusal::InvalidParams("params.uri is required and must be a string".to_owned()))
}

/// A completion does not say what it is for.
pub(super) fn no_reference() -> GatewayRefusal {
    GatewayRefusal::InvalidParams("params.ref is required and must refer to a prompt or resource".to_owned())
}

/// What some servers would read otherwise than it is read here is refused.
pub(super) fn unambiguous(object: Option<&RawValue>, looked_at: &[&str]) -> Result<(), GatewayRefusal> {
    // `null` and absent are the same.
    let object = object.filter(|object| object.get() != "null");
    object.map_or(Ok(()), |object| {
        members::check_members(object, looked_at).map_err(not_offered)
    })
}

pub(super) fn not_offered(refused: view::NotOffered) -> GatewayRefusal {
    GatewayRefusal::InvalidParams(refused.to_string())
}

/// The object with one member set; nothing if there is no object.
pub(super) fn with_member(object: Option<&RawValue>, key: &str, value: String) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![(key, Cow::Owned(value))],
        remove: Vec::new(),
    };
    edit::known(&edit::with_members(object?, &edits)?).map(ToOwned::to_owned)
}
