//! Which columns of a table say how much, how old or when. Pure.

use std::cmp::Reverse;

use super::areas::with_signs;
use super::bookkeeping::is_payment_term;
use super::bounds::{Comparison, is_currency, unit_of};
use super::matching::Named;
use super::orders::has_packs;
use super::question::{Question, has};
use super::table::{Holds, Row, Table, stem};
use super::values::{DecimalSign, quantity_of, year_of};

/// What columns are called that such words are about.
const MEANINGS: [(&str, &str); 16] = [
    ("sales revenue turnover", "revenue turnover sales"),
    (
        "old older oldest young younger youngest",
        "age birthday born birth built founded",
    ),
    (
        "cheap cheaper cheapest expensive dearest priciest cost costs",
        "price cost fee premium amount rate total",
    ),
    (
        "price prices fee fees charge charges premium",
        "price cost fee premium charge rate amount",
    ),
    ("valuable worth", "value worth price amount"),
    ("receive receives received", "received income amount total"),
    (
        "earn earns earned earning paid pay pays salary wage income richest poorest",
        "wage salary income pay earnings",
    ),
    (
        "spend spends spent spending pay pays paid unpaid cost costs expense expenses expenditure payment payments",
        "amount total spent paid cost expense sum price fee premium actual",
    ),
    ("tall taller tallest", "height"),
    (
        "long longer longest short shorter shortest",
        "length duration distance miles km",
    ),
    ("heavy heavier heaviest light lighter lightest", "weight"),
    (
        "populous inhabitants residents people live",
        "population inhabitants",
    ),
    ("fast faster fastest slow slower slowest", "speed"),
    ("far farther farthest further furthest near nearest", "distance"),
    (
        "early earlier earliest late later latest newest recent recently when",
        "date day since joined year time",
    ),
    ("pieces units", "quantity qty units pieces"),
];
/// Columns whose numbers only name something.
const IDS: &str =
    "number no nr id code year zip postcode phone telephone mobile fax ref serial sku ean isbn barcode";
/// Columns that say what a row is worth, the surest first.
const WORTHS: &str = "amount total sum value revenue turnover cost expense actual";
/// Columns with money, where the cells have no currency.
pub const MONEY: &str = "amount total sum value revenue turnover cost expense price fee charge wage salary income pay earnings budget spent \
                     planned";
/// Columns whose numbers are for one of something: their sum says nothing.
const RATES: &str = "unit rate ratio percent percentage share per each average";
/// Words before "over 40" that make it an age.
const PEOPLE: &str = "people person persons staff employee employees member members worker workers";
/// Columns that say how many pieces a row has.
const QUANTITIES: &str = "quantity qty units pieces";
/// Columns that say how many pieces there are.
const STOCKS: &str = "stock inventory";
/// Columns that say how many pieces there are, beside one with the number that there should be.
const LEVELS: &str = "stock inventory hand quantity qty";
const MINIMUMS: &str = "minimum min reorder";
/// Columns with money that adds up over time, as prices do not.
const FLOWS: &str =
    "revenue turnover sales expenses income profit spent actual planned budget consumption usage hours";
/// Columns with what was planned, and with what it came to.
const PLANS: &str = "plan budget target forecast limit estimate quote";
/// Participles that mean the same.
const PLANNED: &str = "planned budgeted expected estimated quoted";
const ACTUALS: &str = "actual spent used expenses revenue reached final";
/// Columns whose numbers hold at a time or for a person: their sum says nothing.
const STATES: &str =
    "balance reading temperature age stock level score mark grade height weight population rank";
/// Dates that are meant only if a question names them.
const LATER_DATES: &str = "due until end expiry renewal deadline return next birth birthday updated changed";

/// Fewer columns may add up to another one by chance, or as a net amount and its tax do.
const SUMMANDS_MIN: usize = 3;
/// Rows that are checked for a column of row totals.
const TOTAL_ROWS_CHECKED: usize = 20;

/// Units that rows may stand for: a log has a row for each day.
pub const CALENDAR_UNITS: &str = "day days week weeks month months year years";
/// Words for what customers paid.
pub const TURNOVER: &str = "turnover revenue takings earn earned earnings";

