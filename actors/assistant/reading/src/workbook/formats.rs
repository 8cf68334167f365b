//! Numbers as cells show them, and what their formats make of them: shares, durations, dates. Pure.
//!
//! Source: ECMA-376, part 1, 18.8.30 and 18.8.31.

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use ssfmt::{DateSystem, FormatOptions, NumberFormat, format_code_from_id};

use crate::tables::cell::{Cell, Stored, significant};

/// The day from which workbooks count.
const EPOCH: DateTime = date(1899, 12, 30).at(0, 0, 0, 0);
/// Excel counts a 29 February 1900, so earlier days have a number that is too low by one.
const MARCH_1900_DAYS: f64 = 61.0;
/// Days between the two date systems.
const DAYS_TO_1904: f64 = 1_462.0;
const DAY_SECONDS: f64 = 86_400.0;
/// Behind a time of day, a larger number is a date whose day is not shown; a smaller one is a sum of hours.
const DURATION_DAYS_MAX: f64 = 10_000.0;
/// Whole numbers below this one are exact; larger ones are shown with an exponent.
const PLAIN_MAX: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
/// Excel allows 255 characters.
const CODE_BYTES_MAX: usize = 1_024;

/// What the numbers of a format stand for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Meaning {
    #[default]
    Number,
    Share,
    Duration,
    Time,
    /// A whole date is shown as `2024-03-09`, whatever order the workbook prefers; a month or a weekday as in its cell.
    Date {
        is_whole: bool,
        has_time: bool,
    },
}

/// A number format; by default, "General".
#[derive(Debug, Clone, Default)]
pub struct Format {
    meaning: Meaning,
    code: Option<NumberFormat>,
    is_scaled: bool,
    is_1904: bool,
}

impl Format {
    /// The format with this number, which has the workbook's `own` code or a built-in one. `is_1904`: whether dates count from 1904.
    pub fn numbered(id: usize, own: Option<&str>, is_1904: bool) -> Self {
        // These depend on the country: currencies, and the dates and times of East Asia.
        let alike = match id {
            5 | 6 | 41 | 42 => 37,
            7 | 8 | 43 | 44 => 39,
            27..=31 | 36 | 50..=58 => 14,
            32 | 34 => 20,
            33 | 35 => 21,
            47 => 45,
            id => id as u32,
        };
        Self {
            is_1904,
            ..Self::coded(own.or_else(|| format_code_from_id(alike)).unwrap_or_default())
        }
    }

    /// The format with a code such as `#,##0.00;[Red]#,##0.00`.
    pub fn coded(code: &str) -> Self {
        if matches!(code, "" | "@") || code.eq_ignore_ascii_case("general") || code.len() > CODE_BYTES_MAX {
            return Self::default();
        }
        let letters = letters_of(code);
        let has = |any: &[char]| letters.contains(any);
        let has_time = has(&['h', 's']);
        let meaning = match () {
            () if has(&['[']) => Meaning::Duration,
            () if has(&['%']) => Meaning::Share,
            () if has(&['#']) => Meaning::Number,
            () if has(&['y', 'd']) || (has(&['m']) && !has_time) => Meaning::Date {
                is_whole: has(&['y', 'e']) && has(&['d']),
                has_time,
            },
            () if has(&['h']) => Meaning::Time,
            () if has_time => Meaning::Duration,
            () => Meaning::Number,
        };
        Self {
            meaning,
            code: NumberFormat::parse(code).ok(),
            is_scaled: letters
                .split(',')
                .skip(1)
                .any(|behind| !behind.starts_with(['#', '0', '?'])),
            is_1904: false,
        }
    }

    /// The format for a date such as `2024-03-09T14:30:00` in a cell without one.
    pub fn of_date(date: &str) -> Self {
        Self {
            meaning: Meaning::Date {
                is_whole: true,
                has_time: date.contains('T') && !date.contains("T00:00:00"),
            },
            ..Self::default()
        }
    }

    /// Whether the format shows dates, times or durations.
    pub fn is_of_time(&self) -> bool {
        !matches!(self.meaning, Meaning::Number | Meaning::Share)
    }

