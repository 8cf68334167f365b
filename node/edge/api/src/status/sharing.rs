//! What the callers of a server share, until someone chooses its sharing.

use troupe_outbound::EraPolicy;
use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::server::{Audience, Operation, ServerName};
use troupe_protocol::upstream::UpstreamState;

use crate::state::ApiState;
use troupe_protocol::mcp::Era;

/// Maximum number of notes in one status. The next ones follow when these are settled.
const ADVISED_MAX: usize = 20;

/// The effect of a default, and the options that change it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SharingNote {
    pub effect: &'static str,
    pub advice: &'static str,
}

const ONE_PROCESS: SharingNote = SharingNote {
    effect: "all clients and users share the process, and what it keeps open. It gets neither a client's roots nor its \
             working folder",
    advice: "to give each window of `troupe connect` and each MCP session its own process, set --sharing per_session \
             (a client with neither shares its user's)",
};
const NEEDS_MODERN: SharingNote = SharingNote {
    effect: "a call has failed because the shared process uses the legacy generation of MCP",
    advice: "if its tools return `input_required`, set --generation modern; to keep it as it is, --generation legacy",
};
const HAS_TASKS: SharingNote = SharingNote {
    effect: "all users share the process, which uses the legacy generation of MCP and so lacks its tasks of 2026-07-28",
    advice: "for these, set --generation modern; if it keeps no state, --stateless",
};
const NO_ROOTS: SharingNote = SharingNote {
    effect: "the process asks for the client's roots, but gets none: all clients and users share it",
    advice: "nothing is needed if its arguments name its folders. To give each window of `troupe connect` and each MCP \
             session its own process with its roots, set --sharing per_session (a client with neither shares its user's, \
             without roots); to keep one process, --sharing shared",
};
const WINDOW_SESSIONS: SharingNote = SharingNote {
    effect: "each user gets a separate session, and so does each window of `troupe connect`",
    advice: "for one session per user, set --sharing per_principal; to share one session, --sharing shared",
};

pub(crate) fn note(state: &ApiState, name: &ServerName, operation: &Operation) -> Option<SharingNote> {
    if operation.sharing_chosen == Some(true)
        || operation.awaits_migration()
        || !operation.sharing.is_shared()
        || !operation.accounts.are_shared()
    {
        return None;
    }
    if !operation.is_process() {
        return state
            .upstreams
            .issues_session_ids(name)
            .then_some(WINDOW_SESSIONS);
    }
    let info = state.upstreams.info(name);
    let lacks_tasks = info
        .as_ref()
        .is_some_and(|info| info.era == Era::Legacy && info.has_task_extension());
    Some(match EraPolicy::of(operation) {
        _ if info.as_ref().is_some_and(|info| info.process.asks_for_roots) => NO_ROOTS,
        EraPolicy::LegacyFirst if lacks_tasks => HAS_TASKS,
        _ => ONE_PROCESS,
    })
}

/// Whether a call has failed in a generation that nobody has chosen.
fn needs_modern(state: &ApiState, name: &ServerName, operation: &Operation) -> bool {
    EraPolicy::of(operation) == EraPolicy::LegacyFirst
        && state
            .upstreams
            .info(name)
            .is_some_and(|info| info.process.needs_modern_era)
}

/// The generation that someone has chosen, if the server is connected in the other one.
fn missing_generation(state: &ApiState, name: &ServerName, operation: &Operation) -> Option<Era> {
    let EraPolicy::Chosen(chosen) = EraPolicy::of(operation) else {
        return None;
    };
    let is_missing = operation.generation.is_some()
        && state.upstreams.diagnostics().state(name, Audience::Others) == UpstreamState::Ready
        && state.upstreams.info(name).is_some_and(|info| info.era != chosen);
    is_missing.then_some(chosen)
}

/// The notes that call for a choice.
pub(crate) fn advice(state: &ApiState) -> Vec<Warning> {
    let mut advice = Vec::new();
    for entry in state.registry.view().enabled() {
        let warning = |code: WarningCode, effect: &str, advice: &str| {
            let name = entry.name.as_str();
            Warning::new(code, WarningScope::Setup, name, effect)
                .with_title_in_text()
                .with_severity(Severity::Info)
                .with_subject(name)
                .with_remedy(Remedy::new(RemedyAction::EditServer, "Edit server", advice))
        };
        if let Some(note @ NO_ROOTS) = note(state, &entry.name, &entry.operation) {
            advice.push(warning(WarningCode::SharingNotChosen, note.effect, note.advice));
        }
        if needs_modern(state, &entry.name, &entry.operation) {
            advice.push(warning(
                WarningCode::GenerationNotChosen,
                NEEDS_MODERN.effect,
                NEEDS_MODERN.advice,
            ));
        }
        if let Some(chosen) = missing_generation(state, &entry.name, &entry.operation) {
            let effect = format!(
                "--generation {chosen} has no effect, because the server lacks that generation of MCP"
            );
            advice.push(warning(
                WarningCode::GenerationNotOffered,
                &effect,
                "update the server, or set --generation auto",
            ));
        }
    }
    advice.truncate(ADVISED_MAX);
    advice
}
