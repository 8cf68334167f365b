//! Finding passages: those that fit a question, and those around one. Finding pictures: those that look like one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::access::Principal;
use troupe_protocol::document::{
    CollectionName, DocumentId, FOUND_PASSAGES_DEFAULT, FOUND_PASSAGES_MAX, FoundPassage, Passage,
    SIMILAR_PICTURES_MAX, SimilarPicture,
};

use super::error::DocumentError;
use super::handle::{DocumentsHandle, FETCH_WITHIN};
use super::index::{SearchQuery, Segment, whole};
use super::meaning::Searched;
use super::quoting;
use super::rerank::{self, READ_AGAIN};
use super::view::Entry;
use crate::words::analysis;
use crate::words::letters;
use crate::words::thesaurus;
use troupe_runtime::Deadline;

/// Longest question, in bytes.
const QUESTION_BYTES_MAX: usize = 32 * 1024;
/// Timeout for the question's vector; then the search uses words only.
const VECTOR_WITHIN: Duration = Duration::from_millis(500);
/// Timeout for all judgements of a search; without the first one, the passages keep their order.
const READ_WITHIN: Duration = Duration::from_secs(8);
/// Passages that are shown on each side of one.
const PASSAGES_AROUND: usize = 3;
/// Passages that are shown when none is named.
const PASSAGES_SHOWN: usize = 100;
/// The lowest similarity of reported pictures. Of 142 photographs of animals, plants, foods and vehicles, three pairs in a
/// thousand of different kinds reach it; cropped, rotated, darkened and mirrored copies stay above it.
const LIKENESS_MIN: f32 = 0.3;

/// A search, with its restrictions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search {
    pub text: String,
    /// Only in this collection.
    pub collection: Option<CollectionName>,
    /// Only in these documents; in all when there are none.
    pub documents: Vec<DocumentId>,
    /// How many passages at most.
    pub limit: Option<u32>,
}

/// What a search found.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SearchResult {
    /// The best first.
    pub passages: Vec<FoundPassage>,
}

/// A document with its segment, if this node has loaded the segment.
fn searched(entry: Arc<Entry>) -> Option<(Arc<Entry>, Searched)> {
    let (id, segment) = (entry.derived()?.segment.clone(), entry.segment.clone()?);
    Some((entry, Searched { id, segment }))
}

impl DocumentsHandle {
    /// The passages that fit a question best, among those that the principal may see. Those that the answer quotes come first.
    ///
    /// # Errors
    /// When the principal cannot see a named document or collection, or the question is empty or too long.
    pub async fn search(
        &self,
        search: &Search,
        principal: &Principal,
    ) -> Result<SearchResult, DocumentError> {
        let bytes = search.text.trim().len();
        if !(1..=QUESTION_BYTES_MAX).contains(&bytes) {
            let bytes_max = QUESTION_BYTES_MAX;
            return Err(DocumentError::Question { bytes, bytes_max });
        }
        let mut entries = Vec::new();
        for id in search.documents.iter().collect::<BTreeSet<_>>() {
            entries.push(self.entry(*id, principal).await?);
        }
        if search.documents.is_empty() {
            entries.extend(self.view().visible(principal).cloned());
        }
        if let Some(wanted) = &search.collection {
            entries.retain(|entry| entry.record.collection == *wanted);
        }
        if let Some(collection) = &search.collection
            && entries.is_empty()
            && !collection.is_personal()
        {
            return Err(DocumentError::NoCollection(collection.to_string()));
        }
        let question = self.question(search.text.trim()).await;
        let limit = search
            .limit
            .unwrap_or(FOUND_PASSAGES_DEFAULT)
            .clamp(1, FOUND_PASSAGES_MAX) as usize;
        let (entries, searched): (Vec<_>, Vec<_>) = entries.into_iter().filter_map(searched).unzip();
        let is_read_again = self.shared.reranker.is_there();
        let candidates = if is_read_again {
            limit.max(READ_AGAIN)
        } else {
            limit
        };
        let ranked = Arc::clone(&self.shared.passages).search(searched, question.clone(), candidates);
        let mut ranked = ranked.await;
        let mut read_again = READ_AGAIN;
        if is_read_again {
            let segment = |at: usize| entries.get(at)?.segment.as_deref();
            read_again += whole::add_others(&mut ranked, READ_AGAIN, &question, segment);
        }
        let mut passages = Vec::new();
        for found in ranked {
            let Some(entry) = entries.get(found.segment) else {
                continue;
            };
            let Some(segment) = &entry.segment else { continue };
            if let Some(passage) = self.passage(entry, segment, found.passage as usize).await? {
                passages.push(FoundPassage {
                    passage,
                    name: entry.record.name.clone(),
                    score: found.score,
                });
            }
        }
        if is_read_again {
            self.read_again(search.text.trim(), &mut passages, read_again)
                .await;
            passages.truncate(limit);
        }
        Ok(SearchResult { passages })
    }

