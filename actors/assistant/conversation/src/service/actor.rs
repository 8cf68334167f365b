//! The actor of one conversation: performs what the state machine wants, one turn at a time.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use tokio::task::AbortHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::Scope;
use troupe_protocol::id::{ConversationId, CorrelationId, TurnId};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, Context, Deadline, TimerHandle};
use troupe_store::StoreError;

use super::forms::OpenForm;
use super::steps::StepLog;
use super::steps::holding::StepHolding;
use super::work::{CallStart, wait_of};
use super::{responding, work};
use crate::error::ConversationError;
use crate::eviction::ActorActivity;
use crate::messages::{ConversationMessage, MessageDetails};
use crate::script::WaitingScript;
use crate::service::context::ConversationContext;
use crate::state::{ConversationState, TurnEffect};
use crate::storage::contents::ContentName;
use crate::storage::contents::ContentStore;
use crate::storage::{ContentUnavailable, fitting};

/// The actor of one conversation.
pub(crate) struct ConversationActor {
    pub id: ConversationId,
    pub shared: Arc<ConversationContext>,
    pub activity: Arc<ActorActivity>,
    pub log: StepLog,
    /// Whether the state has stubs in place of results that could not be read.
    pub lacks_results: bool,
}

/// The running turn.
pub(crate) struct CurrentTurn {
    pub turn_id: TurnId,
    pub correlation_id: CorrelationId,
    pub scope: Scope,
    /// Instructions for a language model.
    pub instructions: Option<String>,
    /// The language model that the person chose.
    pub model: Option<String>,
    pub holding: StepHolding,
    /// The size of the results that are kept beside the steps.
    pub kept_bytes: Arc<AtomicUsize>,
    pub principal: Principal,
    /// Its background work, such as several calls at a time.
    pub work: Vec<AbortHandle>,
    /// At most one for each running call.
    pub forms: Vec<OpenForm>,
    /// The part of the answer that watchers have received already, before it is stored.
    pub streamed: Arc<Mutex<String>>,
    pub deadline: Deadline,
    pub timer: TimerHandle,
    pub is_resumed: bool,
    /// The script that waits for its changes, with the number of its call. A pause of the turn ends its process.
    pub waiting_script: Option<(u32, Box<WaitingScript>)>,
}

impl CurrentTurn {
    /// Moves the turn's time limit. Time in which it only waits does not count.
    pub fn extend(&mut self, by: Duration, ctx: &Context<ConversationActor>) {
        let within = self.deadline.remaining() + by;
        let turn_id = self.turn_id;
        self.deadline = Deadline::within(within);
        self.timer.cancel();
        self.timer = ctx.send_after(within, ConversationMessage::TurnTimedOut { turn_id });
    }

    fn abort(&mut self) {
        self.work.drain(..).for_each(|work| work.abort());
    }
}

impl Drop for CurrentTurn {
    fn drop(&mut self) {
        self.timer.cancel();
        self.abort();
    }
}

impl ConversationActor {
    pub fn new(id: ConversationId, shared: Arc<ConversationContext>, activity: Arc<ActorActivity>) -> Self {
        let log = StepLog::new(id, Arc::clone(&shared));
        Self {
            id,
            shared,
            activity,
            log,
            lacks_results: false,
        }
    }

    pub async fn perform(&mut self, effects: Vec<TurnEffect>, ctx: &Context<Self>) {
        let mut effects = std::collections::VecDeque::from(effects);
        while let Some(effect) = effects.pop_front() {
            match effect {
                TurnEffect::Write(step) => {
                    // Consecutive steps are stored with one write.
                    let mut steps = vec![step];
                    while let Some(TurnEffect::Write(_)) = effects.front() {
                        steps.extend(effects.pop_front().and_then(TurnEffect::into_step));
                    }
                    let mut events: Vec<_> = steps
                        .into_iter()
                        .filter_map(|step| self.log.event(step))
                        .collect();
                    for later in events.split_off(fitting(&events)).into_iter().rev() {
                        effects.push_front(TurnEffect::Write(later.step));
                    }
                    if !self.log.hold(&events, ctx).await
                        && let Err(error) = self.log.write(events).await
                    {
                        return self.log.not_written(error, ctx);
                    }
                }
                TurnEffect::Look(screen_request) => work::look(&mut self.log, screen_request, ctx),
                TurnEffect::Run(submission) => responding::run(&mut self.log, *submission, ctx),
                TurnEffect::Think { may_call } => responding::think(&mut self.log, may_call, ctx),
                TurnEffect::Judge => responding::judge(&mut self.log, ctx),
                TurnEffect::Call { number } => work::call(&mut self.log, number, CallStart::Send, ctx),
                TurnEffect::GoOn => effects.extend(self.log.state.go_on()),
                TurnEffect::Abort => {
                    if let Some(current) = self.log.current.as_mut() {
                        current.abort();
                    }
                    self.shared.cancel_long_calls(&self.log.state);
                }
            }
        }
    }

