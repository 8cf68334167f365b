//! Dates, times and durations as people write them. Pure.

use jiff::civil::Date;

use super::figures::digit;
use super::months::{month_in_cell, without_weekday};
use super::values::year_of;

/// Years with two digits up to this one are of this century.
const SHORT_YEAR_MAX: i16 = 79;
/// Longer cells are more than a date with its time.
const MOMENT_BYTES_MAX: usize = 80;

/// What a date shows of the order of day and month.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// The order does not matter: 2026-03-04, 4 March 2026, 3/3/2026.
    Any,
    DayFirst,
    MonthFirst,
    /// Both orders give a date. With the separator.
    Either(char),
}

/// A date, perhaps with a time, that is all that a cell says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Moment {
    pub order: Order,
    by_day: Date,
    by_month: Date,
    /// As in ISO 8601, behind a space; or empty.
    time: String,
}

impl Moment {
    pub fn of(cell: &str) -> Option<Self> {
        if cell.len() > MOMENT_BYTES_MAX || !cell.contains(char::is_numeric) {
            return None;
        }
        let plain = |letter: char| digit(letter).unwrap_or(if letter.is_whitespace() { ' ' } else { letter });
        let cell: String = cell.chars().map(plain).collect();
        let cell = without_weekday(&cell).trim_end();
        if let Some(moment) = Self::of_day(cell) {
            return Some(moment);
        }
        cell.match_indices([' ', 'T', ',']).find_map(|(at, _)| {
            let time = time_of(&cell[at + 1..], cell[at..].starts_with('T'))?;
            let day = cell[..at].trim_end_matches([' ', ',', '-', '–']);
            let day = day.strip_suffix(" at").unwrap_or(day);
            let moment = Self::of_day(day).or_else(|| compact(day).map(Self::certain))?;
            Some(Self { time, ..moment })
        })
    }

    fn certain(day: Date) -> Self {
        Self {
            order: Order::Any,
            by_day: day,
            by_month: day,
            time: String::new(),
        }
    }

    fn of_day(text: &str) -> Option<Self> {
        let mut numbers = text
            .split(|letter: char| !letter.is_ascii_digit())
            .filter(|part| !part.is_empty());
        let first = numbers.next()?;
        let second = numbers.next()?;
        let Some(third) = numbers.next() else {
            return named(text).map(Self::certain);
        };
        let mut marks = text
            .split(|letter: char| letter.is_ascii_digit())
            .filter(|part| !part.is_empty());
        let marks = [marks.next()?, marks.next()?, marks.next().unwrap_or_default()].map(str::trim);
        if numbers.next().is_some() || !text.starts_with(first) {
            return None;
        }
        let date = |year: i16, month: &str, day: &str| {
            let is_short = month.len() <= 2 && day.len() <= 2;
            Date::new(year, month.parse().ok()?, day.parse().ok()?)
                .ok()
                .filter(|_| is_short)
        };
        let separator = match marks {
            ["/", "/", ""] => '/',
            ["-", "-", ""] => '-',
            [".", ".", "" | "."] => '.',
            ["年", "月", "日"] | ["년", "월", "일"] if first.len() == 4 => '.',
            _ => return None,
        };
        let year = match (separator, [first.len(), second.len(), third.len()]) {
            (_, [4, ..]) => return date(first.parse().ok()?, second, third).map(Self::certain),
            (_, [.., 4]) => third.parse().ok()?,
            // 2.4.12 may be a version.
            ('/', [.., 2]) | ('.', [2, 2, 2]) => whole_year(third)?,
            _ => return None,
        };
        let (order, by_day, by_month) = match (date(year, second, first), date(year, first, second)) {
            (Some(one), Some(other)) if one == other => (Order::Any, one, one),
            (Some(by_day), Some(by_month)) => (Order::Either(separator), by_day, by_month),
            (Some(day), None) => (Order::DayFirst, day, day),
            (None, Some(day)) if separator != '.' || third.len() == 4 => (Order::MonthFirst, day, day),
            (None, _) => return None,
        };
        Some(Self {
            order,
            by_month,
            ..Self::certain(by_day)
        })
    }

