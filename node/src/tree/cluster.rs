//! This node's membership: creates a cluster, joins one or returns to its own, and leaves in order.

use std::{path::Path, time::Duration};

use secrecy::{ExposeSecret, SecretString};
use tokio::time::Instant;
use troupe_cluster::formation::{self, FormationDependencies};
use troupe_cluster::identity::{
    ClusterIdentity, EnrolError, JoinSecretSource, JoinString, NewNode, NodeRecord,
};
use troupe_cluster::link::{LinksHandle, NodePort};
use troupe_cluster::log::LogHandle;
use troupe_cluster::{ClusterDependencies, ClusterHandle, ClusterStartError, StartedCluster};
use troupe_config::{Config, ConfigError};
use troupe_protocol::{
    cluster::{ClusterFormat, Epoch, LinkState, MemberState, Membership, NodeName},
    id::NodeId,
};
use troupe_runtime::{ActorPath, Deadline, System};
use troupe_store::Store;
use troupe_store::life_cycle::PersonalData;

use super::{StartError, settings};
use crate::stored_trees::{NODE_ID_TREE, NODE_SCHEMA};

/// Timeout of one attempt of a new node to receive the state of its cluster.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout of all attempts. A million conversations take minutes.
const COPY_TIMEOUT: Duration = Duration::from_hours(6);
/// Timeout for a restarted node to reach a majority that knows all acknowledged writes.
const COME_BACK_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a running node that a member reports as removed looks for a majority that disagrees: that member may lag behind.
const DISMISSED_AFTER: Duration = Duration::from_secs(5);

/// A node without a link counts as down after this time: a broken link is replaced sooner.
const OUT_OF_REACH_AFTER: Duration = Duration::from_millis(500);
const DISCOVERY_INTERVAL: Duration = Duration::from_millis(20);

/// The cluster of this node, before its actors start.
pub struct JoinedCluster {
    pub started: StartedCluster,
    pub record: NodeRecord,
    /// Whether this start brought the node into a cluster of others.
    pub has_joined: bool,
}

/// The input of the start.
pub struct JoinInput<'a> {
    pub config: &'a Config,
    pub data: &'a Path,
    pub store: &'a Store,
    pub system: &'a System,
    pub path: ActorPath,
    /// The node, if it was started before; this start is counted.
    pub restarted: Option<NodeRecord>,
    pub port: NodePort,
    pub join: Option<&'a SecretString>,
}

/// Creates a cluster, joins one, or returns to the cluster of the node.
pub async fn enter(entrance: JoinInput<'_>) -> Result<JoinedCluster, StartError> {
    let JoinInput {
        config, data, store, ..
    } = entrance;
    let join = entrance.join.map(parse_join).transpose()?;
    let record = match entrance.restarted {
        Some(record) => record,
        None => NodeRecord::begin_start(data, former_id(store)?, config.node.name.chosen().cloned())?,
    };
    let was_member = ClusterIdentity::load(data, record.id)?.is_some();
    let secrets = settings::join_secrets(&config.cluster);
    if let Some(Err(reason)) = secrets.as_ref().map(JoinSecretSource::read) {
        return Err(StartError::Config(ConfigError::Conflict(reason)));
    }
    let places = config.cluster.places();
    let join = match &secrets {
        Some(secrets) if join.is_none() && !was_member && !places.is_empty() => {
            let parts = FormationDependencies {
                data: data.to_owned(),
                own: NewNode {
                    name: record.name.clone(),
                    node: record.id,
                },
                port: entrance.port.clone(),
                discovery: places.clone(),
                initial_nodes: config.cluster.initial_nodes.count(),
                secrets: secrets.clone(),
            };
            formation::find_cluster(parts).await?
        }
        _ => join,
    };
    let has_joined = !was_member && join.is_some();
    let bound = entrance.port.address();
    let parts = ClusterDependencies {
        system: entrance.system.clone(),
        path: entrance.path,
        data: data.to_owned(),
        store: store.clone(),
        record: record.clone(),
        port: entrance.port,
        cluster_address: config
            .cluster
            .advertise
            .get()
            .map_or_else(|| bound.to_string(), str::to_owned),
        edge_address: config.edge.listen.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        labels: config.node.node_labels(),
        join: if !was_member { join.clone() } else { None },
        discovery: places,
        join_secrets: secrets,
        isolation_max: config.cluster.isolation_ms_max.millis(),
        settings: settings::cluster(&config.cluster),
    };
    let started = troupe_cluster::start(parts).await?;
    if was_member && let Some(join) = join {
        refuse_other_cluster(&started.identity, &join, data)?;
    }
    Ok(JoinedCluster {
        started,
        record,
        has_joined,
    })
}

