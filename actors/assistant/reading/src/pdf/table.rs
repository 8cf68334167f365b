//! Lines → tables, whether or not the page draws their borders. Pure. Lengths are in type sizes.

use std::ops::Range;

use super::cells::COLUMNS_MAX;
use super::frames::{self, Strokes};
use super::grid::Grid;
use super::lines::{Cell, Line};

/// The lines of a cell are no further apart, …
const WRAP_PITCH_MAX: f32 = 1.7;
/// … nor rows, or rows whose cells are aligned.
const ROW_PITCH_MAX: f32 = 2.8;
const ALIGNED_PITCH_MAX: f32 = 5.0;
/// A pitch below this share of another is closer.
const CLOSER: f32 = 0.94;
/// Lines with one cell between two rows.
const LONE_LINES_MAX: usize = 12;
/// The widest space in justified text.
const SPACE_MAX: f32 = 2.5;
/// A title is so much larger than the names below it.
const TITLE_SIZE_MIN: f32 = 1.25;
/// The lines around a table that may be rows which it lacks.
const NEAR_LINES_MAX: usize = 3;
/// Lines of running text side by side from which they are columns of the page.
const PROSE_LINES_MIN: usize = 5;

pub struct Table {
    /// The lines that it takes.
    pub lines: Range<usize>,
    pub grid: Grid,
}

