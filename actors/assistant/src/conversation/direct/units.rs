//! Conversions between everyday units: "10 km in miles", "how many minutes are in 3.5 hours?" `stated`: measures of statements; `money`: amounts of
//! money.

mod money;
mod stated;

use std::sync::LazyLock;

use regex::Regex;

use super::sums;
use crate::router::planner::rules::moment::number_word;
use troupe_models::pattern::constant;

/// What a unit measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Quantity {
    Length,
    Weight,
    Volume,
    Duration,
    Speed,
    Data,
}

/// A quantity, how many of its base units this one is, and the unit's names without the "s" of the plural.
type Unit = (Quantity, f64, &'static [&'static str]);

const UNITS: &[Unit] = &[
    (Quantity::Length, 0.001, &["mm", "millimetre", "millimeter"]),
    (Quantity::Length, 0.01, &["cm", "centimetre", "centimeter"]),
    (Quantity::Length, 1.0, &["m", "metre", "meter"]),
    (Quantity::Length, 1_000.0, &["km", "kilometre", "kilometer"]),
    (Quantity::Length, 0.0254, &["inch", "inche"]),
    (Quantity::Length, 0.3048, &["ft", "foot", "feet"]),
    (Quantity::Length, 0.9144, &["yd", "yard"]),
    (Quantity::Length, 1_609.344, &["mi", "mile"]),
    (Quantity::Weight, 1.0, &["g", "gram", "gramme"]),
    (
        Quantity::Weight,
        1_000.0,
        &["kg", "kilo", "kilogram", "kilogramme"],
    ),
    (Quantity::Weight, 1_000_000.0, &["t", "ton", "tonne"]),
    (Quantity::Weight, 28.349_523_125, &["oz", "ounce"]),
    (Quantity::Weight, 453.592_37, &["lb", "pound"]),
    (Quantity::Weight, 6_350.293_18, &["stone"]),
    (Quantity::Volume, 0.001, &["ml", "millilitre", "milliliter"]),
    (Quantity::Volume, 1.0, &["l", "litre", "liter"]),
    (Quantity::Volume, 0.01, &["cl", "centilitre", "centiliter"]),
    (Quantity::Volume, 0.1, &["dl", "decilitre", "deciliter"]),
    (Quantity::Volume, 0.004_928_921_594, &["tsp", "teaspoon"]),
    (Quantity::Volume, 0.014_786_764_782, &["tbsp", "tablespoon"]),
    (Quantity::Volume, 0.236_588_236_5, &["cup"]),
    (Quantity::Volume, 0.473_176_473, &["pint"]),
    (Quantity::Volume, 0.946_352_946, &["quart"]),
    (Quantity::Volume, 3.785_411_784, &["gal", "gallon"]),
    (Quantity::Duration, 1.0, &["sec", "second"]),
    (Quantity::Duration, 60.0, &["min", "minute"]),
    (Quantity::Duration, 3_600.0, &["h", "hr", "hour"]),
    (Quantity::Duration, 86_400.0, &["day"]),
    (Quantity::Duration, 604_800.0, &["week"]),
    (Quantity::Duration, 2_628_000.0, &["month"]),
    (Quantity::Duration, 31_536_000.0, &["year"]),
    (Quantity::Speed, 1.0, &["km/h", "kmh", "kph"]),
    (Quantity::Speed, 1.609_344, &["mph"]),
    (Quantity::Speed, 3.6, &["m/s"]),
    (Quantity::Data, 1.0, &["kb", "kilobyte"]),
    (Quantity::Data, 1_000.0, &["mb", "megabyte"]),
    (Quantity::Data, 1_000_000.0, &["gb", "gigabyte"]),
    (Quantity::Data, 1_000_000_000.0, &["tb", "terabyte"]),
];
/// The scale that "70 degrees" has is the one that is not asked for.
const DEGREES: &str = "degree";
const CELSIUS: &[&str] = &["c", "°c", "celsiu", "degrees c", "degrees celsiu"];
const FAHRENHEIT: &[&str] = &["f", "°f", "fahrenheit", "degrees f", "degrees fahrenheit"];

/// "10 km in miles"
static VALUE_FIRST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:what(?:'s|’s| is| are)|how (?:cold|far|fast|heavy|hot|long|many|much|tall|warm) (?:is|are)|convert)\s+)?(-?[\d.,]+|[a-z]+)\s*((?:degrees? )?[a-z°/]+)\s+(?:in|to|into|as)\s+((?:degrees? )?[a-z°/]+)$",
    )
});
/// "how many minutes are in 3.5 hours"
static UNIT_FIRST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:how many )?([a-z/]+) (?:(?:are|is) )?(?:there )?(?:in|make|makes|is|are) (-?[\d.,]+|[a-z]+)\s*([a-z/]+)$",
    )
});

