//! Times of day.

use std::ops::Range;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::{number, number_word, overlap};
use troupe_multimodal::pattern::constant;

/// A time of day in a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClockTime {
    pub span: Range<usize>,
    /// The hour, from 0 to 23.
    pub hour: u8,
    pub minute: u8,
}

impl ClockTime {
    /// As `15:30`.
    pub fn to_24_hours(&self) -> String {
        format!("{:02}:{:02}", self.hour, self.minute)
    }
}

static TWELVE_HOURS: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\b(1[0-2]|0?[1-9])(?:[.:]([0-5]\d))?\s*(a\.?m\b\.?|p\.?m\b\.?)"));
static TWENTY_FOUR_HOURS: LazyLock<Regex> =
    LazyLock::new(|| constant(r"\b([01]?\d|2[0-3]):([0-5]\d)(?::[0-5]\d)?\b"));
static NAMED_HOUR: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(noon|midday|midnight)\b"));
static O_CLOCK: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(\d{1,2})\s*o['’]?clock\b"));

/// An hour without minutes: "at 10" …
static AT_HOUR: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\bat\s+(\d{1,2})\b"));
/// … and the first of two: "from 9 to …".
static FROM_HOUR: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(?:from|between)\s+(\d{1,2})\s*(?:to|until|till|and|-|–)\s*(?:(\d{1,2})\b)?")
});
/// What may follow such an hour, beside a date: "at 10 degrees" is no time.
const AFTER_HOURS: &[&str] = &[
    "about", "and", "at", "for", "in", "on", "please", "sharp", "to", "until", "with",
];
static DURATION: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(for\s+)?(?:(half an hour)|(\d{1,3}|an?|one|two|three|four|five|six)\s*(minutes?|mins?|hours?|hrs?|h)\b)",
    )
});

/// These times of day with the hours that stand beside a day: "tomorrow at 10", "on Friday from 9 to 5".
pub fn with_bare_hours(question: &str, mut found: Vec<ClockTime>, dates: &[Range<usize>]) -> Vec<ClockTime> {
    let hours = |pattern: &'static Regex| pattern.captures_iter(question);
    let numbers = hours(&AT_HOUR).chain(hours(&FROM_HOUR)).flat_map(|captures| {
        let groups = [captures.get(1), captures.get(2)];
        groups.map(|group| group.map(|number| number.range()))
    });
    let is_beside_nothing_else = |span: &Range<usize>| {
        let rest = &question[span.end..];
        let next = rest.split_whitespace().next().unwrap_or_default();
        let at = question.len() - rest.trim_start().len();
        let word = next.trim_matches(|c: char| !c.is_alphanumeric()).to_lowercase();
        let is_date = dates.iter().any(|date| overlap(date, &(at..at + next.len())));
        let is_apart = rest.starts_with(char::is_whitespace) && (is_date || AFTER_HOURS.contains(&&*word));
        // "at 10.5" and "at 10%" go on.
        let mut signs = rest.chars();
        let ends = matches!(signs.next(), None | Some(',' | '.' | ';' | '?' | '!' | ')'));
        is_apart || (ends && signs.next().is_none_or(char::is_whitespace))
    };
    for span in numbers.flatten() {
        let is_taken = found.iter().any(|time| overlap(&time.span, &span))
            || dates.iter().any(|date| overlap(date, &span));
        let hour = question[span.clone()].parse().ok();
        let hour = hour.and_then(|hour| hour_meant(hour, question));
        let is_first_of_two = found.iter().any(|time| {
            let between = question.get(span.end..time.span.start).unwrap_or_default().trim();
            matches!(
                between.to_lowercase().as_str(),
                "to" | "until" | "till" | "and" | "-" | "–"
            )
        });
        if let Some(hour) = hour
            && !is_taken
            && (is_first_of_two || is_beside_nothing_else(&span))
        {
            found.push(ClockTime {
                span,
                hour,
                minute: 0,
            });
        }
    }
    found.sort_by_key(|time| time.span.start);
    found
}

/// The hour in a reply that says nothing else: "11", "at 3".
pub fn hour_alone(reply: &str) -> Option<ClockTime> {
    let text = reply.trim().trim_end_matches(['.', '!']);
    let digits = text.strip_prefix("at ").unwrap_or(text);
    let hour = digits.parse().ok().and_then(|hour| hour_meant(hour, text))?;
    Some(ClockTime {
        span: 0..reply.len(),
        hour,
        minute: 0,
    })
}

