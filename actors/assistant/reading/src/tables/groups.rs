//! Columns that name a group only in its first row. Pure.
//!
//! Such columns are the first of a table, name a group before each row, and name each group once. Optional remarks stand further to
//! the right, or repeat, or leave the first rows empty.

use std::borrow::Cow;
use std::collections::HashSet;

use super::rows::Row;

/// Levels of groups.
const COLUMNS_MAX: usize = 4;
/// With fewer groups or fewer rows without a name, the names are rather missing.
const GROUPS_MIN: usize = 2;
const UNNAMED_MIN: usize = 2;

/// How many of the first columns name groups. `may_name`: whether the type of a column allows that.
pub fn columns(
    rows: &[Row<'_>],
    is_total: impl Fn(&Row<'_>) -> bool,
    may_name: impl Fn(usize) -> bool,
) -> usize {
    let names_groups = |column: &usize| may_name(*column) && names_groups(rows, *column, &is_total);
    (0..COLUMNS_MAX).take_while(names_groups).count()
}

fn names_groups(rows: &[Row<'_>], column: usize, is_total: impl Fn(&Row<'_>) -> bool) -> bool {
    let mut known = HashSet::new();
    let mut name = None;
    let mut current = None;
    let mut is_below_name = false;
    let mut groups = 0;
    let mut unnamed = 0;
    let mut all = 0;
    for row in rows {
        if (0..column).any(|outer| !is_empty(row, outer)) {
            known = HashSet::new();
            name = None;
            current = None;
        }
        let own = row.cells.get(column).filter(|cell| !cell.is_empty());
        // A heading, or a total above its rows, may have the name.
        name = own.or(name);
        if is_total(row) || (column + 1..row.cells.len()).all(|inner| is_empty(row, inner)) {
            continue;
        }
        // A new page may repeat the name of the current group.
        let is_repeated = if name == current {
            own.is_some() && is_below_name
        } else {
            !known.insert(name)
        };
        if name.is_none() || is_repeated {
            return false;
        }
        groups += usize::from(name != current);
        current = name;
        is_below_name = own.is_some();
        unnamed += usize::from(own.is_none());
        all += 1;
    }
    groups >= GROUPS_MIN && unnamed >= UNNAMED_MIN && 3 * unnamed >= all
}

fn is_empty(row: &Row<'_>, column: usize) -> bool {
    row.cells.get(column).is_none_or(|cell| cell.is_empty())
}

/// The names of the current groups, from the outermost.
pub struct Names<'a>(Vec<Cow<'a, str>>);

impl<'a> Names<'a> {
    pub fn new(columns: usize) -> Self {
        Self(vec![Cow::Borrowed(""); columns])
    }

    /// Writes the names into the next row. Returns whether the row has anything but names.
    pub fn fill(&mut self, cells: &mut [Cow<'a, str>]) -> bool {
        let mut is_new = false;
        for (name, cell) in self.0.iter_mut().zip(&mut *cells) {
            is_new |= !cell.is_empty();
            if is_new {
                name.clone_from(cell)
            } else {
                cell.clone_from(name)
            }
        }
        self.0.is_empty() || cells.iter().skip(self.0.len()).any(|cell| !cell.is_empty())
    }
}
