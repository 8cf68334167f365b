//! Which conversations have an actor on this node, and which of these actors may stop. Without I/O.
//!
//! A conversation is on the disk, so its actor is only a cache: it stops when it has been idle for its idle time, and the
//! one that has been idle longest makes room when there are too many.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::id::ConversationId;

use super::messages::ConversationMessage;
use super::storage::record::ConversationKind;
use troupe_runtime::Mailbox;
use troupe_runtime::fair_share::{BudgetHolder, admits};

/// The idle time of a saved conversation: its user is likely to go on.
const SAVED_IDLE: Duration = Duration::from_secs(300);
/// The idle time of other conversations: few have a second question.
const EPHEMERAL_IDLE: Duration = Duration::from_secs(2);

/// How long the actor of a conversation of this kind stays without work.
pub fn idle_time(kind: ConversationKind) -> Duration {
    match kind {
        ConversationKind::Saved => SAVED_IDLE,
        ConversationKind::SingleQuestion | ConversationKind::ByThread => EPHEMERAL_IDLE,
    }
}

/// Whether an actor is in use: by its own report, and by the requests that wait for it.
pub struct ActorActivity {
    /// Requests that wait for the actor's answer.
    requests: AtomicUsize,
    /// A turn is running, or its end is not written down yet.
    is_at_work: AtomicBool,
    last: Mutex<Instant>,
    idle_time: Duration,
}

impl ActorActivity {
    /// The activity of an actor that is about to start.
    pub fn new(idle_time: Duration, now: Instant) -> Arc<Self> {
        Arc::new(Self {
            requests: AtomicUsize::new(0),
            is_at_work: AtomicBool::new(false),
            last: Mutex::new(now),
            idle_time,
        })
    }

    /// The actor has handled a message, and is busy or not.
    pub fn set_at_work(&self, is_at_work: bool) {
        *self.last.lock() = Instant::now();
        self.is_at_work.store(is_at_work, Ordering::SeqCst);
    }

    /// Counts a request until the result is dropped.
    pub fn request(self: &Arc<Self>) -> RequestInFlight {
        self.requests.fetch_add(1, Ordering::SeqCst);
        RequestInFlight(Arc::clone(self))
    }

    pub fn is_idle(&self) -> bool {
        self.requests.load(Ordering::SeqCst) == 0 && !self.is_at_work.load(Ordering::SeqCst)
    }
}

/// A request that waits for an actor's answer: until it is dropped, the actor does not stop.
pub struct RequestInFlight(Arc<ActorActivity>);

impl Drop for RequestInFlight {
    fn drop(&mut self) {
        *self.0.last.lock() = Instant::now();
        self.0.requests.fetch_sub(1, Ordering::SeqCst);
    }
}

/// An actor that this node runs.
#[derive(Clone)]
pub struct AwakeActor {
    pub mailbox: Mailbox<ConversationMessage>,
    pub activity: Arc<ActorActivity>,
    pub owner: BudgetHolder,
}

/// The actors that this node runs.
#[derive(Default)]
pub struct AwakeActors(HashMap<ConversationId, AwakeActor>);

impl AwakeActors {
    pub fn get(&self, id: ConversationId) -> Option<&AwakeActor> {
        self.0.get(&id)
    }

    pub fn contains(&self, id: ConversationId) -> bool {
        self.0.contains_key(&id)
    }

    pub fn insert(&mut self, id: ConversationId, actor: AwakeActor) {
        self.0.insert(id, actor);
    }

