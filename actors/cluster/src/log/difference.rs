//! Whether a leader's log contradicts the entries that this node has applied. Without I/O.
//!
//! Applied entries were committed, so a later leader has them too, unless a voter came back with an older disk. openraft
//! relies on that: it takes each entry up to the last applied one as present and compares nothing.

use super::raft::LogId;

/// The position of an applied entry that differs in the leader's log. `sent` are the log IDs that the leader
/// sent, in order; `own` looks up an ID in this node's log, unless it is compacted.
pub(super) fn contradiction<E>(
    applied: Option<LogId>,
    sent: impl IntoIterator<Item = LogId>,
    own: impl FnOnce(u64) -> Result<Option<LogId>, E>,
) -> Result<Option<u64>, E> {
    let Some(applied) = applied else { return Ok(None) };
    // Logs that agree at one entry agree at all before it.
    let common = sent.into_iter().take_while(|sent| sent.index <= applied.index);
    let Some(theirs) = common.last() else {
        return Ok(None);
    };
    let own = if theirs.index == applied.index {
        Some(applied)
    } else {
        own(theirs.index)?
    };
    let agrees = match own {
        Some(own) => own == theirs,
        // Terms never decrease along a log: an earlier entry cannot be from a later leader.
        None => theirs.leader_id <= applied.leader_id,
    };
    Ok((!agrees).then_some(theirs.index))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::super::raft::RaftNode;
    use super::*;

    fn log_id(term: u64, index: u64) -> LogId {
        LogId::new(openraft::CommittedLeaderId::new(term, RaftNode::default()), index)
    }

    /// Of a node that has applied entries 0 to 9 of term 1, the first five of which are compacted.
    fn seen(sent: &[LogId]) -> Option<u64> {
        let own = |index| Ok::<_, Infallible>((index >= 5).then(|| log_id(1, index)));
        let Ok(seen) = contradiction(Some(log_id(1, 9)), sent.iter().copied(), own);
        seen
    }

    #[test]
    fn the_same_log_does_not_contradict() {
        assert_eq!(seen(&[]), None);
        assert_eq!(seen(&[log_id(1, 9), log_id(2, 10)]), None);
        assert_eq!(seen(&[log_id(1, 6), log_id(1, 7)]), None);
        assert_eq!(seen(&[log_id(1, 2)]), None, "it is compacted");
        assert_eq!(seen(&[log_id(2, 12)]), None, "it was not applied");
    }

    #[test]
    fn another_entry_at_an_applied_position_contradicts() {
        assert_eq!(seen(&[log_id(2, 9)]), Some(9));
        assert_eq!(seen(&[log_id(1, 6), log_id(2, 7), log_id(2, 8)]), Some(8));
        assert_eq!(seen(&[log_id(1, 8), log_id(2, 9), log_id(2, 10)]), Some(9));
        assert_eq!(seen(&[log_id(2, 3)]), Some(3), "though it is compacted");
    }

    #[test]
    fn a_node_that_applied_nothing_agrees_with_all() {
        let own = |_| Ok::<_, Infallible>(None);
        assert_eq!(contradiction(None, [log_id(3, 3)], own), Ok(None));
    }
}
