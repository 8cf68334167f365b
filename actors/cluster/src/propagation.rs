//! Read your own writes at every node: a change is answered once all nodes show it.
//!
//! Behind a load balancer the next request may reach another node. A change of a key, a server or a secret is therefore
//! answered only when the other members have applied the log as far as this node, and their views show it. A new key works
//! everywhere, and a revoked one nowhere.
//!
//! The change pays for that, with one round trip, and reads pay nothing. In particular, a request with an unknown key is
//! refused at once: strangers cannot make a node ask others.
//!
//! A member that is down or does not answer delays no change. [`with_unconfirmed_nodes`] names such members.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use troupe_protocol::cluster::{MemberState, NodeName};
use troupe_protocol::error::Code;
use troupe_runtime::Deadline;
use troupe_store::replicated::{LogIndex, ReplicatedWrites};
use troupe_store::{RecordBatch, WriteError};

use crate::context::{ClusterContext, RefreshView};
use crate::handle::ClusterHandle;
use crate::link::ServiceError;
use crate::log::LogHandle;
use crate::rpc;

/// Longest wait for a node that does not answer. It is declared down soon after, and then no longer asked.
const PROPAGATION_TIMEOUT: Duration = Duration::from_millis(500);

tokio::task_local! {
    /// The members that do not show the latest change of the current task.
    static UNCONFIRMED: RefCell<BTreeSet<NodeName>>;
}

/// Runs work that may make changes. Also returns the members that have not confirmed all of these changes.
pub async fn with_unconfirmed_nodes<T>(work: impl Future<Output = T>) -> (T, BTreeSet<NodeName>) {
    let noted = async { (work.await, UNCONFIRMED.with(RefCell::take)) };
    UNCONFIRMED.scope(RefCell::default(), noted).await
}

/// The log as the store writes to it. Holds the cluster weakly, as that holds the store.
pub(super) struct Replication {
    pub log: LogHandle,
    pub shared: Weak<ClusterContext>,
}

impl ReplicatedWrites for Replication {
    fn write(&self, batch: RecordBatch, deadline: Deadline) -> BoxFuture<'_, Result<LogIndex, WriteError>> {
        ReplicatedWrites::write(&self.log, batch, deadline)
    }

    fn linearize(&self, deadline: Deadline) -> BoxFuture<'_, Result<(), WriteError>> {
        ReplicatedWrites::linearize(&self.log, deadline)
    }

    fn show_everywhere(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if let Some(shared) = self.shared.upgrade() {
                ClusterHandle::from(shared).show_everywhere().await;
            }
        })
    }
}

impl ClusterHandle {
    /// Names what must be up to date on this node before another node's change counts as shown here.
    pub fn refresh_with(&self, refresh: RefreshView) {
        self.shared.refreshes.write().push(refresh);
    }

    /// Waits until the other members show everything that this node has applied. A member that is down, or does not answer
    /// in time, is left out.
    async fn show_everywhere(&self) {
        let Some(log) = self.log() else { return };
        let applied = *log.applied().borrow();
        let membership = self.membership();
        let others = membership.members.values();
        let others = others.filter(|member| member.id != self.node_id());
        let deadline = Deadline::within(self.with_stall(PROPAGATION_TIMEOUT));
        let asked = others.map(|member| async move {
            let shown = self.ask_node(member.id, rpc::WAIT_FOR_APPLIED, &applied, deadline);
            let has_confirmed = member.state != MemberState::Down && shown.await.is_ok();
            (!has_confirmed).then(|| member.name.clone())
        });
        let unconfirmed: BTreeSet<NodeName> = join_all(asked).await.into_iter().flatten().collect();
        // A member that shows this change shows the earlier ones, too. Work of the node itself has no caller to tell.
        let _ = UNCONFIRMED.try_with(|noted| noted.replace(unconfirmed));
    }
}

impl ClusterContext {
    /// Brings all views up to date with the records that this node has applied.
    pub(super) async fn refresh_views(&self) {
        let refreshes = self.refreshes.read().clone();
        join_all(refreshes.iter().map(|refresh| refresh())).await;
    }
}

/// Answers other nodes once this one shows as many entries of the log as they have applied.
pub(super) fn serve(handle: &ClusterHandle, log: &LogHandle) {
    let shared = handle.shared.downgrade();
    let log = log.clone();
    handle.serve(rpc::WAIT_FOR_APPLIED, move |wanted, context| {
        let shared = shared.clone();
        let mut applied = log.applied();
        async move {
            let has_applied = applied.wait_for(|applied| *applied >= wanted);
            let is_stopping = || ServiceError::new(Code::NoQuorum, "this node is stopping");
            match tokio::time::timeout_at(context.deadline.instant(), has_applied).await {
                Ok(Ok(_)) => {}
                Ok(Err(_)) => return Err(is_stopping()),
                Err(_) => {
                    return Err(ServiceError::new(
                        Code::DeadlineExceeded,
                        "this node has not received the latest changes yet; retry",
                    ));
                }
            }
            let shared = shared.upgrade().ok_or_else(is_stopping)?;
            shared.refresh_views().await;
            Ok(())
        }
    });
}
