//! The entries of a list in a text. Changes leave all other bytes as they are.

use std::ops::Range;

use super::folders::name_terms;
use crate::asking::only;

pub struct Entry<'t> {
    /// The bytes of the line with its end.
    pub line: Range<usize>,
    /// Indent, bullet and checkbox.
    pub mark: &'t str,
    pub words: &'t str,
    pub terms: Vec<String>,
}

impl Entry<'_> {
    pub fn has_bullet(&self) -> bool {
        !self.mark.trim().is_empty()
    }

    pub fn is_done(&self) -> bool {
        self.mark.contains(['x', 'X'])
    }

    /// The mark of the entry that follows `count` lines later.
    fn next_mark(&self, count: u64) -> String {
        let mark = self.mark.replace(['x', 'X'], " ");
        let digits = mark.trim_matches(|letter: char| !letter.is_ascii_digit());
        let next = |number: u64| mark.replacen(digits, &number.saturating_add(count).to_string(), 1);
        digits.parse().map_or_else(|_| mark.clone(), next)
    }
}

/// The lines of a text with their ends, each with its place. A byte order mark belongs to no line.
pub fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.trim_start_matches('\u{feff}').split_inclusive('\n');
    lines.map(|line| (line.as_ptr().addr() - text.as_ptr().addr(), line))
}

fn entry((start, line): (usize, &str)) -> Option<Entry<'_>> {
    let mut rest = line.trim_start();
    let unnumbered = rest.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let bullet = if unnumbered == rest {
        rest.strip_prefix(['-', '*', '+', '•'])
    } else {
        unnumbered.strip_prefix(['.', ')'])
    };
    rest = bullet
        .filter(|rest| rest.starts_with(' '))
        .unwrap_or(rest)
        .trim_start();
    let checkbox = ["[ ]", "[x]", "[X]"]
        .iter()
        .find_map(|mark| rest.strip_prefix(*mark));
    rest = checkbox.unwrap_or(rest).trim_start();
    let mark = &line[..line.len() - rest.len()];
    let words = rest.trim_end();
    let is_heading = mark.trim().is_empty() && (words.starts_with('#') || words.ends_with(':'));
    (words.contains(char::is_alphanumeric) && !is_heading).then(|| Entry {
        line: start..start + line.len(),
        mark,
        words,
        terms: name_terms(words),
    })
}

/// The lines with a bullet, or else all lines but headings. `name` is the name of the file, which its title may repeat.
pub fn entries<'t>(text: &'t str, name: &str) -> Vec<Entry<'t>> {
    let mut entries: Vec<_> = lines(text).filter_map(entry).collect();
    let marked = entries.iter().filter(|entry| entry.has_bullet()).count();
    let has_bullets = marked * 2 >= entries.len();
    let title = name_terms(name);
    entries.retain(|entry| entry.has_bullet() || (!has_bullets && entry.terms != title));
    entries
}

/// The text with new lines behind an entry, marked like it, or else at the end.
pub fn with_added(text: &str, after: Option<&Entry<'_>>, added: &[&str]) -> String {
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let (before, rest) = text.split_at(after.map_or(text.len(), |entry| entry.line.end));
    let mark = |count| after.map(|entry| entry.next_mark(count)).unwrap_or_default();
    let lines: Vec<_> = (1..).zip(added).map(|(at, words)| mark(at) + *words).collect();
    if before.ends_with('\n') || before.trim_start_matches('\u{feff}').is_empty() {
        format!("{before}{}{line_end}{rest}", lines.join(line_end))
    } else {
        format!("{before}{line_end}{}", lines.join(line_end))
    }
}

/// The text with `new` in some places, which are equal or apart.
pub fn spliced(text: &str, places: impl IntoIterator<Item = Range<usize>>, new: &str) -> String {
    let mut changed = text.to_owned();
    let mut places = Vec::from_iter(places);
    places.sort_by_key(|place| place.start);
    places.dedup();
    for place in places.into_iter().rev() {
        changed.replace_range(place, new);
    }
    if !text.ends_with('\n') {
        changed.truncate(changed.trim_end_matches(['\r', '\n']).len());
    }
    changed
}

/// The only place where a text has these words, in any case: "4" is neither in "45" nor in "4.50".
pub fn only_place(text: &str, words: &str) -> Option<Range<usize>> {
    fn ends(mut beside: impl Iterator<Item = char>) -> bool {
        let next = beside.next().unwrap_or(' ');
        let second = beside.next().unwrap_or(' ');
        next.is_whitespace() || !(next.is_alphanumeric() || second.is_alphanumeric())
    }
    let lower = text.to_ascii_lowercase();
    let wanted = words.to_ascii_lowercase();
    let places = lower.match_indices(&wanted).map(|(at, _)| at..at + words.len());
    only(places.filter(|at| ends(text[..at.start].chars().rev()) && ends(text[at.end..].chars())))
}