    /// Reranks the best passages by how well their statements answer; `count` says how many.
    async fn read_again(&self, question: &str, passages: &mut [FoundPassage], count: usize) {
        let (best, rest) = passages.split_at_mut(passages.len().min(count));
        let candidates = quoting::candidates(best.iter().map(|found| found.passage.text.as_str()));
        let texts = candidates
            .iter()
            .map(|candidate| candidate.text.clone())
            .collect();
        match self.shared.reranker.judge(question, texts, READ_WITHIN).await {
            Ok(Some(logits)) => {
                let scores: Vec<f32> = best.iter().map(|found| found.score).collect();
                for (found, score) in best.iter_mut().zip(rerank::scores(&scores, &candidates, &logits)) {
                    found.score = score;
                }
                best.sort_by(|one, other| other.score.total_cmp(&one.score));
                for found in rest {
                    found.score = rerank::unread(found.score);
                }
            }
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "reranking failed; passages keep their order"),
        }
    }

    /// Passages of a document: one with those around it, or the first ones.
    ///
    /// # Errors
    /// When the principal cannot see the document, or no reachable node has its text.
    pub async fn passages(
        &self,
        id: DocumentId,
        around: Option<u32>,
        principal: &Principal,
    ) -> Result<Vec<Passage>, DocumentError> {
        let entry = self.entry(id, principal).await?;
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
        &self,
        id: DocumentId,
        limit: u32,
        principal: &Principal,
    ) -> Result<Vec<FoundPassage>, DocumentError> {
        let entry = self.entry(id, principal).await?;
        let Some(segment) = &entry.segment else {
            return Ok(Vec::new());
        };
        let limit = limit.clamp(1, FOUND_PASSAGES_MAX) as usize;
        let mut passages = Vec::new();
        for number in 0..segment.len().min(limit) {
            let passage = self.passage(&entry, segment, number).await?;
            passages.extend(passage.map(|passage| FoundPassage {
                passage,
                name: entry.record.name.clone(),
                score: 0.0,
            }));
        }
        Ok(passages)
    }

    /// The pictures that look like this one, most similar first, among those that the principal may see.
    ///
    /// # Errors
    /// When the principal cannot see the document, or it is not a picture that can be compared.
    pub async fn similar(
        &self,
        id: DocumentId,
        principal: &Principal,
    ) -> Result<Vec<SimilarPicture>, DocumentError> {
        let entry = self.entry(id, principal).await?;
        let name = || entry.record.name.clone();
        let picture = match &entry.segment {
            Some(segment) if segment.has_look() => Arc::clone(segment),
            None if !entry.shown().status.is_final() => return Err(DocumentError::NotReady(name())),
            _ if !entry.record.media_type.starts_with("image/") => {
                return Err(DocumentError::NotImage(name()));
            }
            _ => return Err(DocumentError::NoLook(name())),
        };
        let view = self.view();
        let others = view.visible(principal).filter(|other| other.record.id != id);
        let mut similar: Vec<SimilarPicture> = others
            .filter_map(|other| {
                let likeness = picture.likeness(other.segment.as_deref()?)?;
                (likeness >= LIKENESS_MIN).then(|| SimilarPicture {
                    document: other.shown(),
                    likeness,
                })
            })
            .collect();
        similar.sort_by(|one, other| other.likeness.total_cmp(&one.likeness));
        similar.truncate(SIMILAR_PICTURES_MAX);
        Ok(similar)
    }

    async fn question(&self, text: &str) -> SearchQuery {
        let embedder = &self.shared.tools.embedder;
        let vectors = embedder.embed_question(&[text.to_owned()], VECTOR_WITHIN).await;
        let vector = vectors.ok().and_then(|vectors| vectors.into_iter().next());
        let in_english_letters = letters::in_english_letters(text);
        let terms = analysis::terms(text);
        let foreign = terms.iter().flat_map(|term| thesaurus::foreign(term));
        SearchQuery::new(text, vector.as_deref())
            .or_nouns(foreign.copied())
            .or_nouns(in_english_letters.iter().map(String::as_str))
    }

    /// A passage of a document; nothing when it has fewer.
    pub(super) async fn passage(
        &self,
        entry: &Entry,
        segment: &Segment,
        number: usize,
    ) -> Result<Option<Passage>, DocumentError> {
        let (Some(place), Some(derived)) = (segment.place(number), entry.derived()) else {
            return Ok(None);
        };
        let files = &self.shared.tools.files;
        let length = (place.end - place.start) as usize;
        let text = match files.part(&derived.text, place.start.into(), length).await? {
            Some(text) => text,
            None => {
                let deadline = Deadline::within(FETCH_WITHIN);
                let whole = files.get(&derived.text, deadline).await?;
                let range = place.start as usize..(place.end as usize).min(whole.len());
                if range.start > range.end {
                    return Ok(None);
                }
                whole.slice(range)
            }
        };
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
