//! The queues from which live clients get their events.

use std::sync::Arc;

use tokio::sync::broadcast;
use troupe_protocol::live::{LiveEvent, LiveTopic};
use troupe_protocol::server::Audience;

/// An event as it goes over the wire.
pub type EventText = Arc<str>;

/// An event for several clients, with its text.
#[derive(Debug)]
pub(crate) struct PublishedEvent {
    pub(crate) event: LiveEvent,
    pub(crate) text: EventText,
}

pub(crate) type Channel = broadcast::Sender<Arc<PublishedEvent>>;

/// Queues of events. A queue holds as many events as the slowest client may lag behind.
#[derive(Debug, Clone)]
pub struct LiveChannels {
    pub(crate) servers: Channel,
    /// The same topic for administrators, who see more details of servers.
    pub(crate) servers_administered: Channel,
    pub(crate) actors: Channel,
    pub(crate) events: Channel,
    pub(crate) status: Channel,
    /// Events of other nodes on some of these topics.
    pub(crate) elsewhere: RemoteEvents,
}

impl LiveChannels {
    /// Creates queues of this length.
    pub fn new(queue_events_max: usize) -> Self {
        let channel = || broadcast::Sender::new(queue_events_max);
        Self {
            servers: channel(),
            servers_administered: channel(),
            actors: channel(),
            events: channel(),
            status: channel(),
            elsewhere: RemoteEvents::new(queue_events_max),
        }
    }

    /// The queue of a topic; `None` if each subscriber has a source of its own.
    pub(crate) fn topic(&self, topic: LiveTopic, audience: Audience) -> Option<&Channel> {
        match topic {
            LiveTopic::Servers => Some(self.servers(audience)),
            LiveTopic::Actors => Some(&self.actors),
            LiveTopic::Events => Some(&self.events),
            LiveTopic::Status => Some(&self.status),
            LiveTopic::Documents | LiveTopic::Approvals | LiveTopic::Conversation => None,
        }
    }

    pub(crate) fn servers(&self, audience: Audience) -> &Channel {
        match audience {
            Audience::Administrators => &self.servers_administered,
            Audience::Others => &self.servers,
        }
    }
}

/// Events of other nodes, by topic.
#[derive(Debug, Clone)]
pub struct RemoteEvents {
    actors: Channel,
    events: Channel,
}

impl RemoteEvents {
    /// Creates queues of this length.
    pub fn new(queue_events_max: usize) -> Self {
        Self {
            actors: broadcast::Sender::new(queue_events_max),
            events: broadcast::Sender::new(queue_events_max),
        }
    }

    /// The topics that include events of other nodes.
    pub(super) fn topic(&self, topic: LiveTopic) -> Option<&Channel> {
        match topic {
            LiveTopic::Actors => Some(&self.actors),
            LiveTopic::Events => Some(&self.events),
            _ => None,
        }
    }

    /// The topics with subscribers, in the form that the feed expects.
    pub(crate) fn watched(&self) -> Vec<&'static str> {
        let topics = [("actors", &self.actors), ("events", &self.events)];
        topics
            .into_iter()
            .filter(|(_, channel)| channel.receiver_count() > 0)
            .map(|(topic, _)| topic)
            .collect()
    }

    pub(crate) fn put(&self, line: String) {
        // The viewer cannot judge an event that this release does not know.
        let Ok(event) = serde_json::from_str(&line) else {
            return;
        };
        let text = line.into();
        let published = Arc::new(PublishedEvent { event, text });
        // A `lagged` event can be about either topic. The last subscriber may have left in the meantime.
        if !matches!(published.event, LiveEvent::Flow { .. }) {
            let _ = self.actors.send(Arc::clone(&published));
        }
        if !matches!(published.event, LiveEvent::Actors { .. }) {
            let _ = self.events.send(published);
        }
    }
}
