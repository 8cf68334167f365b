//! What servers say about themselves, for the system text of a language model.

use std::sync::Arc;

use troupe_builtin::SERVER_NAME;
use troupe_builtin::tools::DESCRIPTION;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_conversation::model_services::{IntroductionLookup, ServerIntroduction};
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
