//! Replaces a process that no longer responds.
//!
//! A process that handles one request at a time is silent during a long call. So silence counts only after the calls that were running
//! at a test request have ended. Later calls wait behind that request, and cannot be what keeps the process busy. Time in which Troupe
//! has suspended the process does not count.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use troupe_protocol::failure::Failure;

use crate::upstream::pooled_server::PooledServer;
use crate::upstream::transport::connection_context::ConnectionContext;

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
    while is_silent() && silence < step * STEPS {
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
