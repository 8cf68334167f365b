//! What a conversation's actor does with each message.

use futures::future::OptionFuture;
use tokio::time::Instant;
use troupe_protocol::api::ApprovalDecision;
use troupe_protocol::api::FormReply;
use troupe_protocol::conversation::ChatClientInfo;
use troupe_protocol::conversation::ConversationSummary;
use troupe_protocol::id::TurnId;
use troupe_runtime::clock;

use super::actor::{ConversationActor, PendingTurn};
use super::forms::OpenForm;
use super::forms::check_values;
use super::replacing;
use super::replacing::ReplacedTurns;
use crate::error::ConversationError;
use crate::messages::{ConversationMessage, ConversationReply, MessageDetails};
use crate::service::steps::holding::StepHolding;
use crate::service::steps::write_failures::WRITE_AGAIN_AFTER;
use crate::state::{ApprovalChoice, ConversationState, TURNS_MAX};
use troupe_router::responder::Response;
use troupe_runtime::{ActorError, Context};

impl ConversationActor {
    pub(crate) async fn receive(
        &mut self,
        message: ConversationMessage,
        ctx: &Context<Self>,
    ) -> Result<(), ActorError> {
        // These would reveal steps that are not stored.
        if matches!(
            message,
            ConversationMessage::UserInput { .. }
                | ConversationMessage::Read(_)
                | ConversationMessage::CallProgressed { .. }
                | ConversationMessage::FormShown { .. }
                | ConversationMessage::FormClosed(_)
                | ConversationMessage::AnswerForm(..)
        ) {
            self.log.store_held(ctx).await;
            self.log.end_if_overtaken()?;
        }
        match message {
            ConversationMessage::UserInput { turn_id, reply, .. } if self.log.has_turn(turn_id) => {
                // A repeated request, whose first answer was lost.
                reply.send(Ok(turn_id));
            }
            ConversationMessage::UserInput { reply, .. } if self.log.current.is_some() => {
                reply.send(Err(ConversationError::TurnInProgress(self.id)));
            }
            // Without a number, a decision can only mean the first request of its turn.
            ConversationMessage::UserInput {
                answers: Some(asked),
                reply,
                ..
            } if !self.log.state.approvals().waits_for_approval(asked, 0) => {
                reply.send(Err(ConversationError::ApprovalNotPending(self.id)));
            }
            ConversationMessage::UserInput {
                turn_id,
                correlation_id,
                text,
                mut details,
                principal,
                answers,
                reply,
            } => {
                if answers.is_some() {
                    details.client = self.client_of_decision();
                }
                let turn = PendingTurn::new(turn_id, correlation_id, &details, *principal);
                return self.begin_turn(turn, &text, details, reply, ctx).await;
            }
            ConversationMessage::Decision {
                correlation_id,
                decision,
                details,
                principal,
                reply,
            } => {
                let turn = PendingTurn::new(decision.turn_id, correlation_id, &details, *principal);
                self.continue_turn(turn, &decision, reply, ctx).await;
            }
            ConversationMessage::AnswerForm(form, reply) => reply.send(self.answer_form(form, ctx)),
            ConversationMessage::Seen { .. }
            | ConversationMessage::Responded { .. }
            | ConversationMessage::CallProgressed { .. }
            | ConversationMessage::FormShown { .. }
            | ConversationMessage::FormClosed(_)
            | ConversationMessage::FormExpired { .. }
            | ConversationMessage::CallEnded { .. }
            | ConversationMessage::ScriptWaits { .. }
            | ConversationMessage::TurnTimedOut { .. }
            | ConversationMessage::WorkPanicked { .. } => self.receive_result(message, ctx).await,
            ConversationMessage::Cancel(reply) => {
                reply.send(self.break_off(ConversationState::cancelled, ctx).await);
            }
            ConversationMessage::Interrupt(reply) => reply.send(self.interrupt(ctx).await),
            ConversationMessage::Read(reply) => {
                // A stub says by itself that its result is missing.
                let _ = self.complete_results().await;
                if let Some(conversation) = self.log.read() {
                    reply.send(conversation);
                }
            }
            ConversationMessage::Change { title, pinned, reply } => {
                reply.send(self.change_title_or_pin(title, pinned).await);
            }
            ConversationMessage::StepsDue => self.log.store_held(ctx).await,
            ConversationMessage::EndDue => {
                if self.log.write_end().await.is_err() {
                    ctx.send_after(WRITE_AGAIN_AFTER, ConversationMessage::EndDue);
                }
            }
            ConversationMessage::Rest(reply) if self.log.current.is_none() => {
                // If this fails, the next owner continues the turn.
                let _ = self.log.write_end().await;
                reply.send(());
            }
            // The next owner waits for the same calls.
            ConversationMessage::Rest(reply) if !self.shared.open_long_calls(&self.log.state).is_empty() => {
                self.log.store_held(ctx).await;
                reply.send(());
            }
            ConversationMessage::Rest(reply) => self.log.resting.push(reply),
            ConversationMessage::Sleep => ctx.stop(),
        }
        self.log.acknowledge();
        self.log.end_if_overtaken()
    }

