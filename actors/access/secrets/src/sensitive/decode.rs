//! Undoes the spacing and encodings that hide data from patterns, and remembers where each character came from.

use std::ops::Range;

use unicode_normalization::char::decompose_compatible;

/// Encodings within encodings, such as `%2540` or `&amp;#64;`.
const LAYERS_MAX: usize = 3;
const ENTITY_BYTES_MAX: usize = 32;
/// Shorter Base64 is not told apart from words.
const DECODED_BYTES_MIN: usize = 9;
/// Base64 continues in the next line after a line of at least this length.
const WRAPPED_CHARS_MIN: usize = 60;

/// A text without percent-encoding, JSON escapes, HTML entities and invisible characters, and with ASCII for the other forms of
/// spaces, dashes, digits and letters.
pub(super) struct DecodedText {
    pub text: String,
    /// For each layer, the offsets in the decoded and in the encoded text after each replacement.
    layers: Vec<Vec<(usize, usize)>>,
}

impl DecodedText {
    /// `None` if the text is plain already.
    pub fn of(text: &str) -> Option<Self> {
        let (mut text, offsets) = decode_layer(text)?;
        let mut layers = vec![offsets];
        while layers.len() < LAYERS_MAX
            && let Some((decoded, offsets)) = decode_layer(&text)
        {
            text = decoded;
            layers.push(offsets);
        }
        Some(Self { text, layers })
    }

    /// The text after each layer that [`Self::of`] removes.
    pub fn layers(text: &str) -> impl Iterator<Item = Self> {
        let decode = |text: &str, outer: &[Vec<(usize, usize)>]| {
            let (text, offsets) = decode_layer(text)?;
            let mut layers = outer.to_vec();
            layers.push(offsets);
            Some(Self { text, layers })
        };
        std::iter::successors(decode(text, &[]), move |outer| decode(&outer.text, &outer.layers))
            .take(LAYERS_MAX)
    }

    /// The range of the original text that became this range.
    pub fn origin(&self, range: Range<usize>) -> Range<usize> {
        let origin = |at: usize| {
            self.layers.iter().rev().fold(at, |at, offsets| {
                let before = &offsets[..offsets.partition_point(|(decoded, _)| *decoded <= at)];
                before
                    .last()
                    .map_or(at, |(decoded, encoded)| encoded + (at - decoded))
            })
        };
        origin(range.start)..origin(range.end)
    }
}

fn decode_layer(text: &str) -> Option<(String, Vec<(usize, usize)>)> {
    let mut out = String::new();
    let mut offsets = Vec::new();
    let mut copied = 0;
    for (at, c) in text.char_indices() {
        let escaped = match c {
            _ if at < copied => continue,
            '%' => percent(&text[at..]),
            '\\' => backslash(&text[at..]),
            '&' => entity(&text[at..]),
            _ if c.is_ascii() => continue,
            _ => None,
        };
        let (decoded, length) = escaped.unwrap_or((c, c.len_utf8()));
        let folded = fold(decoded);
        if escaped.is_some() || folded != Some(c) {
            out.push_str(&text[copied..at]);
            out.extend(folded);
            copied = at + length;
            offsets.push((out.len(), copied));
        }
    }
    (copied > 0).then(|| (out + &text[copied..], offsets))
}

/// The ASCII character that looks or reads the same, if there is one; `None` for an invisible character.
fn fold(c: char) -> Option<char> {
    match u32::from(c) {
        0..0x80 => Some(c),
        0xAD
        | 0x34F
        | 0x61C
        | 0x180E
        | 0x200B..=0x200F
        | 0x202A..=0x202E
        | 0x2060..=0x206F
        | 0xFE00..=0xFE0F
        | 0xFEFF => None,
        0x58A
        | 0x5BE
        | 0x1400
        | 0x1806
        | 0x2010..=0x2015
        | 0x2043
        | 0x2212
        | 0x2E17
        | 0x2E1A
        | 0x2E3A
        | 0x2E3B
        | 0x2E40
        | 0x301C
        | 0x3030
        | 0x30A0
        | 0xFE31
        | 0xFE32
        | 0xFE58 => Some('-'),
        // Arabic and Persian digits.
        code @ (0x660..=0x669 | 0x6F0..=0x6F9) => char::from_digit(code % 16, 10),
        _ if c.is_whitespace() => Some(' '),
        _ => {
            let mut count = 0;
            let mut last = c;
            decompose_compatible(c, |part| (count, last) = (count + 1, part));
            Some(if count == 1 && last.is_ascii() { last } else { c })
        }
    }
}

