//! Runs one statement that only reads, on a connection of its own and within limits.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rusqlite::config::DbConfig;
use rusqlite::fallible_iterator::FallibleIterator;
use rusqlite::hooks::{AuthAction, AuthContext, Authorization};
use rusqlite::limits::Limit;
use rusqlite::types::ValueRef;
use rusqlite::{Batch, Connection, ErrorCode};
use serde_json::Value;
use unicode_normalization::is_nfc;

use super::database::{Database, HEAP_BYTES_MAX, Layout, Table};
use super::functions::add_functions;
use super::names::quoted;
use crate::tables::markdown::{push_row, push_rule};

pub const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest value or sorted row. SQLite cannot interrupt a function, and some take quadratic time.
const VALUE_BYTES_MAX: i32 = 100_000;
/// Instructions of SQLite between two looks at the clock.
const INSTRUCTIONS_UNCHECKED: i32 = 100;
/// SQLite attaches ten databases. The tables of further ones are copied, which takes one of the ten.
const ATTACHED_MAX: usize = 9;

/// The rows of a result, and the size of their values.
#[derive(Debug, Clone, Copy)]
pub struct RowLimit {
    rows_max: usize,
    bytes_max: usize,
}

impl RowLimit {
    pub const FOR_READING: Self = Self {
        rows_max: 1_000,
        bytes_max: 100_000,
    };
    pub const FOR_SCRIPTS: Self = Self {
        rows_max: 200_000,
        bytes_max: 8_000_000,
    };
}

/// Why a statement has no result.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    #[error(
        "the tables are read-only: only SELECT is allowed, and nothing that writes, ATTACH or PRAGMA. Omit `sql` to \
         list tables and columns"
    )]
    NotReading,
    #[error("`sql` must be exactly one SELECT statement")]
    NotOneStatement,
    #[error(
        "the query was stopped after {} s. Give each join a condition, and each recursion an end",
        QUERY_TIMEOUT.as_secs()
    )]
    TooSlow,
    #[error(
        "the query needs more memory than the {} MB that all queries share. Select fewer rows, columns or documents",
        HEAP_BYTES_MAX >> 20
    )]
    TooLarge,
    #[error("a value or row of the query is longer than {VALUE_BYTES_MAX} bytes. Select less text")]
    TooLong,
    /// In the words of SQLite.
    #[error("{0}")]
    Invalid(String),
}

impl From<rusqlite::Error> for QueryError {
    fn from(error: rusqlite::Error) -> Self {
        let (code, message) = match error {
            rusqlite::Error::SqliteFailure(error, message) => {
                (error.code, message.unwrap_or_else(|| error.to_string()))
            }
            rusqlite::Error::SqlInputError { error, msg, .. } => (error.code, msg),
            other => return Self::Invalid(other.to_string()),
        };
        match code {
            ErrorCode::AuthorizationForStatementDenied | ErrorCode::ReadOnly => Self::NotReading,
            ErrorCode::OperationInterrupted => Self::TooSlow,
            ErrorCode::OutOfMemory | ErrorCode::DiskFull => Self::TooLarge,
            ErrorCode::TooBig => Self::TooLong,
            // SQLite refuses to change a view before it asks the authorizer.
            _ if message.ends_with(" a view") || message.ends_with("may not be altered") => Self::NotReading,
            _ => Self::Invalid(message),
        }
    }
}

/// A table of a database, under the name that statements use.
#[derive(Clone)]
pub struct Bound {
    pub name: String,
    pub database: Arc<Database>,
    /// Which table of the database.
    pub number: usize,
}

impl Bound {
    pub fn table(&self) -> &Table {
        &self.database.tables[self.number]
    }
}

/// The result of a statement.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Rows {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Value>>,
    /// Whether the statement has more rows.
    pub is_cut: bool,
}

impl Rows {
    pub fn as_markdown(&self) -> String {
        let mut text = String::new();
        push_row(&mut text, self.columns.iter().map(String::as_str));
        push_rule(&mut text, self.columns.len());
        for row in &self.rows {
            let cell = |value: &Value| match value {
                Value::Null => "NULL".to_owned(),
                Value::String(text) => text.clone(),
                number => number.to_string(),
            };
            let cells: Vec<String> = row.iter().map(cell).collect();
            push_row(&mut text, cells.iter().map(String::as_str));
        }
        text
    }
}

