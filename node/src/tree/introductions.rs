//! What servers say about themselves, for the system text of a language model.

use std::sync::Arc;

use troupe_builtin::SERVER_NAME;
use troupe_builtin::tools::DESCRIPTION;
use troupe_connections::health::HealthHandle;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_conversation::model_services::OfflineServerLookup;
use troupe_conversation::model_services::{IntroductionLookup, ServerIntroduction};
use troupe_policy::Action;
use troupe_policy::PolicyHandle;
use troupe_protocol::health::HealthStatus;
use troupe_registry::RegistryHandle;
use troupe_router::ToolStore;
use troupe_store::Store;

/// Guards apply to instructions as they do at `/mcp`.
pub fn lookup(registry: RegistryHandle, upstreams: &UpstreamsHandle, store: &Store) -> IntroductionLookup {
    let upstreams = upstreams.clone();
    let kept = ToolStore::new(store);
    Arc::new(move |server| {
        let view = registry.view();
        let Some(entry) = view.get(server) else {
            let description = if server == SERVER_NAME { DESCRIPTION } else { "" };
            return ServerIntroduction {
                description: description.to_owned(),
                ..ServerIntroduction::default()
            };
        };
        let own = kept.instructions(&entry.name);
        let shown = upstreams.gate().shown_instructions(&entry.name, own.as_deref());
        ServerIntroduction {
            description: entry.manifest.description.clone(),
            instructions: shown.unwrap_or_default(),
        }
    })
}

pub fn offline_servers(health: HealthHandle, policy: PolicyHandle) -> OfflineServerLookup {
    Arc::new(move |principal| {
        let policy = policy.load();
        let caller = policy.caller(principal);
        let mut names = Vec::new();
        for (name, report) in health.view().iter() {
            if report.status == HealthStatus::Offline
                && policy.decide(&caller, name.as_str(), &Action::Anything).allowed
            {
                names.push(name.to_string());
            }
        }
        names
    })
}
