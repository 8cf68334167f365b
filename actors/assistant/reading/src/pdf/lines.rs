//! Phrases → lines of cells. Pure. Lengths are in type sizes.

use std::sync::LazyLock;

use regex::Regex;

use super::geometry::Span;
use super::phrases::{Phrase, names_period};
use super::wrapping::push_line;
use crate::tables::values::is_value;

/// Phrases whose baselines are closer overlap in height, as a cell does with the two lines of its neighbour.
const OVERLAP_MAX: f32 = 0.8;
/// The space between the mark of a list item and its text.
const MARK_GAP_MAX: f32 = 4.0;
/// Bullets, also those of symbol fonts, and numbers such as "3.", "2.1", "(a)" and "§ 2".
static MARK: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"^(?:(?<bullet>[•◦▪■●○‣∙·\u{E000}-\u{F8FF}])|[-–*]|\(?(?:\d{1,2}|[a-z]|[ivx]{1,4})[.)]|\d{1,2}(?:\.\d)+\.?|§ ?\d+)(?: |$)").ok()
});

/// Phrases one below the other.
pub struct Cell<'a> {
    pub phrases: Vec<&'a Phrase>,
    pub left: f32,
    pub right: f32,
    /// Whether its first phrase is the mark of a list item.
    has_mark: bool,
}

impl Cell<'_> {
    pub fn text(&self) -> String {
        let mut text = String::new();
        for (at, phrase) in self.phrases.iter().enumerate() {
            if self.has_mark && at == 1 {
                text.extend([" ", &phrase.text])
            } else {
                push_line(&mut text, &phrase.text)
            }
        }
        text
    }

    pub fn is_value(&self) -> bool {
        self.phrases.iter().all(|phrase| phrase.is_value())
    }

    pub fn span(&self) -> Span {
        Span {
            left: self.left,
            right: self.right,
        }
    }

    pub fn overlaps(&self, other: &Self) -> bool {
        self.left < other.right && other.left < self.right
    }
}

/// Cells side by side; at least one.
pub struct Line<'a> {
    pub cells: Vec<Cell<'a>>,
    /// The first and the last baseline.
    pub top: f32,
    pub bottom: f32,
    pub size: f32,
}

impl<'a> Line<'a> {
    /// `phrases` are ordered from the top.
    fn of(phrases: &[&'a Phrase]) -> Self {
        let mut from_left = phrases.to_vec();
        from_left.sort_by(|one, other| one.left.total_cmp(&other.left));
        let mut cells: Vec<Cell<'a>> = Vec::new();
        for phrase in from_left {
            match cells.last_mut() {
                // Text that overflows its cell is level with the next one.
                Some(cell)
                    if phrase.left < cell.right
                        && !cell
                            .phrases
                            .iter()
                            .take(8)
                            .any(|other| other.is_level_with(phrase)) =>
                {
                    cell.right = cell.right.max(phrase.right);
                    cell.phrases.push(phrase);
                }
                _ => cells.push(Cell {
                    phrases: vec![phrase],
                    left: phrase.left,
                    right: phrase.right,
                    has_mark: false,
                }),
            }
        }
        cells
            .iter_mut()
            .for_each(|cell| cell.phrases.sort_by(|one, other| one.y.total_cmp(&other.y)));
        if let [first, item] = cells.as_mut_slice()
            && let ([mark], Some(text)) = (first.phrases.as_slice(), item.phrases.first())
            && item.left - mark.right < MARK_GAP_MAX * text.size
            && !mark.text.trim_start_matches("§ ").contains(' ')
            && (begins_item(&mark.text) || (mark.size < 0.9 * text.size && mark.y < text.y - 0.1 * text.size))
            && (!text.is_value() || !mark.text.contains(char::is_alphanumeric))
        {
            first.phrases.append(&mut item.phrases);
            first.right = item.right;
            first.has_mark = true;
            cells.pop();
        }
        let longest = phrases.iter().max_by_key(|phrase| phrase.text.len());
        Self {
            cells,
            top: phrases.first().map_or(0.0, |phrase| phrase.y),
            bottom: phrases.last().map_or(0.0, |phrase| phrase.y),
            size: longest.map_or(1.0, |phrase| phrase.size),
        }
    }

    pub fn phrases(&self) -> impl Iterator<Item = &'a Phrase> {
        self.cells.iter().flat_map(|cell| cell.phrases.iter().copied())
    }

    /// Whether it has a figure behind its first cell that names no column.
    pub fn has_amounts(&self) -> bool {
        let mut cells = self.cells.iter().skip(1);
        cells.any(|cell| {
            cell.is_value() && is_value(&cell.phrases[0].text) && !names_period(&cell.phrases[0].text)
        })
    }

    pub fn left(&self) -> f32 {
        self.cells.first().map_or(0.0, |cell| cell.left)
    }

    pub fn right(&self) -> f32 {
        self.cells.last().map_or(0.0, |cell| cell.right)
    }

    /// How far it is below another line.
    pub fn pitch_from(&self, above: &Self) -> f32 {
        (self.top - above.bottom) / self.size.max(above.size)
    }

    /// The cells as one text, in which no two numbers become one.
    pub fn text(&self) -> String {
        let mut text = String::new();
        for cell in self.cells.iter().map(Cell::text) {
            match text.ends_with(char::is_numeric) && cell.starts_with(char::is_numeric) {
                true => text.push_str(" | "),
                false if text.is_empty() => {}
                false => text.push(' '),
            }
            text.push_str(&cell);
        }
        text
    }
}

/// The lines from the top.
pub fn of(mut phrases: Vec<&Phrase>) -> Vec<Line<'_>> {
    phrases.sort_by(|one, other| one.y.total_cmp(&other.y));
    let mut lines = Vec::new();
    for band in phrases.chunk_by(|one, next| next.y - one.y < OVERLAP_MAX * one.size.min(next.size)) {
        let line = Line::of(band);
        // Values one below the other are of different rows, whatever stands beside them.
        let has_rows = |cell: &Cell<'_>| {
            !cell.has_mark
                && cell
                    .phrases
                    .iter()
                    .filter(|phrase| phrase.is_value())
                    .nth(1)
                    .is_some()
        };
        if line.cells.iter().any(has_rows) {
            lines.extend(band.chunk_by(|one, next| one.is_level_with(next)).map(Line::of))
        } else {
            lines.push(line)
        }
    }
    lines
}

/// Whether a text begins with the mark of a list item.
pub fn begins_item(text: &str) -> bool {
    MARK.as_ref().is_some_and(|mark| mark.is_match(text))
}

/// The text of a list item without its bullet.
pub fn behind_bullet(text: &str) -> Option<&str> {
    let found = MARK.as_ref()?.captures(text)?;
    text.get(found.name("bullet")?.end()..).map(str::trim_start)
}