/// The tables among lines. `open`: the table that ended the page before, of which a single row may be left.
pub fn find(lines: &[Line<'_>], strokes: &Strokes, open: Option<&Grid>) -> Vec<Table> {
    let ties = frames::ties(lines, strokes);
    let is_tied = |at: usize| ties.get(at) == Some(&true);
    let mut tables = Vec::<Table>::new();
    let mut at = 0;
    let mut free = 0;
    while at < lines.len() {
        let mut last = at;
        while let Some(next) = if is_tied(last + 1) {
            Some(last + 1)
        } else {
            next_row(lines, last).filter(|&next| !is_frame_edge(lines, last, next, &ties, strokes))
        } {
            last = next;
        }
        let core = without_texts(lines, at..last + 1, &ties, strokes);
        let is_rest = || {
            free == 0 && at < NEAR_LINES_MAX && open.is_some_and(|open| open.has_row_like(&lines[core.start]))
        };
        if core.len() > 1 || (core.len() == 1 && is_rest()) {
            let table = table(lines, free, core, strokes);
            last = last.max(table.lines.end - 1);
            free = table.lines.end;
            tables.push(table);
        }
        at = last + 1;
    }
    for at in 0..tables.len() {
        let next = tables.get(at + 1).map_or(lines.len(), |next| next.lines.start);
        let Table { lines: own, grid } = &mut tables[at];
        grid.has_unsure_extent = lines[own.end..next]
            .iter()
            .take(NEAR_LINES_MAX)
            .any(|line| grid.has_row_like(line));
    }
    tables
}

/// Whether a frame begins or ends between two rows, and what stands outside is a caption, a note or another table.
fn is_frame_edge(lines: &[Line<'_>], last: usize, next: usize, ties: &[bool], strokes: &Strokes) -> bool {
    let above = &lines[last];
    let below = &lines[next];
    let is_tied = |at: usize| ties.get(at) == Some(&true);
    if is_tied(last) {
        let is_closed = above.has_amounts() && strokes.above(lines, last + 1).next().is_some();
        let is_in_line = |cell: &Cell<'_>| {
            cell.is_value()
                && above
                    .cells
                    .iter()
                    .any(|other| other.is_value() && other.overlaps(cell))
        };
        let is_row =
            below.has_amounts() && below.cells.iter().skip(1).any(is_in_line) && !spans(below, above);
        return is_closed && !is_row && (is_tied(next + 1) || below.cells.len() < above.cells.len());
    }
    if below.has_amounts() {
        return false;
    }
    let is_caption = spans(above, below)
        || above.cells.len() < below.cells.len()
        || above.cells[above.cells.len() - 1].phrases[0].is_prose();
    is_tied(next + 1) && (is_caption || (last + 1 < next && !is_tied(last + 2)))
}

/// Leaves out the title and the notes that share a frame with a table, and short lines above its names.
fn without_texts(lines: &[Line<'_>], run: Range<usize>, ties: &[bool], strokes: &Strokes) -> Range<usize> {
    let is_row = |at: &usize| (2..=COLUMNS_MAX).contains(&lines[*at].cells.len());
    let Some(mut first) = run.clone().find(is_row) else {
        return run.start..run.start;
    };
    let Some(mut last) = run.clone().rfind(is_row) else {
        return run.start..run.start;
    };
    let rows = &lines[first..=last];
    let left = rows.iter().map(Line::left).fold(f32::MAX, f32::min);
    let right = rows.iter().map(Line::right).fold(f32::MIN, f32::max);
    let is_label = |line: &Line<'_>| line.left() < left + 2.0 * line.size;
    let widest = rows.iter().map(|line| line.cells.len()).max().unwrap_or_default();
    let full = (first..last)
        .find(|&at| 3 * lines[at].cells.len() >= 2 * widest)
        .unwrap_or(first);
    let is_names = is_label(&lines[full])
        && !lines[full].has_amounts()
        && lines[full].text().starts_with(char::is_uppercase);
    if let Some(text) = (first..full)
        .rfind(|&at| is_label(&lines[at]))
        .filter(|&text| is_names && !ties[text + 1])
    {
        return text + 1..last + 1;
    }
    let is_cell = |at: usize| strokes.divide(&lines[at], left, right);
    // The name of a group has no rule across the table below it, as a title has.
    let is_name = |at: usize| {
        let is_closed = strokes.above(lines, at + 1).any(|rule| rule.from < left + 1.0);
        !is_closed && (!is_label(&lines[at]) || lines[at].right() < lines[last].cells[1].left)
    };
    let size_max = TITLE_SIZE_MIN * lines[first].size;
    while first > run.start && lines[first - 1].size < size_max && (is_cell(first - 1) || is_name(first - 1))
    {
        first -= 1;
    }
    while last + 1 < run.end && is_cell(last + 1) {
        last += 1;
    }
    first..last + 1
}

/// The next line with several cells, if it is of the same table.
fn next_row(lines: &[Line<'_>], at: usize) -> Option<usize> {
    let row = lines
        .get(at)
        .filter(|row| (2..=COLUMNS_MAX).contains(&row.cells.len()))?;
    let mut below = lines.iter().enumerate().skip(at + 1).take(LONE_LINES_MAX + 1);
    let (end, next) = below.find(|(_, line)| (2..=COLUMNS_MAX).contains(&line.cells.len()))?;
    let pitches = lines[at..=end]
        .windows(2)
        .map(|pair| pair[1].pitch_from(&pair[0]));
    let widest = pitches.clone().fold(0.0, f32::max);
    let between = &lines[at + 1..end];
    // Short paragraphs between two tables.
    let apart: Vec<f32> = pitches.filter(|pitch| *pitch > WRAP_PITCH_MAX).collect();
    let has_sentence = between
        .iter()
        .flat_map(Line::phrases)
        .any(|phrase| phrase.text.ends_with('.'));
    if (apart.len() > 1 && has_sentence)
        || (apart.len() > 2 && apart.iter().any(|pitch| *pitch < CLOSER * widest))
    {
        return None;
    }
    let is_heading = |line: &Line<'_>| line.size > 1.1 * row.size.min(next.size);
    // An indented note on a row may run across the columns.
    let is_text = |line: &Line<'_>| {
        spans(line, row)
            && spans(line, next)
            && (row.cells.len() < 3
                || row.cells.len() != next.cells.len()
                || line.left() < row.left() + row.size)
    };
    if between.iter().any(|line| is_text(line) || is_heading(line)) {
        return None;
    }
    let is_aligned = |cell: &&Cell<'_>| {
        row.cells
            .iter()
            .any(|above| above.span().is_aligned(cell.span(), 0.3 * row.size))
    };
    let aligned = next.cells.iter().filter(is_aligned).count();
    let is_crossing = spans(row, next) || spans(next, row);
    // Words above values are the names of a table's columns.
    let has_values = |line: &Line<'_>| line.cells.iter().any(Cell::is_value);
    let is_header = has_values(row) && !has_values(next) && lines.get(end + 1).is_some_and(has_values);
    // The header and the footer of the page.
    let is_page_header =
        at == 0 && aligned < row.cells.len() && (has_values(row) || row.cells.len() != next.cells.len());
    if (is_page_header && is_apart(lines, at, end, end + 1))
        || (end + 1 == lines.len() && is_apart(lines, end, at, at.wrapping_sub(1)))
    {
        return None;
    }
    let pitch_max = match () {
        () if is_header && (aligned < next.cells.len() || !between.is_empty()) => WRAP_PITCH_MAX,
        () if aligned == next.cells.len() && between.is_empty() && !is_header => ALIGNED_PITCH_MAX,
        () if is_crossing && aligned == 0 => WRAP_PITCH_MAX,
        () if has_values(next)
            && !is_crossing
            && between.is_empty()
            && row.cells.len() == next.cells.len() =>
        {
            ALIGNED_PITCH_MAX
        }
        () => ROW_PITCH_MAX,
    };
    // Wide spaces in running text meet by chance.
    let is_tight = |line: &Line<'_>| {
        line.cells
            .windows(2)
            .all(|pair| pair[1].left - pair[0].right < SPACE_MAX * line.size)
    };
    let is_chance = is_crossing && [row, next].iter().all(|line| is_tight(line) && !has_values(line));
    (widest < pitch_max && !is_chance).then_some(end)
}

