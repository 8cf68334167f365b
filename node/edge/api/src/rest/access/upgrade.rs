//! Carries the default for new servers through a rolling upgrade.
//!
//! Nodes of the previous release take a server for administrators for a closed one. While the cluster has such nodes, one allow
//! rule admits administrators and their clients there. The task ends when it has removed that rule.

use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::cluster::ClusterFormat;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, NoMessage};

use crate::state::{ApiState, WeakApiState};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(1);

struct AccessUpgrade(WeakApiState);

impl Actor for AccessUpgrade {
    type Message = NoMessage;
    const KIND: &'static str = "access_upgrade";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow the upgrade of the cluster", follow(self.0.clone()));
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        let format = self.0.upgrade().map(|state| state.cluster.membership().format());
        serde_json::json!({ "cluster_format": format })
    }
}

/// The actor at `path`.
pub fn upgrade_child(state: &ApiState, path: ActorPath) -> ChildSpec {
    let weak = state.downgrade();
    ChildSpec::actor(Mailbox::new(&state.system, path, 1), move || {
        AccessUpgrade(weak.clone())
    })
}

async fn follow(weak: WeakApiState) {
    let mut seen = None;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(state) = weak.upgrade() else { return };
        let membership = state.cluster.membership();
        let has_older_nodes = membership.format() < ClusterFormat::V7;
        let policy = state.access.policy().load_full();
        let servers = state.registry.view();
        let is_seen = seen.as_ref().is_some_and(|(seen_policy, seen_servers)| {
            Arc::ptr_eq(seen_policy, &policy) && Arc::ptr_eq(seen_servers, &servers)
        });
        if membership.members.is_empty() || (has_older_nodes && is_seen) {
            continue;
        }
        match state.access.follow_upgrade(has_older_nodes).await {
            Ok(()) if has_older_nodes => seen = Some((policy, servers)),
            Ok(()) => return,
            Err(error) => {
                tracing::debug!(%error, "cannot follow the upgrade with the default for new servers yet");
                drop(state);
                tokio::time::sleep(TRY_AGAIN_AFTER).await;
            }
        }
    }
}
