//! Bytes as text. `encoding_rs` decodes and `chardetng` guesses; Troupe adds no detection of its own.
//!
//! Keys, settings and setups must be [Unicode](decode_unicode), because a wrong guess would change them
//! unseen. Only the encoding of documents and responses is [guessed](guess_encoding).

use std::io;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};

use crate::media_type;

/// What programs on Windows write before the first line.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";
/// What the detector reads beyond the plain ASCII with which a text begins. It reads a few megabytes a
/// second.
const SAMPLE_BYTES_MAX: usize = 256 * 1024;
/// ISO-2022-JP is valid UTF-8 but for the meaning of this byte.
const ESCAPE: u8 = 0x1B;

/// Why bytes are not Unicode text. It quotes no content, which may be a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotUnicode {
    /// A sequence of bytes is invalid.
    #[error("line {line} is not valid {encoding}; save the text as UTF-8")]
    Invalid {
        /// The encoding of the byte order mark, or else UTF-8.
        encoding: &'static str,
        /// From 1.
        line: usize,
    },
    /// The text has U+0000.
    #[error(
        "line {line} has a null character, as in UTF-32, or UTF-16 without a byte order mark; save the text as UTF-8"
    )]
    NullCharacter {
        /// From 1.
        line: usize,
    },
}

impl From<NotUnicode> for io::Error {
    fn from(error: NotUnicode) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// The text in UTF-8, or in UTF-16 with a byte order mark, as Windows PowerShell writes it. The mark is left
/// out.
///
/// # Errors
/// For any other encoding.
pub fn decode_unicode(bytes: &[u8]) -> Result<String, NotUnicode> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    let line_with = |letter| {
        text.split(letter)
            .next()
            .unwrap_or_default()
            .matches('\n')
            .count()
            + 1
    };
    if text.contains('\0') {
        let line = line_with('\0');
        Err(NotUnicode::NullCharacter { line })
    } else if has_errors {
        let encoding = encoding.name();
        let line = line_with(char::REPLACEMENT_CHARACTER);
        Err(NotUnicode::Invalid { encoding, line })
    } else {
        Ok(text.into_owned())
    }
}

/// For a text that another program has decoded, such as a file in a JSON request.
pub fn without_byte_order_mark(text: &str) -> &str {
    text.trim_start_matches(BYTE_ORDER_MARK)
}

/// The likely encoding of a text that has no byte order mark and declares none.
pub fn guess_encoding(bytes: &[u8]) -> &'static Encoding {
    // The detector would say the same, much more slowly.
    if !bytes.contains(&ESCAPE) && std::str::from_utf8(bytes).is_ok() {
        return UTF_8;
    }
    let end = Encoding::iso_2022_jp_ascii_valid_up_to(bytes) + SAMPLE_BYTES_MAX;
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Allow);
    detector.feed(bytes.get(..end).unwrap_or(bytes), end >= bytes.len());
    detector.guess(None, Utf8Detection::Allow)
}

/// The text of an HTTP body, in the encoding of its byte order mark or its `Content-Type`, or else in the
/// likely one.
pub fn decode_body(bytes: &[u8], content_type: Option<&str>) -> String {
    let label = content_type.and_then(media_type::charset);
    let announced = label.and_then(|label| Encoding::for_label_no_replacement(label.as_bytes()));
    let encoding = announced.unwrap_or_else(|| guess_encoding(bytes));
    encoding.decode(bytes).0.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, bytes_of: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes_of).collect()
    }

    #[test]
    fn unicode_is_read_with_or_without_a_mark() {
        for bytes in [
            "clé\r\n".as_bytes(),
            "\u{feff}clé\r\n".as_bytes(),
            &utf16("\u{feff}clé\r\n", u16::to_le_bytes),
            &utf16("\u{feff}clé\r\n", u16::to_be_bytes),
        ] {
            assert_eq!(decode_unicode(bytes).as_deref(), Ok("clé\r\n"));
        }
    }

    #[test]
    fn other_bytes_are_refused_with_their_line() {
        let invalid = |encoding, line| Err(NotUnicode::Invalid { encoding, line });
        assert_eq!(decode_unicode(b"a\ncl\xE9\n"), invalid("UTF-8", 2));
        assert_eq!(decode_unicode(b"\xFF\xFEa\0b"), invalid("UTF-16LE", 1));
        for bytes in [&utf16("key", u16::to_le_bytes)[..], b"\xFF\xFE\0\0k\0\0\0"] {
            assert_eq!(decode_unicode(bytes), Err(NotUnicode::NullCharacter { line: 1 }));
        }
    }

    #[test]
    fn the_guess_reaches_letters_that_come_late() {
        let late = [
            &b"a,b\n".repeat(SAMPLE_BYTES_MAX)[..],
            b"Die Geb\xFChr betr\xE4gt",
        ]
        .concat();
        assert_eq!(guess_encoding(&late).name(), "windows-1252");
        assert_eq!(guess_encoding("\x1B[1mgrün".as_bytes()), UTF_8);
    }

    #[test]
    fn a_body_is_decoded_as_announced() {
        let cases: [(&[u8], &str, &str); 6] = [
            (b"Gr\xFC\xDFe", "text/plain; charset=iso-8859-1", "Grüße"),
            (b"Gr\xFC\xDFe", "text/plain", "Grüße"),
            ("Grüße".as_bytes(), "text/plain; charset=us-ascii", "Grüße"),
            (b"\xEF\xBB\xBF\xC3\xBC", "text/plain; charset=iso-8859-1", "ü"),
            (b"\x93\xFA\x96\x7B", "text/html; Charset=\"Shift_JIS\"", "日本"),
            (b"", "", ""),
        ];
        for (bytes, content_type, text) in cases {
            assert_eq!(decode_body(bytes, Some(content_type)), text, "{content_type}");
        }
    }
}
