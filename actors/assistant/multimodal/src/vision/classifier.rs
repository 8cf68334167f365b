//! What a photograph may show, and what it looks like: a vision transformer that knows the 1,000 kinds of things of ImageNet.
//! Blocking.
//!
//! `labels.txt` has a line for each kind: what it is called and, after a comma, what people may call it who do not know better.
//! A dash marks classes that are never reported: kinds of pages, which the model confuses with each other.
//!
//! Source of the kinds' names: torchvision.

use std::collections::BTreeMap;

use image::RgbImage;
use ort::inputs;
use ort::session::Session;
use ort::value::Tensor;
use serde::{Deserialize, Serialize};

use super::crop::straight;
use super::{Label, vit};
use crate::files::InstalledModel;
use crate::network::published::PublishedModel;
use crate::onnx::ModelError;

/// The lowest probability of a reported label. Of 470 photographs, drawings, signs and pages, wrong labels seldom reach it.
const PROBABILITY_MIN: f32 = 0.8;
/// A picture of which so much has one colour is drawn or written; photographs have a third at most.
const ONE_COLOUR_MAX: f32 = 0.65;
/// Shades of red, green and blue that are distinguished for this.
const SHADES: usize = 16;
const NEVER_TOLD: &str = "-";
const LABELS: &str = include_str!("labels.txt");

pub struct Classifier {
    session: Session,
    /// Sides of a picture as it sees it.
    side_pixels: usize,
}

/// What it makes of a picture.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Classification {
    /// What the picture may show, the likeliest first; nothing where it is no photograph, or the model is not sure.
    pub labels: Vec<Label>,
    /// What it looks like: [`PictureAnalysis::look`](super::PictureAnalysis::look).
    pub look: Vec<f32>,
}

impl Classifier {
    /// Loads it: some 0.5 s.
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let published = PublishedModel::<vit::Config>::read(found)?;
        let kinds = LABELS.lines().count();
        Ok(Self {
            session: published.network(|network| vit::network(network, published.config, kinds))?,
            side_pixels: published.config.image_size,
        })
    }

    /// What this picture may show, and what it looks like.
    pub fn guess(&mut self, picture: &RgbImage) -> Result<Classification, ModelError> {
        let right = picture.width() as f32;
        let bottom = picture.height() as f32;
        let whole = [(0.0, 0.0), (right, 0.0), (right, bottom), (0.0, bottom)];
        let planes = straight(picture, &whole, self.side_pixels, self.side_pixels);
        let (kinds, look) = self
            .run(&planes)
            .map_err(|error| ModelError::Run(error.to_string()))?;
        let is_drawn = share_of_one_colour(&pixels(&planes)) > ONE_COLOUR_MAX;
        Ok(Classification {
            labels: if is_drawn {
                Vec::new()
            } else {
                likely(&probabilities(&kinds))
            },
            look,
        })
    }

    /// How much there is of each kind, in logits, and what it looks like.
    fn run(&mut self, planes: &[f32]) -> ort::Result<(Vec<f32>, Vec<f32>)> {
        let side = self.side_pixels;
        // It wants red first.
        let colours = planes.chunks_exact(side * side).rev().flatten();
        let picture = Tensor::from_array(([1, 3, side, side], colours.copied().collect::<Vec<f32>>()))?;
        let outputs = self.session.run(inputs!["picture" => picture])?;
        let numbers = |name: &str| -> ort::Result<Vec<f32>> {
            let output = &outputs[name];
            Ok(output.try_extract_tensor::<f32>()?.1.to_vec())
        };
        Ok((numbers("kinds")?, numbers("look")?))
    }
}

/// Logits → how likely each is, one in all.
fn probabilities(logits: &[f32]) -> Vec<f32> {
    let largest = logits.iter().copied().fold(f32::MIN, f32::max);
    let shares: Vec<f32> = logits.iter().map(|logit| (logit - largest).exp()).collect();
    let all: f32 = shares.iter().sum();
    shares.iter().map(|share| share / all).collect()
}

