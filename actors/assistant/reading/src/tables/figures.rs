//! A number as people write it: signs, digits in groups, decimals, an exponent or a scale, and a unit. Pure.

use super::units::{is_currency, is_currency_sign, is_known_currency};
use super::values::DecimalSign;

/// Longest unit, in characters, as `km/h` or `euros`.
const UNIT_CHARS_MAX: usize = 12;
/// Most letters of a currency before its amount: "Rs.", "kr".
const CURRENCY_LETTERS_MAX: usize = 3;
const EXPONENT_MAX: i32 = 300;
/// Letters that multiply an amount of money, with their powers of ten. "T" is a trillion in English and a thousand in German.
const SCALES: [(&str, i32); 6] = [("k", 3), ("mn", 6), ("mm", 6), ("m", 6), ("bn", 9), ("b", 9)];
/// The zeros of the digits of other scripts, apart from those of India.
const ZEROS: [u32; 8] = [0x660, 0x6F0, 0xE50, 0xED0, 0xF20, 0x1040, 0x17E0, 0xFF10];

/// What a number shows of the decimal sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Separator {
    /// "1200", "1 200"
    None,
    /// "12,5", "1.200.000"
    Certain(DecimalSign),
    /// "1.200" has decimals if this is the decimal sign, and else thousands.
    Either(DecimalSign),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Figure<'a> {
    /// In ASCII, without separators.
    digits: String,
    /// The power of ten of the last digit, if a separator that may be either marks thousands.
    exponent: i32,
    pub is_negative: bool,
    pub separator: Separator,
    pub is_grouped: bool,
    /// Its unit or currency; empty for a plain number.
    pub unit: &'a str,
    /// The mark of a debit or a credit: "DR", "Cr".
    pub side: &'a str,
    /// Whether only its column can show that it is an amount: "Rs. 12" is written like "No. 12".
    pub may_be_name: bool,
}

impl<'a> Figure<'a> {
    /// The number in a cell that holds nothing else. Codes, as `01067`, and dates are none.
    pub fn of(cell: &'a str) -> Option<Self> {
        let before = &cell[..cell.find(|letter| digit(letter).is_some())?];
        // The point belongs to the number in "$.50", but not in "Rs.50".
        let before = match before.strip_suffix(['.', ',']) {
            Some(shorter) if !shorter.ends_with(char::is_alphabetic) => shorter,
            _ => before,
        };
        let (mut figure, behind) = Self::unsigned(&cell[before.len()..])?;
        let has_cents = figure.exponent == -2;
        let (behind, side) = without_side(behind);
        let count = |text: &str, sign: char| text.matches(sign).count();
        let minuses = before.matches(is_minus).count() + behind.matches(is_minus).count();
        let brackets = count(before, '(');
        // "5+" is at least 5, and "3-room" a word.
        let is_word = |(_, rest): (&str, &str)| rest.starts_with(char::is_alphabetic);
        if minuses > 1
            || (count(behind, ')'), count(before, ')'), count(behind, '(')) != (brackets, 0, 0)
            || (behind.contains('+') && !has_cents)
            || behind.split_once(is_minus).is_some_and(is_word)
        {
            return None;
        }
        let is_sign = |letter| is_blank(letter) || is_minus(letter) || matches!(letter, '+' | '(' | ')');
        let prefix = before.trim_matches(is_sign);
        let suffix = behind.trim_matches(is_sign);
        let is_apart = before.trim_start().contains(is_blank);
        let is_money = is_currency(prefix) && (is_apart || prefix.contains(is_currency_sign));
        let (scale, unit) = match (prefix, scaled(suffix)) {
            ("", Some((scale, currency))) if is_known_currency(currency) => (scale, currency),
            ("", _) if is_unit(suffix) => (0, suffix),
            (_, Some((scale, ""))) if is_known_currency(prefix) => (scale, prefix),
            // "$5 CAD"
            _ if is_known_currency(prefix) && is_currency(suffix) && !suffix.contains(is_currency_sign) => {
                (0, suffix)
            }
            _ if suffix.is_empty() && (is_money || is_abbreviation(prefix, before)) => (0, prefix),
            _ => return None,
        };
        let is_like_money = figure.is_grouped
            || matches!(figure.separator, Separator::Either(_))
            || (has_cents && figure.digits.len() > 3);
        figure.may_be_name = !prefix.is_empty() && !is_money && scale == 0 && !is_like_money;
        figure.is_negative = minuses + brackets > 0;
        figure.exponent += scale;
        let is_code = figure.digits.len() > 1 && figure.digits.starts_with('0') && !figure.is_negative;
        let has_decimals = matches!(figure.separator, Separator::Certain(_));
        (!is_code || has_decimals).then_some(Self { unit, side, ..figure })
    }

