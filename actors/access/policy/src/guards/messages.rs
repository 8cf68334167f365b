//! Messages to the actor of guards, and the handle with which others read, change and apply guards.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::value::RawValue;
use troupe_protocol::access::{Principal, SecretName};
use troupe_protocol::call_record::{Decider, DeciderKind};
use troupe_protocol::guard::{Guard, GuardDefinition, ToolChange};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Descriptor, Era};
use troupe_protocol::server::ServerName;
use troupe_runtime::{Deadline, Mailbox, Reply, boxed_future};
use troupe_store::TreeFeed;
use troupe_store::apply_changes::apply_here;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree};

use super::large::{self, RESULT_SCHEME};
use super::tool_pinning;
use super::tool_pinning::{ToolDefinition, ToolListDiff};
use super::{GuardError, GuardsContext};
use crate::CallContext;
use crate::stored_results::{ResultsHandle, StoredResult};

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub enum GuardsMessage {
    /// Apply the changes in the store.
    CatchUp,
    /// As `CatchUp`, with a reply when that is done.
    Refresh { reply: Reply<()> },
    /// A server lists tools whose definitions are new.
    Seen(SeenTools),
}

/// New definitions of a server's tools.
pub struct SeenTools {
    pub(super) server: ServerName,
    pub(super) tools: Arc<BTreeMap<String, ToolDefinition>>,
}

/// Reads, changes and applies guards. Cheap to clone.
#[derive(Clone)]
pub struct GuardsHandle {
    pub(super) mailbox: Mailbox<GuardsMessage>,
    pub(super) context: Arc<GuardsContext>,
}

impl fmt::Debug for GuardsHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GuardsHandle").finish_non_exhaustive()
    }
}

impl GuardsHandle {
    /// Whether there is nothing to check.
    pub(crate) fn is_empty(&self) -> bool {
        self.context.view.load().is_empty() && self.stored_results().large_results() == 0
    }

    /// All guards, by name.
    pub fn list(&self) -> Vec<Guard> {
        self.context.view.load().guards.values().cloned().collect()
    }

    /// # Errors
    /// When the definition names an unknown secret.
    pub async fn check_secret(&self, definition: &GuardDefinition) -> Result<(), GuardError> {
        let webhook = definition.webhook.as_ref();
        if let Some(secret) = webhook.and_then(|webhook| webhook.secret.as_ref())
            && !self.has_secret(secret).await
        {
            return Err(GuardError::unknown_secret(secret));
        }
        Ok(())
    }

    async fn has_secret(&self, secret: &SecretName) -> bool {
        let vault = &self.context.vault;
        if vault.contains(secret) {
            return true;
        }
        // The secret may have been set a moment ago.
        vault.refresh().await;
        vault.contains(secret)
    }

    /// The stored records, which `troupe_setup` writes.
    pub fn tree(&self) -> ReplicatedTree<Guard> {
        self.context.trees.guards.clone()
    }

    /// Applies all guards that this node has received. Returns whether the actor answered.
    pub async fn refresh(&self) -> bool {
        apply_here(&self.mailbox, |reply| GuardsMessage::Refresh { reply })
            .await
            .is_ok()
    }

    /// The changes of the records that [`refresh`](Self::refresh) applies.
    pub fn follow_records(&self) -> TreeFeed {
        self.context.trees.follow()
    }

    /// How many tools of each server guards hold at the moment.
    pub fn held(&self) -> BTreeMap<ServerName, u32> {
        self.context.view.load().held()
    }