/// "5 ft 11 to cm"
static FEET_AND_INCHES: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:(?:what(?:'s|’s| is)|how (?:much|tall) is|convert)\s+)?(\d+)\s*(?:ft|feet|foot|'|’)\s*(\d+(?:\.\d+)?)\s*(?:inches|inch|in|"|”)?\s+(?:in|to|into|as)\s+([a-z]+)$"#,
    )
});

/// "3 and a half cups"
static HALF: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(\d+) and a half\b"));
/// "3 cups *of milk*"
static CONTENT: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\b(\d+(?:[.,]\d+)*\s?[a-z]+) of \p{L}+( (?:as|in|into|to) |$)"));
/// "half of 500 g"
static SHARE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)^(.+ of \d+(?:[.,]\d+)*)\s?([a-z]+)$"));
/// "72 kg = 158.73 pounds"
static RESULT: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^([\d.,]+) ([a-z°/ ]+) = −?[\d.,]+ ([a-z°/ ]+)$"));
/// "and in stone?"
static OTHER_UNIT: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^(?:(?:and|how about|or|what about) )*(?:in|into|to) ((?:degrees? )?[a-z°/]+)$")
});
/// "and 10?"
static OTHER_VALUE: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^(?:(?:and|how about|or|what about) )+(-?\d[\d.,]*)(?:\s?((?:degrees? )?[a-z°/]+))?$")
});

/// The previous quantity in another unit, or another quantity in the same units.
pub fn continued(message: &str, previous_answer: &str) -> Option<String> {
    let message = message.trim().trim_end_matches(['?', '!', '.', ' ']);
    let Some(result) = RESULT.captures(previous_answer) else {
        return stated::of_answer(message, previous_answer);
    };
    let (value, from, to) = (&result[1], &result[2], &result[3]);
    let other = OTHER_UNIT.captures(message).and_then(|other| other.get(1));
    if let Some(unit) = other
        .map(|unit| unit.as_str())
        .or_else(|| stated::asked_alone(message))
    {
        return in_unit(&format!("{value} {from} in {unit}"));
    }
    let other = OTHER_VALUE.captures(message)?;
    let from = other.get(2).map_or(from, |unit| unit.as_str());
    in_unit(&format!("{} {from} in {to}", &other[1]))
}

/// The quantity in the other unit, if the message asks for that and nothing else.
pub fn answer(message: &str) -> Option<String> {
    let question = message.trim().trim_end_matches(['?', '!', '.', ' ']);
    stated::answer(question)
        .or_else(|| in_unit(question))
        .or_else(|| share(question))
        .or_else(|| money::answer(question))
}

/// Whether a message asks for another unit of a measure that it does not name: "what's that in celsius?"
pub fn asks_for_unit(message: &str) -> bool {
    let message = message.trim().trim_end_matches(['?', '!', '.', ' ']);
    stated::asked_alone(message).is_some_and(|unit| names_unit(unit) || sums::is_currency(unit))
}

/// The request to convert the amount of a statement, for tools that know the rate: "convert 80 euros to dollars".
pub fn money_request(message: &str) -> Option<String> {
    money::request(message.trim().trim_end_matches(['?', '!', '.', ' ']))
}

/// A value in the unit that the name of a column has: 7.1 for 7100 g in "weight kg". A name without a unit leaves the value as it is. Nothing for
/// words that are no units, and for units of different quantities.
pub fn in_unit_of(name: &str, value: f64, unit: &str) -> Option<f64> {
    let is_unit = |name: &str| {
        let name = singular(name);
        UNITS.iter().any(|(_, _, names)| names.contains(&name.as_str()))
    };
    let own = name.split(' ').find(|part| is_unit(part));
    match own.filter(|_| is_unit(unit)) {
        Some(own) if singular(own) == singular(unit) => Some(value),
        Some(own) => Some(rounded(converted(value, unit, own)?)),
        None => is_unit(unit).then_some(value),
    }
}

/// A part of a quantity.
fn share(question: &str) -> Option<String> {
    let found = SHARE.captures(question)?;
    let unit = singular(&found[2]);
    let is_unit = UNITS.iter().any(|(_, _, names)| names.contains(&unit.as_str()));
    let sum = sums::answer(&found[1]).filter(|sum| is_unit && sum.contains(" = ") && !sum.contains(". "))?;
    Some(format!("{sum} {}", &found[2]))
}

