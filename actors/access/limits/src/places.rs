//! A limit on calls at the same time. Pure: times are milliseconds of each node's own clock.
//!
//! The owner gives each node a number of places, and the node runs as many calls. A node regularly reports how many places it keeps.
//! After [`HELD_MS`] without a report, the node admits no further calls, and the owner gives its places to other nodes. Nothing is
//! stored: a new owner first asks all nodes how many places they keep.

use std::collections::BTreeMap;

use troupe_protocol::id::NodeId;

use super::identity::BorrowerIdentity;
use super::wire::{Borrower, OwnerResponse, SlotRequest};
use crate::local_quota::SpendOutcome;

/// How long a node may use its places without hearing of the owner.
pub(super) const HELD_MS: u64 = 10_000;
/// How much longer they count: clocks run at different speeds.
const HELD_MARGIN_MS: u64 = 100;
/// A node gets this part of the free places, if that is more than it needs.
const PORTION: u64 = 8;
/// When to try again. The ends of running calls are unknown.
const RETRY_MS: u64 = 1_000;
/// For how long a refusal is believed.
const REFUSED_MS: u64 = 50;
const REFUSED: OwnerResponse = OwnerResponse::Refused {
    retry_after_ms: RETRY_MS,
};

/// The owner's side.
#[derive(Debug)]
pub(super) struct ConcurrencySlots {
    pub max: u64,
    holders: BTreeMap<Borrower, SlotHolder>,
    /// Until then, nodes may use places that this owner does not know of.
    unknown_until: u64,
}

#[derive(Debug, Clone, Copy)]
struct SlotHolder {
    places: u64,
    number: u64,
    until: u64,
}

impl ConcurrencySlots {
    pub fn new(max: u64, unknown_until: u64) -> Self {
        Self {
            max,
            holders: BTreeMap::new(),
            unknown_until,
        }
    }

    /// Notes how many places a node keeps, and gives it more if enough are free.
    pub fn hold(&mut self, now: u64, hold: &SlotRequest) -> OwnerResponse {
        if self.note(now, hold) {
            self.give(now, hold)
        } else {
            REFUSED
        }
    }

    /// Gives a node more places, if enough are free and this is its latest report.
    pub fn give(&mut self, now: u64, hold: &SlotRequest) -> OwnerResponse {
        let counted: u64 = self.holders.values().map(|holder| holder.places).sum();
        // The limit was lowered, or a node is back whose places were given away.
        let Some(free) = self.max.checked_sub(counted) else {
            return OwnerResponse::InUse { units: counted };
        };
        let more = match hold.more {
            0 => 0,
            more if free < more || now < self.unknown_until => return REFUSED,
            more => (free / PORTION).max(more),
        };
        match self.holders.get_mut(&hold.borrower) {
            Some(holder) if holder.number == hold.number => holder.places += more,
            _ => return REFUSED,
        }
        OwnerResponse::Lent {
            units: more,
            lasts_ms: HELD_MS,
        }
    }

    /// Notes how many places a node keeps, unless a later report has arrived.
    pub fn note(&mut self, now: u64, hold: &SlotRequest) -> bool {
        self.holders.retain(|_, holder| holder.until > now);
        let known = self.holders.get(&hold.borrower);
        if known.is_some_and(|known| known.number >= hold.number) {
            return false;
        }
        let holder = SlotHolder {
            places: hold.places,
            number: hold.number,
            until: now + HELD_MS + HELD_MARGIN_MS,
        };
        self.holders.insert(hold.borrower, holder);
        true
    }

    /// The other nodes that may have places to give back.
    pub fn other_holders(&self, node: NodeId) -> Vec<NodeId> {
        let others = self.holders.iter().filter(|(_, holder)| holder.places > 0);
        let others = others.map(|(borrower, _)| borrower.node);
        others.filter(|other| *other != node).collect()
    }