    /// A decision names no client, and is never given by mistake during speech.
    fn client_of_decision(&self) -> Option<ChatClientInfo> {
        let client = self.log.state.last_turn()?.client.clone()?;
        Some(ChatClientInfo {
            interrupts_answer: false,
            ..client
        })
    }

    async fn change_title_or_pin(
        &mut self,
        title: Option<String>,
        pinned: Option<bool>,
    ) -> Result<ConversationSummary, ConversationError> {
        let changed = self.log.change(|summary| {
            summary.title = title.clone().unwrap_or_else(|| summary.title.clone());
            summary.pinned = pinned.unwrap_or(summary.pinned);
        });
        changed.await?.ok_or(ConversationError::NotFound(self.id))
    }

    /// Begins a turn with a person's message, in place of the turns that the message replaces.
    async fn begin_turn(
        &mut self,
        mut turn: PendingTurn,
        text: &str,
        details: MessageDetails,
        reply: ConversationReply<TurnId>,
        ctx: &Context<Self>,
    ) -> Result<(), ActorError> {
        if let Err(error) = self.log.write_end().await {
            reply.send(Err(error.into()));
            return self.log.end_if_overtaken();
        }
        if let Err(error) = self.complete_results().await {
            reply.send(Err(error));
            return Ok(());
        }
        if details.replaces.is_none() && self.log.state.turns().len() >= TURNS_MAX {
            reply.send(Err(ConversationError::Full(self.id)));
            return Ok(());
        }
        let replaced = OptionFuture::from(details.replaces.map(|first| self.take_back(first))).await;
        let replaced = match replaced.transpose() {
            Ok(replaced) => replaced,
            Err(error) => {
                reply.send(Err(error));
                return Ok(());
            }
        };
        let has_model = self.shared.services.router.language_models().is_any();
        self.log.state.lead_by_model(has_model);
        if replaced.is_none() && !self.log.state.approvals().has_waiting_calls() {
            // A model streams its answer, which watchers can place only after the steps before it.
            turn.holding = if has_model {
                StepHolding::Shown
            } else {
                StepHolding::Unseen
            };
        }
        let turn_id = turn.turn_id;
        self.take(turn, String::new(), ctx);
        self.log.asker = Some((reply, turn_id));
        self.log.state.mark_unheard_request(details.client.as_ref());
        let effects = self.log.state.said(text, details.attachments, clock::now());
        let replaces = replaced.as_ref().map(|replaced| replaced.first);
        let effects = replacing::noted(effects, replaces, details.client.as_ref());
        self.perform(effects, ctx).await;
        if let Some(replaced) = replaced {
            self.settle_replaced(replaced, self.log.refusal.is_none()).await;
        }
        self.log.acknowledge();
        self.log.end_if_overtaken()
    }

