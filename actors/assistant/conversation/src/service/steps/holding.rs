//! Steps that wait to share a write with the next ones.
//!
//! A write takes about three round trips between nodes, and a sync and processor time on each. While the calls of a turn only read,
//! nothing is lost if it is run again, so it goes on before its steps are stored.
//!
//! The phrasebook is quick: its whole turn shares one write, and no watcher hears of a step before that. A language model is slow: its
//! question is stored first, and watchers then see each step at once.

use std::time::Duration;

use troupe_protocol::conversation::Turn;
use troupe_protocol::event::{FlowEvent, FlowStep};

use super::StepLog;
use crate::ConversationMessage;
use crate::service::actor::ConversationActor;
use crate::storage::contents::{ContentStore, PreparedContent};
use troupe_cluster::ClusterHandle;
use troupe_runtime::{Context, TimerHandle};

/// How long a step waits among nearby nodes: people hardly notice it.
const HELD_TIME_MIN: Duration = Duration::from_millis(100);
/// What distant nodes add: more than a call to a server on another node takes, and no more than the write that is saved.
const HELD_ROUND_TRIPS: u32 = 3;
/// How long a step waits that watchers have seen: the most work that a failure repeats.
const SHOWN_HELD_TIME: Duration = Duration::from_secs(10);
/// Leaves room in the write for the steps that end the wait.
const HELD_BYTES_MAX: usize = 32 * 1024;

/// Whether a turn may go on before its steps are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StepHolding {
    None,
    /// Watchers hear of them once they are stored.
    Unseen,
    /// Watchers hear of them at once. The question is not held.
    Shown,
}

/// Steps that are applied, but not stored.
#[derive(Default)]
pub(crate) struct BufferedSteps {
    /// As they will be stored.
    pub steps: Vec<FlowEvent>,
    /// What is stored together with them.
    pub contents: Vec<PreparedContent>,
    /// What is stored together with the next step.
    pub next_content: Option<PreparedContent>,
    /// Those that watchers have not heard of, each with the turn as it stood after the step.
    unseen: Vec<(FlowEvent, Turn)>,
    bytes: usize,
    timer: Option<TimerHandle>,
}

impl BufferedSteps {
    /// Whether the question itself is among them.
    pub fn has_question(&self) -> bool {
        let first = self.steps.first();
        first.is_some_and(|event| matches!(event.step, FlowStep::UserQueryReceived { .. }))
    }

    /// Ends the wait. Returns the steps that watchers have not heard of.
    pub fn release(&mut self) -> Vec<(FlowEvent, Turn)> {
        let Self { unseen, timer, .. } = std::mem::take(self);
        if let Some(timer) = timer {
            timer.cancel();
        }
        unseen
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
    pub(crate) async fn hold(&mut self, events: &[FlowEvent], ctx: &Context<ConversationActor>) -> bool {
        let holding = self
            .current
            .as_ref()
            .map_or(StepHolding::None, |current| current.holding);
        let is_due = |event: &FlowEvent| {
            matches!(event.step, FlowStep::AnswerReady { .. })
                || (holding == StepHolding::Shown && event.step.starts_work())
        };
        if holding == StepHolding::None || events.iter().any(is_due) {
            return false;
        }
        let (stored, references) = self.shared.trees.contents.extract_results(events).await;
        let contents = references.iter().chain(&self.held.next_content);
        self.held.bytes += contents.map(PreparedContent::bytes).sum::<usize>();
        self.held.bytes += serde_json::to_vec(&stored).map_or(0, |json| json.len());
        if self.held.bytes > HELD_BYTES_MAX {
            return false;
        }
        self.held.contents.extend(references);
        self.held.contents.extend(self.held.next_content.take());
        for (event, stored) in events.iter().zip(stored.into_owned()) {
            let Some(turn) = self.apply(event) else { continue };
            self.held.steps.push(stored);
            if holding == StepHolding::Shown {
                self.announce(event.clone(), turn);
            } else {
                self.held.unseen.push((event.clone(), turn));
            }
        }
        let cluster = &self.shared.services.cluster;
        let time = || {
            if holding == StepHolding::Shown {
                SHOWN_HELD_TIME
            } else {
                held_time(cluster)
            }
        };
        self.held
            .timer
            .get_or_insert_with(|| ctx.send_after(time(), ConversationMessage::StepsDue));
        true
    }

    /// The next step of the turn, and each later one, is stored before anything follows.
    pub(crate) fn stop_holding(&mut self) {
        if let Some(current) = &mut self.current {
            current.holding = StepHolding::None;
        }
    }

    /// The conversation's contents, with those of the held steps.
    pub(crate) fn contents(&self) -> ContentStore {
        self.shared.trees.contents.with_unstored(&self.held.contents)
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
