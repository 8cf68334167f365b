//! What can be read of the registry without asking its actor.
//!
//! A view never changes: the actor publishes a new one with each change. The console's list is in [`super::list`],
//! the official API's in [`super::official`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use troupe_protocol::access::SecretName;
use troupe_protocol::server::{
    ServerEntry, ServerJson, ServerName, Transport, manifest::META_ADVERTISED_TOOLS, may_pass_header,
};

use crate::draft::seal::login_secret;
use crate::recipe::DefaultSharing;
use crate::record::{PublishedVersion, ServerRecord};
use crate::search::SearchText;
use crate::state::RegistryState;

/// A server as it stands in the view.
#[derive(Debug)]
pub(crate) struct ListedServer {
    pub entry: Arc<ServerEntry>,
    pub record: Arc<ServerRecord>,
    pub text: SearchText,
    pub advertised_tools_count: Option<u32>,
    /// Set at its first use, so that the start of a node does not wait for the recipes.
    pub default_sharing: OnceLock<DefaultSharing>,
}

impl ListedServer {
    fn new(record: &Arc<ServerRecord>) -> Option<Self> {
        let entry = record.entry()?;
        let advertises = entry.manifest.meta.contains_key(META_ADVERTISED_TOOLS);
        let tools = entry.manifest.advertised_tool_names();
        let advertised_tools_count = advertises.then(|| u32::try_from(tools.len()).unwrap_or(u32::MAX));
        let text = SearchText::of(&entry, tools);
        Some(Self {
            entry: Arc::new(entry),
            record: Arc::clone(record),
            text,
            advertised_tools_count,
            default_sharing: OnceLock::new(),
        })
    }
}

/// A snapshot of the registry.
#[derive(Debug, Default)]
pub struct RegistryView {
    pub(crate) servers: BTreeMap<ServerName, Arc<ListedServer>>,
    /// All versions of all servers and of what is left of removed ones, by name in the manifest and then by version.
    pub(crate) versions: Vec<PublishedVersion>,
    /// The names of the headers of clients that any server gets. Never credentials, whatever is stored.
    pub pass_headers: BTreeSet<String>,
    /// The few servers with `answer_within`, so that the calls of all others need no look-up for it.
    pub with_long_calls: BTreeMap<ServerName, Arc<ServerEntry>>,
}

impl RegistryView {
    /// The view of a state. What did not change since `before` is taken from it.
    pub(crate) fn new(state: &RegistryState, before: &Self) -> Self {
        let listed = |record: &Arc<ServerRecord>| match before.servers.get(&record.name) {
            Some(listed) if Arc::ptr_eq(&listed.record, record) => Some(Arc::clone(listed)),
            _ => ListedServer::new(record).map(Arc::new),
        };
        let servers: BTreeMap<ServerName, Arc<ListedServer>> = state
            .servers()
            .iter()
            .filter_map(|(name, record)| Some((name.clone(), listed(record)?)))
            .collect();
        let alive = state.servers().values().flat_map(|record| &record.versions);
        let deleted = state.deleted().values().flat_map(|deleted| &deleted.versions);
        let mut versions: Vec<PublishedVersion> = alive.chain(deleted).cloned().collect();
        versions.sort_by(|a, b| crate::record::place(a).cmp(&crate::record::place(b)));
        let names = state
            .servers()
            .values()
            .flat_map(|record| &record.operation.pass_headers);
        let pass_headers = names.filter(|name| may_pass_header(name)).cloned().collect();
        let with_long_calls = servers
            .iter()
            .filter(|(_, listed)| listed.entry.operation.has_long_calls())
            .map(|(name, listed)| (name.clone(), Arc::clone(&listed.entry)))
            .collect();
        Self {
            servers,
            versions,
            pass_headers,
            with_long_calls,
        }
    }

    /// How many servers are registered.
    pub fn len(&self) -> usize {
        self.servers.len()
    }

    /// Whether no server is registered.
    pub fn is_empty(&self) -> bool {
        self.servers.is_empty()
    }

    /// The server of this name.
    pub fn get(&self, name: &str) -> Option<Arc<ServerEntry>> {
        self.servers.get(name).map(|listed| Arc::clone(&listed.entry))
    }

    /// As [`Self::get`], without changing the reference count.
    pub fn entry(&self, name: &str) -> Option<&ServerEntry> {
        self.servers.get(name).map(|listed| &*listed.entry)
    }

    /// The servers that still lack today's defaults.
    pub fn awaiting_migration(&self) -> impl Iterator<Item = &ServerEntry> {
        let entries = self.servers.values().map(|listed| &*listed.entry);
        entries
            .filter(|entry| entry.operation.awaits_migration() || entry.operation.awaits_personal_default())
    }

    /// All servers, by name.
    pub fn entries(&self) -> impl Iterator<Item = &Arc<ServerEntry>> {
        self.servers.values().map(|listed| &listed.entry)
    }

    /// The servers whose manifest has this name.
    pub fn named(&self, manifest_name: &str) -> impl Iterator<Item = &ServerName> {
        let named = self
            .entries()
            .filter(move |entry| entry.manifest.name == manifest_name);
        named.map(|entry| &entry.name)
    }

    /// The servers that are enabled, by name.
    pub fn enabled(&self) -> impl Iterator<Item = &Arc<ServerEntry>> {
        self.entries().filter(|entry| entry.operation.enabled)
    }

    /// The servers that refer to each secret, both by name.
    pub fn servers_by_secret(&self) -> BTreeMap<SecretName, Vec<ServerName>> {
        let mut by_secret: BTreeMap<SecretName, Vec<ServerName>> = BTreeMap::new();
        for entry in self.entries() {
            let secrets = entry.operation.transport.iter().flat_map(Transport::secrets);
            for secret in secrets.chain(login_secret(&entry.name)) {
                let servers = by_secret.entry(secret).or_default();
                if servers.last() != Some(&entry.name) {
                    servers.push(entry.name.clone());
                }
            }
        }
        by_secret
    }

    /// One version of a server's manifest.
    pub fn manifest(&self, name: &ServerName, version: &str) -> Option<Arc<ServerJson>> {
        Some(Arc::clone(
            &self.servers.get(name)?.record.version(version)?.manifest,
        ))
    }

    /// The versions of a server, newest first; nothing when it is not registered.
    pub fn version_names(&self, name: &str) -> Option<Vec<String>> {
        let record = &self.servers.get(name)?.record;
        let mut versions: Vec<&PublishedVersion> = record.versions.iter().collect();
        versions.sort_by(|a, b| crate::record::version::compare(b, a));
        Some(
            versions
                .into_iter()
                .map(|published| published.manifest.version.clone())
                .collect(),
        )
    }
}
