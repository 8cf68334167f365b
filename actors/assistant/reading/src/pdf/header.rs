//! The rows that name a table's columns → one whole name for each column. Pure. Lengths are in type sizes.

use std::collections::BTreeSet;
use std::ops::Range;

use super::cells::{Level, Piece};
use super::frames::Strokes;
use super::geometry::Span;
use super::phrases::names_period;
use super::wrapping::push_line;

const ROWS_MAX: usize = 10;
/// The lines of one name are no further apart.
const WRAP_PITCH_MAX: f32 = 1.4;
/// How far the name of a group is from the middle of its columns.
const CENTRE_SLACK: f32 = 1.0;

/// What most cells of a column hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Content {
    Words,
    Periods,
    Amounts,
}

pub fn contents(levels: &[Level<'_>], columns: &[Span]) -> Vec<Content> {
    let mut counts = vec![[0; 3]; columns.len()];
    for piece in levels
        .iter()
        .flat_map(|level| &level.pieces)
        .filter(|piece| !piece.is_placeholder())
    {
        let kind = usize::from(piece.is_value()) * (2 - usize::from(names_period(&piece.text)));
        counts[piece.span.nearest(columns)][kind] += 1;
    }
    let content = |[words, periods, amounts]: [usize; 3]| match () {
        () if words >= periods + amounts => Content::Words,
        () if periods > amounts => Content::Periods,
        () => Content::Amounts,
    };
    counts.into_iter().map(content).collect()
}

/// What tells a row of names from one of data.
struct Row {
    /// The levels up to its end.
    end: usize,
    /// Whether most of what it has in columns of values are values.
    is_data: bool,
    /// Whether it has other text there.
    has_names: bool,
    /// Whether it has text in the first column, and in another one.
    has_label: bool,
    has_cells: bool,
    /// Whether its first line, and its last one, names groups of columns.
    begins_with_group: bool,
    ends_with_group: bool,
    /// Whether a rule runs below it across the table.
    is_closed: bool,
    /// Whether its label goes on with that above.
    goes_on: bool,
    is_bold: bool,
}

impl Row {
    fn of(
        levels: &[Level<'_>],
        own: Range<usize>,
        columns: &[Span],
        contents: &[Content],
        strokes: &Strokes,
    ) -> Self {
        let pieces = || levels[own.clone()].iter().flat_map(|level| &level.pieces);
        let mut values = 0;
        let mut words = 0;
        for piece in pieces() {
            let column = piece.span.nearest(columns);
            let is_value =
                piece.is_value() && (contents[column] == Content::Periods || !names_period(&piece.text));
            let is_unit = own.start > 0 && piece.text.starts_with('(') && piece.text.ends_with(')');
            match contents[column] {
                Content::Words => {}
                _ if (is_value && !is_unit) || (own.start > 0 && piece.is_placeholder()) => values += 1,
                _ => words += 1,
            }
        }
        let is_label = |piece: &Piece<'_>| piece.span.nearest(columns) == 0;
        let last = &levels[own.end - 1];
        let bottom = levels.get(own.end).map_or(last.y, Level::middle);
        let with_values = contents
            .iter()
            .skip(1)
            .filter(|content| **content != Content::Words)
            .count();
        let has_group = |level: &Level<'_>, with: &[Level<'_>]| {
            let names = || {
                with.iter()
                    .flat_map(|level| &level.pieces)
                    .filter(|piece| !is_label(piece))
            };
            let named: BTreeSet<usize> = names().map(|name| name.span.nearest(columns)).collect();
            let is_sparse = (1..=with_values / 2).contains(&named.len())
                && names().all(|name| !name.is_value() || names_period(&name.text));
            let is_wide = |piece: &Piece<'_>| {
                !is_label(piece)
                    && (piece.span.covered(columns).len() > 1
                        || boxed(piece, level, columns, strokes).len() > 1)
            };
            is_sparse || (level.pieces.iter().any(is_wide) && 3 * level.pieces.len() <= 2 * columns.len())
        };
        let ends = [columns[0].middle(), columns[columns.len() - 1].middle()];
        Self {
            end: own.end,
            is_data: values > 0 && values >= words,
            has_names: words > 0,
            has_label: pieces().any(is_label),
            has_cells: !pieces().all(is_label),
            begins_with_group: own.len() > 1 && has_group(&levels[own.start], &levels[own.start..=own.start]),
            ends_with_group: has_group(last, &levels[own.clone()]),
            is_closed: strokes
                .rules
                .between(last.y, bottom)
                .any(|rule| ends.iter().all(|&x| rule.covers(x))),
            goes_on: pieces().find(|piece| is_label(piece)).is_some_and(|label| {
                label
                    .text
                    .starts_with(|first: char| first.is_lowercase() || first == '(')
            }),
            is_bold: pieces().all(|piece| piece.phrase.is_bold),
        }
    }
}

