//! Holidays and other days with a name: those with a fixed date, those that move with Easter, and those on a weekday of a month. Pure.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use jiff::ToSpan;
use jiff::civil::{Date, Weekday};

use super::phrases;

/// Most words of a name: "first Sunday of Advent".
const NAME_WORDS_MAX: usize = 4;

/// Most years between two days with a name: 29 February.
const YEARS_APART_MAX: i16 = 8;

/// Days with the same date each year: names, month and day. Names are in lower case without apostrophes. "Day" may follow them.
const FIXED: &[(&[&str], i8, i8)] = &[
    (&["new year", "new years"], 1, 1),
    (&["epiphany", "twelfth night"], 1, 6),
    (&["burns night"], 1, 25),
    (&["groundhog day"], 2, 2),
    (&["saint valentines", "st valentines", "valentines"], 2, 14),
    (&["leap day"], 2, 29),
    (&["saint davids", "st davids"], 3, 1),
    (&["international womens day", "womens day"], 3, 8),
    (&["pi day"], 3, 14),
    (&["saint patricks", "st paddys", "st patricks"], 3, 17),
    (&["april fool", "april fools"], 4, 1),
    (&["earth day"], 4, 22),
    (&["saint georges", "st georges"], 4, 23),
    (&["anzac day"], 4, 25),
    (&["labour day", "may day"], 5, 1),
    (&["juneteenth"], 6, 19),
    (&["canada day"], 7, 1),
    (&["4th of july", "fourth of july", "independence day"], 7, 4),
    (&["bastille day"], 7, 14),
    (&["assumption day"], 8, 15),
    (&["german unity day"], 10, 3),
    (&["all hallows eve", "halloween"], 10, 31),
    (&["all saints"], 11, 1),
    (&["all souls"], 11, 2),
    (&["bonfire night", "guy fawkes", "guy fawkes night"], 11, 5),
    (&["armistice day", "remembrance day", "veterans day"], 11, 11),
    (&["saint andrews", "st andrews"], 11, 30),
    (&["saint nicholas", "st nicholas"], 12, 6),
    (&["christmas eve", "xmas eve"], 12, 24),
    (&["christmas", "xmas"], 12, 25),
    (&["boxing day", "second christmas day", "st stephens day"], 12, 26),
    (&["new year eve", "new years eve", "nye"], 12, 31),
];
/// Days that are so many days after Easter Sunday.
const AFTER_EASTER: &[(&[&str], i64)] = &[
    (&["mardi gras", "pancake day", "shrove tuesday"], -47),
    (&["ash wednesday"], -46),
    (&["mothering sunday", "mothers day in the uk"], -21),
    (&["palm sunday"], -7),
    (&["maundy thursday"], -3),
    (&["good friday"], -2),
    (&["easter saturday", "holy saturday"], -1),
    (&["easter", "easter sunday"], 0),
    (&["easter monday"], 1),
    (&["ascension"], 39),
    (&["pentecost", "whit sunday", "whitsun"], 49),
    (&["pentecost monday", "whit monday"], 50),
    (&["corpus christi"], 60),
];
/// Days on a weekday of a month: the month, which of these weekdays, and the days after it.
const ON_WEEKDAY: &[(&[&str], i8, i8, Weekday, i64)] = &[
    (&["martin luther king day"], 1, 3, Weekday::Monday, 0),
    (&["presidents day"], 2, 3, Weekday::Monday, 0),
    (&["early may bank holiday"], 5, 1, Weekday::Monday, 0),
    (&["mothers day"], 5, 2, Weekday::Sunday, 0),
    (&["memorial day"], 5, -1, Weekday::Monday, 0),
    (&["spring bank holiday"], 5, -1, Weekday::Monday, 0),
    (&["fathers day"], 6, 3, Weekday::Sunday, 0),
    (&["august bank holiday"], 8, -1, Weekday::Monday, 0),
    (&["summer bank holiday"], 8, -1, Weekday::Monday, 0),
    (&["labor day"], 9, 1, Weekday::Monday, 0),
    (&["columbus day"], 10, 2, Weekday::Monday, 0),
    (&["remembrance sunday"], 11, 2, Weekday::Sunday, 0),
    (&["thanksgiving"], 11, 4, Weekday::Thursday, 0),
    (&["black friday"], 11, 4, Weekday::Thursday, 1),
    (&["cyber monday"], 11, 4, Weekday::Thursday, 4),
];
/// Days that other countries celebrate on another date.
const ELSEWHERE: &[(&str, &str)] = &[
    (
        "mothers day",
        " The date differs in Ireland and the United Kingdom.",
    ),
    ("fathers day", " The date differs in some countries."),
    ("thanksgiving", " The date differs in Canada."),
];

