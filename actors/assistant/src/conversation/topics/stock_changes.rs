//! Stock that a message changes: "set the tea bags to 0", "we've used 3 light bulbs". The number may be in a database or in a file of comma-separated
//! values, and the question for approval shows the row.
//!
//! # Layout
//! - [`wording`]: what a message says of a stock; [`sheet`]: the cells of a file
//! - here: the row and the column that are meant

mod sheet;
mod wording;

use std::sync::Arc;

use serde_json::json;
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, EDITS, PATH, Toolbox};
use super::question::{ContentWord, Question};
use super::row_changes::{self, Found};
use super::select::quoted;
use super::whole_tables::{self, WholeTable, matching};
use super::{declined, files, likeness, paths, sheets, steps, tables};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::nouns;
use crate::router::index::analysis;
use crate::router::planner::Arguments;
use crate::router::tool_effect::may_change_something;
use sheet::Sheet;
use wording::Change;

/// Files that are read for one message.
const FILES_MAX: usize = 10;
/// Columns with the number of pieces that there are …
const STOCKS: &[&str] = &["inventory", "stock"];
/// … what else such a column may be called …
const LEVELS: &[&str] = &["count", "hand", "left", "pieces", "qty", "quantity"];
/// … and columns with other numbers of pieces.
const BOUNDS: &[&str] = &["id", "max", "maximum", "min", "minimum", "reorder"];
/// Tables with what was sold or ordered, in the singular. Their quantities are no stock.
const RECORDS: &[&str] = &[
    "booking", "delivery", "invoice", "loan", "order", "purchase", "sale",
];

/// The call that changes the stock of one thing; nothing if no table certainly has it.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let change = Change::read(question.text)?;
    match in_databases(question, &change, toolbox, lookup).await {
        Some(found) => Some(found),
        None => in_files(&change, toolbox, lookup).await,
    }
}

async fn in_databases(
    question: &Question<'_>,
    change: &Change<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    for write in toolbox.all(Ability::ChangeRows) {
        let select = toolbox.at(&write.server, Ability::SelectRows);
        let Some(select) = select.filter(|select| !may_change_something(select)) else {
            continue;
        };
        let all = whole_tables::of_database(&select, question.text, toolbox, lookup).await;
        let found = all.iter().filter_map(|whole| {
            let cell = cell(change.thing, &whole.table.name, &whole.names, &whole.cells)?;
            Some((whole, cell))
        });
        let found: Vec<(&WholeTable, Cell)> = found.collect();
        let [(whole, cell)] = found.as_slice() else {
            continue;
        };
        let Some(new) = change.level.after(cell.value) else {
            return Some(too_few(change.thing, cell.value));
        };
        let column = &whole.table.columns[cell.column];
        if column.kind.contains("int") && new.fract() != 0.0 {
            return None;
        }
        let quote = tables::quote(&write);
        let row = Found {
            table: whole.table.clone(),
            row: whole.rows[cell.row].clone(),
        };
        let condition = row.only_condition(&all, quote)?;
        let (table, column) = (quoted(&whole.table.name, quote), quoted(&column.name, quote));
        let statement = format!("UPDATE {table} SET {column} = {new} WHERE {condition}");
        return row_changes::call(write, &statement, "changes", &row, &all, lookup);
    }
    None
}

