//! The runner's side of a long call: the ordinary request, in a task that does not depend on the caller.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use futures::StreamExt;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::approvals::{ApprovalError, ApprovalsHandle, PendingApproval as Approval};
use troupe_policy::stored_results::{CallClaim, LongCallOutcome, LongCallRecord, ResultsError};
use troupe_policy::{CallContext, CallPermit};
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{RawMessage, RawReply};
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::retry::Backoff;
use troupe_runtime::result_memory::holding;
use troupe_runtime::{Actor, ActorError, Context, Deadline, OpaqueArc};

use super::questions;
use crate::upstream::in_flight::next_call_id;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::questions::ServerQuestion;
use crate::upstream::params::Envelope;
use crate::upstream::placed;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pool::messages::{LongCallJob, RunnersMessage, WaitingCaller};
use crate::upstream::remote::long_call_request::{LongCallRequest, RunnerEnd};
use troupe_protocol::mcp::frame;

/// Capacity of the queue of one call's notifications.
const NOTIFICATIONS_MAX: usize = 1_024;
/// Timeout for giving a call whose runner is gone to another node. The leader repeats the attempt.
const RESUME_TIMEOUT: Duration = Duration::from_secs(5);
/// A call that has waited for approval also waits for its server, for five to ten minutes.
const CONNECT_RETRIES_MAX: u32 = 25;
const CONNECT_BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(500),
    max: Duration::from_secs(30),
};

type Pool = OpaqueArc<UpstreamConnectionPool>;

/// The actor whose tasks are the long calls of this node.
pub(in crate::upstream) struct LongCallRunners(pub Pool);

impl Actor for LongCallRunners {
    type Message = RunnersMessage;
    const KIND: &'static str = "long_calls";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        if let Some(results) = self.0.gate.stored_results() {
            let mailbox = ctx.mailbox().clone();
            results.on_orphan(Box::new(move |call: &LongCallRecord| {
                // The leader repeats it.
                let _ = mailbox.tell(RunnersMessage::Orphaned(Box::new(call.clone())));
            }));
        }
        Ok(())
    }

    async fn handle(&mut self, message: RunnersMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let pool = self.0.clone();
        match message {
            RunnersMessage::Run(job, done) => ctx.spawn("run a long call", async move {
                // The caller may have left.
                let _ = done.send(holding(pin!(run(&pool, *job))).await);
            }),
            RunnersMessage::Orphaned(call) => ctx.spawn("resume a long call", async move {
                if let Ok(Err(error)) = tokio::time::timeout(RESUME_TIMEOUT, resume(&pool, &call)).await {
                    tracing::debug!(call = %call.id, %error, "cannot resume a long call yet");
                }
            }),
        };
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::json!({})
    }
}

/// Gives a call to its runner, and forwards notifications and questions until the runner is done. Dropping the future does not cancel
/// the call.
pub(super) async fn dispatch(
    pool: &Pool,
    order: &LongCallRequest,
    params: &RawValue,
    options: &CallOptions,
) -> Result<RunnerEnd, UpstreamError> {
    if pool.is_placed(&order.server)
        && let Some(end) = placed::run_at_owner(pool, order, params, options).await?
    {
        return Ok(end);
    }
    let listener = WaitingCaller {
        notifications: options.progress.as_ref().map(mpsc::Sender::downgrade),
        questions: options.questions.clone(),
    };
    run_here(pool, order.clone(), params.to_owned(), listener).await?;
    Ok(RunnerEnd::Done)
}

/// Makes this node the runner, unless the call has one, and waits until it is done. Dropping the future does not cancel the call.
pub(in crate::upstream) async fn run_here(
    pool: &UpstreamConnectionPool,
    order: LongCallRequest,
    params: Box<RawValue>,
    listener: WaitingCaller,
) -> Result<(), UpstreamError> {
    let server = order.server.clone();
    let job = Box::new(LongCallJob {
        order,
        params,
        listener,
    });
    let (done, is_done) = oneshot::channel();
    if let Err(error) = pool.runners.tell(RunnersMessage::Run(job, done)) {
        let reason = error.to_string();
        return Err(UpstreamError::Overloaded { server, reason });
    }
    match is_done.await {
        // The record says what has become of the call.
        Ok(Ok(()) | Err(ResultsError::Taken(_))) | Err(_) => Ok(()),
        Ok(Err(error)) => Err(error.into()),
    }
}

