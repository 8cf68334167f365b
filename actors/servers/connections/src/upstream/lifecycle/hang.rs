//! Replaces a process that no longer responds.
//!
//! A process that handles one request at a time is silent during a long call. So silence counts only after the calls that were running
//! at a test request have ended. Later calls wait behind that request, and cannot be what keeps the process busy. Time in which Troupe
//! has suspended the process does not count. A call whose caller has left may still be at work, so the oldest call also gets as
//! long as a caller would wait.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use troupe_protocol::failure::Failure;

use crate::upstream::pooled_server::PooledServer;
use crate::upstream::transport::connection_context::ConnectionContext;
use crate::upstream::transport::endpoint::{CALL_TIMEOUT_MS_DEFAULT, HANG_TIMEOUT_MS_DEFAULT};

/// Silence is counted in steps, so that a stall of the node is only one of them.
const STEPS: u32 = 10;

/// Ends the connection when its process hangs. Costs nothing until a request is abandoned.
pub(in crate::upstream) async fn watch(
    server: Arc<PooledServer>,
    context: Arc<ConnectionContext>,
    silence: Duration,
) {
    loop {
        context.abandoned.notified().await;
        if stays_silent(&server, &context, silence / STEPS).await {
            context.is_hung.store(true, Ordering::Release);
            return context.lost(Failure::described(format!(
                "the process has answered no request for {} ms (upstream.hang_timeout_ms), so Troupe restarts it",
                silence.as_millis()
            )));
        }
    }
}

async fn stays_silent(server: &PooledServer, context: &ConnectionContext, step: Duration) -> bool {
    context.has_responded.store(false, Ordering::Relaxed);
    let is_silent = || !context.has_responded.load(Ordering::Relaxed) && !context.is_gone();
    tokio::time::sleep(step).await;
    if let Some(connection) = server.connection()
        && is_silent()
    {
        connection.ask_for_any_response();
    }
    let running = || context.calls.sent_over(context.connection);
    let suspended = || context.suspensions.lock().total();
    let earlier = running();
    let mut silence = Duration::ZERO;
    let worked_for = || context.calls.working_since().map(|since| since.elapsed());
    while is_silent() && !is_hung(silence, worked_for(), step * STEPS) {
        let is_busy = !running().is_disjoint(&earlier);
        let suspended_before = suspended();
        tokio::time::sleep(step).await;
        if is_busy {
            silence = Duration::ZERO;
        } else {
            silence += step.saturating_sub(suspended().saturating_sub(suspended_before));
        }
    }
    is_silent()
}

/// `worked_for` is the time that the oldest call has had. A hang timeout below the default is the choice not to wait for it.
fn is_hung(silence: Duration, worked_for: Option<Duration>, hang_timeout: Duration) -> bool {
    let waits_for_call = hang_timeout >= Duration::from_millis(HANG_TIMEOUT_MS_DEFAULT);
    let may_work = worked_for.is_some_and(|time| time < Duration::from_millis(CALL_TIMEOUT_MS_DEFAULT));
    silence >= hang_timeout && !(waits_for_call && may_work)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_alone_ends_no_process_before_its_oldest_call_has_had_ten_minutes() {
        for (silence_s, worked_s, timeout_s, expected) in [
            (30, Some(90), 30, false),
            (590, Some(599), 30, false),
            (30, Some(600), 30, true),
            (29, Some(900), 30, false),
            (30, None, 30, true),
            (60, Some(90), 60, false),
            (3, Some(4), 3, true),
        ] {
            let time = Duration::from_secs;
            let found = is_hung(time(silence_s), worked_s.map(time), time(timeout_s));
            assert_eq!(found, expected, "{silence_s} {worked_s:?} {timeout_s}");
        }
    }
}
