//! Units and currencies by their names, in tables and in texts. Pure.

/// What a unit measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Measure {
    Money,
    Share,
    Weight,
    Length,
    Area,
    Time,
    Volume,
}

/// Units of tables and texts, each with all its names.
const UNITS: &[(Measure, &str)] = &[
    (Measure::Money, "€ eur euro euros"),
    (Measure::Money, "$ usd dollar dollars"),
    (Measure::Money, "£ gbp pound pounds"),
    (Measure::Money, "chf franc francs"),
    (Measure::Money, "¥ jpy yen"),
    (Measure::Share, "% percent"),
    (Measure::Weight, "kg kilo kilos kilogram kilograms"),
    (Measure::Weight, "g gram grams"),
    (Measure::Weight, "t ton tons tonne tonnes"),
    (Measure::Length, "km kilometre kilometres kilometer kilometers"),
    (Measure::Length, "m metre metres meter meters"),
    (
        Measure::Length,
        "cm centimetre centimetres centimeter centimeters",
    ),
    (Measure::Time, "h hour hours"),
    (Measure::Time, "min minute minutes"),
    (Measure::Time, "s second seconds"),
    (Measure::Time, "day days"),
    (Measure::Time, "week weeks"),
    (Measure::Time, "month months"),
    (Measure::Time, "year years"),
    (Measure::Volume, "l litre litres liter liters"),
    (
        Measure::Volume,
        "ml millilitre millilitres milliliter milliliters",
    ),
    (Measure::Volume, "m³ m3 cbm"),
    (Measure::Area, "m² m2 sqm qm"),
    (Measure::Area, "ft² ft2 sqft"),
    (Measure::Area, "ha hectare hectares"),
    (Measure::Area, "acre acres"),
];
/// Units that are recognised in texts only.
const OF_TEXTS: &[(Measure, &str)] = &[
    (Measure::Money, "₹ inr rupee rupees"),
    (Measure::Money, "dkk nok sek krone kroner krona kronor"),
    (Measure::Money, "pln zloty"),
    (Measure::Weight, "lb lbs"),
    (Measure::Length, "mm"),
    (Measure::Length, "ft feet foot"),
];

pub fn is_currency_sign(letter: char) -> bool {
    matches!(letter, '$' | '¢'..='¥' | '֏' | '؋' | '৳' | '฿' | '៛' | '\u{20a0}'..='\u{20cf}' | '﷼' | '＄' | '￠' | '￡' | '￥' | '￦')
}

/// Whether a unit is written as currencies are: "€", "R$", "$US" or "NZD".
pub fn is_currency(unit: &str) -> bool {
    let mut signs = unit
        .trim_matches(|letter: char| letter.is_ascii_alphabetic())
        .chars();
    match (signs.next(), signs.next()) {
        (Some(sign), None) => is_currency_sign(sign) && unit.len() <= sign.len_utf8() + 3,
        (None, _) => unit.len() == 3 && unit.bytes().all(|byte| byte.is_ascii_uppercase()),
        _ => false,
    }
}

/// Whether a unit is a currency for certain. "PVC" is only written like one.
pub fn is_known_currency(unit: &str) -> bool {
    is_currency(unit) && (unit.contains(is_currency_sign) || currency_before(unit).is_some())
}

/// Whether two units are one: "€" and "EUR", "day" and "days". Many currencies have the signs "$" and "¥", or are called "kroner".
pub fn are_same(one: &str, other: &str) -> bool {
    if one == other || [one, other].iter().any(|unit| matches!(*unit, "" | "$" | "¥")) {
        return one == other;
    }
    // "M" is not "m".
    let [one, other] = [one, other].map(|unit| {
        if unit.len() > 2 {
            unit.to_lowercase()
        } else {
            unit.to_owned()
        }
    });
    UNITS
        .iter()
        .any(|(_, names)| is_name(names, &one) && is_name(names, &other))
}

/// Whether the name of a column has hours as its unit. A column "Hour" has times of day.
pub fn names_hours(name: &str) -> bool {
    let mut words = name.split(|letter: char| !letter.is_alphabetic());
    words.any(|word| word == "h" || word.eq_ignore_ascii_case("hours"))
}

fn is_name(names: &str, word: &str) -> bool {
    names.split(' ').any(|name| name == word)
}

/// The names of the unit that a word in lower case names in a text, if it measures this.
fn names_of(measure: Measure, word: &str) -> Option<&'static str> {
    let mut units = UNITS.iter().chain(OF_TEXTS);
    let found = units.find(|(other, names)| *other == measure && is_name(names, word));
    found.map(|(_, names)| *names)
}

/// The unit with which a text begins, by its names.
pub fn unit_in_front(measure: Measure, text: &str) -> Option<&'static str> {
    names_of(measure, &first_word(text))
}

/// The currency in front of a number, by its names: "€40", "EUR 40".
pub fn currency_before(text: &str) -> Option<&'static str> {
    let text = text.trim_end();
    let code = text.rsplit(|letter: char| !letter.is_alphabetic()).next();
    let code = code.filter(|code| code.len() == 3 && code.bytes().all(|letter| letter.is_ascii_uppercase()));
    if let Some(code) = code {
        return names_of(Measure::Money, &code.to_lowercase());
    }
    let sign = text.chars().next_back().filter(|sign| !sign.is_alphanumeric())?;
    names_of(Measure::Money, &sign.to_string())
}

/// The letters or the sign with which a text begins, in lower case.
pub fn first_word(text: &str) -> String {
    let text = text.trim_start();
    let word: String = text.chars().take_while(|letter| letter.is_alphabetic()).collect();
    if word.is_empty() {
        text.chars().take(1).collect()
    } else {
        word.to_lowercase()
    }
}
