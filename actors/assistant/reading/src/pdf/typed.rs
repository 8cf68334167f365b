//! Puts text that was typed on a page among its glyphs, as if it had been printed with its label. Pure. Lengths are in type sizes.

use super::geometry::{Area, Matrix};
use super::glyphs::{Glyph, Glyphs, USUAL_WIDTH};

/// The type size of text without a label, in points.
const SIZE_POINTS: f32 = 10.0;
/// The baseline of a label is so near to that of the first line of the area.
const LEVEL_MAX: f32 = 0.7;
/// What separates the text from its label.
const SPACE: f32 = 0.3;
/// A box that begins so near before its label is the first word of it.
const TICK_WIDTH_MAX: f32 = 3.0;
/// What forms print where a value belongs.
const BLANKS: [&str; 3] = ["_", "☐", "□"];

/// `direction` is that of text that is upright on the screen, in degrees.
pub fn insert(glyphs: &mut Glyphs, area: Area, text: &str, direction: i16) {
    let Glyphs { all, text: letters } = glyphs;
    let is_covered = |glyph: &Glyph| area.is_near(glyph.start, 2.0) || area.is_near(glyph.end, 2.0);
    all.retain(|glyph| !(is_covered(glyph) && BLANKS.contains(&&letters[glyph.text.clone()])));
    // This transformation is its own inverse.
    let upright = Matrix::upright(direction);
    let area = Area::around([area.low, area.high].map(|corner| upright.apply(corner)));
    let middle = area.low.0.midpoint(area.high.0);
    let baseline = area.low.1 + (area.height() / 2.0).min(SIZE_POINTS) + 0.35 * SIZE_POINTS;

    let is_level = |glyph: &Glyph| (upright.apply(glyph.start).1 - baseline).abs() < LEVEL_MAX * SIZE_POINTS;
    let distance = |glyph: &Glyph| {
        let (x, y) = upright.apply(glyph.start);
        if is_level(glyph) {
            (false, (x - middle).abs() as u32)
        } else {
            (true, (x - area.low.0).hypot(y - area.low.1) as u32)
        }
    };
    let printed = all
        .iter()
        .enumerate()
        .filter(|(_, glyph)| glyph.direction == direction && !letters[glyph.text.clone()].trim().is_empty());
    let mut left = area.low.0;
    let mut y = baseline;
    let mut size = SIZE_POINTS.min(area.height());
    let mut right = None;
    let mut object = u32::MAX - all.len() as u32;
    // The layout follows the order of drawing, in which the text must be next to its label, too.
    let at = match printed.min_by_key(|(_, glyph)| distance(glyph)) {
        Some((at, label)) if is_level(label) => {
            let start = upright.apply(label.start);
            let end = upright.apply(label.end);
            y = end.1;
            size = label.size;
            let is_before = start.0 < middle;
            if is_before {
                left = left.max(end.0 + SPACE * size);
            } else if start.0 - left < TICK_WIDTH_MAX * size {
                right = Some(start.0 - SPACE * size);
                object = label.object;
            }
            at + usize::from(is_before)
        }
        Some((at, label)) => {
            let height = |glyph: &Glyph| upright.apply(glyph.start).1;
            let is_in_line = |glyph: &&Glyph| (height(glyph) - height(label)).abs() < 1.0;
            size = size.min(label.size);
            at + all[at..].iter().take_while(is_in_line).count()
        }
        None => all.len(),
    };
    let width = text.chars().count() as f32 * USUAL_WIDTH * size;
    let right = right
        .unwrap_or((left + width).min(area.high.0 - SPACE * size))
        .max(left);
    let glyph = Glyph {
        text: 0..0,
        start: upright.apply((left, y)),
        end: upright.apply((right, y)),
        size,
        direction,
        object,
        is_bold: false,
        is_invisible: false,
        is_clipped: false,
        is_struck: false,
    };
    let count = all.len();
    glyphs.push(glyph, text);
    let added = glyphs.all.len() - count;
    glyphs.all[at..].rotate_right(added);
}
