//! How many figures of the ICDAR 2013 table competition stand in their row, below their column's whole name.
//!
//! `ICDAR_FOLDER=FOLDER cargo bench --profile dist -p troupe-reading --bench pdf_tables`; the set is `icdar2013-dataset` of
//! tabulapdf/tabula-java. Each `NAME.pdf` in or below the folder is compared with `NAME-str.xml`. Goal: 70 %.
//!
//! # The measure
//! - Texts are compared by their letters and digits, in lower case; figures also by their points, commas and minus signs.
//! - The header of a true table is its first row, the rows that its cells span, the row below each cell that spans columns, and the
//!   rows that follow with an empty first column and no figures but years. A whole name is the header's cells of a column, from the top.
//! - A figure is a cell below the header, and not in the first column, that has digits and no letters.
//! - It is in its row if a row that was read has it as a cell, and has all the true row's figures in their order, and its first text.
//!   Each row that was read counts once. The name must then equal that of the column in SQL.

use std::collections::{BTreeMap, HashSet};
use std::error::Error;
use std::path::{Path, PathBuf};

use quick_xml::events::Event;
use troupe_reading::sql::database::Database;
use troupe_reading::tables::blocks::{Block, blocks};
use troupe_reading::tables::markdown::cells;
use troupe_reading::tables::unsure::Unsure;
use troupe_reading::{Kind, Part};
use unicode_normalization::UnicodeNormalization;

const CLASSES: [&str; 5] = [
    "in its row, below its column's whole name",
    "below the end of the name only",
    "below a letter or nothing",
    "below a part of the name, or other words",
    "not a cell of its row",
];

type Outcome<T> = Result<T, Box<dyn Error>>;

/// A cell of the truth, with its first and last row and column.
#[derive(Default)]
struct Cell {
    rows: (i32, i32),
    columns: (i32, i32),
    text: String,
}

/// A row that was read.
struct Row {
    cells: Vec<String>,
    names: Vec<String>,
    is_unsure: bool,
}

fn letters(text: &str) -> String {
    let signs = text.nfkc().filter(|sign| sign.is_alphanumeric());
    signs.flat_map(char::to_lowercase).collect()
}

fn figure(text: &str) -> String {
    let signs = text
        .nfkc()
        .map(|sign| if matches!(sign, '−' | '–') { '-' } else { sign });
    signs
        .filter(|sign| sign.is_alphanumeric() || ".,-".contains(*sign))
        .collect()
}

fn is_figure(text: &str) -> bool {
    text.contains(char::is_numeric) && !text.contains(char::is_alphabetic)
}

fn true_tables(path: &Path) -> Outcome<Vec<Vec<Cell>>> {
    let xml = String::from_utf8_lossy(&std::fs::read(path)?).into_owned();
    let mut reader = quick_xml::Reader::from_str(&xml);
    let mut tables = Vec::<Vec<Cell>>::new();
    let mut shift = (0, 0);
    loop {
        let tag = match reader.read_event()? {
            Event::Start(tag) => tag,
            Event::Eof => return Ok(tables),
            _ => continue,
        };
        let number = |name: &str| tag.try_get_attribute(name).ok()??.value.parse::<i32>().ok();
        let ends = |of: &str, shift: i32| {
            let start = number(&format!("start-{of}")).unwrap_or_default();
            (
                start + shift,
                number(&format!("end-{of}")).unwrap_or(start) + shift,
            )
        };
        match (tag.name().as_ref(), tables.last_mut()) {
            ("table", _) => tables.push(Vec::new()),
            ("region", _) => {
                shift = (
                    number("row-increment").unwrap_or_default(),
                    number("col-increment").unwrap_or_default(),
                )
            }
            ("cell", Some(table)) => table.push(Cell {
                rows: ends("row", shift.0),
                columns: ends("col", shift.1),
                ..Cell::default()
            }),
            ("content", Some(table)) => {
                let start = reader.buffer_position() as usize;
                let text = xml[start..].split('<').next().unwrap_or_default();
                table.last_mut().ok_or("content outside a cell")?.text =
                    quick_xml::escape::unescape(text)?.trim().to_owned();
            }
            _ => {}
        }
    }
}

