//! The approvals that rules require for a request, from the caller's form or from approvers.

use serde_json::value::RawValue;
use tokio::sync::oneshot;
use troupe_outbound::UpstreamError;
use troupe_policy::approvals::form::{self, FormAnswer};
use troupe_policy::approvals::{
    ApprovalError, ApprovalGrant, ApprovalsHandle, PendingApproval as Approval, wait_deadline,
};
use troupe_policy::{CallContext, CallPermit, CallRefused};
use troupe_protocol::call_approval::{ApprovalId, CallApproval};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::{Profile, method};
use troupe_runtime::Deadline;

use super::guarded::held;
use super::server::UpstreamHandle;
use crate::upstream::in_flight::questions::{QuestionsTo, ServerQuestion};
use crate::upstream::long::LongCallRunner;

/// Why a request is not sent to its server.
pub(super) enum NotEntered {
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
pub(super) struct ApprovalClient<'a> {
    pub questions: Option<&'a QuestionsTo>,
    /// Set for clients of 2026-07-28 at servers of 2026-07-28: they receive the form in the result.
    pub profile: Option<Profile>,
    /// The user's answer, and the approval that it is about.
    pub answer: Option<(ApprovalId, FormAnswer)>,
}

impl ApprovalClient<'_> {
    /// The user's answer about this approval. An answer about other arguments does not count.
    fn answer_about(&self, approval: &CallApproval) -> Option<FormAnswer> {
        let (id, answer) = self.answer?;
        (id == approval.id).then_some(answer)
    }
}

impl UpstreamHandle {
    /// Checks rules and limits, and obtains the approvals that rules require.
    pub(super) async fn enter_approved(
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