/// Whether the name of a column has one of these words.
pub fn is_called(table: &Table<'_>, column: usize, names: &str) -> bool {
    let terms = &table.columns[column].terms;
    names.split(' ').any(|name| terms.contains(&stem(name)))
}

/// The columns with numbers.
pub fn numeric(table: &Table<'_>) -> impl Iterator<Item = usize> {
    (0..table.columns.len()).filter(move |column| table.columns[*column].holds == Holds::Numbers)
}

/// The columns with numbers that are called so.
pub fn called(table: &Table<'_>, names: &str) -> impl Iterator<Item = usize> {
    numeric(table).filter(move |column| is_called(table, *column, names))
}

/// The column that a word is about, as "older" about ages.
pub fn meant(table: &Table<'_>, word: &str, is_fit: impl Fn(&usize) -> bool) -> Option<usize> {
    let names = MEANINGS
        .iter()
        .filter(|(words, _)| has(words, word))
        .flat_map(|(_, names)| names.split(' '));
    let mut columns = names.filter_map(|name| {
        let name = stem(name);
        (0..table.columns.len()).find(|at| {
            let column = &table.columns[*at];
            column.holds != Holds::Words && column.terms.contains(&name) && is_fit(at)
        })
    });
    columns.next()
}

/// Whether the numbers of a column only name something. "Number of keys" counts.
pub fn is_id(table: &Table<'_>, column: usize) -> bool {
    let named = &table.columns[column];
    let is_count = named.terms.iter().take(2).any(|term| term == "of");
    // "Milk last year (kg)"
    let name = named.name.to_lowercase();
    let mut years = ["last year", "this year", "next year", "previous year"].iter();
    let is_of_year = years.any(|year| name.contains(year));
    !is_count
        && !is_of_year
        && (named.is_key
            || named.names_things
            || named.name.contains(['#', '№'])
            || is_called(table, column, IDS))
}

/// Whether a column is called as a number that identifies rows, as "Order no."
pub fn has_id_name(table: &Table<'_>, column: usize) -> bool {
    is_called(table, column, IDS)
}

/// The only column with numbers that say how much.
pub fn only_figures(table: &Table<'_>) -> Option<usize> {
    let mut columns = numeric(table).filter(|column| !is_id(table, *column));
    let only = columns.next()?;
    columns.next().is_none().then_some(only)
}

/// The column that says what a row is worth; nothing where several may.
pub fn worth(table: &Table<'_>) -> Option<usize> {
    let fitting = |name: &str| -> Vec<usize> {
        numeric(table)
            .filter(|column| is_called(table, *column, name) && !is_rate(table, *column))
            .collect()
    };
    match WORTHS.split(' ').map(fitting).find(|found| !found.is_empty()) {
        Some(found) => (found.len() == 1).then(|| found[0]),
        None => row_totals(table),
    }
}

/// The last column with numbers, if it has the sum of the other ones in each row: "Year" beside "Q1" to "Q4".
pub fn row_totals(table: &Table<'_>) -> Option<usize> {
    let columns: Vec<usize> = numeric(table).collect();
    let (total, summands) = columns.split_last()?;
    let adds_up = |row: &Row<'_>| {
        let number = |column: &usize| table.quantity(row, *column).map(|quantity| quantity.number);
        let sum = summands
            .iter()
            .filter_map(number)
            .reduce(|sum, one| sum.plus(one));
        sum.is_some() && sum == number(total)
    };
    let mut rows = table.rows.iter().take(TOTAL_ROWS_CHECKED);
    (summands.len() >= SUMMANDS_MIN && table.rows.len() > 1 && rows.all(adds_up)).then_some(*total)
}

