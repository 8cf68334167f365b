//! The paragraphs and tables of the body, a header, a note or a text box. Pure.

use std::mem::take;

use crate::blocks::Block;
use crate::flow::{Cell, Flow};

/// Edges of cells that are closer than this are the same edge.
const EDGE_TWIPS: i32 = 60;

#[derive(Default)]
pub struct Story {
    blocks: Vec<Block>,
    rows: Vec<Vec<Cell>>,
    cells: Vec<Vec<Block>>,
    /// For each cell of a row: its right edge, and whether it continues the cell above.
    edges: Vec<(i32, bool)>,
    pub continues_above: bool,
    /// The edges of the row with the most cells. A merged cell is only wider.
    grid: Vec<i32>,
    /// By column: the row and the place of the last cell that began there.
    above: Vec<(usize, usize)>,
}

impl Story {
    pub fn define_row(&mut self) {
        self.edges.clear();
    }

    pub fn define_cell(&mut self, right_edge: i32) {
        self.edges.push((right_edge, take(&mut self.continues_above)));
    }

    pub fn end_cell(&mut self, flow: &mut Flow) {
        self.cells.push(flow.take_blocks());
    }

    pub fn end_row(&mut self) {
        if self.cells.len() >= self.grid.len() {
            self.grid = self
                .edges
                .iter()
                .take(self.cells.len())
                .map(|(edge, _)| *edge)
                .collect();
        }
        let mut row = Vec::new();
        let mut column = 0;
        let is_merged = self.cells.len() < self.grid.len();
        for (at, blocks) in take(&mut self.cells).into_iter().enumerate() {
            let (edge, continues_above) = self.edges.get(at).copied().unwrap_or_default();
            let end = self
                .grid
                .partition_point(|other| *other <= edge.saturating_add(EDGE_TWIPS));
            let columns = if is_merged {
                end.saturating_sub(column).max(1)
            } else {
                1
            };
            self.above
                .resize(self.above.len().max(column + 1), (usize::MAX, 0));
            let (first_row, place) = self.above[column];
            match self.rows.get_mut(first_row).and_then(|row| row.get_mut(place)) {
                Some(above) if continues_above && blocks.is_empty() => above.rows += 1,
                _ => {
                    self.above[column] = (self.rows.len(), row.len());
                    row.push(Cell {
                        blocks,
                        rows: 1,
                        columns,
                    });
                }
            }
            column += columns;
        }
        self.rows.push(row);
    }

    /// Takes what was written outside of tables. It ends the table before it.
    pub fn settle(&mut self, flow: &mut Flow) {
        if !self.cells.is_empty() {
            self.end_row();
        }
        if !self.rows.is_empty() {
            self.blocks.push(flow.table(take(&mut self.rows)));
            (self.grid, self.above) = Default::default();
        }
        self.blocks.extend(flow.take_blocks());
    }

    pub fn finish(mut self, flow: &mut Flow) -> Vec<Block> {
        self.settle(flow);
        self.blocks
    }
}
