//! The rows of a result, as the Markdown in which documents keep their tables. Pure; large results take time.

use std::collections::{HashMap, HashSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value};
use troupe_protocol::media_type::essence;
use troupe_protocol::text::{BYTE_ORDER_MARK, shortened, spreadsheet_text, without_byte_order_mark};
use troupe_reading::sql::database::Layout;
use troupe_reading::tables::blocks::{Block, blocks};
use troupe_reading::tables::markdown::{cells, push_row, push_rule};
use troupe_reading::tables::remarks::{Remark, before_remarks, disarm};
use troupe_reading::{Kind, Part, ReadError, is_unicode};

use super::{data, is_error};

/// Objects with different keys make far more cells than they have values.
const CELLS_MAX: usize = 20_000_000;
/// Records that show whether a text is CSV, and the titles that may precede them.
const RECORDS_COMPARED: usize = 20;
const TITLES_MAX: usize = 2;
const NAME_BYTES_MAX: usize = 100;
/// Length of the note with the fields beside the rows.
const FIELDS_CHARS_MAX: usize = 600;
const TRUNCATED: &str = "The result is truncated: it has only the first rows of its source.";
const BOOLEANS: &str = "true and false are 1 and 0.";

/// The tables of a result.
#[derive(Debug, Default)]
pub struct TableText {
    pub markdown: String,
    pub layout: Layout,
    /// Whether the result says that its source has more rows.
    pub is_truncated: bool,
    /// What a reader of the rows must know.
    pub notes: Vec<String>,
    original: OriginalCells,
}

/// The cells as the result has them. Markdown loses line breaks, and spaces at the ends.
#[derive(Debug, Default)]
enum OriginalCells {
    #[default]
    Markdown,
    Csv(String),
    Records(Vec<Vec<String>>),
}

impl TableText {
    /// `value` is the value of the result.
    pub fn of(result: &Value, value: &Value) -> Option<Self> {
        Self::read(result, value).ok().flatten()
    }

    /// As [`of`](Self::of), but tells a broken table from none.
    ///
    /// # Errors
    /// When the result is CSV with a quotation mark that is not closed.
    pub fn read(result: &Value, value: &Value) -> Result<Option<Self>, ReadError> {
        // A guard leaves only the first rows.
        if is_error(result) || data::link_of_guard(result).is_some() {
            return Ok(None);
        }
        let mut files: Vec<Vec<u8>> = data::blocks(result).iter().filter_map(csv_file).collect();
        Ok(match value {
            _ if files.len() == 1 => Some(Self::of_csv(files.remove(0))?),
            _ if !files.is_empty() || data::has_files(result) => None,
            Value::Array(items) => Self::of_objects(items),
            Value::Object(members) => Self::of_members(members),
            Value::String(text) => Self::of_text(text)?,
            _ => None,
        })
    }

    /// The line with the names of the columns and the lines of the rows, if there is exactly one table.
    pub fn only_table(&self) -> Option<(&str, &str)> {
        let text = self.markdown.as_str();
        let mut tables = Vec::new();
        for block in blocks(text, 0..text.len(), true) {
            if let Block::Table { names, rows, .. } = block {
                tables.push((&text[names], &text[rows]));
            }
        }
        if tables.len() == 1 { tables.pop() } else { None }
    }

    /// The only table with its cells as the result writes them.
    pub fn as_csv(&self) -> Option<Vec<u8>> {
        let (names, rows) = self.only_table()?;
        let written = match &self.original {
            OriginalCells::Csv(text) => for_spreadsheets(text),
            OriginalCells::Records(rows) => csv_of(rows, b','),
            OriginalCells::Markdown => {
                let row = |line| {
                    cells(line)
                        .iter()
                        .map(|cell| before_remarks(cell).to_owned())
                        .collect()
                };
                let rows: Vec<Vec<String>> = names.lines().chain(rows.lines()).map(row).collect();
                csv_of(&rows, b',')
            }
        };
        written.ok().map(|(file, _)| file)
    }

    fn of_text(text: &str) -> Result<Option<Self>, ReadError> {
        if text.starts_with('{') {
            let lines = text.lines().filter(|line| !line.trim().is_empty());
            let items: Result<Vec<Value>, _> = lines.map(serde_json::from_str).collect();
            return Ok(items.ok().and_then(|items| Self::of_objects(&items)));
        }
        if b",\t;".iter().any(|&separator| is_csv(text, separator)) {
            return Self::of_csv(text.as_bytes().to_vec()).map(Some);
        }
        Ok(text.contains("\n|").then(|| {
            let mut markdown = text.to_owned();
            disarm(&mut markdown);
            Self {
                markdown,
                ..Self::default()
            }
        }))
    }

