//! The replicated record of an approval, and what becomes of it. Pure.

use std::borrow::Cow;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};
use troupe_protocol::access::{AccessRule, KeyId, NewAccessRule, Principal, Role, RuleId};
use troupe_protocol::call_approval::{
    ApprovalId, ApprovalRequirement, CallApproval, CallApprovalDecision, CallApprovalState,
};
use troupe_protocol::server::ServerName;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::{ApprovalError, canonical::canonical};
use crate::call_records::secrets;
use crate::rules::asking::for_personal_account;
use crate::{ApprovalNeeded, CallContext, Policy};

/// How long a request waits for a decision.
const PENDING_FOR: Duration = Duration::from_hours(24);
/// How long the caller has to make an approved call.
const APPROVED_FOR: Duration = Duration::from_hours(1);
/// How long a rejection is valid. Then the approval of the same call can be requested again.
const REJECTED_FOR: Duration = Duration::from_mins(10);
const REASON_CHARS_MAX: usize = 500;

/// An approval with the identity of the caller.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct ApprovalRecord {
    pub identity: String,
    pub approval: CallApproval,
    /// All rules that cover the call. Records of 0.2 have only `approval.rule`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<RuleId>,
    /// The approvals so far, oldest first. Records of 0.2 have only `approval.decided_by`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    votes: Vec<Vote>,
    /// Whether the caller is an administrator, who can create keys of others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_of_admin: bool,
    /// Whether the call uses a personal account at its server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_personal: bool,
    /// The [confined key](Principal::confined_key) that made the call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confined_key: Option<KeyId>,
}

/// One approval, for all rules that its approver satisfies.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Vote {
    by: String,
    at: Timestamp,
    rules: Vec<RuleId>,
    /// The vote counts while this principal is an approver. Absent for forms, chats and webhooks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    approver: Option<Principal>,
}

/// The sender of a request about approvals.
#[derive(Debug, Clone, Copy)]
pub struct Approver<'a> {
    pub principal: &'a Principal,
    /// Whether the request belongs to a browser session.
    pub in_browser: bool,
}

/// Where a decision comes from.
#[derive(Debug, Clone, Copy)]
pub(super) enum Voter<'a> {
    Request(Approver<'a>),
    /// The caller, in the form of its MCP client.
    Form,
    /// The caller, whom the chat has asked before the call.
    Chat,
    Webhook,
}

/// The key of an approval: a digest of everything that identifies its call, and of the rule that the record names.
fn key_of(identity: &str, server: &ServerName, tool: &str, rule: RuleId, arguments: &str) -> String {
    let mut digest = Sha256::new();
    let rule = rule.to_string();
    for part in [identity, server.as_str(), tool, &rule, arguments] {
        digest.update((part.len() as u64).to_le_bytes());
        digest.update(part);
    }
    hex::encode(digest.finalize())
}

/// A call that requires approval.
pub(super) struct AskedCall<'a> {
    identity: &'a str,
    context: &'a CallContext<'a>,
    tool: String,
    arguments: String,
}

impl<'a> AskedCall<'a> {
    /// # Errors
    /// [`ApprovalError::Unclear`].
    pub fn new(identity: &'a str, context: &'a CallContext<'a>) -> Result<Self, ApprovalError> {
        Ok(Self {
            identity,
            context,
            tool: context.name().unwrap_or_default().into_owned(),
            arguments: canonical(context.arguments())?,
        })
    }

    /// The key of the call's record if the record names this rule.
    pub fn key(&self, rule: RuleId) -> String {
        key_of(
            self.identity,
            self.context.server,
            &self.tool,
            rule,
            &self.arguments,
        )
    }

    /// Whether the record under this key is about this call.
    pub fn has_record(&self, key: &str, record: &ApprovalRecord) -> bool {
        record.identity == self.identity && key == self.key(record.approval.rule)
    }

