//! Steps that wait to share a write with the next ones.
//!
//! A write takes about three round trips between nodes and a sync on each. While the phrasebook leads a turn and its calls only read,
//! nothing is lost if the turn is run again, so it goes on before its steps are stored. Neither the person who asked nor a watcher
//! hears of a step before it is stored.

use std::time::Duration;

use troupe_protocol::conversation::Turn;
use troupe_protocol::event::{FlowEvent, FlowStep};

use super::StepLog;
use crate::ConversationMessage;
use crate::service::actor::ConversationActor;
use crate::storage::contents::PreparedContent;
use troupe_cluster::ClusterHandle;
use troupe_runtime::{Context, TimerHandle};

/// How long a step waits among nearby nodes: people hardly notice it.
const HELD_TIME_MIN: Duration = Duration::from_millis(100);
/// What distant nodes add: more than a call to a server on another node takes, and no more than the write that is saved.
const HELD_ROUND_TRIPS: u32 = 3;
/// Leaves room in the write for the steps that end the wait.
const HELD_BYTES_MAX: usize = 32 * 1024;

/// Steps that are applied, but neither stored nor published.
#[derive(Default)]
pub(crate) struct BufferedSteps {
    /// Each with the turn as it stood after the step.
    pub steps: Vec<(FlowEvent, Turn)>,
    /// What is stored together with them.
    pub content: Option<PreparedContent>,
    bytes: usize,
    timer: Option<TimerHandle>,
}

impl BufferedSteps {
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

fn held_time(cluster: &ClusterHandle) -> Duration {
    let membership = cluster.membership();
    let distances = membership
        .members
        .keys()
        .filter_map(|node| cluster.distance(*node));
    HELD_TIME_MIN + distances.max().unwrap_or_default() * HELD_ROUND_TRIPS
}

impl StepLog {
    /// Applies steps without storing them, if the turn allows that. Returns whether it did.
    pub(crate) fn hold(&mut self, events: &[FlowEvent], ctx: &Context<ConversationActor>) -> bool {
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
        let cluster = &self.shared.services.cluster;
        let due = || ctx.send_after(held_time(cluster), ConversationMessage::StepsDue);
        self.held.timer.get_or_insert_with(due);
        true
    }

    pub(crate) async fn store_held(&mut self, ctx: &Context<ConversationActor>) {
        if !self.held.steps.is_empty()
            && let Err(error) = self.write(Vec::new()).await
        {
            self.not_written(error, ctx);
        }
        self.acknowledge();
    }

    /// Tells the person who asked whether the question is stored, once that is known.
    pub(crate) fn acknowledge(&mut self) {
        if let Some((reply, turn_id)) = self.asker.take_if(|_| !self.held.has_question()) {
            reply.send(self.refusal.take().map_or(Ok(turn_id), |error| Err(error.into())));
        }
    }
}
