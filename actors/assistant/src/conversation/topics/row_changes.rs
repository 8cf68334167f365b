//! Changes of one row of a database: "change the price of the blue mug to 13.50", "delete order 12". The row is looked up first. The
//! statement names the row by its key, and the question for approval shows the row.
//!
//! # Layout
//! - `wording` with `stated`: what a message changes, and the new value; `found`: the row
//! - here: the tables that are searched, and the call

mod found;
mod stated;
mod wording;

use std::sync::Arc;

use jiff::Zoned;
use serde_json::{Map, Value, json};
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, SQL, Toolbox};
use super::columns::{Column, Table, is_flag_range};
use super::question::Question;
use super::select::quoted;
use super::whole_tables::{self, WholeTable};
use super::{declined, insert, new_rows, steps, tables};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::nouns;
use crate::router::index::document::ToolDocument;
use crate::router::tool_effect::may_change_something;
use crate::router::wording::phrases;
pub(super) use found::Found;
use wording::Change;

/// Most rows that are compared with the words for one.
const ROWS_MAX: usize = 50;
/// Most rows that are named if several are meant.
const NAMED_MAX: usize = 5;
/// Words for a row that are not in it.
const ARTICLES: &[&str] = &[
    "a", "an", "called", "from", "id", "my", "named", "no", "number", "our", "the", "with",
];
/// They speak of several rows: "delete all mugs" is not for the row "Small mug".
pub(super) const SEVERAL: &[&str] = &["all", "any", "both", "each", "every"];
/// Columns that say how things stand.
pub(super) const STATES: &[&str] = &["state", "status"];

/// The call that adds, changes or deletes one row; nothing if no database has the table or the row. If `routed` has calls, a new
/// row is left to their tools.
pub(super) async fn answer(
    question: &Question<'_>,
    routed: &Routed,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let change = Change::read(question.text);
    for write in toolbox.all(Ability::ChangeRows) {
        let Some(change) = change else {
            return match routed {
                Routed::Calls(calls) if !new_rows::precedes(calls, question, toolbox) => None,
                _ => new_rows::answer(question, toolbox, lookup).await,
            };
        };
        let select = toolbox.at(&write.server, Ability::SelectRows);
        let Some(select) = select.filter(|select| !may_change_something(select)) else {
            continue;
        };
        let named = tables::named_in(question.text, &write.server, toolbox, lookup).await;
        let mut among = named.unwrap_or_default();
        // "Delete my old notes" is about a table only if there is one with that name.
        if among.is_empty() && !matches!(change, Change::Delete { .. }) {
            among = tables::all(&write.server, toolbox, lookup)
                .await
                .unwrap_or_default();
        }
        among.retain(|table| change.fits(table));
        let quote = tables::quote(&write);
        let mut found = Vec::new();
        for table in among {
            let Some(condition) = condition(change.row(), &table, quote) else {
                continue;
            };
            let name = quoted(&table.name, quote);
            let sql = format!("SELECT * FROM {name} WHERE {condition} LIMIT {ROWS_MAX}");
            let arguments = abilities::arguments(&select, &[(SQL, json!(sql))])?;
            let Some(Value::Array(rows)) = lookup.value(&select, &arguments).await else {
                continue;
            };
            let rows = rows.into_iter().filter_map(|row| match row {
                Value::Object(row) => Some(row),
                _ => None,
            });
            let mut rows = only_called(change.row(), rows.collect(), &table);
            if matches!(change, Change::Delete { .. }) {
                rows.retain(|row| has_whole_words(change.row(), row, &table));
            }
            found.extend(rows.into_iter().map(|row| Found {
                table: table.clone(),
                row,
            }));
        }
        let all = match found.iter().any(Found::refers) {
            true => whole_tables::of_database(&select, question.text, toolbox, lookup).await,
            false => Vec::new(),
        };
        let only = match found.as_slice() {
            [] => continue,
            [only] => only,
            several => return Some(declined(unclear(change.row(), several, &all))),
        };
        let flag = change.flag(&only.table);
        if let Some(sql) = flag.and_then(|(column, _)| column.range_query(&only.table.name, quote)) {
            let arguments = abilities::arguments(&select, &[(SQL, json!(sql))])?;
            let range = lookup.value(&select, &arguments).await;
            range.filter(is_flag_range)?;
        }
        let statement = change.statement(only, quote, &Zoned::now())?;
        let verb = match change {
            Change::Delete { .. } => "deletes",
            Change::Set { .. } | Change::State { .. } => "changes",
        };
        return call(write, &statement, verb, only, &all, lookup);
    }
    None
}

