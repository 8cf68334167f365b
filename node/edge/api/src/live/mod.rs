//! `/api/v1/live`: events of the node for subscribers.
//!
//! # Layout
//! - here: the hub, an actor that turns news of other actors into events, once for all clients;
//! - `client`: one WebSocket; `approvals`, `documents`: topics of their own for each client; `feed`: the same as lines, for other nodes; `elsewhere`: hearing theirs.
//!
//! Each event is serialised once and queued for every client; the queues are bounded. An event leaves a queue only through
//! `shown`, which asks the viewer. The state of all actors and the status of
//! the node are read only while they have subscribers, at most twice and once per second.

mod approvals;
mod client;
mod documents;
mod elsewhere;
mod feed;

use std::{borrow::Cow, future::ready, sync::Arc, time::Duration};

use futures::{StreamExt, stream::BoxStream};
use serde_json::json;
use tokio::sync::broadcast::error::RecvError;
use tokio_stream::wrappers::{BroadcastStream, errors::BroadcastStreamRecvError};
use troupe_protocol::{
    access::Principal,
    live::LiveEvent,
    server::{Audience, ServerName},
};
use troupe_registry::RegistryEvent;
use troupe_runtime::Ticker;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox};

pub use client::*;
pub use feed::*;

use crate::everywhere::located;
use crate::live_channels::{Channel, EventText, PublishedEvent};
use crate::state::ApiState;
use crate::status;

const MAILBOX_MESSAGES_MAX: u32 = 16;
const AUDIENCES: [Audience; 2] = [Audience::Administrators, Audience::Others];
const STATUS_INTERVAL: Duration = Duration::from_secs(1);

/// Messages of the hub.
#[derive(Debug, strum::IntoStaticStr)]
pub enum HubMessage {
    /// A source of events has ended.
    SourceEnded,
}

/// Turns news of the node's parts into events for live clients.
struct LiveHub {
    state: ApiState,
}

/// The hub at `path`.
pub fn child(state: &ApiState, path: ActorPath) -> ChildSpec {
    let mailbox = Mailbox::new(&state.system, path, MAILBOX_MESSAGES_MAX);
    let state = state.clone();
    ChildSpec::actor(mailbox, move || LiveHub { state: state.clone() })
}

impl Actor for LiveHub {
    type Message = HubMessage;
    const KIND: &'static str = "live";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let state = self.state.clone();
        ctx.spawn_to_self("follow servers", async move {
            follow_servers(&state).await;
            HubMessage::SourceEnded
        });
        let state = self.state.clone();
        ctx.spawn_to_self("follow conversations", async move {
            follow_flow(&state).await;
            HubMessage::SourceEnded
        });
        let state = self.state.clone();
        ctx.spawn_to_self("listen to other nodes", async move {
            elsewhere::listen(&state).await;
            HubMessage::SourceEnded
        });
        let state = self.state.clone();
        ctx.spawn_to_self("look at status", async move {
            look_at_status(&state).await;
            HubMessage::SourceEnded
        });
        let state = self.state.clone();
        ctx.spawn_to_self("look at actors", async move {
            look_at_actors(&state).await;
            HubMessage::SourceEnded
        });
        Ok(())
    }

    /// Sources end only when the node stops; after any other end, a restart of the actor subscribes again.
    async fn handle(&mut self, message: HubMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            HubMessage::SourceEnded if self.state.stopping.is_cancelled() => Ok(()),
            HubMessage::SourceEnded => Err(ActorError::new("an event source stopped unexpectedly")),
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        let channels = &self.state.live;
        json!({
            "clients": self.state.live_clients(),
            "subscribers": {
                "servers": channels.servers.receiver_count() + channels.servers_administered.receiver_count(),
                "actors": channels.actors.receiver_count(),
                "events": channels.events.receiver_count(),
                "status": channels.status.receiver_count(),
            },
        })
    }
}

