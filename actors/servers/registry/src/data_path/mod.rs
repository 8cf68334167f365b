//! Records whether a command names a data file or folder, and at which node it was given. `troupe_placement` keeps the server there.
//!
//! # Layout
//! - here: when the record changes; `command_line`: which words are such paths; `sandbox`: which permissions are

mod command_line;
mod sandbox;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::sync::Arc;

use secrecy::ExposeSecret;
use troupe_protocol::access::{SecretName, SecretTemplate, TemplatePart};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ClearText, DataPath, Operation, Transport};

use crate::secrets::SecretSealer;
use crate::state::{RegistryChange, RegistryState};
use command_line::{CommandLine, NamedPath};

/// Stands for a secret that is personal, in a source outside of Troupe, or not set.
const UNKNOWN_VALUE: &str = "secret";

/// What a server's command says about its files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CommandFiles {
    /// What names the first data path that no move carries, such as `argument --db`.
    pub named_by: Option<String>,
    pub runs_container: bool,
    /// Its `HOME` and its working directory, where it writes by default.
    pub usual_folders: Vec<PathBuf>,
}

/// What the node that takes a change knows.
pub(crate) struct DataPaths<'a> {
    pub node: NodeId,
    pub sealer: &'a dyn SecretSealer,
    /// The secrets that are sealed together with the change.
    pub new_secrets: &'a [(SecretName, ClearText)],
}

impl DataPaths<'_> {
    /// Completes the servers of a change that `state` has decided.
    pub fn record_in(&self, change: &mut RegistryChange, state: &RegistryState) {
        for record in &mut change.puts {
            let stored = state.servers().get(&record.name);
            let data_path = self.after(&record.operation, stored.map(|stored| &stored.operation));
            if data_path != record.operation.data_path {
                Arc::make_mut(record).operation.data_path = data_path;
            }
        }
    }

    /// As the command is now. Looks at this node's disk.
    pub fn files_of(&self, operation: &Operation) -> CommandFiles {
        let Some(line) = self.command_line(operation) else {
            return CommandFiles::default();
        };
        let paths = match &operation.sandbox {
            Some(sandbox) => line.paths_outside(sandbox),
            None => line.paths_without_sandbox(),
        };
        CommandFiles {
            named_by: paths.into_iter().next().map(|path| path.named_by),
            runs_container: line.runs_container(),
            usual_folders: line.usual_folders(),
        }
    }

    fn after(&self, operation: &Operation, stored: Option<&Operation>) -> Option<DataPath> {
        let known = stored.and_then(|stored| stored.data_path.clone());
        if stored.is_some_and(Operation::awaits_migration) && !operation.awaits_migration() {
            // Without a sandbox, a known path has always bound its server.
            let binding = known.filter(|known| operation.sandbox.is_none() || known.binds_in_sandbox);
            return binding.or_else(|| self.after(operation, None));
        }
        let is_same_command = stored.is_some_and(|stored| {
            let has_same_permissions = stored.sandbox == operation.sandbox || operation.awaits_migration();
            stored.transport == operation.transport && has_same_permissions
        });
        let waits_for_secret = known.as_ref().is_some_and(|known| known.named_by.is_none());
        let mut data_path = if is_same_command && !waits_for_secret {
            known?
        } else {
            self.of_changed_command(operation, stored, known)?
        };
        let is_carried =
            operation.sandbox.is_some() && data_path.named_by.is_some() && !data_path.binds_in_sandbox;
        // The server may have its files at another node from now on, and must not return when the setting is removed.
        if operation.on.is_some() || operation.stateless || operation.only_caches || is_carried {
            data_path.node = None;
        }
        Some(data_path)
    }

    fn of_changed_command(
        &self,
        operation: &Operation,
        stored: Option<&Operation>,
        known: Option<DataPath>,
    ) -> Option<DataPath> {
        let outside_sandbox = self.paths_outside_sandbox(operation);
        let paths = self.paths_of(operation);
        let mut data_path = DataPath {
            named_by: outside_sandbox
                .first()
                .or(paths.first())
                .map(|path| path.named_by.clone()),
            node: Some(self.node),
            binds_in_sandbox: !outside_sandbox.is_empty(),
        };
        if data_path.named_by.is_none() && !self.lacks_secret(operation) {
            return None;
        }
        let had_sandbox = stored.is_some_and(|stored| stored.sandbox.is_some());
        let was_carried = known
            .as_ref()
            .is_some_and(|known| had_sandbox && known.named_by.is_some() && !known.binds_in_sandbox);
        if data_path.binds_in_sandbox && was_carried {
            return Some(data_path);
        }
        if let Some(known) = known {
            data_path.named_by = data_path.named_by.or(known.named_by);
            data_path.node = known.node;
            return Some(data_path);
        }
        let former_paths = stored.map(|stored| self.paths_of(stored)).unwrap_or_default();
        if former_paths.is_empty() {
            return Some(data_path);
        }
        // The server has run with its former paths, on a node that need not be this one. It stays where it is.
        data_path.node = None;
        (paths != former_paths).then_some(data_path)
    }

    fn paths_of(&self, operation: &Operation) -> Vec<NamedPath> {
        match self.command_line(operation) {
            Some(line) if operation.sandbox.is_some() => line.data_paths(),
            Some(line) => line.paths_without_sandbox(),
            None => Vec::new(),
        }
    }

    fn paths_outside_sandbox(&self, operation: &Operation) -> Vec<NamedPath> {
        match self.command_line(operation).zip(operation.sandbox.as_ref()) {
            Some((line, sandbox)) if !operation.awaits_migration() => line.paths_outside(sandbox),
            _ => Vec::new(),
        }
    }

    fn command_line(&self, operation: &Operation) -> Option<CommandLine> {
        let Some(Transport::Stdio {
            command,
            args,
            cwd,
            env,
        }) = &operation.transport
        else {
            return None;
        };
        let words = std::iter::once(command).chain(args);
        let variables = env.iter().map(|(name, value)| (name.clone(), self.filled(value)));
        Some(CommandLine {
            words: words.map(|word| self.filled_word(word)).collect(),
            variables: variables.collect(),
            cwd: cwd.as_deref().map(|cwd| self.filled_word(cwd).into()),
        })
    }

    fn lacks_secret(&self, operation: &Operation) -> bool {
        let mut secrets = operation.transport.iter().flat_map(Transport::secrets);
        let is_missing = |name: SecretName| {
            let is_in_vault = name.account_value().is_none() && name.source_reference().is_none();
            is_in_vault && self.new_secret(&name).is_none() && !self.sealer.contains(&name)
        };
        operation.is_process() && secrets.any(is_missing)
    }

    fn new_secret(&self, name: &SecretName) -> Option<&str> {
        let (_, value) = self.new_secrets.iter().find(|(new, _)| new == name)?;
        Some(value.expose())
    }

    fn filled_word(&self, word: &str) -> String {
        match SecretTemplate::new(word) {
            Ok(template) if SecretTemplate::is_meant_by(word) => self.filled(&template),
            _ => word.to_owned(),
        }
    }

    /// The values of variables are sealed even if they are only paths.
    fn filled(&self, template: &SecretTemplate) -> String {
        let mut text = String::new();
        for part in template.parts() {
            match part {
                TemplatePart::Literal(literal) => text.push_str(&literal),
                TemplatePart::Secret(name) => {
                    let stored = self.sealer.value_of(&name);
                    let stored = stored.as_ref().map(ExposeSecret::expose_secret);
                    text.push_str(self.new_secret(&name).or(stored).unwrap_or(UNKNOWN_VALUE));
                }
            }
        }
        text
    }
}