/// The call with a statement for one row. Its note shows the row, with the names of the rows in `all` that it refers to.
pub(super) fn call(
    write: Arc<ToolDocument>,
    statement: &str,
    verb: &str,
    found: &Found,
    all: &[WholeTable],
    lookup: &Lookup<'_>,
) -> Option<Routed> {
    let arguments = abilities::arguments(&write, &[(SQL, json!(statement))])?;
    let routed = steps::changes(vec![(write, arguments)], tables::SUBJECT, &lookup.around);
    let note = format!("this call {verb} the row with {}", found.shown(all));
    Some(steps::noted(routed, &note))
}

/// The question back if several rows fit.
pub(super) fn unclear(said: &str, several: &[Found], all: &[WholeTable]) -> String {
    let rows: Vec<String> = several
        .iter()
        .take(NAMED_MAX)
        .map(|found| format!("- {}", found.shown(all)))
        .collect();
    format!(
        "Several rows match “{}”. Name one of them exactly, or by its number:\n\n{}",
        escape_markdown(said),
        rows.join("\n")
    )
}

impl Change<'_> {
    /// Whether a table has the column that is changed.
    fn fits(&self, table: &Table) -> bool {
        match self {
            Self::Set { column, .. } => changed_column(column, table).is_some() || self.flag(table).is_some(),
            Self::Delete { .. } => true,
            Self::State { .. } => self.flag(table).is_some(),
        }
    }

    /// The column that says yes or no to what is said of a row, and its new value.
    fn flag<'t>(&self, table: &'t Table) -> Option<(&'t Column, &'static str)> {
        let (state, is_so) = self.state()?;
        let state = Question::read(state);
        let [word] = state.words.as_slice() else {
            return None;
        };
        let column = table.column(word).filter(|column| column.is_flag())?;
        Some((column, column.flag(is_so)))
    }

    /// The statement for this row only.
    fn statement(&self, found: &Found, quote: char, now: &Zoned) -> Option<String> {
        let (table, condition) = (quoted(&found.table.name, quote), found.condition(quote)?);
        if let Some((column, value)) = self.flag(&found.table) {
            let column = quoted(&column.name, quote);
            return Some(format!("UPDATE {table} SET {column} = {value} WHERE {condition}"));
        }
        match self {
            Self::Set { column, value, .. } => {
                let column = changed_column(column, &found.table)?;
                let value = value.literal(column, found.row.get(&column.name), now)?;
                let column = quoted(&column.name, quote);
                Some(format!("UPDATE {table} SET {column} = {value} WHERE {condition}"))
            }
            Self::Delete { .. } => Some(format!("DELETE FROM {table} WHERE {condition}")),
            Self::State { .. } => None,
        }
    }
}

/// The column that identifies the rows of a table.
pub(super) fn key(table: &Table) -> Option<&Column> {
    let own = format!("{}_id", nouns::singular(&table.name));
    // The singular of movies is "movy" there.
    let plain = format!("{}_id", table.name.to_lowercase().trim_end_matches('s'));
    let is_key = |column: &&Column| {
        let name = column.name.to_lowercase();
        name == "id" || name == own || name == plain || name == "uuid"
    };
    table.columns.iter().find(is_key)
}

