//! Masks known credentials in what a server says, however it has encoded them. Everything else keeps its bytes.

use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use troupe_protocol::jsonrpc::edit;
use zeroize::Zeroizing;

use super::decode::DecodedText;
use super::given::announces_credential;
use super::mask::{MASKED_SECRET, end_of_string, text_of};

/// Shorter secrets would match ordinary words.
pub const SECRET_BYTES_MIN: usize = 6;
/// A shorter word or number may also be ordinary data, as the password `postgres` is.
const UNIQUE_WORD_BYTES_MIN: usize = 12;
const NAME_CHARS_MAX: usize = 64;
/// A shorter piece of a credential tells little, and may occur by chance.
const PIECE_BYTES_MIN: usize = 8;

/// What a text is. This matters for credentials that are ordinary words or numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextKind {
    /// An error or a log message: such a word is masked wherever it stands.
    Message,
    /// Data, which a needless mask would falsify: such a word is masked only after the name of a credential.
    Data,
}

/// Masks the credentials of one server.
pub struct CredentialMasker {
    /// Each credential as it is, decoded, and with its spaces and `+` in place of each other.
    forms: Vec<Zeroizing<String>>,
}

impl CredentialMasker {
    pub fn new<'a>(credentials: impl IntoIterator<Item = &'a str>) -> Self {
        let mut forms = Vec::new();
        for credential in credentials {
            let decoded = DecodedText::layers(credential).map(|decoded| decoded.text);
            for form in decoded.chain([credential.to_owned()]) {
                if form.contains(' ') {
                    forms.push(Zeroizing::new(form.replace(' ', "+")));
                }
                if form.contains('+') {
                    forms.push(Zeroizing::new(form.replace('+', " ")));
                }
                forms.push(Zeroizing::new(form));
            }
        }
        forms.retain(|form| !form.is_empty());
        Self { forms }
    }

    /// A message without the credentials, and without these other values where they stand as they are.
    pub fn message<'a>(&self, text: &str, others: impl IntoIterator<Item = &'a str>) -> String {
        let mut found = self.find("", text, TextKind::Message);
        for other in others {
            found.extend(occurrences(text, other));
        }
        with_masks(text, found)
    }

    /// A line of output without the pieces of credentials, which a logger may have wrapped.
    pub fn wrapped_line(&self, line: &str) -> String {
        let mut found = self.find_pieces(line);
        for decoded in DecodedText::layers(line) {
            let pieces = self.find_pieces(&decoded.text).into_iter();
            found.extend(pieces.map(|range| decoded.origin(range)));
        }
        with_masks(line, found)
    }

    fn find_pieces(&self, text: &str) -> Vec<Range<usize>> {
        let is_piece = |piece: &str| {
            // A password can contain an ordinary word.
            let is_word = piece.bytes().all(|byte| byte.is_ascii_lowercase());
            !is_word && self.forms.iter().any(|form| form.contains(piece))
        };
        let ranges = (0..text.len()).map(|at| at..at + PIECE_BYTES_MIN);
        ranges
            .filter(|range| text.get(range.clone()).is_some_and(is_piece))
            .collect()
    }

    /// JSON without the credentials; `None` if it has none. It may be a piece that is cut between two tokens.
    pub fn json(&self, json: &str, kind: TextKind) -> Option<String> {
        let bytes = json.as_bytes();
        let mut masked = String::new();
        let mut copied = 0;
        let mut member = "";
        let mut at = 0;
        while let Some(byte) = bytes.get(at) {
            let start = at;
            let (text, kind) = match byte {
                b'"' => {
                    at = end_of_string(bytes, start);
                    (text_of(&json[start..at]), kind)
                }
                b'-' | b'0'..=b'9' => {
                    let is_part = |byte: &&u8| matches!(byte, b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-');
                    at += bytes[at..].iter().take_while(is_part).count();
                    (json[start..at].into(), TextKind::Data)
                }
                _ => {
                    at += 1;
                    continue;
                }
            };
            let is_name = json[at..].trim_start().starts_with(':');
            let found = if is_name {
                member = json[start..at].trim_matches('"');
                self.find("", &text, TextKind::Data)
            } else {
                self.find(member, &text, kind)
            };
            if !found.is_empty() {
                masked.push_str(&json[copied..start]);
                edit::push_string(&mut masked, &with_masks(&text, found));
                copied = at;
            }
        }
        (copied > 0).then(|| masked + &json[copied..])
    }

    /// Where a text has credentials. `member` is its name in JSON, or empty.
    fn find(&self, member: &str, text: &str, kind: TextKind) -> Vec<Range<usize>> {
        if self.forms.is_empty() {
            return Vec::new();
        }
        let mut found = self.find_plain(member, text, kind);
        // Each layer counts: a credential can contain what looks like an escape.
        for decoded in DecodedText::layers(text) {
            let plain = self.find_plain(member, &decoded.text, kind).into_iter();
            found.extend(plain.map(|range| decoded.origin(range)));
        }
        found
    }

    fn find_plain(&self, member: &str, text: &str, kind: TextKind) -> Vec<Range<usize>> {
        let mut found = self.find_basic(text);
        for form in self.forms.iter().map(|form| form.as_str()) {
            let is_short = form.len() < SECRET_BYTES_MIN;
            let is_word = form.len() < UNIQUE_WORD_BYTES_MIN
                && (form.chars().all(char::is_alphabetic) || form.chars().all(char::is_numeric));
            found.extend(occurrences(text, form).filter(|range| {
                let before = &text[..range.start];
                let after = &text[range.end..];
                let is_whole =
                    !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric);
                if is_short || (is_word && kind == TextKind::Data) {
                    is_whole && is_announced(member, before, after)
                } else {
                    is_whole || !is_word
                }
            }));
        }
        found
    }

    /// The values of Basic headers that a server has made of a credential.
    fn find_basic(&self, text: &str) -> Vec<Range<usize>> {
        let is_base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=".contains(byte);
        let values = occurrences(text, "Basic ")
            .map(|scheme| scheme.end..scheme.end + text[scheme.end..].bytes().take_while(is_base64).count());
        let has_credential = |range: &Range<usize>| {
            let decoded = STANDARD_NO_PAD.decode(text[range.clone()].trim_end_matches('='));
            let decoded = decoded.unwrap_or_default();
            let decoded = String::from_utf8_lossy(&decoded);
            decoded.split_once(':').is_some_and(|(user, password)| {
                let mut forms = self.forms.iter();
                forms.any(|form| [user, password, &*decoded].contains(&form.as_str()))
            })
        };
        values.filter(has_credential).collect()
    }
}

