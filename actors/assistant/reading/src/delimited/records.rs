//! The records of a CSV text. Pure.
//!
//! A cell in quotation marks may have several lines (RFC 4180). So a mark that is never closed would take the following rows into
//! its cell, and their amounts out of every sum.

use crate::ReadError;
use crate::tables::values::is_value;

/// Lines that a remark names.
const LINES_NAMED_MAX: usize = 5;

pub struct Records<'a> {
    rest: &'a str,
    pub separator: char,
    /// The number of the line with which `rest` begins.
    line: usize,
    /// How many cells most rows have, and how many the last one had.
    widths: [usize; 2],
    /// The first lines with a mark that is not closed.
    open_lines: Vec<usize>,
    /// The first line with a cell whose lines may be rows.
    doubtful_line: Option<usize>,
}

impl<'a> Records<'a> {
    pub fn new(text: &'a str, separator: char, first_line: usize, width: usize) -> Self {
        Self {
            rest: text,
            separator,
            line: first_line,
            widths: [width; 2],
            open_lines: Vec::new(),
            doubtful_line: None,
        }
    }

    /// The cells of the next record; none for an empty line.
    pub fn next(&mut self) -> Result<Option<Vec<String>>, ReadError> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let mut cells = Vec::new();
        let mut rest = self.rest;
        let mut unclear_line = None;
        let is_empty = rest.starts_with('\n');
        while !is_empty && (cells.is_empty() || rest.starts_with(self.separator)) {
            let text = &rest[usize::from(!cells.is_empty())..];
            let (cell, behind) = match cell_of(text, self.separator) {
                Ok((cell, behind)) if !cell.contains('\n') => (cell, behind),
                Ok((cell, behind)) if !self.has_rows(&cells, text, behind) => (cell, behind),
                found => {
                    let recovered = unclear_line.is_none().then(|| self.recovered(cells.len(), text));
                    if let Some((others, behind)) = recovered.flatten() {
                        cells.extend(others);
                        rest = behind;
                        break;
                    }
                    let line = *unclear_line.get_or_insert(self.line);
                    let inner = found.err().and_then(|inner| self.with_inner_marks(inner));
                    inner.ok_or_else(|| refusal(line))?
                }
            };
            self.line += cell.matches('\n').count();
            cells.push(cell);
            rest = behind;
        }
        if let Some(line) = unclear_line
            && !self.is_row(cells.len())
        {
            return Err(refusal(line));
        }
        if cells.len() > 1 {
            self.widths[1] = cells.len();
        }
        (self.rest, self.line) = (rest.strip_prefix('\n').unwrap_or(rest), self.line + 1);
        Ok(Some(cells))
    }

    /// Sentences about the quotation marks of the records that were read.
    pub fn remarks(&self) -> impl Iterator<Item = String> {
        let lines: Vec<String> = self.open_lines.iter().map(usize::to_string).collect();
        let open = match lines.as_slice() {
            [] => None,
            [line] => Some(format!(
                "Line {line} has a quotation mark that is not closed; the line was read as one row."
            )),
            _ => Some(format!(
                "Some lines have a quotation mark that is not closed, such as lines {}; each was read as one row.",
                lines.join(", ")
            )),
        };
        let doubtful = self.doubtful_line.map(|line| {
            format!(
                "The quotation mark in line {line} joins lines that may be rows; they were read as one cell."
            )
        });
        open.into_iter().chain(doubtful)
    }

    fn is_row(&self, width: usize) -> bool {
        width == self.widths[1] || (width == self.widths[0] && width > 1)
    }

    /// Whether the lines of a cell are rows of the table, with numbers or dates in one column. Then a mark for inches or for "ditto" closed
    /// it. The cell begins `text`, and ends before `behind`.
    fn has_rows(&mut self, before: &[String], text: &str, behind: &str) -> bool {
        let mut lines = text[..text.len() - behind.len() + first_line(behind).len()].lines();
        let first = cells_of_line(lines.next().unwrap_or_default(), self.separator);
        if !self.is_row(before.len() + first.len()) || before.len() + first.len() == 1 {
            return false;
        }
        let mut have_values: Vec<bool> = before.iter().chain(&first).map(|cell| is_value(cell)).collect();
        let are_words = !have_values.contains(&true);
        let mut rows = 0;
        let mut others = 0;
        for line in lines.filter(|line| !line.is_empty()) {
            let cells = cells_of_line(line, self.separator);
            if !self.is_row(cells.len()) {
                others += 1;
                continue;
            }
            rows += 1;
            for (has_values, cell) in have_values.iter_mut().zip(&cells) {
                *has_values &= is_value(cell);
            }
        }
        let has_values = rows > 0 && have_values.contains(&true);
        if (has_values && others > 0) || (are_words && rows > 0 && others == 0) {
            self.doubtful_line.get_or_insert(self.line);
        }
        has_values && others == 0
    }

    /// The remaining cells of a line in which a mark is not closed, if these complete a row and another row follows.
    fn recovered(&mut self, cells_before: usize, text: &'a str) -> Option<(Vec<String>, &'a str)> {
        let (line, behind) = text.split_at(first_line(text).len());
        let apart = cells_of_line(line, self.separator);
        let cells = if self.is_row(cells_before + apart.len()) || apart.len() == 1 {
            apart
        } else if self.is_row(cells_before + 1) {
            vec![line.trim_start().trim_start_matches('"').to_owned()]
        } else {
            return None;
        };
        // Else the next line may continue the cell.
        let next = first_line(behind.trim_start_matches('\n'));
        let is_closed_in_line = line.matches('"').count() > 1 && self.is_row(cells_before + cells.len());
        if !is_closed_in_line && !next.is_empty() && !self.is_row(cells_of_line(next, self.separator).len()) {
            return None;
        }
        if self.open_lines.len() < LINES_NAMED_MAX {
            self.open_lines.push(self.line);
        }
        Some((cells, behind))
    }

    /// A cell whose marks within were not doubled, unless one of its lines is a row. `inner` begins behind the opening mark.
    fn with_inner_marks(&self, inner: &'a str) -> Option<(String, &'a str)> {
        let mut marks = inner.match_indices('"');
        let (end, behind) =
            marks.find_map(|(at, _)| Some((at, behind_cell(&inner[at + 1..], self.separator)?)))?;
        let mut lines = inner[..end].lines().skip(1);
        let has_row = lines.any(|line| self.is_row(cells_of_line(line, self.separator).len()));
        (!has_row).then(|| (inner[..end].to_owned(), behind))
    }
}

