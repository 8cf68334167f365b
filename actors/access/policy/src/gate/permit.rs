//! The right to make one request, from the gate to the end of the request.

use std::fmt;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use memchr::memmem::Finder;
use serde_json::value::RawValue;
use tokio::sync::watch;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::RuleId;
use troupe_protocol::call_record::Decider;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::time::Timestamp;

use super::CallRefused;
use super::limit_check::LimitPermit;
use super::meter::CallMeter;
use crate::call::recorder::{CallCause, CallOutcome, CallRecorder, FinishedCall, RunningId};

/// The recorded error of a server that refuses a call because of its own limit.
const TOO_MANY_REQUESTS: &str = "HTTP 429 (too many requests); the call did not run";
/// A limit that makes its caller wait longer locks the caller out.
const THROTTLED_FOR_MAX: Duration = Duration::from_secs(15 * 60);
/// The member of a tool's result that says whether the tool failed.
const IS_ERROR: &str = "isError";
static IS_ERROR_FINDER: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(IS_ERROR));

/// The right to make one request. Dropped without an outcome, it counts as abandoned.
#[derive(Debug)]
#[must_use = "the record and the limits count the call until the permit is dropped"]
pub struct CallPermit {
    pub(super) record: Option<OpenRecord>,
    pub(super) limit: LimitPermit,
    /// Changes after which the caller may have lost the right; nothing where no policy is followed.
    pub(super) withdrawals: Option<watch::Receiver<u64>>,
}

impl CallPermit {
    /// Whether the request has to wait until it is [admitted](Self::admitted).
    pub fn is_pending(&self) -> bool {
        self.limit.pending.is_some()
    }

    /// Waits for limits that have to ask another node first.
    ///
    /// # Errors
    /// When a limit is reached.
    pub async fn admitted(&mut self) -> Result<(), CallRefused> {
        let Some(pending) = self.limit.pending.take() else {
            return Ok(());
        };
        match pending.await {
            Ok(permit) => self.limit = permit,
            Err(limited) => {
                self.decided_by(limited.decider.clone());
                let refused = CallRefused::Limited(limited);
                if let Some(record) = self.record.take() {
                    record.refuse(&refused);
                }
                return Err(refused);
            }
        }
        Ok(())
    }

    /// Resolves when the caller may have lost the right to the request, which then must be decided again.
    pub async fn may_be_withdrawn(&mut self) {
        if let Some(withdrawals) = &mut self.withdrawals
            && withdrawals.changed().await.is_ok()
        {
            return;
        }
        std::future::pending().await
    }

    /// The caller has lost the right to the request. `rule` is the access rule that denies it, if one does.
    pub fn withdraw(&mut self, rule: Option<RuleId>) {
        if let Some(mut record) = self.record.take() {
            if let Some(call) = &mut record.call {
                call.rule = rule;
            }
            record.end(CallOutcome::Withdrawn);
        }
    }

    /// The request is refused though it had entered.
    pub fn refuse(&mut self, code: Code) {
        if let Some(record) = self.record.take() {
            record.end(CallOutcome::Refused(code));
        }
    }

    /// Notes a long call as running, on this node and on the node that keeps its copies. The runner awaits this after it has
    /// stored the state `Running`, and before it sends the request.
    ///
    /// If the runner then fails, the note is the call's one record, with an unknown outcome, and a true end replaces it. So
    /// a node that finds the outcome unknown records nothing, and the long call stores nothing for its record.
    pub async fn note_long_call(&mut self) {
        // A caller cannot abandon a long call: only the stop of the node drops its permit.
        if let Some(call) = self.record.as_mut().and_then(|record| record.call.as_mut()) {
            call.outcome = CallOutcome::Failed(Code::CallOutcomeUnknown);
        }
        if let Some(record) = &self.record
            && let Some((recorder, id)) = record.recorder.as_ref().zip(record.running)
        {
            recorder.note_long_call(id).await;
        }
    }

    /// Notes in the record what guards did or found.
    pub fn note(&mut self, guards: Vec<String>) {
        if let Some(record) = &mut self.record {
            record.note(guards);
        }
    }

    /// Notes in the record what ends the call.
    pub fn decided_by(&mut self, decider: Option<Box<Decider>>) {
        if let Some(record) = &mut self.record {
            record.decided_by(decider);
        }
    }

    /// Notes in the record why the request has failed.
    pub fn note_cause(&mut self, cause: CallCause) {
        if let Some(record) = &mut self.record {
            record.note_cause(cause);
        }
    }

