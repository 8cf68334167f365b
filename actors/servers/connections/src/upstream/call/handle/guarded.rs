//! Requests on nodes with guards, or with rules that require an approval or depend on earlier reads.
//!
//! First, the [gate](troupe_policy) rejects requests that access rules or limits do not permit. Then guards change or
//! reject the parameters. The gate decides on the parameters that the server will get, and a person approves exactly
//! these. So no guard can bypass the access rules.

use std::pin::pin;

use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use tokio::sync::oneshot;
use troupe_outbound::UpstreamError;
use troupe_policy::approvals::form::{self, FormAnswer};
use troupe_policy::approvals::{
    ApprovalError, ApprovalGrant, ApprovalsHandle, PendingApproval as Approval, wait_deadline,
};
use troupe_policy::guards::{CheckOutcome, no_stored_result};
use troupe_policy::{CallContext, CallPermit, CallRefused};
use troupe_protocol::access::Principal;
use troupe_protocol::call_approval::{ApprovalId, CallApproval};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Era, ListKind, Profile, method, wants_input};
use troupe_runtime::Deadline;

use super::UpstreamsHandle;
use super::server::UpstreamHandle;
use crate::upstream::connection_key::OnBehalfOf;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::questions::{QuestionsTo, ServerQuestion};
use crate::upstream::long::LongCallRunner;
use crate::upstream::params::{Envelope, Params};

/// Why a request is not sent to its server.
enum NotEntered {
    Refused(UpstreamError),
    /// Result for a client that has to ask its user and then repeat the call.
    Answered(Box<RawValue>),
}

impl From<UpstreamError> for NotEntered {
    fn from(error: UpstreamError) -> Self {
        Self::Refused(error)
    }
}

/// The client that may show the approval as a form.
struct ApprovalClient<'a> {
    questions: Option<&'a QuestionsTo>,
    /// Set for clients of 2026-07-28 at servers of 2026-07-28: they receive the form in the result.
    profile: Option<Profile>,
    /// The user's answer, and the approval that it is about.
    answer: Option<(ApprovalId, FormAnswer)>,
}