    /// Makes this the running turn. `said` is the part of its answer that is already written.
    pub fn take(&mut self, turn: PendingTurn, said: String, ctx: &Context<Self>) {
        let PendingTurn {
            turn_id,
            correlation_id,
            scope,
            instructions,
            model,
            principal,
            is_resumed,
            holding,
        } = turn;
        let within = self.shared.services.settings.turn_within;
        self.log.current = Some(CurrentTurn {
            turn_id,
            correlation_id,
            scope,
            instructions,
            model,
            holding,
            kept_bytes: Arc::default(),
            principal,
            work: Vec::new(),
            forms: Vec::new(),
            waiting_script: None,
            streamed: Arc::new(Mutex::new(said)),
            deadline: Deadline::within(within),
            timer: ctx.send_after(within, ConversationMessage::TurnTimedOut { turn_id }),
            is_resumed,
        });
        self.report_activity();
    }

    /// Ends the running turn early. Returns whether there was one.
    pub async fn break_off(
        &mut self,
        end: fn(&mut ConversationState) -> Vec<TurnEffect>,
        ctx: &Context<Self>,
    ) -> bool {
        if let Some(current) = &self.log.current {
            self.log.state.heard(current.streamed.lock().clone());
        }
        let was_running = self.log.state.running_turn().is_some();
        let effects = end(&mut self.log.state);
        self.perform(effects, ctx).await;
        was_running
    }

    /// The person speaks. If the turn waits for a running change, the next owner must not begin further calls either.
    pub async fn interrupt(&mut self, ctx: &Context<Self>) -> bool {
        let was_running = self.break_off(ConversationState::interrupted, ctx).await;
        if let Some(turn) = self.log.state.running_turn() {
            let key = ContentStore::key(self.id, turn.id, ContentName::Interruption);
            if let Err(error) = self.shared.trees.contents.put(key, &true).await {
                tracing::warn!(conversation = %self.id, %error, "cannot store the interruption of a turn");
            }
        }
        was_running
    }

    /// Whether the turn's time limit is reached. It does not apply during a long call.
    pub fn is_out_of_time(&self) -> bool {
        let is_over = self
            .log
            .current
            .as_ref()
            .is_some_and(|current| current.deadline.is_over());
        is_over && self.shared.open_long_calls(&self.log.state).is_empty()
    }

    /// After a long call, the turn has its whole time again, as after an approval.
    pub fn renew_limit_after(&mut self, number: u32, ctx: &Context<Self>) {
        let is_long = self.shared.open_long_calls(&self.log.state).contains(&number);
        if is_long && let Some(current) = self.log.current.as_mut() {
            let within = self.shared.services.settings.turn_within;
            current.extend(within.saturating_sub(current.deadline.remaining()), ctx);
        }
    }

    /// Reports whether the actor may be stopped now.
    fn report_activity(&self) {
        let is_at_work = self.log.current.is_some() || self.log.unwritten.is_some();
        self.activity.set_at_work(is_at_work);
    }
}

/// A turn that is about to run.
pub(crate) struct PendingTurn {
    pub turn_id: TurnId,
    pub correlation_id: CorrelationId,
    pub scope: Scope,
    pub instructions: Option<String>,
    pub model: Option<String>,
    pub principal: Principal,
    pub is_resumed: bool,
    pub holding: StepHolding,
}

impl PendingTurn {
    pub fn new(
        turn_id: TurnId,
        correlation_id: CorrelationId,
        details: &MessageDetails,
        principal: Principal,
    ) -> Self {
        Self {
            turn_id,
            correlation_id,
            scope: details.scope.clone(),
            instructions: details.instructions.clone(),
            model: details.model.clone(),
            principal,
            is_resumed: false,
            holding: StepHolding::None,
        }
    }
}

