//! Guards: checks of calls and results, in addition to access rules and limits.
//!
//! A guard masks, refuses or notes secrets and personal data, asks a webhook, keeps large results, or holds tools whose
//! definitions have changed. Guards never permit anything: after they have changed a call, the [gate](crate::gate) decides.
//!
//! # Layout
//! - here: the actor, which follows the records; `messages`: [`GuardsHandle`]
//! - `check`: the order of the checks of a call and its result; `checked_part`: what they work on
//! - `sensitive_data`: the search in calls and results; `screen`: in all other texts of servers
//! - `change_notice`: notices for callers, such as of changed arguments; `structured_notice`: the same in structured content
//! - `webhook`: requests to webhooks; `verdicts`: what their answers do; `large`: links in place of large results
//! - `tool_pinning`: tools that have changed; `baseline`: the definitions that count as accepted when a guard is set
//! - `definition`: what a guard says; `storage`: the records
//!
//! State: replicated (trees `guards`, `tool_definitions`).

mod baseline;
mod change_notice;
mod check;
mod checked_part;
mod definition;
mod error;
mod large;
mod messages;
mod screen;
mod sensitive_data;
mod storage;
mod structured_notice;
mod tool_pinning;
mod verdicts;
mod webhook;

use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use serde_json::json;
use troupe_protocol::server::ServerName;
use troupe_runtime::clock;

pub use change_notice::{CHANGED_KEY, with_notice};
pub use checked_part::CheckOutcome;
pub use definition::check as check_guard;
pub use error::GuardError;
pub use messages::{GuardsHandle, GuardsMessage, SeenTools, is_result_uri, no_stored_result};
pub use screen::TextMask;
pub use structured_notice::{
    has_notice, notices_of, with_declared_notice, with_structured_notice, without_notices,
};
pub use webhook::webhook_request;

use crate::stored_results::ResultsHandle;
use storage::{GuardTrees, GuardsView};
use tool_pinning::{ComparedLists, ToolRecord, key_of};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_secrets::vault::VaultHandle;
use troupe_store::replicated::nudge;
use troupe_store::{RecordBatch, Store, StoreError, TreeChange, TreeFeed, WriteError};

/// The most guards.
pub const GUARDS_MAX: usize = 200;

const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// Records of tools that are written at once.
const TOOLS_AT_ONCE_MAX: usize = 4;

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) {
    GuardTrees::open(store);
}

/// Callback for a server that may offer other tools than before; `None` stands for all servers.
pub type OnOffers = dyn Fn(Option<&ServerName>) + Send + Sync;

/// Shared by actor and handle.
pub(crate) struct GuardsContext {
    trees: GuardTrees,
    view: ArcSwap<GuardsView>,
    compared: ComparedLists,
    vault: VaultHandle,
    stored: ResultsHandle,
    /// Called for servers that may offer other tools than before.
    on_offers: OnceLock<Box<OnOffers>>,
    /// Key of the tags in masked addresses.
    uri_key: OnceLock<[u8; 32]>,
}

/// The actor under this path, and the handle to it.
///
/// # Errors
/// When the store cannot read the guards.
pub fn actor(
    system: &System,
    path: ActorPath,
    store: &Store,
    vault: VaultHandle,
    stored: ResultsHandle,
) -> Result<(GuardsHandle, ChildSpec), StoreError> {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let trees = GuardTrees::open(store);
    // Calls are checked from the first one on.
    let view = trees.read(&GuardsView::default(), &TreeChange::Everything)?;
    let context = Arc::new(GuardsContext {
        trees,
        view: ArcSwap::from_pointee(view),
        compared: ComparedLists::default(),
        vault,
        stored,
        on_offers: OnceLock::new(),
        uri_key: OnceLock::new(),
    });
    let handle = GuardsHandle {
        mailbox: mailbox.clone(),
        context: Arc::clone(&context),
    };
    let child = ChildSpec::actor(mailbox, move || GuardsActor {
        feed: context.trees.follow(),
        context: Arc::clone(&context),
    });
    Ok((handle, child))
}

struct GuardsActor {
    context: Arc<GuardsContext>,
    feed: TreeFeed,
}

