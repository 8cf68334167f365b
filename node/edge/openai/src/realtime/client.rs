//! One client of the Realtime API: its events and speech recognition. `responding` has the response in progress.

mod responding;

use std::time::Duration;

use axum::extract::ws::{CloseFrame, Message, Utf8Bytes, WebSocket, close_code};
use futures::{StreamExt, future::BoxFuture, stream::FuturesOrdered};
use serde::Deserialize;
use tokio::time::Instant;
use troupe_edge::Caller;
use troupe_multimodal::speech::listener::SpeechEvent;
use troupe_multimodal::speech::{Priority, SpeechError, SpeechRecording, Transcript};
use troupe_protocol::{
    conversation::ConversationEvent,
    error::Code,
    id::CorrelationId,
    openai::realtime::{
        ClientEvent, GivenItem,
        server::{AudioUsage, EventBody, RealtimeError, ServerEvent},
    },
    routing::ModelState,
    trace::Outcome,
};
use troupe_runtime::Ticker;
use troupe_runtime::fair_share::{BudgetHolder, BudgetShare};
use troupe_runtime::trace::new_correlation_id;

use self::responding::{RunningResponse, next_of};
use super::answer::StopReason;
use super::audio_input::{AudioInput, hold, whole};
use super::pending::PendingAnswer;
use super::remark::WrittenRemark;
use super::talk::{VoiceSession, new_id};
use crate::error::{HandlerResult, OpenAiRefusal, missing_model_text};
use crate::state::OpenAiState;
use crate::voices;

const PING_INTERVAL: Duration = Duration::from_secs(20);
/// A client that has sent nothing for this time, not even a pong, is disconnected.
const SILENCE_MAX: Duration = Duration::from_secs(60);
/// Maximum number of recordings that wait for transcription; further ones are rejected.
const UTTERANCES_MAX: usize = 8;

/// One client.
pub struct RealtimeClient {
    state: OpenAiState,
    caller: Caller,
    talk: VoiceSession,
    /// Present after the first audio.
    audio_input: Option<AudioInput>,
    /// The ID of the next recording.
    next_item: String,
    understanding: FuturesOrdered<BoxFuture<'static, TranscribedSpeech>>,
    /// The trace of the next turn, from speech recognition to speech output.
    next_trace: CorrelationId,
    /// The next response, which waits for all transcripts and for the current response.
    pending: PendingAnswer,
    answering: Option<RunningResponse>,
    /// The turn of a response that was stopped, until its running change has ended. Yields whether it may have made a call.
    interrupted: FuturesOrdered<BoxFuture<'static, bool>>,
    /// Whether the next message may reply to something else than the end of the last answer.
    is_answer_cut: bool,
    /// When the client last sent something.
    heard: Instant,
    _place: BudgetShare,
}

/// A recording of speech.
struct TranscribedSpeech {
    item_id: String,
    transcript: Result<Transcript, SpeechError>,
}

/// The next event for a client.
enum NextEvent {
    Stopping,
    Ping,
    /// Keys, users or rules have changed.
    RightsChanged,
    Received(Option<Result<Message, axum::Error>>),
    Heard(HandlerResult<Vec<SpeechEvent>>),
    Understood(TranscribedSpeech),
    InterruptedTurnEnded {
        may_have_called: bool,
    },
    Remark(WrittenRemark),
    Turn(Box<HandlerResult<ConversationEvent>>),
    Said(Result<Vec<f32>, SpeechError>),
}