    fn of_csv(file: Vec<u8>) -> Result<Self, ReadError> {
        let mut table = Self {
            original: String::from_utf8(file.clone()).map_or(OriginalCells::Markdown, OriginalCells::Csv),
            ..Self::default()
        };
        troupe_reading::read(Kind::Csv, None, file, &mut |part| {
            match part {
                Part::Text(text) => table.markdown.push_str(&text),
                Part::Remark(remark) => table.notes.push(remark),
                Part::Encoding(name) if !is_unicode(&name) => table.notes.push(format!("Read as {name}.")),
                _ => {}
            }
            Ok(())
        })?;
        Ok(table)
    }

    /// An object with `columns` and `rows`, or with one list of objects.
    fn of_members(members: &Map<String, Value>) -> Option<Self> {
        let list = |name: &str| members.get(name).and_then(Value::as_array);
        let (mut table, used) = match (list("columns"), list("rows")) {
            (Some(columns), Some(rows)) if rows.iter().all(Value::is_array) => {
                let names = columns
                    .iter()
                    .map(|column| column.as_str().or(column["name"].as_str()));
                let names: Vec<&str> = names.collect::<Option<_>>()?;
                let rows = rows
                    .iter()
                    .filter_map(Value::as_array)
                    .map(|row| row.iter().collect());
                (Self::of_records(&names, rows), vec!["columns", "rows"])
            }
            _ => {
                let mut lists = members.iter().filter(|(_, member)| member[0].is_object());
                let (name, only) = lists.next()?;
                if lists.next().is_some() {
                    return None;
                }
                (Self::of_objects(only.as_array()?)?, vec![name.as_str()])
            }
        };
        table.is_truncated = members.get("truncated") == Some(&Value::Bool(true));
        if table.is_truncated {
            table.notes.push(TRUNCATED.to_owned());
        }
        // Servers have many ways to say that there are further pages.
        let others = members.iter().filter(|(name, _)| !used.contains(&name.as_str()));
        let others: Vec<String> = others.map(|(name, member)| format!("{name}: {member}")).collect();
        if !others.is_empty() {
            let others = shortened(&others.join(", "), FIELDS_CHARS_MAX);
            table
                .notes
                .push(format!("Beside the rows, the result has {others}."));
        }
        Some(table)
    }

    fn of_objects(items: &[Value]) -> Option<Self> {
        let mut names: Vec<&str> = Vec::new();
        let mut known = HashSet::new();
        for item in items {
            let keys = item.as_object()?.keys().map(String::as_str);
            names.extend(keys.filter(|name| known.insert(*name)));
        }
        if names.is_empty() || names.len().saturating_mul(items.len()) > CELLS_MAX {
            return None;
        }
        let rows = items
            .iter()
            .map(|item| names.iter().map(|name| &item[*name]).collect());
        Some(Self::of_records(&names, rows))
    }

    fn of_records<'v>(names: &[&str], rows: impl Iterator<Item = Vec<&'v Value>>) -> Self {
        let mut markdown = String::new();
        let mut has_booleans = false;
        push_row(&mut markdown, names.iter().copied());
        push_rule(&mut markdown, names.len());
        let mut records = vec![names.iter().map(|name| (*name).to_owned()).collect()];
        let mut numerals = Numerals::default();
        for row in rows {
            records.push(row.iter().copied().map(text_of).collect());
            has_booleans |= row.iter().any(|value| value.is_boolean());
            let mut cells: Vec<String> = row.iter().copied().map(cell_of).collect();
            for (column, (value, cell)) in row.into_iter().zip(&mut cells).enumerate() {
                if value.as_str().is_some_and(|text| numerals.is_lossy(column, text)) {
                    Remark::Text.push_to(cell);
                }
            }
            push_row(&mut markdown, cells.iter().map(String::as_str));
        }
        Self {
            markdown,
            layout: Layout::Records,
            is_truncated: false,
            notes: Vec::from_iter(has_booleans.then(|| BOOLEANS.to_owned())),
            original: OriginalCells::Records(records),
        }
    }
}

/// The strings of a table that read as numbers, by column and number. Servers often write amounts so.
#[derive(Default)]
struct Numerals<'v>(HashMap<(usize, u64), &'v str>);

impl<'v> Numerals<'v> {
    /// Whether the number would lose something: the sign of a phone number, or the difference between the versions 1.1 and 1.10.
    fn is_lossy(&mut self, column: usize, text: &'v str) -> bool {
        let Ok(number) = text.parse::<f64>() else {
            return false;
        };
        text.starts_with('+') || *self.0.entry((column, number.to_bits())).or_insert(text) != text
    }
}

