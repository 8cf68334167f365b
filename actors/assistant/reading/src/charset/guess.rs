//! The encoding of a text that declares none. Pure.
//!
//! chardetng knows languages, but needs some text, and knows only the encodings of the web. So its guess competes with other
//! encodings: the one wins in which the fewest characters stand where no language would put them.
//!
//! On translations of Django's messages in 25 languages and their older encodings, the guess is right for 82 % of the texts with 20
//! characters, 89 % with 100, and 97 % with 1,000.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{UTF_16BE, UTF_16LE, WINDOWS_1250, WINDOWS_1252};
use unicode_normalization::char::{decompose_canonical, is_combining_mark};

use super::encoding::Encoding;
use crate::tables::units::is_currency_sign;

/// The encodings that compete, each with the oddity by which it must be better than the guess of chardetng.
const RIVALS: [(&str, usize); 9] = [
    ("windows-1252", 1),
    ("ISO-8859-15", 2),
    ("IBM850", 2),
    ("IBM437", 2),
    ("windows-1251", 2),
    ("windows-1250", 3),
    ("IBM852", 3),
    ("IBM866", 3),
    ("macintosh", 3),
];
const EXCERPT_BYTES_MAX: usize = 32 * 1024;
/// What an excerpt has on each side of a byte beyond ASCII.
const CONTEXT_BYTES: usize = 24;

/// The oddity of a character.
const UNUSUAL: usize = 1;
const ODD: usize = 4;
const WRONG: usize = 8;

/// The encoding of a text that is neither UTF-8 nor UTF-16.
pub fn legacy(file: &[u8]) -> Encoding {
    let excerpt = excerpt(file);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&excerpt, excerpt.len() < EXCERPT_BYTES_MAX);
    let detected = Encoding::Web(match detector.guess(None, Utf8Detection::Deny) {
        detected if detected == WINDOWS_1252 && has_central_money(&excerpt) => WINDOWS_1250,
        detected => detected,
    });
    let rivals = RIVALS.iter().filter_map(|(name, handicap)| {
        let encoding = Encoding::named(name)?;
        // Many slight oddities, as "Ø" in each row, are no reason for a rare encoding.
        let weight = if name.starts_with("windows") { 1 } else { 2 };
        Some((encoding, handicap + weight * oddity(&encoding.decode(&excerpt))))
    });
    let own = (detected, oddity(&detected.decode(&excerpt)));
    let best = std::iter::once(own)
        .chain(rivals)
        .min_by_key(|(_, oddity)| *oddity);
    best.map_or(detected, |(encoding, _)| encoding)
}

/// Whether amounts are in koruna, zloty or forint. In a short bill nothing else tells "Kč" from "Kè".
fn has_central_money(excerpt: &[u8]) -> bool {
    let is_amount = |bytes: &[u8]| matches!(bytes, [b'0'..=b'9', b' ', sign @ ..] if matches!(sign, b"K\xE8" | b"z\xB3" | b"Ft"));
    excerpt.windows(4).any(is_amount)
}

/// The bytes beyond ASCII with the text around them. They may begin late in a long table.
fn excerpt(file: &[u8]) -> Vec<u8> {
    let mut excerpt = Vec::new();
    let mut end = 0;
    for (at, _) in file.iter().enumerate().filter(|(_, byte)| !byte.is_ascii()) {
        let begin = end.max(at.saturating_sub(CONTEXT_BYTES));
        end = file.len().min(at + CONTEXT_BYTES);
        excerpt.extend_from_slice(&file[begin..end]);
        if excerpt.len() >= EXCERPT_BYTES_MAX {
            break;
        }
    }
    excerpt
}