    pub fn is_empty(&self, now: u64) -> bool {
        now >= self.unknown_until
            && self
                .holders
                .values()
                .all(|holder| holder.until <= now || holder.places == 0)
    }
}

/// A node's side.
#[derive(Debug)]
pub(super) struct HeldPlaces {
    identity: BorrowerIdentity,
    places: u64,
    used: u64,
    /// The most places in use since the last report to the owner.
    peak: u64,
    number: u64,
    until: u64,
    refused_until: u64,
    /// The owner did not respond, and is not asked again until then.
    unavailable_until: u64,
}

impl HeldPlaces {
    pub fn new(identity: BorrowerIdentity) -> Self {
        Self {
            identity,
            places: 0,
            used: 0,
            peak: 0,
            number: 0,
            until: 0,
            refused_until: 0,
            unavailable_until: 0,
        }
    }

    /// Takes places for a call that begins.
    pub fn take(&mut self, now: u64, places: u64) -> SpendOutcome {
        let looked = self.look(now, places);
        if let SpendOutcome::Taken { .. } = looked {
            self.used += places;
            self.peak = self.peak.max(self.used);
        }
        looked
    }

    /// Whether so many places could be taken.
    pub fn look(&self, now: u64, places: u64) -> SpendOutcome {
        if now < self.until && self.used + places <= self.places {
            return SpendOutcome::Taken { refill: false };
        }
        if now < self.refused_until {
            return SpendOutcome::Refused {
                retry_after_ms: RETRY_MS,
            };
        }
        if now < self.unavailable_until {
            return SpendOutcome::Unavailable {
                retry_after_ms: RETRY_MS,
            };
        }
        SpendOutcome::Empty
    }

    /// A call has ended.
    pub fn release(&mut self, places: u64) {
        self.used = self.used.saturating_sub(places);
    }

    /// The report to the owner, with a request for more places; with zero, only to keep those in use.
    pub fn request(&mut self, now: u64, more: u64) -> SlotRequest {
        if now >= self.until {
            self.places = self.used; // the others may be another node's by now
        }
        self.places = self.peak.max(self.used).min(self.places.max(self.used));
        self.peak = self.used;
        self.say(more)
    }

    /// Returns unused places, because another node needs them.
    pub fn give_back(&mut self) -> SlotRequest {
        self.places = self.used;
        self.say(0)
    }

    /// Admits no call, and believes no refusal, until the owner has answered again.
    pub fn suspend(&mut self) {
        self.number = self.identity.next_number();
        self.until = 0;
        self.refused_until = 0;
    }

    fn say(&mut self, more: u64) -> SlotRequest {
        self.number = self.identity.next_number();
        SlotRequest {
            borrower: self.identity.borrower,
            number: self.number,
            places: self.places,
            more,
        }
    }

    /// Applies the owner's answer to the report of `asked_at`.
    pub fn answered(&mut self, now: u64, asked_at: u64, hold: &SlotRequest, answer: OwnerResponse) {
        if hold.number != self.number {
            return; // there is a later report
        }
        match answer {
            OwnerResponse::Lent { units, lasts_ms } => {
                self.places = hold.places + units;
                self.until = asked_at + lasts_ms;
                self.refused_until = 0;
            }
            OwnerResponse::Refused { .. } => {
                self.until = asked_at + HELD_MS;
                self.refused_until = now + REFUSED_MS;
            }
            OwnerResponse::InUse { .. } => (self.until, self.refused_until) = (0, now + REFUSED_MS),
            OwnerResponse::UnknownLimit | OwnerResponse::Renewal { .. } => {
                self.refused_until = now + REFUSED_MS
            }
        }
    }

    /// The owner did not respond, and is not asked again for a moment.
    pub fn unanswered(&mut self, now: u64, again_after_ms: u64) {
        self.unavailable_until = now + again_after_ms;
    }

    pub fn has_places(&self) -> bool {
        self.places > 0 || self.used > 0
    }

