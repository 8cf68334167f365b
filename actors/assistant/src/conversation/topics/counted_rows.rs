//! What a question to documents counts or lists, in words for the next question: "jobs that came in in March" after "how many jobs came in in March?"
//! Pure.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::document_rows::is_in;
use crate::nouns;
use crate::router::wording::phrases::{self, Word};
use troupe_models::pattern::constant;

/// Longest noun, in words: "new open invoices".
const NOUN_WORDS_MAX: usize = 3;
/// Words that only look like plurals.
const NO_PLURALS: &str = "does has is this was";
/// They follow a noun without "that": "customers from Kiel".
const PREPOSITIONS: &str = "at by for from in of on over since under with";

/// "how many *jobs came in in March*"
static COUNTED: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:and )?(?:how many|which) (?:of (?:our|the) )?(.+)$"));
/// "customers *are there* in Kiel"
static EXISTING: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^(?:(?:are|is|was|were) there|(?:did|do) (?:i|we) have|have (?:i|we)(?: got)?)\b ?")
});
/// "repairs *did Adler do* in May"
static DONE: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^did ((?-i:\p{Lu})\S*(?: (?-i:\p{Lu})\S*)*|he|i|she|they|we|you) (\p{L}+)\b(.*)$")
});
/// "which *of them are paid*"
static AMONG: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:and|but) )?(how many|which)(?: ones| of (?:them|these|those))? ((?:are|aren['’]t|were|weren['’]t) (.+))$",
    )
});
/// "how many are there", "which are they"
static NO_CONDITION: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^(?:(?:altogether|in total|left|these|they|those)$|there\b)"));

/// Where a question names what it counts or lists: "how many *open invoices* do we have".
pub(super) fn noun(question: &str) -> Option<Range<usize>> {
    let clause = COUNTED.captures(question)?.get(1)?;
    let words = phrases::words(clause.as_str());
    let (first, last) = (words.first()?, words.get(last_of_noun(&words))?);
    Some(clause.start() + first.span.start..clause.start() + last.span.end)
}

/// What a question counts or lists, as a noun with what is said of it.
pub(super) fn described(question: &str) -> Option<String> {
    let noun = noun(question)?;
    let (thing, rest) = (&question[noun.clone()], question[noun.end..].trim());
    if let Some(existing) = EXISTING.find(rest) {
        return Some(format!("{thing} {}", &rest[existing.end()..]).trim().to_owned());
    }
    if let Some(done) = DONE.captures(rest) {
        let verb = match done[2].eq_ignore_ascii_case("do") {
            true => String::new(),
            false => format!(" {}", &done[2]),
        };
        return Some(format!("{thing} that {} did{verb}{}", &done[1], &done[3]));
    }
    let next = phrases::words(rest).into_iter().next();
    Some(match next {
        None => thing.to_owned(),
        Some(next) if is_in(PREPOSITIONS, &next.text) => format!("{thing} {rest}"),
        Some(_) => format!("{thing} that {rest}"),
    })
}

/// The question for those of the counted things of which a message says more: "which of them are paid?"
pub(super) fn with_condition(question: &str, message: &str) -> Option<String> {
    let found = AMONG
        .captures(message)
        .filter(|found| !NO_CONDITION.is_match(&found[3]))?;
    let noun = noun(question)?;
    let (thing, rest) = (&question[noun.clone()], question[noun.end..].trim());
    let opening = found[1].to_lowercase();
    // "How many invoices are there" says nothing of them.
    let existing = EXISTING.find(rest);
    let is_existing = existing.is_some_and(|existing| existing.end() == rest.len());
    Some(match rest.is_empty() || is_existing {
        true => format!("{opening} {thing} {}", &found[2]),
        false => format!("{opening} {thing} {rest} and {}", &found[2]),
    })
}

/// The place of the last word of a noun: of the first plural.
fn last_of_noun(words: &[Word]) -> usize {
    let is_plural = |word: &Word| {
        let text = word.text.as_str();
        let only_looks_so = text.ends_with("ss") || text.ends_with("'s") || is_in(NO_PLURALS, text);
        nouns::is_plural(text) && !only_looks_so
    };
    words
        .iter()
        .take(NOUN_WORDS_MAX)
        .position(is_plural)
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counted_things_are_described() {
        for (question, things) in [
            (
                "how many jobs came in in March",
                Some("jobs that came in in March"),
            ),
            ("how many open invoices do we have", Some("open invoices")),
            ("how many customers are there in Kiel", Some("customers in Kiel")),
            (
                "how many repairs did Adler do in May",
                Some("repairs that Adler did in May"),
            ),
            (
                "which bookings are still open",
                Some("bookings that are still open"),
            ),
            ("how many customers from Kiel", Some("customers from Kiel")),
            ("how much is the rent", None),
        ] {
            assert_eq!(described(question).as_deref(), things, "{question}");
        }
    }

    #[test]
    fn some_of_the_counted_things_are_asked_for() {
        let jobs = "how many jobs came in in March";
        for (question, message, whole) in [
            (
                jobs,
                "which of them are paid",
                Some("which jobs came in in March and are paid"),
            ),
            (
                jobs,
                "and how many are still open",
                Some("how many jobs came in in March and are still open"),
            ),
            (
                "how many invoices are there",
                "how many of those are paid",
                Some("how many invoices are paid"),
            ),
            (jobs, "how many are there in total", None),
            (jobs, "which boats are red", None),
            ("how much is the rent", "which are paid", None),
        ] {
            assert_eq!(with_condition(question, message).as_deref(), whole, "{message}");
        }
    }
}
