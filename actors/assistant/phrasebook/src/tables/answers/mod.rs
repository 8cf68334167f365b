//! Results in words: with their conditions, the number of their rows and their source.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::text::{counted, escape_markdown, shortened};
use troupe_router::responder::ReadCall;

use crate::asking::{Memo, Outcome, Thing, ThingKind};
use crate::tables::conditions::{Condition, Selection};
use crate::tables::schema::{Column, Kind, Miss, Rows, Table, day, names, plain, quoted};

/// The key of [`Last`] in the memo.
pub const SUBJECT: &str = "tables";
/// In the memo: the ID of the document that an answer cites, and its name.
pub const CITED: &str = "cited";
/// Rows and columns that an answer shows, and the length of a cell.
pub const ROWS_MAX: usize = 50;
pub const COLUMNS_MAX: usize = 20;
const CELL_CHARS_MAX: usize = 300;
/// The confidence in an answer in which each word has a place.
const CONFIDENCE: f32 = 0.9;

pub type Attempt = Result<Finding, Miss>;

/// What one table says.
#[derive(Debug, Clone, Default)]
pub struct Finding {
    /// Its first line is the result.
    pub text: String,
    pub memo: Memo,
    pub reads: Vec<ReadCall>,
    /// The highest wins among tables.
    pub fit: i32,
    /// Why the result must not be stated. Empty for rows that are only quoted.
    pub unsure: Vec<String>,
}

/// The rows of the last answer, for "which ones?"
#[derive(Serialize, Deserialize)]
pub struct Last {
    /// The question with which the table is found again.
    #[serde(default)]
    pub question: String,
    pub from: String,
    pub columns: Vec<Column>,
    pub conditions: Vec<Condition>,
    #[serde(default)]
    pub origin: String,
}

impl Finding {
    /// The text with the notes of the table. Follow-ups are about the selected rows.
    pub fn new(table: &Table<'_>, selection: &Selection, text: String, rows: &Rows) -> Self {
        let mut memo = Memo::default();
        let from = table.from.clone();
        let columns = table.columns.clone();
        let conditions = selection.conditions.clone();
        memo.keep(
            SUBJECT,
            &Last {
                question: String::new(),
                origin: table.origin.clone(),
                from,
                columns,
                conditions,
            },
        );
        let reworded = |note: &String| reworded(note, table, selection, &text);
        let notes = table.notes.iter().filter_map(reworded);
        let text = notes.fold(text.clone(), |all, note| all + "\n\n" + &escape_markdown(&note));
        Self {
            text,
            memo,
            reads: rows.read.iter().cloned().collect(),
            fit: selection.fit,
            unsure: table.unsure.clone(),
        }
    }

    /// For an unsure table, the reason in place of the result. It keeps its fit, so that no table that fits less answers instead.
    #[must_use]
    pub fn or_withheld(mut self) -> Self {
        if !self.unsure.is_empty() {
            let doubts = escape_markdown(&self.unsure.join(" "));
            self.text = format!(
                "I computed nothing, because I may have misread the table. {doubts} Check it in the document."
            );
            self.memo = Memo::default();
        }
        self
    }

    /// With the figure for "half of that".
    #[must_use]
    pub fn with_amount(mut self, column: &Column, value: &Value) -> Self {
        self.memo.amount = value
            .is_number()
            .then(|| format!("{} {}", plain(value), column.unit).trim_end().to_owned());
        self
    }

    /// The answer with its source.
    pub fn cited(mut self, table: &Table<'_>) -> Outcome {
        let (first, rest) = self
            .text
            .split_at(self.text.find('\n').unwrap_or(self.text.len()));
        let text = format!("{first} [1]{rest}\n\n[1] {}", escape_markdown(&table.origin));
        self.memo.keep(CITED, &[&table.document, &table.origin]);
        let outcome = Outcome::said(text).with_sources(self.reads, CONFIDENCE);
        outcome.noting(|memo| *memo = self.memo)
    }
}

