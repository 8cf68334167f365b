//! Whether a text is JSON, and where its values end (RFC 8259).
//!
//! Most messages need no further check. Messages that fail this check are read again by serde_json, which decides and
//! describes the error.

use std::ops::Range;

use super::DEPTH_MAX;

/// Position of a member in the text of an object.
pub(super) struct Member {
    /// Range of the name, without quotes.
    pub key: Range<usize>,
    /// Whether the name contains escapes.
    pub has_escapes: bool,
    /// Range of the value.
    pub value: Range<usize>,
}

/// The name of a member.
pub(super) struct Name {
    /// Position after the closing quote.
    pub end: usize,
    /// Whether the name contains escapes.
    pub has_escapes: bool,
}

/// Passes each member of a non-empty object to `show`. `None` if the text is something else or is nested deeper than
/// [`DEPTH_MAX`], or if `show` rejects a member.
pub(super) fn read_members(text: &str, mut show: impl FnMut(Member) -> Option<()>) -> Option<()> {
    let bytes = text.as_bytes();
    if bytes.first() != Some(&b'{') {
        return None;
    }
    let mut at = 0;
    loop {
        let quote = after_blanks(bytes, at + 1);
        let name = name(bytes, quote)?;
        let start = after_colon(bytes, name.end)?;
        let end = value(bytes, start, DEPTH_MAX - 1)?;
        show(Member {
            key: quote + 1..name.end - 1,
            has_escapes: name.has_escapes,
            value: start..end,
        })?;
        at = after_blanks(bytes, end);
        match bytes.get(at)? {
            b',' => {}
            b'}' if at + 1 == bytes.len() => return Some(()),
            _ => return None,
        }
    }
}

/// The position after the value that begins at `start`.
fn value(bytes: &[u8], start: usize, depth_max: usize) -> Option<usize> {
    match bytes.get(start)? {
        b'"' => string(bytes, start + 1),
        b'{' | b'[' => nested(bytes, start, depth_max),
        first => scalar(bytes, start, *first),
    }
}

/// The arrays and objects that contain the current position.
#[derive(Default)]
struct Around {
    depth: usize,
    /// One bit for each level, the innermost lowest: 1 for an object, 0 for an array.
    are_objects: u128,
}

impl Around {
    fn enter(&mut self, is_object: bool) {
        self.depth += 1;
        self.are_objects = (self.are_objects << 1) | u128::from(is_object);
    }

    fn leave(&mut self) {
        self.depth -= 1;
        self.are_objects >>= 1;
    }

    fn in_object(&self) -> bool {
        self.are_objects & 1 == 1
    }
}

/// The position after the array or object that begins at `start`. Not recursive, so that the stack size does not depend
/// on the text.
fn nested(bytes: &[u8], start: usize, depth_max: usize) -> Option<usize> {
    let mut at = start;
    let mut around = Around::default();
    loop {
        let first = *bytes.get(at)?;
        if matches!(first, b'{' | b'[') {
            around.enter(first == b'{');
            if around.depth > depth_max {
                return None;
            }
            at = after_blanks(bytes, at + 1);
            // The closing bracket of either kind is the second after the opening one.
            if *bytes.get(at)? != first + 2 {
                at = next_value(bytes, at, &around)?;
                continue;
            }
            around.leave();
            at += 1;
        } else if first == b'"' {
            at = string(bytes, at + 1)?;
        } else {
            at = scalar(bytes, at, first)?;
        }
        // A value has ended, and perhaps with it what it is in.
        while around.depth > 0 {
            at = after_blanks(bytes, at);
            let closing = if around.in_object() { b'}' } else { b']' };
            match *bytes.get(at)? {
                b',' => break,
                byte if byte == closing => around.leave(),
                _ => return None,
            }
            at += 1;
        }
        if around.depth == 0 {
            return Some(at);
        }
        at = next_value(bytes, after_blanks(bytes, at + 1), &around)?;
    }
}

/// The position of the value of the item or member that begins at `at`.
fn next_value(bytes: &[u8], at: usize, around: &Around) -> Option<usize> {
    if around.in_object() {
        after_colon(bytes, name(bytes, at)?.end)
    } else {
        Some(at)
    }
}

/// The name that begins with the quote at this position.
#[inline]
pub(super) fn name(bytes: &[u8], quote: usize) -> Option<Name> {
    if *bytes.get(quote)? != b'"' {
        return None;
    }
    let plain_end = after_plain(bytes, quote + 1);
    let has_escapes = *bytes.get(plain_end)? != b'"';
    let end = if has_escapes {
        string_with_escapes(bytes, plain_end)?
    } else {
        plain_end + 1
    };
    Some(Name { end, has_escapes })
}

