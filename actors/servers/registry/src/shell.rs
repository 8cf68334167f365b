//! The registry's actor: performs what [`super::state`] decides.

mod importing;
mod planning;
mod registration;
mod take_back;

use std::sync::Arc;

use secrecy::SecretString;
use serde_json::json;
use troupe_adapters::openapi::DescriptionStore;
use troupe_protocol::access::SecretName;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{ClearText, NewServer, ServerEntry, ServerName, ServerPatch, Transport};
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_store::replicated::nudge;
use troupe_store::{Store, StoreError, WriteError, retry_on_conflict};

use self::planning::{PlannedChange, plan_update};
use self::registration::Secrets;
pub(super) use self::registration::registration_of;
use crate::data_path::DataPaths;
use crate::dependents::DependentRecords;
use crate::draft::{self, seal};
use crate::error::RegistryError;
use crate::messages::{
    MAILBOX_MESSAGES_MAX, RegistryContext, RegistryEvent, RegistryHandle, RegistryMessage,
};
use crate::record::ServerRecord;
use crate::secrets::SecretSealer;
use crate::state::accompanying::{AccompanyingRecords, RecordsByServer};
use crate::state::migration::UseSoFar;
use crate::state::{RegistryChange, RegistryState, migration};
use crate::storage::{ChangePart, RegistryStorage, StoredChanges};
use crate::view::RegistryView;
use crate::{Installation, package_change, server_data, virtual_servers};

/// The registry at `node/registry`: how to start it, and its handle.
///
/// # Errors
/// When its records cannot be read.
pub fn child(
    system: &System,
    store: &Store,
    sealer: Arc<dyn SecretSealer>,
    capacity: Capacity,
    node: NodeId,
) -> Result<(ChildSpec, RegistryHandle), StoreError> {
    let mailbox = Mailbox::new(system, ActorPath::new("node/registry"), MAILBOX_MESSAGES_MAX);
    let (handle, shared) = RegistryHandle::new(mailbox.clone(), store.clone(), Arc::clone(&sealer), node);
    // Actors start side by side. Those that clean up would take an empty view for the removal of all servers.
    let mut stored = RegistryStorage::new(store).read_servers()?;
    stored.capacity = capacity;
    shared
        .view
        .store(Arc::new(RegistryView::new(&stored, &RegistryView::default())));
    let store = store.clone();
    let spec = ChildSpec::actor(mailbox, move || RegistryActor {
        state: RegistryState::default(),
        storage: RegistryStorage::new(&store),
        documents: DescriptionStore::new(&store),
        sealer: Arc::clone(&sealer),
        shared: Arc::clone(&shared),
        capacity,
        node,
    });
    Ok((spec, handle))
}

/// The one writer of the registry at its node.
pub struct RegistryActor {
    state: RegistryState,
    storage: RegistryStorage,
    documents: DescriptionStore,
    sealer: Arc<dyn SecretSealer>,
    shared: Arc<RegistryContext>,
    capacity: Capacity,
    node: NodeId,
}

