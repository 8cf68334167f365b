//! Long calls of a turn. They have records of their own, so they outlive the conversation's actor.
//!
//! The ID of such a call follows from its stored step. Each round of a call with forms is a long call of its own, with the next ID.

use std::time::Duration;

use serde_json::Value;
use troupe_calls::gateway::input::INPUT_ROUNDS_MAX;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::Turn;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::{LongCallId, LongCallState};
use troupe_protocol::mcp::wants_input;
use troupe_protocol::server::Audience;
use troupe_runtime::Deadline;
use ulid::Ulid;

use super::{CallFailure, ProgressReport, failure, result_of};

/// A long call ends by its own timeout, or when its approval expires. This only bounds the wait for it.
pub(super) const WAIT_TIME_MAX: Duration = Duration::from_hours(30 * 24);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// Attempts to read or cancel a call. They outlast a failover.
const TRIES_MAX: u32 = 30;
const TRY_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// The ID of the first round of a call, once the call's step exists.
pub fn id_of(turn: &Turn, number: u32) -> Option<LongCallId> {
    let started_at = turn.calls.get(number as usize)?.started_at?;
    // The low bits count the rounds.
    let random = turn.id.as_ulid().random() ^ (u128::from(number) << 32);
    let id = Ulid::from_parts(started_at.unix_ms().unsigned_abs(), random);
    Some(LongCallId::from_ulid(id))
}

pub(super) fn next_round(id: LongCallId) -> LongCallId {
    LongCallId::from_ulid(Ulid(id.as_ulid().0.wrapping_add(1)))
}

/// The last round of a call that has a record on this node.
pub fn last_round(upstreams: &UpstreamsHandle, first: LongCallId) -> Option<LongCallId> {
    let rounds = std::iter::successors(Some(first), |id| Some(next_round(*id)));
    rounds
        .take(INPUT_ROUNDS_MAX)
        .filter(|id| upstreams.has_long_call(*id))
        .last()
}

/// Waits for the outcome of a call that an earlier actor began. `None` if the call was certainly not sent and no node has
/// its parameters: a request with its ID starts it.
pub async fn rejoin(
    upstreams: &UpstreamsHandle,
    first: LongCallId,
    principal: &Principal,
    report: Option<ProgressReport>,
) -> Result<Option<Value>, Box<CallFailure>> {
    let id = last_round(upstreams, first).unwrap_or(first);
    let mut failed_reads = 0;
    loop {
        if id == first && needs_request(upstreams, id).await {
            return Ok(None);
        }
        let read = upstreams
            .long_call(id, principal, Deadline::within(PROGRESS_INTERVAL))
            .await;
        let (call, outcome) = match read {
            Ok(read) => read,
            Err(error) if error.code() != Code::LongCallNotFound && failed_reads < TRIES_MAX => {
                failed_reads += 1;
                tokio::time::sleep(TRY_AGAIN_AFTER).await;
                continue;
            }
            Err(_) => return Err(Box::new(CallFailure::interrupted())),
        };
        failed_reads = 0;
        match outcome.map(|outcome| outcome.reply) {
            // The form was lost with the earlier actor.
            Some(Ok(RawReply::Result(result))) if wants_input(&result) => {
                return Err(Box::new(CallFailure::interrupted()));
            }
            Some(Ok(reply)) => return result_of(call.server.as_str(), reply).map(Some),
            Some(Err(error)) => {
                let mut failure = failure(&upstreams.diagnostics().error_for(Audience::Others, error));
                failure.is_retryable = false;
                failure.may_have_had_effects |= id != first;
                return Err(Box::new(failure));
            }
            None => {}
        }
        if let (Some(report), Some(last)) = (&report, call.progress) {
            report(last);
        }
    }
}

async fn needs_request(upstreams: &UpstreamsHandle, id: LongCallId) -> bool {
    let Some(kept) = upstreams.gate().stored_results() else {
        return false;
    };
    let call = kept.get(id, None).await;
    call.is_ok_and(|call| call.needs_runner() && call.approval().is_none())
}

/// Cancels a call. It takes several tries if the call's record is just being written, or the cluster has no leader.
pub async fn cancel(upstreams: &UpstreamsHandle, first: LongCallId) {
    for _ in 0..TRIES_MAX {
        if let Some((id, kept)) = last_round(upstreams, first).zip(upstreams.gate().stored_results()) {
            match upstreams.cancel_long_call(id, None).await {
                Ok(call) => {
                    // An equal call of the same person must not get this outcome.
                    kept.deliver(id);
                    // After another outcome, the next round may be starting.
                    if call.state == LongCallState::Cancelled {
                        return;
                    }
                }
                Err(error) => {
                    tracing::warn!(call = %id, %error, "cannot cancel the long call of a stopped turn")
                }
            }
        }
        tokio::time::sleep(TRY_AGAIN_AFTER).await;
    }
}