    /// The new approval, as approvers see it.
    pub fn question(&self, needed: &ApprovalNeeded, is_personal: bool, now: Timestamp) -> ApprovalRecord {
        // A number that no computer can hold is shown as it was written.
        let mut arguments =
            serde_json::from_str(&self.arguments).unwrap_or_else(|_| Value::from(self.arguments.as_str()));
        secrets::mask(&mut arguments);
        // Only administrators see fixed values, in the definition of the virtual server.
        if let Some(via) = &self.context.principal.via {
            let tool = via.names_of(self.context.server.as_str(), &self.tool).next();
            let label = format!("[fixed for {}__{}]", via.name, tool.unwrap_or(&self.tool));
            for name in via.fixed_arguments() {
                if let Some(value) = arguments.get_mut(name) {
                    *value = label.as_str().into();
                }
            }
        }
        ApprovalRecord {
            identity: needed.identity.clone(),
            approval: CallApproval {
                id: ApprovalId::from_ulid(Ulid::generate()),
                state: CallApprovalState::Pending,
                caller: self.context.principal.name.clone(),
                user: needed.user.clone(),
                server: self.context.server.clone(),
                tool: self.tool.clone(),
                arguments,
                after: needed.after.clone(),
                rule: needed.rule,
                requirements: Vec::new(),
                asked_at: now,
                expires_at: now.plus(PENDING_FOR),
                decided_by: None,
                reason: None,
                can_decide: false,
            },
            rules: needed.rules.clone(),
            votes: Vec::new(),
            is_of_admin: self.context.principal.may(Role::Admin),
            is_personal,
            confined_key: self.context.principal.confined_key(),
        }
    }
}

impl ApprovalRecord {
    pub fn is_over(&self, now: Timestamp) -> bool {
        self.approval.expires_at <= now
    }

    pub fn is_pending(&self) -> bool {
        self.approval.state == CallApprovalState::Pending
    }

    /// A stored record without removed rules, and without the votes of former approvers. `None` if the record has expired or has no
    /// rule left. The other methods expect the result.
    pub fn current(mut self, policy: &Policy, now: Timestamp) -> Option<Self> {
        if self.is_over(now) {
            return None;
        }
        if self.rules.is_empty() {
            self.rules.push(self.approval.rule);
            if self.approval.state == CallApprovalState::Approved {
                self.votes.push(Vote {
                    by: self.approval.decided_by.clone().unwrap_or_default(),
                    at: (self.approval.expires_at.as_jiff() - APPROVED_FOR).into(),
                    rules: self.rules.clone(),
                    approver: None,
                });
            }
        }
        self.rules.retain(|rule| policy.rule(*rule).is_some());
        let mut votes = std::mem::take(&mut self.votes);
        for Vote { rules, approver, .. } in &mut votes {
            rules.retain(|rule| {
                let may = |approver: &Principal| {
                    policy.is_known(approver) && self.is_approver(policy, approver, *rule)
                };
                self.rules.contains(rule) && approver.as_ref().is_none_or(may)
            });
        }
        votes.retain(|vote| !vote.rules.is_empty());
        self.votes = votes;
        self.settle(policy);
        (!self.rules.is_empty() && !self.is_over(now)).then_some(self)
    }

    /// Derives the state from the votes. A rejection is final.
    fn settle(&mut self, policy: &Policy) {
        if self.approval.state == CallApprovalState::Rejected {
            return;
        }
        let is_satisfied = self.rules.iter().all(|rule| self.vote_for(*rule).is_some());
        match self.votes.last() {
            Some(last) if is_satisfied => {
                self.approval.state = CallApprovalState::Approved;
                self.approval.expires_at = last.at.plus(APPROVED_FOR);
                self.approval.decided_by = self.shown(policy).approved_by();
            }
            _ => {
                self.approval.state = CallApprovalState::Pending;
                self.approval.decided_by = None;
                self.approval.reason = None;
            }
        }
    }

    fn vote_for(&self, rule: RuleId) -> Option<&Vote> {
        self.votes.iter().find(|vote| vote.rules.contains(&rule))
    }

    /// The record with the rules that have begun to cover its call; `None` if there are none, or the call is rejected.
    pub fn extended(&self, rules: &[RuleId], policy: &Policy, now: Timestamp) -> Option<Self> {
        let mut added = rules.iter().filter(|rule| !self.rules.contains(rule)).peekable();
        if added.peek().is_none() || self.approval.state == CallApprovalState::Rejected {
            return None;
        }
        let mut extended = self.clone();
        extended.rules.extend(added);
        extended.approval.expires_at = now.plus(PENDING_FOR);
        extended.settle(policy);
        Some(extended)
    }

    /// The approval as people see it.
    pub fn shown(&self, policy: &Policy) -> CallApproval {
        let required = |rule: &AccessRule| ApprovalRequirement {
            rule: rule.id,
            approvers: policy.approvers_of(
                &self.definition_of(rule),
                &self.identity,
                self.approval.server.as_str(),
            ),
            in_person: rule.definition.in_person,
            approved_by: self.vote_for(rule.id).map(|vote| vote.by.clone()),
        };
        let named = self.rules.iter().find(|rule| **rule == self.approval.rule);
        CallApproval {
            rule: *named.or(self.rules.first()).unwrap_or(&self.approval.rule),
            requirements: self.access_rules(policy).map(required).collect(),
            ..self.approval.clone()
        }
    }

