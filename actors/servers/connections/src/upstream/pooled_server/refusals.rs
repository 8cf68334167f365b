//! Adds to a failed call what its sandbox has refused, and the remedy. A successful call says so if its files stay in the sandbox.
//!
//! A refusal does not name its call. If the process has also worked for another caller meanwhile, a caller reads only the hosts and
//! paths in the call's own arguments. Only administrators can infer from a refusal that a file exists.

mod failed_writes;
mod private_files;

use std::path::PathBuf;

use serde_json::Value;
use troupe_policy::guards::with_notice;
use troupe_policy::{CALLS, is_server_error};
use troupe_protocol::failure::FailureRemedy;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;
use troupe_protocol::sandbox::{PermissionKind, SandboxRefusal};
use troupe_protocol::server::{Audience, ServerName};
use troupe_sandbox::{Refusal, Refusals};
use url::Url;

use super::PooledServer;
use crate::upstream::failure::TransportFailure;
use crate::upstream::transport::connection::{Connection, TransportCall};
use private_files::with_private_files_notice;

/// Maximum number of paths in a call's arguments that are examined, and the length of each.
const PATHS_MAX: usize = 16;
const PATH_BYTES_MAX: usize = 1_024;
const REFUSALS_IN_CALL_MAX: usize = 5;

/// Records the hidden paths that a call names, because many servers report a failure as a success. A failed call gets the
/// refusals that may have caused its failure.
pub(super) fn with_refusals(
    pooled_server: &PooledServer,
    connection: &Connection,
    call: &TransportCall<'_>,
    outcome: Result<RawReply, TransportFailure>,
) -> Result<RawReply, TransportFailure> {
    let outcome = outcome.map(|reply| failed_writes::with_sharing_notice(pooled_server, call, reply));
    let Some(refusals) = connection.refusals() else {
        return outcome;
    };
    if !CALLS.contains(&call.method) {
        return outcome;
    }
    let has_failed = match &outcome {
        Ok(reply) => is_server_error(reply),
        Err(failure) => matches!(failure, TransportFailure::Lost(_)),
    };
    let may_lack_write = has_failed
        && call.method == method::TOOLS_CALL
        && call
            .name
            .is_some_and(|tool| !pooled_server.lists.is_read_only(tool));
    let paths = paths_in(call.params.map_or("", |params| params.get()));
    for path in &paths {
        refusals.report(path, may_lack_write);
    }
    if !has_failed {
        return outcome.map(|reply| match call.method {
            method::TOOLS_CALL => with_private_files_notice(pooled_server, refusals, reply),
            _ => reply,
        });
    }
    let presumed = paths
        .iter()
        .flat_map(|path| refusals.presumed(path, may_lack_write));
    match (outcome, refusal_notice(pooled_server, refusals, call, presumed)) {
        (Ok(reply), Some(notice)) => Ok(with_notice(reply, notice)),
        (outcome, notice) => outcome.map_err(|lost| lost.with_remedy(notice.map(FailureRemedy::advice))),
    }
}

fn refusal_notice(
    pooled_server: &PooledServer,
    refusals: &Refusals,
    call: &TransportCall<'_>,
    presumed: impl Iterator<Item = Refusal>,
) -> Option<String> {
    let (began, is_alone) = pooled_server.calls.began_alone(call.id)?;
    let principal = pooled_server.calls.principal_of(call.id)?;
    let audience = Audience::of(&principal);
    let params = call.params?.get();
    let mut shown = Vec::new();
    let mut has_withheld = false;
    let mask = audience.text_mask(Some(&*pooled_server.config.transport.lock()));
    for refusal in without_unrelated_hosts(refusals.since(began.into_std()), params) {
        let subject = refusal.subject();
        if refusal.kind() != PermissionKind::Host {
            if is_alone && audience == Audience::Administrators {
                shown.push(refusal);
            }
        } else if (is_alone && mask.apply(&subject) == subject) || names_host(params, &subject) {
            shown.push(refusal);
        } else {
            has_withheld = true;
        }
    }
    if !is_alone || audience == Audience::Others {
        shown.extend(presumed);
    }

    let sentences = |refusal: &Refusal| {
        let action = refusal.action();
        if refusal.kind() == PermissionKind::Host && pooled_server.log.clean(&action) != action {
            return format!(
                "Troupe's sandbox does not allow {action}. An administrator finds the remedy with `troupe server show {}`.",
                pooled_server.name
            );
        }
        let remedy = remedy(&pooled_server.name, refusal);
        format!(
            "Troupe's sandbox does not allow {action}. If the server needs this, an administrator can run `{remedy}`."
        )
    };
    let lines: Vec<String> = shown.iter().take(REFUSALS_IN_CALL_MAX).map(sentences).collect();
    if !lines.is_empty() {
        return Some(pooled_server.log.clean(&lines.join("\n")));
    }
    has_withheld.then(|| {
        format!(
            "Troupe's sandbox refused a connection, possibly for another call. An administrator can see it with `troupe server show {}`.",
            pooled_server.name
        )
    })
}

/// A refused host that the call names explains its failure. Others, such as those of update checks, are left out.
fn without_unrelated_hosts(mut refusals: Vec<Refusal>, params: &str) -> Vec<Refusal> {
    let is_host = |refusal: &Refusal| refusal.kind() == PermissionKind::Host;
    let is_named = |refusal: &Refusal| is_host(refusal) && names_host(params, &refusal.subject());
    if refusals.iter().any(is_named) {
        refusals.retain(|refusal| !is_host(refusal) || is_named(refusal));
    }
    refusals
}

pub(in crate::upstream) fn with_remedy(server: &ServerName, refusal: &Refusal) -> SandboxRefusal {
    SandboxRefusal {
        kind: refusal.kind(),
        value: refusal.subject(),
        remedy: remedy(server, refusal),
    }
}

/// The command that gives the missing permission. A caller may have chosen the path, so it is quoted for a shell.
fn remedy(server: &ServerName, refusal: &Refusal) -> String {
    let subject = refusal.subject();
    let quoted = shlex::try_quote(&subject).unwrap_or_default();
    format!("troupe server set {server} --allow-{} {quoted}", refusal.kind())
}

/// Whether a text has `HOST:PORT` as a word, or the host alone for a port of the web.
fn names_host(text: &str, authority: &str) -> bool {
    let host = authority.strip_suffix(":443").or(authority.strip_suffix(":80"));
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && !"-._:".contains(c));
    words.any(|word| word == authority || Some(word) == host)
}

fn paths_in(params: &str) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    // Most calls name no path, and are not parsed.
    if ["\"/", "\"\\/", "\"file:"]
        .iter()
        .any(|start| params.contains(start))
    {
        let params: Value = serde_json::from_str(params).unwrap_or_default();
        for member in ["arguments", "uri"] {
            add_paths(&params[member], &mut paths);
        }
    }
    paths
}

/// Adds the absolute paths and `file:` URLs in a value.
fn add_paths(value: &Value, paths: &mut Vec<PathBuf>) {
    match value {
        Value::String(text) if paths.len() < PATHS_MAX && text.len() <= PATH_BYTES_MAX => {
            if text.starts_with('/') {
                paths.push(text.into());
            } else if text.starts_with("file:") {
                paths.extend(Url::parse(text).ok().and_then(|url| url.to_file_path().ok()));
            }
        }
        Value::Array(items) => items.iter().for_each(|item| add_paths(item, paths)),
        Value::Object(members) => members.values().for_each(|member| add_paths(member, paths)),
        _ => {}
    }
}
