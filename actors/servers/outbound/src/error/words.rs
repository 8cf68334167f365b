//! What each error says: what failed, its cause, and its remedies. Pure.

use std::fmt;

use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::mcp::method;

use super::{HIDDEN_SEARCH_PATH, UpstreamError};
use crate::programs::install_hint;

const CHECK_EFFECT: &str = "before you repeat the call, check whether the call took effect";

impl fmt::Display for UpstreamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_failure().fmt(f)
    }
}

impl UpstreamError {
    /// The whole error as a failure.
    #[expect(clippy::too_many_lines, reason = "a table with one entry for each error")]
    pub fn to_failure(&self) -> Failure {
        let within = |reason: &Failure, context: String| reason.clone().with_context(context);
        let says: fn(String) -> Failure = Failure::described;
        match self {
            Self::NotFound(server) => {
                says(format!("server {server} is not registered")).with_advice("see `troupe server list`")
            }
            Self::Disabled(server) => {
                says(format!("server {server} is disabled")).with_remedy(FailureRemedy::Enable {
                    server: server.clone(),
                })
            }
            Self::NoTransport(server) => says(format!("server {server} has neither a command nor a URL"))
                .with_remedy(FailureRemedy::SetTransport {
                    server: server.clone(),
                }),
            Self::CommandNotFound { command, path } => command_not_found(command, path),
            Self::CommandNotFoundOn { node, command, path } => Failure {
                node: Some(node.clone()),
                ..command_not_found(command, path)
            },
            Self::Unreachable { server, reason } | Self::Secret { server, reason, .. } => {
                within(reason, format!("cannot connect to server {server}"))
            }
            Self::Died {
                server,
                method,
                reason,
                retryable,
            } => within(reason, format!("server {server} did not complete {method}"))
                .with_advice(after_loss(method, *retryable)),
            Self::DeadlineExceeded {
                server,
                method,
                waited_ms,
            } => after_timeout(
                method,
                says(format!(
                    "server {server} did not respond to {method} within {waited_ms} ms"
                )),
            ),
            Self::Overloaded { server, reason } => says(format!("server {server} is overloaded: {reason}")),
            Self::Cancelled { server, method } => {
                says(format!("the request {method} to server {server} was cancelled"))
            }
            Self::TooLarge { server, bytes_max } => says(format!(
                "a message to or from server {server} exceeds {bytes_max} bytes"
            ))
            .with_advice("Request less data, or raise upstream.message_bytes_max in cluster.toml"),
            Self::Protocol { server, reason } => {
                within(reason, format!("server {server} violated the protocol"))
            }
            Self::ToolNotFound { server, tool } => says(format!("server {server} has no tool {tool:?}"))
                .with_advice(format!("see `troupe tool list --server {server}`")),
            Self::NoOwner { server, reason, .. } => within(reason, format!("server {server} is unavailable")),
            Self::Stopped(server) => says(format!("server {server} stopped before the request arrived"))
                .with_advice("retry when the server is online"),
            Self::NeedsLogin(server) => {
                says(format!("server {server} requires a login")).with_remedy(FailureRemedy::LogIn {
                    server: server.clone(),
                    is_repeated: false,
                })
            }
            Self::NeedsScopes { server, scopes } => {
                says(format!("the login at server {server} lacks permissions"))
                    .with_server_text(scopes)
                    .with_remedy(FailureRemedy::LogIn {
                        server: server.clone(),
                        is_repeated: true,
                    })
            }
            Self::CallNotFound(id) => says(format!(
                "call {id} is not running; the call may have ended already"
            )),
            Self::CircuitOpen { server, retry_in_ms } => says(format!(
                "server {server} is temporarily unavailable (circuit open)"
            ))
            .with_advice(format!("retry in {retry_in_ms} ms")),
            Self::ConnectionsFull {
                server,
                connections_max,
            } => says(format!(
                "server {server} has reached its limit of {connections_max} separate connections \
                 (upstream.connections_per_server_max)"
            ))
            .with_advice("retry later"),
            Self::Starting { server, output } => says(format!("server {server} is still starting"))
                .with_last_output(output.clone(), false)
                .with_advice("retry in a few seconds"),
            Self::Denied { server, what, reason } => {
                says(format!("access to {what} at server {server} denied: {reason}"))
            }
            Self::LimitReached {
                reason, retry_in_ms, ..
            } => says(format!("{reason}{}", retry_in(*retry_in_ms))),
            Self::Withdrawn { server, what, reason } => says(format!(
                "Troupe cancelled the request for {what} at server {server}: {reason}"
            ))
            .with_advice("Check whether the request took effect"),
            Self::NeedsAccount { server, url } => says(format!("server {server} requires your own account"))
                .with_advice(format!("Connect your account at {url}, then repeat the request")),
            Self::Held {
                server, what, reason, ..
            } => says(format!("{what} at server {server} was not called: {reason}")),
            Self::Withheld {
                server, what, reason, ..
            } => says(format!(
                "{what} at server {server} was called, but the result is withheld: {reason}"
            )),
            Self::Rejected {
                server,
                method,
                reason,
                ..
            } => within(reason, format!("server {server} rejected {method}")),
            Self::Throttled {
                server,
                method,
                reason,
                retry_in_ms,
            } => within(reason, format!("server {server} rejected {method}"))
                .with_advice(retry_advice(*retry_in_ms)),
            Self::InvalidNodeMessage { server, reason } => {
                says(format!("another node sent invalid data about server {server}"))
                    .with_server_text(reason)
                    .with_advice("Check that all nodes run the same release")
            }
            Self::StillRunning(call) => says(format!(
                "{} at server {} has not ended, and continues as call {}",
                call.tool, call.server, call.id
            ))
            .with_advice(format!("see `troupe call show {}`", call.id)),
            Self::OutcomeUnknown { server, tool, reason } => within(
                reason,
                format!("{tool} at server {server} was called, but the outcome is unknown"),
            )
            .with_advice("Before you repeat the call, check whether the call took effect"),
            Self::LongCall { reason, .. } => says(reason.clone()),
            Self::EarlierCall(call) => says(format!(
                "{} at server {} was not run again: {call}",
                call.tool, call.server
            ))
            .with_advice(format!(
                "Its result may be out of date; get it with `troupe call show {}` or the tool read_result",
                call.id
            ))
            .with_advice(call.describe_next_call()),
        }
    }
}

