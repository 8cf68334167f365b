//! `troupe bench documents` on texts and questions with known answers: how well passages are found.
//!
//! Reading files and printing belong to the caller; here is what is measured and how. Texts are cut into passages, indexed and
//! searched as people's documents are; a text stands where its best passage does.
//!
//! # Measured
//! nDCG@10 on public sets, which `tests/retrieval/to_rows.py` describes and converts. `make bench-documents` repeats the first row.
//!
//! | Questions | Words only | Meaning only | Both (used) |
//! | --- | --- | --- | --- |
//! | perlfaq: 306 questions, 306 answers | 0.66 | 0.81 | 0.82 |
//! | Cranfield: 225 questions, 1,400 abstracts | 0.53 | 0.49 | 0.55 |
//!
//! # Layout
//! - [`rows`]: what the files hold
//! - [`figures`]: gain, recall, ranks
//! - here: the run

pub mod figures;
pub mod rows;

use std::time::Instant;

use serde::Serialize;

pub use figures::RetrievalFigures;
pub use rows::{RowsError, RowsFile};

use super::index::{IndexSegment, PassageMatch, PassageVectors, SearchQuery, indexed, named, search};
use super::passages::DocumentText;
use super::quoting::{candidates, statements};
use super::rerank::{self, RERANK_TOP_K};
use figures::{PLACES, RankingMetrics};
use rows::{CorpusRow, TestCollection};
use troupe_multimodal::reranking::CrossEncoder;
use troupe_reading::Kind;
use troupe_router::bench::{Embed, TimeFigures};
use troupe_router::index::dense::whole;

#[derive(Debug, Clone, Serialize)]
pub struct RetrievalReport {
    pub documents: usize,
    pub passages: usize,
    /// The number of questions that have a relevant text.
    pub queries: usize,
    pub words: RetrievalFigures,
    /// By meaning alone; absent without a model.
    pub meaning: Option<RetrievalFigures>,
    /// By both, as people's documents are searched; absent without a model.
    pub both: Option<RetrievalFigures>,
    /// By both, and the best read again; absent without the model for that.
    #[serde(rename = "again")]
    pub rerank: Option<RetrievalFigures>,
    /// To compute the vectors of all passages, in seconds; 0 without a model.
    pub vectors_s: f64,
    /// To compute a question's vector; 0 without a model.
    pub query_vector: TimeFigures,
}

