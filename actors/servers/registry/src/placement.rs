//! The settings that say on which nodes a process may run and with how much memory, and in which generation of MCP a server is called.
//! Which node runs it is decided by `troupe_placement`.

use troupe_outbound::programs::container_tool;
use troupe_protocol::cluster::LABEL_BYTES_MAX;
use troupe_protocol::server::{McpGeneration, Operation, ServerPatch, Transport};
use troupe_protocol::text::shortened;

use super::error::RegistryError;

const REPLICAS_MAX: u32 = 64;
/// A smaller limit has the wrong unit.
const MEMORY_BYTES_MIN: u64 = 10_000_000;

/// The settings in a request. Absent ones keep their values.
#[derive(Debug)]
pub(crate) struct PlacementSettings {
    on: Option<String>,
    stateless: Option<bool>,
    only_caches: Option<bool>,
    replicas: Option<u32>,
    memory_bytes_max: Option<u64>,
    generation: Option<McpGeneration>,
}

impl PlacementSettings {
    pub fn of_patch(patch: &ServerPatch) -> Self {
        Self {
            on: patch.on.clone(),
            stateless: patch.stateless,
            only_caches: patch.only_caches,
            replicas: patch.replicas,
            memory_bytes_max: patch.memory_bytes_max,
            generation: patch.generation,
        }
    }

    /// The first field that does not have its default.
    fn first_set(&self) -> Option<&'static str> {
        if self.on.as_ref().is_some_and(|on| !on.is_empty()) {
            Some("on")
        } else if self.stateless == Some(true) {
            Some("stateless")
        } else if self.only_caches == Some(true) {
            Some("only_caches")
        } else if self.memory_bytes_max.is_some_and(|bytes| bytes > 0) {
            Some("memory_bytes_max")
        } else {
            self.replicas.filter(|count| *count != 1).map(|_| "replicas")
        }
    }

    /// Applies the settings to an operation that has its final transport.
    pub fn apply(&self, operation: &mut Operation) -> Result<(), RegistryError> {
        if self.generation.is_some() {
            if is_described(operation) {
                return Err(RegistryError::field(
                    "generation",
                    "can be set only for a command or the URL of an MCP server",
                ));
            }
            operation.generation = self.generation;
        }
        if !operation.is_process() {
            let detail = "can be set only for a server with a command";
            return match self.first_set() {
                Some(field) => Err(RegistryError::field(field, detail)),
                None => Ok(()),
            };
        }
        if let Some(on) = &self.on {
            operation.on = checked_on(on)?;
        }
        if let Some(stateless) = self.stateless {
            operation.stateless = stateless;
        }
        if let Some(only_caches) = self.only_caches {
            operation.only_caches = only_caches;
        }
        if let Some(count) = self.replicas {
            if !(1..=REPLICAS_MAX).contains(&count) {
                let detail = format!("is {count}; allowed: 1 to {REPLICAS_MAX}");
                return Err(RegistryError::field("replicas", detail));
            }
            operation.replicas = (count > 1).then_some(count);
        }
        if let Some(count) = operation.replicas
            && !operation.stateless
        {
            let detail = format!(
                "is {count}, but only a stateless server can run several times; set --stateless, or --replicas 1"
            );
            return Err(RegistryError::field("replicas", detail));
        }
        if let Some(bytes) = self.memory_bytes_max {
            operation.memory_bytes_max = (bytes > 0).then_some(bytes);
        }
        check_memory_limit(operation)
    }
}

fn check_memory_limit(operation: &Operation) -> Result<(), RegistryError> {
    let Some(bytes) = operation.memory_bytes_max else {
        return Ok(());
    };
    if bytes < MEMORY_BYTES_MIN {
        let detail = format!("is {bytes}; allowed: at least {MEMORY_BYTES_MIN} (10 MB), or 0 for no limit");
        return Err(RegistryError::field("memory_bytes_max", detail));
    }
    if let Some(Transport::Stdio { command, args, .. }) = &operation.transport
        && let Some(tool) = container_tool(command, args)
    {
        let detail = format!(
            "cannot limit {tool}, whose containers Troupe cannot measure; use --memory none, and give the limit to `{tool} run`"
        );
        return Err(RegistryError::field("memory_bytes_max", detail));
    }
    Ok(())
}

fn is_described(operation: &Operation) -> bool {
    operation.transport.as_ref().is_some_and(Transport::is_described)
}

