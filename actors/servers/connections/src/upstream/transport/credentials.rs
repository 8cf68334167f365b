//! The credentials that a server is given, and its messages without them. Pure.
//!
//! Every reply and notification is masked at its connection, so other nodes, stored results, records and models get
//! only the masked form. A successful result of an MCP server passes as it is.

use std::collections::BTreeMap;

use secrecy::{ExposeSecret, SecretString};
use serde_json::value::RawValue;
use troupe_policy::is_tool_error;
use troupe_protocol::access::{SecretTemplate, TemplatePart};
use troupe_protocol::jsonrpc::{Message, RawReply, edit};
use troupe_protocol::mcp::method;
use troupe_protocol::server::names_credential;
use troupe_secrets::sensitive::{GivenCredentials, TextKind};
use troupe_server_log::LogRing;

/// A result up to this size may be a task that has failed at once.
const NEW_TASK_BYTES_MAX: usize = 4 * 1024;

/// Adds the credentials in variables or headers. The name of a secret counts like the name of its variable.
pub(super) fn add_values(
    given: &mut GivenCredentials,
    templates: &BTreeMap<String, SecretTemplate>,
    values: &BTreeMap<String, SecretString>,
) {
    for ((name, template), value) in templates.iter().zip(values.values()) {
        given.add_named(name, value.expose_secret());
        let mut rest = value.expose_secret();
        let mut parts = template.parts().into_iter().peekable();
        while let Some(part) = parts.next() {
            let length = match (&part, parts.peek()) {
                (TemplatePart::Literal(text), _) => Some(text.len()),
                (TemplatePart::Secret(_), Some(TemplatePart::Literal(next))) => rest.find(next.as_str()),
                (TemplatePart::Secret(_), _) => Some(rest.len()),
            };
            let Some((text, after)) = length.and_then(|length| rest.split_at_checked(length)) else {
                break;
            };
            rest = after;
            if let TemplatePart::Secret(secret) = &part
                && let Some(name) = secret.as_str().rsplit(['/', '#']).next()
                && names_credential(name)
            {
                given.add_named(name, text);
            }
        }
    }
}

/// The reply without the server's credentials, if it reports an error or the state of a task. With `masks_results`,
/// also the result of a tool that has succeeded.
pub(super) fn masked_reply(log: &LogRing, method: &str, reply: RawReply, masks_results: bool) -> RawReply {
    if !log.has_credentials() {
        return reply;
    }
    let mask = |json: &RawValue, kind| log.credential_masker().json(json.get(), kind);
    match reply {
        RawReply::Error(error) => RawReply::Error(replaced(mask(&error, TextKind::Message), error)),
        RawReply::Result(result) => {
            let masked = if is_tool_error(&result) {
                mask(&result, TextKind::Message)
            } else if masks_results && method == method::TOOLS_CALL {
                mask(&result, TextKind::Data)
            } else if describes_task(method, &result) {
                masked_task(log, &result)
            } else {
                None
            };
            RawReply::Result(replaced(masked, result))
        }
    }
}

/// Delivers a notification without the server's credentials.
pub(super) fn deliver_masked<T>(
    log: &LogRing,
    notification: &Message<'_>,
    deliver: impl FnOnce(&Message<'_>) -> T,
) -> Option<T> {
    let mask = || log.credential_masker().json(notification.text, TextKind::Message);
    match log.has_credentials().then(mask).flatten() {
        Some(masked) => Message::parse_str(&masked).ok().map(|masked| deliver(&masked)),
        None => Some(deliver(notification)),
    }
}

fn describes_task(method: &str, result: &RawValue) -> bool {
    match method {
        method::TASKS_GET | method::TASKS_LIST | method::TASKS_CANCEL | method::TASKS_UPDATE => true,
        method::TOOLS_CALL => {
            let text = result.get();
            text.len() <= NEW_TASK_BYTES_MAX
                && text.contains("\"taskId\"")
                && edit::find(result, ["task", "taskId"]).iter().any(Option::is_some)
        }
        _ => false,
    }
}

/// Masks the status message and the error of a task, and leaves a successful result as it is.
fn masked_task(log: &LogRing, task: &RawValue) -> Option<String> {
    let masker = log.credential_masker();
    let mask = |json: &str| masker.json(json, TextKind::Message);
    let Some(result) = edit::member(task, "result").filter(|result| !is_tool_error(result)) else {
        return mask(task.get());
    };
    let span = edit::span_in(task.get(), result);
    let before = &task.get()[..span.start];
    let after = &task.get()[span.end..];
    let masked = [mask(before), mask(after)];
    let [head, tail] = masked.each_ref().map(Option::as_deref);
    head.or(tail)?;
    Some([head.unwrap_or(before), result.get(), tail.unwrap_or(after)].concat())
}

/// Masked JSON is valid JSON. If it were not, nothing of it would pass.
fn replaced(masked: Option<String>, original: Box<RawValue>) -> Box<RawValue> {
    masked.map_or(original, |masked| {
        RawValue::from_string(masked).unwrap_or_else(|_| RawValue::NULL.to_owned())
    })
}

#[cfg(test)]
mod tests;
