//! What is known of the tools by words: names, terms, and where each tool stands. Shared by all indexes that differ in their
//! vectors only.

use std::ops::Range;
use std::sync::Arc;

use super::lexical::LexicalIndex;
use super::question::{self, QueryTerm};
use super::vocabulary::{TermNumber, Vocabulary};
use troupe_tools::document::{ContentHash, ToolDocument};
use troupe_words::analysis;

/// A server and its tools, as they are put into the index.
pub(super) struct IndexedTools<'a> {
    pub name: &'a Arc<str>,
    pub hash: ContentHash,
    pub prior: f32,
    pub tools: &'a [Arc<ToolDocument>],
    pub tool_hashes: &'a [ContentHash],
}

#[derive(Debug)]
pub(super) struct ServerWords {
    name: Arc<str>,
    pub prior: f32,
    pub hash: ContentHash,
    /// The numbers of its tools.
    tools: Range<u32>,
}

#[derive(Debug)]
pub(super) struct ToolWords {
    /// The number of its server.
    pub server: u32,
    pub hash: ContentHash,
    pub document: Arc<ToolDocument>,
}

/// All that is known by words.
#[derive(Debug, Default)]
pub(super) struct WordIndex {
    vocabulary: Arc<Vocabulary>,
    pub servers: Vec<ServerWords>,
    pub tools: Vec<ToolWords>,
    pub tool_words: LexicalIndex,
    pub server_words: LexicalIndex,
}

impl WordIndex {
    /// An index of these servers, ascending by name, whose words are indexed in the same order.
    pub fn new<'a>(
        vocabulary: Arc<Vocabulary>,
        tool_words: LexicalIndex,
        server_words: LexicalIndex,
        listed: impl Iterator<Item = IndexedTools<'a>>,
    ) -> Self {
        let mut index = Self {
            vocabulary,
            servers: Vec::new(),
            tools: Vec::new(),
            tool_words,
            server_words,
        };
        for (number, server) in listed.enumerate() {
            let begin = index.tools.len() as u32;
            let tools = server.tools.iter().zip(server.tool_hashes);
            index.tools.extend(tools.map(|(document, hash)| ToolWords {
                server: number as u32,
                hash: *hash,
                document: Arc::clone(document),
            }));
            index.servers.push(ServerWords {
                name: Arc::clone(server.name),
                prior: server.prior,
                hash: server.hash,
                tools: begin..index.tools.len() as u32,
            });
        }
        index
    }

    pub fn tool(&self, server: &str, name: &str) -> Option<&Arc<ToolDocument>> {
        let at = self
            .servers
            .binary_search_by(|known| (*known.name).cmp(server))
            .ok()?;
        let Range { start, end } = self.servers.get(at)?.tools;
        let tools = self.tools.get(start as usize..end as usize)?;
        let documents = tools.iter().map(|tool| &tool.document);
        documents.into_iter().find(|tool| tool.name == name)
    }

    /// The terms of a question, as the documents write them.
    pub fn terms(&self, question: &str) -> Vec<QueryTerm> {
        question::query_terms(question, |term| self.number(term))
    }

    /// Whether a tool has a term of this word.
    pub fn knows(&self, word: &str) -> bool {
        analysis::terms(word)
            .iter()
            .any(|term| self.number(term).is_some())
    }

    /// The number of a term that a tool has.
    fn number(&self, term: &str) -> Option<TermNumber> {
        let number = self.vocabulary.number(term)?;
        self.tool_words.has(number).then_some(number)
    }
}
