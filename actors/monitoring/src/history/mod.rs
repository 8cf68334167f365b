//! The history of all calls: their number and duration by server, tool, client, outcome and error, in steps of time.
//!
//! A node counts its own calls in memory, and writes the changed rows once a second. Each row has an origin (one run of one node) and a
//! version. When a node has new rows, the others ask it for the versions that they lack, also of third nodes (anti-entropy). So every node
//! has the whole history, and answers alone.
//!
//! Steps of 10 s are kept for an hour, of 5 min for a day, and of an hour for a week. Durations are accurate to 5 %. Beyond 250 rows of
//! answered calls in a step, or of others, `_other` replaces the error, then the client, the tool and the server; totals stay exact.
//!
//! # Layout
//! - here: the actor and its handle
//! - `counting`: calls into rows; `report`, `traffic`: rows into totals; `recent_calls`: the last calls of each tool and client, in order
//! - `cause`: why calls failed, and whom that accuses; `offer`: what else is known of a server
//! - `alerts`: the health evaluator of health; `wording`, `remedy`: its warnings; `warnings`: the part of the handle that runs them
//! - `server_state`: warnings about crashes, lost tools and missing secrets
//! - `database`: the rows on disk; `key_uses`: when each API key was last used, and its former secrets
//!
//! State: local, and copied to all nodes (`history/` in the data folder); expected durations and alerts are replicated. The rows change
//! too often for the replicated log, and for sled's synchronous file.

mod alerts;
mod cause;
mod counting;
mod database;
mod key_uses;
mod offer;
mod recent_calls;
mod remedy;
mod report;
mod server_state;
#[cfg(test)]
mod tests;
mod traffic;
mod warnings;
mod wording;

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use troupe_cluster::Rpc;
use troupe_cluster::shared_status::StatusRpc;
use troupe_cluster::shared_status::{SharedStatus, StatusPage, StatusReader, read_all};
use troupe_cluster::{ClusterHandle, ServiceError};
use troupe_identity::access::AccessHandle;
use troupe_policy::call_records::CallRecordsHandle;
use troupe_policy::data_owner::{self, DataOwner, ResidualData};
use troupe_policy::{CallEnd, CallRecorder, FinishedCall, RunningId};
use troupe_protocol::access::Role;
use troupe_protocol::console::{CallHistory, CallHistoryQuery};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Tick;
use troupe_runtime::Ticker;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, ExitReason, Mailbox, Message, System,
};
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{ReplicatedTree, Store, WriteError};

use self::counting::{Counts, HistoryRow, OwnSteps, RETENTION_S};
use self::database::{HistoryDatabase, OriginVersions};
use self::report::{Report, ReportPeriod};
use self::warnings::HealthVerdict;
use crate::history::alerts::{Alert, UsualDurations};
use crate::history::recent_calls::{CallsBySubject, OwnRecentCalls, RECENT_CALLS_STEP_S};

pub use self::offer::{ActiveServer, ActiveServers, ServerKind, StartObstacle};
pub use self::remedy::review_tool_changes;
pub use self::traffic::{RecentTraffic, RouteCalls};
pub use self::wording::outage_warning;

const RPC: Rpc<OriginVersions, (Vec<HistoryRow>, bool)> = Rpc::new("history");
const CHANGES_RPC: StatusRpc = StatusRpc::new("history_changes");
const MAILBOX_MESSAGES_MAX: u32 = 16;
const INTERVAL: Duration = Duration::from_secs(1);
const FETCH_TIMEOUT: Duration = Duration::from_secs(2);

const EXPECTED_DURATIONS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);
/// They follow this cluster's history of calls, which no backup has.
const CALL_ALERTS_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::Retained, Audit::None);

/// Who sees the error messages of servers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorMessages {
    #[default]
    Operator,
    Admin,
    /// They are not kept.
    None,
}

