//! Finds e-mail addresses, and card and account numbers. Numbers count only with valid check digits, so that ordinary numbers
//! stay as they are.

use std::ops::Range;
use std::sync::LazyLock;

use regex::{Regex, bytes};

use super::ascii_regex;

/// Letters of alphabets whose words are separated by spaces come first: in "请联系ana@example.com谢谢", the address ends where
/// the script changes.
const EMAIL: &str = r"(?x)
    (?: [\p{Latin}\p{Greek}\p{Cyrillic}0-9_] [\p{Latin}\p{Greek}\p{Cyrillic}\p{M}0-9._%+'-]*
      | [\p{L}\p{M}0-9._%+'-]* [\p{L}\p{M}&&[^\p{Latin}\p{Greek}\p{Cyrillic}]] )
    @
    (?: (?: [\p{Latin}\p{Greek}\p{Cyrillic}0-9] [\p{Latin}\p{Greek}\p{Cyrillic}\p{M}0-9-]* \. )+
        (?: xn--[a-z0-9-]+ | [\p{Latin}\p{Greek}\p{Cyrillic}] [\p{Latin}\p{Greek}\p{Cyrillic}\p{M}]+ )
        (?-u:\b{end-half})
      | (?: [\p{L}\p{M}0-9] [\p{L}\p{M}0-9-]* \. )+ [\p{L}\p{M}] [\p{L}\p{M}]+ (?-u:\b{end-half}) )";
/// Endings of file names that are no top-level domains.
const FILE_TYPES: &str = "png jpg jpeg gif svg webp avif ico bmp tif tiff heic pdf txt csv json yaml yml toml xml html htm css js \
    mjs cjs jsx ts tsx map gz tgz tar jar wasm lock log eml vcf patch service socket timer";
/// Schemes of URLs in which `user@host` is a login.
const LOGIN_SCHEMES: [&str; 10] = [
    "http", "ssh", "git", "ftp", "postgres", "sql", "mongodb", "redis", "amqp", "rsync",
];
/// How far the text around an address is read.
const CONTEXT_BYTES_MAX: usize = 256;
/// What can stand between the groups of a number; `+` is a space in URLs.
const SEPARATORS: &[u8] = b" \t\r\n.+-";
const SEPARATOR_BYTES_MAX: usize = 3;
const CARD_DIGITS_MAX: usize = 19;

/// How long the IBANs of a country are (IBAN registry of ISO 13616).
const IBAN_LENGTHS: &str = "AD24 AE23 AL28 AT20 AZ28 BA20 BE16 BG22 BH22 BI27 BR29 BY28 CH21 CR22 CY28 CZ24 DE22 DJ27 \
                            DK18 DO28 EE20 EG29 ES24 FI18 FK18 FO18 FR27 GB22 GE22 GI23 GL18 GR27 GT28 HR21 HU28 IE22 \
                            IL23 IQ23 IS26 IT27 JO30 KW30 KZ20 LB28 LC32 LI21 LT20 LU20 LV21 LY25 MC27 MD24 ME22 MK19 \
                            MN20 MR27 MT31 MU30 NI28 NL18 NO15 OM23 PK24 PL28 PS29 PT25 QA29 RO24 RS22 RU33 SA24 SC31 \
                            SD18 SE24 SI19 SK24 SM27 SO23 ST25 SV28 TL23 TN24 TR26 UA29 VA22 VG24 XK20 YE30";

static EMAILS: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(EMAIL).ok());
static NUMBERS: LazyLock<Option<bytes::Regex>> = LazyLock::new(|| ascii_regex(r"\d(?:[\s.+-]{0,3}\d){12,}"));
static IBANS: LazyLock<Option<bytes::Regex>> = LazyLock::new(|| ascii_regex(r"[A-Za-z]{2}[ -]?\d\d"));

pub(super) fn emails(text: &str) -> Vec<Range<usize>> {
    if !text.contains('@') {
        return Vec::new();
    }
    let matches = EMAILS.iter().flat_map(|emails| emails.find_iter(text));
    let addresses = matches.filter_map(|found| {
        let range = found.start()..found.start() + without_file_type(found.as_str())?.len();
        (!is_login(text, &range)).then_some(range)
    });
    addresses.collect()
}

/// The address in a name such as `ana@example.com.pdf`; `None` for `logo@2x.png` and for versions of packages.
fn without_file_type(mut address: &str) -> Option<&str> {
    let at = address.find('@')?;
    loop {
        let (rest, last) = address.rsplit_once('.').filter(|(rest, _)| rest.len() > at)?;
        if !FILE_TYPES
            .split(' ')
            .any(|known| known.eq_ignore_ascii_case(last))
        {
            let mut labels = address[at + 1..].split('.').take(2);
            let is_version = labels.all(|label| label.parse::<u32>().is_ok());
            return (last.starts_with(char::is_alphabetic) && !is_version).then_some(address);
        }
        address = rest;
    }
}

/// Whether `user@host` is part of a URL such as `ssh://user@host`, or of a remote path such as `user@host:folder/file`.
fn is_login(text: &str, range: &Range<usize>) -> bool {
    let before = &text[text.floor_char_boundary(range.start.saturating_sub(CONTEXT_BYTES_MAX))..range.start];
    let is_in_url = before.rsplit_once("://").is_some_and(|(scheme, user)| {
        let scheme = scheme
            .rsplit(|c: char| !c.is_ascii_alphabetic() && c != '+')
            .next();
        let is_authority = !user.contains(|c: char| c.is_whitespace() || "/?#,;|\"'<>".contains(c));
        is_authority && scheme.is_some_and(|scheme| LOGIN_SCHEMES.iter().any(|known| scheme.contains(known)))
    });
    let after = &text[range.end..text.floor_char_boundary(range.end + CONTEXT_BYTES_MAX)];
    let is_in_path = |c: char| c.is_ascii_alphanumeric() || "/._~-".contains(c);
    let path = after
        .strip_prefix(':')
        .and_then(|path| path.split(|c| !is_in_path(c)).next());
    is_in_url || path.is_some_and(|path| path.contains('/') || path.ends_with(".git"))
}

/// Whether the text from here on continues a word or an identifier such as a UUID.
fn goes_on(rest: &[u8]) -> bool {
    match rest {
        [b'-', next, ..] | [next, ..] => next.is_ascii_alphanumeric(),
        [] => false,
    }
}

/// Tries each series of groups of digits, the longest first: a card number is often next to a date or a security code.
pub(super) fn cards(text: &str) -> Vec<Range<usize>> {
    let bytes = text.as_bytes();
    let mut found = Vec::new();
    for number in NUMBERS.iter().flat_map(|numbers| numbers.find_iter(bytes)) {
        let is_group_start = |at: &usize| {
            let before = &bytes[..*at];
            bytes[*at].is_ascii_digit() && !before.last().is_some_and(u8::is_ascii_alphanumeric)
        };
        for start in number.range().filter(is_group_start) {
            let mut groups = Vec::new();
            let mut at = start;
            let mut longest = None;
            while at < number.end() && groups.iter().sum::<usize>() < CARD_DIGITS_MAX {
                let digits = bytes[at..]
                    .iter()
                    .take_while(|byte| byte.is_ascii_digit())
                    .count();
                groups.push(digits);
                let end = at + digits;
                let is_laid_out = match groups[..] {
                    // Not the decimals of a number.
                    [13..=CARD_DIGITS_MAX] => !matches!(bytes[..start], [.., b'0'..=b'9', b'.']),
                    [4, 4, 4, 1..=4] | [4, 4, 4, 4, 1..=3] | [4, 6, 4 | 5] => true,
                    // Other groups count only if they stand alone, and are no decimal or telephone number.
                    _ => {
                        (start..end) == number.range()
                            && matches!(groups.iter().sum::<usize>(), 15 | 16)
                            && !text[start..end].contains(['.', '\n'])
                            && !text[..start].ends_with(['+', '-'])
                            && !goes_on(&bytes[end..])
                    }
                };
                if is_laid_out
                    && !bytes.get(end).is_some_and(u8::is_ascii_alphabetic)
                    && is_card(&text[start..end])
                {
                    longest = Some(start..end);
                }
                at = end
                    + bytes[end..number.end()]
                        .iter()
                        .take_while(|byte| !byte.is_ascii_digit())
                        .count();
            }
            found.extend(longest);
        }
    }
    found
}

/// Whether a number begins like those of card issuers and has a valid check digit (ISO/IEC 7812).
pub(super) fn is_card(number: &str) -> bool {
    let digits: Vec<u32> = number.chars().filter_map(|digit| digit.to_digit(10)).collect();
    let beginning = digits.iter().take(4).fold(0, |number, digit| number * 10 + digit);
    let is_issued = match digits.len() {
        13 | 19 if digits.first() == Some(&4) => true,
        15 => matches!(beginning / 100, 34 | 37),
        16 => {
            matches!(beginning, 2221..=2720 | 3528..=3589 | 4000..=4999 | 5100..=5599 | 6011 | 6200..=6299 | 6440..=6599)
        }
        14 => matches!(beginning / 10, 300..=305 | 309 | 360..=369 | 380..=399),
        17..=19 => matches!(beginning, 6200..=6299),
        _ => false,
    };
    let doubled = |digit: u32| if digit > 4 { digit * 2 - 9 } else { digit * 2 };
    let sum: u32 = digits
        .iter()
        .rev()
        .enumerate()
        .map(|(at, digit)| if at % 2 == 1 { doubled(*digit) } else { *digit })
        .sum();
    is_issued && sum.is_multiple_of(10)
}

pub(super) fn ibans(text: &str) -> Vec<Range<usize>> {
    let bytes = text.as_bytes();
    let starts = IBANS.iter().flat_map(|ibans| ibans.find_iter(bytes));
    let starts = starts.map(|found| found.start());
    starts
        .filter(|start| !bytes[..*start].last().is_some_and(u8::is_ascii_alphanumeric))
        .filter_map(|start| Some(start..start + iban_at(&text[start..])?))
        .collect()
}

/// The length of the IBAN with which a text begins, separators included.
fn iban_at(text: &str) -> Option<usize> {
    let country = text.get(..2)?.to_ascii_uppercase();
    let length = IBAN_LENGTHS
        .split_whitespace()
        .find_map(|of| of.strip_prefix(&country))?;
    let length: usize = length.parse().ok()?;
    let mut iban = Vec::with_capacity(length);
    let mut end = 0;
    for (at, byte) in text.bytes().enumerate() {
        if iban.len() == length || at - end > SEPARATOR_BYTES_MAX {
            break;
        } else if byte.is_ascii_alphanumeric() {
            iban.push(byte);
            end = at + 1;
        } else if !SEPARATORS.contains(&byte) {
            break;
        }
    }
    // In lower case, words and UUIDs can have valid check digits by chance.
    let rest = &text.as_bytes()[end..];
    let digits = iban.iter().filter(|byte| byte.is_ascii_digit()).count();
    let is_other = if iban.iter().any(u8::is_ascii_lowercase) {
        digits * 3 < length * 2 || goes_on(rest)
    } else {
        rest.first().is_some_and(u8::is_ascii_alphanumeric)
    };
    if iban.len() != length || is_other {
        return None;
    }
    // The country and the check digits come last; a letter counts as 10 to 35.
    iban.rotate_left(4);
    let values = iban.iter().filter_map(|byte| char::from(*byte).to_digit(36));
    let remainder = values.fold(0, |remainder, value| {
        (remainder * if value < 10 { 10 } else { 100 } + value) % 97
    });
    (remainder == 1).then_some(end)
}
