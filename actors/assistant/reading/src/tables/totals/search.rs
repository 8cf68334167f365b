//! A beam search for the likeliest readings of rows, in an order in which each total follows its rows.

use std::collections::BTreeSet;

use super::evidence::{self, Allowed, Fit, Form, ROWS_COMPARED_MAX, Sum};
use super::line::{Entry, Line, ONE, last_digit};

/// Readings that are followed at once.
const READINGS_MAX: usize = 8;
/// A reading is given up if it is so many bits behind the best one, or is behind and has found no total for so many rows.
const BEHIND_BITS_MAX: f64 = 20.0;
const BEHIND_ROWS_MAX: usize = 200;
/// Places at which the rows of a total may begin.
const STARTS_MAX: usize = 12;
/// Against a total, in bits: the least, as in the last row; the first one and a further one, which cost more after more rows.
const COST_MIN: f64 = 3.0;
const FIRST_COST: f64 = 3.5;
const FURTHER_COST: f64 = 1.4;
/// Against a reading in which some rows have a total and the last ones have none.
const UNFINISHED_COST: f64 = 3.0;
/// A total of subtotals confirms so many of them, each by at most so many bits.
const CONFIRMED_MAX: usize = 3;
const CONFIRMED_BITS_MAX: f64 = 4.0;
/// Rows at the end of a table that may be averages although they look like the others.
const LAST_ROWS: usize = 3;

/// The rows in the order of the search.
pub struct Order<'a> {
    lines: Vec<&'a Line<'a>>,
    /// Whether it is the order of the table.
    is_down: bool,
    /// Whether no rows follow.
    is_end: bool,
    /// For each column: the place of the last digit, and whether most rows fill it.
    places: Vec<i128>,
    is_usual: Vec<bool>,
}

impl<'a> Order<'a> {
    pub fn new(lines: Vec<&'a Line<'a>>, is_down: bool, is_end: bool) -> Self {
        let columns = 0..lines.first().map_or(0, |line| line.entries.len());
        let place = |column| {
            let figures = lines.iter().filter_map(|line| line.figure(column));
            let finer = |place, figure| {
                if figure % place == 0 {
                    place
                } else {
                    last_digit(figure)
                }
            };
            figures.fold(ONE, finer)
        };
        let is_usual = |column: usize| {
            let filled = lines.iter().filter(|line| line.entries[column] != Entry::Empty);
            2 * filled.count() >= lines.len()
        };
        Self {
            places: columns.clone().map(place).collect(),
            is_usual: columns.map(is_usual).collect(),
            lines,
            is_down,
            is_end,
        }
    }

    /// Whether a row may be the first of a group: it follows a heading or the first row, or has another first cell.
    fn begins_group(&self, at: usize) -> bool {
        let row = self.lines[at].row;
        let before = self.lines[at.saturating_sub(1)].row;
        let is_named = self.lines[at].entries[0] != Entry::Empty && row.cell(0) != before.cell(0);
        at == 1 || row.at.abs_diff(before.at) > 1 || is_named
    }
}

/// A place at which the rows of a total may begin, with what came before it.
#[derive(Clone, Default)]
struct Start {
    sums: Vec<Sum>,
    rows: usize,
    groups: usize,
    /// The level of the total before it: 1 for a subtotal, 2 for a total of subtotals.
    level: usize,
}

/// One way to read the rows so far.
#[derive(Clone, Default)]
pub struct Reading {
    pub bits: f64,
    /// The number of the last row that totals all rows before it.
    pub grand: Option<usize>,
    /// Of the rows that are no totals. Its groups are the totals that had rows of their own.
    now: Start,
    /// The beginning of the table, and the places behind totals.
    starts: Vec<Start>,
    /// Where the current group seems to begin, if no total shows it.
    guessed: Start,
    /// The rows since the last total.
    open: usize,
    model: Option<Form>,
    /// The last total, in the list of [`Found`].
    last: Option<usize>,
}

