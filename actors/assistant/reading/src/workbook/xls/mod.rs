//! Workbooks of Excel 97 to 2003 (XLS, BIFF8), and of Excel 5 and 95 (BIFF5).
//!
//! Sources: [MS-XLS]; "OpenOffice.org's Documentation of the Microsoft Excel File Format".

mod records;
mod survey;

use std::collections::HashMap;
use std::io::{Cursor, Read};

use encoding_rs::{Encoding, WINDOWS_1252};

use super::formats::{Format, truth};
use super::sheet::Sheet;
use super::text::{Font, Text, plain};
use super::totals::{Token, sums_column};
use super::{EMBEDDED_OBJECT, UNKNOWN_FORMULA, begin};
use crate::charset::code_page_of;
use crate::tables::cell::Cell;
use crate::{Part, ReadError, Sink};
use records::{Record, Version, records};
use survey::Survey;

/// Kinds of records.
const BOF: u16 = 0x809;
const EOF: u16 = 0x0A;
const FILE_PASS: u16 = 0x2F;
const CODE_PAGE: u16 = 0x42;
const DATE_1904: u16 = 0x22;
const FONT: u16 = 0x31;
const FORMAT: u16 = 0x41E;
const XF: u16 = 0xE0;
const BOUND_SHEET: u16 = 0x85;
const SST: u16 = 0xFC;
const NUMBER: u16 = 0x203;
const RK: u16 = 0x27E;
const MUL_RK: u16 = 0xBD;
const LABEL: u16 = 0x204;
const RICH_LABEL: u16 = 0xD6;
const LABEL_SST: u16 = 0xFD;
const BOOL_ERR: u16 = 0x205;
const FORMULA: u16 = 0x06;
const STRING: u16 = 0x207;

pub fn read(file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let (stream, has_objects) = stream(file).map_err(|error| ReadError::Damaged(error.to_string()))?;
    let mut workbook = Workbook::new();
    for record in records(&stream).take_while(|record| record.kind != EOF) {
        match record.kind {
            FILE_PASS => return Err(ReadError::Locked),
            _ => workbook.take(record),
        };
    }
    begin(workbook.sheets.len(), sink)?;
    for (name, is_hidden, offset) in &workbook.sheets {
        let mut sheet = Sheet::new(name, *is_hidden);
        let own = stream.get(*offset..).unwrap_or_default();
        let survey = Survey::of(own, workbook.version, &mut sheet);
        for cells in survey.cells.chunk_by(|one, other| one.0 == other.0) {
            let row = usize::from(cells[0].0);
            sheet.begin_row(row);
            for record in cells
                .iter()
                .filter_map(|(_, at)| Record::first(own.get(*at as usize..)?))
            {
                workbook.put(record, &survey, &mut sheet);
            }
            sheet.end_row(survey.hidden_rows.contains(&row), sink)?;
        }
        if !survey.has_end {
            sheet.keep_intact(Err(ReadError::Damaged(format!("the sheet {name:?} has no end"))))?;
        }
        sheet.finish([], sink)?;
    }
    if has_objects {
        sink(Part::Unread(EMBEDDED_OBJECT.to_owned()))?;
    }
    Ok(())
}

/// The records of a file, and whether it has embedded objects.
fn stream(file: Vec<u8>) -> std::io::Result<(Vec<u8>, bool)> {
    let file_bytes = file.len() as u64;
    let mut container = cfb::CompoundFile::open(Cursor::new(file))?;
    let has_objects = container
        .read_root_storage()
        .any(|entry| entry.name().starts_with("MBD"));
    let name = if container.is_stream("Workbook") {
        "Workbook"
    } else {
        "Book"
    };
    let mut stream = Vec::new();
    container
        .open_stream(name)?
        .take(file_bytes)
        .read_to_end(&mut stream)?;
    Ok((stream, has_objects))
}

/// What the sheets of a workbook share.
struct Workbook {
    version: Version,
    has_code_page: bool,
    is_1904: bool,
    /// Their names, whether they are hidden, and where their records begin.
    sheets: Vec<(String, bool, usize)>,
    texts: Vec<Text>,
    fonts: Vec<Font>,
    codes: HashMap<usize, String>,
    /// The numbers of each style's font and format.
    styles: Vec<(usize, usize)>,
    formats: HashMap<usize, Format>,
}

impl Workbook {
    fn new() -> Self {
        Self {
            version: Version::Biff8,
            has_code_page: false,
            is_1904: false,
            sheets: Vec::new(),
            texts: Vec::new(),
            fonts: Vec::new(),
            codes: HashMap::new(),
            styles: Vec::new(),
            formats: HashMap::new(),
        }
    }

