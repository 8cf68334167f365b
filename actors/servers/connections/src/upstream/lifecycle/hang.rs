//! Replaces a process that no longer responds.
//!
//! A process that handles one request at a time is silent during a long call. So silence counts only after the calls that were running
//! at a test request have ended. Later calls wait behind that request, and cannot be what keeps the process busy.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::upstream::call::pooled_server::PooledServer;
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
            return context.lost(&format!(
                "the process has answered no request for {} ms (upstream.hang_timeout_ms), so Troupe restarts it",
                silence.as_millis()
            ));
        }
    }
}

async fn stays_silent(server: &PooledServer, context: &ConnectionContext, step: Duration) -> bool {
    context.has_responded.store(false, Ordering::Relaxed);
    let is_silent = || !context.has_responded.load(Ordering::Relaxed) && !context.is_gone();
    tokio::time::sleep(step).await;
    if let Some(connection) = server.connection().filter(|_| is_silent()) {
        connection.ask_for_any_response();
    }
    let running = || context.calls.sent_over(context.connection);
    let (earlier, mut steps) = (running(), 0);
    while is_silent() && steps < STEPS {
        let is_excused = server.is_suspended() || !running().is_disjoint(&earlier);
        steps = if is_excused { 0 } else { steps + 1 };
        tokio::time::sleep(step).await;
    }
    is_silent()
}
