//! Places → time zones: the names of the IANA database ("Tokyo" is in `Asia/Tokyo`), a table of larger cities and of
//! countries with one zone that the database does not name, and the usual abbreviations.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

/// Cities that have no zone of their own name, and countries with a single zone (or one that nearly all live in).
const TABLE: &str = include_str!("places.txt");

/// The regions whose zones are named after places. The rest (`Etc`, `US`, `Brazil`, …) are aliases.
const REGIONS: [&str; 9] = [
    "Africa",
    "America",
    "Antarctica",
    "Asia",
    "Atlantic",
    "Australia",
    "Europe",
    "Indian",
    "Pacific",
];

/// Places whose names are common words: only taken where they are capitalised.
const COMMON_WORDS: &[&str] = &[
    "center",
    "chad",
    "cuba",
    "jersey",
    "jordan",
    "mobile",
    "nice",
    "nome",
    "orange",
    "reading",
    "resolute",
    "reunion",
    "roma",
    "split",
    "troll",
    "turkey",
    "us",
    "georgia",
    "casey",
    "davis",
    "bath",
    "cork",
    "lima",
    "male",
    "niger",
    "mali",
    "guinea",
    "china",
    "louisville",
    "vincennes",
    "knox",
    "marengo",
    "petersburg",
    "thule",
];

/// Islands whose zones leave out the word "island". Without it, the names mean something else.
const ISLANDS: &[&str] = &["christmas", "easter", "midway", "norfolk", "wake"];

/// Longest place name, in words.
const WORDS_MAX: usize = 4;

/// Zones by place, both in lower case with single spaces.
static ZONES: LazyLock<HashMap<String, String>> = LazyLock::new(|| {
    let mut zones = HashMap::new();
    for name in jiff::tz::db().available() {
        let name = name.as_str();
        let Some((region, rest)) = name.split_once('/') else {
            continue;
        };
        if !REGIONS.contains(&region) {
            continue;
        }
        let place = rest
            .rsplit('/')
            .next()
            .unwrap_or(rest)
            .replace('_', " ")
            .to_lowercase();
        let place = if ISLANDS.contains(&place.as_str()) {
            format!("{place} island")
        } else {
            place
        };
        zones.entry(place).or_insert_with(|| name.to_owned());
    }
    for line in TABLE.lines().filter(|line| !line.starts_with('#')) {
        let Some((zone, places)) = line.split_once(':') else {
            continue;
        };
        for place in places.split(',').map(str::trim).filter(|place| !place.is_empty()) {
            zones.insert(place.to_lowercase(), zone.trim().to_owned());
        }
    }
    zones
});

/// A place in a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedPlace {
    /// Where its name stands.
    pub span: Range<usize>,
    /// Its name, as written.
    pub name: String,
    /// Its time zone, as the IANA database names it.
    pub zone: String,
}

/// The places in a question, in order.
pub fn places(question: &str) -> Vec<NamedPlace> {
    let words = word_spans(question);
    let mut found = Vec::new();
    let mut at = 0;
    while at < words.len() {
        match place_at(question, &words[at..]) {
            Some((place, words_taken)) => {
                found.push(place);
                at += words_taken;
            }
            None => at += 1,
        }
    }
    found
}

/// The zone that an IANA name or a place stands for.
pub fn zone_of(text: &str) -> Option<String> {
    let text = text.trim();
    if let Some(zone) = iana_name(text) {
        return Some(zone);
    }
    ZONES.get(&text.to_lowercase()).cloned()
}

fn place_at(question: &str, words: &[Range<usize>]) -> Option<(NamedPlace, usize)> {
    let first = words.first()?;
    (1..=WORDS_MAX.min(words.len())).rev().find_map(|length| {
        let span = first.start..words[length - 1].end;
        let name = &question[span.clone()];
        // "in la?", but not "la la la"
        let ends_like_place = || {
            let before = &question[..span.start];
            let after = &question[span.end..];
            before.ends_with(" in ") && !after.contains(char::is_alphanumeric)
        };
        let zone = iana_name(name).or_else(|| named_place(name, ends_like_place))?;
        Some((
            NamedPlace {
                span,
                name: name.to_owned(),
                zone,
            },
            length,
        ))
    })
}

