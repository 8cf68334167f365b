//! Questions that need columns of a certain role, such as "which invoices are overdue?" Each is a form in
//! `sentences/recipes.toml`, with these keys:
//!
//! | Key | Meaning |
//! | --- | --- |
//! | `where`, `unless` | Conditions beside those in the question; templates that must not fit the table |
//! | `date`, `amount` | The column that a time refers to; the one that gives figures their unit |
//! | `lasts` | Rows last from a first to a last day, and the question has to name a time |
//! | `keeps_period` | The time selects no rows; templates have it as `{first}` and `{last}` |
//! | `grid` | The table is a grid of people and days, and this list explains its marks |
//! | `of_list` | The conditions in the question are about another table, such as the list of all rooms |
//! | `implies` | Names of columns by which the table is found among those of servers |
//! | `select`, `answers` | A statement with one row, and its wordings. The first whose values are not `NULL` is used |
//! | `order` | The rows are listed, in this order |
//!
//! Without `select` and `order`, the general translator finds out what is asked about the rows.
//!
//! # Layout
//! - `template`: fills templates; `roles`: finds their columns
//! - `grid`: a table of people and days as rows

mod grid;
mod roles;
mod template;

use super::answers::{self, Attempt};
use super::schema::{Miss, Table};
use super::{conditions, figures};
use crate::asking::Ask;
use crate::matcher::{Found, Sentence};
use roles::{FORMS, Recipe};
use template::{Scope, free};

/// Longest question, in words.
const WORDS_MAX: usize = 40;
/// Readings of one question that are tried on a table.
const READINGS_MAX: usize = 32;
/// A recipe fits better than anything that the general translator finds.
const FIT: i32 = 20;

/// Names of columns that a question is about without saying so: "stock" for "what are we running low on?"
pub fn implied(sentence: &Sentence) -> String {
    let mut names = readings(sentence).into_iter().map(|found| &found.recipe.implies);
    names.find(|names| !names.is_empty()).cloned().unwrap_or_default()
}

pub async fn answer(ask: &Ask<'_>, table: &Table<'_>, others: &[Table<'_>]) -> Attempt {
    let mut miss = Miss::Unfit;
    for found in readings(&ask.sentence).iter().take(READINGS_MAX) {
        match attempt(ask, found, table, others).await {
            Ok(mut finding) => {
                finding.fit += FIT;
                return Ok(finding);
            }
            Err(Miss::Unread(unread)) => return Err(unread.into()),
            Err(other) if matches!(miss, Miss::Unfit) => miss = other,
            Err(_) => {}
        }
    }
    Err(miss)
}

/// The readings whose patterns account for the most words come first.
fn readings(sentence: &Sentence) -> Vec<Found<'_, Recipe>> {
    let is_short = sentence.words.len() <= WORDS_MAX;
    let mut all = if is_short {
        FORMS.matching(sentence)
    } else {
        Vec::new()
    };
    // In "not overdue", the translator would apply "not" to whatever comes next.
    let is_joint = |at: usize| FORMS.is("joint", &sentence.part(at..at + 1));
    all.retain(|found| free(found).all(|words| !is_joint(words.end - 1)));
    let open = |found: &Found<'_, Recipe>| ["a", "b", "x", "y"].map(|slot| found.words(slot));
    all.sort_by_key(|found| open(found).into_iter().flatten().flatten().count());
    all
}

async fn attempt(ask: &Ask<'_>, found: &Found<'_, Recipe>, table: &Table<'_>, all: &[Table<'_>]) -> Attempt {
    let recipe = found.recipe;
    let sentence = &ask.sentence;
    let grid = match &recipe.grid {
        Some(marks) => Some(grid::rows(marks, ask, table).await?),
        None => None,
    };
    let table = grid.as_ref().unwrap_or(table);
    let mut scope = Scope::new(sentence, found, table);
    if recipe.of_list {
        let list = all.iter().find(|list| roles::key(table, list).is_some());
        scope.list = list.ok_or(Miss::Unfit)?;
    }
    let date = if recipe.lasts {
        "{date_first}"
    } else {
        &recipe.date
    };
    scope.hints.date = scope.part(date)?.column;
    scope.hints.until = scope.part(if recipe.lasts { "{until}" } else { "" })?.column;
    scope.amount = scope.part(&recipe.amount)?;
    let read = if recipe.select.is_some() || recipe.order.is_some() {
        conditions::read(scope.list, sentence, &scope.hints)
    } else {
        conditions::with_operators(table, sentence, &scope.hints)
    };
    scope.selection = read.clone().unwrap_or_default();
    for template in &recipe.unless {
        scope.part(template).err().ok_or(Miss::Unfit)?;
    }
    for template in &recipe.conditions {
        scope.require(template)?;
    }
    let sql = recipe.select.as_ref().or(recipe.order.as_ref());
    let sql = scope.part(sql.map_or("", String::as_str))?.sql;
    // A word is only unclear in a table that has the columns.
    if (read?.period.is_none() && recipe.lasts) || scope.is_tag_unused {
        return Err(Miss::Unfit);
    }
    if recipe.order.is_some() {
        return answers::listed(table, &scope.selection, &[], &sql).await;
    } else if recipe.select.is_none() {
        return figures::answer(table, sentence, &scope.hints).await;
    }
    let rows = table.source.select(&format!("SELECT * FROM ({sql})")).await?;
    scope.row = rows.rows.first().cloned().unwrap_or_default();
    let headline = recipe.answers.iter().find_map(|text| scope.part(text).ok());
    let headline = headline.ok_or(Miss::Unfit)?.said;
    let mut finding = answers::stated(scope.list, &scope.selection, headline, &rows).await?;
    if recipe.of_list {
        finding.unsure.extend_from_slice(&table.unsure);
    }
    let amount = |figure| format!("{figure} {}", scope.unit().unit).trim().to_owned();
    finding.memo.amount = rows.value(0).as_number().map(amount);
    Ok(finding)
}