    pub fn access_rules<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = &'a AccessRule> {
        self.rules.iter().filter_map(|rule| policy.rule(*rule))
    }

    fn is_approver(&self, policy: &Policy, principal: &Principal, rule: RuleId) -> bool {
        let server = self.approval.server.as_str();
        let rule = policy.rule(rule);
        rule.is_some_and(|rule| {
            policy.may_approve(principal, &self.definition_of(rule), &self.identity, server)
        })
    }

    /// The definition that decides who approves this call.
    fn definition_of<'a>(&self, rule: &'a AccessRule) -> Cow<'a, NewAccessRule> {
        if self.is_personal {
            Cow::Owned(for_personal_account(rule))
        } else {
            Cow::Borrowed(&rule.definition)
        }
    }

    /// Whether the principal is an approver of one of the rules.
    pub fn has_approver(&self, policy: &Policy, principal: &Principal) -> bool {
        let mut rules = self.rules.iter();
        rules.any(|rule| self.is_approver(policy, principal, *rule))
    }

    /// The rules without an approval that an approval of this voter satisfies.
    pub fn open_to(&self, policy: &Policy, voter: Voter<'_>) -> Vec<RuleId> {
        let accepts = |rule: &&AccessRule| match voter {
            Voter::Form => rule.definition.lets_caller_approve(),
            Voter::Chat => rule.definition.lets_chat_approve(),
            Voter::Webhook => !rule.definition.in_person,
            Voter::Request(approver) => {
                self.is_approver(policy, approver.principal, rule.id)
                    && (!rule.definition.in_person || self.is_person(policy, approver))
            }
        };
        let open = self.open_rules(policy).filter(accepts);
        open.map(|rule| rule.id).collect()
    }

    fn open_rules<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = &'a AccessRule> {
        self.access_rules(policy)
            .filter(|rule| self.vote_for(rule.id).is_none())
    }

    /// Whether the request belongs to a browser session that the caller's program cannot have opened. A key opens sessions, and
    /// creates further keys: of its user, or as an administrator of every user.
    fn is_person(&self, policy: &Policy, approver: Approver<'_>) -> bool {
        let Approver {
            principal,
            in_browser,
        } = approver;
        let is_within_reach = self.is_of_admin || policy.is_same_caller(principal, &self.identity);
        in_browser && (principal.key_id.is_none() || !is_within_reach)
    }

    /// The record after a decision. One rejection ends the request; an approval counts for all rules that the voter satisfies.
    ///
    /// # Errors
    /// When the call is decided, or the voter can add nothing.
    pub fn decided(
        mut self,
        decision: &CallApprovalDecision,
        voter: Voter<'_>,
        by: &str,
        policy: &Policy,
        now: Timestamp,
    ) -> Result<Self, ApprovalError> {
        let approver = match voter {
            Voter::Request(approver) => Some(approver.principal),
            Voter::Form | Voter::Chat | Voter::Webhook => None,
        };
        if approver.is_some_and(|approver| !self.has_approver(policy, approver)) {
            return Err(ApprovalError::NotApprover);
        }
        if !self.is_pending() {
            return Err(ApprovalError::Decided(self.approval.state));
        }
        if decision.approved {
            let rules = self.open_to(policy, voter);
            if rules.is_empty() {
                return Err(self.why_not(policy, approver));
            }
            self.votes.push(Vote {
                by: by.to_owned(),
                at: now,
                rules,
                approver: approver.cloned(),
            });
        } else {
            self.approval.state = CallApprovalState::Rejected;
            self.approval.expires_at = now.plus(REJECTED_FOR);
            self.approval.decided_by = Some(by.to_owned());
        }
        let reason = decision.reason.as_deref().map(str::trim);
        let reason = reason.filter(|reason| !reason.is_empty());
        self.approval.reason = reason.map(|reason| shortened(reason, REASON_CHARS_MAX));
        self.settle(policy);
        Ok(self)
    }

    /// Why an approval satisfies no further rule.
    fn why_not(&self, policy: &Policy, approver: Option<&Principal>) -> ApprovalError {
        let is_theirs =
            |rule: &AccessRule| approver.is_none_or(|approver| self.is_approver(policy, approver, rule.id));
        if self.open_rules(policy).any(is_theirs) {
            ApprovalError::NotInPerson
        } else {
            ApprovalError::OthersNeeded(self.shown(policy).waits_for().unwrap_or_default())
        }
    }
}
