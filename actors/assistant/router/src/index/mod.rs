//! The tool index: pure data, no I/O, no clock, no actor.
//!
//! [`ToolCatalog`] holds the servers and is changed server by server; [`ToolIndex`] is built from it, never changed, and
//! shared by all who search. Vectors are handed in by content hash, so that a tool is embedded once however often its
//! server comes and goes; an index with more vectors shares all the rest with the one before.
//!
//! # Layout
//! - [`vocabulary`]: terms as numbers; [`question`]: questions → weighted terms
//! - [`lexical`]: BM25F; [`bm25`]: what a term counts, in other indexes too
//! - [`dense`]: cosines; [`meaning`]: the vectors of a question
//! - [`catalog`]: what is indexed; `words`: the index without its vectors
//! - here: the index
//!
//! Tools are searched exactly: 100,000 tools take 13 ms (p99 26 ms), half of it for the vectors. An approximate index
//! would save less time than it costs in quality, and could not exclude tools that a caller may not use.

pub mod bm25;
pub mod catalog;
pub mod dense;
pub mod lexical;
pub mod meaning;
pub mod question;
pub mod vocabulary;
mod words;

use std::collections::HashMap;
use std::sync::Arc;

pub use catalog::{CatalogFull, ToolCatalog};

use dense::{DenseIndex, QuantizedVector};
use lexical::LexicalScores;
use meaning::QueryVectors;
use question::QueryTerm;
use troupe_tools::document::{ContentHash, ToolDocument};
use words::{ToolWords, WordIndex};

/// Vectors by the hash of the text they stand for.
pub type TextVectors = HashMap<ContentHash, QuantizedVector>;

/// All that is needed to find tools. Immutable: build a new one when the catalog or the vectors change.
#[derive(Debug, Default)]
pub struct ToolIndex {
    words: Arc<WordIndex>,
    dense: DenseIndex,
    server_dense: DenseIndex,
}

#[derive(Debug, Clone)]
pub struct ToolQuery {
    pub text: String,
    /// Its vectors, where a model is ready.
    pub vectors: Option<QueryVectors>,
    /// Whether these are right in other languages than the tools', too.
    pub knows_languages: bool,
}

impl ToolQuery {
    /// A question and its vectors.
    pub fn new(text: &str, vectors: Option<QueryVectors>) -> Self {
        Self {
            text: text.to_owned(),
            vectors,
            knows_languages: false,
        }
    }

    /// With vectors of a model that knows many languages, or does not.
    pub fn by_who_knows_languages(self, knows_languages: bool) -> Self {
        Self {
            knows_languages,
            ..self
        }
    }
}

/// The signals of one tool for one question, before they are fused.
#[derive(Debug, Clone, Copy)]
pub struct RankingSignals {
    /// The tool's number in its index.
    pub number: u32,
    /// BM25F of the tool.
    pub lexical: f32,
    /// Cosine with the tool.
    pub dense: Option<f32>,
    /// BM25F of the server as one document.
    pub server_lexical: f32,
    /// Cosine with the server.
    pub server_dense: Option<f32>,
    /// How much of the tool's name the question says, from 0 to 1.
    pub name: f32,
    pub prior: f32,
}

impl ToolIndex {
    fn new(words: Arc<WordIndex>, vectors: &TextVectors) -> Self {
        Self {
            dense: DenseIndex::build(words.tools.iter().map(|tool| vectors.get(&tool.hash))),
            server_dense: DenseIndex::build(words.servers.iter().map(|server| vectors.get(&server.hash))),
            words,
        }
    }

    /// The same tools with these vectors: some 20,000 look-ups.
    pub fn with_vectors(&self, vectors: &TextVectors) -> Self {
        Self::new(Arc::clone(&self.words), vectors)
    }

    /// How many servers, tools, and tools with a vector there are.
    pub fn counts(&self) -> (usize, usize, usize) {
        (
            self.words.servers.len(),
            self.words.tools.len(),
            self.dense.filled(),
        )
    }

    pub fn tools(&self) -> impl Iterator<Item = &Arc<ToolDocument>> {
        self.words.tools.iter().map(|tool| &tool.document)
    }

    pub fn tool(&self, server: &str, name: &str) -> Option<&Arc<ToolDocument>> {
        self.words.tool(server, name)
    }

    /// The tool with this number.
    pub fn numbered(&self, number: u32) -> Option<&Arc<ToolDocument>> {
        self.words.tools.get(number as usize).map(|tool| &tool.document)
    }

    /// Whether a tool uses this word, in any form.
    pub fn knows(&self, word: &str) -> bool {
        self.words.knows(word)
    }

    /// A question's terms, as this index's documents write them.
    pub fn terms(&self, query: &ToolQuery) -> Vec<QueryTerm> {
        self.words.terms(&query.text)
    }

    /// The signals of every tool that `allowed` lets through: what the asker may not use has no part in the ranking.
    pub fn signals(
        &self,
        query: &ToolQuery,
        terms: &[QueryTerm],
        allowed: impl Fn(&ToolDocument) -> bool,
    ) -> Vec<RankingSignals> {
        let (for_tools, for_servers): (&[f32], &[f32]) = match &query.vectors {
            Some(vectors) => (&vectors.tool, &vectors.server),
            None => (&[], &[]),
        };
        let LexicalScores { bm25, name } = self.words.tool_words.scores(terms);
        let server_bm25 = self.words.server_words.scores(terms).bm25;
        let cosines = self.dense.cosines(for_tools);
        let server_cosines = self.server_dense.cosines(for_servers);
        let signals_of = |(number, tool): (usize, &ToolWords)| {
            let server = tool.server as usize;
            let prior = self.words.servers.get(server).map(|server| server.prior);
            RankingSignals {
                number: number as u32,
                lexical: bm25.get(number).copied().unwrap_or_default(),
                dense: cosines.get(number).copied().flatten(),
                server_lexical: server_bm25.get(server).copied().unwrap_or_default(),
                server_dense: server_cosines.get(server).copied().flatten(),
                name: name.get(number).copied().unwrap_or_default(),
                prior: prior.unwrap_or_default(),
            }
        };
        let tools = self.words.tools.iter().enumerate();
        tools
            .filter(|(_, tool)| allowed(&tool.document))
            .map(signals_of)
            .collect()
    }

    /// How much of what a question asks for a tool speaks of, from 0 to 1.
    pub fn coverage(&self, terms: &[QueryTerm], tool_number: u32) -> f32 {
        self.words.tool_words.coverage(terms, tool_number)
    }

    /// How much of a tool's name the question says, from 0 to 1.
    pub fn name_coverage(&self, terms: &[QueryTerm], tool_number: u32) -> f32 {
        self.words.tool_words.name_coverage(terms, tool_number)
    }
}
