//! Questions about figures, answered from the whole tables of documents rather than from single passages.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::LazyLock;
use std::time::Duration;

use jiff::Zoned;
use regex::Regex;
use troupe_protocol::access::Principal;
use troupe_protocol::document::{DocumentId, FoundPassage};
use troupe_protocol::text::escape_markdown;

use super::cited;
use super::error::DocumentError;
use super::finding::Search;
use super::handle::DocumentsHandle;
use super::index::SearchQuery;
use super::table_cache::TableCache;
use super::tables::judged::{self, Candidate, LEAD_MIN, TableScores};
use super::tables::{self, Computed, Tables, expiry};
use crate::router::wording::{holidays, relative_days};
use troupe_models::pattern::constant;
use troupe_runtime::Deadline;
use troupe_runtime::store::BlobId;

/// Documents whose tables are searched for one question.
const DOCUMENTS_MAX: usize = 16;
/// Documents in which no passage was found are searched if they have fewer passages.
const PASSAGES_SMALL_MAX: usize = 500;
/// Timeout for fetching a text from another node.
const FETCH_WITHIN: Duration = Duration::from_secs(5);
/// Timeout for judging columns; then only their names count.
const JUDGED_WITHIN: Duration = Duration::from_secs(6);
/// Results whose tables fit so alike may both be meant.
const ALIKE_MAX: f32 = 0.05;
/// How well a result fits that only names unclear words.
const REFUSAL_FIT: f32 = 0.1;
/// Phrases for the place of the asker, which tables do not name.
static AT_HOME: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i) (?:(?:at|in) (?:our|the) (?:building|guesthouse|hostel|hotel|house|inn)|on site)\b")
});

/// What the tables of documents give as the answer.
#[derive(Debug, Clone, PartialEq)]
pub struct Figures {
    pub text: String,
    /// The passage that has the first of the rows.
    pub first: FoundPassage,
    /// How far the answer can be trusted, from 0 to 1.
    pub confidence: f32,
    /// Another document that answers as well, with its answer.
    pub other: Option<String>,
    /// Whether nothing was computed, and the text says why.
    pub is_refusal: bool,
}

impl Figures {
    /// The best of all results, each with the name of its document.
    fn of(best: Computed, first: FoundPassage, all: &[(Computed, String)]) -> Self {
        let is_other = |(other, _): &&(Computed, String)| !other.is_refusal && other.text != best.text;
        let rivals = || all.iter().filter(is_other);
        let rival = rivals().map(|(rival, _)| rival.fit).fold(0.0, f32::max);
        let fit = if best.is_refusal { REFUSAL_FIT } else { best.fit };
        let other = rivals().find(|(rival, _)| may_be_meant(rival, &best));
        let other = other.map(|(rival, name)| {
            let answer = rival.text.lines().next().unwrap_or_default();
            format!("{} may be meant instead: {answer}", escape_markdown(name))
        });
        Self {
            confidence: cited::confidence_of(fit, rival),
            is_refusal: best.is_refusal,
            text: best.text,
            first,
            other,
        }
    }
}

/// Whether neither of two results fits the question clearly better.
fn may_be_meant(other: &Computed, best: &Computed) -> bool {
    let judged = best.judged.zip(other.judged);
    let lead = judged.map_or(0.0, |(best, other)| best - other);
    other.has_rows
        && !best.is_refusal
        && other.fits()
        && best.fit - other.fit <= ALIKE_MAX
        && lead < LEAD_MIN
        && (other.has_values, other.relevance) == (best.has_values, best.relevance)
}

/// Whether the best passage is one of a table in this document. Headings by themselves do not count.
fn is_best_table(found: &[FoundPassage], id: DocumentId) -> bool {
    let texts = found
        .iter()
        .filter(|found| found.passage.text.trim().contains('\n') || !found.passage.text.starts_with('#'));
    texts
        .reduce(|best, other| if other.score > best.score { other } else { best })
        .is_some_and(|best| best.passage.document_id == id && best.passage.text.starts_with('|'))
}

/// A question with "here" for the place of the asker: "how many guests are in the house on 24 December?"
fn with_here(question: &str) -> Cow<'_, str> {
    AT_HOME.replace_all(question, " here")
}

