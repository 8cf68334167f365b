//! The lease: which nodes may act for placed actors, and when a former owner has certainly stopped.
//!
//! # The rules
//! A node renews its lease with the log's leader. The leader answers on the strength of a round in which a majority
//! confirmed its leadership; the lease lasts [`LeaseTiming::lasts`] from the time at which that round was *sent*. At least
//! one voter that confirmed the round also votes for the next leader, and only after it has heard nothing of a leader for
//! [`LeaseTiming::silence_before_election`] (or, if it is that leader itself, has had no followers for that long). So a new
//! leader that waits, from its election, for the length of a lease less that silence knows that all leases of its
//! predecessors have ended. (It need not wait for members that have got a lease from itself since, and must wait for a whole
//! lease when it may be its own predecessor, restarted.) The leader answers how long the lease lasts from the arrival of the
//! request, and the node counts from when it sent the request, so that delays only make the lease shorter.
//!
//! A leader that falls silent is replaced only after the tolerated stall, when its leases have nearly ended. So the new leader also
//! asks the voters that elected it, and itself, when each last followed or was another leader. A node answers only once it follows
//! the new leader; from then on it confirms no earlier one. Each confirmed round of a predecessor shares a voter with any majority
//! that answers, and was sent before this voter got it. (A round among former voters was sent before the new leader learnt of the
//! present ones.) So no such round is later than the latest of these answers, and one lease after that, all earlier leases have
//! ended. The leader takes the earlier of the two ends, as each is safe by itself. A restarted node answers with its start at the
//! earliest. Without a majority of answers, the first rule stands.
//!
//! A node that holds a lease acts for what it owned at each epoch it has seen since the last *cleared* one. With each
//! renewal it says up to which epoch it has *settled*, that is, given up what it does not own. The leader clears the
//! current epoch when every node that may hold a lease has settled for exactly this epoch, and grants leases only to nodes
//! that have settled for the last cleared epoch, and, after an election, for the epoch at that time. Hence, if two nodes hold
//! leases, the one that knows the earlier cleared epoch has seen the later one and keeps to it; so no address has two
//! nodes that act for it. (`model` plays this against delays, losses, pauses and elections.)
//!
//! The failure of a leader alone ends no lease of the other nodes: voters elect another leader as soon as they are free to vote,
//! it grants leases at once, and the leases of the failed leader have usually not expired by then ([`LeaseTiming::lasts`] is
//! chosen so).
//!
//! A member that is declared down loses its addresses with that epoch; others get them when the epoch is cleared: when it
//! has settled, or its lease is over. A node whose lease has ended stops everything before it asks for the next.
//!
//! The only member of a cluster keeps its lease without renewals. It admits another node only after it has given up that exception.
//!
//! # Layout
//! - `holder`: the holder's side, pure; `grantor`: the leader's side, pure
//! - `actor`: the actor of both sides; `messages`: its messages and [`LeaseHandle`]; `service`: over links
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
    /// From when the leader sent what a majority confirmed to the end of the lease.
    pub lasts: Duration,
    /// What a node may take to stop when its lease has ended, and clocks may differ in speed meanwhile.
    pub grace: Duration,
    /// How often a node renews a lease that it got; one that it did not get it asks for twice as often. This and
    /// [`round_serves`](Self::round_serves) are how much older a lease may be than the last word of a leader that dies.
    pub renew_every: Duration,
    /// Between the begin of the last round of a leader and the election of its successor lies at least so much: voters
    /// grant no vote while they hear of a leader.
    pub silence_before_election: Duration,
    /// A confirmation of this age still serves for a renewal, so that the renewals of many nodes share one round.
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
