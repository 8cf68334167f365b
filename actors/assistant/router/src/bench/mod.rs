//! `troupe bench routing`: how well and how fast tools are found, on a catalog and queries with known answers.
//!
//! Reading files and printing belong to the caller; here is what is measured and how. What is measured is the index and
//! the selection that the router uses. A query names right servers, a right tool, or both; servers are ranked by the
//! places of their best tools, tools by their own.
//!
//! # Measured
//! The right tool is first (among the first three). The sets are not in the repository.
//!
//! | Questions | With the embedding model | By words only |
//! | --- | --- | --- |
//! | 464, for 235 tools of one server | 90 % (98 %) | 82 % (95 %) |
//! | 455, for 56 servers with one line of description each | 83 % (90 %) | 82 % (89 %) |
//! | 454, for 380 servers, many alike | 48 % (59 %) | 45 % (58 %) |
//!
//! # Layout
//! - [`lines`]: what the files hold
//! - [`figures`]: hits, ranks, gain, times
//! - here: the run

pub mod figures;
pub mod lines;

use std::collections::HashSet;
use std::time::{Duration, Instant};

use serde::Serialize;
use troupe_protocol::routing::Decision;

pub use figures::{ConfidenceFigures, RankingFigures, TimeFigures};
pub use lines::{CatalogLine, QueryLine, parse_lines};
pub use troupe_multimodal::embedding::Embed;

use super::index::dense::QuantizedVector;
use super::index::meaning::QuestionTexts;
use super::index::{CatalogFull, TextVectors, ToolCatalog, ToolIndex, ToolQuery};
use super::selection::{self, RankedTool};
use figures::{AnswerRanks, JudgedConfidence, milliseconds};
use troupe_tools::document::ToolDocument;

/// How many places of the ranking are looked at.
const PLACES: usize = 400;

#[derive(Debug, Clone, Serialize)]
pub struct RoutingReport {
    /// Servers searched, distractors included.
    pub servers: usize,
    /// Tools searched, distractors included.
    pub tools: usize,
    pub queries: usize,
    /// Whether vectors were used.
    pub with_model: bool,
    /// How well servers were found, over the queries that name one.
    pub server: Option<RankingFigures>,
    /// How well tools were found, over the queries that name one.
    pub tool: Option<RankingFigures>,
    /// The share of queries on which a tool would have been called.
    pub called: f64,
    /// The share of the called ones that were right in all that their query names.
    pub called_right: f64,
    /// How far confidence can be relied on.
    pub confidence: ConfidenceFigures,
    /// To analyse the catalog and index its words.
    pub index_words_ms: f64,
    /// To compute the catalog's vectors and index them; 0 without a model.
    pub index_vectors_ms: f64,
    /// A query from its text to the ranking.
    pub query: TimeFigures,
    /// … of this, its vectors; 0 without a model.
    pub query_vector: TimeFigures,
    /// … of this, analysis, search and ranking.
    pub query_search: TimeFigures,
    pub misses: Vec<MissedQuery>,
}

/// A query that was not answered rightly.
#[derive(Debug, Clone, Serialize)]
pub struct MissedQuery {
    pub id: String,
    pub wanted: String,
    /// What came first.
    pub found: String,
    /// The place of the wanted one; absent when it was not found at all.
    pub rank: Option<usize>,
}

/// Why nothing could be measured.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    /// A line of a file cannot be read.
    #[error("line {line}: {reason}")]
    Line {
        /// Which, from 1.
        line: usize,
        reason: serde_json::Error,
    },
    /// The catalog has too many tools.
    #[error(transparent)]
    Full(#[from] CatalogFull),
    #[error("the embedding model failed ({0})")]
    Model(String),
    /// There is nothing to search.
    #[error("the catalog file has no tools")]
    NoTools,
    /// There is nothing to measure.
    #[error("the query file has no queries")]
    NoQueries,
}

