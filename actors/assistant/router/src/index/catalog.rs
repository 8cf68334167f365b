//! The servers whose tools are to be found, analysed: changed server by server, and what the index is built from.

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_protocol::capacity::Capacity;

use super::lexical::{FieldTerms, FieldWeight, LexicalIndex};
use super::vocabulary::{TermNumber, Vocabulary};
use super::words::{IndexedTools, WordIndex};
use super::{TextVectors, ToolIndex};
use troupe_tools::document::{ContentHash, ServerDocument, ToolDocument};
use troupe_tools::statements;
use troupe_words::analysis::RepeatedWords;

/// Tools that may go or change before terms that only they had are forgotten.
const GONE_TOOLS_MAX: usize = 20_000;

const FIELDS: usize = 6;

/// Server name, tool name, title, description, arguments, description of the server. Tuned on the kept queries of
/// `troupe bench routing`; the ranking is flat around these values (±30 % moves hit@1 by less than a point).
const FIELD_WEIGHTS: [FieldWeight; FIELDS] = [
    FieldWeight {
        weight: 3.0,
        length_normalisation: 0.6,
        coverage: 1.0,
        is_name: false,
    },
    FieldWeight {
        weight: 3.0,
        length_normalisation: 0.3,
        coverage: 1.0,
        is_name: true,
    },
    FieldWeight {
        weight: 2.0,
        length_normalisation: 0.3,
        coverage: 1.0,
        is_name: false,
    },
    FieldWeight {
        weight: 1.5,
        length_normalisation: 0.6,
        coverage: 0.8,
        is_name: false,
    },
    FieldWeight {
        weight: 0.3,
        length_normalisation: 0.75,
        coverage: 0.5,
        is_name: false,
    },
    FieldWeight {
        weight: 0.5,
        length_normalisation: 0.3,
        coverage: 0.6,
        is_name: false,
    },
];

type CatalogTerms = Box<[TermNumber]>;

/// A tool's own fields: name, title, description, arguments.
#[derive(Debug, Clone)]
struct ToolTerms([CatalogTerms; 4]);

#[derive(Debug, Clone)]
struct IndexedServer {
    document: ServerDocument,
    hash: ContentHash,
    tool_hashes: Vec<ContentHash>,
    name: CatalogTerms,
    description: CatalogTerms,
    tools: Vec<ToolTerms>,
}

/// The servers whose tools are to be found. Analysing a text happens here, once per change of its server. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct ToolCatalog {
    servers: BTreeMap<Arc<str>, Arc<IndexedServer>>,
    vocabulary: Arc<Vocabulary>,
    tools_count: usize,
    /// Tools that have gone or changed since the vocabulary held no other terms than those of the servers.
    gone_tools: usize,
    /// A server whose tools would exceed `tools_max` is left out and reported.
    capacity: Capacity,
}

/// The catalog is full.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "server {server} has {tools} tools, which would exceed the limit of {tools_max} tools in the index; raise capacity.tools_max"
)]
pub struct CatalogFull {
    /// The server that was left out.
    pub server: String,
    /// How many tools it has.
    pub tools: usize,
    pub tools_max: usize,
}

impl ToolCatalog {
    /// An empty catalog.
    pub fn new(capacity: Capacity) -> Self {
        Self {
            capacity,
            ..Self::default()
        }
    }

    /// Most vectors that are kept. Half of them may be of tools that are gone, so that a server that comes back is found at once.
    pub fn vectors_max(&self) -> usize {
        self.capacity.tools_max * 2
    }

    /// Adds a server or replaces what is known of it. Answers whether anything changed.
    ///
    /// # Errors
    /// When there would be too many tools.
    pub fn upsert(&mut self, document: ServerDocument) -> Result<bool, CatalogFull> {
        let known = self.servers.get(&document.name);
        if known.is_some_and(|known| known.document == document) {
            return Ok(false);
        }
        let known_tools = known.map_or(0, |known| known.document.tools.len());
        let tools_count = self.tools_count - known_tools + document.tools.len();
        let tools_max = self.capacity.tools_max;
        if tools_count > tools_max {
            return Err(CatalogFull {
                server: document.name.to_string(),
                tools: document.tools.len(),
                tools_max,
            });
        }
        self.tools_count = tools_count;
        let indexed = IndexedServer::of(document, Arc::make_mut(&mut self.vocabulary));
        self.servers
            .insert(Arc::clone(&indexed.document.name), Arc::new(indexed));
        self.forget(known_tools);
        Ok(true)
    }

    /// Takes a server out. Answers whether it was there.
    pub fn remove(&mut self, server: &str) -> bool {
        let Some(known) = self.servers.remove(server) else {
            return false;
        };
        self.tools_count -= known.document.tools.len();
        self.forget(known.document.tools.len());
        true
    }

    /// What is known of a server.
    pub fn server(&self, name: &str) -> Option<&ServerDocument> {
        self.servers.get(name).map(|server| &server.document)
    }