    /// Continues the paused turn with the person's decision.
    async fn continue_turn(
        &mut self,
        turn: PendingTurn,
        decision: &ApprovalDecision,
        reply: ConversationReply<TurnId>,
        ctx: &Context<Self>,
    ) {
        if let Err(error) = self.complete_results().await {
            return reply.send(Err(error));
        }
        let is_pending = decision.number.is_some_and(|number| {
            self.log
                .state
                .approvals()
                .waits_for_approval(turn.turn_id, number)
        });
        let pending = if is_pending {
            self.log.state.approvals().open_request()
        } else {
            None
        };
        let Some(request) = pending else {
            // The first answer to a repeated request may have been lost.
            reply.send(
                if self
                    .log
                    .state
                    .approvals()
                    .is_decided_by(turn.correlation_id, decision.number)
                {
                    Ok(turn.turn_id)
                } else {
                    Err(ConversationError::ApprovalNotPending(self.id))
                },
            );
            return;
        };
        let calls = request.calls.len();
        let said = request.said.clone();
        if decision.rejected.iter().any(|place| *place as usize >= calls) {
            reply.send(Err(ConversationError::UnknownRejectedCall { calls }));
            return;
        }
        let choice = if decision.approved && decision.for_this_answer {
            ApprovalChoice::Allow {
                rejected: &decision.rejected,
            }
        } else if decision.approved {
            ApprovalChoice::Approve {
                rejected: &decision.rejected,
            }
        } else {
            ApprovalChoice::Reject
        };
        self.log
            .state
            .lead_by_model(self.shared.services.router.language_models().is_any());
        self.log.asker = Some((reply, turn.turn_id));
        self.take(turn, said, ctx);
        let effects = self.log.state.continued(choice, clock::now());
        self.perform(effects, ctx).await;
    }

    /// Continues the current turn with a result of its work.
    async fn receive_result(&mut self, message: ConversationMessage, ctx: &Context<Self>) {
        match message {
            ConversationMessage::Seen { turn_id, seen } if self.log.is_current(turn_id) => {
                let effects = self.log.state.seen(*seen);
                self.perform(effects, ctx).await;
            }
            ConversationMessage::Responded {
                turn_id,
                response,
                model,
                kept,
            } if self.log.is_current(turn_id) => {
                if let Response::Calls { planned, .. } = &*response
                    && planned.iter().any(|call| call.may_change || !call.safe_to_repeat)
                {
                    self.log.stop_holding();
                }
                self.log.store_with_next_step(kept);
                let effects = self.log.state.responded(*response, model, clock::now());
                self.perform(effects, ctx).await;
            }
            ConversationMessage::CallProgressed {
                turn_id,
                number,
                progress,
            } if self.log.is_current(turn_id) => {
                let has_changed = self.log.state.call_progressed(number, progress);
                if has_changed {
                    self.log.tell_change();
                }
            }
            ConversationMessage::FormShown {
                turn_id,
                number,
                form,
                reply,
            } if self.log.is_current(turn_id) => {
                let since = Instant::now();
                self.show_form(OpenForm {
                    number,
                    form,
                    reply,
                    since,
                });
            }
            ConversationMessage::FormClosed(form_id) => {
                self.close_form(&form_id, ctx);
            }
            ConversationMessage::FormExpired { turn_id } if self.log.is_current(turn_id) => {
                self.break_off(ConversationState::form_expired, ctx).await;
            }
            ConversationMessage::CallEnded {
                turn_id,
                number,
                outcome,
                kept,
                duration_ms,
            } if self.log.is_current(turn_id) => {
                self.renew_limit_after(number, ctx);
                // Further calls read a large result, or the stage of a script, from the store.
                if kept.is_some() {
                    self.log.stop_holding();
                }
                self.log.store_with_next_step(kept);
                let effects = match outcome {
                    Ok(result) => self.log.state.call_answered(number, *result, duration_ms),
                    Err(failure) => self.log.state.call_failed(number, failure),
                };
                self.perform(effects, ctx).await;
            }
            ConversationMessage::ScriptWaits {
                turn_id,
                number,
                planned,
                stage,
                waiting,
            } if self.log.is_current(turn_id) => {
                self.log.stop_holding();
                if let Some(current) = &mut self.log.current {
                    current.waiting_script = waiting.map(|waiting| (number, waiting));
                }
                self.log.store_with_next_step(Some(stage));
                let effects = self.log.state.script_waits(number, &planned, clock::now());
                self.perform(effects, ctx).await;
            }
            ConversationMessage::WorkPanicked { turn_id } if self.log.is_current(turn_id) => {
                self.break_off(ConversationState::work_panicked, ctx).await;
            }
            ConversationMessage::TurnTimedOut { turn_id }
                if self.log.is_current(turn_id) && self.is_out_of_time() =>
            {
                self.break_off(ConversationState::timed_out, ctx).await;
            }
            // Results of a turn that has ended, and a time limit that does not apply.
            _ => {}
        }
    }

