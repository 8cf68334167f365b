//! Notifications for callers without a call in flight. Callers receive them with their next call.
//!
//! There are two kinds: progress of a task, whose token stays valid after the call that started the task (2025-11-25,
//! basic/utilities/progress, "Behavior Requirements"), and log messages that arrive after the response to their call,
//! because HTTP servers may send them on another stream.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_protocol::jsonrpc::{RawMessage, RawReply, edit};

use super::{CallEntry, CallTable, CallerId, ProgressTo, UndeliveredReason};

/// Maximum number and total size of deferred notifications; the oldest are dropped first.
const NOTIFICATIONS_MAX: usize = 256;
const NOTIFICATIONS_BYTES_MAX: usize = 1024 * 1024;
/// Maximum number of tasks whose tokens are stored; the oldest are removed first.
const TASKS_MAX: usize = 256;
/// Time after its last call in which a message may still belong to a caller.
const LATE_WINDOW_MS: u64 = 2_000;
/// Minimum time since the last call of any other caller ended.
const OTHERS_QUIET_MS: u64 = 250;
/// Value in place of a caller's id when there were several callers.
const SEVERAL: u64 = u64::MAX;

#[derive(Default)]
pub(super) struct DeferredMessages {
    /// The id of the only caller so far; 0 before the first call.
    only_caller: AtomicU64,
    ended: EndedCalls,
    has_waiting: AtomicBool,
    waiting: Mutex<DeferredMessage>,
    tasks: Mutex<VecDeque<TaskToken>>,
}

/// The callers whose calls ended last. Accessed with the lock of the calls in flight.
struct EndedCalls {
    since: Instant,
    caller: AtomicU64,
    /// End of the last call of this caller and of any other caller, in milliseconds.
    at_ms: AtomicU64,
    others_at_ms: AtomicU64,
}

impl Default for EndedCalls {
    fn default() -> Self {
        Self {
            since: Instant::now(),
            caller: AtomicU64::new(0),
            at_ms: AtomicU64::new(0),
            others_at_ms: AtomicU64::new(0),
        }
    }
}

impl EndedCalls {
    /// The current time in milliseconds. It starts high enough that 0 never counts as recent.
    fn now_ms(&self) -> u64 {
        let since = u64::try_from(self.since.elapsed().as_millis()).unwrap_or(u64::MAX / 2);
        since + LATE_WINDOW_MS + 1
    }

    fn note(&self, caller: CallerId) {
        if self.caller.swap(caller.0, Ordering::Relaxed) != caller.0 {
            let others_at_ms = self.at_ms.load(Ordering::Relaxed);
            self.others_at_ms.store(others_at_ms, Ordering::Relaxed);
        }
        self.at_ms.store(self.now_ms(), Ordering::Relaxed);
    }

    /// The caller that a message arriving now belongs to, if only one caller is possible.
    fn only_recent_caller(&self) -> Option<CallerId> {
        let ago_ms = |at_ms: &AtomicU64| self.now_ms().saturating_sub(at_ms.load(Ordering::Relaxed));
        let is_certain =
            ago_ms(&self.at_ms) <= LATE_WINDOW_MS && ago_ms(&self.others_at_ms) >= OTHERS_QUIET_MS;
        is_certain.then(|| CallerId(self.caller.load(Ordering::Relaxed)))
    }
}

#[derive(Default)]
struct DeferredMessage {
    notifications: VecDeque<(CallerId, RawMessage)>,
    bytes: usize,
}

/// The progress token of a call that started a task.
struct TaskToken {
    call: u64,
    caller: CallerId,
    token: Box<RawValue>,
}

impl DeferredMessages {
    /// Records a call, and delivers the deferred notifications of its caller.
    pub fn called(&self, caller: CallerId, progress: Option<&ProgressTo>) {
        let only = self.only_caller.load(Ordering::Relaxed);
        if only != caller.0 && only != SEVERAL {
            // Two callers may make the first call at the same time.
            let first = self
                .only_caller
                .compare_exchange(0, caller.0, Ordering::Relaxed, Ordering::Relaxed);
            if first.is_err_and(|only| only != caller.0) {
                self.only_caller.store(SEVERAL, Ordering::Relaxed);
            }
        }
        if let Some(progress) = progress
            && self.has_waiting.load(Ordering::Relaxed)
        {
            self.deliver(caller, progress);
        }
    }

