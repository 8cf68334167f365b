//! Finding the members of an object in text that is known to be JSON.
//!
//! A text that was parsed once need not be parsed again to find a member: where a value ends is seen by its quotes and
//! brackets alone, which takes a fraction of the time. Text that is no JSON after all has no members, or too few of them;
//! nothing worse comes of it.

use std::borrow::Cow;
use std::ops::Range;

use super::check::{after_blanks, name, string};

/// A member of an object, by its position in the object's text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MemberSpan {
    /// Range of the name, without quotes.
    pub key: Range<usize>,
    /// Whether the name contains escapes.
    pub has_escapes: bool,
    /// Range of the value.
    pub value: Range<usize>,
    /// Position after the comma or brace that ends the member.
    pub next: usize,
}

impl MemberSpan {
    /// The unescaped name, read from the object's text.
    pub fn name_in<'a>(&self, object: &'a str) -> Option<Cow<'a, str>> {
        if !self.has_escapes {
            return object.get(self.key.clone()).map(Cow::Borrowed);
        }
        let quoted = object.get(self.key.start - 1..self.key.end + 1)?;
        Some(Cow::Owned(serde_json::from_str(quoted).unwrap_or_default()))
    }
}

/// Iterates over the members of an object in order.
pub(super) struct Places<'a> {
    text: &'a str,
    at: usize,
}

/// The members of an object; none if the text is another value.
pub(super) fn places(object: &str) -> Places<'_> {
    let is_object = object.starts_with('{');
    Places {
        text: object,
        at: if is_object { 1 } else { object.len() },
    }
}

impl Iterator for Places<'_> {
    type Item = MemberSpan;

    fn next(&mut self) -> Option<MemberSpan> {
        let bytes = self.text.as_bytes();
        let key_start = after_blanks(bytes, self.at);
        let name = name(bytes, key_start)?;
        let colon = after_blanks(bytes, name.end);
        if bytes.get(colon) != Some(&b':') {
            return None;
        }
        let start = after_blanks(bytes, colon + 1);
        let end = after_value(bytes, start)?;
        let last = after_blanks(bytes, end);
        if !matches!(bytes.get(last), Some(b',' | b'}')) {
            return None;
        }
        self.at = last + 1;
        Some(MemberSpan {
            key: key_start + 1..name.end - 1,
            has_escapes: name.has_escapes,
            value: start..end,
            next: self.at,
        })
    }
}

/// The texts of several members of an object. If several members have the same name, the last one counts.
pub(super) fn find<'a, const N: usize>(object: &'a str, keys: [&str; N]) -> [Option<&'a str>; N] {
    let mut found = [None; N];
    for place in places(object) {
        let Some(key) = place.name_in(object) else { break };
        if let Some(wanted) = keys.iter().position(|wanted| *wanted == key)
            && let Some(found) = found.get_mut(wanted)
        {
            *found = object.get(place.value);
        }
    }
    found
}

fn after_value(bytes: &[u8], start: usize) -> Option<usize> {
    match bytes.get(start)? {
        b'"' => string(bytes, start + 1),
        b'{' | b'[' => after_nested(bytes, start),
        _ => {
            let ends = |byte: &u8| matches!(byte, b',' | b'}' | b']' | b' ' | b'\t' | b'\n' | b'\r');
            let length = bytes.get(start..)?.iter().position(ends)?;
            Some(start + length)
        }
    }
}

fn after_nested(bytes: &[u8], start: usize) -> Option<usize> {
    let mut at = start;
    let mut depth = 0_usize;
    loop {
        let byte = *bytes.get(at)?;
        at += 1;
        match byte {
            b'"' => at = string(bytes, at)?,
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth == 1 => return Some(at),
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
}
