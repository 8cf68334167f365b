//! An import into the sandbox grants what `troupe catalog install` grants for the same values.

use std::collections::BTreeMap;

use troupe_protocol::server::{Sandbox, SandboxChange, ServerName};

use super::ImportItem;
use crate::draft::{DraftTransport, DraftValue};
use crate::proposal::{EnteredValues, SandboxLimits};

/// The values of the commands, by the index of their entry. Blocks.
pub(super) fn values_of(items: &[ImportItem], limits: &SandboxLimits) -> BTreeMap<usize, EnteredValues> {
    let mut values = BTreeMap::new();
    for item in items {
        let Some(DraftTransport::Stdio {
            command,
            args,
            cwd,
            env,
        }) = &item.transport
        else {
            continue;
        };
        // The values of a registry's entry are its publisher's, who must not choose the permissions.
        if !item.shares_values {
            values.insert(item.index, EnteredValues::default());
            continue;
        }
        let env = env.iter().map(|(name, value)| match value {
            DraftValue::Seal(text) => (name.clone(), text.clone()),
            DraftValue::Keep(template) => (name.clone(), template.as_str().into()),
        });
        let entered = EnteredValues::of_command(command, args, cwd.as_deref(), env.collect());
        values.insert(item.index, entered.examined(limits));
    }
    values
}

/// The permissions to add to `granted`. Only an administrator allows writing, so that part becomes a note.
pub(super) fn change(
    name: &ServerName,
    entered: &EnteredValues,
    granted: &Sandbox,
    notes: &mut Vec<String>,
) -> SandboxChange {
    let mut proposal = entered.proposal(granted).unwrap_or_default();
    for folder in std::mem::take(&mut proposal.allow_write) {
        let folder = shlex::try_quote(&folder).unwrap_or_default();
        notes.push(format!(
            "the entry names a file that does not exist yet; to let the server create it, run `troupe server set {name} --allow-write {folder}`"
        ));
    }
    if !proposal.options().is_empty() {
        notes.push(format!("its entry gives it {}", proposal.options().join(" ")));
    }
    proposal.into()
}