fn oddity(text: &str) -> usize {
    let padded: Vec<char> = "\n\n".chars().chain(text.chars()).chain("\n\n".chars()).collect();
    let mut sum = 0;
    let mut is_in_name = false;
    for around in padded.windows(5).filter_map(<[char]>::first_chunk::<5>) {
        let middle = around[2];
        sum += match middle {
            _ if middle.is_ascii() || is_combining_mark(middle) => 0,
            '\u{80}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | '\u{fffd}' => 2 * WRONG,
            '®' | '™' | '†' if is_in_name && !is_letter(around[3]) => 0,
            _ if is_letter(middle) => of_letter(*around),
            _ => of_sign(*around),
        };
        is_in_name = middle.is_uppercase() || (is_in_name && middle.is_alphanumeric());
    }
    sum
}

fn of_letter([second_last, last, letter, next, second_next]: [char; 5]) -> usize {
    let is_foreign = |other: char| is_letter(other) && is_latin(other) != is_latin(letter);
    if !letter.is_lowercase() && !letter.is_uppercase() {
        // Scripts without case take in Latin abbreviations without a space, but do not stand within Latin words.
        let is_alone = last.is_ascii() && next.is_ascii();
        let is_odd = |other: char| other.is_ascii_lowercase() || (is_alone && other.is_ascii_alphabetic());
        return ODD * (usize::from(is_odd(last)) + usize::from(is_odd(next)));
    }
    if !is_letter(last) && !is_letter(next) {
        let is_unit = is_number(last, second_last) && letter.is_uppercase();
        return if last.is_ascii_digit() || next.is_ascii_digit() || is_unit {
            ODD
        } else {
            // Words of one letter are mostly vowels in lower case.
            UNUSUAL
                * (1 + usize::from(letter.is_uppercase())
                    + usize::from(is_latin(letter) && !is_vowel(letter)))
        };
    }
    let breaks_case = if letter.is_uppercase() {
        last.is_lowercase() || (last.is_uppercase() && next.is_lowercase())
    } else {
        // "ß" has no usual capital.
        letter != 'ß' && (next.is_uppercase() || (last.is_uppercase() && second_last.is_uppercase()))
    };
    let is_accented = |other: char| is_letter(other) && is_latin(other) && !other.is_ascii();
    let is_consonant =
        |other: char| is_letter(other) && is_latin(other) && !is_vowel(other) && base(other) != 'y';
    let vowels = [second_last, last, letter, next, second_next].map(is_vowel);
    let faults = [
        (is_foreign(last) || is_foreign(next), WRONG),
        (breaks_case, ODD + UNUSUAL),
        (
            is_consonant(last) && is_consonant(letter) && (is_consonant(next) || !is_letter(next)),
            2 * UNUSUAL,
        ),
        (is_accented(last) && is_accented(letter) && is_accented(next), ODD),
        (
            is_accented(last) && vowels[1] && vowels[2] && base(last) != base(letter),
            ODD,
        ),
        (vowels.windows(3).any(|three| three == [true; 3]), ODD - UNUSUAL),
    ];
    faults
        .iter()
        .map(|(is_so, oddity)| oddity * usize::from(*is_so))
        .sum()
}

fn of_sign([second_last, last, sign, next, second_next]: [char; 5]) -> usize {
    let ends_word = is_letter(last);
    let begins_word = is_letter(next);
    let is_at_number = is_number(last, second_last) || is_number(next, second_next);
    let is_line = |other: char| matches!(other, '\u{2500}'..='\u{259f}');
    let is_inside = ends_word && begins_word;
    match sign {
        '\u{3000}'.. if last.is_ascii_alphabetic() && next.is_ascii_lowercase() => WRONG,
        '’' | '–' | '—' | '…' | '\u{a0}' | '\u{3000}'.. => 0,
        '´' | '·' | '\u{ad}' if is_inside => UNUSUAL,
        _ if is_inside => WRONG,
        '│' | '║' => UNUSUAL,
        // These only open.
        '„' | '‚' | '¿' | '¡' if ends_word || !next.is_alphanumeric() => WRONG,
        '•' | 'µ' if ends_word => WRONG,
        '”' | '‚' | '›' if begins_word => ODD - UNUSUAL,
        '„' | '“' | '”' | '‘' | '«' | '»' | '¿' | '¡' | '•' | 'µ' | '،' | '؛' | '؟' => 0,
        '°' | 'º' | 'ª' if is_at_number => 0,
        '²' | '³' if last == 'm' && !begins_word => 0,
        '°' => UNUSUAL,
        'º' | 'ª' | '²' | '³' if !begins_word => UNUSUAL,
        // "¤" only holds the place of a currency.
        '¤' => ODD + UNUSUAL,
        _ if is_currency_sign(sign) && !begins_word => usize::from(if ends_word {
            is_letter(second_last)
        } else {
            !is_at_number
        }),
        _ if ends_word || begins_word => WRONG - UNUSUAL,
        _ if is_line(sign) && (is_line(last) || is_line(next)) => 0,
        _ if is_line(sign) => ODD,
        '§' | '©' | '№' | '±' | '×' | '¼'..='¾' => usize::from(!is_at_number),
        _ => 2 * UNUSUAL,
    }
}

