//! Vectors of documents, searched exactly.
//!
//! An exact scan of 100,000 vectors takes 7 ms, less than embedding the question; an approximate index would only lose
//! recall. The vectors come from outside (`troupe_multimodal::embedding`): nothing here computes one.
//!
//! They are searched with eight bits a number, one behind the other: a scan waits for memory, for less of it and in its order.

use std::sync::Arc;

/// The largest number of eight bits that is used.
const LARGEST: f32 = 127.0;
/// What stands for 1 in a vector that [`whole`] has made.
pub const ONE: f32 = 32_767.0;
/// Products that are summed side by side.
const LANES: usize = 16;

/// A vector with eight bits a number: cosines differ by less than 0.01 from the exact ones. Its length says nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuantizedVector(Arc<[i8]>);

impl QuantizedVector {
    /// This vector, its largest number being 127 or -127.
    pub fn of(vector: &[f32]) -> Self {
        let largest = vector
            .iter()
            .fold(0.0_f32, |largest, value| largest.max(value.abs()));
        let unit = if largest > 0.0 { largest / LARGEST } else { 1.0 };
        Self(vector.iter().map(|value| (value / unit).round() as i8).collect())
    }

    /// These numbers; nothing if they point nowhere.
    pub fn from_numbers(numbers: Arc<[i8]>) -> Option<Self> {
        numbers.iter().any(|number| *number != 0).then_some(Self(numbers))
    }

    pub fn numbers(&self) -> &[i8] {
        &self.0
    }

    fn length(&self) -> f32 {
        let squares = self.0.iter().map(|number| i32::from(*number).pow(2));
        (squares.sum::<i32>() as f32).sqrt()
    }
}

/// The vectors of documents; some may not be there yet.
#[derive(Debug, Default)]
pub struct DenseIndex {
    dimensions: usize,
    /// All vectors; zeros where there is none.
    numbers: Vec<i8>,
    /// The length of each; 0 where there is none.
    lengths: Vec<f32>,
    filled: usize,
}

impl DenseIndex {
    /// Indexes documents; their positions are their numbers. A vector with other dimensions than the first is none.
    pub fn build<'a>(vectors: impl IntoIterator<Item = Option<&'a QuantizedVector>>) -> Self {
        let vectors: Vec<Option<&QuantizedVector>> = vectors.into_iter().collect();
        let first = vectors.iter().flatten().next();
        let dimensions = first.map_or(0, |vector| vector.0.len());
        let mut index = Self {
            dimensions,
            numbers: Vec::with_capacity(vectors.len() * dimensions),
            lengths: Vec::with_capacity(vectors.len()),
            filled: 0,
        };
        for vector in vectors {
            let vector = vector.filter(|vector| vector.0.len() == dimensions);
            index.filled += usize::from(vector.is_some());
            index.lengths.push(vector.map_or(0.0, QuantizedVector::length));
            match vector {
                Some(vector) => index.numbers.extend_from_slice(&vector.0),
                None => index.numbers.resize(index.numbers.len() + dimensions, 0),
            }
        }
        index
    }

    /// How many documents have a vector.
    pub fn filled(&self) -> usize {
        self.filled
    }

    /// The cosine of every document and a question's vector, at least 0; nothing for a document without a vector, or when the
    /// question's has other dimensions.
    pub fn cosines(&self, question: &[f32]) -> Vec<Option<f32>> {
        if question.len() != self.dimensions || question.is_empty() {
            return vec![None; self.lengths.len()];
        }
        let question = whole(question);
        let cosine = |(vector, length): (&[i8], &f32)| {
            let has_vector = *length > 0.0;
            has_vector.then(|| (dot(vector, &question) as f32 / (length * ONE)).max(0.0))
        };
        let vectors = self.numbers.chunks_exact(self.dimensions);
        vectors.zip(&self.lengths).map(cosine).collect()
    }
}

