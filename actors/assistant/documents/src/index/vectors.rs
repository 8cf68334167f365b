//! Vectors with 16 bits a number: half the memory of the model's own, and the same ranking.

use troupe_router::index::dense::{ONE, dot};

/// Vectors of length 1, all with as many numbers; there may be none at all.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PassageVectors {
    pub(super) dimensions: usize,
    pub(super) numbers: Vec<i16>,
}

impl PassageVectors {
    /// These vectors; nothing if they are not of one length.
    pub fn of(vectors: &[Vec<i16>]) -> Option<Self> {
        let dimensions = vectors.first().map_or(0, Vec::len);
        let is_even = vectors.iter().all(|vector| vector.len() == dimensions);
        (is_even && dimensions > 0).then(|| Self {
            dimensions,
            numbers: vectors.concat(),
        })
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.numbers
            .len()
            .checked_div(self.dimensions)
            .unwrap_or_default()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }

    pub fn get(&self, number: usize) -> Option<&[i16]> {
        if self.is_empty() {
            return None;
        }
        self.numbers
            .get(number * self.dimensions..(number + 1) * self.dimensions)
    }

    /// The cosine of each with a question's vector, which [`whole`] has made; nothing if they are of another model.
    pub fn cosines(&self, question: &[i16]) -> Option<impl Iterator<Item = f32>> {
        let fits = self.dimensions == question.len() && !question.is_empty();
        let cosine = move |vector: &[i16]| dot(vector, question) as f32 / (ONE * ONE);
        fits.then(|| self.numbers.chunks_exact(self.dimensions).map(cosine))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_router::index::dense::whole;

    #[test]
    fn cosines_are_those_of_the_exact_vectors() {
        let a: Vec<f32> = (0..37).map(|n| (n as f32 * 0.7).sin()).collect();
        let b: Vec<f32> = (0..37).map(|n| (n as f32 * 0.3).cos()).collect();
        let length = |v: &[f32]| v.iter().map(|x| x * x).sum::<f32>().sqrt();
        let exact = a.iter().zip(&b).map(|(a, b)| a * b).sum::<f32>() / (length(&a) * length(&b));
        let vectors = PassageVectors::of(&[whole(&a), whole(&b)]).unwrap();
        let found: Vec<f32> = vectors.cosines(&whole(&b)).unwrap().collect();
        assert!((found[0] - exact).abs() < 1e-4);
        assert!((found[1] - 1.0).abs() < 1e-3);
        assert!(vectors.cosines(&[1, 2]).is_none());
        assert_eq!(PassageVectors::of(&[vec![1], vec![1, 2]]), None);
        assert_eq!(PassageVectors::default().len(), 0);
    }

    #[test]
    fn the_largest_vector_does_not_overflow() {
        let one = whole(&[1.0, 0.0, 0.0]);
        let same = PassageVectors::of(std::slice::from_ref(&one)).unwrap();
        assert_eq!(same.cosines(&one).unwrap().next(), Some(1.0));
    }
}