/// A note of the table. The one about "34,446" says what was read, and only if the result depends on such numbers.
fn reworded(note: &str, table: &Table<'_>, selection: &Selection, text: &str) -> Option<String> {
    let Some((start, sign)) = note.split_once(" are ambiguous; they were read with a decimal ") else {
        return Some(note.to_owned());
    };
    let has_separator = |end: &Value| end.is_f64() || end.as_f64().is_some_and(|end| end.abs() >= 1000.0);
    let is_recipe = selection.tokens.iter().any(|token| token.is("taken"));
    let is_used = table.visible().any(|(at, column)| {
        let is_result = text.starts_with(&column.said()) || text.contains(&format!("of {}", column.said()));
        let is_read = is_result || is_recipe || selection.selects_by(at);
        is_read && column.is_measure() && column.range.iter().any(has_separator)
    });
    let thousands = if sign.starts_with("comma") { '.' } else { ',' };
    let read = match start.split_once(" as ") {
        Some((_, cell)) if cell.contains(thousands) => cell.replace(thousands, ""),
        _ => "numbers with decimal places".to_owned(),
    };
    is_used.then(|| format!("{start} were read as {read}."))
}

/// A value with its unit, escaped.
pub fn shown(column: &Column, value: &Value) -> String {
    let Some(number) = value.as_f64() else {
        return escape_markdown(&shortened(&plain(value), CELL_CHARS_MAX));
    };
    let is_money = names::is_currency(&column.unit) || names::is(column, "amount");
    // A formula stores a share or a price with far more decimals than its cell shows.
    let is_endless = (is_money || column.unit == "%") && number.abs() >= 1.0 && plain(value).len() > 15;
    let rounded = format!("{number:.*}", if is_endless { 2 } else { 6 });
    let digits = match rounded.trim_end_matches('0').trim_end_matches('.') {
        _ if !value.is_f64() => plain(value),
        digits if is_money && digits.split_once('.').is_some_and(|(_, cents)| cents.len() == 1) => {
            format!("{digits}0")
        }
        digits => digits.to_owned(),
    };
    format!("{digits} {}", escape_markdown(&column.unit))
        .trim_end()
        .to_owned()
}

/// A table in Markdown. Its cells are escaped already.
pub fn grid(header: &[String], rows: &[Vec<String>]) -> String {
    let line = |cells: &[String]| {
        let cells: Vec<_> = cells
            .iter()
            .map(|cell| cell.replace("\\|", "|").replace('|', "\\|").replace('\n', " "))
            .collect();
        format!("| {} |", cells.join(" | "))
    };
    let lines = [line(header), line(&vec!["---".to_owned(); header.len()])].into_iter();
    lines
        .chain(rows.iter().map(|row| line(row)))
        .collect::<Vec<_>>()
        .join("\n")
}

/// "2 of 8 rows (Customer: Miller)"
pub fn scope(table: &Table<'_>, selection: &Selection, count: usize) -> String {
    let parts = if table.parts > 1 {
        format!(" in {} tables", table.parts)
    } else {
        String::new()
    };
    match selection.said() {
        said if said.is_empty() => counted(count, "row") + &parts,
        said => format!("{count} of {}{parts} ({said})", counted(table.rows, "row")),
    }
}

/// Runs `SELECT figures` over the selected rows.
///
/// # Errors
/// When the source cannot be read.
pub async fn select(
    table: &Table<'_>,
    selection: &Selection,
    figures: &str,
    end: &str,
) -> Result<Rows, Miss> {
    let sql = format!(
        "SELECT {figures} FROM {} WHERE {} {end}",
        table.from,
        selection.sql()
    );
    Ok(table.source.select(sql.trim_end()).await?)
}

/// A result with the rows that it comes from.
///
/// # Errors
/// When the source cannot be read.
pub async fn stated(table: &Table<'_>, selection: &Selection, headline: String, rows: &Rows) -> Attempt {
    let count = select(table, selection, "count(*) AS n", "").await?.count(0);
    Ok(Finding::new(
        table,
        selection,
        format!("{headline}\n\nBased on {}.", scope(table, selection, count)),
        rows,
    ))
}

