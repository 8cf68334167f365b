//! Changes that a caller makes at a server after a long call was sent there. They make the result of that call out of date.
//!
//! Each node has the open calls in memory, so a caller without one reads and writes nothing. The node through which a change passes marks
//! the records before it sends the change. Without a majority, the mark stays in that node's memory until
//! it can be written. So a call that is about to join another one also asks the nodes.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use parking_lot::{Mutex, RwLock};
use troupe_cluster::Rpc;
use troupe_protocol::access::Principal;
use troupe_protocol::long_call::{LongCallId, LongCallState};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::{StoreError, TreeChange, TreeFeed};

use super::ResultsContext;
use super::record::{CURRENT_FOR, LongCallRecord, LongCallStage, StoredResult};

/// Asks a node which of these calls have a mark that it has not written yet.
const RPC: Rpc<Vec<LongCallId>, Vec<LongCallId>> = Rpc::new("long_call_changes");
/// How long a change waits for its marks. After that, they are written in the background.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// The open calls of one caller under one name of a server.
type CallsOfCaller = HashMap<LongCallId, OpenCall>;

struct OpenCall {
    server_registered_at: Option<Timestamp>,
    /// The time from which its age alone makes the call out of date.
    current_until: Option<Timestamp>,
}

/// The long calls whose records [await changes](LongCallRecord::awaits_changes).
pub(super) struct OpenCalls {
    is_empty: AtomicBool,
    /// By the name of the server in their records, and by the identity of the caller.
    calls: RwLock<HashMap<ServerName, HashMap<String, CallsOfCaller>>>,
    /// Locked while records are read, which no call must wait for.
    follower: Mutex<RecordFollower>,
}

struct RecordFollower {
    feed: TreeFeed,
    /// The keys of each call in [`OpenCalls::calls`], for the time when its record is gone.
    places: HashMap<LongCallId, (ServerName, String)>,
}

impl OpenCalls {
    pub fn new(feed: TreeFeed) -> Self {
        Self {
            is_empty: AtomicBool::new(true),
            calls: RwLock::default(),
            follower: Mutex::new(RecordFollower {
                feed,
                places: HashMap::new(),
            }),
        }
    }

    /// Adds, updates or removes a call, as its record demands.
    fn update(&self, follower: &mut RecordFollower, id: LongCallId, record: Option<StoredResult>) {
        let mut calls = self.calls.write();
        if let Some((server, identity)) = follower.places.remove(&id)
            && let Some(callers) = calls.get_mut(&server)
            && let Some(of_caller) = callers.get_mut(&identity)
        {
            of_caller.remove(&id);
            if of_caller.is_empty() {
                callers.remove(&identity);
            }
            if callers.is_empty() {
                calls.remove(&server);
            }
        }
        if let Some(record) = record
            && let Some(call) = record.call.filter(LongCallRecord::awaits_changes)
        {
            let callers = calls.entry(record.server.clone()).or_default();
            let of_caller = callers.entry(record.identity.clone()).or_default();
            let open = OpenCall {
                server_registered_at: call.server_registered_at,
                current_until: current_until(&call),
            };
            of_caller.insert(id, open);
            follower.places.insert(id, (record.server, record.identity));
        }
        self.is_empty.store(calls.is_empty(), Ordering::Release);
    }
}

fn current_until(call: &LongCallRecord) -> Option<Timestamp> {
    match call.stage {
        // A runner that was only cut off replaces an unknown outcome, with a new end.
        LongCallStage::Ended { state, at, .. } if state != LongCallState::Unknown => {
            Some(at.plus(CURRENT_FOR))
        }
        _ => None,
    }
}

/// Answers other nodes, and lets them wait until this node knows their calls.
pub(super) fn serve(context: &Arc<ResultsContext>) {
    context
        .cluster
        .serve_with(RPC, &context.here, |here, mut ids, _| async move {
            ids.retain(|id| here.lock().changed.contains(id));
            Ok(ids)
        });
    // The cluster holds the function, and the context holds the cluster.
    let weak = Arc::downgrade(context);
    let refresh = move || -> BoxFuture<'static, bool> {
        let context = weak.upgrade();
        Box::pin(async move {
            let Some(context) = context else { return false };
            context.changes().refresh_open_calls();
            true
        })
    };
    context
        .cluster
        .refresh_with(context.records.follow(), Arc::new(refresh));
}