impl ErrorMessages {
    pub fn are_shown_to(self, role: Role) -> bool {
        match self {
            Self::Operator => role >= Role::Operator,
            Self::Admin => role >= Role::Admin,
            Self::None => false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum HistoryError {
    #[error("`period_s` is {0}; allowed: 1 to {RETENTION_S} (seven days)")]
    Period(u32),
    #[error("cannot use the history of calls in the data folder ({0}); check the disk")]
    Storage(String),
    #[error("no warning has the ID {0:?}; see `troupe status`")]
    NoWarning(String),
    #[error("{1}")]
    NotWritten(Code, String),
}

impl Coded for HistoryError {
    fn code(&self) -> Code {
        match self {
            Self::Period(_) => Code::InvalidField,
            Self::Storage(_) => Code::StoreUnavailable,
            Self::NoWarning(_) => Code::NotFound,
            Self::NotWritten(code, _) => *code,
        }
    }
}

/// The expected milliseconds of a server's tools.
type ExpectedDurations = ReplicatedTree<BTreeMap<String, u32>>;

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> (ExpectedDurations, ReplicatedTree<Alert>) {
    (
        store.replicated("expected_durations", 1, EXPECTED_DURATIONS_LIFE_CYCLE),
        store.replicated("call_troubles", 1, CALL_ALERTS_LIFE_CYCLE),
    )
}

/// Counts calls and reports on them. Cheap to clone.
#[derive(Clone)]
pub struct HistoryHandle(Arc<HistoryContext>);

struct HistoryContext {
    store: Store,
    cluster: ClusterHandle,
    /// Gets each call next.
    records: Option<CallRecordsHandle>,
    error_messages: ErrorMessages,
    expected: ExpectedDurations,
    alerts: ReplicatedTree<Alert>,
    offers: OnceLock<Box<dyn Fn() -> ActiveServers + Send + Sync>>,
    unwritten: Mutex<Counts>,
    stored: Mutex<HistoryStorage>,
    changes: Arc<SharedStatus>,
    verdict: Arc<tokio::sync::Mutex<Option<Arc<HealthVerdict>>>>,
}

struct HistoryStorage {
    database: HistoryDatabase,
    own: OwnSteps,
    own_recent_by_subject: OwnRecentCalls,
    /// Those of all nodes, from the first verdict on.
    recent_by_subject: Option<CallsBySubject>,
    usual: UsualDurations,
}

impl CallRecorder for HistoryHandle {
    fn record(&self, mut call: FinishedCall) {
        self.count(&mut call);
        if let Some(records) = &self.0.records {
            records.record(call);
        }
    }

    fn count_ending(&self, ending: &CallEnd<'_>) {
        self.0.unwritten.lock().count_ending(ending);
    }

    fn record_counted(&self, call: FinishedCall) {
        if let Some(records) = &self.0.records {
            records.record(call);
        }
    }

    fn begin(&self, call: &FinishedCall) -> Option<RunningId> {
        self.0.records.as_ref()?.begin(call)
    }

    fn end(&self, id: RunningId, mut call: FinishedCall) {
        self.count(&mut call);
        if let Some(records) = &self.0.records {
            records.end(id, call);
        }
    }

    fn note_long_call(&self, id: RunningId) -> BoxFuture<'_, ()> {
        match &self.0.records {
            Some(records) => records.note_long_call(id),
            None => Box::pin(async {}),
        }
    }

    fn keep_params(&self, params: &RawValue) -> Option<Box<str>> {
        self.0.records.as_ref()?.keep_params(params)
    }
}

impl HistoryHandle {
    pub fn new(
        store: &Store,
        cluster: ClusterHandle,
        records: Option<CallRecordsHandle>,
        error_messages: ErrorMessages,
    ) -> Self {
        let (expected, alerts) = open_trees(store);
        let shared = Arc::new(HistoryContext {
            store: store.clone(),
            stored: Mutex::new(HistoryStorage {
                database: HistoryDatabase::new(store.folder()),
                own: OwnSteps::new(cluster.node_id()),
                own_recent_by_subject: OwnRecentCalls::new(cluster.node_id()),
                recent_by_subject: None,
                usual: UsualDurations::default(),
            }),
            cluster,
            records,
            error_messages,
            expected,
            alerts,
            offers: OnceLock::new(),
            unwritten: Mutex::default(),
            changes: Arc::default(),
            verdict: Arc::default(),
        });
        shared
            .cluster
            .serve_with(RPC, &shared, |shared, known, _| async move {
                let page = Self(shared)
                    .with(move |stored| stored.database.later_than(&known))
                    .await;
                page.map_err(|error| ServiceError::from(&error))
            });
        shared.changes.serve(&shared.cluster, CHANGES_RPC);
        Self(shared)
    }

    /// Counts a call, without an error message that is not to be kept.
    fn count(&self, call: &mut FinishedCall) {
        if self.0.error_messages == ErrorMessages::None {
            call.cause.message = None;
        }
        self.0.unwritten.lock().count(call);
    }

    /// The call records, unless they are turned off.
    pub(crate) fn records(&self) -> Option<&CallRecordsHandle> {
        self.0.records.as_ref()
    }

    /// The actor that writes the history and exchanges it with other nodes.
    pub fn child(&self, system: &System, path: ActorPath, access: AccessHandle) -> ChildSpec {
        let history = self.clone();
        ChildSpec::actor(Mailbox::new(system, path, MAILBOX_MESSAGES_MAX), move || {
            HistoryActor {
                history: history.clone(),
                access: access.clone(),
                failure: None,
            }
        })
    }

    /// The calls of a period, as this role may see them.
    ///
    /// # Errors
    /// When the period is out of range, or the disk fails.
    pub async fn report(&self, query: CallHistoryQuery, role: Role) -> Result<CallHistory, HistoryError> {
        let period = ReportPeriod::of(&query, clock::unix_s())?;
        let mut report = Report::new(period, self.0.error_messages.are_shown_to(role));
        self.with(move |stored| {
            stored.database.scan(period, &query, |row| {
                if query.clients.is_empty() || query.clients.contains(&row.series.client) {
                    report.add(&row);
                }
            })?;
            let first_s = stored.database.first_step_s(period.step_s)?;
            Ok(CallHistory {
                first_call_at: first_s.map(|at_s| Timestamp::from_unix_ms(at_s * 1_000)),
                ..report.finish(clock::now())
            })
        })
        .await
    }

    /// Sets how long a tool usually takes; 0 removes the value.
    ///
    /// # Errors
    /// When the cluster does not take the change.
    pub async fn expect(&self, server: &str, tool: &str, duration_ms: u32) -> Result<(), WriteError> {
        let mut tools = self.0.expected.get(server)?.unwrap_or_default();
        tools.insert(tool.to_owned(), duration_ms);
        tools.retain(|_, duration_ms| *duration_ms > 0);
        self.0.expected.put(server, &tools).await?;
        *self.0.verdict.lock().await = None;
        Ok(())
    }

    /// Removes the bytes of deleted rows from the disk.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn vacuum(&self) -> Result<(), HistoryError> {
        self.with(|stored| stored.database.vacuum()).await
    }

    /// Works on the database, on a thread that may wait for the disk.
    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut HistoryStorage) -> Result<T, HistoryError> + Send + 'static,
    ) -> Result<T, HistoryError> {
        let shared = Arc::clone(&self.0);
        let done = blocking(move || work(&mut shared.stored.lock()));
        done.await
            .map_err(|error| HistoryError::Storage(error.to_string()))?
    }

    async fn write(&self) -> Result<(), HistoryError> {
        let mut calls = std::mem::take(&mut *self.0.unwritten.lock());
        let now_s = clock::unix_s();
        let shared = Arc::clone(&self.0);
        let rows = self.with(move |stored| {
            let offers = LazyCell::new(|| shared.offers.get().map(|offers| offers()).unwrap_or_default());
            calls.forget_unlisted_tools(|server, tool| {
                let tools = offers.get(server).map(|offer| &offer.tools);
                tools.is_some_and(|tools| !tools.is_empty() && !tools.contains(tool))
            });
            let mut rows = stored.own.add(&calls, now_s);
            rows.extend(stored.own_recent_by_subject.add(calls.latest(), now_s));
            stored.database.prune(now_s).map(|()| rows)
        });
        self.put(rows.await?).await
    }

    async fn put(&self, rows: Vec<HistoryRow>) -> Result<(), HistoryError> {
        if !rows.is_empty() {
            let written = self.with(move |stored| {
                if let Some(recent_by_subject) = &mut stored.recent_by_subject {
                    for row in rows.iter().filter(|row| row.step_s == RECENT_CALLS_STEP_S) {
                        recent_by_subject.add_recent_calls(row);
                    }
                }
                stored.database.put(&rows)
            });
            written.await?;
            self.0.changes.publish("rows", String::new());
        }
        Ok(())
    }

    /// Asks one node after the other, so that no row arrives twice. Never ends.
    async fn fetch_from_all(self, changed: Arc<ChangedNodes>) {
        let mut ticker = Ticker::new(INTERVAL);
        loop {
            ticker.tick().await;
            let nodes = changed.0.lock().clone();
            for (node, change) in nodes {
                let mut has_more = Some(true);
                while has_more == Some(true) {
                    has_more = self.fetch_from(node).await;
                }
                if has_more.is_some() {
                    changed
                        .0
                        .lock()
                        .retain(|other, latest| (*other, *latest) != (node, change));
                }
            }
        }
    }

    /// Returns whether the node has more rows.
    async fn fetch_from(&self, node: NodeId) -> Option<bool> {
        let known = self.with(|stored| stored.database.versions()).await.ok()?;
        let asked = self
            .0
            .cluster
            .ask_node(node, RPC, &known, Deadline::within(FETCH_TIMEOUT));
        let (rows, has_more): (Vec<HistoryRow>, bool) = asked.await.ok()?;
        self.put(rows).await.ok()?;
        Some(has_more)
    }
}

