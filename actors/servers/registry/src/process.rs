//! The settings that only a process has: its sandbox, and its stop while idle.

use std::path::{Component, Path};

use troupe_outbound::programs::CONTAINER_TOOLS;
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::server::validate::breaks_line;
use troupe_protocol::server::{Audience, Operation, Sandbox, SandboxChange, Transport};
use troupe_sandbox::HostRule;

use super::error::RegistryError;

/// Maximum number of entries in each list of permissions.
const PERMISSIONS_MAX: usize = 64;
const PATH_BYTES_MAX: usize = 400;
const IDLE_STOP_MS: std::ops::RangeInclusive<u64> = 100..=30 * 24 * 3_600_000;

/// Applies changes of these settings to an operation that has its final transport.
pub(crate) fn change(
    operation: &mut Operation,
    sandbox: Option<&SandboxChange>,
    idle_stop_ms: Option<u64>,
) -> Result<(), RegistryError> {
    let Some(Transport::Stdio { command, env, .. }) = &operation.transport else {
        operation.sandbox = None;
        operation.unconfined = false;
        operation.idle_stop_ms = None;
        let field = match (
            sandbox.filter(|change| change.enabled != Some(false)),
            idle_stop_ms,
        ) {
            (Some(_), _) => "sandbox",
            (None, Some(1..)) => "idle_stop_ms",
            _ => return Ok(()),
        };
        return Err(RegistryError::field(
            field,
            "can be set only for a server with a command",
        ));
    };
    if let Some(change) = sandbox {
        if let Some(name) = change.install_env.iter().find(|name| !env.contains_key(*name)) {
            let name = name.split('=').next().unwrap_or_default();
            let detail =
                format!("must name variables of the server; use --env {name}=VALUE --install-env {name}");
            return Err(RegistryError::field("sandbox.install_env", detail));
        }
        operation.sandbox = changed(operation.sandbox.take().unwrap_or_default(), change)?;
        operation.unconfined = change.unconfined;
    }
    if let Some(sandbox) = &mut operation.sandbox {
        sandbox.install_env.retain(|name| env.contains_key(name));
    }
    let program = Audience::program(command);
    if operation.sandbox.is_some() && CONTAINER_TOOLS.contains(&program) {
        let detail = format!(
            "cannot restrict {program}, whose containers run outside of it; leave out --sandbox, or use --no-sandbox"
        );
        return Err(RegistryError::field("sandbox", detail));
    }
    match idle_stop_ms {
        Some(ms) if ms > 0 && !IDLE_STOP_MS.contains(&ms) => {
            let detail = format!(
                "is {ms}; allowed: {} to {}, or 0 for never",
                IDLE_STOP_MS.start(),
                IDLE_STOP_MS.end()
            );
            return Err(RegistryError::field("idle_stop_ms", detail));
        }
        Some(ms) => operation.idle_stop_ms = Some(ms).filter(|ms| *ms > 0),
        None => {}
    }
    Ok(())
}

/// Whether each node may run another version of the server's package.
pub(crate) fn is_unpinned(operation: &Operation) -> bool {
    let Some(runner) = PackageRunner::of_transport(operation.transport.as_ref()) else {
        return false;
    };
    operation.sandbox.is_none() && runner.package().is_some_and(|package| !package.is_pinned)
}

/// The sandbox after a change; `None` if it is turned off.
///
/// # Errors
/// When a permission is invalid.
pub fn changed(mut sandbox: Sandbox, change: &SandboxChange) -> Result<Option<Sandbox>, RegistryError> {
    let added = [
        &change.allow_read,
        &change.allow_write,
        &change.allow_hosts,
        &change.install_env,
    ];
    if change.enabled == Some(false) {
        return if added.iter().all(|list| list.is_empty()) {
            Ok(None)
        } else {
            Err(RegistryError::field(
                "sandbox.enabled",
                "cannot be false together with permissions",
            ))
        };
    }
    if change.unconfined {
        return Err(RegistryError::field(
            "sandbox.unconfined",
            "can be true only together with enabled = false",
        ));
    }
    let known = sandbox.options().join(", ");
    let mut lists = [
        &mut sandbox.allow_read,
        &mut sandbox.allow_write,
        &mut sandbox.allow_hosts,
        &mut sandbox.install_env,
    ];
    for removed in &change.disallow {
        let is_removed = |known: &String| Path::new(known) == Path::new(removed);
        if !lists.iter().any(|list| list.iter().any(is_removed)) {
            let known = if known.is_empty() { "none" } else { &known };
            let detail = format!("has {removed:?}, which is not allowed anyway; permissions: {known}");
            return Err(RegistryError::field("sandbox.disallow", detail));
        }
        lists
            .iter_mut()
            .for_each(|list| list.retain(|known| !is_removed(known)));
    }
    let host = |text: &str| text.parse::<HostRule>().map(|_| text.to_owned());
    type Check = fn(&str) -> Result<String, String>;
    let checks: [(&str, Check); 4] = [
        ("allow_read", path),
        ("allow_write", path),
        ("allow_hosts", host),
        ("install_env", |name| Ok(name.to_owned())),
    ];
    for ((list, added), (field, check)) in lists.into_iter().zip(added).zip(checks) {
        let fault = |detail| RegistryError::field(format!("sandbox.{field}"), detail);
        for text in added {
            let text = check(text).map_err(fault)?;
            list.extend((!list.contains(&text)).then_some(text));
            if list.len() > PERMISSIONS_MAX {
                return Err(fault(format!(
                    "has more than {PERMISSIONS_MAX} entries; allow a common folder or domain"
                )));
            }
        }
    }
    Ok(Some(sandbox))
}

pub(crate) fn path(text: &str) -> Result<String, String> {
    let path = Path::new(text);
    if text.len() > PATH_BYTES_MAX || text.contains(|c| c == '\0' || breaks_line(c)) {
        Err(format!(
            "must have paths of at most {PATH_BYTES_MAX} bytes in one line"
        ))
    } else if !text.starts_with('/') || path.components().any(|part| part == Component::ParentDir) {
        Err(format!("has {text:?}; use an absolute path without `..`"))
    } else {
        Ok(path
            .components()
            .collect::<std::path::PathBuf>()
            .display()
            .to_string())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn after(before: Value, change: Value) -> Result<Vec<String>, String> {
        let changed = changed(from_value(before).unwrap(), &from_value(change).unwrap());
        changed
            .map(|sandbox| sandbox.unwrap().options())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn permissions_are_added_once_and_removed_by_their_value() {
        let before = json!({ "allow_read": ["/a", "/b"], "allow_hosts": ["example.com"] });
        let change =
            json!({ "allow_read": ["/a/"], "allow_write": ["/b/./c"], "disallow": ["/b/", "example.com"] });
        assert_eq!(
            after(before, change).unwrap(),
            ["--allow-read /a", "--allow-write /b/c"]
        );
    }

    #[test]
    fn invalid_permissions_are_refused() {
        for (change, words) in [
            (json!({ "allow_read": ["data"] }), "absolute path"),
            (json!({ "allow_write": ["/a/../b"] }), "absolute path"),
            (json!({ "allow_hosts": ["https://example.com/"] }), "HOST:PORT"),
            (json!({ "disallow": ["/a"] }), "permissions: none"),
            (json!({ "unconfined": true }), "enabled = false"),
            (
                json!({ "enabled": false, "allow_read": ["/a"] }),
                "cannot be false",
            ),
        ] {
            assert!(after(json!({}), change).unwrap_err().contains(words), "{words}");
        }
    }
}
