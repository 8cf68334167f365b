//! Keeps the way back when a command, an import or a setup changes a sandboxed package. `troupe_placement` takes the snapshot
//! of the homes that the record asks for.

use std::sync::Arc;

use troupe_outbound::runner::PackageRunner;
use troupe_protocol::server::{
    FormerCommand, LastUpgrade, Libraries, Operation, ServerEntry, ServerName, Transport,
};
use troupe_runtime::clock;
use troupe_store::Store;

use crate::draft::seal;
use crate::package_locks::{digest, has_answered, runner_of};
use crate::state::{RegistryChange, RegistryState};

/// Completes the servers of a change that `state` has decided. Returns the notes on their packages.
pub(crate) fn record_in(
    change: &mut RegistryChange,
    state: &RegistryState,
    store: &Store,
) -> Vec<(ServerName, String)> {
    let mut notes = Vec::new();
    for record in &mut change.puts {
        let Some(stored) = state
            .servers()
            .get(&record.name)
            .and_then(|stored| stored.entry())
        else {
            continue;
        };
        if has_other_package(&stored.operation, &record.operation) {
            let record = Arc::make_mut(record);
            record_undo(&mut record.operation, &stored, has_answered(store, &stored));
            // The former arguments may refer to secrets.
            record.own_secrets = seal::own_secrets(&record.name, &record.operation);
            change
                .dropped_secrets
                .retain(|secret| !record.own_secrets.contains(secret));
        }
        let note = note_on_change(&record.name, &stored.operation, &record.operation);
        notes.extend(note.map(|note| (record.name.clone(), note)));
    }
    notes
}

/// Why an upgrade without the sandbox can lose data.
pub const FILES_STAY_BEHIND: &str = "without the sandbox, each version has a folder of its own, so files that the server keeps beside its \
    package stay behind; check that it finds its data";

/// How to take the change of a sandboxed package back, or what another version leaves behind without the sandbox.
pub fn note_on_change(name: &ServerName, before: &Operation, after: &Operation) -> Option<String> {
    if before.sandbox.is_none() && after.sandbox.is_none() {
        let old = PackageRunner::of_transport(before.transport.as_ref())?;
        let new = PackageRunner::of_transport(after.transport.as_ref())?;
        let has_other_version =
            old.registry_package()? == new.registry_package()? && old.packages != new.packages;
        return has_other_version.then(|| format!("{name} gets another version: {FILES_STAY_BEHIND}"));
    }
    let last = after.last_upgrade.as_ref()?;
    if !has_other_package(before, after) || is_return(after, last) {
        return None;
    }
    let undo = undo_command(name, after);
    let way_back = if after.stateless {
        format!("to go back, run `{undo}`")
    } else {
        format!("to return to the former one with the files from before the change, run `{undo}`")
    };
    Some(format!(
        "{name} gets another package or other libraries without a test; {way_back}"
    ))
}

/// The command that takes back the last change of a sandboxed package, if the server has not answered since.
pub(crate) fn undo_of_unanswered_change(store: &Store, server: &ServerEntry) -> Option<String> {
    let operation = &server.operation;
    // Only the lock of a package tells whether it has answered.
    if operation.last_upgrade.is_none() || runner_of(operation).is_none() {
        return None;
    }
    undo_to_keep(operation, has_answered(store, server))?;
    Some(undo_command(&server.name, operation))
}

fn undo_command(name: &ServerName, operation: &Operation) -> String {
    let files = if operation.stateless {
        ""
    } else {
        " --restore-files"
    };
    format!("troupe catalog upgrade {name} --undo{files}")
}

/// The command of a server, for an undo.
pub fn command_of(operation: &Operation) -> Option<Box<FormerCommand>> {
    let Some(Transport::Stdio { command, args, .. }) = &operation.transport else {
        return None;
    };
    Some(Box::new(FormerCommand {
        command: command.clone(),
        args: args.clone(),
        installed: operation.origin.as_ref().map(|origin| origin.installed.clone()),
    }))
}

/// The record that a further change must keep, because the version that it has brought has never answered.
pub fn undo_to_keep(stored: &Operation, has_answered: bool) -> Option<LastUpgrade> {
    let last = stored.last_upgrade.as_ref()?;
    (!has_answered && last.former_command.is_some() && last.undoes.is_none()).then(|| last.clone())
}

fn record_undo(operation: &mut Operation, stored: &ServerEntry, has_answered: bool) {
    operation.last_upgrade = undo_to_keep(&stored.operation, has_answered);
    if has_answered {
        operation.last_upgrade = Some(LastUpgrade {
            at: clock::now(),
            former_libraries: stored.operation.libraries,
            undoes: None,
            former_command: command_of(&stored.operation),
            needs_snapshot: true,
        });
    } else if let Some(mut last) = operation.last_upgrade.take() {
        last.needs_snapshot = !is_return(operation, &last);
        if !last.needs_snapshot {
            operation.libraries = last.former_libraries;
        }
        operation.last_upgrade = Some(last);
    }
}

/// Whether the server has the package to which an undo would return.
fn is_return(operation: &Operation, last: &LastUpgrade) -> bool {
    let former = last.former_command.as_ref();
    let former = former.and_then(|former| PackageRunner::of(&former.command, &former.args));
    let installs = |runner: PackageRunner| digest(&runner, Libraries::default());
    let has_libraries = operation.libraries.is_default() || operation.libraries == last.former_libraries;
    has_libraries && former.map(installs) == runner_of(operation).map(installs)
}

fn has_other_package(before: &Operation, after: &Operation) -> bool {
    let installs = |operation: &Operation| Some(digest(&runner_of(operation)?, operation.libraries));
    before.sandbox.is_some() && after.sandbox.is_some() && installs(before) != installs(after)
}