    /// The cell with this number. `written` is what it shows, where the file says so.
    pub fn cell(&self, number: f64, written: Option<String>) -> Cell {
        let stored = self.stored(number);
        let shown = match (self.meaning, stored) {
            (Meaning::Date { is_whole: true, .. }, Some(Stored::Day(day))) => day.to_string(),
            (Meaning::Date { is_whole: true, .. }, Some(Stored::Moment(moment))) => {
                let shown = moment.strftime("%Y-%m-%d %H:%M:%S").to_string();
                shown.strip_suffix(":00").unwrap_or(&shown).to_owned()
            }
            (_, None) => general(number),
            _ => self.signed(number, written.unwrap_or_else(|| self.shown(number))),
        };
        Cell {
            shown,
            stored,
            sums_column: false,
        }
    }

    fn stored(&self, number: f64) -> Option<Stored> {
        let days = number + if self.is_1904 { DAYS_TO_1904 } else { 0.0 };
        Some(match self.meaning {
            _ if !number.is_finite() => return None,
            Meaning::Number => Stored::Number(kept(number)),
            Meaning::Share => Stored::Share(kept(number)),
            Meaning::Time if (0.0..1.0).contains(&number) || number > DURATION_DAYS_MAX => {
                Stored::TimeOfDay(moment_of(number)?.time())
            }
            // To the millisecond: formats differ in how many digits of a day they store.
            Meaning::Time | Meaning::Duration => {
                Stored::Hours((number * DAY_SECONDS * 1e3).round() / 3_600_000.0)
            }
            // A formula that refers to an empty cell.
            Meaning::Date { .. } if (0.0..1.0).contains(&days) => return None,
            Meaning::Date { has_time: true, .. } => Stored::Moment(moment_of(days)?),
            Meaning::Date { .. } => Stored::Day(moment_of(days)?.date()),
        })
    }

    fn shown(&self, number: f64) -> String {
        let is_time = matches!(self.meaning, Meaning::Time | Meaning::Duration);
        let options = FormatOptions {
            date_system: if self.is_1904 {
                DateSystem::Date1904
            } else {
                DateSystem::Date1900
            },
            ..FormatOptions::default()
        };
        match &self.code {
            Some(code) if number.abs() < PLAIN_MAX || !is_time => {
                // The library cuts off what it scales to thousands, and rounds 1.005 down, as its binary fraction is a little less.
                let is_rounded =
                    !self.is_of_time() && !code.has_condition() && (self.is_scaled || number.fract() != 0.0);
                let number = match () {
                    () if is_time => number.abs(),
                    () if is_rounded => number * (1.0 + f64::EPSILON),
                    () => number,
                };
                code.format(number, &options).trim().to_owned()
            }
            _ => general(number),
        }
    }

    /// Text has no colours: a negative number that differs from the positive one only in its colour gets a minus sign.
    fn signed(&self, number: f64, shown: String) -> String {
        let lacks_sign = number < 0.0
            && !shown.contains(['-', '−', '('])
            && shown.contains(|letter| matches!(letter, '1'..='9'))
            && self.shown(number) == self.shown(-number);
        if lacks_sign { format!("-{shown}") } else { shown }
    }
}

/// The signs of a format that stand for something: not those in quotes, behind a backslash, or in brackets. `[` stands for elapsed time.
fn letters_of(code: &str) -> String {
    let mut letters = String::new();
    let mut characters = code.chars().map(|letter| letter.to_ascii_lowercase());
    while let Some(character) = characters.next() {
        match character {
            '"' => {
                characters.by_ref().find(|character| *character == '"');
            }
            '[' => {
                let within: String = characters.by_ref().take_while(|letter| *letter != ']').collect();
                if !within.is_empty() && within.chars().all(|letter| matches!(letter, 'h' | 'm' | 's')) {
                    letters.push('[');
                }
            }
            '\\' | '_' | '*' => {
                characters.next();
            }
            letter => letters.push(letter),
        }
    }
    letters.replace("general", "#").replace("am/pm", "")
}

/// The time that a number of days stands for, to the second.
fn moment_of(days: f64) -> Option<DateTime> {
    let days = days + f64::from((1.0..MARCH_1900_DAYS).contains(&days));
    let seconds = SignedDuration::from_secs((days * DAY_SECONDS).round() as i64);
    EPOCH.checked_add(seconds).ok().filter(|moment| moment.year() > 0)
}

