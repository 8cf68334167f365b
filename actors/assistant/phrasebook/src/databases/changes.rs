//! Changes of exactly one row, which the request for approval shows.

use serde_json::json;
use troupe_protocol::text::escape_markdown;

use super::cells::{self, Cell, Column, Shape};
use super::forms::FORMS;
use super::rows::{self, Place, Row};
use crate::asking::abilities::{self, SQL};
use crate::asking::{Ability, Ask, Outcome, call, only};
use crate::matcher::Sentence;
use crate::tables::schema::{Miss, literal, quoted};
use crate::tables::sources::database::Field;
use crate::tables::sources::words::{is_synonym, plays, split};

pub type Reading = Result<Outcome, Miss>;

/// The call that runs a statement, with what it does and what it has done.
pub fn write(ask: &Ask<'_>, place: Place<'_>, sql: &str, does: &str, told: String) -> Reading {
    let server = &place.0.server.tool.server;
    let lacking = || Miss::Unclear(format!("You have no tool that changes the database {server}."));
    let tool = ask.tools.at(server, Ability::ChangeRows).ok_or_else(lacking)?;
    let arguments = abilities::arguments(tool, &[(SQL, json!(sql))]).ok_or_else(lacking)?;
    let mut planned = call(tool, arguments, "a database");
    planned.note = Some(format!("this call {does}"));
    Ok(Outcome::calls(vec![planned]).told(told))
}

/// Sets a column of a row, or else deletes the row.
fn change(ask: &Ask<'_>, row: &Row<'_>, set: Option<(&Field, Cell)>) -> Reading {
    let name = &row.0.0.name;
    let fields = &row.0.0.fields;
    let key = only(fields.iter().filter(|field| field.is_key)).map_or("rowid", |key| &key.name);
    let table = quoted(name);
    let id = row.sql(key).ok_or(Miss::Unfit)?;
    let name = escape_markdown(name);
    let key = quoted(key);
    let shown = row.shown();
    let Some((field, (value, text))) = set else {
        let sql = format!("DELETE FROM {table} WHERE {key} = {id}");
        let told = format!("Deleted a row from the table {name}.");
        return write(ask, row.0, &sql, &format!("deletes the row with {shown}"), told);
    };
    let column = quoted(&field.name);
    let role = escape_markdown(&field.role());
    let text = escape_markdown(&text);
    let sql = format!("UPDATE {table} SET {column} = {value} WHERE {key} = {id}");
    let told = format!("Set {role} to {text} in the row of {name} that had {shown}.");
    write(ask, row.0, &sql, &format!("changes the row with {shown}"), told)
}

/// "Change the price of the blue mug to 13.50".
pub async fn set(ask: &Ask<'_>, all: &[Place<'_>], words: &Sentence, name: &str, to: &Sentence) -> Reading {
    let mut rows = Vec::new();
    for place in all {
        if let Some(field) = cells::called(*place, name).filter(|field| !field.is_key) {
            let found = rows::find(*place, words, true).await?;
            rows.extend(found.into_iter().map(|row| (row, field)));
        }
    }
    let (row, field) = rows::one(words, rows)?;
    let cell = Column::read(row.0, field).await?.cell(to).await?;
    change(ask, &row, Some((field, cell)))
}

/// "Delete Ada's appointment". A word has to name the table.
pub async fn delete(ask: &Ask<'_>, all: &[Place<'_>], words: &Sentence) -> Reading {
    let mut rows = Vec::new();
    let nouns = split(words.whole());
    let is_named = |place: &&Place<'_>| nouns.iter().any(|noun| is_synonym(noun, &place.0.name));
    for place in all.iter().filter(is_named) {
        let found = rows::find(*place, words, false).await?;
        rows.extend(found.into_iter().map(|row| (row, ())));
    }
    change(ask, &rows::one(words, rows)?.0, None)
}

/// The value of a flag, a day or a status for a row in this state.
fn value_for(column: &Column<'_>, state: &Sentence) -> Option<Cell> {
    let is = |rule: &str, text: &String| FORMS.is(rule, &Sentence::exact(text, &state.now));
    let is_mark = |text: &String| is("yes", text) || is("no", text);
    let yes = column.samples.iter().find(|text| is("yes", text));
    let text = match column.shape() {
        _ if column.plays("status") => column.known(state.whole())?.clone(),
        Shape::Flag => return Some(("1".to_owned(), "yes".to_owned())),
        Shape::Day => state.now.date().to_string(),
        Shape::Text if column.samples.iter().all(is_mark) => yes.map_or("yes", |yes| yes).to_owned(),
        _ => return None,
    };
    Some((literal(&text), text))
}

/// "Tom has paid". Of several invoices, the one that is still open is meant.
pub async fn mark(ask: &Ask<'_>, all: &[Place<'_>], words: &Sentence, state: &Sentence) -> Reading {
    let mut rows = Vec::new();
    let word = state.whole().to_lowercase();
    let is_part = |part: &String| *part == word || plays(part, "aside");
    let is_own =
        |field: &&Field| split(&field.name).iter().all(is_part) && split(&field.name).contains(&word);
    for place in all {
        let status = place.0.fields.iter().filter(|field| plays(&field.name, "status"));
        if let Some(field) = only(place.0.fields.iter().filter(is_own)).or(only(status))
            && let column = Column::read(*place, field).await?
            && let Some(cell) = value_for(&column, state)
        {
            // In a list of people, a name does not stand for those who refer to it.
            let are_people = place.0.label().iter().any(|field| plays(&field.name, "name"));
            let is_open = |old: String| old != cell.0 && (column.shape() != Shape::Day || old == "''");
            let mut found = rows::find(*place, words, are_people).await?;
            found.retain(|row| row.sql(&field.name).is_none_or(is_open));
            rows.extend(found.into_iter().map(|row| (row, (field, cell.clone()))));
        }
    }
    let (row, set) = rows::one(words, rows)?;
    change(ask, &row, Some(set))
}
