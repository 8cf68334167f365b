//! The owner's side of a limit on calls or costs within a period. Pure: times are milliseconds of the owner's clock.
//!
//! # Why the limit is never exceeded
//! The owner lends units; a node spends them in memory and reports later when it did. At any time
//! `spent + lent <= limit`, where *spent* are the units reported as spent within the last period, and *lent* those of all
//! quota leases that have not been reported. A quota lease without a report counts as spent at its end, so it is forgotten one period
//! after that. Take any period of time, and the last quota lease from which something was spent within it: when it was granted,
//! everything else spent within the period was in one of the two sums.
//!
//! Clocks are never compared. A report says how long ago units were spent; delays on the way make them count longer, never
//! shorter. A borrower counts the end of a quota lease from when it asked, the owner from when it answered.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;

use super::wire::{Borrower, ClosedLease, LeaseRequest, OwnerResponse, SpendRequest};

/// Into how many parts a period is divided: units spent within one part expire together.
pub(super) const TICKS: u64 = 100;
/// A quota lease is what the borrower expects to spend soon, up to this part of what is free.
const PORTION: u64 = 8;
/// But it is not less than this part of the limit, so that few quota leases have to be written down.
const PORTION_MIN: u64 = 64;
/// Longest and shortest quota lease.
const LEASE_MS_MAX: u64 = 60 * 60 * 1_000;
const LEASE_MS_MIN: u64 = 250;
/// By which part of its length a quota lease is counted longer, because clocks run at different speeds.
const DRIFT: u64 = 128;

/// Up to this limit, unused units are recalled for every call that needs one.
const RECALLED_ALWAYS_MAX: u64 = 100;

/// Quota leases for shorter periods are not written down.
const RECORDED_FROM_MS: u64 = 60_000;
/// Above every limit, and low enough that sums do not overflow.
const COUNTED_UNITS_MAX: u64 = u64::MAX / 4;

/// How much may be spent within which period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct QuotaTerms {
    pub units_max: u64,
    pub period_ms: u64,
    pub unit: QuotaUnit,
}

/// What a count counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuotaUnit {
    Calls,
    /// Millionths of a budget's currency.
    Cost,
    /// Tokens of language models.
    Tokens,
    /// Billionths of the currency of the models' prices.
    ModelCost,
}

impl QuotaTerms {
    /// Whether units are known only after they were spent, so that none are lent.
    pub fn is_paid_afterwards(self) -> bool {
        matches!(self.unit, QuotaUnit::Tokens | QuotaUnit::ModelCost)
    }

    /// Whether the count is written to the replicated store.
    pub fn is_recorded(self) -> bool {
        self.period_ms >= RECORDED_FROM_MS || self.is_paid_afterwards()
    }

    /// Whether a count goes on when these terms become those: only the number differs.
    pub fn continues(self, next: Self) -> bool {
        self.period_ms == next.period_ms && self.unit == next.unit
    }

    /// The longest time for which units may count that an earlier owner has lent.
    pub fn forgotten_after_ms(self) -> u64 {
        self.counted_ms(self.lease_ms(self.units_max))
    }

    /// Whether a call is refused only if no node has an unused unit. For larger limits, that would cost too many messages.
    pub fn recalls_always(self) -> bool {
        self.units_max <= RECALLED_ALWAYS_MAX
    }

    /// How long a quota lease lasts when this much is free.
    fn lease_ms(self, free: u64) -> u64 {
        let ms = if free > self.units_max / 2 {
            self.period_ms
        } else {
            self.period_ms / 4
        };
        ms.clamp(LEASE_MS_MIN, LEASE_MS_MAX)
    }

    /// How long a quota lease counts without a report.
    fn counted_ms(self, lease_ms: u64) -> u64 {
        lease_ms + lease_ms / DRIFT + 1 + self.period_ms
    }
}

/// What was spent and lent of one count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct QuotaLedger {
    pub terms: QuotaTerms,
    /// Spent units by when they no longer count.
    spent: BTreeMap<u64, u64>,
    leases: BTreeMap<(Borrower, u64), GrantedLease>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct GrantedLease {
    units: u64,
    lasts_ms: u64,
    /// When the quota lease no longer counts without a report.
    forgotten_at: u64,
}

impl QuotaLedger {
    pub fn new(terms: QuotaTerms) -> Self {
        Self {
            terms,
            spent: BTreeMap::new(),
            leases: BTreeMap::new(),
        }
    }

