//! The lines that a page draws around and within its tables. Pure. Lengths are in type sizes.

use std::ops::Range;

use super::geometry::{Point, Rule, Rules};
use super::lines::{Cell, Line};

/// A rule of a table is no further from its text, unless borders lead to it.
const MARGIN_MAX: f32 = 2.5;
/// The rows between two rules are no further apart.
const PITCH_MAX: f32 = 5.0;
/// The lines of text between two rules.
const BAND_LINES_MAX: usize = 200;

/// The strokes of a page; those that continue each other are one.
pub struct Strokes {
    /// Horizontal.
    pub rules: Rules,
    /// Vertical.
    pub borders: Rules,
}

impl Strokes {
    pub fn among(lines: impl Iterator<Item = [Point; 2]> + Clone) -> Self {
        Self {
            rules: Rules::among(lines.clone()).joined(),
            borders: Rules::among(lines.map(|line| line.map(|(x, y)| (y, x)))).joined(),
        }
    }

    /// The places of the borders at a height, from the left.
    pub fn borders_at(&self, y: f32, left: f32, right: f32) -> impl Iterator<Item = f32> {
        let borders = self.borders.between(left, right);
        borders
            .filter(move |border| border.covers(y))
            .map(|border| border.at)
    }

    /// Whether a border runs through a line of text, well within these ends.
    pub fn divide(&self, line: &Line<'_>, left: f32, right: f32) -> bool {
        let mut borders = self.borders_at(line.top - 0.3 * line.size, left + line.size, right - line.size);
        borders.next().is_some()
    }

    /// The rules above a line of text, or below the last one. An underline ends with its text, and is none.
    pub fn above<'a>(&'a self, lines: &'a [Line<'_>], at: usize) -> impl Iterator<Item = &'a Rule> {
        let above = at.checked_sub(1).map(|above| &lines[above]);
        let below = lines.get(at);
        let top = above.map_or(f32::MIN, |above| above.bottom);
        let bottom = below.map_or(f32::MAX, |below| below.top - 0.5 * below.size);
        let is_underline = move |rule: &Rule| {
            above.is_some_and(|above| {
                let is_of = |cell: &Cell<'_>| cell.left - 1.0 < rule.from && rule.to < cell.right + 1.0;
                rule.at < above.bottom + 0.25 * above.size && above.cells.iter().any(is_of)
            })
        };
        self.rules.between(top, bottom).filter(move |rule| {
            let mut near = below.iter().chain(&above);
            !is_underline(rule) && near.any(|line| rule.from < line.right() && line.left() < rule.to)
        })
    }
}

/// The lines between two rules that end alike.
struct Band {
    lines: Range<usize>,
    left: f32,
    right: f32,
    /// Whether borders divide it into cells.
    is_divided: bool,
}

