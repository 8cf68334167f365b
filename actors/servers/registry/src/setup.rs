//! Servers as a setup has them, and many changes as one batch.

mod identity;
mod library_dates;

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_adapters::openapi::DescriptionStore;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::capacity::Capacity;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{
    ClearText, GrpcSource, McpGeneration, NewServer, OpenApiSource, SandboxChange, ServerEntry, ServerJson,
    ServerName, Transport, TransportKind,
};
use troupe_runtime::clock;
use troupe_store::{RecordBatch, Store, WriteError};

use crate::data_path::DataPaths;
use crate::dependents::DependentRecords;
use crate::draft::check::check_accounts;
use crate::draft::{self, DraftTransport, DraftValue, DraftValues, LOCAL_NAMESPACE, seal};
use crate::error::RegistryError;
use crate::package_change;
use crate::passed_headers;
use crate::placement;
use crate::secrets::SecretSealer;
use crate::shell::{digest_of, registration_of};
use crate::state::{RegistryChange, RegistryState, migration, unused_version};
use crate::storage::RegistryStorage;
use library_dates::LibraryDates;

/// The servers as they are after the changes in `batch`.
pub struct RegistryDraft {
    storage: RegistryStorage,
    state: RegistryState,
    dependents: DependentRecords,
    dates: LibraryDates,
    documents: DescriptionStore,
    sealer: Arc<dyn SecretSealer>,
    node: NodeId,
    /// The OpenAPI documents and gRPC descriptors of servers whose own have changed; `None` if they have none any more.
    descriptions: BTreeMap<ServerName, Option<String>>,
    pub batch: RecordBatch,
    /// As [`RegistryHandle::has_older_nodes`](crate::RegistryHandle::has_older_nodes). The caller sets it.
    pub has_older_nodes: bool,
    /// `enabled` of each server as its file last had it. The caller sets it, and stores it afterwards.
    pub enabled_in_files: BTreeMap<String, bool>,
    /// Where the result differs from what the setup says.
    pub notes: Vec<String>,
}

impl RegistryDraft {
    /// # Errors
    /// When the store cannot read the servers.
    pub async fn read(
        store: &Store,
        sealer: Arc<dyn SecretSealer>,
        capacity: Capacity,
        node: NodeId,
    ) -> Result<Self, RegistryError> {
        let mut storage = RegistryStorage::new(store);
        let mut state = storage
            .read()
            .await
            .map_err(|error| RegistryError::store(&error))?;
        state.capacity = capacity;
        Ok(Self {
            dependents: DependentRecords::new(&storage.aside),
            dates: LibraryDates::read(store, &state),
            storage,
            state,
            documents: DescriptionStore::new(store),
            sealer,
            node,
            descriptions: BTreeMap::new(),
            has_older_nodes: false,
            batch: RecordBatch::default(),
            enabled_in_files: BTreeMap::new(),
            notes: Vec::new(),
        })
    }

    pub fn entries(&self) -> impl Iterator<Item = ServerEntry> {
        self.state.servers().values().filter_map(|record| record.entry())
    }

    fn description(&self, name: &ServerName) -> Option<String> {
        let stored = || {
            self.documents
                .get(name, &digest_of(self.state.servers().get(name)?)?)
                .ok()
        };
        self.descriptions.get(name).map_or_else(stored, Clone::clone)
    }