fn named_place(name: &str, ends_like_place: impl FnOnce() -> bool) -> Option<String> {
    let lower = name.to_lowercase();
    let is_common = COMMON_WORDS.contains(&lower.as_str());
    if is_common && !name.starts_with(char::is_uppercase) {
        return None;
    }
    // Most abbreviations need capitals: "IST" is a zone, "ist" is a typing error.
    let is_short = lower.len() <= 4 && !lower.contains(' ');
    let zone = ZONES.get(&lower)?;
    let is_abbreviation = is_short && ABBREVIATIONS.contains(&lower.as_str());
    let is_meant = || {
        name.chars().all(char::is_uppercase) || UNMISTAKABLE.contains(&lower.as_str()) || ends_like_place()
    };
    (!is_abbreviation || is_meant()).then(|| zone.clone())
}

/// Abbreviations that are no words, so that people write them in lower case.
const UNMISTAKABLE: &[&str] = &[
    "aest", "cest", "edt", "gmt", "jst", "nyc", "nzst", "pdt", "pst", "uae", "uk", "utc",
];

const ABBREVIATIONS: &[&str] = &[
    "aest", "bst", "cest", "cet", "cst", "edt", "eest", "eet", "est", "gmt", "hst", "ist", "jst", "kst",
    "la", "msk", "mst", "nyc", "nzst", "pdt", "pst", "sf", "sgt", "uae", "uk", "us", "utc", "wet", "dc",
];

/// `europe/paris` → `Europe/Paris`, if there is such a zone.
fn iana_name(text: &str) -> Option<String> {
    if !text.contains('/') || text.len() > 64 {
        return None;
    }
    let zone = jiff::tz::TimeZone::get(text).ok()?;
    zone.iana_name().map(str::to_owned)
}

/// Words, where a slash, an underscore or a hyphen within is part of the word (`America/New_York`).
fn word_spans(text: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut begin = None;
    for (at, c) in text.char_indices() {
        let is_within = c.is_alphabetic() || matches!(c, '/' | '_' | '-' | '\'');
        match (is_within, begin) {
            (true, None) if c.is_alphabetic() => begin = Some(at),
            (false, Some(start)) => {
                spans.push(trimmed(text, start..at));
                begin = None;
            }
            _ => {}
        }
    }
    if let Some(start) = begin {
        spans.push(trimmed(text, start..text.len()));
    }
    spans
}

/// Without a possessive 's and without a trailing hyphen or slash.
fn trimmed(text: &str, span: Range<usize>) -> Range<usize> {
    let word = &text[span.clone()];
    let word = word
        .strip_suffix("'s")
        .unwrap_or(word)
        .trim_end_matches(['/', '-', '_', '\'']);
    span.start..span.start + word.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn zones(question: &str) -> Vec<String> {
        places(question).into_iter().map(|place| place.zone).collect()
    }

    #[test]
    fn finds_places_by_many_names() {
        assert_eq!(zones("what time is it in Tokyo?"), ["Asia/Tokyo"]);
        assert_eq!(zones("what time is it in tokyo"), ["Asia/Tokyo"]);
        assert_eq!(
            zones("convert 3 pm New York to London"),
            ["America/New_York", "Europe/London"]
        );
        assert_eq!(
            zones("is it late in San Francisco, or in Munich?"),
            ["America/Los_Angeles", "Europe/Berlin"]
        );
        assert_eq!(zones("the time in Europe/Paris and UTC"), ["Europe/Paris", "UTC"]);
        assert_eq!(zones("Tokyo's morning in Japan"), ["Asia/Tokyo", "Asia/Tokyo"]);
        assert_eq!(zones("time in nyc please"), ["America/New_York"]);
        assert_eq!(zones("what time is it in la?"), ["America/Los_Angeles"]);
    }

    #[test]
    fn leaves_common_words_alone() {
        assert_eq!(
            zones("a nice reading of the mobile la la la"),
            Vec::<String>::new()
        );
        assert_eq!(zones("the weather in Nice"), ["Europe/Paris"]);
        assert_eq!(zones("a present for Christmas or Easter"), Vec::<String>::new());
        assert_eq!(zones("the time on Christmas Island"), ["Indian/Christmas"]);
    }

    #[test]
    fn every_zone_of_the_table_exists() {
        for zone in TABLE
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.split_once(':'))
        {
            assert!(
                jiff::tz::TimeZone::get(zone.0.trim()).is_ok(),
                "{} is no zone",
                zone.0
            );
        }
    }
}
