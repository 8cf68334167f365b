//! Fonts whose characters `unpdf` does not know, with a table of them. Pure.
//!
//! Source: ISO 32000-1, 9.7.5.2 "Predefined CMaps" and 9.10 "Extraction of text content".

use std::collections::HashMap;
use std::fmt::Write;

use encoding_rs::{BIG5, EUC_JP, EUC_KR, Encoding, GBK, SHIFT_JIS};
use unpdf::parser::cmap_table::lookup_cid;
use unpdf::parser::raw::{PdfDict, PdfObject, RawDocument};

use super::repair::Update;

/// The largest character collection, Adobe-GB1, has fewer glyphs.
const GLYPHS_MAX: u32 = 32_000;
/// What TeX has from code 128 on (Cork encoding).
const CORK: &str = "ĂĄĆČĎĚĘĞĹĽŁŃŇŊŐŔŘŚŠŞŤŢŰŮŸŹŽŻĲİđ§ăąćčďěęğĺľłńňŋőŕřśšşťţűůÿźžżĳ¡¿£\
                    ÀÁÂÃÄÅÆÇÈÉÊËÌÍÎÏÐÑÒÓÔÕÖŒØÙÚÛÜÝÞẞàáâãäåæçèéêëìíîïðñòóôõöœøùúûüýþß";
/// … and at the codes 11 and 27 of its text fonts, depending on their age.
const LIGATURES: &str = "ﬀﬁﬂﬃﬄ";
/// Parts of the names of Chinese typefaces.
const CHINESE: [char; 6] = ['宋', '体', '黑', '楷', '隶', '圆'];

/// The font with a table of its characters, if it is one that needs it.
pub fn readable(font: &PdfDict, document: &RawDocument, update: &mut Update) -> Option<PdfDict> {
    let kind = name_in(font, b"Subtype", document)?;
    match kind {
        b"Type0" => composite(font, document, update),
        b"Type3" => drawn_by_tex(font, document, update),
        b"TrueType" => chinese(font, document),
        _ => None,
    }
}

fn name_in<'a>(font: &'a PdfDict, key: &[u8], document: &'a RawDocument) -> Option<&'a [u8]> {
    document.resolve(font.get(key)?).as_name()
}

/// Fonts of Chinese, Japanese and Korean texts.
fn composite(font: &PdfDict, document: &RawDocument, update: &mut Update) -> Option<PdfDict> {
    let name = str::from_utf8(name_in(font, b"Encoding", document)?).ok()?;
    let characters = name_in(font, b"ToUnicode", document);
    let mut readable = font.clone();
    if let Some(charset) = Charset::named(name) {
        let table = update.stream(name, || charset.table(name.ends_with('V')));
        if characters.is_some() || !font.contains_key(b"ToUnicode".as_slice()) {
            readable.insert(b"ToUnicode".to_vec(), table.clone());
        }
        readable.insert(b"Encoding".to_vec(), table);
        return Some(readable);
    }
    // Codes that are characters already.
    characters.filter(|characters| characters.starts_with(b"Identity"))?;
    let table = update.stream("characters", || {
        "1 begincodespacerange <0000> <FFFF> endcodespacerange 1 beginbfrange <0000> <FFFF> <0000> endbfrange".to_owned()
    });
    readable.insert(b"ToUnicode".to_vec(), table);
    Some(readable)
}

/// The codes of a predefined CMap that `unpdf` lacks.
struct Charset {
    encoding: &'static Encoding,
    /// The codes are those of the encoding without the highest bits.
    is_seven_bits: bool,
    collection: &'static str,
}

impl Charset {
    fn named(name: &str) -> Option<Self> {
        let (encoding, is_seven_bits, collection) = match name.trim_end_matches(['H', 'V']) {
            "" => (EUC_JP, true, "Japan1"),
            "EUC-" => (EUC_JP, false, "Japan1"),
            "83pv-RKSJ-" | "90msp-RKSJ-" | "90pv-RKSJ-" | "Add-RKSJ-" | "Ext-RKSJ-" => {
                (SHIFT_JIS, false, "Japan1")
            }
            "GB-EUC-" | "GBpc-EUC-" | "GBKp-EUC-" | "GBK2K-" => (GBK, false, "GB1"),
            "B5pc-" | "HKscs-B5-" | "ETenms-B5-" => (BIG5, false, "CNS1"),
            "KSCms-UHC-HW-" | "KSCpc-EUC-" => (EUC_KR, false, "Korea1"),
            _ => return None,
        };
        Some(Self {
            encoding,
            is_seven_bits,
            collection,
        })
    }

    /// The character of a code.
    fn character(&self, code: &[u8]) -> Option<char> {
        let text = self
            .encoding
            .decode_without_bom_handling_and_without_replacement(code)?;
        let mut letters = text.chars();
        let letter = letters.next()?;
        letters.next().is_none().then_some(letter)
    }

