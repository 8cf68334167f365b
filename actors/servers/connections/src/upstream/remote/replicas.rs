//! Chooses the replica for a call: the one with the fewest running calls of this node. Cached.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;

/// How long a replica gets no calls after it could not take one.
const AVOIDED_FOR: Duration = Duration::from_secs(5);

/// What this node knows of the replicas of one server.
#[derive(Debug, Default)]
pub(in crate::upstream) struct Replicas(Mutex<HashMap<NodeId, Replica>>);

#[derive(Debug, Default)]
struct Replica {
    calls: usize,
    chosen_at: Option<Instant>,
    avoided_until: Option<Instant>,
}

/// A call that counts for its replica until this is dropped.
pub(in crate::upstream) struct ReplicaGuard<'a> {
    replicas: &'a Replicas,
    pub node: NodeId,
    /// Whether another replica may take the call if this one cannot.
    pub has_alternative: bool,
}

impl Replicas {
    /// Of equally busy replicas, the one that has waited longest. `calls_at_least` has the calls that other nodes are known to make.
    pub fn choose(
        &self,
        nodes: &[NodeId],
        calls_at_least: impl Fn(NodeId) -> usize,
    ) -> Option<ReplicaGuard<'_>> {
        let mut replicas = self.0.lock();
        let now = Instant::now();
        replicas.retain(|node, replica| replica.calls > 0 || nodes.contains(node));
        let mut ranked = Vec::with_capacity(nodes.len());
        for node in nodes {
            let replica = replicas.entry(*node).or_default();
            let is_avoided = replica.avoided_until.is_some_and(|until| until > now);
            let calls = replica.calls.max(calls_at_least(*node));
            ranked.push((is_avoided, calls, replica.chosen_at, *node));
        }
        let (.., node) = *ranked.iter().min()?;
        let replica = replicas.entry(node).or_default();
        replica.calls += 1;
        replica.chosen_at = Some(now);
        Some(ReplicaGuard {
            replicas: self,
            node,
            has_alternative: ranked
                .iter()
                .any(|(is_avoided, .., other)| !is_avoided && *other != node),
        })
    }
}

impl ReplicaGuard<'_> {
    /// A replica that fails at once would otherwise be the least busy.
    pub fn avoid(&self) {
        let mut replicas = self.replicas.0.lock();
        replicas.entry(self.node).or_default().avoided_until = Some(Instant::now() + AVOIDED_FOR);
    }
}

impl Drop for ReplicaGuard<'_> {
    fn drop(&mut self) {
        if let Some(replica) = self.replicas.0.lock().get_mut(&self.node) {
            replica.calls -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_call_goes_to_the_least_busy_replica_that_works() {
        let nodes = [1, 2, 3].map(|number| NodeId::from_ulid(ulid::Ulid(number)));
        let replicas = Replicas::default();
        let choose = || replicas.choose(&nodes, |_| 0).unwrap();
        let first = choose();
        let second = choose();
        let third = choose();
        assert_eq!([first.node, second.node, third.node], nodes);
        drop(second);
        let again = choose();
        assert_eq!(again.node, nodes[1]);
        again.avoid();
        drop(again);
        assert_ne!(choose().node, nodes[1]);
        first.avoid();
        assert!(!choose().has_alternative);
        tokio::time::advance(AVOIDED_FOR).await;
        assert_eq!(choose().node, nodes[1]);
    }
}
