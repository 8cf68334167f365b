//! Leases: which nodes may run placed actors, and when a former owner has certainly stopped.
//!
//! # The rules
//! A node renews its lease with the Raft leader. The leader bases the lease on a round of heartbeats in which
//! a majority confirmed its leadership; the lease lasts [`LeaseTiming::lasts`] from the time at which that
//! round was *sent*. At least one voter that confirmed the round also votes for the next leader, and only
//! after it has heard from no leader for [`LeaseTiming::silence_before_election`] (or, if it is that leader
//! itself, has had no followers for that long). So all leases of a new leader's predecessors have expired
//! once it has waited, from its election, for the lease duration minus that silence. (It need not wait for
//! members to which it has granted a lease since, and must wait for a whole lease duration if it may be its
//! own predecessor, restarted.) The leader reports how long the lease lasts from the arrival of the request,
//! and the node counts from when it sent the request, so that delays only shorten the lease.
//!
//! A silent leader is replaced only after the stall tolerance, when its leases have nearly expired. So the
//! new leader also asks the voters that elected it, and itself, when each last followed another leader or was
//! the leader. A node answers only once it follows the new leader; from then on it confirms no earlier one.
//! Each confirmed round of a predecessor shares a voter with any majority that answers, and was sent before
//! this voter received it. (A round among former voters was sent before the new leader learnt of the present
//! ones.) So no such round is later than the latest time in these answers, and one lease duration after that,
//! all earlier leases have expired. The leader uses the earlier of the two bounds, as each is safe by itself.
//! A restarted node reports no time before its start. Without a majority of answers, the first rule applies.
//!
//! A node that holds a lease runs the actors that it owned at every epoch (version of the membership) that it
//! has seen since the last *cleared* one. With each renewal it reports up to which epoch it has *settled*,
//! that is, stopped the actors that it does not own. The leader clears the current epoch when every node that
//! may hold a lease has settled for exactly this epoch. It grants leases only to nodes that have settled for
//! the last cleared epoch, and, after an election, for the epoch at that time. Hence, if two nodes hold
//! leases, the one that knows the earlier cleared epoch has seen the later one and respects it; so no actor
//! runs on two nodes. (`model` simulates this with delays, losses, pauses and elections.)
//!
//! The failure of a leader alone ends no lease of the other nodes: voters elect another leader as soon as
//! they may vote, the new leader grants leases at once, and the leases of the failed leader have usually not
//! expired by then ([`LeaseTiming::lasts`] is chosen so).
//!
//! A member that is declared down loses its addresses at that epoch. Other nodes get them when the epoch is
//! cleared, that is, when the member has settled or its lease has expired. A node whose lease has expired
//! stops all its placed actors before it gets the next lease.
//!
//! The only member of a cluster keeps its lease without renewals. It admits another node only after it has given up that exception.
//!
//! # Layout
//! - `holder`: the holder's side, pure; `grantor`: the leader's side, pure
//! - `actor`: the actor of both sides; `messages`: its messages and [`LeaseHandle`]; `service`: serves other
//!   nodes
//! - `witness`: a new leader asks the voters when its predecessors fell silent
//! - `lapse`: why a lease expired, for the log
//! - `wire`: their messages

mod actor;
mod grantor;
mod holder;
mod lapse;
mod messages;
mod service;
#[cfg(test)]
mod tests;
mod wire;
mod witness;

use std::time::Duration;

pub(crate) use actor::{LeaseDependencies, child};
pub(crate) use holder::LeaseHolder;
pub(crate) use lapse::is_sole_voter;
pub(crate) use messages::LeaseHandle;
pub(crate) use service::LeaseService;
pub(crate) use witness::serve as serve_leaders;

/// How long leases last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaseTiming {
    /// The lease duration, from when the leader sent the heartbeats that a majority acknowledged.
    pub lasts: Duration,
    /// A margin after a lease's expiry, for the node to stop its placed actors and for clock drift.
    pub grace: Duration,
    /// The renewal interval; halved after a renewal that was not granted. This and
    /// [`round_serves`](Self::round_serves) bound how much older a lease may be than the last heartbeat of a
    /// leader that fails.
    pub renew_every: Duration,
    /// The minimum time between the start of a leader's last round and the election of its successor: voters
    /// grant no vote while they hear from a leader.
    pub silence_before_election: Duration,
    /// The maximum age of a confirmed round on which a renewal is based, so that the renewals of many nodes
    /// share one round.
    pub round_serves: Duration,
}

impl Default for LeaseTiming {
    fn default() -> Self {
        Self {
            lasts: Duration::from_millis(1_100),
            grace: Duration::from_millis(150),
            renew_every: Duration::from_millis(244),
            silence_before_election: Duration::from_millis(600),
            round_serves: Duration::from_millis(40),
        }
    }
}
