//! The router's messages, and the handle that finds tools.

pub(crate) mod accounts;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::watch;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::routing::{IndexProgress, IndexStatus, ToolMatch};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;

use super::index::dense::QuantizedVector;
use super::index::meaning::QuestionTexts;
use super::index::{TextVectors, ToolCatalog, ToolIndex, ToolQuery};
use super::selection::{self, RankedTool};
use super::sources::{ToolChange, ToolSource};
use crate::messages::accounts::PersonalIndexes;
use troupe_multimodal::embedding::Embedder;
use troupe_providers::connected::ConnectedModels;
use troupe_runtime::{Deadline, Mailbox, Reply};
use troupe_tools::builtin::general;
use troupe_tools::document::{ContentHash, ToolDocument};

/// How long a question waits for its vectors before it is routed by words alone.
const QUESTION_VECTOR_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a request waits for the first index. The stored tools of thousands of servers take a second.
const LOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// Tools that are ranked for a question.
const RANKED_MAX: usize = 20;
/// Most tools that one search returns.
pub const FOUND_TOOLS_MAX: usize = 100;
/// Longest question that is routed, in bytes.
pub const QUESTION_BYTES_MAX: usize = 32 * 1024;

/// Whether a principal may use a tool.
pub type ToolPolicy = Arc<dyn Fn(&Principal, &ToolDocument) -> bool + Send + Sync>;

/// What speaks for a tool besides the question, from -1 to 1: see [`ToolPrior`](super::tool_prior::ToolPrior).
pub type ToolPriorFn = Arc<dyn Fn(&ToolDocument) -> f32 + Send + Sync>;

/// A selection of tools and their presentation, such as that of a virtual server.
pub trait ToolLens: Send + Sync {
    /// Whether the tool is among them. Asked of every tool for every question.
    fn includes(&self, tool: &ToolDocument) -> bool;

    /// The principal in calls of the tool there, if access rules can tell it from this one.
    fn principal(&self, tool: &ToolDocument, principal: &Principal) -> Option<Principal>;

    /// The tool as it looks there; nothing if it cannot be used there as it is now.
    fn shown(&self, tool: &Arc<ToolDocument>) -> Option<Arc<ToolDocument>>;
}

/// All tools of another lens, or all there are, but some.
struct ExcludedTools {
    is_left_out: fn(&ToolDocument) -> bool,
    inner: Option<Arc<dyn ToolLens>>,
}

impl ToolLens for ExcludedTools {
    fn principal(&self, tool: &ToolDocument, principal: &Principal) -> Option<Principal> {
        self.inner.as_ref()?.principal(tool, principal)
    }

    fn includes(&self, tool: &ToolDocument) -> bool {
        !(self.is_left_out)(tool) && self.inner.as_ref().is_none_or(|inner| inner.includes(tool))
    }

    fn shown(&self, tool: &Arc<ToolDocument>) -> Option<Arc<ToolDocument>> {
        match &self.inner {
            Some(inner) => inner.shown(tool),
            None => Some(Arc::clone(tool)),
        }
    }
}

/// Messages of the router.
#[derive(Debug, strum::IntoStaticStr)]
pub enum RouterMessage {
    /// Servers or tools may be different.
    Changed(Vec<ToolChange>),
    /// Replies when the published index follows the present servers and the stored tools.
    Refresh(Reply<()>),
    /// A server has passed a check, and the index lacks its tools.
    Checked(ServerName),
    /// A server's tools were read, or not.
    ToolsRead(ServerName, Result<Arc<Vec<ToolDescriptor>>, String>),
    /// Stored tools have changed.
    KeptChanged,
    /// Stored tools were read: a catalog with them, or nothing new.
    Recalled(Option<ToolCatalog>),
    /// Tools were stored, except those of these servers.
    KeepingEnded(Vec<(ServerName, Vec<Arc<ToolDocument>>)>),
    /// Replies with what the index is built from.
    Sources(Reply<(ToolCatalog, Arc<TextVectors>)>),
    /// The embedding model is ready.
    ModelReady,
    Embedded(Vec<(ContentHash, QuantizedVector)>),
    /// All vectors that were asked for are computed, or will not be.
    EmbeddingEnded,
    /// Rebuild the index.
    PublishDue,
    /// The index was built, or the building panicked.
    Built(Result<Arc<ToolIndex>, String>),
}

