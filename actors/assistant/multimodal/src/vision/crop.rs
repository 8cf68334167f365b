//! A turned rectangle of a picture → numbers as the models read them. Pure.

use image::RgbImage;

use super::regions::{Corners, size};

/// Samples of the picture for each number, in each direction, at most.
const SAMPLES_MAX: u32 = 4;

/// The part of the picture within these corners, lying, in this size: three planes (blue, green, red) of rows of numbers
/// from −1 to 1.
pub fn straight(picture: &RgbImage, corners: &Corners, width: usize, height: usize) -> Vec<f32> {
    let [origin, top_right, _, bottom_left] = *corners;
    let along = step(origin, top_right, width);
    let down = step(origin, bottom_left, height);
    // Where it becomes smaller, each number is the mean of several.
    let (long, high) = size(corners);
    let scale = (high / height as f32).max(long / width as f32);
    let samples = (scale.round() as u32).clamp(1, SAMPLES_MAX);
    let share = 1.0 / samples as f32;
    let offsets: Vec<f32> = (0..samples).map(|sample| (sample as f32 + 0.5) * share).collect();
    let plane = width * height;
    let mut values = vec![0.0; plane * 3];
    for row in 0..height {
        for column in 0..width {
            let mut sum = [0.0; 3];
            for below in &offsets {
                for right in &offsets {
                    let column = column as f32 + right;
                    let row = row as f32 + below;
                    let x = origin.0 + along.0 * column + down.0 * row;
                    let y = origin.1 + along.1 * column + down.1 * row;
                    let colour = between(picture, x - 0.5, y - 0.5);
                    for (sum, part) in sum.iter_mut().zip(colour) {
                        *sum += part;
                    }
                }
            }
            for (channel, sum) in sum.iter().rev().enumerate() {
                values[channel * plane + row * width + column] = sum * share * share / 127.5 - 1.0;
            }
        }
    }
    values
}

fn step(from: (f32, f32), to: (f32, f32), steps: usize) -> (f32, f32) {
    ((to.0 - from.0) / steps as f32, (to.1 - from.1) / steps as f32)
}

/// The colour between four pixels; beyond the edge, that of the edge.
fn between(picture: &RgbImage, x: f32, y: f32) -> [f32; 3] {
    let x = x.clamp(0.0, (picture.width() - 1) as f32);
    let y = y.clamp(0.0, (picture.height() - 1) as f32);
    let left = x as u32;
    let top = y as u32;
    let right = (left + 1).min(picture.width() - 1);
    let bottom = (top + 1).min(picture.height() - 1);
    let to_right = x - left as f32;
    let to_bottom = y - top as f32;
    let corners = [(left, top), (right, top), (left, bottom), (right, bottom)];
    let [one, two, three, four] = corners.map(|(x, y)| picture.get_pixel(x, y).0.map(f32::from));
    std::array::from_fn(|channel| {
        let upper = one[channel] + (two[channel] - one[channel]) * to_right;
        let lower = three[channel] + (four[channel] - three[channel]) * to_right;
        upper + (lower - upper) * to_bottom
    })
}

#[cfg(test)]
mod tests {
    use image::Rgb;

    use super::*;

    #[test]
    fn what_is_cut_out_lies_whatever_the_line_does() {
        // Red left, blue right, on a line that goes down.
        let picture = RgbImage::from_fn(100, 100, |x, _| {
            Rgb(if x < 50 { [255, 0, 0] } else { [0, 0, 255] })
        });
        let corners = [(10.0, 10.0), (90.0, 20.0), (89.0, 28.0), (9.0, 18.0)];
        let values = straight(&picture, &corners, 480, 48);
        let plane = 480 * 48;
        let left = 24 * 480 + 20;
        let right = 25 * 480 - 20;
        assert_eq!([values[left], values[2 * plane + left]], [-1.0, 1.0]);
        assert_eq!([values[right], values[2 * plane + right]], [1.0, -1.0]);
    }
}