    /// Whether no call runs, and none could begin without the owner.
    pub fn is_idle(&self, now: u64) -> bool {
        self.used == 0 && (self.places == 0 || now >= self.until)
    }
}

#[cfg(test)]
mod tests {
    use ulid::Ulid;

    use super::*;

    fn node(number: u128) -> HeldPlaces {
        HeldPlaces::new(BorrowerIdentity::new(NodeId::from_ulid(Ulid(number)), 0))
    }

    /// Takes a place, after asking if need be.
    fn take(node: &mut HeldPlaces, owner: &mut ConcurrencySlots, now: u64) -> bool {
        if let SpendOutcome::Taken { .. } = node.take(now, 1) {
            return true;
        }
        let hold = node.request(now, 1);
        let answer = owner.hold(now, &hold);
        node.answered(now, now, &hold, answer);
        matches!(node.take(now, 1), SpendOutcome::Taken { .. })
    }

    #[test]
    fn calls_at_once_are_counted_over_all_nodes() {
        let mut owner = ConcurrencySlots::new(10, 0);
        let mut one = node(1);
        let mut other = node(2);
        let calls = (0..20).filter(|turn| {
            let node = if turn % 2 == 0 { &mut one } else { &mut other };
            take(node, &mut owner, 1)
        });
        assert_eq!(calls.count(), 10);
        one.release(1);
        assert!(
            !take(&mut other, &mut owner, 100),
            "the place is still the first node's"
        );
        assert!(owner.note(100, &one.give_back()));
        assert!(take(&mut other, &mut owner, 200));
        assert!(!take(&mut one, &mut owner, 300));
    }

    #[test]
    fn places_that_were_given_back_are_not_used_when_an_answer_comes_late() {
        let mut owner = ConcurrencySlots::new(1, 0);
        let mut node = node(1);
        let hold = node.request(1, 1);
        let answer = owner.hold(1, &hold);
        assert!(owner.note(2, &node.give_back()));
        node.answered(3, 1, &hold, answer);
        assert_eq!(node.take(3, 1), SpendOutcome::Empty);
    }

    #[test]
    fn places_of_a_silent_node_are_free_after_a_while() {
        let mut owner = ConcurrencySlots::new(1, 0);
        let mut silent = node(1);
        let mut other = node(2);
        assert!(take(&mut silent, &mut owner, 0));
        assert!(!take(&mut other, &mut owner, HELD_MS));
        silent.release(1);
        assert_eq!(silent.take(HELD_MS, 1), SpendOutcome::Empty);
        assert!(take(&mut other, &mut owner, HELD_MS + HELD_MARGIN_MS + 100));
    }

    #[test]
    fn a_node_that_is_back_does_not_use_places_that_were_given_away() {
        let later = HELD_MS + HELD_MARGIN_MS + 100;
        for ends_before_it_is_back in [true, false] {
            let mut owner = ConcurrencySlots::new(1, 0);
            let mut paused = node(1);
            let mut other = node(2);
            assert!(take(&mut paused, &mut owner, 0));
            assert!(take(&mut other, &mut owner, later));
            if !ends_before_it_is_back {
                assert!(!take(&mut paused, &mut owner, later));
            }
            paused.release(1);
            assert!(!take(&mut paused, &mut owner, later + 100));
        }
    }

    #[test]
    fn a_count_that_was_forgotten_gets_places_at_once() {
        let mut owner = ConcurrencySlots::new(1, 0);
        let mut before = node(1);
        assert!(take(&mut before, &mut owner, 0));
        before.release(1);
        assert!(owner.note(1, &before.give_back()));
        assert!(take(&mut HeldPlaces::new(before.identity), &mut owner, 2));
    }

    #[test]
    fn a_new_owner_gives_nothing_away_before_it_knows_all() {
        let mut owner = ConcurrencySlots::new(5, 1_000);
        let mut node = node(1);
        assert!(!take(&mut node, &mut owner, 500));
        assert!(take(&mut node, &mut owner, 1_000));
    }
}
