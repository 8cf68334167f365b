//! The topic `approvals`: an event whenever the list of approvals changes for the client.

use std::time::Duration;

use futures::{Stream, StreamExt, stream};
use tokio::sync::watch;
use troupe_policy::approvals::Approver;
use troupe_protocol::{access::Principal, call_approval::CallApproval, live::LiveEvent};
use troupe_store::TreeFeed;

use super::text_of;
use crate::live_channels::EventText;
use crate::state::ApiState;

/// Minimum time between two events for one client.
const EVENT_INTERVAL: Duration = Duration::from_millis(200);

struct ApprovalFollower {
    state: ApiState,
    principal: Principal,
    approvals: TreeFeed,
    /// Changes of users, groups and access rules, which determine who can decide.
    policy: watch::Receiver<u64>,
    seen: Vec<CallApproval>,
}

/// Events from now on. The first one comes at once, because the list may have changed since the client has read it.
pub fn events(state: &ApiState, principal: &Principal) -> impl Stream<Item = EventText> + Send + use<> {
    // Subscribe before the list is read, so that no change is missed.
    let approvals = state.approvals.follow();
    let policy = state.access.policy().changes();
    let follower = ApprovalFollower {
        seen: listed(state, principal),
        state: state.clone(),
        principal: principal.clone(),
        approvals,
        policy,
    };
    let first = stream::iter(text_of(&LiveEvent::Approvals));
    let changes = stream::unfold(follower, |mut follower| async move {
        follower.next_change().await?;
        Some((text_of(&LiveEvent::Approvals)?, follower))
    });
    first.chain(changes)
}

impl ApprovalFollower {
    /// Returns when the list has changed and all nodes show it; `None` when the store is gone.
    async fn next_change(&mut self) -> Option<()> {
        loop {
            tokio::select! {
                change = self.approvals.next() => { change?; }
                Ok(()) = self.policy.changed() => {}
            }
            tokio::time::sleep(EVENT_INTERVAL).await;
            self.approvals.drain();
            self.policy.mark_unchanged();
            let listed = listed(&self.state, &self.principal);
            if listed != self.seen {
                self.seen = listed;
                // Behind a load balancer, another node may answer the client's next request.
                self.state.approvals.show_everywhere().await;
                return Some(());
            }
        }
    }
}

fn listed(state: &ApiState, principal: &Principal) -> Vec<CallApproval> {
    // The list of a browser changes whenever that of another client does.
    let viewer = Approver {
        principal,
        in_browser: true,
    };
    state.approvals.list(viewer).unwrap_or_default()
}