    pub(crate) fn show_form(&mut self, open: OpenForm) {
        if let Some(current) = &mut self.log.current {
            self.log.state.call_asks(open.number, Some(open.form.clone()));
            current.forms.push(open);
            self.log.tell_change();
        }
    }

    /// Removes a form. The turn gets back the time that it has waited.
    pub(crate) fn close_form(&mut self, id: &str, ctx: &Context<Self>) -> Option<OpenForm> {
        let current = self.log.current.as_mut()?;
        let place = current.forms.iter().position(|open| open.form.id == id)?;
        let open = current.forms.remove(place);
        current.extend(open.since.elapsed(), ctx);
        self.log.state.call_asks(open.number, None);
        self.log.tell_change();
        Some(open)
    }

    /// Passes a reply to the call that waits for it. After an invalid reply, the form stays open.
    pub(crate) fn answer_form(
        &mut self,
        reply: FormReply,
        ctx: &Context<Self>,
    ) -> Result<(), ConversationError> {
        let mut forms = self.log.current.iter().flat_map(|current| &current.forms);
        let open = forms.find(|open| open.form.id == reply.form_id);
        let open = open.ok_or(ConversationError::FormNotPending(self.id))?;
        if reply.accepted
            && let Some(schema) = open.form.schema.as_ref()
        {
            check_values(schema, reply.content.as_ref()).map_err(ConversationError::InvalidFormContent)?;
        }
        if let Some(open) = self.close_form(&reply.form_id, ctx) {
            open.reply.send(reply);
        }
        Ok(())
    }

    /// Resets the conversation to its state before this turn.
    ///
    /// # Errors
    /// When there is no such turn, or the steps cannot be read.
    pub(crate) async fn take_back(&mut self, first: TurnId) -> Result<ReplacedTurns, ConversationError> {
        if !self.log.has_turn(first) {
            return Err(ConversationError::TurnNotFound(first));
        }
        let first = self.log.state.first_replaced(first);
        let mut steps = self.shared.trees.steps(self.id)?;
        self.shared.trees.contents.insert_results(&mut steps).await?;
        let services = &self.shared.services;
        let has_model = services.router.language_models().is_any();
        let state =
            ConversationState::before_replacing(steps, first).within(services.settings.limits, has_model);
        let before = std::mem::replace(&mut self.log.state, state);
        let turns = before.turns().map(|turn| turn.id);
        let turns = turns.filter(|id| !self.log.has_turn(*id)).collect();
        Ok(ReplacedTurns { before, first, turns })
    }

    /// Deletes the replaced turns, or restores them if the new question could not be stored.
    pub(crate) async fn settle_replaced(&mut self, replaced: ReplacedTurns, is_written: bool) {
        if !is_written {
            self.log.state = replaced.before;
            return;
        }
        for turn_id in replaced.turns {
            if let Err(error) = self.shared.trees.remove_turn(self.id, turn_id).await {
                tracing::warn!(conversation = %self.id, %error, "cannot delete a replaced turn");
            }
        }
    }
}
