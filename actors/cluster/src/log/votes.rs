//! This node's vote: it backs either a candidate or a leader that it confirms, never both at a time.
//!
//! A new leader must know that no round of its predecessor began less than `election_max_ms` before its
//! election. A majority confirms each round, and a majority grants each election, so at least one voter does
//! both. openraft keeps that voter from granting its vote while it has heard from a leader recently.
//! Confirmations that are sent without asking openraft ([`super::alive`]) must promise the same: a node that
//! may have granted a later vote sends none, and a node that has sent one neither grants nor requests a vote
//! for that long. Votes are ordered by term, and within a term by node: openraft grants one even to another
//! candidate of the same term, if that node has a higher ID.

use std::time::Duration;

use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use super::command::Term;
use super::raft::Vote;

/// The node that a vote is for: the leader or a candidate of this term.
pub(super) type Candidate = (Term, NodeId);

/// The candidate of a vote.
pub(super) fn candidate_of(vote: &Vote) -> Candidate {
    (Term(vote.leader_id.term), vote.leader_id.node_id.0)
}

/// The votes of this node.
pub(super) struct VoteTracker {
    /// How long a node that has followed a leader grants no vote.
    silence: Duration,
    /// Locked while a vote is decided on.
    given: Mutex<VoteState>,
}

#[derive(Debug)]
struct VoteState {
    /// When this node last confirmed a leader.
    followed_at: Option<Instant>,
    /// The latest candidate that may have the vote of this node.
    voted: Option<Candidate>,
}

/// A vote that is being decided on. Meanwhile this node confirms no leader.
pub(super) struct PendingVote<'a> {
    silence: Duration,
    given: MutexGuard<'a, VoteState>,
    voted_before: Option<Candidate>,
}

impl VoteTracker {
    /// `voted` is the candidate of the node's stored vote.
    pub(super) fn new(silence: Duration, voted: Option<Candidate>) -> Self {
        Self {
            silence,
            given: Mutex::new(VoteState {
                followed_at: None,
                voted,
            }),
        }
    }

    /// Confirms this leader, unless this node may have voted for a later candidate. Returns whether it did.
    pub(super) fn follow(&self, leader: Candidate) -> bool {
        let Ok(mut given) = self.given.try_lock() else {
            return false;
        };
        let is_free = given.voted <= Some(leader);
        if is_free {
            given.followed_at = Some(Instant::now());
        }
        is_free
    }

    /// When this node, which has followed a leader, is free to vote.
    pub(super) async fn free_at(&self) -> Option<Instant> {
        self.given.lock().await.free_at(self.silence)
    }

    /// Begins to decide on a vote.
    pub(super) async fn ballot(&self) -> PendingVote<'_> {
        let given = self.given.lock().await;
        PendingVote {
            silence: self.silence,
            voted_before: given.voted,
            given,
        }
    }

    /// Waits until this node may vote, and votes for itself as this candidate.
    pub(super) async fn stand(&self, own: Candidate) {
        loop {
            let mut ballot = self.ballot().await;
            let Some(free_at) = ballot.given.free_at(self.silence) else {
                return ballot.give(own);
            };
            if free_at <= Instant::now() {
                return ballot.give(own);
            }
            drop(ballot);
            tokio::time::sleep_until(free_at).await;
        }
    }

    /// Runs `then`, unless this node, the leader `own`, may have voted for a later candidate.
    pub(super) fn unless_voted(&self, own: Candidate, then: impl FnOnce()) {
        if let Ok(given) = self.given.try_lock()
            && given.voted <= Some(own)
        {
            then();
        }
    }
}

impl VoteState {
    fn free_at(&self, silence: Duration) -> Option<Instant> {
        self.followed_at.map(|at| at + silence)
    }
}

impl PendingVote<'_> {
    /// Whether this node has followed no leader for a while.
    pub(super) fn is_free(&self) -> bool {
        let free_at = self.given.free_at(self.silence);
        free_at.is_none_or(|at| at <= Instant::now())
    }

    /// Notes the vote before openraft decides, because openraft may grant it after the request was cancelled.
    pub(super) fn give(&mut self, candidate: Candidate) {
        self.given.voted = self.given.voted.max(Some(candidate));
    }

    /// Reverts the noted vote, because openraft did not grant it.
    pub(super) fn take_back(mut self) {
        self.given.voted = self.voted_before;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first node, in this term.
    fn first(term: u64) -> Candidate {
        (Term(term), NodeId::from_ulid(ulid::Ulid(1)))
    }

    /// A node with a higher ID.
    fn second(term: u64) -> Candidate {
        (Term(term), NodeId::from_ulid(ulid::Ulid(2)))
    }

    const SILENCE: Duration = Duration::from_millis(600);

    #[tokio::test(start_paused = true)]
    async fn a_follower_grants_no_vote_and_does_not_stand_for_a_while() {
        let votes = VoteTracker::new(SILENCE, Some(first(3)));
        assert!(votes.ballot().await.is_free());
        assert!(votes.follow(first(3)));
        assert!(!votes.ballot().await.is_free());
        tokio::time::advance(SILENCE / 2).await;
        assert!(votes.follow(first(3)), "again");
        let began = Instant::now();
        votes.stand(first(4)).await;
        assert!(began.elapsed() >= SILENCE, "{:?}", began.elapsed());
        assert!(!votes.follow(first(3)), "it stands in a later term");
        assert!(votes.follow(first(4)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_may_have_voted_follows_no_leader_of_an_earlier_term() {
        let votes = VoteTracker::new(SILENCE, Some(first(3)));
        assert!(!votes.follow(first(2)), "it voted before it was restarted");
        let mut ballot = votes.ballot().await;
        assert!(!votes.follow(first(3)), "while it is decided");
        ballot.give(first(5));
        ballot.take_back();
        assert!(votes.follow(first(3)), "it was not granted");
        tokio::time::advance(SILENCE).await;
        let mut ballot = votes.ballot().await;
        assert!(ballot.is_free());
        ballot.give(first(5));
        drop(ballot); // the request was cancelled
        assert!(!votes.follow(first(4)));
        let mut ballot = votes.ballot().await;
        ballot.give(first(5));
        ballot.take_back();
        assert!(!votes.follow(first(4)), "the one before may have been granted");
        assert!(votes.follow(first(5)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_may_have_voted_follows_no_earlier_candidate_of_the_same_term() {
        let votes = VoteTracker::new(SILENCE, None);
        assert!(votes.follow(first(5)));
        tokio::time::advance(SILENCE).await;
        votes.ballot().await.give(second(5)); // later, though of the same term
        assert!(!votes.follow(first(5)));
        assert!(votes.follow(second(5)));
        let mut noted = false;
        votes.unless_voted(first(5), || noted = true);
        assert!(!noted, "it leads no more");
    }

    #[tokio::test]
    async fn a_leader_that_may_have_voted_notes_no_answers() {
        let votes = VoteTracker::new(SILENCE, Some(first(3)));
        let noted = || {
            let mut noted = false;
            votes.unless_voted(first(3), || noted = true);
            noted
        };
        assert!(noted());
        votes.ballot().await.give(first(4));
        assert!(!noted());
    }
}
