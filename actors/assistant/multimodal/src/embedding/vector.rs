//! The vector of a text.

use std::sync::Arc;

/// A vector of length 1, as the model gives it.
pub type Vector = Arc<[f32]>;

/// The same direction with length 1; a vector without any stays as it is.
pub fn normalised(mut vector: Vec<f32>) -> Vector {
    let length = vector.iter().map(|number| number * number).sum::<f32>().sqrt();
    if length > 0.0 {
        vector.iter_mut().for_each(|number| *number /= length);
    }
    vector.into()
}

/// Something that turns texts into vectors, blocking.
pub trait Embed {
    /// The vectors of these texts.
    fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, String>;

    /// As [`Embedder::knows_languages`](super::Embedder::knows_languages).
    fn knows_languages(&self) -> bool {
        false
    }
}
