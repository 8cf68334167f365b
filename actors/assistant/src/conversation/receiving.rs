//! What a conversation's actor does with each message.

use troupe_protocol::document::Attachment;
use troupe_protocol::id::TurnId;

use super::actor::{Assignment, ConversationActor};
use super::error::ConversationError;
use super::messages::{Answer, ConversationMessage};
use super::state::ConversationState;
use super::write_failures::WRITE_AGAIN_AFTER;
use super::{now, replacing};
use crate::responder::Response;
use troupe_runtime::{ActorError, Context};

impl ConversationActor {
    pub(super) async fn receive(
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
        ) {
            self.store_held(ctx).await;
            self.end_if_overtaken()?;
        }
        match message {
            ConversationMessage::UserInput { turn_id, reply, .. } if self.has_turn(turn_id) => {
                // A repeated request, whose first answer was lost.
                reply.send(Ok(turn_id));
            }
            ConversationMessage::UserInput { reply, .. } if self.current.is_some() => {
                reply.send(Err(ConversationError::TurnInProgress(self.id)));
            }
            ConversationMessage::UserInput {
                answers: Some(asked),
                reply,
                ..
            } if !self.state.waits_for_approval(asked) => {
                reply.send(Err(ConversationError::ApprovalNotPending(self.id)));
            }
            ConversationMessage::UserInput {
                turn_id,
                correlation_id,
                text,
                details,
                principal,
                answers: _,
                reply,
            } => {
                let turn = Assignment {
                    turn_id,
                    correlation_id,
                    scope: details.scope,
                    instructions: details.instructions,
                    model: details.model,
                    principal: *principal,
                    is_resumed: false,
                    may_hold: false,
                };
                return self
                    .begin_turn(turn, &text, details.attachments, details.replaces, reply, ctx)
                    .await;
            }
            ConversationMessage::Seen { .. }
            | ConversationMessage::Responded { .. }
            | ConversationMessage::CallProgressed { .. }
            | ConversationMessage::CallEnded { .. }
            | ConversationMessage::TurnTimedOut { .. }
            | ConversationMessage::WorkPanicked { .. } => self.receive_result(message, ctx).await,
            ConversationMessage::Cancel(reply) => {
                reply.send(self.break_off(ConversationState::cancelled, ctx).await);
            }
            ConversationMessage::Read(reply) => {
                if let Some(conversation) = self.read() {
                    reply.send(conversation);
                }
            }
            ConversationMessage::Change { title, pinned, reply } => {
                let changed = self.change(|summary| {
                    summary.title = title.clone().unwrap_or_else(|| summary.title.clone());
                    summary.pinned = pinned.unwrap_or(summary.pinned);
                });
                let outcome = match changed.await {
                    Ok(Some(summary)) => Ok(summary),
                    Ok(None) => Err(ConversationError::NotFound(self.id)),
                    Err(error) => Err(error.into()),
                };
                reply.send(outcome);
            }
            ConversationMessage::StepsDue => self.store_held(ctx).await,
            ConversationMessage::EndDue => {
                if self.write_end().await.is_err() {
                    ctx.send_after(WRITE_AGAIN_AFTER, ConversationMessage::EndDue);
                }
            }
            ConversationMessage::Rest(reply) if self.current.is_none() => {
                // If this fails, the next owner continues the turn.
                let _ = self.write_end().await;
                reply.send(());
            }
            ConversationMessage::Rest(reply) => self.resting.push(reply),
            ConversationMessage::Sleep => ctx.stop(),
        }
        self.acknowledge();
        self.end_if_overtaken()
    }

    /// Begins a turn with a person's message, in place of the turns that the message replaces.
    async fn begin_turn(
        &mut self,
        mut turn: Assignment,
        text: &str,
        attachments: Vec<Attachment>,
        replaces: Option<TurnId>,
        reply: Answer<TurnId>,
        ctx: &Context<Self>,
    ) -> Result<(), ActorError> {
        if let Err(error) = self.write_end().await {
            reply.send(Err(error.into()));
            return self.end_if_overtaken();
        }
        let replaced = match replaces.map(|first| self.take_back(first)).transpose() {
            Ok(replaced) => replaced,
            Err(error) => {
                reply.send(Err(error));
                return Ok(());
            }
        };
        let has_model = self.shared.services.router.language_models().is_any();
        self.state.lead_by_model(has_model);
        // A model streams its answer, which watchers can place only after the steps before it.
        turn.may_hold = !has_model && replaced.is_none() && !self.state.has_waiting_calls();
        let turn_id = turn.turn_id;
        self.take(turn, ctx);
        self.asker = Some((reply, turn_id));
        let effects = self.state.said(text, attachments, now());
        let effects = replacing::noted(effects, replaces);
        self.perform(effects, ctx).await;
        if let Some(replaced) = replaced {
            self.settle_replaced(replaced, self.refusal.is_none()).await;
        }
        self.acknowledge();
        self.end_if_overtaken()
    }

    /// Continues the current turn with a result of its work.
    async fn receive_result(&mut self, message: ConversationMessage, ctx: &Context<Self>) {
        match message {
            ConversationMessage::Seen { turn_id, seen } if self.is_current(turn_id) => {
                let effects = self.state.seen(*seen);
                self.perform(effects, ctx).await;
            }
            ConversationMessage::Responded {
                turn_id,
                response,
                model,
                kept,
            } if self.is_current(turn_id) => {
                if let (Response::Calls { planned, .. }, Some(current)) = (&*response, &mut self.current) {
                    current.may_hold &= planned.iter().all(|call| call.safe_to_repeat && !call.may_change);
                }
                self.store_with_next_step(kept);
                let effects = self.state.responded(*response, model, now());
                self.perform(effects, ctx).await;
            }
            ConversationMessage::CallProgressed {
                turn_id,
                number,
                progress,
            } if self.is_current(turn_id) => {
                let has_changed = self.state.call_progressed(number, progress);
                if has_changed {
                    self.tell_change();
                }
            }
            ConversationMessage::CallEnded {
                turn_id,
                number,
                outcome,
                kept,
                duration_ms,
            } if self.is_current(turn_id) => {
                self.store_with_next_step(kept);
                let effects = match outcome {
                    Ok(result) => self.state.call_answered(number, result, duration_ms),
                    Err(failure) => self.state.call_failed(number, failure),
                };
                self.perform(effects, ctx).await;
            }
            ConversationMessage::WorkPanicked { turn_id } if self.is_current(turn_id) => {
                self.break_off(ConversationState::work_panicked, ctx).await;
            }
            ConversationMessage::TurnTimedOut { turn_id } if self.is_current(turn_id) => {
                self.break_off(ConversationState::timed_out, ctx).await;
            }
            // Results of a turn that has ended.
            _ => {}
        }
    }
}