/// The only column with money; without any, the only one with decimals.
pub fn measure(table: &Table<'_>) -> Option<usize> {
    let is_fit = |column: &usize| !is_id(table, *column) && !is_rate(table, *column);
    let fitting: Vec<usize> = numeric(table).filter(is_fit).collect();
    let first = |column: usize| table.rows.iter().find_map(|row| table.quantity(row, column));
    let has_currency = |column: &usize| {
        let unit = first(*column).and_then(|quantity| unit_of(&quantity.unit.to_lowercase()));
        is_called(table, *column, MONEY) || unit.is_some_and(is_currency)
    };
    let has_decimals = |column: &usize| first(*column).is_some_and(|quantity| quantity.decimals > 0);
    let money: Vec<usize> = fitting.iter().copied().filter(has_currency).collect();
    let found = match money.is_empty() {
        true => fitting.into_iter().filter(has_decimals).collect(),
        false => money,
    };
    (found.len() == 1).then(|| found[0])
}

/// The column with what customers paid, in a list of sales: the turnover is its sum.
pub fn sales(table: &Table<'_>) -> Option<usize> {
    let customer = stem("customer");
    let mut columns = table.columns.iter();
    let has_customers = columns.any(|column| column.terms.contains(&customer));
    worth(table).filter(|_| has_customers && pieces(table).is_some())
}

/// The column with the number of pieces.
pub fn pieces(table: &Table<'_>) -> Option<usize> {
    // "Unit cost" counts nothing.
    let is_price = |column: usize| is_called(table, column, "price cost");
    numeric(table).find(|column| is_called(table, *column, QUANTITIES) && !is_price(*column))
}

/// The column with the number of pieces that there are.
pub fn stock(table: &Table<'_>) -> Option<usize> {
    let is_on_hand = |column: &usize| ["on", "hand"].iter().all(|word| is_called(table, *column, word));
    numeric(table).find(|column| is_called(table, *column, STOCKS) || is_on_hand(column))
}

/// The columns with the number of pieces that there are, and with the number that there should be.
pub fn stock_and_minimum(table: &Table<'_>) -> Option<[usize; 2]> {
    let minimum = numeric(table).find(|column| is_called(table, *column, MINIMUMS))?;
    let stock = numeric(table).find(|column| *column != minimum && is_called(table, *column, LEVELS))?;
    Some([stock, minimum])
}

/// The only column with a plan, if a word is another name for it: "budget" beside "Plan".
pub fn planned(table: &Table<'_>, word: &str) -> Option<usize> {
    let mut columns = numeric(table).filter(|column| is_called(table, *column, PLANS));
    let only = columns
        .next()
        .filter(|_| has(PLANS, word) || has(PLANNED, word))?;
    columns.next().is_none().then_some(only)
}

/// The only column with what a plan came to: "over budget" compares "Spent" with "Budget".
pub fn beside_plan(table: &Table<'_>, plan: usize) -> Option<usize> {
    let unit = |column: usize| {
        let mut rows = table.rows.iter();
        rows.find_map(|row| Some(table.quantity(row, column)?.unit.to_owned()))
    };
    let has_actual = called(table, ACTUALS).any(|column| column != plan);
    let names = if has_actual { ACTUALS } else { "amount" };
    let mut columns = called(table, names).filter(|column| *column != plan && unit(*column) == unit(plan));
    let only = columns.next().filter(|_| is_called(table, plan, PLANS))?;
    columns.next().is_none().then_some(only)
}

/// Whether a column has money that adds up over time.
pub fn is_flow(table: &Table<'_>, column: usize) -> bool {
    table.columns[column].holds == Holds::Numbers
        && is_called(table, column, FLOWS)
        && !is_rate(table, column)
        && !is_id(table, column)
}

/// Whether the sum of a column says something.
pub fn adds_up(table: &Table<'_>, column: usize) -> bool {
    table.columns[column].holds == Holds::Numbers
        && !is_rate(table, column)
        && !is_id(table, column)
        && !is_called(table, column, STATES)
}

/// Whether the best value of a column is the lowest, as that of times.
pub fn is_best_low(table: &Table<'_>, column: usize) -> bool {
    is_called(table, column, "time rank place position price cost duration")
}

/// Whether a word is the unit of a column.
pub fn is_unit(table: &Table<'_>, word: &str) -> bool {
    numeric(table).any(|column| has_unit(table, column, word))
}