/// Why the node closes a connection.
type CloseReason = Option<(u16, &'static str)>;

impl RealtimeClient {
    /// A client without input.
    pub fn new(state: OpenAiState, caller: Caller, model: String, place: BudgetShare) -> Self {
        let voice = state.speech.speaks();
        let mute = (voice.state != ModelState::Ready).then(|| missing_model_text(voice.detail, &caller));
        Self {
            talk: VoiceSession::new(model, mute),
            audio_input: None,
            next_item: new_id("item"),
            next_trace: new_correlation_id(),
            understanding: FuturesOrdered::new(),
            pending: PendingAnswer::default(),
            answering: None,
            interrupted: FuturesOrdered::new(),
            is_answer_cut: false,
            heard: Instant::now(),
            state,
            caller,
            _place: place,
        }
    }

    /// Serves the client until either side closes the connection.
    pub async fn run(mut self, mut socket: WebSocket) {
        if let Some(reason) = self.converse(&mut socket).await {
            let (code, reason) = troupe_edge::withdrawals::close_reason(&self.state, reason);
            let reason = Utf8Bytes::from_static(reason);
            let frame = CloseFrame { code, reason };
            self.send(&mut socket, Message::Close(Some(frame))).await;
        }
        drop(socket);
        self.hang_up().await;
    }

    /// Interrupts the turn as speech does, so that a running change ends. Without rights, or at the node's stop, the turn is cancelled.
    async fn hang_up(mut self) {
        self.audio_input = None;
        self.understanding = FuturesOrdered::new();
        if let Some(answering) = self.answering.take() {
            self.stopped(answering, StopReason::Client).await;
        }
        while self.interrupted.next().await.is_some() {}
    }

    async fn converse(&mut self, socket: &mut WebSocket) -> CloseReason {
        let mut ping = Ticker::immediate(PING_INTERVAL);
        let stopping = self.state.stopping.clone();
        let mut changes = self.state.access.policy().changes();
        let session = Box::new(self.talk.session.clone());
        let mut events = vec![EventBody::SessionCreated { session }];
        loop {
            if !self.tell(socket, events).await {
                return None;
            }
            let is_far_behind = self.audio_input.as_ref().is_some_and(AudioInput::is_far_behind);
            let next = tokio::select! {
                () = stopping.cancelled() => NextEvent::Stopping,
                _ = ping.tick() => NextEvent::Ping,
                Ok(()) = changes.changed() => NextEvent::RightsChanged,
                received = socket.recv(), if !is_far_behind => NextEvent::Received(received),
                heard = next_heard(&mut self.audio_input, &self.talk) => NextEvent::Heard(heard),
                Some(understood) = self.understanding.next() => NextEvent::Understood(understood),
                Some(may_have_called) = self.interrupted.next() => NextEvent::InterruptedTurnEnded { may_have_called },
                next = next_of(&mut self.answering) => next,
            };
            events = match next {
                NextEvent::Stopping => return Some((close_code::AWAY, "the node is stopping")),
                NextEvent::Ping if self.heard.elapsed() > SILENCE_MAX => {
                    return Some((close_code::POLICY, "ping timeout"));
                }
                NextEvent::Ping | NextEvent::RightsChanged if !self.may_stay() => {
                    return Some((
                        close_code::POLICY,
                        "the key was revoked or has expired, or the user is deactivated",
                    ));
                }
                NextEvent::RightsChanged => Vec::new(),
                NextEvent::InterruptedTurnEnded { may_have_called } => {
                    if !may_have_called {
                        self.talk.answered.note_end_without_calls();
                    }
                    Vec::new()
                }
                NextEvent::Remark(remark) => self.on_remark(remark),
                NextEvent::Ping => {
                    if self.send(socket, Message::Ping(Default::default())).await {
                        Vec::new()
                    } else {
                        return None;
                    }
                }
                NextEvent::Received(Some(Ok(message))) => self.received(message).await,
                NextEvent::Received(_) => return None,
                NextEvent::Heard(heard) => self.on_heard(heard).await,
                NextEvent::Understood(understood) => self.understood(understood),
                NextEvent::Turn(event) => self.on_turn(*event).await,
                NextEvent::Said(sound) => self.said(sound).await,
            };
            events.extend(self.go_on().await);
        }
    }

    async fn received(&mut self, message: Message) -> Vec<EventBody> {
        self.heard = Instant::now();
        let text = match message {
            Message::Text(text) => text,
            Message::Binary(_) => {
                let detail = "binary messages are not supported; send events as JSON text";
                return vec![refused(&OpenAiRefusal::new(Code::MalformedJson, detail), None)];
            }
            Message::Ping(_) | Message::Pong(_) | Message::Close(_) => return Vec::new(),
        };
        let event = read(&text);
        let mut events = Vec::new();
        // Every other event takes effect after the audio that precedes it.
        while !matches!(event, Ok(ClientEvent::AudioAppend { .. }))
            && self.audio_input.as_ref().is_some_and(AudioInput::is_judging)
        {
            let heard = next_heard(&mut self.audio_input, &self.talk).await;
            events.extend(self.on_heard(heard).await);
        }
        let done = match event {
            Ok(event) => self.on_event(event).await,
            Err(refusal) => Err(refusal),
        };
        events.extend(done.unwrap_or_else(|refusal| vec![refused(&refusal, event_id(&text))]));
        events
    }

    async fn on_event(&mut self, event: ClientEvent) -> HandlerResult<Vec<EventBody>> {
        match event {
            ClientEvent::ResponseCreate { response } => {
                if let Some(answering) = &self.answering {
                    let id = answering.spoken.id();
                    let detail = format!(
                        "response {id} is still in progress; wait for its end, or send `response.cancel`"
                    );
                    return Err(OpenAiRefusal::new(Code::TurnInProgress, detail));
                }
                self.pending.ask(response.unwrap_or_default());
                Ok(Vec::new())
            }
            ClientEvent::ResponseCancel { response_id } => self.cancel(response_id.as_deref()).await,
            ClientEvent::AudioAppend { audio } => {
                let detects_speech = self.talk.session.audio.input.turn_detection.is_some();
                self.audio_input()?.hear(&audio, detects_speech)?;
                Ok(Vec::new())
            }
            ClientEvent::AudioCommit {} => {
                let sound = self.audio_input()?.take()?;
                self.commit(sound.into(), false)
            }
            ClientEvent::AudioClear {} => {
                self.audio_input()?.clear();
                Ok(vec![EventBody::AudioCleared {}])
            }
            ClientEvent::ItemCreate { item, .. } if sound_in(&item).is_some() => {
                let sound = whole("item.content", sound_in(&item).unwrap_or_default())?;
                let id = item.id.unwrap_or_else(|| new_id("item"));
                self.listen_to(id, sound.into(), false)
            }
            ClientEvent::SessionUpdate { session } => {
                let voice = session.audio.output.voice.as_ref().and_then(voices::known);
                if let Some(better) = voice.map(|_| self.state.speech.has_voices())
                    && better.state != ModelState::Ready
                {
                    return Err(OpenAiRefusal::model_missing(better.detail, &self.caller));
                }
                self.talk.on(ClientEvent::SessionUpdate { session })
            }
            ClientEvent::ItemTruncate { .. } => {
                self.is_answer_cut = true;
                self.talk.on(event)
            }
            other => self.talk.on(other),
        }
    }

    fn audio_input(&mut self) -> HandlerResult<&mut AudioInput> {
        if self.audio_input.is_none() {
            let hearing = self.state.speech.hears(self.talk.spoken());
            if hearing.state != ModelState::Ready {
                return Err(OpenAiRefusal::model_missing(hearing.detail, &self.caller));
            }
        }
        match &mut self.audio_input {
            Some(audio_input) => Ok(audio_input),
            none => {
                let speech = self.state.speech.clone();
                let held = self
                    .state
                    .budgets
                    .sound
                    .share(BudgetHolder::of(Some(&self.caller.principal)));
                Ok(none.insert(AudioInput::new(speech, held)?))
            }
        }
    }

    async fn on_heard(&mut self, heard: HandlerResult<Vec<SpeechEvent>>) -> Vec<EventBody> {
        let heard = match heard {
            Ok(heard) => heard,
            Err(refusal) => return vec![refused(&refusal, None)],
        };
        let detection = self
            .talk
            .session
            .audio
            .input
            .turn_detection
            .clone()
            .unwrap_or_default();
        let mut events = Vec::new();
        for heard in heard {
            match heard {
                SpeechEvent::Started { at_ms } => {
                    events.push(EventBody::SpeechStarted {
                        item_id: self.next_item.clone(),
                        audio_start_ms: at_ms,
                    });
                    if detection.interrupt_response
                        && let Some(answering) = self.answering.take()
                    {
                        events.extend(self.stopped(answering, StopReason::Speech).await);
                    }
                }
                SpeechEvent::Stopped { at_ms, sound } => {
                    events.push(EventBody::SpeechStopped {
                        item_id: self.next_item.clone(),
                        audio_end_ms: at_ms,
                    });
                    // The other events are sent whatever the result.
                    let committed = self.commit(sound, detection.create_response);
                    events.extend(committed.unwrap_or_else(|refusal| vec![refused(&refusal, None)]));
                }
            }
        }
        events
    }

    /// Commits the recorded audio as a message.
    fn commit(&mut self, sound: SpeechRecording, wants_answer: bool) -> HandlerResult<Vec<EventBody>> {
        let previous_item_id = self.talk.last_id();
        let item_id = std::mem::replace(&mut self.next_item, new_id("item"));
        let listened = self.listen_to(item_id.clone(), sound, wants_answer)?;
        let mut events = vec![EventBody::AudioCommitted {
            item_id,
            previous_item_id,
        }];
        events.extend(listened);
        Ok(events)
    }

    fn listen_to(
        &mut self,
        item_id: String,
        sound: SpeechRecording,
        wants_answer: bool,
    ) -> HandlerResult<Vec<EventBody>> {
        if self.understanding.len() >= UTTERANCES_MAX {
            let detail = format!(
                "the limit of {UTTERANCES_MAX} utterances that wait for transcription is reached; retry later"
            );
            return Err(OpenAiRefusal::new(Code::TooManyRequests, detail));
        }
        let mut held = self
            .state
            .budgets
            .sound
            .share(BudgetHolder::of(Some(&self.caller.principal)));
        hold(&mut held, sound.samples.len())?;
        let events = self.talk.add_sound(item_id.clone())?;
        let state = self.state.clone();
        let trace = self.next_trace;
        let spoken = self.talk.spoken();
        self.understanding.push_back(Box::pin(async move {
            let listening = state.speech.transcribe(sound, spoken, Priority::Live);
            let transcript = traced(&state, "transcribe", trace, listening).await;
            drop(held);
            TranscribedSpeech { item_id, transcript }
        }));
        self.pending.heard(wants_answer);
        Ok(events)
    }

    fn understood(&mut self, understood: TranscribedSpeech) -> Vec<EventBody> {
        let item_id = understood.item_id;
        let has_words = |transcript: &Transcript| !transcript.text.is_empty();
        self.pending
            .understood(understood.transcript.as_ref().is_ok_and(has_words));
        let transcript = match understood.transcript {
            Ok(transcript) => transcript,
            Err(error) => {
                let error = OpenAiRefusal::of_speech(error, &self.caller).body().error;
                return vec![EventBody::NotTranscribed {
                    item_id,
                    content_index: 0,
                    error,
                }];
            }
        };
        self.talk.understood(&item_id, &transcript.text);
        vec![EventBody::Transcribed {
            item_id,
            content_index: 0,
            transcript: transcript.text,
            usage: AudioUsage {
                kind: "duration",
                seconds: transcript.seconds,
            },
        }]
    }

    /// Whether the client received all events in time.
    async fn tell(&mut self, socket: &mut WebSocket, events: Vec<EventBody>) -> bool {
        for what in events {
            let event_id = new_id("event");
            // The event has only text keys, so it can always be serialised.
            let json = serde_json::to_string(&ServerEvent { event_id, what }).unwrap_or_default();
            if !self.send(socket, Message::Text(json.into())).await {
                return false;
            }
        }
        true
    }

    async fn send(&mut self, socket: &mut WebSocket, message: Message) -> bool {
        let limit = self.state.config.edge.write_stall_timeout_ms.millis();
        let sent = tokio::time::timeout(limit, socket.send(message)).await;
        matches!(sent, Ok(Ok(())))
    }

    fn may_stay(&self) -> bool {
        self.state.still_knows(&self.caller.principal)
    }
}

async fn next_heard(
    audio_input: &mut Option<AudioInput>,
    talk: &VoiceSession,
) -> HandlerResult<Vec<SpeechEvent>> {
    let Some(audio_input) = audio_input else {
        return std::future::pending().await;
    };
    audio_input
        .next_events(
            &talk
                .session
                .audio
                .input
                .turn_detection
                .clone()
                .unwrap_or_default(),
        )
        .await
}

/// Runs a future as a step of this trace.
async fn traced<T, E>(
    state: &OpenAiState,
    title: &'static str,
    trace: CorrelationId,
    step: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let outcome_of = |result: &Result<T, E>| match result {
        Ok(_) => Outcome::Done,
        Err(_) => Outcome::Failed {
            error: format!("{title} failed"),
        },
    };
    let system = &state.system;
    system
        .trace(&state.edge_path, "websocket", title, trace, step, outcome_of)
        .await
}

/// The audio of an item that has audio but no transcript.
fn sound_in(item: &GivenItem) -> Option<&str> {
    let [part] = item.content.as_slice() else {
        return None;
    };
    if part.transcript.is_none() {
        part.audio.as_deref()
    } else {
        None
    }
}

fn read(text: &str) -> HandlerResult<ClientEvent> {
    serde_json::from_str(text).map_err(|error| {
        let code = if error.is_data() {
            Code::InvalidField
        } else {
            Code::MalformedJson
        };
        OpenAiRefusal::new(code, error.to_string())
    })
}

/// The ID that the client gave its event, if any.
fn event_id(text: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Named {
        event_id: Option<String>,
    }
    serde_json::from_str::<Named>(text).ok()?.event_id
}

fn refused(refusal: &OpenAiRefusal, event_id: Option<String>) -> EventBody {
    let error = refusal.body().error;
    EventBody::Error {
        error: RealtimeError { error, event_id },
    }
}