/// Runs a statement over these tables. Blocks.
pub fn run(sql: &str, tables: &[Bound], within: Duration) -> Result<Rows, QueryError> {
    run_up_to(sql, tables, within, RowLimit::FOR_READING)
}

/// As [`run`], with another limit for the result.
pub fn run_up_to(sql: &str, tables: &[Bound], within: Duration, limit: RowLimit) -> Result<Rows, QueryError> {
    let mut connection = Connection::open_in_memory()?;
    // Temporary files would put the content of documents on the disk, and escape the memory limit.
    connection.execute_batch(&format!(
        "PRAGMA hard_heap_limit = {HEAP_BYTES_MAX}; PRAGMA temp_store = MEMORY"
    ))?;
    bind(&connection, tables)?;
    add_functions(&connection)?;
    restrict(&mut connection, Instant::now() + within)?;

    // The statement gets the form of the cells, unless that would change a name or a record's value.
    let is_normalized = |table: &Bound| table.database.layout == Layout::Document && is_nfc(&table.name);
    let layout = if tables.iter().all(is_normalized) {
        Layout::Document
    } else {
        Layout::Records
    };
    let sql = &*layout.normalize(sql.into());
    let mut statements = Batch::new(&connection, sql);
    let mut statement = statements.next()?.ok_or(QueryError::NotOneStatement)?;
    if !statement.readonly() {
        return Err(QueryError::NotReading);
    }
    if !matches!(statements.next(), Ok(None)) {
        return Err(QueryError::NotOneStatement);
    }
    let mut result = Rows {
        columns: statement.column_names().map(str::to_owned).collect(),
        ..Rows::default()
    };
    let rounding = Rounding::of(sql, tables);
    let mut bytes = 0;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        let mut values = Vec::new();
        for column in 0..result.columns.len() {
            let value = match row.get_ref(column)? {
                ValueRef::Null => Value::Null,
                ValueRef::Integer(number) => Value::from(number),
                ValueRef::Real(number) => rounding.applied(number),
                ValueRef::Text(text) | ValueRef::Blob(text) => Value::from(String::from_utf8_lossy(text)),
            };
            bytes += value.as_str().map_or(size_of::<f64>(), |text| text.len() + 1);
            if bytes > limit.bytes_max || result.rows.len() == limit.rows_max {
                result.is_cut = true;
                return Ok(result);
            }
            values.push(value);
        }
        result.rows.push(values);
    }
    Ok(result)
}

/// Makes the tables available under their names.
fn bind(connection: &Connection, tables: &[Bound]) -> rusqlite::Result<()> {
    let mut databases: Vec<&Arc<Database>> = tables.iter().map(|table| &table.database).collect();
    databases.sort_by_key(|database| (Reverse(database.bytes), Arc::as_ptr(database)));
    databases.dedup_by(|one, other| Arc::ptr_eq(one, other));
    for (place, database) in databases.into_iter().enumerate() {
        connection.execute_batch(&format!("ATTACH '{}' AS d{place}", database.uri))?;
        let is_copied = place >= ATTACHED_MAX;
        let kind = if is_copied { "TABLE" } else { "VIEW" };
        for table in tables
            .iter()
            .filter(|table| Arc::ptr_eq(&table.database, database))
        {
            let name = quoted(&table.name);
            let number = table.number;
            connection.execute_batch(&format!(
                "CREATE TEMP {kind} {name} AS SELECT * FROM d{place}.t{number}"
            ))?;
        }
        if is_copied {
            connection.execute_batch(&format!("DETACH d{place}"))?;
        }
    }
    Ok(())
}

fn restrict(connection: &mut Connection, until: Instant) -> rusqlite::Result<()> {
    connection.execute_batch("PRAGMA query_only = ON")?;
    // Otherwise a misspelled "column" is a text, and the sum of it is 0.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    connection.set_limit(Limit::SQLITE_LIMIT_LENGTH, VALUE_BYTES_MAX)?;
    connection.progress_handler(INSTRUCTIONS_UNCHECKED, Some(move || Instant::now() >= until))?;
    connection.authorizer(Some(|context: AuthContext<'_>| match context.action {
        AuthAction::Select
        | AuthAction::Read { .. }
        | AuthAction::Recursive
        | AuthAction::Function { .. } => Authorization::Allow,
        _ => Authorization::Deny,
    }))
}

