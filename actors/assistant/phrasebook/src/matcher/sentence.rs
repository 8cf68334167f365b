//! A message as words.

use std::ops::Range;

use jiff::ZonedDateTime;

use super::forms::COMMON;

const QUOTES: [(char, char); 7] = [
    ('"', '"'),
    ('\'', '\''),
    ('“', '”'),
    ('‘', '’'),
    ('„', '“'),
    ('«', '»'),
    ('`', '`'),
];
const PUNCTUATION: &str = ",;:.?!¿¡…";
/// They are words of their own at the start or the end of another.
const SIGNS: &str = "()%$€£";
const CONTRACTIONS: [(&str, &str); 7] = [
    ("n't", "not"),
    ("'re", "are"),
    ("'ve", "have"),
    ("'ll", "will"),
    ("'m", "am"),
    ("'d", "would"),
    ("'s", "'s"),
];
/// Behind other words, "'s" marks an owner.
const BEFORE_IS: &str = "he here how it she that there what when where which who why";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    /// In lower case. A quotation is one word, without its quotes.
    pub lower: String,
    /// Its bytes in the message.
    pub span: Range<usize>,
    pub is_quoted: bool,
}

impl Word {
    pub fn is_punctuation(&self) -> bool {
        !self.is_quoted && self.lower.chars().all(|letter| PUNCTUATION.contains(letter))
    }
}

#[derive(Debug, Clone)]
pub struct Sentence {
    pub text: String,
    /// With punctuation, except at both ends.
    pub words: Vec<Word>,
    /// What "tomorrow" is counted from.
    pub now: ZonedDateTime,
}

impl Sentence {
    /// A message without its polite opening and ending.
    pub fn read(text: &str, now: &ZonedDateTime) -> Self {
        let mut sentence = Self::exact(text, now);
        while let Some(end) = COMMON
            .longest("opening", &sentence, 0)
            .filter(|end| *end < sentence.words.len())
        {
            sentence = sentence.part(end..sentence.words.len());
        }
        let ends_politely = |sentence: &Self, at: usize| {
            // Without a comma, only "please" is no part of a dictated text.
            let is_apart = sentence.words[at - 1].is_punctuation();
            let rule = if is_apart { "ending" } else { "please" };
            COMMON.longest(rule, sentence, at) == Some(sentence.words.len())
        };
        let last_words =
            |sentence: &Self| sentence.words.len().saturating_sub(5).max(1)..sentence.words.len();
        while let Some(at) = last_words(&sentence).find(|at| ends_politely(&sentence, *at)) {
            sentence = sentence.part(0..at);
        }
        sentence
    }

    /// All words of a text.
    pub fn exact(text: &str, now: &ZonedDateTime) -> Self {
        let mut words = Vec::new();
        let mut at = 0;
        while let Some(skipped) = text[at..].find(|letter: char| !letter.is_whitespace()) {
            let start = at + skipped;
            let rest = &text[start..];
            if let Some(quoted) = quotation(rest) {
                at = start + quoted.len();
                words.push(Word {
                    lower: inner(quoted).to_lowercase(),
                    span: start..at,
                    is_quoted: true,
                });
            } else {
                at = start + rest.find(char::is_whitespace).unwrap_or(rest.len());
                split(text, start..at, &mut words);
            }
        }
        let text = text.to_owned();
        let now = now.clone();
        let all = 0..words.len();
        Self { text, words, now }.part(all)
    }

    /// Some of the words as a sentence of their own.
    #[must_use]
    pub fn part(&self, words: Range<usize>) -> Self {
        let words = self.words.get(words).unwrap_or_default();
        let first = words.iter().position(|word| !word.is_punctuation()).unwrap_or(0);
        let end = words
            .iter()
            .rposition(|word| !word.is_punctuation())
            .map_or(0, |last| last + 1);
        Self {
            text: self.text.clone(),
            words: words[first..end].to_vec(),
            now: self.now.clone(),
        }
    }

    /// The bytes of some words in the message.
    pub fn span(&self, words: Range<usize>) -> Range<usize> {
        let words = self.words.get(words).unwrap_or_default();
        let ends = words.first().zip(words.last());
        ends.map_or(0..0, |(first, last)| first.span.start..last.span.end)
    }

    /// Some words as they were typed; a quotation alone without its quotes.
    pub fn written(&self, words: Range<usize>) -> &str {
        let text = &self.text[self.span(words.clone())];
        match self.words.get(words) {
            Some([only]) if only.is_quoted => inner(text),
            _ => text,
        }
    }

    /// All words as they were typed.
    pub fn whole(&self) -> &str {
        &self.text[self.span(0..self.words.len())]
    }
}

/// The quotation at the start of a text, with its quotes.
fn quotation(text: &str) -> Option<&str> {
    let (open, close) = QUOTES.into_iter().find(|(open, _)| text.starts_with(*open))?;
    let ends = text.match_indices(close).filter(|(at, _)| *at >= open.len_utf8());
    let mut ends = ends.map(|(at, _)| at + close.len_utf8());
    let end = ends.find(|end| !text[*end..].starts_with(char::is_alphanumeric))?;
    Some(&text[..end])
}

fn inner(quoted: &str) -> &str {
    let mut letters = quoted.chars();
    letters.next();
    letters.next_back();
    letters.as_str()
}

/// Adds the words of a run of letters and signs.
fn split(text: &str, span: Range<usize>, words: &mut Vec<Word>) {
    let mut add = |lower: &str, span: Range<usize>| {
        words.extend((!span.is_empty()).then(|| Word {
            lower: lower.to_lowercase().replace('’', "'"),
            span,
            is_quoted: false,
        }));
    };
    // A dot at the start belongs to a path or a number.
    let is_sign = |letter| SIGNS.contains(letter) || PUNCTUATION.contains(letter);
    let start = span.end
        - text[span.clone()]
            .trim_start_matches(|letter| letter != '.' && is_sign(letter))
            .len();
    let core = text[start..span.end].trim_end_matches(is_sign);
    let end = start + core.len();
    let signs = |span: Range<usize>| {
        let signs = text[span.clone()].char_indices();
        signs.map(move |(at, sign)| span.start + at..span.start + at + sign.len_utf8())
    };
    signs(span.start..start).for_each(|sign| add(&text[sign.clone()], sign));
    match contraction(core) {
        Some((at, first, second)) => {
            add(&first, start..start + at);
            add(second, start + at..end);
        }
        None => add(core, start..end),
    }
    signs(end..span.end).for_each(|sign| add(&text[sign.clone()], sign));
}

/// Where a contraction is divided, and its two words.
fn contraction(word: &str) -> Option<(usize, String, &'static str)> {
    let mark = word.rfind(['\'', '’']).filter(|at| *at > 0)?;
    let lower = word.to_lowercase().replace('’', "'");
    let (ending, second) = CONTRACTIONS
        .into_iter()
        .find(|(ending, _)| lower.ends_with(ending))?;
    let at = word.floor_char_boundary(mark - usize::from(second == "not"));
    let first = match (lower.strip_suffix(ending)?, second) {
        ("ca", "not") => "can",
        ("wo", "not") => "will",
        (first, _) => first,
    };
    let is_verb = second == "'s" && BEFORE_IS.split(' ').any(|known| known == first);
    Some((at, first.to_owned(), if is_verb { "is" } else { second }))
}