fn occurrences<'a>(text: &'a str, part: &'a str) -> impl Iterator<Item = Range<usize>> {
    text.match_indices(part).map(|(at, part)| at..at + part.len())
}

/// Whether the value between these texts stands where a credential does: `key=…`, `"token": "…"`, `Bearer …`, `:…@`.
fn is_announced(member: &str, before: &str, after: &str) -> bool {
    if before.is_empty() {
        return after.is_empty() && announces_credential(member);
    }
    let rest = before.trim_end_matches([' ', '"', '\'', '=', ':']);
    let is_in_name = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    let name_bytes = rest
        .chars()
        .rev()
        .take(NAME_CHARS_MAX)
        .take_while(is_in_name)
        .count();
    let name = &rest[rest.len() - name_bytes..];
    let is_assigned = before[rest.len()..].contains(['=', ':']) || name.eq_ignore_ascii_case("bearer");
    (is_assigned && announces_credential(name)) || (before.ends_with(':') && after.starts_with('@'))
}

/// The text with one mask for each run of overlapping ranges.
fn with_masks(text: &str, mut ranges: Vec<Range<usize>>) -> String {
    ranges.sort_by_key(|range| range.start);
    let mut masked = String::new();
    let mut copied = 0;
    for range in ranges {
        if range.start >= copied {
            masked.push_str(&text[copied..range.start]);
            masked.push_str(MASKED_SECRET);
        }
        copied = copied.max(range.end);
    }
    masked + &text[copied..]
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn masked(credential: &str, value: &Value, kind: TextKind) -> Value {
        let masked = CredentialMasker::new([credential]).json(&value.to_string(), kind);
        masked.map_or_else(|| value.clone(), |masked| serde_json::from_str(&masked).unwrap())
    }

    #[test]
    fn every_encoding_is_masked() {
        let masker = CredentialMasker::new([r#"a/b+c "ä\"#]);
        for form in [
            r#"a/b+c "ä\"#,
            "a%2Fb%2Bc%20%22%C3%A4%5C",
            "a%2fb%2bc+%22%c3%a4%5c",
            "a/b%2Bc%20%22%C3%A4%5C",
            "a%252Fb%252Bc%2520%2522%25C3%25A4%255C",
            r#"a\/b+c \"\u00e4\\"#,
            "a/b+c &quot;ä&#92;",
        ] {
            let text = format!("GET /?q=a%20b&k={form}&page=2");
            assert_eq!(masker.message(&text, []), "GET /?q=a%20b&k=[secret]&page=2");
        }
    }

    #[test]
    fn a_basic_header_that_the_server_has_made_is_masked() {
        let masker = CredentialMasker::new(["lovelace"]);
        let text = "Basic YWRhOmxvdmVsYWNl, not Basic dTpw or Basic plan";
        assert_eq!(
            masker.message(text, []),
            "Basic [secret], not Basic dTpw or Basic plan"
        );
    }

    #[test]
    fn a_password_that_is_a_word_falsifies_no_data() {
        let data =
            json!({ "manager": "manager", "author": "manager", "next": "/?role=manager&key=managers" });
        assert_eq!(masked("manager", &data, TextKind::Data), data);
        let named =
            json!({ "password": "manager", "next": "/?api_key=manager", "url": "ftp://ada:manager@h" });
        assert_eq!(
            masked("manager", &named, TextKind::Data),
            json!({ "password": "[secret]", "next": "/?api_key=[secret]", "url": "ftp://ada:[secret]@h" })
        );
        assert_eq!(
            masked(
                "message",
                &json!({ "message": "'message' is wrong, see messages" }),
                TextKind::Message
            ),
            json!({ "message": "'[secret]' is wrong, see messages" })
        );
    }

    #[test]
    fn a_short_credential_is_masked_after_its_name() {
        let error = json!({ "code": 1, "pin": 1, "message": "1 error in /?page=1&appid=1" });
        assert_eq!(
            masked("1", &error, TextKind::Message),
            json!({ "code": 1, "pin": "[secret]", "message": "1 error in /?page=1&appid=[secret]" })
        );
    }

    #[test]
    fn the_rest_of_json_keeps_its_bytes() {
        let masker = CredentialMasker::new(["nabc123"]);
        let json = r#"{ "a": 1e400, "b": "\u00e4\nabc123", "c": "nabc123" }"#;
        assert_eq!(
            masker.json(json, TextKind::Data).unwrap(),
            r#"{ "a": 1e400, "b": "\u00e4\nabc123", "c": "[secret]" }"#
        );
    }
}