/// A total of some reading. Readings share their earlier totals.
struct Found {
    at: usize,
    before: Option<usize>,
}

/// A row as the total of the rows from a start on.
struct Match {
    bits: f64,
    /// Nothing for the guessed start.
    start: Option<usize>,
    form: Form,
    is_average: bool,
}

/// The best readings, each with the numbers of its totals.
pub fn readings(order: &Order<'_>, mut first: Reading) -> Vec<(Reading, BTreeSet<usize>)> {
    if first.starts.is_empty() {
        first.starts.push(Start::default());
    }
    let columns = first.now.sums.len().max(order.places.len());
    first.now.sums.resize(columns, Sum::default());
    let mut readings = vec![first];
    let mut found = Vec::new();
    for (at, line) in order.lines.iter().enumerate() {
        let is_certain = line.is_certain();
        let begins_group = order.begins_group(at);
        let mut branches = Vec::new();
        for reading in &mut readings {
            match reading.best_match(order, at, &found) {
                matched if is_certain => reading.add_total(line, at, matched, &mut found),
                matched => {
                    if matched.is_some() {
                        let mut branch = reading.clone();
                        branch.add_total(line, at, matched, &mut found);
                        branches.push(branch);
                    }
                    reading.add_row(line, begins_group);
                }
            }
        }
        readings.append(&mut branches);
        readings.sort_by(|one, other| other.bits.total_cmp(&one.bits));
        readings.truncate(READINGS_MAX);
        let best = readings[0].bits;
        readings.retain(|reading| {
            let is_stale = reading.last.is_some() && reading.open > BEHIND_ROWS_MAX;
            best - reading.bits <= if is_stale { 0.0 } else { BEHIND_BITS_MAX }
        });
    }
    let ended = |mut reading: Reading| {
        if order.is_end && reading.last.is_some() && reading.open > 0 {
            reading.bits -= UNFINISHED_COST;
        }
        let numbers = reading.totals(&found).map(|at| order.lines[at].row.at).collect();
        (reading, numbers)
    };
    readings.into_iter().map(ended).collect()
}

impl Reading {
    pub fn charged(self, cost: f64) -> Self {
        Self { bits: -cost, ..self }
    }

    /// For the next rows of the same table.
    pub fn continued(self) -> Self {
        Self { last: None, ..self }
    }

