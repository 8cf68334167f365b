//! The work of a turn that a language model leads: asking the model, and keeping results for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value;
use troupe_protocol::conversation::Scope;
use troupe_protocol::id::ConversationId;

use super::ConversationMessage;
use super::actor::{ConversationActor, CurrentTurn};
use super::contents::{ContentName, Contents, PreparedContent};
use super::shared::ConversationContext;
use super::state::{RESULT_BYTES_MAX, Thought};
use super::thinking::{AnswerStream, Reading, Thinking};
use super::topics::overwriting;
use super::work::{Workplace, guarded};
use crate::router::planner::PlanContext;
use troupe_runtime::{Context, Deadline};

/// How much of a turn's remaining time a language model may take. Then there is time to answer without it.
const MODEL_SHARE: f64 = 0.9;
/// Large results and pictures that one turn keeps, on every node.
const KEPT_BYTES_MAX: usize = 32 * 1024 * 1024;

impl ConversationActor {
    pub(super) fn think(&mut self, may_call: bool, ctx: &Context<Self>) {
        let Some((turn_id, prepared)) = self
            .current
            .as_ref()
            .map(|current| (current.turn_id, self.thinking(current)))
        else {
            return;
        };
        let key = Contents::key(self.id, turn_id, ContentName::Page(self.state.steps_written()));
        let work = async move {
            let (thinking, place) = prepared.await;
            let (mut thought, page) = thinking.think(may_call).await;
            if let (Thought::Calls { planned, .. }, Some(turn)) = (&mut thought, thinking.turns.last()) {
                let context = PlanContext::default();
                let around = place.around(&context, thinking.deadline);
                overwriting::mark(planned, &turn.question, &around, &*place.caller).await;
            }
            let page = match page {
                Some(page) => stored(&thinking.contents, key, &page).await,
                None => None,
            };
            ended(thinking, thought, page)
        };
        self.spawn_thinking(work, ctx);
    }

    pub(super) fn judge(&mut self, ctx: &Context<Self>) {
        let Some(prepared) = self.current.as_ref().map(|current| self.thinking(current)) else {
            return;
        };
        let work = async move {
            let (thinking, _) = prepared.await;
            let thought = thinking.judge().await;
            ended(thinking, thought, None)
        };
        self.spawn_thinking(work, ctx);
    }

    fn spawn_thinking(
        &mut self,
        work: impl Future<Output = ConversationMessage> + Send + 'static,
        ctx: &Context<Self>,
    ) {
        if let Some(current) = self.current.as_mut() {
            let work = guarded(current.turn_id, work);
            current
                .work
                .push(ctx.spawn_to_self("ask the language model", work));
        }
    }

    fn thinking(&self, current: &CurrentTurn) -> impl Future<Output = (Thinking, Workplace)> + use<> {
        let services = &self.shared.services;
        let connected = services.router.planner().models();
        let mut models = connected.in_order(current.model.as_deref());
        // The fallback keeps a turn that it has taken over: the other model would fail at each step, perhaps slowly.
        let last = self.state.last_turn().and_then(|turn| turn.usage.as_ref());
        models.sort_by_key(|model| last.is_some_and(|usage| usage.model != model.name()));

        let mut for_model = services.for_model.clone();
        let mut of_scope = None;
        if let Scope::Virtual { name } = &current.scope {
            // What the servers behind it say may be about tools that it hides.
            for_model.introduction = None;
            let definition = services
                .virtual_servers
                .get(name.as_str())
                .map(|server| server.definition.clone());
            of_scope = definition.and_then(|definition| definition.instructions.or(definition.description));
        }
        let instructions = [connected.instructions, of_scope, current.instructions.clone()];
        let (conversation, contents) = (self.id, self.shared.trees.contents.clone());
        let turns = self.state.turns().cloned().collect();
        let tokens_max = services.settings.context_tokens_max;
        let answer = AnswerStream {
            turn_id: current.turn_id,
            streamed: Arc::clone(&current.streamed),
            events: self.events.clone(),
        };
        let deadline = Deadline::within(current.deadline.remaining().mul_f64(MODEL_SHARE));
        let place = Workplace::of(&self.shared, current);
        async move {
            let place = place.await;
            let thinking = Thinking {
                models,
                services: for_model,
                router: place.router.clone(),
                policy: place.policy.clone(),
                principal: place.principal.clone(),
                conversation,
                contents,
                turns,
                instructions: instructions.into_iter().flatten().collect(),
                tokens_max,
                answer,
                usage: Default::default(),
                deadline,
            };
            (thinking, place)
        }
    }
}

fn ended(thinking: Thinking, thought: Thought, page: Option<PreparedContent>) -> ConversationMessage {
    ConversationMessage::Thought {
        turn_id: thinking.answer.turn_id,
        thought: Box::new(thought),
        usage: thinking.usage.into_inner().map(Box::new),
        page,
    }
}

/// Keeps a result for the model, if its step cannot hold it or if it has pictures.
pub(super) struct Keeping {
    contents: Contents,
    key: String,
    kept_bytes: Arc<AtomicUsize>,
}

impl Keeping {
    pub fn of(shared: &ConversationContext, id: ConversationId, current: &CurrentTurn, call: u32) -> Self {
        Self {
            contents: shared.trees.contents.clone(),
            key: Contents::key(id, current.turn_id, ContentName::Result(call)),
            kept_bytes: Arc::clone(&current.kept_bytes),
        }
    }

    pub async fn keep(self, result: &Value) -> Option<PreparedContent> {
        if !Reading::has_pictures(result) && result.to_string().len() <= RESULT_BYTES_MAX {
            return None;
        }
        let reading = Reading::of(result).await;
        if self.kept_bytes.fetch_add(reading.bytes(), Ordering::Relaxed) > KEPT_BYTES_MAX {
            return None;
        }
        stored(&self.contents, self.key, &reading).await
    }
}

/// Without the value, the model reads what the steps have.
async fn stored(
    contents: &Contents,
    key: String,
    value: &(impl serde::Serialize + Sync),
) -> Option<PreparedContent> {
    let prepared = contents.prepare(key, value).await;
    prepared
        .inspect_err(|error| tracing::warn!(%error, "cannot store what the language model reads"))
        .ok()
}