/// Whether the line at an end of the page differs from the row beside it: in its type, its turn in drawing, or its distance.
fn is_apart(lines: &[Line<'_>], outer: usize, row: usize, inner: usize) -> bool {
    let pitch = |one: usize, other: usize| lines[one.max(other)].pitch_from(&lines[one.min(other)]);
    let order = |at: usize| lines[at].phrases().map(|phrase| phrase.order).min();
    lines[outer].size < 0.9 * lines[row].size
        || ((outer < row) != (order(outer) < order(row)) && pitch(outer, row) > WRAP_PITCH_MAX)
        || (inner < lines.len()
            && outer.abs_diff(row) == 1
            && pitch(outer, row) > (2.0 * pitch(row, inner)).max(ROW_PITCH_MAX))
}

/// Whether a cell of one line reaches over two cells of another.
fn spans(line: &Line<'_>, other: &Line<'_>) -> bool {
    let is_wide = |cell: &Cell<'_>| {
        other
            .cells
            .iter()
            .filter(|other| other.overlaps(cell))
            .nth(1)
            .is_some()
    };
    line.cells.iter().any(is_wide)
}

/// The table of these lines, with the wrapped lines before its first row, from `free` on, and behind its last.
fn table(all: &[Line<'_>], free: usize, core: Range<usize>, strokes: &Strokes) -> Table {
    let mut joins = joins(&all[core.clone()], strokes);
    let is_drawn = join_drawn_rows(&all[core.clone()], strokes, &mut joins);
    let pitch = |at: usize| all[at].pitch_from(&all[at - 1]);
    let starts = (core.start + 1..core.end).filter(|at| !joins[at - core.start]);
    let row_pitch = starts.map(pitch).fold(WRAP_PITCH_MAX / CLOSER, f32::min);
    let is_prose = !is_drawn && is_prose(&all[core.clone()]);
    let wraps = |lone: &Line<'_>, row: &Line<'_>, at: usize| {
        let is_of = |cell: &Cell<'_>| {
            (is_prose || !cell.is_value()) && cell.span().is_aligned(lone.cells[0].span(), 0.06 * row.size)
        };
        lone.cells.len() == 1
            && row.cells.iter().any(is_of)
            && !spans(lone, row)
            && (0.7 * row.size..1.1 * row.size).contains(&lone.size)
            && strokes.above(all, at).next().is_none()
            && pitch(at) < WRAP_PITCH_MAX
            && (is_prose || pitch(at) < CLOSER * row_pitch || is_drawn_within(&all[at], &all[at - 1]))
    };
    let mut lines = core.clone();
    while lines.start > free && wraps(&all[lines.start - 1], &all[core.start], lines.start) {
        lines.start -= 1;
        joins.insert(1, true);
    }
    while all
        .get(lines.end)
        .is_some_and(|line| wraps(line, &all[core.end - 1], lines.end))
    {
        lines.end += 1;
        joins.push(true);
    }
    if is_prose {
        joins.fill(true);
    }
    while lines.start > free && is_group(all, lines.clone(), strokes) {
        lines.start -= 1;
        joins.insert(0, false);
    }
    let mut grid = Grid::of(&all[lines.clone()], &joins, strokes);
    // Names that were left above the table.
    grid.has_unsure_names |= lines.start > 0 && grid.has_amounts() && {
        let above = &all[lines.start - 1];
        let is_closed = strokes.above(all, lines.start).next().is_some() && !grid.names.is_empty();
        above.cells.len() > 1
            && pitch(lines.start) < ROW_PITCH_MAX
            && above.size > 0.9 * all[lines.start].size
            && !is_closed
    };
    Table { lines, grid }
}

