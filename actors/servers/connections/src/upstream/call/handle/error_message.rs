//! What the call record keeps of a server's error: its HTTP status and its message. Operators read the message, so it must not tell what
//! a person has sent.

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use regex::{Captures, Regex};
use serde_json::Value;
use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_outbound::http_error::{status_of, status_of_result};
use troupe_policy::CallCause;
use troupe_protocol::guard::SensitiveData::{Card, Email, Iban, Secret};
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::text::shortened;
use troupe_runtime::Deadline;
use troupe_secrets::sensitive::{MaskPurpose, Masker};

use super::server::{CallTarget, UpstreamHandle};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::transport::resolution;

const KEPT_CHARS_MAX: usize = 200;
/// Far more than is kept, so that the cut divides no secret.
const SEARCHED_CHARS_MAX: usize = 4_000;
/// Single letters tell nothing, and occur in most messages.
const WORD_BYTES_MIN: usize = 2;
const ARGUMENT: &str = "[argument]";
const SECRETS_TIMEOUT: Duration = Duration::from_secs(1);

impl UpstreamHandle {
    /// Without a message if the server's output is private: that of a person's own connection, or about a person's documents.
    pub(super) async fn cause_of(
        &self,
        reply: &Result<RawReply, UpstreamError>,
        params: Option<&RawValue>,
    ) -> CallCause {
        let (pool, key) = match &self.target {
            CallTarget::Live {
                connection_pool,
                pooled_server,
                ..
            } => (connection_pool, &pooled_server.connection_key),
            CallTarget::Placed(placed) => (placed.connection_pool(), placed.connection_key()),
            CallTarget::Builtin(_) => return CallCause::default(),
        };
        let name = self.name();
        let is_shared = key.identity.is_shared();
        let reply = match reply {
            Ok(reply) => reply,
            Err(error) => return cause_of_failure(pool, name, error, params, is_shared),
        };
        let mut cause = CallCause::default();
        let Some((message, transport)) = message_of(reply).zip(transport_of(pool, name)) else {
            return cause;
        };
        cause.http_status = match (reply, &transport) {
            (RawReply::Error(error), _) => status_of(error),
            // These results are Troupe's own. What another tool says of HTTP may be about any site.
            (RawReply::Result(result), Transport::OpenApi { .. } | Transport::Grpc { .. }) => {
                status_of_result(result)
            }
            (RawReply::Result(_), _) => None,
        };
        if !is_shared && !concerns_all(pool, name, cause.http_status) {
            return cause;
        }
        let log = pool.logs.of(name);
        if pool.pooled_server(name).is_none() {
            // Another node runs the server, so the log does not know its secrets yet.
            let deadline = Deadline::within(SECRETS_TIMEOUT);
            let endpoint =
                resolution::resolve(name, &transport, &*pool.secrets, &pool.bearers, deadline).await;
            let Ok(endpoint) = endpoint else {
                return cause;
            };
            log.redact(endpoint.secrets());
            log.redact_credentials(endpoint.credentials());
        }
        cause.message = Some(for_operators(&log.clean(&message), &transport, params));
        cause
    }
}

/// The cause of a call that got no connection.
pub(in crate::upstream) fn cause_of_unsent(
    pool: &UpstreamConnectionPool,
    name: &ServerName,
    error: &UpstreamError,
) -> CallCause {
    // A process may be a person's own, and the error quotes its output.
    let is_process = matches!(transport_of(pool, name), Some(Transport::Stdio { .. }));
    cause_of_failure(pool, name, error, None, !is_process && !pool.is_personal(name))
}

/// The node with the connection has removed the server's secrets from the error.
fn cause_of_failure(
    pool: &UpstreamConnectionPool,
    name: &ServerName,
    error: &UpstreamError,
    params: Option<&RawValue>,
    is_shared: bool,
) -> CallCause {
    let mut cause = CallCause::default();
    let Some((failure, transport)) = error.server_failure().zip(transport_of(pool, name)) else {
        return cause;
    };
    cause.http_status = failure.http_status();
    let shown = failure.clone().for_audience(Audience::Others, Some(&transport));
    // The record has a field for the status.
    let message = match cause.http_status {
        Some(_) => shown.server_text,
        None => shown.without_remedies().to_string(),
    };
    if (is_shared || concerns_all(pool, name, cause.http_status)) && !message.is_empty() {
        cause.message = Some(masked(shortened(&message, SEARCHED_CHARS_MAX), params));
    }
    cause
}

/// With these statuses, a request has not entered its caller's session.
fn concerns_all(pool: &UpstreamConnectionPool, name: &ServerName, http_status: Option<u16>) -> bool {
    matches!(http_status, Some(401 | 502..=504)) && !pool.is_personal(name)
}

fn transport_of(pool: &UpstreamConnectionPool, name: &ServerName) -> Option<Transport> {
    pool.servers.find(name)?.transport
}

fn for_operators(message: &str, transport: &Transport, params: Option<&RawValue>) -> String {
    let message = shortened(message, SEARCHED_CHARS_MAX);
    masked(
        Audience::Others.text_mask(Some(transport)).apply(&message),
        params,
    )
}

