//! Kept results follow a renamed server. A record keeps the name under which it was written, and its readers get the present one.
//!
//! The rename itself does not rewrite the records: runners change them at the same time, and a call's digest cannot be computed again
//! without its arguments.

use std::sync::OnceLock;

use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_registry::RegistryHandle;

use super::record::StoredResult;

/// The former and present names of servers.
#[derive(Default)]
pub struct ServerRenames {
    registry: OnceLock<RegistryHandle>,
}

impl ServerRenames {
    /// Sets the registry that knows the former names of servers. Only the first one counts.
    pub fn follow(&self, registry: RegistryHandle) {
        let _ = self.registry.set(registry);
    }

    /// Whether the server that had this name and time of registration has another name now.
    pub fn is_renamed(&self, server: &ServerName, registered_at: Option<Timestamp>) -> bool {
        self.new_name(server, registered_at).is_some()
    }

    /// Waits until this node knows all renames that its store has applied.
    pub async fn refresh(&self) {
        if let Some(registry) = self.registry.get() {
            // The registry itself reports that it cannot be read.
            let _ = registry.refresh().await;
        }
    }

    /// The present name of the server that had this name and time of registration; `None` if it is unchanged or the server is gone.
    pub(super) fn new_name(
        &self,
        server: &ServerName,
        registered_at: Option<Timestamp>,
    ) -> Option<ServerName> {
        let registered_at = registered_at?;
        let view = self.registry.get()?.load();
        let namesake = view.entry(server.as_str());
        if namesake.is_some_and(|entry| entry.created_at == registered_at) {
            return None;
        }
        let renamed = view.entries().find(|entry| {
            let mut former_names = entry.operation.former_names.iter();
            entry.created_at == registered_at && former_names.any(|name| name == server.as_str())
        });
        renamed.map(|entry| entry.name.clone())
    }

    /// The other names under which records of this server may be. A namesake's records may be under them, too.
    pub(super) fn former_names(&self, server: &ServerName) -> Vec<ServerName> {
        let mut names = Vec::new();
        if let Some(registry) = self.registry.get()
            && let Some(entry) = registry.load().entry(server.as_str())
        {
            names.extend(
                entry
                    .operation
                    .former_names
                    .iter()
                    .flat_map(|name| ServerName::new(name.as_str())),
            );
        }
        names
    }

    pub(super) fn registered_at(&self, server: &ServerName) -> Option<Timestamp> {
        let view = self.registry.get()?.load();
        view.entry(server.as_str()).map(|entry| entry.created_at)
    }

    /// The record as its readers get it. It must not be written back.
    pub(super) fn with_present_name(&self, mut record: StoredResult) -> StoredResult {
        let registered_at = match &record.call {
            Some(call) => call.server_registered_at,
            None => record.server_registered_at,
        };
        if let Some(name) = self.new_name(&record.server, registered_at) {
            if let Some(call) = &mut record.call {
                call.server = name.clone();
            }
            record.server = name;
        }
        record
    }
}
