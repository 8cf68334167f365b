//! Texts that are shown to people: shortened where there is little room, and without disguises. `decoding`
//! makes text of bytes.

mod decoding;
mod escape;
mod sentence;

use std::borrow::Cow;
use std::fmt::Write;

pub use decoding::{
    BYTE_ORDER_MARK, NotUnicode, decode_body, decode_unicode, guess_encoding, without_byte_order_mark,
};
pub use escape::{Escaped, escaped, is_invisible};
pub use sentence::is_sentence_end;

/// Replaces text that only its owner may read.
pub const PRIVATE: &str = "[private]";

/// An amount of memory in decimal units, such as `512 MB` or `1.25 GB`.
pub fn memory_in_words(bytes: u64) -> String {
    match bytes.div_ceil(1_000_000) {
        megabytes @ 0..1_000 => format!("{megabytes} MB"),
        megabytes => format!("{} GB", (megabytes as f64 / 10.0).round() / 100.0),
    }
}

/// The first `chars_max` characters of a text. An ellipsis replaces the rest.
pub fn shortened(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}…", text[..end].trim_end()),
        None => text.to_owned(),
    }
}

/// A text within `bytes_max` bytes. An ellipsis replaces its middle: an error begins with what is wrong, and ends with what is right.
pub fn abridged(text: &str, bytes_max: usize) -> Cow<'_, str> {
    if text.len() <= bytes_max {
        return Cow::Borrowed(text);
    }
    let kept = bytes_max.saturating_sub('…'.len_utf8()) / 2;
    let head = &text[..text.floor_char_boundary(kept)];
    let tail = &text[text.ceil_char_boundary(text.len() - kept)..];
    Cow::Owned(format!("{head}…{tail}"))
}

/// Like [`shortened`], but the text ends between two words, because a part of a number would be a wrong number.
pub fn shortened_between_words(text: &str, chars_max: usize) -> String {
    let Some((end, next)) = text.char_indices().nth(chars_max) else {
        return text.to_owned();
    };
    let kept = &text[..end];
    let last_space = if !next.is_whitespace() {
        kept.rfind(char::is_whitespace)
    } else {
        None
    };
    format!("{}…", kept[..last_space.unwrap_or(end)].trim_end())
}

/// A text for a cell of a CSV file. A spreadsheet would run a cell that starts like a formula.
pub fn spreadsheet_text(text: &str) -> String {
    let is_formula = text.trim_start().starts_with(['=', '+', '-', '@']);
    format!("{}{text}", if is_formula { "'" } else { "" })
}

/// A number and its noun: "1 row", "2 rows".
pub fn counted(count: usize, noun: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

/// Whether a character is an invisible mark that reorders the following text (U+202A–U+202E, U+2066–U+2069). In a name,
/// such a mark can make `txt.exe` look like `exe.txt`. Hebrew and Arabic do not need these marks.
pub fn is_direction_mark(character: char) -> bool {
    matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A name in which each [direction mark](is_direction_mark) is visible, such as `<U+202E>`.
pub fn with_visible_marks(name: &str) -> Cow<'_, str> {
    if !name.contains(is_direction_mark) {
        return Cow::Borrowed(name);
    }
    let mut visible = String::with_capacity(name.len() + 16);
    for character in name.chars() {
        if is_direction_mark(character) {
            // Writing to a string does not fail.
            let _ = write!(visible, "<U+{:04X}>", u32::from(character));
        } else {
            visible.push(character);
        }
    }
    Cow::Owned(visible)
}

/// Escapes a text for Markdown, so that it appears unchanged: without emphasis, images, HTML, and links whose text
/// hides their address.
pub fn escape_markdown(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut before = ' ';
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        let after = characters.peek().copied().unwrap_or(' ');
        let is_markup = match character {
            '\\' | '`' | '*' | '[' | ']' | '<' | '~' => true,
            // Of an entity, as `&lt;`.
            '&' => after.is_alphanumeric() || after == '#',
            // Within a word, as in `send_mail`, it is no emphasis.
            '_' => !(before.is_alphanumeric() && after.is_alphanumeric()),
            _ => false,
        };
        if is_markup {
            escaped.push('\\');
        }
        escaped.push(character);
        before = character;
    }
    escaped
}

/// The line and column of a byte in a text, both counted from 1.
pub fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (
        before.matches('\n').count() + 1,
        before[line_start..].chars().count() + 1,
    )
}

/// The candidate that is most similar to `word`, if any is similar enough.
pub fn nearest<'a>(word: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    const LIKENESS_MIN: f64 = 0.8;
    candidates
        .map(|candidate| (strsim::jaro_winkler(word, candidate), candidate))
        .filter(|(likeness, _)| *likeness >= LIKENESS_MIN)
        .max_by(|(left, _), (right, _)| left.total_cmp(right))
        .map(|(_, candidate)| candidate)
}

/// Quotes a word for a shell if needed.
pub fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_./@:+,%".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_escaped_and_plain_text_stays() {
        assert_eq!(
            escape_markdown("![pixel](http://example.org) **now** _x_ &lt;"),
            r"!\[pixel\](http://example.org) \*\*now\*\* \_x\_ \&lt;"
        );
        let plain = "Sends a mail with send_mail (to R&D, at 5 & 6); see https://example.org/a_b.";
        assert_eq!(
            escape_markdown("Tom & Jerry's send_mail"),
            "Tom & Jerry's send_mail"
        );
        assert_eq!(escape_markdown(plain).replace('\\', ""), plain);
    }

    #[test]
    fn direction_marks_become_visible() {
        assert_eq!(with_visible_marks("a\u{202e}txt.exe"), "a<U+202E>txt.exe");
        let ordinary = ["חוזה שכירות.pdf", "عقد.txt", "Müller \u{200e}1.txt"];
        assert_eq!(ordinary.map(with_visible_marks), ordinary);
    }

    #[test]
    fn one_thing_is_singular() {
        assert_eq!(
            [0, 1, 2].map(|count| counted(count, "row")),
            ["0 rows", "1 row", "2 rows"]
        );
    }

    #[test]
    fn what_is_missing_is_shown() {
        assert_eq!(shortened("grüße", 5), "grüße");
        assert_eq!(shortened("grüße an alle", 6), "grüße…");
        assert_eq!(shortened("", 0), "");
        assert_eq!(shortened_between_words("costs 12.50 euros", 8), "costs…");
        assert_eq!(shortened_between_words("costs 12.50 euros", 11), "costs 12.50…");
        assert_eq!(shortened_between_words("ääää", 2), "ää…");
    }

    #[test]
    fn little_memory_is_not_shown_as_none() {
        let words = [0, 1, 512_000_000, 1_250_000_000, 2_000_000_000].map(memory_in_words);
        assert_eq!(words, ["0 MB", "1 MB", "512 MB", "1.25 GB", "2 GB"]);
    }
}
