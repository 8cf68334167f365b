//! Short forms and typing errors of everyday words. Names, quoted text, paths and addresses stay as they are.
//!
//! A wrong correction is worse than none: only words that neither the tools nor English know are corrected, and only where one
//! letter is missing, doubled, added or swapped with its neighbour.

use std::borrow::Cow;
use std::sync::LazyLock;

use serde::Deserialize;
use troupe_words::places;

use super::parsed;

/// Longer texts are no quickly typed questions, in bytes.
const QUESTION_BYTES_MAX: usize = 300;
/// Shorter words are corrected only where two letters are swapped, in bytes …
const SHORT_BYTES: usize = 5;
/// … and shorter ones never.
const CORRECTED_BYTES_MIN: usize = 4;

static WORDS: LazyLock<Words> = LazyLock::new(|| parsed(include_str!("../../sentences/spelling.toml")));

#[derive(Deserialize)]
struct Words {
    short_forms: String,
    everyday: String,
    other_words: String,
    cities: String,
    before_cities: String,
    dictating: String,
}

fn has(list: &str, word: &str) -> bool {
    list.split_whitespace()
        .any(|known| known.eq_ignore_ascii_case(word))
}

/// The question with short forms written out and typing errors corrected. `is_known` tells the words that tools use.
pub fn corrected(question: &str, is_known: impl Fn(&str) -> bool) -> Cow<'_, str> {
    // Code and SQL have short words of their own.
    let is_code =
        question.contains(['\n', '=', '{', '*', ';']) || question.to_lowercase().contains("select ");
    if question.len() > QUESTION_BYTES_MAX || is_code {
        return Cow::Borrowed(question);
    }
    let mut text = String::new();
    let mut copied = 0;
    let mut is_quoted = false;
    let mut before = "";
    for (begin, token) in tokens(question) {
        // "New" also starts the names of cities.
        if before.ends_with(':')
            || (has(&WORDS.dictating, before) && (before != "new" || begin <= "new ".len()))
        {
            break;
        }
        let quotes = token.matches(['"', '`', '“', '”']).count();
        let was_quoted = is_quoted;
        is_quoted ^= quotes % 2 == 1;
        let may_be_city = has(&WORDS.before_cities, before);
        before = token;
        let word = token.trim_end_matches(['?', '!', ',', '.', ';', ':']);
        let is_plain = quotes == 0 && !was_quoted && word.chars().all(|c| c.is_alphanumeric() || c == '\'');
        if !is_plain {
            continue;
        }
        let Some(corrected) = Some(word).and_then(|word| correction(word, may_be_city, &is_known)) else {
            continue;
        };
        text.push_str(&question[copied..begin]);
        text.push_str(&corrected);
        copied = begin + word.len();
    }
    if copied == 0 {
        return Cow::Borrowed(question);
    }
    text.push_str(&question[copied..]);
    Cow::Owned(text)
}

/// What is between blanks, with where it begins.
fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let begin_of = move |token: &str| token.as_ptr() as usize - text.as_ptr() as usize;
    text.split_whitespace().map(move |token| (begin_of(token), token))
}

fn correction(word: &str, may_be_city: bool, is_known: &impl Fn(&str) -> bool) -> Option<String> {
    let lower = word.to_lowercase();
    let is_name = word.starts_with(char::is_uppercase);
    let mut short_forms = WORDS
        .short_forms
        .split_whitespace()
        .filter_map(|pair| pair.split_once('='));
    // "U" and "RN" are names.
    if let Some((_, meant)) = short_forms.find(|(short, _)| *short == lower) {
        return (!is_known(&lower) && word.contains(char::is_lowercase)).then(|| meant.replace('_', " "));
    }
    let is_word = is_known(&lower) || has(&WORDS.other_words, &lower) || has(&WORDS.everyday, &lower);
    // "The customer's address" is not for customers.
    let is_plain = lower.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if lower.len() < CORRECTED_BYTES_MIN || !is_plain || is_word || places::zone_of(&lower).is_some() {
        return None;
    }
    let near = |known: &'static str| known.split_whitespace().find(|known| is_slip(&lower, known));
    if may_be_city && let Some(city) = near(&WORDS.cities) {
        let mut letters = city.chars();
        let first = letters.next().map(|first| first.to_ascii_uppercase());
        return Some(first.into_iter().chain(letters).collect());
    }
    if !is_name {
        near(&WORDS.everyday).map(str::to_owned)
    } else {
        None
    }
}

/// Whether a word is another one with a letter missing, added, or swapped with its neighbour.
fn is_slip(word: &str, meant: &str) -> bool {
    let is_longer_form = word.starts_with(meant) || meant.starts_with(word);
    if word.as_bytes().first() != meant.as_bytes().first() || is_longer_form {
        // "pariss" and "londonn" are slips all the same.
        return word.len() == meant.len() + 1
            && word.starts_with(meant)
            && word.as_bytes().last() == meant.as_bytes().last();
    }
    let is_near = strsim::osa_distance(word, meant) == 1;
    let is_swap = word.len() == meant.len() && {
        let sorted = |word: &str| {
            let mut letters: Vec<char> = word.chars().collect();
            letters.sort_unstable();
            letters
        };
        sorted(word) == sorted(meant)
    };
    is_near && (is_swap || (word.len() != meant.len() && meant.len() > SHORT_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_errors_are_corrected_and_names_stay() {
        let corrected = |text| corrected(text, |word| word == "runbook").into_owned();
        for (typed, meant) in [
            ("wat tiem is it in tokyo?", "what time is it in tokyo?"),
            ("whats the wether in londn", "what's the weather in London"),
            ("wheather in Pariss tmrw", "weather in Paris tomorrow"),
            ("time in new yrok", "time in new York"),
            ("lsit the databse tabels", "list the database tables"),
            ("who hasnt paid yet", "who hasn't paid yet"),
            ("whats imrans phone nubmer", "what's imrans phone number"),
            ("wehn is the brithday party", "when is the birthday party"),
            ("read \"tiem\" and tiem.txt", "read \"tiem\" and tiem.txt"),
            ("what time is it in Bolton", "what time is it in Bolton"),
            ("show the runbook", "show the runbook"),
            ("the customer's address", "the customer's address"),
            ("add teh tiem to it", "add teh tiem to it"),
            ("cat pictures", "cat pictures"),
            ("send a massage to Tiem", "send a massage to Tiem"),
            (
                "how much are the sleeping tablets?",
                "how much are the sleeping tablets?",
            ),
            (
                "how many crates are left in crete",
                "how many crates are left in crete",
            ),
            ("when was the last crate sold", "when was the last crate sold"),
            ("what helps against fruit flies", "what helps against fruit flies"),
            ("show me the stats", "show me the stats"),
            ("who is comming to the picnic?", "who is coming to the picnic?"),
            ("what happend last wednsday", "what happened last wednesday"),
            ("who borowed the drill", "who borrowed the drill"),
            ("which finnish films are there", "which finnish films are there"),
            ("is he combing the dog", "is he combing the dog"),
        ] {
            assert_eq!(corrected(typed), meant, "{typed}");
        }
    }
}