/// The column whose values a message changes; nothing if its words name none, or the key.
fn changed_column<'a>(said: &str, table: &'a Table) -> Option<&'a Column> {
    let plain = |name: &str| name.to_lowercase().replace(['_', '-'], " ");
    let is_key = |column: &Column| key(table).is_some_and(|key| key == column);
    let named = table
        .columns
        .iter()
        .find(|column| plain(&column.name) == plain(said));
    if let Some(column) = named {
        return (!is_key(column)).then_some(column);
    }
    if STATES.contains(&said) {
        return table.only(|column| column.has_word(STATES));
    }
    // "Ada's number" and "Ada's phone number" are in the column phone.
    let question = Question::read(said);
    let words = question.words.iter().filter(|word| word.text != "number");
    let mut columns = words.map(|word| table.column(word));
    let Some(first) = columns.next() else {
        return table.only(|column| !question.words.is_empty() && column.has_word(insert::PHONES));
    };
    let first = first?;
    (columns.all(|column| column == Some(first)) && !is_key(first)).then_some(first)
}

/// The words that name a row, without those for its table.
fn name_words(said: &str, table: &Table) -> Vec<String> {
    let words = phrases::words(said).into_iter().map(|word| word.text);
    let is_name =
        |word: &String| !ARTICLES.contains(&word.as_str()) && !tables::is_same_noun(word, &table.name);
    words.filter(is_name).collect()
}

/// The condition for rows that these words may mean.
fn condition(said: &str, table: &Table, quote: char) -> Option<String> {
    let words = name_words(said, table);
    if words.iter().any(|word| SEVERAL.contains(&word.as_str())) {
        return None;
    }
    if let [number] = words.as_slice()
        && number.chars().all(|c| c.is_ascii_digit())
    {
        let is_named = phrases::words(said)
            .iter()
            .any(|word| tables::is_same_noun(&word.text, &table.name));
        let key = key(table).filter(|key| is_named && key.is_number())?;
        return Some(format!("{} = {number}", quoted(&key.name, quote)));
    }
    let label = quoted(&table.label()?.name, quote);
    let is_within = |word: &String| format!("lower({label}) LIKE '%{}%'", word.replace('\'', "''"));
    let conditions: Vec<String> = words.iter().map(is_within).collect();
    (!conditions.is_empty()).then(|| conditions.join(" AND "))
}

/// The row with exactly this name, or all of them if none has it.
fn only_called(said: &str, rows: Vec<Map<String, Value>>, table: &Table) -> Vec<Map<String, Value>> {
    let name = name_words(said, table);
    let Some(label) = table.label() else { return rows };
    let is_called = |row: &&Map<String, Value>| {
        let value = row.get(&label.name).and_then(Value::as_str).unwrap_or_default();
        phrases::words(value)
            .into_iter()
            .map(|word| word.text)
            .eq(name.iter().cloned())
    };
    let exact: Vec<Map<String, Value>> = rows.iter().filter(is_called).cloned().collect();
    if exact.is_empty() { rows } else { exact }
}

