//! The leader's side of leases, pure: which node gets a lease, and when an epoch is cleared. There is one
//! grantor for each term as leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Epoch, Membership};
use troupe_protocol::id::NodeId;

use super::LeaseTiming;
use super::wire::{RenewalRequest, RenewalResponse};

/// An effect that the leader must perform. `W` is the reply channel.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum GrantorEffect<W> {
    /// Have a majority confirm the leadership; [`LeaseGrantor::round_done`] takes the outcome. An urgent
    /// round is sent at once.
    StartRound {
        is_urgent: bool,
    },
    Answer(W, RenewalResponse),
    /// Tell all members that this epoch is cleared.
    Announce(Epoch),
}

/// A node that may hold a lease.
#[derive(Debug, Clone, Copy)]
struct LeaseHolder {
    settled: Epoch,
    /// When the node has certainly stopped its placed actors, unless it renews its lease.
    gone_at: Instant,
}

/// A round in which a majority confirms the leadership, in progress or done.
#[derive(Debug, Clone, Copy)]
struct ConfirmationRound {
    /// When the round was requested; once it is confirmed, the later time at which its heartbeats were sent.
    at: Instant,
    /// The cleared epoch at the start of the round; certain once the round is confirmed.
    cleared: Epoch,
}

struct PendingRenewal<W> {
    node: NodeId,
    renewal: RenewalRequest,
    arrived_at: Instant,
    to: W,
}

/// How a term as leader began.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TurnBegin {
    /// A time at or after the election.
    pub elected_at: Instant,
    /// Whether the voters had heard from no leader for [`LeaseTiming::silence_before_election`] before the
    /// election.
    pub after_silence: bool,
    /// An upper bound for the rounds on which this node based leases in earlier terms: the last such round,
    /// or the start of the process.
    pub own_round_at: Instant,
}

/// The leader's side of leases.
pub(crate) struct LeaseGrantor<W> {
    timing: LeaseTiming,
    /// When the leases that other leaders granted have expired.
    others_over_at: Instant,
    /// When the leases that this node granted in earlier terms have expired.
    own_former_over_at: Instant,
    /// The epoch when the term began: no predecessor has cleared a later one.
    floor: Epoch,
    applied: Epoch,
    members: BTreeSet<NodeId>,
    /// The nodes that got or released a lease in this term, which ends their leases from earlier terms.
    served: BTreeSet<NodeId>,
    holders: BTreeMap<NodeId, LeaseHolder>,
    cleared: Epoch,
    /// The last cleared epoch of which members may know.
    certain: Epoch,
    confirmed: Option<ConfirmationRound>,
    running: Option<(ConfirmationRound, Vec<PendingRenewal<W>>)>,
    waiting: Vec<PendingRenewal<W>>,
}

impl<W> LeaseGrantor<W> {
    /// The grantor for a new term. This node must have applied all entries that were committed before the
    /// term.
    pub fn new(timing: LeaseTiming, begin: TurnBegin, applied: &Membership) -> Self {
        let silence = if begin.after_silence {
            timing.silence_before_election
        } else {
            Duration::ZERO
        };
        let others_over_at = begin.elected_at + timing.lasts.saturating_sub(silence);
        let own_former_over_at = begin.own_round_at + timing.lasts;
        Self {
            timing,
            others_over_at,
            own_former_over_at,
            floor: applied.epoch,
            applied: applied.epoch,
            members: applied.members.keys().copied().collect(),
            served: BTreeSet::new(),
            holders: BTreeMap::new(),
            cleared: Epoch(0),
            certain: Epoch(0),
            confirmed: None,
            running: None,
            waiting: Vec::new(),
        }
    }

    /// A node asks for its lease.
    pub fn asked(
        &mut self,
        node: NodeId,
        renewal: RenewalRequest,
        to: W,
        now: Instant,
    ) -> Vec<GrantorEffect<W>> {
        // An epoch beyond the leader's comes from a diverged state that is about to be replaced; ignore it.
        if renewal.cleared <= self.applied {
            self.cleared = self.cleared.max(renewal.cleared);
            self.certain = self.certain.max(renewal.cleared);
        }
        // A holder's settled epoch counts at once, so that the round that renews its lease can also clear the
        // epoch.
        if let (Some(holder), Some(settled)) = (self.holders.get_mut(&node), renewal.settled) {
            holder.settled = holder.settled.max(settled);
        }
        match self.confirmed.filter(|round| self.still_serves(round, now)) {
            Some(round) => {
                let verdict = self.decide(node, renewal, round, now);
                let mut effects = vec![GrantorEffect::Answer(to, verdict)];
                effects.extend(self.advance(now));
                effects
            }
            None => {
                self.waiting.push(PendingRenewal {
                    node,
                    renewal,
                    arrived_at: now,
                    to,
                });
                let clearing = self.advance(now);
                clearing.or_else(|| self.start_round(now)).into_iter().collect()
            }
        }
    }

    /// This node has applied a new membership.
    pub fn applied(&mut self, membership: &Membership, now: Instant) -> Vec<GrantorEffect<W>> {
        if membership.epoch > self.applied {
            self.applied = membership.epoch;
            self.members = membership.members.keys().copied().collect();
        }
        self.advance(now).into_iter().collect()
    }

