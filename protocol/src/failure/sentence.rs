//! A failure as the sentence that release 0.6 sends and stores. Pure.
//!
//! That release hides a process's output and the remedies of administrators by their words. So nodes send the sentence
//! that an administrator reads, and the fields beside it only where 0.6 ignores them or has left the cluster. [`read`]
//! is the one place that takes such a sentence apart. As a `serde(with)` module, this keeps a field in that form.

use serde::{Deserialize, Deserializer, Serializer};

use super::wording::{
    HOSTS_NOT_ENFORCEABLE, INSTALLATION_FAILED, OUTPUT_AFTER_CALLS, SANDBOX_FAILED, SERVER_RETURNED,
    START_OR_MOVE,
};
use super::{Failure, FailureCause, FailureRemedy, ProcessOutput};
use crate::mcp::method;
use crate::sandbox::NODE_REMEDIES;
use crate::server_name::ServerName;

/// The requests of health checks, which a sentence can name.
const PROBES: [&str; 3] = [method::PING, method::DISCOVER, method::TOOLS_LIST];

/// Writes the sentence.
pub fn serialize<S: Serializer>(failure: &Failure, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(failure)
}

/// Reads the sentence.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<Failure>, D::Error> {
    String::deserialize(deserializer).map(|sentence| Box::new(read(&sentence)))
}

/// The failure that a sentence describes. What is not recognised counts as the server's text, and so is masked. The
/// failure's own sentence is the same again, for a further node of 0.6.
pub fn read(sentence: &str) -> Failure {
    let (context, rest) = match sentence.split_once(": ") {
        Some((context, rest)) if is_context(context) => (Some(context), rest),
        _ => (None, sentence),
    };
    let (rest, last_output, tail) = split_output(rest);
    let (rest, remedy) = match last_output {
        Some(_) => (rest, None),
        None => split_remedy(rest),
    };
    let mut failure = read_response(rest)
        .filter(|response| {
            response.to_string() == rest && (last_output.is_none() || response.remedies.is_empty())
        })
        .unwrap_or_else(|| read_start(rest));
    failure.context = context.map(str::to_owned);
    failure.last_output = last_output;
    let tail = (!tail.is_empty()).then(|| FailureRemedy::Unparsed {
        text: tail.to_owned(),
    });
    failure.with_remedy(remedy).with_remedy(tail)
}

fn is_context(text: &str) -> bool {
    let is_server = |name| ServerName::new(name).is_ok();
    match text.split(' ').collect::<Vec<_>>()[..] {
        ["cannot", "connect", "to", "server", name] | ["server", name, "is", "unavailable"] => {
            is_server(name)
        }
        ["server", name, "rejected", request] | ["server", name, "did", "not", "complete", request] => {
            is_server(name) && PROBES.contains(&request)
        }
        [request, "failed"] => PROBES.contains(&request),
        _ => false,
    }
}

/// The text before the output of a process that has had calls, that output, and the text after it.
fn split_output(text: &str) -> (&str, Option<ProcessOutput>, &str) {
    let Some((before, after)) = text.split_once(OUTPUT_AFTER_CALLS) else {
        return (text, None, "");
    };
    let (output, tail) = after.rsplit_once(')').unwrap_or((after, ""));
    let output = ProcessOutput {
        text: Some(output.to_owned()),
        follows_calls: true,
    };
    (before, Some(output), tail)
}

/// The text before a remedy that only administrators see, and that remedy.
fn split_remedy(text: &str) -> (&str, Option<FailureRemedy>) {
    if let Some((before, steps)) = text.split_once(NODE_REMEDIES) {
        return (
            before,
            Some(FailureRemedy::OnNode {
                steps: steps.to_owned(),
            }),
        );
    }
    let moved = text
        .split_once(&format!(". {START_OR_MOVE}"))
        .and_then(|(before, rest)| {
            let server = ServerName::new(rest.strip_suffix(" NODE --leave-files`")?).ok()?;
            Some((
                before,
                Some(FailureRemedy::Move {
                    server,
                    may_start_node: true,
                }),
            ))
        });
    moved.unwrap_or((text, None))
}

/// An HTTP error, such as `the server returned HTTP 401 (expired); replace …`.
fn read_response(text: &str) -> Option<Failure> {
    let returned = text.strip_prefix(SERVER_RETURNED);
    let (digits, rest) = returned
        .unwrap_or(text)
        .strip_prefix("HTTP ")?
        .split_at_checked(3)?;
    let status = digits.parse().ok()?;
    let cause = match returned {
        Some(_) => FailureCause::HttpError { status },
        None => FailureCause::Rejected {
            http_status: Some(status),
        },
    };
    let failure = Failure::of_response(cause, "");
    let advice = failure.remedies.first().map(|remedy| format!("; {remedy}"));
    let body = rest.strip_suffix(&advice.unwrap_or_default())?;
    Some(failure.with_server_text(in_parentheses(body).unwrap_or_default()))
}

/// A failed installation or sandbox, or else an unknown cause.
fn read_start(text: &str) -> Failure {
    let on_node = text
        .strip_prefix("on node ")
        .and_then(|rest| rest.split_once(", "));
    let (node, rest) = on_node.map_or((None, text), |(node, rest)| (Some(node), rest));
    let installer_text = rest.strip_prefix(INSTALLATION_FAILED).and_then(in_parentheses);
    let sandbox_detail = rest
        .strip_prefix(SANDBOX_FAILED)
        .and_then(|rest| rest.strip_prefix(": "));
    let failure = match (installer_text, sandbox_detail) {
        (Some(text), _) => Failure::new(FailureCause::Installation).with_server_text(text),
        (_, Some(HOSTS_NOT_ENFORCEABLE)) => Failure::new(FailureCause::HostsNotEnforceable),
        (_, Some(detail)) => Failure::new(FailureCause::Sandbox {
            detail: Some(detail.to_owned()),
        }),
        (None, None) => return Failure::quoted(text),
    };
    Failure {
        node: node.map(str::to_owned),
        ..failure
    }
}

fn in_parentheses(text: &str) -> Option<&str> {
    let inner = text.strip_prefix(" (")?.strip_suffix(')')?;
    (!inner.is_empty()).then_some(inner)
}