    /// How many tools there are.
    pub fn tools_count(&self) -> usize {
        self.tools_count
    }

    /// The hashes of all texts that have a vector, or should; some more than once.
    pub fn hashes(&self) -> impl Iterator<Item = &ContentHash> {
        let servers = self.servers.values();
        servers.flat_map(|server| server.tool_hashes.iter().chain([&server.hash]))
    }

    /// The texts that have no vector yet, each once.
    pub fn texts_to_embed(&self, vectors: &TextVectors) -> Vec<(ContentHash, String)> {
        let mut wanted: BTreeMap<ContentHash, String> = BTreeMap::new();
        for server in self.servers.values() {
            if !vectors.contains_key(&server.hash) {
                wanted
                    .entry(server.hash)
                    .or_insert_with(|| server.document.text_to_embed());
            }
            for (hash, tool) in server.tool_hashes.iter().zip(&server.document.tools) {
                if !vectors.contains_key(hash) {
                    wanted.entry(*hash).or_insert_with(|| tool.text_to_embed());
                }
            }
        }
        wanted.into_iter().collect()
    }

    /// Builds what is searched.
    pub fn build(&self, vectors: &TextVectors) -> ToolIndex {
        ToolIndex::new(Arc::new(self.build_words()), vectors)
    }

    /// Builds what is searched by words.
    fn build_words(&self) -> WordIndex {
        let servers: Vec<&IndexedServer> = self.servers.values().map(Arc::as_ref).collect();
        let as_documents: Vec<[Vec<TermNumber>; FIELDS]> =
            servers.iter().map(|server| server.as_document()).collect();
        let terms_count = self.vocabulary.len();
        let tools = LexicalIndex::build(&FIELD_WEIGHTS, terms_count, || {
            servers.iter().flat_map(|server| server.tool_documents())
        });
        let of_servers = LexicalIndex::build(&FIELD_WEIGHTS, terms_count, || {
            as_documents
                .iter()
                .map(|fields| fields.each_ref().map(Vec::as_slice))
        });
        let listed = servers.iter().map(|server| IndexedTools {
            name: &server.document.name,
            hash: server.hash,
            prior: server.document.prior,
            tools: &server.document.tools,
            tool_hashes: &server.tool_hashes,
        });
        WordIndex::new(Arc::clone(&self.vocabulary), tools, of_servers, listed)
    }

    /// Notes that so many tools are gone, and now and then drops the terms that only such tools had.
    fn forget(&mut self, tools: usize) {
        self.gone_tools += tools;
        if self.gone_tools <= GONE_TOOLS_MAX {
            return;
        }
        self.gone_tools = 0;
        let mut vocabulary = Vocabulary::default();
        for server in self.servers.values_mut() {
            let document = server.document.clone();
            *server = Arc::new(IndexedServer::of(document, &mut vocabulary));
        }
        self.vocabulary = Arc::new(vocabulary);
    }
}

impl IndexedServer {
    fn of(document: ServerDocument, vocabulary: &mut Vocabulary) -> Self {
        let mut words = RepeatedWords::default();
        let mut terms = |text: &str| -> CatalogTerms {
            let terms = words.index_terms(text, |term| vocabulary.number_or_add(term));
            terms.into()
        };
        let mut tool_terms = |tool: &Arc<ToolDocument>| {
            ToolTerms([
                terms(&tool.name),
                terms(tool.title.as_deref().unwrap_or_default()),
                terms(&statements::affirmative(&tool.description)),
                terms(&tool.parameters_text()),
            ])
        };
        Self {
            tools: document.tools.iter().map(&mut tool_terms).collect(),
            name: terms(&document.name),
            description: terms(&statements::affirmative(&document.description)),
            hash: ContentHash::of(&document.text_to_embed()),
            tool_hashes: document
                .tools
                .iter()
                .map(|tool| ContentHash::of(&tool.text_to_embed()))
                .collect(),
            document,
        }
    }

    /// Its tools as documents, each with the server's own fields.
    fn tool_documents(&self) -> impl Iterator<Item = FieldTerms<'_, FIELDS>> {
        self.tools
            .iter()
            .map(|ToolTerms([name, title, description, arguments])| {
                [
                    &*self.name,
                    name,
                    title,
                    description,
                    arguments,
                    &*self.description,
                ]
            })
    }

    /// The server as one document: all that its tools say, its own name and description once.
    fn as_document(&self) -> [Vec<TermNumber>; FIELDS] {
        let of_tools = |field: usize| -> Vec<TermNumber> {
            let fields = self.tools.iter().flat_map(|tool| &tool.0[field]);
            fields.copied().collect()
        };
        [
            self.name.to_vec(),
            of_tools(0),
            of_tools(1),
            of_tools(2),
            of_tools(3),
            self.description.to_vec(),
        ]
    }
}
