//! What the webhooks of guards are asked about calls, results and approvals, and what their verdicts do.

use serde::Serialize;
use serde_json::value::RawValue;
use troupe_protocol::access::Role;
use troupe_protocol::call_approval::{CallApproval, CallApprovalDecision};
use troupe_protocol::error::Code;
use troupe_protocol::guard::{Guard, GuardPlace, GuardWebhook};
use troupe_protocol::limits::WhenUnavailable;
use troupe_runtime::{Deadline, clock};

use super::GuardsHandle;
use super::checked_part::CheckedPart;
use super::definition::{CallRoute, GuardedTool};
use super::error::GuardRefusal;
use super::webhook::{self, VerdictAction, WebhookEvent, WebhookVerdict};
use crate::CallContext;

/// A call as webhooks see it.
#[serde_with::skip_serializing_none]
#[derive(Serialize)]
struct CallSeen<'a> {
    server: &'a str,
    method: &'a str,
    /// The tool, prompt or resource.
    name: Option<&'a str>,
    caller: &'a str,
    arguments: Option<&'a RawValue>,
    result: Option<&'a RawValue>,
}

impl GuardsHandle {
    /// Asks a webhook. Returns the changed text, if there is one.
    pub(super) async fn ask(
        &self,
        part: &CheckedPart<'_>,
        guard: &Guard,
        webhook: &GuardWebhook,
        text: Option<&RawValue>,
        notes: &mut Vec<String>,
        deadline: Deadline,
    ) -> Result<Option<Box<RawValue>>, GuardRefusal> {
        let request = part.request;
        let name = request.name();
        let is_result = part.place == GuardPlace::Results;
        let event = WebhookEvent {
            kind: if is_result { "call.result" } else { "call.request" },
            timestamp: clock::precise().to_string(),
            data: CallSeen {
                server: request.server.as_str(),
                method: request.method,
                name: name.as_deref().or(request.task_tool),
                caller: &request.principal.name,
                arguments: if is_result { request.arguments() } else { text },
                result: if is_result { text } else { None },
            },
        };
        let verdict = webhook::ask(webhook, &self.context.vault, &event, deadline).await;
        let refused = |what: &str, reason: String| GuardRefusal {
            code: Code::GuardRefused,
            notes: vec![format!("{}: refused", guard.name)],
            decider: part.decider(guard, what),
            reason,
        };
        match verdict {
            Ok(WebhookVerdict {
                action,
                reason,
                arguments,
                result,
            }) => match action {
                VerdictAction::Change => {
                    let changed = if is_result { result } else { arguments };
                    let changed = changed.filter(|changed| changed.get().starts_with('{'));
                    let missing = || {
                        refused(
                            "got no valid replacement from its webhook for",
                            format!(
                                "the webhook of guard {:?} returned no valid replacement for the {}; an administrator must \
                             correct the webhook",
                                guard.name, part.place
                            ),
                        )
                    };
                    notes.push(format!("{}: changed {}", guard.name, part.place));
                    changed.ok_or_else(missing).map(Some)
                }
                VerdictAction::Refuse | VerdictAction::Reject => {
                    let reason = reason.unwrap_or_else(|| "not given".to_owned());
                    let what = if is_result { "result" } else { "call" };
                    Err(refused(
                        "was told by its webhook to refuse",
                        format!("guard {:?} refused the {what} (reason: {reason})", guard.name),
                    ))
                }
                VerdictAction::Allow | VerdictAction::Approve => Ok(None),
            },
            Err(error) => {
                tracing::warn!(guard = guard.name, %error, "the webhook of a guard is not available");
                match webhook.when_unavailable {
                    WhenUnavailable::Refuse => {
                        let is_admin = request.principal.may(Role::Admin);
                        Err(refused(
                            "got no verdict from its webhook on",
                            unavailable(&guard.name, &error, is_admin),
                        ))
                    }
                    WhenUnavailable::Allow => {
                        notes.push(format!("{}: unavailable", guard.name));
                        Ok(None)
                    }
                }
            }
        }
    }

    /// The decision of a webhook on a call that waits for approval, with the name of the webhook.
    pub(crate) async fn decide_approval(
        &self,
        approval: &CallApproval,
        call: &CallContext<'_>,
        deadline: Deadline,
    ) -> Option<(String, CallApprovalDecision)> {
        let view = self.context.view.load_full();
        let guards = view.about(
            GuardPlace::Approvals,
            CallRoute::of(call),
            GuardedTool::Named(&approval.tool),
        );
        for guard in guards {
            let Some(webhook) = &guard.definition.webhook else {
                continue;
            };
            let event = WebhookEvent {
                kind: "approval.pending",
                timestamp: clock::precise().to_string(),
                data: approval,
            };
            match webhook::ask(webhook, &self.context.vault, &event, deadline).await {
                Ok(WebhookVerdict { action, reason, .. }) => {
                    let approved = match action {
                        VerdictAction::Approve => true,
                        VerdictAction::Reject | VerdictAction::Refuse => false,
                        VerdictAction::Allow | VerdictAction::Change => continue,
                    };
                    let by = format!("webhook {}", guard.name);
                    return Some((by, CallApprovalDecision { approved, reason }));
                }
                Err(error) => {
                    tracing::warn!(guard = guard.name, %error, "the webhook of a guard is not available")
                }
            }
        }
        None
    }
}

/// The reason for a refusal if the webhook of a guard does not respond. The cause may name internal hosts, so only administrators see it.
fn unavailable(guard: &str, cause: &str, is_admin: bool) -> String {
    if is_admin {
        format!(
            "the webhook of guard {guard:?} failed ({cause}). Correct the cause, or change the guard with \
             `troupe guard set {guard}`"
        )
    } else {
        format!("the webhook of guard {guard:?} failed; ask an administrator for the cause")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_administrators_see_why_a_guard_is_unavailable() {
        let cause = "secret `checks` does not exist";
        assert!(unavailable("check", cause, true).contains(cause));
        assert!(!unavailable("check", cause, false).contains(cause));
    }
}
