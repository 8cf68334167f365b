//! Days, months and years in a question, and the rows that they select.

use jiff::civil::Date;
use troupe_protocol::text::escape_markdown;

use super::{Condition, Hints, among};
use crate::english::{holidays, tense};
use crate::matcher::{Sentence, values};
use crate::tables::schema::names::{self, FORMS, YEARS};
use crate::tables::schema::{Column, Kind, Miss, Table, day};

/// The ends of a period that is open.
const OPEN: [Date; 2] = [Date::constant(1, 1, 1), Date::constant(9999, 12, 31)];
/// Longest name of a day, in words.
const NAME_WORDS_MAX: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Period {
    pub first: Date,
    pub last: Date,
}

/// A time as the question says it, perhaps without a year.
#[derive(Debug, Clone)]
pub struct Time {
    /// A value of the list `relation`, or empty.
    relation: &'static str,
    ends: [Point; 2],
}

#[derive(Debug, Clone)]
struct Point {
    year: Option<i16>,
    days: Days,
}

#[derive(Debug, Clone)]
enum Days {
    Months(i8, i8),
    Day(i8, i8),
    Named(String),
    Fixed(Date, Date),
}

impl Point {
    /// The point that starts at a word, and its end.
    fn read(sentence: &Sentence, at: usize) -> Option<(Self, usize)> {
        let word = |at: usize| sentence.words.get(at).map_or("", |word| word.lower.as_str());
        let past = |at: usize, skipped: &[&str]| at + usize::from(skipped.contains(&word(at)));
        let year = |text: &str| text.parse().ok().filter(|year| YEARS.contains(year));
        let day = |at: usize| {
            word(at)
                .trim_end_matches(['s', 't', 'n', 'd', 'r', 'h'])
                .parse()
                .ok()
                .filter(|day| (1..=31).contains(day))
        };
        let month = |at: usize| {
            FORMS
                .entry("month", sentence, at)
                .and_then(|(month, end)| Some((month.parse().ok()?, end)))
        };
        let at = past(at, &["the"]);
        let today = sentence.now.date();
        let mut ends = (at + 1..=sentence.words.len().min(at + NAME_WORDS_MAX)).rev();
        let is_written_date =
            word(at).starts_with(char::is_numeric) && word(at).matches(['-', '.']).count() == 2;
        let (days, end) =
            if let Some(end) = ends.find(|end| holidays::next(sentence.written(at..*end), today).is_some()) {
                (Days::Named(sentence.written(at..end).to_owned()), end)
            } else if let Some(end) = FORMS
                .longest("relative", sentence, at)
                .or(is_written_date.then_some(at + 1))
            {
                // A weekday alone is the last one in a question about the past.
                let is_last =
                    FORMS.longest("weekday", sentence, at).is_some() && tense::looks_back(sentence.whole());
                let text = format!(
                    "{}{}",
                    if is_last { "last " } else { "" },
                    sentence.written(at..end)
                );
                let moment = values::moment(&text, &sentence.now)?;
                let first = moment.first_day();
                let last = moment.last_day();
                return Some((
                    Self {
                        year: Some(first.year()),
                        days: Days::Fixed(first, last),
                    },
                    end,
                ));
            } else if let Some((day, (month, end))) =
                day(at).and_then(|day| Some((day, month(past(at + 1, &["of", "."]))?)))
            {
                (Days::Day(month, day), end)
            } else if let Some((month, end)) = month(at) {
                day(end).map_or((Days::Months(month, month), end), |day| {
                    (Days::Day(month, day), end + 1)
                })
            } else if let Some((months, end)) = FORMS.entry("months", sentence, at) {
                let (first, last) = months.split_once(' ')?;
                (Days::Months(first.parse().ok()?, last.parse().ok()?), end)
            } else {
                let at = past(at, &["year"]);
                let (number, month) = word(at).split_once('-').unzip();
                let month = month.map(|month| month.parse().ok().filter(|month| (1..=12).contains(month)));
                let days = month.map_or(Some(Days::Months(1, 12)), |month| {
                    Some(Days::Months(month?, month?))
                })?;
                return Some((
                    Self {
                        year: Some(year(number.unwrap_or(word(at)))?),
                        days,
                    },
                    at + 1,
                ));
            };
        let behind = past(end, &["of", ","]);
        let year = year(word(behind));
        Some((Self { year, days }, if year.is_some() { behind + 1 } else { end }))
    }

    fn in_year(&self, year: i16) -> Option<[Date; 2]> {
        let date = |month, day| Date::new(self.year.unwrap_or(year), month, day).ok();
        Some(match &self.days {
            Days::Months(first, last) => [date(*first, 1)?, date(*last, 1)?.last_of_month()],
            Days::Day(month, day) => [date(*month, *day)?; 2],
            Days::Named(name) => [holidays::in_year(name, self.year.unwrap_or(year))?; 2],
            Days::Fixed(first, last) => [*first, *last],
        })
    }
}

