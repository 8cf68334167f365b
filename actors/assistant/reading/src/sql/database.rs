//! The tables of one text as an SQLite database in memory, which is written once and which queries attach.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rusqlite::types::Value;
use rusqlite::{Connection, Statement};
use troupe_protocol::text::{counted, shortened};
use unicode_normalization::{UnicodeNormalization, is_nfc};

use super::columns::{Column, ColumnType};
use super::names::{Taken, quoted};
use super::survey::{COLUMNS_MAX, Survey, number_of};
use super::written::{Written, written};
use crate::tables::cell_value::values_of;
use crate::tables::groups::Names;
use crate::tables::markdown::cells;
use crate::tables::remarks::shown;
use crate::tables::rows::Row;
use crate::tables::unsure::Unsure;

/// The column with the number of each row in its table, from 1.
const ROW_COLUMN: &str = "_row";
/// The column that is 1 for hidden rows, if a table has any.
const HIDDEN_COLUMN: &str = "_hidden";
/// Tables of one document.
const TABLES_MAX: usize = 1_000;
const SUBTOTALS_MAX: usize = 50;
/// Rows that are quoted as totals or as doubtful, and the length of each quotation.
const ROWS_QUOTED_MAX: usize = 3;
const ROW_CHARS_MAX: usize = 100;
/// Memory of SQLite in this process, for all databases and queries together.
pub const HEAP_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Length of the columns in a description.
const COLUMNS_CHARS_MAX: usize = 20_000;

/// For whom a table was written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Layout {
    /// For people: it may have totals, groups that are named once, and markup.
    #[default]
    Document,
    /// For programs: every row counts, and every cell is a value.
    Records,
}

impl Layout {
    /// People type "ö" as one character, and some programs save it as two. A value for programs, such as a path, keeps its form.
    pub fn normalize(self, text: Cow<'_, str>) -> Cow<'_, str> {
        if self == Self::Records || is_nfc(&text) {
            return text;
        }
        text.nfc().collect()
    }
}

pub struct Database {
    /// The address under which connections of this process attach it.
    pub uri: String,
    /// In SQL, the first is `t0`.
    pub tables: Vec<Table>,
    pub bytes: usize,
    pub layout: Layout,
    /// The database exists while a connection to it is open.
    _connection: Mutex<Connection>,
}

#[derive(Debug, Default)]
pub struct Table {
    /// The last heading above it.
    pub heading: Option<String>,
    /// Whether it is on a hidden sheet.
    pub is_hidden: bool,
    /// Where its first row is in the text, in bytes.
    pub at: usize,
    /// The same for the first row of its last part, if it continues over pages.
    pub last_part_at: usize,
    pub columns: Vec<(String, ColumnType)>,
    pub rows: usize,
    /// How it differs from the table in the document.
    pub notes: Vec<String>,
    /// The notes that answers repeat: what can be read in two ways, and what people do not see.
    pub doubts: Vec<String>,
    /// The doubts that make every computed figure unreliable, each with a place in the text, in bytes.
    pub unsure: Vec<(Unsure, usize)>,
    /// Each column with cells of another type, and the column that has their text.
    pub misfits: Vec<(String, String)>,
    /// Each column that cannot be computed as a whole, and a sentence with the cell and the cause.
    pub flaws: Vec<(String, String)>,
    /// The row with the total of all rows, if there is one, with a number or nothing for each column of the document.
    pub totals: Vec<Vec<Option<f64>>>,
    /// The first rows with the total of only a part, as they are written.
    pub subtotals: Vec<String>,
    pub fractions: Vec<Fractions>,
}

/// A column of numbers with decimals.
#[derive(Debug)]
pub struct Fractions {
    pub name: String,
    /// The most decimals of a number.
    pub decimals: usize,
    /// The sum of the absolute values.
    pub magnitude: f64,
}

impl Database {
    /// Reads the tables of a Markdown text. Blocks.
    pub fn of(text: &str) -> rusqlite::Result<Self> {
        Self::with_layout(text, Layout::Document)
    }

    /// As [`of`](Self::of), for tables with this layout.
    pub fn with_layout(text: &str, layout: Layout) -> rusqlite::Result<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let uri = format!("file:/tables-{}?vfs=memdb", NEXT.fetch_add(1, Ordering::Relaxed));
        let connection = Connection::open(&uri)?;
        connection.execute_batch(&format!(
            "PRAGMA hard_heap_limit = {HEAP_BYTES_MAX}; PRAGMA journal_mode = OFF; BEGIN"
        ))?;
        let mut tables = Vec::new();
        for (number, written) in written(text).iter().take(TABLES_MAX).enumerate() {
            tables.push(load(written, text, layout, &connection, number)?);
        }
        connection.execute_batch("COMMIT; PRAGMA shrink_memory")?;
        let size = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
        let bytes: u32 = connection.query_row(size, [], |row| row.get(0))?;
        Ok(Self {
            uri,
            tables,
            bytes: bytes as usize,
            layout,
            _connection: Mutex::new(connection),
        })
    }
}

