//! Masks sensitive data in texts and in JSON; masked JSON is valid JSON.
//!
//! Each string is searched, and a string that is itself JSON or a file in Base64 is searched as such. Everything else keeps its
//! bytes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD};
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};
use troupe_protocol::guard::SensitiveData;
use troupe_protocol::jsonrpc::edit;

use super::named::{self, NameHint};
use super::{decode, personal};

/// How the text begins that a guard puts in the place of sensitive data.
pub const MASK_PREFIX: &str = "[masked ";
/// Stands for a secret in logs and in what a server says.
pub(super) const MASKED_SECRET: &str = "[secret]";

/// JSON and files in strings of JSON are searched as such to this depth, and below it as texts.
const DEPTH_MAX: usize = 4;
/// Objects and arrays are told apart to this depth. Deeper values are searched without their names.
const NESTING_MAX: usize = 1_024;
/// Longer strings of nothing but Base64 are files.
const FILE_CHARS_MIN: usize = 256;
/// Shorter binary strings may be tokens.
const BINARY_CHARS_MIN: usize = 1_024;
const URI_TAG_BYTES: usize = 8;

/// Who reads the masked text.
#[derive(Debug, Clone, Copy)]
pub enum MaskPurpose<'a> {
    /// A client or server. The key makes the [tags of addresses](uri_tag).
    Guard(&'a [u8]),
    Log,
    /// A call record or an approval. No program works with these, so every value with a secret's name is masked.
    Record,
}

/// What to mask.
#[derive(Debug, Clone, Copy)]
pub struct Masker<'a> {
    pub wanted: &'a [SensitiveData],
    pub purpose: MaskPurpose<'a>,
    /// Members of the outermost object whose strings stay as they are.
    pub spared: &'a [&'a str],
}

/// What was found in a JSON text.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct MaskFindings {
    pub data: BTreeSet<SensitiveData>,
    /// The text without the data; `None` if there was none.
    pub masked: Option<String>,
}

/// An object or array that is being read.
#[derive(Default)]
struct JsonContainer<'a> {
    is_object: bool,
    /// The name of the current member.
    member: Cow<'a, str>,
    /// What the container's own name says about its values.
    inherited: Option<NameHint>,
    /// The same for the current value.
    name: Option<NameHint>,
    /// For `{"name": "Authorization", "value": "…"}`, in either order.
    label: Option<NameHint>,
    value: Option<(Range<usize>, Cow<'a, str>)>,
    masked_names: usize,
}

/// Tells masked addresses apart. Without the key, it cannot be compared with the tag of a guessed address.
pub fn uri_tag(key: &[u8], uri: &str) -> String {
    let digest = Sha256::new()
        .chain_update(key)
        .chain_update("masked uri")
        .chain_update(uri);
    hex::encode(&digest.finalize()[..URI_TAG_BYTES])
}

impl<'a> Masker<'a> {
    pub fn of_secrets(purpose: MaskPurpose<'a>) -> Self {
        Self {
            wanted: &[SensitiveData::Secret],
            purpose,
            spared: &[],
        }
    }

    pub fn json(&self, json: &str) -> MaskFindings {
        let mut data = BTreeSet::new();
        let masked = self.in_json(json, DEPTH_MAX, &mut data);
        MaskFindings { data, masked }
    }

    /// A text that is not JSON without the data; `None` if it has none.
    pub fn text(&self, text: &str) -> Option<String> {
        self.in_text(text, false, &mut BTreeSet::new())
    }

    /// The same for the value of a name, which may be JSON.
    pub(super) fn named_text(&self, name: &str, text: &str) -> Option<String> {
        if self.name(name).is_some_and(|name| name.hides(text, true)) {
            Some(self.mask(SensitiveData::Secret))
        } else {
            self.in_string(name, text, DEPTH_MAX, &mut BTreeSet::new())
        }
    }

    fn is_cautious(&self) -> bool {
        matches!(self.purpose, MaskPurpose::Record)
    }

    pub(super) fn name(&self, name: &str) -> Option<NameHint> {
        let is_wanted = self.wanted.contains(&SensitiveData::Secret);
        is_wanted.then(|| NameHint::of(name, self.is_cautious()))?
    }

    fn mask(&self, data: SensitiveData) -> String {
        match self.purpose {
            MaskPurpose::Guard(_) => format!("{MASK_PREFIX}{data}]"),
            MaskPurpose::Log => MASKED_SECRET.to_owned(),
            MaskPurpose::Record => "[masked]".to_owned(),
        }
    }

