//! Calls of `calculate`, and their results as people write them.

use troupe_router::responder::ReadCall;
use troupe_tools::results;

use super::reading::in_periods;
use crate::asking::Ask;
use crate::matcher::values;

/// How answers write what fend reads otherwise. Its `%` would stay in the result.
const SIGNS: [(&str, &str); 8] = [
    (" % of ", " / 100 * "),
    (" %", " / 100"),
    ("×", "*"),
    ("÷", "/"),
    ("−", "-"),
    ("²", "^2"),
    ("³", "^3"),
    ("US ", ""),
];
const CENT_DECIMALS: usize = 2;
/// Digits of a converted amount or a percentage.
const SIGNIFICANT_DIGITS: usize = 5;

pub struct Figure {
    pub number: String,
    pub is_exact: bool,
    pub source: ReadCall,
}

pub async fn converted(ask: &Ask<'_>, expression: &str, from: &str, to: &str) -> Result<Figure, String> {
    let amount = format!("({expression})");
    if let Some(periods) = in_periods(&amount, from, to, &ask.sentence.now) {
        return calculated(ask, &periods, false).await;
    }
    let expression = format!("({amount} {from}) to {to}");
    match calculated(ask, &expression, true).await {
        // Beside a volume, ounces are fluid ounces.
        Err(_) if expression.contains("ounces") => {
            calculated(ask, &expression.replace("ounces", "floz"), true).await
        }
        result => result,
    }
}

/// The result of an expression, or why it has none.
pub async fn calculated(ask: &Ask<'_>, expression: &str, has_unit: bool) -> Result<Figure, String> {
    let expression = SIGNS.iter().fold(expression.to_owned(), |text, (sign, read)| {
        text.replace(sign, read)
    });
    let source = ask.tools.node.calculate(&expression).await;
    if results::is_error(&source.result) {
        return Err(source.text().split(". ").next().unwrap_or_default().to_owned());
    }
    let text = source.text().trim_start_matches("approx. ");
    let number = text
        .split_once(' ')
        .filter(|_| has_unit)
        .map_or(text, |(number, _)| number);
    let number = values::number(number).ok_or("the result is not a plain number")?;
    Ok(Figure {
        number,
        is_exact: text == source.text(),
        source,
    })
}

impl Figure {
    pub fn in_cents(&self) -> String {
        let cents = rounded(&self.number, CENT_DECIMALS);
        match cents.split_once('.') {
            Some((_, decimals)) if decimals.len() < CENT_DECIMALS => cents + "0",
            None if cents.trim_start_matches('-') == "0" => self.shortened(),
            _ => cents,
        }
    }

    pub fn shortened(&self) -> String {
        let digits = self.number.trim_start_matches('-');
        let decimals = match digits.split_once('.') {
            Some(("0", decimals)) => {
                SIGNIFICANT_DIGITS + decimals.len() - decimals.trim_start_matches('0').len()
            }
            Some((whole, _)) => SIGNIFICANT_DIGITS.saturating_sub(whole.len()),
            None => 0,
        };
        rounded(&self.number, decimals.max(CENT_DECIMALS))
    }
}

/// Half up, and without zeros at the end.
fn rounded(number: &str, decimals: usize) -> String {
    let (sign, digits) = number
        .strip_prefix('-')
        .map_or(("", number), |digits| ("-", digits));
    let cut = digits.split_once('.').and_then(|(whole, fraction)| {
        let (kept, dropped) = fraction.split_at_checked(decimals)?;
        format!("{whole}{kept}")
            .parse::<u128>()
            .ok()?
            .checked_add(u128::from(dropped >= "5"))
    });
    cut.map_or(number.to_owned(), |cut| {
        let digits = format!("{cut:0>width$}", width = decimals + 1);
        let (whole, fraction) = digits.split_at(digits.len() - decimals);
        format!("{sign}{whole}.{}", fraction.trim_end_matches('0'))
            .trim_end_matches('.')
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn numbers_are_rounded_half_up() {
        let numbers = ["144.585", "9.996", "-0.125", "0.004", "12.5", "100", "100.001"];
        let rounded = numbers.map(|number| super::rounded(number, 2));
        assert_eq!(rounded, ["144.59", "10", "-0.13", "0", "12.5", "100", "100"]);
    }
}