impl Time {
    /// The time that starts at a word, and its end.
    pub fn read(sentence: &Sentence, at: usize) -> Option<(Self, usize)> {
        let word = |at: usize| sentence.words.get(at).map_or("", |word| word.lower.as_str());
        let (relation, at) = FORMS
            .entry("relation", sentence, at)
            .unwrap_or(("", at + usize::from(word(at) == "over")));
        let joins = |at: usize| {
            matches!(word(at), "to" | "until" | "till" | "through" | "-" | "–")
                || (word(at) == "and" && relation == "range")
        };
        let second = |at: usize| joins(at).then(|| Point::read(sentence, at + 1)).flatten();
        let (ends, end) = match Point::read(sentence, at) {
            Some((first, end)) => match second(end) {
                Some((last, end)) => ([first, last], end),
                None if relation == "range" => return None,
                None => ([first.clone(), first], end),
            },
            // "from 28 to 31 December"
            None => {
                let (last, end) = second(at + 1)?;
                let Days::Day(month, _) = last.days else {
                    return None;
                };
                let day = word(at).trim_end_matches(char::is_alphabetic).parse().ok()?;
                (
                    [
                        Point {
                            days: Days::Day(month, day),
                            ..last
                        },
                        last,
                    ],
                    end,
                )
            }
        };
        Some((Self { relation, ends }, end))
    }

    /// The time that is all that a text says.
    pub fn of(text: &str, now: &jiff::ZonedDateTime) -> Option<Self> {
        let sentence = Sentence::exact(text, now);
        Self::read(&sentence, 0)
            .filter(|(_, end)| *end == sentence.words.len())
            .map(|(time, _)| time)
    }

    pub fn year(&self) -> Option<i16> {
        self.ends[0].year.or(self.ends[1].year)
    }

    /// Its days if it begins in this year, without "since" and the like.
    fn days(&self, year: i16) -> Option<Period> {
        let [from, to] = &self.ends;
        let year = self.year().unwrap_or(year);
        let first = from.in_year(year)?[0];
        let last = to.in_year(year)?[1];
        Some(match (first <= last, to.year) {
            (true, _) => Period { first, last },
            (false, Some(_)) => Period {
                first: from.in_year(year - 1)?[0],
                last,
            },
            (false, None) => Period {
                first,
                last: to.in_year(year + 1)?[1],
            },
        })
    }

    pub fn period(&self, year: i16) -> Option<Period> {
        let Period { first, last } = self.days(year)?;
        let [first, last] = match self.relation {
            "since" => [first, OPEN[1]],
            "after" => [last.tomorrow().ok()?, OPEN[1]],
            "before" => [OPEN[0], first.yesterday().ok()?],
            "until" => [OPEN[0], last],
            _ => [first, last],
        };
        Some(Period { first, last })
    }

    /// The period in the last such year for a question about the past, and otherwise in the next.
    pub fn by_tense(&self, sentence: &Sentence) -> Option<Period> {
        let today = sentence.now.date();
        let mut years =
            (today.year() - 4..=today.year() + 4).filter_map(|year| Some((year, self.days(year)?)));
        let (year, _) = if tense::looks_back(sentence.whole()) || self.relation == "since" {
            years.rfind(|(_, days)| days.first <= today || self.year().is_some())
        } else {
            years.find(|(_, days)| days.last >= today || self.year().is_some())
        }?;
        self.period(year)
    }

    /// The period in the year in which a table has such dates.
    pub(super) fn settled(
        &self,
        table: &Table<'_>,
        date: usize,
        hints: &Hints,
        sentence: &Sentence,
        said: &str,
    ) -> Result<Period, Miss> {
        let ends =
            day(&table.columns[date].range[0]).zip(day(&table.columns[hints.until.unwrap_or(date)].range[1]));
        let is_of_months = matches!(self.ends[0].days, Days::Months(..));
        // For rows that last, a range of days is the next one, and so is a day on which something shall be free.
        let is_one_day = self.days(2000).is_some_and(|days| days.first == days.last);
        let is_in_table = is_of_months || hints.until.is_none() || (is_one_day && !hints.keeps_period);
        let Some((first, last)) = ends else {
            return self.by_tense(sentence).ok_or(Miss::Unfit);
        };
        if self.year().is_some() || !is_in_table {
            return self.by_tense(sentence).ok_or(Miss::Unfit);
        }
        let overlaps = |year: &i16| {
            self.days(*year)
                .is_some_and(|days| days.first <= last && days.last >= first)
        };
        let period = match (first.year() - 1..=last.year())
            .filter(overlaps)
            .collect::<Vec<_>>()
            .as_slice()
        {
            [year] => self.period(*year),
            [] if first.year() == last.year() => self.period(first.year()),
            [_, ..] if is_of_months && hints.until.is_none() => return Err(without_year(said)),
            _ => self.by_tense(sentence),
        };
        period.ok_or(Miss::Unfit)
    }

