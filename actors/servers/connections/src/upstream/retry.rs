//! Decides which lost calls are repeated, how often and when. Pure.
//!
//! Only requests without further effects are repeated: lists, reads, and tools that the server marks accordingly
//! (`readOnlyHint`, `idempotentHint`). Repetitions must not overload a server in trouble, so they are at most one
//! tenth of all calls to it.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use troupe_protocol::mcp::{Descriptor, method};
use troupe_protocol::retry::Backoff;

/// Maximum number of repetitions of one call.
pub(in crate::upstream) const RETRIES_MAX: u32 = 2;
pub(in crate::upstream) const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(200),
    max: Duration::from_millis(400),
};
/// The number of calls that allow one repetition.
const CALLS_PER_RETRY: u32 = 10;
/// The maximum number of saved repetitions, which is also the initial one.
const SAVED_MAX: u32 = 10;

/// Whether every request with this method can be repeated.
pub fn is_idempotent(requested: &str) -> bool {
    matches!(
        requested,
        method::PING
            | method::DISCOVER
            | method::TOOLS_LIST
            | method::RESOURCES_LIST
            | method::RESOURCES_TEMPLATES_LIST
            | method::RESOURCES_READ
            | method::SKILLS_LIST
            | method::SKILLS_GET
            | method::PROMPTS_LIST
            | method::PROMPTS_GET
            | method::COMPLETION_COMPLETE
    )
}

/// Whether the server says that calling the tool twice has the same effect as calling it once.
pub(in crate::upstream) fn is_repeatable(tool: &Descriptor) -> bool {
    // Most tools have no such hints, and are not parsed for them.
    let text = tool.raw.get();
    if !text.contains("readOnlyHint") && !text.contains("idempotentHint") {
        return false;
    }
    tool.tool()
        .annotations
        .is_some_and(|hints| hints.read_only_hint == Some(true) || hints.idempotent_hint == Some(true))
}

/// The remaining repetitions of a server.
#[derive(Debug)]
pub(in crate::upstream) struct RetryBudget {
    /// In calls: each call adds one, a repetition takes [`CALLS_PER_RETRY`].
    saved: AtomicU32,
}

impl Default for RetryBudget {
    fn default() -> Self {
        Self {
            saved: AtomicU32::new(SAVED_MAX * CALLS_PER_RETRY),
        }
    }
}

impl RetryBudget {
    /// Counts a call that is not a repetition.
    pub fn earn(&self) {
        const FULL: u32 = SAVED_MAX * CALLS_PER_RETRY;
        // It is nearly always full. Two calls at the same time may exceed the limit slightly.
        if self.saved.load(Ordering::Relaxed) < FULL {
            self.saved.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Takes one repetition; false if none is left.
    pub fn take(&self) -> bool {
        let less = |saved: u32| saved.checked_sub(CALLS_PER_RETRY);
        self.saved
            .try_update(Ordering::Relaxed, Ordering::Relaxed, less)
            .is_ok()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::value::RawValue;
    use troupe_outbound::UpstreamError;
    use troupe_protocol::mcp::ListKind;

    use super::*;

    fn tool(annotations: &str) -> Descriptor {
        let text = format!(r#"{{"name":"x","inputSchema":{{}},"annotations":{annotations}}}"#);
        Descriptor::read(ListKind::Tools, &RawValue::from_string(text).unwrap()).unwrap()
    }

    #[test]
    fn only_what_does_no_more_the_second_time_is_repeated() {
        assert!(is_idempotent(method::RESOURCES_READ) && !is_idempotent(method::TOOLS_CALL));
        assert!(!is_idempotent("unheard/of"));
        assert!(is_repeatable(&tool(r#"{"readOnlyHint":true}"#)));
        assert!(is_repeatable(&tool(
            r#"{"idempotentHint":true,"destructiveHint":true}"#
        )));
        assert!(!is_repeatable(&tool(
            r#"{"readOnlyHint":false,"idempotentHint":false}"#
        )));
        assert!(!is_repeatable(&tool("{}")));
    }

    #[test]
    fn a_request_that_may_have_arrived_may_have_been_executed() {
        let server: troupe_protocol::server::ServerName = "shop".parse().unwrap();
        assert!(UpstreamError::NeedsLogin(server.clone()).is_certainly_not_executed());
        let lost = UpstreamError::Died {
            server: server.clone(),
            method: method::TOOLS_CALL.to_owned(),
            reason: "the connection was closed".into(),
            retryable: false,
        };
        assert!(!lost.is_certainly_not_executed());
        assert!(!UpstreamError::Stopped(server).is_certainly_not_executed());
    }

    #[test]
    fn one_call_in_ten_is_a_repetition_at_most() {
        let budget = RetryBudget::default();
        let saved = (0..100).filter(|_| budget.take()).count();
        assert_eq!(saved, SAVED_MAX as usize, "what was saved up");
        let repeated = (0..1_000).filter(|_| {
            budget.earn();
            budget.take()
        });
        assert_eq!(repeated.count(), 100);
        (0..10_000).for_each(|_| budget.earn());
        assert_eq!((0..100).filter(|_| budget.take()).count(), SAVED_MAX as usize);
    }
}
