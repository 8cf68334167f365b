//! Text → terms: split at everything that is no letter or digit and inside `camelCase`, lower-cased, without stop
//! words, stemmed by Snowball's stemmer for its script; Latin letters count as English.
//!
//! Names of tools and questions go through the same steps, so that `listResourceGroups` and "list my resource groups"
//! meet in the terms `list`, `resourc` and `group`. What is indexed has more: a word that was split is there as a whole
//! too (`GitHub`: `git`, `hub` and `github`), and text in a script without blanks, such as Chinese or Thai, is
//! there as its pairs of characters. A word may be one Chinese character or Korean syllable, so [`text_terms`] adds each of these.
//!
//! Terms are in NFC, so a letter with a combining mark gives the same term as the composed letter.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::LazyLock;

use rust_stemmers::{Algorithm, Stemmer};
use unicode_normalization::char::{compose, is_combining_mark};
use unicode_normalization::{UnicodeNormalization, is_nfc};

/// Words that say nothing about which tool is meant: function words, and the ways people ask for something.
const STOP_WORDS: &[&str] = &[
    "a", "an", "and", "are", "as", "at", "be", "by", "can", "could", "do", "does", "for", "from", "give",
    "has", "have", "how", "i", "in", "into", "is", "it", "its", "let", "me", "my", "need", "now", "of", "on",
    "or", "our", "please", "right", "s", "show", "so", "tell", "that", "the", "their", "them", "then",
    "there", "these", "they", "this", "to", "us", "use", "using", "via", "want", "was", "we", "were", "what",
    "when", "where", "which", "who", "will", "with", "would", "you", "your",
];

/// Words that the stemmer takes for forms of others, each line with the stem of its own first: an accountant is no account. The terms of the index keep
/// the common stem, so that what was indexed before is found.
const OWN_STEMS: &[&str] = &[
    "accountant accountants accounting accountancy",
    "customs",
    "engineer engineers engineering",
    "gardener gardeners gardening",
    "officer officers",
];

/// Longest text that is analysed, in bytes: what follows is ignored. Bounds the work that a hostile description costs.
const TEXT_BYTES_MAX: usize = 16 * 1024;

static STOP_WORD_SET: LazyLock<HashSet<&'static str>> =
    LazyLock::new(|| STOP_WORDS.iter().copied().collect());

/// A text in NFC, as people type it. Files from macOS often have accents as characters of their own.
pub fn composed(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || is_nfc(text) {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(text.nfc().collect())
    }
}

/// The terms of a text, in order, with repetitions.
pub fn terms(text: &str) -> Vec<String> {
    let analyser = Analyser::default();
    let text = composed(prefix(text));
    words(&text)
        .map(str::to_lowercase)
        .filter(|word| !is_stop_word(word))
        .map(|word| analyser.stem_of_lower_case(&word))
        .collect()
}

/// The terms under which a text is indexed, in order, with repetitions.
pub fn index_terms(text: &str) -> Vec<String> {
    let analyser = Analyser::default();
    let text = composed(prefix(text));
    runs(&text)
        .flat_map(|(_, run)| analyser.terms_of_run(run))
        .collect()
}

/// The terms under which a searched text is found: those of [`index_terms`], and its words of one character.
pub fn text_terms(text: &str) -> Vec<String> {
    let analyser = Analyser::default();
    let text = composed(prefix(text));
    runs(&text)
        .flat_map(|(_, run)| analyser.text_terms_of_run(run))
        .collect()
}

/// The stems of all words of a text, stop words included, each with its place in the text.
pub fn stems(text: &str) -> Vec<(Range<usize>, String)> {
    let analyser = Analyser::default();
    let runs = runs(prefix(text));
    runs.map(|(begin, run)| (begin..begin + run.len(), analyser.stem(run)))
        .collect()
}

/// The stem of a lower-case word that the stemmer takes for a form of another one; nothing for all other words.
pub fn own_stem(word: &str) -> Option<&'static str> {
    let mut lines = OWN_STEMS.iter().map(|line| line.split(' '));
    lines
        .find(|words| words.clone().any(|known| known == word))?
        .next()
}