fn text_of(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Numbers get a stored value as in a workbook, because the point of 1.125 could separate thousands.
fn cell_of(value: &Value) -> String {
    let mut cell = text_of(value);
    disarm(&mut cell);
    let stored = match value {
        Value::Bool(truth) => Some(f64::from(u8::from(*truth))),
        _ => {
            if value.is_f64() {
                value.as_f64()
            } else {
                None
            }
        }
    };
    if let Some(stored) = stored {
        Remark::Value(&stored.to_string()).push_to(&mut cell);
    }
    cell
}

/// A CSV file in which text stays text, and the number of cells that were changed for this.
pub fn for_spreadsheets(text: &str) -> Result<(Vec<u8>, usize), csv::Error> {
    let text = without_byte_order_mark(text);
    let separator = troupe_reading::separator_of(text) as u8;
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());
    let rows: Vec<Vec<String>> = reader.deserialize().collect::<Result<_, _>>()?;
    csv_of(&rows, separator)
}

/// As [`for_spreadsheets`], for these rows. Excel reads UTF-8 only after a byte order mark.
fn csv_of(rows: &[Vec<String>], separator: u8) -> Result<(Vec<u8>, usize), csv::Error> {
    let mut file = BYTE_ORDER_MARK.as_bytes().to_vec();
    let mut formulas = 0;
    let mut writer = csv::WriterBuilder::new()
        .delimiter(separator)
        .flexible(true)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut file);
    for row in rows {
        let cells: Vec<String> = row.iter().map(|cell| csv_cell(cell)).collect();
        formulas += cells
            .iter()
            .zip(row)
            .filter(|(written, cell)| written != cell)
            .count();
        writer.write_record(&cells)?;
    }
    writer.flush()?;
    drop(writer);
    Ok((file, formulas))
}

/// A negative number is no formula.
fn csv_cell(cell: &str) -> String {
    let is_part = |letter: char| letter.is_ascii_digit() || matches!(letter, '.' | ',' | 'e');
    if cell
        .strip_prefix('-')
        .is_some_and(|rest| rest.chars().all(is_part))
    {
        cell.to_owned()
    } else {
        spreadsheet_text(cell)
    }
}

/// The content of a block that is an embedded CSV file.
fn csv_file(block: &Value) -> Option<Vec<u8>> {
    let resource = &block["resource"];
    let media_type = essence(resource["mimeType"].as_str()?);
    if !matches!(media_type.as_str(), "text/csv" | "text/tab-separated-values") {
        return None;
    }
    match resource["text"].as_str() {
        Some(text) => Some(text.as_bytes().to_vec()),
        None => STANDARD.decode(resource["blob"].as_str()?).ok(),
    }
}

