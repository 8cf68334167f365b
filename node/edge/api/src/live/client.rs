//! One client of `/api/v1/live`.

use std::{pin::Pin, sync::Arc, time::Duration};

use axum::{
    extract::{
        State, WebSocketUpgrade,
        ws::{CloseFrame, Message, Utf8Bytes, WebSocket, close_code, rejection::WebSocketUpgradeRejection},
    },
    response::{IntoResponse, Response},
};
use futures::{Stream, StreamExt, stream::select_all};
use strum::VariantNames;
use tokio::time::Instant;
use tokio_stream::{StreamMap, wrappers::BroadcastStream};
use troupe_edge::{ApiError, ApiResult, Caller};
use troupe_protocol::{
    error::Code,
    id::ConversationId,
    live::{LiveEvent, LiveRequest, LiveTopic},
    server::Audience,
};
use troupe_runtime::Ticker;
use troupe_runtime::fair_share::BudgetShare;

use super::{approvals, documents, lagged, shown, text_of};
use crate::live_channels::EventText;
use crate::state::ApiState;
use crate::viewer::Viewer;

/// Maximum number of topics per client.
pub const TOPICS_MAX: usize = 32;
const REQUEST_BYTES_MAX: usize = 16 * 1024;
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// A client that has sent nothing for this time, not even a pong, is disconnected.
const SILENCE_MAX: Duration = Duration::from_secs(60);

const ROLE_LOST: &str =
    "the key was revoked or has expired, or the user is deactivated or has a lower role now";

type Events = Pin<Box<dyn Stream<Item = EventText> + Send>>;

