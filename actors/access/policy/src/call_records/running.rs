//! The calls that run on this node. A call takes one short lock when it begins and one when it ends, mostly that of its own thread.

use parking_lot::Mutex;
use troupe_runtime::FastMap;

use super::queue::{SHARDS, shard_of_thread};
use crate::{FinishedCall, RunningId};

/// Calls that run in one part. Further calls get a record only when they end.
const SHARD_CALLS_MAX: usize = 8_192;

#[derive(Default)]
pub(super) struct RunningCalls {
    shards: [Mutex<RunningShard>; SHARDS],
}

/// Aligned, like the parts of the queue.
#[derive(Default)]
#[repr(align(128))]
struct RunningShard {
    calls: FastMap<usize, RunningCall>,
    begun: usize,
}

#[derive(Clone)]
pub(super) struct RunningCall {
    pub id: RunningId,
    pub call: FinishedCall,
    pub is_long: bool,
    stage: JournalStage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum JournalStage {
    New,
    /// The next sweep notes the call.
    Due,
    Noted,
    /// The call has a journal entry, which its end has to replace.
    Ended,
}

/// What a sweep has found.
#[derive(Default)]
pub(super) struct SweepResult {
    pub to_note: Vec<RunningCall>,
    pub ended: Vec<RunningCall>,
}

impl RunningCalls {
    pub fn begin(&self, call: &FinishedCall) -> Option<RunningId> {
        let number = shard_of_thread();
        let mut shard = self.shards[number].lock();
        if shard.calls.len() >= SHARD_CALLS_MAX {
            return None;
        }
        shard.begun += 1;
        let id = RunningId(shard.begun * SHARDS + number);
        let running = RunningCall {
            id,
            call: call.clone(),
            is_long: false,
            stage: JournalStage::New,
        };
        shard.calls.insert(id.0, running);
        Some(id)
    }

    /// Returns the call unless it has a journal entry. Then it waits here for the next sweep, because a full queue would drop it.
    pub fn end(&self, id: RunningId, call: FinishedCall) -> Option<FinishedCall> {
        let mut shard = self.shards[id.0 % SHARDS].lock();
        match shard.calls.remove(&id.0) {
            Some(mut running) if running.stage == JournalStage::Noted || running.is_long => {
                running.call = call;
                running.stage = JournalStage::Ended;
                shard.calls.insert(id.0, running);
                None
            }
            _ => Some(call),
        }
    }

    /// Has the next sweep note this call as a long call.
    pub fn mark_long(&self, id: RunningId) {
        if let Some(running) = self.shards[id.0 % SHARDS].lock().calls.get_mut(&id.0) {
            running.is_long = true;
            running.stage = JournalStage::Due;
        }
    }

    /// Finds the calls that have run since the last sweep, and takes the noted calls that have ended.
    pub fn sweep(&self) -> SweepResult {
        let mut swept = SweepResult::default();
        for shard in &self.shards {
            let calls = &mut shard.lock().calls;
            let ended = calls.extract_if(|_, running| running.stage == JournalStage::Ended);
            swept.ended.extend(ended.map(|(_, running)| running));
            for running in calls.values_mut() {
                match running.stage {
                    JournalStage::New => running.stage = JournalStage::Due,
                    JournalStage::Due => {
                        running.stage = JournalStage::Noted;
                        swept.to_note.push(running.clone());
                    }
                    JournalStage::Noted | JournalStage::Ended => {}
                }
            }
        }
        swept
    }

    pub fn is_empty(&self) -> bool {
        self.shards.iter().all(|shard| shard.lock().calls.is_empty())
    }
}
