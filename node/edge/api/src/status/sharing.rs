//! What the callers of a server share, until someone chooses its sharing.

use troupe_outbound::EraPolicy;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::server::{Operation, ServerName};

use crate::state::ApiState;
use troupe_protocol::mcp::Era;

/// Maximum number of servers with advice in one status. The next ones follow when these are settled.
const ADVISED_MAX: usize = 20;

const ONE_PROCESS: &str = "all clients and users share the process, and what it keeps open. It gets neither a client's roots \
                           nor its working folder. For a process per client, set --sharing per_session";
const TWO_PROCESSES: &str = "all users share the process, and what it keeps open. It has tasks of MCP 2026-07-28, so older clients \
                             that answer questions share a second process. For one process, set --sharing shared; for a \
                             process per client, --sharing per_session";
const NEEDS_MODERN: &str = "a call has failed because the shared process uses the legacy generation of MCP. If its tools return \
                            `input_required`, set --generation modern; to keep it as it is, --generation legacy";
const HAS_TASKS: &str = "all users share the process, which uses the legacy generation of MCP and so lacks its tasks of 2026-07-28. \
                         For these, set --generation modern; if it keeps no state, --stateless";
const NO_ROOTS: &str = "the process asks for the client's roots, but gets none: all clients and users share it. To pass the \
                        roots of clients with sessions, set --sharing per_session; to keep one process, --sharing shared";
const ONE_SESSION: &str = "all users share one session for each node, and what the server keeps in it. For a session per user, set \
                           --sharing per_principal; to keep one session, --sharing shared";
const OWN_SESSIONS: &str = "each user gets a separate session. To share one session, set --sharing shared";

pub(crate) fn note(state: &ApiState, name: &ServerName, operation: &Operation) -> Option<&'static str> {
    let info = state.upstreams.info(name);
    let era_policy = EraPolicy::of(operation);
    if matches!(era_policy, EraPolicy::LegacyFirst | EraPolicy::LegacyUnlessTasks)
        && info.as_ref().is_some_and(|info| info.process.needs_modern_era)
    {
        return Some(NEEDS_MODERN);
    }
    if operation.sharing_chosen == Some(true)
        || !operation.sharing.is_shared()
        || !operation.accounts.are_shared()
    {
        return None;
    }
    let is_new = operation.sharing_chosen.is_some();
    if !operation.is_process() {
        let note = if is_new { OWN_SESSIONS } else { ONE_SESSION };
        return state.upstreams.issues_session_ids(name).then_some(note);
    }
    let has_tasks_in = |era| {
        info.as_ref()
            .is_some_and(|info| info.era == era && info.has_task_extension())
    };
    Some(match era_policy {
        _ if info.as_ref().is_some_and(|info| info.process.asks_for_roots) => NO_ROOTS,
        EraPolicy::LegacyUnlessTasks if is_new && has_tasks_in(Era::Modern) => TWO_PROCESSES,
        EraPolicy::LegacyFirst if has_tasks_in(Era::Legacy) => HAS_TASKS,
        _ => ONE_PROCESS,
    })
}

/// The notes that call for a choice.
pub(crate) fn advice(state: &ApiState) -> Vec<Warning> {
    let registry = state.registry.view();
    let advice = registry.enabled().filter_map(|entry| {
        let note = note(state, &entry.name, &entry.operation)?;
        let code = match note {
            NO_ROOTS | ONE_SESSION => "sharing_not_chosen",
            NEEDS_MODERN => "generation_not_chosen",
            _ => return None,
        };
        Some(Warning {
            code: code.to_owned(),
            severity: Severity::Info,
            text: format!("{}: {note}", entry.name),
            subject: entry.name.to_string(),
        })
    });
    advice.take(ADVISED_MAX).collect()
}
