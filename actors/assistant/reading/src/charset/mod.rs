//! The text of a file in any encoding. Pure.
//!
//! The strongest evidence decides: a byte order mark, the encoding that the caller names, valid UTF-8, the encoding that a page or
//! a mail declares, and last the guess of `chardetng`.
//!
//! # Layout
//! - `encoding`: encodings by their names

mod encoding;

use troupe_protocol::text::guess_encoding;

pub use self::encoding::{ENCODING_EXAMPLES, Encoding, code_page_of, encoding_named, is_unicode};
use super::{Part, ReadError, Sink};

/// Where a page declares its encoding, in bytes from the beginning.
const HEAD_BYTES: usize = 4 * 1024;
/// A text may have one stray control character in so many bytes.
const BYTES_PER_CONTROL_MIN: usize = 100;
/// Ctrl-Z, with which DOS ends a file.
const END_OF_FILE: char = '\u{1a}';

/// The text of a file, in the encoding that is `named`, if any. Lines end with a line feed.
pub fn decoded(file: &[u8], named: Option<&str>) -> String {
    text_in(encoding_of(file, named), file)
}

/// As [`decoded`], and tells the sink the encoding and the characters that are not valid in it.
pub fn reported(file: &[u8], named: Option<&str>, sink: &mut Sink<'_>) -> Result<String, ReadError> {
    let encoding = encoding_of(file, named);
    let name = encoding.name();
    let text = text_in(encoding, file);
    sink(Part::Encoding(name.to_owned()))?;
    if let Some((before, _)) = text.split_once(char::REPLACEMENT_CHARACTER) {
        let line = before.matches('\n').count() + 1;
        sink(Part::Remark(format!(
            "Line {line} is the first with a character that cannot be read as {name}; it is shown as \u{fffd}."
        )))?;
    }
    Ok(text)
}

/// The encoding that a page declares, if that is credible.
pub fn of_page(page: &[u8]) -> Option<&'static str> {
    credible(page, &declared_in(page)?)
}

/// The encoding that a program declared, unless the bytes contradict it: hardly any text in another encoding looks like UTF-8.
pub fn credible(file: &[u8], declared: &str) -> Option<&'static str> {
    let name = encoding_named(declared).filter(|name| !is_unicode(name))?;
    std::str::from_utf8(file).is_err().then_some(name)
}

/// Whether a file that begins with these bytes is text, perhaps with stray control characters or padding at its end.
pub fn is_text(head: &[u8]) -> bool {
    let padding = head
        .iter()
        .rev()
        .take_while(|byte| matches!(byte, 0 | 0x1A))
        .count();
    let text = &head[..head.len() - padding];
    let controls = text.iter().filter(|byte| is_control(**byte)).count();
    let strays_max = text.len() / BYTES_PER_CONTROL_MIN + usize::from(text.contains(&b'\n'));
    let is_padded = padding <= 1 || text.contains(&b'\n');
    encoding_rs::Encoding::for_bom(head).is_some()
        || (!text.is_empty() && is_padded && controls <= strays_max)
}

/// Whether a byte is a control character that texts do not have.
fn is_control(byte: u8) -> bool {
    byte < 0x20 && !matches!(byte, 0x09..=0x0D | 0x1B)
}

fn text_in(encoding: Encoding, file: &[u8]) -> String {
    let mut text = encoding.decode(file).into_owned();
    if text.contains('\0') || text.contains(END_OF_FILE) {
        text.retain(|letter| !matches!(letter, '\0' | END_OF_FILE));
    }
    if text.contains('\r') {
        text.replace("\r\n", "\n").replace('\r', "\n")
    } else {
        text
    }
}

pub fn encoding_of(file: &[u8], named: Option<&str>) -> Encoding {
    let marked = encoding_rs::Encoding::for_bom(file).map(|(encoding, _)| Encoding::Web(encoding));
    let known = marked.or_else(|| Encoding::named(named?));
    known.unwrap_or_else(|| Encoding::Web(guess_encoding(file)))
}

/// The encoding that a page declares, in `<meta charset>`, `<meta http-equiv>` or its XML declaration.
fn declared_in(page: &[u8]) -> Option<String> {
    let head = String::from_utf8_lossy(page.get(..HEAD_BYTES).unwrap_or(page)).to_ascii_lowercase();
    let (_, after) = head
        .split_once("charset=")
        .or_else(|| head.split_once("encoding="))?;
    let label = after.trim_start_matches(['"', '\'', ' ']);
    let is_of_label =
        |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_' | ':' | '.');
    let end = label.find(|letter| !is_of_label(letter)).unwrap_or(label.len());
    (end > 0).then(|| label[..end].to_owned())
}

#[cfg(test)]
mod tests {
    use encoding_rs::{BIG5, EUC_KR, GBK, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1253, WINDOWS_1255};

    use super::*;

