//! The rows of a file of comma-separated values, and the edit of one cell. All other bytes of the line stay. Pure.

use std::ops::Range;

use crate::conversation::topics::additions;
use crate::router::index::analysis;

/// What may separate values.
const SEPARATORS: [char; 3] = [',', ';', '\t'];

#[derive(Debug)]
pub struct Sheet<'t> {
    text: &'t str,
    lines: Vec<&'t str>,
    separator: char,
    /// The names of the columns for people …
    pub names: Vec<String>,
    /// … the cells of each row …
    pub cells: Vec<Vec<String>>,
    /// … and the place of its line.
    places: Vec<usize>,
}

impl<'t> Sheet<'t> {
    /// Reads a file; nothing if it has no columns, or a cell with several lines.
    pub fn read(text: &'t str) -> Option<Self> {
        let lines: Vec<&str> = text.lines().collect();
        let is_whole = |line: &&str| line.matches('"').count().is_multiple_of(2);
        let head = *lines.first().filter(|_| lines.iter().all(is_whole))?;
        let count = |separator: &char| head.matches(*separator).count();
        let separator = SEPARATORS.into_iter().max_by_key(count)?;
        let values = |line: &str| -> Vec<String> {
            let fields = fields(line, separator).into_iter();
            fields.map(|field| value(&line[field])).collect()
        };
        let names = values(head)
            .into_iter()
            .map(|name| analysis::spaced(&name).to_lowercase());
        let names: Vec<String> = names.collect();
        let rows = lines.iter().enumerate().skip(1);
        let rows = rows.map(|(place, line)| (place, values(line)));
        let (places, cells) = rows.filter(|(_, cells)| cells.len() == names.len()).unzip();
        (names.len() > 1).then_some(Self {
            text,
            lines,
            separator,
            names,
            cells,
            places,
        })
    }

    /// The text that an edit replaces for a new value in a cell, and the text in its place; nothing if the line stands in the file twice.
    pub fn edit(&self, row: usize, column: usize, new: &str) -> Option<(String, String)> {
        let place = *self.places.get(row)?;
        let line = *self.lines.get(place)?;
        let field = fields(line, self.separator).into_iter().nth(column)?;
        let changed = format!("{}{new}{}", &line[..field.start], &line[field.end..]);
        let is_clear = |old: &str| self.text.matches(old).count() == 1;
        if is_clear(line) {
            return Some((line.to_owned(), changed));
        }
        // "tea,5" is in "green tea,5", too.
        let before = self.lines.get(place.checked_sub(1)?)?;
        let newline = additions::newline_of(self.text);
        let old = format!("{before}{newline}{line}");
        is_clear(&old).then(|| (old, format!("{before}{newline}{changed}")))
    }
}

/// The places of the values in a line, without the spaces around them.
fn fields(line: &str, separator: char) -> Vec<Range<usize>> {
    let (mut fields, mut begin, mut is_quoted) = (Vec::new(), 0, false);
    for (at, c) in line.char_indices() {
        if c == '"' {
            is_quoted = !is_quoted;
        } else if c == separator && !is_quoted {
            fields.push(begin..at);
            begin = at + c.len_utf8();
        }
    }
    fields.push(begin..line.len());
    let trimmed = |field: Range<usize>| {
        let said = &line[field.clone()];
        let begin = field.start + said.len() - said.trim_start().len();
        begin..begin + said.trim().len()
    };
    fields.into_iter().map(trimmed).collect()
}

/// A value without the quotation marks around it.
fn value(field: &str) -> String {
    let inner = field.strip_prefix('"').and_then(|field| field.strip_suffix('"'));
    inner.map_or_else(|| field.to_owned(), |inner| inner.replace("\"\"", "\""))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_one_cell_changes() {
        let text = "item,in_stock,place\n\"tea, black\",260,pantry\ngreen soap, 4 ,shed\nsoap, 4 ,shed\n";
        let sheet = Sheet::read(text).unwrap();
        assert_eq!(sheet.names, ["item", "in stock", "place"]);
        assert_eq!(sheet.cells[0], ["tea, black", "260", "pantry"]);
        let edit = |row| {
            let (old, new) = sheet.edit(row, 1, "0")?;
            Some(format!("{old} -> {new}"))
        };
        assert_eq!(
            edit(0).as_deref(),
            Some("\"tea, black\",260,pantry -> \"tea, black\",0,pantry")
        );
        assert_eq!(
            edit(2).as_deref(),
            Some("green soap, 4 ,shed\nsoap, 4 ,shed -> green soap, 4 ,shed\nsoap, 0 ,shed")
        );
        assert!(Sheet::read("just a text").is_none() && Sheet::read("a,\"b\nc\",d").is_none());
    }
}
