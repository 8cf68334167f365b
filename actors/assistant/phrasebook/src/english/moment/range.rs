//! What dates that belong together say of each other: a month or a year that is named once holds for both, and the end is not
//! before the beginning. A date without a year is the next one, or the last one where the question looks back.

use std::sync::LazyLock;

use jiff::civil::Date;
use jiff::{ToSpan, ZonedDateTime};
use regex::Regex;

use super::day::month_number;
use super::{Moment, Open, at_midnight};
use troupe_multimodal::pattern::constant;

/// What stands between the two ends of a range.
static JOINT: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^\s*(?:to|until|till|through|thru|–|-|and)\s*(?:the\s+|on\s+)?$"));
/// "*1 to* 5 March"
static DAY_BEFORE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)(?:^|[\s(])(\d{1,2})(?:st|nd|rd|th)?\s*(to|until|till|through|thru|–|-|and)\s*(?:the\s+)?$",
    )
});
/// "March 1 *to 5, 2027*"
static DAY_AFTER: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^\s*(to|until|till|through|thru|–|-|and)\s*(?:the\s+)?(\d{1,2})(?:st|nd|rd|th)?(?:,?\s+(\d{4}))?(?:$|[\s,;?!)]|\.(?:\s|$))",
    )
});
/// It is no day but a time.
static HOUR: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)^\s*(?:[ap]\.?m\b|o['’]?clock)"));
/// Words of questions that look back.
static PAST: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(?:since|ago|did|was|were|had|happened|changed|sent|received|last|previous)\b")
});

pub(super) fn settled(question: &str, found: Vec<Moment>, now: &ZonedDateTime) -> Vec<Moment> {
    let mut moments = with_days_alone(question, found, now);
    let today = now.date();
    let looks_back = PAST.is_match(question);
    for moment in moments.iter_mut().filter(|moment| moment.open == Open::Year) {
        let date = moment.at.date();
        if looks_back && date > today {
            set_year(moment, date.year() - 1, now);
        } else if !looks_back && date < today {
            set_year(moment, date.year() + 1, now);
        }
    }
    for second in 1..moments.len() {
        let (before, after) = moments.split_at_mut(second);
        let Some(first) = before.last_mut() else {
            continue;
        };
        let Some(second) = after.first_mut() else {
            continue;
        };
        let between = question.get(first.span.end..second.span.start);
        if between.is_some_and(|between| JOINT.is_match(between)) {
            let has_year = question[second.span.clone()]
                .as_bytes()
                .windows(4)
                .any(|four| four.iter().all(u8::is_ascii_digit));
            put_in_order(first, second, looks_back || has_year, now);
        }
    }
    moments
}

/// Where one of the two is certain, the other is the nearest before or after it.
fn put_in_order(first: &mut Moment, second: &mut Moment, is_end_certain: bool, now: &ZonedDateTime) {
    let begin = first.at.date();
    let end = second.at.date();
    match (first.open, second.open) {
        (Open::Year, Open::Nothing | Open::Year) if is_end_certain => {
            set_year(first, end.year(), now);
            if first.at.date() > end {
                set_year(first, end.year() - 1, now);
            }
        }
        (_, Open::Year) => {
            set_year(second, begin.year(), now);
            if second.at.date() < begin {
                set_year(second, begin.year() + 1, now);
            }
        }
        (_, Open::Week) => {
            let weeks = ((begin - end).get_days().max(0) + 6) / 7;
            let later = end.checked_add((7 * weeks).days()).ok();
            if let Some(at) = later.and_then(|date| at_midnight(date, now)) {
                second.at = at;
            }
        }
        _ => {}
    }
}

fn set_year(moment: &mut Moment, year: i16, now: &ZonedDateTime) {
    let date = moment.at.date();
    let date = Date::new(year, date.month(), date.day()).ok();
    // The 29th of February has no other year near by.
    if let Some(at) = date.and_then(|date| at_midnight(date, now)) {
        moment.at = at;
    }
}

/// With the days that share the month of another: "1 to 5 March".
fn with_days_alone(question: &str, found: Vec<Moment>, now: &ZonedDateTime) -> Vec<Moment> {
    let mut moments: Vec<Moment> = Vec::with_capacity(found.len() + 1);
    let begins: Vec<usize> = found.iter().map(|moment| moment.span.start).collect();
    for (place, mut moment) in found.into_iter().enumerate() {
        let written = &question[moment.span.clone()];
        let names_month = moment.is_day
            && !moment.has_time
            && written
                .split(|c: char| !c.is_alphabetic())
                .any(|word| word.len() >= 3 && month_number(word).is_some());
        if !names_month {
            moments.push(moment);
            continue;
        }
        let from = moments.last().map_or(0, |before| before.span.end);
        let until = begins.get(place + 1).copied().unwrap_or(question.len());
        let is_between = question[..moment.span.start].to_lowercase().contains("between");
        let is_range = |joint: &str| is_between || !joint.eq_ignore_ascii_case("and");
        if let Some(captures) = DAY_BEFORE.captures(&question[from..moment.span.start])
            && let (Some(day), Some(joint)) = (captures.get(1), captures.get(2))
            && is_range(joint.as_str())
            && let Some(first) = with_day(&moment, day.as_str(), now)
            && first.at < moment.at
        {
            moments.push(Moment {
                span: from + day.start()..from + day.end(),
                ..first
            });
        }
        let after = &question[moment.span.end..until];
        let mut last = None;
        if let Some(captures) = DAY_AFTER.captures(after)
            && let (Some(joint), Some(day)) = (captures.get(1), captures.get(2))
            && is_range(joint.as_str())
            && !HOUR.is_match(&after[day.end()..])
        {
            if let Some(year) = captures.get(3).and_then(|year| year.as_str().parse().ok()) {
                set_year(&mut moment, year, now);
                moment.open = Open::Nothing;
            }
            let offset = moment.span.end;
            let end = captures.get(3).map_or(day.end(), |year| year.end());
            last = with_day(&moment, day.as_str(), now)
                .filter(|last| last.at > moment.at)
                .map(|last| Moment {
                    span: offset + day.start()..offset + end,
                    ..last
                });
        }
        moments.push(moment);
        moments.extend(last);
    }
    moments
}

/// Another day of the same month.
fn with_day(moment: &Moment, day: &str, now: &ZonedDateTime) -> Option<Moment> {
    let date = moment.at.date();
    let date = Date::new(date.year(), date.month(), day.parse().ok()?).ok()?;
    Moment::day(date, moment.open, now)
}