    fn texts() -> [(&'static encoding_rs::Encoding, &'static str); 10] {
        [
            (
                WINDOWS_1250,
                "Przystań jest zamknięta do 9 marca. Opłata za postój łodzi wynosi 980 złotych, także w święta.",
            ),
            (
                WINDOWS_1250,
                "A kikötő március 9-ig zárva van. A hajók kikötési díja 980 forint, a fűtésért külön kell fizetni őszig.",
            ),
            (
                WINDOWS_1251,
                "Причал закрыт до 9 марта. Плата за стоянку яхты в восточной гавани составляет 980 рублей.",
            ),
            (
                WINDOWS_1250,
                "Přístav je zavřený do 9. března. Poplatek za stání lodi činí 980 korun.",
            ),
            (
                WINDOWS_1253,
                "Το λιμάνι είναι κλειστό μέχρι τις 9 Μαρτίου. Το τέλος είναι 980 ευρώ.",
            ),
            (WINDOWS_1255, "הנמל סגור עד תשעה במרץ. האגרה היא 980 אירו ליום."),
            (
                SHIFT_JIS,
                "港は三月九日まで閉鎖されています。停泊料は一日九百八十円です。",
            ),
            (GBK, "码头关闭至三月九日。停泊费为每天九百八十元。"),
            (BIG5, "碼頭關閉至三月九日。停泊費為每天九百八十元。"),
            (
                EUC_KR,
                "항구는 삼월 구일까지 폐쇄됩니다. 정박료는 하루 구백팔십 원입니다.",
            ),
        ]
    }

    #[test]
    fn encodings_are_detected_or_taken_as_declared() {
        for (encoding, text) in texts() {
            let text = &text.repeat(3);
            let (file, _, has_faults) = encoding.encode(text);
            assert!(!has_faults, "{text}");
            assert_eq!(&decoded(&file, None), text, "{encoding:?}");
            assert_eq!(&decoded(&file, Some(encoding.name())), text);
            let page = format!(
                "<html><head><meta charset=\"{}\"></head><p>{text}",
                encoding.name()
            );
            let (page_bytes, ..) = encoding.encode(&page);
            assert_eq!(decoded(&page_bytes, of_page(&page_bytes)), page);
        }
    }

    #[test]
    fn western_texts_and_marks_are_understood() {
        let utf16: Vec<u8> = "\u{feff}größer"
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        for file in [
            utf16.as_slice(),
            "größer".as_bytes(),
            b"gr\xF6\xDFer",
            "\u{feff}größer".as_bytes(),
        ] {
            assert_eq!(decoded(file, None), "größer");
        }
        assert_eq!(decoded(b"\x93a\x94\r\nb", None), "“a”\nb");
        assert_eq!(decoded(b"\x1B$B9A\x1B(B", None), "港");
    }

    #[test]
    fn encodings_that_are_not_guessed_can_be_named() {
        let cases: [(&[u8], &str, &str); 5] = [
            (b"Wei\xE1 betr\x84gt", "cp850", "Weiß beträgt"),
            (b"Op\x88ata za wod\xA9", "cp852", "Opłata za wodę"),
            (b"Geb\xFChr: 12 \xA4", "latin9", "Gebühr: 12 €"),
            (b"Le caf\x8E \x88 No\x91l", "macintosh", "Le café à Noël"),
            (b"J\0o\0s\0\xE9\0", "utf-16le", "José"),
        ];
        for (file, name, text) in cases {
            assert_eq!(decoded(file, Some(name)), text);
        }
        let unmarked = parts("text/plain", b"J\0o\0s\0\xE9\0 \0p\0a\0y\0s\0");
        assert!(unmarked.is_err_and(|error| error.to_string().contains("name its encoding")));
    }

    #[test]
    fn stray_control_characters_are_left_out() {
        for file in [
            b"a,b\n1\0,2\n".as_slice(),
            b"a,b\r\n1,2\r\n\x1A",
            b"a,b\n1,2\n\0\0\0\0",
        ] {
            assert!(is_text(file), "{file:?}");
            assert_eq!(decoded(file, None), "a,b\n1,2\n");
        }
    }

    /// The parts of a file that is sent with this media type.
    fn parts(media_type: &str, file: &[u8]) -> Result<Vec<Part>, Box<dyn std::error::Error>> {
        let kind = crate::Kind::of("a", Some(media_type), file)?;
        let mut parts = Vec::new();
        crate::read(kind, crate::charset_of(media_type), file.to_vec(), &mut |part| {
            parts.push(part);
            Ok(())
        })?;
        Ok(parts)
    }

    #[test]
    fn only_a_mark_overrides_a_named_encoding() -> Result<(), Box<dyn std::error::Error>> {
        let cases: [(&str, &[u8], &str, &str); 5] = [
            ("text/plain; charset=latin1", "é".as_bytes(), "windows-1252", "Ã©"),
            ("text/plain; charset=cp850", "\u{feff}é".as_bytes(), "UTF-8", "é"),
            (
                "text/html; charset=cp850",
                b"<meta charset=latin1><p>\x82",
                "IBM850",
                "é",
            ),
            ("text/html", "<meta charset=latin1><p>é".as_bytes(), "UTF-8", "é"),
            (
                "application/octet-stream; charset=utf-16be",
                b"\x6E\x2F\0\x31",
                "UTF-16BE",
                "港1",
            ),
        ];
        for (media_type, file, name, text) in cases {
            let parts = parts(media_type, file)?;
            assert_eq!(parts[0], Part::Encoding(name.to_owned()));
            assert!(
                matches!(&parts[1], Part::Text(read) if read.trim() == text),
                "{parts:?}"
            );
        }
        let broken = parts("text/plain; charset=utf-8", b"a\nb\xE9")?;
        assert!(
            matches!(&broken[1], Part::Remark(remark) if remark.starts_with("Line 2 ")),
            "{broken:?}"
        );
        let padded = b"Ada\0\0\0Kiel\0\0Ben\0\0\0Riga\0\0";
        assert!(
            parts("text/plain", padded).is_err_and(|error| error.to_string().contains("name its encoding"))
        );
        assert_eq!(parts("text/plain; charset=utf-8", padded)?.len(), 2);
        Ok(())
    }
}
