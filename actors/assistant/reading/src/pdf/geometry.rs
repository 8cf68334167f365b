//! Points, areas and transformations on a page. Pure.

use std::ops::Range;

/// Text that is askew by fewer degrees is straight, as in the text layer of a scan.
const ASKEW_DEGREES_MAX: f32 = 10.0;

pub type Point = (f32, f32);

/// A transformation: ISO 32000-1, 8.3.4.
#[derive(Clone, Copy)]
pub struct Matrix(pub [f32; 6]);

impl Matrix {
    pub const IDENTITY: Self = Self([1.0, 0.0, 0.0, 1.0, 0.0, 0.0]);

    /// Turns text of a direction so that it runs to the right, with its lines following downwards as y grows.
    pub fn upright(degrees: i16) -> Self {
        let (sin, cos) = f32::from(degrees).to_radians().sin_cos();
        Self([cos, sin, sin, -cos, 0.0, 0.0])
    }

    pub fn apply(self, (x, y): Point) -> Point {
        let [a, b, c, d, e, f] = self.0;
        (a * x + c * y + e, b * x + d * y + f)
    }

    fn turn(self, (x, y): Point) -> Point {
        let [a, b, c, d, ..] = self.0;
        (a * x + c * y, b * x + d * y)
    }

    pub fn then(self, outer: Self) -> Self {
        let [a, b, c, d, e, f] = self.0;
        let (a, b) = outer.turn((a, b));
        let (c, d) = outer.turn((c, d));
        let (e, f) = outer.apply((e, f));
        Self([a, b, c, d, e, f])
    }

    /// The outline of a rectangle, back to its first corner.
    pub fn corners(self, x: f32, y: f32, width: f32, height: f32) -> [Point; 5] {
        let right = x + width;
        let top = y + height;
        [(x, y), (right, y), (right, top), (x, top), (x, y)].map(|corner| self.apply(corner))
    }

    pub fn moved(mut self, x: f32, y: f32) -> Self {
        (self.0[4], self.0[5]) = self.apply((x, y));
        self
    }

    /// How high one unit stands above the baseline, also in slanted text.
    pub fn height(self) -> f32 {
        let [a, b, c, d, ..] = self.0;
        (a * d - b * c).abs() / (a * a + b * b).sqrt()
    }

    /// Where a vector points on the page, in degrees from 0 to 359.
    pub fn direction(self, vector: Point) -> i16 {
        let (x, y) = self.turn(vector);
        let degrees = y.atan2(x).to_degrees();
        let straight = (degrees / 90.0).round() * 90.0;
        let is_straight = (degrees - straight).abs() < ASKEW_DEGREES_MAX;
        (if is_straight { straight } else { degrees.round() } as i16).rem_euclid(360)
    }
}

/// A rectangle.
#[derive(Clone, Copy)]
pub struct Area {
    pub low: Point,
    pub high: Point,
}

impl Area {
    pub fn around(points: impl IntoIterator<Item = Point>) -> Self {
        let mut low = (f32::MAX, f32::MAX);
        let mut high = (f32::MIN, f32::MIN);
        for (x, y) in points {
            low = (low.0.min(x), low.1.min(y));
            high = (high.0.max(x), high.1.max(y));
        }
        Self { low, high }
    }

    pub fn within(self, other: Self) -> Self {
        Self {
            low: (self.low.0.max(other.low.0), self.low.1.max(other.low.1)),
            high: (self.high.0.min(other.high.0), self.high.1.min(other.high.1)),
        }
    }

    pub fn width(self) -> f32 {
        (self.high.0 - self.low.0).max(0.0)
    }

    pub fn height(self) -> f32 {
        (self.high.1 - self.low.1).max(0.0)
    }

    pub fn is_near(self, (x, y): Point, distance: f32) -> bool {
        (self.low.0 - distance..=self.high.0 + distance).contains(&x)
            && (self.low.1 - distance..=self.high.1 + distance).contains(&y)
    }

    /// The line through the middle, along the longer side.
    pub fn axis(self) -> [Point; 2] {
        let x = self.low.0.midpoint(self.high.0);
        let y = self.low.1.midpoint(self.high.1);
        if self.width() >= self.height() {
            [(self.low.0, y), (self.high.0, y)]
        } else {
            [(x, self.low.1), (x, self.high.1)]
        }
    }
}

/// The left and the right end of a text or a column.
#[derive(Clone, Copy)]
pub struct Span {
    pub left: f32,
    pub right: f32,
}

impl Span {
    pub fn middle(self) -> f32 {
        self.left.midpoint(self.right)
    }