async fn resume(pool: &Pool, call: &LongCallRecord) -> Result<(), UpstreamError> {
    let results = pool
        .gate
        .stored_results()
        .ok_or(ResultsError::NotFound(call.id))?;
    match results.unseal::<(LongCallRequest, Box<RawValue>)>(call) {
        Ok((order, params)) => {
            let options = CallOptions::own(Deadline::within(RESUME_TIMEOUT));
            dispatch(pool, &order, &params, &options).await?;
        }
        Err(error) => {
            tracing::warn!(call = %call.id, %error, "a call that waits for approval is cancelled");
            results.cancel(call.id, None).await?;
        }
    }
    Ok(())
}

async fn run(pool: &Pool, job: LongCallJob) -> Result<(), ResultsError> {
    let id = job.order.id;
    let results = pool.gate.stored_results().ok_or(ResultsError::NotFound(id))?;
    let run = results.claim(id).await?;
    let claimed = results.get(id, None).await?;
    let runner = LongCallRunner {
        approval: Mutex::new(claimed.approval()),
        claimed,
        has_waited: AtomicBool::new(false),
        is_sent: AtomicBool::new(false),
        run,
        job,
    };
    let cancelled_before_sending = async {
        runner.run.cancelled().await;
        if runner.is_sent.load(Relaxed) {
            // The request ends by itself, and its record says why.
            std::future::pending::<()>().await;
        }
    };
    let outcome = tokio::select! {
        biased;
        outcome = Box::pin(runner.call(pool)) => outcome,
        () = cancelled_before_sending => None,
    };
    if let Some(outcome) = outcome {
        runner.run.end(&outcome).await;
    } else if runner.has_approval() && results.get(id, None).await.is_ok_and(|call| call.has_ended()) {
        // Cancelled while it waited. A call that has not ended has moved to another node.
        let order = &runner.job.order;
        pool.gate
            .count_early(&order.principal.name, order.server.as_str(), Code::ApprovalNeeded);
    }
    Ok(())
}

/// A long call that this node has claimed.
pub(in crate::upstream) struct LongCallRunner {
    run: CallClaim,
    job: LongCallJob,
    /// The record at the time of the claim.
    claimed: LongCallRecord,
    /// The approval for which the call waits, or has waited.
    approval: Mutex<Option<ApprovalId>>,
    /// Whether the last request ended with a wait for approvers. Its error is then no outcome.
    has_waited: AtomicBool,
    is_sent: AtomicBool,
}

impl LongCallRunner {
    /// Makes the request. After a wait for approvers, which may take hours, it begins again: with the guards, rules and server of that
    /// time, and with its whole timeout. Returns `None` if the server is then on another node, which takes the call.
    async fn call(&self, pool: &Pool) -> Option<LongCallOutcome> {
        let order = &self.job.order;
        let mut retries = 0;
        loop {
            let requested = tokio::select! {
                biased;
                () = self.server_removed(pool) => return Some(self.end_without_server(pool).await),
                requested = self.request(pool) => requested,
            };
            let error = match &requested {
                Ok(outcome) => outcome.reply.as_ref().err(),
                Err(error) => Some(error),
            };
            if self.has_waited.swap(false, Relaxed) {
                retries = 0;
            } else if retries < CONNECT_RETRIES_MAX && self.waits_for_server(error).await {
                tokio::time::sleep(CONNECT_BACKOFF.pause(retries, fastrand::f64())).await;
                retries += 1;
            } else {
                return Some(requested.unwrap_or_else(|error| self.unsent(pool, error)));
            }
            if pool.is_placed(&order.server) && !placed::runs_here(pool, order) {
                return None;
            }
        }
    }