    /// A ledger whose earlier quota leases are unknown: nothing is free before the last unknown unit has expired.
    pub fn all_spent_until(terms: QuotaTerms, until: u64, now: u64) -> Self {
        let mut ledger = Self::new(terms);
        if until > now {
            ledger.spent.insert(until, terms.units_max);
        }
        ledger
    }

    /// Takes the reports, and lends if enough is free.
    pub fn borrow(&mut self, now: u64, request: &LeaseRequest) -> OwnerResponse {
        self.close(now, request.borrower, &request.closed);
        let id = (request.borrower, request.number);
        if let Some(lease) = self.leases.get(&id) {
            // Asked twice: the borrower counts from when it asked first.
            return OwnerResponse::Lent {
                units: lease.units,
                lasts_ms: lease.lasts_ms,
            };
        }
        let free = self.free();
        if request.units == 0 || free < request.units {
            let retry_after_ms = self.free_in_ms(now, request.units);
            return OwnerResponse::Refused { retry_after_ms };
        }
        let portion = (free / PORTION).min(request.expected);
        let portion = portion.max(self.terms.units_max / PORTION_MIN);
        let units = portion.max(request.units).min(free);
        let lasts_ms = self.terms.lease_ms(free);
        let lease = GrantedLease {
            units,
            lasts_ms,
            forgotten_at: now + self.terms.counted_ms(lasts_ms),
        };
        self.leases.insert(id, lease);
        OwnerResponse::Lent { units, lasts_ms }
    }

    /// Replaces quota leases by what was spent of them.
    pub fn close(&mut self, now: u64, borrower: Borrower, closed: &[ClosedLease]) {
        self.forget(now);
        for report in closed {
            let Some(lease) = self.leases.remove(&(borrower, report.number)) else {
                continue; // reported before
            };
            let mut left = lease.units;
            for spent in &report.spent {
                let units = spent.units.min(left);
                left -= units;
                let until = (now + self.terms.period_ms + 1).saturating_sub(spent.age_ms);
                if until > now && units > 0 {
                    let tick_ms = (self.terms.period_ms / TICKS).max(1);
                    *self.spent.entry(until.next_multiple_of(tick_ms)).or_default() += units;
                }
            }
        }
    }

    /// Counts units that were spent without a quota lease, also beyond the limit. An empty quota lease keeps the number of the borrower's
    /// last report, so that a repeated report counts once.
    pub fn spend(&mut self, now: u64, spend: &SpendRequest) {
        self.forget(now);
        let SpendRequest { borrower, number, .. } = *spend;
        let mut later = self.leases.range((borrower, number)..=(borrower, u64::MAX));
        if later.next().is_some() {
            return;
        }
        let tick_ms = (self.terms.period_ms / TICKS).max(1);
        let until = (now + self.terms.period_ms + 1).next_multiple_of(tick_ms);
        let units = spend.units.min(COUNTED_UNITS_MAX.saturating_sub(self.counted()));
        *self.spent.entry(until).or_default() += units;
        self.leases.retain(|(other, _), _| *other != borrower);
        let receipt = GrantedLease {
            units: 0,
            lasts_ms: 0,
            forgotten_at: until,
        };
        self.leases.insert((borrower, number), receipt);
    }

    fn forget(&mut self, now: u64) {
        self.spent = self.spent.split_off(&(now + 1));
        self.leases.retain(|_, lease| lease.forgotten_at > now);
    }

    /// The units that are spent or lent, and when more is free than now.
    pub fn renewal(&mut self, now: u64) -> OwnerResponse {
        self.forget(now);
        OwnerResponse::Renewal {
            units: self.counted(),
            renewed_in_ms: self.free_in_ms(now, self.free() + 1),
        }
    }

    fn counted(&self) -> u64 {
        let lent: u64 = self.leases.values().map(|lease| lease.units).sum();
        self.spent.values().sum::<u64>() + lent
    }

    fn free(&self) -> u64 {
        self.terms.units_max.saturating_sub(self.counted())
    }

    /// When this many units are free, if no node returns any.
    fn free_in_ms(&self, now: u64, units: u64) -> u64 {
        if units > self.terms.units_max {
            return u64::MAX;
        }
        let leases = self
            .leases
            .values()
            .map(|lease| (lease.forgotten_at, lease.units));
        let mut ends: Vec<(u64, u64)> = self
            .spent
            .iter()
            .map(|(at, units)| (*at, *units))
            .chain(leases)
            .collect();
        ends.sort_unstable();
        let counted: u64 = ends.iter().map(|(_, units)| units).sum();
        // More may count than the limit is: it was lowered.
        let mut missing = (counted + units).saturating_sub(self.terms.units_max);
        for (at, ended) in ends {
            if missing <= ended {
                return at.saturating_sub(now).max(1);
            }
            missing -= ended;
        }
        1
    }