/// How many levels the header has. `columns` and `contents` are those of the rows with values.
pub fn depth(levels: &[Level<'_>], columns: &[Span], contents: &[Content], strokes: &Strokes) -> usize {
    let mut rows: Vec<Row> = Vec::new();
    for row in levels
        .chunk_by(|one, next| one.row == next.row)
        .take(ROWS_MAX + 2)
    {
        let start = rows.last().map_or(0, |row| row.end);
        rows.push(Row::of(
            levels,
            start..start + row.len(),
            columns,
            contents,
            strokes,
        ));
    }
    let has_values = contents.iter().any(|content| *content != Content::Words);
    let mut taken = 0;
    for (at, row) in rows.iter().enumerate().take(rows.len() - 1) {
        let above = &rows[..at];
        let below = &rows[at + 1..];
        let is_open = !above.iter().any(|row| row.is_closed);
        let is_below_group = above.last().is_some_and(|row| row.ends_with_group);
        // Numbers name columns where the page sets them apart from the rows.
        let is_bolder = row.is_bold
            && below
                .iter()
                .find(|row| row.has_cells)
                .is_some_and(|row| !row.is_bold);
        let lacks_label = !row.has_label && below.iter().all(|row| row.has_label);
        let is_ruled_off = row.is_closed && below.len() > 1 && below.iter().take(2).all(|row| !row.is_closed);
        let is_set_apart = if is_below_group || (at == 0 && row.begins_with_group) {
            lacks_label || is_bolder || is_ruled_off
        } else {
            is_open && lacks_label && (row.is_closed || is_bolder)
        };
        if row.is_data && !is_set_apart {
            break;
        }
        let mut rest = rows[at..rows.len() - 1].iter().take_while(|row| !row.is_data);
        let is_above_rule = is_open && rest.any(|row| row.is_closed) && (has_values || at < 3);
        let is_first_label = !above.iter().any(|row| row.has_label);
        let is_name = match () {
            () if at == 0 || is_above_rule => true,
            () if !row.has_cells => false,
            () if is_below_group => true,
            () if !has_values => false,
            () => {
                (!row.has_label && (is_open || row.has_names))
                    || (is_open && (is_first_label || row.goes_on))
                    || (is_bolder && is_open)
            }
        };
        if is_name {
            taken = row.end;
        } else if row.has_cells || !is_open {
            break;
        }
    }
    taken
}

/// The columns between the borders on both sides of a text; none if it has no border within the table.
fn boxed(piece: &Piece<'_>, level: &Level<'_>, columns: &[Span], strokes: &Strokes) -> Range<usize> {
    let first = columns[0].middle();
    let last = columns[columns.len() - 1].middle();
    let middle = piece.span.middle();
    let left = strokes.borders_at(level.middle(), first, middle).last();
    let right = strokes.borders_at(level.middle(), middle, last).next();
    match (left, right) {
        (None, None) => 0..0,
        _ => Span {
            left: left.unwrap_or(f32::MIN),
            right: right.unwrap_or(f32::MAX),
        }
        .covered(columns),
    }
}

/// The names, while they are made from the lowest level up.
pub struct Names<'a> {
    pub names: Vec<String>,
    /// Whether a text may stand for other columns than those it was given.
    pub is_unsure: bool,
    columns: &'a [Span],
    strokes: &'a Strokes,
    /// The highest text of each column so far, and the columns that it names.
    highest: Vec<Option<(&'a Piece<'a>, Range<usize>)>>,
}

