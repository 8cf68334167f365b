//! The structure of databases, and changes of their rows. Questions about rows are those of `tables`.
//!
//! # Layout
//! - `forms`: the sentences; `rows`: the rows that words name; `cells`: words as values
//! - `changes`: changes of one row; `new_rows`

mod cells;
mod changes;
mod forms;
mod new_rows;
mod rows;

use serde_json::json;

use crate::asking::abilities::{self, TABLE};
use crate::asking::{Ability, Ask, Outcome, call, only};
use crate::matcher::Found;
use crate::tables::schema::Miss;
use crate::tables::sources::database;
use crate::tables::sources::words::{is_synonym, singular};
use changes::Reading;
pub use forms::FORMS;
use forms::{Action, Recipe};
use rows::Place;

/// Ways to divide a message among the slots that are looked up.
const READINGS_MAX: usize = 12;
const WORDS_MAX: usize = 80;

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let is_statement =
        FORMS.longest("no_value", &ask.sentence, 0).is_none() && !ask.sentence.text.contains('?');
    let waiting = if is_statement {
        ask.memo.own::<String>(new_rows::WAITING)
    } else {
        None
    };
    let completed = waiting.map(|message| ask.with(&format!("{message} {}", ask.sentence.whole())));
    let ask = completed.as_ref().unwrap_or(ask);
    let mut readings = FORMS.matching(&ask.sentence);
    readings.retain(|found| is_statement || !found.recipe.is_statement);
    if readings.is_empty() || ask.has_new_attachments() || ask.sentence.words.len() > WORDS_MAX {
        return None;
    }
    // Other subjects have these forms too, so a database that does not answer is no reason to stop.
    let databases: Vec<_> = database::all(ask.tools).await.into_iter().flatten().collect();
    let mut places = Vec::new();
    for all in &databases {
        places.extend(all.iter().map(|table| (table, &all[..])));
    }
    for found in readings.iter().take(READINGS_MAX) {
        match read(ask, &places, found).await {
            Ok(outcome) => return Some(outcome),
            Err(Miss::Unclear(reason)) => return Some(Outcome::declined(reason).noting(|_| ())),
            Err(Miss::Unread(unread)) => return Some(unread.into()),
            Err(Miss::Unfit) => {}
        }
    }
    None
}

async fn read(ask: &Ask<'_>, all: &[Place<'_>], found: &Found<'_, Recipe>) -> Reading {
    let part = |slot: &str| found.part(slot).ok_or(Miss::Unfit);
    let name = found.value("name").unwrap_or_default();
    let is_exact = |place: &&Place<'_>| singular(&place.0.name) == singular(name);
    let others = all.iter().filter(|place| is_synonym(name, &place.0.name));
    let planned =
        |tool, values: &[(&[&str], _)]| Some(call(tool, abilities::arguments(tool, values)?, "a database"));
    let calls: Vec<_> = match (
        found.recipe.does,
        only(all.iter().filter(is_exact)).or(only(others)),
    ) {
        (Action::Tables, _) => {
            let listers = ask.tools.all(Ability::ListTables).into_iter();
            listers.filter_map(|tool| planned(tool, &[])).collect()
        }
        (Action::Columns, Some((table, _))) => {
            let tool = ask.tools.at(&table.server.tool.server, Ability::DescribeTable);
            Vec::from_iter(tool.and_then(|tool| planned(tool, &[(TABLE, json!(table.name))])))
        }
        (Action::Add, Some(place)) => return new_rows::add(ask, *place, &part("values")?).await,
        (Action::Book, _) => return new_rows::book(ask, all, &part("row")?, found).await,
        (Action::Set, _) => return changes::set(ask, all, &part("row")?, name, &part("value")?).await,
        (Action::Mark, _) => return changes::mark(ask, all, &part("row")?, &part("state")?).await,
        (Action::Delete, _) => return changes::delete(ask, all, &part("row")?).await,
        _ => Vec::new(),
    };
    calls.first().ok_or(Miss::Unfit)?;
    Ok(Outcome::calls(calls))
}
