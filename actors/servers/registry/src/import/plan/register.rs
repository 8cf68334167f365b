//! An entry without a registered server becomes a new one, with a free name.

use troupe_protocol::server::{Operation, Sandbox, ServerName};

use super::ImportPlanner;
use crate::draft::LOCAL_NAMESPACE;
use crate::error::RegistryError;
use crate::import::reimport::{mark_imported, value_names};
use crate::import::{ENTRIES_MAX, ImportItem, sandbox};
use crate::state::{Registration, RegistryState};
use crate::{options, server_data};

impl ImportPlanner<'_> {
    pub(super) fn register(&mut self, mut item: ImportItem) -> Result<(), RegistryError> {
        let name = free_name(&self.work, &item.name_hints).ok_or_else(|| {
            RegistryError::field(
                "name",
                "contains no letter (a-z) or digit; rename the server in the file",
            )
        })?;
        let value_names = value_names(&mut item.transport);
        let entered = self.entered.remove(&item.index);
        let sandboxed = entered.zip(self.sandbox.clone());
        if let Some((entered, _)) = &sandboxed {
            sandbox::add_arguments(&mut item, entered);
        }
        let mut sealed = self.sealed(&name, &mut item, None)?;
        let is_complete = sealed.transport.is_some() && sealed.unset.is_empty();
        let mut operation = Operation {
            enabled: item.enabled && is_complete,
            transport: sealed.transport.take(),
            labels: std::mem::take(&mut item.labels),
            owner: self.owner.to_owned(),
            ..Operation::default()
        };
        if let Some((entered, limits)) = &sandboxed {
            let patch = sandbox::patch(&name, entered, &Sandbox::default(), limits, &mut item.notes);
            options::apply(&mut operation, &patch)?;
        }
        let mut manifest = item.manifest.clone();
        if manifest.name.starts_with(LOCAL_NAMESPACE) {
            mark_imported(&mut manifest, &value_names, self.file.as_deref());
        }
        let registration = Registration {
            name: name.clone(),
            manifest,
            operation,
        };
        let change = self.work.register(registration, self.now)?;
        server_data::check_new_secrets(&change.puts, &sealed.secrets)?;
        self.accept(&name, &item, change, sealed);
        Ok(())
    }
}

/// The first name that is free; when none is, the first with a number.
fn free_name(state: &RegistryState, hints: &[String]) -> Option<ServerName> {
    let is_free = |name: &ServerName| !name.is_builtin() && !state.servers().contains_key(name);
    let names: Vec<ServerName> = hints
        .iter()
        .filter_map(|hint| ServerName::from_any(hint))
        .collect();
    if let Some(name) = names.iter().find(|name| is_free(name)) {
        return Some(name.clone());
    }
    let first = names.first()?.as_str();
    let stem = first.get(..first.len().min(56)).unwrap_or(first);
    (2..=ENTRIES_MAX)
        .filter_map(|number| ServerName::new(&format!("{stem}-{number}")).ok())
        .find(is_free)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::{server::ServerJson, time::Timestamp};

    use super::*;

    #[test]
    fn names_stay_free_of_each_other() {
        let names = ["mcp", "mcp", "mcp"].map(str::to_owned);
        let mut state = RegistryState::default();
        for (index, expected) in ["mcp", "mcp-2", "mcp-3"].into_iter().enumerate() {
            let name = free_name(&state, &names).unwrap();
            assert_eq!(name.as_str(), expected);
            let manifest = ServerJson {
                name: format!("a/b{index}"),
                description: "x".into(),
                version: "1".into(),
                ..ServerJson::default()
            };
            let new = Registration {
                name,
                manifest,
                operation: Operation::default(),
            };
            state.apply(state.register(new, Timestamp::from_unix_ms(0)).unwrap());
        }
        assert_eq!(
            free_name(&state, &["troupe".to_owned()]).unwrap().as_str(),
            "troupe-2"
        );
        assert_eq!(free_name(&state, &["天".to_owned()]), None);
    }
}
