//! Read your own writes at every node: a change is answered once all nodes show it.
//!
//! Behind a load balancer the next request may reach another node. The edge therefore answers a change only
//! when the other members have applied the log as far as this node, and their views show it. So a new key
//! works on every node, and a revoked key on none.
//!
//! The change pays for that, with one round trip, and reads pay nothing. In particular, a request with an
//! unknown key is refused at once, without asking other nodes.
//!
//! A member that is down delays no change, and one that does not answer delays a request once. Both are
//! unconfirmed. Search indexes have a wait of their own (`indexes`).

mod indexes;

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use tokio::time::timeout;
use troupe_protocol::cluster::{MemberState, NodeName};
use troupe_protocol::error::Code;
use troupe_runtime::Deadline;
use troupe_store::replicated::{LogIndex, ReplicatedWrites};
use troupe_store::{RecordBatch, TreeFeed, WriteError};

pub use crate::request_notes::{IndexChange, RequestNotes, note_dry_run, note_index_change, track_request};
pub use indexes::{WAIT_FOR_CATALOGS, WAIT_FOR_TOOL_INDEX};

use crate::context::ClusterContext;
use crate::handle::ClusterHandle;
use crate::link::ServiceError;
use crate::log::LogHandle;
use crate::registered_views::RefreshView;
use crate::request_notes::with_notes;
use crate::rpc;

/// Longest wait for a node that does not answer. It is declared down soon after, and then no longer asked.
const PROPAGATION_TIMEOUT: Duration = Duration::from_millis(500);

/// The log as the store writes to it. The cluster holds the store, so this reference to it is weak.
pub(super) struct ClusterLogWriter {
    pub log: LogHandle,
    pub shared: Weak<ClusterContext>,
}

impl ReplicatedWrites for ClusterLogWriter {
    fn write(&self, batch: RecordBatch, deadline: Deadline) -> BoxFuture<'_, Result<LogIndex, WriteError>> {
        ReplicatedWrites::write(&self.log, batch, deadline)
    }

    fn linearize(&self, deadline: Deadline) -> BoxFuture<'_, Result<(), WriteError>> {
        ReplicatedWrites::linearize(&self.log, deadline)
    }

    fn show_everywhere(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if let Some(shared) = self.shared.upgrade() {
                let given_up = with_notes(|notes| notes.unconfirmed.clone());
                let unconfirmed = ClusterHandle::from(shared).confirm_at_others(&given_up).await;
                with_notes(|notes| notes.unconfirmed = unconfirmed);
            }
        })
    }
}

impl ClusterHandle {
    /// Registers a view that follows the records of `feed`. This node confirms a change only when the view
    /// is up to date, so `refresh` must be quick.
    pub fn refresh_with(&self, feed: TreeFeed, refresh: RefreshView) {
        self.shared.views.register(feed, refresh);
    }

    /// The number of log entries that this node has applied.
    pub fn applied_entries(&self) -> u64 {
        self.log().map_or(0, |log| *log.applied().borrow())
    }

    /// Waits until the views of all members show the changes of a request, and notes the members that have
    /// not confirmed them.
    pub async fn wait_for_views(&self, notes: &mut RequestNotes) {
        let Some(log) = self.log() else { return };
        let membership = log.membership().borrow().clone();
        let is_dismissed = self
            .links()
            .is_some_and(|links| links.dismissed().borrow().is_some());
        // The others no longer answer a node that has removed itself.
        if is_dismissed || !membership.members.contains_key(&self.node_id()) {
            return;
        }
        let limit = self.with_stall(PROPAGATION_TIMEOUT);
        if notes.has_asked_other_node && !matches!(timeout(limit, self.catch_up()).await, Ok(Ok(()))) {
            // This node does not know which entry the members have to show.
            notes.unconfirmed = membership
                .members
                .values()
                .map(|member| member.name.clone())
                .collect();
            return;
        }
        // Handlers wait for the views that their responses use, so this node is not reported as unconfirmed
        // if another view is late.
        let here = timeout(limit, self.shared.show_applied(log));
        notes.unconfirmed = tokio::join!(self.confirm_at_others(&notes.unconfirmed), here).0;
    }

    /// Waits until the other members show everything that this node has applied. Returns those that are
    /// down, are among `given_up`, or do not answer in time.
    async fn confirm_at_others(&self, given_up: &BTreeSet<NodeName>) -> BTreeSet<NodeName> {
        let Some(log) = self.log() else {
            return BTreeSet::new();
        };
        let applied = self.applied_entries();
        let membership = log.membership().borrow().clone();
        let others = membership.members.values();
        let others = others.filter(|member| member.id != self.node_id());
        let deadline = Deadline::within(self.with_stall(PROPAGATION_TIMEOUT));
        let asked = others.map(|member| async move {
            let is_asked = member.state != MemberState::Down && !given_up.contains(&member.name);
            let shown = self.ask_node(member.id, rpc::WAIT_FOR_APPLIED, &applied, deadline);
            let has_confirmed = is_asked && shown.await.is_ok();
            (!has_confirmed).then(|| member.name.clone())
        });
        join_all(asked).await.into_iter().flatten().collect()
    }
}

impl ClusterContext {
    /// Brings the membership and all views up to date with the applied entries. Returns whether they are.
    async fn show_applied(&self, log: &LogHandle) -> bool {
        let epoch = log.membership().borrow().epoch;
        let mut epochs = self.epochs.subscribe();
        let shows_members = epochs.wait_for(|(shown, _)| *shown >= epoch).await.is_ok();
        shows_members && self.views.refresh().await
    }
}

/// Answers other nodes once this one shows as many entries of the log as they have applied.
pub(super) fn serve(handle: &ClusterHandle, log: &LogHandle) {
    let shared = handle.shared.downgrade();
    let log = log.clone();
    handle.serve(rpc::WAIT_FOR_APPLIED, move |wanted, context| {
        let shared = shared.clone();
        let log = log.clone();
        let is_stopping = || ServiceError::new(Code::NoQuorum, "this node is stopping");
        let showing = async move {
            if log
                .applied()
                .wait_for(|applied| *applied >= wanted)
                .await
                .is_err()
            {
                return Err(is_stopping());
            }
            let shared = shared.upgrade().ok_or_else(is_stopping)?;
            Ok(shared.show_applied(&log).await)
        };
        async move {
            match tokio::time::timeout_at(context.deadline.instant(), showing).await {
                Ok(Ok(true)) => Ok(()),
                Ok(Err(error)) => Err(error),
                Ok(Ok(false)) | Err(_) => Err(ServiceError::new(
                    Code::DeadlineExceeded,
                    "this node does not show the latest changes yet; retry",
                )),
            }
        }
    });
}