    /// The conditions for a table without dates: on its column of years, its months in words, or its title.
    pub(super) fn without_dates(
        &self,
        table: &Table<'_>,
        named: Option<usize>,
        sentence: &Sentence,
        said: &str,
    ) -> Result<Vec<Condition>, Miss> {
        let period = self.period(sentence.now.year()).ok_or(Miss::Unfit)?;
        let is_of_years =
            period.first == period.first.first_of_year() && period.last == period.last.last_of_year();
        let columns = || {
            table
                .visible()
                .filter(|(at, _)| named.is_none_or(|named| named == *at))
        };
        let mut years: Vec<_> = columns().filter(|(_, column)| names::is_year(column)).collect();
        years.sort_by_key(|(_, column)| !names::is(column, "year"));
        let of_year = years.first().map(|(at, column)| Condition {
            sql: format!(
                "{} BETWEEN {} AND {}",
                column.sql(),
                period.first.year(),
                period.last.year()
            ),
            said: format!("{}: {}", column.said(), escape_markdown(said)),
            column: Some(*at),
        });
        if is_of_years && let Some(condition) = of_year.clone() {
            return Ok(vec![condition]);
        }
        let times = |column: &Column| {
            column
                .values
                .iter()
                .map(|value| Self::of(value, &sentence.now))
                .collect::<Option<Vec<_>>>()
        };
        let texts = columns().filter(|(_, column)| {
            column.kind == Kind::Text && column.filled > 0 && column.values.len() == column.distinct
        });
        let Some((at, times)) = texts.filter_map(|(at, column)| Some((at, times(column)?))).next() else {
            let title = Sentence::exact(&table.title.replace(['_', '-', '.'], " "), &sentence.now);
            let is_it = |at| {
                Self::read(&title, at).is_some_and(|(time, _)| {
                    time.period(period.first.year())
                        == self.period(time.year().unwrap_or(period.first.year()))
                })
            };
            return (0..title.words.len())
                .any(is_it)
                .then(Vec::new)
                .ok_or(Miss::Unfit);
        };
        let mut values = Vec::new();
        let mut found_years = Vec::new();
        for (value, time) in table.columns[at].values.iter().zip(&times) {
            let year = time.year().or(self.year()).unwrap_or(period.first.year());
            let (own, asked) = time.period(year).zip(self.period(year)).ok_or(Miss::Unfit)?;
            if own.first >= asked.first && own.last <= asked.last {
                values.push(value.clone());
                found_years.push(year);
            } else if (own.first <= asked.last && own.last >= asked.first)
                || (is_of_years && time.year().is_none())
            {
                return Err(Miss::Unfit);
            }
        }
        found_years.dedup();
        if self.year().is_none()
            && (found_years.len() > 1 || years.first().is_some_and(|(_, column)| column.distinct > 1))
        {
            return Err(without_year(said));
        }
        if is_of_years && times.iter().any(|time| time.year().is_none()) {
            return Err(Miss::Unfit);
        }
        let said = format!("{}: {}", table.columns[at].said(), escape_markdown(said));
        let of_values = Condition {
            said,
            ..among(table, at, &values)
        };
        Ok(std::iter::once(of_values)
            .chain(if self.year().is_some() { of_year } else { None })
            .collect())
    }
}

fn without_year(said: &str) -> Miss {
    Miss::Unclear(format!(
        "The table covers several years. Please name the year for “{}”.",
        escape_markdown(said)
    ))
}

impl Period {
    /// The rows with a date in the period. With `until`, those that last into it; a row without a last day goes on.
    pub fn condition(&self, table: &Table<'_>, date: usize, until: Option<usize>) -> Condition {
        let Self { first, last } = self;
        let day = |at: usize| format!("substr(nullif({}, ''), 1, 10)", table.columns[at].sql());
        let end = until.map_or_else(
            || day(date),
            |until| format!("coalesce({}, '{}')", day(until), OPEN[1]),
        );
        let days = match (*first == OPEN[0], *last == OPEN[1]) {
            (true, _) => format!("until {last}"),
            (_, true) => format!("from {first}"),
            _ if first == last => first.to_string(),
            _ => format!("{first} to {last}"),
        };
        let names: Vec<_> = std::iter::once(date)
            .chain(until)
            .map(|at| table.columns[at].said())
            .collect();
        Condition {
            sql: format!("{} <= '{last}' AND {end} >= '{first}'", day(date)),
            said: format!("{}: {days}", names.join(" – ")),
            column: Some(date),
        }
    }
}
