//! The [steps](super::steps) of requests on nodes with guards, or with rules that require an approval or depend on earlier reads.
//!
//! First, the [gate](troupe_policy) rejects requests that access rules or limits do not permit. Then guards change or
//! reject the parameters. The gate decides on the parameters that the server will get, and a person approves exactly
//! these. So no guard can bypass the access rules.

use std::pin::pin;

use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_outbound::UpstreamError;
use troupe_policy::approvals::ApprovalGrant;
use troupe_policy::approvals::form::{self, FormAnswer};
use troupe_policy::guards::{CheckOutcome, no_stored_result};
use troupe_policy::{CallContext, CallPermit, CallRefused};
use troupe_protocol::access::Principal;
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Era, ListKind, Profile, method, wants_input};
use troupe_runtime::Deadline;

use super::UpstreamsHandle;
use super::approval::{ApprovalClient, NotEntered};
use super::server::UpstreamHandle;
use crate::upstream::connection_key::OnBehalfOf;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::questions::QuestionsTo;
use crate::upstream::long::LongCallRunner;
use crate::upstream::params::{Envelope, Params};

pub(super) enum GuardOutcome {
    Passed(Box<GuardedRequest>),
    /// The request reads a result that a guard has stored.
    Answered(RawReply),
}

/// What the steps of a guarded request pass on to each other.
pub(super) struct GuardedRequest {
    /// The principal with its marks. Only decisions get them: the calls that a built-in tool makes look them up again.
    marked: Option<Box<Principal>>,
    /// Guards check the call that `call_tool` makes, not `call_tool` itself.
    is_forwarding: bool,
    deadline: Deadline,
    /// The user's answer in the request, and the approval that it is about.
    answer: Option<(ApprovalId, FormAnswer)>,
    grant: Option<ApprovalGrant>,
    /// What the guards say of the request, for its record and its caller.
    pub checked: CheckOutcome,
}

impl GuardedRequest {
    /// The request as rules see it.
    fn judged<'a>(&'a self, request: &CallContext<'a>) -> CallContext<'a> {
        CallContext {
            principal: self.marked.as_deref().unwrap_or(request.principal),
            ..*request
        }
    }
}

impl UpstreamsHandle {
    /// The result behind a link that a guard gave to this principal, as JSON. It is read as the link is, with the same checks.
    pub async fn stored_result(
        &self,
        link: &str,
        principal: &Principal,
        deadline: Deadline,
    ) -> Option<String> {
        let (server, uri) = self.gate().guards()?.origin_of_result(link, principal).await?;
        let on_behalf_of = OnBehalfOf::principal(principal);
        let upstream = self.get_for(&server, &on_behalf_of, deadline).await.ok()?;
        let params = to_raw_value(&json!({ "uri": uri })).ok();
        let mut options = CallOptions::on_behalf_of(principal.clone(), deadline);
        options.source = self.source();
        let reply = upstream.request(method::RESOURCES_READ, params, options).await;
        let Ok(RawReply::Result(read)) = reply else {
            return None;
        };
        let read: Value = serde_json::from_str(read.get()).ok()?;
        read["contents"][0]["text"].as_str().map(str::to_owned)
    }
}

impl UpstreamHandle {
    /// Has guards check a request, and replaces its parameters if they change them. `head` is the request without them.
    pub(super) async fn guard_request(
        &self,
        head: &CallContext<'_>,
        params: &mut Option<Params>,
        deadline: Deadline,
    ) -> Result<GuardOutcome, UpstreamError> {
        let gate = self.gate();
        let mut answer = None;
        if head.is_tool_call() && Envelope::of(params.as_ref()).request_state().is_some() {
            let mut text = params.take().map(Params::into_text);
            answer = form::take_answer(&mut text);
            *params = text.map(Params::from);
        }
        let request = CallContext {
            envelope: Envelope::of(params.as_ref()),
            ..*head
        };
        if let Some(reply) = self.read_stored_result(&request, deadline).await {
            gate.mark_result(&request).await?;
            return Ok(GuardOutcome::Answered(reply));
        }
        let mut state = Box::new(GuardedRequest {
            marked: self.with_marks(&request, deadline).await?,
            is_forwarding: request.is_forwarding(),
            deadline,
            answer,
            grant: None,
            checked: CheckOutcome::default(),
        });
        if !state.is_forwarding && gate.guards().is_some() {
            let permitted = self.check_before_guards(&state.judged(&request), deadline).await;
            permitted.map_err(|refused| refused.into_error(request.server, request.subject()))?;
            let waiting = gate.waiting(&request, Code::CallCancelled);
            let checked = self.checked(&request, deadline).await;
            waiting.end();
            state.checked = checked?;
            if let Some(changed) = state.checked.changed.take() {
                *params = Some(changed.into());
            }
        }
        Ok(GuardOutcome::Passed(state))
    }

