//! What the callers of a server share, until someone chooses its sharing.

use troupe_outbound::EraPolicy;
use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::server::{Audience, Operation, ServerName, Sharing};
use troupe_protocol::upstream::UpstreamState;
use troupe_registry::recipe::DefaultSharing;

use crate::state::ApiState;
use troupe_protocol::mcp::Era;

/// Maximum number of notes in one status. The next ones follow when these are settled.
const ADVISED_MAX: usize = 20;

/// The effect of a default, and the options that change it.
pub(crate) struct SharingNote {
    pub effect: String,
    pub advice: &'static str,
}

const WINDOW_ADVICE: &str = "to give each window of `troupe connect` and each MCP session its own process with its roots, set \
                             --sharing per_session (a client with neither shares its user's); to share one process, --sharing shared";

pub(crate) fn note(state: &ApiState, name: &ServerName, operation: &Operation) -> Option<SharingNote> {
    if operation.sharing_chosen == Some(true)
        || operation.awaits_migration()
        || !operation.sharing.is_shared()
        || !operation.accounts.are_shared()
    {
        return None;
    }
    if !operation.is_process() {
        return state.upstreams.issues_session_ids(name).then(|| SharingNote {
            effect: "each user gets a separate session, and so does each window of `troupe connect`".to_owned(),
            advice: "for one session per user, set --sharing per_principal; to share one session, --sharing shared",
        });
    }
    let sharing = state.registry.default_sharing(name);
    let mut advice = match sharing.as_ref().and_then(DefaultSharing::personal_process) {
        Some(_) => WINDOW_ADVICE,
        None if operation.stateless => {
            "with --no-stateless, each person has their own process and home folder"
        }
        None => "--sharing per_principal gives each person a process, but the same named data",
    };
    let mut effect = describe_processes(sharing);
    if let Some(info) = state.upstreams.info(name) {
        let lacks_tasks = info.era == Era::Legacy && info.has_task_extension();
        if info.process.asks_for_roots {
            effect.push_str(". The process asks for the client's roots, but gets none");
            advice = WINDOW_ADVICE;
        } else if lacks_tasks && EraPolicy::of(operation) == EraPolicy::LegacyFirst {
            effect.push_str(
                ". The process uses the legacy generation of MCP and so lacks its tasks of 2026-07-28",
            );
            advice = "for these, set --generation modern; if it keeps no state, --stateless";
        }
    }
    Some(SharingNote { effect, advice })
}

fn describe_processes(sharing: Option<DefaultSharing>) -> String {
    match sharing {
        Some(DefaultSharing::PerPerson { process, .. }) if process.sharing == Sharing::PerSession => {
            "each user has their own home folder, and a process for each window; the clients of the node's administrator \
             share one process".to_owned()
        }
        Some(DefaultSharing::PerPerson { .. }) => {
            "each person has their own process and home folder".to_owned()
        }
        Some(DefaultSharing::NamedData { named_by }) => {
            format!("all people share one process and its data, because its {named_by} names that data")
        }
        Some(DefaultSharing::Stateless) | None => "all people share one process".to_owned(),
    }
}

/// For an administrator who lets others call a server whose people get no process of their own, although no option says so.
pub(crate) fn warning_on_shared_data(state: &ApiState, server: &str) -> Option<String> {
    let sharing = state.registry.default_sharing(&ServerName::new(server).ok()?);
    matches!(sharing, Some(DefaultSharing::NamedData { .. }))
        .then(|| format!("at {server}, {}", describe_processes(sharing)))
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
        if needs_modern(state, &entry.name, &entry.operation) {
            advice.push(warning(
                WarningCode::GenerationNotChosen,
                "a call has failed because the shared process uses the legacy generation of MCP",
                "if its tools return `input_required`, set --generation modern; to keep it as it is, --generation legacy",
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
