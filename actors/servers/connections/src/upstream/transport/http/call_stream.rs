//! The event stream of one call: read up to the response, and resumed after an interruption.

use std::ops::Range;
use std::time::Duration;

use compact_str::CompactString;
use reqwest::StatusCode;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{ErrorObject, Kind, Message, ParseError, RawReply, edit};
use troupe_protocol::mcp::Era;
use troupe_protocol::upstream::LogSource;
use troupe_runtime::result_memory::ResultMeter;

use super::answer::{self, BodyKind};
use super::events::SseEvents;
use super::exchange::HttpLinkState;
use super::response::Response;
use super::unknown_session::names_unknown_session;
use super::{EncodedRequest, listen};
use crate::upstream::failure::TransportFailure;
use crate::upstream::transport::connection_context::reply_of;
use crate::upstream::transport::forbidden::{forbidden_request, is_forbidden_request};
use crate::upstream::transport::incoming::{IncomingAction, decide, messages_of_batch};

/// Maximum number of times that the stream of one request is resumed.
const RESUMPTIONS_MAX: usize = 1_000;
/// Maximum delay before resuming, regardless of the server's `retry` value.
const RESUME_PAUSE_MAX: Duration = Duration::from_secs(60);
/// Interval at which a broken stream is retried before the delay that the server requested is over.
const BROKEN_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of these attempts: a restarted server is back in that time.
const BROKEN_POLLS_MAX: usize = 50;

impl HttpLinkState {
    /// Reads the stream of one request up to its response. If a legacy server ends the stream early, it is resumed
    /// after the last event with an id.
    pub(super) async fn read_events(
        &self,
        outgoing: &EncodedRequest<'_>,
        response: Response,
    ) -> Result<RawReply, TransportFailure> {
        let mut resume = ResumePoint::default();
        let mut response = response;
        for _ in 0..RESUMPTIONS_MAX {
            let (ended, is_broken) = match self.read_stream(outgoing, &mut response, &mut resume).await {
                Ok(Some(reply)) => {
                    response.release();
                    return Ok(reply);
                }
                Ok(None) => {
                    let words = "the response stream ended before the response".into();
                    (TransportFailure::Lost(words), false)
                }
                Err(failure @ TransportFailure::Lost(_)) => (failure, true),
                Err(failure) => return Err(failure),
            };
            drop(response);
            let is_legacy = self.dialect.read().era() == Era::Legacy;
            if !is_legacy {
                return Err(ended);
            }
            let Some(last_event_id) = resume.last_event_id.as_deref() else {
                return Err(ended);
            };
            let taken_up = Box::pin(self.take_up(last_event_id, resume.pause, is_broken)).await;
            response = taken_up.ok_or(ended)?;
        }
        Err(TransportFailure::Lost(
            Failure::described(format!(
                "the response stream ended {RESUMPTIONS_MAX} times before the response"
            ))
            .into(),
        ))
    }

    /// Resumes a stream after the delay that the server requested. A broken stream is retried earlier while the
    /// server is unreachable: once it is back, it reports immediately if it does not know the call. Other responses
    /// during its start are ignored.
    async fn take_up(&self, last_event_id: &str, pause: Duration, is_broken: bool) -> Option<Response> {
        let is_stream = |resumed: &Response| {
            answer::body_of(resumed) == BodyKind::Events && resumed.status().is_success()
        };
        let mut rest = pause;
        let looks_max = if is_broken { BROKEN_POLLS_MAX } else { 0 };
        for _ in 0..looks_max {
            if rest <= BROKEN_POLL_INTERVAL {
                break;
            }
            tokio::time::sleep(BROKEN_POLL_INTERVAL).await;
            rest -= BROKEN_POLL_INTERVAL;
            let Some(early) = listen::open(self, Some(last_event_id)).await else {
                continue;
            };
            if is_stream(&early) {
                return Some(early);
            }
            if early.status() == StatusCode::NOT_FOUND {
                return None;
            }
            break;
        }
        tokio::time::sleep(rest).await;
        listen::open(self, Some(last_event_id)).await.filter(is_stream)
    }

