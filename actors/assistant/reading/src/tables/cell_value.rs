//! The value of a table's cell, without what stands beside it: comments, notes, footnote marks, links, emphasis and struck text. Pure.
//!
//! Readers keep comments and notes in the cell, behind its value, so that searches find these with the row. Whatever computes or compares
//! takes the value alone.

use std::borrow::Cow;

use super::remarks::before_remarks;
use crate::seen::without_struck;

use crate::seen::{is_raised, raised};

/// How comments and notes begin.
const COMMENTS: [&str; 4] = ["[Comment:", "[Comment by ", "[Comment (", "[Note:"];
/// Longer texts are no values, in bytes.
const VALUE_BYTES_MAX: usize = 1_000;
/// Signs that mark a footnote.
const MARKS: [char; 3] = ['*', '†', '‡'];
/// Longest footnote mark in brackets, in characters.
const MARK_CHARS_MAX: usize = 3;
/// What begins and ends emphasised text in Markdown.
const EMPHASIS: [(&str, &str); 6] = [
    ("**", "**"),
    ("__", "__"),
    ("*", "*"),
    ("_", "_"),
    ("`", "`"),
    ("<u>", "</u>"),
];

/// The values of the cells of a row.
pub fn values_of(cells: Vec<Cow<'_, str>>) -> Vec<Cow<'_, str>> {
    let values = cells.into_iter().map(|cell| match cell {
        Cow::Borrowed(cell) => value_of(cell),
        Cow::Owned(cell) => Cow::Owned(value_of(&cell).into_owned()),
    });
    values.collect()
}

/// The value of a cell: `12.50` in `12.50 [Comment by Ada Berg: Too dear?]`, `12.50[^2]`, `12.50*` and `[12.50](https://example.org)`.
pub fn value_of(cell: &str) -> Cow<'_, str> {
    // Most cells have nothing beside their value.
    if cell
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b" .,:-/".contains(&byte))
    {
        return Cow::Borrowed(cell);
    }
    let text = without_comments(before_remarks(cell));
    match without_struck(text) {
        Cow::Borrowed(text) => without_markup(text),
        Cow::Owned(text) => Cow::Owned(without_markup(text.trim()).into_owned()),
    }
}

fn without_markup(text: &str) -> Cow<'_, str> {
    if text.len() > VALUE_BYTES_MAX {
        return Cow::Borrowed(text);
    }
    // A mark may stand between a number and its unit: "120¹ €". Two raised digits there are cents.
    if let Some((number, unit)) = text.rsplit_once([' ', '\u{a0}'])
        && let Some(before) = before_raised(number)
        && number[before.len()..].chars().count() == 1
        && unit.chars().count() <= MARK_CHARS_MAX
    {
        return Cow::Owned(format!("{before} {unit}"));
    }
    match without_links(text) {
        Cow::Borrowed(text) => Cow::Borrowed(without_marks(text)),
        Cow::Owned(text) => Cow::Owned(without_marks(&text).to_owned()),
    }
}

/// Adds a footnote behind the value of its cell.
pub fn push_note(cell: &mut String, note: &str) {
    cell.push_str(&format!(" [Note: {note}]"));
}

/// A cell without its comments and notes.
fn without_comments(cell: &str) -> &str {
    if !cell.ends_with(']') {
        return cell;
    }
    let begin = COMMENTS.iter().filter_map(|comment| cell.find(*comment)).min();
    begin.map_or(cell, |begin| cell[..begin].trim_end())
}

/// Links as their words, without references to footnotes, and with raised digits as characters of their own.
fn without_links(text: &str) -> Cow<'_, str> {
    let mut plain = String::new();
    let mut rest = text;
    while let Some(at) = rest.find(['[', '<']) {
        let (before, markup) = rest.split_at(at);
        plain.push_str(before);
        rest = match words_of(markup) {
            Some((words, behind)) => {
                plain.push_str(&words);
                behind
            }
            None => {
                plain.push_str(&markup[..1]);
                &markup[1..]
            }
        };
    }
    if plain.is_empty() && rest.len() == text.len() {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(plain + rest)
    }
}

