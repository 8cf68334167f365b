//! Encodings by their names. Pure.

use std::borrow::Cow;

use yore::code_pages::{CP437, CP737, CP850, CP852, CP855, CP857, CP860, CP861, CP862, CP863, CP865};

/// Names for an error message.
pub const ENCODING_EXAMPLES: &str =
    "utf-8, utf-16le, windows-1252, iso-8859-15, cp850, cp437, macintosh, shift_jis";

type Decoder = fn(&[u8]) -> Cow<'_, str>;

/// The code pages of DOS that the web does not have.
const DOS: [(&str, Decoder); 12] = [
    ("IBM437", |bytes| CP437.decode(bytes)),
    ("IBM737", |bytes| CP737.decode(bytes)),
    ("IBM850", |bytes| CP850.decode(bytes)),
    ("IBM852", |bytes| CP852.decode(bytes)),
    ("IBM855", |bytes| CP855.decode(bytes)),
    ("IBM857", |bytes| CP857.decode_lossy(bytes)),
    ("IBM858", |bytes| CP850.decode(bytes).replace('ı', "€").into()),
    ("IBM860", |bytes| CP860.decode(bytes)),
    ("IBM861", |bytes| CP861.decode(bytes)),
    ("IBM862", |bytes| CP862.decode(bytes)),
    ("IBM863", |bytes| CP863.decode(bytes)),
    ("IBM865", |bytes| CP865.decode(bytes)),
];

#[derive(Debug, Clone, Copy)]
pub enum Encoding {
    Web(&'static encoding_rs::Encoding),
    Dos(&'static str, Decoder),
}

impl Encoding {
    /// The encoding with a label of the Encoding Standard, or with the number of a code page. Case and punctuation do not matter.
    pub fn named(label: &str) -> Option<Self> {
        let web =
            |label: &str| encoding_rs::Encoding::for_label_no_replacement(label.as_bytes()).map(Self::Web);
        let plain = label.to_ascii_lowercase().replace(['-', '_', ' '], "");
        let prefixes = ["codepage", "cp", "ibm", "msdos", "dos", "oem", "windows", "win"];
        let page = prefixes.iter().find_map(|prefix| plain.strip_prefix(prefix));
        let page = page.unwrap_or(&plain);
        if let Some((name, decoder)) = DOS
            .iter()
            .find(|(name, _)| name.strip_prefix("IBM") == Some(page))
        {
            return Some(Self::Dos(name, *decoder));
        }
        let standard = match page {
            "65001" | "utf8bom" | "utf8sig" => "utf-8",
            "1200" | "utf16" | "utf16le" => "utf-16le",
            "1201" | "utf16be" => "utf-16be",
            "10000" | "macroman" => "macintosh",
            "10007" | "maccyrillic" => "x-mac-cyrillic",
            "932" | "shiftjis" => "shift_jis",
            "936" => "gbk",
            "949" | "euckr" => "euc-kr",
            "950" => "big5",
            "eucjp" => "euc-jp",
            "koi8r" => "koi8-r",
            "koi8u" => "koi8-u",
            "latin9" => "iso-8859-15",
            page => page,
        };
        web(label)
            .or_else(|| web(standard))
            .or_else(|| web(&format!("windows-{page}")))
            .or_else(|| {
                web(&format!(
                    "iso-8859-{}",
                    page.trim_start_matches("iso").strip_prefix("8859")?
                ))
            })
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Web(encoding) => encoding.name(),
            Self::Dos(name, _) => name,
        }
    }

    /// Invalid bytes become U+FFFD.
    pub fn decode(self, bytes: &[u8]) -> Cow<'_, str> {
        match self {
            Self::Web(encoding) => encoding.decode_with_bom_removal(bytes).0,
            Self::Dos(_, decoder) => decoder(bytes),
        }
    }
}

/// The code page for the character set of a font in Windows, unless it is the western one.
pub fn code_page_of(script: u8) -> Option<u16> {
    Some(match script {
        128 => 932,
        129 => 949,
        134 => 936,
        136 => 950,
        161 => 1253,
        162 => 1254,
        177 => 1255,
        178 => 1256,
        186 => 1257,
        204 => 1251,
        222 => 874,
        238 => 1250,
        _ => return None,
    })
}

/// The standard name of the encoding that a person means, fit for the `charset` of a media type.
pub fn encoding_named(label: &str) -> Option<&'static str> {
    Encoding::named(label).map(Encoding::name)
}

/// Whether the standard name of an encoding is one of Unicode.
pub fn is_unicode(name: &str) -> bool {
    name.starts_with("UTF-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_have_many_names() {
        for (name, labels) in [
            ("UTF-8", "utf-8,UTF8,utf_8,65001,utf-8-sig"),
            ("UTF-16LE", "utf-16le,UTF-16 LE,utf16"),
            ("UTF-16BE", "utf-16-be"),
            (
                "windows-1252",
                "latin1,Latin-1,ISO 8859-1,cp1252,1252,Windows 1252",
            ),
            ("ISO-8859-15", "latin9,latin-9,iso8859_15,8859-15"),
            ("IBM850", "cp850,850,CP 850,dos-850"),
            ("IBM437", "ibm437"),
            ("IBM866", "cp866,866,oem866"),
            ("macintosh", "mac,Mac Roman"),
            ("Shift_JIS", "shift-jis,sjis,cp932"),
        ] {
            for label in labels.split(',').chain([name]) {
                assert_eq!(encoding_named(label), Some(name), "{label}");
            }
        }
        assert!(
            ENCODING_EXAMPLES
                .split(", ")
                .all(|label| encoding_named(label).is_some())
        );
        for label in ["", "cp", "50", "ebcdic", "iso-2022-kr", "utf-8; x"] {
            assert_eq!(encoding_named(label), None, "{label}");
        }
    }
}