    fn in_json(&self, json: &str, depth_left: usize, data: &mut BTreeSet<SensitiveData>) -> Option<String> {
        let bytes = json.as_bytes();
        let mut edits = BTreeMap::new();
        let mut outer = Vec::new();
        let mut current = JsonContainer::default();
        let mut untracked = 0_usize;
        let hidden = |name: Option<NameHint>, value: &str, data: &mut BTreeSet<SensitiveData>| {
            name.filter(|name| name.hides(named::without_scheme(value), true))?;
            data.insert(SensitiveData::Secret);
            Some(self.mask(SensitiveData::Secret))
        };
        let mut at = 0;
        while let Some(byte) = bytes.get(at) {
            let start = at;
            at += 1;
            let value = match byte {
                b'{' | b'[' if outer.len() == NESTING_MAX => {
                    untracked += 1;
                    continue;
                }
                b'}' | b']' if untracked > 0 => {
                    untracked -= 1;
                    continue;
                }
                b'{' | b'[' => {
                    let is_object = *byte == b'{';
                    let inherited = current
                        .name
                        .filter(|name| !is_object || *name == NameHint::Certain);
                    let inner = JsonContainer {
                        is_object,
                        inherited,
                        name: inherited,
                        ..JsonContainer::default()
                    };
                    outer.push(std::mem::replace(&mut current, inner));
                    continue;
                }
                b'}' | b']' => {
                    let closed = std::mem::replace(&mut current, outer.pop().unwrap_or_default());
                    if let Some((range, value)) = closed.value
                        && let Some(masked) = hidden(closed.label, &value, data)
                    {
                        edits.insert(range.start, (range.end, masked));
                    }
                    continue;
                }
                b'"' => {
                    at = end_of_string(bytes, start);
                    text_of(json.get(start..at)?)
                }
                b'-' | b'0'..=b'9' => {
                    let is_part = |byte: &&u8| matches!(byte, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-');
                    at += bytes[at..].iter().take_while(is_part).count();
                    Cow::Borrowed(&json[start..at])
                }
                _ => continue,
            };
            let is_string = *byte == b'"';
            if is_string && json[at..].trim_ascii_start().starts_with(':') {
                if let Some(mut masked) = self.in_text(&value, false, data) {
                    // Members with equal names would replace each other.
                    current.masked_names += 1;
                    if current.masked_names > 1 {
                        masked = format!("{masked} {}", current.masked_names);
                    }
                    edits.insert(start, (at, masked));
                }
                current.name = current.inherited.or_else(|| self.name(&value));
                current.member = value;
                continue;
            }
            if depth_left == DEPTH_MAX && outer.len() == 1 && self.spared.contains(&&*current.member) {
                continue;
            }
            // Numbers are PINs, but not tokens.
            let name = current
                .name
                .filter(|name| is_string || *name >= NameHint::Password);
            let masked = hidden(name, &value, data).or_else(|| {
                if is_string {
                    self.in_string(&current.member, &value, depth_left, data)
                } else {
                    self.in_number(&value, data)
                }
            });
            edits.extend(masked.map(|masked| (start, (at, masked))));
            if !current.is_object {
                // ["--password", "…"]
                let is_flag = value.starts_with('-') && !value.contains('=');
                current.name = current.inherited.or_else(|| is_flag.then(|| self.name(&value))?);
            } else if ["name", "key"]
                .iter()
                .any(|name| current.member.eq_ignore_ascii_case(name))
            {
                current.label = current.label.max(self.name(&value));
            } else if current.member.eq_ignore_ascii_case("value") && (is_string || self.is_cautious()) {
                current.value = Some((start..at, value));
            }
        }
        with_edits(json, edits)
    }

    fn in_string(
        &self,
        member: &str,
        text: &str,
        depth_left: usize,
        data: &mut BTreeSet<SensitiveData>,
    ) -> Option<String> {
        let Some(depth_left) = depth_left.checked_sub(1) else {
            return self.in_text(text, false, data);
        };
        if text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<&RawValue>(text).is_ok() {
            return self.in_json(text, depth_left, data);
        }
        let is_blob = member == "blob";
        if let Some(file) = (is_blob || text.len() >= FILE_CHARS_MIN)
            .then(|| file_of(text))
            .flatten()
        {
            match Charset::decode(&file) {
                Some((charset, content)) => {
                    if let Some(masked) = self.in_string("", &content, depth_left, data) {
                        return Some(STANDARD.encode(charset.encode(&masked)));
                    }
                    if is_blob {
                        return None;
                    }
                }
                // Some bytes of pictures and recordings look like keys.
                None if is_blob || (text.len() >= BINARY_CHARS_MIN && !has_short_lines(text)) => return None,
                None => {}
            }
        }
        self.in_text(text, matches!(member, "uri" | "uriTemplate"), data)
    }

    fn in_text(&self, text: &str, is_uri: bool, data: &mut BTreeSet<SensitiveData>) -> Option<String> {
        let mut out = String::new();
        let mut copied = 0;
        let mut tag = None;
        for (range, kind) in super::find(text, self.wanted, self.is_cautious()) {
            data.insert(kind);
            out.push_str(&text[copied..range.start]);
            out.push_str(&match self.purpose {
                // Clients reject a whole list if one address is invalid.
                MaskPurpose::Guard(key) if is_uri => {
                    format!("masked-{kind}-{}", tag.get_or_insert_with(|| uri_tag(key, text)))
                }
                _ => self.mask(kind),
            });
            copied = range.end;
        }
        (copied > 0).then(|| out + &text[copied..])
    }

    fn in_number(&self, number: &str, data: &mut BTreeSet<SensitiveData>) -> Option<String> {
        let digits = number.strip_suffix(".0").unwrap_or(number);
        let is_whole = digits.bytes().all(|byte| byte.is_ascii_digit());
        (is_whole && self.wanted.contains(&SensitiveData::Card) && personal::is_card(digits)).then(|| {
            data.insert(SensitiveData::Card);
            self.mask(SensitiveData::Card)
        })
    }
}

/// Replaces values, each given by its start and end, by strings. `None` without edits.
fn with_edits(json: &str, edits: BTreeMap<usize, (usize, String)>) -> Option<String> {
    let mut out = String::new();
    let mut copied = 0;
    for (start, (end, masked)) in edits {
        out.push_str(&json[copied..start]);
        edit::push_string(&mut out, &masked);
        copied = end;
    }
    (copied > 0).then(|| out + &json[copied..])
}

/// Where the string ends that begins here, with its quotation mark.
pub(super) fn end_of_string(bytes: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => return at + 1,
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
    bytes.len()
}

/// The text of a JSON string. A string with half of a surrogate pair is searched with its escapes.
pub(super) fn text_of(literal: &str) -> Cow<'_, str> {
    let inner = literal.get(1..literal.len() - 1).unwrap_or_default();
    let decoded = inner.contains('\\').then(|| serde_json::from_str(literal).ok());
    decoded.flatten().map_or(Cow::Borrowed(inner), Cow::Owned)
}

