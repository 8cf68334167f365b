//! Finds secrets by the name before them: `password = …`, `"api_key": "…"`, `--token …`, `Authorization: Bearer …`.
//!
//! The less a name promises, the more its value must look like a secret, so that code and ordinary data stay as they are.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::ascii_regex;

/// Endings of the names of passwords; the second list has whole words.
const PASSWORDS: &str = "password passwd passphrase passcode pincode";
const SHORT_PASSWORDS: &str = "pass pwd pin otp totp cvv cvc";
/// The same for tokens.
const TOKENS: &str = "secret token apikey accesskey secretkey privatekey credential authorization cookie";
const SHORT_TOKENS: &str = "auth creds jwt bearer";
/// Words before `token` or `key` in names of values that clients need for their next call, or that are public.
const ORDINARY_KINDS: &str = "page paging pagination next previous prev continuation cursor sync delta resume progress \
    public pub publishable primary foreign unique sort partition row cache object idempotency dedup issue project";
/// Last words of names of facts about a secret.
pub(super) const FACTS: &str =
    "id uid uuid name type url uri endpoint path file version address arn ref hash fingerprint at";
/// Values in code and schemas.
const KEYWORDS: &str = "true false yes off null nil none undefined any int str string text bytes bool boolean number varchar required optional \
    redacted hidden";

const NAME_BYTES_MAX: usize = 64;
/// Longer values are not searched for further names, which keeps the time linear.
const SEARCHED_VALUE_BYTES_MAX: usize = 256;
const WORD_BYTES_MAX: usize = 15;