/// No node needs to match yet: it may join later.
fn checked_on(on: &str) -> Result<Option<String>, RegistryError> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if on.len() > LABEL_BYTES_MAX || !on.chars().all(is_allowed) {
        let detail = format!(
            "is {:?}; use one name or label of a node: at most {LABEL_BYTES_MAX} letters, digits, `-`, `_` and `.`",
            shortened(on, LABEL_BYTES_MAX)
        );
        return Err(RegistryError::field("on", detail));
    }
    Ok((!on.is_empty()).then(|| on.to_owned()))
}

/// Sets what follows from the transport and the stored server. Only the migration changes the marks of an earlier format.
pub(crate) fn follow_transport(operation: &mut Operation, stored: Option<&Operation>) {
    operation.has_agent_defaults = stored.is_none_or(|stored| stored.has_agent_defaults);
    if let Some(stored) = stored {
        operation.data_path.clone_from(&stored.data_path);
        operation.folder.clone_from(&stored.folder);
        operation.former_names.clone_from(&stored.former_names);
    }
    let stored_process = stored.filter(|stored| stored.is_process());
    operation.stays_with_files =
        operation.is_process() && stored_process.is_none_or(|stored| stored.stays_with_files);
    operation.has_personal_default =
        operation.is_process() && stored_process.is_none_or(|stored| stored.has_personal_default);
    if stored_process.is_none_or(|stored| stored.generation.is_some()) {
        operation.generation.get_or_insert(McpGeneration::Auto);
    }
    if !operation.is_process() {
        operation.on = None;
        operation.stateless = false;
        operation.only_caches = false;
        operation.replicas = None;
        operation.memory_bytes_max = None;
        operation
            .generation
            .take_if(|generation| *generation == McpGeneration::Auto);
    }
    if is_described(operation) {
        operation.generation = None;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, from_value, json};

    use super::*;

    fn process() -> Operation {
        from_value(json!({ "enabled": true, "transport": { "type": "stdio", "command": "x" } })).unwrap()
    }

    fn settings(patch: Value) -> PlacementSettings {
        PlacementSettings::of_patch(&from_value(patch).unwrap())
    }

    #[test]
    fn defaults_remove_the_settings() {
        let mut operation = process();
        let all = settings(json!({ "on": "gpu", "stateless": true, "replicas": 3 }));
        all.apply(&mut operation).unwrap();
        assert_eq!(
            (operation.on.as_deref(), operation.replicas),
            (Some("gpu"), Some(3))
        );
        let none = settings(json!({ "on": "", "stateless": false, "replicas": 1 }));
        none.apply(&mut operation).unwrap();
        assert_eq!(operation, process());
    }

    #[test]
    fn only_a_command_that_can_be_measured_gets_a_memory_limit() {
        let limit = |bytes: u64| settings(json!({ "memory_bytes_max": bytes }));
        let mut operation = process();
        limit(MEMORY_BYTES_MIN).apply(&mut operation).unwrap();
        assert_eq!(operation.memory_bytes_max, Some(MEMORY_BYTES_MIN));
        limit(0).apply(&mut operation).unwrap();
        assert_eq!(operation, process());
        assert!(limit(512).apply(&mut process()).is_err());
        assert!(limit(MEMORY_BYTES_MIN).apply(&mut Operation::default()).is_err());
        operation.transport = from_value(json!({ "type": "stdio", "command": "docker" })).unwrap();
        assert!(limit(MEMORY_BYTES_MIN).apply(&mut operation).is_err());
    }

    #[test]
    fn invalid_settings_are_refused() {
        for (mut operation, patch, words) in [
            (process(), json!({ "on": "a b" }), "one name or label"),
            (process(), json!({ "replicas": 0 }), "1 to 64"),
            (process(), json!({ "stateless": true, "replicas": 65 }), "1 to 64"),
            (process(), json!({ "replicas": 2 }), "--stateless"),
            (Operation::default(), json!({ "on": "gpu" }), "with a command"),
        ] {
            let error = settings(patch).apply(&mut operation).unwrap_err();
            assert!(error.to_string().contains(words), "{error}");
        }
    }

    #[test]
    fn only_a_process_that_awaits_its_migration_does_not_stay_with_its_files() {
        let stays = |stored: Option<&Operation>| {
            let mut operation = process();
            follow_transport(&mut operation, stored);
            operation.stays_with_files
        };
        assert!(stays(None) && stays(Some(&Operation::default())));
        let mut stored = process();
        assert!(!stays(Some(&stored)));
        stored.stays_with_files = true;
        assert!(stays(Some(&stored)));
    }
}
