//! A new leader asks the voters when its predecessors fell silent. [The rules](super) say why their answers suffice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;

use crate::handle::ClusterHandle;
use crate::log::{LogHandle, Term};
use crate::rpc::Rpc;

/// Asked with the term of the leader that asks, a `u64`. Answered with the silence of all other leaders, an `Option<Duration>`.
const RPC: Rpc<u64, Option<Duration>> = Rpc::new("silence_of_leaders");
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Answers new leaders.
pub(crate) fn serve(cluster: &ClusterHandle, log: &LogHandle) {
    let log = log.clone();
    cluster.serve(RPC, move |term, context| {
        let log = log.clone();
        async move {
            Ok(log
                .silence_of_others(context.from, Term(term), context.deadline)
                .await)
        }
    });
}

/// A time after which no leader before this node's term began a confirmed round; `None` if too few voters
/// answer.
pub(super) async fn ask_voters(cluster: ClusterHandle, log: LogHandle, term: Term) -> Option<Instant> {
    let own = cluster.node_id();
    let groups = log.electorate(term)?;
    let mut witnesses = BTreeSet::from([own]);
    for group in &groups {
        witnesses.extend(group);
    }
    let mut answers = FuturesUnordered::new();
    for witness in witnesses {
        answers.push(ask(&cluster, witness, term));
    }
    let mut last_words = BTreeMap::new();
    while let Some(answer) = answers.next().await {
        last_words.extend(answer);
        if let Some(at) = last_round_at(own, &groups, &last_words) {
            return Some(at);
        }
    }
    None
}

async fn ask(cluster: &ClusterHandle, witness: NodeId, term: Term) -> Option<(NodeId, Instant)> {
    let question = term.0;
    let deadline = Deadline::within(ANSWER_TIMEOUT);
    let answer = cluster.ask_node(witness, RPC, &question, deadline).await;
    let silence: Option<Duration> = answer.ok()?;
    // Counted back from the arrival, so that delays only make the silence shorter.
    Some((witness, Instant::now().checked_sub(silence?)?))
}

/// The earliest time since which this node and a majority of each group of voters have not heard from an
/// earlier leader.
pub(super) fn last_round_at(
    own: NodeId,
    groups: &[BTreeSet<NodeId>],
    last_words: &BTreeMap<NodeId, Instant>,
) -> Option<Instant> {
    let mut latest = *last_words.get(&own)?;
    for group in groups {
        let answered = group.iter().filter_map(|voter| last_words.get(voter));
        let mut times: Vec<Instant> = answered.copied().collect();
        times.sort_unstable();
        latest = latest.max(*times.get(group.len() / 2)?);
    }
    Some(latest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u128) -> NodeId {
        NodeId::from_ulid(ulid::Ulid(number))
    }

    #[test]
    fn the_leader_and_a_majority_of_each_group_must_answer() {
        let start = Instant::now();
        let at = |s: u64| start + Duration::from_secs(s);
        let groups = [[1, 2, 3], [3, 4, 5]].map(|group| BTreeSet::from(group.map(id)));
        let last_round = |groups: &[BTreeSet<NodeId>], words: &[(u128, u64)]| {
            let words: BTreeMap<NodeId, Instant> =
                words.iter().map(|(node, s)| (id(*node), at(*s))).collect();
            last_round_at(id(1), groups, &words)
        };
        assert_eq!(last_round(&groups[..1], &[(1, 1)]), None);
        assert_eq!(last_round(&groups[..1], &[(2, 1), (3, 1)]), None);
        assert_eq!(last_round(&groups[..1], &[(1, 1), (2, 4)]), Some(at(4)));
        assert_eq!(last_round(&groups[..1], &[(1, 5), (2, 1), (3, 1)]), Some(at(5)));
        assert_eq!(last_round(&groups[..], &[(1, 1), (3, 2)]), None);
        assert_eq!(last_round(&groups[..], &[(1, 1), (3, 2), (4, 3)]), Some(at(3)));
    }
}
