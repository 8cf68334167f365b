//! Quotations of passages, with their sources. Pure.

use troupe_protocol::document::FoundPassage;
use troupe_protocol::text::escape_markdown;

pub const NOTHING_FOUND: &str = "I found nothing about this in your documents.";

/// A line of a passage that may answer a question.
pub struct Candidate {
    pub passage: usize,
    pub text: String,
}

pub fn candidates<'a>(passages: impl Iterator<Item = &'a str>) -> Vec<Candidate> {
    let candidate = |(passage, text): (usize, &str)| Candidate {
        passage,
        text: text.to_owned(),
    };
    passages.enumerate().map(candidate).collect()
}

/// The best passage with its source.
pub fn answer(passages: &[FoundPassage]) -> String {
    let quoted = |best: &FoundPassage| {
        format!(
            "The closest passage: {} [1]\n\n[1] {}",
            best.passage.text,
            escape_markdown(&source(best))
        )
    };
    passages.first().map_or_else(|| NOTHING_FOUND.to_owned(), quoted)
}

/// The full text of the passages for language models, each with its number and source.
pub fn whole(passages: &[FoundPassage]) -> String {
    if passages.is_empty() {
        return NOTHING_FOUND.to_owned();
    }
    let numbered = (1..).zip(passages);
    let texts =
        numbered.map(|(number, found)| format!("[{number}] {}\n{}", source(found), found.passage.text));
    texts.collect::<Vec<_>>().join("\n\n")
}

/// The source of a passage, as `contract.pdf, page 4 (Terms › Notice)`.
pub fn source(found: &FoundPassage) -> String {
    let page = found
        .passage
        .page
        .map_or_else(String::new, |page| format!(", page {page}"));
    let heading = found.passage.heading.as_deref();
    let heading = heading.filter(|heading| !heading.is_empty());
    let heading = heading.map_or_else(String::new, |heading| format!(" ({heading})"));
    format!("{}{page}{heading}", found.name)
}
