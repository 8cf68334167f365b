//! The texts of cells, with their struck, raised and lowered runs. Pure.

use crate::seen::{self, Look};
use crate::tables::cell::Cell;

/// What a font changes in the meaning of a text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Font {
    pub is_struck: bool,
    pub is_raised: bool,
    pub is_lowered: bool,
}

impl Font {
    pub fn push(self, text: &mut String, run: &str) {
        let look = Look {
            is_struck: self.is_struck,
            is_raised: self.is_raised,
            ..Look::default()
        };
        let is_lowered = self.is_lowered;
        seen::Font { look, is_lowered }.push(text, run);
    }

    /// A cell with a value in this font. A struck value no longer counts.
    pub fn applied(self, cell: Cell) -> Cell {
        if self.is_struck {
            Text::from(cell.shown).cell(self)
        } else {
            cell
        }
    }
}

/// A text that several cells may show, each in its own font.
#[derive(Debug, Default)]
pub struct Text {
    pub letters: String,
    /// Where each run begins, in bytes, and its font if that is not the cell's.
    runs: Vec<(usize, Option<Font>)>,
}

impl From<String> for Text {
    fn from(letters: String) -> Self {
        Self {
            letters,
            runs: Vec::new(),
        }
    }
}

impl Text {
    pub fn push(&mut self, run: &str, font: Option<Font>) {
        if font != self.runs.last().and_then(|(_, font)| *font) {
            self.runs.push((self.letters.len(), font));
        }
        self.letters.push_str(run);
    }

    pub fn cell(&self, of_cell: Font) -> Cell {
        // A whole cell is raised or lowered only for its looks.
        let of_cell = Font {
            is_struck: of_cell.is_struck,
            ..Font::default()
        };
        let mut shown = String::new();
        let mut begin = 0;
        let mut font = of_cell;
        for (end, next) in self.runs.iter().chain([&(self.letters.len(), None)]) {
            font.push(&mut shown, &self.letters[begin..*end]);
            begin = *end;
            font = next.unwrap_or(of_cell);
        }
        plain(shown)
    }
}

/// A cell without a value.
pub fn plain(shown: String) -> Cell {
    Cell {
        shown,
        ..Cell::default()
    }
}