    /// The voters say that no other leader began a confirmed round after this time.
    pub fn witnessed(&mut self, last_round_at: Instant, now: Instant) -> Vec<GrantorEffect<W>> {
        self.others_over_at = self.others_over_at.min(last_round_at + self.timing.lasts);
        self.advance(now).into_iter().collect()
    }

    /// A node has stopped all its placed actors for good, and releases its lease.
    pub fn left(&mut self, node: NodeId, now: Instant) -> Vec<GrantorEffect<W>> {
        self.holders.remove(&node);
        self.served.insert(node);
        self.advance(now).into_iter().collect()
    }

    pub fn tick(&mut self, now: Instant) -> Vec<GrantorEffect<W>> {
        self.advance(now).into_iter().collect()
    }

    /// Whether an epoch waits to be cleared, so that [`tick`](Self::tick) may do something.
    pub fn is_clearing(&self) -> bool {
        self.certain < self.applied
    }

    /// The round has ended. `confirmed` is when its heartbeats were sent, if a majority acknowledged them.
    pub fn round_done(&mut self, confirmed: Option<Instant>, now: Instant) -> Vec<GrantorEffect<W>> {
        let Some((round, served)) = self.running.take() else {
            return Vec::new();
        };
        let Some(sent_at) = confirmed else {
            let refused = served.into_iter().chain(self.waiting.drain(..));
            return refused
                .map(|waiting| GrantorEffect::Answer(waiting.to, RenewalResponse::NotLeader(None)))
                .collect();
        };
        let round = ConfirmationRound {
            at: sent_at.max(round.at),
            ..round
        };
        self.confirmed = Some(round);
        let mut effects = Vec::new();
        if round.cleared > self.certain {
            self.certain = round.cleared;
            effects.push(GrantorEffect::Announce(round.cleared));
        }
        // Renewals that arrived during the round need not wait for another.
        let came_meanwhile = if self.still_serves(&round, now) {
            std::mem::take(&mut self.waiting)
        } else {
            Vec::new()
        };
        for PendingRenewal {
            node,
            renewal,
            arrived_at,
            to,
        } in served.into_iter().chain(came_meanwhile)
        {
            let verdict = self.decide(node, renewal, round, arrived_at);
            effects.push(GrantorEffect::Answer(to, verdict));
        }
        effects.extend(self.advance(now));
        if self.running.is_none() && !self.waiting.is_empty() {
            effects.extend(self.start_round(now));
        }
        effects
    }

    fn still_serves(&self, round: &ConfirmationRound, now: Instant) -> bool {
        now.saturating_duration_since(round.at) <= self.timing.round_serves
    }

    /// Grants or refuses a lease. Its duration counts from the arrival of the request; the node counts from
    /// when it sent the request, which was earlier.
    fn decide(
        &mut self,
        node: NodeId,
        renewal: RenewalRequest,
        round: ConfirmationRound,
        arrived_at: Instant,
    ) -> RenewalResponse {
        let needed = self.cleared.max(self.floor);
        let Some(settled) = renewal.settled.filter(|settled| *settled >= needed) else {
            return RenewalResponse::Behind(needed);
        };
        let ends = round.at + self.timing.lasts;
        let gone_at = ends + self.timing.grace;
        let holder = self
            .holders
            .entry(node)
            .or_insert(LeaseHolder { settled, gone_at });
        // A node without a lease runs no placed actor, so its report counts even if it has settled for a
        // later epoch before.
        holder.settled = if renewal.has_lease {
            holder.settled.max(settled)
        } else {
            settled
        };
        holder.gone_at = holder.gone_at.max(gone_at);
        self.served.insert(node);
        let lasts = ends.saturating_duration_since(arrived_at);
        RenewalResponse::Granted {
            lasts_us: u64::try_from(lasts.as_micros()).unwrap_or(0),
            cleared: self.certain,
        }
    }

    /// Clears the current epoch, if that is possible; a round makes it certain.
    fn advance(&mut self, now: Instant) -> Option<GrantorEffect<W>> {
        self.holders.retain(|_, holder| holder.gone_at > now);
        let all_stopped_at = self.others_over_at.max(self.own_former_over_at) + self.timing.grace;
        let earlier_turns_are_over = now >= all_stopped_at || self.members.is_subset(&self.served);
        let all_settled = self.holders.values().all(|holder| holder.settled == self.applied);
        if earlier_turns_are_over && all_settled {
            self.cleared = self.cleared.max(self.applied);
        }
        (self.cleared > self.certain)
            .then(|| self.start_round(now))
            .flatten()
    }

    fn start_round(&mut self, now: Instant) -> Option<GrantorEffect<W>> {
        if self.running.is_some() {
            return None;
        }
        let round = ConfirmationRound {
            at: now,
            cleared: self.cleared,
        };
        self.running = Some((round, std::mem::take(&mut self.waiting)));
        // Urgent at the start of a term, because the former term's leases are about to expire; and while an
        // epoch is being cleared, because some addresses have no owner.
        let is_urgent = self.confirmed.is_none() || round.cleared > self.certain;
        Some(GrantorEffect::StartRound { is_urgent })
    }

    /// The nodes that may hold a lease, and the epoch up to which each has settled.
    pub fn holders(&self) -> impl Iterator<Item = (NodeId, Epoch)> {
        self.holders.iter().map(|(node, holder)| (*node, holder.settled))
    }

    /// The last cleared epoch that is certain.
    pub fn certain(&self) -> Epoch {
        self.certain
    }
}
