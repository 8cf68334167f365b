//! What the router keeps for other nodes and the next start, and takes over from there.
//!
//! A node that starts finds the tools of servers that no node has reached yet, and computes no vector that another
//! node has stored. Each node embeds a share of new texts; a share without progress is taken over by the others.
//! Lists that a node reads itself replace stored ones.

use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::server::ServerName;
use troupe_runtime::Context;
use troupe_runtime::blocking;
use troupe_store::replicated::nudge;

use super::{RouterActor, RouterMessage, tell, work};
use crate::index::ToolCatalog;
use crate::sources::ToolChange;
use crate::state::StoredToolsRequest;
use crate::storage::ToolStore;
use troupe_tools::document::ServerDocument;

/// The pause before tools are kept that could not be.
const KEEP_AGAIN_AFTER: Duration = Duration::from_secs(30);

impl RouterActor {
    /// Begins with what is kept, and follows it.
    pub(super) fn follow_stored_tools(&mut self, ctx: &Context<Self>) {
        let Some(storage) = self
            .services
            .storage
            .as_ref()
            .map(|storage| storage.tools.clone())
        else {
            return;
        };
        self.feed = Some(storage.follow());
        let mailbox = ctx.mailbox().clone();
        ctx.spawn(
            "follow kept tools",
            nudge(storage.follow(), mailbox, || RouterMessage::KeptChanged),
        );
        let mailbox = ctx.mailbox().clone();
        let servers = Arc::clone(&self.services.servers);
        ctx.spawn("forget what is gone", async move {
            let all = blocking(move || storage.servers()).await;
            // A returning node may have stored a new server's tools before its view shows the server.
            if !servers.catch_up().await {
                return;
            }
            let all = all.unwrap_or_default().into_iter();
            let gone: Vec<ToolChange> = all
                .filter(|server| !servers.is_registered(server))
                .map(ToolChange::Removed)
                .collect();
            if !gone.is_empty() {
                tell(&mailbox, || RouterMessage::Changed(gone.clone())).await;
            }
        });
    }

    /// Looks up kept tools and indexes their words elsewhere: those of thousands of servers take a second.
    pub(super) fn recall(&mut self, ctx: &Context<Self>) {
        let Some(storage) = self
            .services
            .storage
            .as_ref()
            .map(|storage| storage.tools.clone())
        else {
            return self.to_recall.clear();
        };
        // Release 0.2 stored tools that were listed to a person's account.
        let source = &self.services.servers;
        self.to_recall
            .retain(|server, _| !source.has_personal_accounts(server));
        if self.is_recalling || self.to_recall.is_empty() {
            return;
        }
        self.is_recalling = true;
        let mut servers = std::mem::take(&mut self.to_recall);
        let catalog = self.state.begin_recall(&mut servers);
        work(ctx, "look up tools", async move {
            let recalled = blocking(move || recalled(catalog, servers, &storage)).await;
            let recalled = recalled.ok().flatten();
            move || RouterMessage::Recalled(recalled.clone())
        });
    }

    /// Keeps what was read: one write after the other, each with all that has come meanwhile.
    pub(super) fn keep(&mut self, ctx: &Context<Self>) {
        let Some(storage) = self
            .services
            .storage
            .as_ref()
            .map(|storage| storage.tools.clone())
        else {
            return self.to_keep.clear();
        };
        if self.is_keeping || self.to_keep.is_empty() {
            return;
        }
        self.is_keeping = true;
        let servers: Vec<_> = std::mem::take(&mut self.to_keep).into_iter().collect();
        work(ctx, "keep tools", async move {
            let mut left = Vec::new();
            if let Err(error) = storage.keep(servers.clone()).await {
                tracing::info!(%error, servers = servers.len(), "cannot store the lists of tools; trying again later");
                tokio::time::sleep(KEEP_AGAIN_AFTER).await;
                left = servers;
            }
            move || RouterMessage::KeepingEnded(left.clone())
        });
    }

    pub(super) fn forget(&self, server: ServerName, ctx: &Context<Self>) {
        let Some(storage) = self
            .services
            .storage
            .as_ref()
            .map(|storage| storage.tools.clone())
        else {
            return;
        };
        ctx.spawn("forget tools", async move {
            if let Err(error) = storage.forget(&server).await {
                // These tools are not found, and forgotten after the next start.
                tracing::info!(%error, %server, "cannot delete the tools of a removed server");
            }
        });
    }
}

/// The catalog with what is kept of these servers' tools; nothing when it would be as it was. Reads the disk.
fn recalled(
    mut catalog: ToolCatalog,
    servers: StoredToolsRequest,
    storage: &ToolStore,
) -> Option<ToolCatalog> {
    let mut has_changed = false;
    for (server, description) in servers {
        let Some(tools) = storage.of(&server) else {
            continue;
        };
        let upserted = catalog.upsert(ServerDocument {
            name: server.as_str().into(),
            description,
            prior: 0.0,
            tools,
        });
        match upserted {
            Ok(is_new) => has_changed |= is_new,
            Err(full) => tracing::warn!(%full, "the tools of a server are missing in the search index"),
        }
    }
    has_changed.then_some(catalog)
}