/// A name as words: `git_diff-staged` and `gitDiffStaged` both give `git diff staged`.
pub fn spaced(name: &str) -> String {
    let name = composed(prefix(name));
    words(&name).collect::<Vec<_>>().join(" ")
}

/// Whether a lower-case word says nothing about which tool is meant.
fn is_stop_word(word: &str) -> bool {
    STOP_WORD_SET.contains(word)
}

/// Turns runs of letters and digits into the terms of the index.
pub struct Analyser(Stemmer);

impl Default for Analyser {
    fn default() -> Self {
        Self(Stemmer::create(Algorithm::English))
    }
}

impl Analyser {
    /// The terms of one run: its pieces without stop words, and the whole where it has several pieces.
    pub fn terms_of_run(&self, run: &str) -> Vec<String> {
        // People type "CO2" for "CO₂".
        let typed = |c: char| char::from_digit((c as u32).wrapping_sub('₀' as u32), 10).unwrap_or(c);
        let run: String = composed(run).chars().map(typed).collect();
        let (unspaced, alphabetic): (Vec<&str>, Vec<&str>) = split_run(&run)
            .into_iter()
            .filter(|piece| !piece.is_empty())
            .partition(|piece| piece.starts_with(is_without_blanks));
        let mut found: Vec<String> = unspaced.into_iter().flat_map(character_pairs).collect();
        if alphabetic.len() > 1 {
            found.push(self.stem(&alphabetic.concat()));
        }
        let words = alphabetic.into_iter().map(str::to_lowercase);
        found.extend(
            words
                .filter(|word| !is_stop_word(word))
                .map(|word| self.stem_of_lower_case(&word)),
        );
        found
    }

    fn text_terms_of_run(&self, run: &str) -> Vec<String> {
        let mut terms = self.terms_of_run(run);
        if run.contains(may_be_word) {
            let pieces = split_run(run).into_iter();
            let long = pieces.filter(|piece| piece.chars().nth(1).is_some());
            let characters = long.flat_map(str::chars).filter(|c| may_be_word(*c));
            terms.extend(characters.map(String::from));
        }
        terms
    }

    /// The term of a word.
    pub fn stem(&self, word: &str) -> String {
        self.stem_of_lower_case(&composed(word).to_lowercase())
    }

    fn stem_of_lower_case(&self, word: &str) -> String {
        match word.chars().next().and_then(stemmer_of) {
            Some(algorithm) => Stemmer::create(algorithm).stem(word).into_owned(),
            None => self.0.stem(word).into_owned(),
        }
    }
}

/// Reads texts of one origin as [`text_terms`] does. The same words return in them, and looking up what became of a word
/// is faster than splitting and stemming it again.
pub struct RepeatedWords<Term> {
    analyser: Analyser,
    of_runs: HashMap<Box<str>, Box<[Term]>>,
}

impl<Term> Default for RepeatedWords<Term> {
    fn default() -> Self {
        Self {
            analyser: Analyser::default(),
            of_runs: HashMap::new(),
        }
    }
}

impl<Term: Copy> RepeatedWords<Term> {
    /// The terms under which a text is indexed, written by `write` when they are met first.
    pub fn index_terms(&mut self, text: &str, mut write: impl FnMut(&str) -> Term) -> Vec<Term> {
        let mut found = Vec::new();
        let text = composed(prefix(text));
        for (_, run) in runs(&text) {
            if let Some(terms) = self.of_runs.get(run) {
                found.extend_from_slice(terms);
                continue;
            }
            let terms = self.analyser.text_terms_of_run(run);
            let terms: Box<[Term]> = terms.iter().map(|term| write(term)).collect();
            found.extend_from_slice(&terms);
            self.of_runs.insert(run.into(), terms);
        }
        found
    }
}

/// Each two neighbours of a text without blanks; a single character alone.
fn character_pairs(text: &str) -> Vec<String> {
    let characters: Vec<char> = text.chars().collect();
    if characters.len() < 2 {
        return vec![text.to_owned()];
    }
    characters.windows(2).map(|pair| pair.iter().collect()).collect()
}