impl<'a> Names<'a> {
    pub fn of(header: &'a [Level<'a>], columns: &'a [Span], strokes: &'a Strokes) -> Self {
        let mut made = Self {
            names: vec![String::new(); columns.len()],
            is_unsure: false,
            columns,
            strokes,
            highest: vec![None; columns.len()],
        };
        for level in header.iter().rev() {
            let mut spans = Vec::<Range<usize>>::new();
            let repeated = made.repeated(level);
            for (at, piece) in level.pieces.iter().enumerate() {
                let next = level.pieces.get(at + 1).map(|next| next.span.nearest(columns));
                let free = spans.last().map_or(0, |span| span.end)..next.unwrap_or(columns.len());
                let block = repeated
                    .iter()
                    .find(|block| block.contains(&piece.span.nearest(columns)));
                let span = made.drawn(piece, level).or(block.cloned());
                spans.push(span.unwrap_or_else(|| made.guessed(piece, level, free)));
            }
            for (piece, span) in level.pieces.iter().zip(spans).rev() {
                for column in span.clone() {
                    let below = std::mem::replace(&mut made.names[column], piece.text.clone());
                    if !below.is_empty() {
                        push_line(&mut made.names[column], &below);
                    }
                    made.highest[column] = Some((piece, span.clone()));
                }
            }
        }
        made
    }

    /// The rule between a text and the names below it.
    fn rule_below(&self, piece: &Piece<'_>) -> Option<Span> {
        let (below, _) = self.highest[piece.span.nearest(self.columns)].as_ref()?;
        let rules = self
            .strokes
            .rules
            .between(piece.phrase.y, below.phrase.y - 0.5 * below.phrase.size);
        rules
            .map(|rule| Span {
                left: rule.from,
                right: rule.to,
            })
            .find(|rule| {
                rule.overlap(piece.span) > 0.0
                    && rule.right - rule.left > piece.span.right - piece.span.left + 2.0
            })
    }

    /// The columns of a text that has a drawn cell, or a rule below it, to itself.
    fn drawn(&self, piece: &Piece<'_>, level: &Level<'_>) -> Option<Range<usize>> {
        let columns = self.columns;
        let is_its_own = |span: &Range<usize>| {
            let within = level
                .pieces
                .iter()
                .filter(|other| span.contains(&other.span.nearest(columns)));
            within.count() == 1 && (span.start > 0 || piece.span.nearest(columns) == 0)
        };
        let cell = boxed(piece, level, columns, self.strokes);
        let rule = self.rule_below(piece);
        let mut ruled = rule.map(|rule| rule.covered(columns)).unwrap_or_default();
        if !cell.is_empty() {
            ruled = ruled.start.max(cell.start)..ruled.end.min(cell.end);
        }
        // Borders may be drawn only around groups of columns.
        let is_merged = |cell: &Range<usize>| {
            let left = columns[cell.start];
            let right = columns[cell.end - 1];
            let mut below = self.highest[cell.clone()].iter().flatten();
            below.any(|(below, _)| {
                self.strokes
                    .borders_at(below.phrase.y, left.right, right.left)
                    .next()
                    .is_some()
            }) || (left.with(right).middle() - piece.span.middle()).abs() < CENTRE_SLACK * level.size
        };
        match () {
            () if cell.len() == 1 => Some(cell),
            () if is_its_own(&ruled) => Some(ruled),
            () => Some(cell).filter(|cell| is_its_own(cell) && is_merged(cell)),
        }
    }

    /// The groups of columns in which the names so far repeat, if a level has one text for each.
    fn repeated(&self, level: &Level<'_>) -> Vec<Range<usize>> {
        let names = &self.names;
        let Some(first) =
            (0..names.len()).find(|&at| !names[at].is_empty() && names[at + 1..].contains(&names[at]))
        else {
            return Vec::new();
        };
        let starts: Vec<usize> = (first..names.len())
            .filter(|&at| names[at] == names[first])
            .collect();
        let mut blocks: Vec<Range<usize>> = starts.windows(2).map(|pair| pair[0]..pair[1]).collect();
        let last = starts[starts.len() - 1];
        let known = names[last..]
            .iter()
            .take_while(|name| names[first..last].contains(name));
        blocks.push(last..last + known.count());
        let has_one = |block: &Range<usize>| {
            let within = level
                .pieces
                .iter()
                .filter(|piece| block.contains(&piece.span.nearest(self.columns)));
            within.count() == 1 && block.len() == blocks[0].len()
        };
        if blocks.iter().all(has_one) {
            blocks
        } else {
            Vec::new()
        }
    }

    /// The columns of a text by its place alone. `free`: those that its neighbours leave.
    fn guessed(&mut self, piece: &Piece<'_>, level: &Level<'_>, free: Range<usize>) -> Range<usize> {
        let columns = self.columns;
        let size = level.size;
        let nearest = piece.span.nearest(columns);
        let among = piece.span.among(columns);
        let own = among.start.max(free.start)..among.end.min(free.end);
        let Some((below, named)) = self.highest[nearest].clone() else {
            let covered = piece.span.covered(columns);
            return if covered.len() > 1 {
                covered
            } else {
                nearest..nearest + 1
            };
        };
        let is_close = piece.span.is_aligned(below.span, 0.5 * size)
            && below.phrase.y - level.y < WRAP_PITCH_MAX * size
            && self.rule_below(piece).is_none();
        let is_within = !own.is_empty() && named.start <= own.start && own.end <= named.end;
        let goes_on = piece.phrase.order + 1 == below.phrase.order
            || !below
                .text
                .starts_with(|first: char| first.is_uppercase() || first.is_numeric());
        if nearest == 0 || (is_close && goes_on && (is_within || piece.span.covered(columns).len() < 2)) {
            return named;
        }
        // A group has whole groups and named columns below it.
        let is_edge = |at: usize, edge: usize| {
            self.highest[at]
                .as_ref()
                .is_some_and(|(_, named)| named.start == edge || named.end == edge)
        };
        let starts = (free.start.max(1)..=own.start.min(nearest)).filter(|&start| is_edge(start, start));
        let ends = (own.end.max(nearest + 1)..=free.end).filter(|&end| is_edge(end - 1, end));
        let is_centred = |span: &Range<usize>| {
            // Amounts stand at the right of their cells.
            let lefts = [columns[span.start].left, columns[span.start - 1].right];
            let right = columns[span.end - 1].right;
            let middle = piece.span.middle();
            (lefts[1].midpoint(right) - CENTRE_SLACK * size..lefts[0].midpoint(right) + CENTRE_SLACK * size)
                .contains(&middle)
        };
        let spans = starts.flat_map(|start| ends.clone().map(move |end| start..end));
        let centred: Vec<Range<usize>> = spans
            .filter(|span| span.len() > named.len() && is_centred(span))
            .collect();
        match centred.iter().max_by_key(|span| span.len()) {
            Some(widest) if !(is_close && is_within) => {
                self.is_unsure |= is_within || centred.len() > 1;
                widest.clone()
            }
            None if is_within => named,
            _ => {
                self.is_unsure = true;
                if is_within || own.is_empty() { named } else { own }
            }
        }
    }
}
