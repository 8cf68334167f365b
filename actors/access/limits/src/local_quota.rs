//! A node's side of a limit on calls or costs within a period: what it has borrowed, and when it spent that. Pure: times
//! are milliseconds of the node's clock. See [`ledger`](super::ledger) for why this is exact.

use std::collections::VecDeque;

use super::identity::BorrowerIdentity;
use super::ledger::TICKS;
use super::wire::{Borrower, ClosedLease, LeaseRequest, OwnerResponse, SpentUnits};

/// A new quota lease is asked for when less than this part of the last one is left.
const REFILL_BELOW: u64 = 4;
/// A quota lease should last for about this part of the period, in milliseconds within these bounds: what a failed node has
/// borrowed is lost for a while.
const LEASE_PART: u64 = 30;
const LEASE_MS_MIN: u64 = 100;
const LEASE_MS_MAX: u64 = 2_000;
/// For how long a refusal is believed at most, as part of the period, and in milliseconds: others may give something back.
const REFUSED_PART: u64 = 60;
const REFUSED_MS_MIN: u64 = 50;
const REFUSED_MS_MAX: u64 = 5_000;

/// The outcome of an attempt to spend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SpendOutcome {
    Taken {
        /// Little is left: the owner should be asked before the next call needs it.
        refill: bool,
    },
    /// Nothing is left; the owner has to be asked.
    Empty,
    /// The owner had nothing a moment ago.
    Refused { retry_after_ms: u64 },
    /// The owner did not answer a moment ago.
    Unavailable { retry_after_ms: u64 },
}

#[derive(Debug)]
pub(super) struct LocalQuota {
    identity: BorrowerIdentity,
    period_ms: u64,
    /// Open quota leases, oldest first.
    leases: VecDeque<QuotaLease>,
    /// Closed quota leases that the owner may not know to be closed.
    closed: Vec<QuotaLease>,
    /// The quota lease that was asked for and not answered.
    asked: Option<u64>,
    last_units: u64,
    /// When a quota lease was last asked for, and what was spent since.
    asked_at: u64,
    spent: u64,
    /// Until when a refusal is believed, and when the owner expects free units.
    refused: Option<(u64, u64)>,
    /// The owner did not respond, and is not asked again until then.
    unavailable_until: u64,
}

#[derive(Debug, Clone)]
struct QuotaLease {
    number: u64,
    left: u64,
    until: u64,
    /// When units were spent, and how many; spends at about the same time stand together, at the time of the last.
    spent: Vec<(u64, u64)>,
}

impl LocalQuota {
    pub fn new(identity: BorrowerIdentity, period_ms: u64) -> Self {
        Self {
            identity,
            period_ms,
            leases: VecDeque::new(),
            closed: Vec::new(),
            asked: None,
            last_units: 0,
            asked_at: 0,
            spent: 0,
            refused: None,
            unavailable_until: 0,
        }
    }

    pub fn borrower(&self) -> Borrower {
        self.identity.borrower
    }

    /// Whether so many units could be taken.
    pub fn look(&mut self, now: u64, units: u64) -> SpendOutcome {
        self.close_ended(now);
        match self.refused {
            _ if self.left() >= units => SpendOutcome::Taken { refill: false },
            Some((until, free_at)) if now < until => SpendOutcome::Refused {
                retry_after_ms: free_at.saturating_sub(now).max(1),
            },
            _ if now < self.unavailable_until => SpendOutcome::Unavailable {
                retry_after_ms: self.unavailable_until - now,
            },
            _ => SpendOutcome::Empty,
        }
    }

    fn left(&self) -> u64 {
        self.leases.iter().map(|lease| lease.left).sum()
    }

    /// Spends units, all or none.
    pub fn take(&mut self, now: u64, units: u64) -> SpendOutcome {
        let looked = self.look(now, units);
        if !matches!(looked, SpendOutcome::Taken { .. }) {
            return looked;
        }
        self.spent += units;
        let tick_ms = (self.period_ms / TICKS).max(1);
        let mut missing = units;
        for lease in &mut self.leases {
            let taken = missing.min(lease.left);
            if taken == 0 {
                continue;
            }
            lease.left -= taken;
            missing -= taken;
            match lease.spent.last_mut() {
                Some((last, spent)) if now / tick_ms == *last / tick_ms => {
                    *last = now;
                    *spent += taken;
                }
                _ => lease.spent.push((now, taken)),
            }
        }
        let is_refused = self.refused.is_some_and(|(until, _)| now < until);
        let is_asking = self.asked.is_some() || is_refused || now < self.unavailable_until;
        // Single units are lent for the call that needs one: kept in stock, the last ones would be missing at other nodes.
        let has_portions = self.last_units > 1;
        SpendOutcome::Taken {
            refill: !is_asking && has_portions && self.left() < self.last_units.div_ceil(REFILL_BELOW),
        }
    }

    /// Puts back units that were taken at this time and not used. A quota lease that was closed meanwhile keeps them.
    pub fn put_back(&mut self, taken_at: u64, units: u64) {
        let mut missing = units;
        for lease in self.leases.iter_mut().rev() {
            let since = lease.spent.iter_mut().rev().take_while(|(at, _)| *at >= taken_at);
            for (_, spent) in since {
                let back = missing.min(*spent);
                *spent -= back;
                lease.left += back;
                missing -= back;
            }
        }
    }

