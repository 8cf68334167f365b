//! The texts of a table with their boxes, and the columns that they stand in. Pure. Lengths are in type sizes.

use super::frames::Strokes;
use super::geometry::Span;
use super::lines::{Line, behind_bullet};
use super::phrases::{BASELINE_SLACK, Phrase, Seam, is_figure};
use crate::tables::values::is_value;

pub const COLUMNS_MAX: usize = 256;
/// How far a name reaches into the column beside it, if they touch.
const TOUCH_SLACK: f32 = 0.3;
/// So many dots lead from a label to its figures; fewer stand for a missing figure.
const LEADER: &str = "....";

/// One line of a cell: a phrase, or a part of one.
#[derive(Clone)]
pub struct Piece<'a> {
    pub text: String,
    pub span: Span,
    pub phrase: &'a Phrase,
    /// Where it may be divided, and the byte of the phrase at which it begins.
    seams: &'a [Seam],
    start: usize,
}

impl Piece<'_> {
    pub fn is_value(&self) -> bool {
        is_figure(&self.text) && is_value(&self.text)
    }

    /// Whether it stands for a missing figure, as "–" and "n.a." do.
    pub fn is_placeholder(&self) -> bool {
        let letters = self.text.replace(|sign: char| !sign.is_alphanumeric(), "");
        matches!(letters.to_lowercase().as_str(), "" | "na" | "x")
            && !self.text.contains(['%', '$', '€', '£', '#'])
    }

    /// Divides it at the seams that `divides` chooses by the texts and the spans on both sides.
    fn push_parts(mut self, divides: impl Fn(&Seam, [(&str, Span); 2]) -> bool, parts: &mut Vec<Self>) {
        let seams = self.seams;
        let mut first = 0;
        for (at, seam) in seams.iter().enumerate() {
            let Some((left, right)) = self.text.split_at_checked(seam.at.saturating_sub(self.start)) else {
                break;
            };
            let before = Span {
                right: seam.left,
                ..self.span
            };
            let behind = Span {
                left: seam.right,
                ..self.span
            };
            if divides(seam, [(left.trim_end(), before), (right, behind)]) {
                parts.push(Self {
                    text: left.trim_end().to_owned(),
                    span: before,
                    seams: &seams[first..at],
                    ..self
                });
                self.text = right.to_owned();
                self.span = behind;
                self.start = seam.at;
                first = at + 1;
                self.seams = &seams[at + 1..];
            }
        }
        parts.push(self);
    }
}

/// The pieces on one baseline, from the left; at least one.
pub struct Level<'a> {
    pub pieces: Vec<Piece<'a>>,
    pub row: usize,
    pub y: f32,
    pub size: f32,
}

impl Level<'_> {
    /// The height of its small letters' middle.
    pub fn middle(&self) -> f32 {
        self.y - 0.3 * self.size
    }

    /// Divides the pieces that are the cells of several columns, set as close as words.
    /// `drawn`: for each column, whether a border follows it; there, a text that no border divides is a merged cell.
    fn divide(&mut self, columns: &[Span], drawn: &[bool]) {
        let slack = TOUCH_SLACK * self.size;
        let divides = |seam: &Seam, [(left, before), (right, behind)]: [(&str, Span); 2]| {
            let clear = Span {
                left: behind.left + slack,
                ..behind
            };
            let own = before.among(columns);
            let next = clear.among(columns);
            let are_figures =
                left.rsplit(' ').next().is_some_and(is_figure) && is_figure(right) && is_value(right);
            !own.is_empty()
                && !next.is_empty()
                && own.end <= next.start
                && !drawn[own.end - 1]
                && (seam.is_loose || are_figures)
        };
        for piece in std::mem::take(&mut self.pieces) {
            piece.push_parts(divides, &mut self.pieces);
        }
    }
}

/// The levels from the top. `joins`: for each line, whether it is of the row above.
pub fn levels<'a>(lines: &[Line<'a>], joins: &[bool]) -> Vec<Level<'a>> {
    let mut levels = Vec::new();
    let mut row = 0;
    for (at, line) in lines.iter().enumerate() {
        row += usize::from(at > 0 && !joins[at]);
        let mut phrases: Vec<&Phrase> = line.phrases().collect();
        phrases.sort_by(|one, other| one.y.total_cmp(&other.y));
        for level in phrases.chunk_by_mut(|one, next| next.y - one.y < BASELINE_SLACK * one.size) {
            level.sort_by(|one, other| one.left.total_cmp(&other.left));
            let pieces = pieces(level);
            let y = level[0].y;
            let size = level[0].size;
            if !pieces.is_empty() {
                levels.push(Level { pieces, row, y, size });
            }
        }
    }
    levels
}