/// Planes of blue, green and red → pixels of red, green and blue.
fn pixels(planes: &[f32]) -> Vec<[f32; 3]> {
    let (blue, rest) = planes.split_at(planes.len() / 3);
    let (green, red) = rest.split_at(blue.len());
    let colours = red.iter().zip(green).zip(blue);
    colours
        .map(|((red, green), blue)| [*red, *green, *blue])
        .collect()
}

/// How much of a picture has the colour that most of it has. Its colours go from −1 to 1.
fn share_of_one_colour(pixels: &[[f32; 3]]) -> f32 {
    let mut counts = vec![0_u32; SHADES * SHADES * SHADES];
    for pixel in pixels {
        let shade = |colour: f32| (((colour + 1.0) / 2.0 * SHADES as f32) as usize).min(SHADES - 1);
        let [red, green, blue] = pixel.map(shade);
        counts[(red * SHADES + green) * SHADES + blue] += 1;
    }
    let most = counts.into_iter().max().unwrap_or_default();
    most as f32 / pixels.len().max(1) as f32
}

/// The labels above the threshold. A name of several classes has the sum of their probabilities: it may be certain that
/// there is a dog, and not of which breed.
fn likely(probabilities: &[f32]) -> Vec<Label> {
    let mut names: BTreeMap<&str, f32> = BTreeMap::new();
    for (line, probability) in LABELS.lines().zip(probabilities) {
        for name in line.split(", ").filter(|name| *name != NEVER_TOLD) {
            *names.entry(name).or_default() += probability;
        }
    }
    let told = names
        .into_iter()
        .filter(|(_, probability)| *probability >= PROBABILITY_MIN);
    let mut labels: Vec<Label> = told
        .map(|(name, probability)| Label {
            name: name.to_owned(),
            probability,
        })
        .collect();
    labels.sort_by(|one, other| other.probability.total_cmp(&one.probability));
    labels
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(likely_kinds: &[(usize, f32)]) -> Vec<String> {
        let mut probabilities = vec![0.0; 1_000];
        for (kind, probability) in likely_kinds {
            probabilities[*kind] = *probability;
        }
        let labels = likely(&probabilities);
        labels.into_iter().map(|label| label.name).collect()
    }

    #[test]
    fn only_labels_above_the_threshold_are_reported() {
        assert_eq!(LABELS.lines().count(), 1_000);
        // ImageNet's numbers of the golden retriever, the Labrador, the pizza, the web site.
        assert_eq!(told(&[(207, 0.85), (208, 0.1)]), ["dog", "golden retriever"]);
        assert_eq!(told(&[(207, 0.45), (208, 0.45)]), ["dog"]);
        assert_eq!(told(&[(963, 0.9)]), ["pizza"]);
        assert_eq!(told(&[(207, 0.3), (963, 0.3)]), [""; 0]);
        assert_eq!(told(&[(916, 0.9)]), [""; 0]);
    }

    #[test]
    fn probabilities_are_one_together() {
        assert_eq!(probabilities(&[200.0, 200.0, -200.0]), [0.5, 0.5, 0.0]);
        assert!(probabilities(&[]).is_empty());
    }

    #[test]
    fn paper_has_one_colour_and_a_meadow_many() {
        let drawn = |ink: usize| (0..100).map(move |pixel| [if pixel < ink { -1.0 } else { 0.98 }; 3]);
        assert_eq!(share_of_one_colour(&drawn(20).collect::<Vec<_>>()), 0.8);
        let meadow: Vec<[f32; 3]> = (0..100)
            .map(|pixel| [-0.9, pixel as f32 / 50.0 - 1.0, -0.9])
            .collect();
        assert!(share_of_one_colour(&meadow) < 0.1);
        assert_eq!(share_of_one_colour(&[]), 0.0);
    }

    #[test]
    fn planes_of_colours_become_pixels() {
        let planes = [0.1, 0.2, 0.3, 0.4, 0.5, 0.6];
        assert_eq!(pixels(&planes), [[0.5, 0.3, 0.1], [0.6, 0.4, 0.2]]);
    }
}