/// Whether a text begins with names of columns and rows of that width. Prose, logs and source code do not.
fn is_csv(text: &str, separator: u8) -> bool {
    let first_lines = text.lines().take(TITLES_MAX + 2);
    if first_lines
        .filter(|line| line.contains(char::from(separator)))
        .count()
        < 2
    {
        return false;
    }
    let reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());
    let records: Vec<csv::StringRecord> = reader.into_records().take(RECORDS_COMPARED).flatten().collect();
    let titles = records.iter().take_while(|record| record.len() == 1).count();
    let Some((names, rows)) = records[titles..].split_first() else {
        return false;
    };
    let is_name = |name: &str| (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.starts_with(' ');
    names.iter().skip(1).all(is_name)
        && names[0].len() <= NAME_BYTES_MAX
        && !names[0].starts_with(|first: char| first.is_ascii_digit() || first == ' ' || first == '|')
        && !rows.is_empty()
        && rows.iter().all(|row| row.len() == names.len())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use serde_json::json;
    use troupe_reading::sql::database::Database;
    use troupe_reading::sql::query::{self, Bound, QUERY_TIMEOUT};

    use super::*;

    fn table(text: &str) -> Option<TableText> {
        let result = json!({ "content": [{ "type": "text", "text": text }] });
        TableText::of(&result, &data::value_of(&result))
    }

    fn rows(text: &str, sql: &str) -> Value {
        let table = table(text).unwrap();
        let bound = Bound {
            name: "t".to_owned(),
            database: Arc::new(Database::with_layout(&table.markdown, table.layout).unwrap()),
            number: 0,
        };
        json!(query::run(sql, &[bound], QUERY_TIMEOUT).unwrap().rows)
    }

    #[test]
    fn all_forms_give_the_same_rows() {
        for text in [
            r#"[{"port":"Kiel","fee":2.5},{"port":"Riga","fee":4}]"#,
            "[{'port': 'Kiel', 'fee': 2.5}, {'port': 'Riga', 'fee': 4}]",
            r#"{"page":1,"items":[{"port":"Kiel","fee":2.5},{"fee":4,"port":"Riga"}]}"#,
            r#"{"columns":["port","fee"],"rows":[["Kiel",2.5],["Riga",4]]}"#,
            "{\"port\":\"Kiel\",\"fee\":2.5}\n{\"port\":\"Riga\",\"fee\":4}\n",
            "port,fee\r\nKiel,2.5\r\nRiga,4\r\n",
            "Fees\nport;fee\nKiel;2,50\nRiga;4,00",
            "port\tfee\nKiel\t2.5\nRiga\t4",
            "Fees:\n\n| port | fee |\n|---|---|\n| Kiel | 2.5 |\n| Riga | 4 |",
        ] {
            assert_eq!(
                rows(text, "SELECT max(port), sum(fee) FROM t"),
                json!([["Riga", 6.5]]),
                "{text}"
            );
        }
    }

    #[test]
    fn an_open_quotation_mark_is_refused_with_its_line() {
        let text = "port,fee\nKiel,2\nRiga,4\nOslo,\"5\nBergen,6\n";
        let result = json!({ "content": [{ "type": "text", "text": text }] });
        let error = TableText::read(&result, &data::value_of(&result)).unwrap_err();
        assert!(error.to_string().starts_with("line 4 "), "{error}");
    }

    #[test]
    fn prose_logs_and_code_have_no_table() {
        for text in [
            "Hello, Ada.\nThanks, Ben.\nBye, all.",
            "use a;\nuse b;\nuse c;",
            "2026-01-05 10:00:00,123 started\n2026-01-05 10:00:01,456 stopped",
            "[1, 2]",
        ] {
            assert!(table(text).is_none(), "{text}");
        }
    }

    #[test]
    fn records_have_no_totals_and_keep_their_values() {
        let text = json!([
            { "name": "Rope", "kg": 1.125, "paid": true, "tags": { "a": "[x](y)" } },
            { "name": "Sail", "kg": 500, "paid": false },
            { "name": "Total", "kg": 501.125, "paid": true },
        ]);
        let sql = "SELECT sum(kg), sum(paid), max(tags ->> 'a') FROM t";
        assert_eq!(rows(&text.to_string(), sql), json!([[1002.25, 2, "[x](y)"]]));
    }

    #[test]
    fn strings_stay_text_if_numbers_would_lose_something() {
        let text = json!([
            { "version": "1.1", "phone": "+4930123", "fee": "9.50" },
            { "version": "1.10", "phone": "+4930124", "fee": "10.25" },
        ]);
        let sql = "SELECT count(DISTINCT version), min(phone), max(fee) FROM t";
        assert_eq!(rows(&text.to_string(), sql), json!([[2, "+4930123", 10.25]]));
    }

    #[test]
    fn an_export_keeps_line_breaks_and_spaces() {
        for text in [
            r#"[{"name":"one\ntwo","note":" x ","kg":1}]"#,
            "name,note,kg\n\"one\ntwo\", x ,1\nrope,y,2\n",
        ] {
            let file = String::from_utf8(table(text).unwrap().as_csv().unwrap()).unwrap();
            assert!(
                file.starts_with("\u{feff}name,note,kg\r\n\"one\ntwo\", x ,1\r\n"),
                "{file}"
            );
        }
    }

    #[test]
    fn text_in_a_csv_file_stays_text() {
        let (file, formulas) = for_spreadsheets("who;sum\n\"=1+1\";-3,50\n+49 30;-A1\n\"a;b\";-1e3").unwrap();
        let expected = "\u{feff}who;sum\r\n'=1+1;-3,50\r\n'+49 30;'-A1\r\n\"a;b\";-1e3\r\n";
        assert_eq!(
            (String::from_utf8(file).unwrap().as_str(), formulas),
            (expected, 3)
        );
    }

    #[test]
    fn text_stays_text_in_csv() {
        let text = json!([{ "=a": "=1+1", "b": -2.5, "c": "1.10" }, { "=a": "-1+1", "b": true, "c": "ä,b" }]);
        let file = table(&text.to_string()).unwrap().as_csv().unwrap();
        assert_eq!(
            String::from_utf8(file).unwrap(),
            "\u{feff}'=a,b,c\r\n'=1+1,-2.5,1.10\r\n'-1+1,true,\"ä,b\"\r\n"
        );
    }
}
