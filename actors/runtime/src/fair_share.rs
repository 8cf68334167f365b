//! Bounds that all callers share. The last part of each is kept for those who hold little: a caller who asks for more must leave a tenth of
//! what they hold already. So one person alone gets ten elevenths, and the largest holder is the first to be refused. This is the dynamic
//! threshold of Choudhury and Hahne (IEEE/ACM Transactions on Networking 6, 1998).

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::futures::Notified;
use troupe_protocol::access::Principal;

use crate::FastMap;

const HELD_PER_FREE: usize = 10;

/// Whether a caller gets `wanted` more. `held` is what this caller has of `used`; it is asked only near the limit.
pub fn admits(limit: usize, used: usize, wanted: usize, held: impl FnOnce() -> usize) -> bool {
    let Some(left) = limit.checked_sub(used + wanted) else {
        return false;
    };
    used / HELD_PER_FREE <= left || held() / HELD_PER_FREE <= left
}

/// Who holds a share: a person with all of their keys and windows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct BudgetHolder(u64);

impl BudgetHolder {
    /// Troupe itself and all callers without credentials are one holder.
    pub fn of(principal: Option<&Principal>) -> Self {
        Self::named(principal.map(Principal::identity))
    }

    pub fn named(name: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        name.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// A bound with the shares that are taken of it. Cheap to clone.
#[derive(Debug, Clone)]
pub struct SharedBudget(Arc<BudgetState>);

#[derive(Debug)]
struct BudgetState {
    usage: Mutex<BudgetUsage>,
    released: Notify,
}

#[derive(Debug)]
pub(crate) struct BudgetUsage {
    pub limit: usize,
    pub used: usize,
    held: FastMap<BudgetHolder, usize>,
}

impl BudgetUsage {
    pub fn held_by(&self, holder: BudgetHolder) -> usize {
        self.held.get(&holder).copied().unwrap_or_default()
    }

    pub fn largest_holding(&self) -> usize {
        self.held.values().copied().max().unwrap_or_default()
    }
}

impl SharedBudget {
    pub fn new(limit: usize) -> Self {
        let usage = BudgetUsage {
            limit,
            used: 0,
            held: FastMap::default(),
        };
        Self(Arc::new(BudgetState {
            usage: Mutex::new(usage),
            released: Notify::new(),
        }))
    }

    pub(crate) fn set_limit(&self, limit: usize) {
        self.0.usage.lock().limit = limit;
    }

    pub fn used(&self) -> usize {
        self.0.usage.lock().used
    }

    /// An empty share.
    pub fn share(&self, holder: BudgetHolder) -> BudgetShare {
        BudgetShare {
            budget: self.clone(),
            holder,
            amount: 0,
        }
    }

    /// Resolves when a share shrinks after this call.
    pub(crate) fn released(&self) -> Notified<'_> {
        self.0.released.notified()
    }
}

/// The part of a budget that one piece of work uses, until it is dropped.
#[derive(Debug)]
pub struct BudgetShare {
    budget: SharedBudget,
    pub(crate) holder: BudgetHolder,
    amount: usize,
}

impl BudgetShare {
    pub(crate) fn amount(&self) -> usize {
        self.amount
    }

    /// Returns whether it has this amount now. What it has already does not count against it: it is no new work.
    pub fn try_grow_to(&mut self, amount: usize) -> bool {
        self.grow_if(amount, |_, is_admitted| is_admitted)
    }

    /// `decide` learns the usage, and whether the budget admits the growth.
    pub(crate) fn grow_if(&mut self, amount: usize, decide: impl FnOnce(&BudgetUsage, bool) -> bool) -> bool {
        let wanted = amount.saturating_sub(self.amount);
        if wanted == 0 {
            return true;
        }
        let mut usage = self.budget.0.usage.lock();
        let is_admitted = admits(usage.limit, usage.used, wanted, || {
            usage.held_by(self.holder) - self.amount
        });
        if !decide(&usage, is_admitted) {
            return false;
        }
        usage.used += wanted;
        *usage.held.entry(self.holder).or_default() += wanted;
        self.amount = amount;
        true
    }

    pub fn shrink_to(&mut self, amount: usize) {
        let spare = self.amount.saturating_sub(amount);
        if spare == 0 {
            return;
        }
        self.amount = amount;
        let mut usage = self.budget.0.usage.lock();
        usage.used -= spare;
        match usage.held_by(self.holder) - spare {
            0 => usage.held.remove(&self.holder),
            held => usage.held.insert(self.holder, held),
        };
        drop(usage);
        self.budget.0.released.notify_waiters();
    }
}

impl Drop for BudgetShare {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take_all(budget: &SharedBudget, person: &str) -> Vec<BudgetShare> {
        let take = || {
            let mut share = budget.share(BudgetHolder::named(person));
            share.try_grow_to(1).then_some(share)
        };
        std::iter::from_fn(take).collect()
    }

    #[test]
    fn one_person_gets_nearly_all_and_each_further_one_nearly_all_the_rest() {
        let budget = SharedBudget::new(1_024);
        let taken = ["ada", "bob", "cid"].map(|person| take_all(&budget, person));
        assert_eq!(taken.each_ref().map(Vec::len), [931, 85, 8]);
        drop(taken);
        assert_eq!(budget.used(), 0);
        assert!(budget.0.usage.lock().held.is_empty());
    }

    #[test]
    fn one_person_gets_all_of_a_small_limit_and_one_piece_of_work_all_of_any() {
        assert_eq!(take_all(&SharedBudget::new(10), "ada").len(), 10);
        let mut share = SharedBudget::new(1_000).share(BudgetHolder::named("ada"));
        assert!(share.try_grow_to(990) && share.try_grow_to(1_000) && !share.try_grow_to(1_001));
    }
}
