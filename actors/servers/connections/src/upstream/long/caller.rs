//! The caller's side of a long call: it begins or joins the call, and waits for the end or for the time to answer early.

use std::time::Duration;

use serde_json::value::RawValue;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use troupe_outbound::{EarlierCall, UpstreamError};
use troupe_policy::guards::with_notice;
use troupe_policy::stored_results::{
    LongCallOutcome, LongCallRecord, LongCallStage, OutdatedReason, ResultsHandle, Waiter,
};
use troupe_policy::{CallContext, early};
use troupe_protocol::access::ToolAnnotations;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::long_call::{LongCall, LongCallId, LongCallState};
use troupe_protocol::mcp::{Era, ListKind, method, wants_input};
use troupe_protocol::time::Timestamp;
use troupe_runtime::{Deadline, OpaqueArc};

use super::runner::dispatch;
use super::{READ_TIMEOUT, TIMEOUT, denied, questions};
use crate::upstream::call::handle::{UpstreamHandle, UpstreamsHandle};
use crate::upstream::connection_key::ConnectionKey;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::{Envelope, Params};
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::remote::long_call_request::{LongCallRequest, RunnerEnd};
use crate::upstream::retry;
use crate::upstream::retry::RETRIES_MAX;

/// Pause before a call that still has no runner is given to one again.
const DISPATCH_AGAIN_AFTER: Duration = Duration::from_millis(200);

impl UpstreamHandle {
    /// The time after which this request is answered early; `None` if it is not a long call.
    pub(in crate::upstream) fn answer_within(
        &self,
        requested: &str,
        envelope: Envelope<'_>,
    ) -> Option<Duration> {
        if requested != method::TOOLS_CALL {
            return None;
        }
        let (pool, _) = self.connection()?;
        let tool = || envelope.name().map(String::from);
        pool.servers.answer_within(self.name(), &tool)
    }

    /// As [`UpstreamHandle::request`], for a tool with `answer_within`.
    pub(in crate::upstream) async fn request_long(
        &self,
        params: Option<Params>,
        options: CallOptions,
        answer_within: Duration,
    ) -> Result<RawReply, UpstreamError> {
        let (Some((pool, connection_key)), Some(results), Some(principal), Some(given)) = (
            self.connection(),
            self.gate().stored_results(),
            options.principal.as_deref(),
            params.as_deref(),
        ) else {
            return self.take_steps(method::TOOLS_CALL, params, options, None).await;
        };
        let caller = LongCallClient {
            upstream: self,
            pool,
            connection_key,
            results,
            request: CallContext {
                began: options.began,
                ..CallContext::with_envelope(
                    &options.source,
                    principal,
                    self.name(),
                    method::TOOLS_CALL,
                    Envelope::of(params.as_ref()),
                )
            },
            params: given,
            options: &options,
            began: options.began.unwrap_or_else(Instant::now),
            answer_within,
        };
        caller.call().await
    }
}

struct LongCallClient<'a> {
    upstream: &'a UpstreamHandle,
    pool: &'a OpaqueArc<UpstreamConnectionPool>,
    connection_key: &'a ConnectionKey,
    results: &'a ResultsHandle,
    request: CallContext<'a>,
    params: &'a RawValue,
    options: &'a CallOptions,
    began: Instant,
    answer_within: Duration,
}