/// Meetings are in the afternoon rather than at night: 3 is 15:00, and 8 in the evening 20:00.
fn hour_meant(hour: u8, question: &str) -> Option<u8> {
    let question = question.to_lowercase();
    let has = |words: &[&str]| words.iter().any(|word| question.contains(word));
    let is_late = match hour {
        1..=6 => !has(&["morning"]),
        7..=11 => has(&["evening", "tonight"]),
        _ => false,
    };
    Some(if is_late { hour + 12 } else { hour }).filter(|hour| *hour < 24)
}

/// How long something takes, in minutes: "for half an hour". Without "for" only where nothing else can be meant.
pub fn duration(question: &str, is_alone: bool) -> Option<(Range<usize>, i64)> {
    DURATION.captures_iter(question).find_map(|captures| {
        let whole = captures.get(0)?.range();
        let minutes = match (captures.get(2), captures.get(3), captures.get(4)) {
            (Some(_), ..) => 30,
            (_, Some(count), Some(unit)) => {
                let count = count.as_str().to_lowercase();
                let count = count.parse().ok().or_else(|| number_word(&count))?;
                let is_minutes = unit.as_str().to_lowercase().starts_with('m');
                if is_minutes { count } else { 60 * count }
            }
            _ => return None,
        };
        (is_alone || captures.get(1).is_some()).then_some((whole, minutes))
    })
}

/// The times of day in a question, in order.
pub fn clock_times(question: &str) -> Vec<ClockTime> {
    let mut found: Vec<ClockTime> = Vec::new();
    type Read = fn(&Captures<'_>) -> Option<(u8, u8)>;
    let readers: [(&Regex, Read); 4] = [
        (&TWELVE_HOURS, twelve_hours),
        (&TWENTY_FOUR_HOURS, |c| Some((number(c, 1)?, number(c, 2)?))),
        (&NAMED_HOUR, |c| {
            let is_midnight = c[1].eq_ignore_ascii_case("midnight");
            Some((if is_midnight { 0 } else { 12 }, 0))
        }),
        (&O_CLOCK, |c| Some((number(c, 1).filter(|hour| *hour < 24)?, 0))),
    ];
    for (pattern, read) in readers {
        for captures in pattern.captures_iter(question) {
            let Some(whole) = captures.get(0) else {
                continue;
            };
            let Some((hour, minute)) = read(&captures) else {
                continue;
            };
            if found.iter().all(|known| !overlap(&known.span, &whole.range())) {
                found.push(ClockTime {
                    span: whole.range(),
                    hour,
                    minute,
                });
            }
        }
    }
    found.sort_by_key(|time| time.span.start);
    found
}

fn twelve_hours(captures: &Captures<'_>) -> Option<(u8, u8)> {
    let hour: u8 = number(captures, 1)?;
    let minute = number(captures, 2).unwrap_or(0);
    let is_afternoon = captures[3].starts_with(['p', 'P']);
    Some((hour % 12 + if is_afternoon { 12 } else { 0 }, minute))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_day_are_read() {
        let cases = [
            ("convert 3 pm New York", "15:00"),
            ("at 3:45pm", "15:45"),
            ("12 am", "00:00"),
            ("12 p.m. sharp", "12:00"),
            ("at 09:05", "09:05"),
            ("noon in Paris", "12:00"),
            ("5 o'clock", "05:00"),
        ];
        for (question, wanted) in cases {
            let times: Vec<String> = clock_times(question).iter().map(ClockTime::to_24_hours).collect();
            assert_eq!(times, [wanted], "{question}");
        }
        assert!(clock_times("3 people and 12 amps").is_empty());
    }

    #[test]
    fn durations_are_read() {
        let minutes = |text, is_alone| duration(text, is_alone).map(|(_, minutes)| minutes);
        assert_eq!(minutes("tomorrow at 10 for half an hour", false), Some(30));
        assert_eq!(minutes("for 2 hours", false), Some(120));
        assert_eq!(minutes("45 min", true), Some(45));
        assert_eq!(minutes("in the last 2 hours", false), None);
        assert_eq!(hour_alone("at 3").map(|time| time.hour), Some(15));
    }
}
