//! The actor that keeps the index following the servers.

mod pacing;
mod recall;
mod waiters;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use serde_json::json;
use tokio::sync::{Semaphore, oneshot};
use troupe_protocol::retry::Backoff;
use troupe_protocol::server::ServerName;
use troupe_runtime::{Actor, ActorError, Context, Deadline, Mailbox, SendError, blocking};
use troupe_store::TreeFeed;
use troupe_tools::document::ToolDocument;

use crate::RouterServices;
use crate::embedding::{EmbeddedTexts, EmbeddingTask};
use crate::messages::{RouterContext, RouterMessage};
use crate::sources::ToolChange;
use crate::state::{RouterEffect, RouterState, StoredToolsRequest};
use pacing::ReadPacing;
use waiters::IndexWaiters;

/// How long reading one server's tools may take, its start included.
const READ_TOOLS_TIMEOUT: Duration = Duration::from_secs(30);
/// Pauses after failures to read them.
pub(crate) const READ_BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(2),
    max: Duration::from_secs(120),
};
/// Changes that come within this time are published together.
const PUBLISH_AFTER: Duration = Duration::from_millis(50);
/// Changes of servers that come within this time are looked at together: after a start they come by the thousand.
const GATHER_TIME: Duration = Duration::from_millis(20);
/// Most changes of servers that are processed together.
const CHANGES_TOGETHER_MAX: usize = 4_096;
/// Servers whose tools are read at the same time.
const READS_AT_ONCE_MAX: usize = 32;
/// The pause before a message is sent again to a full mailbox.
const TELL_AGAIN_AFTER: Duration = Duration::from_millis(20);

/// Keeps the index following the servers.
pub(crate) struct RouterActor {
    services: RouterServices,
    shared: Arc<RouterContext>,
    state: RouterState,
    publish_is_due: bool,
    /// Whether more than the vectors has changed since the last build began.
    words_changed: bool,
    is_building: bool,
    build_again: bool,
    /// Whether the catalog has the stored tools, and whether the index that is being built has them.
    has_stored_tools: bool,
    builds_stored_tools: bool,
    is_embedding: bool,
    embed_again: bool,
    /// Limits the number of servers whose tools are read at the same time.
    reads: Arc<Semaphore>,
    /// The pauses before reads. Dropping a sender ends the pause.
    read_pauses: BTreeMap<ServerName, oneshot::Sender<()>>,
    read_pacing: ReadPacing,
    waiters: IndexWaiters,
    /// The changes of stored tools.
    feed: Option<TreeFeed>,
    is_recalling: bool,
    /// Servers to look up after the current lookup.
    to_recall: StoredToolsRequest,
    is_keeping: bool,
    /// Tools to store after the current write.
    to_keep: BTreeMap<ServerName, Vec<Arc<ToolDocument>>>,
}

impl RouterActor {
    pub fn new(services: RouterServices, shared: Arc<RouterContext>) -> Self {
        let state = RouterState::new([troupe_tools::builtin::document()], services.servers.capacity());
        Self {
            services,
            shared,
            state,
            publish_is_due: false,
            // After a restart the router's catalog differs from the published index.
            words_changed: true,
            is_building: false,
            build_again: false,
            has_stored_tools: false,
            builds_stored_tools: false,
            is_embedding: false,
            embed_again: false,
            reads: Arc::new(Semaphore::new(READS_AT_ONCE_MAX)),
            read_pauses: BTreeMap::new(),
            read_pacing: ReadPacing::default(),
            waiters: IndexWaiters::default(),
            feed: None,
            is_recalling: false,
            to_recall: StoredToolsRequest::new(),
            is_keeping: false,
            to_keep: BTreeMap::new(),
        }
    }

    /// Builds the index; what changes meanwhile is in the next one.
    fn build(&mut self, ctx: &Context<Self>) {
        if std::mem::replace(&mut self.is_building, true) {
            self.build_again = true;
            return;
        }
        let (catalog, vectors) = self.state.sources();
        self.builds_stored_tools = self.has_stored_tools;
        let words_changed = std::mem::take(&mut self.words_changed);
        let published = self.shared.index.load_full();
        // Thousands of tools take tens of milliseconds: not on the threads that everything else runs on.
        work(ctx, "build index", async move {
            let built = blocking(move || {
                if words_changed {
                    catalog.build(&vectors)
                } else {
                    published.with_vectors(&vectors)
                }
            });
            let built = built.await.map(Arc::new).map_err(|error| error.to_string());
            move || RouterMessage::Built(built.clone())
        });
    }