    /// Negative if they are apart.
    pub fn overlap(self, other: Self) -> f32 {
        self.right.min(other.right) - self.left.max(other.left)
    }

    pub fn with(self, other: Self) -> Self {
        Self {
            left: self.left.min(other.left),
            right: self.right.max(other.right),
        }
    }

    /// Whether they begin, end or are centred alike.
    pub fn is_aligned(self, other: Self, slack: f32) -> bool {
        let left = self.left - other.left;
        let right = self.right - other.right;
        [left, right, left.midpoint(right)]
            .iter()
            .any(|shift| shift.abs() < slack)
    }

    /// The columns that it overlaps; an empty range if it stands between two.
    pub fn among(self, columns: &[Self]) -> Range<usize> {
        let first = columns.partition_point(|column| column.right <= self.left);
        first..first + columns[first..].partition_point(|column| column.left < self.right)
    }

    /// The columns whose middles it covers.
    pub fn covered(self, columns: &[Self]) -> Range<usize> {
        let before = |x: f32| columns.partition_point(|column| column.middle() < x);
        before(self.left)..before(self.right)
    }

    /// The column that it overlaps most, or the nearest one.
    pub fn nearest(self, columns: &[Self]) -> usize {
        let among = self.among(columns);
        let near = among.start.saturating_sub(1)..columns.len().min(among.end + 1);
        near.max_by(|&one, &other| {
            self.overlap(columns[one])
                .total_cmp(&self.overlap(columns[other]))
        })
        .unwrap_or_default()
    }
}

/// A straight line along one axis: where it is on the other axis, and its ends.
#[derive(Clone, Copy)]
pub struct Rule {
    pub at: f32,
    pub from: f32,
    pub to: f32,
}

impl Rule {
    pub fn covers(&self, place: f32) -> bool {
        (self.from..=self.to).contains(&place)
    }
}

/// Parallel lines, ordered by their places.
pub struct Rules(Vec<Rule>);

impl Rules {
    /// Lines that are looked at for one question; drawings have thousands.
    const LOOKED_AT_MAX: usize = 512;
    /// How far the ends of a straight line may differ, and how long it is at least, in points.
    const SLACK_POINTS: f32 = 1.0;
    /// A line goes on behind a smaller gap, such as that of a crossing.
    const GAP_POINTS_MAX: f32 = 2.5;

    /// The lines that run along the first axis.
    pub fn among(lines: impl Iterator<Item = [Point; 2]>) -> Self {
        let straight = lines.map(Area::around);
        let straight =
            straight.filter(|line| line.height() < Self::SLACK_POINTS && line.width() > Self::SLACK_POINTS);
        let rules = straight.map(|line| Rule {
            at: line.low.1,
            from: line.low.0,
            to: line.high.0,
        });
        let mut rules: Vec<Rule> = rules.collect();
        rules.sort_by(|one, other| one.at.total_cmp(&other.at));
        Self(rules)
    }

    /// Makes one line of those that continue each other, as the borders of cells do.
    pub fn joined(mut self) -> Self {
        let mut joined: Vec<Rule> = Vec::new();
        let mut rest = self.0.as_mut_slice();
        while let Some(at) = rest.first().map(|first| first.at) {
            let level;
            (level, rest) = rest.split_at_mut(
                rest.partition_point(|rule| rule.at <= at + Self::SLACK_POINTS)
                    .max(1),
            );
            level.sort_by(|one, other| one.from.total_cmp(&other.from));
            for (number, rule) in level.iter().enumerate() {
                match joined
                    .last_mut()
                    .filter(|last| number > 0 && rule.from < last.to + Self::GAP_POINTS_MAX)
                {
                    Some(last) => last.to = last.to.max(rule.to),
                    None => joined.push(Rule { at, ..*rule }),
                }
            }
        }
        Self(joined)
    }

    pub fn all(&self) -> &[Rule] {
        &self.0
    }

    pub fn between(&self, low: f32, high: f32) -> impl Iterator<Item = &Rule> {
        let first = self.0.partition_point(|rule| rule.at < low);
        let rules = self.0[first..].iter().take(Self::LOOKED_AT_MAX);
        rules.take_while(move |rule| rule.at <= high)
    }
}

/// The middle one of some lengths; the smaller one of two.
pub fn median(lengths: impl IntoIterator<Item = f32>) -> Option<f32> {
    let mut lengths: Vec<f32> = lengths.into_iter().collect();
    let middle = lengths.len().checked_sub(1)? / 2;
    Some(*lengths.select_nth_unstable_by(middle, f32::total_cmp).1)
}