    /// Gets the permit for a request that the guards have passed, with the approvals that it needs.
    pub(super) async fn enter_guarded(
        &self,
        request: &CallContext<'_>,
        state: &mut GuardedRequest,
        options: &CallOptions,
        runner: Option<&LongCallRunner>,
    ) -> Result<CallPermit, NotEntered> {
        let has_stream = runner.map_or(options.progress.is_some(), LongCallRunner::takes_forms);
        let client = ApprovalClient {
            questions: options.questions.as_ref(),
            // Clients of earlier revisions receive forms only on a stream.
            profile: (self.era() == Era::Modern && has_stream).then(|| Profile::of(&options.client)),
            answer: state.answer,
        };
        let judged = state.judged(request);
        let (mut permit, grant) = self
            .enter_approved(&judged, &client, runner, state.deadline)
            .await?;
        state.grant = grant;
        permit.note(std::mem::take(&mut state.checked.notes));
        Ok(permit)
    }

    /// Stores what must be known before a request leaves: its marks, and that a long call is sent.
    pub(super) async fn note_before_sending(
        &self,
        request: &CallContext<'_>,
        permit: &mut CallPermit,
        runner: Option<&LongCallRunner>,
    ) -> Result<(), UpstreamError> {
        self.gate().mark_request(request).await?;
        if let Some(runner) = runner {
            let noted = Box::pin(runner.before_sending(permit)).await;
            noted.map_err(|error| held(request, error.code(), error.to_string()))?;
        }
        Ok(())
    }

    /// Sends a request whose notifications and questions guards may mask, or which its runner may cancel.
    pub(super) async fn send_guarded(
        &self,
        request: &CallContext<'_>,
        mut options: CallOptions,
        runner: Option<&LongCallRunner>,
    ) -> Result<RawReply, UpstreamError> {
        let mut screen = None;
        if !request.is_forwarding()
            && let Some(guards) = self.gate().guards()
        {
            screen = guards.screen(request);
        }
        // Only the server's questions wait for a later caller. The form of an approval does not, because approvers can decide without it.
        let late_questions = runner
            .and(options.questions.as_mut())
            .map(QuestionsTo::keep_for_later);
        let sending = pin!(self.send_screened(request, options, screen));
        match runner {
            Some(runner) => Box::pin(runner.send(request, sending, late_questions)).await,
            None => sending.await,
        }
    }

    /// Marks the reader of a reply, gives an unused approval back, and has guards check the reply.
    pub(super) async fn guard_reply(
        &self,
        request: &CallContext<'_>,
        state: &mut GuardedRequest,
        mut reply: Result<RawReply, UpstreamError>,
        permit: &mut CallPermit,
        runner: Option<&LongCallRunner>,
    ) -> Result<RawReply, UpstreamError> {
        let gate = self.gate();
        // The result of a long call marks those who fetch it.
        if runner.is_none()
            && let Ok(received) = &reply
            && let Err(error) = gate.mark_reply(request, received).await
        {
            reply = Err(error);
        }
        if let Some(grant) = state.grant.take()
            && is_not_executed(&reply)
            && let Some(approvals) = gate.asking()
        {
            approvals.give_back(grant).await;
        }
        if !state.is_forwarding
            && let Some(guards) = gate.guards()
        {
            let (reply, notes, decider) = guards
                .check_reply(request, self.era(), reply?, state.deadline)
                .await;
            permit.decided_by(decider);
            permit.note(notes);
            return reply;
        }
        reply
    }

