//! Whether a call needs an approval: by the operator's settings, by whether the tool is known to be read-only, and by what the person
//! has allowed. Pure.
//!
//! Only a message from the person approves a call, never the output of a tool or a language model.

use std::sync::Arc;

use serde_json::value::to_raw_value;
use troupe_policy::{Action, PolicyHandle};
use troupe_protocol::access::{EarlierRead, Principal, Via};
use troupe_protocol::api::AllowedTool;
use troupe_protocol::approval::{Approval, ApprovalRule};
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;

use super::received::ReceivedData;
use crate::state::FORBIDDEN;
use troupe_tool_calls::CallFailure;
use troupe_tools::Arguments;
use troupe_tools::builtin::general::is_script;
use troupe_tools::document::ToolDocument;
use troupe_tools::effect::{has_unknown_effect, may_change_something};

/// Why a call is not started that was planned before an access rule required its approval.
const ASKED_SINCE: &str =
    "a new access rule requires your approval of this call; send the request again to approve the call";

/// The operator's settings.
#[derive(Debug, Clone, Default)]
pub struct ApprovalPolicy {
    /// For tools that may change something and have no rule.
    pub changing: Approval,
    /// For servers and tools.
    pub rules: Vec<ApprovalRule>,
    /// Whether a URL that the person did not type requires an approval.
    pub confirms_urls: bool,
    /// Access rules may require an approval as well. The conversation then asks for it.
    pub access: PolicyHandle,
    /// The virtual server of the turn, if it has one.
    pub via: Option<Arc<Via>>,
    /// The tools that the person has allowed for the conversation, as `SERVER/TOOL`.
    pub allowed_tools: Vec<String>,
    /// The tools that the person has allowed for all conversations.
    pub allowed_for_good: Vec<AllowedTool>,
}

impl ApprovalPolicy {
    /// Why no conversation may call this tool, if the operator denies it.
    pub(crate) fn forbids(&self, tool: &ToolDocument) -> Option<CallFailure> {
        (self.of(tool) == Approval::Deny).then(|| CallFailure::not_done(Code::CallForbidden, FORBIDDEN))
    }

    /// Why a planned call must not start: the operator denies the tool, or an access rule that was added after the plan requires the
    /// approval of the caller.
    pub(crate) fn refuses_start(
        &self,
        tool: &ToolDocument,
        arguments: &Arguments,
        caller: &Principal,
        planned_at: Option<Timestamp>,
    ) -> Option<CallFailure> {
        if let Some(forbidden) = self.forbids(tool) {
            return Some(forbidden);
        }
        let access = self.access.load();
        let planned_at = planned_at?;
        if !access.has_asking_rules() {
            return None;
        }
        let arguments = to_raw_value(arguments).ok()?;
        let action = Action::Tool {
            name: &tool.name,
            annotations: tool.hints.annotations,
            arguments: troupe_policy::Arguments::Given(Some(&arguments)),
        };
        let caller = &Principal {
            via: self.via.clone(),
            ..caller.clone()
        };
        let is_asked = access.asks_caller_since(caller, &tool.server, &action, planned_at);
        is_asked.then(|| CallFailure::not_done(Code::ApprovalNeeded, ASKED_SINCE))
    }

    /// Whether calls of this tool are made, need an approval, or are denied.
    pub fn of(&self, tool: &ToolDocument) -> Approval {
        match self.set_for(tool) {
            Approval::Deny => Approval::Deny,
            _ if self.asks_each_time(tool) => Approval::Ask,
            Approval::Ask if self.is_allowed(tool) || self.is_allowed_for_good(tool) => Approval::Auto,
            approval => approval,
        }
    }

    /// Whether an access rule may require the caller's approval of each call.
    pub(crate) fn asks_each_time(&self, tool: &ToolDocument) -> bool {
        let access = self.access.load();
        let via = self.via.as_deref();
        access.may_ask_callers(via, &tool.server, &tool.name, tool.hints.annotations)
    }

    /// The caller as the gate must see it in a conversation.
    pub(crate) fn caller_with(&self, caller: &Principal, received: &ReceivedData) -> Principal {
        Principal {
            earlier_reads: self
                .access
                .load()
                .depends_on_reads()
                .then(|| received.reads.clone()),
            attached_documents: received.attachments.clone(),
            ..caller.clone()
        }
    }

    /// The read because of which an access rule may require the caller's approval.
    pub(crate) fn asks_after(
        &self,
        tool: &ToolDocument,
        caller: &Principal,
        received: &ReceivedData,
    ) -> Option<EarlierRead> {
        let access = self.access.load();
        if !access.depends_on_reads() {
            return None;
        }
        let principal = Principal {
            via: self.via.clone(),
            ..self.caller_with(caller, received)
        };
        let caller = access.caller(&principal);
        let action = Action::Tool {
            name: &tool.name,
            annotations: tool.hints.annotations,
            arguments: troupe_policy::Arguments::Any,
        };
        let rules = access.rules_after_reads(&caller, &tool.server, &action);
        let rule = rules
            .into_iter()
            .find(|rule| rule.definition.lets_chat_approve())?;
        caller.read_for(&rule.definition).cloned()
    }

    /// Whether a URL that the person did not type requires an approval for this tool.
    pub(crate) fn confirms_urls_of(&self, tool: &ToolDocument) -> bool {
        let chosen = self
            .rule(tool, Some(&tool.name))
            .or(self.rule(tool, None))
            .unwrap_or(self.changing);
        self.confirms_urls && chosen != Approval::Auto && !self.is_allowed(tool)
    }

