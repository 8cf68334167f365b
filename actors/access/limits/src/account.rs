//! What this node has borrowed of one count, for all calls that pass here.

use parking_lot::Mutex;

use super::clock::now_ms;
use super::debt::UnreportedUsage;
use super::definition::Quantity;
use super::identity::BorrowerIdentity;
use super::places::HeldPlaces;
use super::wire::{OwnerRequest, OwnerResponse, UsageResponse};
use crate::local_quota::{LocalQuota, SpendOutcome};

/// The node's part in a count. A call locks it for some nanoseconds, and no other count.
#[derive(Debug)]
pub(super) struct LimitAccount {
    /// The key of the count's address.
    pub key: String,
    held: Mutex<HeldSlots>,
    /// Locked by the call that asks the owner. Other calls wait, and then look at the count again.
    pub asking: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
enum HeldSlots {
    Units(LocalQuota),
    Places(HeldPlaces),
    /// Nothing is borrowed: units are reported after they were spent.
    Debt(UnreportedUsage),
}

impl LimitAccount {
    pub fn new(key: String, quantity: Quantity, identity: BorrowerIdentity) -> Self {
        let held = match quantity {
            Quantity::Within(terms) if terms.is_paid_afterwards() => {
                HeldSlots::Debt(UnreportedUsage::new(identity))
            }
            Quantity::Within(terms) => HeldSlots::Units(LocalQuota::new(identity, terms.period_ms)),
            Quantity::AtOnce { .. } => HeldSlots::Places(HeldPlaces::new(identity)),
        };
        Self {
            key,
            held: Mutex::new(held),
            asking: tokio::sync::Mutex::default(),
        }
    }

    pub fn take(&self, now: u64, units: u64) -> SpendOutcome {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.take(now, units),
            HeldSlots::Places(places) => places.take(now, units),
            HeldSlots::Debt(_) => SpendOutcome::Empty,
        }
    }

    /// Whether so many units could be taken.
    pub fn look(&self, now: u64, units: u64) -> SpendOutcome {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.look(now, units),
            HeldSlots::Places(places) => places.look(now, units),
            HeldSlots::Debt(_) => SpendOutcome::Empty,
        }
    }

    /// Units were spent without a quota lease.
    pub fn owe(&self, units: u64) {
        if let HeldSlots::Debt(debt) = &mut *self.held.lock() {
            debt.add(units);
        }
    }

    /// A call that took units has ended.
    pub fn ended(&self, units: u64) {
        if let HeldSlots::Places(places) = &mut *self.held.lock() {
            places.release(units);
        }
    }

    /// A call that took units did not begin.
    pub fn put_back(&self, taken_at: u64, units: u64) {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.put_back(taken_at, units),
            HeldSlots::Places(places) => places.release(units),
            HeldSlots::Debt(_) => {}
        }
    }

    /// The request to the owner for this many units.
    pub fn question(&self, now: u64, units: u64) -> OwnerRequest {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => OwnerRequest::Borrow(local_quota.request(now, units)),
            HeldSlots::Places(places) => OwnerRequest::Hold(places.request(now, units)),
            HeldSlots::Debt(debt) => debt.question(),
        }
    }

    pub fn answered(&self, asked_at: u64, question: &OwnerRequest, answer: OwnerResponse) {
        let now = now_ms();
        match (&mut *self.held.lock(), question) {
            (HeldSlots::Units(local_quota), OwnerRequest::Borrow(request)) => {
                local_quota.answered(now, asked_at, request, answer)
            }
            (HeldSlots::Places(places), OwnerRequest::Hold(hold)) => {
                places.answered(now, asked_at, hold, answer)
            }
            (HeldSlots::Debt(debt), OwnerRequest::Spend(spend)) => debt.answered(spend, answer),
            _ => {}
        }
    }

    pub fn unanswered(&self, again_after_ms: u64) {
        let now = now_ms();
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.unanswered(now, again_after_ms),
            HeldSlots::Places(places) => places.unanswered(now, again_after_ms),
            HeldSlots::Debt(_) => {}
        }
    }

    /// Returns unused units, because another node needs them.
    pub fn give_back(&self) -> UsageResponse {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => {
                let now = now_ms();
                if self.asking.try_lock().is_ok() {
                    local_quota.give_up(now); // no call waits for the answer
                }
                UsageResponse::Loans {
                    closed: local_quota.give_back(now),
                    borrower: local_quota.borrower(),
                }
            }
            HeldSlots::Places(places) => UsageResponse::Places(places.give_back()),
            HeldSlots::Debt(_) => UsageResponse::Nothing,
        }
    }

    /// Makes the next call ask the owner: what is borrowed may be more than a changed limit allows.
    pub fn suspend(&self) {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.suspend(now_ms()),
            HeldSlots::Places(places) => places.suspend(),
            HeldSlots::Debt(_) => {}
        }
    }

    /// Whether the owner has yet to learn what was spent.
    pub fn has_reports(&self) -> bool {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.has_reports(now_ms()),
            HeldSlots::Places(_) => false,
            HeldSlots::Debt(debt) => !debt.is_paid(),
        }
    }

    /// Whether places are in use, which the node reports to the owner regularly.
    pub fn has_places(&self) -> bool {
        matches!(&*self.held.lock(), HeldSlots::Places(places) if places.has_places())
    }

    /// Whether the count can be removed from memory.
    pub fn is_idle(&self) -> bool {
        match &mut *self.held.lock() {
            HeldSlots::Units(local_quota) => local_quota.is_idle(now_ms()),
            HeldSlots::Places(places) => places.is_idle(now_ms()),
            HeldSlots::Debt(debt) => debt.is_paid(),
        }
    }
}
