//! Requests that servers of 2026-07-28 must not send.
//!
//! In that revision, a server that needs input responds with `input_required`. A server that sends a request during a
//! call waits for a response that cannot come, so the call ends with an error.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{Kind, Message};
use troupe_protocol::mcp::method;

use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::CallTable;

/// Maximum number of forbidden requests whose calls are not known yet; further ones are dropped.
const UNASSIGNED_MAX: usize = 64;

/// Whether 2026-07-28 forbids a request. `ping` is answered, because no call waits for it.
pub(in crate::upstream) fn is_forbidden_request(message: &Message<'_>) -> bool {
    message.kind == Kind::Request && message.method() != method::PING
}

/// The error for a call whose server sent such a request.
pub(in crate::upstream) fn forbidden_request(method: &str) -> TransportFailure {
    TransportFailure::Protocol(Failure::described(format!(
        "the server sent the request {method}, which protocol version 2026-07-28 does not allow during a call")).into())
}

/// A forbidden request on a shared channel, with the calls that may have caused it.
struct UnassignedRequest {
    method: String,
    calls: BTreeSet<u64>,
}

/// Finds the calls that caused forbidden requests: a call is identified once the server has answered all others.
#[derive(Default)]
pub(in crate::upstream) struct ForbiddenRequests {
    unassigned: Mutex<Vec<UnassignedRequest>>,
    is_any: AtomicBool,
}

impl ForbiddenRequests {
    /// Records a forbidden request on this connection. Returns the call that it has ended.
    pub fn received(&self, method: &str, calls: &Arc<CallTable>, connection: u64) -> Option<u64> {
        let mut unassigned = self.unassigned.lock();
        if unassigned.len() < UNASSIGNED_MAX {
            unassigned.push(UnassignedRequest {
                method: method.to_owned(),
                calls: calls.sent_over(connection),
            });
        }
        self.end_known(&mut unassigned, calls, connection)
    }

    /// Checks again after the server has answered a call. Returns the call that has ended.
    pub fn answered(&self, calls: &Arc<CallTable>, connection: u64) -> Option<u64> {
        if !self.is_any.load(Ordering::Acquire) {
            return None;
        }
        self.end_known(&mut self.unassigned.lock(), calls, connection)
    }

    fn end_known(
        &self,
        unassigned: &mut Vec<UnassignedRequest>,
        calls: &Arc<CallTable>,
        connection: u64,
    ) -> Option<u64> {
        let mut ended = None;
        if !unassigned.is_empty() {
            let waiting = calls.sent_over(connection);
            unassigned.retain_mut(|request| {
                request.calls.retain(|call| waiting.contains(call));
                if request.calls.len() > 1 || ended.is_some() {
                    return true;
                }
                if let Some(call) = request.calls.pop_first()
                    && calls.complete(call, Err(forbidden_request(&request.method)))
                {
                    ended = Some(call);
                }
                false
            });
        }
        self.is_any.store(!unassigned.is_empty(), Ordering::Release);
        ended
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::upstream::in_flight::{AnswerReceiver, NewCall, OpenCall};

    /// A call that was sent over connection 1.
    fn sent(calls: &Arc<CallTable>) -> (OpenCall, AnswerReceiver) {
        let call = calls.begin(NewCall::own(method::TOOLS_CALL)).unwrap();
        let answer = calls.arm(call.id, 1);
        calls.mark_sent([call.id]);
        (call, answer)
    }

    #[test]
    fn a_forbidden_request_ends_its_call_once_the_others_are_answered() {
        let calls = Arc::new(CallTable::new("ask".parse().unwrap(), 9));
        let forbidden = ForbiddenRequests::default();
        let (asking, mut answer) = sent(&calls);
        let (other, _other_answer) = sent(&calls);
        assert_eq!(forbidden.received(method::ELICITATION_CREATE, &calls, 1), None);
        assert!(answer.try_recv().is_err(), "either call may have caused it");
        drop(other);
        assert_eq!(forbidden.answered(&calls, 1), Some(asking.id));
        let ended = answer.try_recv().unwrap();
        assert!(
            matches!(ended, Err(TransportFailure::Protocol(reason)) if reason.to_string().contains("elicitation/create"))
        );
        assert_eq!(forbidden.received(method::ELICITATION_CREATE, &calls, 1), None);
    }
}