    /// The characters and glyphs of all codes, as a CMap.
    fn table(&self, is_vertical: bool) -> String {
        let glyphs = (1..GLYPHS_MAX).rev();
        let glyphs: HashMap<char, u32> = glyphs
            .filter_map(|glyph| Some((lookup_cid("Adobe", self.collection, glyph)?, glyph)))
            .collect();
        let (bytes, high) = if self.is_seven_bits {
            (0x21..=0x7E, 0x80)
        } else {
            (0..=0xFF, 0)
        };
        let mut lengths = [0; 256];
        let mut characters = String::new();
        let mut widths = String::new();
        let mut note = |code: &str, letter: char| {
            let mut units = [0; 2];
            let units = letter.encode_utf16(&mut units).iter();
            let units: String = units.map(|unit| format!("{unit:04X}")).collect();
            let _ = writeln!(characters, "<{code}> <{units}>");
            if let Some(glyph) = glyphs.get(&letter) {
                let _ = writeln!(widths, "<{code}> {glyph}");
            }
        };
        for first in bytes.clone() {
            if !self.is_seven_bits
                && let Some(letter) = self.character(&[first])
            {
                lengths[usize::from(first)] = 1;
                note(&format!("{first:02X}"), letter);
                continue;
            }
            for second in bytes.clone() {
                if let Some(letter) = self.character(&[first | high, second | high]) {
                    lengths[usize::from(first)] = 2;
                    note(&format!("{first:02X}{second:02X}"), letter);
                }
            }
        }
        let mut first = 0;
        let mut spaces = String::new();
        for run in lengths.chunk_by(|one, next| one == next) {
            let last = first + run.len() - 1;
            let _ = match run {
                [1, ..] => writeln!(spaces, "<{first:02X}> <{last:02X}>"),
                [2, ..] => writeln!(spaces, "<{first:02X}00> <{last:02X}FF>"),
                _ => Ok(()),
            };
            first = last + 1;
        }
        format!(
            "/WMode {} def\nbegincodespacerange\n{spaces}endcodespacerange\nbegincidchar\n{widths}endcidchar\n\
             beginbfchar\n{characters}endbfchar",
            u8::from(is_vertical)
        )
    }
}

/// Bitmap fonts of TeX, which name their characters by the codes: `/a233`.
fn drawn_by_tex(font: &PdfDict, document: &RawDocument, update: &mut Update) -> Option<PdfDict> {
    if font.contains_key(b"ToUnicode".as_slice()) {
        return None;
    }
    let encoding = document.resolve(font.get(b"Encoding".as_slice())?).as_dict()?;
    let names = document
        .resolve(encoding.get(b"Differences".as_slice())?)
        .as_array()?;
    let names = names
        .iter()
        .filter_map(PdfObject::as_name)
        .filter(|name| *name != b".notdef");
    let codes = names.map(|name| str::from_utf8(name).ok()?.strip_prefix('a')?.parse().ok());
    let codes: Vec<u8> = codes.collect::<Option<_>>()?;
    // Fonts of formulas have letters, but neither a comma nor a full stop at these codes.
    let is_text = codes.iter().any(|code| matches!(code, b',' | b'.'));
    let character = |code: u8| match code {
        11..=15 if is_text => LIGATURES.chars().nth(usize::from(code - 11)),
        27..=31 if is_text => LIGATURES.chars().nth(usize::from(code - 27)),
        128.. => CORK.chars().nth(usize::from(code - 128)),
        _ => None,
    };
    let known = codes
        .iter()
        .filter_map(|&code| Some((code, u32::from(character(code)?))));
    let known: String = known
        .map(|(code, letter)| format!("<{code:02X}> <{letter:04X}>\n"))
        .collect();
    if known.is_empty() {
        return None;
    }
    let table = format!("begincodespacerange <00> <FF> endcodespacerange\nbeginbfchar\n{known}endbfchar");
    let mut readable = font.clone();
    let reference = update.stream(&known, || table);
    readable.insert(b"ToUnicode".to_vec(), reference);
    Some(readable)
}

