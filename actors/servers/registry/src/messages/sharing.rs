//! What the registry's handle says about who shares the process of a command, and what its recipe knows.

use std::sync::Arc;

use troupe_outbound::PersonalProcess;
use troupe_outbound::sources::PeopleInShares;
use troupe_protocol::server::{Operation, ServerJson, ServerName};

use super::{RegistryContext, RegistryHandle};
use crate::recipe::{DefaultSharing, cache_folders, has_recipe, read_only_tools};
use crate::view::ListedServer;

impl RegistryContext {
    pub fn has_older_nodes(&self) -> bool {
        let facts = self.sharing_facts.get();
        facts.is_some_and(|facts| (facts.has_older_nodes)())
    }
}

/// What the default sharing of commands depends on beside their entries.
pub struct SharingFacts {
    /// The built-in recipes that have a package.
    pub recipes: fn() -> &'static [ServerJson],
    /// Whether the cluster lacks format 7. A node of format 6 gives all callers the shared process.
    pub has_older_nodes: Box<dyn Fn() -> bool + Send + Sync>,
}

impl RegistryHandle {
    /// Called once, before any server starts.
    pub fn set_sharing_facts(&self, facts: SharingFacts) {
        self.shared.sharing_facts.get_or_init(|| facts);
    }

    /// See [`SharingFacts::has_older_nodes`].
    pub fn has_older_nodes(&self) -> bool {
        self.shared.has_older_nodes()
    }

    /// Who shares the process of a command now; `None` unless its options leave that open and it has that default.
    pub fn default_sharing(&self, name: &ServerName) -> Option<DefaultSharing> {
        let view = self.load();
        let listed = view.servers.get(name)?;
        let operation = &listed.entry.operation;
        (operation.has_personal_default && operation.leaves_sharing_open())
            .then(|| self.cached_sharing(listed).clone())
    }

    /// What the processes of further people get of a command, if they have their own.
    pub fn personal_process(&self, name: &ServerName) -> Option<Arc<PersonalProcess>> {
        let view = self.load();
        let listed = view.servers.get(name)?;
        let operation = &listed.entry.operation;
        let by_default = || self.cached_sharing(listed).personal_process().cloned();
        if !operation.has_personal_default || operation.stateless {
            None
        } else if operation.separates_callers() {
            (!operation.as_is).then(|| by_default().unwrap_or_default())
        } else if operation.leaves_sharing_open() {
            by_default()
        } else {
            None
        }
    }

    /// Whose processes of a command are placed in shares: those that have a personal home.
    pub fn people_in_shares(&self, name: &ServerName) -> PeopleInShares {
        let view = self.load();
        match view.entry(name.as_str()).map(|entry| &entry.operation) {
            Some(operation) if operation.has_shares() && operation.sandbox.is_some() => {
                PeopleInShares::Everybody
            }
            _ if self.personal_process(name).is_some() => PeopleInShares::FurtherPeople,
            _ => PeopleInShares::None,
        }
    }

    /// The folders in the homes of a command that hold only caches.
    pub fn cache_folders(&self, name: &ServerName) -> Vec<String> {
        self.read_recipe(name, cache_folders)
    }

    /// The tools of a command that its recipe knows to be read-only.
    pub fn read_only_tools(&self, name: &ServerName) -> Vec<String> {
        self.read_recipe(name, read_only_tools)
    }

    /// Whether the built-in catalogue knows a command's package.
    pub fn has_recipe(&self, name: &ServerName) -> bool {
        self.read_recipe(name, has_recipe)
    }

    fn read_recipe<T: Default>(&self, name: &ServerName, read: fn(&Operation, &[ServerJson]) -> T) -> T {
        let view = self.load();
        match view.entry(name.as_str()).zip(self.shared.sharing_facts.get()) {
            Some((entry, facts)) => read(&entry.operation, (facts.recipes)()),
            None => T::default(),
        }
    }

    fn cached_sharing<'a>(&self, listed: &'a ListedServer) -> &'a DefaultSharing {
        listed
            .default_sharing
            .get_or_init(|| self.default_sharing_of(&listed.entry.operation))
    }

    /// Who would share the process of a command with these settings, if they left that open.
    pub fn default_sharing_of(&self, operation: &Operation) -> DefaultSharing {
        let facts = self.shared.sharing_facts.get();
        DefaultSharing::of(operation, facts.map_or(&[], |facts| (facts.recipes)()))
    }
}
