//! The rows that some words name: "the blue mug", "Ada's appointment", "order 12". Every word has to be in the row.

use serde_json::Value;
use troupe_protocol::text::{escape_markdown, shortened};

use super::forms::FORMS;
use crate::asking::only;
use crate::matcher::Sentence;
use crate::tables::schema::{Column, Kind, Miss, literal, plain, quoted};
use crate::tables::sources::database::Relation;
use crate::tables::sources::joins::{Hits, joined, padded, pattern};
use crate::tables::sources::words::{Asked, is_synonym, plays, singular};

const WORDS_MAX: usize = 12;
const ROWS_MAX: usize = 50;
const SHOWN_CHARS_MAX: usize = 100;

/// A table, and all tables of its database.
pub type Place<'d> = (&'d Relation<'d>, &'d [Relation<'d>]);

/// A row with the names of the rows that it refers to.
pub struct Row<'d>(pub Place<'d>, Vec<(Column, Value)>);

impl Row<'_> {
    /// A cell in SQL; nothing for `NULL`.
    pub fn sql(&self, name: &str) -> Option<String> {
        let (_, cell) = self.1.iter().find(|(column, _)| column.name == name)?;
        (!cell.is_null()).then(|| cell.as_str().map_or_else(|| cell.to_string(), literal))
    }

    pub fn shown(&self) -> String {
        let cells = self.1.iter().filter(|(column, _)| !column.is_hidden);
        let cells = cells.filter(|(_, cell)| !cell.is_null());
        shown(cells.map(|(column, cell)| (column.name.clone(), plain(cell))))
    }
}

/// The rows with all words. If `is_by_name`, a word has to name the table or be in the row's own name: an owner is not his dog.
pub async fn find<'d>(place: Place<'d>, words: &Sentence, is_by_name: bool) -> Result<Vec<Row<'d>>, Miss> {
    let relation = place.0;
    let (_, table) = joined(place.1, place.0, &Asked::default(), &Hits::new());
    let is_meant =
        |at: &usize| !words.words[*at].is_punctuation() && FORMS.longest("between", words, *at).is_none();
    let meant = (0..words.words.len()).filter(is_meant);
    let meant = meant.map(|at| words.words[at].lower.as_str());
    let (named, wanted): (Vec<_>, Vec<_>) = meant.partition(|word| is_synonym(word, &relation.name));
    let mut texts = "''".to_owned();
    let mut name = "''".to_owned();
    let label = relation.label();
    for column in table.columns.iter().filter(|column| column.kind == Kind::Text) {
        let cell = format!(" || {}", padded(&column.sql()));
        if label.is_empty() || label.iter().any(|field| field.name == column.name) {
            name += &cell;
        }
        // A remark may mention anything.
        texts += if plays(&column.name, "remark") { "" } else { &cell };
    }
    let has = |text: &str, joiner: &str| {
        let tests = wanted.iter().map(|word| format!("{text} GLOB {}", pattern(word)));
        tests.collect::<Vec<_>>().join(joiner)
    };
    let names = relation.fields.iter().map(|field| &*field.name);
    let is_number = |name: &&str| singular(name).replace(&singular(&relation.name), "").trim() == "number";
    let numbered = only(names.filter(is_number)).or(relation.key());
    let number = only(&wanted).and_then(|word| word.parse::<u64>().ok());
    let condition = match number.zip(numbered) {
        Some((number, key)) if !named.is_empty() => format!("{} = {number}", quoted(key)),
        _ if !(1..=WORDS_MAX).contains(&wanted.len()) => return Ok(Vec::new()),
        _ if is_by_name && named.is_empty() => {
            format!("{} AND ({})", has(&texts, " AND "), has(&name, " OR "))
        }
        _ => has(&texts, " AND "),
    };
    let sql = format!("SELECT * FROM {} WHERE {condition} LIMIT {ROWS_MAX}", table.from);
    let mut rows = table.source.select(&sql).await?.rows;
    // "Mug" is not the blue mug where a mug exists.
    let is_exact = |cell: &Value| cell.is_string() && plain(cell).to_lowercase() == wanted.join(" ");
    if rows.len() < ROWS_MAX && rows.iter().flatten().any(is_exact) {
        rows.retain(|cells| cells.iter().any(is_exact));
    }
    let row = |cells: Vec<Value>| Row(place, table.columns.iter().cloned().zip(cells).collect());
    Ok(rows.into_iter().map(row).collect())
}

/// The only row.
pub fn one<'d, T>(words: &Sentence, mut rows: Vec<(Row<'d>, T)>) -> Result<(Row<'d>, T), Miss> {
    if rows.len() < 2 {
        return rows.pop().ok_or(Miss::Unfit);
    }
    let mut text = format!("Several rows match “{}”.", escape_markdown(words.whole()));
    text += " Name one of them exactly, or by its table and number:\n";
    text.extend(rows.iter().map(|(row, _)| format!("\n- {}", row.shown())));
    Err(Miss::Unclear(text))
}

/// Columns with their values, in Markdown.
pub fn shown(fields: impl Iterator<Item = (String, String)>) -> String {
    let fields = fields.map(|(name, text)| format!("{name}: {}", shortened(&text, SHOWN_CHARS_MAX)));
    escape_markdown(&fields.collect::<Vec<_>>().join(", "))
}
