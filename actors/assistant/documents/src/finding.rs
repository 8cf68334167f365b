//! Finding passages: those that fit a question, and those around one. Finding pictures: those that look like one.

mod ranking;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::access::Principal;
use troupe_protocol::document::{
    CollectionName, DocumentId, FOUND_PASSAGES_DEFAULT, FOUND_PASSAGES_MAX, FoundPassage, Passage,
    SIMILAR_PICTURES_MAX, SimilarPicture, StaleCollection,
};

use super::error::DocumentError;
use super::handle::{DocumentsHandle, FETCH_TIMEOUT, PROPAGATION_TIMEOUT};
use super::index::{IndexSegment, SearchQuery};
use super::quoting::{self, QuoteCandidate, SURE_MIN};
use super::rerank::{self, RERANK_TOP_K};
use super::view::DocumentEntry;
use crate::lookup::retain_folder;
use ranking::SearchedDocuments;
use troupe_multimodal::embedding::Vector;
use troupe_reading::Kind;
use troupe_runtime::Deadline;
use troupe_words::analysis;
use troupe_words::letters;
use troupe_words::thesaurus;

/// Longest question, in bytes.
const QUESTION_BYTES_MAX: usize = 32 * 1024;
/// Timeout for the question's vector; then the search uses words only.
const VECTOR_TIMEOUT: Duration = Duration::from_millis(500);
/// Timeout for reranking; then the passages keep their order.
const READ_TIMEOUT: Duration = Duration::from_secs(8);
/// The last letter of the Latin alphabet and its variants. The reranking model reads no other script.
const LATIN_LETTER_MAX: char = '\u{24f}';
/// Search terms for what an abbreviation may mean.
const WRITTEN_OUT_MAX: usize = 8;
/// Passages that are shown on each side of one.
const PASSAGES_AROUND: usize = 3;
/// Passages that are shown when none is named.
const PASSAGES_SHOWN: usize = 100;
/// The lowest similarity of reported pictures. Of 142 photographs of animals, plants, foods and vehicles, three pairs in a
/// thousand of different kinds reach it; cropped, rotated, darkened and mirrored copies stay above it.
const LIKENESS_MIN: f32 = 0.3;

/// A search, with its restrictions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SearchRequest {
    pub text: String,
    /// Only in this collection.
    pub collection: Option<CollectionName>,
    /// Only in these documents; in all when there are none.
    pub documents: Vec<DocumentId>,
    /// How many passages at most.
    pub limit: Option<u32>,
    /// Only in this folder; see [`retain_folder`].
    pub folder: Option<String>,
}

/// What a search found.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SearchResult {
    /// The best first.
    pub passages: Vec<FoundPassage>,
    /// The statement of the first passage that answers best.
    pub quoted: Option<QuoteCandidate>,
    /// Of the passages; without passages, of all documents that were searched.
    pub stale_collections: Vec<StaleCollection>,
    /// Whether vectors were missing although there is a model.
    pub is_incomplete: bool,
}

fn question(text: &str, vector: Option<&[f32]>) -> SearchQuery {
    let in_english_letters = letters::in_english_letters(text);
    let terms = analysis::terms(text);
    let foreign = terms.iter().flat_map(|term| thesaurus::foreign(term));
    // The thesaurus takes a word in capitals for a name: "AGM".
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    let capitals = words.filter(|word| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_uppercase()));
    let written_out = |word: &str| thesaurus::search_terms(&word.to_lowercase(), WRITTEN_OUT_MAX);
    let written_out: Vec<String> = capitals.take(WRITTEN_OUT_MAX).flat_map(written_out).collect();
    SearchQuery::new(text, vector)
        .or_nouns(written_out.iter().map(String::as_str))
        .or_nouns(foreign.copied())
        .or_nouns(in_english_letters.iter().map(String::as_str))
}

/// Finds passages and similar pictures.
#[derive(Clone, Copy)]
pub struct DocumentSearcher<'a> {
    pub(crate) documents: &'a DocumentsHandle,
}