/// What the actor publishes and the handles share.
pub(super) struct RouterContext {
    pub index: ArcSwap<ToolIndex>,
    /// Notified with each new index.
    pub publications: watch::Sender<()>,
    pub embedder: Embedder,
    pub language_models: Arc<ConnectedModels>,
    pub policy: ToolPolicy,
    pub tool_prior: ToolPriorFn,
    pub servers: Arc<dyn ToolSource>,
    /// Servers whose tools are not read yet.
    pub servers_unread: AtomicU32,
    /// Whether the index has the tools that were stored before the node started.
    pub is_loaded: watch::Sender<bool>,
    pub personal: PersonalIndexes,
    pub mailbox: Mailbox<RouterMessage>,
}

/// Finds tools. Cheap to clone; searches do not wait for the actor.
#[derive(Clone)]
pub struct RouterHandle {
    pub(super) shared: Arc<RouterContext>,
    /// Replaces the shared index: see [`with_accounts_of`](Self::with_accounts_of).
    pub(super) personal: Option<Arc<ToolIndex>>,
    pub(super) lens: Option<Arc<dyn ToolLens>>,
}

impl std::fmt::Debug for RouterHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (servers, tools, _) = self.shared.index.load().counts();
        write!(f, "RouterHandle({tools} tools of {servers} servers)")
    }
}

impl RouterHandle {
    /// Waits for the stored tools. Until they are indexed, a node that has just started would find that no tool fits.
    pub async fn wait_until_loaded(&self) {
        let mut is_loaded = self.shared.is_loaded.subscribe();
        let loading = is_loaded.wait_for(|is_loaded| *is_loaded);
        if tokio::time::timeout(LOAD_TIMEOUT, loading).await.is_err() {
            tracing::warn!("the stored tools are not indexed yet; a search may miss them");
        }
    }

    /// The same router with the tools of this lens only.
    #[must_use]
    pub fn through(&self, lens: Arc<dyn ToolLens>) -> Self {
        Self {
            lens: Some(lens),
            ..self.clone()
        }
    }

    /// The same router without some tools.
    #[must_use]
    pub fn without(&self, is_left_out: fn(&ToolDocument) -> bool) -> Self {
        let inner = self.lens.clone();
        self.through(Arc::new(ExcludedTools { is_left_out, inner }))
    }

    /// The tools that fit a question, best first, among those the principal may use.
    pub async fn find_tools(
        &self,
        question: &str,
        principal: &Principal,
        limit: usize,
        deadline: Deadline,
    ) -> Vec<ToolMatch> {
        let limit = limit.min(FOUND_TOOLS_MAX);
        let ranked = self
            .ranked(question, principal, limit + RANKED_MAX, deadline)
            .await;
        let mut ranked = selection::join_twins(ranked);
        ranked.truncate(limit);
        ranked.iter().map(selection::RankedTool::to_match).collect()
    }

    /// The tools among which one is chosen for a question, best first.
    pub async fn choices(
        &self,
        question: &str,
        principal: &Principal,
        deadline: Deadline,
    ) -> Vec<RankedTool> {
        // Twins stay apart: which of two accounts is meant is for the person to say.
        self.ranked(question, principal, RANKED_MAX, deadline).await
    }

    /// Whether a tool uses this word.
    pub fn knows(&self, word: &str) -> bool {
        self.index().knows(word)
    }

    pub fn language_models(&self) -> &ConnectedModels {
        &self.shared.language_models
    }

    /// A tool by its names, if the principal may use it.
    pub fn tool(&self, server: &str, tool: &str, principal: &Principal) -> Option<Arc<ToolDocument>> {
        let index = self.index();
        index
            .tool(server, tool)
            .or_else(|| general::tool(server, tool))
            .filter(|tool| self.allows(principal, tool))
            .and_then(|tool| self.shown(tool))
    }

    /// All tools that the principal may use, by server.
    pub fn tools(&self, principal: &Principal) -> Vec<Arc<ToolDocument>> {
        let index = self.index();
        index
            .tools()
            .chain(general::tools())
            .filter(|tool| self.allows(principal, tool))
            .filter_map(|tool| self.shown(tool))
            .collect()
    }

    /// Whether a server of this name is registered.
    pub fn is_registered(&self, server: &ServerName) -> bool {
        self.shared.servers.is_registered(server)
    }

    /// Tells a server from a removed one of the same name.
    pub fn registered_at(&self, server: &ServerName) -> Option<Timestamp> {
        self.shared.servers.registered_at(server)
    }