/// The selected rows, with the columns that are asked for first. `order` is empty, or has `ORDER BY` and perhaps `LIMIT`.
///
/// # Errors
/// When the source cannot be read.
pub async fn listed(table: &Table<'_>, selection: &Selection, asked: &[usize], order: &str) -> Attempt {
    let mut places: Vec<usize> = table.visible().map(|(at, _)| at).collect();
    places.sort_by_key(|at| {
        (
            !asked.contains(at),
            !selection.selects_by(*at) && *at >= COLUMNS_MAX,
        )
    });
    let columns: Vec<&Column> = places
        .iter()
        .take(COLUMNS_MAX)
        .map(|at| &table.columns[*at])
        .collect();
    let cell = |column: &&Column| match &column.misfits {
        Some(misfits) => format!("coalesce({0}, {1}) AS {0}", column.sql(), quoted(misfits)),
        None => column.sql(),
    };
    let limit = if order.contains("LIMIT") {
        String::new()
    } else {
        format!("LIMIT {ROWS_MAX}")
    };
    let found = select(
        table,
        selection,
        &columns.iter().map(cell).collect::<Vec<_>>().join(", "),
        &format!("{order} {limit}"),
    )
    .await?;
    let is_all = !found.is_cut && found.rows.len() < ROWS_MAX && !limit.is_empty();
    let count = if is_all {
        found.rows.len()
    } else {
        select(table, selection, "count(*) AS n", "").await?.count(0)
    };
    let scope = scope(table, selection, count);
    let cells = |row: &Vec<Value>| {
        columns
            .iter()
            .zip(row)
            .map(|(column, value)| shown(column, value))
            .collect::<Vec<_>>()
    };
    let text = match found.rows.as_slice() {
        [] if count == 0 => format!("There are none: {scope}."),
        [row] => format!(
            "{}\n\nBased on {scope}.",
            describe_row(table, &places, asked, row)
        ),
        rows => {
            let header: Vec<_> = columns.iter().map(|column| column.said()).collect();
            let cut = if rows.len() < count {
                format!(", the first {}", rows.len())
            } else {
                String::new()
            };
            format!(
                "{scope}{cut}:\n\n{}",
                grid(&header, &rows.iter().map(cells).collect::<Vec<_>>())
            )
        }
    };
    let mut finding = Finding::new(table, selection, text, &found);
    // The first rows in some order are extremes.
    if !order.contains("LIMIT") {
        finding.unsure.clear();
    }
    Ok(with_memo(finding, table, &places, asked, &found))
}

/// One row, whose values are those of the columns at `places`. Values that are not asked for follow in brackets.
fn describe_row(table: &Table<'_>, places: &[usize], asked: &[usize], row: &[Value]) -> String {
    let mut first = Vec::new();
    let mut others = Vec::new();
    for (at, value) in places.iter().zip(row).take(COLUMNS_MAX) {
        let column = &table.columns[*at];
        let cell = shown(column, value);
        if cell.is_empty() && !asked.contains(at) {
            continue;
        }
        let cell = if cell.is_empty() { "empty" } else { &cell };
        let field = format!("{}: {cell}", column.said());
        if asked.is_empty() || asked.contains(at) {
            first.push(field);
        } else {
            others.push(field);
        }
    }
    if others.is_empty() {
        return first.join(", ");
    }
    format!("{} ({})", first.join(", "), others.join(", "))
}

/// Keeps what follow-ups may refer to: the people or entries of the rows, and the values of a single row.
fn with_memo(
    mut finding: Finding,
    table: &Table<'_>,
    places: &[usize],
    asked: &[usize],
    found: &Rows,
) -> Finding {
    // After "who is the owner of the kayak?", "her" is the owner.
    let people = names::people(table);
    let person = asked.first().copied().filter(|at| people.contains(at));
    let label = places.iter().position(|at| Some(*at) == person.or(table.label()));
    let kind = if person.is_some() || (label.is_some() && table.person() == table.label()) {
        ThingKind::Person
    } else {
        ThingKind::Entry
    };
    let thing = |row: &Vec<Value>| {
        Some(Thing {
            kind,
            name: plain(row.get(label?)?),
            server: String::new(),
            id: String::new(),
        })
    };
    finding.memo.things = found.rows.iter().filter_map(thing).collect();
    if let [row] = found.rows.as_slice() {
        let columns = places.iter().take(COLUMNS_MAX).map(|at| &table.columns[*at]);
        let fields = || columns.clone().zip(row);
        finding.memo.fields = fields()
            .filter(|(_, value)| !value.is_null())
            .map(|(column, value)| (column.name.clone(), plain(value)))
            .collect();
        finding.memo.date = fields()
            .filter(|(column, _)| column.kind == Kind::Date)
            .find_map(|(_, value)| day(value));
        if let Some((column, value)) = fields().take(asked.len()).find(|(column, _)| column.is_measure()) {
            finding = finding.with_amount(column, value);
        }
    }
    finding
}