impl Actor for GuardsActor {
    type Message = GuardsMessage;
    const KIND: &'static str = "guards";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.context.trees.follow();
        let nudges = nudge(changes, ctx.mailbox().clone(), || GuardsMessage::CatchUp);
        ctx.spawn("follow the guards", nudges);
        self.read(&TreeChange::Everything)?;
        Ok(())
    }

    async fn handle(&mut self, message: GuardsMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            GuardsMessage::CatchUp => self.catch_up()?,
            GuardsMessage::Refresh { reply } => {
                self.catch_up()?;
                reply.send(());
            }
            GuardsMessage::Seen(seen) => {
                let context = Arc::clone(&self.context);
                ctx.spawn("note new definitions of tools", async move {
                    if let Err(error) = context.note_tools(&seen).await {
                        tracing::debug!(server = %seen.server, %error, "cannot store new definitions of tools yet");
                        context.compared.forget(&seen.server);
                    }
                });
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let view = self.context.view.load();
        json!({
            "guards": view.guards.len(),
            "guards_max": GUARDS_MAX,
        })
    }
}

impl GuardsActor {
    fn catch_up(&mut self) -> Result<(), StoreError> {
        match self.feed.drain() {
            Some(changed) => self.read(&changed),
            None => Ok(()),
        }
    }

    fn read(&self, changed: &TreeChange) -> Result<(), StoreError> {
        let before = self.context.view.load_full();
        let view = self.context.trees.read(&before, changed)?;
        let view = Arc::new(view);
        self.context.view.store(Arc::clone(&view));
        if let Some(on_offers) = self.context.on_offers.get() {
            view.other_offers(&before)
                .for_each(|server| on_offers(Some(server)));
            // Clients keep descriptions and output schemas.
            if view.hiding().ne(before.hiding()) {
                on_offers(None);
            }
        }
        Ok(())
    }
}

impl GuardsHandle {
    /// Registers the callback for servers that may offer other tools than before. Only the first one counts.
    pub fn on_offers(&self, on_offers: Box<OnOffers>) {
        let _ = self.context.on_offers.set(on_offers);
    }
}

impl GuardsContext {
    /// Records definitions that a node has seen: the first one of a tool as accepted, others as changes.
    async fn note_tools(&self, seen: &SeenTools) -> Result<(), WriteError> {
        let tools: Vec<_> = seen.tools.iter().collect();
        let holds_new = self.view.load().holds_new_tools_of(&seen.server);
        let is_first_list = self
            .trees
            .tools
            .keys_with_prefix(&format!("{}/", seen.server))
            .next()
            .is_none();
        // The rest of a first list that is stored in part would count as new.
        let at_once = if holds_new && is_first_list {
            usize::MAX
        } else {
            TOOLS_AT_ONCE_MAX
        };
        for tools in tools.chunks(at_once) {
            let mut batch = RecordBatch::default();
            for (tool, definition) in tools {
                let key = key_of(&seen.server, tool);
                let known = self.trees.tools.get_versioned(&key)?;
                let version = known.as_ref().map(|known| known.version);
                let record = match known.map(|known| known.value) {
                    // Another node has stored a first list with tools.
                    None if !is_first_list && **definition == tool_pinning::ToolDefinition::none() => {
                        continue;
                    }
                    None if holds_new && !is_first_list => {
                        ToolRecord::new(&seen.server, tool, (*definition).clone()).held(clock::now())
                    }
                    None => ToolRecord::new(&seen.server, tool, (*definition).clone()),
                    Some(record) => {
                        let latest = record.changed.as_ref().map(|(changed, _)| &changed.digest);
                        let is_known = latest.unwrap_or(&record.accepted.digest) == &definition.digest;
                        if is_known || record.digests().contains(&definition.digest) {
                            continue;
                        }
                        let seen_at = clock::now();
                        ToolRecord {
                            changed: Some(((*definition).clone(), seen_at)),
                            ..record
                        }
                    }
                };
                self.trees.tools.guard_into(&mut batch, &key, version);
                self.trees.tools.put_into(&mut batch, &key, &record)?;
            }
            if !batch.is_empty() {
                self.trees.store.write_whole(batch).await?;
            }
        }
        Ok(())
    }
}