fn hex(text: &str, digits: Range<usize>) -> Option<u32> {
    let digits = text.get(digits).filter(|digits| !digits.starts_with('+'))?;
    u32::from_str_radix(digits, 16).ok()
}

fn percent(text: &str) -> Option<(char, usize)> {
    let mut bytes = [0; 4];
    for count in 0..bytes.len() {
        let escape = text.get(3 * count..)?.strip_prefix('%')?;
        bytes[count] = u8::try_from(hex(escape, 0..2)?).ok()?;
        if let Ok(decoded) = str::from_utf8(&bytes[..=count]) {
            return Some((decoded.chars().next()?, 3 * (count + 1)));
        }
    }
    None
}

fn backslash(text: &str) -> Option<(char, usize)> {
    Some(match text.as_bytes().get(1)? {
        b'u' => (char::from_u32(hex(text, 2..6)?)?, 6),
        b'x' => (char::from_u32(hex(text, 2..4)?)?, 4),
        b'n' => ('\n', 2),
        b'r' => ('\r', 2),
        b't' => ('\t', 2),
        // Also the escapes of Markdown.
        byte if byte.is_ascii_punctuation() => (char::from(*byte), 2),
        _ => return None,
    })
}

fn entity(text: &str) -> Option<(char, usize)> {
    let end = text
        .bytes()
        .take(ENTITY_BYTES_MAX)
        .position(|byte| byte == b';')?;
    let code = match &text.as_bytes()[1..end] {
        [b'#', b'x' | b'X', ..] => hex(text, 3..end)?,
        [b'#', ..] => text[2..end].parse().ok()?,
        _ => web_atoms::NAMED_ENTITIES.get(&text[1..=end])?.0,
    };
    Some((char::from_u32(code)?, end + 1))
}

fn sextet(byte: u8) -> Option<u8> {
    match byte {
        b'A'..=b'Z' => Some(byte - b'A'),
        b'a'..=b'z' => Some(byte - b'a' + 26),
        b'0'..=b'9' => Some(byte - b'0' + 52),
        b'+' | b'-' => Some(62),
        b'/' | b'_' => Some(63),
        _ => None,
    }
}

/// Whether a byte occurs in texts.
pub(super) fn is_textual(byte: u8) -> bool {
    !byte.is_ascii_control() || byte.is_ascii_whitespace()
}

/// The words of a text that are Base64 of a text, and what they decode to.
pub(super) fn base64_texts(text: &str) -> impl Iterator<Item = (Range<usize>, String)> {
    let bytes = text.as_bytes();
    let mut at = 0;
    std::iter::from_fn(move || {
        while at < bytes.len() {
            let start = at;
            if let Some((length, decoded)) = base64_text(&bytes[start..]) {
                at += length;
                return Some((start..at, decoded));
            }
            at += 1 + bytes[at..]
                .iter()
                .take_while(|byte| byte.is_ascii_alphanumeric())
                .count();
        }
        None
    })
}

/// The length of the Base64 with which `encoded` begins, and the text at the start of its content. The decoders of the crate
/// `base64` need to know the end and the alphabet beforehand.
fn base64_text(encoded: &[u8]) -> Option<(usize, String)> {
    let first = encoded.get(..DECODED_BYTES_MIN / 3 * 4)?;
    if !first.iter().all(|byte| sextet(*byte).is_some()) {
        return None;
    }
    let mut decoded = Vec::new();
    let mut bits = 0_u16;
    let mut count = 0;
    let mut line = 0_usize;
    let mut end = 0;
    for (at, byte) in encoded.iter().enumerate() {
        let Some(sextet) = sextet(*byte) else {
            let is_wrapped = line >= WRAPPED_CHARS_MIN && line.is_multiple_of(4);
            match byte {
                b'\r' if is_wrapped => {}
                b'\n' if is_wrapped => line = 0,
                _ => break,
            }
            continue;
        };
        bits = bits << 6 | u16::from(sextet);
        count += 6;
        line += 1;
        end = at + 1;
        if count >= 8 {
            count -= 8;
            let [byte, _] = (bits >> count).to_le_bytes();
            if !is_textual(byte) {
                break;
            }
            decoded.push(byte);
            let is_binary = || str::from_utf8(&decoded).is_err_and(|error| error.error_len().is_some());
            if decoded.len() == DECODED_BYTES_MIN && is_binary() {
                return None;
            }
        }
    }
    let padding = encoded[end..]
        .iter()
        .take(2)
        .take_while(|byte| **byte == b'=')
        .count();
    (decoded.len() >= DECODED_BYTES_MIN)
        .then(|| (end + padding, String::from_utf8_lossy(&decoded).into_owned()))
}