    /// The tools of all servers. Ignores permissions.
    pub fn all_tools(&self) -> Vec<Arc<ToolDocument>> {
        self.index().tools().chain(general::tools()).cloned().collect()
    }

    /// Whether a server has this tool. Ignores permissions.
    pub fn has_tool(&self, server: &str, tool: &str) -> bool {
        self.index().tool(server, tool).is_some() || general::tool(server, tool).is_some()
    }

    /// How many tools of each server the principal may use. Servers whose tools are unknown are left out.
    pub fn tools_counts(&self, principal: &Principal) -> HashMap<Arc<str>, u32> {
        let index = self.index();
        let mut counts = HashMap::new();
        for tool in index.tools().chain(general::tools()) {
            let count: &mut u32 = counts.entry(Arc::clone(&tool.server)).or_default();
            *count += u32::from(self.allows(principal, tool));
        }
        counts
    }

    /// The repository for which a server was started, if the principal may see its command line.
    pub fn repository(&self, server: &str, principal: &Principal) -> Option<String> {
        self.shared.servers.repository(server, principal)
    }

    /// The tools that a question may be about, best first, with how likely each is.
    pub async fn candidates(
        &self,
        question: &str,
        principal: &Principal,
        limit: usize,
        deadline: Deadline,
    ) -> Vec<RankedTool> {
        let query = self.query(question, deadline).await;
        let index = self.index();
        let allowed = |tool: &ToolDocument| !tool.hints.is_hidden_from_models && self.allows(principal, tool);
        self.shown_of(selection::rank(&index, &query, limit, allowed))
    }

    /// What turns texts into vectors.
    pub fn embedder(&self) -> &Embedder {
        &self.shared.embedder
    }

    fn index(&self) -> Arc<ToolIndex> {
        let personal = self.personal.clone();
        personal.unwrap_or_else(|| self.shared.index.load_full())
    }

    fn allows(&self, principal: &Principal, tool: &ToolDocument) -> bool {
        let Some(lens) = &self.lens else {
            return (self.shared.policy)(principal, tool);
        };
        lens.includes(tool)
            && (self.shared.policy)(
                lens.principal(tool, principal).as_ref().unwrap_or(principal),
                tool,
            )
    }

    fn shown(&self, tool: &Arc<ToolDocument>) -> Option<Arc<ToolDocument>> {
        match &self.lens {
            Some(lens) => lens.shown(tool),
            None => Some(Arc::clone(tool)),
        }
    }

    fn shown_of(&self, mut ranked: Vec<RankedTool>) -> Vec<RankedTool> {
        if self.lens.is_some() {
            ranked.retain_mut(|ranked| match self.shown(&ranked.tool) {
                Some(tool) => {
                    ranked.tool = tool;
                    true
                }
                None => false,
            });
        }
        ranked
    }

    /// How index, model and planner stand.
    pub fn status(&self) -> IndexStatus {
        let (servers, tools, tools_embedded) = self.shared.index.load().counts();
        IndexStatus {
            progress: IndexProgress {
                servers: servers as u32,
                servers_unread: self.shared.servers_unread.load(Ordering::Relaxed),
                tools: tools as u32,
                tools_embedded: tools_embedded as u32,
            },
            model: (*self.shared.embedder.status()).clone(),
            planner: self.shared.language_models.planner(),
        }
    }

    /// The best tools that the principal may use, best first, as they look here.
    async fn ranked(
        &self,
        question: &str,
        principal: &Principal,
        limit: usize,
        deadline: Deadline,
    ) -> Vec<RankedTool> {
        let query = self.query(question, deadline).await;
        let index = self.index();
        let allowed = |tool: &ToolDocument| !tool.hints.is_hidden_from_models && self.allows(principal, tool);
        let mut ranked = selection::rank(&index, &query, limit, allowed);
        selection::break_ties(&mut ranked, |tool| (self.shared.tool_prior)(tool));
        self.shown_of(ranked)
    }

    async fn query(&self, question: &str, deadline: Deadline) -> ToolQuery {
        let within = deadline.remaining().min(QUESTION_VECTOR_TIMEOUT);
        let texts = QuestionTexts::of(question);
        // Without vectors the words decide; the status says why there are none.
        let of_texts = self
            .shared
            .embedder
            .embed_question(texts.distinct(), within)
            .await;
        let vectors = of_texts.ok().and_then(|of_texts| texts.vectors(&of_texts));
        let knows_languages = self.shared.embedder.knows_languages();
        ToolQuery::new(question, vectors).by_who_knows_languages(knows_languages)
    }
}