/// Creates the empty table `t{number}`, and returns the statement that inserts a row.
fn create<'c>(table: &Table, connection: &'c Connection, number: usize) -> rusqlite::Result<Statement<'c>> {
    let declared = table.columns.iter().skip(1);
    let declared: String = declared
        .map(|(name, column)| format!(", {} {}", quoted(name), column.in_sql()))
        .collect();
    connection.execute_batch(&format!(
        "CREATE TABLE t{number} ({ROW_COLUMN} INTEGER PRIMARY KEY{declared})"
    ))?;
    let places = ", ?".repeat(table.columns.len() - 1);
    connection.prepare(&format!("INSERT INTO t{number} VALUES (?{places})"))
}

/// Creates and fills the table `t{number}`.
fn load(
    written: &Written<'_>,
    text: &str,
    layout: Layout,
    connection: &Connection,
    number: usize,
) -> rusqlite::Result<Table> {
    let header = values_of(cells(written.header));
    let header: Vec<_> = header.into_iter().map(|name| layout.normalize(name)).collect();
    let survey = Survey::of(written.rows(text, layout), &header, layout);
    let notation = survey.notation();
    let types = survey.columns();
    let mut table = Table::new(&header, &survey, &types);
    table.place_as(written);

    let mut insert = create(&table, connection, number)?;
    let mut shown_names = Names::new(survey.groups);
    let mut stored_names = Names::new(survey.groups);
    let mut values = Vec::new();
    let mut totals = Vec::new();
    let mut doubtful_totals = Vec::new();
    let mut doubtful_rows = Vec::new();
    let mut unnamed = 0;
    for mut row in written.rows(text, layout) {
        let mut stored = row.values(notation.sign).into_owned();
        let is_total = survey.totals.left_out.contains(&row.at);
        if is_total && totals.len() < ROWS_QUOTED_MAX {
            let cells = shortened(&row.cells.join(" | "), ROW_CHARS_MAX);
            totals.push(format!("row {}: {cells}", row.at));
        }
        let quoted = if is_total {
            &mut doubtful_totals
        } else {
            &mut doubtful_rows
        };
        if survey.totals.doubtful.contains(&row.at) && quoted.len() < ROWS_QUOTED_MAX {
            quoted.push(quotation(&row));
        }
        if survey.totals.grand == Some(row.at) {
            let cells = types.iter().zip(&stored);
            let numbers = cells.map(|(column, cell)| number_of(&column.value(cell)?));
            table.totals.push(std::iter::once(None).chain(numbers).collect());
        } else if is_total && table.subtotals.len() < SUBTOTALS_MAX {
            table.subtotals.push(quotation(&row));
        }
        stored_names.fill(&mut stored);
        let is_struck = row.is_struck();
        if !shown_names.fill(&mut row.cells) || is_total || is_struck {
            continue;
        }
        values.push(Value::Integer(row.at as i64));
        for (at, column) in types.iter().enumerate() {
            let cell = &*layout.normalize(row.cells.get(at).map_or("", |cell| &**cell).into());
            let own = if column.kind != ColumnType::Text {
                stored.get(at)
            } else {
                None
            };
            let value = column.value(own.map_or(cell, |own| own));
            let misfit = value.is_none().then(|| cell.to_owned());
            values.push(value.unwrap_or(Value::Null));
            if column.misfits > 0 {
                values.push(misfit.map_or(Value::Null, Value::Text));
            }
        }
        if survey.hidden_rows > 0 {
            values.push(Value::Integer(row.is_hidden().into()));
        }
        insert.execute(rusqlite::params_from_iter(values.drain(..)))?;
        table.rows += 1;
        let has_names = types
            .first()
            .is_some_and(|column| column.kind == ColumnType::Text);
        let is_unnamed = has_names && row.cells.first().is_some_and(|cell| cell.is_empty());
        unnamed += usize::from(is_unnamed && layout == Layout::Document);
    }
    for (rows, doubt) in [
        (doubtful_totals, "Left out as a probable total of other rows"),
        (
            doubtful_rows,
            "Counted as an ordinary row, but perhaps a total of other rows",
        ),
    ] {
        if !rows.is_empty() {
            table.add_doubt(format!("{doubt}: {}.", rows.join(", ")));
        }
    }
    // A name in the middle of a merged cell looks like that of a single row.
    if survey.groups == 0 && unnamed > 1 && 3 * unnamed >= table.rows && unnamed < table.rows {
        let rows = counted(unnamed, "row");
        let name = survey.name(0);
        table.add_doubt(format!(
            "{rows} have nothing in “{name}”, and may belong to a name in another row."
        ));
    }
    note_figures_below(&mut table, written, text);
    if !totals.is_empty() {
        let count = counted(survey.totals.left_out.len(), "row");
        let rows = totals.join("; ");
        table
            .notes
            .push(format!("Left out as totals of other rows: {count} ({rows})."));
    }
    Ok(table)
}