    /// The request that registers the same server again.
    pub fn export(&self, entry: ServerEntry) -> NewServer {
        let libraries_as_of = self.dates.of(&entry);
        let ServerEntry {
            name,
            manifest,
            operation,
            ..
        } = entry;
        let mut new = NewServer {
            enabled: (!operation.enabled).then_some(false),
            labels: operation.labels,
            call_timeout_ms: operation.call_timeout_ms,
            start_timeout_ms: operation.start_timeout_ms,
            sharing: (operation.sharing_chosen == Some(true) || !operation.sharing.is_shared())
                .then_some(operation.sharing),
            pass_headers: operation.pass_headers,
            accounts: Some(operation.accounts).filter(|accounts| !accounts.are_shared()),
            token_audience: operation.token_audience,
            tool_timeouts_ms: operation.tool_timeouts_ms,
            answer_within_ms: operation.answer_within_ms,
            tool_answer_within_ms: operation.tool_answer_within_ms,
            calls_max: operation.calls_max,
            process_per_capabilities: operation.process_per_capabilities.then_some(true),
            as_is: operation.as_is.then_some(true),
            generation: operation
                .generation
                .filter(|generation| *generation != McpGeneration::Auto),
            ca_certificate: operation.ca_certificate,
            sandbox: SandboxChange::of(operation.sandbox, operation.unconfined),
            libraries_as_of,
            idle_stop_ms: operation.idle_stop_ms,
            on: operation.on,
            stateless: operation.stateless.then_some(true),
            only_caches: operation.only_caches.then_some(true),
            owners_deploy: operation.owners_deploy.then_some(true),
            replicas: operation.replicas,
            memory_bytes_max: operation.memory_bytes_max,
            origin: operation
                .origin
                .filter(|origin| origin.installed.version == manifest.version),
            ..NewServer::default()
        };
        if let Some(origin) = &mut new.origin {
            // An export has no earlier manifests.
            origin.previous = None;
        }
        if operation.transport.is_some() && is_plain(&name, &manifest) {
            new.title.clone_from(&manifest.title);
            let default = draft::local_manifest(&name, None, None).description;
            new.description =
                Some(manifest.description.clone()).filter(|description| *description != default);
        } else {
            new.manifest = Some(Box::new(ServerJson::clone(&manifest)));
        }
        match operation.transport {
            None => {}
            Some(Transport::Stdio {
                command,
                args,
                cwd,
                env,
            }) => (new.command, new.args, new.cwd, new.env) = (Some(command), args, cwd, as_written(env)),
            Some(Transport::StreamableHttp { url, headers }) => {
                (new.url, new.headers) = (Some(url), as_written(headers))
            }
            Some(Transport::Sse { url, headers }) => {
                (new.url, new.transport, new.headers) =
                    (Some(url), Some(TransportKind::Sse), as_written(headers))
            }
            Some(Transport::OpenApi {
                document,
                base_url,
                headers,
                security,
            }) => {
                new.headers = as_written(headers);
                new.openapi = Some(OpenApiSource {
                    document: self.description(&name),
                    url: document.url,
                    base_url: Some(base_url),
                    operations: Some(document.operations).filter(|operations| !operations.is_empty()),
                    security: as_written(security)
                        .into_iter()
                        .map(|(scheme, value)| (scheme, Some(value)))
                        .collect(),
                    ..OpenApiSource::default()
                });
            }
            Some(Transport::Grpc { url, headers, .. }) => {
                new.headers = as_written(headers);
                new.grpc = Some(GrpcSource {
                    url: Some(url),
                    descriptors: self.description(&name),
                    ..GrpcSource::default()
                });
            }
        }
        new
    }

    /// Completes a request with the stored OpenAPI document or gRPC descriptors, if it means those. Otherwise they have to be fetched
    /// and checked.
    pub fn reuse_description(&self, name: &str, new: &mut NewServer) -> bool {
        let Some(record) = self.state.servers().get(name) else {
            return false;
        };
        let is_stored = |text: &String| Some(DescriptionStore::digest(text)) == digest_of(record);
        match (&record.operation.transport, &mut new.openapi, &mut new.grpc) {
            (
                Some(Transport::OpenApi {
                    document,
                    base_url,
                    security,
                    ..
                }),
                Some(source),
                _,
            ) if source
                .document
                .as_ref()
                .map_or(source.url.is_some() && source.url == document.url, is_stored)
                && source.base_url.as_ref().is_none_or(|url| url == base_url)
                && source.operations.as_deref().unwrap_or_default() == document.operations
                && source.security.keys().eq(security.keys()) =>
            {
                source.document = source.document.take().or_else(|| self.description(&record.name));
                source.base_url = Some(base_url.clone());
                source.notes = document.notes.clone();
                source.document.is_some()
            }
            (
                Some(Transport::Grpc {
                    descriptors: Some(known),
                    ..
                }),
                _,
                Some(source),
            ) if source.descriptors.as_ref().is_some_and(is_stored) => {
                source.notes.clone_from(&known.notes);
                true
            }
            _ => false,
        }
    }