fn refusal(line: usize) -> ReadError {
    ReadError::Unclear(format!(
        "line {line} has a quotation mark that is not closed, so its cells cannot be told apart. Close or remove the mark"
    ))
}

/// The cells of a line that stands for itself. A mark that it does not close is left out.
pub fn cells_of_line(line: &str, separator: char) -> Vec<String> {
    let mut cells = Vec::new();
    let mut rest = Some(line);
    while let Some(text) = rest {
        let (cell, behind) = cell_of(text, separator).unwrap_or_else(|inner| unquoted(inner, separator));
        cells.push(cell);
        rest = behind.strip_prefix(separator);
    }
    cells
}

/// The cell with which a text begins, and the text from the separator or line end behind it.
///
/// # Errors
/// The text behind a mark that is not closed.
fn cell_of(text: &str, separator: char) -> Result<(String, &str), &str> {
    let Some(inner) = without_padding(text, separator).strip_prefix('"') else {
        return Ok(unquoted(text, separator));
    };
    let mut end = inner.find('"').ok_or(inner)?;
    while let Some(rest) = inner[end..].strip_prefix("\"\"") {
        end += 2 + rest.find('"').ok_or(inner)?;
    }
    let quoted = &inner[..end];
    let rest = &inner[end + 1..];
    let (more, behind) = match behind_cell(rest, separator) {
        Some(behind) => (String::new(), behind),
        // This mark opens another cell.
        None if quoted.contains('\n') || quoted.ends_with(separator) => return Err(inner),
        // `"Navy" blue`
        None => unquoted(rest, separator),
    };
    Ok((quoted.replace("\"\"", "\"") + &more, behind))
}

fn unquoted(text: &str, separator: char) -> (String, &str) {
    let (cell, behind) = text.split_at(text.find([separator, '\n']).unwrap_or(text.len()));
    (cell.to_owned(), behind)
}

/// The text behind a mark, if the cell ends there.
fn behind_cell(text: &str, separator: char) -> Option<&str> {
    let text = without_padding(text, separator);
    (text.is_empty() || text.starts_with([separator, '\n'])).then_some(text)
}

fn without_padding(text: &str, separator: char) -> &str {
    text.trim_start_matches(|letter| letter == ' ' && letter != separator)
}

fn first_line(text: &str) -> &str {
    text.split('\n').next().unwrap_or_default()
}