/// Puts every query to the catalog.
///
/// # Errors
/// When there is nothing to measure, the catalog is too large, or the model fails.
pub fn run(
    catalog_lines: Vec<CatalogLine>,
    query_lines: &[QueryLine],
    mut model: Option<&mut dyn Embed>,
) -> Result<RoutingReport, BenchError> {
    if query_lines.is_empty() {
        return Err(BenchError::NoQueries);
    }
    if catalog_lines.is_empty() {
        return Err(BenchError::NoTools);
    }
    let servers = lines::servers_of(catalog_lines);

    let words_began = Instant::now();
    let mut catalog = ToolCatalog::default();
    for server in servers {
        catalog.upsert(server)?;
    }
    let mut index = catalog.build(&TextVectors::new());
    let index_words = words_began.elapsed();

    let vectors_began = Instant::now();
    if let Some(model) = model.as_deref_mut() {
        index = index.with_vectors(&embed_catalog(&catalog, model)?);
    }
    let index_vectors = model.as_ref().map_or(Duration::ZERO, |_| vectors_began.elapsed());

    let known = CatalogNames::of(&index);
    let mut measured = Measurement::default();
    for line in query_lines {
        measured.put(line, &index, &known, model.as_deref_mut())?;
    }
    Ok(measured.report(&index, model.is_some(), index_words, index_vectors))
}

pub(crate) fn embed_catalog(catalog: &ToolCatalog, model: &mut dyn Embed) -> Result<TextVectors, BenchError> {
    let (hashes, texts): (Vec<_>, Vec<_>) = catalog.texts_to_embed(&TextVectors::new()).into_iter().unzip();
    let vectors = model.embed(&texts).map_err(BenchError::Model)?;
    let vectors = vectors.iter().map(|vector| QuantizedVector::of(vector));
    Ok(hashes.into_iter().zip(vectors).collect())
}

/// What is in the catalog.
struct CatalogNames<'a> {
    servers: HashSet<&'a str>,
    tools: HashSet<(&'a str, &'a str)>,
    tool_names: HashSet<&'a str>,
}

impl<'a> CatalogNames<'a> {
    fn of(index: &'a ToolIndex) -> Self {
        let names = || index.tools().map(|tool| (&*tool.server, tool.name.as_str()));
        Self {
            servers: names().map(|(server, _)| server).collect(),
            tools: names().collect(),
            tool_names: names().map(|(_, tool)| tool).collect(),
        }
    }

    fn has_server_of(&self, line: &QueryLine) -> bool {
        line.servers
            .iter()
            .any(|server| self.servers.contains(server.as_str()))
    }

    fn has_tool_of(&self, line: &QueryLine) -> bool {
        let Some(tool) = line.tool.as_deref() else {
            return false;
        };
        if line.servers.is_empty() {
            return self.tool_names.contains(tool);
        }
        line.servers
            .iter()
            .any(|server| self.tools.contains(&(server.as_str(), tool)))
    }
}

#[derive(Default)]
struct Measurement {
    server_places: Vec<AnswerRanks>,
    tool_places: Vec<AnswerRanks>,
    queries: usize,
    judged: Vec<JudgedConfidence>,
    vector_times: Vec<Duration>,
    search_times: Vec<Duration>,
    times: Vec<Duration>,
    misses: Vec<MissedQuery>,
}

