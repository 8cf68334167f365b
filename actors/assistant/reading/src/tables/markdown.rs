//! Rows of Markdown tables. Pure.

use std::borrow::Cow;

/// Appends a row.
pub fn push_row<'a>(text: &mut String, cells: impl IntoIterator<Item = &'a str>) {
    text.push('|');
    for cell in cells {
        if !cell.is_empty() {
            text.push(' ');
            text.push_str(&escaped(cell));
        }
        text.push_str(" |");
    }
    text.push('\n');
}

/// Appends the line that separates the names of the columns from the rows.
pub fn push_rule(text: &mut String, columns: usize) {
    text.push('|');
    for _ in 0..columns {
        text.push_str(" --- |");
    }
    text.push('\n');
}

fn escaped(cell: &str) -> Cow<'_, str> {
    if cell.contains(['|', '\n', '\r']) {
        Cow::Owned(cell.replace(['\n', '\r'], " ").replace('|', "\\|"))
    } else {
        Cow::Borrowed(cell)
    }
}

/// The cells of a row.
pub fn cells(row: &str) -> Vec<Cow<'_, str>> {
    let row = row.trim();
    let row = row.strip_prefix('|').unwrap_or(row);
    let mut cells = Vec::new();
    let mut begin = 0;
    let mut is_escaped = false;
    for (at, byte) in row.bytes().enumerate() {
        if byte == b'|' && !is_escaped {
            cells.push(unescaped(&row[begin..at]));
            begin = at + 1;
        }
        is_escaped = byte == b'\\';
    }
    let rest = &row[begin..];
    if !rest.trim().is_empty() {
        cells.push(unescaped(rest));
    }
    cells
}

fn unescaped(cell: &str) -> Cow<'_, str> {
    let cell = cell.trim();
    if cell.contains("\\|") || cell.contains("&#124;") {
        Cow::Owned(cell.replace("\\|", "|").replace("&#124;", "|"))
    } else {
        Cow::Borrowed(cell)
    }
}

/// Whether a line separates the names of the columns from the rows.
pub fn is_rule(line: &str) -> bool {
    let line = line.trim();
    line.starts_with('|')
        && line.contains('-')
        && line.chars().all(|letter| matches!(letter, '|' | '-' | ':' | ' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_read_as_written() {
        let rows = [
            vec!["Kiel", "", "2391.25"],
            vec!["a|b", "c\\|d", "\\"],
            vec!["", "", "ü"],
        ];
        for row in rows {
            let mut text = String::new();
            push_row(&mut text, row.iter().copied());
            assert_eq!(cells(&text), row, "{text}");
        }
        let mut rule = String::new();
        push_rule(&mut rule, 2);
        assert!(is_rule(&rule) && is_rule("|:--|--:|") && !is_rule("| a - b |") && !is_rule("---"));
    }
}
