//! Records whether a command names a data file or folder, and at which node it was given. `troupe_placement` keeps the server there.
//!
//! # Layout
//! - here: when the record changes; `command_line`: which words are such paths

mod command_line;
#[cfg(test)]
mod tests;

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

    fn after(&self, operation: &Operation, stored: Option<&Operation>) -> Option<DataPath> {
        let known = stored.and_then(|stored| stored.data_path.clone());
        let is_same_command = stored.is_some_and(|stored| stored.transport == operation.transport);
        let waits_for_secret = known.as_ref().is_some_and(|known| known.named_by.is_none());
        let mut data_path = if is_same_command && !waits_for_secret {
            known?
        } else {
            self.of_changed_command(operation, stored, known)?
        };
        // The server may have its files at another node from now on, and must not return when the setting is removed.
        if operation.on.is_some() || operation.stateless || operation.sandbox.is_some() {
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
        let paths = self.paths_of(operation);
        let named_by = paths.first().map(|path| path.named_by.clone());
        if named_by.is_none() && !self.lacks_secret(operation) {
            return None;
        }
        if let Some(known) = known {
            let named_by = named_by.or(known.named_by);
            return Some(DataPath { named_by, ..known });
        }
        let former_paths = stored.map(|stored| self.paths_of(stored)).unwrap_or_default();
        if former_paths.is_empty() {
            let node = Some(self.node);
            return Some(DataPath { named_by, node });
        }
        // Release 0.4 stored the server. It keeps failing over until its paths change, and then stays where it has its files.
        (paths != former_paths).then_some(DataPath { named_by, node: None })
    }

    fn paths_of(&self, operation: &Operation) -> Vec<NamedPath> {
        let Some(Transport::Stdio {
            command,
            args,
            cwd,
            env,
        }) = &operation.transport
        else {
            return Vec::new();
        };
        let words = std::iter::once(command).chain(args);
        let variables = env.iter().map(|(name, value)| (name.clone(), self.filled(value)));
        let line = CommandLine {
            words: words.map(|word| self.filled_word(word)).collect(),
            variables: variables.collect(),
            cwd: cwd.as_deref().map(|cwd| self.filled_word(cwd).into()),
        };
        line.data_paths()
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