/// Whether the name of a row has the words for it as a whole: "Ann" is not "Anna". A number alone is the key of a row.
fn has_whole_words(said: &str, row: &Map<String, Value>, table: &Table) -> bool {
    let words = name_words(said, table);
    if let [number] = words.as_slice()
        && number.chars().all(|c| c.is_ascii_digit())
    {
        return true;
    }
    let name = table.label().and_then(|label| row.get(&label.name)?.as_str());
    let name = phrases::words(name.unwrap_or_default());
    words
        .iter()
        .all(|word| name.iter().any(|known| tables::is_same_noun(word, &known.text)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::columns::tests::table;
    use super::*;

    fn lamps() -> Table {
        table(
            "lamps",
            &[
                ("id", "integer"),
                ("name", "text"),
                ("price", "real"),
                ("stock", "integer"),
                ("status", "text"),
            ],
        )
    }

    #[test]
    fn a_change_becomes_a_statement_for_one_row() {
        let now = "2026-12-22T16:30:00+00:00[UTC]".parse().unwrap();
        let row = json!({"id": 7, "name": "Desk lamp", "price": 40.0, "stock": 3, "status": "new"});
        let found = Found {
            table: lamps(),
            row: row.as_object().unwrap().clone(),
        };
        assert_eq!(
            found.shown(&[]),
            "id 7, name Desk lamp, price 40.0, stock 3, status new"
        );
        for (message, statement) in [
            (
                "set the price of the desk lamp to 42,50 euros",
                Some("UPDATE \"lamps\" SET \"price\" = 42.5 WHERE \"id\" = 7"),
            ),
            (
                "raise the desk lamp's price by 10%",
                Some("UPDATE \"lamps\" SET \"price\" = 44 WHERE \"id\" = 7"),
            ),
            (
                "reduce the stock of lamp 7 by 2",
                Some("UPDATE \"lamps\" SET \"stock\" = 1 WHERE \"id\" = 7"),
            ),
            (
                "mark lamp 7 as sold",
                Some("UPDATE \"lamps\" SET \"status\" = 'sold' WHERE \"id\" = 7"),
            ),
            (
                "change the name of the desk lamp to Anna's lamp",
                Some("UPDATE \"lamps\" SET \"name\" = 'Anna''s lamp' WHERE \"id\" = 7"),
            ),
            ("remove lamp 7", Some("DELETE FROM \"lamps\" WHERE \"id\" = 7")),
            ("set the price of the desk lamp to high", None),
            ("change the id of the desk lamp to 9", None),
            ("change the colour of the desk lamp to red", None),
            ("set the stock of the desk lamp to 2.5", None),
        ] {
            let change = Change::read(message).unwrap();
            let made = change.statement(&found, '"', &now);
            assert_eq!(made.as_deref(), statement, "{message}");
        }
        assert_eq!(Change::read("what is the price of the desk lamp"), None);
        let guests = table("guests", &[("name", "text"), ("phone", "text")]);
        let column = |said| changed_column(said, &guests).map(|column| column.name.as_str());
        assert_eq!([column("number"), column("phone number")], [Some("phone"); 2]);
    }

    #[test]
    fn what_is_said_of_a_row_changes_its_flag() {
        let now = "2026-12-22T16:30:00+00:00[UTC]".parse().unwrap();
        let row = json!({"id": 3, "name": "Ines Berg", "paid": 0});
        let found = Found {
            table: table(
                "guests",
                &[("id", "integer"), ("name", "text"), ("paid", "integer")],
            ),
            row: row.as_object().unwrap().clone(),
        };
        for (message, value) in [
            ("Ines has paid now, can you change that", 1),
            ("Ines has paid", 1),
            ("Ines hasn't paid yet", 0),
            ("mark Ines as paid", 1),
            ("mark Ines as not paid", 0),
        ] {
            let change = Change::read(message).unwrap();
            assert_eq!(change.row(), "Ines", "{message}");
            let statement = format!("UPDATE \"guests\" SET \"paid\" = {value} WHERE \"id\" = 3");
            assert_eq!(change.statement(&found, '"', &now), Some(statement), "{message}");
        }
        let other = Change::read("the roofer has called").unwrap();
        assert!(!other.fits(&found.table));
        assert_eq!(Change::read("I have paid"), None);
    }

    #[test]
    fn words_for_a_row_become_a_condition() {
        let lamps = lamps();
        for (said, sql) in [
            ("lamp 7", Some("\"id\" = 7")),
            ("the desk lamp", Some("lower(\"name\") LIKE '%desk%'")),
            ("7", None),
            ("the lamp", None),
            ("all lamps", None),
            ("every desk lamp", None),
        ] {
            assert_eq!(condition(said, &lamps, '"').as_deref(), sql, "{said}");
        }
        let row = |name: &str| json!({"name": name}).as_object().unwrap().clone();
        let rows = vec![row("Desk"), row("Large desk")];
        assert_eq!(only_called("the desk", rows.clone(), &lamps), [row("Desk")]);
        assert_eq!(only_called("the des", rows.clone(), &lamps), rows);
        assert!(
            has_whole_words("the desk lamp", &rows[1], &lamps) && has_whole_words("lamp 7", &rows[1], &lamps)
        );
        assert!(!has_whole_words("the des", &rows[1], &lamps));
    }
}