impl Actor for ConversationActor {
    type Message = ConversationMessage;
    const KIND: &'static str = "conversation";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let begun = self.begin(ctx).await;
        self.report_activity();
        begun
    }

    async fn handle(&mut self, message: ConversationMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let handled = self.receive(message, ctx).await;
        self.report_activity();
        handled
    }

    fn snapshot(&self) -> serde_json::Value {
        let running = self.log.state.running_turn();
        json!({
            "conversation": self.id,
            "turns": self.log.state.turns().len(),
            "status": running.map(|turn| turn.status),
            "tool": running.and_then(|turn| turn.route.as_ref()).map(|route| format!("{}/{}", route.server, route.tool)),
            "calls": running.map(|turn| turn.calls.len()),
            "watchers": self.log.events.receiver_count(),
        })
    }
}

impl ConversationActor {
    /// Reads the conversation, and continues an interrupted turn.
    async fn begin(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        if !self.shared.trees.is_unstored(self.id) {
            // The former owner may have written steps that this node has not applied yet.
            self.shared.trees.linearize().await?;
        }
        let services = &self.shared.services;
        let unfinished = self.shared.trees.unfinished_of(self.id)?;
        if let Some(refresh) = services.for_model.refresh.as_ref()
            && unfinished.is_some()
        {
            // After a restart, the node may only now have applied the record of the model that leads the turn.
            refresh().await;
        }
        let last_step_at = self.load().await?;
        let Some(unfinished) = unfinished else {
            if let Err(error) = self.log.repair_summary().await {
                tracing::warn!(conversation = %self.id, %error, "cannot update the summary of the conversation; the next turn updates it");
            }
            return Ok(());
        };
        let Some(turn) = self.log.state.running_turn() else {
            self.shared.trees.end(self.id).await?; // an earlier version stopped between the answer and this
            return Ok(());
        };
        let turn_id = turn.id;
        let correlation_id = turn.correlation_id;
        let said = turn.answer.clone();
        // The time of long calls does not count.
        let since = if self.shared.has_long_calls(&self.log.state) {
            last_step_at
        } else {
            None
        };
        let age_ms = clock::now()
            .unix_ms()
            .saturating_sub(since.unwrap_or(unfinished.since).unix_ms());
        let waited: Duration = turn.calls.iter().map(wait_of).sum();
        let within = self.shared.services.settings.turn_within + waited;
        let has_had_its_time = u128::try_from(age_ms).is_ok_and(|age_ms| age_ms >= within.as_millis());
        let turn = PendingTurn {
            turn_id,
            correlation_id,
            scope: unfinished.scope,
            instructions: unfinished.instructions,
            model: unfinished.model,
            principal: unfinished.principal,
            is_resumed: true,
            holding: StepHolding::None,
        };
        self.take(turn, said, ctx);
        let interruption = ContentStore::key(self.id, turn_id, ContentName::Interruption);
        if self.shared.trees.contents.get(&interruption) == Some(true) {
            self.log.state.mark_interrupted();
        }
        let long_calls = self.shared.open_long_calls(&self.log.state);
        if self.lacks_results || (has_had_its_time && long_calls.is_empty()) {
            // The person may have found another way in the meantime. Without its results, the answer could be wrong.
            self.break_off(ConversationState::timed_out, ctx).await;
        } else {
            for number in long_calls {
                self.log.state.rejoined(number);
                work::call(&mut self.log, number, CallStart::Rejoin, ctx);
            }
            let effects = self.resumed();
            self.perform(effects, ctx).await;
        }
        self.log.end_if_overtaken()
    }

    /// Builds the state from the stored steps, and returns the time of the last.
    async fn load(&mut self) -> Result<Option<Timestamp>, StoreError> {
        let trees = &self.shared.trees;
        let mut steps = trees.steps(self.id)?;
        self.lacks_results = trees.contents.insert_results(&mut steps).await.is_err();
        let last_step_at = steps.last().map(|step| step.at);
        let services = &self.shared.services;
        let has_model = services.router.language_models().is_any();
        self.log.state = ConversationState::rebuild(steps).within(services.settings.limits, has_model);
        Ok(last_step_at)
    }

    /// Tries again to read the results that the state lacks.
    pub(crate) async fn complete_results(&mut self) -> Result<(), ConversationError> {
        if self.lacks_results && self.log.current.is_none() && self.log.unwritten.is_none() {
            self.load().await?;
        }
        if self.lacks_results {
            return Err(ContentUnavailable.into());
        }
        Ok(())
    }

    /// What continues the interrupted turn.
    fn resumed(&mut self) -> Vec<TurnEffect> {
        let Some(current) = &self.log.current else {
            return Vec::new();
        };
        let (_, caller) = self.shared.within(&current.scope);
        self.log.state.resume(|call| {
            let arguments = call.arguments.as_object().cloned().unwrap_or_default();
            caller.waits_for_approval(&call.server, &call.tool, arguments, &current.principal)
        })
    }
}
