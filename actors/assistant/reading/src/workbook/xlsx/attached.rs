//! What a sheet of XLSX has beside its cells: merged cells, hidden columns, comments, drawings, tables and pivot tables.

use std::collections::BTreeSet;

use quick_xml::events::BytesStart;

use crate::ReadError;
use crate::archive::{Archive, Node, attribute};
use crate::comments::{self, Authors};
use crate::workbook::sheet::{Place, Sheet};
use crate::workbook::totals::{PivotLine, pivot_totals};
use crate::workbook::{CHART_DATA, EMBEDDED_OBJECT, PICTURE, is_set, number};

/// Merged cells that are kept.
const MERGED_RANGES_MAX: usize = 1_000_000;

pub fn read(archive: &mut Archive, path: &str, people: &Authors, sheet: &mut Sheet) -> Result<(), ReadError> {
    // Merged cells are listed behind the rows.
    archive.visit_intact(path, |node| match node {
        Node::Start("col", tag) if is_set(tag, "hidden") => {
            let [first, last] = ["min", "max"].map(|name| number(tag, name).unwrap_or_default());
            sheet.hide_columns(first.saturating_sub(1)..last);
        }
        Node::Start("mergeCell", tag) if sheet.merged.len() < MERGED_RANGES_MAX => {
            sheet
                .merged
                .extend(corners(tag).map(|(first, last)| (first, last.row)));
        }
        _ => {}
    });
    // Excel repeats threads as notes for its earlier versions; the threads have the authors and dates. They sort last.
    for (kind, path) in related(archive, path)? {
        match kind.as_str() {
            "comments" | "threadedComment" => {
                let found = comments::read(archive, &path, people).into_iter();
                let found: Vec<_> = found
                    .filter_map(|comment| Some((Place::named(&comment.place)?, comment)))
                    .collect();
                found
                    .iter()
                    .for_each(|(place, _)| drop(sheet.comments.remove(place)));
                for (place, comment) in found {
                    sheet.comments.entry(place).or_default().push(comment);
                }
            }
            "drawing" => drawing(archive, &path, sheet)?,
            "table" | "pivotTable" => totals(archive, &path, sheet),
            "oleObject" | "package" => sheet.unread.extend([EMBEDDED_OBJECT]),
            _ => {}
        }
    }
    Ok(())
}

fn corners(tag: &BytesStart<'_>) -> Option<(Place, Place)> {
    Place::corners(&attribute(tag, "ref")?)
}

/// The kinds and paths of the files to which a file refers, in a fixed order.
fn related(archive: &mut Archive, path: &str) -> Result<BTreeSet<(String, String)>, ReadError> {
    Ok(archive.relations(path)?.into_values().collect())
}

fn drawing(archive: &mut Archive, path: &str, sheet: &mut Sheet) -> Result<(), ReadError> {
    sheet.boxes.extend(archive.paragraphs(path)?);
    for (kind, path) in related(archive, path)? {
        match kind.as_str() {
            "diagramData" => sheet.boxes.extend(archive.paragraphs(&path)?),
            "image" => sheet.unread.extend([PICTURE]),
            "chart" | "chartEx" => {
                sheet.boxes.extend(archive.paragraphs(&path)?);
                archive.visit_intact(&path, |node| {
                    if matches!(node, Node::Start("numLit" | "externalData", _)) {
                        sheet.unread.insert(CHART_DATA);
                    }
                });
            }
            _ => {}
        }
    }
    Ok(())
}

/// The rows with the totals of a table or a pivot table.
fn totals(archive: &mut Archive, path: &str, sheet: &mut Sheet) {
    let mut location = None;
    let mut lines = Vec::<PivotLine>::new();
    let mut are_rows = false;
    archive.visit_intact(path, |node| match node {
        Node::Start("table", tag) if number(tag, "totalsRowCount").is_some_and(|rows| rows > 0) => {
            sheet
                .totals
                .extend(corners(tag).map(|(first, last)| (last.row, first.column..=last.column)));
        }
        Node::Start("location", tag) => location = corners(tag).zip(number(tag, "firstDataRow")),
        Node::Start("rowItems", _) => are_rows = true,
        Node::End("rowItems") => are_rows = false,
        Node::Start("i", tag) if are_rows => {
            let repeated = number(tag, "r").unwrap_or_default();
            lines.push(PivotLine {
                is_total: attribute(tag, "t").is_some_and(|kind| kind != "data"),
                repeated,
                depth: repeated,
            });
        }
        Node::Start("x", _) if are_rows => lines.last_mut().into_iter().for_each(|line| line.depth += 1),
        _ => {}
    });
    // The lines count only if they fill the table: some programs leave them to the next refresh.
    if let Some(((first, last), above)) = location
        && first.row + above + lines.len() == last.row + 1
    {
        let rows = pivot_totals(&lines).map(|line| first.row + above + line);
        sheet
            .totals
            .extend(rows.map(|row| (row, first.column..=last.column)));
    }
}
