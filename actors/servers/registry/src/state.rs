//! The registry's decisions, without a store, a vault or a clock.
//!
//! Each decision looks at what is registered and answers with a [`RegistryChange`]: what is to be stored, and which secrets
//! go. Nothing has happened until the change was stored and is given to [`RegistryState::apply`].
//! `migration` gives a server of an earlier format today's defaults.

pub(crate) mod accompanying;
pub(crate) mod migration;
pub(crate) mod way_back;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_outbound::ConnectOptions;
use troupe_protocol::access::SecretName;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::error::Code;
use troupe_protocol::server::catalog::SetupInput;
use troupe_protocol::server::validate::breaks_line;
use troupe_protocol::server::{
    ClearText, Libraries, Operation, ServerJson, ServerName, ServerPatch, Transport,
};
use troupe_protocol::time::Timestamp;

use crate::draft::check::{check_accounts, replace_transport};
use crate::draft::{LOCAL_NAMESPACE, seal};
use crate::error::RegistryError;
use crate::options;
use crate::placement::{self};
use crate::record::{DeletedServer, PublishedVersion, RecordAssembler, ServerRecord, version};
use crate::{package_locks, passed_headers, server_data};

/// Removed servers that are remembered for clients that follow the registry.
pub(crate) const DELETED_MAX: usize = 1_000;

/// A server to register, its secrets sealed.
#[derive(Debug, Clone)]
pub(crate) struct Registration {
    pub name: ServerName,
    pub manifest: ServerJson,
    pub operation: Operation,
}

/// A change of the registry.
#[derive(Debug, Default)]
pub(crate) struct RegistryChange {
    /// Servers that are new or changed.
    pub puts: Vec<Arc<ServerRecord>>,
    pub removes: Vec<ServerName>,
    /// New records of removed servers.
    pub remembers: Vec<Arc<DeletedServer>>,
    /// Names in manifests of removed servers that are forgotten.
    pub forgets: Vec<String>,
    /// Secrets that nothing refers to afterwards.
    pub dropped_secrets: Vec<SecretName>,
}

impl RegistryChange {
    /// Whether it changes nothing.
    pub fn is_empty(&self) -> bool {
        self.puts.is_empty()
            && self.removes.is_empty()
            && self.remembers.is_empty()
            && self.forgets.is_empty()
    }
}

/// What publishing a manifest would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PublishOutcome {
    /// The version is there with the same content.
    Known,
    /// The version is new.
    New,
}

/// Everything that is registered. A clone shares the records.
#[derive(Debug, Clone, Default)]
pub(crate) struct RegistryState {
    servers: BTreeMap<ServerName, Arc<ServerRecord>>,
    by_manifest: BTreeMap<String, ServerName>,
    deleted: BTreeMap<String, Arc<DeletedServer>>,
    /// The folders of renamed and removed servers, which a new server of that name must not use.
    pub taken_folders: BTreeSet<String>,
    /// The names of virtual servers. A new server with one of them would get its allow rules and keys.
    pub virtual_names: BTreeSet<String>,
    /// The settings of this node.
    pub capacity: Capacity,
}

impl RegistryState {
    /// The state that stored records make up.
    pub fn from_records(assembly: RecordAssembler) -> Self {
        let (servers, deleted) = assembly.finish();
        let mut state = Self::default();
        state.apply(RegistryChange {
            puts: servers.into_iter().map(Arc::new).collect(),
            remembers: deleted.into_iter().map(Arc::new).collect(),
            ..RegistryChange::default()
        });
        state
    }

    pub fn servers(&self) -> &BTreeMap<ServerName, Arc<ServerRecord>> {
        &self.servers
    }

    pub fn deleted(&self) -> &BTreeMap<String, Arc<DeletedServer>> {
        &self.deleted
    }

    pub fn get(&self, name: &ServerName) -> Result<&Arc<ServerRecord>, RegistryError> {
        if name.is_builtin() {
            return Err(RegistryError::BuiltIn);
        }
        self.servers.get(name).ok_or_else(|| RegistryError::NotFound {
            name: name.to_string(),
        })
    }

