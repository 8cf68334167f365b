//! The permissions that an installation grants: those of a recipe, and those of values that are paths or URLs.

use std::collections::BTreeMap;
use std::path::Path;

use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::catalog::InstalledVersion;
use troupe_protocol::server::recipe::InputPermission;
use troupe_protocol::server::{Operation, Sandbox, SandboxChange};

use super::corrections::Corrections;
use super::distribution::Distribution;
use crate::error::RegistryError;
use crate::process;
use crate::proposal::EnteredValues;

/// What the values of a version propose. A value that is in the vault keeps what it proposed when it was entered.
pub(super) fn targets(
    entered: &EnteredValues,
    distribution: &Distribution,
    (before, values): (Option<&InstalledVersion>, &BTreeMap<String, String>),
    corrections: &Corrections,
) -> BTreeMap<String, String> {
    let mut targets = BTreeMap::new();
    if !distribution.has_sandbox() {
        return targets;
    }
    if let Some(before) = before {
        targets.clone_from(&before.proposed);
        targets.retain(|name, _| values.contains_key(name) || !before.values.contains_key(name));
    }
    let inputs = distribution.inputs();
    let mut texts = BTreeMap::new();
    // Only a recipe is trusted with its defaults.
    for input in inputs
        .iter()
        .filter(|input| distribution.recipe.inputs.contains_key(&input.name))
    {
        let text = values
            .get(&input.name)
            .or(input.default.as_ref())
            .map_or("", String::as_str);
        if !SecretTemplate::is_meant_by(text) && !corrections.values.contains_key(&input.name) {
            texts.insert(&input.name, text);
        }
    }
    for (name, text) in &entered.texts {
        // An empty value stands for the default.
        if !(text.expose().is_empty() && texts.contains_key(name)) {
            texts.insert(name, text.expose());
        }
    }
    for (name, text) in texts {
        let input = inputs.iter().find(|input| input.name == *name);
        match entered.target(name, text, input.and_then(|input| input.permission)) {
            Some(target) => targets.insert(name.clone(), target),
            None => targets.remove(name),
        };
    }
    targets
}

/// All permissions that a version proposes.
pub(super) fn proposed(distribution: &Distribution, version: &InstalledVersion) -> Sandbox {
    let mut sandbox = distribution.recipe.permissions.clone();
    for (name, target) in &version.proposed {
        let list = match distribution.recipe.inputs.get(name) {
            _ if !target.starts_with('/') => &mut sandbox.allow_hosts,
            Some(InputPermission::Write | InputPermission::WriteFolder) => &mut sandbox.allow_write,
            _ => &mut sandbox.allow_read,
        };
        list.push(target.clone());
    }
    sandbox
}

/// Applies the difference between two proposals, and then the administrator's change. A permission that both proposals have
/// is not granted again, because the administrator may have removed it.
pub(super) fn grant(
    operation: &mut Operation,
    distribution: &Distribution,
    (old, mut new): (Sandbox, Sandbox),
    change: Option<&SandboxChange>,
) -> Result<(), RegistryError> {
    let is_sandboxed = change.map_or(operation.sandbox.is_some(), |change| {
        change.enabled != Some(false)
    });
    if is_sandboxed && distribution.has_sandbox() {
        let mut writable = change
            .map(|change| change.allow_write.clone())
            .unwrap_or_default();
        if let Some(sandbox) = &mut operation.sandbox {
            let has =
                |list: &[String], item: &String| list.iter().any(|known| Path::new(known) == Path::new(item));
            for (granted, old, new) in [
                (&mut sandbox.allow_read, &old.allow_read, &mut new.allow_read),
                (&mut sandbox.allow_write, &old.allow_write, &mut new.allow_write),
                (&mut sandbox.allow_hosts, &old.allow_hosts, &mut new.allow_hosts),
            ] {
                granted.retain(|item| has(new, item) || !has(old, item));
                new.retain(|item| !has(old, item));
            }
            writable.extend_from_slice(&sandbox.allow_write);
        }
        writable.extend_from_slice(&new.allow_write);
        new.allow_read
            .retain(|path| !writable.iter().any(|folder| Path::new(path).starts_with(folder)));
        process::change(operation, Some(&new.into()), None)?;
    }
    process::change(operation, change, None)?;
    if operation.sandbox.is_some() && !distribution.has_sandbox() {
        return Err(RegistryError::NotInstallable(format!(
            "a package of type {} cannot run in the sandbox; to trust it, use --no-sandbox",
            distribution.via
        )));
    }
    Ok(())
}
