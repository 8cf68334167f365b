//! Checks of calls and results by all guards.

use serde::Serialize;
use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::Role;
use troupe_protocol::call_approval::{CallApproval, CallApprovalDecision};
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::error::Code;
use troupe_protocol::guard::{Guard, GuardAction, GuardPlace, GuardWebhook};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::limits::WhenUnavailable;
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed_future};
use troupe_secrets::sensitive::{MASK_PREFIX, MaskFindings, MaskPurpose, Masker};

use super::GuardsHandle;
use super::change_notice::{ChangeNotice, with_notice};
use super::definition::{CallRoute, GuardedTool};
use super::error::GuardRefusal;
use super::large::{KEPT_MAX, LargeResult};
use super::screen::HANDLES;
use super::storage::GuardsView;
use super::structured_notice::listed_notices;
use super::webhook::{self, VerdictAction, WebhookEvent, WebhookVerdict};
use crate::CallContext;

/// Larger arguments and results are not checked. They are refused, or noted as too large.
const CHECKED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Larger texts are checked on a thread for long work.
const CHECKED_AT_ONCE_BYTES_MAX: usize = 64 * 1024;
/// Requests whose results webhooks receive.
const WITH_RESULTS: [&str; 5] = [
    method::TOOLS_CALL,
    method::RESOURCES_READ,
    method::PROMPTS_GET,
    method::TASKS_GET,
    method::TASKS_RESULT,
];

const LISTS: [ListKind; 4] = [
    ListKind::Tools,
    ListKind::Prompts,
    ListKind::Resources,
    ListKind::ResourceTemplates,
];

/// The outcome of a check.
#[derive(Debug, Default)]
pub struct CheckOutcome {
    /// The new text; `None` if no guard changed the text.
    pub changed: Option<Box<RawValue>>,
    /// For the record of calls.
    pub notes: Vec<String>,
    /// What each guard has changed, for the caller.
    changes: Vec<String>,
    /// Set if arguments were changed.
    pub notice: Option<ChangeNotice>,
}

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

/// A part of a call that guards check.
struct CheckedPart<'a> {
    request: &'a CallContext<'a>,
    tool: GuardedTool<'a>,
    place: GuardPlace,
    uri_key: [u8; 32],
}

impl GuardsHandle {
    /// Checks the arguments of a call.
    ///
    /// # Errors
    /// [`GuardRefusal`] if a guard refuses the call.
    #[boxed_future]
    pub async fn check_request(
        &self,
        request: &CallContext<'_>,
        deadline: Deadline,
    ) -> Result<CheckOutcome, GuardRefusal> {
        let name = request.name();
        let part = self.part(request, name.as_deref(), GuardPlace::Arguments);
        if !part.has_arguments() {
            let view = self.context.view.load_full();
            let mut checked = CheckOutcome::default();
            if let Some(params) = request.params()
                && matches!(
                    request.method,
                    method::RESOURCES_READ | method::COMPLETION_COMPLETE
                )
            {
                for text in edit::find(params, ["uri", "argument", "context"])
                    .into_iter()
                    .flatten()
                {
                    find(&view, &part, text, &mut checked).await?;
                }
            }
            return Ok(checked);
        }
        let mut checked = self.check(&part, request.arguments(), deadline).await?;
        if let Some((params, arguments)) = request.params().zip(checked.changed.take()) {
            checked.changed = with_arguments(params, &arguments);
            checked.notice = ChangeNotice::of(request.arguments(), &arguments, &checked.changes);
        }
        Ok(checked)
    }

