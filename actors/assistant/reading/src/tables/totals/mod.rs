//! Rows that sum up others, in any language. They are not added up again. Pure.
//!
//! No single sign decides: 300 below 100 and 200 may be a price, but not if the last row equals the sum without it. So several readings
//! of a table compete, and the one with most evidence wins. Where another comes close, the rows in which they differ are doubtful.
//!
//! # Layout
//! - `line`: what a row has; `evidence`: how much speaks for one total; `search`: the best readings
//! - here: totals below or above their rows, and the rows that follow a total

mod evidence;
mod line;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use super::rows::Row;
pub use line::Entry;
use line::{Line, ONE};
use search::{Order, Reading};

/// The lead in bits with which a row is left out, or stays, without a doubt.
const LEFT_OUT_LEAD_MIN: f64 = 4.0;
const STAYS_LEAD_MIN: f64 = 2.0;
/// Totals stand above their rows less often than below, in bits.
const ABOVE_COST: f64 = 2.0;
/// Rows at the end of a table among which taxes and the like may follow a total.
const TAIL_ROWS_MAX: usize = 8;

/// The rows of one table that sum up others, by their numbers.
#[derive(Default)]
pub struct Totals {
    pub left_out: BTreeSet<usize>,
    /// Rows with weak evidence, whether they are left out or not.
    pub doubtful: BTreeSet<usize>,
    /// The row that states the total of the whole table.
    pub grand: Option<usize>,
    /// Where the rows that were added before ended.
    carried: Option<Reading>,
}

impl Totals {
    /// Takes the next rows, with the entries of each. A table that comes in several parts has its totals below their rows.
    pub fn add(&mut self, rows: &[Row<'_>], entries: Vec<Vec<Entry>>, is_end: bool) {
        let lines = line::lines(rows, entries);
        let down: Vec<&Line<'_>> = lines.iter().collect();
        let mut orders = vec![(down.clone(), true, 0.0)];
        if is_end && self.carried.is_none() && down.len() > 2 {
            let up: Vec<&Line<'_>> = lines.iter().rev().collect();
            // The grand total may stand at the other end than the subtotals.
            for (order, is_turned) in [(&up, false), (&up, true), (&down, true)] {
                let mut order = order.clone();
                order.rotate_left(usize::from(is_turned));
                orders.push((order, false, ABOVE_COST));
            }
        }
        let mut readings = Vec::new();
        for (lines, is_down, cost) in orders {
            let order = Order::new(lines, is_down, is_end);
            let start = self.carried.take().unwrap_or_default();
            readings.extend(search::readings(&order, start.charged(cost)));
        }
        readings.sort_by(|(one, _), (other, _)| other.bits.total_cmp(&one.bits));
        let mut readings = readings.into_iter();
        let Some((best, found)) = readings.next() else {
            return;
        };
        for (other, others) in readings {
            let lead = best.bits - other.bits;
            if lead < LEFT_OUT_LEAD_MIN {
                self.doubtful.extend(found.difference(&others));
            }
            if lead < STAYS_LEAD_MIN {
                self.doubtful.extend(others.difference(&found));
            }
        }
        self.left_out.extend(found);
        if is_end {
            self.add_tail(&down, best.grand);
        }
        self.carried = Some(best.continued());
    }

    /// Leaves out what follows from the last totals: a tax, a discount, a profit.
    fn add_tail(&mut self, lines: &[&Line<'_>], mut grand: Option<usize>) {
        let mut totals: Vec<&Line<'_>> = Vec::new();
        let mut follows_total = false;
        for at in lines.len().saturating_sub(TAIL_ROWS_MAX)..lines.len() {
            let line = lines[at];
            if let Some(total) = totals.last()
                && !self.left_out.contains(&line.row.at)
            {
                let kept = lines[..at].iter().rev().copied();
                let kept = kept.filter(|line| !self.left_out.contains(&line.row.at));
                let kept: Vec<&Line<'_>> = kept.take(evidence::ROWS_COMPARED_MAX).collect();
                let is_bare = line.gaps(&kept).any(|column| total.figure(column).is_none())
                    && line.figures().any(|(column, _)| total.figure(column).is_some());
                let is_balance = follows_total && is_balance(line, &totals);
                if is_balance && totals.iter().any(|total| Some(total.row.at) == grand) {
                    grand = Some(line.row.at);
                }
                if is_bare || is_balance || totals.iter().any(|total| is_percentage(line, total)) {
                    self.left_out.insert(line.row.at);
                }
            }
            follows_total = self.left_out.contains(&line.row.at);
            totals.extend(follows_total.then_some(line));
        }
        let mut numbers = lines.iter().map(|line| line.row.at);
        let last_kept = numbers.rfind(|number| !self.left_out.contains(number));
        self.grand = if grand > last_kept { grand } else { None };
    }
}

/// Whether a row is the sum or the difference of the last two totals.
fn is_balance(line: &Line<'_>, totals: &[&Line<'_>]) -> bool {
    let [.., one, other] = totals else {
        return false;
    };
    line.figures().all(|(column, figure)| {
        let both = one.figure(column).zip(other.figure(column));
        both.is_some_and(|(one, other)| figure != 0 && [one + other, one - other].contains(&figure))
    })
}

/// Whether a row names a percentage and has that part of a total: "VAT 25 %".
fn is_percentage(line: &Line<'_>, total: &Line<'_>) -> bool {
    let rates = line.row.cells.iter().filter_map(|cell| {
        let before = cell.split_once(['%', '％'])?.0.trim_end();
        let mut words = before.rsplit(|letter: char| !letter.is_ascii_digit() && !".,".contains(letter));
        words.next()?.replace(',', ".").parse::<f64>().ok()
    });
    let fits = |rate: f64| {
        line.figures().any(|(column, figure)| {
            let part = total.figure(column).unwrap_or_default() as f64 * rate / 100.0;
            let step = line::last_digit(figure).min(ONE) as f64;
            figure != 0 && (part.abs() - figure.abs() as f64).abs() < step
        })
    };
    rates.into_iter().any(fits)
}