impl DocumentsHandle {
    /// What the tables of these documents give as the answer, or else those of documents whose words fit.
    ///
    /// # Errors
    /// When the principal cannot see a named document, or no reachable node has its text.
    pub async fn computed(
        &self,
        search: &Search,
        found: &[FoundPassage],
        principal: &Principal,
    ) -> Result<Option<Figures>, DocumentError> {
        if !tables::answer::may_compute(&search.text) {
            return Ok(None);
        }
        let mut ids: Vec<DocumentId> = search.documents.clone();
        if ids.is_empty() {
            let with_tables = found.iter().filter(|found| found.passage.text.starts_with('|'));
            ids.extend(with_tables.map(|found| found.passage.document_id));
            ids.extend(self.small_with_tables(search, principal));
        }
        let is_named = !search.documents.is_empty();
        let mut seen = Vec::new();
        ids.retain(|id| {
            !seen.contains(id) && {
                seen.push(*id);
                true
            }
        });
        ids.truncate(DOCUMENTS_MAX);
        let now = Zoned::now();
        let named = holidays::dated(&search.text, Some(now.date()));
        let mut dated = relative_days::with_dates(named.as_deref().unwrap_or(&search.text), &now);
        dated = tables::with_year(&dated, now.date()).unwrap_or(dated);
        dated = expiry::dated(&dated, now.date()).unwrap_or(dated);
        if dated.contains(|letter: char| letter.is_ascii_digit()) {
            dated = with_here(&dated).into_owned();
        }
        let dated = (dated != search.text).then_some(dated);
        let judged = self.judged(&search.text, dated.as_deref(), &ids, principal).await;
        let mut best: Option<(Computed, FoundPassage)> = None;
        let mut all: Vec<(Computed, String)> = Vec::new();
        for id in ids {
            let entry = self.entry(id, principal).await?;
            let (Some(segment), Some(derived)) = (&entry.segment, entry.derived()) else {
                continue;
            };
            let (question, dated) = (search.text.clone(), dated.clone());
            let name = entry.record.name.clone();
            let of_document = judged.iter().filter(|(judged, _)| *judged == id);
            let scores: Vec<TableScores> = of_document.map(|(_, scores)| scores.clone()).collect();
            let read =
                move |tables: &Tables<'_>| tables.answer_dated(&question, dated.as_deref(), &name, &scores);
            let computed = match self.of_tables(&derived.text, &entry.record.name, read).await {
                Ok(computed) => computed.flatten(),
                Err(error) if is_named => return Err(error),
                Err(error) => {
                    tracing::warn!(%error, "cannot search the tables of a document");
                    None
                }
            };
            let Some(computed) = computed else { continue };
            // Unclear words, and the like, are reported only if the best passage is a table of this document.
            let is_certain = !computed.is_refusal && (is_named || computed.fits());
            let is_reported = computed.is_refusal || computed.needs_passage;
            if !(is_certain || is_reported && is_best_table(found, id)) {
                continue;
            }
            all.push((computed.clone(), entry.record.name.clone()));
            if best
                .as_ref()
                .is_some_and(|(best, _)| !computed.is_better_than(best))
            {
                continue;
            }
            let number = segment.passage_at(computed.at as u32);
            if let Some(passage) = self.passage(&entry, segment, number).await? {
                let name = entry.record.name.clone();
                best = Some((
                    computed,
                    FoundPassage {
                        passage,
                        name,
                        score: 1.0,
                    },
                ));
            }
        }
        Ok(best.map(|(computed, first)| Figures::of(computed, first, &all)))
    }

    /// The small documents with tables that the principal may see, those first that have most words of the question.
    fn small_with_tables(&self, search: &Search, principal: &Principal) -> Vec<DocumentId> {
        let question = SearchQuery::new(&search.text, None);
        let view = self.view();
        let mut found: Vec<((usize, usize), DocumentId)> = Vec::new();
        for entry in view.visible(principal) {
            let mut collections = search.collection.iter();
            let Some(segment) = &entry.segment else { continue };
            if segment.len() < PASSAGES_SMALL_MAX
                && segment.has_tables()
                && collections.all(|wanted| entry.record.collection == *wanted)
            {
                found.push((question.words_in(segment), entry.record.id));
            }
        }
        // Of equals, the latest stays first.
        found.sort_by_key(|(words, _)| Reverse(*words));
        found.truncate(DOCUMENTS_MAX);
        found.into_iter().map(|(_, id)| id).collect()
    }