/// Removes the error of binary arithmetic from results.
///
/// SQLite compensates the rounding in sums, so what remains is the error of each cell as a binary number. A sum or difference of
/// cells has no more decimals than they have: a result within that error of such a number is that number. This holds for a
/// balance near 0 too, for which a fixed number of significant digits would not do.
struct Rounding {
    decimals: usize,
    error_max: f64,
}

impl Rounding {
    /// The digits that a binary number keeps.
    const DIGITS: usize = f64::DIGITS as usize;

    /// Only columns that the statement names count: beside amounts, a table may have shares with many decimals.
    fn of(sql: &str, tables: &[Bound]) -> Self {
        let sql = sql.to_lowercase();
        let mut decimals = 0;
        let mut magnitude = 0.0;
        for column in tables.iter().flat_map(|bound| &bound.table().fractions) {
            if sql.contains(&column.name.to_lowercase()) {
                decimals = decimals.max(column.decimals.min(Self::DIGITS));
                magnitude += column.magnitude;
            }
        }
        // Far below the last decimal, so that averages keep theirs.
        let error_max = (2.0 * f64::EPSILON * magnitude).min(0.1_f64.powi(decimals as i32 + 2));
        Self { decimals, error_max }
    }

    fn applied(&self, number: f64) -> Value {
        if !number.is_finite() {
            return Value::from(number.to_string());
        }
        let read = |text: String| text.parse::<f64>().unwrap_or(number);
        let as_cells = read(format!("{number:.*}", self.decimals));
        let rounded = if (number - as_cells).abs() <= self.error_max {
            as_cells
        } else {
            read(format!("{number:.*e}", Self::DIGITS - 1))
        };
        // Adding 0 turns -0 into 0.
        Value::from(rounded + 0.0)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::as_markdown;

    const FEES: &str = "Port,Fee,Day\nKiel,12.50,09.03.2024\nMalmö,9.25,10.03.2024\n";

    fn bound(name: &str, csv: &str) -> Bound {
        Bound {
            name: name.to_owned(),
            database: Arc::new(Database::of(&as_markdown(csv).unwrap().0).unwrap()),
            number: 0,
        }
    }

    fn rows(sql: &str, tables: &[Bound]) -> Value {
        json!(run(sql, tables, Duration::from_secs(600)).unwrap().rows)
    }

    fn refusal(sql: &str) -> QueryError {
        run(sql, &[bound("fees", FEES)], Duration::from_secs(600)).unwrap_err()
    }

    #[test]
    fn sums_of_money_are_exact_even_if_they_nearly_cancel() {
        let lines =
            (0..3_000).map(|row| format!("in,1000{row}.10,0.333333333333333\nout,-1000{row}.07,0.5\n"));
        let bank = [bound(
            "bank",
            &format!("Kind,Amount,Share\n{}", lines.collect::<String>()),
        )];
        assert_eq!(
            rows("SELECT sum(Amount), avg(Amount) * 0 FROM bank", &bank),
            json!([[90.0, 0.0]])
        );
        let running = "SELECT sum(Amount) OVER (ORDER BY _row) FROM bank LIMIT 2";
        assert_eq!(rows(running, &bank), json!([[10000.1], [0.03]]));
        assert_eq!(
            rows("SELECT 0.1 + 0.2, 1.0 / 3", &[]),
            json!([[0.3, 0.333333333333333]])
        );
    }

    #[test]
    fn titles_and_totals_are_no_rows() {
        let csv =
            "Fuel 2024\nStation,Driver,Litres\nShell,Maria,10\nTotal,Henrik,20\nAral,Maria,5\nTotal,,35\n";
        let fuel = [bound("fuel", csv)];
        assert_eq!(
            rows("SELECT sum(Litres), max(_row) FROM fuel", &fuel),
            json!([[35, 3]])
        );
        let note = "Left out as totals of other rows: 1 row (row 4: Total |  | 35).";
        assert_eq!(fuel[0].table().notes, [note]);
        let nameless = [bound("fees", "Port,Ships,Fee\nKiel,1,2.5\nRiga,2,4\n,3,6.5\n")];
        assert_eq!(rows("SELECT sum(Fee) FROM fees", &nameless), json!([[6.5]]));
    }

    #[test]
    fn no_cell_is_lost() {
        let odd = [bound("odd", "a,A,,_row,e\nx,1,y,z\nx,2,y,z,,more\nx,open,y,z\n")];
        let result = run("SELECT * FROM odd", &odd, QUERY_TIMEOUT).unwrap();
        let columns = [
            "_row", "a", "A_2", "A_2_text", "column_3", "_row_2", "e", "column_6",
        ];
        assert_eq!(result.columns, columns);
        assert_eq!(
            json!(result.rows[1]),
            json!([2, "x", 2, null, "y", "z", null, "more"])
        );
        assert_eq!(
            json!(result.rows[2]),
            json!([3, "x", null, "open", "y", "z", null, null])
        );
    }

    #[test]
    fn a_table_continues_on_the_next_page_but_not_below_a_heading() {
        let table = "| Port | Fee |\n| --- | --- |\n| Kiel | 1 |\n\n";
        let database = Database::of(&format!("## One\n{table}{table}## Two\n{table}")).unwrap();
        let tables = database.tables.iter();
        let found: Vec<_> = tables
            .map(|table| (table.heading.as_deref(), table.rows))
            .collect();
        assert_eq!(found, [(Some("One"), 2), (Some("Two"), 1)]);
    }

    #[test]
    fn more_documents_are_joined_than_sqlite_attaches() {
        let months: Vec<Bound> = (0..12).map(|month| bound(&format!("m{month}"), FEES)).collect();
        let all: Vec<String> = (0..12).map(|month| format!("SELECT Fee FROM m{month}")).collect();
        let sql = format!("SELECT sum(Fee) FROM ({})", all.join(" UNION ALL "));
        assert_eq!(rows(&sql, &months), json!([[261.0]]));
    }

    #[test]
    fn usual_functions_work() {
        let sql = "SELECT upper(Port), floor(Fee), sqrt(power(3, 2)), date(Day, '+1 day'), \
                   (SELECT count(*) FROM json_each('[1, 2]')) FROM fees WHERE _row = 2; -- done";
        let expected = json!([["MALMÖ", 9.0, 3.0, "2024-03-11", 2]]);
        assert_eq!(rows(sql, &[bound("fees", FEES)]), expected);
    }

    #[test]
    fn medians_and_logarithms_work() {
        let sql =
            "SELECT median(Fee), median(NULL), log10(1000), log2(8), mod(7.5, 2), trunc(-1.5) FROM fees";
        assert_eq!(
            rows(sql, &[bound("fees", FEES)]),
            json!([[10.875, null, 3.0, 3.0, 1.5, -1.0]])
        );
    }

    #[test]
    fn only_one_statement_that_reads_is_run() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("copy.db");
        for sql in [
            "DELETE FROM fees",
            "UPDATE d0.t0 SET Fee = 0",
            "WITH one AS (SELECT 1) INSERT INTO d0.t0 (Fee) SELECT * FROM one",
            "DROP VIEW fees",
            "ALTER TABLE fees ADD COLUMN more",
            "CREATE TEMP TABLE more (a)",
            "PRAGMA query_only = OFF",
            "SELECT * FROM pragma_database_list",
            "BEGIN",
            &format!("ATTACH '{}' AS other", file.display()),
            &format!("VACUUM INTO '{}'", file.display()),
        ] {
            assert_eq!(refusal(sql), QueryError::NotReading, "{sql}");
        }
        assert!(!file.exists());
        for sql in ["SELECT 1; SELECT 2", "SELECT 1; DELETE FROM fees", "-- nothing"] {
            assert_eq!(refusal(sql), QueryError::NotOneStatement, "{sql}");
        }
        let misspelled = refusal("SELECT sum(\"Fees\") FROM fees").to_string();
        assert!(misspelled.starts_with("no such column"), "{misspelled}");
    }

    #[test]
    fn time_rows_and_values_are_limited() {
        let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";
        let counted = run(
            &format!("{endless} SELECT count(*) FROM n"),
            &[],
            Duration::from_millis(20),
        );
        assert_eq!(counted, Err(QueryError::TooSlow));
        let listed = run(
            &format!("{endless} SELECT i FROM n"),
            &[],
            Duration::from_secs(600),
        )
        .unwrap();
        assert_eq!(
            (listed.rows.len(), listed.is_cut),
            (RowLimit::FOR_READING.rows_max, true)
        );
        assert_eq!(refusal("SELECT zeroblob(1000000000)"), QueryError::TooLong);
        let nested = format!("SELECT {}1{}", "(SELECT ".repeat(2_000), ")".repeat(2_000));
        assert!(matches!(refusal(&nested), QueryError::Invalid(_)));
    }
}
