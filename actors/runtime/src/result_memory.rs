//! The memory of the results of servers. A large result counts from its first bytes until its receiver has it.
//!
//! A transport counts a result with a [`ResultMeter`]. A handler that passes results on collects their shares in [`HeldResults`], while the
//! work that reads them runs in its task. The budget is one for the process, as the memory is.

use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::LazyLock;
use std::time::Duration;

use crate::fair_share::{BudgetHolder, BudgetShare, SharedBudget};

/// A result up to this size always passes: it fits into the buffers of its connections.
pub const SMALL_RESULT_BYTES: usize = 64 * 1024;
/// The machine's memory, if the system does not tell it.
const MEMORY_BYTES_DEFAULT: usize = 8 << 30;
/// With so many of the largest messages, the part that one person must leave holds one more.
const LARGEST_MESSAGES: usize = 13;

static BUDGET: LazyLock<SharedBudget> = LazyLock::new(|| SharedBudget::new(MEMORY_BYTES_DEFAULT / 8));

tokio::task_local! {
    static HELD: RefCell<Vec<BudgetShare>>;
}

/// Sizes the budget by the memory of the node's container or machine, and by the largest message.
pub fn set_budget(memory_bytes: Option<usize>, message_bytes_max: usize) {
    BUDGET.set_limit(limit_for(
        memory_bytes.unwrap_or(MEMORY_BYTES_DEFAULT),
        message_bytes_max,
    ));
}

fn limit_for(memory_bytes: usize, message_bytes_max: usize) -> usize {
    let roomy = (memory_bytes / 8).max(LARGEST_MESSAGES * message_bytes_max);
    roomy.min(memory_bytes / 4).max(3 * message_bytes_max)
}

/// A result found no room, and could not wait for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the call has run, but its result was dropped, because the node has no memory left for this caller's large results; read \
     results as they arrive, or make fewer such calls at once"
)]
pub struct ResultDropped;

/// Takes the share of a result that has arrived on a channel of many calls.
///
/// # Errors
/// When there is no room.
pub fn take_share(holder: BudgetHolder, bytes: usize) -> Result<BudgetShare, ResultDropped> {
    let mut share = BUDGET.share(holder);
    grow_at_once(&mut share, bytes)?;
    Ok(share)
}

/// Only a large holder loses a result. The others may overdraw the budget by half.
fn grow_at_once(share: &mut BudgetShare, bytes: usize) -> Result<(), ResultDropped> {
    let holder = share.holder;
    let has_room = share.grow_if(bytes, |usage, is_admitted| {
        let holds_little = || 2 * usage.held_by(holder) < usage.largest_holding();
        is_admitted || (usage.used + bytes <= usage.limit * 3 / 2 && holds_little())
    });
    has_room.then_some(()).ok_or(ResultDropped)
}

/// Whether there is room for such a result. If not, waits until there may be, but no longer than `patience`.
pub async fn has_room(holder: BudgetHolder, bytes: usize, patience: Duration) -> bool {
    let released = BUDGET.released();
    let mut has_room = false;
    BUDGET.share(holder).grow_if(bytes, |_, is_admitted| {
        has_room = is_admitted;
        false
    });
    if !has_room {
        let _ = tokio::time::timeout(patience, released).await; // the caller looks again either way
    }
    has_room
}

/// Counts a share until the results of this task are passed on.
pub fn hold(share: BudgetShare) {
    // Without a collector, the result was counted while it arrived.
    let _ = HELD.try_with(|held| held.borrow_mut().push(share));
}

/// Counts a result that arrives in parts, and cannot wait.
pub struct GrowingResult {
    bytes: usize,
    share: BudgetShare,
}

impl GrowingResult {
    pub fn new(holder: BudgetHolder) -> Self {
        Self {
            bytes: 0,
            share: BUDGET.share(holder),
        }
    }

    /// # Errors
    /// When there is no room.
    pub fn add(&mut self, bytes: usize) -> Result<(), ResultDropped> {
        self.bytes += bytes;
        if self.bytes <= SMALL_RESULT_BYTES {
            return Ok(());
        }
        grow_at_once(&mut self.share, self.bytes)
    }

    /// Counts a large result until the results of this task are passed on.
    pub fn finish(self) {
        if self.bytes > SMALL_RESULT_BYTES {
            hold(self.share);
        }
    }
}

/// Counts one result while it arrives.
pub struct ResultMeter<'a> {
    holder: &'a (dyn Fn() -> BudgetHolder + Sync),
    /// Whether the rest can stay unread without blocking other calls.
    can_wait: bool,
    share: Option<BudgetShare>,
}

