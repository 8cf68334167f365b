//! Stock that runs out: "what are we running out of?", "do we need to buy more soap?" The rows below their minimum answer, or the lowest ones in a
//! table without a minimum. Pure.

use std::sync::LazyLock;

use regex::Regex;

use super::Asked;
use super::words::{listed, named_rows};
use crate::conversation::topics::question::{ContentWord, Question};
use crate::conversation::topics::whole_tables::WholeTable;
use crate::documents::tables::values::{DecimalSign, Number, quantity_of};
use troupe_models::pattern::constant;

/// Rows that are named as the lowest ones.
const LOWEST_COUNT: usize = 3;
/// Columns with the number of pieces that there are …
const STOCKS: &[&str] = &["inventory", "stock"];
/// … the same beside a minimum …
const LEVELS: &[&str] = &["amount", "count", "hand", "left", "qty", "quantity"];
/// … and columns with the number that there should be.
const MINIMUMS: &[&str] = &["min", "minimum", "reorder"];
/// Words that name no row.
const LITTLE: &[&str] = &[
    "again",
    "almost",
    "below",
    "buy",
    "buying",
    "down",
    "empty",
    "finished",
    "gets",
    "getting",
    "gone",
    "good",
    "goods",
    "low",
    "minimum",
    "more",
    "moment",
    "nearly",
    "need",
    "needs",
    "order",
    "ordering",
    "out",
    "reorder",
    "reordered",
    "reordering",
    "replenish",
    "restock",
    "restocked",
    "restocking",
    "run",
    "running",
    "runs",
    "short",
    "should",
    "soon",
    "stock",
    "stocks",
    "supplies",
    "too",
    "up",
    "used",
    "whats",
];

static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:any|anything|are|do|does|have|is|should|what|what['’]?s|which)\b.*\b(?:(?:get|gets|getting|run|running|runs) (?:down|low|out|short)|out of|(?:almost|nearly) (?:all )?(?:empty|finished|gone|out|used up)|low (?:in|on)|(?:are|is) (?:too )?low|short (?:in|of|on)|below (?:the |its |their )?minimum|(?:reorder|restock)(?:ed|ing)?|replenish|(?:buy|get|need|order) (?:some )?more|order(?:ing)? again)\b",
    )
});
/// "Which lamps are out of stock?" is not about those that are running low.
static SOLD_OUT: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\b(?:anything|are|is|['’]s)(?: we)? out of stock\b"));

pub fn is_asked(question: &Question<'_>) -> bool {
    ASKED.is_match(question.text)
}

/// The rows that run out; nothing if the table has no stock, or lacks a thing that the question names.
pub fn told(asked: &Asked<'_>) -> Option<String> {
    let (question, whole) = (asked.question, asked.whole);
    if !is_asked(question) {
        return None;
    }
    let minimum = column(whole, MINIMUMS, None);
    let level = || column(whole, LEVELS, minimum).filter(|_| minimum.is_some());
    let stock = column(whole, STOCKS, minimum).or_else(level)?;
    let is_little = |word: &ContentWord| LITTLE.contains(&word.text.as_str());
    let (rows, named) = named_rows(asked, is_little)?;
    let name = &whole.names[stock];
    if SOLD_OUT.is_match(question.text) {
        let is_empty = |row: &usize| number(whole, *row, stock).is_some_and(|level| level <= Number::ZERO);
        let empty: Vec<usize> = rows.iter().copied().filter(is_empty).collect();
        return Some(match empty.len() {
            0 if named.is_empty() => "Nothing is out of stock.".to_owned(),
            0 => format!("In stock:\n\n{}", listed(whole, &rows)),
            _ => format!("Out of stock:\n\n{}", listed(whole, &empty)),
        });
    }
    let Some(minimum) = minimum else {
        let levels = rows
            .iter()
            .filter_map(|row| Some((number(whole, *row, stock)?, *row)));
        let mut levels: Vec<(Number, usize)> = levels.collect();
        levels.sort_unstable();
        let lowest = levels.iter().take(LOWEST_COUNT).map(|(_, row)| *row);
        let lowest: Vec<usize> = lowest.collect();
        let listed = listed(whole, &lowest);
        return (!lowest.is_empty()).then(|| format!("The lowest values of {name}:\n\n{listed}"));
    };
    let compared = rows.iter().filter_map(|row| {
        let (stock, minimum) = (number(whole, *row, stock)?, number(whole, *row, minimum)?);
        Some((*row, stock < minimum))
    });
    let compared: Vec<(usize, bool)> = compared.collect();
    let count = compared.len();
    let low = compared.iter().filter(|(_, is_low)| *is_low).map(|(row, _)| *row);
    let low: Vec<usize> = low.collect();
    let condition = format!("{name} under {}", whole.names[minimum]);
    match (count, low.len()) {
        (0, _) => None,
        (_, 0) if named.is_empty() => Some(format!("None of the {count} rows ({condition}).")),
        (_, 0) => Some(format!(
            "The stock is not below the minimum.\n\n{}",
            listed(whole, &rows)
        )),
        (_, found) => Some(format!(
            "{found} of {count} rows ({condition}).\n\n{}",
            listed(whole, &low)
        )),
    }
}

/// The first column whose name has one of these words.
fn column(whole: &WholeTable, names: &[&str], except: Option<usize>) -> Option<usize> {
    let mut columns = whole.table.columns.iter().enumerate();
    let found = columns.find(|(place, column)| Some(*place) != except && column.has_word(names));
    found.map(|(place, _)| place)
}

fn number(whole: &WholeTable, row: usize, column: usize) -> Option<Number> {
    let cell = whole.cells.get(row)?.get(column)?;
    quantity_of(cell, DecimalSign::Point).map(|quantity| quantity.number)
}
