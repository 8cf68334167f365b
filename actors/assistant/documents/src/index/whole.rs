//! The rest of the document that a question names. "How long may they keep the sextant?" finds the passages of a loan agreement that name the
//! sextant, and another passage of it has the dates. Pure.

use super::search::{PassageMatch, SearchQuery};
use super::segment::IndexSegment;
use super::words::TermHash;

/// The longest document whose other passages are added, in passages.
const PASSAGES_MAX: usize = 12;
/// Passages that are added for one question.
const ADDED_MAX: usize = 4;

/// Adds other passages of the document that the question names: among the documents of the best `count` passages, the one with the most words of
/// the question that no other has. They stand right behind the best. Returns how many there are. `segment`: that of each document.
pub fn add_others<'s>(
    found: &mut Vec<PassageMatch>,
    count: usize,
    question: &SearchQuery,
    segment: impl Fn(usize) -> Option<&'s IndexSegment>,
) -> usize {
    let best = found.get(..found.len().min(count)).unwrap_or_default();
    let mut documents: Vec<(usize, &IndexSegment, Vec<TermHash>)> = Vec::new();
    for found in best {
        if documents.iter().all(|(at, ..)| *at != found.segment)
            && let Some(segment) = segment(found.segment)
        {
            documents.push((found.segment, segment, question.terms_in(segment)));
        }
    }
    let is_elsewhere = |at: usize, term: &TermHash| {
        let mut others = documents.iter().filter(|(other, ..)| *other != at);
        others.any(|(.., terms)| terms.contains(term))
    };
    let mut named: Option<(usize, usize, &IndexSegment)> = None;
    for (at, segment, terms) in &documents {
        let own = terms.iter().filter(|term| !is_elsewhere(*at, term)).count();
        if own > named.map_or(0, |(most, ..)| most) {
            named = Some((own, *at, *segment));
        }
    }
    let Some((_, named, segment)) = named.filter(|(.., segment)| segment.len() <= PASSAGES_MAX) else {
        return 0;
    };
    let of_named = best.iter().filter(|found| found.segment == named);
    let known: Vec<u32> = of_named.map(|found| found.passage).collect();
    let mut others: Vec<u32> = (0..segment.len() as u32)
        .filter(|passage| !known.contains(passage))
        .collect();
    // The closest to the best passage first.
    let first = known.first().copied().unwrap_or_default();
    others.sort_by_key(|passage| passage.abs_diff(first));
    others.truncate(ADDED_MAX);
    let score = best.last().map_or(0.0, |last| last.score);
    let end = best.len();
    found.retain(|found| found.segment != named || !others.contains(&found.passage));
    let added = others.iter().map(|passage| PassageMatch {
        segment: named,
        passage: *passage,
        score,
    });
    found.splice(end..end, added);
    others.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::{indexed, search};
    use crate::passages::DocumentText;
    use troupe_reading::Kind;

    #[test]
    fn passage_without_the_words_is_added_if_its_document_is_named() {
        let brass = "It is made of brass. ".repeat(45);
        let loan = format!("The sextant is old. {brass}\n\nThe loan ends in June.");
        let texts = [loan.as_str(), "Keep the pier clean.", "Soup is served at noon."];
        let segments = texts.map(|text| {
            let text = text.to_owned();
            let pages = Vec::new();
            indexed(&DocumentText { text, pages }, Kind::Text).0
        });
        let all: Vec<&IndexSegment> = segments.iter().collect();
        let last = segments[0].len() as u32 - 1;
        assert!(last > 0, "the loan has one passage only");
        let found = |question: &str| {
            let question = SearchQuery::new(question, None);
            let mut found = search(&all, &question, 12);
            let count = found.len();
            let added = add_others(&mut found, 12, &question, |at| segments.get(at));
            assert_eq!(found.len(), count + added);
            found
                .iter()
                .any(|found| (found.segment, found.passage) == (0, last))
        };
        assert!(found("where is the sextant?"));
        assert!(!found("who cleans the pier?"));
    }
}