impl<'a> ResultMeter<'a> {
    /// The holder is asked only for a large result.
    pub fn new(holder: &'a (dyn Fn() -> BudgetHolder + Sync), can_wait: bool) -> Self {
        Self {
            holder,
            can_wait,
            share: None,
        }
    }

    /// Makes room for so many bytes of a result that will have at most `bytes_max`.
    ///
    /// # Errors
    /// When there is no room, and the result cannot wait.
    pub async fn grow_to(&mut self, bytes: usize, bytes_max: usize) -> Result<(), ResultDropped> {
        if bytes
            <= self
                .share
                .as_ref()
                .map_or(SMALL_RESULT_BYTES, BudgetShare::amount)
        {
            return Ok(());
        }
        let share = self.share.get_or_insert_with(|| BUDGET.share((self.holder)()));
        // A task that holds results would wait for itself.
        if !self.can_wait || HELD.try_with(|held| !held.borrow().is_empty()) == Ok(true) {
            return grow_at_once(share, bytes);
        }
        // Parts of results fill only half of the budget, so that one of them can always get its whole rest.
        if !share.grow_if(bytes, |usage, is_admitted| {
            is_admitted && usage.used + bytes <= usage.limit / 2
        }) {
            Box::pin(wait_for(share, bytes_max.max(bytes))).await;
        }
        Ok(())
    }

    /// The whole result has this size.
    pub fn finish(self, bytes: usize) {
        if let Some(mut share) = self.share {
            share.shrink_to(bytes);
            hold(share);
        }
    }
}

async fn wait_for(share: &mut BudgetShare, bytes: usize) {
    loop {
        let released = BUDGET.released();
        if share.try_grow_to(bytes) {
            return;
        }
        released.await;
    }
}

/// The shares of results that are not yet passed on. Dropping this frees them.
#[derive(Debug, Default)]
pub struct HeldResults(Vec<BudgetShare>);

impl HeldResults {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Collects the results that this work reads.
    pub fn collect<T>(&mut self, work: impl FnOnce() -> T) -> T {
        HELD.sync_scope(RefCell::new(std::mem::take(&mut self.0)), || {
            let output = work();
            self.0 = HELD.with(RefCell::take);
            output
        })
    }

    /// As [`collect`](Self::collect), for a future.
    pub async fn collect_from<F: Future + Unpin>(&mut self, mut work: F) -> F::Output {
        poll_fn(|context| self.collect(|| Pin::new(&mut work).poll(context))).await
    }
}

/// Counts the results that this work reads until it ends.
pub async fn holding<F: Future + Unpin>(work: F) -> F::Output {
    HeldResults::default().collect_from(work).await
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;
    use futures::future::join_all;

    use super::*;

    const MB: usize = 1 << 20;

    #[test]
    fn the_budget_follows_the_memory() {
        let limits = [64, 1_024, 16_384].map(|memory| limit_for(memory * MB, 16 * MB) / MB);
        assert_eq!(limits, [48, 208, 2_048]);
    }

    async fn read(person: &str, can_wait: bool) -> Result<HeldResults, ResultDropped> {
        let holder = || BudgetHolder::named(person);
        let reading = async {
            let mut meter = ResultMeter::new(&holder, can_wait);
            for megabytes in 1..=5 {
                meter.grow_to(megabytes * MB, 16 * MB).await?;
                tokio::task::yield_now().await;
            }
            meter.finish(5 * MB);
            Ok(())
        };
        let mut held = HeldResults::default();
        held.collect_from(Box::pin(reading)).await.map(|()| held)
    }

    /// One test, because there is one budget.
    #[tokio::test]
    async fn a_full_budget_holds_up_only_its_largest_holder() {
        set_budget(Some(1_024 * MB), 16 * MB);
        // Results that arrive side by side never block each other for good.
        join_all((0..500).map(|_| read("ada", true).map(|held| drop(held.unwrap())))).await;
        assert_eq!(BUDGET.used(), 0);

        let mut unread = Vec::new();
        while let Ok(held) = read("ada", false).await {
            unread.push(held);
        }
        assert_eq!(unread.len(), 37);
        let mut waiting = Box::pin(read("ada", true));
        assert!((&mut waiting).now_or_never().is_none());
        let of_others = [
            read("bob", true).await,
            read("bob", false).await,
            read("cid", false).await,
            read("dan", false).await,
        ];
        assert!(of_others.iter().all(Result::is_ok));
        drop((unread, of_others));
        drop(waiting.await.unwrap());
        assert_eq!(BUDGET.used(), 0);
    }
}
