//! Messages that consist of set phrases, such as "yeah sure, go ahead".

use std::ops::Range;

/// A word of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    pub span: Range<usize>,
    /// In lower case.
    pub text: String,
}

/// Phrases with one meaning, in lower case, their words separated by one space.
pub type Phrases<Meaning> = (Meaning, &'static [&'static str]);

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

/// The longest phrase with which these words begin: its meaning and its number of words.
pub fn first_phrase<Meaning: Copy>(words: &[Word], phrases: &[Phrases<Meaning>]) -> Option<(Meaning, usize)> {
    let mut longest: Option<(Meaning, usize)> = None;
    for (meaning, of_meaning) in phrases {
        for phrase in *of_meaning {
            let count = phrase.split(' ').count();
            let is_here =
                count <= words.len() && phrase.split(' ').zip(words).all(|(part, word)| word.text == part);
            if is_here && longest.is_none_or(|(_, known)| count > known) {
                longest = Some((*meaning, count));
            }
        }
    }
    longest
}

/// The meanings of the phrases that make up a whole message, in order; nothing if it has other words.
pub fn meanings<Meaning: Copy>(text: &str, phrases: &[Phrases<Meaning>]) -> Option<Vec<Meaning>> {
    let words = words(text);
    let (mut at, mut found) = (0, Vec::new());
    while at < words.len() {
        let (meaning, count) = first_phrase(&words[at..], phrases)?;
        found.push(meaning);
        at += count;
    }
    (!found.is_empty()).then_some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PHRASES: [Phrases<char>; 2] = [('y', &["yes", "go ahead"]), ('n', &["no", "no way", "go"])];

    #[test]
    fn the_longest_phrase_counts_and_other_words_spoil_the_message() {
        assert_eq!(meanings("Yes, go ahead!", &PHRASES), Some(vec!['y', 'y']));
        assert_eq!(meanings("no way", &PHRASES), Some(vec!['n']));
        assert_eq!(meanings("yes but later", &PHRASES), None);
        assert_eq!(meanings("…", &PHRASES), None);
    }
}
