//! The words of errors that depend on numbers, methods and output. Pure.

use troupe_protocol::mcp::method;

/// The part of the message that says when to retry; empty if waiting does not help.
pub fn retry_in(ms: u64) -> String {
    match ms {
        u64::MAX => String::new(),
        ms => format!("; retry in {}", waiting_time(ms.div_ceil(1_000).max(1))),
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

pub(super) fn after_loss(method: &str, is_retryable: bool) -> &'static str {
    match method {
        _ if is_retryable => "the request can be repeated safely",
        method::INITIALIZE | method::RESOURCES_SUBSCRIBE => "retry",
        _ => "before you repeat the call, check whether the call took effect",
    }
}

pub(super) fn after_timeout(method: &str) -> &'static str {
    match method {
        method::TOOLS_CALL => {
            "; before you repeat the call, check whether the call took effect. To allow more time, run \
             `troupe server set` with --call-timeout or --tool-timeout (in the API, call_timeout_ms or \
             tool_timeouts_ms)"
        }
        method::PROMPTS_GET | method::RESOURCES_READ | method::COMPLETION_COMPLETE => {
            ". To allow more time, run `troupe server set` with --call-timeout (in the API, call_timeout_ms)"
        }
        _ => "",
    }
}

/// The last output of a server as a part of a message.
pub(super) fn in_parentheses(output: &str) -> String {
    match output {
        "" => String::new(),
        output => format!(" (last output: {output})"),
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
