//! The decision of a node without a cluster, pure: join one, create one, or wait.

use std::collections::BTreeMap;

use crate::identity::{FormationStatus, NewNode};

/// What to do after all discovered addresses were asked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum FormationStep {
    /// A cluster exists.
    Join,
    /// Request the votes of all nodes; then see [`Formation::is_elected`].
    RequestVotes,
    Wait(WaitReason),
}

/// Why a node waits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WaitReason {
    /// Another new node has the same name.
    SameName,
    /// An address gave no answer: a cluster may exist there.
    NoAnswer,
    TooFewNodes {
        found: usize,
    },
    /// The given node creates the cluster, or already has.
    Founder(NewNode),
}

/// The count of votes cast when a round began.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct VotingRound(u64);

/// The election state of a node without a cluster.
#[derive(Debug, Clone)]
pub(super) struct Formation {
    own: NewNode,
    initial_nodes: usize,
    vote: Option<NewNode>,
    /// Counts votes, repeated ones included, so that an answer from before a vote cannot withdraw the vote.
    votes_cast: u64,
}

impl Formation {
    /// `vote` is the vote that the node cast before it restarted.
    pub(super) fn new(own: NewNode, initial_nodes: usize, vote: Option<NewNode>) -> Self {
        Self {
            own,
            initial_nodes,
            vote,
            votes_cast: 0,
        }
    }

    pub(super) fn vote(&self) -> Option<&NewNode> {
        self.vote.as_ref()
    }

    /// The state that this node reports to others.
    pub(super) fn standing(&self) -> FormationStatus {
        FormationStatus::New {
            own: self.own.clone(),
            vote: self.vote.clone(),
        }
    }

    fn cast(&mut self, vote: Option<NewNode>) {
        self.vote = vote;
        self.votes_cast += 1;
    }

    /// Another node asks for this node's vote. [`standing`](Self::standing) is the answer.
    pub(super) fn vote_requested(&mut self, candidate: &NewNode) {
        let is_free = self.vote.is_none() && *candidate < self.own;
        if is_free || self.vote.as_ref() == Some(candidate) {
            self.cast(Some(candidate.clone()));
        }
    }

    /// Begins a round: from now on, each discovered address is asked once.
    pub(super) fn begin_round(&self) -> VotingRound {
        VotingRound(self.votes_cast)
    }

    /// Decides after a round. `heard` has an entry for each address, `None` if it did not answer; this node's
    /// own answer may be among them.
    pub(super) fn after_round(
        &mut self,
        round: VotingRound,
        heard: &[Option<FormationStatus>],
    ) -> FormationStep {
        if heard.contains(&Some(FormationStatus::Member)) {
            return FormationStep::Join;
        }
        let peers = self.peers(heard);
        if peers.keys().any(|peer| peer.name == self.own.name) {
            return FormationStep::Wait(WaitReason::SameName);
        }
        if round.0 == self.votes_cast && self.vote.as_ref().is_some_and(|vote| has_withdrawn(vote, &peers)) {
            self.cast(None);
        }
        let first = peers.keys().next().filter(|peer| **peer < self.own);
        if first.is_some() && self.vote.as_ref() == Some(&self.own) {
            self.cast(None);
        }
        if heard.contains(&None) {
            return FormationStep::Wait(WaitReason::NoAnswer);
        }
        let found = peers.len() + 1;
        if found < self.initial_nodes {
            return FormationStep::Wait(WaitReason::TooFewNodes { found });
        }
        let promised = self.vote.as_ref().filter(|vote| **vote != self.own);
        if let Some(founder) = promised.or(first) {
            return FormationStep::Wait(WaitReason::Founder(founder.clone()));
        }
        self.cast(Some(self.own.clone()));
        FormationStep::RequestVotes
    }

    /// Whether this node creates the cluster, after all addresses were asked for their votes.
    pub(super) fn is_elected(&self, heard: &[Option<FormationStatus>]) -> bool {
        let votes_for_this = |standing: &Option<FormationStatus>| match standing {
            Some(FormationStatus::New { own, vote }) => *own == self.own || vote.as_ref() == Some(&self.own),
            Some(FormationStatus::Member) | None => false,
        };
        let voters = self.peers(heard).len() + 1;
        self.vote.as_ref() == Some(&self.own)
            && heard.iter().all(votes_for_this)
            && voters >= self.initial_nodes
    }

