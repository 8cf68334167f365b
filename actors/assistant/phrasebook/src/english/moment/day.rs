//! Single dates and named periods.

use std::sync::LazyLock;

use jiff::civil::{Date, Weekday};
use jiff::{Span, ToSpan, ZonedDateTime};
use regex::{Captures, Regex};

use super::{Moment, Open, number, number_word, overlap};
use troupe_multimodal::pattern::constant;

static ISO: LazyLock<Regex> =
    LazyLock::new(|| constant(r"\b(\d{4}-\d{2}-\d{2})(?:[T ](\d{2}:\d{2}(?::\d{2})?)(Z|[+-]\d{2}:\d{2})?)?"));
/// `24.12.2026`, as most of Europe writes it.
static DOTTED: LazyLock<Regex> = LazyLock::new(|| constant(r"\b(\d{1,2})\.(\d{1,2})\.(\d{4})\b"));
static DAY_WORD: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(today|tonight|tomorrow|yesterday)\b"));
static WEEKDAY: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(?:(next|last|this|on)\s+)?(monday|tuesday|wednesday|thursday|friday|saturday|sunday)\b")
});
static FROM_NOW: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\bin\s+(\d{1,4}|an?|one|two|three|four|five|six|seven|eight|nine|ten|twelve)\s+(minute|hour|day|week|month|year)s?\b",
    )
});
static AGO: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(\d{1,4}|an?|one|two|three|four|five|six|seven|eight|nine|ten|twelve)\s+(minute|hour|day|week|month|year)s?\s+ago\b",
    )
});
static ADJACENT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(next|last|past|this)\s+(?:(\d{1,4}|two|three|four|five|six|seven)\s+)?(hour|day|weekend|week|month|year)s?\b",
    )
});
static MONTH_DAY: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)\b\.?\s+(?:the\s+)?(\d{1,2})(?:st|nd|rd|th)?(?:,?\s+(\d{4}))?\b",
    )
});
static DAY_MONTH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(\d{1,2})(?:st|nd|rd|th)?\.?\s+(?:of\s+)?(jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)\b\.?(?:,?\s+(\d{4})\b)?",
    )
});
/// A whole month: "in March 2027".
static MONTH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:in|for|during|of)\s+(january|february|march|april|may|june|july|august|september|october|november|december)(?:\s+(\d{4}))?\b",
    )
});

