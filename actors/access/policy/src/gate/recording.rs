//! Which requests are calls, which are counted and recorded, and what the record says of them.

use std::sync::Arc;
use std::time::Duration;

use compact_str::CompactString;
use troupe_protocol::access::RuleId;
use troupe_protocol::call_record::Decider;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::method;
use troupe_runtime::clock;

use super::meter::CallMeter;
use super::permit::OpenRecord;
use super::{CallGate, early};
use crate::call::CallContext;
use crate::call::recorder::{CallCause, CallOutcome, FinishedCall};
use crate::rules::caller::Caller;
use crate::rules::handle::PolicyHandle;

/// The tool of the built-in server that calls another: that call enters by itself.
const FORWARDING_TOOL: &str = "call_tool";
/// What the record keeps of a name: clients may send any text as one.
const RECORDED_NAME_BYTES_MAX: usize = 2 * 1024;
/// Requests that use something, and do not only look what there is: these are limited and recorded.
pub const CALLS: [&str; 3] = [method::TOOLS_CALL, method::RESOURCES_READ, method::PROMPTS_GET];

impl CallContext<'_> {
    /// The method under which the request is limited and recorded; nothing for one that is neither.
    pub(super) fn counted_as(&self) -> Option<&'static str> {
        let call = CALLS.into_iter().find(|call| *call == self.method)?;
        (!self.is_forwarding()).then_some(call)
    }

    /// Whether the call only makes another one, which passes gate and guards by itself.
    pub fn is_forwarding(&self) -> bool {
        self.method == method::TOOLS_CALL
            && self.server.is_builtin()
            && self.name().is_some_and(|name| name == FORWARDING_TOOL)
    }
}

impl CallGate {
    /// Counts all calls.
    pub fn meter(&self) -> &CallMeter {
        &self.meter
    }

    /// A call that begins now; nothing for other requests. `rule` is what permits or denies the call.
    pub(super) fn open_record(
        &self,
        context: &CallContext<'_>,
        caller: &Caller<'_>,
        name: Option<&str>,
        rule: Option<RuleId>,
    ) -> Option<OpenRecord> {
        let call = self.new_call(context, caller, name, rule)?;
        early::set_counted(true);
        let record = OpenRecord::begin(Arc::clone(&self.meter), self.recorder.get().cloned(), call);
        Some(match context.began {
            Some(began) => record.since(began),
            None => record,
        })
    }

    /// The data of such a call.
    pub(super) fn new_call(
        &self,
        context: &CallContext<'_>,
        caller: &Caller<'_>,
        name: Option<&str>,
        rule: Option<RuleId>,
    ) -> Option<FinishedCall> {
        let method = context.counted_as()?;
        let recorder = self.recorder.get();
        let keep_params = |params| recorder.and_then(|recorder| recorder.keep_params(params));
        // A call may wait for approval while its user is removed. Its record has no user then, so no erasure would find it.
        let has_lost_user = context.principal.user.is_some() && caller.user().is_none();
        Some(FinishedCall {
            source: context.source.clone(),
            principal: context.principal.name.as_str().into(),
            user: caller.user().map(|user| user.name.as_str().into()),
            server: context.server.clone(),
            method,
            name: name.map(recorded_name),
            params: if !has_lost_user {
                context.params().and_then(keep_params)
            } else {
                None
            },
            rule,
            decided_by: None,
            approved_by: context.approved.map(|approved| approved.by.clone()),
            guards: Vec::new(),
            cause: CallCause::default(),
            interrupted_by: None,
            correlation_id: troupe_runtime::trace::current().map(|context| context.correlation_id),
            began_at: clock::now(),
            duration: Duration::ZERO,
            outcome: CallOutcome::Abandoned,
        })
    }

    /// The record of a call that ends without entering; nothing for other requests.
    pub(super) fn open_unsent(&self, context: &CallContext<'_>, rule: Option<RuleId>) -> Option<OpenRecord> {
        let policy = self.policy.get().map(PolicyHandle::load_full).unwrap_or_default();
        let caller = policy.caller(context.principal);
        self.open_record(context, &caller, context.name().as_deref(), rule)
    }

    /// Counts and records a call whose server could not be connected to. The result is the call's method; nothing for other
    /// requests.
    pub fn record_unsent(
        &self,
        context: &CallContext<'_>,
        code: Code,
        cause: CallCause,
    ) -> Option<&'static str> {
        let mut record = self.open_unsent(context, None)?;
        record.note_cause(cause);
        record.end(CallOutcome::Failed(code));
        context.counted_as()
    }

    /// Records a request that was refused before it entered.
    pub fn record_refusal(
        &self,
        context: &CallContext<'_>,
        rule: Option<RuleId>,
        code: Code,
        guards: Vec<String>,
        decider: Option<Box<Decider>>,
    ) {
        if let Some(mut record) = self.open_refused(context, rule, code, decider) {
            record.note(guards);
            record.end(CallOutcome::Refused(code));
        }
    }

    /// Arguments that a guard refuses or has not checked are left out, except for calls that access rules deny.
    pub(super) fn open_refused(
        &self,
        context: &CallContext<'_>,
        rule: Option<RuleId>,
        code: Code,
        decider: Option<Box<Decider>>,
    ) -> Option<OpenRecord> {
        let mut record = self.open_unsent(context, rule)?;
        if matches!(
            code,
            Code::GuardRefused | Code::ArgumentsInvalid | Code::LimitReached
        ) {
            record.forget_params();
        }
        record.decided_by(decider);
        Some(record)
    }
}

fn recorded_name(name: &str) -> CompactString {
    name[..name.floor_char_boundary(RECORDED_NAME_BYTES_MAX)].into()
}