/// The words of the link, the footnote reference or the raised text with which a text begins, and what stands behind it.
fn words_of(text: &str) -> Option<(String, &str)> {
    if let Some(begun) = text.strip_prefix("<sup>") {
        let (words, behind) = begun.split_once("</sup>")?;
        return Some((raised(words), behind));
    }
    let (words, behind) = text.strip_prefix('[')?.split_once(']')?;
    if words.starts_with('^') {
        return Some((String::new(), behind));
    }
    let address = behind.strip_prefix('(')?;
    // Addresses may have brackets themselves.
    let mut open = 0_usize;
    let end = address.find(|letter: char| {
        match letter {
            '(' => open += 1,
            ')' if open == 0 => return true,
            ')' => open -= 1,
            _ => {}
        }
        false
    })?;
    Some((words.to_owned(), &address[end + 1..]))
}

/// A number or a date without emphasis and footnote marks. Other texts stay as they are: "A*" may be a name.
fn without_marks(text: &str) -> &str {
    let mut value = text;
    while let Some(shorter) = emphasised(value).or_else(|| before_mark(value)) {
        value = shorter.trim();
    }
    let first = value.chars().find(|letter| letter.is_alphanumeric());
    if first.is_some_and(|first| first.is_ascii_digit()) {
        value
    } else {
        text
    }
}

fn emphasised(text: &str) -> Option<&str> {
    let mut marks = EMPHASIS.into_iter();
    marks.find_map(|(begin, end)| text.strip_prefix(begin)?.strip_suffix(end))
}

/// What stands before a footnote mark at the end of a text.
fn before_mark(text: &str) -> Option<&str> {
    let before = text
        .strip_suffix(MARKS)
        .or_else(|| before_brackets(text))
        .or_else(|| before_raised(text))?;
    // Web pages have "12.50\*".
    Some(before.trim_end_matches('\\')).filter(|before| !before.is_empty())
}

/// What stands before a mark such as `[1]`.
fn before_brackets(text: &str) -> Option<&str> {
    let (before, mark) = text.strip_suffix(']')?.rsplit_once('[')?;
    let mark = mark.trim_end_matches('\\');
    let is_mark =
        (1..=MARK_CHARS_MAX).contains(&mark.chars().count()) && mark.chars().all(char::is_alphanumeric);
    (is_mark && !before.ends_with(' ')).then_some(before)
}

/// What stands before a mark such as `¹` or `¹,²`. That of "85 m²" belongs to the unit, and "10⁶" is a power.
fn before_raised(text: &str) -> Option<&str> {
    let before = text.trim_end_matches(|letter: char| is_raised(letter) || letter == ',');
    let mark = &text[before.len()..];
    let is_digit = |letter: char| letter.is_ascii_digit();
    let is_of_number = |letter: char| is_digit(letter) || matches!(letter, '.' | ',');
    let is_ten = before
        .strip_suffix("10")
        .is_some_and(|rest| !rest.ends_with(is_of_number));
    let is_power = is_ten && mark != "¹";
    (mark.contains(is_raised) && before.ends_with(is_digit) && !is_power).then_some(before)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_stands_alone() {
        for (cell, value) in [
            ("12.50", "12.50"),
            (
                "12.50 € [Comment by Ada Berg (2026-05-14 09:30): Too dear? [A2]] [Comment: No.]",
                "12.50 €",
            ),
            ("2026-05-14 [Comment (2026-05-14): moved]", "2026-05-14"),
            ("[Comment: new in May]", ""),
            ("12.50 [Note: not in May]", "12.50"),
            ("12.50[^2]", "12.50"),
            ("[12.50](https://example.org/fee_(new)) €", "12.50 €"),
            ("[Kiel](https://example.org)", "Kiel"),
            ("**12.50**", "12.50"),
            ("<u>**12.50**</u>*", "12.50"),
            ("12.50\\*", "12.50"),
            ("12.50\\[1\\]", "12.50"),
            ("12.50¹,²", "12.50"),
            ("12.50<sup>1)</sup>", "12.50"),
            ("85 m<sup>2</sup>", "85 m²"),
            ("10¹", "10"),
            ("~~89 €~~ 59 €", "59 €"),
            ("~~400~~", ""),
        ] {
            assert_eq!(value_of(cell), value, "{cell}");
        }
        for cell in [
            "",
            "10⁶",
            "85 m²",
            "A*",
            "**Total**",
            "Weight [kg]",
            "3 [1]",
            "[open",
            "a < b",
            "*",
        ] {
            assert_eq!(value_of(cell), cell);
        }
    }
}