    /// The nodes that may have something left to give back, or to report.
    pub fn borrowers(&self) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = self.leases.keys().map(|(borrower, _)| borrower.node).collect();
        nodes.dedup(); // borrowers are ordered by node
        nodes
    }

    /// The same without this node.
    pub fn other_borrowers(&self, node: NodeId) -> Vec<NodeId> {
        let mut nodes = self.borrowers();
        nodes.retain(|other| *other != node);
        nodes
    }

    /// The record for the next owner.
    pub fn record(&self, now: u64, revision: u64, at: Timestamp) -> LedgerRecord {
        let left = |until: u64| until.saturating_sub(now);
        let leases = self.leases.iter().map(|((borrower, number), lease)| LeaseRecord {
            borrower: *borrower,
            number: *number,
            units: lease.units,
            lasts_ms: lease.lasts_ms,
            left_ms: left(lease.forgotten_at),
        });
        LedgerRecord {
            revision,
            at,
            period_ms: self.terms.period_ms,
            unit: Some(self.terms.unit),
            spent: self
                .spent
                .iter()
                .map(|(until, units)| (left(*until), *units))
                .collect(),
            leases: leases.collect(),
        }
    }

    /// The ledger of the former owner, at least `age_ms` after it was written down.
    pub fn restore(terms: QuotaTerms, record: &LedgerRecord, age_ms: u64, now: u64) -> Self {
        let mut ledger = Self::new(terms);
        if record.period_ms != terms.period_ms || record.unit.is_some_and(|unit| unit != terms.unit) {
            return ledger; // the limit counts something else now
        }
        for (left_ms, units) in &record.spent {
            if *left_ms > age_ms {
                *ledger.spent.entry(now + left_ms - age_ms).or_default() += units;
            }
        }
        for lease in record.leases.iter().filter(|lease| lease.left_ms > age_ms) {
            let kept = GrantedLease {
                units: lease.units,
                lasts_ms: lease.lasts_ms,
                forgotten_at: now + lease.left_ms - age_ms,
            };
            ledger.leases.insert((lease.borrower, lease.number), kept);
        }
        ledger
    }

    /// Whether nothing counts any more.
    pub fn is_over(&self, now: u64) -> bool {
        self.spent.keys().all(|until| *until <= now)
            && self.leases.values().all(|lease| lease.forgotten_at <= now)
    }
}

/// A ledger as it is stored. Times are relative to when it was written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerRecord {
    /// Random, different for each write.
    pub revision: u64,
    /// For nodes that were started after the write.
    pub at: Timestamp,
    pub period_ms: u64,
    /// Absent in records of releases before 0.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<QuotaUnit>,
    /// For how much longer how many spent units count.
    pub spent: Vec<(u64, u64)>,
    #[serde(rename = "loans")]
    pub leases: Vec<LeaseRecord>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseRecord {
    pub borrower: Borrower,
    pub number: u64,
    pub units: u64,
    pub lasts_ms: u64,
    pub left_ms: u64,
}

impl LedgerRecord {
    /// Units that are still spent or lent, so long after the record was written.
    pub fn counted(&self, age_ms: u64) -> u64 {
        let spent = self.spent.iter().copied();
        let lent = self.leases.iter().map(|lease| (lease.left_ms, lease.units));
        let counted = spent.chain(lent).filter(|(left_ms, _)| *left_ms > age_ms);
        counted.map(|(_, units)| units).sum()
    }