    /// The server that has manifests of this name.
    pub fn by_manifest_name(&self, manifest_name: &str) -> Option<&Arc<ServerRecord>> {
        self.by_manifest
            .get(manifest_name)
            .and_then(|name| self.servers.get(name))
    }

    /// Whether a server of this name and manifest may be registered.
    pub fn check_new(&self, name: &ServerName, manifest_name: &str) -> Result<(), RegistryError> {
        if name.is_builtin() {
            return Err(RegistryError::BuiltIn);
        }
        if self.servers.contains_key(name) {
            return Err(RegistryError::Exists { name: name.clone() });
        }
        if self.virtual_names.contains(name.as_str()) {
            return Err(RegistryError::NameOfVirtualServer { name: name.clone() });
        }
        if let Some(owner) = self.by_manifest.get(manifest_name) {
            return Err(RegistryError::ManifestTaken {
                manifest_name: manifest_name.to_owned(),
                name: owner.clone(),
            });
        }
        let max = self.capacity.servers_max;
        if self.servers.len() >= max {
            return Err(RegistryError::Limit(format!(
                "the limit of {max} servers is reached; remove unused servers with `troupe server \
                 remove NAME`, or raise capacity.servers_max"
            )));
        }
        Ok(())
    }

    pub fn register(&self, mut new: Registration, now: Timestamp) -> Result<RegistryChange, RegistryError> {
        new.operation.sharing_chosen = new.operation.sharing_chosen.or(Some(false));
        check_accounts(&mut new.operation, None)?;
        passed_headers::check(&mut new.operation)?;
        placement::follow_transport(&mut new.operation, None);
        self.check_new(&new.name, &new.manifest.name)?;
        server_data::check_command(&new.name, &new.operation)?;
        if self.taken_folders.contains(new.name.as_str()) {
            new.operation.folder = Some(format!("{}.{}", new.name, now.unix_ms()));
            // A node that has missed the former server's end still has its process.
            request_restart(&mut new.operation, now);
        }
        let mut change = RegistryChange::default();
        if self.deleted.contains_key(&new.manifest.name) {
            change.forgets.push(new.manifest.name.clone());
        }
        change.puts.push(Arc::new(new_record(new, now)));
        Ok(change)
    }

    /// What publishing this manifest for a server would do.
    pub fn check_version(
        &self,
        record: &ServerRecord,
        manifest: &ServerJson,
    ) -> Result<PublishOutcome, RegistryError> {
        if record.manifest_name() != manifest.name {
            let expected = record.manifest_name().to_owned();
            return Err(RegistryError::OtherManifest {
                given: manifest.name.clone(),
                expected,
            });
        }
        match record
            .versions
            .iter()
            .find(|published| published.manifest.version == manifest.version)
        {
            Some(published) if *published.manifest == *manifest => Ok(PublishOutcome::Known),
            Some(_) => Err(RegistryError::VersionExists {
                manifest_name: manifest.name.clone(),
                version: manifest.version.clone(),
            }),
            None => Ok(PublishOutcome::New),
        }
    }

    /// Publishes a version of a registered server.
    pub fn publish(
        &self,
        name: &ServerName,
        manifest: ServerJson,
        now: Timestamp,
    ) -> Result<RegistryChange, RegistryError> {
        let mut record = ServerRecord::clone(self.get(name)?);
        if self.check_version(&record, &manifest)? == PublishOutcome::Known {
            return Ok(RegistryChange::default());
        }
        push_version(&mut record, manifest, now);
        Ok(updated(record, now))
    }