    pub fn remove(&mut self, id: ConversationId) -> Option<AwakeActor> {
        self.0.remove(&id)
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether a further conversation of this owner may begin to work.
    pub fn admits_work(&self, owner: BudgetHolder, at_work_max: usize) -> bool {
        // Most actors are idle, so they are looked at only when their number alone would not do.
        if admits(at_work_max, self.len(), 1, || self.len()) {
            return true;
        }
        let at_work = || self.0.values().filter(|actor| !actor.activity.is_idle());
        let own = || at_work().filter(|actor| actor.owner == owner).count();
        admits(at_work_max, at_work().count(), 1, own)
    }

    /// Removes the actors that this applies to.
    pub fn take_if(&mut self, is_taken: impl Fn(&ConversationId) -> bool) -> Vec<AwakeActor> {
        self.0
            .extract_if(|id, _| is_taken(id))
            .map(|(_, actor)| actor)
            .collect()
    }

    /// Removes the actors whose idle time is over.
    pub fn take_idle(&mut self, now: Instant) -> Vec<AwakeActor> {
        let is_over = |activity: &ActorActivity| {
            activity.is_idle() && now.saturating_duration_since(*activity.last.lock()) >= activity.idle_time
        };
        self.0
            .extract_if(|_, actor| is_over(&actor.activity))
            .map(|(_, actor)| actor)
            .collect()
    }

    /// Removes the actor that has been idle longest; nothing if all are at work.
    pub fn take_longest_idle(&mut self) -> Option<AwakeActor> {
        let idle = self.0.iter().filter(|(_, actor)| actor.activity.is_idle());
        let (id, _) = idle.min_by_key(|(_, actor)| *actor.activity.last.lock())?;
        self.remove(*id)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_runtime::{ActorPath, System, SystemConfig};

    fn id(number: u128) -> ConversationId {
        ConversationId::from_ulid(ulid::Ulid(number))
    }

    fn awake(kinds: &[ConversationKind]) -> AwakeActors {
        let system = System::new(SystemConfig::default());
        let mut actors = AwakeActors::default();
        for (number, kind) in (1..).zip(kinds) {
            let path = ActorPath::new("node/conversations").child(id(number));
            let actor = AwakeActor {
                mailbox: Mailbox::new(&system, path, 4),
                activity: ActorActivity::new(idle_time(*kind), Instant::now()),
                owner: BudgetHolder::named("ada"),
            };
            actors.insert(id(number), actor);
        }
        actors
    }

    #[tokio::test]
    async fn one_owner_leaves_room_for_the_conversations_of_others() {
        let actors = awake(&[ConversationKind::Saved; 110]);
        let [ada, bob] = ["ada", "bob"].map(BudgetHolder::named);
        let mut requests = Vec::new();
        while actors.admits_work(ada, 110) {
            requests.push(
                actors
                    .get(id(requests.len() as u128 + 1))
                    .unwrap()
                    .activity
                    .request(),
            );
        }
        assert_eq!(requests.len(), 100);
        assert!(actors.admits_work(bob, 110));
    }

    #[tokio::test(start_paused = true)]
    async fn an_actor_stops_when_its_idle_time_is_over() {
        use ConversationKind::{Saved, SingleQuestion};
        let mut actors = awake(&[Saved, SingleQuestion, SingleQuestion]);
        let asked = actors.get(id(3)).unwrap().activity.request();
        tokio::time::advance(EPHEMERAL_IDLE).await;
        assert_eq!(actors.take_idle(Instant::now()).len(), 1);
        assert!(!actors.contains(id(2)), "a request waits for the other one");
        drop(asked);
        assert!(actors.take_idle(Instant::now()).is_empty());
        tokio::time::advance(SAVED_IDLE - EPHEMERAL_IDLE - Duration::from_millis(1)).await;
        assert_eq!(actors.take_idle(Instant::now()).len(), 1);
        assert!(actors.contains(id(1)));
        tokio::time::advance(Duration::from_millis(1)).await;
        assert_eq!(actors.take_idle(Instant::now()).len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn the_longest_idle_actor_makes_room_and_busy_ones_stay() {
        let mut actors = awake(&[ConversationKind::Saved; 3]);
        for (number, is_at_work) in [(2, true), (3, false), (1, false)] {
            tokio::time::advance(Duration::from_secs(1)).await;
            actors.get(id(number)).unwrap().activity.set_at_work(is_at_work);
        }
        let taken = [(); 3].map(|()| {
            actors
                .take_longest_idle()
                .map(|actor| actor.mailbox.path().clone())
        });
        let path = |number| Some(ActorPath::new("node/conversations").child(id(number)));
        assert_eq!(taken, [path(3), path(1), None]);
    }
}