/// From a part of a secret's name to the end of the name.
static NAME: LazyLock<Option<Regex>> = LazyLock::new(|| {
    ascii_regex(r"(?i)(?:pass|pwd|pin|otp|cv[vc]|secret|token|key|cred|auth|cookie|jwt|bearer)[\w.-]*")
});
/// What stands between a name and its value. Group 1 matches assignments; the other forms also occur in lists and prose.
static BETWEEN: LazyLock<Option<Regex>> = LazyLock::new(|| {
    ascii_regex(
        r#"(?x) ^(?:
            ( ["']?\s{1,40}value\s?[=:]\x20?
            | (?::\x20?&?|\x20)(?i:str|string)\x20=\x20
            | ["'\]*`]{0,2}[\x20\t]{0,40}(?:=>|:{1,3}=|[?.]?=|:(?:\*\*\x20)?)[\x20\t]{0,40}
            | >\s{0,40} )
            | ["'],\x20? | \x20is:?\x20 | \x20
        ) (?i:(?:bearer|basic|(?:api-?)?(?:token|key))\x20)?"#,
    )
});

/// What a name says about its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NameHint {
    /// `key` alone, which mostly names identifiers.
    Key,
    /// Secret if the value looks random.
    Random,
    /// Secret unless the value is a name or a short word.
    Token,
    /// Any literal is secret.
    Password,
    /// Secret whatever the value is.
    Certain,
}

pub(super) fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

/// The parts of `snake_case`, `kebab-case`, `camelCase` and paths.
fn words(name: &str) -> impl Iterator<Item = &[u8]> {
    let parts = name.as_bytes().split(|byte| b"_-./: ".contains(byte));
    parts.flat_map(|part| part.chunk_by(|a, b| a.is_ascii_uppercase() || !b.is_ascii_uppercase()))
}

/// The last word of a name, in lower case.
pub(super) fn last_word(name: &str) -> String {
    String::from_utf8_lossy(words(name).last().unwrap_or_default()).to_ascii_lowercase()
}

/// The number of words in an identifier or path; 0 if the text is something else.
pub(super) fn count_words(text: &str) -> usize {
    let mut count = 0;
    let mut bytes = 0;
    let mut numbered = 0;
    for word in words(text) {
        let letters = word.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
        let digits = &word[letters..];
        numbered += usize::from(letters > 0 && !digits.is_empty());
        if numbered > 1
            || letters > WORD_BYTES_MAX
            || digits.len() > 2
            || !digits.iter().all(u8::is_ascii_digit)
        {
            return 0;
        }
        let has_vowel = word.iter().any(|byte| b"aeiouyAEIOUY".contains(byte));
        let capitals = word.iter().filter(|byte| byte.is_ascii_uppercase()).count();
        count += 1;
        bytes += letters * usize::from(has_vowel && (capitals < 2 || capitals == letters));
    }
    // Random letters fall into short or unpronounceable parts.
    if bytes >= count * 3 { count } else { 0 }
}

/// Whether a value stands for a secret: a variable, a mask or a keyword.
pub(super) fn is_placeholder(value: &str) -> bool {
    let is_enclosed = |(open, close): (&str, &str)| value.starts_with(open) && value.contains(close);
    let variable = value.strip_prefix('$');
    let is_variable = variable.is_some_and(|name| count_words(name) > 0 && !name.ends_with(char::is_numeric));
    is_variable
        || ["${", "$(", "{{", "%(", "[masked", "[secret"]
            .iter()
            .any(|start| value.starts_with(start))
        || [("<", ">"), ("{", "}"), ("[", "]")].into_iter().any(is_enclosed)
        || value.chars().all(|c| "*xX.•…".contains(c))
        || has(KEYWORDS, &value.to_ascii_lowercase())
}

impl NameHint {
    /// With `is_cautious`, every name that mentions a secret is [`Self::Certain`].
    pub fn of(name: &str, is_cautious: bool) -> Option<Self> {
        if is_cautious && (name.eq_ignore_ascii_case("sig") || name.eq_ignore_ascii_case("signature")) {
            return Some(Self::Certain);
        }
        if name.len() > 2 * NAME_BYTES_MAX || !NAME.as_ref()?.is_match(name.as_bytes()) {
            return None;
        }
        let plain = |word: &[u8]| {
            let letters = word.iter().filter(|byte| byte.is_ascii_alphabetic());
            letters
                .map(|byte| char::from(byte.to_ascii_lowercase()))
                .collect::<String>()
        };
        let words: Vec<String> = words(name).map(plain).filter(|word| !word.is_empty()).collect();
        let (last, before) = words.split_last()?;
        let joined = words.concat();
        let singular = joined.strip_suffix('s').unwrap_or(&joined);
        let ends_with = |list: &str| list.split(' ').any(|end| singular.ends_with(end));
        let mentions = |list: &str| list.split(' ').any(|part| joined.contains(part));
        let is_password = ends_with(PASSWORDS) || has(SHORT_PASSWORDS, last);
        let is_mentioned = mentions(PASSWORDS) || mentions(TOKENS);
        // `max_tokens` is a number.
        let is_count = joined.ends_with("tokens");
        if is_cautious && !is_count && (is_password || is_mentioned || has(SHORT_TOKENS, last)) {
            Some(Self::Certain)
        } else if is_password {
            Some(Self::Password)
        } else if before.last().is_some_and(|kind| has(ORDINARY_KINDS, kind)) && !ends_with("secret apikey") {
            None
        } else if !is_count && (ends_with(TOKENS) || has(SHORT_TOKENS, last)) {
            Some(Self::Token)
        } else if singular == "key" {
            Some(Self::Key)
        } else {
            (has("key keys", last) || (is_mentioned && !has(FACTS, last))).then_some(Self::Random)
        }
    }

    /// Whether a value with this name is a secret. A value that is no literal may be code or prose.
    pub fn hides(self, value: &str, is_literal: bool) -> bool {
        if self == Self::Certain {
            return !value.is_empty() && !value.starts_with("[masked");
        }
        let has_any = |is: fn(&u8) -> bool| value.as_bytes().iter().any(is);
        let is_code = !is_literal && (value.contains(['(', '[', '<']) || value.starts_with(['&', '*']));
        if value.len() < 3 || is_code || is_placeholder(value) {
            return false;
        }
        let words = count_words(value);
        let has_digit = has_any(u8::is_ascii_digit);
        let is_path = words > 0 && value.starts_with(['/', '.', '~']);
        let is_mixed = has_any(u8::is_ascii_uppercase) && has_any(u8::is_ascii_lowercase);
        let is_one_piece = !value.contains(char::is_whitespace) && !value.contains("://") && !is_path;
        let is_encoded = value
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"+/=_-.~".contains(&byte));
        let is_random =
            is_encoded && words == 0 && (is_mixed || (has_digit && has_any(u8::is_ascii_alphabetic)));
        match self {
            Self::Key => {
                is_random && is_mixed && has_digit && value.len() >= 24 && !value.contains(['/', '.'])
            }
            Self::Random => is_random && value.len() >= 16,
            Self::Token if has_digit => {
                is_one_piece && value.len() >= 6 && (words < 2 || (is_literal && words < 3))
            }
            Self::Token => is_one_piece && value.len() >= 11 && (is_random || (is_literal && words < 2)),
            Self::Password | Self::Certain => {
                // A label or another variable: "Your password", `new_password`.
                let is_name = !has_digit && words > 0 && Self::of(value, false) >= Some(Self::Token);
                let is_identifier = words > 1 && !has_digit && (is_mixed || value.contains(['.', '_', ':']));
                !is_path && !is_name && (is_literal || !is_identifier)
            }
        }
    }
}

