//! The whole setup in memory. Its changes collect in one batch. Blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_documents::DocumentTrees;
use troupe_identity::access::DirectoryDraft;
use troupe_policy::ImpactScope;
use troupe_protocol::access::SecretName;
use troupe_protocol::pattern::matches;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::server::{NewServer, ServerName};
use troupe_protocol::setup::{Setup, UserSetup};
use troupe_protocol::time::Timestamp;
use troupe_provider_registry::ModelsDraft;
use troupe_registry::{RegistryDraft, SoftDeleted, VirtualServer};
use troupe_store::RecordBatch;

use crate::files::FileFault;
use crate::kinds::{ChangeContext, KINDS};
use crate::references::{self, HasReferences, ReferenceTarget, Rename};
use crate::{ObjectId, SetupDependencies, SetupError};

pub(super) type DraftFailure = Box<dyn std::error::Error>;

pub(super) struct SetupDraft {
    parts: Arc<SetupDependencies>,
    pub registry: RegistryDraft,
    pub directory: DirectoryDraft,
    pub models: ModelsDraft,
    /// The objects of [`KINDS`].
    rest: Setup,
    batch: RecordBatch,
    /// Servers that stay disabled, with the secrets that they lack.
    pub waiting: BTreeMap<String, Vec<SecretName>>,
    pub renames: Vec<Rename>,
    /// What [`Self::change`] brings back.
    pub restores: BTreeMap<ObjectId, SoftDeleted>,
}

impl SetupDraft {
    pub fn read(parts: Arc<SetupDependencies>, registry: RegistryDraft) -> Result<Self, SetupError> {
        let mut rest = Setup::default();
        for kind in KINDS {
            (kind.export)(&parts, &mut rest)?;
        }
        Ok(Self {
            directory: DirectoryDraft::read(&parts.access, parts.issuers.state_roles())?,
            models: ModelsDraft::read(&parts.language_model)?,
            parts,
            registry,
            rest,
            batch: RecordBatch::default(),
            waiting: BTreeMap::new(),
            renames: Vec::new(),
            restores: BTreeMap::new(),
        })
    }

    pub fn export(&self) -> Setup {
        let mut setup = self.rest.clone();
        setup.servers = self
            .registry
            .entries()
            .map(|entry| (entry.name.to_string(), self.registry.export(entry)))
            .collect();
        self.directory.export_into(&mut setup);
        self.models.export_into(&mut setup);
        setup
    }

    /// The servers, for decisions about access.
    pub fn known(&self) -> ImpactScope {
        let usable = self
            .registry
            .entries()
            .filter(|entry| entry.operation.transport.is_some());
        let servers: BTreeSet<_> = usable
            .map(|entry| entry.name.to_string())
            .chain([BUILTIN_SERVER.to_owned()])
            .collect();
        let virtual_servers = self.rest.virtual_servers.iter().filter_map(|(name, definition)| {
            let server = VirtualServer {
                name: ServerName::new(name).ok()?,
                definition: definition.clone(),
                updated_at: Timestamp::default(),
                updated_by: String::new(),
            };
            Some((Arc::new(server), servers.contains(name)))
        });
        ImpactScope {
            virtual_servers: virtual_servers.collect(),
            servers,
            ..ImpactScope::default()
        }
    }

    /// Takes the references that a rename has rewritten in `state`, an export of this draft.
    pub fn take_references(&mut self, rename: &Rename, state: &Setup, by: &str) -> Result<(), DraftFailure> {
        references::visit(&mut self.rest, &mut |_, _, reference| {
            rename.rewrite(reference);
        });
        Ok(self
            .directory
            .take_references(state, &rename.old, &rename.new, by)?)
    }

