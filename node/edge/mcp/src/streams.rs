//! The open streams of clients of 2024-11-05.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{sync::mpsc, time::Instant};
use tokio_util::sync::CancellationToken;
use troupe_calls::{McpEndpoint, Session, SessionId};
use troupe_edge::sse::frame;

use crate::fault::RequestFault;

/// Maximum number of open streams.
const STREAMS_MAX: usize = 1_024;

/// The open streams, by ID.
#[derive(Default)]
pub struct OpenStreams(Mutex<HashMap<SessionId, Arc<ToClient>>>);

/// An open stream.
pub struct ToClient {
    pub owner: String,
    pub opened_at: Instant,
    /// Cancelled to end the stream.
    pub ended: CancellationToken,
    pub endpoint: McpEndpoint,
    pub sender: mpsc::Sender<StreamItem>,
    /// Present after `initialize`.
    pub session: OnceLock<Arc<Session>>,
}

/// A message for the stream.
pub enum StreamItem {
    /// The client has initialised: the stream now also carries notices.
    Initialized(Arc<Session>),
    Message(Bytes),
}

impl ToClient {
    /// Sends a message; `false` if the client has disconnected.
    pub async fn send(&self, message: &str) -> bool {
        let message = StreamItem::Message(frame(message).into());
        self.sender.send(message).await.is_ok()
    }
}

impl OpenStreams {
    /// Registers a stream. At the limit, the owner with the most streams loses one: a stream without `initialize`, else the
    /// oldest.
    pub fn insert(&self, id: SessionId, to_client: Arc<ToClient>) -> Result<(), RequestFault> {
        let mut open = self.0.lock();
        if open.len() >= STREAMS_MAX && !make_room(&mut open, &to_client.owner) {
            return Err(RequestFault::unavailable(format!(
                "the limit of {STREAMS_MAX} streams with the HTTP+SSE transport is reached; use Streamable \
                 HTTP"
            )));
        }
        open.insert(id, to_client);
        Ok(())
    }

    pub fn find(&self, id: &str, owner: &str, endpoint: &McpEndpoint) -> Option<Arc<ToClient>> {
        let open = self.0.lock();
        let found = open.get(id);
        let found = found.filter(|found| found.owner == owner && found.endpoint == *endpoint);
        found.cloned()
    }

    pub fn remove(&self, id: &SessionId) {
        self.0.lock().remove(id);
    }
}

/// Ends a stream of the owner with the most streams, unless this owner requests another one.
fn make_room(open: &mut HashMap<SessionId, Arc<ToClient>>, for_owner: &str) -> bool {
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for to_client in open.values() {
        *counts.entry(&to_client.owner).or_default() += 1;
    }
    let own = counts.get(for_owner).copied().unwrap_or_default();
    let most = counts.iter().max_by_key(|(_, count)| **count);
    let Some((owner, _)) = most.filter(|(_, count)| **count > own) else {
        return false;
    };
    let theirs = open.iter().filter(|(_, to_client)| to_client.owner == **owner);
    let first = theirs.min_by_key(|(_, to_client)| (to_client.session.get().is_some(), to_client.opened_at));
    let Some(id) = first.map(|(id, _)| id.clone()) else {
        return false;
    };
    if let Some(given_up) = open.remove(&id) {
        given_up.ended.cancel();
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stream_of(owner: &str) -> Arc<ToClient> {
        Arc::new(ToClient {
            owner: owner.to_owned(),
            opened_at: Instant::now(),
            ended: CancellationToken::new(),
            endpoint: McpEndpoint::Aggregate,
            sender: mpsc::channel(1).0,
            session: OnceLock::new(),
        })
    }

    #[test]
    fn the_owner_with_the_most_streams_loses_one() {
        let streams = OpenStreams::default();
        let of_one: Vec<_> = (0..STREAMS_MAX).map(|_| stream_of("one")).collect();
        let id = || SessionId::random().expect("randomness");
        for stream in &of_one {
            assert!(streams.insert(id(), Arc::clone(stream)).is_ok());
        }
        assert!(streams.insert(id(), stream_of("one")).is_err());
        assert!(of_one.iter().all(|stream| !stream.ended.is_cancelled()));
        assert!(streams.insert(id(), stream_of("other")).is_ok());
        assert!(of_one[0].ended.is_cancelled(), "the oldest");
        assert_eq!(streams.0.lock().len(), STREAMS_MAX);
    }
}