/// For each line, whether strokes make it a part of the same table as the line above.
pub fn ties(lines: &[Line<'_>], strokes: &Strokes) -> Vec<bool> {
    let mut ties = vec![false; lines.len()];
    let rules: Vec<Vec<&Rule>> = (0..=lines.len())
        .map(|at| strokes.above(lines, at).collect())
        .collect();
    let mut at = 0;
    let mut before = None::<Band>;
    while at < lines.len() {
        let Some(band) = band(lines, at, &rules, strokes) else {
            at += 1;
            before = None;
            continue;
        };
        ties[at + 1..band.lines.end].fill(true);
        ties[at] = before.is_some_and(|before| goes_on(lines, &before, &band, strokes));
        at = band.lines.end;
        before = Some(band);
    }
    ties
}

/// The band that begins with a line, if it may be a part of a table. `rules` are those above each line.
fn band(lines: &[Line<'_>], start: usize, rules: &[Vec<&Rule>], strokes: &Strokes) -> Option<Band> {
    let first = &lines[start];
    let top = rules[start]
        .iter()
        .rfind(|rule| rule.to > first.right() - first.size)?;
    let closes = |rule: &&&Rule| (rule.to - top.to).abs() < first.size;
    let mut ends = (start + 1..=lines.len()).take(BAND_LINES_MAX);
    let (end, bottom) = ends.find_map(|end| Some((end, rules[end].iter().find(closes)?)))?;
    let left = top.from.min(bottom.from);
    let right = top.to;
    let within = &lines[start..end];
    let last = &lines[end - 1];
    // The borders of cells join both rules; a line between the columns of a page does not.
    let mut borders = strokes.borders.between(left + first.size, right - first.size);
    let is_divided = borders.any(|border| border.from < top.at + 3.0 && border.to > bottom.at - 3.0);
    let is_text = |line: &Line<'_>| {
        line.cells.len() == 1 && line.left() < left + 2.0 * line.size && line.right() > left.midpoint(right)
    };
    let is_close = first.top - top.at < (MARGIN_MAX + 1.0) * first.size
        && bottom.at - last.bottom < MARGIN_MAX * last.size
        && within
            .windows(2)
            .all(|pair| pair[1].pitch_from(&pair[0]) < PITCH_MAX);
    let rows = within.iter().filter(|line| line.cells.len() > 1).count();
    let labels = within
        .iter()
        .filter(|line| line.cells.len() == 1 && line.left() < left + 2.0 * line.size);
    let is_sentence = |line: &Line<'_>| line.cells.len() == 1 && line.text().ends_with('.');
    let is_prose = (within.iter().any(is_text) && within.iter().any(is_sentence))
        || within.windows(2).any(|pair| pair.iter().all(is_text));
    let is_of_rows = is_close && !is_prose && (within.len() <= 2 || (rows > 0 && labels.count() <= 2 * rows));
    let is_inside =
        |line: &Line<'_>| line.right() < right + line.size && (!is_divided || line.left() > left - line.size);
    let has_stub = |line: &Line<'_>| line.left() < left - line.size;
    // A rule may leave out the first column, whose cell spans several rows.
    let is_spanned = within.iter().any(has_stub)
        && strokes.divide(first, left - 2.0 * first.size, left + 2.0 * first.size);
    ((is_divided || is_of_rows) && (is_spanned || within.iter().all(is_inside))).then_some(Band {
        lines: start..end,
        left,
        right,
        is_divided,
    })
}

/// Whether a band is of the same table as the one above it. Between two tables of one width stands a caption.
fn goes_on(lines: &[Line<'_>], before: &Band, band: &Band, strokes: &Strokes) -> bool {
    let above = &lines[before.lines.end - 1];
    let first = &lines[band.lines.start];
    if (before.right - band.right).abs() > first.size {
        return false;
    }
    let joins = |border: &Rule| border.covers(above.bottom) && border.covers(first.top);
    let mut inner = strokes
        .borders
        .between(band.left + first.size, band.right - first.size);
    if inner.any(joins) {
        return true;
    }
    let next_row = lines[band.lines.start..]
        .iter()
        .take(4)
        .find(|line| line.cells.len() > 1);
    let is_before_amounts = next_row.is_some_and(Line::has_amounts);
    let is_group = lines[before.lines.clone()]
        .iter()
        .all(|line| line.left() > first.left() + 2.0 * line.size && !line.has_amounts());
    let is_framed = strokes
        .borders
        .between(band.left - 3.0, band.right + 3.0)
        .any(joins);
    let has_row = |band: &Band| lines[band.lines.clone()].iter().any(|line| line.cells.len() > 1);
    let pitch = first.pitch_from(above);
    match () {
        () if is_framed => is_group || is_before_amounts || (has_row(before) && has_row(band)),
        () if before.is_divided != band.is_divided && !(has_row(before) && has_row(band)) => false,
        () => {
            (is_group && !band.is_divided && pitch < PITCH_MAX)
                || (is_before_amounts && pitch < MARGIN_MAX + 1.0)
        }
    }
}