impl ApprovalClient<'_> {
    /// The user's answer about this approval. An answer about other arguments does not count.
    fn answer_about(&self, approval: &CallApproval) -> Option<FormAnswer> {
        let (id, answer) = self.answer?;
        (id == approval.id).then_some(answer)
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
        let (server, uri) = self.gate().guards()?.origin_of_result(link, principal)?;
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
    /// As [`UpstreamHandle::request`], for nodes with guards or with rules that require an approval, and for the runner of a long call.
    pub(in crate::upstream) async fn request_guarded(
        &self,
        method: &str,
        mut params: Option<Params>,
        mut options: CallOptions,
        runner: Option<&LongCallRunner>,
    ) -> Result<RawReply, UpstreamError> {
        let Some(principal) = options.principal.clone() else {
            return self
                .request_directly(method, Envelope::of(params.as_ref()), options)
                .await;
        };
        let gate = self.gate();
        let deadline = options.deadline;
        // Moved, not cloned: only the gate and the guards read them.
        let source = std::mem::take(&mut options.source);
        let task_tool = options.task_tool.take();
        let base = CallContext {
            task_tool: task_tool.as_deref(),
            began: options.began,
            ..CallContext::new(&source, &principal, self.name(), method, None)
        };
        let mut answer = None;
        if base.is_tool_call() && Envelope::of(params.as_ref()).request_state().is_some() {
            let mut text = params.map(Params::into_text);
            answer = form::take_answer(&mut text);
            params = text.map(Params::from);
        }
        let mut notes = Vec::new();
        let mut notice = None;
        let request = CallContext {
            envelope: Envelope::of(params.as_ref()),
            ..base
        };
        if let Some(reply) = self.read_stored_result(&request, deadline).await {
            gate.mark_result(&request).await?;
            return Ok(reply);
        }
        // Only decisions get the marks. The calls that a built-in tool makes look them up again.
        let marked = self.with_marks(&request, deadline).await?;
        let judged = CallContext {
            principal: marked.as_deref().unwrap_or(&principal),
            ..request
        };
        // Guards check the call that `call_tool` makes, not `call_tool` itself.
        let is_guarded = !request.is_forwarding();
        if is_guarded && gate.guards().is_some() {
            let permitted = self.check_before_guards(&judged, deadline).await;
            permitted.map_err(|refused| refused.into_error(request.server, request.subject()))?;
            let waiting = gate.waiting(&request, Code::CallCancelled);
            let checked = self.checked(&request, deadline).await;
            waiting.end();
            let checked = checked?;
            notes = checked.notes;
            notice = checked.notice;
            params = checked.changed.map(Params::from).or(params);
        }
        let request = CallContext {
            envelope: Envelope::of(params.as_ref()),
            ..base
        };
        let has_stream = runner.map_or(options.progress.is_some(), LongCallRunner::takes_forms);
        let client = ApprovalClient {
            questions: options.questions.as_ref(),
            // Clients of earlier revisions receive forms only on a stream.
            profile: (self.era() == Era::Modern && has_stream).then(|| Profile::of(&options.client)),
            answer,
        };
        let judged = CallContext {
            principal: marked.as_deref().unwrap_or(&principal),
            ..request
        };
        let (mut permit, grant) = match self.enter_approved(&judged, &client, runner, deadline).await {
            Ok(entered) => entered,
            Err(NotEntered::Refused(error)) => return Err(error),
            Err(NotEntered::Answered(result)) => return Ok(RawReply::Result(result)),
        };
        permit.note(notes);
        let mut reply = self.send(&request, options, &mut permit, runner).await;
        if let Some(grant) = grant
            && is_not_executed(&reply)
            && let Some(approvals) = gate.asking()
        {
            approvals.give_back(grant).await;
        }
        if is_guarded && let Some(guards) = gate.guards() {
            reply = match reply {
                Ok(reply) => {
                    let era = self.era();
                    let (reply, notes, decider) = guards.check_reply(&request, era, reply, deadline).await;
                    permit.decided_by(decider);
                    permit.note(notes);
                    reply
                }
                Err(error) => Err(error),
            };
        }
        self.finish(permit, &reply, &request).await;
        match notice {
            Some(notice) => reply.map(|reply| notice.add_to(reply)),
            None => reply,
        }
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

    /// Sends a request that has entered, and ends it when its caller loses the right to it.
    async fn send(
        &self,
        request: &CallContext<'_>,
        mut options: CallOptions,
        permit: &mut CallPermit,
        runner: Option<&LongCallRunner>,
    ) -> Result<RawReply, UpstreamError> {
        self.gate().mark_request(request).await?;
        if let Some(runner) = runner {
            let noted = Box::pin(runner.before_sending(permit)).await;
            noted.map_err(|error| held(request, error.code(), error.to_string()))?;
        }
        let guards = if !request.is_forwarding() {
            self.gate().guards()
        } else {
            None
        };
        let screen = guards.and_then(|guards| guards.screen(request));
        let deadline = options.deadline;
        // Only the server's questions wait for a later caller. The form of an approval does not, because approvers can decide without it.
        let late_questions = runner.and_then(|runner| runner.late_questions(&mut options));
        let forwarding = pin!(self.forward_screened(request, options, screen));
        let sending = async {
            match runner {
                Some(runner) => Box::pin(runner.send(request, forwarding, late_questions)).await,
                None => forwarding.await,
            }
        };
        let reply = tokio::select! {
            biased;
            reply = sending => reply,
            withdrawn = self.withdrawn(request, permit, deadline) => Err(withdrawn),
        }?;
        // The result of a long call marks those who fetch it.
        if runner.is_none() {
            self.gate().mark_reply(request, &reply).await?;
        }
        Ok(reply)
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
        let (uri, stored) = guards.result_at(request)?;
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

    /// Checks rules and limits, and obtains the approvals that rules require.
    async fn enter_approved(
        &self,
        request: &CallContext<'_>,
        client: &ApprovalClient<'_>,
        runner: Option<&LongCallRunner>,
        deadline: Deadline,
    ) -> Result<(CallPermit, Option<ApprovalGrant>), NotEntered> {
        // The end of the wait for approvers. A change of the access rules begins another round, but does not extend the wait.
        let mut wait_until = None;
        let (approvals, grant) = loop {
            let needed = match self.try_enter(request, deadline).await {
                Ok(permit) => return Ok((permit, None)),
                Err(CallRefused::NeedsApproval(needed)) => needed,
                Err(refused) => return Err(refused.into_error(request.server, request.subject()).into()),
            };
            let refused_by = |decider, code, reason| {
                let gate = self.gate();
                gate.record_refusal(request, Some(needed.rule), code, Vec::new(), decider);
                held(request, code, reason)
            };
            let refused = |code, reason| refused_by(None, code, reason);
            let failed = |error: ApprovalError| refused(error.code(), error.to_string());
            let approvals = self.gate().asking();
            let approvals = approvals
                .ok_or_else(|| refused(Code::ApprovalNeeded, "the call requires approval".to_owned()))?;
            // A chat has asked its user before the call, but not for rules that were added during the wait.
            let has_asked = request.source.is_chat()
                && wait_until.is_none()
                && !runner.is_some_and(LongCallRunner::has_approval);
            if let Some(runner) = runner {
                runner.check_approval(approvals).map_err(failed)?;
            }
            if has_asked && needed.lets_chat_approve {
                break (approvals, ApprovalGrant::of_caller(&needed, request));
            }
            let Some(mut approval) = approvals.ask(&needed, request).await.map_err(failed)? else {
                continue;
            };
            let mut is_form_closed = false;
            if has_asked {
                let answered = approvals.answer_chat(&mut approval, request.principal);
                answered.await.map_err(failed)?;
            } else if approval.asks_caller() {
                let shown = approval.approval();
                match self
                    .for_approval(request, Box::pin(ask_client(client, &shown)))
                    .await
                {
                    FormOutcome::Answer(answer) => {
                        let answered = approvals.answer_form(&mut approval, answer, request.principal);
                        answered.await.map_err(failed)?;
                    }
                    FormOutcome::Later(result) => return Err(NotEntered::Answered(result)),
                    FormOutcome::Impossible => {}
                }
                is_form_closed = client.answer_about(&shown) == Some(FormAnswer::Nothing);
            }
            if let Some(runner) = runner
                && approval.is_pending()
                && !is_form_closed
            {
                let (code, reason) = approval.refusal();
                let waited = Box::pin(runner.wait_for(approvals, approval, request)).await;
                waited.map_err(|(code, reason)| refused(code, reason))?;
                // The runner makes the request again, so this refusal has no record.
                return Err(held(request, code, reason).into());
            }
            let until = *wait_until.get_or_insert_with(|| wait_deadline(request.source, deadline));
            let decided = if is_form_closed {
                Some(approval)
            } else {
                let deciding = Box::pin(approvals.decided(approval, request, until));
                self.for_approval(request, deciding).await.map_err(failed)?
            };
            if let Some(approval) = decided {
                let refused = |code, reason| {
                    let mut error = refused_by(approval.rejecter(), code, reason);
                    if let UpstreamError::Held { approval: id, .. } = &mut error
                        && approval.is_pending()
                    {
                        *id = Some(approval.approval().id);
                    }
                    error
                };
                break (approvals, self.granted(approvals, &approval, &refused).await?);
            }
        };
        let approved = CallContext {
            approved: Some(&grant.approved),
            ..*request
        };
        let entered = self.try_enter(&approved, deadline).await;
        match entered {
            Ok(permit) => Ok((permit, Some(grant))),
            Err(refused) => {
                // A limit is reached. The approval stays valid for a later call.
                approvals.give_back(grant).await;
                Err(refused.into_error(request.server, request.subject()).into())
            }
        }
    }

    /// Waits for a person. A caller who gives up counts like one whose wait is over, so that the server is not blamed.
    async fn for_approval<F: Future>(&self, request: &CallContext<'_>, wait: F) -> F::Output {
        let waiting = self.gate().waiting(request, Code::ApprovalNeeded);
        let output = wait.await;
        waiting.end();
        output
    }

    /// Consumes the approval.
    async fn granted(
        &self,
        approvals: &ApprovalsHandle,
        approval: &Approval,
        refused: &(dyn Fn(Code, String) -> UpstreamError + Send + Sync),
    ) -> Result<ApprovalGrant, UpstreamError> {
        match approvals.use_up(approval).await {
            Ok(Some(grant)) => Ok(grant),
            Ok(None) => {
                let (code, reason) = approval.refusal();
                Err(refused(code, reason))
            }
            Err(error) => Err(refused(error.code(), error.to_string())),
        }
    }
}

/// Outcome of asking the client's user.
enum FormOutcome {
    Answer(FormAnswer),
    /// The client asks its user after it has received this result.
    Later(Box<RawValue>),
    /// The client does not support forms.
    Impossible,
}

async fn ask_client(client: &ApprovalClient<'_>, approval: &CallApproval) -> FormOutcome {
    if let Some(answer) = client.answer_about(approval) {
        return FormOutcome::Answer(answer);
    }
    let Some(params) = form::params(approval) else {
        return FormOutcome::Impossible;
    };
    let has_forms = |profile: Profile| profile.admits(method::ELICITATION_CREATE, Some(&params));
    if client.profile.is_some_and(has_forms) {
        return form::input_required(approval.id, &params)
            .map_or(FormOutcome::Impossible, FormOutcome::Later);
    }
    let Some(questions) = client
        .questions
        .filter(|questions| has_forms(questions.profile()))
    else {
        return FormOutcome::Impossible;
    };
    let (answered, answer) = oneshot::channel();
    let answer_to = Box::new(move |line: String| {
        // The call may have ended.
        let _ = answered.send(line);
    });
    let Ok(id) = RawValue::from_string(format!("\"{}\"", approval.id)) else {
        return FormOutcome::Impossible;
    };
    let question =
        ServerQuestion::from_afar(method::ELICITATION_CREATE.to_owned(), Some(params), id, answer_to);
    match QuestionsTo::put_to_first(&[(0, questions.clone())], question) {
        Ok(()) => match answer.await {
            Ok(line) => FormOutcome::Answer(FormAnswer::of_response(&line)),
            Err(_) => FormOutcome::Impossible,
        },
        Err(_) => FormOutcome::Impossible,
    }
}

fn held(request: &CallContext<'_>, code: Code, reason: String) -> UpstreamError {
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
