//! Changing a message without touching the bytes that need no change.

use std::borrow::Cow;
use std::ops::Range;

use serde_json::value::RawValue;
use smallvec::SmallVec;

use super::{Message, raw, scan, string_in};
use crate::error::DETAIL_BYTES_MAX;
use crate::text::abridged;

/// Changes to the members of one object. All other members stay as written.
#[derive(Debug, Clone, Default)]
pub struct ObjectEdits<'a> {
    /// Members to set: name, and value as JSON text. An existing member keeps its position.
    pub set: Vec<(&'a str, Cow<'a, str>)>,
    /// Members to remove.
    pub remove: Vec<&'a str>,
}

/// [`ObjectEdits`] that need no allocation.
#[derive(Debug, Clone, Copy)]
pub struct Edits<'a> {
    /// Members to set.
    pub set: &'a [(&'a str, Cow<'a, str>)],
    /// Members to remove.
    pub remove: &'a [&'a str],
}

impl<'a> From<&'a ObjectEdits<'a>> for Edits<'a> {
    fn from(edits: &'a ObjectEdits<'a>) -> Self {
        Self {
            set: &edits.set,
            remove: &edits.remove,
        }
    }
}

/// A member of an object, with its position in the object's text.
struct Member<'a> {
    key: Cow<'a, str>,
    value_span: Range<usize>,
    /// Range between the surrounding commas or braces.
    piece: Range<usize>,
}

/// The value with this text, which is not parsed again: it must be valid JSON without surrounding white space, as parts of messages
/// and edited objects are.
pub fn known(text: &str) -> Option<&RawValue> {
    raw::known(text)
}

/// The value of a member of an object; `None` if the value is not an object or has no such member.
///
/// If several members have the same name, the last one counts, as in most JSON parsers.
pub fn member<'a>(object: &'a RawValue, key: &str) -> Option<&'a RawValue> {
    let [found] = find(object, [key]);
    found
}

/// The values of several members of an object, found in one pass.
///
/// If several members have the same name, the last one counts, as for [`member`].
pub fn find<'a, const N: usize>(object: &'a RawValue, keys: [&str; N]) -> [Option<&'a RawValue>; N] {
    scan::find(object.get(), keys).map(|found| found.and_then(raw::known))
}

/// Like [`find`], for an object that is a member of another object.
pub fn find_in<'a, const N: usize>(
    object: &'a RawValue,
    key: &str,
    keys: [&str; N],
) -> [Option<&'a RawValue>; N] {
    match scan::find(object.get(), [key]) {
        [Some(inner)] => scan::find(inner, keys).map(|found| found.and_then(raw::known)),
        [None] => [None; N],
    }
}

/// The unescaped names of an object's members, with repetitions; none if the value is not an object.
pub fn names(object: &RawValue) -> impl Iterator<Item = Cow<'_, str>> {
    let text = object.get();
    scan::places(text).filter_map(move |place| place.name_in(text))
}

/// The string value of a member of an object.
pub fn string_member<'a>(object: &'a RawValue, key: &str) -> Option<Cow<'a, str>> {
    let [found] = scan::find(object.get(), [key]);
    found.and_then(string_in)
}