    /// Tools that a guard holds, because their definition has changed since it was accepted.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn tool_changes(&self) -> Result<Vec<ToolChange>, GuardError> {
        let view = self.context.view.load_full();
        let mut changes = Vec::new();
        for record in self.context.trees.tools.scan_prefix("") {
            let record = record?.1;
            if view.holds_tools_of(&record.server) {
                changes.extend(record.change());
            }
        }
        Ok(changes)
    }

    /// Accepts the changed definition of a tool. All nodes offer the tool again when this returns.
    ///
    /// # Errors
    /// When the tool has no such change, or the write is not taken.
    pub async fn accept_tool(
        &self,
        server: &ServerName,
        tool: &str,
        digest: &str,
    ) -> Result<ToolChange, GuardError> {
        let key = tool_pinning::key_of(server, tool);
        let tools = &self.context.trees.tools;
        let missing = || GuardError::NoSuchChange {
            server: server.to_string(),
            tool: tool.to_owned(),
        };
        let known = tools.get_versioned(&key)?.ok_or_else(missing)?;
        let mut record = known.value;
        let change = record.change().filter(|change| change.digest == digest);
        let change = change.ok_or_else(missing)?;
        record.accept_change();
        let mut batch = RecordBatch::default();
        tools.guard_into(&mut batch, &key, Some(known.version));
        tools.put_into(&mut batch, &key, &record)?;
        let deadline = Deadline::within(WRITE_TIMEOUT);
        self.context.trees.store.write_records(batch, deadline).await?;
        apply_here(&self.mailbox, |reply| GuardsMessage::Refresh { reply }).await?;
        Ok(change)
    }

    /// A server's tools without those that are held.
    pub(super) fn without_held(
        &self,
        server: &ServerName,
        given: Arc<Vec<Descriptor>>,
    ) -> Arc<Vec<Descriptor>> {
        match self.compared(server, &given) {
            Some(compared) => compared.shown,
            None => given,
        }
    }

    /// A page of a server's own list without the tools that are held.
    pub(super) fn shown_page(&self, server: &ServerName, page: RawReply) -> RawReply {
        let view = self.context.view.load();
        let RawReply::Result(result) = &page else {
            return page;
        };
        if !view.holds_tools_of(server) {
            return page;
        }
        let without =
            tool_pinning::page_without_held(result, server, &view.accepted, view.holds_new_tools_of(server));
        without.map_or(page, RawReply::Result)
    }

    /// Whether changed tools of the server are held.
    pub fn holds_tools_of(&self, server: &ServerName) -> bool {
        self.context.view.load().holds_tools_of(server)
    }

    /// The guard that holds the changed tools of a server, for the record of calls.
    pub fn holder_of(&self, server: &ServerName) -> Option<Box<Decider>> {
        let mut guards = self.list().into_iter();
        let name = guards
            .find(|guard| super::definition::holds_tools_of(&guard.definition, server))?
            .name;
        let reason = format!("guard {name:?} held the tool, whose changed definition had not been accepted");
        Some(Decider::boxed(DeciderKind::Guard, &name, reason))
    }

    /// Whether a tool's definition has changed since it was accepted. The first definition counts as accepted once the tool is
    /// called.
    #[boxed_future]
    pub async fn is_held(&self, server: &ServerName, given: &Arc<Vec<Descriptor>>, tool: &str) -> bool {
        let Some(compared) = self.compared(server, given) else {
            return false;
        };
        let definition = compared.new_or_changed.get(tool);
        let Some(definition) = definition else {
            return compared.held.contains(tool);
        };
        if compared.held.contains(tool) {
            return compared.held.contains(tool);
        }
        let tools = if compared.holds_new {
            Arc::clone(&compared.new_or_changed)
        } else {
            Arc::new(BTreeMap::from([(tool.to_owned(), definition.clone())]))
        };
        let seen = SeenTools {
            server: server.clone(),
            tools,
        };
        if let Err(error) = self.context.note_tools(&seen).await {
            tracing::debug!(%server, tool, %error, "cannot store the definition of a tool yet");
        }
        // Another node may have been faster with another definition.
        let record = self.context.trees.tools.get(&tool_pinning::key_of(server, tool));
        let record = record.ok().flatten();
        record.is_some_and(|record| !record.digests().contains(&definition.digest))
    }

    fn compared(&self, server: &ServerName, given: &Arc<Vec<Descriptor>>) -> Option<ToolListDiff> {
        let view = self.context.view.load();
        if !view.holds_tools_of(server) {
            return None;
        }
        let (compared, is_new) =
            self.context
                .compared
                .get(server, given, &view.accepted, view.holds_new_tools_of(server));
        if is_new && !compared.new_or_changed.is_empty() {
            let seen = SeenTools {
                server: server.clone(),
                tools: Arc::clone(&compared.new_or_changed),
            };
            if self.mailbox.tell(GuardsMessage::Seen(seen)).is_err() {
                // The next list is compared and reported again.
                self.context.compared.forget(server);
            }
        }
        Some(compared)
    }

    /// The stored results and long calls.
    pub fn stored_results(&self) -> &ResultsHandle {
        &self.context.stored
    }

    /// A result that a guard keeps for this principal.
    #[boxed_future]
    async fn large_result(&self, id: &str, principal: &Principal) -> Option<StoredResult> {
        let stored = self
            .stored_results()
            .read_latest(id, Some(principal))
            .await
            .ok()?;
        stored.filter(|stored| stored.call.is_none())
    }

    /// The stored result that a request to read a resource is about, and its address. It may have expired.
    pub async fn result_at(&self, request: &CallContext<'_>) -> Option<(String, Option<StoredResult>)> {
        let uri = request.name().filter(|uri| uri.starts_with(RESULT_SCHEME))?;
        let id = uri.strip_prefix(RESULT_SCHEME)?;
        let stored = self.large_result(id, request.principal).await;
        Some((
            uri.into_owned(),
            stored.filter(|stored| stored.server == *request.server),
        ))
    }

    /// The server that gave a stored result to this principal, and its own address for it. `link`: as any endpoint writes it.
    pub async fn origin_of_result(&self, link: &str, principal: &Principal) -> Option<(ServerName, String)> {
        let (_, id) = link.rsplit_once(RESULT_SCHEME)?;
        let stored = self.large_result(id, principal).await?;
        Some((stored.server, format!("{RESULT_SCHEME}{id}")))
    }

    /// The answer to a request for a stored result.
    #[boxed_future]
    pub async fn read_stored_result(
        &self,
        uri: &str,
        stored: &StoredResult,
        era: Era,
        deadline: Deadline,
    ) -> Option<Box<RawValue>> {
        let content = self.stored_results().content(stored, deadline).await?;
        large::contents(uri, &content, era)
    }
}

/// The error object for a stored result that cannot be read.
pub fn no_stored_result(uri: &str) -> Box<RawValue> {
    large::not_found(uri)
}

/// Whether an address is that of a stored result.
pub fn is_result_uri(uri: &str) -> bool {
    uri.starts_with(RESULT_SCHEME)
}