    /// The digits with which a text begins, and the text behind them.
    fn unsigned(text: &'a str) -> Option<(Self, &'a str)> {
        // Each group of digits with the separator before it.
        let mut digits = String::new();
        let mut groups = vec![(' ', 0_usize)];
        let mut behind = text;
        let mut letters = text.chars();
        while let Some(letter) = letters.next() {
            if let Some(digit) = digit(letter) {
                digits.push(digit);
                groups.last_mut()?.1 += 1;
                behind = letters.as_str();
                continue;
            }
            match separator(letter) {
                Some(sign) if letters.clone().next().and_then(digit).is_some() => groups.push((sign, 0)),
                _ => break,
            }
        }
        let power = exponent(behind, groups.len() > 1);
        if let Some((_, rest)) = power {
            behind = rest;
        } else if let Some(rest) = behind.strip_prefix(['.', ',', ':', '/']) {
            // A dash stands for the cents in "1.200,-", "1 200:-" and "1,200/-".
            if rest.starts_with(is_minus) {
                if let Some(sign @ ('.' | ',')) = behind.chars().next() {
                    groups.push((sign, 2));
                    digits.push_str("00");
                }
                behind = rest.trim_start_matches(is_minus);
            } else if behind == "." && groups.len() == 1 {
                behind = rest;
            }
        }
        let (&(last, length), others) = groups.split_last()?;
        let sign = if others.iter().all(|(other, _)| *other != last) {
            sign_of(last)
        } else {
            None
        };
        let may_be_groups = are_thousands(&groups) && !digits.starts_with('0') && power.is_none();
        let (separator, whole, decimals) = match sign {
            Some(sign) if may_be_groups => (Separator::Either(sign), others, 0),
            Some(sign) => (Separator::Certain(sign), others, i32::try_from(length).ok()?),
            None => {
                let sign = sign_of(last).map(DecimalSign::other);
                (
                    sign.map_or(Separator::None, Separator::Certain),
                    groups.as_slice(),
                    0,
                )
            }
        };
        let is_grouped = whole.len() > 1;
        let is_address = groups.len() == 4 && text.parse::<std::net::Ipv4Addr>().is_ok();
        if is_address || (is_grouped && (!are_thousands(whole) || digits.starts_with('0'))) {
            return None;
        }
        let figure = Self {
            digits,
            exponent: power.map_or(0, |(power, _)| power) - decimals,
            is_negative: false,
            separator,
            is_grouped,
            unit: "",
            side: "",
            may_be_name: false,
        };
        Some((figure, behind))
    }

    fn exponent_with(&self, sign: DecimalSign) -> i32 {
        self.exponent
            - if self.separator == Separator::Either(sign) {
                3
            } else {
                0
            }
    }

    /// Here and below, `sign` decides only where the number itself does not.
    pub fn decimals(&self, sign: DecimalSign) -> usize {
        usize::try_from(-self.exponent_with(sign)).unwrap_or(0)
    }

    /// The number in units of its `decimals`th decimal, without further decimals; nothing if it is too large.
    pub fn fixed(&self, sign: DecimalSign, decimals: u8) -> Option<i128> {
        let shift = self.exponent_with(sign) + i32::from(decimals);
        let kept = self
            .digits
            .len()
            .saturating_sub(usize::try_from(-shift).unwrap_or(0));
        let number: i128 = if kept == 0 {
            0
        } else {
            self.digits[..kept].parse().ok()?
        };
        let number = number.checked_mul(10_i128.checked_pow(shift.max(0).unsigned_abs())?)?;
        Some(if self.is_negative { -number } else { number })
    }

    /// Nothing if it is written with decimals, or too large.
    pub fn whole(&self, sign: DecimalSign) -> Option<i64> {
        (self.decimals(sign) == 0).then(|| self.fixed(sign, 0)?.try_into().ok())?
    }

    pub fn is_zero(&self) -> bool {
        self.digits.bytes().all(|digit| digit == b'0')
    }

    pub fn is_in_hundreds(&self) -> bool {
        self.digits.len() == 3 && self.exponent == 0
    }

    pub fn real(&self, sign: DecimalSign) -> Option<f64> {
        let number: f64 = format!("{}e{}", self.digits, self.exponent_with(sign))
            .parse()
            .ok()?;
        number
            .is_finite()
            .then_some(if self.is_negative { 0.0 - number } else { number })
    }
}