/// The content of a string of nothing but Base64.
fn file_of(text: &str) -> Option<Vec<u8>> {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=-_\r\n".contains(&byte);
    let text = text
        .bytes()
        .all(is_base64)
        .then(|| text.replace(['\r', '\n'], ""))?;
    let engines = [STANDARD, STANDARD_NO_PAD, URL_SAFE, URL_SAFE_NO_PAD];
    engines.iter().find_map(|engine| engine.decode(&text).ok())
}

/// Whether a text can be a list of tokens or numbers: the lines of Base64 have 60, 64 or 76 characters.
fn has_short_lines(text: &str) -> bool {
    text.split_once('\n')
        .is_some_and(|(line, _)| !matches!(line.trim_end().len(), 60 | 64 | 76))
}

/// The encoding of a text file.
#[derive(Clone, Copy)]
enum Charset {
    Utf8,
    /// With a byte order mark; the function turns a code unit into bytes.
    Utf16(fn(u16) -> [u8; 2]),
    /// Any encoding with one byte for each character.
    Bytes,
}

impl Charset {
    /// `None` for a binary file.
    fn decode(file: &[u8]) -> Option<(Self, String)> {
        let utf16 = |read: fn([u8; 2]) -> u16, write: fn(u16) -> [u8; 2]| {
            let units: Vec<u16> = file.as_chunks::<2>().0.iter().copied().map(read).collect();
            Some((Self::Utf16(write), String::from_utf16(&units).ok()?))
        };
        match (file, str::from_utf8(file)) {
            (_, Ok(text)) if !text.contains('\0') => Some((Self::Utf8, text.to_owned())),
            ([0xFF, 0xFE, ..], _) => utf16(u16::from_le_bytes, u16::to_le_bytes),
            ([0xFE, 0xFF, ..], _) => utf16(u16::from_be_bytes, u16::to_be_bytes),
            _ => {
                let is_text = file.iter().all(|byte| decode::is_textual(*byte));
                is_text.then(|| (Self::Bytes, file.iter().copied().map(char::from).collect()))
            }
        }
    }

    fn encode(self, text: &str) -> Vec<u8> {
        match self {
            Self::Utf8 => text.into(),
            Self::Utf16(write) => text.encode_utf16().flat_map(write).collect(),
            Self::Bytes => text.chars().map(|c| u8::try_from(c).unwrap_or(b'?')).collect(),
        }
    }
}
