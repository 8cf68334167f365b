//! The records of a CSV text. Pure.
//!
//! A cell in quotation marks may have several lines (RFC 4180). So a mark that is never closed would take the following rows into
//! its cell, and their amounts out of every sum. The parser of the `csv` crate reports no such fault. It is
//! called cell by cell, which shows how each was written.

use std::fmt;

use csv_core::{ReadFieldResult, Reader, ReaderBuilder};

use crate::ReadError;

pub struct Records<'a> {
    parser: Reader,
    /// Where the parser writes the pieces of a cell.
    buffer: [u8; 1024],
    rest: &'a str,
    pub separator: char,
    /// The number of the line with which `rest` begins.
    line: usize,
    first_spanning: Option<SpanningCell>,
    /// The cell that spans lines and has the most separators. Two stray marks make such a cell of rows.
    most_like_rows: Option<SpanningCell>,
    spanning_count: usize,
}

/// A cell with several lines.
#[derive(Clone, Copy, PartialEq)]
struct SpanningCell {
    column: usize,
    first_line: usize,
    last_line: usize,
    separators: usize,
}

impl fmt::Display for SpanningCell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "in column {}, from line {} to line {}",
            self.column, self.first_line, self.last_line
        )
    }
}

struct ParsedCell<'a> {
    value: String,
    /// With its quotation marks, and the separator or line end behind it.
    written: &'a str,
    ends_record: bool,
}

impl<'a> Records<'a> {
    /// `separator` is ASCII.
    pub fn new(text: &'a str, separator: char, first_line: usize) -> Self {
        Self {
            parser: ReaderBuilder::new().delimiter(separator as u8).build(),
            buffer: [0; 1024],
            rest: text,
            separator,
            line: first_line,
            first_spanning: None,
            most_like_rows: None,
            spanning_count: 0,
        }
    }

    /// The cells of the next record; none for an empty line.
    pub fn next(&mut self) -> Result<Option<Vec<String>>, ReadError> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let mut cells = Vec::new();
        // The parser would skip the line, which may end a table.
        if let Some(rest) = self.rest.strip_prefix('\n') {
            (self.rest, self.line) = (rest, self.line + 1);
            return Ok(Some(cells));
        }
        loop {
            let line = self.line;
            let cell = self.read_cell();
            if has_open_mark(cell.written, self.separator) {
                return Err(ReadError::Unclear(format!(
                    "line {line} has a quotation mark that is not closed, so its cells cannot be told apart. Close or remove the mark"
                )));
            }
            self.line += cell.value.matches('\n').count();
            if self.line > line {
                self.note_spanning(SpanningCell {
                    column: cells.len() + 1,
                    first_line: line,
                    last_line: self.line,
                    separators: cell.value.matches(self.separator).count(),
                });
            }
            cells.push(cell.value);
            if cell.ends_record {
                self.line += 1;
                return Ok(Some(cells));
            }
        }
    }

    fn note_spanning(&mut self, cell: SpanningCell) {
        self.spanning_count += 1;
        self.first_spanning.get_or_insert(cell);
        if self
            .most_like_rows
            .is_none_or(|most| most.separators < cell.separators)
        {
            self.most_like_rows = Some(cell);
        }
    }

    /// Names the cells so far that span lines, because two stray marks look the same.
    pub fn remark(&self) -> Option<String> {
        let first = self.first_spanning?;
        let count = self.spanning_count;
        let others = match self.most_like_rows.filter(|most| *most != first) {
            Some(most) => format!(" Of {count} such cells, the one most like rows is {most}."),
            None if count > 1 => format!(" The file has {count} such cells."),
            None => String::new(),
        };
        Some(format!(
            "The first cell that spans lines is {first}.{others} If such lines are rows, remove the cell's quotation marks."
        ))
    }

    /// How many cells each line has if it stands for itself.
    pub fn widths(lines: &[&'a str], separator: char) -> Vec<usize> {
        let mut records = Self::new("", separator, 1);
        let width = |line: &&'a str| {
            records.parser.reset();
            records.rest = line;
            let mut cells = 1;
            while !records.read_cell().ends_record {
                cells += 1;
            }
            cells
        };
        lines.iter().map(width).collect()
    }

    fn read_cell(&mut self) -> ParsedCell<'a> {
        // People write `a, "b, c"`, but the parser takes a mark behind a space for text.
        let unpadded = self.rest.trim_start_matches(' ');
        if self.separator != ' ' && unpadded.starts_with('"') {
            self.rest = unpadded;
        }
        let mut value = Vec::new();
        let mut end = 0;
        let ends_record = loop {
            let input = &self.rest.as_bytes()[end..];
            let (result, read, written) = self.parser.read_field(input, &mut self.buffer);
            end += read;
            value.extend_from_slice(&self.buffer[..written]);
            match result {
                ReadFieldResult::InputEmpty | ReadFieldResult::OutputFull => {}
                ReadFieldResult::Field { record_end } => break record_end,
                ReadFieldResult::End => break true,
            }
        };
        let (written, rest) = self.rest.split_at(end);
        self.rest = rest;
        ParsedCell {
            value: String::from_utf8_lossy(&value).into_owned(),
            written,
            ends_record,
        }
    }
}

/// Whether a cell begins with a mark that it does not close. A mark that opens a later cell closes nothing.
fn has_open_mark(written: &str, separator: char) -> bool {
    let Some(inner) = written.strip_prefix('"') else {
        return false;
    };
    let inner = inner.replace("\"\"", "'");
    inner.split_once('"').is_none_or(|(quoted, behind)| {
        let goes_on = !behind.trim_matches([' ', '\n', separator]).is_empty();
        goes_on && (quoted.contains('\n') || quoted.trim_end_matches(' ').ends_with(separator))
    })
}