fn after_colon(bytes: &[u8], after_name: usize) -> Option<usize> {
    let colon = after_blanks(bytes, after_name);
    (*bytes.get(colon)? == b':').then(|| after_blanks(bytes, colon + 1))
}

#[inline]
pub(super) fn after_blanks(bytes: &[u8], mut at: usize) -> usize {
    while let Some(b' ' | b'\t' | b'\n' | b'\r') = bytes.get(at) {
        at += 1;
    }
    at
}

/// The position after the closing quote of a string. `start` is the position after the opening quote.
#[inline]
pub(super) fn string(bytes: &[u8], start: usize) -> Option<usize> {
    let end = after_plain(bytes, start);
    if *bytes.get(end)? == b'"' {
        Some(end + 1)
    } else {
        string_with_escapes(bytes, end)
    }
}

/// The position after the closing quote of a string, from an escape or control character on.
#[cold]
fn string_with_escapes(bytes: &[u8], mut at: usize) -> Option<usize> {
    loop {
        match bytes.get(at)? {
            b'"' => return Some(at + 1),
            b'\\' => at = after_plain(bytes, after_escape(bytes, at + 1)?),
            _control => return None,
        }
    }
}

/// A word with the value 1 in each byte.
const ONES: u64 = u64::MAX / 255;
const HIGHEST_BITS: u64 = ONES << 7;

/// The position of the next quote, backslash or control character. Compares eight bytes at a time.
///
/// Subtracting N from a byte that is less than N causes a borrow, which sets the byte's highest bit. The borrow can
/// also affect later bytes, which are not used (Anderson, Bit Twiddling Hacks, "Determine if a word has a byte less
/// than n").
#[inline]
fn after_plain(bytes: &[u8], mut at: usize) -> usize {
    while let Some(eight) = bytes.get(at..).and_then(<[u8]>::first_chunk::<8>) {
        let eight = u64::from_le_bytes(*eight);
        let less_than = |bytes: u64, n: u64| bytes.wrapping_sub(ONES * n) & !bytes;
        let is_byte = |byte: u8| less_than(eight ^ (ONES * u64::from(byte)), 1);
        let found = (less_than(eight, 0x20) | is_byte(b'"') | is_byte(b'\\')) & HIGHEST_BITS;
        if found != 0 {
            return at + found.trailing_zeros() as usize / 8;
        }
        at += 8;
    }
    let is_plain = |byte: &&u8| !matches!(byte, b'"' | b'\\' | 0..0x20);
    at + bytes
        .get(at..)
        .map_or(0, |rest| rest.iter().take_while(is_plain).count())
}

fn after_escape(bytes: &[u8], at: usize) -> Option<usize> {
    match bytes.get(at)? {
        b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' => Some(at + 1),
        b'u' => {
            let digits = bytes.get(at + 1..at + 5)?;
            digits.iter().all(u8::is_ascii_hexdigit).then_some(at + 5)
        }
        _ => None,
    }
}

fn scalar(bytes: &[u8], start: usize, first: u8) -> Option<usize> {
    let word: &[u8] = match first {
        b't' => b"true",
        b'f' => b"false",
        b'n' => b"null",
        _ => return number(bytes, start),
    };
    let is_there = bytes.get(start..)?.starts_with(word);
    is_there.then_some(start + word.len())
}

fn number(bytes: &[u8], start: usize) -> Option<usize> {
    let first = start + usize::from(bytes.get(start) == Some(&b'-'));
    let mut at = match bytes.get(first)? {
        b'0' => first + 1,
        _ => after_digits(bytes, first)?,
    };
    if bytes.get(at) == Some(&b'.') {
        at = after_digits(bytes, at + 1)?;
    }
    if let Some(b'e' | b'E') = bytes.get(at) {
        let has_sign = matches!(bytes.get(at + 1), Some(b'+' | b'-'));
        at = after_digits(bytes, at + 1 + usize::from(has_sign))?;
    }
    Some(at)
}

/// The position after one or more digits.
fn after_digits(bytes: &[u8], start: usize) -> Option<usize> {
    let digits = bytes.get(start..)?.iter();
    let count = digits.take_while(|byte| byte.is_ascii_digit()).count();
    (count > 0).then_some(start + count)
}