    /// Renames an object, but no reference to it. [`Self::change`] must follow, with the object under its new name.
    pub fn rename(&mut self, Rename { table, old, new }: &Rename) -> Result<(), DraftFailure> {
        match table.as_str() {
            "servers" => {
                self.registry
                    .rename(&ServerName::new(old)?, &ServerName::new(new)?)?;
                self.directory.rename_server(old, new);
            }
            "users" => self.directory.rename_user(old, new)?,
            "groups" => {
                self.directory.rename_group(old, new)?;
                DocumentTrees::open(&self.parts.store).rename_group(&mut self.batch, old, new)?;
            }
            "rules" => self.directory.rename_rule(old, new)?,
            "virtual_servers" => rename_key(&mut self.rest.virtual_servers, old, new),
            "limits" => rename_key(&mut self.rest.limits, old, new),
            "guards" => rename_key(&mut self.rest.guards, old, new),
            _ => return Err("cannot be renamed".into()),
        }
        Ok(())
    }

    /// Makes the changes, each after those that it depends on.
    pub fn change(&mut self, wanted: &Setup, pruned: &BTreeSet<ObjectId>, by: &str) -> Vec<FileFault> {
        let mut faults = Faults::default();
        let former_rules = self.directory.rules();
        for name in names_in(pruned, "servers") {
            faults.note("servers", name, self.remove_server(name));
        }
        for name in names_in(pruned, "language_models") {
            faults.note("language_models", name, self.models.remove(name));
        }
        for name in names_in(pruned, "rules") {
            self.directory.remove_rule(name);
        }
        for (name, server) in &wanted.servers {
            faults.note("servers", name, self.put_server(name, server, by));
            faults.note("servers", name, same_name(name, server.name.as_deref()));
        }
        let servers = self.registry.entries().map(|entry| entry.name.to_string());
        let servers: BTreeSet<_> = servers.chain([BUILTIN_SERVER.to_owned()]).collect();
        faults.0.extend(self.change_kinds(wanted, pruned, &servers, by));
        // Renames have changed these objects in memory only.
        if !self.renames.is_empty() && faults.0.is_empty() {
            faults.0 = self.change_kinds(&self.rest.clone(), pruned, &servers, by);
        }
        for (name, model) in &wanted.language_models {
            faults.note("language_models", name, self.models.put(name, model));
        }
        for (name, group) in &wanted.groups {
            faults.note("groups", name, self.directory.put_group(name, group, by));
        }
        for (name, user) in &wanted.users {
            faults.note("users", name, self.put_user(name, user, by));
        }
        for (name, rule) in &wanted.rules {
            let mut opens = rule.servers.clone();
            opens.retain(|pattern| !servers.iter().any(|server| matches(pattern, server)));
            faults.note("rules", name, self.directory.put_rule(name, rule, &opens, by));
            faults.note("rules", name, same_name(name, rule.name.as_deref()));
        }
        for name in names_in(pruned, "users") {
            faults.note("users", name, self.remove_user(name));
        }
        for name in names_in(pruned, "groups") {
            faults.note("groups", name, self.remove_group(name));
        }
        let mut access = wanted.access.clone();
        // A later server with the name of a removed one counts as new, even if the files still name its owners and callers.
        for name in names_in(pruned, "servers") {
            if let Some(access) = &mut access {
                access.forget(name);
            }
            faults.note("servers", name, self.directory.forget_server(name));
        }
        for name in names_in(pruned, "virtual_servers") {
            if !servers.contains(name) {
                faults.note("virtual_servers", name, self.directory.forget_server(name));
            }
        }
        let put = self.directory.put_default(access.as_ref(), &former_rules);
        faults.note("access", "", put);
        if let Some(assistant) = &wanted.assistant {
            faults.note("assistant", "", self.models.put_settings(assistant));
        }
        faults.0
    }