/// Why nothing could be measured.
#[derive(Debug, thiserror::Error)]
pub enum RetrievalError {
    /// A file cannot be used.
    #[error(transparent)]
    Rows(#[from] RowsError),
    #[error("the embedding model failed ({0})")]
    Model(String),
}

/// Searches the texts for every question.
///
/// # Errors
/// When a row of a file is wrong, there is nothing to measure, or the model fails.
pub fn run(
    corpus: &RowsFile,
    queries: &RowsFile,
    judgements: &RowsFile,
    model: Option<&mut dyn Embed>,
    reader: Option<&mut CrossEncoder>,
) -> Result<RetrievalReport, RetrievalError> {
    let collection = TestCollection::of(corpus, queries, judgements)?;
    let (mut segments, passages): (Vec<IndexSegment>, Vec<Vec<String>>) =
        collection.corpus.iter().map(cut).unzip();
    let mut report = RetrievalReport {
        documents: segments.len(),
        passages: passages.iter().map(Vec::len).sum(),
        queries: collection.queries.len(),
        words: RetrievalFigures::default(),
        meaning: None,
        both: None,
        rerank: None,
        vectors_s: 0.0,
        query_vector: TimeFigures::default(),
    };
    let as_found = |_: &str, _: &mut [PassageMatch]| Ok(());
    let texts = collection.queries.iter().map(|query| query.text.as_str());
    let by_words: Vec<SearchQuery> = texts.clone().map(|text| SearchQuery::new(text, None)).collect();
    if let Some(model) = model {
        let began = Instant::now();
        segments = with_vectors(segments, &passages, model)?;
        report.vectors_s = began.elapsed().as_secs_f64();
        let mut by_meaning = Vec::new();
        let mut by_both = Vec::new();
        let mut times = Vec::new();
        for text in texts {
            let began = Instant::now();
            let vectors = model.embed(&[text.to_owned()]).map_err(RetrievalError::Model)?;
            times.push(began.elapsed());
            let vector = vectors.first().map(|vector| &**vector);
            by_meaning.push(SearchQuery::new("", vector));
            by_both.push(SearchQuery::new(text, vector));
        }
        report.query_vector = TimeFigures::of(times);
        report.meaning = Some(put(&collection, &segments, &by_meaning, as_found)?);
        report.both = Some(put(&collection, &segments, &by_both, as_found)?);
        if let Some(reader) = reader {
            let rerank = |text: &str, found: &mut [PassageMatch]| read_again(reader, text, &passages, found);
            report.rerank = Some(put(&collection, &segments, &by_both, rerank)?);
        }
    }
    report.words = put(&collection, &segments, &by_words, as_found)?;
    Ok(report)
}

/// A text with its title as a heading, as a Markdown file would have it.
fn cut(row: &CorpusRow) -> (IndexSegment, Vec<String>) {
    let title = row.title.split_whitespace().collect::<Vec<_>>().join(" ");
    let (text, kind) = if title.is_empty() {
        (row.text.clone(), Kind::Text)
    } else {
        (format!("# {title}\n\n{}", row.text), Kind::Markdown)
    };
    let pages = Vec::new();
    let (segment, passages) = indexed(&DocumentText { text, pages }, kind);
    (
        segment,
        passages.into_iter().map(|passage| passage.text).collect(),
    )
}

fn with_vectors(
    segments: Vec<IndexSegment>,
    passages: &[Vec<String>],
    model: &mut dyn Embed,
) -> Result<Vec<IndexSegment>, RetrievalError> {
    // The model fills up what goes through it together to the longest text: those of about the same length cost least.
    let mut by_length: Vec<(usize, usize)> = passages
        .iter()
        .enumerate()
        .flat_map(|(document, passages)| (0..passages.len()).map(move |passage| (document, passage)))
        .collect();
    by_length.sort_by_key(|(document, passage)| passages[*document][*passage].len());
    let texts: Vec<String> = by_length
        .iter()
        .map(|(document, passage)| passages[*document][*passage].clone())
        .collect();
    let vectors = model.embed(&texts).map_err(RetrievalError::Model)?;
    let mut placed: Vec<((usize, usize), Vec<i16>)> = by_length
        .into_iter()
        .zip(vectors.iter().map(|vector| whole(vector)))
        .collect();
    placed.sort_by_key(|(place, _)| *place);
    let mut vectors = placed.into_iter().map(|(_, vector)| vector);
    let with_own = |segment: IndexSegment| {
        let own: Vec<Vec<i16>> = vectors.by_ref().take(segment.len()).collect();
        segment.with_vectors(PassageVectors::of(&own).unwrap_or_default())
    };
    Ok(segments.into_iter().map(with_own).collect())
}

/// Searches for all questions. `order` may rerank the results of each, best first.
fn put(
    collection: &TestCollection,
    segments: &[IndexSegment],
    questions: &[SearchQuery],
    mut order: impl FnMut(&str, &mut [PassageMatch]) -> Result<(), RetrievalError>,
) -> Result<RetrievalFigures, RetrievalError> {
    let segments: Vec<&IndexSegment> = segments.iter().collect();
    let mut judged = Vec::new();
    let mut times = Vec::new();
    for (query, question) in collection.queries.iter().zip(questions) {
        let began = Instant::now();
        let mut found = search(&segments, question, usize::MAX);
        named::promote(&mut found, &segments, question);
        order(&query.text, &mut found)?;
        times.push(began.elapsed());
        judged.push(RankingMetrics::of(&first_documents(&found), &query.relevant));
    }
    Ok(RetrievalFigures::of(&judged, TimeFigures::of(times)))
}

/// Reranks the best results, as the search in documents does.
fn read_again(
    reader: &mut CrossEncoder,
    question: &str,
    passages: &[Vec<String>],
    found: &mut [PassageMatch],
) -> Result<(), RetrievalError> {
    let count = found.len().min(RERANK_TOP_K);
    let best = &mut found[..count];
    let said = |(at, found): (usize, &PassageMatch)| {
        statements(at, "", None, &passages[found.segment][found.passage as usize])
    };
    let candidates = candidates(question, best.iter().enumerate().flat_map(said).collect());
    let texts: Vec<String> = candidates.iter().map(|one| one.statement.to_judge()).collect();
    let logits = reader.judge(question, &texts);
    let logits = logits.map_err(|error| RetrievalError::Model(error.to_string()))?;
    let scores: Vec<f32> = best.iter().map(|found| found.score).collect();
    for (found, score) in best.iter_mut().zip(rerank::scores(&scores, &candidates, &logits)) {
        found.score = score;
    }
    best.sort_by(|one, other| other.score.total_cmp(&one.score));
    Ok(())
}

/// The texts of the best passages, each where its best is.
fn first_documents(found: &[PassageMatch]) -> Vec<usize> {
    let mut documents: Vec<usize> = Vec::new();
    for found in found {
        if !documents.contains(&found.segment) {
            documents.push(found.segment);
        }
        if documents.len() == PLACES {
            break;
        }
    }
    documents
}

#[cfg(test)]
mod tests;