/// The only column whose numbers are in a unit: "how many litres …" Months and the like are rather counted than added up.
pub fn in_unit(table: &Table<'_>, unit: &str) -> Option<usize> {
    let is_calendar = has(CALENDAR_UNITS, unit);
    let is_fit =
        |column: &usize| has_unit(table, *column, unit) && !is_id(table, *column) && !is_rate(table, *column);
    let found: Vec<usize> = match unit_of(unit).filter(|_| !is_calendar) {
        Some(_) => numeric(table).filter(is_fit).collect(),
        None => Vec::new(),
    };
    (found.len() == 1).then(|| found[0])
}

/// Whether the numbers of a column are for one of something, as prices beside quantities.
pub fn is_rate(table: &Table<'_>, column: usize) -> bool {
    let is_price = is_called(table, column, "price") && pieces(table).is_some();
    is_price || is_called(table, column, RATES)
}

/// Whether a column has ages, rather than years or dates of birth.
pub fn is_age(table: &Table<'_>, column: usize) -> bool {
    table.columns[column].holds == Holds::Numbers && is_called(table, column, "age")
}

/// The column whose figures another one adds up from row to row, as a balance does.
pub fn added_up(table: &Table<'_>, total: usize) -> Option<usize> {
    let number = |row: &Row<'_>, column: usize| table.quantity(row, column).map(|quantity| quantity.number);
    let adds_up = |column: &usize| {
        table.rows.windows(2).all(|rows| {
            let before = number(&rows[0], total);
            let sum = before.zip(number(&rows[1], *column));
            sum.is_some_and(|(before, one)| number(&rows[1], total) == Some(before.plus(one)))
        })
    };
    let is_long = table.rows.len() > 2;
    numeric(table).find(|column| is_long && *column != total && adds_up(column))
}

/// The column with the dates that a question is about: of several, the one that it names, or else the first that says when something
/// happened.
pub fn dates(question: &Question, table: &Table<'_>, named: &[Named]) -> Option<usize> {
    let is_date = |column: &usize| table.columns[*column].holds == Holds::Dates;
    let columns: Vec<usize> = (0..table.columns.len()).filter(is_date).collect();
    if let [only] = columns.as_slice() {
        return Some(*only);
    }
    let period = question.periods.first().map_or(0, |period| period.words.start);
    // "Which loans have a due date after …" names the loan date as well, but not in one piece.
    let distance = |named: &&Named| {
        let farthest = named.words.iter().map(|at| at.abs_diff(period)).max();
        (Reverse(named.words.len()), farthest)
    };
    let named = named.iter().filter(|named| columns.contains(&named.column));
    let nearest = named.min_by_key(distance).map(|named| named.column);
    let mut first = columns.iter().copied();
    nearest.or_else(|| first.find(|column| !is_called(table, *column, LATER_DATES)))
}

/// The column with years as numbers; nothing where several may be meant.
pub fn years(table: &Table<'_>, named: &[Named]) -> Option<usize> {
    let has_years = |column: &usize| {
        let mut cells = table.rows.iter().filter_map(|row| row.cell(*column));
        cells.all(|cell| year_of(cell).is_some())
    };
    let columns: Vec<usize> = numeric(table).filter(has_years).collect();
    let is_named = |column: &&usize| named.iter().any(|named| named.column == **column);
    match columns.as_slice() {
        [only] => Some(*only),
        columns => columns.iter().find(is_named).copied(),
    }
}