/// A command that does not exist, and how to install it. `path` is the PATH that was searched, or empty for a command
/// with a folder.
pub fn command_not_found(command: &str, path: &str) -> Failure {
    let search_path = match path {
        "" => None,
        HIDDEN_SEARCH_PATH => Some(String::new()),
        path => Some(path.to_owned()),
    };
    let hint = install_hint(command).unwrap_or("install the program, or set its full path");
    let remedy = search_path.is_some().then(|| FailureRemedy::admin_advice(hint));
    let command = command.to_owned();
    Failure::new(FailureCause::CommandNotFound { command, search_path }).with_remedy(remedy)
}

/// The part of the message that says when to retry; empty if waiting does not help.
pub fn retry_in(ms: u64) -> String {
    match ms {
        u64::MAX => String::new(),
        ms => format!("; {}", retry_advice(ms)),
    }
}

fn retry_advice(ms: u64) -> String {
    match ms {
        u64::MAX => String::new(),
        ms => format!("retry in {}", waiting_time(ms.div_ceil(1_000).max(1))),
    }
}

/// A time in its two largest units, rounded up: `24 h 15 min`.
fn waiting_time(seconds: u64) -> String {
    const MINUTE: u64 = 60;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    let (large, large_name, small, small_name) = match seconds {
        // Short enough for callers to wait.
        0..=119 => return format!("{seconds} s"),
        120..7_200 => (MINUTE, "min", 1, "s"),
        7_200..172_800 => (HOUR, "h", MINUTE, "min"),
        _ => (DAY, "d", HOUR, "h"),
    };
    let seconds = seconds.div_ceil(small) * small;
    match seconds % large / small {
        0 => format!("{} {large_name}", seconds / large),
        rest => format!("{} {large_name} {rest} {small_name}", seconds / large),
    }
}

fn after_loss(method: &str, is_retryable: bool) -> &'static str {
    match method {
        _ if is_retryable => "the request can be repeated safely",
        method::INITIALIZE | method::RESOURCES_SUBSCRIBE => "retry",
        _ => CHECK_EFFECT,
    }
}

fn after_timeout(method: &str, timeout: Failure) -> Failure {
    match method {
        method::TOOLS_CALL => timeout
            .with_advice(CHECK_EFFECT)
            .with_remedy(FailureRemedy::RaiseCallTimeout { is_tool_call: true }),
        method::PROMPTS_GET | method::RESOURCES_READ | method::COMPLETION_COMPLETE => {
            timeout.with_remedy(FailureRemedy::RaiseCallTimeout { is_tool_call: false })
        }
        _ => timeout,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_times_have_fitting_units() {
        let times = [1, 60, 130, 3_600, 87_242, 172_800, 300_000].map(waiting_time);
        assert_eq!(
            times,
            [
                "1 s",
                "60 s",
                "2 min 10 s",
                "60 min",
                "24 h 15 min",
                "2 d",
                "3 d 12 h"
            ]
        );
    }
}
