//! The topic `documents`: changes of documents that the client may see.

use std::{
    collections::{HashMap, VecDeque},
    time::Duration,
};

use futures::{Stream, stream};
use tokio::sync::watch;
use troupe_protocol::{
    access::Principal,
    document::{Document, DocumentId},
    live::LiveEvent,
};

use super::text_of;
use crate::live_channels::EventText;
use crate::owners;
use crate::state::ApiState;

/// Minimum interval between two events, which show the current state.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

struct DocumentFollower {
    state: ApiState,
    principal: Principal,
    changes: watch::Receiver<()>,
    /// Who joins or leaves a group gains or loses documents.
    policy_changes: watch::Receiver<u64>,
    seen: HashMap<DocumentId, Document>,
    to_tell: VecDeque<EventText>,
}

/// Events from now on.
pub fn events(state: &ApiState, principal: &Principal) -> impl Stream<Item = EventText> + Send + use<> {
    let changes = state.documents.changes();
    let policy_changes = state.access.policy().changes();
    let follower = DocumentFollower {
        seen: listed(state, principal),
        state: state.clone(),
        principal: principal.clone(),
        changes,
        policy_changes,
        to_tell: VecDeque::new(),
    };
    stream::unfold(follower, |mut follower| async move {
        loop {
            if let Some(text) = follower.to_tell.pop_front() {
                return Some((text, follower));
            }
            tokio::select! {
                changed = follower.changes.changed() => changed.ok()?,
                changed = follower.policy_changes.changed() => changed.ok()?,
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            follower.changes.mark_unchanged();
            follower.policy_changes.mark_unchanged();
            follower.look();
        }
    })
}

impl DocumentFollower {
    fn look(&mut self) {
        let now = listed(&self.state, &self.principal);
        let removed = self.seen.keys().filter(|id| !now.contains_key(id));
        let removed = removed.map(|id| LiveEvent::DocumentRemoved { id: *id });
        let is_new = |document: &&Document| self.seen.get(&document.id) != Some(*document);
        let changed = now.values().filter(is_new).map(|document| LiveEvent::Document {
            document: Box::new(document.clone()),
        });
        self.to_tell
            .extend(removed.chain(changed).filter_map(|event| text_of(&event)));
        self.seen = now;
    }
}

fn listed(state: &ApiState, principal: &Principal) -> HashMap<DocumentId, Document> {
    let mut documents = state.documents.list(None, principal);
    owners::name_users(state, &mut documents);
    let documents = documents.into_iter();
    documents.map(|document| (document.id, document)).collect()
}