/// The column that is compared with a number.
pub fn compared(
    question: &Question,
    table: &Table<'_>,
    named: &[Named],
    comparison: &Comparison,
) -> Option<usize> {
    // "1.125" may be a little more than one, or more than a thousand.
    let as_cells = quantity_of(&comparison.written, DecimalSign::Point).map(|quantity| quantity.number);
    let is_ambiguous = table.sign == DecimalSign::Point
        && !comparison.written.contains(' ')
        && as_cells.is_some_and(|number| number != comparison.number);
    if is_ambiguous {
        return None;
    }
    let is_fit = |column: &usize| match table.columns[*column].holds {
        Holds::Numbers => has_unit(table, *column, &comparison.unit),
        Holds::Dates => comparison.may_be_year,
        Holds::Words => false,
    };
    let about = comparison
        .about
        .and_then(|at| meant(table, question.near(at, 0), is_fit));
    let distance = |named: &&Named| named.words.iter().map(|at| at.abs_diff(comparison.at)).min();
    // "orders over 500" is not about order numbers.
    let is_compared = |named: &&Named| {
        let column = &table.columns[named.column];
        let is_whole = has_id_name(table, named.column) && named.words.len() >= column.terms.len();
        is_fit(&named.column) && (is_whole || !is_id(table, named.column))
    };
    let nearest = || {
        let fitting = named.iter().filter(is_compared);
        fitting.min_by_key(distance).map(|named| named.column)
    };
    // "Jobs over 1000" are not about "Days to pay".
    let is_amount =
        |column: &usize| is_fit(column) && (!comparison.unit.is_empty() || !is_payment_term(table, *column));
    let verb = || {
        question
            .words
            .iter()
            .find_map(|word| meant(table, &word.text, is_amount))
    };
    // "people over 40", "people between 40 and 50"
    let is_of_people = question.words[..comparison.words.start]
        .iter()
        .rfind(|word| !word.is_filler && !word.is_used)
        .is_some_and(|word| has(PEOPLE, &word.text));
    let age = || (0..table.columns.len()).find(|column| is_of_people && is_age(table, *column));
    // What is cheaper than 300, an order or one piece of it?
    let is_clear = |column: &usize| !is_rate(table, *column) || worth(table).is_none();
    let nearest = nearest();
    if nearest.is_none() && about.or_else(verb).is_some_and(|column| !is_clear(&column)) {
        return None;
    }
    about
        .or(nearest)
        .or_else(verb)
        .or_else(|| age().filter(is_fit))
        .or_else(|| worth(table).filter(is_fit))
        .or_else(|| only_figures(table).filter(is_amount))
        .or_else(|| measure(table).filter(|column| !comparison.unit.is_empty() && is_fit(column)))
        .or_else(|| {
            // "less than 35 hours", beside "Hours per week", but not beside "Price per hour"
            let unit = unit_of(&comparison.unit)?;
            let is_in_unit = |column: &usize| {
                let name = table.columns[*column].name.to_lowercase();
                let first = name.split(' ').next().and_then(unit_of);
                is_fit(column) && (first == Some(unit) || !is_rate(table, *column))
            };
            let mut in_unit = numeric(table).filter(is_in_unit);
            let only = in_unit.next()?;
            in_unit.next().is_none().then_some(only)
        })
}

/// Whether the numbers of a column may have this unit.
fn has_unit(table: &Table<'_>, column: usize, unit: &str) -> bool {
    if unit.is_empty() {
        return true;
    }
    let in_cells = table
        .rows
        .iter()
        .filter_map(|row| table.quantity(row, column))
        .map(|quantity| quantity.unit.to_lowercase())
        .find(|unit| !unit.is_empty());
    let name = with_signs(&table.columns[column].name.to_lowercase());
    let in_name = || {
        let mut words =
            name.split(|letter: char| letter.is_whitespace() || matches!(letter, '(' | ')' | '[' | ']'));
        words.find_map(unit_of)
    };
    let own = match &in_cells {
        Some(own) if own == unit => return true,
        Some(own) => unit_of(own),
        None if has_packs(table, column) => None,
        None => in_name(),
    };
    match (own, unit_of(unit)) {
        (Some(own), Some(wanted)) => own == wanted,
        (None, Some(wanted)) if in_cells.is_none() => {
            (is_currency(wanted) && is_called(table, column, MONEY))
                || (unit.starts_with("year") && is_age(table, column))
        }
        _ => false,
    }
}

/// How many cells of a column hold something else than numbers.
pub fn without_numbers(table: &Table<'_>, rows: &[&Row<'_>], column: usize) -> usize {
    let is_other = |row: &&&Row<'_>| row.cell(column).is_some() && table.quantity(row, column).is_none();
    rows.iter().filter(is_other).count()
}