    async fn read_stream(
        &self,
        outgoing: &EncodedRequest<'_>,
        response: &mut Response,
        resume: &mut ResumePoint,
    ) -> Result<Option<RawReply>, TransportFailure> {
        let holder = || self.connection_context.calls.holder_of(outgoing.id);
        let mut meter = ResultMeter::new(&holder, response.can_wait());
        let mut events = SseEvents::new(response, self.message_bytes_max);
        while let Some(mut event) = events.next_counted(Some(&mut meter)).await? {
            resume.last_event_id = event.id.take().or(resume.last_event_id.take());
            resume.pause = event
                .retry_ms
                .map_or(resume.pause, Duration::from_millis)
                .min(RESUME_PAUSE_MAX);
            if !event.has_message() {
                continue;
            }
            let data = event.data;
            let message = match Message::parse_str(&data) {
                Err(ParseError::Batch) => {
                    match Box::pin(self.received_batch(outgoing.id, data.as_bytes())).await {
                        Some(answer) => return answer.map(Some),
                        None => continue,
                    }
                }
                Err(error) if is_message_of_protocol(&data) => {
                    return Err(TransportFailure::invalid_response(error));
                }
                Err(error) => {
                    let note = format!("an invalid event of the server was dropped: {error}");
                    self.connection_context.log.note(&note);
                    continue;
                }
                Ok(message) => message,
            };
            if let Some(span) = result_span(outgoing.id, &message, data.as_bytes()) {
                meter.finish(data.len());
                return result_at(data.into_bytes(), span).map(Some);
            }
            if let Some(answer) = answer_in(outgoing.id, &message) {
                return answer.map(Some);
            }
            if is_forbidden_request(&message) && self.dialect.read().era() == Era::Modern {
                return Err(forbidden_request(message.method()));
            }
            Box::pin(self.received_with_call(outgoing.id, &message)).await;
        }
        Ok(None)
    }

    /// Handles a batch on the stream of a call. Returns the call's response if the batch contains it.
    pub(super) async fn received_batch(
        &self,
        call: u64,
        text: &[u8],
    ) -> Option<Result<RawReply, TransportFailure>> {
        let mut answer = None;
        for message in messages_of_batch(text) {
            match answer_in(call, &message) {
                Some(found) => answer = Some(found),
                None => self.received_with_call(call, &message).await,
            }
        }
        answer
    }

    /// Handles a message on the stream of a call.
    async fn received_with_call(&self, call: u64, message: &Message<'_>) {
        match decide(message) {
            IncomingAction::Progress(id) => self.connection_context.progress(id, message),
            IncomingAction::Log { level, text } => {
                self.connection_context.log.push(LogSource::Message, level, &text);
                self.connection_context.forward(Some(call), message);
            }
            _ => self.received(message, Some(call)).await,
        }
    }
}

/// Whether unreadable text was a JSON-RPC message, and so perhaps the response.
fn is_message_of_protocol(text: &str) -> bool {
    text.contains("\"jsonrpc\"")
}

/// The position and delay for resuming a stream.
struct ResumePoint {
    last_event_id: Option<CompactString>,
    pause: Duration,
}

impl Default for ResumePoint {
    fn default() -> Self {
        Self {
            last_event_id: None,
            pause: Duration::from_secs(1),
        }
    }
}

/// Where the result is in the text of a message, if the message is the response to this request.
pub(super) fn result_span(id: u64, message: &Message<'_>, text: &[u8]) -> Option<Range<usize>> {
    let result = message.result?;
    if message.id_u64() != Some(id) {
        return None;
    }
    Some(edit::span_in(text, result))
}

/// The result with this span, without a copy.
pub(super) fn result_at(text: Vec<u8>, span: Range<usize>) -> Result<RawReply, TransportFailure> {
    let result = edit::into_part(text, span).map(RawReply::Result);
    result.ok_or_else(|| TransportFailure::Protocol("the result is invalid".into()))
}

/// The reply, if the message is the response to this request. Some servers send errors with `id: null`, also for an
/// unknown MCP session, which is treated like the status 404.
pub(super) fn answer_in(id: u64, message: &Message<'_>) -> Option<Result<RawReply, TransportFailure>> {
    if message.kind != Kind::Response {
        return None;
    }
    if message.id_u64() == Some(id) {
        return reply_of(message).map(Ok);
    }
    let error = message.error?;
    if message.id.is_some_and(|id| id.get() != "null") {
        return None;
    }
    let words = ErrorObject::read(error).map(|error| error.message);
    match words.filter(|words| names_unknown_session(words)) {
        Some(body) => Some(Err(TransportFailure::Refused {
            status: 404,
            body,
            retry_after: None,
        })),
        None => reply_of(message).map(Ok),
    }
}