/// The number of days for a date such as `2024-03-09T14:30:00`.
pub fn days_of(date: &str) -> Option<f64> {
    let moment: DateTime = date.trim().trim_end_matches('Z').parse().ok()?;
    let days = moment.duration_since(EPOCH).as_secs_f64() / DAY_SECONDS;
    Some(days - f64::from((1.0..MARCH_1900_DAYS).contains(&days)))
}

/// A number with the fifteen digits that spreadsheets keep: 39.02, not 39.020000000000003.
fn kept(number: f64) -> f64 {
    if number.fract() == 0.0 && number.abs() < PLAIN_MAX {
        number + 0.0
    } else {
        significant(number)
    }
}

fn general(number: f64) -> String {
    let kept = kept(number);
    match kept.abs() {
        size if size >= PLAIN_MAX || (size > 0.0 && size < 1e-9) => format!("{kept:E}"),
        _ => kept.to_string(),
    }
}

pub fn truth(is_true: bool) -> Cell {
    Cell {
        shown: if is_true { "TRUE" } else { "FALSE" }.to_owned(),
        stored: Some(Stored::Truth(is_true)),
        sums_column: false,
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::time;

    use super::*;

    #[test]
    fn numbers_are_shown_and_typed_by_their_formats() {
        use Stored::{Day, Hours, Moment, Number, Share, TimeOfDay};
        let day = date(2024, 3, 9);
        for (code, number, shown, stored) in [
            ("General", 39.020_000_000_000_01, "39.02", Number(39.02)),
            (
                "General",
                4_006_381_333_931.0,
                "4006381333931",
                Number(4_006_381_333_931.0),
            ),
            ("General\" days\"", 3.0, "3 days", Number(3.0)),
            (
                "General",
                1_234_567_890_123_451.0,
                "1234567890123451",
                Number(1_234_567_890_123_451.0),
            ),
            ("@", 7.0, "7", Number(7.0)),
            ("0", 1.4, "1", Number(1.4)),
            ("0.00", 1.005, "1.01", Number(1.005)),
            ("00000", 1067.0, "01067", Number(1067.0)),
            ("#,##0.00 \"€\"", 1234.5, "1,234.50 €", Number(1234.5)),
            ("#,##0,", 1_234_567.0, "1,235", Number(1_234_567.0)),
            ("0.00;[Red]0.00", -300.25, "-300.25", Number(-300.25)),
            ("0.00;(0.00)", -300.25, "(300.25)", Number(-300.25)),
            ("0.00;0.00\" DR\"", -300.25, "300.25 DR", Number(-300.25)),
            ("0.0%", 0.125, "12.5%", Share(0.125)),
            ("0\\%", 12.0, "12%", Number(12.0)),
            ("h:mm", 0.3125, "7:30", TimeOfDay(time(7, 30, 0, 0))),
            ("[h]:mm", 1.5625, "37:30", Hours(37.5)),
            ("[h]:mm", -0.0625, "-1:30", Hours(-1.5)),
            ("mm:ss", 0.031_25, "45:00", Hours(0.75)),
            ("[$-407]dd/\\ mmmm\\ yyyy;@", 45_360.0, "2024-03-09", Day(day)),
            ("mmm yy", 45_360.0, "Mar 24", Day(day)),
            ("d.m.yy", 1.0, "1900-01-01", Day(date(1900, 1, 1))),
            (
                "m/d/yy h:mm",
                45_360.604_166_666_6,
                "2024-03-09 14:30",
                Moment(day.at(14, 30, 0, 0)),
            ),
        ] {
            let cell = Format::coded(code).cell(number, None);
            assert_eq!(
                (cell.shown.as_str(), cell.stored),
                (shown, Some(stored)),
                "{code}"
            );
        }
        assert_eq!(
            Format::numbered(14, None, true).cell(43_898.0, None).shown,
            "2024-03-09"
        );
        assert_eq!(
            Format::numbered(44, None, false).cell(1e3, None).shown,
            "1,000.00"
        );
        for no_date in [0.0, 1e300, f64::NAN] {
            assert_eq!(Format::coded("d.m.yy").cell(no_date, None).stored, None);
        }
    }
}
