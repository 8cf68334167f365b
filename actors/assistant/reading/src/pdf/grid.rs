//! The lines of a table → its names and its cells, and the table that it continues. Pure.

use std::collections::BTreeSet;

use super::cells::{self, Level, Piece};
use super::frames::Strokes;
use super::geometry::Span;
use super::header::{self, Content, Names};
use super::lines::{Cell, Line};
use super::phrases::names_period;
use super::wrapping::push_line;
use crate::tables::values::{is_value, year_of};

#[derive(Clone, Default)]
pub struct Grid {
    /// One for each column, or none.
    pub names: Vec<String>,
    /// Each has a cell for each column.
    pub rows: Vec<Vec<String>>,
    pub columns: Vec<Span>,
    pub contents: Vec<Content>,
    pub has_unsure_names: bool,
    pub has_unsure_extent: bool,
    /// Whether it is the rest of another table, and whether the header or the footer of a page stands between them.
    pub is_continued: bool,
    pub is_behind_margin: bool,
}

impl Grid {
    /// `joins`: for each line, whether it is of the row above.
    pub fn of(lines: &[Line<'_>], joins: &[bool], strokes: &Strokes) -> Self {
        let mut levels = cells::levels(lines, joins);
        if levels.is_empty() {
            return Self::default();
        }
        let has_amounts = |level: &Level<'_>| {
            let is_amount = |piece: &&Piece<'_>| piece.is_value() && !names_period(&piece.text);
            let amounts = level.pieces.iter().filter(is_amount).count();
            level.pieces.len() > 1 && amounts > 0 && (level.row > 0 || 2 * amounts >= level.pieces.len())
        };
        let second_row = levels.iter().position(|level| level.row > 0);
        let data = &levels[levels
            .iter()
            .position(has_amounts)
            .or(second_row)
            .unwrap_or_default()..];
        let columns = cells::columns(data);
        let depth = header::depth(&levels, &columns, &header::contents(data, &columns), strokes);

        let (header, body) = levels.split_at_mut(depth);
        let columns = cells::columns_below(header, body, strokes);
        let mut grid = Self {
            contents: header::contents(body, &columns),
            columns,
            ..Self::default()
        };
        grid.fill(body, strokes);
        if depth > 0 {
            let made = Names::of(header, &grid.columns, strokes);
            (grid.names, grid.has_unsure_names) = (made.names, grid.has_unsure_names || made.is_unsure);
            grid.has_unsure_names |= grid.lacks_names();
        } else if grid.columns.len() > 2 {
            // Names that were taken for a row.
            let mut first = grid.rows[0].iter().zip(&grid.contents);
            grid.has_unsure_names |= first.any(|(cell, content)| {
                *content == Content::Amounts && cell.contains(char::is_alphabetic) && !is_value(cell)
            });
        }
        grid.has_unsure_names &= grid.has_amounts();
        grid
    }

    pub fn has_amounts(&self) -> bool {
        self.contents.contains(&Content::Amounts)
    }

