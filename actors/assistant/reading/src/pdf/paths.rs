//! Paths: the lines that they draw, and the areas that they fill or clip. Pure.

use super::geometry::{Area, Matrix, Point};

/// A filled area up to this thickness is a line, in points.
const LINE_POINTS_MAX: f32 = 2.5;

/// The points of each subpath, and whether a straight line leads to them.
#[derive(Default)]
pub struct Path(Vec<Vec<(Point, bool)>>);

impl Path {
    /// Takes an operator; those that do not build a path change nothing.
    pub fn build(&mut self, operator: &str, numbers: &[f32], matrix: Matrix) {
        match (operator, numbers, self.0.last_mut()) {
            ("m", &[x, y], _) => self.0.push(vec![(matrix.apply((x, y)), true)]),
            ("l" | "c" | "v" | "y", &[.., x, y], Some(points)) => {
                points.push((matrix.apply((x, y)), operator == "l"))
            }
            ("h" | "s" | "b" | "b*", _, Some(points)) => points.extend(points.first().copied()),
            ("re", &[x, y, width, height], _) => {
                let corners = matrix.corners(x, y, width, height);
                self.0.push(corners.map(|corner| (corner, true)).to_vec());
            }
            _ => {}
        }
    }

    pub fn straight_sides(&self) -> impl Iterator<Item = [Point; 2]> {
        let sides = self.0.iter().flat_map(|points| points.windows(2));
        sides.filter(|side| side[1].1).map(|side| [side[0].0, side[1].0])
    }

    /// The subpaths that look like lines when they are filled.
    pub fn thin_areas(&self) -> impl Iterator<Item = [Point; 2]> {
        let areas = self
            .0
            .iter()
            .map(|points| Area::around(points.iter().map(|(point, _)| *point)));
        areas
            .filter(|area| area.width().min(area.height()) <= LINE_POINTS_MAX)
            .map(Area::axis)
    }

    pub fn bounds(&self) -> Area {
        Area::around(self.0.iter().flatten().map(|(point, _)| *point))
    }

    /// Whether the bounds are exact: a curve may bulge beyond its ends.
    pub fn is_straight(&self) -> bool {
        !self.0.is_empty() && self.0.iter().flatten().all(|(_, is_straight)| *is_straight)
    }
}
