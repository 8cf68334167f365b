//! What a term that occurs in a text says for it (BM25). For all who rank texts by their words.
//!
//! Source: Robertson and Zaragoza, "The Probabilistic Relevance Framework: BM25 and Beyond" (2009).

/// The frequency at which a term counts half of what it can.
const SATURATION: f32 = 1.2;

/// How rare a term is that so many of the documents contain.
pub fn inverse_document_frequency(documents: f32, containing: f32) -> f32 {
    (1.0 + (documents - containing + 0.5) / (containing + 0.5)).ln()
}

/// How often a term occurs, for the length of its text. `relative_length` is 1 for one of mean length;
/// `length_normalisation` says how much it is held against the text, from 0 (ignored) to 1.
pub fn normalised_frequency(occurrences: f32, relative_length: f32, length_normalisation: f32) -> f32 {
    occurrences / (1.0 - length_normalisation + length_normalisation * relative_length)
}

/// What a frequency counts, from 0 to 1: each further occurrence less than the one before.
pub fn saturated(frequency: f32) -> f32 {
    frequency / (SATURATION + frequency)
}