    fn changed(&mut self, changes: Vec<ToolChange>, ctx: &Context<Self>) -> Vec<RouterEffect> {
        let mut effects = Vec::new();
        if changes.contains(&ToolChange::Servers) {
            effects.extend(self.state.live(self.services.servers.live()));
            self.tell_progress();
        }
        for change in changes {
            match change {
                ToolChange::Servers => {}
                ToolChange::Tools(server) => effects.extend(self.state.tools_changed(&server)),
                ToolChange::Removed(server) => self.forget(server, ctx),
            }
        }
        effects
    }

    fn stored_tools_changed(&mut self) -> Vec<RouterEffect> {
        let change = self.feed.as_mut().and_then(TreeFeed::drain);
        match (&self.services.storage, change) {
            (Some(storage), Some(change)) => {
                self.state.stored_tools_changed(storage.tools.servers_of(change))
            }
            _ => Vec::new(),
        }
    }

    fn tell_progress(&self) {
        let unread = u32::try_from(self.state.unread_count()).unwrap_or(u32::MAX);
        self.shared.servers_unread.store(unread, Ordering::Relaxed);
    }

    fn perform(&mut self, effects: Vec<RouterEffect>, ctx: &Context<Self>) {
        for effect in effects {
            match effect {
                RouterEffect::Publish | RouterEffect::PublishVectors => {
                    self.words_changed |= effect == RouterEffect::Publish;
                    if !std::mem::replace(&mut self.publish_is_due, true) {
                        ctx.send_after(PUBLISH_AFTER, RouterMessage::PublishDue);
                    }
                }
                RouterEffect::ReadTools { server, failures } => {
                    let servers = Arc::clone(&self.services.servers);
                    let reads = Arc::clone(&self.reads);
                    let (pause, pause_ended) = oneshot::channel();
                    self.read_pauses.insert(server.clone(), pause);
                    let delay = match failures.checked_sub(1) {
                        Some(retries) => READ_BACKOFF.pause(retries, fastrand::f64()),
                        None => self.read_pacing.delay(&server, tokio::time::Instant::now()),
                    };
                    work(ctx, "read tools", async move {
                        if !delay.is_zero() {
                            let _ = tokio::time::timeout(delay, pause_ended).await;
                        }
                        let _turn = reads.acquire_owned().await; // never closed
                        let outcome = servers.tools(&server, Deadline::within(READ_TOOLS_TIMEOUT)).await;
                        move || RouterMessage::ToolsRead(server.clone(), outcome.clone())
                    });
                }
                RouterEffect::Recall(servers) => {
                    self.to_recall.extend(servers);
                    self.recall(ctx);
                }
                RouterEffect::Keep(server, tools) => {
                    self.to_keep.insert(server, tools);
                    self.keep(ctx);
                }
                RouterEffect::Embed => self.embed(ctx),
            }
        }
    }

    /// Computes the vectors that are missing. One run at a time: what comes meanwhile is found by the next.
    fn embed(&mut self, ctx: &Context<Self>) {
        if std::mem::replace(&mut self.is_embedding, true) {
            self.embed_again = true;
            return;
        }
        let mailbox = ctx.mailbox().clone();
        let embedding = EmbeddingTask {
            embedder: self.services.embedder.clone(),
            storage: self.services.storage.clone(),
            hand_over: move |vectors: EmbeddedTexts| {
                let mailbox = mailbox.clone();
                async move { tell(&mailbox, || RouterMessage::Embedded(vectors.clone())).await }.boxed()
            },
        };
        let (catalog, vectors) = self.state.sources();
        work(ctx, "embed tools", async move {
            embedding.run(catalog, vectors).await;
            || RouterMessage::EmbeddingEnded
        });
    }
}

/// Runs work in the background and sends its result to the actor, waiting while the mailbox is full.
fn work<News>(
    ctx: &Context<RouterActor>,
    name: &'static str,
    work: impl Future<Output = News> + Send + 'static,
) where
    News: Fn() -> RouterMessage + Send + Sync + 'static,
{
    let mailbox = ctx.mailbox().clone();
    ctx.spawn(name, async move { tell(&mailbox, work.await).await });
}

