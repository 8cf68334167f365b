//! What this node has borrowed of one count, for all calls that pass here.

use parking_lot::Mutex;

use super::clock::now_ms;
use super::debt::Debt;
use super::definition::Quantity;
use super::identity::Identity;
use super::places::HeldPlaces;
use super::purse::{Purse, Take};
use super::wire::{Answer, Question, Told};

/// The node's part in a count. A call locks it for some nanoseconds, and no other count.
#[derive(Debug)]
pub(super) struct Account {
    /// The key of the count's address.
    pub key: String,
    held: Mutex<Held>,
    /// Locked by the call that asks the owner. Other calls wait, and then look at the count again.
    pub asking: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
enum Held {
    Units(Purse),
    Places(HeldPlaces),
    /// Nothing is borrowed: units are reported after they were spent.
    Debt(Debt),
}

impl Account {
    pub fn new(key: String, quantity: Quantity, identity: Identity) -> Self {
        let held = match quantity {
            Quantity::Within(terms) if terms.is_paid_afterwards() => Held::Debt(Debt::new(identity)),
            Quantity::Within(terms) => Held::Units(Purse::new(identity, terms.period_ms)),
            Quantity::AtOnce { .. } => Held::Places(HeldPlaces::new(identity)),
        };
        Self {
            key,
            held: Mutex::new(held),
            asking: tokio::sync::Mutex::default(),
        }
    }

    pub fn take(&self, now: u64, units: u64) -> Take {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.take(now, units),
            Held::Places(places) => places.take(now, units),
            Held::Debt(_) => Take::Empty,
        }
    }

    /// Whether so many units could be taken.
    pub fn look(&self, now: u64, units: u64) -> Take {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.look(now, units),
            Held::Places(places) => places.look(now, units),
            Held::Debt(_) => Take::Empty,
        }
    }

    /// Units were spent without a loan.
    pub fn owe(&self, units: u64) {
        if let Held::Debt(debt) = &mut *self.held.lock() {
            debt.add(units);
        }
    }

    /// A call that took units has ended.
    pub fn ended(&self, units: u64) {
        if let Held::Places(places) = &mut *self.held.lock() {
            places.release(units);
        }
    }

    /// A call that took units did not begin.
    pub fn put_back(&self, taken_at: u64, units: u64) {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.put_back(taken_at, units),
            Held::Places(places) => places.release(units),
            Held::Debt(_) => {}
        }
    }

    /// The request to the owner for this many units.
    pub fn question(&self, now: u64, units: u64) -> Question {
        match &mut *self.held.lock() {
            Held::Units(purse) => Question::Borrow(purse.request(now, units)),
            Held::Places(places) => Question::Hold(places.request(now, units)),
            Held::Debt(debt) => debt.question(),
        }
    }

    pub fn answered(&self, asked_at: u64, question: &Question, answer: Answer) {
        let now = now_ms();
        match (&mut *self.held.lock(), question) {
            (Held::Units(purse), Question::Borrow(request)) => purse.answered(now, asked_at, request, answer),
            (Held::Places(places), Question::Hold(hold)) => places.answered(now, asked_at, hold, answer),
            (Held::Debt(debt), Question::Spend(spend)) => debt.answered(spend, answer),
            _ => {}
        }
    }

    pub fn unanswered(&self, again_after_ms: u64) {
        let now = now_ms();
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.unanswered(now, again_after_ms),
            Held::Places(places) => places.unanswered(now, again_after_ms),
            Held::Debt(_) => {}
        }
    }

    /// Returns unused units, because another node needs them.
    pub fn give_back(&self) -> Told {
        match &mut *self.held.lock() {
            Held::Units(purse) => {
                let now = now_ms();
                if self.asking.try_lock().is_ok() {
                    purse.give_up(now); // no call waits for the answer
                }
                Told::Loans {
                    closed: purse.give_back(now),
                    borrower: purse.borrower(),
                }
            }
            Held::Places(places) => Told::Places(places.give_back()),
            Held::Debt(_) => Told::Nothing,
        }
    }

    /// Makes the next call ask the owner: what is borrowed may be more than a changed limit allows.
    pub fn suspend(&self) {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.suspend(now_ms()),
            Held::Places(places) => places.suspend(),
            Held::Debt(_) => {}
        }
    }

    /// Whether the owner has yet to learn what was spent.
    pub fn has_reports(&self) -> bool {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.has_reports(now_ms()),
            Held::Places(_) => false,
            Held::Debt(debt) => !debt.is_paid(),
        }
    }

    /// Whether places are in use, which the node reports to the owner regularly.
    pub fn has_places(&self) -> bool {
        matches!(&*self.held.lock(), Held::Places(places) if places.has_places())
    }

    /// Whether the count can be removed from memory.
    pub fn is_idle(&self) -> bool {
        match &mut *self.held.lock() {
            Held::Units(purse) => purse.is_idle(now_ms()),
            Held::Places(places) => places.is_idle(now_ms()),
            Held::Debt(debt) => debt.is_paid(),
        }
    }
}
