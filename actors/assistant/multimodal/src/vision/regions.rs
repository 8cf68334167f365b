//! Where the text is: a map of how likely each pixel is text → a turned rectangle around each line. Pure.
//!
//! The model marks only the core of each line, so that neighbours do not touch ("Real-time Scene Text Detection with
//! Differentiable Binarization", 2019); a rectangle grows by as much as the core was shrunk.

use image::imageops::replace;
use image::{GrayImage, Luma};
use imageproc::contours::{BorderType, find_contours_with_threshold};
use imageproc::geometry::min_area_rect;
use imageproc::point::Point;

/// From which probability on a pixel is text, of 255.
const TEXT_FROM: u8 = 76;
/// How likely the pixels of a rectangle are text on average, at least.
const SCORE_MIN: f32 = 0.5;
/// By how much of its area by its outline a rectangle grows.
const GROWTH: f32 = 1.6;
/// Thinnest core in pixels of the map.
const CORE_PIXELS_MIN: f32 = 2.0;
/// Most lines of a picture.
pub const LINES_MAX: usize = 2_000;
/// Rectangles are worked out in parts of a pixel, as the library rounds them.
const PARTS: i32 = 16;

/// Top left, top right, bottom right, bottom left, as the text is read.
pub type Corners = [(f32, f32); 4];

/// The rectangles in this map, in its pixels.
pub fn find(map: &GrayImage) -> Vec<Corners> {
    // The library sees no outline that begins at the left edge.
    let (width, height) = map.dimensions();
    let mut framed = GrayImage::new(width + 2, height + 2);
    replace(&mut framed, map, 1, 1);
    let contours = find_contours_with_threshold::<i32>(&framed, TEXT_FROM);
    let outer = contours
        .iter()
        .filter(|contour| contour.border_type == BorderType::Outer);
    outer
        .filter_map(|contour| rectangle(map, &contour.points))
        .take(LINES_MAX)
        .collect()
}

fn rectangle(map: &GrayImage, outline: &[Point<i32>]) -> Option<Corners> {
    let fine: Vec<Point<i32>> = outline
        .iter()
        .map(|point| Point::new((point.x - 1) * PARTS, (point.y - 1) * PARTS))
        .collect();
    let core = min_area_rect(&fine).map(|point| {
        let pixels = |parts: i32| parts as f32 / PARTS as f32 + 0.5;
        (pixels(point.x), pixels(point.y))
    });
    let (width, height) = size(&core);
    if width.min(height) < CORE_PIXELS_MIN || mean_within(map, &core) < SCORE_MIN {
        return None;
    }
    let growth = width * height * GROWTH / (2.0 * (width + height));
    Some(grown(&core, growth))
}

/// Length of the upper and of the left side.
pub fn size(corners: &Corners) -> (f32, f32) {
    let [top_left, top_right, _, bottom_left] = *corners;
    (distance(top_left, top_right), distance(top_left, bottom_left))
}

fn distance(from: (f32, f32), to: (f32, f32)) -> f32 {
    (to.0 - from.0).hypot(to.1 - from.1)
}

/// With each side this much further out.
fn grown(corners: &Corners, by: f32) -> Corners {
    let (width, height) = size(corners);
    let [top_left, top_right, _, bottom_left] = *corners;
    let along = (
        (top_right.0 - top_left.0) / width * by,
        (top_right.1 - top_left.1) / width * by,
    );
    let down = (
        (bottom_left.0 - top_left.0) / height * by,
        (bottom_left.1 - top_left.1) / height * by,
    );
    let signs = [(-1.0, -1.0), (1.0, -1.0), (1.0, 1.0), (-1.0, 1.0)];
    std::array::from_fn(|corner| {
        let (x, y) = corners[corner];
        let (right, lower) = signs[corner];
        (
            x + along.0 * right + down.0 * lower,
            y + along.1 * right + down.1 * lower,
        )
    })
}

/// Mean of the map within this rectangle, 0 to 1.
fn mean_within(map: &GrayImage, corners: &Corners) -> f32 {
    let (width, height) = size(corners);
    let [origin, top_right, _, bottom_left] = *corners;
    let along = ((top_right.0 - origin.0) / width, (top_right.1 - origin.1) / width);
    let down = (
        (bottom_left.0 - origin.0) / height,
        (bottom_left.1 - origin.1) / height,
    );
    let mut sum = 0_u64;
    let mut pixels = 0_u64;
    for row in 0..=height as u32 {
        for column in 0..=width as u32 {
            let column = column as f32;
            let row = row as f32;
            let x = origin.0 + along.0 * column + down.0 * row;
            let y = origin.1 + along.1 * column + down.1 * row;
            if let Some(Luma([likely])) = map.get_pixel_checked(x as u32, y as u32) {
                sum += u64::from(*likely);
                pixels += 1;
            }
        }
    }
    sum as f32 / (pixels.max(1) * 255) as f32
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// A map with a bar of this size around a centre, turned by this many degrees.
    fn bar(centre: (f32, f32), width: f32, height: f32, degrees: f32) -> GrayImage {
        let (sine, cosine) = degrees.to_radians().sin_cos();
        GrayImage::from_fn(400, 200, |x, y| {
            let x = x as f32 + 0.5 - centre.0;
            let y = y as f32 + 0.5 - centre.1;
            let along = x * cosine + y * sine;
            let down = y * cosine - x * sine;
            Luma([if along.abs() * 2.0 <= width && down.abs() * 2.0 <= height {
                230
            } else {
                0
            }])
        })
    }

    #[test]
    fn a_turned_line_has_a_turned_rectangle_with_room_for_its_letters() {
        for degrees in [0.0, 2.0, -7.0] {
            let found = find(&bar((200.0, 100.0), 300.0, 10.0, degrees));
            assert_eq!(found.len(), 1);
            let (width, height) = size(&found[0]);
            // 300 × 10 grow by 7.7 on each side
            assert!(
                (width - 315.0).abs() < 4.0 && (height - 25.0).abs() < 3.0,
                "{width} {height}"
            );
            let left = found[0][0];
            let right = found[0][1];
            let slope = ((right.1 - left.1) / (right.0 - left.0)).atan().to_degrees();
            assert!((slope - degrees).abs() < 0.3, "{slope} for {degrees}");
        }
    }

    #[test]
    fn specks_and_nothing_are_no_lines() {
        assert!(find(&GrayImage::new(64, 64)).is_empty());
        assert!(find(&bar((50.0, 50.0), 2.0, 1.0, 0.0)).is_empty());
        assert!(find(&GrayImage::new(1, 1)).is_empty());
        assert_eq!(find(&GrayImage::from_pixel(64, 64, Luma([255]))).len(), 1);
    }
}