    fn part<'a>(
        &self,
        request: &'a CallContext<'a>,
        name: Option<&'a str>,
        place: GuardPlace,
    ) -> CheckedPart<'a> {
        CheckedPart {
            request,
            tool: GuardedTool::of(request, name),
            place,
            uri_key: self.uri_key(),
        }
    }

    /// Checks the reply of a server, and stores large results. Also returns notes for the record, and the guard that withholds the
    /// reply.
    #[boxed_future]
    pub async fn check_reply(
        &self,
        request: &CallContext<'_>,
        era: Era,
        reply: RawReply,
        deadline: Deadline,
    ) -> (Result<RawReply, UpstreamError>, Vec<String>, Option<Box<Decider>>) {
        let list = LISTS.into_iter().find(|kind| kind.method() == request.method);
        if let (Some(kind), RawReply::Result(_)) = (list, &reply) {
            let page = match kind {
                ListKind::Tools => self.shown_page(request.server, reply),
                _ => reply,
            };
            return (Ok(self.masked_page(request, kind, page)), Vec::new(), None);
        }
        let name = request.name();
        let part = self.part(request, name.as_deref(), GuardPlace::Results);
        let (RawReply::Result(text) | RawReply::Error(text)) = &reply;
        let CheckOutcome {
            changed, mut notes, ..
        } = match self.check(&part, Some(text), deadline).await {
            Ok(checked) => checked,
            Err(GuardRefusal {
                code,
                reason,
                notes,
                decider,
            }) => {
                let withheld = UpstreamError::Withheld {
                    server: request.server.clone(),
                    what: request.subject(),
                    reason,
                    code,
                };
                return (Err(withheld), notes, Some(decider));
            }
        };
        let reply = match (reply, changed) {
            (RawReply::Result(_), Some(changed)) => RawReply::Result(changed),
            (RawReply::Error(_), Some(changed)) => RawReply::Error(changed),
            (reply, None) => reply,
        };
        let RawReply::Result(result) = &reply else {
            return (Ok(reply), notes, None);
        };
        match self.keep(&part, era, result).await {
            Some(link) => {
                notes.push("replaced a large result with a link".to_owned());
                let notices = listed_notices(result).into_iter();
                (Ok(notices.fold(RawReply::Result(link), with_notice)), notes, None)
            }
            None => (Ok(reply), notes, None),
        }
    }

    /// Checks a text with all guards. Sensitive data is searched first, so that webhooks do not receive masked data, and again in what a
    /// webhook has changed.
    async fn check(
        &self,
        part: &CheckedPart<'_>,
        text: Option<&RawValue>,
        deadline: Deadline,
    ) -> Result<CheckOutcome, GuardRefusal> {
        let view = self.context.view.load_full();
        let mut checked = CheckOutcome::default();
        if let Some(text) = text {
            find(&view, part, text, &mut checked).await?;
        }
        let mut is_changed = false;
        for guard in part.guards(&view) {
            let Some(webhook) = guard.definition.webhook.as_ref() else {
                continue;
            };
            if !part.is_for_webhooks(guard) {
                continue;
            }
            let seen = checked.changed.as_deref().or(text);
            if let Some(changed) = self
                .ask(part, guard, webhook, seen, &mut checked.notes, deadline)
                .await?
            {
                checked.changed = Some(changed);
                checked
                    .changes
                    .push(format!("by the webhook of guard {:?}", guard.name));
                is_changed = true;
            }
        }
        if let Some(changed) = checked.changed.take_if(|_| is_changed) {
            let mut again = CheckOutcome::default();
            find(&view, part, &changed, &mut again).await?;
            checked.notes.append(&mut again.notes);
            checked.changes.append(&mut again.changes);
            checked.changed = again.changed.or(Some(changed));
        }
        Ok(checked)
    }

    /// Asks a webhook. Returns the changed text, if there is one.
    async fn ask(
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

    /// Stores a large result. Returns the link that the client gets instead.
    async fn keep(&self, part: &CheckedPart<'_>, era: Era, result: &RawValue) -> Option<Box<RawValue>> {
        let GuardedTool::Named(tool) = part.tool else {
            return None;
        };
        if !part.request.is_tool_call() {
            return None;
        }
        let view = self.context.view.load_full();
        let limits = part
            .guards(&view)
            .filter_map(|guard| guard.definition.keep_results_over_bytes);
        let bytes = result.get().len();
        let is_large = limits.min().is_some_and(|limit| bytes as u64 > limit);
        if !is_large || self.stored_results().large_results() >= KEPT_MAX {
            return None;
        }
        let can_shorten = match edit::find(result, ["content", "structuredContent"]) {
            [content, None] => content.is_some(),
            // The assistant computes with the results of built-in tools.
            [_, Some(_)] => !part.request.server.is_builtin(),
        };
        if !can_shorten {
            return None;
        }
        match self.stored_results().keep(part.request, tool, result).await {
            Ok((id, expires_at)) => Some(LargeResult { tool, result }.link(&id, expires_at, era)),
            Err(error) => {
                tracing::warn!(server = %part.request.server, tool, %error, "cannot replace a large result with a link; the caller receives the whole result");
                None
            }
        }
    }
}