    /// The places of its totals, from the last.
    fn totals<'f>(&self, found: &'f [Found]) -> impl Iterator<Item = usize> + use<'f> {
        std::iter::successors(self.last, |last| found[*last].before).map(|last| found[last].at)
    }

    fn add_row(&mut self, line: &Line<'_>, begins_group: bool) {
        if begins_group || self.open == 0 {
            self.guessed.sums.clone_from(&self.now.sums);
            (self.guessed.rows, self.guessed.groups) = (self.now.rows, self.now.groups);
        }
        for (column, figure) in line.figures() {
            self.now.sums[column].sum += figure;
            self.now.sums[column].count += 1;
        }
        self.now.rows += 1;
        self.open += 1;
    }

    fn add_total(&mut self, line: &Line<'_>, at: usize, matched: Option<Match>, found: &mut Vec<Found>) {
        found.push(Found {
            at,
            before: self.last,
        });
        self.last = Some(found.len() - 1);
        let mut level = 1;
        let mut is_grand = line.is_called_total();
        if let Some(matched) = matched {
            self.bits += if line.is_certain() {
                matched.bits.max(0.0)
            } else {
                matched.bits
            };
            is_grand = matched.start == Some(0) && !matched.is_average;
            if let Some(start) = matched.start {
                // An average of the same rows may follow.
                self.guessed = self.starts[start].clone();
                let inner = self.starts.drain(start + 1..).map(|inner| inner.level);
                level += inner.max().unwrap_or_default();
            }
            if matched.form.is_telling || self.model.as_ref().is_none_or(|model| !model.is_telling) {
                self.model = Some(matched.form);
            }
        }
        self.grand = is_grand
            .then_some(line.row.at)
            .or(if self.open == 0 { self.grand } else { None });
        self.now.groups += usize::from(self.open > 0);
        self.open = 0;
        self.starts.push(Start {
            level,
            ..self.now.clone()
        });
        if self.starts.len() > STARTS_MAX
            && let Some(lowest) = (1..STARTS_MAX).min_by_key(|start| self.starts[*start].level)
        {
            self.starts.remove(lowest);
        }
    }

    fn best_match(&self, order: &Order<'_>, at: usize, found: &[Found]) -> Option<Match> {
        let starts = (0..self.starts.len()).map(Some).chain([None]);
        let matches = starts.filter_map(|start| self.matched(order, at, start, found));
        matches.min_by(|one, other| other.bits.total_cmp(&one.bits))
    }

    fn matched(&self, order: &Order<'_>, at: usize, place: Option<usize>, found: &[Found]) -> Option<Match> {
        let start = place.map_or(&self.guessed, |place| &self.starts[place]);
        let line = order.lines[at];
        let neighbour = order.lines[at.checked_sub(1)?];
        let count = self.now.rows - start.rows;
        let follows_total = self.open == 0;
        if count < if place.is_some() { 1 } else { 2 } {
            return None;
        }
        let behind = if order.is_end {
            order.lines.len() - at
        } else {
            usize::MAX
        };
        let allowed = Allowed {
            average: order.is_down
                && (behind <= LAST_ROWS || follows_total || line.gaps(&[neighbour]).next().is_some()),
            rough: order.is_down && behind == 1 && place == Some(0),
        };
        let fit = |column: usize| {
            let now = self.now.sums[column];
            let before = start.sums.get(column).copied().unwrap_or_default();
            let sum = Sum {
                sum: now.sum - before.sum,
                count: now.count - before.count,
            };
            evidence::fit(line.figure(column)?, sum, order.places[column], allowed)
        };
        (0..line.entries.len()).find_map(fit)?;
        let fits: Vec<Option<Fit>> = (0..line.entries.len()).map(fit).collect();
        let mut totals = self.totals(found).peekable();
        let before = (0..at).rev().take(4 * ROWS_COMPARED_MAX);
        let rows = before.filter(|at| totals.next_if_eq(at).is_none());
        let rows = rows.take(count.min(ROWS_COMPARED_MAX)).map(|at| order.lines[at]);
        let rows: Vec<&Line<'_>> = rows.collect();

        let mut arithmetic = evidence::arithmetic(line, &rows, &fits, follows_total)?;
        let groups = self.now.groups - start.groups;
        let mut confirmed = 0.0;
        if follows_total && line.figures().eq(neighbour.figures()) {
            arithmetic = arithmetic.repeated();
        } else if follows_total && groups > 1 && arithmetic.adds_up {
            confirmed = groups.min(CONFIRMED_MAX) as f64 * arithmetic.bits.clamp(0.0, CONFIRMED_BITS_MAX);
        }
        let mut form = Form::of(line, &rows, &order.is_usual);
        // A table with one item has no more to compare with.
        form.is_telling |= allowed.rough;
        let form_bits = form.bits(line, &rows, self.model.as_ref());
        let cost = match self.now.groups {
            _ if behind == 1 && count > 1 && place.is_some() => COST_MIN,
            0 => FIRST_COST + (self.open as f64 + 1.0).log2(),
            _ => (FURTHER_COST + (self.open as f64 + 1.0).log2()).max(COST_MIN),
        };
        let bits = arithmetic.bits + confirmed + form_bits - evidence::ordinary_bits(line, neighbour) - cost;
        // Any run of rows adds up to some later row now and then.
        (place.is_some() || follows_total || form_bits > 0.0).then_some(Match {
            bits,
            start: place,
            form,
            is_average: arithmetic.is_average,
        })
    }
}