impl Actor for RegistryActor {
    type Message = RegistryMessage;
    const KIND: &'static str = "registry";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let nudges = nudge(self.storage.nudges(), ctx.mailbox().clone(), || {
            RegistryMessage::CatchUp
        });
        ctx.spawn("follow the replicated servers", nudges);
        self.state = self.storage.read().await?;
        self.state.capacity = self.capacity;
        // Readers read again, because the servers may have changed since the last view.
        let count = u32::try_from(self.state.servers().len()).unwrap_or(u32::MAX);
        self.publish((count > 0).then_some(RegistryEvent::Imported { count }));
        Ok(())
    }

    async fn handle(&mut self, message: RegistryMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {
            RegistryMessage::Register {
                new,
                owner,
                accompanying,
                reply,
            } => reply.send(self.register(*new, owner, &accompanying).await),
            RegistryMessage::Install { installation, reply } => reply.send(self.install(&installation).await),
            RegistryMessage::Update { name, patch, reply } => reply.send(self.update(&name, *patch).await),
            RegistryMessage::CheckUpdate { name, patch, reply } => {
                let planned = plan_update(&self.state, &name, &patch, &*self.sealer);
                reply.send(planned.and_then(|planned| {
                    server_data::check_new_secrets(&planned.change.puts, &planned.secrets)
                }));
            }
            RegistryMessage::TakeBack { way_back, reply } => reply.send(self.take_back(&way_back).await),
            RegistryMessage::Restart { name, reply } => reply.send(self.restart(&name).await),
            RegistryMessage::Migrate {
                name,
                home,
                use_so_far,
                reply,
            } => reply.send(self.migrate(&name, home, use_so_far).await),
            RegistryMessage::Publish {
                name,
                manifest,
                reply,
            } => {
                let patch = ServerPatch {
                    manifest: Some(manifest),
                    ..ServerPatch::default()
                };
                reply.send(self.update(&name, patch).await);
            }
            RegistryMessage::Remove { name, reply } => reply.send(self.remove(&name).await),
            RegistryMessage::Import {
                source,
                context,
                owner,
                reply,
            } => reply.send(self.import(*source, context, &owner).await),
            RegistryMessage::CatchUp => {
                self.refresh().await?;
            }
            RegistryMessage::Refresh { reply } => {
                self.refresh().await?;
                reply.send(Ok(()));
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let servers = self.state.servers();
        let enabled = servers.values().filter(|record| record.operation.enabled).count();
        let versions: usize = servers.values().map(|record| record.versions.len()).sum();
        json!({
            "servers": servers.len(),
            "enabled": enabled,
            "versions": versions,
            "removed_remembered": self.state.deleted().len(),
            "subscribers": self.shared.events.receiver_count(),
        })
    }
}

/// The digest of the OpenAPI document or the gRPC descriptors to which a server's entry refers.
pub(super) fn digest_of(record: &ServerRecord) -> Option<String> {
    match record.operation.transport.as_ref()? {
        Transport::OpenApi { document, .. } => Some(document.digest.clone()),
        Transport::Grpc { descriptors, .. } => Some(descriptors.as_ref()?.digest.clone()),
        _ => None,
    }
}

impl RegistryActor {
    async fn register(
        &mut self,
        new: NewServer,
        owner: String,
        accompanying: &AccompanyingRecords,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let document = draft::description_in(new.openapi.as_ref(), new.grpc.as_ref());
        let is_of_document = document.is_some();
        let (registration, secrets) = registration_of(new, owner, &*self.sealer, |_| {})?;
        let name = registration.name.clone();
        let changed = self
            .change(document.map(|text| (name.clone(), text)), |state| {
                let change = state.register(registration.clone(), clock::now())?;
                let secrets = secrets.clone();
                let records = accompanying.of(&change, state)?;
                Ok(PlannedChange {
                    change,
                    secrets,
                    records,
                })
            })
            .await;
        if is_of_document {
            self.forget_documents(&name, &changed).await;
        }
        changed?;
        self.entry(&name)
    }

    async fn update(
        &mut self,
        name: &ServerName,
        patch: ServerPatch,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        let document = draft::description_in(patch.openapi.as_ref(), patch.grpc.as_ref());
        let is_of_document = document.is_some();
        let sealer = Arc::clone(&self.sealer);
        let store = self.storage.aside.store.clone();
        let mut before = None;
        let changed = self
            .change(document.map(|text| (name.clone(), text)), |state| {
                before = digest_of(state.get(name)?);
                let mut planned = plan_update(state, name, &patch, &*sealer)?;
                package_change::record_in(&mut planned.change, state, &store);
                Ok(planned)
            })
            .await;
        // Others are not touched: another node may be writing the document of a change of its own.
        let after = self
            .state
            .servers()
            .get(name)
            .and_then(|record| digest_of(record));
        if is_of_document || before != after {
            self.forget_documents(name, &changed).await;
        }
        changed?;
        self.entry(name)
    }

    async fn install(&mut self, installation: &Installation) -> Result<Arc<ServerEntry>, RegistryError> {
        seal::check_references(installation.operation.transport.as_ref(), &*self.sealer)?;
        self.change(None, |state| {
            let change = state.install(installation, clock::now())?;
            let secrets = installation.secrets.clone();
            let records = installation.accompanying.of(&change, state)?;
            Ok(PlannedChange {
                change,
                secrets,
                records,
            })
        })
        .await?;
        self.entry(&installation.name)
    }

    async fn restart(&mut self, name: &ServerName) -> Result<Arc<ServerEntry>, RegistryError> {
        self.change(None, |state| Ok(state.restart(name, clock::now())?.into()))
            .await?;
        self.entry(name)
    }

    async fn migrate(
        &mut self,
        name: &ServerName,
        home: NodeId,
        use_so_far: UseSoFar,
    ) -> Result<Arc<ServerEntry>, RegistryError> {
        self.change_for(home, None, |state| {
            Ok(migration::migrate(state.get(name)?, use_so_far, clock::now()).into())
        })
        .await?;
        self.entry(name)
    }

    async fn remove(&mut self, name: &ServerName) -> Result<(), RegistryError> {
        let changed = self
            .change(None, |state| {
                let mut change = state.remove(name, clock::now())?;
                change.dropped_secrets.push(seal::login_secret(name)?);
                Ok(change.into())
            })
            .await;
        // Its last list of tools is among them.
        self.forget_documents(name, &changed).await;
        changed
    }

    /// Forgets the documents of a server to which its entry does not refer, or not any more.
    async fn forget_documents(&self, name: &ServerName, changed: &Result<(), RegistryError>) {
        // The change may still happen: then its document must be there.
        if changed
            .as_ref()
            .is_err_and(|error| error.code() == Code::WriteOutcomeUnknown)
        {
            return;
        }
        // An unreadable entry may refer to any of them.
        if !self.storage.is_readable(name) {
            return;
        }
        let record = self.state.servers().get(name);
        let storage = record.and_then(|record| digest_of(record));
        if let Err(error) = self.documents.forget_others(name, storage.as_deref()).await {
            // They are looked for again with the next change of the server.
            tracing::warn!(server = %name, %error, "cannot delete an unneeded OpenAPI document or gRPC descriptor set");
        }
    }

    /// Decides on what is registered, and carries it out; again, when another node changed the same meanwhile. The description
    /// of a service to which the change refers is stored before, and is there when the change happens.
    async fn change(
        &mut self,
        document: Option<(ServerName, String)>,
        decide: impl FnMut(&RegistryState) -> Result<PlannedChange, RegistryError>,
    ) -> Result<(), RegistryError> {
        self.change_for(self.node, document, decide).await
    }

    /// As [`Self::change`], with the node on which new paths are meant.
    async fn change_for(
        &mut self,
        node: NodeId,
        document: Option<(ServerName, String)>,
        mut decide: impl FnMut(&RegistryState) -> Result<PlannedChange, RegistryError>,
    ) -> Result<(), RegistryError> {
        // A refusal must hold for all acknowledged changes, and not only for those that this node has applied.
        let mut is_up_to_date = false;
        let written = retry_on_conflict!({
            self.refresh().await?;
            let PlannedChange {
                mut change,
                secrets,
                mut records,
            } = match decide(&self.state) {
                Err(refusal) if refusal.is_of_the_state() && !is_up_to_date => {
                    let linearized = self.storage.linearize().await;
                    linearized.map_err(|error| RegistryError::store(&error))?;
                    is_up_to_date = true;
                    continue;
                }
                decided => decided?,
            };
            server_data::check_new_secrets(&change.puts, &secrets)?;
            self.record_data_paths(node, &mut change, &secrets);
            if self.shared.has_older_nodes() {
                migration::withhold_personal_default(&mut change);
            }
            if let Some((name, text)) = &document {
                let storage = self.documents.put(name, text).await;
                let guards = storage.map_err(|error| RegistryError::store(&error))?;
                records.push((name.clone(), guards));
            }
            let parts = self.sealed_parts(&change, secrets, records).await?;
            let outcome = self.write(parts).await;
            self.refresh().await?;
            outcome
        });
        written.map_err(|error| RegistryError::store(&error))
    }

    fn record_data_paths(
        &self,
        node: NodeId,
        change: &mut RegistryChange,
        new_secrets: &[(SecretName, ClearText)],
    ) {
        let paths = DataPaths {
            node,
            sealer: &*self.sealer,
            new_secrets,
        };
        paths.record_in(change, &self.state);
    }

    /// The parts of a change, with the secrets sealed for it and without those that nothing refers to any more.
    async fn sealed_parts(
        &self,
        change: &RegistryChange,
        secrets: Secrets,
        records: RecordsByServer,
    ) -> Result<Vec<ChangePart>, RegistryError> {
        let mut of_servers = DependentRecords::new(&self.storage.aside).follow(&self.state, change)?;
        for (server, batch) in records {
            of_servers.entry(server).or_default().append(batch);
        }
        for (name, text) in secrets {
            let text = SecretString::from(text.expose());
            // A secret of no server is one that a changed server has lacked.
            let changed = || Some(change.puts.first()?.name.clone());
            let Some(server) = seal::server_of(&name).or_else(changed) else {
                continue;
            };
            let sealed = self.sealer.seal(name, text).await?;
            of_servers.entry(server).or_default().append(sealed);
        }
        for name in &change.dropped_secrets {
            if let Some(server) = seal::server_of(name) {
                of_servers
                    .entry(server)
                    .or_default()
                    .append(self.sealer.forget(name));
            }
        }
        self.storage
            .parts(&self.state, change, of_servers)
            .map_err(|error| RegistryError::store(&error))
    }

    async fn write(&self, parts: Vec<ChangePart>) -> Result<(), WriteError> {
        for part in parts {
            self.storage.write(part).await?;
        }
        Ok(())
    }

    /// Takes what has changed, here or at other nodes, and publishes it. Gives what there is to tell.
    async fn catch_up(&mut self) -> Result<Vec<RegistryEvent>, StoreError> {
        let Some(StoredChanges { change, events }) = self.storage.catch_up(&self.state).await? else {
            return Ok(Vec::new());
        };
        if !change.is_empty() {
            self.state.apply(change);
            self.publish(None);
        }
        Ok(events)
    }

    /// Applies the latest changes, and sends their events.
    async fn refresh(&mut self) -> Result<(), RegistryError> {
        let events = self
            .catch_up()
            .await
            .map_err(|error| RegistryError::store(&error))?;
        self.tell(events);
        let folders = self
            .storage
            .aside
            .folders()
            .map_err(|error| RegistryError::store(&error))?;
        self.state.taken_folders.extend(folders);
        let virtual_names = virtual_servers::names(&self.storage.aside.store);
        self.state.virtual_names = virtual_names.map_err(|error| RegistryError::store(&error))?;
        Ok(())
    }

    fn tell(&self, events: Vec<RegistryEvent>) {
        for event in events {
            // There may be no subscriber.
            let _ = self.shared.events.send(event);
        }
    }

    fn publish(&self, event: Option<RegistryEvent>) {
        let before = self.shared.view.load_full();
        self.shared
            .view
            .store(Arc::new(RegistryView::new(&self.state, &before)));
        self.tell(event.into_iter().collect());
    }

    fn entry(&self, name: &ServerName) -> Result<Arc<ServerEntry>, RegistryError> {
        let entry = self.shared.view.load().get(name.as_str());
        entry.ok_or_else(|| RegistryError::NotFound {
            name: name.to_string(),
        })
    }
}

#[cfg(test)]
mod tests;