    /// Takes a record before the sheets; nothing if it ends too early.
    fn take(&mut self, mut record: Record<'_>) -> Option<()> {
        match record.kind {
            BOF if { record }.short()? < 0x600 => self.version = Version::Biff5(WINDOWS_1252),
            CODE_PAGE => self.take_code_page(record.short()?)?,
            DATE_1904 => self.is_1904 = record.short()? == 1,
            FONT => {
                let [_, _, flags, _, _, _, _, _, position, _, _, _, script] = record.bytes()?;
                let font = Font {
                    is_struck: flags & 8 != 0,
                    is_raised: position == 1,
                    is_lowered: position == 2,
                };
                // No font has the number 4.
                self.fonts
                    .extend(std::iter::repeat_n(font, 1 + usize::from(self.fonts.len() == 4)));
                self.take_code_page(code_page_of(script)?.into())?;
            }
            FORMAT => {
                let id = record.short()?;
                let code = match self.version {
                    Version::Biff5(_) => record.short_text(self.version)?,
                    Version::Biff8 => record.counted_text(self.version, &[])?.letters,
                };
                self.codes.insert(id, code);
            }
            XF => {
                let font = record.short()?;
                let id = record.short()?;
                let format = || Format::numbered(id, self.codes.get(&id).map(String::as_str), self.is_1904);
                self.formats.entry(id).or_insert_with(format);
                self.styles.push((font, id));
            }
            BOUND_SHEET => {
                let offset = record.long()?;
                let [state, kind] = record.bytes()?;
                // The others are modules of Visual Basic.
                if kind <= 2 {
                    self.sheets
                        .push((record.short_text(self.version)?, state & 3 != 0, offset));
                }
            }
            SST => {
                for _ in 0..record.skip(4)?.long()? {
                    self.texts.push(record.counted_text(self.version, &self.fonts)?);
                }
            }
            _ => {}
        }
        Some(())
    }

    /// The first code page that the workbook or one of its fonts names counts.
    fn take_code_page(&mut self, number: usize) -> Option<()> {
        if matches!(self.version, Version::Biff5(_)) && !self.has_code_page {
            let label = match number {
                866 => "ibm866".to_owned(),
                932 => "shift_jis".to_owned(),
                936 => "gbk".to_owned(),
                950 => "big5".to_owned(),
                10_000 | 32_768 => "macintosh".to_owned(),
                number => format!("windows-{number}"),
            };
            self.version = Version::Biff5(Encoding::for_label(label.as_bytes())?);
            self.has_code_page = true;
        }
        Some(())
    }

    /// Puts the cells of a record; nothing if it ends too early.
    fn put(&self, mut record: Record<'_>, survey: &Survey<'_>, sheet: &mut Sheet) -> Option<()> {
        let place = record.place()?;
        let style = record.short()?;
        let cell = match record.kind {
            NUMBER => self.number(f64::from_le_bytes(record.bytes()?), style),
            RK => self.number(record.packed_number()?, style),
            MUL_RK => {
                // The record ends with its last column, which is too short for a further cell.
                let mut style = style;
                for column in place.column.. {
                    sheet.put(column, self.number(record.packed_number()?, style));
                    style = record.short()?;
                }
                return None;
            }
            LABEL_SST => self.texts.get(record.long()?)?.cell(self.font(style)),
            LABEL | RICH_LABEL => record
                .counted_text(self.version, &self.fonts)?
                .cell(self.font(style)),
            BOOL_ERR => match record.bytes()? {
                [value, 0] => self.font(style).applied(truth(value != 0)),
                [code, _] => error(code),
            },
            _ => {
                let mut cell = match record.bytes::<8>()? {
                    [0, .., 0xFF, 0xFF] => {
                        // A shared formula may stand between the cell and its text.
                        let mut text = records(record.behind).take(2).find(|next| next.kind == STRING)?;
                        text.counted_text(self.version, &[])?.cell(self.font(style))
                    }
                    [1, _, value, .., 0xFF, 0xFF] => self.font(style).applied(truth(value != 0)),
                    [2, _, code, .., 0xFF, 0xFF] => error(code),
                    [3, .., 0xFF, 0xFF] => Cell::default(),
                    bytes => self.number(f64::from_le_bytes(bytes), style),
                };
                let own = *record.skip(6)?;
                let shared = own
                    .shared_formula()
                    .and_then(|first| survey.shared_formulas.get(&first));
                let tokens = shared.unwrap_or(&own).formula(self.version, place);
                let tokens = tokens.unwrap_or_default();
                // Libraries store an empty text for every formula, although arithmetic gives none.
                let is_arithmetic = !tokens.contains(&Token::Other)
                    && tokens.iter().any(|token| !matches!(token, Token::Cells { .. }));
                if is_arithmetic && cell.shown.is_empty() && cell.stored.is_none() {
                    cell = plain(UNKNOWN_FORMULA.to_owned());
                }
                cell.sums_column = sums_column(&tokens, place);
                cell
            }
        };
        sheet.put(place.column, cell);
        Some(())
    }

    fn font(&self, style: usize) -> Font {
        let font = self.styles.get(style).and_then(|(font, _)| self.fonts.get(*font));
        font.copied().unwrap_or_default()
    }

    fn number(&self, number: f64, style: usize) -> Cell {
        let format = self.styles.get(style).and_then(|(_, id)| self.formats.get(id));
        self.font(style)
            .applied(format.unwrap_or(&Format::default()).cell(number, None))
    }
}

fn error(code: u8) -> Cell {
    let shown = match code {
        0x00 => "#NULL!",
        0x07 => "#DIV/0!",
        0x0F => "#VALUE!",
        0x17 => "#REF!",
        0x1D => "#NAME?",
        0x24 => "#NUM!",
        _ => "#N/A",
    };
    plain(shown.to_owned())
}

#[cfg(test)]
mod tests;