fn message_of(reply: &RawReply) -> Option<String> {
    let message = match reply {
        RawReply::Error(error) => edit::string_member(error, "message"),
        RawReply::Result(result) => {
            let blocks: Vec<&RawValue> = serde_json::from_str(edit::member(result, "content")?.get()).ok()?;
            blocks
                .into_iter()
                .find_map(|block| edit::string_member(block, "text"))
        }
    };
    Some(message?.into_owned())
}

/// The start of a message in one line, without sensitive data and without the words that occur in the call's arguments.
fn masked(message: String, params: Option<&RawValue>) -> String {
    let masker = Masker {
        wanted: &[Secret, Email, Card, Iban],
        ..Masker::of_secrets(MaskPurpose::Record)
    };
    let message = unescaped(&message);
    let message = masker.text(&message).unwrap_or(message);
    let message = message.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut is_quoted: HashMap<String, bool> = words(&message)
        .map(|(_, word)| (word.to_lowercase(), false))
        .collect();
    let sent = params.map(|params| edit::find(params, ["arguments", "uri"]));
    let read = |raw: &RawValue| serde_json::from_str(raw.get()).unwrap_or_else(|_| Value::from(raw.get()));
    let sent = sent.into_iter().flatten().flatten().map(read);
    // The names of arguments are the tool's; deeper names may be data.
    let mut values: Vec<Value> = sent
        .map(|sent| match sent {
            Value::Object(arguments) => arguments.into_values().collect(),
            uri => uri,
        })
        .collect();
    while let Some(value) = values.pop() {
        match value {
            Value::Array(items) => values.extend(items),
            Value::Object(members) => {
                values.extend(members.into_iter().flat_map(|(name, value)| [name.into(), value]))
            }
            Value::Number(number) => values.push(number.to_string().into()),
            Value::String(text) => {
                for (_, word) in words(&format!("{text} {}", unescaped(&text)).to_lowercase()) {
                    is_quoted
                        .get_mut(word)
                        .into_iter()
                        .for_each(|is_quoted| *is_quoted = true);
                }
            }
            Value::Null | Value::Bool(_) => {}
        }
    }
    let mut kept = String::new();
    let mut end = 0;
    for (at, word) in words(&message).filter(|(_, word)| is_quoted[&word.to_lowercase()]) {
        let between = &message[end..at];
        if end == 0 || words(between).next().is_some() {
            kept.extend([between, ARGUMENT]);
        }
        end = at + word.len();
    }
    shortened(&(kept + &message[end..]), KEPT_CHARS_MAX)
}

/// The text without the escapes of JSON, URLs and HTML, in which servers quote arguments. A word with the code of a character becomes `?`.
fn unescaped(text: &str) -> String {
    static ESCAPES: LazyLock<Result<Regex, regex::Error>> = LazyLock::new(|| {
        Regex::new(
            r"(\\+[nrt])|[[:alnum:]]*(?:(?:\\+[uUx]\{?[[:xdigit:]]{2,}\}?|%[[:xdigit:]]{2}|&#[[:alnum:]]+;)[[:alnum:]]*)+",
        )
    });
    let plain = |found: &Captures<'_>| if found.get(1).is_some() { " " } else { "?" };
    ESCAPES
        .as_ref()
        .map(|escapes| escapes.replace_all(text, plain).into_owned())
        .unwrap_or_default()
}

/// The words of a text with their positions. In scripts without spaces, whose characters have three bytes, each character is a word.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let joins = |character: char| character.is_alphanumeric() && character.len_utf8() < 3;
    let mut end = 0;
    let all = std::iter::from_fn(move || {
        let start = end + text[end..].find(char::is_alphanumeric)?;
        let rest = &text[start..];
        end = start
            + rest
                .find(|character| !joins(character))
                .unwrap_or(rest.len())
                .max(rest.ceil_char_boundary(1));
        Some((start, &text[start..end]))
    });
    all.filter(|(_, word)| word.len() >= WORD_BYTES_MIN || word.starts_with(char::is_numeric))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_message_keeps_its_cause_and_loses_the_data_of_the_call() {
        let arguments = json!({ "path": "cases/Divorce of Müller.txt", "rows": [{ "salary": 91500 }], "name": "山田", "note": "Li\nWu" });
        let params =
            serde_json::value::to_raw_value(&json!({ "name": "read", "arguments": arguments })).unwrap();
        let kept = |message: &str| masked(message.to_owned(), Some(&params));
        for (message, expected) in [
            (
                "database error:\n too many connections",
                "database error: too many connections",
            ),
            (
                "cannot read /srv/cases/divorce of MÜLLER.txt!",
                "cannot read /srv/[argument]!",
            ),
            ("rows: salary 91500 is too high", "rows: [argument] is too high"),
            (r"bad note Li\nWu", "bad note [argument]"),
            (r"no M\u00fcller at /M%C3%BCller", "no ? at /?"),
            ("山田は不明", "[argument]は不明"),
        ] {
            assert_eq!(kept(message), expected);
        }
        let message = kept("ada@example.org has the key sk-0123456789abcdef");
        assert!(
            !message.contains("ada@") && !message.contains("0123"),
            "{message}"
        );
        assert!(kept(&"ü ".repeat(900)).chars().count() <= KEPT_CHARS_MAX + 1);
    }
}
