//! PP-OCRv6: where the text is, and what it says. Blocking.
//!
//! Source: PaddleOCR, `PP-OCRv6_det` and `PP-OCRv6_rec`: sizes, scaling of colours, the order of the letters.

use image::{GrayImage, RgbImage};
use ort::session::Session;

use super::crop::straight;
use super::regions::{self, Corners, size};
use crate::files::InstalledModel;
use crate::onnx::{ModelError, run, session};

/// Most pixels in which text is looked for; a larger picture is made smaller for that. It takes two seconds a million, and
/// lines are found that are 8 pixels high; they are read from the picture as it is.
const LOOKED_AT_PIXELS_MAX: f32 = 1_000_000.0;
/// A smaller picture is made larger, up to this shorter side.
const LOOKED_AT_SIDE_MIN: f32 = 480.0;
/// … but never by more than this.
const ENLARGED_MAX: f32 = 2.0;
/// Sides are multiples of it.
const SIDE_STEP: f32 = 32.0;
/// Height of a line as the model reads it.
const LINE_PIXELS: usize = 48;
/// Longest and shortest line as the model reads it.
const LINE_LENGTHS: (usize, usize) = (48, 3_200);
/// A line this many times as high as it is long stands upright.
const UPRIGHT_FROM: f32 = 1.5;
/// How sure the letters of a line are that certainly does not stand on its head.
const SURE_FROM: f32 = 0.9;

pub struct PpOcr {
    places: Session,
    letters: Session,
    /// What each of the model's classes stands for; the first is "no letter".
    alphabet: Vec<String>,
}

/// What a line says, and how sure that is, 0 to 1.
pub type RecognizedLine = (String, f32);

impl PpOcr {
    /// Loads both: some 0.3 s.
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let path = found.file("rec.onnx");
        let letters = session(&found.runtime, &path)?;
        let alphabet = alphabet(&letters).ok_or_else(|| ModelError::Model {
            path,
            reason: "the model does not list its characters".to_owned(),
        })?;
        Ok(Self {
            places: session(&found.runtime, &found.file("det.onnx"))?,
            letters,
            alphabet,
        })
    }

    /// The rectangles of all lines of text, in pixels of the picture.
    pub fn find(&mut self, picture: &RgbImage) -> Result<Vec<Corners>, ModelError> {
        let wide = picture.width() as f32;
        let high = picture.height() as f32;
        let smaller = (LOOKED_AT_PIXELS_MAX / (wide * high)).sqrt();
        let larger = (LOOKED_AT_SIDE_MIN / wide.min(high)).clamp(1.0, ENLARGED_MAX);
        let scale = larger.min(smaller);
        let side = |pixels: f32| ((pixels * scale / SIDE_STEP).round() * SIDE_STEP).max(SIDE_STEP) as usize;
        let columns = side(wide);
        let rows = side(high);
        let whole = [(0.0, 0.0), (wide, 0.0), (wide, high), (0.0, high)];
        let pixels = straight(picture, &whole, columns, rows);
        let map = run(
            &mut self.places,
            [1, 3, rows, columns],
            pixels,
            |shape, likely| {
                let bytes = likely.iter().map(|likely| (likely * 255.0) as u8).collect();
                let rows = shape[shape.len() - 2] as u32;
                let columns = shape[shape.len() - 1] as u32;
                GrayImage::from_raw(columns, rows, bytes)
            },
        )?;
        let x_scale = wide / map.width() as f32;
        let y_scale = high / map.height() as f32;
        let in_picture = |corners: Corners| corners.map(|(x, y)| (x * x_scale, y * y_scale));
        Ok(regions::find(&map).into_iter().map(in_picture).collect())
    }

    /// What the line within these corners says; the corners as it is read. Text that stands upright is tried both ways, and so is
    /// text that may stand on its head.
    pub fn read(
        &mut self,
        picture: &RgbImage,
        corners: &Corners,
    ) -> Result<(Corners, RecognizedLine), ModelError> {
        let [one, two, three, four] = *corners;
        let (long, high) = size(corners);
        let is_upright = high >= long * UPRIGHT_FROM;
        let (first, second) = if is_upright {
            ([four, one, two, three], [two, three, four, one])
        } else {
            (*corners, [three, four, one, two])
        };
        let read_first = self.read_lying(picture, &first)?;
        if !is_upright && read_first.1 >= SURE_FROM {
            return Ok((first, read_first));
        }
        let read_second = self.read_lying(picture, &second)?;
        Ok(if read_first.1 >= read_second.1 {
            (first, read_first)
        } else {
            (second, read_second)
        })
    }

    fn read_lying(&mut self, picture: &RgbImage, corners: &Corners) -> Result<RecognizedLine, ModelError> {
        let (long, high) = size(corners);
        let length = (long / high.max(1.0) * LINE_PIXELS as f32) as usize;
        let length = length.clamp(LINE_LENGTHS.0, LINE_LENGTHS.1);
        let pixels = straight(picture, corners, length, LINE_PIXELS);
        let alphabet = &self.alphabet;
        run(
            &mut self.letters,
            [1, 3, LINE_PIXELS, length],
            pixels,
            |shape, likely| {
                let classes = *shape.last()? as usize;
                (classes == alphabet.len()).then(|| spell(alphabet, likely))
            },
        )
    }
}

/// The letters of a model, from its own description. The space is the last.
fn alphabet(letters: &Session) -> Option<Vec<String>> {
    let listed = letters.metadata().ok()?.custom("character")?;
    let known = listed.lines().map(str::to_owned);
    let all = std::iter::once(String::new()).chain(known);
    Some(all.chain([" ".to_owned()]).collect())
}

/// The likeliest letter of each step; the same one again is a second letter only after "no letter" (CTC).
fn spell(alphabet: &[String], likely: &[f32]) -> RecognizedLine {
    let mut text = String::new();
    let mut sum = 0.0;
    let mut letters = 0;
    let mut before = 0;
    for step in likely.chunks_exact(alphabet.len()) {
        let best = step
            .iter()
            .enumerate()
            .max_by(|one, other| one.1.total_cmp(other.1));
        let (class, likely) = best.map_or((0, 0.0), |(class, likely)| (class, *likely));
        if class != 0 && class != before {
            text.push_str(&alphabet[class]);
            sum += likely;
            letters += 1;
        }
        before = class;
    }
    (text.trim().to_owned(), sum / (letters.max(1) as f32))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separators_distinguish_repeated_letters() {
        let alphabet = ["", "a", "b", " "].map(str::to_owned);
        let step = |class: usize| (0..4).map(move |other| if other == class { 0.9 } else { 0.0 });
        let steps = [1, 1, 0, 1, 2, 2, 3, 0, 0].into_iter().flat_map(step);
        let (text, confidence) = spell(&alphabet, &steps.collect::<Vec<f32>>());
        assert_eq!(text, "aab");
        assert!((confidence - 0.9).abs() < 1e-6);
        assert_eq!(spell(&alphabet, &[]), (String::new(), 0.0));
    }
}