impl DocumentSearcher<'_> {
    /// The passages that fit a question best, among those that the principal may see. One that has the answer comes first.
    ///
    /// # Errors
    /// When the principal cannot see a named document or collection, the question is empty or too long, or no reachable node has an index.
    pub async fn search(
        self,
        search: &SearchRequest,
        principal: &Principal,
    ) -> Result<SearchResult, DocumentError> {
        let found = self.search_in_view(search, principal).await;
        if !matches!(found, Err(DocumentError::IndexUnavailable(_))) {
            return found;
        }
        // The document may have got its vectors, or have been removed, a moment ago.
        let shared = &self.documents.shared;
        let _ = shared
            .tools
            .trees
            .linearize(Deadline::within(PROPAGATION_TIMEOUT))
            .await;
        shared.refresh_view()?;
        self.search_in_view(search, principal).await
    }

    async fn search_in_view(
        self,
        search: &SearchRequest,
        principal: &Principal,
    ) -> Result<SearchResult, DocumentError> {
        let bytes = search.text.trim().len();
        if !(1..=QUESTION_BYTES_MAX).contains(&bytes) {
            let bytes_max = QUESTION_BYTES_MAX;
            return Err(DocumentError::Question { bytes, bytes_max });
        }
        let mut entries: Vec<Arc<DocumentEntry>> = Vec::new();
        for id in search.documents.iter().collect::<BTreeSet<_>>() {
            entries.push(self.documents.entry(*id, principal).await?);
        }
        // Several IDs may be versions of one document.
        entries.sort_by_key(|entry| entry.record.id);
        entries.dedup_by_key(|entry| entry.record.id);
        if search.documents.is_empty() {
            entries.extend(self.documents.view().visible(principal).cloned());
        }
        if let Some(wanted) = &search.collection {
            entries.retain(|entry| entry.record.collection == *wanted);
        }
        if let Some(collection) = &search.collection
            && entries.is_empty()
            && !collection.is_personal()
            && !self.documents.is_collection_empty(collection, principal)
        {
            return Err(DocumentError::NoCollection(collection.to_string()));
        }
        retain_folder(&mut entries, search.folder.as_deref(), |entry| {
            entry.record.address()
        })?;
        let text = analysis::composed(search.text.trim());
        let vector = self.vector_of(&text).await;
        let is_incomplete = self.lacks_vectors(&entries, vector.is_some());
        let question = question(&text, vector.as_deref());
        let limit = search
            .limit
            .unwrap_or(FOUND_PASSAGES_DEFAULT)
            .clamp(1, FOUND_PASSAGES_MAX) as usize;
        let mut searched = SearchedDocuments::read(&self.documents.shared, entries, question).await?;
        let is_read_again = self.documents.shared.reranker.is_there();
        let candidates = if is_read_again {
            limit.max(RERANK_TOP_K)
        } else {
            limit
        };
        let (mut ranked, subjects) = searched.rank(candidates).await?;
        let mut read_again = RERANK_TOP_K;
        if is_read_again {
            read_again += searched.add_others(&mut ranked, RERANK_TOP_K);
        }
        let mut passages = Vec::new();
        for found in ranked {
            let (entry, segment) = searched.whole(found.segment).await?;
            let subject = subjects
                .iter()
                .find(|one| (one.segment, one.passage) == (found.segment, found.passage));
            if let Some(passage) = self.passage(&entry, &segment, found.passage as usize).await? {
                passages.push(FoundPassage {
                    passage,
                    name: entry.record.title().to_owned(),
                    address: entry.record.address(),
                    score: found.score,
                    subject: subject.map(|subject| subject.words.clone()),
                    stale: entry.record.stale,
                });
            }
        }
        let mut found = self.read_again(&text, passages, read_again).await;
        found.passages.truncate(limit);
        found.is_incomplete = is_incomplete;
        let mut sources: Vec<DocumentId> = found.passages.iter().map(|one| one.passage.document_id).collect();
        if sources.is_empty() {
            // The answer may be in a file that a failed sync has not added.
            sources.extend(searched.ids());
        }
        found.stale_collections = self.documents.stale_collections_of(&sources, principal);
        Ok(found)
    }

    /// Reranks the best passages by how well their statements answer; `count` says how many.
    async fn read_again(self, question: &str, mut passages: Vec<FoundPassage>, count: usize) -> SearchResult {
        let count = count.min(passages.len());
        let mut candidates = quoting::candidates(question, quoting::statements_of(&passages[..count]));
        if let Some(logits) = self.judge(question, &candidates).await {
            let found: Vec<f32> = passages.iter().map(|found| found.score).collect();
            for (found, score) in passages
                .iter_mut()
                .zip(rerank::scores(&found, &candidates, &logits))
            {
                found.score = score;
            }
            for (candidate, logit) in candidates.iter_mut().zip(logits) {
                candidate.logit = Some(logit);
            }
        }
        let sure = quoting::best(candidates.iter().filter(|one| one.confidence() >= SURE_MIN));
        let answering = sure.map(|sure| sure.statement.source);
        let mut numbered: Vec<(usize, FoundPassage)> = passages.into_iter().enumerate().collect();
        numbered[..count].sort_by(|(_, one), (_, other)| other.score.total_cmp(&one.score));
        numbered.sort_by_key(|(at, _)| Some(*at) != answering);
        let first = numbered.first().map(|(at, _)| *at);
        let closest = quoting::best(
            candidates
                .iter()
                .filter(|one| Some(one.statement.source) == first),
        );
        SearchResult {
            quoted: sure.or(closest).cloned(),
            passages: numbered.into_iter().map(|(_, found)| found).collect(),
            ..SearchResult::default()
        }
    }

    /// How well each candidate answers, if the reranking model can tell.
    async fn judge(self, question: &str, candidates: &[QuoteCandidate]) -> Option<Vec<f32>> {
        if question.contains(|letter: char| letter.is_alphabetic() && letter > LATIN_LETTER_MAX) {
            return None;
        }
        let texts = candidates.iter().map(|one| one.statement.to_judge()).collect();
        let judged = self
            .documents
            .shared
            .reranker
            .judge(question, texts, READ_TIMEOUT)
            .await;
        if let Err(error) = &judged {
            tracing::warn!(%error, "reranking failed; passages keep their order");
        }
        judged.ok()?
    }

    /// Passages of a document: one with those around it, or the first ones.
    ///
    /// # Errors
    /// When the principal cannot see the document, or no reachable node has its text.
    pub async fn passages(
        self,
        id: DocumentId,
        around: Option<u32>,
        principal: &Principal,
    ) -> Result<Vec<Passage>, DocumentError> {
        let entry = self.documents.version(id, principal).await?;
        let entry = self.documents.with_index(&entry).await?;
        let Some(segment) = &entry.segment else {
            return Ok(Vec::new());
        };
        let numbers = match around {
            None => 0..segment.len().min(PASSAGES_SHOWN),
            Some(around) => {
                let around = around as usize;
                around.saturating_sub(PASSAGES_AROUND)
                    ..segment.len().min(around.saturating_add(PASSAGES_AROUND + 1))
            }
        };
        let mut passages = Vec::new();
        for number in numbers {
            passages.extend(self.passage(&entry, segment, number).await?);
        }
        Ok(passages)
    }

    /// The first passages of a document, as a search returns them.
    ///
    /// # Errors
    /// When the principal cannot see the document, or no reachable node has its text.
    pub async fn beginning(
        self,
        id: DocumentId,
        limit: u32,
        principal: &Principal,
    ) -> Result<Vec<FoundPassage>, DocumentError> {
        let entry = self.documents.entry(id, principal).await?;
        let entry = self.documents.with_index(&entry).await?;
        let Some(segment) = &entry.segment else {
            return Ok(Vec::new());
        };
        let limit = limit.clamp(1, FOUND_PASSAGES_MAX) as usize;
        let mut passages = Vec::new();
        for number in 0..segment.len().min(limit) {
            let passage = self.passage(&entry, segment, number).await?;
            passages.extend(passage.map(|passage| FoundPassage {
                passage,
                name: entry.record.title().to_owned(),
                address: entry.record.address(),
                score: 0.0,
                subject: None,
                stale: entry.record.stale,
            }));
        }
        Ok(passages)
    }

    /// The pictures that look like this one, most similar first, among those that the principal may see.
    ///
    /// # Errors
    /// When the principal cannot see the document, or it is not a picture that can be compared.
    pub async fn similar(
        self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<Vec<SimilarPicture>, DocumentError> {
        let entry = self.documents.entry(id, principal).await?;
        let entry = self.documents.with_index(&entry).await?;
        let name = || entry.record.name.clone();
        let picture = match &entry.segment {
            Some(segment) if segment.has_look() => Arc::clone(segment),
            None if !entry.shown().status.is_final() => return Err(DocumentError::NotReady(name())),
            _ if !entry.record.media_type.starts_with("image/") => {
                return Err(DocumentError::NotImage(name()));
            }
            _ => return Err(DocumentError::NoLook(name())),
        };
        let view = self.documents.view();
        let is_other_picture = |other: &&Arc<DocumentEntry>| {
            other.record.id != entry.record.id && other.record.kind() == Kind::Picture
        };
        let segments = &self.documents.shared.tools.segments;
        let mut similar = Vec::new();
        for other in Vec::from_iter(view.visible(principal).filter(is_other_picture)) {
            let Some(derived) = other.derived() else { continue };
            let segment = segments.read_once(&segments.describe(derived)).await;
            let segment = segment.map_err(|_| DocumentError::IndexUnavailable(other.record.cited_name()))?;
            if let Some(likeness) = picture
                .likeness(&segment)
                .filter(|likeness| *likeness >= LIKENESS_MIN)
            {
                let document = other.shown();
                similar.push(SimilarPicture { document, likeness });
            }
        }
        similar.sort_by(|one, other| other.likeness.total_cmp(&one.likeness));
        similar.truncate(SIMILAR_PICTURES_MAX);
        Ok(similar)
    }

    async fn vector_of(self, question: &str) -> Option<Vector> {
        let embedder = &self.documents.shared.tools.embedder;
        let vectors = embedder
            .embed_question(&[question.to_owned()], VECTOR_TIMEOUT)
            .await;
        vectors.ok()?.pop()
    }

    /// Whether a later search would compare more of these documents by meaning.
    fn lacks_vectors(self, entries: &[Arc<DocumentEntry>], has_vector_of_question: bool) -> bool {
        let embedder = &self.documents.shared.tools.embedder;
        // The files of tools get none.
        let mut indexes = entries
            .iter()
            .filter(|entry| !entry.record.is_produced())
            .filter_map(|entry| entry.derived());
        embedder.is_ready()
            && indexes.any(|derived| !has_vector_of_question || !derived.has_vectors_of(embedder.kind()))
    }

    /// A passage of a document; nothing when it has fewer.
    pub(super) async fn passage(
        self,
        entry: &DocumentEntry,
        segment: &IndexSegment,
        number: usize,
    ) -> Result<Option<Passage>, DocumentError> {
        let Some(place) = segment.place(number) else {
            return Ok(None);
        };
        let Some(derived) = entry.derived() else {
            return Ok(None);
        };
        let files = &self.documents.shared.tools.files;
        let range = place.start.into()..place.end.into();
        let deadline = Deadline::within(FETCH_TIMEOUT);
        let text = files.get_part(&derived.text, range, deadline).await?;
        let (heading, text) = place.shown(String::from_utf8_lossy(&text).into_owned());
        Ok(Some(Passage {
            document_id: entry.record.id,
            number: number as u32,
            page: place.page,
            heading,
            start: place.start,
            end: place.end,
            text,
        }))
    }
}
