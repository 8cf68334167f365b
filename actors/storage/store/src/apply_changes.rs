//! Waiting until an actor that follows replicated records applies them.

use std::time::Duration;

use troupe_runtime::{AskError, Deadline, Mailbox, Message, Reply};

/// How long an actor may take to apply the records that its node has received.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// Waits until the actor applies all records that this node has received. `refresh` is the message that asks for it.
///
/// # Errors
/// When the actor does not answer.
pub async fn apply_here<M: Message>(
    mailbox: &Mailbox<M>,
    refresh: fn(Reply<()>) -> M,
) -> Result<(), AskError> {
    mailbox.ask(refresh, Deadline::within(APPLY_TIMEOUT)).await
}
