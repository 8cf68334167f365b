//! The record of a stored result, and the states of a long call. Pure.
//!
//! Each transition returns whether it applies. The caller writes the changed record under a guard.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::KeyId;
use troupe_protocol::call_approval::ApprovalId;
use troupe_protocol::id::NodeId;
use troupe_protocol::long_call::{LongCall, LongCallId, LongCallState};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;

/// How long a guard's result, or a delivered one, can be read.
pub(super) const READABLE_FOR: Duration = Duration::from_secs(50 * 60);
/// For how long after its end the result of a long call may pass for that of an equal call.
pub(super) const CURRENT_FOR: Duration = Duration::from_secs(3 * 60);

/// The record of a stored result.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StoredResult {
    /// The node that made the call. Before format 7, it has the content, and is replaced when it leaves.
    pub node: NodeId,
    /// Before format 7: the node that copies the content.
    pub copy: Option<NodeId>,
    /// The file with the content; empty if there is none.
    pub blob: String,
    /// Size of the content.
    pub bytes: Option<u64>,
    /// The identity of the caller.
    pub identity: String,
    pub server: ServerName,
    /// Only for the result of a guard; a call has its own. Absent in records of releases before 0.5.
    pub server_registered_at: Option<Timestamp>,
    pub tool: String,
    pub expires_at: Timestamp,
    /// Only for the result of a guard: the connected client that made the call.
    pub connected_client: Option<KeyId>,
    /// Absent for the result of a guard.
    pub call: Option<LongCallRecord>,
}

/// A long call.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LongCallRecord {
    pub id: LongCallId,
    pub server: ServerName,
    /// Tells the server from a later one with the same name.
    pub server_registered_at: Option<Timestamp>,
    pub tool: String,
    /// The same for equal calls.
    pub digest: String,
    /// Name of the user, or of a principal without a user.
    pub caller: String,
    /// The confined key or connected client that made the call.
    pub confined_key: Option<KeyId>,
    /// The node through which the call came.
    pub entry: NodeId,
    /// The node that has claimed the call.
    pub runner: Option<NodeId>,
    pub began_at: Timestamp,
    /// Has no effect while a runner works on the call.
    pub expires_at: Timestamp,
    pub stage: LongCallStage,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_delivered: bool,
    /// Whether the caller has made a change at the server since this call was sent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub precedes_change: bool,
}

/// Why the result of a long call must not pass for that of an equal call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OutdatedReason {
    /// The call ended more than a few minutes ago.
    ByAge,
    /// The caller has made a change at the server since the call was sent.
    ByChange,
}

/// How far a long call is.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LongCallStage {
    /// Certainly not sent.
    Pending,
    /// Certainly not sent. `sealed` is what another node needs to make the call.
    WaitingForApproval { approval: ApprovalId, sealed: String },
    /// May have been sent.
    Running,
    Ended {
        state: LongCallState,
        at: Timestamp,
        was_sent: bool,
    },
}

/// What one node knows about a long call. Pinned: nodes of two releases run side by side.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct CallPresence {
    pub has_original_caller: bool,
    /// Whether any caller waits, also one that has joined.
    pub has_caller: bool,
    /// Whether a caller has the result, although the record may not say so yet.
    pub is_delivered: bool,
    /// Progress, total and message.
    pub progress: Option<(f64, Option<f64>, Option<String>)>,
}

impl CallPresence {
    /// What two nodes know together.
    pub fn and(self, other: Self) -> Self {
        Self {
            has_original_caller: self.has_original_caller || other.has_original_caller,
            has_caller: self.has_caller || other.has_caller,
            is_delivered: self.is_delivered || other.is_delivered,
            progress: self.progress.or(other.progress),
        }
    }

    pub fn lets_join(&self) -> bool {
        !self.has_original_caller && !self.is_delivered
    }
}

impl StoredResult {
    /// Whether this node has the content, or is to copy it.
    pub(super) fn is_on(&self, node: NodeId) -> bool {
        !self.blob.is_empty() && (self.node == node || self.copy == Some(node))
    }

    pub(super) fn is_expired(&self, now: Timestamp) -> bool {
        self.expires_at <= now && !self.call.as_ref().is_some_and(LongCallRecord::is_claimed)
    }

    /// Whether the record belongs to the caller with this identity and confined key.
    pub(super) fn belongs_to(&self, identity: &str, confined_key: Option<KeyId>) -> bool {
        let is_of_other_key =
            |call: &LongCallRecord| confined_key.is_some() && call.confined_key != confined_key;
        self.identity == identity && !self.call.as_ref().is_some_and(is_of_other_key)
    }

    /// The keys in the index.
    pub(super) fn keys(&self) -> Vec<String> {
        let Some(call) = &self.call else {
            return vec![format!("large/{}", self.blob)];
        };
        let mut keys = Vec::new();
        if !call.is_delivered {
            keys.push(format!("undelivered/{}/{}", call.digest, call.id));
        }
        if !call.has_ended() {
            keys.push(format!("unfinished/{}/{}", self.identity, call.id));
        } else if !call.is_delivered {
            keys.push(format!("unread/{}/{}", self.identity, call.id));
        }
        keys
    }
}

