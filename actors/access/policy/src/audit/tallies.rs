//! Counts that keep callers from flooding the chain. Each node has its own, in memory.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::access::Principal;

/// Entries of one sort that a caller other than an administrator can cause at a node.
pub(super) const OWN_ENTRIES_PER_DAY_MAX: u32 = 500;
const DAY: Duration = Duration::from_secs(24 * 3_600);
/// Callers whose refusals are counted separately. Further ones count as anonymous.
const REFUSED_CALLERS_MAX: usize = 50;

#[derive(Default)]
pub(super) struct RefusalCounts {
    /// By identity, since the last report.
    refusals: Mutex<HashMap<String, (Principal, u64)>>,
    /// By spender, with the time of the first. Only users and keys that exist can spend.
    spent: Mutex<HashMap<String, (Instant, u32)>>,
}

impl RefusalCounts {
    /// Counts a refusal, and returns the caller's count.
    pub fn refuse(&self, caller: &Principal) -> u64 {
        let mut refusals = self.refusals.lock();
        let has_room = refusals.len() < REFUSED_CALLERS_MAX || refusals.contains_key(&caller.identity());
        let caller = if has_room {
            caller.clone()
        } else {
            Principal::anonymous()
        };
        let (_, count) = refusals.entry(caller.identity()).or_insert((caller, 0));
        *count += 1;
        *count
    }

    /// Ends a period: returns its refusals, and renews the allowances that are a day old.
    pub fn end_period(&self) -> Vec<(Principal, u64)> {
        self.spent.lock().retain(|_, (since, _)| since.elapsed() < DAY);
        std::mem::take(&mut *self.refusals.lock()).into_values().collect()
    }

    pub fn has_allowance(&self, spender: &str) -> bool {
        let spent = self.spent.lock();
        spent
            .get(spender)
            .is_none_or(|(_, count)| *count < OWN_ENTRIES_PER_DAY_MAX)
    }

    pub fn spend(&self, spender: String) {
        self.spent.lock().entry(spender).or_insert((Instant::now(), 0)).1 += 1;
    }
}