/// A vector as whole numbers of 16 bits, made of length 1: the products of such are sums of which a processor adds eight at
/// once.
pub fn whole(vector: &[f32]) -> Vec<i16> {
    let length = vector.iter().map(|number| number * number).sum::<f32>().sqrt();
    let scale = if length > 0.0 { ONE / length } else { 0.0 };
    vector
        .iter()
        .map(|number| (number * scale).round() as i16)
        .collect()
}

/// What [`whole`] was given, with a length of 1.
pub fn exact(vector: &[i16]) -> Vec<f32> {
    vector.iter().map(|number| f32::from(*number) / ONE).collect()
}

/// The scalar product of a vector and one that [`whole`] has made.
///
/// Neither the sum nor a part of it is above the product of the lengths (Cauchy and Schwarz). That is below 2^30 for two that
/// [`whole`] has made, and below 2^31 for one of eight bits with up to 250,000 dimensions.
pub fn dot<Number: Copy + Into<i32>>(vector: &[Number], question: &[i16]) -> i32 {
    let (a_chunks, a_rest) = vector.as_chunks::<LANES>();
    let (b_chunks, b_rest) = question.as_chunks::<LANES>();
    let product = |(a, b): (&Number, &i16)| (*a).into() * i32::from(*b);
    let mut sum = 0_i32;
    for (a, b) in a_chunks.iter().zip(b_chunks) {
        sum = sum.wrapping_add(a.iter().zip(b).map(product).fold(0, i32::wrapping_add));
    }
    let rest = a_rest.iter().zip(b_rest).map(product).fold(0, i32::wrapping_add);
    sum.wrapping_add(rest)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn wave(step: f32) -> Vec<f32> {
        let values: Vec<f32> = (0..384).map(|number| (number as f32 * step).sin()).collect();
        let length = values.iter().map(|value| value * value).sum::<f32>().sqrt();
        values.iter().map(|value| value / length).collect()
    }

    #[test]
    fn documents_without_a_vector_have_no_cosine() {
        let [x, y, other] = [&[1.0, 0.0][..], &[0.0, 1.0], &[1.0]].map(QuantizedVector::of);
        let index = DenseIndex::build([Some(&x), None, Some(&y), Some(&other)]);
        assert_eq!(index.filled(), 2);
        assert_eq!(index.cosines(&[1.0, 0.0]), [Some(1.0), None, Some(0.0), None]);
        assert_eq!(index.cosines(&[1.0]), [None; 4]);
        assert_eq!(index.cosines(&[]), [None; 4]);
    }

    #[test]
    fn cosines_are_nearly_those_of_the_exact_vectors() {
        let a = wave(0.7);
        let b = wave(0.703);
        let exact: f32 = a.iter().zip(&b).map(|(a, b)| a * b).sum();
        let index = DenseIndex::build([QuantizedVector::of(&a)].iter().map(Some));
        let found = |question: &[f32]| index.cosines(question)[0].unwrap();
        assert!((found(&b) - exact).abs() < 0.01, "{} {exact}", found(&b));
        assert!(found(&a) > 0.9999);
    }

    #[test]
    fn the_largest_sum_does_not_overflow() {
        let one = vec![1.0; 384];
        let length = 384_f32.sqrt();
        let index = DenseIndex::build([QuantizedVector::of(&one)].iter().map(Some));
        let question: Vec<f32> = one.iter().map(|value| value / length).collect();
        assert!((index.cosines(&question)[0].unwrap() - 1.0).abs() < 0.001);
    }

    #[test]
    fn numbers_that_point_nowhere_are_no_vector() {
        assert_eq!(QuantizedVector::from_numbers([0, 0].into()), None);
        let vector = QuantizedVector::of(&[0.5, -1.0]);
        assert_eq!(vector.numbers(), [64, -127]);
        assert_eq!(QuantizedVector::from_numbers([64, -127].into()), Some(vector));
    }
}
