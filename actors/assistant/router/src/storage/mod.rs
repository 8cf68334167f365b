//! What all nodes remember of tools across restarts: replicated, and **cached**, since all of it can be
//! read and computed again.
//!
//! # Layout
//! - [`tools`]: the tools of each server, as a node last read them
//! - [`vectors`]: the vectors of texts
//! - here: both, and this node's part of the work

pub mod tools;
pub mod vectors;

use std::sync::Arc;

use troupe_store::Store;

use troupe_tools::document::ContentHash;

pub use tools::ToolStore;
pub use vectors::VectorStore;

/// What is kept, and with whom the work is shared.
#[derive(Clone)]
pub struct RouterStorage {
    /// The tools of servers.
    pub tools: ToolStore,
    /// The vectors of texts.
    pub vectors: VectorStore,
    /// Which part of new texts is this node's to embed.
    pub share: Arc<dyn Fn() -> WorkShare + Send + Sync>,
}

impl RouterStorage {
    /// What is kept in this store, with vectors of this kind.
    pub fn new(store: &Store, kind: &Arc<str>, share: Arc<dyn Fn() -> WorkShare + Send + Sync>) -> Self {
        Self {
            tools: ToolStore::new(store),
            vectors: VectorStore::new(store, Arc::clone(kind)),
            share,
        }
    }
}

/// One of several equal parts of the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorkShare {
    /// Which, from 0.
    pub place: usize,
    /// Of how many, at least 1.
    pub of: usize,
}

impl WorkShare {
    /// All of the work.
    pub const WHOLE: Self = Self { place: 0, of: 1 };

    /// Whether the text with this hash belongs to the part.
    pub fn has(self, hash: &ContentHash) -> bool {
        let [first, second, ..] = hash.0;
        usize::from(u16::from_be_bytes([first, second])) % self.of.max(1) == self.place
    }
}
