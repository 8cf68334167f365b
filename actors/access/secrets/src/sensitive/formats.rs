//! Finds secrets by their format, which `formats.txt` describes.
//!
//! One pass finds the keywords of all formats. A pattern is compiled when a text first contains one of its keywords.

use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use aho_corasick::AhoCorasick;
use regex::bytes::Regex;

use super::{ascii_regex, named};

/// Stands for the keywords in a pattern.
const KEYWORDS: char = '§';
const FILE_CHARS_MIN: usize = 100;

struct SecretFormat {
    keywords: &'static str,
    pattern: &'static str,
    compiled: OnceLock<Option<Regex>>,
}

struct FormatTable {
    formats: Vec<SecretFormat>,
    keywords: Option<AhoCorasick>,
    /// The index of the format of each keyword.
    format_of_keyword: Vec<usize>,
}

static TABLE: LazyLock<FormatTable> = LazyLock::new(|| {
    let formats: Vec<SecretFormat> = rows().filter_map(SecretFormat::read).collect();
    let keywords = formats.iter().enumerate();
    let keywords = keywords.flat_map(|(at, format)| format.keywords.split(',').map(move |word| (word, at)));
    let (keywords, format_of_keyword): (Vec<&str>, _) = keywords.unzip();
    FormatTable {
        keywords: AhoCorasick::new(keywords).ok(),
        formats,
        format_of_keyword,
    }
});

fn rows() -> impl Iterator<Item = &'static str> {
    let lines = include_str!("formats.txt").lines();
    lines.filter(|line| !line.starts_with('#'))
}

impl SecretFormat {
    fn read(row: &'static str) -> Option<Self> {
        let mut columns = row.split_whitespace().skip(1);
        let format = Self {
            keywords: columns.next()?,
            pattern: columns.next()?,
            compiled: OnceLock::new(),
        };
        columns.next().is_none().then_some(format)
    }

    fn regex(&self) -> Option<&Regex> {
        let compile = || {
            let keywords: Vec<String> = self.keywords.split(',').map(regex::escape).collect();
            let keywords = format!("(?:{})", keywords.join("|"));
            ascii_regex(&if self.pattern.contains(KEYWORDS) {
                self.pattern.replace(KEYWORDS, &keywords)
            } else {
                format!(r"\b{keywords}{}", self.pattern)
            })
        };
        self.compiled.get_or_init(compile).as_ref()
    }
}

pub(super) fn find(text: &str) -> Vec<Range<usize>> {
    let table = &*TABLE;
    let mut candidates = Vec::new();
    for keyword in table
        .keywords
        .iter()
        .flat_map(|all| all.find_overlapping_iter(text))
    {
        let format = table.format_of_keyword[keyword.pattern().as_usize()];
        if !candidates.contains(&format) {
            candidates.push(format);
        }
    }
    let regexes = candidates.into_iter().filter_map(|at| table.formats[at].regex());
    let matches = regexes.flat_map(|regex| regex.captures_iter(text.as_bytes()));
    let ranges = matches.filter_map(|found| Some(found.get(1).or(found.get(0))?.range()));
    let is_secret = |found: &str| {
        let is_variable = found
            .split_once(':')
            .is_some_and(|(_, last)| named::is_placeholder(last));
        found.starts_with("-----") || !(is_variable || named::count_words(found) >= 3)
    };
    ranges
        .filter(|range| text.get(range.clone()).is_some_and(is_secret) && !is_in_file(text, range))
        .collect()
}

/// Whether a match is a piece of longer Base64, such as a picture in a `data:` URL.
fn is_in_file(text: &str, range: &Range<usize>) -> bool {
    let with_before = range
        .start
        .checked_sub(FILE_CHARS_MIN)
        .map(|start| &text.as_bytes()[start..range.end]);
    with_before.is_some_and(|bytes| {
        bytes
            .iter()
            .all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(byte))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_compiles() {
        assert!(TABLE.keywords.is_some());
        for row in rows() {
            assert!(
                SecretFormat::read(row).is_some_and(|format| format.regex().is_some()),
                "{row}"
            );
        }
    }
}