    /// The other new nodes with their votes. A node that has several addresses counts once.
    fn peers(&self, heard: &[Option<FormationStatus>]) -> BTreeMap<NewNode, Option<NewNode>> {
        let peers = heard.iter().flatten().filter_map(|standing| match standing {
            FormationStatus::New { own, vote } if own.node != self.own.node => {
                Some((own.clone(), vote.clone()))
            }
            _ => None,
        });
        peers.collect()
    }
}

/// Whether a candidate has withdrawn: it votes for another node or for none, or its data folder is new.
fn has_withdrawn(candidate: &NewNode, peers: &BTreeMap<NewNode, Option<NewNode>>) -> bool {
    match peers.get(candidate) {
        Some(vote) => vote.as_ref() != Some(candidate),
        None => peers.keys().any(|peer| peer.name == candidate.name),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::id::NodeId;
    use ulid::Ulid;

    use super::*;

    fn node(name: &str, id: u128) -> NewNode {
        NewNode {
            name: name.parse().unwrap(),
            node: NodeId::from_ulid(Ulid(id)),
        }
    }

    fn new(own: &NewNode, vote: Option<&NewNode>) -> Option<FormationStatus> {
        Some(FormationStatus::New {
            own: own.clone(),
            vote: vote.cloned(),
        })
    }

    fn decide(formation: &mut Formation, heard: &[Option<FormationStatus>]) -> FormationStep {
        let round = formation.begin_round();
        formation.after_round(round, heard)
    }

    #[test]
    fn the_first_by_name_creates_the_cluster_once_all_have_voted() {
        let [alpha, beta, gamma] = [node("alpha", 3), node("beta", 2), node("gamma", 1)];
        let mut first = Formation::new(alpha.clone(), 3, None);
        let too_few = decide(&mut first, &[new(&alpha, None), new(&beta, None)]);
        assert_eq!(too_few, FormationStep::Wait(WaitReason::TooFewNodes { found: 2 }));
        let all = [new(&beta, None), new(&gamma, None)];
        let silent = [new(&beta, None), new(&gamma, None), None];
        assert_eq!(
            decide(&mut first, &silent),
            FormationStep::Wait(WaitReason::NoAnswer)
        );
        assert_eq!(decide(&mut first, &all), FormationStep::RequestVotes);
        assert!(!first.is_elected(&[new(&beta, Some(&alpha)), new(&gamma, None)]));
        assert!(!first.is_elected(&[new(&beta, Some(&alpha)), None]));
        assert!(first.is_elected(&[new(&beta, Some(&alpha)), new(&gamma, Some(&alpha))]));

        let mut second = Formation::new(beta.clone(), 3, None);
        let heard = [new(&alpha, Some(&alpha)), new(&gamma, None)];
        assert_eq!(
            decide(&mut second, &heard),
            FormationStep::Wait(WaitReason::Founder(alpha))
        );
        assert_eq!(
            decide(&mut second, &[None, Some(FormationStatus::Member)]),
            FormationStep::Join,
            "an existing cluster needs no other answer"
        );
    }

    #[test]
    fn a_vote_lasts_until_its_candidate_withdraws() {
        let [alpha, beta, gamma] = [node("alpha", 1), node("beta", 2), node("gamma", 3)];
        let mut voter = Formation::new(gamma, 2, None);
        voter.vote_requested(&beta);
        voter.vote_requested(&alpha);
        assert_eq!(voter.vote(), Some(&beta));
        // An answer from before the vote says nothing about the vote.
        let round = voter.begin_round();
        voter.vote_requested(&beta);
        voter.after_round(round, &[new(&beta, None)]);
        assert_eq!(voter.vote(), Some(&beta));
        decide(&mut voter, &[new(&alpha, None), None]);
        assert_eq!(voter.vote(), Some(&beta), "beta may have created the cluster");
        decide(&mut voter, &[new(&alpha, None), new(&beta, Some(&alpha))]);
        assert_eq!(voter.vote(), None);

        voter.vote_requested(&beta);
        decide(&mut voter, &[new(&node("beta", 9), None)]);
        assert_eq!(voter.vote(), None, "beta has a new data folder");
    }

    #[test]
    fn a_candidate_withdraws_for_an_earlier_one() {
        let [alpha, beta] = [node("alpha", 1), node("beta", 2)];
        let mut candidate = Formation::new(beta, 1, None);
        assert_eq!(decide(&mut candidate, &[]), FormationStep::RequestVotes);
        decide(&mut candidate, &[new(&alpha, None)]);
        assert_eq!(candidate.vote(), None);
        let namesake = decide(&mut candidate, &[new(&node("beta", 7), None)]);
        assert_eq!(namesake, FormationStep::Wait(WaitReason::SameName));
    }
}
