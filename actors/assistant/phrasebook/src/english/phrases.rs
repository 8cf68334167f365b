//! A text as words.

use std::ops::Range;

/// A word of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    pub span: Range<usize>,
    /// In lower case.
    pub text: String,
}

/// The words of a text.
pub fn words(text: &str) -> Vec<Word> {
    let is_within = |c: char| c.is_alphanumeric() || matches!(c, '\'' | '’');
    let mut words = Vec::new();
    let mut begin = None;
    for (at, c) in text.char_indices().chain([(text.len(), ' ')]) {
        match (is_within(c), begin) {
            (true, None) => begin = Some(at),
            (false, Some(start)) => {
                begin = None;
                let word = text[start..at].replace('’', "'").to_lowercase();
                let word = word.trim_matches('\'');
                if !word.is_empty() {
                    words.push(Word {
                        span: start..at,
                        text: word.to_owned(),
                    });
                }
            }
            _ => {}
        }
    }
    words
}