    /// After this time, nothing in the record counts.
    pub fn counts_for_ms(&self) -> u64 {
        let spent = self.spent.iter().map(|(left_ms, _)| *left_ms);
        spent
            .chain(self.leases.iter().map(|lease| lease.left_ms))
            .max()
            .unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::id::NodeId;
    use ulid::Ulid;

    use super::super::wire::SpentUnits;
    use super::*;

    const TERMS: QuotaTerms = QuotaTerms {
        units_max: 1_000,
        period_ms: 60_000,
        unit: QuotaUnit::Calls,
    };

    fn borrow(node: u128, number: u64, units: u64, closed: Vec<ClosedLease>) -> LeaseRequest {
        LeaseRequest {
            borrower: Borrower {
                node: NodeId::from_ulid(Ulid(node)),
                start: 1,
            },
            number,
            units,
            expected: u64::MAX,
            closed,
        }
    }

    fn lent(answer: OwnerResponse) -> u64 {
        match answer {
            OwnerResponse::Lent { units, .. } => units,
            _ => 0,
        }
    }

    #[test]
    fn loans_become_smaller_and_never_exceed_the_limit() {
        let mut ledger = QuotaLedger::new(TERMS);
        let leases: Vec<u64> = (0..100)
            .map(|number| lent(ledger.borrow(0, &borrow(1, number, 1, Vec::new()))))
            .collect();
        assert_eq!(leases[0], 125);
        assert!(leases.is_sorted_by(|one, next| one >= next), "{leases:?}");
        assert_eq!(leases.iter().sum::<u64>(), 1_000);
    }

    #[test]
    fn what_is_given_back_is_free_at_once_and_what_was_spent_a_period_later() {
        let mut ledger = QuotaLedger::new(QuotaTerms {
            units_max: 10,
            ..TERMS
        });
        assert_eq!(lent(ledger.borrow(0, &borrow(1, 0, 10, Vec::new()))), 10);
        assert_eq!(
            ledger.borrow(5, &borrow(2, 0, 1, Vec::new())),
            OwnerResponse::Refused {
                retry_after_ms: 120_464
            }
        );
        let closed = ClosedLease {
            number: 0,
            spent: vec![SpentUnits {
                age_ms: 1_000,
                units: 4,
            }],
        };
        assert_eq!(
            lent(ledger.borrow(2_000, &borrow(1, 1, 6, vec![closed.clone()]))),
            6
        );
        let OwnerResponse::Refused { retry_after_ms } = ledger.borrow(2_000, &borrow(2, 1, 3, Vec::new()))
        else {
            panic!("nothing is free");
        };
        assert!((59_001..=59_700).contains(&retry_after_ms), "{retry_after_ms}");
        // Reported again, it changes nothing.
        assert_eq!(lent(ledger.borrow(2_100, &borrow(1, 2, 1, vec![closed]))), 0);
        assert_eq!(
            lent(ledger.borrow(2_000 + retry_after_ms, &borrow(2, 2, 4, Vec::new()))),
            4
        );
    }

    #[test]
    fn a_report_counts_wholly_and_once_also_at_the_next_owner() {
        let spend = |number, units| SpendRequest {
            borrower: borrow(1, 0, 0, Vec::new()).borrower,
            number,
            units,
        };
        let mut ledger = QuotaLedger::new(TERMS);
        ledger.spend(0, &spend(1, 300));
        ledger.spend(30_000, &spend(2, 1_500));
        let record = ledger.record(30_000, 7, Timestamp::default());
        let mut next = QuotaLedger::restore(TERMS, &record, 0, 30_000);
        next.spend(30_000, &spend(2, 1_500));
        next.spend(30_000, &spend(1, 300));
        // The end of the first report frees nothing, because the second alone exceeds the limit.
        let renewal = OwnerResponse::Renewal {
            units: 1_800,
            renewed_in_ms: 60_600,
        };
        assert_eq!(next.renewal(30_000), renewal);
        assert!(next.is_over(90_600));
    }

    #[test]
    fn the_next_owner_counts_loans_and_what_was_spent() {
        let mut ledger = QuotaLedger::new(TERMS);
        let first = lent(ledger.borrow(0, &borrow(1, 0, 1, Vec::new())));
        let closed = ClosedLease {
            number: 0,
            spent: vec![SpentUnits {
                age_ms: 0,
                units: first,
            }],
        };
        let second = lent(ledger.borrow(10_000, &borrow(1, 1, 1, vec![closed])));
        let record = ledger.record(10_000, 7, Timestamp::default());
        // The next owner's clock shows something else.
        let mut next = QuotaLedger::restore(TERMS, &record, 5_000, 900_000);
        assert_eq!(next.free(), 1_000 - first - second);
        next.forget(900_000 + 55_000 + 700);
        assert_eq!(next.free(), 1_000 - second, "what was spent counts for a minute");
        assert!(next.is_over(900_000 + record.counts_for_ms()));
        let other_period = QuotaTerms {
            period_ms: 1,
            ..TERMS
        };
        assert!(QuotaLedger::restore(other_period, &record, 0, 0).is_over(0));
    }
}