/// The last row of the header.
fn header_end(table: &[Cell], first_column: i32) -> i32 {
    let mut end = table.iter().map(|cell| cell.rows.0).min().unwrap_or_default();
    loop {
        let header = table.iter().filter(|cell| cell.rows.0 <= end);
        let is_group = |cell: &Cell| cell.columns.1 > cell.columns.0 && cell.columns.0 > first_column;
        let spanned = header
            .map(|cell| cell.rows.1 + i32::from(is_group(cell)))
            .max()
            .unwrap_or(end);
        let is_year = |text: &str| {
            letters(text)
                .parse()
                .is_ok_and(|year: u32| (1900..2100).contains(&year))
        };
        let mut next = table.iter().filter(|cell| cell.rows.0 == end + 1).peekable();
        let has_names = next.peek().is_some()
            && next
                .all(|cell| cell.columns.0 > first_column && (!is_figure(&cell.text) || is_year(&cell.text)));
        match spanned.max(end + i32::from(has_names)) {
            further if further > end => end = further,
            _ => return end,
        }
    }
}

/// The rows of the text's tables, with the names that SQL gives their columns. SQL leaves out totals, so the cells are those of the text.
fn read_rows(path: &Path) -> Outcome<Vec<Row>> {
    let mut text = String::new();
    troupe_reading::read(Kind::Pdf, None, std::fs::read(path)?, &mut |part| {
        match part {
            Part::Text(said) => text.push_str(&said),
            Part::PageEnd => text.push_str("\n\n"),
            _ => {}
        }
        Ok(())
    })?;
    let database = Database::of(&text)?;
    let mut read = Vec::new();
    for block in blocks(&text, 0..text.len(), true) {
        let Block::Table { names, rows, .. } = block else {
            continue;
        };
        let Some(table) = database.tables.iter().rfind(|table| table.at <= rows.start) else {
            continue;
        };
        let before = text[..names.start].trim_end();
        let is_unsure = [Unsure::Names, Unsure::Extent]
            .iter()
            .any(|doubt| before.ends_with(doubt.sentence()));
        let names = table.columns.iter().skip(1).map(|(name, _)| name.clone());
        let names: Vec<String> = names.filter(|name| !name.ends_with("_text")).collect();
        read.extend(text[rows].lines().map(|line| Row {
            cells: cells(line).iter().map(|cell| cell.to_string()).collect(),
            names: names.clone(),
            is_unsure,
        }));
    }
    Ok(read)
}

/// The column of each figure, if a row that was read is the true one.
fn places(row: &Row, label: &str, figures: &[&Cell]) -> Option<Vec<usize>> {
    let mut cells = row.cells.iter().enumerate();
    let places = figures
        .iter()
        .map(|own| Some(cells.find(|(_, cell)| figure(cell) == figure(&own.text))?.0));
    let places: Vec<usize> = places.collect::<Option<_>>()?;
    letters(&row.cells.concat()).contains(label).then_some(places)
}

fn class(name: &str, whole: &str) -> usize {
    let is_missing = name.starts_with("column_") || (name.len() == 1 && name != name.to_lowercase());
    match letters(name) {
        name if name == whole || (is_missing && whole.is_empty()) => 0,
        _ if is_missing => 2,
        name if whole.ends_with(&name) => 1,
        _ => 3,
    }
}

