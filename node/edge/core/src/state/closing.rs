//! The last moments of a node that is being removed. It takes no more requests of clients, because their call records and audit
//! entries would not reach another node.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use troupe_cluster::Rpc;
use troupe_cluster::ServiceError;
use troupe_protocol::{cluster::MemberState, id::NodeId};
use troupe_runtime::Deadline;

use crate::{EdgeState, state::EdgeContext};

const RPC: Rpc<(), ()> = Rpc::new("close");
/// Longest wait for running calls.
const CALLS_END_TIMEOUT: Duration = Duration::from_secs(10);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Whether this node was closed.
#[derive(Default)]
pub struct ClosedFlag(AtomicBool);

impl EdgeContext {
    /// Whether this node is about to be removed. The end of its drain opens it again.
    pub fn is_closed(&self) -> bool {
        if !self.closed.0.load(Ordering::Relaxed) {
            return false;
        }
        let membership = self.cluster.membership();
        let own = membership.members.get(&self.node_id);
        let stays = own.is_some_and(|own| own.state == MemberState::Up);
        if stays {
            self.closed.0.store(false, Ordering::Relaxed);
        }
        !stays
    }
}

/// Lets other nodes close this one.
pub fn serve_closing(state: &EdgeState) {
    let weak = state.downgrade();
    state.cluster.serve(RPC, move |(), context| {
        let state = weak.upgrade();
        async move {
            let state = state.ok_or_else(ServiceError::stopping)?;
            state.closed.0.store(true, Ordering::Relaxed);
            let calls_end = Deadline::within(CALLS_END_TIMEOUT);
            loop {
                // Before the first look, too: a request that was just admitted has not begun its call.
                tokio::time::sleep(POLL_INTERVAL).await;
                if state.upstreams.calls_in_flight() == 0 || calls_end.is_over() {
                    break;
                }
            }
            let flushed = state.audit_log.flush(context.deadline).await;
            flushed.map_err(|error| ServiceError::from(&error))?;
            Ok(())
        }
    });
}

/// Closes a drained node, and waits until its history is complete.
pub async fn close(state: &EdgeState, node: NodeId) {
    let deadline = Deadline::within(CLOSE_TIMEOUT);
    if let Err(error) = state.cluster.ask_node(node, RPC, &(), deadline).await {
        // The node is down.
        tracing::debug!(%node, %error, "removing a node that may still take requests");
    }
}