fn parse_join(join: &SecretString) -> Result<JoinString, StartError> {
    let parsed = join.expose_secret().parse::<JoinString>();
    parsed.map_err(|error| StartError::Cluster(ClusterStartError::Enrol(EnrolError::Join(error))))
}

/// The ID of a node whose data folder is older than clusters.
fn former_id(store: &Store) -> Result<Option<NodeId>, StartError> {
    let tree = store.tree::<NodeId>(NODE_ID_TREE, NODE_SCHEMA, PersonalData::None)?;
    Ok(tree.strict().get("node_id")?)
}

/// A join string of the node's own cluster may remain configured, for example in a unit file; one of another cluster is a
/// mistake.
fn refuse_other_cluster(
    identity: &ClusterIdentity,
    join: &JoinString,
    data: &Path,
) -> Result<(), StartError> {
    if identity.is_invited_by(join) {
        tracing::info!("this node already belongs to the cluster, so --join is ignored");
        return Ok(());
    }
    Err(StartError::Config(ConfigError::Conflict(format!(
        "the join string (--join) and the data folder {} belong to different clusters; use an empty data folder \
         (--data DIR), or start without --join",
        data.display()
    ))))
}

/// Waits until this node has applied what its cluster has agreed on: writes that it acknowledged before a crash may not be
/// applied yet. Without a majority, a restarted node starts, and refuses callers until it has met one.
pub async fn catch_up(
    cluster: &ClusterHandle,
    log: &LogHandle,
    links: &LinksHandle,
) -> Result<(), StartError> {
    let own = cluster.node_id();
    let memberships = log.membership();
    if memberships.borrow().epoch > Epoch(0) {
        let caught_up = cluster.meet_majority(Deadline::within(COME_BACK_TIMEOUT)).await;
        refuse_old_members(log, links).await?;
        let Err(error) = caught_up else {
            return Ok(());
        };
        if was_removed(&memberships.borrow(), links, own) {
            return Err(StartError::Removed);
        }
        tracing::warn!(%error, "the majority of the nodes is unreachable; this node refuses callers until it has met them");
        return Ok(());
    }
    let attempt = |deadline: Deadline| async move {
        let mut memberships = log.membership();
        let is_member = memberships.wait_for(|membership| membership.members.contains_key(&own));
        let _ = tokio::time::timeout_at(deadline.instant(), is_member).await; // if not, linearizing fails and says why
        cluster.meet_majority(deadline).await
    };
    let is_removed = || was_removed(&memberships.borrow(), links, own);
    let is_linked = || links.status().iter().any(|link| link.state == LinkState::Up);
    let copied = wait_for_copy(attempt, || is_linked() && log.check().is_ok() && !is_removed()).await;
    refuse_old_members(log, links).await?;
    match copied {
        Ok(()) => Ok(()),
        Err(_) if is_removed() => Err(StartError::Removed),
        Err(error) => Err(StartError::CatchUp(error)),
    }
}

/// Fails while a member runs a release that gets no link to this node.
async fn refuse_old_members(log: &LogHandle, links: &LinksHandle) -> Result<(), StartError> {
    if log.membership().borrow().format() >= ClusterFormat::OLDEST_PEER {
        return Ok(());
    }
    let refusal = links.incompatible_peer(Deadline::within(COME_BACK_TIMEOUT)).await;
    refusal.map_or(Ok(()), |reason| Err(StartError::OldMember(reason)))
}

/// Repeats an attempt that runs out of time, for as long as the data of the cluster can still arrive.
async fn wait_for_copy<T, E, F: Future<Output = Result<T, E>>>(
    attempt: impl Fn(Deadline) -> F,
    can_arrive: impl Fn() -> bool,
) -> Result<T, E> {
    let end = Deadline::within(COPY_TIMEOUT);
    loop {
        let deadline = Deadline::within(CATCH_UP_TIMEOUT);
        match attempt(deadline).await {
            Err(_) if deadline.is_over() && !end.is_over() && can_arrive() => {
                tracing::info!("this new node is still waiting for its copy of the cluster's data");
            }
            result => return result,
        }
    }
}

/// Whether the cluster has removed this node, as far as this node knows.
fn was_removed(membership: &Membership, links: &LinksHandle, own: NodeId) -> bool {
    let knows_itself = membership.removed.contains_key(&own) && !membership.members.contains_key(&own);
    knows_itself || links.dismissed().borrow().is_some()
}

