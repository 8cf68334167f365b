//! Centres the vectors of any model, so that they are comparable like those of the node's own model. Pure.
//!
//! Whether a tool fits is judged by the cosine, and thresholds want it near 0 for texts that have nothing to do with each other.
//! The vectors of many models all point the same way, roughly, so that such texts have 0.7. What they have in common is the mean
//! of theirs for texts about everything; without it they differ as they should, and find as much.
//!
//! Source: Mu and Viswanath, "All-but-the-Top: Simple and Effective Postprocessing for Word Representations" (2018).

use crate::embedding::vector::{Vector, normalised};

/// Texts as questions, tools and documents have them, each about something else.
pub(super) const TEXTS: [&str; 32] = [
    "What is the weather like tomorrow?",
    "Read the contents of a file and return them as text.",
    "The harbour was closed for three days because of the storm.",
    "Send a message to a channel.",
    "How do I reset my password?",
    "Creates a new record in the database and returns its id.",
    "The invoice is due within thirty days of delivery.",
    "Which train goes to the city before eight in the morning?",
    "Search the web for pages about a topic.",
    "Cells divide, and each of the two has the same genes.",
    "Book a table for four people on Friday.",
    "Lists all open issues of a repository, newest first.",
    "The committee approved the budget with two votes against.",
    "Translate this sentence into Spanish.",
    "Stir the flour into the melted butter until it is smooth.",
    "Stops a virtual machine and releases its disks.",
    "How much did we sell in the last quarter?",
    "The patient was given the medicine twice a day.",
    "Convert an image from one format to another.",
    "A circle touches each side of the triangle exactly once.",
    "Who painted the ceiling of the chapel?",
    "Deletes the selected events from the calendar.",
    "Our team won the match in the last minute.",
    "Turn off the lights in the kitchen.",
    "Returns the current price of a share.",
    "The engine must be cold before the oil is changed.",
    "Play some music by that band.",
    "The parties agree to settle disputes by arbitration.",
    "Runs a query and returns the matching rows.",
    "Why is the sky blue?",
    "Rivers carry sand and stones down to the sea.",
    "Summarise the meeting in three sentences.",
];

/// The common direction of a model's vectors.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct MeanVector(Vec<f32>);

impl MeanVector {
    /// The mean of these vectors, those of [`TEXTS`].
    pub fn of(vectors: &[Vector]) -> Self {
        let mut mean = vec![0.0; vectors.first().map_or(0, |vector| vector.len())];
        for vector in vectors {
            let sums = mean.iter_mut().zip(vector.iter());
            sums.for_each(|(sum, number)| *sum += number / vectors.len() as f32);
        }
        Self(mean)
    }

    /// How many numbers the vectors have.
    pub fn dimensions(&self) -> usize {
        self.0.len()
    }

    /// The vector without the common direction, with length 1.
    pub fn without(&self, vector: &[f32]) -> Vector {
        let apart = vector.iter().zip(&self.0).map(|(number, common)| number - common);
        normalised(apart.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cosine(a: &Vector, b: &Vector) -> f32 {
        a.iter().zip(b.iter()).map(|(a, b)| a * b).sum()
    }

    #[test]
    fn what_all_vectors_have_in_common_does_not_make_them_alike() {
        // Each text has a direction of its own, and all have a strong common one.
        let vector = |own: usize| {
            let mut numbers = vec![0.0; 33];
            numbers[own] = 1.0;
            numbers[32] = 1.5;
            normalised(numbers)
        };
        let vectors: Vec<Vector> = (0..32).map(vector).collect();
        let centre = MeanVector::of(&vectors);
        assert_eq!(centre.dimensions(), 33);
        let apart = |own: usize| centre.without(&vector(own));
        assert!(cosine(&vector(0), &vector(1)) > 0.6);
        assert!(cosine(&apart(0), &apart(1)).abs() < 0.05);
        assert!((cosine(&apart(0), &apart(0)) - 1.0).abs() < 1e-5);
    }
}
