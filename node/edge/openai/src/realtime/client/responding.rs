//! A client's response, from its beginning to its end or its interruption.

use std::future::pending;

use futures::future::BoxFuture;
use troupe_multimodal::speech::{Priority, SpeechError};
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::ConversationEvent;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::openai::question::ChatQuestion;
use troupe_protocol::openai::realtime::{ResponseOptions, server::EventBody, session::Modality};
use troupe_runtime::trace::new_correlation_id;

use super::{NextEvent, RealtimeClient, refused, traced};
use crate::error::{HandlerResult, OpenAiRefusal};
use crate::models;
use crate::realtime::answer::{SpokenResponse, StopReason};
use crate::realtime::remark::{RemarkRequest, WrittenRemark};
use crate::realtime::talk::ResponseInput;
use crate::turn::{Continuation, RunningTurn};

/// The response in progress. Dropping it cancels the turn.
pub(super) struct RunningResponse {
    /// One of these is present until the text is complete.
    turn: Option<RunningTurn>,
    remark: Option<BoxFuture<'static, WrittenRemark>>,
    trace: CorrelationId,
    pub spoken: SpokenResponse,
    /// The sentence that is being synthesised.
    saying: Option<BoxFuture<'static, Result<Vec<f32>, SpeechError>>>,
}

impl RealtimeClient {
    /// Starts what can start: the next sentence, or the requested response.
    pub(super) async fn go_on(&mut self) -> Vec<EventBody> {
        if let Some(answering) = &mut self.answering {
            if answering.saying.is_none()
                && let Some(sentence) = answering.spoken.next_sentence()
            {
                let state = self.state.clone();
                let trace = answering.trace;
                let output = &self.talk.session.audio.output;
                let voice = output.voice.parse().ok();
                let speed = output.speed;
                answering.saying = Some(Box::pin(async move {
                    let saying = state.speech.say(sentence, voice, speed, Priority::Live);
                    traced(&state, "speak", trace, saying).await
                }));
            }
            return Vec::new();
        }
        if !self.interrupted.is_empty() {
            return Vec::new();
        }
        match self.pending.take() {
            None => Vec::new(),
            Some(options) => match self.answer(options).await {
                Ok(events) => events,
                Err(refusal) => vec![refused(&refusal, None)],
            },
        }
    }

    /// Starts the response to the last message, or a remark if that message has counted.
    async fn answer(&mut self, options: ResponseOptions) -> HandlerResult<Vec<EventBody>> {
        let modality = self.talk.modality(&options)?;
        let trace = std::mem::replace(&mut self.next_trace, new_correlation_id());
        let input = self.talk.begin_response(&options)?;
        // Only new words right after a request approve it.
        self.is_answer_cut |= !matches!(input, ResponseInput::NewQuestion(_));
        let mut turn = None;
        let mut remark = None;
        let prompt_bytes;
        match input {
            ResponseInput::NewQuestion(said) | ResponseInput::RepeatedQuestion(said) => {
                prompt_bytes = said.bytes;
                turn = Some(self.begin_turn(said, modality, trace).await?);
            }
            ResponseInput::Remark(request) => {
                prompt_bytes = request.instructions.len() as u64;
                remark = Some(self.begin_remark(request)?);
            }
        }
        let spoken = SpokenResponse::new(
            modality,
            self.talk.conversation_id().map(|id| id.to_string()),
            options.metadata,
            prompt_bytes,
            self.talk.last_id(),
        );
        let events = spoken.opening();
        self.answering = Some(RunningResponse {
            turn,
            remark,
            trace,
            spoken,
            saying: None,
        });
        Ok(events)
    }

    async fn begin_turn(
        &mut self,
        mut said: ChatQuestion,
        modality: Modality,
        trace: CorrelationId,
    ) -> HandlerResult<RunningTurn> {
        let messages = said.before.len() + 1;
        let continuation = Continuation {
            conversation: self.talk.continue_conversation(&mut said),
            is_spoken: modality == Modality::Audio,
            interrupts_answer: self.is_answer_cut,
            ..Continuation::default()
        };
        let model = &self.talk.session.model;
        let begun = RunningTurn::begin_after(&self.state, &self.caller.principal, model, said, continuation);
        let begun = traced(&self.state, "response.create", trace, begun).await;
        if begun.as_ref().is_err_and(|refusal| !refusal.is_begun()) {
            self.talk.answered.note_end_without_calls();
        }
        let turn = begun?;
        self.talk.set_conversation(turn.conversation_id(), messages);
        self.is_answer_cut = false;
        Ok(turn)
    }