    /// Changes a server. `transport` is the transport after the patch, its secrets sealed, when the patch touches it.
    pub fn update(
        &self,
        name: &ServerName,
        patch: &ServerPatch,
        transport: Option<Transport>,
        now: Timestamp,
    ) -> Result<RegistryChange, RegistryError> {
        let before = self.get(name)?;
        let mut record = ServerRecord::clone(before);
        if let Some(manifest) = patched_manifest(&record, patch)? {
            manifest.validate()?;
            if self.check_version(&record, &manifest)? == PublishOutcome::New {
                push_version(&mut record, manifest, now);
            }
        }
        let operation = &mut record.operation;
        if let Some(transport) = transport {
            replace_transport(operation, transport);
        }
        if !package_locks::installs_the_same(operation, &before.operation) {
            operation.libraries = Libraries::default();
            operation.last_upgrade = None;
        }
        let options = ConnectOptions::of(operation);
        options::apply(operation, patch)?;
        check_accounts(operation, patch.accounts)?;
        passed_headers::check(operation)?;
        placement::follow_transport(operation, Some(&before.operation));
        if ConnectOptions::of(operation) != options {
            request_restart(operation, now);
        }
        if let Some(enabled) = patch.enabled {
            operation.enabled = enabled;
        }
        if operation.enabled && operation.transport.is_none() {
            return Err(RegistryError::NoTransport {
                name: name.to_string(),
            });
        }
        self.finish_change(record, now)
    }

    /// Ends every change of settings, whatever way it came by: checks the result, and drops the secrets that it no longer needs.
    fn finish_change(
        &self,
        mut record: ServerRecord,
        now: Timestamp,
    ) -> Result<RegistryChange, RegistryError> {
        server_data::check_fits_sandbox(&record.name, &record.operation)?;
        let mut dropped = std::mem::replace(
            &mut record.own_secrets,
            seal::own_secrets(&record.name, &record.operation),
        );
        dropped.retain(|secret| !record.own_secrets.contains(secret));
        Ok(RegistryChange {
            dropped_secrets: self.unshared(&record.name, dropped),
            ..updated(record, now)
        })
    }

    /// Registers a server from a catalogue, or changes its version.
    pub fn install(
        &self,
        installation: &Installation,
        now: Timestamp,
    ) -> Result<RegistryChange, RegistryError> {
        let name = installation.name.clone();
        let mut operation = installation.operation.clone();
        let mut manifest = installation.manifest.clone();
        let Some(revision) = installation.replaces_revision else {
            // An entry can be installed several times.
            if self.by_manifest.contains_key(&manifest.name) {
                manifest.name = format!("catalog/{name}");
            }
            return self.register(
                Registration {
                    name,
                    manifest,
                    operation,
                },
                now,
            );
        };
        let mut record = ServerRecord::clone(self.get(&name)?);
        if record.revision != revision {
            let detail = format!("server {name} was changed during the upgrade; retry");
            return Err(RegistryError::Store {
                code: Code::WriteConflict,
                detail,
            });
        }
        record.manifest_name().clone_into(&mut manifest.name);
        record
            .versions
            .retain(|known| known.manifest.version != manifest.version);
        push_version(&mut record, manifest, now);
        operation.restarted_at = record.operation.restarted_at;
        request_restart(&mut operation, now);
        placement::follow_transport(&mut operation, Some(&record.operation));
        passed_headers::check(&mut operation)?;
        record.operation = operation;
        self.finish_change(record, now)
    }

    /// Gives a server this manifest and these settings, or registers it. An empty change if it has them.
    pub fn replace(&self, mut new: Registration, now: Timestamp) -> Result<RegistryChange, RegistryError> {
        let Some(known) = self.servers.get(&new.name) else {
            return self.register(new, now);
        };
        placement::follow_transport(&mut new.operation, Some(&known.operation));
        let mut record = ServerRecord::clone(known);
        if record.entry().is_none_or(|entry| *entry.manifest != new.manifest) {
            if let Err(error @ RegistryError::OtherManifest { .. }) =
                self.check_version(&record, &new.manifest)
            {
                return Err(error);
            }
            // The latest version is the one in use.
            let version = &new.manifest.version;
            record.versions.retain(|known| {
                known.manifest.version != *version
                    && version::compare_versions(&known.manifest.version, version).is_le()
            });
            push_version(&mut record, new.manifest, now);
        } else if new.operation == record.operation {
            return Ok(RegistryChange::default());
        }
        if ConnectOptions::of(&new.operation) != ConnectOptions::of(&record.operation) {
            request_restart(&mut new.operation, now);
        }
        record.operation = new.operation;
        self.finish_change(record, now)
    }