/// A request or notification as one line.
///
/// `meta` is applied to `params._meta`, which is created only if `meta` sets members. Parameters that are not an object
/// are unchanged: the receiver rejects them.
pub fn call<'a>(
    id: Option<&str>,
    method: &str,
    params: Option<&RawValue>,
    meta: impl Into<Edits<'a>>,
) -> String {
    let meta = meta.into();
    let params_bytes = params.map_or(0, |params| params.get().len());
    let meta_bytes: usize = meta
        .set
        .iter()
        .map(|(key, value)| key.len() + value.len() + 4)
        .sum();
    let mut out = String::with_capacity(96 + method.len() + params_bytes + meta_bytes);
    out.push_str(r#"{"jsonrpc":"2.0","#);
    if let Some(id) = id {
        out.push_str(r#""id":"#);
        out.push_str(id);
        out.push(',');
    }
    out.push_str(r#""method":"#);
    push_string(&mut out, method);
    push_params(&mut out, params, meta);
    out.push('}');
    out
}

/// The parameters of a request with the edits applied to their `_meta`, as JSON text.
pub fn with_meta(params: Option<&RawValue>, meta: &ObjectEdits<'_>) -> String {
    let params = params.map_or("{}", RawValue::get);
    let mut out = String::with_capacity(params.len() + 128);
    push_with_meta(&mut out, params, meta.into());
    out
}

/// Whether the text may contain a member of this name, at any depth. Names with escapes count as a possible match.
pub fn may_have(text: &str, name: &str) -> bool {
    text.contains(name) || text.contains("\\u")
}

/// A response as one line; `member` is `result` or `error`, `value` and `id` are JSON texts.
pub fn response(id: &str, member: &str, value: &str) -> String {
    let mut out = String::with_capacity(32 + id.len() + member.len() + value.len());
    out.push_str(r#"{"jsonrpc":"2.0","id":"#);
    out.push_str(id);
    out.push_str(",\"");
    out.push_str(member);
    out.push_str("\":");
    out.push_str(value);
    out.push('}');
    out
}

/// As [`response`], in the memory of the value: a large one is not copied.
pub fn into_response(id: &str, member: &str, value: String) -> Vec<u8> {
    let mut start = SmallVec::<u8, 96>::new();
    for part in [r#"{"jsonrpc":"2.0","id":"#, id, ",\"", member, "\":"] {
        start.extend_from_slice_copy(part.as_bytes());
    }
    let length = value.len();
    let mut out = value.into_bytes();
    out.reserve_exact(start.len() + 1);
    out.resize(start.len() + length, 0);
    out.copy_within(..length, start.len());
    out[..start.len()].copy_from_slice(&start);
    out.push(b'}');
    out
}

/// The range of a value in the text from which it was parsed.
pub fn span_in(text: impl AsRef<[u8]>, part: &RawValue) -> Range<usize> {
    let start = part.get().as_ptr() as usize - text.as_ref().as_ptr() as usize;
    start..start + part.get().len()
}

/// The value with this [span](span_in), in the memory of its text: a large one is not copied.
pub fn into_part(mut text: Vec<u8>, span: Range<usize>) -> Option<Box<RawValue>> {
    text.truncate(span.end);
    text.drain(..span.start.min(text.len()));
    raw::known_owned(String::from_utf8(text).ok()?)
}

/// An error response as one line. `data` is JSON text. Without an ID, the member `id` is left out, because MCP does not
/// allow `null`.
pub fn error_response(id: Option<&RawValue>, code: i64, message: &str, data: Option<&str>) -> String {
    let error = error_object(code, message, data);
    match id {
        Some(id) => response(id.get(), "error", &error),
        None => format!(r#"{{"jsonrpc":"2.0","error":{error}}}"#),
    }
}

/// An error object as JSON text. `data` is JSON text.
pub fn error_object(code: i64, message: &str, data: Option<&str>) -> String {
    let mut error = format!(r#"{{"code":{code},"message":"#);
    push_string(&mut error, &abridged(message, DETAIL_BYTES_MAX));
    if let Some(data) = data {
        error.push_str(r#","data":"#);
        error.push_str(data);
    }
    error.push('}');
    error
}

/// The message with another ID (JSON text). A message without an ID stays as it is.
pub fn with_id(message: &Message<'_>, id: &str) -> String {
    let Some(old) = message.id else {
        return message.text.to_owned();
    };
    splice(message.text, span_in(message.text, old), id)
}

/// The message with another value (JSON text) in `params.KEY`; `None` if it has no such member.
///
/// For notifications that refer to a request: `progressToken`, `requestId`.
pub fn with_param(message: &Message<'_>, key: &str, value: &str) -> Option<String> {
    let old = member(message.params?, key)?;
    Some(splice(message.text, span_in(message.text, old), value))
}

/// The object with members set or removed; `None` if the value is not an object.
pub fn with_members(object: &RawValue, edits: &ObjectEdits<'_>) -> Option<String> {
    let members = members(object.get())?;
    let mut out = String::with_capacity(object.get().len() + 64);
    push_object(&mut out, object.get(), &members, edits.into());
    Some(out)
}

/// Writes a string as JSON.
pub fn push_string(out: &mut String, text: &str) {
    let plain = |byte: u8| byte >= 0x20 && byte != b'"' && byte != b'\\';
    if text.bytes().all(plain) {
        out.push('"');
        out.push_str(text);
        out.push('"');
    } else {
        // Displaying a value prints compact JSON and cannot fail.
        out.push_str(&serde_json::Value::from(text).to_string());
    }
}

/// A string as JSON.
pub fn json_string(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    push_string(&mut out, text);
    out
}

fn push_params(out: &mut String, params: Option<&RawValue>, meta: Edits<'_>) {
    if params.is_some() || !meta.set.is_empty() {
        out.push_str(r#","params":"#);
        push_with_meta(out, params.map_or("{}", RawValue::get), meta);
    }
}

/// Writes parameters with the edits applied to their `_meta`.
fn push_with_meta(out: &mut String, params: &str, meta: Edits<'_>) {
    if !params.starts_with('{') || (meta.set.is_empty() && meta.remove.is_empty()) {
        return out.push_str(params);
    }
    let is_meta = |place: &scan::MemberSpan| place.name_in(params).is_some_and(|name| name == "_meta");
    let places = may_have(params, "_meta").then(|| scan::places(params).filter(is_meta));
    let mut copied = 0;
    // Each of them, because a server may read the first or the last.
    for place in places.into_iter().flatten() {
        out.push_str(&params[copied..place.value.start]);
        copied = place.value.end;
        let existing = &params[place.value];
        match members(existing) {
            Some(members) => push_object(out, existing, &members, meta),
            None if meta.set.is_empty() => out.push_str(existing),
            None => push_object(out, "{}", &[], meta),
        }
    }
    match copied {
        0 => push_with_new_meta(out, params, meta),
        _ => out.push_str(&params[copied..]),
    }
}

/// Writes parameters that do not contain `_meta`.
fn push_with_new_meta(out: &mut String, params: &str, meta: Edits<'_>) {
    let members = if !meta.set.is_empty() {
        params.strip_suffix('}')
    } else {
        None
    };
    let Some(members) = members else {
        out.push_str(params);
        return;
    };
    out.push_str(members);
    if !members[1..].trim_start().is_empty() {
        out.push(',');
    }
    out.push_str(r#""_meta":"#);
    push_object(out, "{}", &[], meta);
    out.push('}');
}

/// Writes the object with the edits applied; `text` is the object's own text and `members` lie in it.
fn push_object(out: &mut String, text: &str, members: &[Member<'_>], edits: Edits<'_>) {
    out.push('{');
    let mut is_first = true;
    let mut separate = |out: &mut String| {
        if !std::mem::take(&mut is_first) {
            out.push(',');
        }
    };
    for member in members
        .iter()
        .filter(|member| !edits.remove.contains(&member.key.as_ref()))
    {
        separate(out);
        let replacement = edits.set.iter().find(|(key, _)| *key == member.key);
        out.push_str(&text[member.piece.start..member.value_span.start]);
        out.push_str(replacement.map_or(&text[member.value_span.clone()], |(_, value)| value));
        out.push_str(&text[member.value_span.end..member.piece.end]);
    }
    for (key, value) in edits.set {
        if members.iter().any(|member| member.key == *key) {
            continue;
        }
        separate(out);
        push_string(out, key);
        out.push(':');
        out.push_str(value);
    }
    out.push('}');
}

fn splice(text: &str, span: Range<usize>, replacement: &str) -> String {
    let mut out = String::with_capacity(text.len() - span.len() + replacement.len());
    out.push_str(&text[..span.start]);
    out.push_str(replacement);
    out.push_str(&text[span.end..]);
    out
}

/// The members of an object; `None` if the text is another value.
fn members(text: &str) -> Option<SmallVec<Member<'_>, 6>> {
    if !text.starts_with('{') {
        return None;
    }
    let mut members = SmallVec::new();
    let mut piece_start = 1;
    for place in scan::places(text) {
        members.push(Member {
            key: place.name_in(text)?,
            value_span: place.value,
            // Up to the comma, or the brace, that ends it.
            piece: piece_start..place.next - 1,
        });
        piece_start = place.next;
    }
    Some(members)
}

/// The text with `\ufffd` for each half of a surrogate pair that stands alone: strict readers take that for invalid JSON.
pub fn with_valid_escapes(text: &str) -> Cow<'_, str> {
    if !text.contains("\\ud") && !text.contains("\\uD") {
        return Cow::Borrowed(text);
    }
    let code_at = |at: usize| {
        let digits = text.get(at..at + 6)?.strip_prefix("\\u")?;
        u16::from_str_radix(digits, 16).ok()
    };
    let mut valid = String::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(escape) = text.get(at..).and_then(|rest| rest.find('\\')) {
        at += escape;
        let pair = (code_at(at), code_at(at + 6));
        at += match pair {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 12,
            (Some(0xd800..=0xdfff), _) => {
                valid.push_str(&text[copied..at]);
                valid.push_str("\\ufffd");
                copied = at + 6;
                6
            }
            _ => 2,
        };
    }
    match copied {
        0 => Cow::Borrowed(text),
        _ => Cow::Owned(valid + &text[copied..]),
    }
}
