//! The words of a question that may name documents or files.

use std::ops::Range;

use troupe_documents::naming::{FileWord, NameLookup, NamedFiles};

use super::folders;
use crate::asking::Ask;
use crate::matcher::{Sentence, values};

/// Longest name with spaces, in words.
const NAME_WORDS_MAX: usize = 8;
/// "E.g" and "p.m" are abbreviations.
const NAME_BYTES_MIN: usize = 4;

/// The words with an extension, without signs such as `**` around them. "7.30pm" has none. `sought`: the words that are to be found.
pub fn file_words<'a>(sentence: &'a Sentence, sought: &Range<usize>) -> Vec<FileWord<'a>> {
    let is_sign = |letter: char| !letter.is_alphanumeric() && !"./_~".contains(letter);
    let word = |at: usize| {
        let word = sentence.written(at..at + 1).trim_matches(is_sign);
        let has_extension = word.rsplit_once('.')?.1.starts_with(char::is_alphabetic);
        let starts = (at + 1).saturating_sub(NAME_WORDS_MAX)..=at;
        (has_extension && word.len() >= NAME_BYTES_MIN && values::is_file(word)).then(|| FileWord {
            word,
            phrases: starts.map(|start| sentence.written(start..at + 1)).collect(),
            is_sought: sought.contains(&at),
        })
    };
    (0..sentence.words.len()).filter_map(word).collect()
}

pub async fn resolve(ask: &Ask<'_>, sought: Range<usize>) -> NamedFiles {
    let words = file_words(&ask.sentence, &sought);
    if words.is_empty() {
        return NamedFiles::default();
    }
    let listing = folders::list(ask.tools).await;
    let find_paths = |name: &str| -> Vec<String> {
        let files = listing.named(name).into_iter().filter(|file| !file.is_folder);
        files.map(|file| file.path.clone()).collect()
    };
    let lookup = NameLookup {
        tools: ask.tools.node,
        turns: ask.turns,
        find_paths: &find_paths,
        file_names: listing.files().map(|file| file.name.clone()).collect(),
        is_complete: listing.is_complete(),
    };
    NamedFiles::resolve(&words, &lookup)
}