    /// Registers or changes a server. Its values are public, as the file is. Returns the missing secrets that keep it disabled.
    ///
    /// # Errors
    /// As when it is registered.
    pub fn put(
        &mut self,
        name: &str,
        wanted: &NewServer,
        by: &str,
    ) -> Result<Vec<SecretName>, RegistryError> {
        let named = NewServer {
            name: Some(name.to_owned()),
            ..wanted.clone()
        };
        let (mut new, _) = registration_of(named, by.to_owned(), &*self.sealer, keep_values)?;
        check_accounts(&mut new.operation, wanted.accounts)?;
        passed_headers::check(&mut new.operation)?;
        let known = self.state.servers().get(name).cloned();
        if let Some(known) = &known {
            let operation = &mut new.operation;
            let former = &known.operation;
            operation.owner = former.owner.clone();
            operation.restarted_at = former.restarted_at;
            crate::deployment::keep_code(operation, former);
            placement::follow_transport(operation, Some(former));
            if let Some(entry) = known.entry() {
                self.dates.keep_lock(operation, &entry);
            }
            if wanted.sharing.is_none() {
                operation.sharing_chosen = former.sharing_chosen.map(|_| false);
            }
            if let Some(current) = known.entry().map(|entry| entry.manifest)
                && wanted.manifest.is_none()
            {
                new.manifest.version.clone_from(&current.version);
                let has_text = wanted.title.is_some() || wanted.description.is_some();
                if !has_text && !current.name.starts_with(LOCAL_NAMESPACE) {
                    new.manifest = ServerJson::clone(&current);
                } else if new.manifest != *current {
                    new.manifest.version = unused_version(known, &current.version);
                }
            }
            // A file may have no origin, and no file has the version before the last upgrade.
            if let Some(stored) = &former.origin
                && stored.installed.version == new.manifest.version
                && wanted.origin.as_ref().is_none_or(|origin| {
                    (&origin.catalog, &origin.entry, &origin.installed)
                        == (&stored.catalog, &stored.entry, &stored.installed)
                })
            {
                new.operation.origin = Some(stored.clone());
            }
        }
        if wanted.libraries_as_of > Some(clock::now()) {
            self.notes.push(format!(
                "{name}: libraries_as_of is in the future, so an installation gets the newest libraries"
            ));
        }
        new.operation.enabled = self.enabled_after(name, wanted.enabled, new.operation.enabled);
        let mut missing = Vec::new();
        if new.operation.enabled
            && known
                .as_ref()
                .is_none_or(|known| known.operation != new.operation)
        {
            missing.extend(new.operation.transport.iter().flat_map(Transport::secrets));
            missing.retain(|secret| {
                secret.account_value().is_none()
                    && secret.source_reference().is_none()
                    && !self.sealer.contains(secret)
                    && !self.dependents.added_secrets.contains(secret.as_str())
            });
            new.operation.enabled = missing.is_empty();
        }
        let mut change = self.state.replace(new, clock::now())?;
        let paths = DataPaths {
            node: self.node,
            sealer: &*self.sealer,
            new_secrets: &[],
        };
        paths.record_in(&mut change, &self.state);
        if self.has_older_nodes {
            migration::withhold_personal_default(&mut change);
        }
        let undo_notes = package_change::record_in(&mut change, &self.state, &self.storage.aside.store);
        self.notes.extend(undo_notes.into_iter().map(|(_, note)| note));
        if let Some(record) = change
            .puts
            .first()
            .filter(|record| digest_of(record) != known.as_deref().and_then(digest_of))
        {
            self.descriptions.insert(
                record.name.clone(),
                draft::description_in(wanted.openapi.as_ref(), wanted.grpc.as_ref()),
            );
        }
        self.take(name, change)?;
        Ok(missing)
    }

