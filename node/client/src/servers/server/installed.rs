//! What every command that installs a server says afterwards: its package, and what it can reach.

use serde::Deserialize;
use serde_json::Value;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::server::{InstalledPackage, Sandbox};
use troupe_protocol::text::escaped;

use crate::output::Output;

/// The notes on a server.
pub fn notes(name: &str, detail: &Value) -> Vec<String> {
    // A built-in recipe names the version, and has the permissions that its server needs.
    let has_recipe = detail["operation"]["origin"]["catalog"] == BUILTIN_CATALOG;
    let mut notes = Vec::new();
    if !has_recipe {
        notes.extend(package_note(detail));
    }
    let Ok(sandbox) = Sandbox::deserialize(&detail["operation"]["sandbox"]) else {
        return notes;
    };
    if !sandbox.options().is_empty() {
        notes.push(format!("runs in a sandbox with {}", as_options(&sandbox)));
    }
    if !sandbox.allow_read.is_empty() && sandbox.allow_write.is_empty() {
        notes.push(format!(
            "to allow writing, run `troupe server set {name} --allow-write PATH`"
        ));
    }
    if !has_recipe {
        notes.extend(missing_permissions(
            name,
            &sandbox,
            detail["cannot_allow_hosts"] == true,
        ));
    }
    notes
}

/// The same after an import, whose report has named the permissions. Notes that several servers share are equal.
pub fn notes_after_import(detail: &Value) -> Vec<String> {
    let mut notes = Vec::from_iter(package_note(detail));
    if !detail["operation"]["sandbox"].is_null() {
        notes.push(
            "apart from its permissions, a sandboxed server runs without a network, and sees no folder but its private home. \
             `troupe server show NAME` lists what it was refused"
                .to_owned(),
        );
    }
    notes
}

fn missing_permissions(name: &str, sandbox: &Sandbox, cannot_allow_hosts: bool) -> Option<String> {
    let has_folders = !sandbox.allow_read.is_empty() || !sandbox.allow_write.is_empty();
    // With --allow-host, the server would not start.
    if cannot_allow_hosts && sandbox.allow_hosts.is_empty() {
        let folders = if has_folders {
            String::new()
        } else {
            format!(
                ". It sees no folder but its private home; to allow one, run `troupe server set {name} --allow-read PATH`"
            )
        };
        return Some(format!(
            "runs in a sandbox without a network, and this node cannot give it one (see `troupe doctor`){folders}"
        ));
    }
    let (lack, options) = match (has_folders, !sandbox.allow_hosts.is_empty()) {
        (true, true) => return None,
        (true, false) => ("runs without a network", "--allow-host HOST"),
        (false, true) => ("sees no folder but its private home", "--allow-read PATH"),
        (false, false) => (
            "runs in a sandbox without a network, and sees no folder but its private home",
            "--allow-host HOST --allow-read PATH",
        ),
    };
    Some(format!(
        "{lack}; if it needs more, run `troupe server set {name} {options}`"
    ))
}

/// The installed version, or that nothing fixes it.
pub fn package_note(detail: &Value) -> Option<String> {
    if detail["is_unpinned"] == true {
        let note = "the command names no version of its package, so a failover can change the version; name one, or use --sandbox";
        return Some(note.to_owned());
    }
    let package = InstalledPackage::deserialize(&detail["package"]).ok()?;
    Some(format!("installed {}", escaped(&package.summary())))
}

/// Prints the `proposed_permissions` of a response as a command.
pub fn note_proposal(name: &str, proposal: &Value, output: Output) {
    if let Ok(proposal) = Sandbox::deserialize(proposal) {
        output.note(&format!(
            "{name} has no permission for paths or hosts that its values or its recipe name; to allow them, run `troupe server set {name} {}`",
            as_options(&proposal)
        ));
    }
}

pub fn as_options(sandbox: &Sandbox) -> String {
    let words = sandbox
        .permissions()
        .flat_map(|(option, value)| [option, value.as_str()]);
    shlex::try_join(words).unwrap_or_default()
}
