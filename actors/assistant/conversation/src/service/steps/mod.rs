//! The steps of a conversation: stored, applied, published to watchers, and added to the request's trace.

pub(crate) mod holding;
pub(crate) mod write_failures;

use std::sync::Arc;

use holding::BufferedSteps;
use troupe_protocol::conversation::{Conversation, ConversationEvent, ConversationSummary, Turn};
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::ConversationId;
use troupe_protocol::id::TurnId;
use troupe_protocol::trace::Outcome;
use troupe_runtime::Actor;
use troupe_runtime::ActorError;
use troupe_runtime::Reply;
use troupe_runtime::clock;
use troupe_store::WriteError;
use write_failures::UnwrittenEnd;

use super::actor::ConversationActor;
use super::actor::CurrentTurn;
use super::context::ConversationContext;
use super::context::EventSender;
use crate::messages::ConversationReply;
use crate::state::ConversationState;
use crate::state::wording;
use crate::storage::contents::PreparedContent;
use crate::storage::record::{ConversationRecord, UnfinishedTurn};

/// The steps of one conversation, with the state and the running turn that follow from them.
pub(crate) struct StepLog {
    pub id: ConversationId,
    pub shared: Arc<ConversationContext>,
    pub events: EventSender,
    pub state: ConversationState,
    pub current: Option<CurrentTurn>,
    /// Requests that wait for the end of the running turn, to move the conversation to another node.
    pub resting: Vec<Reply<()>>,
    /// Whether another node has written this actor's next step. Then the actor restarts from the stored steps.
    pub is_overtaken: bool,
    /// The end of the last turn, if watchers have it but the store does not.
    pub unwritten: Option<UnwrittenEnd>,
    pub held: BufferedSteps,
    /// Waits until the question of this turn is stored.
    pub asker: Option<(ConversationReply<TurnId>, TurnId)>,
    /// Why a new turn could not be stored.
    pub refusal: Option<WriteError>,
}

impl StepLog {
    pub fn new(id: ConversationId, shared: Arc<ConversationContext>) -> Self {
        let events = shared.channel(id);
        Self {
            id,
            shared,

            events,
            state: ConversationState::default(),
            current: None,
            resting: Vec::new(),
            is_overtaken: false,
            unwritten: None,
            held: BufferedSteps::default(),
            asker: None,
            refusal: None,
        }
    }

    /// Stores these steps after those that are held, applies them, and publishes all to watchers.
    pub(crate) async fn write(&mut self, new: Vec<FlowEvent>) -> Result<(), WriteError> {
        let Some(current) = &self.current else {
            return Ok(());
        };
        let events: Vec<FlowEvent> = self.held.steps.iter().chain(&new).cloned().collect();
        let first = events.first().filter(|event| event.step.starts_work());
        let begun = first.map(|event| UnfinishedTurn {
            turn_id: event.turn_id,
            principal: current.principal.clone(),
            since: event.at,
            scope: current.scope.clone(),
            instructions: current.instructions.clone(),
            model: current.model.clone(),
        });
        let number = self.steps_stored();
        let mut contents = self.held.contents.clone();
        contents.extend(self.held.next_content.take());
        let summarise = self.summarise(&new);
        let trees = &self.shared.trees;
        let summarised = trees
            .put_steps_with(number, &events, begun.as_ref(), &contents, summarise)
            .await?;
        // Before the steps are published, so that a client that reads the list then finds it up to date.
        if let Some(record) = summarised {
            self.tell_summary(record);
        }
        self.publish(new);
        Ok(())
    }

    /// The number of the running turn's next step on the disk.
    pub(crate) fn steps_stored(&self) -> usize {
        self.state.steps_written() - self.held.steps.len()
    }

    /// Publishes the held steps; then applies and publishes these.
    pub(crate) fn publish(&mut self, new: Vec<FlowEvent>) {
        for (event, turn) in self.held.release() {
            self.announce(event, turn);
        }
        for event in new {
            if let Some(turn) = self.apply(&event) {
                self.announce(event, turn);
            }
        }
    }

    /// Returns the turn as it stands after the step.
    pub(crate) fn apply(&mut self, event: &FlowEvent) -> Option<Turn> {
        self.state.apply(event.clone());
        self.note(event);
        self.state.last_turn().cloned()
    }

    pub(crate) fn store_with_next_step(&mut self, content: Option<PreparedContent>) {
        self.held.next_content = content;
    }

    pub(crate) fn event(&self, step: FlowStep) -> Option<FlowEvent> {
        let current = self.current.as_ref()?;
        Some(FlowEvent {
            correlation_id: current.correlation_id,
            conversation_id: self.id,
            turn_id: current.turn_id,
            at: clock::now(),
            step,
        })
    }

    fn announce(&mut self, event: FlowEvent, turn: Turn) {
        match &event.step {
            FlowStep::UserQueryReceived { .. } => self.tell(ConversationEvent::TurnStarted { turn }),
            FlowStep::AnswerReady { .. } => {
                self.tell_rest_of_answer();
                self.end_current();
                self.tell(ConversationEvent::TurnEnded { turn });
            }
            _ => self.tell(ConversationEvent::TurnChanged { turn }),
        }
        // Sending fails without observers, which is no error.
        let _ = self.shared.flow.send(event);
    }