/// A decimal digit of any script, in ASCII.
pub fn digit(letter: char) -> Option<char> {
    let code = u32::from(letter);
    let zero = match code {
        ..0x660 => u32::from('0'),
        // The scripts of India have their digits at the same place of their blocks.
        0x900..0xE00 => (code & !0x7F) + 0x66,
        _ => *ZEROS.iter().rfind(|zero| **zero <= code)?,
    };
    char::from_digit(code.checked_sub(zero)?, 10)
}

/// What may stand between digits: a point, a comma, or a space for all that can only separate thousands.
fn separator(letter: char) -> Option<char> {
    match letter {
        '.' | '．' | '٫' => Some('.'),
        ',' | '，' => Some(','),
        _ => (letter.is_whitespace() || matches!(letter, '\'' | '’' | '٬')).then_some(' '),
    }
}

fn sign_of(separator: char) -> Option<DecimalSign> {
    match separator {
        '.' => Some(DecimalSign::Point),
        ',' => Some(DecimalSign::Comma),
        _ => None,
    }
}

/// Whether groups of digits are thousands, or lakhs and crores as in "12,34,567".
fn are_thousands(groups: &[(char, usize)]) -> bool {
    let [(_, first), middle @ .., (separator, 3)] = groups else {
        return false;
    };
    let have = |length: usize| {
        (1..=length).contains(first) && middle.iter().all(|group| *group == (*separator, length))
    };
    have(3) || (*separator == ',' && have(2))
}

/// The exponent with which a text begins, and the rest. "12E3" is more likely a name.
fn exponent(text: &str, has_decimals: bool) -> Option<(i32, &str)> {
    let signed = text.strip_prefix(['e', 'E'])?;
    let unsigned = signed
        .strip_prefix(['+', '-'])
        .or(has_decimals.then_some(signed))?;
    let rest = unsigned.trim_start_matches(|letter: char| letter.is_ascii_digit());
    let power: i32 = signed[..signed.len() - rest.len()].parse().ok()?;
    (-EXPONENT_MAX..=EXPONENT_MAX)
        .contains(&power)
        .then_some((power, rest))
}

/// The text behind an amount without the mark of its side, and that mark.
fn without_side(behind: &str) -> (&str, &str) {
    let marked = behind.trim_end().trim_end_matches('.');
    let rest = marked.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    match &marked[rest.len()..] {
        side @ ("DR" | "Dr" | "dr" | "CR" | "Cr" | "cr") => (rest, side),
        _ => (behind, ""),
    }
}

/// The power of ten of the scale with which a text begins, and the rest.
fn scaled(suffix: &str) -> Option<(i32, &str)> {
    SCALES.iter().find_map(|(scale, power)| {
        let (letters, rest) = suffix.split_at_checked(scale.len())?;
        // "MX$" is a currency.
        (letters.eq_ignore_ascii_case(scale) && !rest.starts_with(char::is_alphabetic))
            .then(|| (*power, rest.trim_start()))
    })
}

/// "kg", "%", "km/h", "kr.", "Mio. €", or nothing.
fn is_unit(suffix: &str) -> bool {
    let word = match suffix.rsplit_once(char::is_whitespace) {
        Some((word, currency)) if is_currency(currency) => word,
        _ => suffix,
    };
    let begins =
        |letter: char| letter.is_alphabetic() || "%‰°℃٪％".contains(letter) || is_currency_sign(letter);
    let is_foreign = |letter: char| {
        letter.is_whitespace()
            || digit(letter).is_some()
            || (letter.is_ascii_punctuation() && !"%$./".contains(letter))
    };
    word.is_empty()
        || (word.starts_with(begins) && word.chars().count() <= UNIT_CHARS_MAX && !word.contains(is_foreign))
}

/// Whether what stands before a number may be a currency in letters. "v1.10" and "AB-12" are names; the Swiss write "CHF-12".
fn is_abbreviation(prefix: &str, before: &str) -> bool {
    let word = prefix.trim_end_matches(['.', '/']);
    let letters = word.chars().count();
    let is_attached = before.ends_with(word);
    let has_hyphen = before
        .strip_suffix('-')
        .is_some_and(|before| before.ends_with(word));
    (1 + usize::from(is_attached)..=CURRENCY_LETTERS_MAX).contains(&letters)
        && word.chars().all(char::is_alphabetic)
        && (!has_hyphen || is_currency(prefix))
}

fn is_minus(letter: char) -> bool {
    matches!(letter, '-' | '−' | '‐'..='—' | '－')
}

/// Programs put marks of the writing direction around amounts.
fn is_blank(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, '\u{200e}' | '\u{200f}' | '\u{61c}')
}