    /// The request has ended like this.
    pub fn finish(mut self, reply: &Result<RawReply, UpstreamError>) {
        let Some(mut record) = self.record.take() else {
            return;
        };
        if reply.as_ref().is_err_and(UpstreamError::is_too_many_requests)
            && let Some(call) = &mut record.call
        {
            call.cause.message = Some(match call.cause.message.take() {
                Some(message) => format!("{TOO_MANY_REQUESTS}: “{message}”"),
                None => TOO_MANY_REQUESTS.to_owned(),
            });
        }
        record.end(match reply {
            Ok(reply) if is_server_error(reply) => CallOutcome::ServerError,
            // Every result of MCP is an object.
            Ok(RawReply::Result(result)) if !result.get().starts_with('{') => CallOutcome::ServerError,
            Ok(_) => CallOutcome::Succeeded,
            Err(error) if error.is_too_many_requests() => CallOutcome::ServerError,
            Err(UpstreamError::Withheld { code, .. }) => CallOutcome::Refused(*code),
            Err(error) => CallOutcome::Failed(error.code()),
        });
    }
}

pub fn is_server_error(reply: &RawReply) -> bool {
    match reply {
        RawReply::Result(result) => is_tool_error(result),
        RawReply::Error(_) => true,
    }
}

/// Whether a result says that the tool failed. Results may be long, so only those with the member's name are parsed.
pub fn is_tool_error(result: &RawValue) -> bool {
    let may_be = |at: usize| {
        let rest = result.get().get(at + IS_ERROR.len()..).unwrap_or_default();
        rest.trim_start_matches(['"', ':', ' ', '\t', '\r', '\n'])
            .starts_with("true")
    };
    let mut found = IS_ERROR_FINDER.find_iter(result.get().as_bytes());
    found.any(may_be) && edit::member(result, IS_ERROR).is_some_and(|value| value.get() == "true")
}

/// A call that runs. However it ends, it is counted and recorded once.
pub(super) struct OpenRecord {
    meter: Arc<CallMeter>,
    /// Nothing if calls are not recorded.
    recorder: Option<Arc<dyn CallRecorder>>,
    /// Nothing once it has ended.
    call: Option<Box<FinishedCall>>,
    began: Instant,
    /// Nothing for a call that is not sent.
    running: Option<RunningId>,
}

impl fmt::Debug for OpenRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "OpenRecord({:?})", self.call)
    }
}

impl OpenRecord {
    /// A call that begins now.
    pub fn begin(meter: Arc<CallMeter>, recorder: Option<Arc<dyn CallRecorder>>, call: FinishedCall) -> Self {
        Self {
            meter,
            recorder,
            call: Some(Box::new(call)),
            began: Instant::now(),
            running: None,
        }
    }

    /// The same call, which is about to be sent.
    pub fn running(mut self) -> Self {
        if let Some((recorder, call)) = self.recorder.as_ref().zip(self.call.as_ref()) {
            self.running = recorder.begin(call);
        }
        self
    }

    /// The same call, which began earlier.
    pub fn since(mut self, began: Instant) -> Self {
        let earlier = self.began.saturating_duration_since(began);
        let earlier_ms = i64::try_from(earlier.as_millis()).unwrap_or(i64::MAX);
        if earlier_ms > 0
            && let Some(call) = self.call.as_mut()
        {
            let began_ms = call.began_at.unix_ms().saturating_sub(earlier_ms);
            call.began_at = Timestamp::from_unix_ms(began_ms);
        }
        self.began = began;
        self
    }

    pub fn note(&mut self, guards: Vec<String>) {
        if let Some(call) = &mut self.call {
            call.guards.extend(guards);
        }
    }

    pub fn decided_by(&mut self, decider: Option<Box<Decider>>) {
        if let Some(call) = &mut self.call {
            call.decided_by = decider;
        }
    }

    /// Records the call without its parameters.
    pub fn forget_params(&mut self) {
        if let Some(call) = &mut self.call {
            call.params = None;
        }
    }

    pub fn note_cause(&mut self, cause: CallCause) {
        if let Some(call) = &mut self.call {
            call.cause = cause;
        }
    }

    pub fn refuse(mut self, refused: &CallRefused) {
        if let (Some(call), CallRefused::Limited(limited)) = (&mut self.call, refused) {
            call.cause.is_throttled = limited.after <= THROTTLED_FOR_MAX;
        }
        self.end(CallOutcome::Refused(refused.code()));
    }