    /// Requests a restart of an enabled server.
    pub fn restart(&self, name: &ServerName, now: Timestamp) -> Result<RegistryChange, RegistryError> {
        let mut record = ServerRecord::clone(self.get(name)?);
        if !record.operation.enabled {
            return Err(RegistryError::Disabled { name: name.clone() });
        }
        request_restart(&mut record.operation, now);
        Ok(updated(record, now))
    }

    /// Removes a server; its versions stay listed as deleted.
    pub fn remove(&self, name: &ServerName, now: Timestamp) -> Result<RegistryChange, RegistryError> {
        let record = self.get(name)?;
        Ok(RegistryChange {
            puts: Vec::new(),
            removes: vec![name.clone()],
            remembers: vec![Arc::new(DeletedServer::of(record, now))],
            forgets: self.oldest_deleted().map(str::to_owned).into_iter().collect(),
            dropped_secrets: self.unshared(name, record.own_secrets.clone()),
        })
    }

    /// Of a server's secrets those to which no other server refers: servers of one file share the values of its placeholders.
    fn unshared(&self, name: &ServerName, mut secrets: Vec<SecretName>) -> Vec<SecretName> {
        for other in self.servers.values().filter(|other| other.name != *name) {
            if secrets.is_empty() {
                break;
            }
            let used = other.operation.transport.as_ref().map(Transport::secrets);
            secrets.retain(|secret| !used.iter().flatten().any(|used| used == secret));
        }
        secrets
    }

    /// What must be forgotten for one more removed server to be remembered.
    fn oldest_deleted(&self) -> Option<&str> {
        if self.deleted.len() < DELETED_MAX {
            return None;
        }
        let oldest = self.deleted.iter().min_by_key(|(_, deleted)| deleted.deleted_at);
        oldest.map(|(manifest_name, _)| manifest_name.as_str())
    }

    /// What makes this state the other.
    pub fn difference(&self, now: &Self) -> RegistryChange {
        let is_new = |record: &&Arc<ServerRecord>| self.servers.get(&record.name) != Some(*record);
        let is_gone = |name: &&ServerName| !now.servers.contains_key(*name);
        RegistryChange {
            puts: now.servers.values().filter(is_new).cloned().collect(),
            removes: self.servers.keys().filter(is_gone).cloned().collect(),
            ..self.difference_of_deleted(now)
        }
    }

    /// What makes what is remembered of removed servers the other's.
    pub fn difference_of_deleted(&self, now: &Self) -> RegistryChange {
        let is_new =
            |deleted: &&Arc<DeletedServer>| self.deleted.get(deleted.manifest_name()) != Some(*deleted);
        let is_gone = |name: &&String| !now.deleted.contains_key(*name);
        RegistryChange {
            remembers: now.deleted.values().filter(is_new).cloned().collect(),
            forgets: self.deleted.keys().filter(is_gone).cloned().collect(),
            ..RegistryChange::default()
        }
    }

    /// Takes a stored change into account.
    pub fn apply(&mut self, change: RegistryChange) {
        for manifest_name in &change.forgets {
            self.deleted.remove(manifest_name);
        }
        for name in &change.removes {
            if let Some(record) = self.servers.remove(name) {
                self.by_manifest.remove(record.manifest_name());
            }
        }
        for deleted in change.remembers {
            self.deleted.insert(deleted.manifest_name().to_owned(), deleted);
        }
        for record in change.puts {
            self.taken_folders.extend(record.operation.folder.clone());
            if let Some(before) = self.servers.get(&record.name) {
                self.by_manifest.remove(before.manifest_name());
            }
            self.by_manifest
                .insert(record.manifest_name().to_owned(), record.name.clone());
            self.servers.insert(record.name.clone(), record);
        }
    }
}

