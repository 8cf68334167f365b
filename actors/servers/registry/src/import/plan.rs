//! The changes of an import: compares its entries with the registered servers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use secrecy::SecretString;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::{
    ClearText, ImportNote, ImportReport, MissingSecret, OfficialStatus, Operation, RejectedImport, Sandbox,
    ServerJson, ServerName, ServerPatch, Transport,
};
use troupe_protocol::time::Timestamp;

use super::super::draft::{self, DraftTransport, DraftValue, LOCAL_NAMESPACE};
use super::super::error::RegistryError;
use super::super::record::ServerRecord;
use super::super::secrets::SecretSealer;
use super::super::state::{PublishOutcome, Registration, RegistryChange, RegistryState};
use super::reimport::{
    differences, is_imported, is_listed_by_troupe, keep_added_values, mark_imported, value_names,
};
use super::{ENTRIES_MAX, ImportItem, ParsedImport, as_u32, sandbox};
use crate::draft::derive::{self, SuppliedValues};
use crate::draft::missing::{MissingValue, fill_own_variables, name_values, named};
use crate::draft::seal;
use crate::process;
use crate::proposal::EnteredValues;

/// What an import does.
pub(crate) struct ImportPlan {
    pub change: RegistryChange,
    pub secrets: Vec<(SecretName, ClearText)>,
    pub report: ImportReport,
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
        replace: read.replace,
        sandboxed: read.sandboxed,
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
    /// Servers that were registered by hand and may be replaced.
    replace: Vec<ServerName>,
    sandboxed: BTreeMap<usize, EnteredValues>,
    touched: BTreeSet<ServerName>,
    change: RegistryChange,
    secrets: Vec<(SecretName, ClearText)>,
    report: ImportReport,
}

/// A missing value and the secret that is to hold it.
type UnsetSecret = (MissingValue, SecretName);