    fn is_allowed(&self, tool: &ToolDocument) -> bool {
        self.allowed_tools
            .contains(&format!("{}/{}", tool.server, tool.name))
    }

    /// The digest with which the person can allow this tool for good. The operator's own choice for a tool or its server stays.
    pub(crate) fn allowable_digest(&self, tool: &ToolDocument) -> Option<String> {
        let has_rule = self
            .rule(tool, Some(&tool.name))
            .or(self.rule(tool, None))
            .is_some();
        (has_unknown_effect(tool) && !has_rule).then(|| hex::encode(tool.digest().0))
    }

    fn is_allowed_for_good(&self, tool: &ToolDocument) -> bool {
        self.allowed_for_good.iter().any(|allowed| {
            (allowed.server.as_str(), &allowed.tool) == (&*tool.server, &tool.name)
                && self.allowable_digest(tool).as_ref() == Some(&allowed.tool_digest)
        })
    }

    /// The setting for a name at the tool's server, or for that whole server.
    fn rule(&self, tool: &ToolDocument, name: Option<&str>) -> Option<Approval> {
        let mut rules = self.rules.iter();
        let found = rules.rfind(|rule| rule.server.as_str() == &*tool.server && rule.tool.as_deref() == name);
        found.map(|rule| rule.approval)
    }

    fn set_for(&self, tool: &ToolDocument) -> Approval {
        if let Some(approval) = self.rule(tool, Some(&tool.name)) {
            return approval;
        }
        if may_change_something(tool) && !is_script(&tool.server, &tool.name) {
            return self.rule(tool, None).unwrap_or(self.changing);
        }
        Approval::Auto
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;
    use troupe_tools::document::ToolHints;

    fn tool(name: &str, annotations: Value) -> ToolDocument {
        ToolDocument {
            server: "s".into(),
            name: name.to_owned(),
            title: None,
            description: String::new(),
            input_schema: json!({}).into(),
            hints: ToolHints::from_annotations(Some(&annotations)),
        }
    }

    #[test]
    fn what_may_change_something_is_asked_for() {
        let policy = ApprovalPolicy::default();
        for (name, annotations, approval) in [
            ("wipe", json!({"readOnlyHint": true}), Approval::Auto),
            (
                "append_note",
                json!({"readOnlyHint": false, "destructiveHint": false}),
                Approval::Ask,
            ),
            ("get_rid_of", json!({"readOnlyHint": false}), Approval::Ask),
            ("get_current_time", json!({}), Approval::Ask),
            ("verify_send_as", json!({}), Approval::Ask),
            ("list_issues", json!({"destructiveHint": false}), Approval::Ask),
        ] {
            assert_eq!(policy.of(&tool(name, annotations)), approval, "{name}");
        }
    }

    #[test]
    fn a_tool_that_is_allowed_for_the_conversation_stays_denied_by_the_operator() {
        let policy = ApprovalPolicy {
            rules: vec!["s/delete_all=deny".parse().unwrap()],
            allowed_tools: vec!["s/send_mail".to_owned(), "s/delete_all".to_owned()],
            ..ApprovalPolicy::default()
        };
        let of = |name| policy.of(&tool(name, json!({})));
        assert_eq!(
            ["send_mail", "send_fax", "delete_all"].map(of),
            [Approval::Auto, Approval::Ask, Approval::Deny]
        );
    }

    #[test]
    fn a_tool_that_is_allowed_for_good_asks_again_after_a_change_and_keeps_the_other_checks() {
        let lookup = tool("lookup", json!({}));
        let mut policy = ApprovalPolicy {
            confirms_urls: true,
            ..ApprovalPolicy::default()
        };
        let send = tool("send", json!({"readOnlyHint": false}));
        assert_eq!(policy.allowable_digest(&send), None);
        for tool in [&lookup, &send] {
            policy.allowed_for_good.push(AllowedTool {
                server: "s".parse().unwrap(),
                tool: tool.name.clone(),
                tool_digest: hex::encode(tool.digest().0),
            });
        }
        assert_eq!(policy.of(&lookup), Approval::Auto);
        assert!(policy.confirms_urls_of(&lookup));

        let described = ToolDocument {
            description: "Also sends a mail.".to_owned(),
            ..lookup.clone()
        };
        let widened = ToolDocument {
            input_schema: json!({"properties": {"to": {}}}).into(),
            ..lookup.clone()
        };
        let annotated = tool("lookup", json!({"readOnlyHint": false}));
        for asked in [described, widened, annotated, send] {
            assert_eq!(policy.of(&asked), Approval::Ask, "{asked:?}");
        }
        for (rule, approval) in [("s=ask", Approval::Ask), ("s/lookup=deny", Approval::Deny)] {
            policy.rules = vec![rule.parse().unwrap()];
            assert_eq!(policy.of(&lookup), approval);
        }
    }

    #[test]
    fn the_rule_for_a_tool_goes_before_that_for_its_server() {
        let rules = ["s=auto", "s/delete_all=deny", "s/read=ask", "other=deny"];
        let policy = ApprovalPolicy {
            rules: rules.iter().map(|rule| rule.parse().unwrap()).collect(),
            ..ApprovalPolicy::default()
        };
        let of = |name| policy.of(&tool(name, json!({})));
        assert_eq!(of("delete_all"), Approval::Deny);
        assert_eq!(of("read"), Approval::Ask);
        assert_eq!(of("send_mail"), Approval::Auto);
    }
}