/// Fonts of old Chinese programs, which declare two bytes of a Chinese character as two Western letters of half the width.
fn chinese(font: &PdfDict, document: &RawDocument) -> Option<PdfDict> {
    let name = name_in(font, b"BaseFont", document)?;
    let typeface = GBK.decode_without_bom_handling_and_without_replacement(name)?;
    let number = |key: &[u8]| document.resolve(font.get(key)?).as_i64();
    let widths = document.resolve(font.get(b"Widths".as_slice())?).as_array()?;
    let is_of_halves = number(b"FirstChar") == Some(0)
        && number(b"LastChar") == Some(255)
        && widths.iter().all(|width| Some(width) == widths.first());
    if !is_of_halves || !typeface.contains(CHINESE) {
        return None;
    }
    let entries = |entries: &[(&str, PdfObject)]| -> PdfDict {
        let entries = entries.iter();
        entries
            .map(|(key, value)| (key.as_bytes().to_vec(), value.clone()))
            .collect()
    };
    let name_of = |name: &str| PdfObject::Name(name.as_bytes().to_vec());
    let text = |text: &str| PdfObject::Str(text.as_bytes().to_vec());
    let collection = entries(&[
        ("Registry", text("Adobe")),
        ("Ordering", text("GB1")),
        ("Supplement", PdfObject::Integer(2)),
    ]);
    let glyphs = entries(&[
        ("Type", name_of("Font")),
        ("Subtype", name_of("CIDFontType2")),
        ("BaseFont", PdfObject::Name(name.to_vec())),
        ("CIDSystemInfo", PdfObject::Dict(collection)),
        (
            "W",
            PdfObject::Array([814, 939, 500].map(PdfObject::Integer).to_vec()),
        ),
    ]);
    Some(entries(&[
        ("Type", name_of("Font")),
        ("Subtype", name_of("Type0")),
        ("BaseFont", PdfObject::Name(name.to_vec())),
        ("Encoding", name_of("GBK-EUC-H")),
        ("DescendantFonts", PdfObject::Array(vec![PdfObject::Dict(glyphs)])),
    ]))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::tests::{parts, pdf_with};
    use super::*;

    fn text_of(font: &str, code: &[u8]) -> String {
        let content = format!("BT /F1 12 Tf 40 260 Td <{}> Tj ET", hex::encode(code));
        let file = pdf_with(&content, &[font]);
        let (text, _) = parts(file.clone());
        // Without its table of objects, a file is read alike.
        let table = file.windows(6).position(|bytes| bytes == b"xref\n0").unwrap();
        assert_eq!(parts(file[..table].to_vec()).0, text);
        text.trim().to_owned()
    }

    #[test]
    fn asian_fonts_are_read_without_a_table_of_their_own() {
        let japanese = "港は三月九日まで閉鎖。";
        let chinese = "码头关闭至三月九日。";
        let seven_bits = |text: &str| EUC_JP.encode(text).0.iter().map(|byte| byte & 0x7F).collect();
        for (name, collection, text, code) in [
            ("H", "Japan1", japanese, seven_bits(japanese)),
            ("EUC-H", "Japan1", japanese, EUC_JP.encode(japanese).0.to_vec()),
            (
                "90msp-RKSJ-H",
                "Japan1",
                "Pier 9 は閉鎖",
                SHIFT_JIS.encode("Pier 9 は閉鎖").0.to_vec(),
            ),
            ("GB-EUC-H", "GB1", chinese, GBK.encode(chinese).0.to_vec()),
            (
                "HKscs-B5-H",
                "CNS1",
                "碼頭關閉",
                BIG5.encode("碼頭關閉").0.to_vec(),
            ),
            (
                "KSCpc-EUC-H",
                "Korea1",
                "항구는 폐쇄",
                EUC_KR.encode("항구는 폐쇄").0.to_vec(),
            ),
        ] {
            let font = format!(
                "<</Type/Font/Subtype/Type0/BaseFont/A/Encoding/{name}/DescendantFonts[<</Type/Font/Subtype\
                 /CIDFontType0/BaseFont/A/CIDSystemInfo<</Registry(Adobe)/Ordering({collection})/Supplement 2>>>>]>>"
            );
            assert_eq!(text_of(&font, &code), text, "{name}");
        }
    }

    #[test]
    fn codes_that_are_characters_are_read() {
        let font = "<</Type/Font/Subtype/Type0/BaseFont/A/Encoding/Identity-H/ToUnicode/Identity-H/DescendantFonts[<<\
                    /Type/Font/Subtype/CIDFontType2/BaseFont/A/CIDSystemInfo<</Registry(Adobe)/Ordering(Identity)\
                    /Supplement 0>>>>]>>";
        let code: Vec<u8> = "港 is a port".encode_utf16().flat_map(u16::to_be_bytes).collect();
        assert_eq!(text_of(font, &code), "港 is a port");
    }

    #[test]
    fn bitmap_fonts_of_tex_have_accents_and_ligatures() {
        let font = "<</Type/Font/Subtype/Type3/FontMatrix[0.01 0 0 0.01 0 0]/FontBBox[0 0 60 80]/CharProcs<<>>/FirstChar 28\
                    /LastChar 233/Encoding<</Type/Encoding/Differences[28/a28 46/a46 99/a99 101/a101 120/a120 233/a233]>>>>";
        assert_eq!(
            text_of(font, b"caf\xE9 \x1Ccxe."),
            "café ﬁcxe.".replace('ﬁ', "fi")
        );
    }

    #[test]
    fn chinese_drawn_as_western_letters_is_chinese() {
        let font = format!(
            "<</Type/Font/Subtype/TrueType/BaseFont/#CB#CE#CC#E5/Encoding/WinAnsiEncoding/FirstChar 0/LastChar 255\
             /Widths[{}]>>",
            "500 ".repeat(256)
        );
        assert_eq!(
            text_of(&font, &GBK.encode("码头关闭至三月九日").0),
            "码头关闭至三月九日"
        );
    }
}