/// For a script other than Latin.
fn stemmer_of(c: char) -> Option<Algorithm> {
    match c {
        '\u{0370}'..='\u{03ff}' => Some(Algorithm::Greek),
        '\u{0400}'..='\u{04ff}' => Some(Algorithm::Russian),
        '\u{0620}'..='\u{064a}' => Some(Algorithm::Arabic),
        '\u{0b80}'..='\u{0bff}' => Some(Algorithm::Tamil),
        _ => None,
    }
}

/// Thai, Lao, Myanmar and Khmer, whose vowels and tones are marks.
fn is_southeast_asian(c: char) -> bool {
    matches!(c, '\u{0e00}'..='\u{0eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}')
        && !c.is_numeric()
}

/// These, and Hiragana, Katakana, Hangul, and Chinese characters.
fn is_without_blanks(c: char) -> bool {
    is_southeast_asian(c) || may_be_word(c) || matches!(c, '\u{3040}'..='\u{30ff}')
}

/// Chinese characters, and syllables of Hangul.
fn may_be_word(c: char) -> bool {
    matches!(c, '\u{3400}'..='\u{4dbf}' | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7af}')
}

/// Whether an earlier release may have given a text other terms.
pub fn had_other_terms(text: &str) -> bool {
    composed(text) != text
        || text
            .chars()
            .any(|c| is_southeast_asian(c) || may_be_word(c) || stemmer_of(c).is_some())
}

/// Runs of letters and digits, with where they begin. A combining mark belongs to the letter with which it composes.
pub fn runs(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let begin_of = move |run: &str| run.as_ptr() as usize - text.as_ptr() as usize;
    let mut letter: Option<char> = None;
    let is_separator = move |c: char| {
        let with_mark = match letter {
            Some(base) if !c.is_ascii() => compose(base, c),
            _ => None,
        };
        let is_letter = c.is_alphanumeric() || (is_southeast_asian(c) && is_combining_mark(c));
        letter = with_mark.or(is_letter.then_some(c));
        letter.is_none()
    };
    text.split(is_separator)
        .filter(|run| !run.is_empty())
        .map(move |run| (begin_of(run), run))
}

/// Runs of letters or of digits; a run of letters is split where lower case meets upper case, and before the last
/// capital of an abbreviation (`HTTPServer` → `HTTP`, `Server`).
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    runs(text)
        .flat_map(|(_, run)| split_run(run))
        .filter(|word| !word.is_empty())
}

fn split_run(run: &str) -> Vec<&str> {
    let chars: Vec<(usize, char)> = run.char_indices().collect();
    let mut pieces = Vec::new();
    let mut begin = 0;
    for pair in 1..chars.len() {
        let (_, before) = chars[pair - 1];
        let (at, here) = chars[pair];
        let after_is_lower = chars.get(pair + 1).is_some_and(|(_, next)| next.is_lowercase());
        let digits_meet_letters = before.is_numeric() != here.is_numeric();
        let camel = before.is_lowercase() && here.is_uppercase();
        let abbreviation_ends = before.is_uppercase() && here.is_uppercase() && after_is_lower;
        let scripts_meet = is_without_blanks(before) != is_without_blanks(here);
        let meets_mark = before.is_ascii_digit() && !here.is_ascii();
        if digits_meet_letters || meets_mark || camel || abbreviation_ends || scripts_meet {
            pieces.push(&run[begin..at]);
            begin = at;
        }
    }
    pieces.push(&run[begin..]);
    pieces
}