fn pieces<'a>(phrases: &[&'a Phrase]) -> Vec<Piece<'a>> {
    let divides = |seam: &Seam, [(left, _), (right, _)]: [(&str, Span); 2]| {
        let is_number = |word: Option<&str>| {
            word.is_some_and(|word| is_figure(word) && !word.contains(char::is_alphabetic))
        };
        (seam.is_loose && is_number(left.rsplit(' ').next()) && is_number(right.split(' ').next()))
            || (left.ends_with(LEADER) && !right.starts_with('.'))
    };
    let mut parts = Vec::new();
    for &phrase in phrases {
        let whole = Piece {
            text: phrase.text.clone(),
            span: Span {
                left: phrase.left,
                right: phrase.right,
            },
            phrase,
            seams: &phrase.seams,
            start: 0,
        };
        whole.push_parts(divides, &mut parts);
    }
    let mut pieces: Vec<Piece<'a>> = Vec::new();
    for mut piece in parts {
        if piece.text.ends_with(LEADER) || piece.text.ends_with(". . . .") {
            piece.text.truncate(piece.text.trim_end_matches(['.', ' ']).len());
        }
        // A bullet, or a currency at the left edge of its cell, belongs to what follows it.
        let leads = |sign: &&mut Piece<'a>| match sign.text.as_str() {
            "$" | "€" | "£" => piece.is_value(),
            text => behind_bullet(text) == Some("") && piece.text.contains(char::is_alphabetic),
        };
        if let Some(sign) = pieces.last_mut().filter(leads) {
            sign.text.extend([" ", &piece.text]);
            sign.span = sign.span.with(piece.span);
            sign.seams = &[];
        } else if !piece.text.is_empty() {
            pieces.push(piece);
        }
    }
    pieces
}

/// The columns of some levels. The fullest come first, so that a cell across several columns does not join them.
pub fn columns(levels: &[Level<'_>]) -> Vec<Span> {
    let mut fullest: Vec<&Level<'_>> = levels.iter().collect();
    fullest.sort_by_key(|level| std::cmp::Reverse(level.pieces.len()));
    let mut columns = Vec::new();
    for level in fullest {
        widen(&mut columns, level);
    }
    columns
}

fn widen(columns: &mut Vec<Span>, level: &Level<'_>) {
    for (at, piece) in level.pieces.iter().enumerate() {
        // Text may overflow its cell.
        let next = level.pieces.get(at + 1).map_or(f32::MAX, |next| next.span.left);
        let span = Span {
            right: piece.span.right.min(next),
            ..piece.span
        };
        let among = span.among(columns);
        match among.len() {
            0 if columns.len() < COLUMNS_MAX => columns.insert(among.start, span),
            1 => columns[among.start] = columns[among.start].with(span),
            _ => {}
        }
    }
}

/// The columns of a table: those of its body, and those that have only a name.
pub fn columns_below<'a>(header: &mut [Level<'a>], body: &mut [Level<'a>], strokes: &Strokes) -> Vec<Span> {
    let mut columns = columns(body);
    let heights = [0, body.len() / 2, body.len() - 1].map(|at| body[at].middle());
    let is_drawn = |pair: &[Span]| {
        let mut borders = heights
            .iter()
            .flat_map(|&y| strokes.borders_at(y, pair[0].right - 1.0, pair[1].left + 1.0));
        borders.next().is_some()
    };
    let drawn: Vec<bool> = columns.windows(2).map(is_drawn).collect();
    for level in header.iter_mut().chain(body.iter_mut()) {
        level.divide(&columns, &drawn);
    }
    if let Some(names) = header.iter().max_by_key(|level| level.pieces.len()) {
        widen(&mut columns, names);
    }
    let drawn: Vec<bool> = columns.windows(2).map(is_drawn).collect();
    let has_borders = drawn.contains(&true);
    for right in (1..columns.len()).rev() {
        let pair = [columns[right - 1], columns[right]];
        if !drawn[right - 1] && are_one(pair, header, body, has_borders) {
            columns[right - 1] = pair[0].with(columns.remove(right));
        }
    }
    columns
}

/// Whether two columns without a border between them are one whose texts do not overlap, as a centred name and amounts at the right.
fn are_one(pair: [Span; 2], header: &[Level<'_>], body: &[Level<'_>], has_borders: bool) -> bool {
    let mut cells = [0; 2];
    let mut values = [0; 2];
    let mut side_by_side = 0;
    let mut is_crossed = false;
    for level in body {
        let mut is_filled = [false; 2];
        for piece in &level.pieces {
            let among = piece.span.among(&pair);
            is_crossed |= among.len() == 2;
            if among.len() == 1 {
                is_filled[among.start] = true;
                cells[among.start] += 1;
                values[among.start] += usize::from(piece.is_value() || piece.is_placeholder());
            }
        }
        side_by_side += usize::from(is_filled == [true; 2]);
    }
    let names = || header.iter().flat_map(|level| &level.pieces);
    let are_named = [0..1, 1..2]
        .iter()
        .all(|own| names().any(|name| name.span.among(&pair) == *own));
    if has_borders && 2 * values[1] <= cells[1] {
        return is_crossed || cells.contains(&0) || (!are_named && 2 * side_by_side <= body.len());
    }
    let is_one_kind = has_borders || cells.contains(&0) || (cells == values && !header.is_empty());
    is_one_kind && side_by_side == 0 && (!are_named || (has_borders && cells[0] == 0))
}
