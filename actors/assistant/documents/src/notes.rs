//! What a document says about its reading: the parts that its text lacks, and the faults of its file. Pure.

use std::collections::HashSet;

use troupe_protocol::text::shortened;
use troupe_reading::omissions::Omissions;

use troupe_words::analysis::runs;

/// Limits of what a record holds: a file decides what readers report.
const REMARKS_MAX: usize = 10;
const REMARK_CHARS_MAX: usize = 300;
/// A line with fewer words says too little about where it came from.
const LINE_WORDS_MIN: usize = 3;

#[derive(Debug, Default)]
pub struct ReadingNotes {
    pub omissions: Omissions,
    remarks: Vec<String>,
}

impl ReadingNotes {
    /// Adds a sentence.
    pub fn remark(&mut self, sentence: &str) {
        let mut sentence = shortened(&sentence.replace(char::is_control, " "), REMARK_CHARS_MAX);
        if self.remarks.len() >= REMARKS_MAX && !self.remarks.contains(&sentence) {
            "Further notes are not shown.".clone_into(&mut sentence);
        }
        if !self.remarks.contains(&sentence) {
            self.remarks.push(sentence);
        }
    }

    /// What was not read, as a list.
    pub fn unread(&self) -> Option<String> {
        Some(self.omissions.phrases().join("; ")).filter(|list| !list.is_empty())
    }

    pub fn sentences(mut self) -> Vec<String> {
        let unread = self.unread().map(|list| format!("Not read: {list}."));
        self.remarks.extend(unread);
        self.remarks
    }
}

/// Whether a text lacks a letter or sign of an earlier one, as it does when the same bytes are read in
/// another encoding.
pub fn lacks_letter_of(text: &str, earlier: &str) -> bool {
    let known: HashSet<char> = text.chars().collect();
    // Readers leave out soft hyphens, and may replace other spaces.
    let is_shown = |letter: &char| {
        !letter.is_ascii() && !letter.is_whitespace() && !matches!(letter, '\u{ad}' | '\u{fffd}')
    };
    earlier
        .chars()
        .filter(is_shown)
        .any(|letter| !known.contains(&letter))
}

/// Whether a text lacks most words of a line of an earlier one, as it does when only the earlier one has the text of pictures.
pub fn lacks_line_of(text: &str, earlier: &str) -> bool {
    let known: HashSet<&str> = runs(text).map(|(_, word)| word).collect();
    earlier.lines().any(|line| {
        let count = runs(line).count();
        let missing = runs(line).filter(|(_, word)| !known.contains(word)).count();
        count >= LINE_WORDS_MIN && 2 * missing > count
    })
}
