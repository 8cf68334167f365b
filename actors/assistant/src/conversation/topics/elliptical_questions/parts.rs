//! Parts of a question that another value can replace: "from Kiel", "the notice period", "dogs" in "are dogs allowed". Pure.

use std::ops::Range;

use super::times;
use crate::conversation::topics::document_rows::is_in;
use crate::router::wording::phrases::{self, Word};

/// Longest part that is replaced, in words.
const PART_WORDS_MAX: usize = 4;
pub const PREPOSITIONS: &str = "about above after at before below between by during for from in into near of on over per since to under until \
                                with without";
/// Verbs that end a phrase before them: "how much does a key *cost*".
const VERBS: &str = "be been came come cost costs have live lives work works";
/// Other words that belong to no phrase before them.
const ENDS: &str = "are did do does had has here is that there us was we were who";
const AUXILIARIES: &str = "can could did do does had has have may must should will would";
const BEING: &str = "are is was were";
/// They are no subjects that a value can replace.
const NO_SUBJECTS: &str =
    "a all an any he i it my no not one our she some the their these they this those you your";
pub const CURRENCIES: [char; 4] = ['€', '$', '£', '%'];

/// A phrase with a preposition.
#[derive(Debug, Clone, PartialEq)]
pub struct Phrase {
    /// The preposition, in lower case.
    pub preposition: String,
    /// Where the whole phrase stands.
    pub span: Range<usize>,
    /// Where it stands without its preposition.
    pub inner: Range<usize>,
}

/// The phrases of a text that begin with one of these prepositions.
pub fn phrases_of(text: &str, prepositions: &str) -> Vec<Phrase> {
    let words = phrases::words(text);
    let is_preposition = |(_, word): &(usize, &Word)| is_in(prepositions, &word.text);
    let found = words.iter().enumerate().filter(is_preposition);
    let phrase = |(at, word): (usize, &Word)| {
        let inner = span(run(&words, at, prepositions))?;
        Some(Phrase {
            preposition: word.text.clone(),
            span: word.span.start..inner.end,
            inner,
        })
    };
    found.filter_map(phrase).collect()
}

/// Where a text has nouns with an article or the like: "the notice period".
pub fn determined(text: &str, prepositions: &str, determiners: &str) -> Vec<Range<usize>> {
    let words = phrases::words(text);
    let places = (0..words.len()).filter(|at| is_in(determiners, &words[*at].text));
    let noun = |at: usize| {
        let before = at.checked_sub(1);
        let is_subject = before.is_some_and(|before| leads_to_subject(&words, before));
        let noun = noun_behind(&words, at, prepositions, is_subject);
        Some(words[at].span.start..span(noun)?.end)
    };
    places.filter_map(noun).collect()
}

/// Where a question has a subject without an article: "are *dogs* allowed", "how much did *kessler* pay".
pub fn subject(question: &str) -> Option<Range<usize>> {
    let words = phrases::words(question);
    let is_verb = |word: &Word| is_in(AUXILIARIES, &word.text) || is_in(BEING, &word.text);
    // "What's breakfast"
    let at = match words.first()?.text.ends_with("'s") {
        true => 0,
        false => words.iter().position(is_verb)?,
    };
    // In "how many invoices are open", the subject is before the verb.
    let is_counted = words[0].text == "which" || words.get(1).is_some_and(|word| word.text == "many");
    if is_counted && is_in(BEING, &words[at].text) {
        return None;
    }
    let noun = noun_behind(&words, at, PREPOSITIONS, leads_to_subject(&words, at));
    let first = noun.first()?;
    span(noun).filter(|_| !is_in(NO_SUBJECTS, &first.text))
}

/// A question with a value in place of one of its parts.
pub fn with(question: &str, replaced: &Range<usize>, value: &str) -> String {
    let (before, after) = (&question[..replaced.start], &question[replaced.end..]);
    // "Over 500 €" becomes "over 100 €".
    let rest = after.trim_start().strip_prefix(CURRENCIES);
    let after = rest.filter(|_| value.ends_with(CURRENCIES)).unwrap_or(after);
    format!("{before}{value}{after}")
}

/// Whether a subject and its verb follow: "does *the shop close*", "is *the sauna open*".
fn leads_to_subject(words: &[Word], at: usize) -> bool {
    let text = words[at].text.as_str();
    is_in(AUXILIARIES, text) || (at == 0 && is_in(BEING, text))
}

/// The noun behind a word, without the verb that follows a subject.
fn noun_behind<'a>(words: &'a [Word], at: usize, prepositions: &str, is_subject: bool) -> &'a [Word] {
    let behind = run(words, at, prepositions);
    let next = words.get(at + 1 + behind.len());
    let has_verb = is_subject && !next.is_some_and(|next| is_in(VERBS, &next.text));
    match behind {
        [noun @ .., _] if has_verb && !noun.is_empty() => noun,
        _ => behind,
    }
}

/// The words behind another one that may be a phrase with it.
fn run<'a>(words: &'a [Word], at: usize, prepositions: &str) -> &'a [Word] {
    let behind = &words[at + 1..];
    let goes_on = |place: &usize| {
        let word = behind[*place].text.as_str();
        let is_end = [prepositions, VERBS, ENDS].iter().any(|list| is_in(list, word));
        // "On fuel this year" has two phrases.
        !is_end && (*place == 0 || !times::begins(&behind[*place..]))
    };
    let count = (0..behind.len()).take_while(goes_on).count();
    &behind[..count]
}

/// Where these words stand; nothing without any, or for too many.
fn span(words: &[Word]) -> Option<Range<usize>> {
    let (first, last) = (words.first()?, words.last()?);
    (words.len() <= PART_WORDS_MAX).then_some(first.span.start..last.span.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phrases_end_before_verbs_and_times() {
        for (question, inner) in [
            ("how many customers are from Kiel", "Kiel"),
            ("how many jobs came in in march", "march"),
            (
                "how much did we spend on train tickets this year",
                "train tickets",
            ),
            ("who interprets in hall 5 on wednesday", "hall 5|wednesday"),
            ("how much is the rent", ""),
        ] {
            let found = phrases_of(question, PREPOSITIONS).into_iter();
            let found: Vec<&str> = found.map(|phrase| &question[phrase.inner]).collect();
            assert_eq!(found.join("|"), inner, "{question}");
        }
    }

    #[test]
    fn nouns_end_before_their_verb() {
        for (question, noun) in [
            ("how much is the rent", "the rent"),
            (
                "what's the notice period for the garage",
                "the notice period|the garage",
            ),
            ("what does a lost key cost", "a lost key"),
            ("when does the shop close on saturdays", "the shop"),
            ("is the sauna open", "the sauna"),
        ] {
            let found = determined(question, PREPOSITIONS, "a the").into_iter();
            let found: Vec<&str> = found.map(|noun| &question[noun]).collect();
            assert_eq!(found.join("|"), noun, "{question}");
        }
        for (question, noun) in [
            ("are dogs allowed", Some("dogs")),
            ("how much did kessler pay us in may", Some("kessler")),
            ("how long is parental leave", Some("parental leave")),
            ("how many invoices are open", None),
            ("how much did we spend", None),
        ] {
            let found = subject(question).map(|noun| &question[noun]);
            assert_eq!(found, noun, "{question}");
        }
    }
}
