//! Which calls of a turn are long calls. Their records decide, because the setting of a tool may change during a call.

use troupe_protocol::conversation::Turn;
use troupe_protocol::id::ConversationId;

use crate::service::context::ConversationContext;
use crate::service::reconciler::ReconcilerMessage;
use crate::state::ConversationState;
use troupe_tool_calls::long;

impl ConversationContext {
    fn has_record(&self, turn: &Turn, number: u32) -> bool {
        let call = self.services.caller.upstreams().zip(long::id_of(turn, number));
        call.is_some_and(|(upstreams, id)| long::last_round(upstreams, id).is_some())
    }

    /// Whether the running turn has begun a long call, which may have ended.
    pub(crate) fn has_long_calls(&self, state: &ConversationState) -> bool {
        let turn = state.running_turn();
        turn.is_some_and(|turn| (0..turn.calls.len() as u32).any(|number| self.has_record(turn, number)))
    }

    /// The numbers of the long calls for which the running turn waits.
    pub(crate) fn open_long_calls(&self, state: &ConversationState) -> Vec<u32> {
        let Some(turn) = state.running_turn() else {
            return Vec::new();
        };
        let calls = (0..).zip(&turn.calls);
        let open = calls.filter(|(number, call)| !call.is_over() && self.has_record(turn, *number));
        open.map(|(number, _)| number).collect()
    }

    /// Cancels the long calls of the running turn, also those whose record is not written yet. The reconciler does it, because the
    /// conversation's actor may stop first.
    pub(crate) fn cancel_long_calls(&self, state: &ConversationState) {
        let Some(turn) = state.running_turn() else {
            return;
        };
        for (number, call) in (0..).zip(&turn.calls) {
            let is_long =
                self.services.caller.is_long(&call.server, &call.tool) || self.has_record(turn, number);
            if let Some(id) = long::id_of(turn, number)
                && is_long
                && !call.is_over()
            {
                // A refused message becomes a dead letter; the call then stays in the list of running calls.
                let _ = self.reconciler.tell(ReconcilerMessage::CancelLongCall(id));
            }
        }
    }

    /// The stored state of a conversation with an unfinished turn, on any node. Reads the disk.
    pub(crate) fn unfinished_state(&self, id: ConversationId) -> Option<ConversationState> {
        self.trees.unfinished_of(id).ok().flatten()?;
        self.trees.steps(id).ok().map(ConversationState::rebuild)
    }
}
