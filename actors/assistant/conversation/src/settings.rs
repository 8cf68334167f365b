//! The operator's settings for conversations.

use std::time::Duration;

use super::calling::approval::ApprovalPolicy;
use super::state::TurnLimits;
use crate::error::AWAKE_MAX;

/// The operator's settings.
#[derive(Debug, Clone)]
pub struct ConversationSettings {
    /// How long a turn may take, from question to answer.
    pub turn_within: Duration,
    /// Its other limits.
    pub limits: TurnLimits,
    /// Which calls need an approval.
    pub approval: ApprovalPolicy,
    /// Most tokens that a language model is sent of a conversation, estimated.
    pub context_tokens_max: usize,
    /// Most conversation actors of this node, over all users.
    pub active_max: usize,
    /// Most saved conversations of one user.
    pub saved_max: usize,
    /// How long any conversation stays after its last turn; without it, saved ones stay for ever.
    pub retention: Option<Duration>,
}

impl Default for ConversationSettings {
    fn default() -> Self {
        Self {
            turn_within: Duration::from_secs(300),
            limits: TurnLimits::default(),
            approval: ApprovalPolicy::default(),
            context_tokens_max: 200_000,
            active_max: AWAKE_MAX,
            saved_max: 10_000,
            retention: None,
        }
    }
}