fn in_unit(question: &str) -> Option<String> {
    let question = HALF.replace(question, "${1}.5");
    let question = &*CONTENT.replace(&question, "$1$2");
    if let Some(found) = FEET_AND_INCHES.captures(question) {
        let (feet, inches, to) = (&found[1], &found[2], &found[3]);
        let whole: f64 = feet.parse().ok()?;
        let rest: f64 = inches.parse().ok()?;
        let converted = rounded(converted(12.0 * whole + rest, "inches", to)?);
        return Some(format!(
            "{feet} ft {inches} in = {} {to}",
            sums::number(converted)
        ));
    }
    let (value, from, to) = if let Some(found) = VALUE_FIRST.captures(question) {
        (found.get(1)?, found.get(2)?, found.get(3)?)
    } else {
        let found = UNIT_FIRST.captures(question)?;
        (found.get(2)?, found.get(3)?, found.get(1)?)
    };
    let (value, from, to) = (number(value.as_str())?, from.as_str(), to.as_str());
    let converted = converted(value, from, to)?;
    Some(format!(
        "{} {from} = {} {to}",
        sums::number(value),
        sums::number(rounded(converted))
    ))
}

/// Whether a word, or "degrees celsius", is a unit.
fn names_unit(name: &str) -> bool {
    let name = singular(name);
    let mut groups = UNITS
        .iter()
        .map(|(_, _, names)| *names)
        .chain([CELSIUS, FAHRENHEIT]);
    name == DEGREES || groups.any(|names| names.contains(&name.as_str()))
}

/// Five digits are enough, and hide what is lost in the conversion.
fn rounded(value: f64) -> f64 {
    let digits = 4 - value.abs().max(1.0).log10().floor() as i32;
    let scale = 10_f64.powi(digits.max(0));
    (value * scale).round() / scale
}

fn converted(value: f64, from: &str, to: &str) -> Option<f64> {
    let (from, to) = (singular(from), singular(to));
    let is_one_of = |names: &[&str], name: &String| names.contains(&name.as_str());
    let is_on = |scale: &[&str]| is_one_of(scale, &from) || from == DEGREES;
    if is_on(CELSIUS) && is_one_of(FAHRENHEIT, &to) {
        return Some(value * 9.0 / 5.0 + 32.0);
    }
    if is_on(FAHRENHEIT) && is_one_of(CELSIUS, &to) {
        return Some((value - 32.0) * 5.0 / 9.0);
    }
    let unit = |name: &String| UNITS.iter().find(|(_, _, names)| is_one_of(names, name));
    let ((of, size, _), (wanted, wanted_size, _)) = (unit(&from)?, unit(&to)?);
    (of == wanted).then(|| value * size / wanted_size)
}

fn singular(name: &str) -> String {
    let name = name.to_lowercase();
    let name = match name.len() {
        0..=2 => name,
        _ => name.strip_suffix('s').map(str::to_owned).unwrap_or(name),
    };
    spelled(&name).map(str::to_owned).unwrap_or(name)
}

/// The unit that a name with one wrong letter means: "farenheit", "celcius". Nothing if it may be another one.
fn spelled(name: &str) -> Option<&'static str> {
    /// Shorter names are too near to other words.
    const LETTERS_MIN: usize = 6;
    let groups = UNITS
        .iter()
        .map(|(_, _, names)| *names)
        .chain([CELSIUS, FAHRENHEIT]);
    if name.len() < LETTERS_MIN || groups.clone().any(|names| names.contains(&name)) {
        return None;
    }
    let is_near =
        |known: &&&'static str| known.len() >= LETTERS_MIN && strsim::osa_distance(known, name) == 1;
    let mut near = groups.filter_map(|names| names.iter().find(is_near).copied());
    let meant = near.next()?;
    near.next().is_none().then_some(meant)
}

