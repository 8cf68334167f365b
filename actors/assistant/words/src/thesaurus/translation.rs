//! Questions in the words of what they search.

use std::borrow::Cow;
use std::ops::Range;

use super::groups::{GROUPS, PhraseId, PhraseWords};
use super::{Vocabulary, synonyms};
use crate::analysis;

/// Words with which questions are built. They belong to no phrase: "how many" is no "number".
const QUESTION_WORDS: &str = "how what when where which who whom whose why";
/// Words that are no phrase by themselves: they say what to compute, or fit too many subjects.
const KEPT: &str = "total sum altogether overall combined together average mean median most least more less fewer many much all both each \
                    every per number count share percent percentage half double first last next latest earliest longest shortest day days \
                    night nights week weeks month months year years today yesterday tomorrow time times date dates get gets getting got go \
                    goes going went gone come comes came coming take takes taking took taken make makes made put puts keep keeps kept done \
                    give gives gave given had having want wants wanted need needs needed say says said see saw seen know knew known tells \
                    told ask asked find found stay stays call called look pay pays paid paying cost costs earn earns earned spend spends \
                    spent buy buys bought sell sells sold charge charges charged price prices expensive cheap worth left still yet already \
                    long short big large small high low old new good bad best worst only thing things people person live lives living \
                    lived work works worked over under above below than between since until till before after during within around about \
                    not no";
/// Words that only say what is asked of the others in a phrase: "insurance cost", "phone number".
const VALUES: &str =
    "per each every cost costs price prices pay pays paid number amount total name date time";
/// Words that change what the others in a phrase mean: "rent out" is no "rent", and what is "left behind" neither left nor behind something.
const CHANGING: &str = "out up off down away back over in behind tell told";
/// The longest phrase that is looked for, in words.
const PHRASE_WORDS_MAX: usize = 7;

/// A question in the words of a vocabulary: "flat tyre" becomes "puncture" where only this word is known. Names, numbers, quotations and
/// what the vocabulary has itself stay.
pub fn translated<'q>(question: &'q str, vocabulary: &Vocabulary) -> Cow<'q, str> {
    let mut replaced: Vec<(Range<usize>, &str)> = Vec::new();
    take_phrases(question, |range, phrase| {
        if vocabulary.has(phrase) {
            return true;
        }
        let is_known = question
            .get(range.clone())
            .is_some_and(|phrase| has_words(vocabulary, phrase));
        let other = vocabulary.others_for(phrase).first().copied();
        let other = if !is_known { other } else { None };
        replaced.extend(other.map(|other| (range, other)));
        other.is_some()
    });
    if replaced.is_empty() {
        return Cow::Borrowed(question);
    }
    replaced.sort_by_key(|(range, _)| range.start);
    let mut text = String::with_capacity(question.len());
    let mut end = 0;
    for (range, other) in replaced {
        text.push_str(question.get(end..range.start).unwrap_or_default());
        text.push_str(other);
        end = range.end;
    }
    text.push_str(question.get(end..).unwrap_or_default());
    Cow::Owned(text)
}

/// Whether a vocabulary has the words of a longer phrase one by one, so that the question needs no translation there.
fn has_words(vocabulary: &Vocabulary, phrase: &str) -> bool {
    let words = PhraseWords::of(phrase);
    let is_known = |at: usize| {
        let word = words.written(at, 1).to_lowercase();
        let is_there = || {
            let phrase = GROUPS.phrase(&words, at, 1);
            phrase.is_some_and(|phrase| vocabulary.has(phrase))
        };
        let says_little = has(VALUES, &word) || analysis::terms(&word).is_empty();
        !has(CHANGING, &word) && (says_little || is_there())
    };
    words.len() > 1 && (0..words.len()).all(is_known)
}

/// The search terms of what else a question may mean, without its own: at most this many.
pub fn search_terms(question: &str, count_max: usize) -> Vec<String> {
    let own = analysis::terms(question);
    let mut found: Vec<String> = Vec::new();
    let mut add = |term: &String| {
        if found.len() < count_max && !own.contains(term) && !found.contains(term) {
            found.push(term.clone());
        }
    };
    take_phrases(question, |_, phrase| {
        for other in GROUPS.others(phrase) {
            analysis::terms(GROUPS.text(other)).iter().for_each(&mut add);
        }
        true
    });
    own.iter().flat_map(|term| synonyms(term)).for_each(&mut add);
    found
}

/// The other phrases for those of a question, each with the bytes that it may stand for.
pub fn other_phrases(question: &str) -> Vec<(Range<usize>, &'static str)> {
    let mut found = Vec::new();
    take_phrases(question, |range, phrase| {
        found.extend(
            GROUPS
                .others(phrase)
                .map(|other| (range.clone(), GROUPS.text(other))),
        );
        false
    });
    found
}

/// Goes through the phrases of a question that may be replaced, the longest first. `takes` says whether the words of a phrase are done with;
/// otherwise shorter phrases may have them.
fn take_phrases(question: &str, mut takes: impl FnMut(Range<usize>, PhraseId) -> bool) {
    let words = PhraseWords::of(question);
    let mut taken = fixed(question, &words);
    for length in (1..=PHRASE_WORDS_MAX.min(words.len())).rev() {
        for at in 0..=words.len() - length {
            if taken[at..at + length].contains(&true) {
                continue;
            }
            let Some(phrase) = GROUPS.phrase(&words, at, length) else {
                continue;
            };
            let is_kept = length == 1 && has(KEPT, &words.written(at, 1).to_lowercase());
            if !is_kept && takes(words.range(at, length), phrase) {
                taken[at..at + length].fill(true);
            }
        }
    }
}

/// Which words stay as they are: question words, names, numbers and quotations.
fn fixed(question: &str, words: &PhraseWords<'_>) -> Vec<bool> {
    // In a question written in capitals only, capitals do not mark names.
    let has_names = question.contains(char::is_lowercase);
    let mut end = 0;
    let mut is_quoted = false;
    let is_fixed = |at: usize| {
        let range = words.range(at, 1);
        let word = words.written(at, 1);
        for sign in question.get(end..range.start).unwrap_or_default().chars() {
            match sign {
                '"' | '“' => is_quoted = !is_quoted,
                '„' | '«' => is_quoted = true,
                '”' | '»' => is_quoted = false,
                _ => {}
            }
        }
        end = range.end;
        let is_capital = |at: usize| word.chars().nth(at).is_some_and(char::is_uppercase);
        let is_name = has_names && is_capital(0) && word != "I" && (at > 0 || is_capital(1));
        let has_digit = word.contains(|letter: char| letter.is_ascii_digit());
        is_quoted || is_name || has_digit || has(QUESTION_WORDS, &word.to_lowercase())
    };
    (0..words.len()).map(is_fixed).collect()
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}
