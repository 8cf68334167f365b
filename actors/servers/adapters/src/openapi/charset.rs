//! The text in bytes, whatever charset they use. Pure.

use encoding_rs::{Encoding, ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// The beginning of a text in which XML and HTML declare their charset.
const DECLARATION_BYTES_MAX: usize = 1024;

/// Decodes a text and drops its byte order mark. The charset is that of the mark or the `Content-Type`, or the one that the
/// text declares. Valid UTF-8 is UTF-8, since many servers announce a charset that they do not use.
pub fn decoded(bytes: &[u8], content_type: Option<&str>) -> String {
    let announced = content_type
        .and_then(charset_of)
        .and_then(|label| Encoding::for_label(label.as_bytes()));
    let looks_like_ascii =
        |encoding: &&'static Encoding| [UTF_16LE, UTF_16BE, ISO_2022_JP].contains(encoding);
    let encoding = Encoding::for_bom(bytes)
        .map(|(encoding, _)| encoding)
        .or_else(|| announced.filter(looks_like_ascii))
        .or_else(|| utf_16_of(bytes))
        .or_else(|| std::str::from_utf8(bytes).is_ok().then_some(UTF_8))
        .or_else(|| announced.filter(|encoding| *encoding != UTF_8))
        .or_else(|| declared(bytes))
        .unwrap_or(WINDOWS_1252);
    encoding.decode(bytes).0.into_owned()
}

/// Whether a media type without parameters is one of texts.
pub(super) fn is_text(media_type: &str) -> bool {
    let subtype = media_type.rsplit(['/', '+']).next().unwrap_or_default();
    let subtype = subtype.trim_start_matches("x-");
    media_type.starts_with("text/")
        || [
            "json",
            "ndjson",
            "xml",
            "yaml",
            "javascript",
            "csv",
            "graphql",
            "www-form-urlencoded",
        ]
        .contains(&subtype)
}

/// The `charset` parameter of a media type.
fn charset_of(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').skip(1);
    let charset = parameters.find_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("charset").then_some(value)
    });
    charset.map(|charset| charset.trim().trim_matches('"'))
}

/// UTF-16 without a byte order mark: JSON, YAML and markup begin with an ASCII character.
fn utf_16_of(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [0, 1..=u8::MAX, ..] => Some(UTF_16BE),
        [1..=u8::MAX, 0, ..] => Some(UTF_16LE),
        _ => None,
    }
}

/// The charset in `<?xml encoding="…"?>` or `<meta charset="…">`.
fn declared(bytes: &[u8]) -> Option<&'static Encoding> {
    let beginning = &bytes[..bytes.len().min(DECLARATION_BYTES_MAX)];
    let beginning = String::from_utf8_lossy(beginning).to_ascii_lowercase();
    let label = ["encoding=", "charset="].iter().find_map(|name| {
        let (_, rest) = beginning.split_once(name)?;
        let rest = rest.trim_start_matches(['"', '\'']);
        rest.split(['"', '\'', ' ', '?', '>', ';', '/']).next()
    });
    let encoding = Encoding::for_label(label?.as_bytes());
    encoding.filter(|encoding| *encoding != UTF_8)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_decoded_from_its_charset() {
        let utf_16le: Vec<u8> = "{\"ü\"".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for (bytes, content_type, text) in [
            (
                &b"Gr\xFC\xDFe"[..],
                Some("text/plain; charset=iso-8859-1"),
                "Grüße",
            ),
            (b"Gr\xFC\xDFe", Some("text/plain"), "Grüße"),
            (b"Gr\xFC\xDFe", Some("text/plain; charset=utf-8"), "Grüße"),
            (
                "Grüße".as_bytes(),
                Some("text/plain; charset=ISO-8859-1"),
                "Grüße",
            ),
            (b"\xEF\xBB\xBFa", None, "a"),
            (
                b"\x93\xFA\x96\x7B",
                Some("text/html; Charset=\"Shift_JIS\""),
                "日本",
            ),
            (
                b"<?xml version='1.0' encoding='koi8-r'?>\xC1",
                Some("text/xml"),
                "<?xml version='1.0' encoding='koi8-r'?>а",
            ),
            (&utf_16le, None, "{\"ü\""),
            (b"", None, ""),
        ] {
            assert_eq!(decoded(bytes, content_type), text, "{content_type:?}");
        }
    }
}
