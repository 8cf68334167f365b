//! A call as a line of JSON: [`CallRecord`] without a detour over its texts.

use compact_str::ToCompactString;
use serde::Serialize;
use serde_json::value::RawValue;
use troupe_protocol::access::RuleId;
use troupe_protocol::call_record::{CallRecordId, CallRecordOutcome, Decider};
use troupe_protocol::error::Code;
use troupe_protocol::id::{CorrelationId, NodeId};
use troupe_protocol::mcp::method;
use troupe_protocol::time::Timestamp;

use super::arguments::HASH;
use super::secrets;
use crate::FinishedCall;

/// The fields of [`CallRecord`], in its order.
#[serde_with::skip_serializing_none]
#[derive(Serialize)]
struct RecordLine<'a> {
    id: CallRecordId,
    at: Timestamp,
    duration_us: u64,
    node: NodeId,
    principal: &'a str,
    user: Option<&'a str>,
    via: &'a str,
    server: &'a str,
    method: &'a str,
    name: Option<&'a str>,
    outcome: CallRecordOutcome,
    code: Option<Code>,
    rule: Option<RuleId>,
    correlation_id: Option<CorrelationId>,
    arguments: Option<&'a RawValue>,
    arguments_hash: Option<&'a str>,
    approved_by: Option<&'a str>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    guards: &'a [String],
    error: Option<&'a str>,
    interrupted_by: Option<NodeId>,
    decided_by: Option<&'a Decider>,
    http_status: Option<u16>,
}

/// Adds the line of a call that went through this node.
pub(super) fn write_line(lines: &mut Vec<u8>, id: CallRecordId, node: NodeId, call: &FinishedCall) {
    let (outcome, code) = call.outcome.in_record();
    let kept = call.params.as_deref();
    let hash = kept.and_then(|kept| kept.strip_prefix(HASH));
    let arguments = if hash.is_none() { kept } else { None };
    // The address of a resource may have a password or a signature.
    let masked = if call.method == method::RESOURCES_READ {
        call.name.as_deref()
    } else {
        None
    };
    let masked = masked.and_then(secrets::masked);
    let via = call.source.to_compact_string();
    let line = RecordLine {
        id,
        at: call.began_at,
        duration_us: u64::try_from(call.duration.as_micros()).unwrap_or(u64::MAX),
        node,
        principal: &call.principal,
        user: call.user.as_deref(),
        via: &via,
        server: call.server.as_str(),
        method: call.method,
        name: masked.as_deref().or(call.name.as_deref()),
        outcome,
        code,
        rule: call.rule,
        correlation_id: call.correlation_id,
        arguments: arguments.and_then(|arguments| serde_json::from_str(arguments).ok()),
        arguments_hash: hash,
        approved_by: call.approved_by.as_deref(),
        guards: &call.guards,
        error: call.cause.message.as_deref(),
        interrupted_by: call.interrupted_by,
        decided_by: call.decided_by.as_deref(),
        http_status: call.cause.http_status,
    };
    let length = lines.len();
    match serde_json::to_writer(&mut *lines, &line) {
        Ok(()) => lines.push(b'\n'),
        Err(error) => {
            lines.truncate(length);
            tracing::warn!(%error, "a call could not be recorded");
        }
    }
}