    /// Resolves when the call's server is removed, replaced or renamed, unless the call is sent by then.
    async fn server_removed(&self, pool: &Pool) {
        let mut changes = pool.servers.changes();
        while self.is_sent.load(Relaxed)
            || pool.servers.registered_at(&self.job.order.server) == self.claimed.server_registered_at
        {
            if changes.next().await.is_none() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Whether the server no longer has the name under which the call is made.
    fn is_server_renamed(&self, pool: &Pool) -> bool {
        let results = pool.gate.stored_results();
        results.is_some_and(|results| {
            results
                .renames()
                .is_renamed(&self.job.order.server, self.claimed.server_registered_at)
        })
    }

    /// Also withdraws the approval, which a new server with the same name must not inherit.
    async fn end_without_server(&self, pool: &Pool) -> LongCallOutcome {
        let approval = *self.approval.lock();
        if let Some((approvals, approval)) = pool.gate.asking().zip(approval)
            && let Err(error) = approvals.withdraw(approval).await
        {
            tracing::warn!(%approval, %error, "cannot withdraw the approval request for a removed server");
        }
        let reason = if self.is_server_renamed(pool) {
            "the server was renamed while the call waited; call the tool again under its new name"
        } else {
            "the server was removed while the call waited"
        };
        let error = UpstreamError::Held {
            server: self.job.order.server.clone(),
            what: self.claimed.tool.clone(),
            reason: reason.to_owned(),
            code: Code::ServerNotFound,
            approval: None,
        };
        self.unsent(pool, error)
    }

    fn unsent(&self, pool: &Pool, error: UpstreamError) -> LongCallOutcome {
        self.job.order.record_unsent(pool, &self.job.params, &error);
        LongCallOutcome {
            reply: Err(error),
            era: Era::Modern,
        }
    }

    /// Whether the request is made again: the call has waited for approval, and its server was away and has certainly not received it.
    async fn waits_for_server(&self, error: Option<&UpstreamError>) -> bool {
        use UpstreamError::{CircuitOpen, Died, NoOwner, Starting, Stopped, Unreachable};
        let approval = *self.approval.lock();
        let Some(approval) = approval else { return false };
        match (error, self.is_sent.load(Relaxed)) {
            (Some(Unreachable { .. } | Starting { .. } | CircuitOpen { .. }), true) => {
                // From this stage, another node can continue the call.
                let sealed = (&self.job.order, &self.job.params);
                let is_noted = self.run.wait_for_approval(approval, &sealed).await.is_ok();
                self.is_sent.store(!is_noted, Relaxed);
                is_noted
            }
            (
                Some(Unreachable { .. } | Starting { .. } | NoOwner { .. } | Stopped(_) | Died { .. }),
                false,
            ) => true,
            _ => false,
        }
    }

    /// Fails if there is no connection. That error has no call record yet.
    async fn request(&self, pool: &Pool) -> Result<LongCallOutcome, UpstreamError> {
        let began = Instant::now();
        let LongCallJob {
            order,
            params,
            listener,
        } = &self.job;
        let (sender, mut notifications) = mpsc::channel(NOTIFICATIONS_MAX);
        let options = CallOptions {
            progress: Some(sender),
            questions: listener.questions.clone(),
            began: if !self.has_approval() {
                Instant::now().checked_sub(order.age)
            } else {
                None
            },
            ..order.options(pool)
        };
        let upstream = order.connect(pool, options.connect_deadline()).await?;
        // The last progress is kept, also if the caller has not asked for progress.
        let has_token = Envelope::read(Some(params)).progress_token().is_some();
        let params = if has_token {
            None
        } else {
            frame::with_progress_token(Some(params), next_call_id())
        };
        let params = params.unwrap_or_else(|| self.job.params.clone());
        let mut request =
            pin!(upstream.take_steps(method::TOOLS_CALL, Some(params.into()), options, Some(self)));
        let mut reply = loop {
            tokio::select! {
                biased;
                reply = &mut request => break reply,
                Some(notification) = notifications.recv() => self.pass(notification, has_token),
            }
        };
        while let Ok(notification) = notifications.try_recv() {
            self.pass(notification, has_token);
        }
        // If the server has no connection at the timeout, the error is that of its start, also for a call that it has received.
        let is_overdue = self.is_sent.load(Relaxed) && began.elapsed() >= order.timeout;
        if is_overdue
            && reply
                .as_ref()
                .is_err_and(UpstreamError::is_certainly_not_executed)
        {
            reply = Err(UpstreamError::OutcomeUnknown {
                server: order.server.clone(),
                tool: self.claimed.tool.clone(),
                reason: "the server was unreachable when the call timed out".into(),
            });
        }
        if self.is_interrupted_by_rename(pool, &reply).await {
            reply = Err(UpstreamError::OutcomeUnknown {
                server: order.server.clone(),
                tool: self.claimed.tool.clone(),
                reason: "the server was renamed while the call ran".into(),
            });
        }
        Ok(LongCallOutcome {
            reply,
            era: upstream.era(),
        })
    }

    /// Whether the server was renamed after it may have received the call. Rules and guards then have the new name: they withdraw the
    /// call for no reason, and do not check a result that still arrives.
    async fn is_interrupted_by_rename(&self, pool: &Pool, reply: &Result<RawReply, UpstreamError>) -> bool {
        let error = reply.as_ref().err();
        if !self.is_sent.load(Relaxed) || error.is_some_and(UpstreamError::is_certainly_not_executed) {
            return false;
        }
        if let (Some(UpstreamError::Withdrawn { .. }), Some(results)) = (error, pool.gate.stored_results()) {
            results.renames().refresh().await;
        }
        self.is_server_renamed(pool)
    }

    /// Keeps the last progress, and forwards a notification to the caller.
    fn pass(&self, notification: RawMessage, wants_progress: bool) {
        if let Ok(message) = notification.message()
            && message.method() == method::NOTIFICATION_PROGRESS
        {
            if let Some(Ok(progress)) = message.params.map(|params| serde_json::from_str(params.get())) {
                self.run.progress(progress);
            }
            if !wants_progress {
                return;
            }
        }
        let to_caller = self.job.listener.notifications.as_ref();
        if let Some(to_caller) = to_caller.and_then(mpsc::WeakSender::upgrade) {
            // As with any call, a slow caller misses notifications.
            let _ = to_caller.try_send(notification);
        }
    }

    /// Whether the call has waited for an approval.
    pub fn has_approval(&self) -> bool {
        self.approval.lock().is_some()
    }

    /// Whether the caller can get a form as a result.
    pub fn takes_forms(&self) -> bool {
        self.job.order.has_stream && !self.has_approval()
    }

    /// Fails if the approval for which the call has waited is gone. The call does not request another one.
    pub fn check_approval(&self, approvals: &ApprovalsHandle) -> Result<(), ApprovalError> {
        let approval = *self.approval.lock();
        approval.map_or(Ok(()), |approval| approvals.check_current(approval))
    }

    /// Waits until the approval is decided or has expired, or access rules change. Returns the code and the reason with which the
    /// request ends, if that wait has failed; otherwise the request is made again.
    pub async fn wait_for(
        &self,
        approvals: &ApprovalsHandle,
        approval: Approval,
        request: &CallContext<'_>,
    ) -> Result<(), (Code, String)> {
        let id = approval.approval().id;
        let former = self.approval.lock().replace(id);
        if former != Some(id) {
            let sealed = (&self.job.order, &self.job.params);
            let noted = self.run.wait_for_approval(id, &sealed).await;
            noted.map_err(|error| (error.code(), error.to_string()))?;
        }
        let expired = approval.expired_by();
        let decided = approvals.decided(approval, request, expired).await;
        decided.map_err(|error| (error.code(), error.to_string()))?;
        self.has_waited.store(true, Relaxed);
        Ok(())
    }

    /// Makes the record say that the call may have been sent. After an error, the call must not be sent.
    pub async fn before_sending(&self, permit: &mut CallPermit) -> Result<(), ResultsError> {
        self.run.start().await?;
        self.is_sent.store(true, Relaxed);
        permit.note_long_call().await;
        Ok(())
    }

    /// Sends the request, and ends it when the call is cancelled. A missing response becomes an unknown outcome.
    pub async fn send(
        &self,
        request: &CallContext<'_>,
        sending: impl Future<Output = Result<RawReply, UpstreamError>>,
        late_questions: Option<mpsc::Receiver<ServerQuestion>>,
    ) -> Result<RawReply, UpstreamError> {
        let server = request.server.clone();
        let reply = tokio::select! {
            biased;
            () = self.run.cancelled() => {
                return Err(UpstreamError::Cancelled { server, method: request.method.to_owned() });
            }
            reply = sending => reply,
            never = questions::hold(&self.run, late_questions) => match never {},
        };
        let reason = match reply {
            Err(UpstreamError::Died {
                reason,
                retryable: false,
                ..
            }) => reason,
            Err(UpstreamError::DeadlineExceeded { waited_ms, .. }) => Failure::described(format!(
                "the server did not respond within {waited_ms} ms (--call-timeout or --tool-timeout of \
                     `troupe server set`)"
            ))
            .into(),
            // The record is not cancelled, so the server was stopped or removed, or an operator has ended the request.
            Err(UpstreamError::Cancelled { .. }) => "the request was cancelled while it ran".into(),
            reply => return reply,
        };
        let tool = request.subject();
        Err(UpstreamError::OutcomeUnknown { server, tool, reason })
    }
}