    /// The principal with what it has read, if the decision depends on that.
    async fn with_marks(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<Option<Box<Principal>>, UpstreamError> {
        let gate = self.gate();
        if !gate.uses_marks(request) {
            return Ok(None);
        }
        let mut request = *request;
        if gate.needs_annotations(&request) {
            request = self.with_annotations(&request, deadline).await;
        }
        Ok(gate.with_marks(&request).await?.map(Box::new))
    }

    /// Rejects a request before the guards if access rules deny it or it exceeds a limit.
    async fn check_before_guards(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<(), CallRefused> {
        let gate = self.gate();
        if gate.needs_annotations(request) {
            let request = self.with_annotations(request, deadline).await;
            gate.check_before_guards(&request).await
        } else {
            gate.check_before_guards(request).await
        }
    }

    /// Makes guards check a request.
    async fn checked(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<CheckOutcome, UpstreamError> {
        let Some(guards) = self.gate().guards() else {
            return Ok(CheckOutcome::default());
        };
        let refused = |code, reason, notes, decider| {
            // The record has the address of a read, which a guard may have refused.
            let mut recorded = *request;
            if request.method == method::RESOURCES_READ {
                recorded.envelope = Envelope::default();
            }
            self.gate().record_refusal(&recorded, None, code, notes, decider);
            held(request, code, reason)
        };
        // With repeated members, the server could read another name or other arguments than the guards.
        if let Err(reason) = request.check_unambiguous() {
            return Err(refused(Code::ArgumentsInvalid, reason, Vec::new(), None));
        }
        if request.is_tool_call() && guards.holds_tools_of(request.server) {
            let tools = self.list_as_given(ListKind::Tools, deadline).await;
            let tools = tools.inspect_err(|error| self.gate().end_early(request, error.code()))?;
            let tool = request.name().unwrap_or_default();
            if guards.is_held(request.server, &tools, &tool).await {
                let reason = "the definition of the tool has changed or is new; an administrator must accept the new definition \
                              (`troupe guard changes`, `troupe guard accept`)";
                let holder = guards.holder_of(request.server);
                return Err(refused(Code::ToolHeld, reason.to_owned(), Vec::new(), holder));
            }
        }
        let checked = guards.check_request(request, deadline).await;
        checked.map_err(|refusal| refused(refusal.code, refusal.reason, refusal.notes, Some(refusal.decider)))
    }

    /// The response to a request for a result that a guard has stored; `None` for all other requests. It requires the
    /// right to call the tool, not the right to read the server's resources.
    async fn read_stored_result(&self, request: &CallContext<'_>, deadline: Deadline) -> Option<RawReply> {
        if request.method != method::RESOURCES_READ {
            return None;
        }
        let guards = self.gate().guards()?;
        let (uri, stored) = guards.result_at(request).await?;
        let missing = || Some(RawReply::Error(no_stored_result(&uri)));
        let Some(stored) = stored else {
            return missing();
        };
        let of_tool = CallContext {
            method: method::TASKS_RESULT,
            task_tool: Some(&stored.tool),
            envelope: Envelope::default(),
            ..*request
        };
        if self.decide_again(&of_tool, deadline).await.is_err() {
            return missing();
        }
        let era = self.era();
        match guards.read_stored_result(&uri, &stored, era, deadline).await {
            Some(contents) => Some(RawReply::Result(contents)),
            None => missing(),
        }
    }
}

pub(super) fn held(request: &CallContext<'_>, code: Code, reason: String) -> UpstreamError {
    UpstreamError::Held {
        server: request.server.clone(),
        what: request.subject(),
        reason,
        code,
        approval: None,
    }
}

/// Whether the call was certainly not executed: the server requests input first, or never received the call. The
/// approval then stays valid.
fn is_not_executed(reply: &Result<RawReply, UpstreamError>) -> bool {
    match reply {
        Ok(RawReply::Result(result)) => wants_input(result),
        Ok(RawReply::Error(_)) => false,
        Err(error) => error.is_certainly_not_executed(),
    }
}