    /// `is_day_first` decides only where the date itself does not.
    pub fn day(&self, is_day_first: bool) -> Date {
        if is_day_first { self.by_day } else { self.by_month }
    }

    pub fn in_iso(&self, is_day_first: bool) -> String {
        format!("{}{}", self.day(is_day_first), self.time)
    }
}

/// A date without separators: 20260304. Only its column can tell it from a number.
pub fn compact(text: &str) -> Option<Date> {
    if text.len() != 8 || !is_digits(text) {
        return None;
    }
    Date::new(
        year_of(&text[..4])?,
        text[4..6].parse().ok()?,
        text[6..].parse().ok()?,
    )
    .ok()
}

/// A year of which only the last two digits are written.
fn whole_year(digits: &str) -> Option<i16> {
    let year: i16 = digits.parse().ok()?;
    if digits.len() != 2 {
        return None;
    }
    Some(year + if year > SHORT_YEAR_MAX { 1900 } else { 2000 })
}

/// A date with the name of its month: `9 March 2024`, `Mar 9, 2024`, `09-Mar-24`, `2024-Mar-09` or `09MAR2024`.
fn named(text: &str) -> Option<Date> {
    let parts = text.split(|letter: char| !letter.is_alphanumeric());
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let [first, second, third] = match parts[..] {
        [first, second, third] => [first, second, third],
        [joined] => {
            let month = joined.trim_matches(|letter: char| letter.is_ascii_digit());
            let (day, year) = joined.split_once(month)?;
            [day, month, year]
        }
        _ => return None,
    };
    let (day, month, year) = match month_in_cell(first) {
        Some(month) => (second, month, third),
        None if year_of(first).is_some() => (third, month_in_cell(second)?, first),
        None => (first, month_in_cell(second)?, third),
    };
    Date::new(
        year_of(year).or_else(|| whole_year(year))?,
        month,
        day_of(&day.to_lowercase())?,
    )
    .ok()
}

/// The day of a month, as "1", "1st" or "22nd".
pub fn day_of(text: &str) -> Option<i8> {
    let number = ["st", "nd", "rd", "th"]
        .iter()
        .find_map(|end| text.strip_suffix(end))
        .unwrap_or(text);
    number.parse().ok().filter(|day| (1..=31).contains(day))
}

/// A time of day, as in ISO 8601 behind a space: "14:30:05.5", "2:30 p.m.", "2 PM", "14.30", "14h30", "14:30 +0200".
fn time_of(text: &str, is_iso: bool) -> Option<String> {
    let rest = text.trim_start_matches(|letter: char| {
        letter.is_ascii_digit() || matches!(letter, ':' | '.' | ',' | 'h')
    });
    let parts: Vec<&str> = text[..text.len() - rest.len()]
        .split([':', '.', ',', 'h'])
        .collect();
    let rest = rest.replace([' ', '.'], "").to_ascii_uppercase();
    let hour: u8 = parts.first()?.parse().ok()?;
    let (hour, zone) = match rest.split_at_checked(2) {
        Some(("AM", zone)) if hour <= 12 => (hour % 12, zone),
        Some(("PM", zone)) if hour <= 12 => (hour % 12 + 12, zone),
        _ if parts.len() > 1 && hour <= 24 => (hour, rest.as_str()),
        _ => return None,
    };
    let clock = match parts[1..] {
        [] => "00".to_owned(),
        [minute] if is_sixtieth(minute) => minute.to_owned(),
        [minute, second] if is_sixtieth(minute) && is_sixtieth(second) => format!("{minute}:{second}"),
        [minute, second, part] if is_sixtieth(minute) && is_sixtieth(second) && is_digits(part) => {
            format!("{minute}:{second}.{part}")
        }
        _ => return None,
    };
    // "9:00-10:00" is a period.
    if !is_iso && parts.len() < 3 && zone.starts_with('-') {
        return None;
    }
    let offset = zone
        .trim_start_matches("UTC")
        .trim_start_matches("GMT")
        .replace(':', "");
    let zone = match offset.split_at_checked(1) {
        _ if zone.is_empty() => String::new(),
        None | Some(("Z", "")) => "Z".to_owned(),
        Some((sign @ ("+" | "-"), digits)) if is_digits(digits) && matches!(digits.len(), 2 | 4) => {
            format!("{sign}{}:{:0<2}", &digits[..2], &digits[2..])
        }
        // The name of a zone, as "CET", does not tell its offset for certain. The local time is kept.
        _ if zone.ends_with('T')
            && (3..=4).contains(&zone.len())
            && zone.chars().all(char::is_alphabetic) =>
        {
            String::new()
        }
        _ => return None,
    };
    Some(format!(" {hour:02}:{clock}{zone}"))
}