    /// The request to the owner for at least this many units; with zero, only a report on quota leases.
    pub fn request(&mut self, now: u64, units: u64) -> LeaseRequest {
        self.close_ended(now);
        if self.left() < units {
            // Too little for this call: the rest is worth more at the owner.
            self.close_all();
        }
        self.give_up(now);
        let soon_ms = (self.period_ms / LEASE_PART).clamp(LEASE_MS_MIN, LEASE_MS_MAX);
        let passed_ms = now.saturating_sub(self.asked_at).max(1);
        let expected = self.spent.saturating_mul(soon_ms) / passed_ms;
        self.asked_at = now;
        self.spent = 0;
        let number = self.identity.next_number();
        self.asked = Some(number);
        LeaseRequest {
            borrower: self.borrower(),
            number,
            units,
            expected,
            closed: self.reports(now),
        }
    }

    /// Expects no answer to the last request any more. What the owner may have lent for it is reported as unspent.
    pub fn give_up(&mut self, now: u64) {
        self.closed.extend(self.asked.take().map(|number| QuotaLease {
            number,
            left: 0,
            until: now,
            spent: Vec::new(),
        }));
    }

    /// The owner has answered a request that was made at `asked_at`.
    pub fn answered(&mut self, now: u64, asked_at: u64, request: &LeaseRequest, answer: OwnerResponse) {
        if self.asked != Some(request.number) {
            return; // given up, and reported as such
        }
        self.asked = None;
        if answer != OwnerResponse::UnknownLimit {
            self.closed
                .retain(|lease| !request.closed.iter().any(|known| known.number == lease.number));
        }
        match answer {
            _ if request.units == 0 => {}
            OwnerResponse::Lent { units, lasts_ms } => {
                self.refused = None;
                self.last_units = units;
                self.leases.push_back(QuotaLease {
                    number: request.number,
                    left: units,
                    until: asked_at + lasts_ms,
                    spent: Vec::new(),
                });
            }
            OwnerResponse::Refused { retry_after_ms } => self.refuse(now, retry_after_ms),
            OwnerResponse::UnknownLimit | OwnerResponse::InUse { .. } | OwnerResponse::Renewal { .. } => {
                self.refuse(now, REFUSED_MS_MIN)
            }
        }
    }

    /// The owner did not respond, and is not asked again for a moment.
    pub fn unanswered(&mut self, now: u64, again_after_ms: u64) {
        self.unavailable_until = now + again_after_ms;
    }

    fn refuse(&mut self, now: u64, retry_after_ms: u64) {
        let believed_ms = (self.period_ms / REFUSED_PART).clamp(REFUSED_MS_MIN, REFUSED_MS_MAX);
        // The limit was raised, and the owner does not know this yet.
        let retry_after_ms = match retry_after_ms {
            u64::MAX => believed_ms,
            ms => ms,
        };
        let until = now + believed_ms.min(retry_after_ms);
        self.refused = Some((until, now.saturating_add(retry_after_ms)));
    }

    /// Closes all quota leases, because another node needs the unspent units.
    pub fn give_back(&mut self, now: u64) -> Vec<ClosedLease> {
        self.close_all();
        self.reports(now)
    }

    /// Spends nothing more, and believes no refusal, until the owner has answered again.
    pub fn suspend(&mut self, now: u64) {
        self.give_up(now);
        self.close_all();
        self.refused = None;
    }

    /// Whether the owner counts quota leases from which nothing more will be spent.
    pub fn has_reports(&mut self, now: u64) -> bool {
        !self.reports(now).is_empty()
    }

    /// Whether nothing is borrowed, and nothing left to report. No request may be under way.
    pub fn is_idle(&mut self, now: u64) -> bool {
        self.give_up(now);
        self.close_ended(now);
        // What was never reported is counted as spent at the end of its quota lease.
        let is_forgotten = |lease: &QuotaLease| lease.until + 2 * self.period_ms < now;
        self.leases.is_empty() && self.closed.iter().all(is_forgotten)
    }

    fn close_ended(&mut self, now: u64) {
        while let Some(index) = self.leases.iter().position(|lease| lease.until <= now) {
            self.closed.extend(self.leases.remove(index));
        }
    }

    fn close_all(&mut self) {
        self.closed.extend(self.leases.drain(..));
    }

    fn reports(&mut self, now: u64) -> Vec<ClosedLease> {
        self.close_ended(now);
        // A used-up quota lease is closed as well.
        while let Some(index) = self.leases.iter().position(|lease| lease.left == 0) {
            self.closed.extend(self.leases.remove(index));
        }
        // After so long the owner has forgotten them.
        let period_ms = self.period_ms;
        self.closed.retain(|lease| lease.until + 2 * period_ms >= now);
        let report = |lease: &QuotaLease| ClosedLease {
            number: lease.number,
            spent: lease
                .spent
                .iter()
                .filter(|(_, units)| *units > 0)
                .map(|(at, units)| SpentUnits {
                    age_ms: now.saturating_sub(*at),
                    units: *units,
                })
                .collect(),
        };
        self.closed.iter().map(report).collect()
    }
}