fn new_record(new: Registration, now: Timestamp) -> ServerRecord {
    let own_secrets = seal::own_secrets(&new.name, &new.operation);
    let mut record = ServerRecord {
        name: new.name,
        operation: new.operation,
        own_secrets,
        revision: 1,
        created_at: now,
        updated_at: now,
        versions: vec![PublishedVersion::new(new.manifest, now)],
    };
    record.mark_latest(now);
    record
}

fn push_version(record: &mut ServerRecord, manifest: ServerJson, now: Timestamp) {
    record.versions.push(PublishedVersion::new(manifest, now));
    record.mark_latest(now);
    record.forget_old_versions();
}

pub(crate) fn request_restart(operation: &mut Operation, now: Timestamp) {
    // Later than the last request, whatever the clocks of the nodes say.
    let after_last = operation
        .restarted_at
        .map(|last| Timestamp::from_unix_ms(last.unix_ms() + 1));
    operation.restarted_at = after_last.max(Some(now));
}

pub(crate) fn updated(mut record: ServerRecord, now: Timestamp) -> RegistryChange {
    record.revision += 1;
    record.updated_at = now;
    RegistryChange {
        puts: vec![Arc::new(record)],
        ..RegistryChange::default()
    }
}

/// The manifest that a patch publishes, if it does.
fn patched_manifest(record: &ServerRecord, patch: &ServerPatch) -> Result<Option<ServerJson>, RegistryError> {
    let changes_text = patch.title.is_some() || patch.description.is_some();
    let text_field = if patch.title.is_some() {
        "title"
    } else {
        "description"
    };
    if let Some(manifest) = &patch.manifest {
        if changes_text {
            let detail = "cannot be combined with `manifest`; set the text in the manifest";
            return Err(RegistryError::field(text_field, detail));
        }
        return Ok(Some((**manifest).clone()));
    }
    if !changes_text {
        return Ok(None);
    }
    let Some(latest) = record.latest() else {
        return Ok(None);
    };
    if !record.manifest_name().starts_with(LOCAL_NAMESPACE) {
        let detail =
            "is part of a published manifest; to change the text, publish a new version of the manifest";
        return Err(RegistryError::field(text_field, detail));
    }
    let mut manifest = (*latest.manifest).clone();
    // A stored title may have several lines.
    manifest.title = manifest.title.map(|title| title.replace(breaks_line, " "));
    if let Some(title) = &patch.title {
        manifest.title = Some(title.clone()).filter(|title| !title.is_empty());
    }
    if let Some(description) = &patch.description {
        manifest.description.clone_from(description);
    }
    if manifest == *latest.manifest {
        return Ok(None);
    }
    manifest.version = unused_version(record, &manifest.version);
    Ok(Some(manifest))
}

pub(super) fn unused_version(record: &ServerRecord, version: &str) -> String {
    let used: BTreeSet<&str> = record
        .versions
        .iter()
        .map(|published| published.manifest.version.as_str())
        .collect();
    let mut next = version::next_patch(version);
    while used.contains(next.as_str()) {
        next = version::next_patch(&next);
    }
    next
}

#[cfg(test)]
pub(crate) mod tests;

/// A server that is ready to be tested and saved.
#[derive(Debug, Clone)]
pub struct Installation {
    pub name: ServerName,
    pub operation: Operation,
    /// The secrets to store with it.
    pub secrets: Vec<(SecretName, ClearText)>,
    /// Required inputs without a value. The server must not be saved with any.
    pub missing: Vec<SetupInput>,
    pub accompanying: accompanying::AccompanyingRecords,
    pub(super) manifest: ServerJson,
    /// For an upgrade: the revision of the server on which it is based.
    pub(super) replaces_revision: Option<u64>,
}