/// "37:30" or "-1:05:30": a duration, a time of day or a score.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Clock {
    /// If it begins with hours.
    pub seconds: i32,
    pub has_seconds: bool,
}

impl Clock {
    pub fn of(cell: &str) -> Option<Self> {
        let unsigned = cell.strip_prefix(['-', '−']);
        let (hours, rest) = unsigned.unwrap_or(cell.trim_start_matches('+')).split_once(':')?;
        let (minutes, seconds) = rest.split_once(':').unwrap_or((rest, "00"));
        if !is_digits(hours) || !is_sixtieth(minutes) || !is_sixtieth(seconds) {
            return None;
        }
        let number = |digits: &str| digits.parse::<u16>().ok().map(i32::from);
        let seconds = 3600 * number(hours)? + 60 * number(minutes)? + number(seconds)?;
        Some(Self {
            seconds: if unsigned.is_some() { -seconds } else { seconds },
            has_seconds: rest.contains(':'),
        })
    }

    pub fn hours(self) -> f64 {
        f64::from(self.seconds) / 3600.0
    }
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_sixtieth(text: &str) -> bool {
    matches!(text.as_bytes(), [b'0'..=b'5', b'0'..=b'9'])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(cell: &str) -> Option<String> {
        Moment::of(cell).map(|moment| moment.in_iso(true))
    }

    #[test]
    fn dates_are_read_in_any_notation() {
        let cells = "2024-03-19|19.03.2024|19. 3. 2024|19.03.24|3/19/2024|19/03/24|03-19-2024|2024/3/19|2024. 03. 19.|2024年3月19日|\
                     ١٩/٠٣/٢٠٢٤|19 March 2024|Mar 19th, 2024|19-Mar-24|19MAR2024|2024-Mar-19|Di, 19.03.2024|19. März 2024";
        for cell in cells.split('|') {
            assert_eq!(read(cell).as_deref(), Some("2024-03-19"), "{cell}");
        }
        let cells = "9 March 12:30|9 lamps 2024|2.4.12|12/2/1|10-20-30|Lamp 2024|Mar 2024|Mar-24|2024-03|03/2024|31.02.2024|\
                     No. 1/2/2024|2024-03-19 call Ada|2024-03-19 25:00|2024-03-19 2:30 nachm.|2024-03-19 9:00-10:00|20240319";
        for cell in cells.split('|') {
            assert_eq!(read(cell), None, "{cell}");
        }
    }

    #[test]
    fn times_follow_dates() {
        for (cell, time) in [
            ("19.03.2024, 9:05", "09:05"),
            ("19.3.2024 14.30", "14:30"),
            ("19/03/2024 14h30", "14:30"),
            ("March 19, 2024 at 2:30\u{202f}p.m.", "14:30"),
            ("3/19/24 12 AM", "00:00"),
            ("2024-03-19T14:30:05.25Z", "14:30:05.25Z"),
            ("2024-03-19 14:30:05 UTC", "14:30:05Z"),
            ("2024-03-19 14:30:05-05", "14:30:05-05:00"),
            ("Tue, 19 Mar 2024 14:30:05 +0530", "14:30:05+05:30"),
            ("20240319 14:30 CET", "14:30"),
        ] {
            assert_eq!(read(cell), Some(format!("2024-03-19 {time}")), "{cell}");
        }
    }
}