impl Measurement {
    fn put(
        &mut self,
        line: &QueryLine,
        index: &ToolIndex,
        known: &CatalogNames<'_>,
        model: Option<&mut (dyn Embed + '_)>,
    ) -> Result<(), BenchError> {
        let knows_languages = model.as_ref().is_some_and(|model| model.knows_languages());
        let vector_began = Instant::now();
        let vectors = match model {
            Some(model) => {
                let texts = QuestionTexts::of(&line.query);
                let of_texts = model.embed(texts.distinct()).map_err(BenchError::Model)?;
                texts.vectors(&of_texts)
            }
            None => None,
        };
        let vector_time = vector_began.elapsed();
        let search_began = Instant::now();
        let query = ToolQuery::new(&line.query, vectors).by_who_knows_languages(knows_languages);
        let ranked = selection::rank(index, &query, PLACES, |_| true);
        let search_time = search_began.elapsed();
        self.vector_times.push(vector_time);
        self.search_times.push(search_time);
        self.times.push(vector_time + search_time);
        self.judge(line, known, &ranked);
        Ok(())
    }

    fn judge(&mut self, line: &QueryLine, known: &CatalogNames<'_>, ranked: &[RankedTool]) {
        let mut rank = None;
        let mut answerable = true;
        if !line.servers.is_empty() {
            let places = server_places(line, known, ranked);
            rank = places.first();
            answerable = places.answerable;
            self.server_places.push(places);
        }
        if line.tool.is_some() {
            let places = tool_places(line, known, ranked);
            rank = places.first();
            answerable = places.answerable;
            self.tool_places.push(places);
        }
        self.queries += 1;
        self.judged.push(JudgedConfidence {
            confidence: ranked.first().map_or(0.0, |first| first.confidence),
            is_right: rank == Some(1),
            answerable,
            is_called: selection::decide(ranked) == Decision::Call,
        });
        if rank != Some(1) {
            self.misses.push(miss(line, ranked.first(), rank));
        }
    }

    fn report(
        self,
        index: &ToolIndex,
        with_model: bool,
        index_words: Duration,
        index_vectors: Duration,
    ) -> RoutingReport {
        let (servers, tools, _) = index.counts();
        let share = |part: usize, whole: usize| part as f64 / whole.max(1) as f64;
        let called = || self.judged.iter().filter(|query| query.is_called);
        let called_right = called().filter(|query| query.is_right).count();
        RoutingReport {
            servers,
            tools,
            queries: self.queries,
            with_model,
            server: RankingFigures::of(&self.server_places),
            tool: RankingFigures::of(&self.tool_places),
            called: share(called().count(), self.queries),
            called_right: share(called_right, called().count()),
            confidence: ConfidenceFigures::of(&self.judged),
            index_words_ms: milliseconds(index_words),
            index_vectors_ms: milliseconds(index_vectors),
            query: TimeFigures::of(self.times),
            query_vector: TimeFigures::of(self.vector_times),
            query_search: TimeFigures::of(self.search_times),
            misses: self.misses,
        }
    }
}

/// The places of the right servers, each server at that of its best tool.
fn server_places(line: &QueryLine, known: &CatalogNames<'_>, ranked: &[RankedTool]) -> AnswerRanks {
    let is_right = |server: &str| line.servers.iter().any(|right| right == server);
    let mut seen: HashSet<&str> = HashSet::new();
    let servers = ranked.iter().map(|candidate| &*candidate.tool.server);
    AnswerRanks {
        right: servers
            .filter(|server| seen.insert(server))
            .zip(1..)
            .filter(|(server, _)| is_right(server))
            .map(|(_, place)| place)
            .collect(),
        named: line.servers.len(),
        answerable: known.has_server_of(line),
    }
}

/// The places of the right tool: on any of the right servers, on any server at all where none is named.
fn tool_places(line: &QueryLine, known: &CatalogNames<'_>, ranked: &[RankedTool]) -> AnswerRanks {
    let is_right = |tool: &ToolDocument| {
        line.tool.as_deref() == Some(&tool.name)
            && (line.servers.is_empty() || line.servers.iter().any(|server| **server == *tool.server))
    };
    AnswerRanks {
        right: ranked
            .iter()
            .zip(1..)
            .filter(|(candidate, _)| is_right(&candidate.tool))
            .map(|(_, place)| place)
            .collect(),
        named: line.servers.len().max(1),
        answerable: known.has_tool_of(line),
    }
}

fn miss(line: &QueryLine, first: Option<&RankedTool>, rank: Option<usize>) -> MissedQuery {
    let named = [line.servers.join("|"), line.tool.clone().unwrap_or_default()];
    let named: Vec<String> = named.into_iter().filter(|part| !part.is_empty()).collect();
    MissedQuery {
        id: line.id.clone(),
        wanted: named.join("/"),
        found: first
            .map(|first| format!("{}/{}", first.tool.server, first.tool.name))
            .unwrap_or_default(),
        rank,
    }
}

#[cfg(test)]
mod tests;