impl CheckedPart<'_> {
    fn guards<'a>(&'a self, view: &'a GuardsView) -> impl Iterator<Item = &'a Guard> {
        view.about(self.place, CallRoute::of(self.request), self.tool)
    }

    /// A guard that refuses this part. `what` ends with the word that precedes "the arguments" or "the results".
    fn decider(&self, guard: &Guard, what: &str) -> Box<Decider> {
        let mut reason = format!("guard {:?} {what} the {}", guard.name, self.place);
        if self.place == GuardPlace::Results {
            reason.push_str(", after the server had run the call");
        }
        Decider::boxed(DeciderKind::Guard, &guard.name, reason)
    }

    /// Whether the request has arguments that guards can change.
    fn has_arguments(&self) -> bool {
        matches!(self.request.method, method::TOOLS_CALL | method::PROMPTS_GET)
    }

    /// A webhook for some tools receives only what certainly belongs to these.
    fn is_for_webhooks(&self, guard: &Guard) -> bool {
        let is_certain = guard.definition.tools.is_empty() || !matches!(self.tool, GuardedTool::Any);
        is_certain && WITH_RESULTS.contains(&self.request.method)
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

/// Searches a text for sensitive data with all guards that find data.
async fn find(
    view: &GuardsView,
    part: &CheckedPart<'_>,
    text: &RawValue,
    checked: &mut CheckOutcome,
) -> Result<(), GuardRefusal> {
    let guards = part
        .guards(view)
        .filter(|guard| !guard.definition.find.is_empty());
    for guard in guards {
        let action = match guard.definition.action.at(part.place) {
            // A masked address or beginning of a word would ask for something else.
            GuardAction::Mask if part.place == GuardPlace::Arguments && !part.has_arguments() => {
                GuardAction::Refuse
            }
            action => action,
        };
        let seen = checked.changed.as_deref().unwrap_or(text).get();
        let refused = |what: &str| GuardRefusal {
            code: Code::GuardRefused,
            reason: format!(
                "guard {:?} found sensitive data ({what}) in the {}{}",
                guard.name,
                part.place,
                match part.place {
                    GuardPlace::Arguments => "; remove the data and repeat the call",
                    GuardPlace::Results | GuardPlace::Approvals => "",
                }
            ),
            notes: vec![format!("{}: refused {what} in {}", guard.name, part.place)],
            decider: part.decider(guard, &format!("found {what} in")),
        };
        if let Some(mask) = returned_mask(guard, part, text) {
            let reason = format!(
                "guard {:?} found its mask {mask} in the arguments, and the tool would use that in place of the data; leave the \
                 masked part out, and repeat the call",
                guard.name
            );
            return Err(GuardRefusal {
                reason,
                ..refused("a mask")
            });
        }
        let Some(found) = look_through(seen, guard, part).await else {
            match action {
                GuardAction::Note => checked.notes.push(format!(
                    "{}: skipped {} of more than {CHECKED_BYTES_MAX} bytes",
                    guard.name, part.place
                )),
                GuardAction::MaskResults | GuardAction::Mask | GuardAction::Refuse => {
                    let reason = format!(
                        "the {} exceed the {CHECKED_BYTES_MAX} bytes that guard {:?} can check; send or request less data",
                        part.place, guard.name
                    );
                    return Err(GuardRefusal {
                        reason,
                        ..refused("too much text to check")
                    });
                }
            }
            continue;
        };
        let MaskFindings { data, masked } = found;
        let Some(masked) = masked else { continue };
        let data: Vec<String> = data.iter().map(ToString::to_string).collect();
        let data = data.join(", ");
        match action {
            GuardAction::Refuse => return Err(refused(&data)),
            GuardAction::Note => checked
                .notes
                .push(format!("{}: found {data} in {}", guard.name, part.place)),
            GuardAction::MaskResults | GuardAction::Mask => {
                checked
                    .notes
                    .push(format!("{}: masked {data} in {}", guard.name, part.place));
                checked
                    .changes
                    .push(format!("guard {:?} masked {data}", guard.name));
                let masked = RawValue::from_string(masked);
                checked.changed = Some(masked.map_err(|_| refused(&data))?);
            }
        }
    }
    Ok(())
}

/// A mask of this guard in the arguments. A caller that reads a file and writes it back would replace the data with it.
fn returned_mask(guard: &Guard, part: &CheckedPart<'_>, text: &RawValue) -> Option<String> {
    let is_checked = guard.definition.action == GuardAction::MaskResults
        && part.place == GuardPlace::Arguments
        && part.request.is_tool_call();
    if !is_checked {
        return None;
    }
    let mut masks = guard
        .definition
        .find
        .iter()
        .map(|data| format!("{MASK_PREFIX}{data}]"));
    masks.find(|mask| text.get().contains(mask))
}

/// Nothing if the text is too large.
async fn look_through(text: &str, guard: &Guard, part: &CheckedPart<'_>) -> Option<MaskFindings> {
    if text.len() > CHECKED_BYTES_MAX {
        return None;
    }
    let wanted = guard.definition.find.clone();
    let uri_key = part.uri_key;
    let place = part.place;
    let look = move |text: &str| {
        let masker = Masker {
            wanted: &wanted,
            purpose: MaskPurpose::Guard(&uri_key),
            spared: if place == GuardPlace::Results {
                &HANDLES
            } else {
                &[]
            },
        };
        masker.json(text)
    };
    if text.len() <= CHECKED_AT_ONCE_BYTES_MAX {
        return Some(look(text));
    }
    let text = text.to_owned();
    blocking(move || look(&text)).await.ok()
}

fn with_arguments(params: &RawValue, arguments: &RawValue) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![("arguments", arguments.get().into())],
        remove: Vec::new(),
    };
    RawValue::from_string(edit::with_members(params, &edits)?).ok()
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