pub fn prefix(text: &str) -> &str {
    if text.len() <= TEXT_BYTES_MAX {
        return text;
    }
    let end = (0..=TEXT_BYTES_MAX)
        .rev()
        .find(|&at| text.is_char_boundary(at))
        .unwrap_or(0);
    &text[..end]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_questions_meet_in_the_same_terms() {
        assert_eq!(terms("listResourceGroups"), terms("list my resource groups"));
        assert_eq!(terms("git_diff-staged"), ["git", "diff", "stage"]);
        assert_eq!(spaced("HTTPServerV2"), "HTTP Server V 2");
        assert_eq!(index_terms("CO₂"), index_terms("CO2"));
        assert!(index_terms("250¹").contains(&"250".to_owned()));
    }

    #[test]
    fn accountant_is_no_account() {
        assert_eq!(terms("accountant"), terms("account"));
        let stems = ["accountants", "accounting", "account", "customs", "customer"].map(own_stem);
        assert_eq!(
            stems,
            [
                Some("accountant"),
                Some("accountant"),
                None,
                Some("customs"),
                None
            ]
        );
    }

    #[test]
    fn stems_have_their_places_and_stop_words_stay() {
        let stems = stems("to the tyres");
        assert_eq!(
            stems,
            [
                (0..2, "to".to_owned()),
                (3..6, "the".to_owned()),
                (7..12, "tyre".to_owned())
            ]
        );
    }

    #[test]
    fn what_is_split_is_indexed_as_a_whole_too() {
        assert_eq!(index_terms("GitHub issues"), ["github", "git", "hub", "issu"]);
        assert_eq!(index_terms("MySQL"), ["mysql", "sql"]);
        assert_eq!(index_terms("list_files"), ["list", "file"]);
    }

    #[test]
    fn repeated_words_give_the_same_terms() {
        let text = "GitHub issues: lists the issues of a GitHub repository";
        let mut written = Vec::new();
        let mut words = RepeatedWords::default();
        let numbers = words.index_terms(text, |term| {
            written.push(term.to_owned());
            written.len() - 1
        });
        let read: Vec<&str> = numbers.iter().map(|number| written[*number].as_str()).collect();
        assert_eq!(read, index_terms(text));
        assert!(written.len() < read.len());
    }

    #[test]
    fn text_without_blanks_is_indexed_as_pairs() {
        assert_eq!(index_terms("天气预报API"), ["天气", "气预", "预报", "api"]);
        assert_eq!(index_terms("查 weather"), ["查", "weather"]);
    }

    #[test]
    fn a_word_has_terms_of_the_text_in_which_it_stands() {
        for (word, text) in [
            ("ลาพักร้อน", "พนักงานมีสิทธิลาพักร้อนปีละสิบวัน"),
            ("猫", "我家的猫喜欢睡觉"),
            ("犬", "私は犬が好きです"),
            ("집", "집에서 일합니다"),
            ("ພັກ", "ພະນັກງານພັກໄດ້ສິບມື້"),
            ("ច្បាប់", "បុគ្គលិកមានច្បាប់ឈប់សម្រាក"),
            ("отпуск", "Срок отпуска составляет 28 дней"),
            ("άδεια", "Η διάρκεια της άδειας"),
            ("كتاب", "قرأت الكتاب أمس"),
            ("छुट्टी", "दस दिन की छुट्टी मिलती है"),
        ] {
            let wanted = index_terms(word);
            let found = text_terms(text);
            assert!(
                !wanted.is_empty() && wanted.iter().all(|term| found.contains(term)),
                "{wanted:?} in {found:?}"
            );
        }
        assert!(["отпуск", "ลา", "天气"].into_iter().all(had_other_terms) && !had_other_terms("Köln"));
    }

    #[test]
    fn both_unicode_forms_give_the_same_terms() {
        for typed in [
            "Kündigungsfrist im Café",
            "Việt Nam",
            "계약 해지",
            "ガイド",
            "Йошкар",
        ] {
            let decomposed: String = typed.nfd().collect();
            assert_ne!(decomposed, typed);
            assert_eq!(terms(&decomposed), terms(typed));
            assert_eq!(index_terms(&decomposed), index_terms(typed));
            let only_stems = |text: &str| Vec::from_iter(stems(text).into_iter().map(|(_, stem)| stem));
            assert_eq!(only_stems(&decomposed), only_stems(typed));
        }
        assert_eq!(stems("Ko\u{308}ln")[0].0, 0..6);
    }

    #[test]
    fn a_long_text_is_cut_between_characters() {
        assert!(prefix(&"ä".repeat(TEXT_BYTES_MAX)).len() <= TEXT_BYTES_MAX);
    }
}