async fn in_files(change: &Change<'_>, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Option<Routed> {
    for edit in toolbox.all(Ability::EditFile) {
        let Some(read) = toolbox.at(&edit.server, Ability::ReadFile) else {
            continue;
        };
        let Some(mut known) = files::all(&edit.server, toolbox, lookup).await else {
            continue;
        };
        known.retain(|path| sheets::is_sheet(path));
        known.truncate(FILES_MAX);
        let arguments = known
            .iter()
            .map(|path| abilities::arguments(&read, &[(PATH, json!(path))]));
        let arguments = arguments.collect::<Option<Vec<Arguments>>>()?;
        let texts = lookup.texts(&read, &arguments).await;
        let found = known.iter().zip(&texts).filter_map(|(path, text)| {
            let sheet = Sheet::read(text.as_deref()?)?;
            let name = paths::file_name(path).split('.').next().unwrap_or_default();
            let cell = cell(change.thing, name, &sheet.names, &sheet.cells)?;
            Some((path, sheet, cell))
        });
        let found: Vec<(&String, Sheet<'_>, Cell)> = found.collect();
        let [(path, sheet, cell)] = found.as_slice() else {
            continue;
        };
        let Some(new) = change.level.after(cell.value) else {
            return Some(too_few(change.thing, cell.value));
        };
        let (old, new) = sheet.edit(cell.row, cell.column, &new.to_string())?;
        let note = format!(
            "this call changes “{}” to “{}” in {}",
            escape_markdown(&old),
            escape_markdown(&new),
            escape_markdown(paths::file_name(path))
        );
        let edits = json!([{"oldText": old, "newText": new}]);
        let arguments = abilities::arguments(&edit, &[(PATH, json!(path)), (EDITS, edits)])?;
        let steps = vec![(Arc::clone(&edit), arguments)];
        let routed = steps::changes(steps, files::SUBJECT, &lookup.around);
        return Some(steps::noted(routed, &note));
    }
    None
}

/// What to say if more is taken from a stock than there is.
fn too_few(thing: &str, stock: f64) -> Routed {
    let thing = escape_markdown(thing);
    declined(format!(
        "The stock of “{thing}” is only {stock}. Give the new number instead, for example “set {thing} to 0”."
    ))
}

/// The number that a message changes.
#[derive(Debug, PartialEq)]
struct Cell {
    row: usize,
    column: usize,
    value: f64,
}

/// The stock of the only row with this thing; nothing if the table has none, or if the number is unclear.
fn cell(thing: &str, table: &str, names: &[String], cells: &[Vec<String>]) -> Option<Cell> {
    let column = stock_column(thing, names, cells)?;
    let table_name = analysis::spaced(table).to_lowercase();
    let is_record = |part: &str| RECORDS.contains(&nouns::singular(part).as_str());
    if table_name.split(' ').any(is_record) {
        return None;
    }
    // "Tea" is a row beside "green tea".
    let is_called = |row: &usize| cells[*row].iter().any(|cell| cell.eq_ignore_ascii_case(thing));
    let mut rows: Vec<usize> = (0..cells.len()).filter(is_called).collect();
    if rows.is_empty() {
        rows = matching::meant(&Question::read(thing), table, names, cells);
    }
    let [row] = rows[..] else { return None };
    // "The price of the tea bags" is no stock.
    let said = Question::read(thing);
    let names_other = |word: &ContentWord| {
        let is_named = |place: usize| likeness::in_text(word, &names[place]) >= likeness::MEANING;
        let is_other = (0..names.len()).any(|place| place != column && is_named(place));
        is_other && !is_named(column) && !cells[row].iter().any(|cell| word.is_in(cell))
    };
    if said.words.iter().any(names_other) {
        return None;
    }
    let value = cells[row][column].parse().ok()?;
    Some(Cell { row, column, value })
}

/// The column with the stock, or another one with a number of pieces that the words for the thing name: "the minimum of the tea bags".
fn stock_column(thing: &str, names: &[String], cells: &[Vec<String>]) -> Option<usize> {
    let has = |place: usize, list: &[&str]| names[place].split(' ').any(|part| list.contains(&part));
    let is_number = |place: &usize| {
        let values = cells.iter().map(|cells| cells[*place].as_str());
        let mut filled = values.filter(|value| !value.is_empty()).peekable();
        filled.peek().is_some() && filled.all(|value| value.parse::<f64>().is_ok_and(f64::is_finite))
    };
    let figures: Vec<usize> = (0..names.len()).filter(is_number).collect();
    let only = |is_it: &dyn Fn(usize) -> bool| {
        let mut found = figures.iter().filter(|place| is_it(**place));
        let first = found.next()?;
        found.next().is_none().then_some(*first)
    };
    let said = thing.to_lowercase();
    let is_said = |place: usize| {
        let is_bound = has(place, BOUNDS) && !has(place, &["id"]);
        is_bound
            && said
                .split(' ')
                .any(|word| names[place].split(' ').any(|part| part == word))
    };
    let is_called = |place: usize, list: &[&str]| has(place, list) && !has(place, BOUNDS);
    only(&is_said)
        .or_else(|| only(&|place| is_called(place, STOCKS)))
        .or_else(|| only(&|place| is_called(place, LEVELS)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn stock_of_the_named_row_changes() {
        let text = "item,in_stock,minimum,price\ntea bags,260,100,0.1\nlight bulbs,5,6,2.5\nsoap,22,40,1\nsoap dishes,3,2,4\n";
        let sheet = Sheet::read(text).unwrap();
        for (message, changed) in [
            ("set tea bags to 0", Some("tea bags,0,100,0.1")),
            ("we're out of tea bags, set them to 0", Some("tea bags,0,100,0.1")),
            ("we've used 3 light bulbs", Some("light bulbs,2,6,2.5")),
            ("we got 10 more light bulbs", Some("light bulbs,15,6,2.5")),
            ("set soap to 12", Some("soap,12,40,1")),
            (
                "we have 30 soap dishes again, please update the stock",
                Some("soap dishes,30,2,4"),
            ),
            ("set the minimum of tea bags to 50", Some("tea bags,260,50,0.1")),
            ("set the heating to 20", None),
            ("the price of the tea bags is now 3", None),
            ("set the light bulbs price to 3", None),
        ] {
            let change = Change::read(message).unwrap();
            let edited = cell(change.thing, "stores", &sheet.names, &sheet.cells).and_then(|cell| {
                let new = change.level.after(cell.value)?;
                sheet.edit(cell.row, cell.column, &new.to_string())
            });
            let line = edited.map(|(_, new)| new);
            assert_eq!(line.as_deref(), changed, "{message}");
        }
    }

    #[test]
    fn other_numbers_are_no_stock() {
        let sheet = Sheet::read("category,amount\nlaundry,96.30\n").unwrap();
        assert_eq!(cell("laundry", "expenses", &sheet.names, &sheet.cells), None);
        let sheet = Sheet::read("item,quantity\nblue mugs,5\n").unwrap();
        assert!(cell("blue mugs", "stores", &sheet.names, &sheet.cells).is_some());
        assert_eq!(cell("blue mugs", "order_items", &sheet.names, &sheet.cells), None);
    }
}
