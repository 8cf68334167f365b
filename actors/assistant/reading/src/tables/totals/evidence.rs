//! How much speaks for a row being the total of some others, in bits: each bit doubles the odds.
//!
//! A sum counts as much as it is unlikely by chance: 12.50 + 7.35 = 19.85 is strong evidence, 100 + 200 = 300 hardly any.

use super::line::{Entry, Line, ONE, last_digit};

/// Of more rows, the nearest show what the others are like.
pub const ROWS_COMPARED_MAX: usize = 64;
/// For each sign that sets a row apart: a gap, a mark, or a label like that of another total.
const SIGN_BITS: f64 = 4.0;
/// For a figure that repeats a single other one. Prices repeat too often for that to be enough.
const REPEAT_BITS_MAX: f64 = 2.5;
/// For a figure that is much larger than those that it adds up.
const SIZE_BITS_MAX: usize = 4;
/// Against a sum that only rounding explains, one that is only roughly right, and an average.
const ROUNDED_COST: f64 = 3.0;
const ROUGH_COST: f64 = 2.0;
const AVERAGE_COST: f64 = 5.0;
/// Against a figure that is no sum but lies among the others, as a rate does.
const RATE_COST: f64 = 1.5;
/// A rounded sum is at least so many times its error.
const PRECISION_MIN: i128 = 50;
/// Labels are alike if they begin or end with so many more equal bytes than ordinary rows do.
const ALIKE_BYTES_MIN: usize = 4;

/// The figures of one column in some rows.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sum {
    pub sum: i128,
    pub count: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    Sum,
    Rounded,
    Average,
    /// A total with a tax, or one that was not updated.
    Rough,
}

/// What a row may be in its place, besides a sum.
#[derive(Clone, Copy)]
pub struct Allowed {
    pub average: bool,
    pub rough: bool,
}

/// How a figure follows from others, whose last digit has this place.
pub fn fit(figure: i128, Sum { sum, count }: Sum, place: i128, allowed: Allowed) -> Option<Fit> {
    let error = (figure - sum).abs();
    let rows = count as i128;
    let rounding = || place * count.isqrt() as i128;
    match () {
        () if figure == 0 || count == 0 => None,
        () if error == 0 => Some(Fit::Sum),
        () if count == 1 => None,
        () if PRECISION_MIN * error <= figure.abs() && error <= rounding() => Some(Fit::Rounded),
        () if allowed.average && 2 * (figure * rows - sum).abs() <= last_digit(figure).min(ONE) * rows => {
            Some(Fit::Average)
        }
        () => (allowed.rough && 4 * error <= sum.abs()).then_some(Fit::Rough),
    }
}

/// What the figures of a row say.
pub struct Arithmetic {
    pub bits: f64,
    /// Whether a figure adds up two or more.
    pub adds_up: bool,
    pub is_average: bool,
}