/// All dates by themselves, in order.
pub(super) fn moments(question: &str, now: &ZonedDateTime) -> Vec<Moment> {
    type Read = fn(&Captures<'_>, &ZonedDateTime) -> Option<Moment>;
    let readers: [(&Regex, Read); 10] = [
        (&ISO, iso),
        (&DOTTED, |c, now| {
            let date = Date::new(number(c, 3)?, number(c, 2)?, number(c, 1)?).ok()?;
            Moment::day(date, Open::Nothing, now)
        }),
        (&AGO, |c, now| shifted(now, -count(c, 1)?, &c[2])),
        (&FROM_NOW, |c, now| shifted(now, count(c, 1)?, &c[2])),
        (&ADJACENT, adjacent),
        (&DAY_WORD, day_word),
        (&WEEKDAY, weekday),
        (&DAY_MONTH, |c, now| {
            month_day(now, &c[2], number(c, 1)?, number(c, 3))
        }),
        (&MONTH_DAY, |c, now| {
            month_day(now, &c[1], number(c, 2)?, number(c, 3))
        }),
        (&MONTH, month),
    ];
    let mut found: Vec<Moment> = Vec::new();
    for (pattern, read) in readers {
        for captures in pattern.captures_iter(question) {
            let Some(whole) = captures.get(0) else {
                continue;
            };
            let Some(moment) = read(&captures, now) else {
                continue;
            };
            let span = whole.range();
            if found.iter().all(|known| !overlap(&known.span, &span)) {
                found.push(Moment { span, ..moment });
            }
        }
    }
    found.sort_by_key(|moment| moment.span.start);
    found
}

fn iso(captures: &Captures<'_>, now: &ZonedDateTime) -> Option<Moment> {
    let date: Date = captures[1].parse().ok()?;
    let Some(time) = captures.get(2) else {
        return Moment::day(date, Open::Nothing, now);
    };
    if let Some(offset) = captures.get(3) {
        let seconds = if time.as_str().len() == 5 { ":00" } else { "" };
        let text = format!("{date}T{}{seconds}{}", time.as_str(), offset.as_str());
        let timestamp: jiff::Timestamp = text.parse().ok()?;
        return Some(Moment::exact(
            timestamp.to_zoned_datetime(now.time_zone().clone()),
        ));
    }
    let time: jiff::civil::Time = time.as_str().parse().ok()?;
    let at = date
        .to_datetime(time)
        .to_zoned_datetime(now.time_zone().clone())
        .ok()?;
    Some(Moment::exact(at))
}

fn day_word(captures: &Captures<'_>, now: &ZonedDateTime) -> Option<Moment> {
    let days = match captures[1].to_lowercase().as_str() {
        "tomorrow" => 1,
        "yesterday" => -1,
        _ => 0,
    };
    Moment::day(now.date().checked_add(days.days()).ok()?, Open::Nothing, now)
}

/// The next such day, or the last one.
fn weekday(captures: &Captures<'_>, now: &ZonedDateTime) -> Option<Moment> {
    let weekday = match captures[2].to_lowercase().as_str() {
        "monday" => Weekday::Monday,
        "tuesday" => Weekday::Tuesday,
        "wednesday" => Weekday::Wednesday,
        "thursday" => Weekday::Thursday,
        "friday" => Weekday::Friday,
        "saturday" => Weekday::Saturday,
        _ => Weekday::Sunday,
    };
    let is_last = captures
        .get(1)
        .is_some_and(|which| which.as_str().eq_ignore_ascii_case("last"));
    let date = now
        .date()
        .nth_weekday(if is_last { -1 } else { 1 }, weekday)
        .ok()?;
    Moment::day(date, if is_last { Open::Nothing } else { Open::Week }, now)
}

/// "next week", "the last 3 days", "this month"
fn adjacent(captures: &Captures<'_>, now: &ZonedDateTime) -> Option<Moment> {
    let which = captures[1].to_lowercase();
    let unit = captures[3].to_lowercase();
    let is_several = captures.get(2).is_some();
    let amount = if is_several { count(captures, 2)? } else { 1 };
    let amount = match which.as_str() {
        "this" => 0,
        "next" => amount,
        _ => -amount,
    };
    let today = now.date();
    let shift = amount.signum();
    let monday = |date: Date| {
        date.checked_sub(i64::from(date.weekday().to_monday_zero_offset()).days())
            .ok()
    };
    if unit == "weekend" {
        let saturday = monday(today)?.checked_add((7 * shift + 5).days()).ok()?;
        let moment = Moment::day(saturday, Open::Nothing, now)?;
        let moment = Moment {
            is_day: false,
            ..moment
        };
        return Some(moment.within(saturday, saturday.checked_add(1.day()).ok()?));
    }
    let moment = shifted(now, amount, &unit)?;
    if moment.has_time {
        return (which != "this").then_some(moment);
    }
    let (first, last) = match unit.as_str() {
        _ if is_several && amount < 0 => (moment.at.date(), today),
        _ if is_several => (today, moment.at.date()),
        "week" => {
            let monday = monday(moment.at.date())?;
            (monday, monday.checked_add(6.days()).ok()?)
        }
        "month" => (
            moment.at.date().first_of_month(),
            moment.at.date().last_of_month(),
        ),
        "year" => (moment.at.date().first_of_year(), moment.at.date().last_of_year()),
        _ => return Some(moment),
    };
    Some(moment.within(first, last))
}

fn shifted(now: &ZonedDateTime, amount: i64, unit: &str) -> Option<Moment> {
    let unit = unit.to_lowercase();
    let span = match unit.as_str() {
        "minute" => Span::new().try_minutes(amount),
        "hour" => Span::new().try_hours(amount),
        "day" => Span::new().try_days(amount),
        "week" => Span::new().try_weeks(amount),
        "month" => Span::new().try_months(amount),
        _ => Span::new().try_years(amount),
    }
    .ok()?;
    let at = now.checked_add(span).ok()?;
    match unit.as_str() {
        "minute" | "hour" => Some(Moment::exact(at)),
        _ => Moment::day(at.date(), Open::Nothing, now),
    }
}

fn month_day(now: &ZonedDateTime, month: &str, day: i8, year: Option<i16>) -> Option<Moment> {
    let date = Date::new(year.unwrap_or(now.year()), month_number(month)?, day).ok()?;
    let open = if year.is_some() { Open::Nothing } else { Open::Year };
    Moment::day(date, open, now)
}

/// The coming month of this name, or the one in hand.
fn month(captures: &Captures<'_>, now: &ZonedDateTime) -> Option<Moment> {
    let month = month_number(&captures[1])?;
    let year = number(captures, 2).unwrap_or(now.year() + i16::from(month < now.month()));
    let first = Date::new(year, month, 1).ok()?;
    let moment = Moment {
        is_day: false,
        ..Moment::day(first, Open::Nothing, now)?
    };
    Some(moment.within(first, first.last_of_month()))
}

/// The month of this name, also where it is shortened.
pub(super) fn month_number(name: &str) -> Option<i8> {
    const MONTHS: [&str; 12] = [
        "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
    ];
    let name = name.to_lowercase();
    let place = MONTHS.iter().position(|month| name.starts_with(month))?;
    Some(place as i8 + 1)
}

fn count(captures: &Captures<'_>, group: usize) -> Option<i64> {
    let text = captures.get(group)?.as_str().to_lowercase();
    text.parse().ok().or_else(|| number_word(&text))
}
