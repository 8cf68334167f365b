//! What a workbook knows about a cell beyond its text, kept in the stored Markdown. Pure.
//!
//! A remark stands at the end of its cell, between two Unicode noncharacters, which [`RowWriter`](super::sheet::RowWriter) removes from
//! the text of cells. Only the SQL database reads remarks. Everything else takes the text through [`shown`].

use std::borrow::Cow;

const BEGIN: char = '\u{fdee}';
const END: char = '\u{fdef}';
/// The mark behind the name of a hidden sheet. Spreadsheet programs allow no brackets in names.
pub const HIDDEN_SHEET: &str = " [hidden sheet]";
/// What people see of [`Remark::HiddenRow`].
const HIDDEN_ROW: &str = " [hidden row]";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remark<'a> {
    /// The stored value, with a decimal point or as in ISO 8601, and with its unit: `1.4 €`.
    Value(&'a str),
    /// The cell's formula sums up cells of its column.
    SumsColumn,
    HiddenRow,
    /// The cell would lose something as a number, so its column is text.
    Text,
}

impl<'a> Remark<'a> {
    pub fn push_to(self, cell: &mut String) {
        cell.push(BEGIN);
        match self {
            Self::Value(value) => cell.extend(["=", value]),
            Self::SumsColumn => cell.push_str("sum"),
            Self::HiddenRow => cell.push_str("hidden"),
            Self::Text => cell.push_str("text"),
        }
        cell.push(END);
    }

    fn of(text: &'a str) -> Option<Self> {
        match text {
            "sum" => Some(Self::SumsColumn),
            "hidden" => Some(Self::HiddenRow),
            "text" => Some(Self::Text),
            text => text.strip_prefix('=').map(Self::Value),
        }
    }
}

/// The remarks in a cell or a row.
pub fn remarks(text: &str) -> impl Iterator<Item = Remark<'_>> {
    let begun = text.split(BEGIN).skip(1);
    begun.filter_map(|begun| Remark::of(begun.split_once(END)?.0))
}

/// A cell without its remarks.
pub fn before_remarks(cell: &str) -> &str {
    cell.split_once(BEGIN).map_or(cell, |(before, _)| before)
}

/// Makes sure that no text of a file passes for a remark.
pub fn disarm(cell: &mut String) {
    if cell.contains([BEGIN, END]) {
        cell.retain(|letter| letter != BEGIN && letter != END);
    }
}

/// Any range of a stored text, as people see it. The range may begin or end within a remark.
pub fn shown(text: &str) -> Cow<'_, str> {
    if !text.contains([BEGIN, END]) {
        return Cow::Borrowed(text);
    }
    let mut kept = String::with_capacity(text.len());
    for (at, piece) in text.split(BEGIN).enumerate() {
        match piece.split_once(END) {
            Some((remark, behind)) if Remark::of(remark) == Some(Remark::HiddenRow) => {
                kept.extend([HIDDEN_ROW, behind]);
            }
            Some((_, behind)) => kept.push_str(behind),
            None if at == 0 => kept.push_str(piece),
            None => {}
        }
    }
    Cow::Owned(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_range_of_a_text_shows_a_remark() {
        let mut row = "| 1".to_owned();
        Remark::Value("0.75").push_to(&mut row);
        row.push_str(" | 2");
        Remark::HiddenRow.push_to(&mut row);
        row.push_str(" |");
        assert_eq!(shown(&row), "| 1 | 2 [hidden row] |");
        let found: Vec<_> = remarks(&row).collect();
        assert_eq!(found, [Remark::Value("0.75"), Remark::HiddenRow]);
        for (cut, _) in row.char_indices() {
            let both = [shown(&row[..cut]), shown(&row[cut..])].concat();
            assert_eq!(both.replace(HIDDEN_ROW, ""), "| 1 | 2 |");
        }
    }
}