impl LongCallClient<'_> {
    async fn call(&self) -> Result<RawReply, UpstreamError> {
        // Limits are left to the runner: a call that joins another one does not count.
        if let Err(denial) = self
            .upstream
            .decide_again(&self.request, self.options.deadline)
            .await
        {
            self.pool.gate.record_refusal(
                &self.request,
                denial.rule,
                Code::AccessDenied,
                Vec::new(),
                denial.decider,
            );
            return Err(denied(&self.request, denial.reason));
        }
        let mut chosen_id = self.options.long_call;
        let mut losses = 0;
        let registered_at = self.pool.servers.registered_at(self.request.server);
        loop {
            let knows_id = chosen_id.is_some();
            let waiter = self
                .begin(registered_at, chosen_id.take())
                .await
                .inspect_err(|error| self.pool.gate.end_early(&self.request, error.code()))?;
            // The runner counts the call by its real end.
            early::set_counted(true);
            let id = waiter.id();
            let has_joined = !knows_id && !waiter.is_original();
            let is_earlier = has_joined && self.results.get(id, None).await?.has_ended();
            // The first caller gets its questions directly from the runner.
            let client = if waiter.is_original() {
                None
            } else {
                self.options.questions.as_ref()
            };
            let runner_end = tokio::select! {
                biased;
                ended = self.ended(id) => ended?,
                () = self.time_to_answer(id) => RunnerEnd::Done,
                never = questions::put_to_client(self.results, id, client) => match never {},
            };
            let call = self.results.get(id, None).await?;
            if let Some(outdated) = waiter.outdated()
                && has_or_awaits_reply(&call)
            {
                return Err(self.refuse_outdated(&call, outdated).await);
            }
            let is_refused = matches!(call.stage, LongCallStage::Ended { was_sent: false, .. });
            if !call.has_ended() || (self.options.answers_at_once && !is_refused) {
                let shown = self.shown(&call).await;
                // Clients do not fetch the result of a failed task, so every repeat would get the same task.
                if is_earlier && call.state() != LongCallState::Succeeded {
                    self.results.deliver(id);
                }
                return Err(UpstreamError::StillRunning(Box::new(shown.into())));
            }
            let is_lost = runner_end == RunnerEnd::Lost && call.state() == LongCallState::Unknown;
            if !is_lost || losses >= RETRIES_MAX || !self.is_repeatable(&call.tool).await {
                let reply = self.deliver(id).await;
                if is_refused && call.state() == LongCallState::Failed && waiter.is_original() && !knows_id {
                    self.results.discard(id).await;
                }
                if has_joined {
                    return reply.map(|reply| with_notice(reply, earlier_call_notice(&call)));
                }
                return reply;
            }
            losses += 1;
            self.results.deliver(id);
        }
    }

    /// Begins or joins the call. Whether the tool is read-only matters only if an equal call is out of date, and is looked up only then.
    async fn begin(
        &self,
        registered_at: Option<Timestamp>,
        id: Option<LongCallId>,
    ) -> Result<Waiter, UpstreamError> {
        // The windows of a person join each other's calls, unless each has its own state at the server.
        let mut principal = self.request.principal.clone();
        if !self.connection_key.identity.is_one_client() {
            principal.window = None;
        }
        let request = CallContext {
            principal: &principal,
            ..self.request
        };
        let waiter = self.results.begin(&request, registered_at, id).await?;
        if waiter.outdated().is_none() || !self.upstream.is_read_only(&self.request.subject()).await {
            return Ok(waiter);
        }
        drop(waiter);
        let read = CallContext {
            annotations: ToolAnnotations::READ,
            ..request
        };
        self.results.begin(&read, registered_at, id).await
    }

    async fn shown(&self, call: &LongCallRecord) -> LongCall {
        let upstreams = UpstreamsHandle {
            connection_pool: self.pool.clone(),
            source: self.options.source.clone(),
        };
        upstreams
            .show_long_call(self.results, call, self.request.principal)
            .await
    }

    /// The error in place of a result that is out of date. Only after the end of the call does it make the next equal call a new one:
    /// until then, clients repeat the call to wait for it.
    async fn refuse_outdated(&self, call: &LongCallRecord, outdated: OutdatedReason) -> UpstreamError {
        let shown = self.shown(call).await;
        if call.has_ended() {
            self.results.deliver(call.id);
        }
        UpstreamError::EarlierCall(Box::new(EarlierCall {
            id: shown.id,
            server: shown.server,
            tool: shown.tool,
            began_at: shown.began_at,
            ended_at: shown.ended_at,
            has_failed: shown.state == LongCallState::Failed,
            precedes_change: outdated == OutdatedReason::ByChange,
            progress: shown.progress.as_ref().map(ToString::to_string),
        }))
    }

    /// Waits until the call has ended, and gives it to a runner whenever it needs one. The leader does that for a call that waits for
    /// approval.
    async fn ended(&self, id: LongCallId) -> Result<RunnerEnd, UpstreamError> {
        let is_to_start = |call: &LongCallRecord| call.needs_runner() && call.approval().is_none();
        let mut runner_end = RunnerEnd::Done;
        let mut has_dispatched = false;
        loop {
            let call = self
                .results
                .wait(id, |call| call.has_ended() || is_to_start(call))
                .await?;
            if call.has_ended() {
                return Ok(runner_end);
            }
            if std::mem::take(&mut has_dispatched) {
                // This node may not have seen the claim yet.
                sleep(DISPATCH_AGAIN_AFTER).await;
                continue;
            }
            let order = self.order(id);
            match dispatch(self.pool, &order, self.params, self.options).await {
                Ok(end) => (runner_end, has_dispatched) = (end, true),
                Err(error) if is_to_start(&self.results.get(id, None).await?) => {
                    // Another caller may have given the call to a runner, which this node does not know yet.
                    if self.results.withdraw(id).await? {
                        order.record_unsent(self.pool, self.params, &error);
                        return Err(error);
                    }
                }
                Err(_) => {}
            }
        }
    }

    /// Resolves when the caller is answered although the call has not ended.
    async fn time_to_answer(&self, id: LongCallId) {
        let early = async {
            if self.options.answers_at_once {
                let _ = self
                    .results
                    .wait(id, |call| call.stage != LongCallStage::Pending)
                    .await;
            } else if self.options.answers_early {
                self.answer_time_over().await;
            } else {
                std::future::pending::<()>().await;
            }
        };
        let _ = timeout_at(self.options.deadline.instant(), early).await;
        // A call that no runner has received would not continue.
        let _ = self
            .results
            .wait(id, |call| !call.needs_runner() || call.approval().is_some())
            .await;
    }

    /// Waits for `answer_within`. As with a timeout, the caller's answer to a question restarts it.
    async fn answer_time_over(&self) {
        loop {
            let now = Instant::now();
            let questions = self.options.questions.as_ref();
            let since = questions.and_then(|questions| questions.waited_until(now));
            let over_at = since.unwrap_or(self.began) + self.answer_within;
            if over_at <= now {
                return;
            }
            sleep_until(over_at).await;
        }
    }

    async fn deliver(&self, id: LongCallId) -> Result<RawReply, UpstreamError> {
        let deadline = Deadline::within(READ_TIMEOUT);
        let outcome = self.results.outcome(id, deadline).await;
        // The call has its record, but its caller gets no result.
        let client = &self.request.principal.name;
        let server = self.request.server.as_str();
        let outcome =
            outcome.inspect_err(|error| self.pool.gate.count_early(client, server, error.code()))?;
        if outcome.reply.is_ok() {
            let decided = self.upstream.decide_again(&self.request, deadline).await;
            decided.map_err(|denial| UpstreamError::Withheld {
                server: self.request.server.clone(),
                what: self.request.subject(),
                reason: denial.reason,
                code: Code::AccessDenied,
            })?;
            self.pool.gate.mark_result(&self.request).await?;
        }
        self.results.deliver(id);
        self.in_own_era(outcome)
    }

    /// The outcome as the caller's own connection would have returned it. A server can have connections of both eras.
    fn in_own_era(&self, outcome: LongCallOutcome) -> Result<RawReply, UpstreamError> {
        match (outcome.reply, outcome.era, self.upstream.era()) {
            (Ok(RawReply::Result(result)), Era::Legacy, Era::Modern) => {
                let edits = ObjectEdits {
                    set: vec![("resultType", "\"complete\"".into())],
                    remove: Vec::new(),
                };
                let typed =
                    edit::with_members(&result, &edits).and_then(|text| RawValue::from_string(text).ok());
                Ok(RawReply::Result(typed.unwrap_or(result)))
            }
            (Ok(RawReply::Result(result)), Era::Modern, Era::Legacy) if wants_input(&result) => {
                Err(UpstreamError::Held {
                    server: self.request.server.clone(),
                    what: self.request.subject(),
                    reason: "an equal call of another client needed input; repeat the call".to_owned(),
                    code: Code::CallCancelled,
                    approval: None,
                })
            }
            (reply, ..) => reply,
        }
    }

    async fn is_repeatable(&self, tool: &str) -> bool {
        let listing = self
            .upstream
            .list_as_given(ListKind::Tools, Deadline::within(READ_TIMEOUT));
        let tools = listing.await.unwrap_or_default();
        tools
            .iter()
            .any(|listed| listed.name == tool && retry::is_repeatable(listed))
    }

    fn order(&self, id: LongCallId) -> LongCallRequest {
        let options = self.options;
        let principal = self.request.principal;
        LongCallRequest {
            id,
            server: self.request.server.clone(),
            connection_key: self.connection_key.clone(),
            principal: principal.clone(),
            via: principal.via.as_deref().cloned(),
            source: options.source.clone(),
            client: options.client.as_str().to_owned(),
            has_stream: options.progress.is_some(),
            log_level: options.log_level,
            caller: options.caller().map(|caller| caller.0),
            timeout: options.timeout.unwrap_or(TIMEOUT),
            age: self.began.elapsed(),
            precedes_move: options.precedes_move,
        }
    }
}

/// Whether the outcome is, or may become, a reply of the server. Any other outcome says by itself what has become of the call.
pub(super) fn has_or_awaits_reply(call: &LongCallRecord) -> bool {
    call.may_be_sent() && !matches!(call.state(), LongCallState::Unknown | LongCallState::Cancelled)
}

/// For a caller that has joined a call: it may have meant to run the tool a second time.
fn earlier_call_notice(call: &LongCallRecord) -> String {
    let began_at = call.began_at;
    let ended_at = call.shown().ended_at.unwrap_or(began_at);
    format!(
        "Troupe returned the result of your earlier call with the same arguments, which ended at {ended_at}. That call \
         began at {began_at}, and the tool was not run a second time. Calling again runs the tool again."
    )
}