/// The nodes with rows that this node may lack, and how often each has announced some.
#[derive(Default)]
struct ChangedNodes(Mutex<BTreeMap<NodeId, u64>>);

impl StatusReader for ChangedNodes {
    fn heard(&self, node: NodeId, _: &StatusPage) {
        *self.0.lock().entry(node).or_default() += 1;
    }

    fn lost(&self, node: NodeId) {
        self.0.lock().remove(&node);
    }
}

fn now_us() -> i64 {
    clock::precise().as_microsecond()
}

struct HistoryActor {
    history: HistoryHandle,
    access: AccessHandle,
    failure: Option<HistoryError>,
}

struct WriteDue(Tick);

impl Message for WriteDue {
    fn name(&self) -> &'static str {
        "WriteDue"
    }
}

impl Actor for HistoryActor {
    type Message = WriteDue;
    const KIND: &'static str = "history";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let cluster = &self.history.0.cluster;
        let changed = Arc::<ChangedNodes>::default();
        ctx.spawn(
            "follow changes",
            read_all(cluster.clone(), CHANGES_RPC, changed.clone()),
        );
        ctx.spawn("fetch history", self.history.clone().fetch_from_all(changed));
        ctx.spawn(
            "share uses of keys",
            key_uses::share(cluster.clone(), self.access.clone()),
        );
        ctx.every(INTERVAL, WriteDue);
        Ok(())
    }

    async fn handle(&mut self, WriteDue(_tick): WriteDue, _: &Context<Self>) -> Result<(), ActorError> {
        if let Err(error) = self.history.write().await
            && self.failure.replace(error.clone()).as_ref() != Some(&error)
        {
            tracing::warn!(%error, "calls are missing in the history");
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &ExitReason) {
        self.failure = self.history.write().await.err();
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "last_failure": self.failure.as_ref().map(ToString::to_string) })
    }
}

impl DataOwner for HistoryHandle {
    fn compact(&self) -> data_owner::MaintenanceStep<'_, ResidualData> {
        Box::pin(async {
            self.vacuum().await.map_err(data_owner::failed)?;
            Ok(ResidualData::default())
        })
    }
}
