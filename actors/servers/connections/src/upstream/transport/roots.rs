//! Gives a server the roots of its only client.

use std::sync::Arc;

use tokio::time::timeout;
use troupe_protocol::mcp::method;

use super::connection::{Connection, ROOTS_TIMEOUT};
use crate::upstream::in_flight::CallTable;
use crate::upstream::in_flight::roots::RootsState;

/// Waits until the server has the roots, or until the timeout. Returns `false` if the server has asked for them meanwhile, and has
/// not got them.
pub(in crate::upstream) async fn give_roots(
    roots: &RootsState,
    connection: &Connection,
    calls: &Arc<CallTable>,
) -> bool {
    let context = &connection.connection_context;
    let Some(transfer) = roots.begin_transfer(context.connection).await else {
        return true;
    };
    calls.release_early_roots(Some(context.connection));
    let giving = async {
        if transfer.have_changed() {
            // If this fails, the call returns the error.
            let _ = connection.notify(method::NOTIFICATION_ROOTS_CHANGED, None).await;
        }
        if transfer.have_changed() || !connection.has_handled_handshake {
            connection.has_handled_messages(calls).await;
        }
        transfer.wait_for_answers().await;
    };
    if timeout(ROOTS_TIMEOUT, giving).await.is_err() {
        context.log.note("the client did not send its roots in time");
    }
    transfer.finish()
}
