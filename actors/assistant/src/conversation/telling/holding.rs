//! Steps that wait to share a write with the next ones.
//!
//! A write takes up to three round trips between nodes and a sync on each. While the phrasebook leads a turn and its calls only read,
//! nothing is lost if the turn is run again, so it goes on before its steps are stored. Neither the person who asked nor a watcher
//! hears of a step before it is stored.

use std::time::Duration;

use troupe_protocol::conversation::Turn;
use troupe_protocol::event::{FlowEvent, FlowStep};

use crate::conversation::ConversationMessage;
use crate::conversation::actor::ConversationActor;
use crate::conversation::storage::contents::PreparedContent;
use troupe_runtime::{Context, TimerHandle};

/// The longest that a step waits: people hardly notice it.
const HELD_TIME_MAX: Duration = Duration::from_millis(100);
/// Leaves room in the write for the steps that end the wait.
const HELD_BYTES_MAX: usize = 32 * 1024;

/// Steps that are applied, but neither stored nor published.
#[derive(Default)]
pub(in crate::conversation) struct Held {
    /// Each with the turn as it stood after the step.
    pub steps: Vec<(FlowEvent, Turn)>,
    /// What is stored together with them.
    pub content: Option<PreparedContent>,
    bytes: usize,
    timer: Option<TimerHandle>,
}

impl Held {
    /// Whether the question itself is among them.
    pub fn has_question(&self) -> bool {
        let first = self.steps.first();
        first.is_some_and(|(event, _)| matches!(event.step, FlowStep::UserQueryReceived { .. }))
    }

    /// Ends the wait.
    pub fn release(&mut self) -> Vec<(FlowEvent, Turn)> {
        let Self { steps, timer, .. } = std::mem::take(self);
        if let Some(timer) = timer {
            timer.cancel();
        }
        steps
    }
}

impl ConversationActor {
    /// Applies steps without storing them, if the turn allows that. Returns whether it did.
    pub(in crate::conversation) fn hold(&mut self, events: &[FlowEvent], ctx: &Context<Self>) -> bool {
        let is_end = |event: &FlowEvent| matches!(event.step, FlowStep::AnswerReady { .. });
        if !self.current.as_ref().is_some_and(|current| current.may_hold) || events.iter().any(is_end) {
            return false;
        }
        self.held.bytes += serde_json::to_vec(events).map_or(0, |json| json.len());
        if self.held.bytes > HELD_BYTES_MAX {
            return false;
        }
        for event in events {
            let turn = self.apply(event);
            self.held.steps.extend(turn.map(|turn| (event.clone(), turn)));
        }
        let due = || ctx.send_after(HELD_TIME_MAX, ConversationMessage::StepsDue);
        self.held.timer.get_or_insert_with(due);
        true
    }

    pub(in crate::conversation) async fn store_held(&mut self, ctx: &Context<Self>) {
        if !self.held.steps.is_empty()
            && let Err(error) = self.write(Vec::new()).await
        {
            self.not_written(error, ctx);
        }
        self.acknowledge();
    }

    /// Tells the person who asked whether the question is stored, once that is known.
    pub(in crate::conversation) fn acknowledge(&mut self) {
        if let Some((reply, turn_id)) = self.asker.take_if(|_| !self.held.has_question()) {
            reply.send(self.refusal.take().map_or(Ok(turn_id), |error| Err(error.into())));
        }
    }
}