    #[cold]
    fn deliver(&self, caller: CallerId, progress: &ProgressTo) {
        let mut waiting = self.waiting.lock();
        let own = std::mem::take(&mut waiting.notifications);
        for (of, message) in own {
            if of != caller {
                waiting.notifications.push_back((of, message));
                continue;
            }
            waiting.bytes -= message.as_str().len();
            if let Ok(message) = message.message() {
                // The channel is bounded; notifications that do not fit are dropped.
                let _ = progress.pass(&message);
            }
        }
        let has_waiting = !waiting.notifications.is_empty();
        self.has_waiting.store(has_waiting, Ordering::Relaxed);
    }

    /// Records the end of a call. Called with the lock of the calls in flight.
    pub fn ended(&self, caller: CallerId) {
        self.ended.note(caller);
    }

    /// Whether a call of another caller has ended since this time. Called with the lock of the calls in flight.
    pub fn has_other_ended(&self, caller: Option<CallerId>, since: Instant) -> bool {
        let ended = &self.ended;
        let is_last = caller == Some(CallerId(ended.caller.load(Ordering::Relaxed)));
        let at_ms = if is_last {
            &ended.others_at_ms
        } else {
            &ended.at_ms
        };
        let since_ms = since.duration_since(ended.since).as_millis() + u128::from(LATE_WINDOW_MS);
        u128::from(at_ms.load(Ordering::Relaxed)) > since_ms
    }

    /// The caller of a message that arrives while no call is in flight.
    pub fn only_caller(&self) -> Result<CallerId, UndeliveredReason> {
        match self.only_caller.load(Ordering::Relaxed) {
            0 => Err(UndeliveredReason::NoCall),
            SEVERAL => self
                .ended
                .only_recent_caller()
                .ok_or(UndeliveredReason::SeveralCallers),
            only => Ok(CallerId(only)),
        }
    }

    /// Stores a notification for the caller's next call.
    pub fn keep(&self, caller: CallerId, message: RawMessage) {
        let mut waiting = self.waiting.lock();
        waiting.bytes += message.as_str().len();
        waiting.notifications.push_back((caller, message));
        while waiting.notifications.len() > NOTIFICATIONS_MAX || waiting.bytes > NOTIFICATIONS_BYTES_MAX {
            let Some((_, oldest)) = waiting.notifications.pop_front() else {
                break;
            };
            waiting.bytes -= oldest.as_str().len();
        }
        self.has_waiting.store(true, Ordering::Relaxed);
    }

    /// Stores the progress token of a call that started a task.
    fn begin_task_of(&self, call: u64, entry: &CallEntry) {
        let token = entry
            .call
            .progress
            .as_ref()
            .and_then(|progress| progress.token.clone());
        let Some(caller) = entry.caller else {
            return;
        };
        let Some(token) = token else {
            return;
        };
        let task = TaskToken { call, caller, token };
        let mut tasks = self.tasks.lock();
        if tasks.len() >= TASKS_MAX {
            tasks.pop_front();
        }
        tasks.push_back(task);
    }

    /// The caller of the task that this call started, and the caller's progress token.
    pub fn task_of(&self, call: u64) -> Option<(CallerId, Box<RawValue>)> {
        let tasks = self.tasks.lock();
        let task = tasks.iter().find(|task| task.call == call)?;
        Some((task.caller, task.token.clone()))
    }
}

impl CallTable {
    /// Records the reply to a call, which may have started a task.
    pub fn note_reply(&self, id: u64, reply: &RawReply) {
        const TASK_BYTES_MAX: usize = 4 * 1024;
        let RawReply::Result(result) = reply else { return };
        if self.has_tasks.load(Ordering::Relaxed)
            && result.get().len() <= TASK_BYTES_MAX
            && edit::member(result, "task").is_some_and(|task| edit::member(task, "taskId").is_some())
            && let Some(entry) = self.entries.lock().get(&id)
        {
            self.deferred.begin_task_of(id, entry);
        }
    }
}