/// The transport of an entry without its secrets.
#[derive(Default)]
struct SealedEntry {
    transport: Option<Transport>,
    /// Secrets to encrypt.
    secrets: Vec<(SecretName, ClearText)>,
    /// Secrets that the user has to set.
    unset: Vec<UnsetSecret>,
    /// Placeholders whose values other servers of the file share.
    shared: Vec<(String, SecretName)>,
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
        let mut sealed = self.sealed(&name, &mut item, None)?;
        let is_complete = sealed.transport.is_some() && sealed.unset.is_empty();
        let mut operation = Operation {
            enabled: item.enabled && is_complete,
            transport: sealed.transport.take(),
            labels: std::mem::take(&mut item.labels),
            owner: self.owner.to_owned(),
            ..Operation::default()
        };
        if let Some(entered) = self.sandboxed.get(&item.index) {
            let change = sandbox::change(&name, entered, &Sandbox::default(), &mut item.notes);
            process::change(&mut operation, Some(&change), None)?;
        }
        let mut manifest = item.manifest.clone();
        if manifest.name.starts_with(LOCAL_NAMESPACE) {
            mark_imported(&mut manifest, &value_names);
        }
        let registration = Registration {
            name: name.clone(),
            manifest,
            operation,
        };
        let change = self.work.register(registration, self.now)?;
        self.accept(&name, &item, change, sealed);
        Ok(())
    }

    /// Takes over a changed entry of a client's file.
    fn update(&mut self, record: &ServerRecord, mut item: ImportItem) -> Result<(), RegistryError> {
        let name = record.name.clone();
        let before = record.operation.transport.as_ref();
        let value_names = value_names(&mut item.transport);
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
        let entered = self.sandboxed.remove(&item.index);
        if entered.is_some() && record.operation.sandbox.is_none() {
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
        if changes.is_empty() {
            self.keep(&name, record, sealed);
            return Ok(());
        }
        if !is_imported(record) && !self.replace.contains(&name) {
            let note = format!(
                "not imported, because a server of this name was added manually and differs in: {}. To replace the \
                 server, import with --replace {name}. To keep both, rename the server in the file",
                changes.join(", ")
            );
            self.note(item.index, &name, note);
            self.report.skipped += 1;
            self.report.skipped_names.push(name);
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
        let patch = ServerPatch {
            description,
            sandbox: entered.map(|entered| sandbox::change(&name, &entered, &granted, &mut item.notes)),
            enabled: (item.enabled && waited && sealed.unset.is_empty()).then_some(true),
            ..ServerPatch::default()
        };
        let mut change = self
            .work
            .update(&name, &patch, sealed.transport.take(), self.now)?;
        let records = change.puts.iter_mut();
        for published in records.flat_map(|put| &mut Arc::make_mut(put).versions) {
            mark_imported(Arc::make_mut(&mut published.manifest), &value_names);
        }
        item.notes.insert(0, format!("changed: {}", changes.join(", ")));
        self.report.updated_names.push(name.clone());
        self.accept(&name, &item, change, sealed);
        Ok(())
    }

    /// Publishes another version of a registry's entry.
    fn publish(&mut self, record: &ServerRecord, mut item: ImportItem) -> Result<(), RegistryError> {
        let name = record.name.clone();
        if self.sandboxed.contains_key(&item.index) && record.operation.sandbox.is_none() {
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

    /// Splits the secrets off an entry, and names the missing ones.
    fn sealed(
        &self,
        name: &ServerName,
        item: &mut ImportItem,
        record: Option<&ServerRecord>,
    ) -> Result<SealedEntry, RegistryError> {
        let Some(mut draft) = item.transport.take() else {
            return Ok(SealedEntry::default());
        };
        let mut values = named(&item.missing, name)?;
        if item.shares_values {
            for (value, secret) in &mut values {
                if value.is_shared()
                    && let Some(shared) = self.shared_values.get(&value.key())
                {
                    *secret = shared.clone();
                }
            }
        }
        name_values(&mut draft, &values);
        if let Some(before) = record.and_then(|record| record.operation.transport.as_ref()) {
            self.keep_secrets(&mut draft, before);
        }
        if let Some(record) = record {
            keep_added_values(&mut draft, record);
        }
        let revision = record.map(|record| record.revision + 1);
        let sealing = seal::seal(name, draft, revision)?;
        let mut transport = sealing.transport;
        if transport.has_clear_credentials() {
            let (place, option) = match transport {
                Transport::Stdio { .. } => ("command line", "-- COMMAND ARGUMENTS"),
                _ => ("URL", "--url URL"),
            };
            item.notes.push(format!(
                "the {place} seems to contain a credential, which is stored unencrypted; to encrypt it, run `troupe secret set NAME` and \
                 `troupe server set {name} {option}` with `${{secret:NAME}}` in place of the value"
            ));
        }
        fill_own_variables(&mut transport);
        let needed = transport.secrets();
        let is_unset = |secret: &SecretName| {
            let is_sealed = sealing.secrets.iter().any(|(sealed, _)| sealed == secret);
            needed.contains(secret) && !is_sealed && !self.vault.contains(secret)
        };
        let shared = values
            .iter()
            .filter(|(value, _)| item.shares_values && value.is_shared());
        let shared = shared
            .map(|(value, secret)| (value.key(), secret.clone()))
            .collect();
        let unset = values.into_iter().filter(|(_, secret)| is_unset(secret));
        let unset = unset.map(|(value, secret)| (value.clone(), secret)).collect();
        Ok(SealedEntry {
            transport: Some(transport),
            secrets: sealing.secrets,
            unset,
            shared,
        })
    }

    /// Keeps values that the vault has already, so that only changed ones are encrypted again. A placeholder does not
    /// replace a value that the user has set since.
    fn keep_secrets(&self, draft: &mut DraftTransport, before: &Transport) {
        let values = draft.values_mut();
        for (name, template) in before.templates() {
            let Some(value) = values.get_mut(name) else {
                continue;
            };
            let secrets = template.secrets();
            let is_same = match (&*value, secrets.as_slice()) {
                (DraftValue::Seal(text), [secret]) => {
                    *template == SecretTemplate::of_secret(secret)
                        && self.vault.has_value(secret, &SecretString::from(text.expose()))
                }
                (DraftValue::Seal(_), _) => false,
                (DraftValue::Keep(given), _) => {
                    let is_open = given.secrets().iter().any(|secret| !self.vault.contains(secret));
                    is_open && secrets.iter().all(|secret| self.vault.contains(secret))
                }
            };
            if is_same {
                *value = DraftValue::Keep(template.clone());
            }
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
