//! The rows of a table on a page → Markdown. Pure.

use std::collections::BTreeSet;

use super::grid::Grid;
use super::phrases::is_figure;
use crate::tables::markdown::{push_row, push_rule};
use crate::tables::remarks::disarm;
use crate::tables::sheet::RowWriter;
use crate::tables::unsure::Unsure;
use crate::tables::values::{is_period, is_value, year_of};

/// Stands before the rest of a table, so that the header or the footer of a page is not taken for the title of a new one.
const CONTINUED: &str = "*Continued:*\n\n";

/// The Markdown of a table, behind its doubts.
pub fn text(grid: Grid) -> String {
    let mut before = String::from(if grid.is_behind_margin { CONTINUED } else { "" });
    for (is_unsure, doubt) in [
        (grid.has_unsure_names, Unsure::Names),
        (grid.has_unsure_extent, Unsure::Extent),
    ] {
        if is_unsure {
            before.extend([doubt.sentence(), "\n\n"]);
        }
    }
    let mut text = markdown(grid).trim().to_owned();
    let table = if text.starts_with('|') {
        Some(0)
    } else {
        text.find("\n|").map(|end| end + 1)
    };
    if let Some(table) = table {
        text.insert_str(table, &before);
    }
    text
}

fn markdown(grid: Grid) -> String {
    // Without amounts below them, the first texts may as well be those of a form.
    let has_names = !grid.names.is_empty() && (grid.has_amounts() || grid.is_continued);
    let mut rows = grid.rows;
    if !grid.names.is_empty() {
        rows.insert(0, grid.names);
    }
    if rows.is_empty() {
        return String::new();
    }
    // Texts side by side, such as an address and the dates of a letter, which have labels of their own.
    let is_labelled = |row: &&Vec<String>| matches!(row.as_slice(), [_, right] if right.contains(": "));
    if rows.len() == 1 || 2 * rows.iter().filter(is_labelled).count() > rows.len() {
        let columns = (0..rows[0].len()).flat_map(|column| rows.iter().map(move |row| row[column].as_str()));
        return columns
            .filter(|cell| !cell.is_empty())
            .collect::<Vec<_>>()
            .join("\n\n");
    }
    // The sums below the items of an invoice have their labels in a column of figures, or in one of their own. They are no items.
    let filled =
        |row: &[String]| -> Vec<usize> { (0..row.len()).filter(|&column| !row[column].is_empty()).collect() };
    let has_words = |cell: &str| cell.contains(char::is_alphabetic) && !is_figure(cell);
    let label = |row: &[String]| match filled(row)[..] {
        [label, _] if label > 0 && row[label].contains(char::is_alphabetic) && !is_value(&row[label]) => {
            Some(label)
        }
        _ => None,
    };
    let items = rows.len() - rows.iter().rev().take_while(|row| label(row).is_some()).count();
    let mut labels = rows[items..].iter().filter_map(|row| label(row));
    let are_sums = items > 1 && labels.all(|label| !rows[1..items].iter().any(|row| has_words(&row[label])));
    // A label with a number that is no amount, such as that of an order, begins a form.
    let is_form = matches!(rows[0].as_slice(), [label, number] if has_words(label) && is_figure(number) && year_of(number).is_none() && (is_period(number) || !is_value(number)));
    let sums = rows.split_off(match () {
        () if is_form => 0,
        () if are_sums => items,
        () => rows.len(),
    });
    let used: BTreeSet<usize> = rows.iter().flat_map(|row| filled(row)).collect();
    let mut writer = RowWriter::default();
    let mut text = String::new();
    for (at, mut row) in rows.into_iter().enumerate() {
        let cells = used.iter().map(|&column| std::mem::take(&mut row[column]));
        if !has_names {
            writer.row(cells.collect());
            continue;
        }
        let mut cells: Vec<String> = cells.collect();
        cells.iter_mut().for_each(disarm);
        let end = cells
            .iter()
            .rposition(|cell| at == 0 || !cell.is_empty())
            .map_or(0, |last| last + 1);
        push_row(&mut text, cells[..end].iter().map(String::as_str));
        if at == 0 {
            push_rule(&mut text, end);
        }
    }
    text.push_str(&writer.finish());
    text.truncate(text.trim_end().len());
    for mut sum in sums {
        sum.retain(|cell| !cell.is_empty());
        writer.row(sum);
        text.extend(["\n\n", writer.finish().trim()]);
    }
    text
}
