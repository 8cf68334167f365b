//! One call of a server that Troupe itself answers for: its limits, and the receiver of its progress.

use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use troupe_protocol::jsonrpc::Message;
use troupe_protocol::mcp::method;
use troupe_runtime::Deadline;
use troupe_runtime::fair_share::BudgetHolder;

use crate::caller_name::CallerHeaders;

/// The calls in flight to a server, by their IDs.
pub trait ProgressReceiver: Send + Sync {
    /// Whose share of the memory the result of a call uses.
    fn holder_of(&self, id: u64) -> BudgetHolder;

    /// Restarts the timeout of a call.
    fn restart_timeout(&self, id: u64);

    /// Passes a progress notification to the caller, and restarts the timeout.
    fn progress(&self, id: u64, notification: &Message<'_>);
}

/// The limits of one call, and the receiver of its progress.
pub struct LocalCall {
    /// The call ends at this moment, whatever progress it makes.
    pub deadline: Deadline,
    /// Timeout without a response or progress.
    pub idle_timeout: Option<Duration>,
    /// What the server's headers say about the caller, if anything.
    pub caller: Option<CallerHeaders>,
    /// Makes the calls of a script.
    pub script: Option<Arc<dyn crate::ScriptHost>>,
    pub result_use: ResultUse,
    reports_to: Option<(Arc<dyn ProgressReceiver>, u64)>,
}

impl LocalCall {
    /// A call whose progress has no receiver.
    pub fn within(deadline: Deadline) -> Self {
        Self {
            deadline,
            idle_timeout: None,
            caller: None,
            script: None,
            result_use: ResultUse::Reading,
            reports_to: None,
        }
    }

    /// The call with this ID in the table.
    pub fn of(
        table: Arc<dyn ProgressReceiver>,
        id: u64,
        deadline: Deadline,
        idle_timeout: Option<Duration>,
        caller: Option<&CallerHeaders>,
    ) -> Self {
        Self {
            deadline,
            idle_timeout,
            caller: caller.cloned(),
            script: None,
            result_use: ResultUse::Reading,
            reports_to: Some((table, id)),
        }
    }

    /// Whose share of the memory the result uses.
    pub fn holder(&self) -> BudgetHolder {
        let of_table = self.reports_to.as_ref().map(|(table, id)| table.holder_of(*id));
        of_table.unwrap_or_else(|| BudgetHolder::of(None))
    }

    /// The longest time until the call times out, if it makes no progress.
    pub fn timeout(&self) -> Duration {
        let remaining = self.deadline.remaining();
        self.idle_timeout.map_or(remaining, |idle| idle.min(remaining))
    }

    /// Restarts the timeout.
    pub fn restart_timeout(&self) {
        if let Some((table, id)) = &self.reports_to {
            table.restart_timeout(*id);
        }
    }

    /// Reports progress to the caller, if requested, and restarts the timeout.
    pub fn report(&self, progress: usize, message: &str) {
        let Some((table, id)) = &self.reports_to else {
            return;
        };
        let notification = json!({
            "jsonrpc": "2.0",
            "method": method::NOTIFICATION_PROGRESS,
            "params": { "progressToken": id, "progress": progress, "message": message },
        })
        .to_string();
        if let Ok(notification) = Message::parse_str(&notification) {
            table.progress(*id, &notification);
        }
    }
}

/// What the result of a built-in tool is used for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ResultUse {
    /// A model or a person reads it, so its size is limited.
    #[default]
    Reading,
    /// A script computes with it, so it must be whole.
    Script,
    /// It becomes the argument of another call: the bytes of a document or a result.
    Argument,
}
