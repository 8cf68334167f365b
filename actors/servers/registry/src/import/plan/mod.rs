//! The changes of an import: compares its entries with the registered servers.
//!
//! # Layout
//! - here: what each entry leads to, and the report
//! - `register`: a new server; `update`: a changed entry of a client's file; `publish`: a version from a registry
//! - `secrets`: the values of an entry

mod publish;
mod register;
mod secrets;
mod update;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_protocol::access::SecretName;
use troupe_protocol::server::{
    ClearText, ImportNote, ImportReport, MissingSecret, OfficialStatus, RejectedImport, ServerName,
};
use troupe_protocol::time::Timestamp;

use super::reimport::is_listed_by_troupe;
use super::{ImportItem, ParsedImport, as_u32};
use crate::draft::LOCAL_NAMESPACE;
use crate::error::RegistryError;
use crate::proposal::{EnteredValues, SandboxLimits};
use crate::record::ServerRecord;
use crate::secrets::SecretSealer;
use crate::state::{RegistryChange, RegistryState};
use secrets::{SealedEntry, UnsetSecret};

/// What an import does.
pub(crate) struct ImportPlan {
    pub change: RegistryChange,
    pub secrets: Vec<(SecretName, ClearText)>,
    pub report: ImportReport,
}

impl ImportPlan {
    /// Adds a note after the others of a server. A changed server has at least one.
    pub fn add_note(&mut self, name: &ServerName, note: String) {
        let notes = &mut self.report.notes;
        if let Some(last) = notes.iter().rposition(|known| known.name == *name) {
            let added = ImportNote {
                note,
                ..notes[last].clone()
            };
            notes.insert(last + 1, added);
        }
    }
}

/// Decides how the entries change the registry. Entries that are registered with the same content are skipped.
pub(crate) fn plan(
    state: &RegistryState,
    read: ParsedImport,
    owner: &str,
    now: Timestamp,
    vault: &dyn SecretSealer,
) -> ImportPlan {
    let mut planner = ImportPlanner {
        work: state.clone(),
        vault,
        owner,
        now,
        shared_values: BTreeMap::new(),
        file: read.file,
        replace: read.replace,
        entered: read.entered,
        sandbox: read.sandbox,
        touched: BTreeSet::new(),
        change: RegistryChange::default(),
        secrets: Vec::new(),
        report: ImportReport {
            rejected: read.rejected,
            ..ImportReport::default()
        },
    };
    for (index, name) in read.own {
        planner.leave_out(index, &name);
    }
    for item in read.items {
        let index = as_u32(item.index);
        let manifest_name = item.manifest.name.clone();
        if let Err(error) = planner.take(item) {
            let name = manifest_name
                .strip_prefix(LOCAL_NAMESPACE)
                .unwrap_or(&manifest_name);
            planner.report.rejected.push(RejectedImport {
                index,
                name: name.to_owned(),
                reason: error.to_string(),
                would_replace: None,
            });
        }
    }
    planner.finish()
}

struct ImportPlanner<'a> {
    /// The registry with the changes so far.
    work: RegistryState,
    vault: &'a dyn SecretSealer,
    owner: &'a str,
    now: Timestamp,
    /// The secrets of placeholders that several servers share, by placeholder.
    shared_values: BTreeMap<String, SecretName>,
    /// The digest of the file's path or URL.
    file: Option<String>,
    /// Servers that may be replaced, although they are not from this file.
    replace: Vec<ServerName>,
    entered: BTreeMap<usize, EnteredValues>,
    sandbox: Option<SandboxLimits>,
    touched: BTreeSet<ServerName>,
    change: RegistryChange,
    secrets: Vec<(SecretName, ClearText)>,
    report: ImportReport,
}

