//! The changes of an import: compares its entries with the registered servers.

mod secrets;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_protocol::access::SecretName;
use troupe_protocol::server::manifest::META_IMPORTED_PACKAGE;
use troupe_protocol::server::{
    ClearText, ImportNote, ImportReport, MissingSecret, OfficialStatus, Operation, RejectedImport, Sandbox,
    ServerJson, ServerName, ServerPatch, Transport,
};
use troupe_protocol::time::Timestamp;

use super::super::draft::{self, LOCAL_NAMESPACE};
use super::super::error::RegistryError;
use super::super::record::ServerRecord;
use super::super::secrets::SecretSealer;
use super::super::state::{PublishOutcome, Registration, RegistryChange, RegistryState, updated};
use super::reimport::{
    ServerSource, differences, is_listed_by_troupe, keep_recipe_arguments, keep_upgraded_package,
    mark_imported, value_names,
};
use super::{ENTRIES_MAX, ImportItem, ParsedImport, as_u32, sandbox};
use crate::draft::derive::{self, SuppliedValues};
use crate::draft::missing::{name_values, named};
use crate::draft::seal;
use crate::proposal::{EnteredValues, SandboxLimits};
use crate::{options, server_data};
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

    fn register(&mut self, mut item: ImportItem) -> Result<(), RegistryError> {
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

    /// Takes over a changed entry of a client's file.
    fn update(&mut self, record: &ServerRecord, mut item: ImportItem) -> Result<(), RegistryError> {
        let name = record.name.clone();
        let before = record.operation.transport.as_ref();
        let value_names = value_names(&mut item.transport);
        let upgraded = keep_upgraded_package(&mut item.transport, record);
        if let Some(package) = &upgraded {
            let note = format!(
                "it keeps {package} from `troupe catalog upgrade`, until its entry names another version"
            );
            self.note(item.index, &name, note);
        }
        let mut entered = self.entered.remove(&item.index);
        if let Some(entered) = &mut entered {
            self.use_recipe(&mut item, entered, &record.operation);
        }
        let sandboxed = entered.zip(self.sandbox.clone());
        let mut sealed = self.sealed(&name, &mut item, Some(record))?;
        let latest = record.latest().map(|version| &version.manifest.description);
        let is_given = item.manifest.description != draft::local_manifest(&name, None, None).description;
        let description = Some(item.manifest.description.clone());
        let description = description.filter(|text| is_given && latest != Some(text));
        let mut changes = match &sealed.transport {
            Some(transport) => differences(before, transport),
            None => Vec::new(),
        };
        changes.extend(description.is_some().then(|| "description".to_owned()));
        if sandboxed.is_some() && record.operation.sandbox.is_none() {
            changes.push("sandbox".to_owned());
            let note = "in the sandbox, the server no longer sees the files that it has kept in its package or in the home folder of the node's user";
            item.notes.push(note.to_owned());
        }
        if !item.enabled && item.shares_values && record.operation.enabled {
            let note = match &item.tool_rules {
                Some(rules) => {
                    format!(
                        "the file switches tools off, but the import adds no access rules; unless you have done so, run {rules}"
                    )
                }
                None => format!(
                    "the file disables the server, but the import does not; run `troupe server disable {name}`"
                ),
            };
            self.note(item.index, &name, note);
        }
        let source = ServerSource::of(record, self.file.as_deref());
        let may_replace = self.replace.contains(&name);
        if changes.is_empty() {
            if source == ServerSource::UnknownFile || (may_replace && source != ServerSource::SameFile) {
                self.adopt(record, &value_names);
            }
            self.keep(&name, record, sealed);
            return Ok(());
        }
        if !may_replace && let Some(objection) = source.objection() {
            self.report.rejected.push(RejectedImport {
                index: as_u32(item.index),
                name: name.to_string(),
                reason: format!(
                    "the server of this name {objection}, and differs in: {}. To keep both, rename the entry in the file",
                    changes.join(", ")
                ),
                would_replace: Some(name),
            });
            return Ok(());
        }
        // A server that waited for a value starts when nothing is missing any more.
        let waited = before.is_some_and(|before| {
            before
                .secrets()
                .iter()
                .any(|secret| secret.account_value().is_none() && !self.vault.contains(secret))
        });
        let granted = record.operation.sandbox.clone().unwrap_or_default();
        let mut patch = ServerPatch::default();
        if let Some((entered, limits)) = &sandboxed {
            patch = sandbox::patch(&name, entered, &granted, limits, &mut item.notes);
        }
        patch.description = description;
        patch.enabled = (item.enabled && waited && sealed.unset.is_empty()).then_some(true);
        let mut change = self
            .work
            .update(&name, &patch, sealed.transport.take(), self.now)?;
        server_data::check_new_secrets(&change.puts, &sealed.secrets)?;
        let records = change.puts.iter_mut();
        for published in records.flat_map(|put| &mut Arc::make_mut(put).versions) {
            let manifest = Arc::make_mut(&mut published.manifest);
            mark_imported(manifest, &value_names, self.file.as_deref());
            if upgraded.is_none() {
                manifest.meta.remove(META_IMPORTED_PACKAGE);
            }
        }
        item.notes.insert(0, format!("changed: {}", changes.join(", ")));
        self.report.updated_names.push(name.clone());
        self.accept(&name, &item, change, sealed);
        Ok(())
    }

    /// Records that a server which equals its entry is from this file.
    fn adopt(&mut self, record: &ServerRecord, value_names: &[String]) {
        let Some(file) = self.file.as_deref() else { return };
        let mut adopted = record.clone();
        for published in &mut adopted.versions {
            mark_imported(Arc::make_mut(&mut published.manifest), value_names, Some(file));
        }
        self.work.apply(updated(adopted, self.now));
        self.touched.insert(record.name.clone());
    }

    /// A registered server gets its recipe only when it enters the sandbox, so that an administrator's later changes stay.
    fn use_recipe(&self, item: &mut ImportItem, entered: &mut EnteredValues, stored: &Operation) {
        if stored.sandbox.is_none() && self.sandbox.is_some() {
            if let Some(recipe) = &mut entered.recipe
                && stored.sharing_chosen == Some(true)
            {
                recipe.sharing = None;
            }
            sandbox::add_arguments(item, entered);
        } else if let Some(recipe) = entered.recipe.take()
            && stored.sandbox.is_some()
        {
            keep_recipe_arguments(&mut item.transport, &recipe, stored);
        }
    }

    /// Publishes another version of a registry's entry.
    fn publish(&mut self, record: &ServerRecord, mut item: ImportItem) -> Result<(), RegistryError> {
        let name = record.name.clone();
        let is_sandboxed = self.sandbox.is_some() && self.entered.contains_key(&item.index);
        if is_sandboxed && record.operation.sandbox.is_none() {
            let note =
                format!("the server stays without the sandbox; run `troupe server set {name} --sandbox`");
            self.note(item.index, &name, note);
        }
        if self.work.check_version(record, &item.manifest)? == PublishOutcome::Known {
            self.keep(&name, record, SealedEntry::default());
            return Ok(());
        }
        // The server runs what its latest version says, unless it was changed by hand.
        let before = record.operation.transport.as_ref();
        let follows = match record.latest() {
            Some(latest) => derived(&name, &latest.manifest)?.as_ref() == before,
            None => false,
        };
        let mut sealed = self.sealed(&name, &mut item, None)?;
        let mut change = self.work.publish(&name, item.manifest.clone(), self.now)?;
        let is_latest = change
            .puts
            .iter()
            .filter_map(|record| record.latest())
            .any(|latest| latest.manifest.version == item.manifest.version);
        if is_latest && follows {
            self.work.apply(change);
            let transport = sealed.transport.take();
            change = self
                .work
                .update(&name, &ServerPatch::default(), transport, self.now)?;
        } else {
            if is_latest && before.is_some() {
                let note = "the import keeps the command or URL that was set in Troupe";
                item.notes.push(note.to_owned());
            }
            sealed = SealedEntry::default();
        }
        self.report.updated_names.push(name.clone());
        self.accept(&name, &item, change, sealed);
        Ok(())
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

/// The transport that a manifest describes, as it is registered.
fn derived(name: &ServerName, manifest: &ServerJson) -> Result<Option<Transport>, RegistryError> {
    let derived = derive::transport(manifest, &SuppliedValues::default());
    let Some(mut draft) = derived.transport else {
        return Ok(None);
    };
    name_values(&mut draft, &named(&derived.missing, name)?);
    Ok(Some(seal::seal(name, draft, None)?.transport))
}

fn set_status(change: &mut RegistryChange, version: &str, status: OfficialStatus) {
    for record in &mut change.puts {
        let versions = Arc::make_mut(record).versions.iter_mut();
        for published in versions.filter(|published| published.manifest.version == version) {
            published.official.status = status;
        }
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
