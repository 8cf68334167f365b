//! What a change of a server does to the home folders of its processes.

use troupe_protocol::consequence::{Consequence, ConsequenceKind};
use troupe_protocol::server::{ServerEntry, ServerPatch};

use crate::state::ApiState;

fn has_personal_homes(state: &ApiState, entry: &ServerEntry) -> bool {
    entry.operation.is_process()
        && state.upstreams.gate().is_shared(&entry.name)
        && (state.registry.personal_process(&entry.name).is_some() || !entry.operation.sharing.is_shared())
}

pub(super) fn of_removal(state: &ApiState, entry: &ServerEntry) -> Option<Consequence> {
    let has_homes = entry.operation.sandbox.is_some() || has_personal_homes(state, entry);
    has_homes.then(|| {
        ConsequenceKind::Deletion
            .of("its home folders, with the files of its people, are deleted after seven days")
    })
}

pub(super) fn of_change(state: &ApiState, entry: &ServerEntry, patch: &ServerPatch) -> Option<Consequence> {
    let operation = &entry.operation;
    if operation.stateless {
        return None;
    }
    let is_sandboxed = operation.sandbox.is_some();
    let leaves_sandbox = patch
        .sandbox
        .as_ref()
        .is_some_and(|change| change.enabled == Some(false));
    let is_shared = patch.sharing.map(|sharing| sharing.is_shared());
    let (kind, text) = if is_shared == Some(true) && has_personal_homes(state, entry) {
        (
            ConsequenceKind::Loss,
            "all people then share one process and its files; their own home folders are kept, but not used",
        )
    } else if is_sandboxed
        && (leaves_sandbox || is_shared.is_some_and(|is_shared| is_shared != operation.sharing.is_shared()))
    {
        (
            ConsequenceKind::Warning,
            "the server will no longer answer from the files in its present home folder; they are kept, and it uses them again if you undo this change",
        )
    } else if is_sandboxed && patch.stateless == Some(true) {
        (
            ConsequenceKind::Warning,
            "the private home folder of a stateless server is neither copied nor moved with the server",
        )
    } else {
        return None;
    };
    Some(kind.of(text))
}