async fn tell(mailbox: &Mailbox<RouterMessage>, news: impl Fn() -> RouterMessage + Send + Sync) {
    while let Err(SendError::Overloaded { .. }) = mailbox.tell(news()) {
        tokio::time::sleep(TELL_AGAIN_AFTER).await;
    }
}

impl Actor for RouterActor {
    type Message = RouterMessage;
    const KIND: &'static str = "router";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let mut changes = self.services.servers.changes().ready_chunks(CHANGES_TOGETHER_MAX);
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("follow servers", async move {
            while let Some(changes) = changes.next().await {
                tell(&mailbox, || RouterMessage::Changed(changes.clone())).await;
                tokio::time::sleep(GATHER_TIME).await;
            }
        });
        let mut ready = self.services.embedder.ready();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("await model", async move {
            while ready.next().await.is_some() {
                tell(&mailbox, || RouterMessage::ModelReady).await;
            }
        });
        self.follow_stored_tools(ctx);
        let effects = self.changed(vec![ToolChange::Servers], ctx);
        self.perform(effects, ctx);
        if !self.is_recalling {
            self.shared.is_loaded.send_replace(true);
        }
        Ok(())
    }

    async fn handle(&mut self, message: RouterMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let effects = match message {
            RouterMessage::Changed(changes) => self.changed(changes, ctx),
            RouterMessage::KeptChanged => self.stored_tools_changed(),
            RouterMessage::Refresh(reply) => {
                self.waiters.add(reply);
                let mut effects = self.changed(vec![ToolChange::Servers], ctx);
                effects.extend(self.stored_tools_changed());
                effects
            }
            RouterMessage::Checked(server) => {
                self.read_pauses.remove(&server);
                self.read_pacing.reset(&server);
                self.state.tools_changed(&server)
            }
            RouterMessage::Recalled(catalog) => {
                self.is_recalling = false;
                let effects = catalog.map(|catalog| self.state.recalled(catalog));
                self.recall(ctx);
                if std::mem::replace(&mut self.has_stored_tools, true) {
                    effects.unwrap_or_default()
                } else {
                    effects.unwrap_or_else(|| vec![RouterEffect::Publish])
                }
            }
            RouterMessage::KeepingEnded(left) => {
                self.is_keeping = false;
                for (server, tools) in left {
                    self.to_keep.entry(server).or_insert(tools);
                }
                self.keep(ctx);
                Vec::new()
            }
            RouterMessage::ToolsRead(server, outcome) => {
                self.read_pauses.remove(&server);
                let tools = outcome.as_ref().map(|tools| tools.as_slice());
                let read_only = self.services.servers.read_only_tools(&server);
                self.state
                    .tools_read(&server, tools.map_err(Clone::clone), &read_only)
            }
            RouterMessage::Sources(reply) => {
                reply.send(self.state.sources());
                Vec::new()
            }
            RouterMessage::ModelReady => self.state.model_ready(),
            RouterMessage::Embedded(vectors) => self.state.embedded(vectors),
            RouterMessage::EmbeddingEnded => {
                self.is_embedding = false;
                if std::mem::take(&mut self.embed_again) {
                    self.state.model_ready()
                } else {
                    Vec::new()
                }
            }
            RouterMessage::PublishDue => {
                self.publish_is_due = false;
                self.tell_progress();
                self.build(ctx);
                Vec::new()
            }
            RouterMessage::Built(built) => {
                self.is_building = false;
                self.shared.index.store(built.map_err(ActorError::new)?);
                self.shared.publications.send_replace(());
                self.waiters.index_published();
                if self.builds_stored_tools {
                    self.shared.is_loaded.send_replace(true);
                }
                if std::mem::take(&mut self.build_again) {
                    self.build(ctx);
                }
                Vec::new()
            }
        };
        self.perform(effects, ctx);
        self.serve_waiters(ctx);
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let unreadable: Vec<_> = self
            .state
            .unreadable()
            .map(|(name, reason)| json!({"server": name, "reason": reason}))
            .collect();
        json!({
            "servers": self.state.servers_count(),
            "servers_unread": self.state.unread_count(),
            "writes_waiting": self.to_keep.len() + usize::from(self.is_keeping),
            "tools": self.state.tools_count(),
            "vectors": self.state.vectors_count(),
            "model": self.services.embedder.status().state,
            "planner": self.services.language_models.planner(),
            "endpoint": self.services.language_models.all().all.first().map(|client| client.totals()),
            "unreadable": unreadable,
        })
    }
}
