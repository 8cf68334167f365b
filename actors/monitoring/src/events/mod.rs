//! What happens in the cluster, in sentences.
//!
//! The leader compares the members and servers with their last announced states, and writes each difference together with the new state.
//! So a change of the leader neither loses nor repeats an event. Each node adds its own warnings.
//! Events about changes are not stored: they are made from the entries of the audit chain. Only releases before 0.4 stored them.
//!
//! # Layout
//! - here: the stored events; `actor`: looking for new ones
//! - `sentences`: states and their events; pure
//! - `failover`: what becomes of a failed node's work; `drill`: ending a node on purpose; `webhook`: sending events
//! - `delivery`: sending the entries of the audit chain
//!
//! State: replicated (trees `events` and `event_states`).

mod actor;
mod crash;
mod delivery;
mod drill;
mod failover;
mod sentences;
mod webhook;

use std::sync::Arc;
use std::time::SystemTime;

use parking_lot::Mutex;
use troupe_cluster::ClusterHandle;
use troupe_policy::audit::AuditHandle;
use troupe_protocol::access::AuditId;
use troupe_protocol::api::{PAGE_ITEMS_DEFAULT, PAGE_ITEMS_MAX, Severity};
use troupe_protocol::console::{ClusterEvent, ClusterEventKind, ClusterEventPage, ClusterEventQuery};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};
use ulid::Ulid;

pub use actor::EventSources;
pub use delivery::AuditReceiver;
pub use drill::DrillError;
pub use webhook::Webhook;

use delivery::AuditDelivery;

use crate::events::crash::CrashDetector;
use crate::events::delivery::AuditSender;
use crate::events::drill::FailoverDrills;
use crate::events::failover::FailoverTracker;

const EVENTS_MAX: usize = 10_000;
const WRITTEN_AT_ONCE_MAX: usize = 200;
/// With the ID of an event, in `event_states`: a failover whose figures are not final, and an event that the webhook has not taken.
const OPEN: &str = "open/";
const UNSENT: &str = "unsent/";
/// With the name of a member: its announced state.
const NODE: &str = "cluster/node/";

/// They tell of this cluster's nodes, and of a restore itself.
const EVENTS_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::Retained, Audit::None);
const EVENT_STATES_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::Retained, Audit::None);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ReplicatedTree<ClusterEvent>, ReplicatedTree<String>) {
    (
        store.replicated("events", 1, EVENTS_LIFE_CYCLE),
        store.replicated("event_states", 1, EVENT_STATES_LIFE_CYCLE),
    )
}

/// The position in the audit chain before the entries of this time.
fn position_at(unix_ms: i64) -> AuditId {
    AuditId::from_ulid(Ulid::from_parts(u64::try_from(unix_ms).unwrap_or(0), 0))
}

/// Lists events and starts drills. Cheap to clone.
#[derive(Clone)]
pub struct EventsHandle {
    store: Store,
    cluster: ClusterHandle,
    events: ReplicatedTree<ClusterEvent>,
    states: ReplicatedTree<String>,
    webhook: Option<Webhook>,
    /// Why the webhook did not take the last event.
    webhook_failure: Arc<Mutex<Option<String>>>,
    audit: AuditHandle,
    deliveries: Arc<[AuditDelivery]>,
    /// The position in the audit chain at the start of the node.
    started: AuditId,
}

impl EventsHandle {
    pub fn new(
        store: &Store,
        cluster: ClusterHandle,
        webhook: Option<Webhook>,
        audit: AuditHandle,
        mut receivers: Vec<AuditReceiver>,
    ) -> Self {
        receivers.extend(webhook.clone().map(AuditReceiver::Events));
        let (events, states) = open_trees(store);
        let handle = Self {
            store: store.clone(),
            cluster,
            events,
            states,
            webhook,
            webhook_failure: Arc::default(),
            audit,
            deliveries: receivers.into_iter().map(AuditDelivery::new).collect(),
            started: position_at(clock::unix_ms()),
        };
        handle.crashes().serve();
        handle
    }

