//! A turn as a stream of events, for every endpoint that streams answers. When the client hangs up, the turn is cancelled.

use std::convert::Infallible;

use axum::{body::Body, response::Response};
use bytes::Bytes;
use futures::stream;
use serde::Serialize;
use troupe_edge::sse;
use troupe_protocol::conversation::ConversationEvent;
use troupe_runtime::Ticker;

use super::{
    error::{HandlerResult, OpenAiRefusal},
    turn::RunningTurn,
};

/// Writes the events of a stream.
pub trait StreamEncoder: Send + 'static {
    /// The first events.
    fn begin(&mut self) -> String;
    /// The events for a change of the turn. After the end of the turn, there are none.
    fn tell(&mut self, event: &ConversationEvent) -> String;
    /// The end of a stream that fails.
    fn fail(&mut self, refusal: &OpenAiRefusal) -> String;
}

struct EncodedStream<T> {
    turn: RunningTurn,
    encoder: T,
    /// Events that are not sent yet.
    ready: String,
    keep_alive: Ticker,
    is_over: bool,
}

/// Streams a turn.
pub fn response(turn: RunningTurn, mut encoder: impl StreamEncoder) -> Response {
    let pieces = EncodedStream {
        turn,
        ready: encoder.begin(),
        encoder,
        keep_alive: sse::keep_alive(),
        is_over: false,
    };
    sse::response(Body::from_stream(stream::unfold(pieces, next_piece)))
}

/// A stream of known events.
pub fn whole(events: String) -> Response {
    sse::response(Body::from(events))
}

async fn next_piece<T: StreamEncoder>(
    mut pieces: EncodedStream<T>,
) -> Option<(Result<Bytes, Infallible>, EncodedStream<T>)> {
    while pieces.ready.is_empty() {
        if pieces.is_over {
            return None;
        }
        let event = tokio::select! {
            biased;
            event = pieces.turn.next() => event,
            _ = pieces.keep_alive.tick() => {
                pieces.ready.push_str(sse::KEEP_ALIVE);
                continue;
            }
        };
        if let Err(refusal) = pieces.tell(event).await {
            pieces.is_over = true;
            let failed = pieces.encoder.fail(&refusal);
            pieces.ready.push_str(&failed);
        }
    }
    let ready = std::mem::take(&mut pieces.ready);
    Some((Ok(ready.into()), pieces))
}

impl<T: StreamEncoder> EncodedStream<T> {
    async fn tell(&mut self, event: HandlerResult<ConversationEvent>) -> HandlerResult<()> {
        let event = event?;
        if let ConversationEvent::TurnEnded { turn } = &event {
            self.turn.ended(turn).await?;
            self.is_over = true;
        }
        self.ready.push_str(&self.encoder.tell(&event));
        Ok(())
    }
}

/// An event with this as its data. JSON has no line breaks.
pub fn frame(event: &impl Serialize) -> String {
    // The data has only text keys, so it can always be serialised.
    let json = serde_json::to_string(event).unwrap_or_default();
    format!("data: {json}\n\n")
}
