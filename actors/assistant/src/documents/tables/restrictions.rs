//! What a question demands of the rows of a table. Pure.

use super::amounts::{self, is_age, is_called};
use super::bounds::{Comparison, Order};
use super::condition::{Condition, says_all};
use super::matching::{Named, ROWS, Reader, Target};
use super::periods::{Moment, Period};
use super::question::{Word, has};
use super::table::{Holds, Row};
use super::values::{Number, date_of, year_of};

/// What columns with replies to an invitation are called.
const REPLIES: &str = "coming attending attendance rsvp reply answer response";
/// Cells that say that there is nothing.
const NOTHING: &str = "none nothing keine keiner keins aucun aucune";
/// Cells that say that something has not happened.
const NOT_YET: [&str; 5] = ["not yet", "not done", "pending", "to do", "todo"];
/// Verbs that say nothing about what was done: "hasn't taken the test".
pub const DOING: &str = "complete completed do done finish finished have had sit sat take taken";

/// Whether a cell says that there is nothing, or that something has not happened.
pub fn is_open(cell: &str) -> bool {
    let cell = cell.to_lowercase();
    has(NOTHING, &cell) || NOT_YET.contains(&cell.as_str())
}

impl Reader<'_> {
    pub fn compared(
        &self,
        comparison: &Comparison,
        is_denied: bool,
        targets: &[Option<Target>],
    ) -> Option<Condition> {
        let (question, table) = (self.question, self.table);
        // "more than 3 orders" counts rows rather than comparing a column.
        let next = comparison.words.end;
        let is_counting = question.words.get(next).is_some_and(|word| {
            let is_column = self.named.iter().any(|named| {
                let counts_rows = table.columns[named.column].holds != Holds::Numbers
                    || amounts::is_id(table, named.column);
                named.words.contains(&next) && counts_rows
            });
            let is_rows = has(ROWS, &word.text) || self.is_about(word) || is_column;
            let is_value = matches!(targets[next], Some(Target::Value(_)));
            !word.is_filler && !word.is_used && !word.text.ends_with("ed") && (is_rows || is_value)
        });
        if is_counting || (is_denied && comparison.is_range) {
            return None;
        }
        let column = amounts::compared(question, table, &self.named, comparison)?;
        let is_age_word = comparison.about.is_some_and(|at| question.is_about_age(at));
        let is_turned = is_age_word && !is_age(table, column);
        // An age says nothing about years of birth.
        if is_turned && year_of(&comparison.written).is_none() {
            return None;
        }
        let order = match is_turned {
            true => comparison.order.turned(),
            false => comparison.order,
        };
        Some(Condition::Compared {
            column,
            order: if is_denied { order.denied() } else { order },
            number: comparison.number,
            written: comparison.with_unit(),
        })
    }

    /// The condition of "since April" and the like.
    pub fn dated(&self, period: &Period, is_denied: bool) -> Option<Condition> {
        let asked = period.order?;
        let span = self.question.span;
        // Those who were not away may have no row.
        let lists_absences = span.is_some_and(|span| span.is_absence());
        if is_denied && (period.is_range || lists_absences) {
            return None;
        }
        let order = if is_denied { asked.denied() } else { asked };
        let Some(column) = self.dates else {
            let column = amounts::years(self.table, &self.named)?;
            let year = period.whole_year()?;
            return Some(Condition::Compared {
                column,
                order,
                number: Number::of(usize::try_from(year).ok()?),
                written: year.to_string(),
            });
        };
        let mut moment = period.moment;
        if moment.year.is_none() {
            let year = self.only_year(column)?;
            moment.year = Some(year + i16::from(self.ends_next_year(period)));
        }
        let (first, last) = moment.days()?;
        // Who was away between Monday and Friday came back on Monday or later.
        let span = span.filter(|_| matches!(asked, Order::AtLeast | Order::Over));
        Some(Condition::Dated {
            column: span.map_or(column, |span| span.last),
            span,
            is_of_validity: self.question.last_days.is_some(),
            order,
            first,
            last,
            written: period.written.clone(),
        })
    }

    /// "from 28 December to 3 January": the last day is one of the next year.
    fn ends_next_year(&self, period: &Period) -> bool {
        match self.question.periods.as_slice() {
            [first, last] => first.is_range && last == period && last.moment.month < first.moment.month,
            _ => false,
        }
    }

    /// The year of all dates in a column; nothing where there are several.
    pub fn only_year(&self, column: usize) -> Option<i16> {
        let cells = self.table.rows.iter().filter_map(|row| row.cell(column));
        let dates = cells.filter_map(|cell| date_of(cell, self.table.is_day_first));
        let mut years = dates.map(|date| date.year());
        let first = years.next()?;
        years.all(|year| year == first).then_some(first)
    }

    /// "this year", where all dates are of one year. The answer names it. As a last resort, "last year" means the same, unless it belongs to
    /// the name of a column.
    pub fn is_this_year(&self, at: usize) -> bool {
        let is_said = self.question.near(at, 0) == "year"
            && match self.question.near(at, -1) {
                "this" => true,
                "last" => self.is_lenient && !self.named.iter().any(|named| named.words.contains(&at)),
                _ => false,
            };
        is_said && self.dates.and_then(|column| self.only_year(column)).is_some()
    }

    /// The conditions of "who can't swim yet?", beside a column "Swimming badge" in which some have "none". `denials`: the words such as "not"
    /// that are unclear; those that are understood here are removed.
    pub fn lacking(&self, denials: &mut Vec<usize>) -> Vec<Condition> {
        let filled = |column: Option<usize>, is_filled: bool| {
            column.map(|column| Condition::Filled { column, is_filled })
        };
        let asked = [
            filled(self.question.unfilled, false),
            filled(self.question.filled, true),
        ];
        let mut found: Vec<Condition> = asked.into_iter().flatten().collect();
        denials.retain(|denial| {
            let is_verb = |at: usize| {
                let word = &self.question.words[at];
                let is_topic =
                    self.is_about(word) && !self.named.iter().any(|named| named.words.contains(&at));
                word.is_filler || has(DOING, &word.text) || is_topic
            };
            let behind = (denial + 1..self.question.words.len()).find(|at| !is_verb(*at));
            let is_denied = |named: &&Named| {
                let mut words = named.words.iter();
                words.any(|at| *at == denial + 1 || Some(*at) == behind)
            };
            let named = self.named.iter().find(is_denied);
            let condition = named.and_then(|Named { column, .. }| {
                let without = self.without(*column);
                let without = without.or_else(|| self.blank(*denial, *column));
                without.or_else(|| self.zero(*denial, *column))
            });
            let condition = condition.or_else(|| self.unanswered(*denial));
            let is_unclear = condition.is_none();
            found.extend(condition);
            is_unclear
        });
        found
    }

    /// The condition of "who has no days left?": a number that is not above zero.
    fn zero(&self, denial: usize, column: usize) -> Option<Condition> {
        let is_asked = has("no without", self.question.near(denial, 0));
        let is_quantity =
            self.table.columns[column].holds == Holds::Numbers && !amounts::is_id(self.table, column);
        (is_asked && is_quantity).then(|| Condition::Compared {
            column,
            order: Order::AtMost,
            number: Number::ZERO,
            written: "0".to_owned(),
        })
    }

    /// The condition of "who hasn't answered yet?": an empty cell in a column with replies.
    fn unanswered(&self, denial: usize) -> Option<Condition> {
        let is_asked = has("answered replied responded", self.question.near(denial, 1));
        let has_gaps = |column: usize| self.table.rows.iter().any(|row| row.cell(column).is_none());
        let is_reply = |column: &usize| is_called(self.table, *column, REPLIES) && has_gaps(*column);
        let column = (0..self.table.columns.len())
            .find(is_reply)
            .filter(|_| is_asked)?;
        Some(Condition::Filled {
            column,
            is_filled: false,
        })
    }

    /// The condition that a column of words says that there is nothing, or nothing yet. Without such a cell there is no condition.
    fn without(&self, column: usize) -> Option<Condition> {
        if self.table.columns[column].holds != Holds::Words {
            return None;
        }
        let cells = self.table.rows.iter().filter_map(|row| row.cell(column));
        let mut said: Vec<&str> = cells.filter(|cell| is_open(cell)).collect();
        said.sort_unstable();
        said.dedup();
        let words = |cell: &str| -> Vec<Word> {
            let parts = cell.split_whitespace();
            parts.filter_map(|part| Word::read(part, false)).collect()
        };
        let values: Vec<Vec<Word>> = said.into_iter().map(words).collect();
        (!values.is_empty()).then_some(Condition::Words {
            column,
            values,
            is_denied: false,
        })
    }

    /// The conditions of "in March", "in 2025 or 2026", and of those that are denied.
    pub fn within(&self, targets: &[Option<Target>], denied: &[bool]) -> Vec<Condition> {
        let Some(column) = self.dates else {
            return Vec::new();
        };
        let question = self.question;
        let mut found: Vec<(usize, Moment, String)> = Vec::new();
        for (number, period) in question.periods.iter().enumerate() {
            let begin = period.words.start;
            if period.order.is_none() && targets[begin] == Some(Target::Period(number)) {
                found.push((begin, period.moment, period.written.clone()));
            }
        }
        for (at, word) in question.words.iter().enumerate() {
            if targets[at] == Some(Target::Year) {
                // "this year"
                let year = word.year().or_else(|| self.only_year(column));
                let moment = Moment {
                    year,
                    ..Moment::default()
                };
                let written = year.map_or_else(|| word.written.clone(), |year| year.to_string());
                found.push((at, moment, written));
            }
        }
        let condition = |is_denied: bool| {
            let chosen = found.iter().filter(|(at, ..)| denied[*at] == is_denied);
            let (moments, written): (Vec<Moment>, Vec<&str>) = chosen
                .map(|(_, moment, written)| (*moment, written.as_str()))
                .unzip();
            let written = written.join(" or ");
            (!moments.is_empty()).then_some(match question.span {
                Some(span) => Condition::During {
                    span,
                    moments,
                    written,
                    is_denied,
                },
                None => Condition::Within {
                    column,
                    moments,
                    written,
                    is_denied,
                },
            })
        };
        [false, true].into_iter().filter_map(condition).collect()
    }

    /// The conditions that words make by standing in cells.
    pub fn words(&self, values: &[(usize, usize)], by_value: &[usize], denied: &[bool]) -> Vec<Condition> {
        let mut by_column: Vec<(usize, bool, Vec<usize>)> = Vec::new();
        for (at, column) in values {
            let is_denied = denied[*at];
            let same = by_column
                .iter_mut()
                .find(|(other, is_other, _)| other == column && *is_other == is_denied);
            match same {
                Some((.., words)) => words.push(*at),
                None => by_column.push((*column, is_denied, vec![*at])),
            }
        }
        let condition = |(column, is_denied, words): (usize, bool, Vec<usize>)| Condition::Words {
            column,
            values: self.values(column, words, by_value),
            is_denied,
        };
        by_column.into_iter().map(condition).collect()
    }

    /// The values that the words at these places are: "Bakker Sport and Cyclopia" are two.
    fn values(&self, column: usize, mut words: Vec<usize>, by_value: &[usize]) -> Vec<Vec<Word>> {
        words.sort_unstable();
        let mut values: Vec<Vec<Word>> = Vec::new();
        let mut before: Option<usize> = None;
        for at in words {
            let goes_on = before.is_some_and(|before| {
                let is_between = |at: usize| has("of the", self.question.near(at, 0));
                !self.question.words[before].ends_item && (before + 1..at).all(is_between)
            });
            let mut word = self.question.words[at].clone();
            word.is_by_value = by_value.contains(&at);
            match values.last_mut().filter(|_| goes_on) {
                Some(value) => value.push(word),
                None => values.push(vec![word]),
            }
            before = Some(at);
        }
        let is_there = |value: &[Word]| {
            let has_all = |row: &Row<'_>| {
                row.cell(column)
                    .is_some_and(|cell| says_all(cell, value, self.table.sign))
            };
            self.table.rows.iter().any(has_all)
        };
        // "blue desk lamps": one cell may have all.
        let all: Vec<Word> = values.iter().flatten().cloned().collect();
        if values.len() > 1 && is_there(&all) {
            return vec![all];
        }
        // A name stays whole, although nothing is called so: "Anna Miller" is neither Anna Faber nor Ben Miller.
        let is_whole = |value: &Vec<Word>| {
            value.len() == 1 || value.iter().all(|word| word.is_specific) || is_there(value)
        };
        let split = |value: Vec<Word>| match is_whole(&value) {
            true => vec![value],
            false => value.into_iter().map(|word| vec![word]).collect(),
        };
        values.into_iter().flat_map(split).collect()
    }
}