async fn follow_servers(state: &ApiState) {
    let mut registered = state.registry.subscribe();
    let mut probed = state.health.subscribe();
    loop {
        let received = tokio::select! {
            event = registered.recv() => match event {
                Ok(RegistryEvent::Registered { name } | RegistryEvent::Updated { name }) => tell_server(state, &name),
                Ok(RegistryEvent::Removed { name }) => {
                    send_of_servers(state, || LiveEvent::ServerRemoved { name: name.to_string() });
                    Ok(())
                }
                Ok(RegistryEvent::Imported { count }) => {
                    send_of_servers(state, || LiveEvent::Lagged { events: count.into() });
                    Ok(())
                }
                Err(error) => Err(error),
            },
            event = probed.recv() => match event {
                Ok(event) => tell_server(state, &event.name),
                Err(error) => Err(error),
            },
        };
        match received {
            Ok(()) => {}
            Err(RecvError::Lagged(events)) => send_of_servers(state, || LiveEvent::Lagged { events }),
            Err(RecvError::Closed) => return,
        }
    }
}

fn tell_server(state: &ApiState, name: &ServerName) -> Result<(), RecvError> {
    for audience in AUDIENCES {
        let channel = state.live.servers(audience);
        if channel.receiver_count() == 0 {
            continue;
        }
        let view = state.registry.view();
        let health = state.health.view();
        if let Some(summary) = view.summary(name.as_str(), &health, audience) {
            send(channel, || LiveEvent::Server {
                server: Box::new(summary),
            });
        }
    }
    Ok(())
}

/// Sends an event that is the same for all subscribers of the topic `servers`.
fn send_of_servers(state: &ApiState, event: impl Fn() -> LiveEvent) {
    for audience in AUDIENCES {
        send(state.live.servers(audience), &event);
    }
}

async fn follow_flow(state: &ApiState) {
    let mut steps = state.conversations.flow();
    loop {
        match steps.recv().await {
            Ok(event) => send(&state.live.events, || LiveEvent::Flow {
                event: Box::new(event),
            }),
            Err(RecvError::Lagged(events)) => send(&state.live.events, || LiveEvent::Lagged { events }),
            Err(RecvError::Closed) => return,
        }
    }
}

async fn look_at_actors(state: &ApiState) {
    let interval = state.config.edge.live_actors_interval_ms.millis();
    loop {
        tokio::time::sleep(interval).await;
        send(&state.live.actors, || LiveEvent::Actors {
            node: state.node_id,
            reports: located(state.system.directory().reports(), state.node_id),
        });
    }
}

/// In a task of its own, because it asks other nodes, which may be slow.
async fn look_at_status(state: &ApiState) {
    let mut ticker = Ticker::new(STATUS_INTERVAL);
    loop {
        ticker.tick().await;
        if state.live.status.receiver_count() == 0 {
            continue;
        }
        let status = Box::new(status::status_of(state).await);
        send(&state.live.status, || LiveEvent::Status { status });
    }
}

/// Creates and sends an event if the topic has subscribers.
fn send(channel: &Channel, event: impl FnOnce() -> LiveEvent) {
    if channel.receiver_count() == 0 {
        return;
    }
    let event = event();
    if let Some(text) = text_of(&event) {
        // The last subscriber may have left in the meantime.
        let _ = channel.send(Arc::new(PublishedEvent { event, text }));
    }
}

/// The events of a queue from now on, as the principal may see them.
fn shown(channel: &Channel, state: &ApiState, principal: &Principal) -> BoxStream<'static, EventText> {
    let state = state.clone();
    let principal = principal.clone();
    let text_for_viewer =
        move |published: Arc<PublishedEvent>| match state.viewer(&principal).event(&published.event)? {
            Cow::Borrowed(_) => Some(published.text.clone()),
            Cow::Owned(changed) => text_of(&changed),
        };
    BroadcastStream::new(channel.subscribe())
        .filter_map(move |received| ready(received.map_or_else(lagged, &text_for_viewer)))
        .boxed()
}

fn lagged(BroadcastStreamRecvError::Lagged(events): BroadcastStreamRecvError) -> Option<EventText> {
    text_of(&LiveEvent::Lagged { events })
}

fn text_of(event: &LiveEvent) -> Option<EventText> {
    match serde_json::to_string(event) {
        Ok(text) => Some(text.into()),
        Err(error) => {
            tracing::error!(%error, "cannot encode an event as JSON");
            None
        }
    }
}