/// All plain names but those of the Sundays of Advent.
static NAMES: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    let fixed = FIXED.iter().flat_map(|(names, ..)| *names);
    let after_easter = AFTER_EASTER.iter().flat_map(|(names, _)| *names);
    let on_weekday = ON_WEEKDAY.iter().flat_map(|(names, ..)| *names);
    fixed.chain(after_easter).chain(on_weekday).copied().collect()
});

/// Whether a day may have this name. Texts are searched for names word by word.
fn may_be_name(name: &str) -> bool {
    let name = plain(name);
    let without_day = name.strip_suffix(" day").unwrap_or(&name);
    NAMES.contains(name.as_str()) || NAMES.contains(without_day) || name.contains("advent")
}

/// The next day with this name, today included; nothing if the name is unknown.
pub fn next(name: &str, today: Date) -> Option<Date> {
    if !may_be_name(name) {
        return None;
    }
    let mut years = (0..=YEARS_APART_MAX).filter_map(|years| today.year().checked_add(years));
    years.find_map(|year| in_year(name, year).filter(|date| *date >= today))
}

/// The last day with this name, today included.
fn last(name: &str, today: Date) -> Option<Date> {
    let mut years = (0..=YEARS_APART_MAX).filter_map(|years| today.year().checked_sub(years));
    years.find_map(|year| in_year(name, year).filter(|date| *date <= today))
}

/// The day with this name that is meant: that of the year behind the name, or else the next one, or the last one if the text looks back.
pub fn meant(name: &str, year: Option<i16>, looks_back: bool, today: Date) -> Option<Date> {
    match year {
        Some(year) => in_year(name, year),
        None if looks_back => last(name, today),
        None => next(name, today),
    }
}

/// The named days in a text, each with its next date, today included.
pub fn in_text(text: &str, today: Date) -> Vec<(Range<usize>, Date)> {
    let words = phrases::words(text);
    let mut found = Vec::new();
    let mut first = 0;
    while first < words.len() {
        // "Christmas Eve" is not Christmas.
        let mut counts = (1..=NAME_WORDS_MAX.min(words.len() - first)).rev();
        let named = counts.find_map(|count| {
            let span = words[first].span.start..words[first + count - 1].span.end;
            let date = next(text.get(span.clone())?, today)?;
            Some((count, (span, date)))
        });
        first += named.as_ref().map_or(1, |(count, _)| *count);
        found.extend(named.map(|(_, day)| day));
    }
    found
}

/// The day with this name in a year.
pub fn in_year(name: &str, year: i16) -> Option<Date> {
    let name = plain(name);
    let is_it = |names: &[&str]| is_one_of(names, &name);
    if let Some((month, day)) = fixed(&name) {
        return Date::new(year, month, day).ok();
    }
    if let Some((_, days)) = AFTER_EASTER.iter().find(|(names, _)| is_it(names)) {
        return easter(year)?.checked_add(days.days()).ok();
    }
    if let Some((_, month, nth, weekday, days)) = ON_WEEKDAY.iter().find(|(names, ..)| is_it(names)) {
        let first = Date::new(year, *month, 1).ok()?;
        let day = first.nth_weekday_of_month(*nth, *weekday).ok()?;
        return day.checked_add(days.days()).ok();
    }
    advent_sunday(&name, year)
}

/// The month and the day of a plain name with the same date each year.
fn fixed(name: &str) -> Option<(i8, i8)> {
    let (_, month, day) = FIXED.iter().find(|(names, ..)| is_one_of(names, name))?;
    Some((*month, *day))
}

/// Whether a plain name is one of these, perhaps with "day" behind it.
fn is_one_of(names: &[&str], name: &str) -> bool {
    let without_day = name.strip_suffix(" day");
    names
        .iter()
        .any(|known| *known == name || Some(*known) == without_day)
}

/// A year in digits.
pub fn year(word: &str) -> Option<i16> {
    word.parse().ok().filter(|year| (1900..=2200).contains(year))
}

/// A remark if the day has another date in other countries.
pub fn elsewhere(name: &str) -> &'static str {
    let name = plain(name);
    let known = ELSEWHERE.iter().find(|(day, _)| name.starts_with(day));
    // "Mother's Day in the UK" names the country.
    known
        .filter(|_| !name.contains(" in the "))
        .map_or("", |(_, remark)| *remark)
}

