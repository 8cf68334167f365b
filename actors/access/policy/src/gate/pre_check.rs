//! The check of a call before guards see it, so that no webhook is asked about a call that access rules or limits refuse anyway.
//!
//! The call does not count yet. What guards make of the call [enters](CallGate::enter) as every other call does.

use troupe_protocol::error::Coded;

use super::{CallGate, CallRefused};
use crate::call::CallContext;
use crate::rules::handle::PolicyHandle;

impl CallGate {
    /// Refuses and records a call that access rules deny or that exceeds a limit.
    ///
    /// # Errors
    /// [`CallRefused::Denied`] or [`CallRefused::Limited`].
    pub async fn check_before_guards(&self, context: &CallContext<'_>) -> Result<(), CallRefused> {
        let policy = self.policy.get().map(PolicyHandle::load_full).unwrap_or_default();
        let caller = policy.caller(context.principal);
        let name = context.name();
        let tool = if context.is_tool_call() {
            name.as_deref()
        } else {
            None
        };
        let refuse = |rule, decider, refused: CallRefused| {
            if let Some(record) = self.open_refused(context, rule, refused.code(), decider) {
                record.refuse(&refused);
            }
            refused
        };
        let decision = self
            .judge(&policy, &caller, context, tool)
            .map_err(|denial| refuse(denial.rule, denial.decider, CallRefused::Denied(denial.reason)))?;
        let limits = if context.counted_as().is_some() {
            self.limits.get()
        } else {
            None
        };
        let Some(limits) = limits else {
            return Ok(());
        };
        let checked = limits.check_room(&caller, context.server, tool, context.source);
        let room = checked.await;
        room.map_err(|limited| {
            refuse(
                decision.rule,
                limited.decider.clone(),
                CallRefused::Limited(limited),
            )
        })
    }
}
