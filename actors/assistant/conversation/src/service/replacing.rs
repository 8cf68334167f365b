//! Questions that replace earlier ones: a question that is edited or repeated.
//!
//! The first step of the new turn names the turn that it replaces, so that one write does both. The steps of replaced turns are
//! removed afterwards; until then they count for nothing. A turn that may have changed something is not removed: it stays, marked as
//! replaced, so that neither the person nor the model can overlook the change.

use troupe_protocol::conversation::ChatClientInfo;
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::TurnId;

use crate::state::{ConversationState, TurnEffect};

/// What a new question replaces.
pub(crate) struct ReplacedTurns {
    /// The former conversation, in case the question cannot be stored.
    pub before: ConversationState,
    pub first: TurnId,
    /// The turns to delete.
    pub turns: Vec<TurnId>,
}

/// Stores with the question which turn it replaces, and its client.
pub(crate) fn noted(
    mut effects: Vec<TurnEffect>,
    replaced: Option<TurnId>,
    from: Option<&ChatClientInfo>,
) -> Vec<TurnEffect> {
    for effect in &mut effects {
        if let TurnEffect::Write(FlowStep::UserQueryReceived { replaces, client, .. }) = effect {
            *client = from.cloned();
            *replaces = replaced;
        }
    }
    effects
}

#[cfg(test)]
mod tests {
    use troupe_protocol::id::{ConversationId, CorrelationId};
    use troupe_protocol::time::Timestamp;
    use ulid::Ulid;

    use troupe_protocol::event::FlowEvent;

    use super::*;

    fn asked(turn: u128, text: &str, replaces: Option<u128>) -> FlowEvent {
        FlowEvent {
            correlation_id: CorrelationId(1),
            conversation_id: ConversationId::from_ulid(Ulid(1)),
            turn_id: TurnId::from_ulid(Ulid(turn)),
            at: Timestamp::from_unix_ms(0),
            step: FlowStep::UserQueryReceived {
                text: text.to_owned(),
                replaces: replaces.map(|turn| TurnId::from_ulid(Ulid(turn))),
                client: None,
            },
        }
    }

    #[test]
    fn a_replaced_turn_and_those_after_it_do_not_count() {
        let steps = vec![
            asked(1, "one", None),
            asked(2, "two", None),
            asked(3, "three", None),
            asked(4, "two, again", Some(2)),
            asked(5, "four", None),
        ];
        let state = ConversationState::rebuild(steps);
        let questions: Vec<&str> = state.turns().map(|turn| turn.question.as_str()).collect();
        assert_eq!(questions, ["one", "two, again", "four"]);
    }
}