    /// A page of events, newest first. With `names_all`, changes also name rules, limits, guards and secrets. Blocks.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn list(&self, query: &ClusterEventQuery, names_all: bool) -> Result<ClusterEventPage, StoreError> {
        let limit = query.limit.unwrap_or(PAGE_ITEMS_DEFAULT).clamp(1, PAGE_ITEMS_MAX) as usize;
        let mut items = self.changes(query, limit, names_all)?;
        let items_max = items.len() + limit;
        for record in self.events.scan_prefix("").rev() {
            let (_, event) = record?;
            if items.len() > items_max || query.since.is_some_and(|since| event.at < since) {
                break;
            }
            if query.matches(&event) {
                items.push(event);
            }
        }
        items.sort_by(|one, other| other.id.cmp(&one.id));
        let next_cursor = (items.len() > limit).then(|| items[limit - 1].id.clone());
        items.truncate(limit);
        Ok(ClusterEventPage { items, next_cursor })
    }

    /// The newest matching events of the audit chain: more than `limit`, if there are more.
    fn changes(
        &self,
        query: &ClusterEventQuery,
        limit: usize,
        names_all: bool,
    ) -> Result<Vec<ClusterEvent>, StoreError> {
        let mut changes = Vec::new();
        if query.kind.is_some_and(|kind| kind != ClusterEventKind::Change) {
            return Ok(changes);
        }
        let from = position_at(query.since.map_or(0, |since| since.unix_ms()));
        for entries in self.audit.chain().after(from).rev().take(EVENTS_MAX) {
            for event in sentences::of_record(&entries?, names_all) {
                if query.matches(&event) && query.since.is_none_or(|since| event.at >= since) {
                    changes.push(event);
                }
            }
            if changes.len() > limit {
                break;
            }
        }
        Ok(changes)
    }

    /// Makes an event about a server part of a batch.
    ///
    /// # Errors
    /// When the event is too large.
    pub fn of_server_into(
        &self,
        batch: &mut RecordBatch,
        server: &ServerName,
        severity: Severity,
        text: String,
    ) -> Result<(), StoreError> {
        let now = clock::now();
        let event = sentences::event(now, ClusterEventKind::Server, server.as_str(), (severity, text));
        self.put_into(batch, event)
    }

    fn leads(&self) -> bool {
        self.cluster.holds_lease() && self.cluster.leads()
    }

    /// Adds a new event or a later version of one. The webhook gets the final version.
    fn put_into(&self, batch: &mut RecordBatch, mut event: ClusterEvent) -> Result<(), StoreError> {
        if event.id.is_empty() {
            let at = event.at.as_jiff().try_into().unwrap_or(SystemTime::UNIX_EPOCH);
            event.id = Ulid::from_datetime(at).to_string();
        }
        let is_open = event
            .failover
            .as_ref()
            .is_some_and(|failover| !failover.is_complete);
        if is_open || self.webhook.is_some() {
            let list = if is_open { OPEN } else { UNSENT };
            self.states
                .put_into(batch, &format!("{list}{}", event.id), &event.id)?;
        }
        self.events.put_into(batch, &event.id, &event)
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        if batch.is_empty() {
            Ok(())
        } else {
            self.store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await
        }
    }

    /// Removes the oldest events if there are too many.
    async fn prune(&self) -> Result<(), WriteError> {
        let surplus: Vec<String> = self
            .events
            .keys()
            .rev()
            .skip(EVENTS_MAX)
            .collect::<Result<_, _>>()?;
        for ids in surplus.chunks(WRITTEN_AT_ONCE_MAX) {
            let mut batch = RecordBatch::default();
            for id in ids {
                self.events.remove_into(&mut batch, id);
                for list in [OPEN, UNSENT] {
                    self.states.remove_into(&mut batch, &format!("{list}{id}"));
                }
            }
            self.write(batch).await?;
        }
        self.audit_sender().forget_receivers().await
    }

    pub(crate) fn crashes(&self) -> CrashDetector<'_> {
        CrashDetector { handle: self }
    }

    pub fn audit_sender(&self) -> AuditSender<'_> {
        AuditSender { handle: self }
    }

    pub fn drills(&self) -> FailoverDrills<'_> {
        FailoverDrills { handle: self }
    }

    pub(crate) fn failovers(&self) -> FailoverTracker<'_> {
        FailoverTracker { handle: self }
    }
}