/// `fits`: that of each column. Nothing if the row only repeats a figure of one row among several.
pub fn arithmetic(
    line: &Line<'_>,
    rows: &[&Line<'_>],
    fits: &[Option<Fit>],
    follows_total: bool,
) -> Option<Arithmetic> {
    let mut sums = Vec::new();
    let mut repeat = None;
    let mut size = 0;
    let mut against = 0.0;
    let mut average = None;
    for (column, figure) in line.figures().filter(|(_, figure)| *figure != 0) {
        let others = rows.iter().filter_map(|row| row.figure(column));
        let min = others.clone().min();
        let max = others.clone().max();
        let count = others.clone().filter(|other| *other != 0).count();
        // Other figures may cancel each other.
        let is_repeat = others.clone().any(|other| other == figure);
        let step = others.fold(0, common_divisor).max(1);
        let surprise = (figure.abs() as f64 / step as f64).log2();
        let range = max.zip(min).map_or(0, |(max, min)| max - min);
        match fits[column] {
            Some(Fit::Average) if range > 0 => {
                let bits = (range as f64 / common_divisor(step, figure) as f64).log2();
                average = Some(bits.max(average.unwrap_or_default()));
            }
            Some(Fit::Sum) if count < 2 => {
                let digits = (figure.abs() / last_digit(figure)) as f64;
                repeat = Some(digits.log2().min(REPEAT_BITS_MAX));
            }
            Some(fit @ (Fit::Sum | Fit::Rounded | Fit::Rough)) if count >= 2 => {
                sums.push(match fit {
                    Fit::Sum if is_repeat => 0.0,
                    Fit::Sum => surprise,
                    Fit::Rounded => (surprise - ROUNDED_COST - (count as f64).log2()).max(-ROUGH_COST),
                    _ => -ROUGH_COST,
                });
                if min >= Some(0) || max <= Some(0) {
                    size = size.max((count - 2).min(SIZE_BITS_MAX));
                }
            }
            _ if min == Some(figure) && range == 0 => {}
            _ if (min..=max).contains(&Some(figure)) => against += RATE_COST,
            _ => against += SIGN_BITS,
        }
    }
    // A column that is a multiple of another one says nothing new.
    sums.sort_by(f64::total_cmp);
    sums.dedup_by(|one, other| (*one - *other).abs() < f64::from(f32::EPSILON));
    let bits = match average {
        _ if !sums.is_empty() => sums.iter().sum::<f64>() + size as f64,
        Some(bits) if follows_total => bits,
        Some(bits) => bits - AVERAGE_COST,
        None => repeat.filter(|_| rows.len() == 1)?,
    };
    Some(Arithmetic {
        bits: bits - against,
        adds_up: !sums.is_empty(),
        is_average: sums.is_empty() && average.is_some(),
    })
}

impl Arithmetic {
    /// For a row that repeats the total before it, as the first row of a page does.
    pub fn repeated(self) -> Self {
        let bits = self.bits.min(REPEAT_BITS_MAX);
        Self { bits, ..self }
    }
}

fn common_divisor(one: i128, other: i128) -> i128 {
    match other {
        0 => one.abs(),
        other => common_divisor(other, one % other),
    }
}

/// What sets a total apart from its rows.
#[derive(Debug, Clone, Default)]
pub struct Form {
    label: String,
    gaps: Vec<usize>,
    /// Whether it has several rows. The difference from a single row says little.
    pub is_telling: bool,
}

impl Form {
    /// `is_usual`: whether most rows of the table fill a column.
    pub fn of(line: &Line<'_>, rows: &[&Line<'_>], is_usual: &[bool]) -> Self {
        Self {
            label: line.label.clone(),
            gaps: line.gaps(rows).filter(|column| is_usual[*column]).collect(),
            is_telling: rows.len() > 1,
        }
    }

    /// The evidence for a total. `model`: the form of an earlier one.
    pub fn bits(&self, line: &Line<'_>, rows: &[&Line<'_>], model: Option<&Self>) -> f64 {
        let model = model.filter(|model| model.is_telling || self.is_telling);
        let has_gaps = self.is_telling || model.is_some_and(|model| model.gaps == self.gaps);
        let gaps = match self.gaps.len() {
            count if count == 0 || !has_gaps => 0.0,
            1 => 1.0,
            _ => 1.5,
        };
        let is_marked = rows.iter().all(|row| line.is_marked_beside(row));
        let is_alike = model.is_some_and(|model| {
            let own = shared_ends(&self.label, &model.label);
            let others = rows.iter().map(|row| shared_ends(&self.label, &row.label));
            (0..2).any(|end| {
                others
                    .clone()
                    .all(|other| own[end] >= other[end] + ALIKE_BYTES_MIN)
            })
        });
        SIGN_BITS * (gaps + f64::from(u8::from(is_marked) + u8::from(is_alike)))
    }
}

/// The bytes that two texts share at their beginning and at their end.
fn shared_ends(one: &str, other: &str) -> [usize; 2] {
    let is_same = |(one, other): &(u8, u8)| one == other;
    let one = one.bytes();
    let other = other.bytes();
    [
        one.clone().zip(other.clone()).take_while(is_same).count(),
        one.rev().zip(other.rev()).take_while(is_same).count(),
    ]
}

/// The evidence for an ordinary row: a date or a number of its own, and words of its own beyond one label.
pub fn ordinary_bits(line: &Line<'_>, neighbour: &Line<'_>) -> f64 {
    let own = |wanted: Entry| {
        let columns = (0..line.entries.len()).filter(|column| line.entries[*column] == wanted);
        let differs = |column: &usize| line.row.cell(*column) != neighbour.row.cell(*column);
        columns.filter(differs).count()
    };
    SIGN_BITS * (own(Entry::Key) as f64 + own(Entry::Words).saturating_sub(1) as f64 / 2.0)
}