    fn begin_remark(&self, request: RemarkRequest) -> HandlerResult<BoxFuture<'static, WrittenRemark>> {
        let selected = models::select(&self.state, &self.talk.session.model)?;
        let principal = Principal::clone(&self.caller.principal);
        Ok(Box::pin(request.write(
            self.state.clone(),
            selected.language_model,
            principal,
        )))
    }

    pub(super) fn on_remark(&mut self, remark: WrittenRemark) -> Vec<EventBody> {
        let Some(mut answering) = self.answering.take() else {
            return Vec::new();
        };
        answering.remark = None;
        let events = answering.spoken.on_remark(remark);
        self.keep(answering);
        events
    }

    pub(super) async fn cancel(&mut self, id: Option<&str>) -> HandlerResult<Vec<EventBody>> {
        let is_it = |answering: &mut RunningResponse| id.is_none_or(|id| id == answering.spoken.id());
        match self.answering.take_if(is_it) {
            Some(answering) => Ok(self.stopped(answering, StopReason::Client).await),
            // The response that is about to start has no ID yet.
            None if id.is_none() && self.pending.cancel() => Ok(Vec::new()),
            None => Err(OpenAiRefusal::at(
                "response_id",
                "must be the ID of a response that is in progress",
            )),
        }
    }

    /// The events for a response that ends early. Its text becomes part of the conversation.
    pub(super) async fn stopped(
        &mut self,
        mut answering: RunningResponse,
        why: StopReason,
    ) -> Vec<EventBody> {
        if let Some(turn) = answering.turn.take() {
            turn.interrupt().await;
            self.interrupted.push_back(Box::pin(wait_for_end(turn)));
        }
        self.is_answer_cut = true;
        let events = answering.spoken.stop(why);
        self.talk.take_in(answering.spoken.into_output());
        events
    }

    pub(super) async fn on_turn(&mut self, event: HandlerResult<ConversationEvent>) -> Vec<EventBody> {
        let Some(mut answering) = self.answering.take() else {
            return Vec::new();
        };
        let event = match event {
            Ok(event) => event,
            Err(refusal) => {
                answering.turn = None;
                return self
                    .stopped(answering, StopReason::Failed(refusal.body().error))
                    .await;
            }
        };
        if matches!(&event, ConversationEvent::TurnEnded { turn } if turn.calls.is_empty()) {
            self.talk.answered.note_end_without_calls();
        }
        if let ConversationEvent::TurnEnded { turn } = &event
            && let Some(written) = answering.turn.take()
            && let Err(refusal) = written.ended(turn).await
        {
            return self
                .stopped(answering, StopReason::Failed(refusal.body().error))
                .await;
        }
        let events = answering.spoken.on(&event);
        self.keep(answering);
        events
    }

    pub(super) async fn said(&mut self, sound: Result<Vec<f32>, SpeechError>) -> Vec<EventBody> {
        let Some(mut answering) = self.answering.take() else {
            return Vec::new();
        };
        answering.saying = None;
        let events = match sound {
            Ok(sound) => answering.spoken.said(&sound),
            Err(error) => {
                return self
                    .stopped(
                        answering,
                        StopReason::Failed(OpenAiRefusal::from(error).body().error),
                    )
                    .await;
            }
        };
        self.keep(answering);
        events
    }

    /// Continues a response, or stores its result.
    fn keep(&mut self, answering: RunningResponse) {
        if answering.spoken.is_over() {
            self.talk.take_in(answering.spoken.into_output())
        } else {
            self.answering = Some(answering);
        }
    }
}

/// Waits for an interrupted turn, whose outcome the next turn knows. Returns whether it may have made a call.
async fn wait_for_end(mut turn: RunningTurn) -> bool {
    while let Ok(event) = turn.next().await {
        if let ConversationEvent::TurnEnded { turn: ended } = event {
            // It fails for a cancelled turn, which is expected here.
            let _ = turn.ended(&ended).await;
            return !ended.calls.is_empty();
        }
    }
    true
}

/// The next event of a response. Cancel-safe.
pub(super) async fn next_of(answering: &mut Option<RunningResponse>) -> NextEvent {
    let Some(RunningResponse {
        turn, remark, saying, ..
    }) = answering
    else {
        return pending().await;
    };
    let written = async {
        match (turn, remark) {
            (Some(turn), _) => NextEvent::Turn(Box::new(turn.next().await)),
            (None, Some(remark)) => NextEvent::Remark(remark.await),
            (None, None) => pending().await,
        }
    };
    let said = async {
        match saying {
            Some(saying) => saying.await,
            None => pending().await,
        }
    };
    tokio::select! {
        event = written => event,
        sound = said => NextEvent::Said(sound),
    }
}
