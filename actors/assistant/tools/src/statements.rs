//! What a text says that something is *not*: "Not intended for queries", "does not support metrics". Such sentences name
//! just what the wrong questions ask for, so they have no part in what is searched.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

/// Shorter sentences ("Note:", "e.g.") belong to the one that follows, in bytes.
const SENTENCE_BYTES_MIN: usize = 25;

/// The ways in which descriptions say what something is not. Without letters beyond ASCII, as every start of a node waits for it.
static NEGATION: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(
        r"(?i-u)\b(?:(?:do|does|should|can) ?not|(?:don|doesn|can)(?:'|’)t|not (?:for|intended|support)|never|instead of)\b",
    )
    .ok()
});

/// A text without its sentences that say what something is not; the whole text if it has no others.
pub fn affirmative(text: &str) -> Cow<'_, str> {
    let Some(negation) = NEGATION.as_ref().filter(|pattern| pattern.is_match(text)) else {
        return Cow::Borrowed(text);
    };
    let kept: Vec<&str> = sentences(text)
        .into_iter()
        .filter(|sentence| !negation.is_match(sentence))
        .collect();
    if kept.is_empty() {
        return Cow::Borrowed(text);
    }
    Cow::Owned(kept.join(" "))
}

/// The sentences of a text, trimmed. They end with a mark of punctuation before a blank, a dash between blanks, or a
/// line.
fn sentences(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut begin = 0;
    let mut before = ' ';
    for (at, here) in text.char_indices() {
        let ends = here == '\n'
            || (here.is_whitespace() && matches!(before, '.' | '!' | '?' | ';'))
            || (here == '-' && before == ' ' && text[at + 1..].starts_with(' '));
        before = here;
        if ends && text[begin..at].trim().len() >= SENTENCE_BYTES_MIN {
            found.push(text[begin..at].trim());
            begin = at + here.len_utf8();
        }
    }
    let rest = text[begin..].trim();
    if !rest.is_empty() {
        found.push(rest);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_denied_is_left_out() {
        assert_eq!(
            affirmative(
                "Lists the tables of a database. Not intended for queries; use the other tool. Needs a login."
            ),
            "Lists the tables of a database. use the other tool. Needs a login."
        );
        assert_eq!(
            affirmative("It does not do much."),
            "It does not do much.",
            "there is nothing else"
        );
        assert_eq!(affirmative("Reads v1.2 files"), "Reads v1.2 files");
    }
}