/// Resolves when the cluster has removed this running node.
pub async fn removed(cluster: ClusterHandle) {
    let Some(links) = cluster.links() else {
        return std::future::pending().await;
    };
    loop {
        tokio::time::sleep(DISMISSED_AFTER).await;
        if cluster.holds_lease() || !was_removed(&cluster.membership(), links, cluster.node_id()) {
            links.forget_dismissal();
            continue;
        }
        tokio::time::sleep(DISMISSED_AFTER).await;
        if !cluster.holds_lease() {
            return;
        }
    }
}

/// The name of this node in the cluster.
pub fn name_of(
    cluster: &ClusterHandle,
    record: &NodeRecord,
    config: &Config,
) -> Result<NodeName, StartError> {
    let membership = cluster.membership();
    let Some(member) = membership.members.get(&record.id) else {
        return Ok(record.name.clone());
    };
    match config.node.name.chosen() {
        Some(wished) if *wished != member.name => Err(StartError::Config(ConfigError::Conflict(format!(
            "a member of a cluster cannot change its name from {0} to {wished}. Set node.name (--name) to {0}, or \
             remove the setting",
            member.name
        )))),
        _ => Ok(member.name.clone()),
    }
}

/// Waits until no other member can take over: each one is leaving too, as when a whole cluster is stopped, or is unreachable.
async fn no_successor_left(cluster: &ClusterHandle) {
    let mut reached_at = Instant::now();
    loop {
        let successors = successors(cluster);
        if successors.contains(&true) {
            reached_at = Instant::now();
        }
        if successors.is_empty() || reached_at.elapsed() >= OUT_OF_REACH_AFTER {
            return;
        }
        tokio::time::sleep(DISCOVERY_INTERVAL).await;
    }
}

/// For each other member that stays, whether there is a link to it.
fn successors(cluster: &ClusterHandle) -> Vec<bool> {
    let links = cluster.links().map(LinksHandle::status).unwrap_or_default();
    let linked = links.iter().filter(|link| link.state == LinkState::Up);
    let linked: Vec<NodeId> = linked.map(|link| link.node).collect();
    let membership = cluster.membership();
    let others = membership
        .eligible()
        .filter(|member| member.id != cluster.node_id());
    others.map(|member| linked.contains(&member.id)).collect()
}

/// Time for another node to become the leader, also after a hand-over that took too long.
const STEP_DOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// Hands over before the node stops: running calls of placed servers finish, other nodes take over its work and, if it is the leader,
/// the leadership. Bounded; a node that is alone or disconnected just stops.
pub async fn hand_over(cluster: &ClusterHandle, within: Duration) {
    let own = cluster.node_id();
    let membership = cluster.membership();
    let others_up = membership.eligible().any(|member| member.id != own);
    if !others_up || within.is_zero() || !cluster.holds_lease() {
        return;
    }
    let deadline = Deadline::within(within);
    // Calls finish on the process where they run. A fifth of the time remains for the hand-over.
    cluster
        .operations()
        .finish_work(Deadline::within(within * 4 / 5))
        .await;
    tokio::select! {
        () = hand_over_by(cluster, &membership, deadline) => {}
        () = no_successor_left(cluster) => tracing::info!("no other node can take over; stopping without moving work"),
    }
}

async fn hand_over_by(cluster: &ClusterHandle, membership: &Membership, deadline: Deadline) {
    let own = cluster.node_id();
    let is_up = membership
        .members
        .get(&own)
        .is_some_and(|member| member.state == MemberState::Up);
    if is_up {
        tracing::info!("moving work to other nodes");
        if let Err(error) = cluster.operations().hand_over(own, deadline).await {
            tracing::warn!(%error, "some work could not be moved to other nodes");
        }
    }
    let Some(log) = cluster.log() else { return };
    let deadline = Deadline::within(deadline.remaining().max(STEP_DOWN_TIMEOUT));
    if let Err(error) = log.step_down(deadline).await {
        tracing::warn!(%error, "no other node has become the leader yet");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a copy that takes this long succeeds, and after how many minutes that is known.
    async fn copy(minutes: u64, is_linked: bool) -> (bool, u64) {
        let began = Instant::now();
        let copied = || tokio::time::sleep_until(began + Duration::from_mins(minutes));
        let attempt = |deadline: Deadline| tokio::time::timeout_at(deadline.instant(), copied());
        let result = wait_for_copy(attempt, || is_linked).await;
        (result.is_ok(), began.elapsed().as_secs() / 60)
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_node_waits_for_a_long_copy_only_while_it_is_linked() {
        assert_eq!(copy(20, true).await, (true, 20));
        assert_eq!(copy(20, false).await, (false, 1));
        assert_eq!(copy(1_000, true).await, (false, 360));
    }
}