    /// Publishes a change that is not stored.
    pub(crate) fn tell_change(&self) {
        if let Some(turn) = self.state.last_turn().cloned() {
            self.tell(ConversationEvent::TurnChanged { turn });
        }
    }

    pub(crate) fn end_current(&mut self) {
        self.current = None;
        self.held.release();
        self.resting.drain(..).for_each(|waiting| waiting.send(()));
    }

    fn note(&self, event: &FlowEvent) {
        let problem = match &event.step {
            FlowStep::ContextFailed { problem }
            | FlowStep::McpCallRefused { problem, .. }
            | FlowStep::McpCallFailed { problem, .. } => Some(problem),
            FlowStep::AnswerReady { problem, .. } => problem.as_ref(),
            _ => None,
        };
        let outcome = match problem {
            Some(problem) => Outcome::Failed {
                error: format!("{}: {}", problem.code, problem.title),
            },
            None => Outcome::Done,
        };
        let path = self.shared.supervisor.path().child(self.id);
        let name = (&event.step).into();
        let traces = self.shared.system.traces();
        traces.note(
            event.correlation_id,
            &path,
            ConversationActor::KIND,
            name,
            outcome,
        );
    }

    fn tell(&self, event: ConversationEvent) {
        // Sending fails without watchers, which is no error.
        let _ = self.events.send(Arc::new(event));
    }

    /// Streams the rest of the answer.
    fn tell_rest_of_answer(&self) {
        let Some(current) = &self.current else {
            return;
        };
        let Some(turn) = self.state.last_turn() else {
            return;
        };
        let streamed = current.streamed.lock();
        // If the answer does not begin with the streamed text, the end of the turn corrects it.
        let Some(rest) = turn.answer.strip_prefix(streamed.as_str()) else {
            return;
        };
        let mut offset = streamed.encode_utf16().count() as u32;
        for text in wording::pieces(rest) {
            let units = text.encode_utf16().count() as u32;
            self.tell(ConversationEvent::AnswerChunk {
                turn_id: turn.id,
                offset,
                text,
            });
            offset += units;
        }
    }

    /// The change that brings the conversation's summary up to date once these steps, which are not applied yet, are written.
    pub(crate) fn summarise(&self, steps: &[FlowEvent]) -> impl Fn(&mut ConversationRecord) + use<> {
        let begun = steps.iter().find_map(|event| match &event.step {
            FlowStep::UserQueryReceived { text, .. } => Some(text),
            _ => None,
        });
        let turns = self.state.turns().len() + usize::from(begun.is_some());
        let first_question = self.state.turns().next().map(|turn| &turn.question);
        let title = first_question
            .or(begun)
            .map(|question| wording::title_of(question));
        let updated_at = clock::now();
        move |record| {
            let summary = &mut record.summary;
            summary.turns = turns as u32;
            summary.updated_at = updated_at;
            if summary.title.is_empty() {
                summary.title = title.clone().unwrap_or_default();
            }
        }
    }

    /// Corrects a summary that release 0.1 did not bring up to date before it was killed.
    pub(crate) async fn repair_summary(&mut self) -> Result<(), WriteError> {
        let turns = self.state.turns().len() as u32;
        // Fewer turns than it says: some cannot be read, and are left out.
        let is_right = |record: ConversationRecord| record.summary.turns >= turns;
        if self.shared.record(self.id).is_none_or(is_right) {
            return Ok(());
        }
        let summarise = self.summarise(&[]);
        let repaired = self.shared.trees.change(self.id, |record| {
            let updated_at = record.summary.updated_at;
            summarise(record);
            record.summary.updated_at = updated_at;
        });
        if let Some(record) = repaired.await? {
            self.tell_summary(record);
        }
        Ok(())
    }

    /// Publishes the conversation's new summary.
    pub(crate) fn tell_summary(&self, record: ConversationRecord) {
        let summary = record.summary;
        self.tell(ConversationEvent::SummaryChanged { summary });
    }

    pub(crate) async fn change(
        &mut self,
        change: impl Fn(&mut ConversationSummary),
    ) -> Result<Option<ConversationSummary>, WriteError> {
        let changed = self
            .shared
            .trees
            .change(self.id, |record| change(&mut record.summary));
        let Some(record) = changed.await? else {
            return Ok(None);
        };
        let summary = record.summary.clone();
        self.tell_summary(record);
        Ok(Some(summary))
    }

    /// The conversation, with the streamed part of an unfinished answer.
    pub(crate) fn read(&self) -> Option<Conversation> {
        let summary = self.shared.record(self.id)?.summary;
        let mut history: Vec<Turn> = self.state.turns().cloned().collect();
        if let (Some(current), Some(turn)) = (&self.current, history.last_mut())
            && turn.id == current.turn_id
        {
            turn.answer.clone_from(&current.streamed.lock());
        }
        Some(Conversation { summary, history })
    }

    pub fn end_if_overtaken(&self) -> Result<(), ActorError> {
        if self.is_overtaken {
            return Err(ActorError::new("another node continued this conversation"));
        }
        Ok(())
    }

    pub fn has_turn(&self, turn_id: TurnId) -> bool {
        self.is_current(turn_id) || self.state.turns().any(|turn| turn.id == turn_id)
    }

    pub fn is_current(&self, turn_id: TurnId) -> bool {
        self.current
            .as_ref()
            .is_some_and(|current| current.turn_id == turn_id)
    }
}