    /// Whether a server is enabled by a table with this `enabled`. A stop by a command lasts until the file changes to `true`.
    fn enabled_after(&mut self, name: &str, stated: Option<bool>, would_run: bool) -> bool {
        // A table that is incomplete disables its server, too.
        let stated = if would_run { stated } else { Some(false) };
        let former = match stated {
            Some(stated) => self.enabled_in_files.insert(name.to_owned(), stated),
            None => self.enabled_in_files.remove(name),
        };
        let known = self.state.servers().get(name);
        let is_stopped = known.is_some_and(|known| !known.operation.enabled) && former != Some(false);
        let is_lifted = stated == Some(true) && former != Some(true);
        if would_run && is_stopped && !is_lifted {
            self.notes.push(format!(
                "servers.{name}: the server was disabled outside the files, and stays so until `troupe server enable {name}`"
            ));
            return false;
        }
        would_run
    }

    /// # Errors
    /// When there is no such server.
    pub fn remove(&mut self, name: &ServerName) -> Result<(), RegistryError> {
        let mut change = self.state.remove(name, clock::now())?;
        change.dropped_secrets.push(seal::login_secret(name)?);
        self.descriptions.insert(name.clone(), None);
        self.take(name.as_str(), change)
    }

    fn take(&mut self, name: &str, change: RegistryChange) -> Result<(), RegistryError> {
        let former = self
            .state
            .servers()
            .get(name)
            .and_then(|record| record.operation.transport.clone());
        for batch in self.dependents.follow(&self.state, &change)?.into_values() {
            self.batch.append(batch);
        }
        let parts = self.storage.parts(&self.state, &change, BTreeMap::new());
        for part in parts.map_err(|error| RegistryError::store(&error))? {
            // The guards of parts assume that they are written one by one.
            self.batch.changes.extend(part.batch.changes);
        }
        // Another server of the files, or their earlier version, may need a secret that was named.
        let named = former.iter().flat_map(Transport::secrets).collect::<Vec<_>>();
        for secret in change
            .dropped_secrets
            .iter()
            .filter(|secret| !named.contains(secret))
        {
            self.batch.append(self.sealer.forget(secret));
        }
        self.state.apply(change);
        Ok(())
    }

    /// Stores the new descriptions, to which no server refers yet. Returns the guards that the batch needs.
    ///
    /// # Errors
    /// When a write fails.
    pub async fn store_descriptions(&self) -> Result<RecordBatch, WriteError> {
        let mut guards = RecordBatch::default();
        for (name, text) in &self.descriptions {
            if let Some(text) = text {
                guards.append(self.documents.put(name, text).await?);
            }
        }
        Ok(guards)
    }

    /// After the batch is written, removes the descriptions that it has replaced.
    ///
    /// # Errors
    /// When a write fails.
    pub async fn forget_former_descriptions(&self) -> Result<(), WriteError> {
        for (name, text) in &self.descriptions {
            self.documents
                .forget_others(name, text.as_deref().map(DescriptionStore::digest).as_deref())
                .await?;
        }
        Ok(())
    }
}

/// Whether a manifest has nothing but a title and a description.
fn is_plain(name: &ServerName, manifest: &ServerJson) -> bool {
    let plain = draft::local_manifest(name, manifest.title.clone(), Some(manifest.description.clone()));
    *manifest
        == ServerJson {
            version: manifest.version.clone(),
            ..plain
        }
}

fn keep_values(transport: &mut DraftTransport) {
    let keep = |values: &mut DraftValues| {
        for value in values.values_mut() {
            if let DraftValue::Seal(text) = value {
                *value = DraftValue::Keep(SecretTemplate::literal(text.expose()));
            }
        }
    };
    keep(transport.values_mut());
    if let DraftTransport::OpenApi { security, .. } = transport {
        keep(security);
    }
}

fn as_written(values: BTreeMap<String, SecretTemplate>) -> BTreeMap<String, ClearText> {
    let text_of = |template: SecretTemplate| match template.as_str() {
        text if SecretTemplate::is_meant_by(text) => ClearText::from(text),
        text => text.replace("$$", "$").into(),
    };
    values
        .into_iter()
        .map(|(name, template)| (name, text_of(template)))
        .collect()
}
