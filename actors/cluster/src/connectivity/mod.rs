//! Handles partial partitions: decides whether this node can serve although links are down. Nodes do not
//! forward for each other, so one end of a cut link steps aside: it becomes unready and gives up its placed
//! actors.
//!
//! - A node that holds a lease knows from the log which members the leader can reach. If it has no link to
//!   one of them, that link is cut. One end becomes unready, and has the leader declare it down: otherwise
//!   the other end could not reach its placed actors. For that, its lease renewals report that it has no
//!   lease, which leaders of all releases understand.
//! - A node without a lease asks the nodes that it still reaches. If one belongs to a majority that has declared this node down,
//!   this node is unready. If none does, there may be no better node, and this one serves what it can.
//!
//! A cut link counts only after it has outlasted a lease, failure detection and a reconnect. So a peer that
//! fails or starts makes no node unready. While all links are up, nothing is sent.
//!
//! # Layout
//! - here: the actor; `state`: which end steps aside, and when, pure
//!
//! State is cached.

mod state;

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join_all;
use serde_json::json;
use tokio::time::Instant;
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_runtime::Ticker;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Deadline, Mailbox, NoMessage, System};

use crate::context::{ClusterContext, CutLink};
use crate::handle::ClusterHandle;
use crate::rpc::Rpc;
use state::{Debouncer, gives_way_to};

/// Answered with whether the node belongs to a majority that has declared the asking node down, a `bool`.
const RPC: Rpc<(), bool> = Rpc::new("left_out");
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Longer than two nodes that reach each other take to reconnect.
const PATIENCE_MIN: Duration = Duration::from_secs(5);

struct ConnectivityActor {
    cluster: ClusterHandle,
    patience: Duration,
}

/// The actor, for the cluster's supervisor. Within `noticed_within`, a failed member is declared down or this
/// node loses its lease.
pub(super) fn child(
    system: &System,
    path: ActorPath,
    cluster: ClusterHandle,
    noticed_within: Duration,
) -> ChildSpec {
    serve(&cluster);
    let mailbox = Mailbox::<NoMessage>::new(system, path, 1);
    ChildSpec::actor(mailbox, move || ConnectivityActor {
        cluster: cluster.clone(),
        patience: PATIENCE_MIN.max(noticed_within + POLL_INTERVAL * 2),
    })
}

impl Actor for ConnectivityActor {
    type Message = NoMessage;
    const KIND: &'static str = "connectivity";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let cluster = self.cluster.clone();
        let mut patience = Debouncer::new(self.patience);
        ctx.spawn_untraced("watch the links", async move {
            let mut ticker = Ticker::new(POLL_INTERVAL);
            loop {
                let finding = look(&cluster).await;
                let cut = patience.confirm(finding, Instant::now());
                *cluster.shared.cut.write() = cut;
                ticker.tick().await;
            }
        });
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "cut_from": self.cluster.cut().map(|cut| cut.peer) })
    }
}

async fn look(cluster: &ClusterHandle) -> Option<CutLink> {
    let reach = cluster.shared.reach.get()?;
    let own = cluster.node_id();
    let membership = cluster.membership();
    let others = membership.members.keys().copied().filter(|node| *node != own);
    let (linked, unlinked): (BTreeSet<NodeId>, BTreeSet<NodeId>) =
        others.partition(|node| reach.links.is_up(*node));
    let first = *unlinked.first()?;
    let leader = reach.log.status().leader;
    if cluster.holds_lease() {
        let peer = gives_way_to(own, leader, &membership, &unlinked)?;
        return Some(CutLink { peer });
    }
    let deadline = Deadline::within(cluster.with_stall(ANSWER_TIMEOUT));
    let mut questions = Vec::new();
    for node in linked {
        questions.push(cluster.ask_node(node, RPC, &(), deadline));
    }
    let answers = join_all(questions).await;
    let is_left_out = answers.iter().any(|answer| matches!(answer, Ok(true)));
    let peer = leader.filter(|leader| unlinked.contains(leader)).unwrap_or(first);
    is_left_out.then_some(CutLink { peer })
}

fn serve(cluster: &ClusterHandle) {
    cluster.serve_with(RPC, &cluster.shared.to_arc(), |shared, (), context| async move {
        Ok(leaves_out(&shared, context.from))
    });
}

fn leaves_out(shared: &ClusterContext, node: NodeId) -> bool {
    let view = shared.view.load();
    let member = view.membership.members.get(&node);
    shared.lease.is_held() && member.is_some_and(|member| member.state == MemberState::Down)
}
