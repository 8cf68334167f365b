//! Votes and elections, and which leader each voter follows.

use super::*;

impl World {
    /// Whether a node can answer another.
    pub(super) fn answers(&self, node: usize, to: usize) -> bool {
        !self.is_cut(node, to) && !self.is_cut(to, node) && !self.is_paused(node)
    }

    /// Makes a random running node the leader, without an election.
    pub(super) fn elect(&mut self) {
        let able: Vec<usize> = (0..NODES)
            .filter(|node| self.nodes[*node].paused_until != u64::MAX)
            .collect();
        let elected = able[self.rng.usize(..able.len())];
        let term = self.term + 1;
        for node in able {
            self.hears_of(node, term);
        }
        self.leads(elected, term);
    }

    pub(super) fn leads(&mut self, at: usize, term: u64) {
        self.leader = at;
        self.term = term;
        self.nodes[at].voter.leads = true;
        self.after(0, self.catching_up_ms_max, Event::Elected { at, term });
    }

    /// A node hears of a term. If it led in an earlier one, it notices a little later that it no longer leads.
    pub(super) fn hears_of(&mut self, node: usize, term: u64) {
        let voter = &mut self.nodes[node].voter;
        let former = std::mem::replace(&mut voter.term, term);
        if former < term && std::mem::take(&mut voter.leads) {
            let deposed = Event::Deposed {
                at: node,
                term: former,
            };
            self.after(0, 50, deposed);
            self.note_word(node, node, former);
        }
    }

    fn note_word(&mut self, at: usize, leader: usize, term: u64) {
        let now = self.instant(self.now);
        self.nodes[at].words.note((Term(term), id(leader)), now);
    }

    /// A new leader asks the voters and itself when its predecessors fell silent.
    pub(super) fn ask_voters(&mut self, leader: usize, term: u64) {
        self.nodes[leader].last_words.clear();
        for at in (0..NODES).filter(|at| *at < VOTERS || *at == leader) {
            self.send(leader, at, Event::AskedForSilence { at, leader, term });
        }
    }

    /// Only a node that knows of the new leader answers.
    pub(super) fn tell_silence(&mut self, from: usize, at: usize, term: u64) {
        if self.nodes[from].voter.term == term {
            let silence = self.instant(self.now) - self.nodes[from].words.last_except((Term(term), id(at)));
            self.send(
                from,
                at,
                Event::ToldSilence {
                    at,
                    from,
                    term,
                    silence,
                },
            );
        }
    }

    pub(super) fn told_silence(&mut self, at: usize, from: usize, term: u64, silence: Duration) {
        let now = self.instant(self.now);
        let node = &mut self.nodes[at];
        let Some((_, grantor)) = node.turn.as_mut().filter(|(turn, _)| *turn == term) else {
            return;
        };
        node.last_words.insert(id(from), now - silence);
        let voters: BTreeSet<NodeId> = (0..VOTERS).map(id).collect();
        let last_round = last_round_at(id(at), &[voters], &node.last_words);
        let effects = last_round.map(|last_round| grantor.witnessed(last_round, now));
        self.perform(at, effects.unwrap_or_default());
    }

    /// Whether a node may vote: it has followed no leader for a while, nor was it followed.
    pub(super) fn is_free(&self, node: usize) -> bool {
        let silence = self.timing.silence_before_election.as_millis() as u64;
        let voter = &self.nodes[node].voter;
        self.now >= voter.heard_at.max(voter.followed_at) + silence
    }

    /// A node starts an election if it has not heard from a leader for a while, and requests votes if it may
    /// vote.
    pub(super) fn stand(&mut self, node: usize) {
        let silence = self.timing.silence_before_election.as_millis() as u64;
        let voter = &self.nodes[node].voter;
        if voter.leads || self.is_paused(node) || self.now < voter.heard_at + silence {
            return;
        }
        let term = voter.term + 1;
        self.hears_of(node, term);
        if !self.is_free(node) {
            return;
        }
        let mut votes = 1;
        for other in (0..VOTERS).filter(|other| *other != node) {
            let theirs = self.nodes[other].voter.term;
            if !self.answers(other, node) {
                continue;
            }
            if theirs < term && self.is_free(other) {
                self.hears_of(other, term);
                votes += 1;
            } else if theirs > term {
                return self.hears_of(node, theirs);
            }
        }
        if votes > VOTERS / 2 {
            self.leads(node, term);
        }
    }

    /// The reachable nodes acknowledge a leader's round; one that knows a later term deposes the leader.
    pub(super) fn follow(&mut self, leader: usize, term: u64, sent_ms: u64) -> bool {
        let mut followers = usize::from(leader < VOTERS);
        for other in (0..NODES).filter(|other| *other != leader) {
            if !self.answers(other, leader) {
                continue;
            }
            let theirs = self.nodes[other].voter.term;
            if theirs > term {
                self.hears_of(leader, theirs);
                return false;
            }
            self.hears_of(other, term);
            self.nodes[other].voter.heard_at = self.now;
            self.note_word(other, leader, term);
            let followed_at = &mut self.nodes[leader].voter.followed_at;
            *followed_at = sent_ms.max(*followed_at);
            followers += usize::from(other < VOTERS);
        }
        followers > VOTERS / 2
    }
}