impl LongCallRecord {
    pub fn has_ended(&self) -> bool {
        matches!(self.stage, LongCallStage::Ended { .. })
    }

    /// Whether the call is certainly not sent, and may still be.
    pub fn is_pending(&self) -> bool {
        matches!(
            self.stage,
            LongCallStage::Pending | LongCallStage::WaitingForApproval { .. }
        )
    }

    /// Whether the server may have received the call.
    pub fn may_be_sent(&self) -> bool {
        matches!(
            self.stage,
            LongCallStage::Running | LongCallStage::Ended { was_sent: true, .. }
        )
    }

    pub(super) fn outdated(&self, now: Timestamp) -> Option<OutdatedReason> {
        if self.precedes_change {
            return Some(OutdatedReason::ByChange);
        }
        match self.stage {
            LongCallStage::Ended { at, .. } if at.plus(CURRENT_FOR) < now => Some(OutdatedReason::ByAge),
            _ => None,
        }
    }

    /// Whether the record has to note a change that the caller makes now. A call that is not sent yet will see that change.
    pub(super) fn awaits_changes(&self) -> bool {
        self.may_be_sent() && !self.is_delivered && !self.precedes_change
    }

    /// Whether the call waits for a node to claim it. Any caller that waits for the call may start it.
    pub fn needs_runner(&self) -> bool {
        self.is_pending() && self.runner.is_none()
    }

    /// Whether a runner works on the call.
    pub fn is_claimed(&self) -> bool {
        !self.has_ended() && self.runner.is_some()
    }

    pub fn approval(&self) -> Option<ApprovalId> {
        match self.stage {
            LongCallStage::WaitingForApproval { approval, .. } => Some(approval),
            _ => None,
        }
    }

    pub fn state(&self) -> LongCallState {
        match self.stage {
            LongCallStage::WaitingForApproval { .. } => LongCallState::WaitingForApproval,
            LongCallStage::Pending | LongCallStage::Running => LongCallState::Running,
            LongCallStage::Ended { state, .. } => state,
        }
    }

    /// The call as the API shows it, without its progress.
    pub fn shown(&self) -> LongCall {
        let ended_at = match self.stage {
            LongCallStage::Ended { at, .. } => Some(at),
            _ => None,
        };
        LongCall {
            id: self.id,
            server: self.server.clone(),
            tool: self.tool.clone(),
            caller: self.caller.clone(),
            node: self.runner.unwrap_or(self.entry),
            state: self.state(),
            began_at: self.began_at,
            ended_at,
            expires_at: ended_at.map(|_| self.expires_at),
            approval: self.approval(),
            progress: None,
            is_delivered: self.is_delivered,
        }
    }

    pub(super) fn claim(&mut self, runner: NodeId) -> bool {
        let applies = self.needs_runner();
        if applies {
            self.runner = Some(runner);
        }
        applies
    }

    /// Moves a call to a stage before its end. A runner leaves `Running` only if its server has certainly not received the call.
    pub(super) fn advance(&mut self, runner: NodeId, stage: LongCallStage) -> bool {
        let applies = self.runner == Some(runner) && !self.has_ended();
        if applies {
            self.stage = stage;
            self.precedes_change = false;
        }
        applies
    }

    pub(super) fn note_change(&mut self) -> bool {
        let applies = self.awaits_changes();
        if applies {
            self.precedes_change = true;
        }
        applies
    }

    /// Whether this runner may still end the call. One that was only cut off replaces an unknown outcome.
    pub(super) fn is_run_by(&self, runner: NodeId) -> bool {
        self.runner == Some(runner) && (!self.has_ended() || self.state() == LongCallState::Unknown)
    }

    pub(super) fn end(&mut self, state: LongCallState, now: Timestamp, retention: Duration) {
        self.stage = LongCallStage::Ended {
            state,
            at: now,
            was_sent: !self.is_pending(),
        };
        self.expires_at = now.plus(retention);
    }

    /// The runner is gone: a call that was sent has an unknown outcome, and any other needs a new runner.
    pub(super) fn lose(&mut self, runner: NodeId, now: Timestamp, retention: Duration) -> bool {
        if self.runner != Some(runner) || self.has_ended() {
            return false;
        }
        if self.is_pending() {
            self.runner = None;
        } else {
            self.end(LongCallState::Unknown, now, retention);
        }
        true
    }

    pub(super) fn deliver(&mut self, now: Timestamp) -> bool {
        let applies = self.has_ended() && !self.is_delivered;
        if applies {
            self.is_delivered = true;
            self.expires_at = self.expires_at.min(now.plus(READABLE_FOR));
        }
        applies
    }

    pub(super) fn expire(&mut self, now: Timestamp) -> bool {
        let applies = self.has_ended() && self.expires_at > now;
        if applies {
            self.is_delivered = true;
            self.expires_at = now;
        }
        applies
    }
}