/// Tracks the changes that make the result of a long call out of date.
#[derive(Clone, Copy)]
pub struct CallerChanges<'a> {
    pub(super) context: &'a ResultsContext,
}

impl CallerChanges<'_> {
    /// The long calls that a change of this caller at this server would make out of date. Reads only memory.
    pub fn open_calls(self, server: &ServerName, principal: &Principal) -> Vec<LongCallId> {
        self.open_calls_of(server, Some(principal))
    }

    /// Notes that a server has got other files, which makes the results of all its callers out of date.
    pub async fn note_replaced_files(self, server: &ServerName) {
        self.note_change(&self.open_calls_of(server, None)).await;
    }

    /// `None` stands for all callers.
    fn open_calls_of(self, server: &ServerName, principal: Option<&Principal>) -> Vec<LongCallId> {
        let mut ids = Vec::new();
        if self.context.open.is_empty.load(Ordering::Acquire) {
            return ids;
        }
        for name in self.context.renames.former_names(server).iter().chain([server]) {
            if let Some(callers) = self.context.open.calls.read().get(name) {
                let of_callers = match principal {
                    Some(principal) => {
                        Vec::from_iter(callers.get(&self.context.policy.load().caller(principal).identity()))
                    }
                    None => Vec::from_iter(callers.values()),
                };
                for (id, call) in of_callers.into_iter().flatten() {
                    let new_name = self.context.renames.new_name(name, call.server_registered_at);
                    let is_current = call.current_until.is_none_or(|until| clock::now() <= until);
                    if is_current && new_name.as_ref().unwrap_or(name) == server {
                        ids.push(*id);
                    }
                }
            }
        }
        ids.retain(|id| !self.context.here.lock().changed.contains(id));
        ids
    }

    /// Notes that the caller of these [open calls](Self::open_calls) is about to make a change at their server.
    pub async fn note_change(self, ids: &[LongCallId]) {
        self.context.here.lock().changed.extend(ids);
        let writes = ids.iter().map(|id| self.write_change(*id));
        // The actor repeats writes that fail.
        let _ = tokio::time::timeout(WRITE_TIMEOUT, join_all(writes)).await;
    }

    /// Brings the open calls up to date with the records that this node has applied.
    pub(super) fn refresh_open_calls(self) {
        let mut follower = self.context.open.follower.lock();
        if let Some(changed) = follower.feed.drain()
            && let Err(error) = self.read_open_calls(&mut follower, &changed)
        {
            tracing::warn!(%error, "cannot read the records of long calls");
        }
    }

    /// Reads the open calls from all records.
    pub(super) fn load_open_calls(self) -> Result<(), StoreError> {
        self.read_open_calls(&mut self.context.open.follower.lock(), &TreeChange::Everything)
    }

    fn read_open_calls(self, follower: &mut RecordFollower, changed: &TreeChange) -> Result<(), StoreError> {
        let mut ids: HashSet<LongCallId> = HashSet::new();
        match changed {
            TreeChange::Keys(keys) => {
                ids.extend(
                    keys.iter()
                        .filter_map(|record| record.key.parse::<LongCallId>().ok()),
                );
            }
            TreeChange::Everything => {
                ids.extend(follower.places.keys());
                ids.extend(
                    self.context
                        .calls_at("undelivered/", None)?
                        .iter()
                        .map(|call| call.id),
                );
            }
        }
        // A record that cannot be read must not hide the others.
        let mut read = Ok(());
        for id in ids {
            match self.context.records.get(&id.to_string()) {
                Ok(record) => self.context.open.update(follower, id, record),
                Err(error) => read = Err(error),
            }
        }
        read
    }

    /// Moves a mark from this node's memory to the record, if the cluster takes it.
    pub(super) async fn write_change(self, id: LongCallId) {
        let written = self.context.change(id, None, LongCallRecord::note_change).await;
        if written.is_ok() {
            self.context.here.lock().changed.remove(&id);
        }
    }

    /// Those of these calls for which a node has a mark that it has not written yet.
    pub(super) async fn unwritten_changes(self, ids: &[LongCallId]) -> HashSet<LongCallId> {
        let answers: Vec<Vec<LongCallId>> = self.context.ask_others(RPC, ids).await;
        let mut changed: HashSet<LongCallId> = answers.into_iter().flatten().collect();
        let here = self.context.here.lock();
        changed.extend(ids.iter().filter(|id| here.changed.contains(id)));
        changed
    }
}
