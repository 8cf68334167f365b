//! The names of tables and columns. Pure.
//!
//! The only table of `Orders 2024.csv` is `orders_2024`. Several tables of a file are `orders_2024__SHEET` or `orders_2024__1`.
//! The part of a file never contains two underscores in a row, so a name shows which document to load.

use std::collections::HashSet;

use unicode_normalization::UnicodeNormalization;

const BEFORE_PART: &str = "__";

/// The part of a table's name that stands for its file.
pub fn of_file(file_name: &str) -> String {
    let stem = file_name.rsplit_once('.').map_or(file_name, |(stem, _)| stem);
    match identifier(stem) {
        // SQLite reserves these names.
        name if name.is_empty() || name.starts_with("sqlite") => identifier(&format!("file {name}")),
        name => name,
    }
}

/// The names of the tables of a file. `sheets`: the sheet of each table, if the file has sheets.
pub fn of_tables(file: &str, sheets: &[Option<&str>]) -> Vec<String> {
    if sheets.len() == 1 {
        return vec![file.to_owned()];
    }
    let mut taken = Taken::default();
    let name = |(number, sheet): (usize, &Option<&str>)| {
        let sheet = sheet.map(identifier).filter(|sheet| !sheet.is_empty());
        let part = sheet.unwrap_or_else(|| number.to_string());
        taken.unique(&format!("{file}{BEFORE_PART}{part}"))
    };
    (1..).zip(sheets).map(name).collect()
}

/// The words of a statement, among which are the names of its tables.
pub fn words(sql: &str) -> HashSet<String> {
    let sql = sql.nfc().collect::<String>().to_lowercase();
    let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.map(str::to_owned).collect()
}

/// The part of a table's name that stands for its file.
pub fn file_in(table: &str) -> &str {
    table.split_once(BEFORE_PART).map_or(table, |(file, _)| file)
}

/// A name as SQL writes it.
pub fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn identifier(text: &str) -> String {
    let text = text.nfc().collect::<String>().to_lowercase();
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    words
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join("_")
}

/// Names that are in use, whatever their case.
#[derive(Default)]
pub struct Taken(HashSet<String>);

impl Taken {
    /// This name, with a number if it is in use.
    pub fn unique(&mut self, wanted: &str) -> String {
        let mut name = wanted.to_owned();
        let mut number = 1;
        while !self.0.insert(name.to_lowercase()) {
            number += 1;
            name = format!("{wanted}_{number}");
        }
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_come_from_files_and_sheets() {
        for (file, name) in [
            ("Orders 2024 (final).csv", "orders_2024_final"),
            ("a__b.v2.xlsx", "a_b_v2"),
            ("Umsa\u{308}tze.ods", "umsätze"),
            ("売上.csv", "売上"),
            ("sqlite_master.csv", "file_sqlite_master"),
            ("€.csv", "file"),
        ] {
            assert_eq!(of_file(file), name);
            assert!(words(&format!("select * from \"{}\";", name.to_uppercase())).contains(name));
        }
        assert_eq!(of_tables("fees", &[Some("Sheet1")]), ["fees"]);
        assert_eq!(of_tables("fees", &[None, None]), ["fees__1", "fees__2"]);
        let names = of_tables("fees", &[Some("Q1 Plan"), Some("Q1 Plan"), Some("?")]);
        assert_eq!(names, ["fees__q1_plan", "fees__q1_plan_2", "fees__3"]);
        assert!(names.iter().all(|name| file_in(name) == "fees"));
    }
}