pub(super) fn find(text: &str, is_cautious: bool) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(part) = NAME.as_ref().and_then(|name| name.find_at(text.as_bytes(), at)) {
        at = part.end();
        if let Some((value, is_secret)) = value_after(text, part.range(), is_cautious) {
            if is_secret || value.len() > SEARCHED_VALUE_BYTES_MAX {
                at = value.end;
            }
            found.extend(is_secret.then_some(value));
        }
    }
    found
}

/// Where the name begins that continues at `at`.
fn start_of_name(text: &str, at: usize) -> usize {
    let before = text.as_bytes()[..at].iter().rev().take(NAME_BYTES_MAX);
    at - before
        .take_while(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(byte))
        .count()
}

/// The value of the name that ends with `part`, and whether it is a secret.
fn value_after(text: &str, part: Range<usize>, is_cautious: bool) -> Option<(Range<usize>, bool)> {
    let between = BETWEEN.as_ref()?.captures(&text.as_bytes()[part.end..])?;
    let start = part.end + between.get(0)?.end();
    let is_assigned = between.get(1).is_some();
    let between = &text[part.end..start];
    let name_start = start_of_name(text, part.start);
    let before = &text[..name_start];
    let word = &text[name_start..part.end];
    // "API key" and "page token" are names, too.
    let name = if before.ends_with(' ') && has("key token", &word.to_ascii_lowercase()) {
        &text[start_of_name(text, name_start - 1)..part.end]
    } else {
        word
    };
    let is_announced = word.starts_with("--") || word.eq_ignore_ascii_case("bearer");
    let is_stray = match between.as_bytes() {
        [b' '] => !is_announced,
        [b'>', ..] => !before.ends_with('<'),
        _ => false,
    };
    let rest = &text[start..];
    if is_stray || rest.starts_with(['=', ':']) || word.ends_with('.') {
        return None;
    }
    let is_assigned = is_assigned || is_announced;
    let kind = NameHint::of(name, is_cautious && is_assigned)?;
    let quote = rest.chars().next().filter(|c| "\"'`".contains(*c));
    let is_cookie =
        quote.is_none() && word.eq_ignore_ascii_case("cookie") || word.eq_ignore_ascii_case("set-cookie");
    let length = match quote {
        Some(quote) => quoted_length(&rest[1..], quote),
        None if is_cookie => rest.find(['\n', '\r', '"', '\'']),
        // In a file of settings, a password can contain any character.
        None if kind >= NameHint::Password && before.chars().next_back().is_none_or(char::is_whitespace) => {
            rest.find(|c: char| c.is_whitespace() || "\"'`".contains(c))
        }
        None => rest.find(|c: char| c.is_whitespace() || "\"'`,;&<>)}|\\".contains(c)),
    };
    let start = start + usize::from(quote.is_some());
    let value = &text[start..length.map_or(text.len(), |length| start + length)];
    let value = match quote {
        Some(_) => value,
        None => value.trim_end_matches([',', ';', '.', ':', ')', '}', '\\']),
    };
    // In `print("password:", name)`, the quotation mark ends a string.
    if quote.is_some() && value.starts_with([',', ')', ';', '+', '.', ' ']) && value.contains([' ', ')']) {
        return Some((start..start + value.len(), false));
    }
    let range = start..start + value.len();
    let mut next = text[range.end..].chars();
    let is_prose =
        quote.is_none() && next.next() == Some(' ') && next.next().is_some_and(char::is_alphabetic);
    // `PASSWORD=word` sets a variable; `f(password=word)` is code.
    let is_setting = between == "=" && !word.contains(char::is_lowercase);
    let is_literal = quote.is_some() || is_setting || between.starts_with('>');
    let has_words = count_words(value) > 0 && !value.contains(char::is_numeric);
    let is_secret = if kind == NameHint::Certain {
        kind.hides(value, is_literal)
    } else if is_cookie {
        value
            .split([';', '='])
            .any(|piece| NameHint::Token.hides(piece, false))
    } else if !is_assigned || (is_prose && !is_literal && between != "=") {
        !has_words && kind.min(NameHint::Token).hides(value, false)
    } else {
        kind.hides(without_scheme(value), is_literal)
    };
    Some((range, is_secret))
}

/// The credentials in the value of an `Authorization` header; any other value as it is.
pub(super) fn without_scheme(value: &str) -> &str {
    let split = value.split_once(' ');
    let split = split.filter(|(scheme, _)| {
        has(
            "bearer basic token api-token apikey",
            &scheme.to_ascii_lowercase(),
        )
    });
    split.map_or(value, |(_, credentials)| credentials)
}

/// The length up to the closing quotation mark, or to the end of the line.
fn quoted_length(text: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    text.find(|c| {
        let ends = c == '\n' || (c == quote && !is_escaped);
        is_escaped = c == '\\' && !is_escaped;
        ends
    })
}