    /// The tables of these documents whose columns the reranking model judged beside a question; none without the model. Texts for which the
    /// cache has no room are left out: they would be fetched and read again for the answer. `dated`: the question with the dates of days that
    /// have a name or are counted from today.
    async fn judged(
        &self,
        question: &str,
        dated: Option<&str>,
        ids: &[DocumentId],
        principal: &Principal,
    ) -> Vec<(DocumentId, TableScores)> {
        if !self.shared.reranker.is_there() {
            return Vec::new();
        }
        let mut found: Vec<(DocumentId, Candidate)> = Vec::new();
        let mut bytes_judged = 0;
        for id in ids {
            let Ok(entry) = self.entry(*id, principal).await else {
                continue;
            };
            let (Some(segment), Some(derived)) = (&entry.segment, entry.derived()) else {
                continue;
            };
            let last = segment.len().checked_sub(1).and_then(|last| segment.place(last));
            let bytes = bytes_judged + last.map_or(0, |last| last.end as usize);
            if !TableCache::has_room_for(bytes) {
                continue;
            }
            bytes_judged = bytes;
            let (question, name) = (dated.unwrap_or(question).to_owned(), entry.record.name.clone());
            let read = move |tables: &Tables<'_>| tables.candidates(&question, &name);
            let candidates = self.of_tables(&derived.text, &entry.record.name, read).await;
            // The error is reported when the answer is computed.
            let candidates = candidates.ok().flatten().unwrap_or_default();
            found.extend(candidates.into_iter().map(|candidate| (*id, candidate)));
        }
        // Of equals, those of the best passages stay first.
        found.sort_by_key(|(_, candidate)| !candidate.has_values);
        judged::limit(&mut found);
        let (ids, candidates): (Vec<DocumentId>, Vec<Candidate>) = found.into_iter().unzip();
        let texts = candidates.iter().flat_map(Candidate::texts).collect();
        match self.shared.reranker.judge(question, texts, JUDGED_WITHIN).await {
            Ok(Some(logits)) => ids
                .into_iter()
                .zip(TableScores::all(&candidates, &logits))
                .collect(),
            Ok(None) => Vec::new(),
            Err(error) => {
                tracing::warn!(%error, "reranking failed; columns are chosen by their names only");
                Vec::new()
            }
        }
    }

    /// What a function finds in the tables of a text, which is that of a document with this name.
    async fn of_tables<T: Send + 'static>(
        &self,
        id: &BlobId,
        name: &str,
        read: impl Fn(&Tables<'_>) -> T + Clone + Send + Sync + 'static,
    ) -> Result<Option<T>, DocumentError> {
        let kept = &self.shared.tables;
        if let Some(answer) = kept.ask(id, read.clone()) {
            return Ok(answer.await.ok());
        }
        let files = &self.shared.tools.files;
        let text = files.get(id, Deadline::within(FETCH_WITHIN)).await?;
        kept.keep(id, text.clone(), name);
        if let Some(answer) = kept.ask(id, read.clone()) {
            return Ok(answer.await.ok());
        }
        let name = name.to_owned();
        let compute = move || {
            let text = std::str::from_utf8(&text).unwrap_or_default();
            read(&Tables::read(text, &name))
        };
        Ok(tokio::task::spawn_blocking(compute).await.ok())
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::document::Passage;

    use super::*;

    fn computed(text: &str, fit: f32) -> Computed {
        Computed {
            fit,
            ..Computed::certain(text.to_owned(), 0)
        }
    }

    fn figures(best: &Computed, others: &[Computed]) -> Figures {
        let first = FoundPassage {
            passage: Passage {
                document_id: DocumentId::from_ulid(ulid::Ulid(1)),
                number: 0,
                page: None,
                heading: None,
                start: 0,
                end: 0,
                text: String::new(),
            },
            name: "boats.csv".to_owned(),
            score: 1.0,
        };
        let others = others.iter().map(|other| (other.clone(), "piers.csv".to_owned()));
        let all: Vec<(Computed, String)> = others.collect();
        Figures::of(best.clone(), first, &all)
    }

    #[test]
    fn document_that_answers_as_well_is_named() {
        let best = computed("4 rows.", 0.9);
        let alone = figures(&best, std::slice::from_ref(&best));
        assert_eq!(alone.other, None, "the same result is no other one");
        let alike = figures(&best, &[computed("9 rows.\n\n- Pier: 1", 0.88)]);
        assert_eq!(
            alike.other.as_deref(),
            Some("piers.csv may be meant instead: 9 rows.")
        );
        let behind = figures(&best, &[computed("9 rows.", 0.6)]);
        assert_eq!(behind.other, None);
        assert!(alone.confidence > behind.confidence && behind.confidence > alike.confidence);
        let refusal = Computed {
            is_refusal: true,
            ..best
        };
        assert!(figures(&refusal, &[]).confidence < 0.2);
    }

    #[test]
    fn house_of_the_asker_is_here() {
        assert_eq!(
            with_here("how many guests are in the house on 24 December?"),
            "how many guests are here on 24 December?"
        );
        for question in ["who is in room 7?", "how much is in the household account?"] {
            assert_eq!(with_here(question), question);
        }
    }
}