fn number(text: &str) -> Option<f64> {
    match text.to_lowercase().as_str() {
        "a" | "an" => Some(1.0),
        word if word.starts_with(char::is_alphabetic) => Some(number_word(word)? as f64),
        digits => sums::written_number(digits),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_converted() {
        for (message, answered) in [
            ("convert 10 km to miles", Some("10 km = 6.2137 miles")),
            (
                "How many minutes are in 3.5 hours?",
                Some("3.5 hours = 210 minutes"),
            ),
            ("what's 5 feet in cm", Some("5 feet = 152.4 cm")),
            ("convert 5 ft 11 to cm", Some("5 ft 11 in = 180.34 cm")),
            ("5'11\" in cm", Some("5 ft 11 in = 180.34 cm")),
            ("kilos in 150 pounds", Some("150 pounds = 68.039 kilos")),
            ("how many kilos is 150 pounds?", Some("150 pounds = 68.039 kilos")),
            ("a pound in grams", Some("1 pound = 453.59 grams")),
            ("how many inches in a foot?", Some("1 foot = 12 inches")),
            ("100°F in °C", Some("100 °F = 37.778 °C")),
            (
                "20 degrees celsius to fahrenheit",
                Some("20 degrees celsius = 68 fahrenheit"),
            ),
            ("two weeks in days", Some("2 weeks = 14 days")),
            ("how many days in a year?", Some("1 year = 365 days")),
            ("how many months are in 2 years", Some("2 years = 24 months")),
            ("how tall is 180 cm in inches?", Some("180 cm = 70.866 inches")),
            ("100 farenheit in celcius", Some("100 farenheit = 37.778 celcius")),
            ("5 kilometrs in miles", Some("5 kilometrs = 3.1069 miles")),
            (
                "I am 6 foot 1, what is that in cm?",
                Some("6 ft 1 in = 185.42 cm"),
            ),
            (
                "the bag weighs 23 kg, how many pounds is that",
                Some("23 kg = 50.706 pounds"),
            ),
            ("2 and a half hours in minutes", Some("2.5 hours = 150 minutes")),
            ("whats 1/4 of 600g", Some("1 ÷ 4 × 600 = 150 g")),
            ("half of 3 litres", Some("0.5 × 3 = 1.5 litres")),
            ("7,5 km in miles", Some("7.5 km = 4.6603 miles")),
            ("26 miles is how many km?", Some("26 miles = 41.843 km")),
            ("2 cups of milk in ml", Some("2 cups = 473.18 ml")),
            (
                "how many ml are in 3 tablespoons of oil",
                Some("3 tablespoons = 44.36 ml"),
            ),
            (
                "what's 70 degrees in celsius?",
                Some("70 degrees = 21.111 celsius"),
            ),
            ("3 cups of flour in grams", None),
            ("a list of 3 days", None),
            ("half of 3 files", None),
            ("she's 12 km, what's that in hours?", None),
            (
                "the card says 2.5 stone, how much is that in kg?",
                Some("2.5 stone = 15.876 kg"),
            ),
            ("how long is the film in minutes?", None),
            ("10 km in euros", None),
            ("5 kg in miles", None),
            ("3 pm in London", None),
            ("how many files are in a folder", None),
            ("100 pounds in euros", None),
        ] {
            assert_eq!(answer(message).as_deref(), answered, "{message}");
        }
    }

    #[test]
    fn a_value_gets_the_unit_of_its_column() {
        for (name, value, unit, wanted) in [
            ("weight kg", 7.1, "kg", Some(7.1)),
            ("weight kg", 7_100.0, "g", Some(7.1)),
            ("weight", 7.1, "kilos", Some(7.1)),
            ("length cm", 1.2, "metres", Some(120.0)),
            ("weight kg", 2.0, "hours", None),
            ("price", 3.0, "boxes", None),
        ] {
            assert_eq!(in_unit_of(name, value, unit), wanted, "{value} {unit}");
        }
    }

    #[test]
    fn a_conversion_continues_with_another_unit_or_value() {
        let previous = "3 miles = 4.828 km";
        for (message, answered) in [
            ("and in metres?", Some("3 miles = 4828 metres")),
            ("what about 5?", Some("5 miles = 8.0467 km")),
            ("and 2 yards", Some("2 yards = 0.0018 km")),
            ("and in Paris?", None),
            ("and tomorrow?", None),
            ("and 5 files", None),
        ] {
            assert_eq!(continued(message, previous).as_deref(), answered, "{message}");
        }
        assert_eq!(
            continued("what's that in yards?", previous).as_deref(),
            Some("3 miles = 5280 yards")
        );
        assert_eq!(
            continued("what's that in fahrenheit?", "It is 20 °C in Oslo.").as_deref(),
            Some("20 °C = 68 fahrenheit")
        );
        assert_eq!(continued("and in metres?", "It is 08:14 in Tokyo."), None);
        assert_eq!(continued("and 5?", "12 × 12 = 144"), None);
    }
}
