//! Tables on servers.
//!
//! # Layout
//! - here: the choice among all sources; [`words`]: the words by which they are chosen
//! - [`database`]: SQLite servers; [`joins`]: their tables for a question; [`sheets`]: CSV files

pub mod database;
pub mod joins;
pub mod sheets;
pub mod words;

use crate::asking::{Ask, Unread};
use crate::tables::recipes;
use crate::tables::schema::Table;

/// Tables of databases that are tried.
const TABLES_MAX: usize = 4;

/// The tables of databases and the CSV files that have most words of the question. An error only if there are none.
pub async fn tables<'a>(ask: &'a Ask<'a>) -> Result<Vec<Table<'a>>, Unread> {
    let sentence = &ask.sentence;
    let asked = words::Asked::of(&format!("{} {}", sentence.whole(), recipes::implied(sentence)));
    let mut ranked = Vec::new();
    let mut unread = None;
    for database in database::all(ask.tools).await {
        let all = database.map_err(|why| unread = Some(why)).unwrap_or_default();
        if let Ok(hits) = joins::hits(&all, &asked).await.map_err(|why| unread = Some(why)) {
            ranked.extend(all.iter().map(|table| joins::joined(&all, table, &asked, &hits)));
        }
    }
    let best = ranked.iter().map(|(rank, _)| *rank).max().unwrap_or_default();
    let tables = ranked.into_iter().filter(|(rank, _)| *rank == best && best.0 > 0);
    let mut tables: Vec<_> = tables.map(|(_, table)| table).take(TABLES_MAX).collect();
    // A table that is named goes before a file with the same words.
    let words_min = (best.0 + u32::from(best.2)).max(1);
    if ask.attachments().is_empty() {
        tables.extend(sheets::tables(ask.tools, &asked, &[], words_min).await?);
    }
    unread.filter(|_| tables.is_empty()).map_or(Ok(tables), Err)
}