fn quotation(row: &Row<'_>) -> String {
    let cells: Vec<&str> = (0..row.cells.len()).filter_map(|at| row.cell(at)).collect();
    format!("“{}”", shortened(&cells.join(" "), ROW_CHARS_MAX))
}

fn note_figures_below(table: &mut Table, written: &Written<'_>, text: &str) {
    let below = written.figures_below(text);
    if below.len() > 1 {
        let lines = below.iter().map(|line| shortened(&shown(line), ROW_CHARS_MAX));
        table.add_doubt(format!(
            "Below the table, and not counted: {}.",
            lines.collect::<Vec<_>>().join("; ")
        ));
    }
}

impl Table {
    /// The number of rows, and the columns with their types.
    pub fn describe(&self) -> String {
        let column = |(name, column): &(String, ColumnType)| {
            let remark = match column {
                ColumnType::Date => " (ISO date)".to_owned(),
                ColumnType::Number { unit, .. } if !unit.is_empty() => format!(" (in {unit})"),
                _ => String::new(),
            };
            format!("{} {}{remark}", quoted(name), column.in_sql())
        };
        let columns: Vec<String> = self.columns.iter().map(column).collect();
        let columns = shortened(&columns.join(", "), COLUMNS_CHARS_MAX);
        format!("{}. Columns: {columns}", counted(self.rows, "row"))
    }

    /// Its notes or its doubts, with the page of each that is [`unsure`](Self::unsure).
    pub fn with_pages(&self, notes: &[String], page_at: impl Fn(usize) -> Option<u32>) -> Vec<String> {
        let mut notes = notes.to_vec();
        for (unsure, at) in &self.unsure {
            let plain = unsure.describe(None);
            if let Some(note) = notes.iter_mut().find(|note| **note == plain) {
                *note = unsure.describe(page_at(*at));
            }
        }
        notes
    }

    /// Takes over what the text around its rows says.
    fn place_as(&mut self, written: &Written<'_>) {
        self.heading = written.heading.map(str::to_owned);
        self.at = written.parts.first().map_or(0, |part| part.start);
        self.last_part_at = written.parts.last().map_or(0, |part| part.start);
        self.is_hidden = written.is_hidden;
        if written.is_hidden {
            self.add_doubt("This sheet is hidden in the workbook.".to_owned());
        }
        self.unsure.clone_from(&written.unsure);
        for (unsure, _) in &written.unsure {
            self.add_doubt(unsure.describe(None));
        }
    }

    fn add_doubt(&mut self, doubt: String) {
        if !self.doubts.contains(&doubt) {
            self.notes.push(doubt.clone());
            self.doubts.push(doubt);
        }
    }

    /// A table without rows.
    fn new(header: &[Cow<'_, str>], survey: &Survey, columns: &[Column]) -> Self {
        let mut table = Self::default();
        let mut taken = Taken::default();
        let numbers = ColumnType::Number {
            unit: String::new(),
            is_whole: true,
        };
        table.columns.push((taken.unique(ROW_COLUMN), numbers.clone()));
        for (at, column) in columns.iter().enumerate() {
            let name = taken.unique(&survey.name(at));
            let misfits = column.misfits;
            if matches!(column.kind, ColumnType::Number { is_whole: false, .. }) {
                table.fractions.push(Fractions {
                    name: name.clone(),
                    decimals: column.decimals,
                    magnitude: column.magnitude,
                });
            }
            if at < survey.groups {
                table.add_doubt(format!(
                    "Empty cells of “{name}” were read as the cell above them."
                ));
            }
            column
                .doubts
                .iter()
                .for_each(|doubt| table.add_doubt(doubt.clone()));
            if let Some(flaw) = &column.flaw {
                table.notes.push(flaw.clone());
                table.flaws.push((name.clone(), flaw.clone()));
            }
            table.columns.push((name.clone(), column.kind.clone()));
            if misfits > 0 {
                let other = taken.unique(&format!("{name}_text"));
                table.notes.push(format!(
                    "{} is NULL for {} of another type or unit; {} has their text.",
                    quoted(&name),
                    counted(misfits, "cell"),
                    quoted(&other)
                ));
                table.misfits.push((name, other.clone()));
                table.columns.push((other, ColumnType::Text));
            }
        }
        if survey.hidden_rows > 0 {
            let name = taken.unique(HIDDEN_COLUMN);
            let rows = counted(survey.hidden_rows, "hidden row");
            table.add_doubt(format!(
                "The sheet has {rows}; hidden rows count like the others."
            ));
            table
                .notes
                .push(format!("{} is 1 for hidden rows.", quoted(&name)));
            table.columns.push((name, numbers));
        }
        if survey.struck_rows > 0 {
            let rows = counted(survey.struck_rows, "row");
            table.add_doubt(format!("Left out as struck through: {rows}."));
        }
        if header.len() > COLUMNS_MAX {
            table
                .notes
                .push(format!("Only the first {COLUMNS_MAX} columns were read."));
        }
        table
    }
}
