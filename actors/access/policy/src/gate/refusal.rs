//! Why the gate refuses a request.

use troupe_outbound::UpstreamError;
use troupe_protocol::access::RuleId;
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::ServerName;

use super::limit_check::RetryAfter;
use crate::call::ApprovalNeeded;
use crate::rules::decision::{Decision, Policy};

/// Why a request may not enter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallRefused {
    /// No right to do so.
    #[error("access denied: {0}")]
    Denied(String),
    /// A limit is reached.
    #[error("{}", .0.reason)]
    Limited(RetryAfter),
    /// A person has to approve the call first. Nothing was recorded.
    #[error("an access rule requires that a person approves this call first")]
    NeedsApproval(Box<ApprovalNeeded>),
}

/// The error of an access check: why the request is denied, and what has decided so.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccessDenied {
    /// The access rule that decides, if one does.
    pub rule: Option<RuleId>,
    /// Why, in words.
    pub reason: String,
    /// For the record of calls.
    pub decider: Option<Box<Decider>>,
    /// Whether the caller may use the tool with other arguments.
    pub is_for_arguments: bool,
}

impl Coded for CallRefused {
    fn code(&self) -> Code {
        match self {
            Self::Denied(_) => Code::AccessDenied,
            Self::Limited(_) => Code::LimitReached,
            Self::NeedsApproval(_) => Code::ApprovalNeeded,
        }
    }
}

impl CallRefused {
    /// The refusal in the words of the server's callers.
    pub fn into_error(self, server: &ServerName, what: String) -> UpstreamError {
        let server = server.clone();
        match self {
            Self::Denied(reason) => UpstreamError::Denied { server, what, reason },
            Self::NeedsApproval(_) => UpstreamError::Held {
                code: Code::ApprovalNeeded,
                reason: self.to_string(),
                server,
                what,
                approval: None,
            },
            Self::Limited(RetryAfter { after, reason, .. }) => UpstreamError::LimitReached {
                server,
                reason,
                retry_in_ms: u64::try_from(after.as_millis()).unwrap_or(u64::MAX),
            },
        }
    }
}

impl AccessDenied {
    pub(super) fn of(policy: &Policy, decision: Decision, decider: Option<Box<Decider>>) -> Self {
        let reason = match decision.rule.and_then(|rule| policy.rule(rule)) {
            Some(rule) if rule.definition.note.is_empty() => {
                format!("{} (rule {})", decision.reason, rule.id)
            }
            Some(rule) => format!("{} ({})", decision.reason, rule.definition.note),
            None => decision.reason.to_string(),
        };
        Self {
            rule: decision.rule,
            reason,
            decider,
            is_for_arguments: false,
        }
    }

    /// The node cannot check the request. The record gets `cause`, because the reason may quote the request.
    pub(super) fn unchecked(reason: String, cause: &str) -> Self {
        Self {
            rule: None,
            reason,
            decider: Some(Decider::boxed(DeciderKind::Node, "", cause)),
            is_for_arguments: false,
        }
    }
}
