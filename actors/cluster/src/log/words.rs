//! This node's last contact with each leader, so that a new leader can learn when its predecessors fell
//! silent. Pure.

use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use super::command::Term;

/// The times of the last contact with leaders: the arrival of their messages, and this node's own time as
/// leader.
#[derive(Debug)]
pub(crate) struct LeaderWords {
    latest: Option<((Term, NodeId), Instant)>,
    /// The last contact with any leader but the latest.
    others_at: Instant,
}

impl LeaderWords {
    /// Starts at `now`, because the previous process may have followed a leader until now.
    pub fn new(now: Instant) -> Self {
        Self {
            latest: None,
            others_at: now,
        }
    }

    /// Records a contact. Call it before the leader's message is answered, so that no confirmation is missing
    /// here.
    pub fn note(&mut self, leader: (Term, NodeId), now: Instant) {
        self.others_at = self.last_except(leader);
        let earlier = self.latest.map_or(now, |(_, at)| at);
        self.latest = Some((leader, now.max(earlier)));
    }

    /// An upper bound for the last contact with any leader other than this one.
    pub fn last_except(&self, leader: (Term, NodeId)) -> Instant {
        match self.latest {
            Some((latest, at)) if latest != leader => at.max(self.others_at),
            _ => self.others_at,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn only_the_words_of_other_leaders_count() {
        let start = Instant::now();
        let at = |s| start + Duration::from_secs(s);
        let [old, new] = [1, 2].map(|term| (Term(term), NodeId::from_ulid(ulid::Ulid(1))));
        let mut words = LeaderWords::new(start);
        assert_eq!(words.last_except(new), start);
        words.note(old, at(1));
        assert_eq!(words.last_except(new), at(1));
        words.note(new, at(5));
        words.note(new, at(6));
        assert_eq!(words.last_except(new), at(1));
        words.note(old, at(7));
        words.note(new, at(8));
        assert_eq!(words.last_except(new), at(7));
    }
}
