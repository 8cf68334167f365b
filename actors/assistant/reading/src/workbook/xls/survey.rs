//! The first pass over a sheet of XLS: where its cells are, and what it has beside them. Pure.

use std::collections::{HashMap, HashSet};

use super::records::{Record, Version, records};
use super::{BOF, BOOL_ERR, EOF, FORMULA, LABEL, LABEL_SST, MUL_RK, NUMBER, RICH_LABEL, RK};
use crate::comments::Comment;
use crate::workbook::sheet::{Place, Sheet};
use crate::workbook::totals::{PivotLine, pivot_totals};
use crate::workbook::{CHART_DATA, PICTURE};

/// Kinds of records.
const ROW: u16 = 0x208;
const COLUMN_INFO: u16 = 0x7D;
const MERGE_CELLS: u16 = 0xE5;
const SHARED_FORMULA: u16 = 0x4BC;
const OBJECT: u16 = 0x5D;
const TEXT_OBJECT: u16 = 0x1B6;
const NOTE: u16 = 0x1C;
const PIVOT_VIEW: u16 = 0xB0;
const PIVOT_LINES: u16 = 0xB5;
const CHART_TEXT: u16 = 0x100D;
const CHART_SOURCE: u16 = 0x1051;
/// Kinds of objects.
const OF_PICTURE: usize = 0x08;
const OF_NOTE: usize = 0x19;

#[derive(Default)]
pub struct Survey<'a> {
    /// The row of each record with cells and where it begins, in the order of the rows.
    pub cells: Vec<(u16, u32)>,
    pub hidden_rows: HashSet<usize>,
    /// By their first cells.
    pub shared_formulas: HashMap<Place, Record<'a>>,
    pub has_end: bool,
    last_cell: Place,
    /// The kind and the number of the last object, and the texts of notes by these numbers.
    object: (usize, usize),
    notes: HashMap<usize, String>,
    /// The last pivot table, until its rows are read.
    pivot: Option<Record<'a>>,
}

impl<'a> Survey<'a> {
    /// Surveys the sheet with which a stream begins, and tells `sheet` about it.
    pub fn of(stream: &'a [u8], version: Version, sheet: &mut Sheet) -> Self {
        let mut survey = Self::default();
        let mut at = 0;
        // Whether each part in hand is a chart. Charts repeat their data as cells.
        let mut parts = Vec::new();
        for mut record in records(stream) {
            match record.kind {
                BOF => parts.push(record.bytes().is_some_and(|[_, _, kind, _]| kind == 0x20)),
                EOF if parts.len() > 1 => drop(parts.pop()),
                EOF => {
                    survey.has_end = true;
                    break;
                }
                NUMBER | RK | MUL_RK | LABEL | RICH_LABEL | LABEL_SST | BOOL_ERR | FORMULA => {
                    if let Some(place) = record.place()
                        && parts == [false]
                    {
                        survey.cells.push((place.row as u16, at as u32));
                        survey.last_cell = place;
                    }
                }
                _ => drop(survey.take(record, version, sheet)),
            }
            at = stream.len() - record.behind.len();
        }
        survey.cells.sort_unstable();
        survey
    }

    /// Nothing if the record ends too early.
    fn take(&mut self, mut record: Record<'a>, version: Version, sheet: &mut Sheet) -> Option<()> {
        match (record.kind, version) {
            (ROW, _) => {
                let row = record.short()?;
                let flags = record.skip(10)?.byte()?;
                self.hidden_rows.extend((flags & 0x20 != 0).then_some(row));
            }
            (COLUMN_INFO, _) => {
                let first = record.short()?;
                let last = record.short()?;
                if record.skip(4)?.byte()? & 1 != 0 {
                    sheet.hide_columns(first..last + 1);
                }
            }
            (MERGE_CELLS, _) => {
                for _ in 0..record.short()? {
                    let (row, last, column, _) =
                        (record.short()?, record.short()?, record.short()?, record.short()?);
                    sheet.merged.insert(Place { row, column }, last);
                }
            }
            (SHARED_FORMULA, _) => {
                self.shared_formulas.insert(self.last_cell, *record.skip(8)?);
            }
            (OBJECT, _) => {
                self.object = (record.skip(4)?.short()?, record.short()?);
                sheet
                    .unread
                    .extend((self.object.0 == OF_PICTURE).then_some(PICTURE));
            }
            (TEXT_OBJECT, _) => {
                let length = record.skip(10)?.short().filter(|length| *length > 0)?;
                record.go_on()?;
                let text = record.text(length, version, &[])?.letters;
                match self.object {
                    (OF_NOTE, number) => drop(self.notes.insert(number, text)),
                    _ => sheet.boxes.extend(text.lines().map(str::to_owned)),
                }
            }
            (NOTE, _) => {
                let place = record.place()?;
                let text = match version {
                    Version::Biff5(_) => record.counted_text(version, &[])?.letters,
                    Version::Biff8 => self.notes.remove(&record.skip(2)?.short()?)?,
                };
                let author = record.counted_text(version, &[]).unwrap_or_default().letters;
                let comment = Comment::new(place.to_string(), author, text)?;
                sheet.comments.entry(place).or_default().push(comment);
            }
            (PIVOT_VIEW, Version::Biff8) => self.pivot = Some(record),
            (PIVOT_LINES, _) => pivot(self.pivot.take()?, record, sheet)?,
            (CHART_TEXT, _) => sheet.boxes.push(record.skip(2)?.short_text(version)?),
            // Values that are typed into the chart.
            (CHART_SOURCE, _) if record.bytes()? == [1, 1] => sheet.unread.extend([CHART_DATA]),
            _ => {}
        }
        Some(())
    }
}

/// Marks the totals among the rows of a pivot table.
fn pivot(mut view: Record<'_>, mut rows: Record<'_>, sheet: &mut Sheet) -> Option<()> {
    let columns = view.skip(4)?.short()?..=view.short()?;
    let first_row = view.skip(2)?.short()?;
    let fields = view.skip(12)?.short().filter(|fields| *fields > 0)?;
    let mut lines = Vec::new();
    for _ in 0..view.skip(6)?.short()? {
        let repeated = rows.short()?;
        let kind = rows.short()?;
        let depth = rows.short()?;
        rows.skip(2 + 2 * fields)?;
        lines.push(PivotLine {
            is_total: kind & 0x7FFF != 0,
            repeated,
            depth,
        });
    }
    sheet
        .totals
        .extend(pivot_totals(&lines).map(|line| (first_row + line, columns.clone())));
    Some(())
}
