//! Requests that end before the gate has opened a record of them.
//!
//! Their errors leave through the gateway or the edge, as do the errors that the gate has counted. So both run each request
//! [as one](as_one_request), and count its error unless the request [is counted](is_counted) by then.
//!
//! A served request that is no call, such as a list, is counted only after such a request of its client has failed. It must offset that
//! failure, but must not hide a client that connects, lists and is then refused each call.
//!
//! Panics before the gate and oversized headers are not counted. The calls of a stalled node count twice.

use std::cell::Cell;

use troupe_protocol::call_fault::{Fault, fault};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;

use super::CallGate;
use crate::call::CallContext;
use crate::call::recorder::{CallEnd, CallOutcome, CallSource};
use crate::rules::handle::PolicyHandle;

/// As many as the judge of health reads one by one.
const SERVED_REQUESTS_MAX: u8 = 20;
const CLIENTS_MAX: usize = 10_000;

tokio::task_local! {
    static REQUEST: EarlyRequest;
    static WITHOUT_CALLER: ();
}

#[derive(Default)]
struct EarlyRequest {
    is_counted: Cell<bool>,
    target: Cell<Option<(ServerName, String)>>,
}

/// Runs the handling of one request.
pub fn as_one_request<F: Future>(future: F) -> impl Future<Output = F::Output> + use<F> {
    REQUEST.scope(EarlyRequest::default(), future)
}

/// Runs the rest of a call whose caller has left without cancelling it.
pub fn without_caller<F: Future>(future: F) -> impl Future<Output = F::Output> + use<F> {
    WITHOUT_CALLER.scope((), future)
}

/// The outcome for the caller, which health is about. The call's record says what the server did.
pub fn for_caller(outcome: CallOutcome) -> CallOutcome {
    if outcome == CallOutcome::Succeeded && WITHOUT_CALLER.try_with(|()| ()).is_ok() {
        return CallOutcome::Abandoned;
    }
    outcome
}

/// Whether a failure of the current request is counted already, or will be.
pub fn is_counted() -> bool {
    REQUEST
        .try_with(|request| request.is_counted.get())
        .unwrap_or_default()
}

/// See [`is_counted`]. Does nothing outside of a request.
pub fn set_counted(is_counted: bool) {
    let _ = REQUEST.try_with(|request| request.is_counted.set(is_counted));
}

/// Keeps the server and the tool, prompt or resource of a request that is about to be refused, for its record.
pub fn note_target(server: ServerName, name: &str) {
    let _ = REQUEST.try_with(|request| request.target.set(Some((server, name.to_owned()))));
}

/// What was [noted](note_target).
pub fn take_target() -> Option<(ServerName, String)> {
    REQUEST.try_with(|request| request.target.take()).ok()?
}

/// A call that waits for something before it enters. Dropped, it counts as ended.
#[must_use = "the call counts as ended unless the wait is ended"]
pub struct WaitingCall<'a> {
    gate: &'a CallGate,
    call: Option<&'a CallContext<'a>>,
    code: Code,
}

impl WaitingCall<'_> {
    /// The caller has not given up.
    pub fn end(mut self) {
        self.call = None;
    }
}

impl Drop for WaitingCall<'_> {
    fn drop(&mut self) {
        if let Some(call) = self.call {
            self.gate.end_early(call, self.code);
        }
    }
}

impl CallGate {
    /// See [`WaitingCall`]. `code` is the cause if the caller gives up.
    pub fn waiting<'a>(&'a self, call: &'a CallContext<'a>, code: Code) -> WaitingCall<'a> {
        WaitingCall {
            gate: self,
            call: Some(call),
            code,
        }
    }

    /// Counts and records a call that will not enter. The arguments are left out, because no guard has checked them.
    pub fn end_early(&self, context: &CallContext<'_>, code: Code) {
        if let Some(mut record) = self.open_unsent(context, None) {
            record.forget_params();
            record.end(CallOutcome::early(code));
        }
    }

    /// Counts a request of any method that has reached no server. `server` is empty unless the server is registered.
    pub fn count_early(&self, client: &str, server: &str, code: Code) {
        let outcome = CallOutcome::early(code);
        self.count_ending(&CallEnd {
            client,
            server,
            tool: "",
            outcome,
        });
    }

    /// Notes the failure of a request that is no call, so that the client's next [served](Self::count_served) ones are counted.
    pub fn note_unserved(&self, client: &str, code: Code) {
        if matches!(
            fault(CallRecordOutcome::Refused, Some(code)),
            Some(Fault::Caller | Fault::Troupe)
        ) {
            let mut clients = self.served_left.lock();
            if clients.len() >= CLIENTS_MAX {
                clients.clear();
            }
            clients.insert(client.to_owned(), SERVED_REQUESTS_MAX);
        }
    }

    /// Counts a served request that is no call, if its client [had a failure](Self::note_unserved) lately.
    pub fn count_served(&self, client: &str) {
        match self.served_left.lock().get_mut(client) {
            Some(left) if *left > 0 => *left -= 1,
            _ => return,
        }
        self.count_ending(&CallEnd {
            client,
            server: "",
            tool: "",
            outcome: CallOutcome::Succeeded,
        });
    }

    /// Counts an ending in the metrics and the history.
    pub fn count_ending(&self, ending: &CallEnd<'_>) {
        self.meter.count_cause(ending.outcome);
        if let Some(recorder) = self.recorder.get() {
            recorder.count_ending(ending);
        }
    }

    /// Records a [counted](Self::count_early) request, if it is a call. Its server and `name` may be made up.
    pub fn record_early(&self, context: &CallContext<'_>, name: Option<&str>, code: Code) {
        let policy = self.policy.get().map(PolicyHandle::load_full).unwrap_or_default();
        let caller = policy.caller(context.principal);
        // Normal steps of the protocol get no record.
        let fault = fault(CallRecordOutcome::Refused, Some(code));
        let call = fault.and_then(|_| self.new_call(context, &caller, name, None));
        let Some((recorder, mut call)) = self.recorder.get().zip(call) else {
            return;
        };
        call.outcome = CallOutcome::early(code);
        // What hides a server also denies each of its calls. A virtual server is hidden by the decisions on all its items.
        if code == Code::AccessDenied
            && !matches!(context.source, CallSource::Virtual(_))
            && let Err(denial) = self.judge(&policy, &caller, context, name)
        {
            call.rule = denial.rule;
            call.decided_by = denial.decider;
        }
        recorder.record_counted(call);
    }
}