/// Whether the line above a table names a group of its columns: a rule of its own leaves out the first column.
fn is_group(all: &[Line<'_>], table: Range<usize>, strokes: &Strokes) -> bool {
    let line = &all[table.start - 1];
    let first = &all[table.start];
    let Some(row) = all[table.clone()].iter().rfind(|row| row.cells.len() > 1) else {
        return false;
    };
    let mut rules = strokes.above(all, table.start).peekable();
    line.left() > row.cells[0].right
        && !strokes.divide(first, row.left(), row.right())
        && !first.has_amounts()
        && first.pitch_from(line) < ROW_PITCH_MAX
        && rules.peek().is_some()
        && rules.all(|rule| rule.from > row.cells[0].right)
}

/// Makes one row of the lines between two rules, if the table draws its cells; whether it does. Rules may also part groups of rows.
fn join_drawn_rows(lines: &[Line<'_>], strokes: &Strokes, joins: &mut [bool]) -> bool {
    let ruled = (1..lines.len()).filter(|&at| strokes.above(lines, at).next().is_some());
    let edges: Vec<usize> = [0].into_iter().chain(ruled).chain([lines.len()]).collect();
    let is_divided =
        |line: &&Line<'_>| strokes.divide(line, line.left() - line.size, line.right() + line.size);
    if edges.len() < 3
        || 2 * lines.iter().filter(is_divided).count()
            < lines.iter().filter(|line| line.cells.len() > 1).count()
    {
        return false;
    }
    for band in edges.windows(2) {
        let within = &lines[band[0]..band[1]];
        let with_values = within.iter().filter(|line| line.has_amounts()).count();
        let is_whole_row = |line: &Line<'_>| {
            line.cells.len() >= within[0].cells.len().max(3)
                && !line
                    .phrases()
                    .any(|phrase| phrase.text.starts_with(char::is_lowercase))
        };
        let is_one_row = (with_values == 1 || edges.len() > 3) && !within[1..].iter().any(is_whole_row);
        if with_values <= 1 && (band[0] == 0 || is_one_row) {
            joins[band[0] + 1..band[1]].fill(true);
        }
    }
    true
}

/// Whether the lines are columns of running text that were drawn line by line.
fn is_prose(lines: &[Line<'_>]) -> bool {
    let phrases = || lines.iter().flat_map(Line::phrases);
    let goes_on = |line: &&Line<'_>| {
        line.phrases()
            .all(|phrase| phrase.text.starts_with(char::is_lowercase))
    };
    lines.len() >= PROSE_LINES_MIN
        && 4 * phrases().filter(|phrase| phrase.is_prose()).count() > 3 * phrases().count()
        && 3 * lines
            .iter()
            .filter(|line| line.cells.len() > 1)
            .filter(goes_on)
            .count()
            > lines.len()
}

/// For each line, whether it is of the same row as the line above.
fn joins(lines: &[Line<'_>], strokes: &Strokes) -> Vec<bool> {
    let pitch = |at: usize| lines[at].pitch_from(&lines[at - 1]);
    let is_ruled = |at: usize| strokes.above(lines, at).next().is_some();
    let is_within = |at: usize| is_drawn_within(&lines[at], &lines[at - 1]);
    let is_drawn_by_columns = lines.len() > 2 && (1..lines.len()).all(is_within);
    let mut joins = vec![false; lines.len()];
    let mut above = 0;
    let mut row = 0;
    for below in (1..lines.len()).filter(|&at| lines[at].cells.len() > 1) {
        let gaps = above + 1..=below;
        let widest = gaps.clone().map(pitch).fold(0.0, f32::max);
        let has_rule = gaps.clone().any(is_ruled);
        let is_even = gaps.clone().all(|at| pitch(at) > CLOSER * widest);
        for at in gaps {
            let line = &lines[at];
            let before = &lines[at - 1];
            // The rest of a cell is drawn directly after its beginning, and after the cells to its left.
            let is_wrapped = |one: &Cell<'_>, rest: &Cell<'_>| {
                !is_drawn_by_columns
                    && one.phrases[0].order + 1 == rest.phrases[0].order
                    && line.phrases().any(|phrase| phrase.order < one.phrases[0].order)
            };
            let is_second_value = |cell: &Cell<'_>| {
                cell.is_value()
                    && lines[row.max(above)..at]
                        .iter()
                        .flat_map(|line| &line.cells)
                        .any(|other| other.overlaps(cell) && other.is_value() && !is_wrapped(other, cell))
            };
            let is_indented = line.left() > lines[above].left() + line.size;
            let goes_on = line
                .phrases()
                .all(|phrase| phrase.text.starts_with(char::is_lowercase));
            let is_part =
                line.cells.len() < lines[above].cells.len() && !line.cells.iter().any(Cell::is_value);
            let is_closer =
                |other: usize| (1..lines.len()).contains(&other) && pitch(at) < CLOSER * pitch(other);
            joins[at] = match () {
                () if is_ruled(at)
                    || pitch(at) > WRAP_PITCH_MAX
                    || line.cells.iter().any(is_second_value) =>
                {
                    false
                }
                () if line.cells.len() == 1 && spans(line, &lines[above]) => false,
                () if !is_drawn_by_columns
                    && (is_within(at)
                        || line
                            .cells
                            .iter()
                            .any(|cell| before.cells.iter().any(|one| is_wrapped(one, cell)))) =>
                {
                    true
                }
                () if has_rule => true,
                () if !is_even => pitch(at) <= CLOSER * widest,
                () if at < below => {
                    is_indented || (goes_on && before.phrases().any(|phrase| phrase.is_prose()))
                }
                // The first line of a cell whose row stands at its last one.
                () if at > above + 1 => {
                    row > above
                        && line.cells.iter().any(|cell| {
                            cell.text().starts_with(char::is_lowercase)
                                && before.cells.iter().any(|first| first.overlaps(cell))
                        })
                }
                () => is_part && is_closer(at + 1) && (at == 1 || is_closer(at - 1)),
            };
            if !joins[at] {
                row = at;
            }
        }
        above = below;
    }
    joins
}

/// Whether a line is drawn before the line above is finished, as that of a wrapped cell is.
fn is_drawn_within(line: &Line<'_>, above: &Line<'_>) -> bool {
    let orders = || above.phrases().map(|phrase| phrase.order);
    let first = line.phrases().map(|phrase| phrase.order).min();
    orders().min() < first && first < orders().max()
}