/// Whether a number stands on one side, perhaps behind a space or its sign.
fn is_number(near: char, far: char) -> bool {
    near.is_ascii_digit() || (matches!(near, ' ' | '\u{a0}' | '-') && far.is_ascii_digit())
}

/// Unicode counts some signs as letters.
fn is_letter(letter: char) -> bool {
    letter.is_alphabetic() && !matches!(letter, 'ª' | 'º' | 'µ' | 'ƒ' | '\u{2b0}'..='\u{2ff}')
}

fn is_latin(letter: char) -> bool {
    matches!(letter, ..'\u{370}' | '\u{1e00}'..='\u{1eff}' | 'ﬁ' | 'ﬂ')
}

/// A letter in lower case without its accents.
fn base(letter: char) -> char {
    let mut base = None;
    decompose_canonical(letter, |part| base = base.or(Some(part)));
    base.unwrap_or(letter).to_ascii_lowercase()
}

fn is_vowel(letter: char) -> bool {
    matches!(
        base(letter),
        'a' | 'e' | 'i' | 'o' | 'u' | 'æ' | 'ø' | 'œ' | 'ı' | 'Æ' | 'Ø' | 'Œ'
    )
}

/// Whether a byte is a control character that texts do not have.
pub fn is_control(byte: u8) -> bool {
    byte < 0x20 && !matches!(byte, 0x09..=0x0D | 0x1B)
}

/// Almost any few bytes are valid UTF-16.
const UTF16_UNITS_MIN: usize = 4;

/// UTF-16 without a byte order mark, by the beginning of a file.
pub fn utf16(head: &[u8]) -> Option<Encoding> {
    if !head.iter().copied().any(is_control) {
        return None;
    }
    let (pairs, _) = head.as_chunks::<2>();
    let line_feeds = head.split(|byte| *byte == b'\n').count() - 1;
    let evidence = |unit_of: fn([u8; 2]) -> u16| {
        let units = || pairs.iter().copied().map(unit_of);
        let is_fault =
            |unit: &u16| u8::try_from(*unit).is_ok_and(is_control) || matches!(unit, 0xE000..0xF900);
        // The alphabets come first in Unicode. Texts in other scripts show the order by their line ends.
        let alphabetic = units().filter(|unit| *unit < 0x2000).count();
        let has_lines = 2 * units().filter(|unit| *unit == 0x0A).count() > line_feeds
            && std::str::from_utf8(head).is_err();
        let is_text = pairs.len() >= UTF16_UNITS_MIN && units().filter(is_fault).count() <= pairs.len() / 100;
        let ascii = units().filter(|unit| *unit < 0x80).count();
        (is_text && (2 * alphabetic > pairs.len() || has_lines)).then_some((ascii, alphabetic))
    };
    match (evidence(u16::from_le_bytes), evidence(u16::from_be_bytes)) {
        (None, None) => None,
        (little, big) if big > little => Some(Encoding::Web(UTF_16BE)),
        _ => Some(Encoding::Web(UTF_16LE)),
    }
}