    fn change_kinds(
        &mut self,
        wanted: &Setup,
        pruned: &BTreeSet<ObjectId>,
        servers: &BTreeSet<String>,
        by: &str,
    ) -> Vec<FileFault> {
        let mut faults = Vec::new();
        for kind in KINDS {
            let virtual_servers: BTreeSet<String> = self.rest.virtual_servers.keys().cloned().collect();
            let is_only_virtual = |name: &str| virtual_servers.contains(name) && !servers.contains(name);
            let context = ChangeContext {
                parts: &self.parts,
                by,
                rewrites: false,
                is_only_virtual: &is_only_virtual,
            };
            let mut pruned = names_in(pruned, kind.name);
            let renames = self.renames.iter().filter(|rename| rename.table == kind.name);
            pruned.extend(renames.map(|rename| rename.old.as_str()));
            faults.extend((kind.apply)(
                &context,
                wanted,
                &pruned,
                &mut self.rest,
                &mut self.batch,
            ));
        }
        faults
    }

    fn put_server(&mut self, name: &str, server: &NewServer, by: &str) -> Result<(), DraftFailure> {
        let mut missing = self.registry.put(name, server, by)?;
        if let Some(offer) = self.restores.get(&("servers".to_owned(), name.to_owned())) {
            self.registry.restore(offer)?;
            // The restore may have brought the secrets for which the server waits.
            if !missing.is_empty() {
                self.registry.enabled_in_files.insert(name.to_owned(), false);
                missing = self.registry.put(name, server, by)?;
            }
        }
        if !missing.is_empty() {
            self.waiting.insert(name.to_owned(), missing);
        }
        Ok(())
    }

    fn put_user(&mut self, name: &str, user: &UserSetup, by: &str) -> Result<(), DraftFailure> {
        let offer = self.restores.get(&("users".to_owned(), name.to_owned()));
        let Some((offer, former)) = offer.and_then(|offer| Some((offer, offer.user.clone()?))) else {
            return Ok(self.directory.put_user(name, user, by)?);
        };
        self.directory.restore_user(former, name, user)?;
        self.registry.restore(offer)?;
        Ok(())
    }

    fn remove_server(&mut self, name: &str) -> Result<(), DraftFailure> {
        self.registry.remove(&ServerName::new(name)?)?;
        Ok(())
    }

    fn remove_user(&mut self, name: &str) -> Result<(), DraftFailure> {
        let user = self.directory.remove_user(name)?;
        self.registry.set_user_aside(&user)?;
        Ok(())
    }

    fn remove_group(&mut self, name: &str) -> Result<(), DraftFailure> {
        for (limit, definition) in &self.rest.limits {
            if definition.refers_to(ReferenceTarget::Group, name) {
                return Err(format!("cannot be removed, because the limit {limit} names it").into());
            }
        }
        Ok(self.directory.remove_group(name)?)
    }

    pub fn take_batch(&mut self) -> Result<RecordBatch, SetupError> {
        let mut batch = std::mem::take(&mut self.batch);
        batch.append(std::mem::take(&mut self.registry.batch));
        batch.append(std::mem::take(&mut self.directory.batch));
        self.models.changes_into(&mut batch)?;
        Ok(batch)
    }
}

#[derive(Default)]
struct Faults(Vec<FileFault>);

impl Faults {
    fn note(&mut self, table: &str, name: &str, done: Result<(), impl ToString>) {
        if let Err(error) = done {
            self.0.push(FileFault::at(&[table, name], error));
        }
    }
}

fn rename_key<T>(objects: &mut BTreeMap<String, T>, old: &str, new: &str) {
    if let Some(object) = objects.remove(old) {
        objects.insert(new.to_owned(), object);
    }
}

fn names_in<'a>(ids: &'a BTreeSet<ObjectId>, table: &str) -> Vec<&'a str> {
    let ids = ids.iter().filter(|(own, _)| own == table);
    ids.map(|(_, name)| name.as_str()).collect()
}

fn same_name(of_table: &str, given: Option<&str>) -> Result<(), DraftFailure> {
    match given.filter(|given| *given != of_table) {
        Some(given) => Err(format!("`name` is `{given}`; remove it, because the table has the name").into()),
        None => Ok(()),
    }
}