    /// Puts the pieces into their cells.
    fn fill(&mut self, body: &[Level<'_>], strokes: &Strokes) {
        let rows: Vec<&[Level<'_>]> = body.chunk_by(|one, next| one.row == next.row).collect();
        let mut placed = vec![vec![Vec::<&Piece<'_>>::new(); rows.len()]; self.columns.len()];
        for (row, levels) in rows.iter().enumerate() {
            for level in *levels {
                let mut before = None;
                for piece in &level.pieces {
                    let among = piece.span.among(&self.columns);
                    let is_heading = levels.iter().all(|level| level.pieces.len() == 1) && levels.len() == 1;
                    let column = match () {
                        () if among.len() > 1 && is_heading => 0,
                        () if among.len() > 1 && !piece.is_value() => among.start,
                        () => piece.span.nearest(&self.columns),
                    };
                    let is_astride = piece.span.covered(&self.columns).len() > 1 && !is_heading;
                    self.has_unsure_names |=
                        piece.is_value() && (is_astride || before.replace(column) == Some(column));
                    placed[column][row].push(piece);
                }
            }
        }
        self.rows = vec![Vec::new(); rows.len()];
        for (at, (column, cells)) in self.columns.iter().zip(&placed).enumerate() {
            // A drawn cell spans two rows where the rule between them leaves out its column.
            let is_spanning = |row: &usize, next: &usize| {
                let top = rows[*row][0].y;
                let bottom = rows[*next][rows[*next].len() - 1].middle();
                let rules = || strokes.rules.between(top, bottom);
                self.columns.get(at + 1).is_some_and(|right| {
                    rules().any(|rule| rule.covers(self.columns[self.columns.len() - 1].middle()))
                        && !rules().any(|rule| rule.covers(column.middle()))
                        && strokes.borders_at(top, column.right, right.left).next().is_some()
                })
            };
            for span in (0..rows.len()).collect::<Vec<_>>().chunk_by(is_spanning) {
                let pieces: Vec<&Piece<'_>> =
                    span.iter().flat_map(|&row| cells[row].iter().copied()).collect();
                // A name holds for each of its rows, while an amount counts once.
                let is_one_name = self.contents[at] != Content::Amounts
                    && pieces.windows(2).all(|pair| {
                        pair[0].phrase.order + 1 == pair[1].phrase.order
                            || pair[1].text.starts_with(char::is_lowercase)
                    });
                for &row in span {
                    self.rows[row].push(text_of(if is_one_name { &pieces } else { &cells[row] }));
                }
            }
        }
    }

    /// Whether columns of amounts have no name or the same one, or a row has other names for them.
    fn lacks_names(&self) -> bool {
        let amounts: Vec<usize> = (1..self.columns.len())
            .filter(|&at| self.contents[at] == Content::Amounts)
            .collect();
        let names: BTreeSet<&String> = amounts
            .iter()
            .map(|&at| &self.names[at])
            .filter(|name| !name.is_empty())
            .collect();
        let has_names = |row: &Vec<String>| {
            let is_name = |cell: &str| {
                (cell.starts_with(char::is_alphabetic)
                    && cell.chars().nth(4).is_some()
                    && !cell.contains(char::is_numeric))
                    || year_of(cell).is_some()
            };
            amounts.len() > 1 && *row != self.names && amounts.iter().all(|&at| is_name(&row[at]))
        };
        names.len() < amounts.len() || self.rows.iter().any(has_names)
    }

    /// The column of another table below which each of its own stands, if they all fit.
    fn places_in(&self, before: &Self) -> Option<Vec<usize>> {
        let shifted = |shift: f32| -> Option<Vec<usize>> {
            let place = |column: &Span| {
                let column = Span {
                    left: column.left + shift,
                    right: column.right + shift,
                };
                (!column.among(&before.columns).is_empty()).then(|| column.nearest(&before.columns))
            };
            self.columns.iter().map(place).collect()
        };
        let fits = |places: &Vec<usize>| {
            let is_alike = |(content, &place): (&Content, &usize)| {
                (*content == Content::Words) == (before.contents[place] == Content::Words)
                    || before.rows.iter().all(|row| row[place].is_empty())
            };
            places.is_sorted_by(|one, next| one < next) && self.contents.iter().zip(places).all(is_alike)
        };
        // Facing pages have other margins, and some programs set the widths for each page.
        let margin = before.columns.first()?.left - self.columns.first()?.left;
        let in_order =
            (self.columns.len() == before.columns.len()).then(|| (0..self.columns.len()).collect());
        [shifted(0.0), shifted(margin), in_order]
            .into_iter()
            .flatten()
            .find(fits)
    }

    /// Takes the names and the columns of another table, if it has no names and its columns fit.
    pub fn continue_from(&mut self, before: &Self) -> bool {
        let Some(places) = self.places_in(before) else {
            return false;
        };
        if !self.names.is_empty() {
            return false;
        }
        for row in &mut self.rows {
            let own = std::mem::replace(row, vec![String::new(); before.columns.len()]);
            for (cell, &place) in own.into_iter().zip(&places) {
                row[place] = cell;
            }
        }
        self.names.clone_from(&before.names);
        self.columns.clone_from(&before.columns);
        self.contents.clone_from(&before.contents);
        self.has_unsure_names |= before.has_unsure_names;
        self.is_continued = true;
        true
    }

    /// Whether a line that is no part of it looks like one of its rows: each cell is in line with a column, and one is an amount.
    pub fn has_row_like(&self, line: &Line<'_>) -> bool {
        let content = |cell: &Cell<'_>| {
            let column = cell.span().nearest(&self.columns);
            self.columns
                .get(column)?
                .is_aligned(cell.span(), 0.3 * line.size)
                .then(|| self.contents[column])
        };
        line.cells.len() > 2
            && 2 * line.cells.len() > self.columns.len()
            && line.cells.iter().all(|cell| content(cell).is_some())
            && line
                .cells
                .iter()
                .any(|cell| cell.is_value() && content(cell) == Some(Content::Amounts))
    }
}

fn text_of(pieces: &[&Piece<'_>]) -> String {
    let mut text = String::new();
    for piece in pieces {
        // A space would make one number of two.
        if text.ends_with(char::is_numeric) && piece.text.starts_with(char::is_numeric) {
            text.push(';');
        }
        push_line(&mut text, &piece.text);
    }
    text
}