/// The figures of a true table in each class: without doubt, and with. `taken`: the rows that have counted.
fn judge(table: &[Cell], read: &[Row], taken: &mut HashSet<usize>) -> [[usize; 2]; 5] {
    let first_column = table.iter().map(|cell| cell.columns.0).min().unwrap_or_default();
    let end = header_end(table, first_column);
    let whole = |column: i32| -> String {
        let header = table
            .iter()
            .filter(|cell| cell.rows.0 <= end && (cell.columns.0..=cell.columns.1).contains(&column));
        header.map(|cell| letters(&cell.text)).collect()
    };
    let mut rows: BTreeMap<i32, Vec<&Cell>> = BTreeMap::new();
    for cell in table.iter().filter(|cell| cell.rows.0 > end) {
        rows.entry(cell.rows.0).or_default().push(cell);
    }
    let mut counts = [[0; 2]; 5];
    for row in rows.values() {
        let figures: Vec<&Cell> = row
            .iter()
            .copied()
            .filter(|cell| cell.columns.0 > first_column && is_figure(&cell.text))
            .collect();
        if figures.is_empty() {
            continue;
        }
        let label = letters(&row[0].text);
        let mut free = (0..read.len()).filter(|at| !taken.contains(at));
        let Some((at, places)) = free.find_map(|at| Some((at, places(&read[at], &label, &figures)?))) else {
            let has_first = |row: &&Row| {
                row.cells
                    .iter()
                    .any(|cell| figure(cell).contains(&figure(&figures[0].text)))
            };
            let near = taken
                .iter()
                .max()
                .map(|&last| &read[last])
                .or(read.iter().find(has_first));
            counts[4][usize::from(near.is_some_and(|row| row.is_unsure))] += figures.len();
            continue;
        };
        taken.insert(at);
        for (cell, place) in figures.iter().zip(places) {
            let name = read[at].names.get(place).map_or("column_", String::as_str);
            counts[class(name, &whole(cell.columns.0))][usize::from(read[at].is_unsure)] += 1;
        }
    }
    counts
}

fn pdfs(folder: &Path, found: &mut Vec<PathBuf>) -> Outcome<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            pdfs(&path, found)?;
        } else if path.extension().is_some_and(|extension| extension == "pdf") {
            found.push(path);
        }
    }
    Ok(())
}

fn main() -> Outcome<()> {
    let Some(folder) = std::env::var_os("ICDAR_FOLDER") else {
        println!("SKIPPED: ICDAR_FOLDER is not set");
        return Ok(());
    };
    let mut files = Vec::new();
    let mut all = [[0; 2]; 5];
    let mut tables = 0;
    let mut right = 0;
    pdfs(Path::new(&folder), &mut files)?;
    files.sort();
    for file in &files {
        let name = file.file_stem().unwrap_or_default().to_string_lossy();
        let read = read_rows(file)?;
        let mut taken = HashSet::new();
        for (number, mut table) in (1..).zip(true_tables(&file.with_file_name(format!("{name}-str.xml")))?) {
            table.retain(|cell| !cell.text.is_empty());
            table.sort_by_key(|cell| (cell.rows.0, cell.columns.0));
            let counts = judge(&table, &read, &mut taken);
            let wrong: usize = counts[1..].iter().flatten().sum();
            if wrong + counts[0][1] > 0 {
                println!("{name}, table {number}: {counts:?}");
            }
            tables += usize::from(counts != [[0; 2]; 5]);
            right += usize::from(wrong == 0 && counts[0] != [0; 2]);
            for (sum, count) in all.iter_mut().flatten().zip(counts.iter().flatten()) {
                *sum += count;
            }
        }
    }
    let figures: usize = all.iter().flatten().sum();
    println!(
        "{figures} figures in {tables} tables of {} files; {right} tables are wholly right",
        files.len()
    );
    for (class, [sure, unsure]) in CLASSES.iter().zip(all) {
        let share = 100.0 * (sure + unsure) as f64 / figures as f64;
        println!(
            "{share:5.1} % {class}: {}, of which {unsure} in tables marked unsure",
            sure + unsure
        );
    }
    Ok(())
}
