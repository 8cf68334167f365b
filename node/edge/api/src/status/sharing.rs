//! What the callers of a server share, until someone chooses its sharing.

use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::server::{Operation, ServerName};

use crate::state::ApiState;

/// Maximum number of servers with advice in one status. The next ones follow when these are settled.
const ADVISED_MAX: usize = 20;

const ONE_PROCESS: &str = "all clients and users share the process, and what it keeps open. It gets no client's roots, and runs \
                           in a folder of the node. For a process per client, set --sharing per_session";
const NO_ROOTS: &str = "the process asks for the client's roots, but gets none: all clients and users share it, in a folder \
                        of the node. To pass the roots, set --sharing per_session; to keep one process, --sharing shared";
const ONE_SESSION: &str = "all users share one session, and what the server keeps in it. For a session per user, set \
                           --sharing per_principal; to keep one session, --sharing shared";
const OWN_SESSIONS: &str = "each user gets a separate session. To share one session, set --sharing shared";

pub(crate) fn note(state: &ApiState, name: &ServerName, operation: &Operation) -> Option<&'static str> {
    if operation.sharing_chosen == Some(true)
        || !operation.sharing.is_shared()
        || !operation.accounts.are_shared()
    {
        return None;
    }
    let process = state.upstreams.info(name).map(|info| info.process);
    match (operation.is_process(), operation.sharing_chosen) {
        (true, _) if process.unwrap_or_default().asks_for_roots => Some(NO_ROOTS),
        (true, _) => Some(ONE_PROCESS),
        (false, None) => process?.has_session_id.then_some(ONE_SESSION),
        (false, Some(_)) => process?.has_session_id.then_some(OWN_SESSIONS),
    }
}

/// The notes that call for a choice.
pub(crate) fn advice(state: &ApiState) -> Vec<Warning> {
    let registry = state.registry.view();
    let advice = registry.enabled().filter_map(|entry| {
        let note = note(state, &entry.name, &entry.operation)?;
        [NO_ROOTS, ONE_SESSION].contains(&note).then(|| Warning {
            code: "sharing_not_chosen".to_owned(),
            severity: Severity::Info,
            text: format!("{}: {note}", entry.name),
            subject: entry.name.to_string(),
        })
    });
    advice.take(ADVISED_MAX).collect()
}
