//! The memory of results that arrive on a channel of all calls, such as the output of a process. Its reader may wait for room only while
//! that holds up one person. Otherwise a result without room is dropped.

use std::time::Duration;

use troupe_protocol::jsonrpc::RawReply;
use troupe_runtime::fair_share::BudgetHolder;
use troupe_runtime::result_memory::{self, SMALL_RESULT_BYTES};

use super::{CallEntry, CallTable};
use crate::upstream::failure::TransportFailure;

/// How soon a waiting reader notices the call of a second person.
const RECHECK_INTERVAL: Duration = Duration::from_millis(100);

impl CallEntry {
    /// Replaces an answer that finds no room by the failure.
    pub(super) fn count_result(&mut self, answer: &mut Result<RawReply, TransportFailure>) {
        let Ok(RawReply::Result(text) | RawReply::Error(text)) = answer else {
            return;
        };
        let bytes = text.get().len();
        if bytes > SMALL_RESULT_BYTES {
            match result_memory::take_share(BudgetHolder::of(self.call.principal.as_deref()), bytes) {
                Ok(share) => self.result_share = Some(share),
                Err(dropped) => *answer = Err(dropped.into()),
            }
        }
    }
}

impl CallTable {
    pub fn holder_of(&self, id: u64) -> BudgetHolder {
        BudgetHolder::of(self.principal_of(id).as_deref())
    }

    /// Waits until a message of this size has room, unless other people would wait too.
    pub async fn wait_for_room(&self, bytes: usize) {
        while bytes > SMALL_RESULT_BYTES
            && let Some(holder) = self.only_holder()
            && !result_memory::has_room(holder, bytes, RECHECK_INTERVAL).await
        {}
    }

    fn only_holder(&self) -> Option<BudgetHolder> {
        let entries = self.entries.lock();
        let mut callers = entries
            .values()
            .filter_map(|entry| entry.call.principal.as_deref());
        let first = callers.next()?;
        let identity = first.identity();
        callers
            .all(|caller| caller.has_identity(&identity))
            .then(|| BudgetHolder::of(Some(first)))
    }
}
