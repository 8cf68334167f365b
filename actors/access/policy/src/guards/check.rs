//! Checks of calls and results by all guards, in their order.

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_protocol::call_record::Decider;
use troupe_protocol::guard::GuardPlace;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_runtime::{Deadline, boxed_future};

use super::GuardsHandle;
use super::change_notice::{ChangeNotice, with_notice};
use super::checked_part::{CheckOutcome, CheckedPart};
use super::definition::GuardedTool;
use super::error::GuardRefusal;
use super::large::{KEPT_MAX, LargeResult};
use super::sensitive_data::find;
use super::structured_notice::listed_notices;
use crate::CallContext;

const LISTS: [ListKind; 4] = [
    ListKind::Tools,
    ListKind::Prompts,
    ListKind::Resources,
    ListKind::ResourceTemplates,
];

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

fn with_arguments(params: &RawValue, arguments: &RawValue) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![("arguments", arguments.get().into())],
        remove: Vec::new(),
    };
    RawValue::from_string(edit::with_members(params, &edits)?).ok()
}
