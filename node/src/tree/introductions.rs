//! What servers say about themselves, for the system text of a language model.

use std::sync::Arc;

use troupe_actors::{
    builtin::{SERVER_NAME, tools::DESCRIPTION},
    conversation::model_services::{Introduction, IntroductionLookup},
    registry::RegistryHandle,
    session::instructions::ServerInstructions,
    upstream::UpstreamsHandle,
};

/// Guards apply to instructions as they do at `/mcp`.
pub fn lookup(registry: RegistryHandle, upstreams: &UpstreamsHandle) -> IntroductionLookup {
    let upstreams = upstreams.clone();
    Arc::new(move |server| {
        let view = registry.view();
        let Some(entry) = view.get(server) else {
            let description = if server == SERVER_NAME { DESCRIPTION } else { "" };
            return Introduction {
                description: description.to_owned(),
                ..Introduction::default()
            };
        };
        let info = upstreams.info(&entry.name);
        let own = info.as_ref().and_then(|info| info.instructions.as_deref());
        let shown = upstreams.gate().shown_instructions(&entry.name, own);
        Introduction {
            description: entry.manifest.description.clone(),
            instructions: ServerInstructions::of(server, shown.as_deref())
                .map(|shown| shown.text)
                .unwrap_or_default(),
        }
    })
}
