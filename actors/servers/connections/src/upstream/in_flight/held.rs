//! Questions that may belong to calls of several callers. A server asks during a call, so each call that is answered
//! meanwhile is ruled out. When all remaining calls have the same caller, that caller receives the question.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::access::Principal;

use super::attribution::are_same;
use super::questions::ServerQuestion;
use super::{CallTable, CallerId, UndeliveredReason};

/// Maximum time that a question waits for other calls to end.
pub(in crate::upstream) const HELD_FOR: Duration = Duration::from_secs(if cfg!(test) { 1 } else { 10 });
/// Maximum number of waiting questions; further ones are rejected.
const HELD_MAX: usize = 16;

#[derive(Default)]
pub(super) struct HeldQuestions {
    has_any: AtomicBool,
    questions: Mutex<Vec<HeldQuestion>>,
}

struct HeldQuestion {
    question: ServerQuestion,
    /// The calls that the question may belong to.
    calls: Vec<PossibleCall>,
    since: Instant,
}

struct PossibleCall {
    id: u64,
    caller: Option<CallerId>,
    principal: Option<Arc<Principal>>,
    is_abandoned: bool,
}

impl HeldQuestion {
    /// The caller that the question belongs to, if only one is possible.
    fn caller(&self) -> Result<Option<CallerId>, UndeliveredReason> {
        let mut open = self.calls.iter().filter(|call| !call.is_abandoned);
        let first = open.next().ok_or(UndeliveredReason::NoCall)?;
        let is_certain = self.calls.iter().all(|call| {
            call.caller == first.caller
                || (call.is_abandoned && are_same(call.principal.as_deref(), first.principal.as_deref()))
        });
        is_certain
            .then_some(first.caller)
            .ok_or(UndeliveredReason::SeveralCallers)
    }
}

impl CallTable {
    /// Stores a question until only one caller is possible. Returns the question if too many are waiting.
    pub fn hold(&self, question: ServerQuestion) -> Result<(), ServerQuestion> {
        let entries = self.entries.lock();
        let mut held = self.held.questions.lock();
        if held.len() >= HELD_MAX {
            return Err(question);
        }
        let in_flight = entries.iter().filter(|(_, entry)| entry.is_at_server());
        let mut calls: Vec<PossibleCall> = in_flight
            .map(|(id, entry)| PossibleCall {
                id: *id,
                caller: entry.caller,
                principal: entry.call.principal.clone(),
                is_abandoned: false,
            })
            .collect();
        calls.extend(self.abandoned.lock().calls().map(|(id, call)| PossibleCall {
            id,
            caller: call.caller,
            principal: call.principal.clone(),
            is_abandoned: true,
        }));
        held.push(HeldQuestion {
            question,
            calls,
            since: Instant::now(),
        });
        self.held.has_any.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Rules out a call that the server has answered.
    pub(super) fn answered(self: &Arc<Self>, id: u64) {
        if self.held.has_any.load(Ordering::Relaxed) {
            self.release_held(|held| held.calls.retain(|call| call.id != id));
        }
    }

    /// Rejects questions that have waited for the maximum time. Returns their number.
    pub fn refuse_held(self: &Arc<Self>) -> usize {
        self.release_held(|_| {})
    }

    fn release_held(self: &Arc<Self>, change: impl Fn(&mut HeldQuestion)) -> usize {
        let released: Vec<HeldQuestion> = {
            let mut held = self.held.questions.lock();
            let is_released = |held: &mut HeldQuestion| {
                change(held);
                held.caller() != Err(UndeliveredReason::SeveralCallers) || held.since.elapsed() >= HELD_FOR
            };
            let released = held.extract_if(.., is_released).collect();
            self.held.has_any.store(!held.is_empty(), Ordering::Relaxed);
            released
        };
        let mut refused = 0;
        for held in released {
            let caller = held.caller();
            let question = held.question;
            let asked = match caller {
                Ok(caller) => self.ask_caller(caller, None, question),
                Err(reason) => Err((question, reason)),
            };
            if let Err((question, reason)) = asked {
                refused += 1;
                question.refuse_because(reason, Some(self.server()));
            }
        }
        refused
    }
}