/// The name in lower case without apostrophes and without "the".
fn plain(name: &str) -> String {
    let name = name.trim().to_lowercase().replace(['\'', '’', '.'], "");
    match name.strip_prefix("the ") {
        Some(name) => name.to_owned(),
        None => name,
    }
}

/// One of the four Sundays before Christmas.
fn advent_sunday(name: &str, year: i16) -> Option<Date> {
    let mut endings = [" sunday of advent", " sunday in advent", " advent"].iter();
    let said = endings.find_map(|ending| name.strip_suffix(ending));
    let weeks: i64 = match said.unwrap_or(name) {
        "advent" | "advent sunday" => 3,
        "first" if said.is_some() => 3,
        "second" if said.is_some() => 2,
        "third" if said.is_some() => 1,
        "fourth" if said.is_some() => 0,
        _ => return None,
    };
    let christmas = Date::new(year, 12, 25).ok()?;
    let last = christmas.nth_weekday(-1, Weekday::Sunday).ok()?;
    last.checked_sub(weeks.weeks()).ok()
}

/// Easter Sunday in the Gregorian calendar, by the algorithm of Meeus, Jones and Butcher.
fn easter(year: i16) -> Option<Date> {
    let y = i32::from(year);
    let a = y % 19;
    let b = y / 100;
    let c = y % 100;
    let d = (19 * a + b - b / 4 - (b - (b + 8) / 25 + 1) / 3 + 15) % 30;
    let e = (32 + 2 * (b % 4) + 2 * (c / 4) - d - c % 4) % 7;
    let f = d + e - 7 * ((a + 11 * d + 22 * e) / 451) + 114;
    Date::new(year, i8::try_from(f / 31).ok()?, i8::try_from(f % 31 + 1).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holidays_have_a_date_in_each_year() {
        for (name, year, date) in [
            ("Valentine's Day", 2027, Some("2027-02-14")),
            ("new years eve", 2026, Some("2026-12-31")),
            ("St. Patrick's Day", 2028, Some("2028-03-17")),
            ("Easter", 2026, Some("2026-04-05")),
            ("good friday", 2028, Some("2028-04-14")),
            ("pancake day", 2027, Some("2027-02-09")),
            ("Mother’s Day", 2027, Some("2027-05-09")),
            ("Mothering Sunday", 2027, Some("2027-03-07")),
            ("thanksgiving", 2026, Some("2026-11-26")),
            ("black friday", 2026, Some("2026-11-27")),
            ("Whit Monday", 2027, Some("2027-05-17")),
            ("May Day", 2027, Some("2027-05-01")),
            ("Early May Bank Holiday", 2027, Some("2027-05-03")),
            ("summer bank holiday", 2026, Some("2026-08-31")),
            ("Martin Luther King Day", 2027, Some("2027-01-18")),
            ("Remembrance Sunday", 2026, Some("2026-11-08")),
            ("Martin Luther King", 2027, None),
            ("first Sunday of Advent", 2026, Some("2026-11-29")),
            ("fourth advent", 2026, Some("2026-12-20")),
            ("leap day", 2027, None),
            ("the wedding", 2027, None),
            ("day", 2027, None),
            ("first", 2027, None),
        ] {
            let found = in_year(name, year).map(|date| date.to_string());
            assert_eq!(found.as_deref(), date, "{name}");
        }
    }

    #[test]
    fn named_days_are_found_in_a_text() {
        let today = Date::constant(2026, 12, 22);
        let days = |text: &str| {
            let found = in_text(text, today).into_iter();
            let found = found.map(|(span, date)| format!("{} {date}", &text[span]));
            found.collect::<Vec<String>>().join(", ")
        };
        assert_eq!(days("is the pool open on Boxing Day?"), "Boxing Day 2026-12-26");
        assert_eq!(
            days("Christmas Eve and New Year's Day: closed"),
            "Christmas Eve 2026-12-24, New Year's Day 2027-01-01"
        );
        assert_eq!(days("open day: what to bring on the day"), "");
    }

    #[test]
    fn the_next_holiday_may_be_in_another_year() {
        let today = Date::constant(2026, 12, 22);
        let next = |name| next(name, today).map(|date| date.to_string());
        assert_eq!(next("christmas").as_deref(), Some("2026-12-25"));
        assert_eq!(next("halloween").as_deref(), Some("2027-10-31"));
        assert_eq!(next("leap day").as_deref(), Some("2028-02-29"));
        assert_eq!(elsewhere("mother's day"), ELSEWHERE[0].1);
        assert_eq!(elsewhere("christmas"), "");
    }
}
