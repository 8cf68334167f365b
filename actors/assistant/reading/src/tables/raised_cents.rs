//! Prices with raised cents, as web pages show these: "2⁹⁹ €" is 2.99 €. Pure.
//!
//! Exponents and footnote marks are raised as well: "2³² addresses", "€500¹²".

use std::borrow::Cow;

use super::units::{Measure, currency_before, unit_in_front};
use crate::seen::RAISED_DIGITS;

/// Two-digit exponents of ten in amounts of money, as in "$10¹²".
const EXPONENTS: [usize; 4] = [10, 12, 15, 18];
/// Higher numbers are no footnote marks.
const MARK_MAX: usize = 49;

/// What is known of the text around raised digits.
#[derive(Debug, Clone, Copy)]
pub struct Context {
    /// Whether the text is a price, so that it needs no currency.
    pub is_price: bool,
    pub has_marks: bool,
    /// What is written before the decimals.
    pub decimal_sign: char,
}

/// Raised digits with the text on both sides.
struct Raised<'t> {
    before: &'t str,
    digits: &'t str,
    behind: &'t str,
}

impl<'t> Raised<'t> {
    fn all_in(text: &'t str) -> Vec<Self> {
        let mut found = Vec::new();
        let mut end = 0;
        while let Some(at) = text[end..].find(RAISED_DIGITS) {
            let begin = end + at;
            let length = text[begin..].find(|letter: char| !RAISED_DIGITS.contains(&letter));
            end = length.map_or(text.len(), |length| begin + length);
            found.push(Self {
                before: &text[..begin],
                digits: &text[begin..end],
                behind: &text[end..],
            });
        }
        found
    }

    /// The number that two digits are.
    fn two_digits(&self) -> Option<usize> {
        let digit = |letter: char| RAISED_DIGITS.iter().position(|raised| *raised == letter);
        let digits: Vec<usize> = self.digits.chars().filter_map(digit).collect();
        match digits.as_slice() {
            [tens, ones] => Some(10 * tens + ones),
            _ => None,
        }
    }

    /// The text before the digits without a decimal sign: "2" in "2,⁹⁹".
    fn without_sign(&self) -> &'t str {
        self.before.strip_suffix(['.', ',']).unwrap_or(self.before)
    }

    /// The whole number before the digits, behind the text that leads to it.
    fn whole(&self) -> Option<(&'t str, &'t str)> {
        let is_part = |letter: char| letter.is_ascii_digit() || matches!(letter, '.' | ',' | '\'' | '’');
        let text = self.without_sign();
        let before = text.trim_end_matches(is_part);
        let number = &text[before.len()..];
        let mut groups = number.split(|letter: char| !letter.is_ascii_digit());
        let has_first = groups.next().is_some_and(|first| !first.is_empty());
        // "1,299", but not "12.50"
        (has_first && groups.all(|group| group.len() == 3)).then_some((before, number))
    }

    fn cents(&self, context: &Context) -> Option<usize> {
        let cents = self.two_digits()?;
        let (before, number) = self.whole()?;
        let is_exponent = number == "10" && EXPONENTS.contains(&cents);
        let may_be_mark = context.has_marks && (10..=MARK_MAX).contains(&cents);
        // "It costs €200.¹²"
        let ends_clause = self.before.ends_with(['.', ',']);
        let is_price = context.is_price || (!ends_clause && currency_before(before).is_some());
        // Footnote marks stand behind the currency.
        let is_certain = unit_in_front(Measure::Money, self.behind).is_some();
        (!is_exponent && (is_certain || (is_price && !may_be_mark))).then_some(cents)
    }
}

/// Whether raised digits in a text are footnote marks: "12.50¹", or "¹" in front of a note.
pub fn has_marks(text: &str) -> bool {
    Raised::all_in(text).iter().any(|raised| {
        let may_be_cents = raised.two_digits().is_some() && raised.whole().is_some();
        let is_behind_number = raised.before.ends_with(|letter: char| letter.is_ascii_digit());
        let begins_note = raised.before.is_empty() || raised.before.ends_with('\n');
        begins_note || (is_behind_number && !may_be_cents)
    })
}

/// Whether a price has a decimal comma by its other signs: "2,⁹⁹" and "1.299⁰⁰".
pub fn has_decimal_comma(price: &str) -> bool {
    Raised::all_in(price).iter().any(|raised| {
        let whole = if raised.two_digits().is_some() {
            raised.whole()
        } else {
            None
        };
        whole.is_some_and(|(_, number)| number.contains('.') || raised.before.ends_with(','))
    })
}

/// A text with raised cents as decimals.
pub fn written_out<'t>(text: &'t str, context: &Context) -> Cow<'t, str> {
    let mut written = String::new();
    let mut end = 0;
    for raised in Raised::all_in(text) {
        let Some(cents) = raised.cents(context) else {
            continue;
        };
        written.push_str(&text[end..raised.without_sign().len()]);
        written.push_str(&format!("{}{cents:02}", context.decimal_sign));
        end = text.len() - raised.behind.len();
    }
    match end {
        0 => Cow::Borrowed(text),
        _ => Cow::Owned(written + &text[end..]),
    }
}

/// Sentences with raised cents as decimals, where a currency shows that these are cents.
pub fn in_sentences(text: &str) -> Cow<'_, str> {
    if !text.contains(RAISED_DIGITS) {
        return Cow::Borrowed(text);
    }
    let context = Context {
        is_price: false,
        has_marks: has_marks(text),
        decimal_sign: '.',
    };
    written_out(text, &context)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raised_cents_are_decimals() {
        for (text, wanted) in [
            ("Milk: 2⁹⁹ €", "Milk: 2.99 €"),
            ("only €2⁹⁹ a litre", "only €2.99 a litre"),
            ("2,⁰⁵ EUR or 3⁴⁹ €", "2.05 EUR or 3.49 €"),
            ("CHF 1’299⁵⁰", "CHF 1’299.50"),
            ("€40¹ and 9¹² €", "€40¹ and 9.12 €"),
        ] {
            assert_eq!(in_sentences(text), wanted);
        }
    }

    #[test]
    fn exponents_and_footnote_marks_are_no_cents() {
        for text in [
            "10⁹ grains",
            "a debt of $10¹²",
            "85 m² for €900",
            "2³² addresses",
            "€12.50¹²",
            "€40¹ and €500¹²",
            "It costs €200.¹²",
            "€500¹²\n¹² without VAT",
        ] {
            assert_eq!(in_sentences(text), text);
        }
    }

    #[test]
    fn prices_need_no_currency() {
        let context = Context {
            is_price: true,
            has_marks: false,
            decimal_sign: ',',
        };
        assert_eq!(written_out("1.299⁰⁰", &context), "1.299,00");
        assert!(has_decimal_comma("1.299⁰⁰") && has_decimal_comma("2,⁹⁹") && !has_decimal_comma("2⁹⁹"));
    }
}