/// Opens a WebSocket on which the client subscribes to topics and receives events.
#[utoipa::path(
    get, path = "/api/v1/live", tag = "node",
    responses(
        (status = 101, description = "WebSocket: LiveRequest from the client, LiveEvent to the client", body = LiveEvent),
    )
)]
pub async fn live(
    State(state): State<ApiState>,
    caller: Caller,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> ApiResult<Response> {
    let upgrade = upgrade.map_err(|refused| {
        ApiError::new(
            Code::InvalidField,
            format!("this path requires a WebSocket upgrade: {}", refused.body_text()),
        )
    })?;
    let place = state.enter_live(&caller.principal).ok_or_else(|| {
        ApiError::new(
            Code::TooManyRequests,
            "the node has reached its limit of live clients (edge.live_clients_max); retry",
        )
    })?;
    let upgrade = upgrade
        .max_message_size(REQUEST_BYTES_MAX)
        .max_frame_size(REQUEST_BYTES_MAX)
        .max_write_buffer_size(16 * 1024 * 1024);
    Ok(upgrade
        .on_upgrade(move |socket| Client::new(state, caller, place).run(socket))
        .into_response())
}

struct Client {
    state: ApiState,
    caller: Caller,
    topics: StreamMap<String, Events>,
    heard: Instant,
    _place: BudgetShare,
}

impl Client {
    fn new(state: ApiState, caller: Caller, place: BudgetShare) -> Self {
        Self {
            state,
            caller,
            topics: StreamMap::new(),
            heard: Instant::now(),
            _place: place,
        }
    }

    async fn run(mut self, mut socket: WebSocket) {
        let reason = self.converse(&mut socket).await;
        if let Some(reason) = reason {
            let (code, reason) = troupe_edge::withdrawals::close_reason(&self.state, reason);
            let frame = CloseFrame {
                code,
                reason: Utf8Bytes::from_static(reason),
            };
            let _ = socket.send(Message::Close(Some(frame))).await;
        }
    }

    /// Serves the client until either side closes the connection; returns the reason if the node closes it.
    async fn converse(&mut self, socket: &mut WebSocket) -> Option<(u16, &'static str)> {
        let mut ping = Ticker::immediate(PING_INTERVAL);
        let stopping = self.state.stopping.clone();
        let mut changes = self.state.access.policy().changes();
        loop {
            let text = tokio::select! {
                Ok(()) = changes.changed() => {
                    if self.may_stay() {
                        continue;
                    }
                    return Some((close_code::POLICY, ROLE_LOST));
                }
                () = stopping.cancelled() => return Some((close_code::AWAY, "the node is stopping")),
                _ = ping.tick() => {
                    if self.heard.elapsed() > SILENCE_MAX {
                        return Some((close_code::POLICY, "ping timeout"));
                    }
                    if !self.may_stay() {
                        return Some((close_code::POLICY, ROLE_LOST));
                    }
                    if !self.send(socket, Message::Ping(Default::default())).await {
                        return None;
                    }
                    continue;
                }
                received = socket.recv() => match received {
                    Some(Ok(message)) => match self.heard(message) {
                        Some(refusal) => refusal,
                        None => continue,
                    },
                    Some(Err(_)) | None => return None,
                },
                Some((_, text)) = self.topics.next() => text,
            };
            if !self.send(socket, Message::Text(Utf8Bytes::from(&*text))).await {
                return None;
            }
        }
    }

    /// Whether the client received the message in time.
    async fn send(&mut self, socket: &mut WebSocket, message: Message) -> bool {
        let limit = self.state.config.edge.write_stall_timeout_ms.millis();
        matches!(
            tokio::time::timeout(limit, socket.send(message)).await,
            Ok(Ok(()))
        )
    }

    fn may_stay(&self) -> bool {
        self.state.keeps_role(&self.caller.principal)
    }

    /// Handles a message of the client; returns an event if the message is invalid.
    fn heard(&mut self, message: Message) -> Option<EventText> {
        self.heard = Instant::now();
        let text = match message {
            Message::Text(text) => text,
            Message::Binary(_) => {
                return refused("binary messages are not supported; send JSON text".to_owned());
            }
            Message::Ping(_) | Message::Pong(_) | Message::Close(_) => return None,
        };
        match serde_json::from_str::<LiveRequest>(&text) {
            Ok(LiveRequest::Subscribe(topics)) => {
                let refusals: Vec<String> = topics
                    .into_iter()
                    .filter_map(|topic| self.subscribe(topic).err())
                    .collect();
                if refusals.is_empty() {
                    None
                } else {
                    refused(refusals.join("; "))
                }
            }
            Ok(LiveRequest::Unsubscribe(topics)) => {
                for topic in topics {
                    self.topics.remove(&topic);
                }
                None
            }
            Err(error) => refused(format!(
                "invalid request ({error}); send {{\"subscribe\":[…]}} or {{\"unsubscribe\":[…]}}"
            )),
        }
    }

    fn subscribe(&mut self, topic: String) -> Result<(), String> {
        if self.topics.contains_key(&topic) {
            return Ok(());
        }
        if self.topics.len() >= TOPICS_MAX {
            return Err(format!(
                "cannot subscribe to the topic {topic:?}: the limit of {TOPICS_MAX} topics per client is \
                 reached"
            ));
        }
        let events = self.events_of(&topic)?;
        self.topics.insert(topic, events);
        Ok(())
    }

    fn events_of(&self, name: &str) -> Result<Events, String> {
        let state = &self.state;
        let principal = &self.caller.principal;
        let conversation = name.strip_prefix("conversations/");
        let topic = conversation.map_or_else(|| name.parse(), |_| Ok(LiveTopic::Conversation));
        let topic = topic.map_err(|_| {
            let allowed = LiveTopic::VARIANTS.join(", ");
            format!("unknown topic {name:?}; allowed: {allowed}")
        })?;
        let required = Viewer::role_for(topic);
        if !principal.may(required) {
            return Err(format!("the topic `{name}` requires the role `{required}`"));
        }
        match topic {
            LiveTopic::Conversation => self.events_of_conversation(conversation.unwrap_or_default()),
            LiveTopic::Documents => Ok(documents::events(state, principal).boxed()),
            LiveTopic::Approvals => Ok(approvals::events(state, principal).boxed()),
            LiveTopic::Servers | LiveTopic::Actors | LiveTopic::Events | LiveTopic::Status => {
                let here = state.live.topic(topic, Audience::of(principal));
                let channels = here.into_iter().chain(state.live.elsewhere.topic(topic));
                Ok(select_all(channels.map(|channel| shown(channel, state, principal))).boxed())
            }
        }
    }

    fn events_of_conversation(&self, id: &str) -> Result<Events, String> {
        let conversation_id: ConversationId = id
            .parse()
            .map_err(|error| format!("unknown topic `conversations/{id}`: {error}"))?;
        let events = self
            .state
            .conversations
            .subscribe(conversation_id, &self.caller.principal)
            .map_err(|error| error.to_string())?;
        let events = BroadcastStream::new(events).filter_map(move |event| async move {
            match event {
                Ok(event) => text_of(&LiveEvent::Conversation {
                    conversation_id,
                    event: Box::new(Arc::unwrap_or_clone(event)),
                }),
                Err(error) => lagged(error),
            }
        });
        Ok(events.boxed())
    }
}

fn refused(detail: String) -> Option<EventText> {
    text_of(&LiveEvent::Refused { detail })
}
