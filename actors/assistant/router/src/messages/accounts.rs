//! The index for people with accounts at servers. The tools that a server lists to an account are private, so they are
//! never in the shared index or the store: each such person has an index in this node's memory, in which they replace the
//! server's tools for everyone.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::timeout_at;
use troupe_protocol::access::Principal;
use troupe_runtime::blocking;

use super::{RouterContext, RouterHandle, RouterMessage};
use crate::index::dense::QuantizedVector;
use crate::index::{TextVectors, ToolIndex};
use crate::sources::AccountTools;
use crate::state::document;
use troupe_runtime::Deadline;
use troupe_tools::document::{ContentHash, ServerDocument};

/// Timeout for the lists of a person's accounts, including the start of their processes.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for computing vectors. Keyword search finds the remaining tools, until a later request has computed theirs.
const EMBEDDING_TIMEOUT: Duration = Duration::from_secs(2);
const TEXTS_TOGETHER_MAX: usize = 16;

/// The indexes by the identity of their owner, the most recently used last.
#[derive(Default)]
pub(crate) struct PersonalIndexes(Mutex<VecDeque<(String, Arc<PersonalIndex>)>>);

struct PersonalIndex {
    index: Arc<ToolIndex>,
    /// The shared index at the time of the build.
    shared: Weak<ToolIndex>,
    /// The servers as the accounts see them.
    servers: Vec<ServerDocument>,
    /// The vectors of these servers and their tools.
    vectors: TextVectors,
    lacks_vectors: bool,
}

impl PersonalIndexes {
    fn get(&self, identity: &str) -> Option<Arc<PersonalIndex>> {
        let indexes = self.0.lock();
        let (_, index) = indexes.iter().find(|(owner, _)| owner == identity)?;
        Some(Arc::clone(index))
    }

    /// Removes the least recently used indexes while all together have more than `tools_max` tools.
    fn put(&self, identity: String, index: Arc<PersonalIndex>, tools_max: usize) {
        let mut indexes = self.0.lock();
        indexes.retain(|(owner, _)| *owner != identity);
        indexes.push_back((identity, index));
        let tools_count = |(_, own): &(String, Arc<PersonalIndex>)| own.index.counts().1;
        while indexes.iter().map(tools_count).sum::<usize>() > tools_max {
            indexes.pop_front();
        }
    }
}

impl RouterHandle {
    /// The same router with the tools of the principal's own accounts. Use it for this principal only.
    pub async fn with_accounts_of(&self, principal: &Principal) -> Self {
        self.wait_until_loaded().await;
        let shared = &self.shared;
        let deadline = Deadline::within(LIST_TIMEOUT);
        let lists = shared.servers.account_tools(principal, deadline).await;
        if lists.is_empty() {
            return self.clone();
        }
        let identity = principal.identity();
        let known = shared.personal.get(&identity);
        let servers: Vec<ServerDocument> = lists
            .iter()
            .map(|list| {
                server_of(list, known.as_deref())
                    .with_read_only(&shared.servers.read_only_tools(&list.server))
            })
            .collect();
        let own = match known {
            Some(known) if known.is_current(&servers, &shared.index.load_full()) => Some(known),
            known => Box::pin(PersonalIndex::build(shared, servers, known.as_deref())).await,
        };
        if let Some(own) = &own {
            shared
                .personal
                .put(identity, Arc::clone(own), shared.servers.capacity().tools_max);
        }
        Self {
            personal: own.map(|own| Arc::clone(&own.index)),
            ..self.clone()
        }
    }
}

/// A server that does not answer keeps the tools that it last listed to the account.
fn server_of(list: &AccountTools, known: Option<&PersonalIndex>) -> ServerDocument {
    let mut known = known.into_iter().flat_map(|known| &known.servers);
    let last = known.find(|server| *server.name == *list.server.as_str());
    match (&list.tools, last) {
        (Some(tools), _) => document(&list.server, &list.description, tools),
        (None, Some(last)) => last.clone(),
        (None, None) => document(&list.server, &list.description, &[]),
    }
}

impl PersonalIndex {
    fn is_current(&self, servers: &[ServerDocument], shared: &Arc<ToolIndex>) -> bool {
        !self.lacks_vectors && self.shared.as_ptr() == Arc::as_ptr(shared) && self.servers == servers
    }

    /// `None` if the router's actor does not answer.
    async fn build(
        context: &RouterContext,
        servers: Vec<ServerDocument>,
        known: Option<&Self>,
    ) -> Option<Arc<Self>> {
        let shared = Arc::downgrade(&context.index.load_full());
        let deadline = Deadline::within(EMBEDDING_TIMEOUT);
        let sources = context.mailbox.ask(RouterMessage::Sources, deadline).await;
        let (mut catalog, shared_vectors) = sources.ok()?;
        let mut vectors = TextVectors::new();
        let mut missing = Vec::new();
        for server in &servers {
            let texts = server.tools.iter().map(|tool| tool.text_to_embed());
            for text in texts.chain([server.text_to_embed()]) {
                let hash = ContentHash::of(&text);
                let own = known.and_then(|known| known.vectors.get(&hash));
                match own.or_else(|| shared_vectors.get(&hash)) {
                    Some(vector) => drop(vectors.insert(hash, vector.clone())),
                    None if context.embedder.is_ready() => missing.push(text),
                    None => {} // the shared index changes when the model is ready
                }
            }
        }
        let mut lacks_vectors = false;
        for texts in missing.chunks(TEXTS_TOGETHER_MAX) {
            let embedding = context.embedder.embed_patiently(texts);
            let Ok(Ok(embedded)) = timeout_at(deadline.instant(), embedding).await else {
                lacks_vectors = true;
                break;
            };
            let hashes = texts.iter().map(|text| ContentHash::of(text));
            vectors.extend(hashes.zip(embedded.iter().map(|vector| QuantizedVector::of(vector))));
        }
        let built = blocking(move || {
            for server in &servers {
                if catalog.upsert(server.clone()).is_err() {
                    catalog.remove(&server.name); // the catalog is full
                }
            }
            let mut all = Arc::unwrap_or_clone(shared_vectors);
            all.extend(vectors.clone());
            Arc::new(Self {
                index: Arc::new(catalog.build(&all)),
                shared,
                servers,
                vectors,
                lacks_vectors,
            })
        });
        built.await.ok()
    }
}