impl ImportPlanner<'_> {
    fn leave_out(&mut self, index: usize, name: &str) {
        self.report.skipped += 1;
        if let Some(name) = ServerName::from_any(name) {
            self.note(
                index,
                &name,
                "the entry is left out, because it connects a client to Troupe itself".to_owned(),
            );
        }
    }

    fn take(&mut self, item: ImportItem) -> Result<(), RegistryError> {
        let record = self.work.by_manifest_name(&item.manifest.name).cloned();
        match record {
            // The server would call itself, or be replaced by the server of another cluster.
            Some(record) if is_listed_by_troupe(&item.manifest) => {
                self.keep(&record.name, &record, SealedEntry::default());
                Ok(())
            }
            Some(record) if item.manifest.name.starts_with(LOCAL_NAMESPACE) => self.update(&record, item),
            Some(record) => self.publish(&record, item),
            None => self.register(item),
        }
    }

    /// An entry that changes nothing. Values may still be missing.
    fn keep(&mut self, name: &ServerName, record: &ServerRecord, sealed: SealedEntry) {
        self.share(sealed.shared);
        self.report.skipped += 1;
        self.report.skipped_names.push(name.clone());
        if !record.operation.enabled {
            self.ask_for(name, sealed.unset);
        }
    }

    fn share(&mut self, values: Vec<(String, SecretName)>) {
        for (placeholder, secret) in values {
            self.shared_values.entry(placeholder).or_insert(secret);
        }
    }

    fn accept(
        &mut self,
        name: &ServerName,
        item: &ImportItem,
        mut change: RegistryChange,
        sealed: SealedEntry,
    ) {
        let SealedEntry {
            secrets,
            unset,
            shared,
            ..
        } = sealed;
        self.share(shared);
        if item.status != OfficialStatus::Active {
            set_status(&mut change, &item.manifest.version, item.status);
        }
        self.change.forgets.append(&mut change.forgets);
        self.change.dropped_secrets.append(&mut change.dropped_secrets);
        self.work.apply(change);
        self.secrets.extend(secrets);
        self.report.imported += 1;
        for note in &item.notes {
            self.note(item.index, name, note.clone());
        }
        if item.enabled {
            self.ask_for(name, unset);
        } else if !unset.is_empty() {
            // A whole registry would ask for hundreds of values.
            let needs: Vec<String> = unset
                .iter()
                .map(|(value, secret)| format!("{} (`troupe secret set {secret}`)", value.label))
                .collect();
            self.note(
                item.index,
                name,
                format!("the server needs these values: {}", needs.join(", ")),
            );
        }
        if self.touched.insert(name.clone()) {
            self.report.names.push(name.clone());
        }
    }

    fn ask_for(&mut self, server: &ServerName, unset: Vec<UnsetSecret>) {
        for (value, name) in unset {
            let asked = &mut self.report.missing_secrets;
            match asked.iter_mut().find(|asked| asked.name == name) {
                Some(asked) if asked.servers.contains(server) => {}
                Some(asked) => asked.servers.push(server.clone()),
                None => asked.push(MissingSecret {
                    name,
                    servers: vec![server.clone()],
                    description: Some(value.description()),
                }),
            }
        }
    }

    fn note(&mut self, index: usize, name: &ServerName, note: String) {
        self.report.notes.push(ImportNote {
            index: as_u32(index),
            name: name.clone(),
            note,
        });
    }

    fn finish(mut self) -> ImportPlan {
        self.report.rejected.sort_by_key(|rejected| rejected.index);
        self.report.notes.sort_by_key(|note| note.index);
        let servers = self.work.servers();
        let names = self.report.names.iter().chain(&self.report.skipped_names);
        let is_disabled =
            |name: &&ServerName| servers.get(*name).is_some_and(|server| !server.operation.enabled);
        let disabled: BTreeSet<&ServerName> = names.filter(is_disabled).collect();
        let disabled_names = disabled.into_iter().cloned().collect();
        let puts = self
            .touched
            .iter()
            .filter_map(|name| servers.get(name).cloned())
            .collect();
        ImportPlan {
            change: RegistryChange { puts, ..self.change },
            secrets: self.secrets,
            report: ImportReport {
                disabled_names,
                ..self.report
            },
        }
    }
}

fn set_status(change: &mut RegistryChange, version: &str, status: OfficialStatus) {
    for record in &mut change.puts {
        let versions = Arc::make_mut(record).versions.iter_mut();
        for published in versions.filter(|published| published.manifest.version == version) {
            published.official.status = status;
        }
    }
}