    /// The access rules deny the call.
    pub fn deny(mut self, is_for_arguments: bool) {
        if let Some(call) = &mut self.call {
            call.cause.is_denied_for_arguments = is_for_arguments;
        }
        self.end(CallOutcome::Refused(Code::AccessDenied));
    }

    pub fn end(mut self, outcome: CallOutcome) {
        if let Some(call) = &mut self.call {
            call.outcome = outcome;
        }
    }
}

impl Drop for OpenRecord {
    fn drop(&mut self) {
        if let Some(mut call) = self.call.take() {
            // The caller has not given up, and the server is not at fault.
            if std::thread::panicking() && call.outcome.in_record() == CallOutcome::Abandoned.in_record() {
                call.outcome = CallOutcome::Failed(Code::Internal);
            }
            call.duration = self.began.elapsed();
            call.interrupted_by = self.meter.interruptions.end(&call);
            self.meter.count(&call);
            match (&self.recorder, self.running) {
                (Some(recorder), Some(id)) => recorder.end(id, *call),
                (Some(recorder), None) => recorder.record(*call),
                (None, _) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use troupe_protocol::server::ServerName;

    use super::*;
    use crate::call::recorder::CallSource;

    #[derive(Default)]
    struct LastCall(parking_lot::Mutex<Option<FinishedCall>>);

    impl CallRecorder for LastCall {
        fn record(&self, call: FinishedCall) {
            *self.0.lock() = Some(call);
        }
    }

    fn call(began_ms: i64) -> FinishedCall {
        FinishedCall {
            source: CallSource::Mcp,
            principal: "ana".into(),
            user: None,
            server: ServerName::new("shop").unwrap(),
            method: "tools/call",
            name: None,
            params: None,
            rule: None,
            decided_by: None,
            approved_by: None,
            guards: Vec::new(),
            cause: CallCause::default(),
            interrupted_by: None,
            correlation_id: None,
            began_at: Timestamp::from_unix_ms(began_ms),
            duration: Duration::ZERO,
            outcome: CallOutcome::Abandoned,
        }
    }

    #[test]
    fn a_call_whose_result_is_withheld_counts_as_refused() {
        let recorder = Arc::new(LastCall::default());
        let record = OpenRecord::begin(Arc::default(), Some(recorder.clone()), call(0));
        let permit = CallPermit {
            record: Some(record),
            limit: LimitPermit::default(),
            withdrawals: None,
        };
        permit.finish(&Err(UpstreamError::Withheld {
            server: ServerName::new("shop").unwrap(),
            what: "order".to_owned(),
            reason: "guard \"privacy\" found card in the results".to_owned(),
            code: Code::GuardRefused,
        }));
        let call = recorder.0.lock().take().unwrap();
        assert_eq!(call.outcome, CallOutcome::Refused(Code::GuardRefused));
    }

    #[test]
    fn a_call_that_a_panic_ends_counts_as_an_internal_error() {
        let recorder = Arc::new(LastCall::default());
        let record = OpenRecord::begin(Arc::default(), Some(recorder.clone()), call(0));
        let handler = std::panic::AssertUnwindSafe(move || {
            let _running = record;
            panic!("a defect");
        });
        let _ = std::panic::catch_unwind::<_, ()>(handler);
        let call = recorder.0.lock().take().unwrap();
        assert_eq!(call.outcome, CallOutcome::Failed(Code::Internal));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_counts_from_the_request_of_its_caller() {
        let recorder = Arc::new(LastCall::default());
        let arrived = Instant::now();
        let at = 1_000_000;
        let waited = Duration::from_secs(14);
        tokio::time::advance(waited).await;
        let record = OpenRecord::begin(Arc::default(), Some(recorder.clone()), call(at));
        record.since(arrived).end(CallOutcome::Succeeded);
        let call = recorder.0.lock().take().unwrap();
        assert_eq!((call.duration, call.began_at.unix_ms()), (waited, at - 14_000));
    }

    #[test]
    fn a_result_says_itself_whether_the_tool_failed() {
        for (result, expected) in [
            (r#"{"content":[]}"#, false),
            (r#"{"content":[],"isError":false}"#, false),
            (r#"{"isError" : true,"content":[]}"#, true),
            (r#"{"content":[{"text":"isError: true"}],"isError":false}"#, false),
            (r#"{"structuredContent":{"isError":true}}"#, false),
            ("null", false),
        ] {
            let result = RawValue::from_string(result.to_owned()).unwrap();
            assert_eq!(is_tool_error(&result), expected, "{result}");
        }
    }
}
