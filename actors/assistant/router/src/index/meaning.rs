//! What of a question goes through the embedding model, and how the vectors become those that are searched with.
//!
//! The vector of a whole question is drawn towards its values ("Monthly Cost Overview") and towards the place where
//! something is to be found ("… in resource group X"). So the question goes through the model without its values, and up
//! to its first phrase of place, too; tools are compared with all three, servers with the first two.

use std::sync::{Arc, LazyLock};

use regex::Regex;

use super::question::{LITERAL, PHRASE_OPENINGS};
use troupe_multimodal::embedding::vector::{Vector, normalised};

/// Shortest rest that still is a question, in bytes.
const INTENT_BYTES_MIN: usize = 8;
/// A head of fewer words says too little.
const HEAD_WORDS_MIN: usize = 3;
/// What the question as it stands, its intent, and its head count for tools …
const SHARES_FOR_TOOLS: [f32; 3] = [0.5, 0.25, 0.25];
const SHARES_FOR_SERVERS: [f32; 3] = [0.5, 0.5, 0.0];

static VALUES: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(LITERAL).ok());

static PHRASE_OPENING: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(&format!(r"(?i)\b(?:{})\b", PHRASE_OPENINGS.join("|"))).ok());

/// The texts that stand for a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuestionTexts {
    distinct: Vec<String>,
    /// Where in `distinct` the question, its intent and its head are.
    places: [usize; 3],
}

/// The vectors that a question is searched with.
#[derive(Debug, Clone, PartialEq)]
pub struct QueryVectors {
    pub tool: Vector,
    pub server: Vector,
}

impl QuestionTexts {
    /// The texts of a question.
    pub fn of(question: &str) -> Self {
        let intent = intent(question);
        let head = head(&intent);
        let mut distinct: Vec<String> = Vec::new();
        let places = [question, &intent, head].map(|text| {
            let known = distinct.iter().position(|known| known == text);
            known.unwrap_or_else(|| {
                distinct.push(text.to_owned());
                distinct.len() - 1
            })
        });
        Self { distinct, places }
    }

    /// One to three texts, each once, to go through the model together.
    pub fn distinct(&self) -> &[String] {
        &self.distinct
    }

    /// The vectors to search with, from those of [`Self::distinct`]; nothing unless there is one for each.
    pub fn vectors(&self, of_texts: &[Vector]) -> Option<QueryVectors> {
        let [question, intent, head] = self.places.map(|place| of_texts.get(place));
        let parts = [question?, intent?, head?];
        Some(QueryVectors {
            tool: mixed(parts, SHARES_FOR_TOOLS),
            server: mixed(parts, SHARES_FOR_SERVERS),
        })
    }
}

/// The question without its values; the whole question if little else is there.
fn intent(question: &str) -> String {
    let without_values = match VALUES.as_ref() {
        Some(pattern) => pattern.replace_all(question, " "),
        None => question.into(),
    };
    let words: Vec<&str> = without_values.split_whitespace().collect();
    let rest = words.join(" ");
    let rest = rest.trim_matches([' ', '_', '.']);
    if rest.len() < INTENT_BYTES_MIN {
        question.to_owned()
    } else {
        rest.to_owned()
    }
}

/// What comes before the first phrase of place or means.
fn head(intent: &str) -> &str {
    let openings = PHRASE_OPENING
        .as_ref()
        .into_iter()
        .flat_map(|pattern| pattern.find_iter(intent));
    openings
        .map(|opening| intent[..opening.start()].trim())
        .find(|head| head.split_whitespace().count() >= HEAD_WORDS_MIN)
        .unwrap_or(intent)
}

/// The weighted mean, of length 1.
fn mixed(parts: [&Vector; 3], shares: [f32; 3]) -> Vector {
    let [question, others @ ..] = parts;
    if others.iter().all(|other| Arc::ptr_eq(other, question)) {
        return Arc::clone(question);
    }
    let mut mean = vec![0.0; question.len()];
    for (part, share) in parts.into_iter().zip(shares) {
        mean.iter_mut()
            .zip(part.iter())
            .for_each(|(sum, value)| *sum += share * value);
    }
    normalised(mean)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(question: &str) -> Vec<String> {
        QuestionTexts::of(question).distinct
    }

    #[test]
    fn values_and_places_are_left_out_once_each() {
        assert_eq!(
            texts("Show the tables of 'sales' in my <server_name>."),
            [
                "Show the tables of 'sales' in my <server_name>.",
                "Show the tables of in my",
                "Show the tables of"
            ]
        );
        assert_eq!(texts("list my files"), ["list my files"]);
        assert_eq!(
            texts("\"what is it\""),
            ["\"what is it\""],
            "nothing else is left"
        );
        assert_eq!(
            texts("log in with a key"),
            ["log in with a key"],
            "two words are no head"
        );
    }

    #[test]
    fn the_vectors_have_length_one() {
        let question = QuestionTexts::of("list the tables in 'sales'");
        let x: Vector = [1.0, 0.0].into();
        let y: Vector = [0.0, 1.0].into();
        assert_eq!(question.distinct().len(), 3);
        assert_eq!(question.vectors(&[Arc::clone(&x)]), None, "two are missing");
        let vectors = question.vectors(&[Arc::clone(&x), y, Arc::clone(&x)]);
        let vectors = vectors.unwrap_or_else(|| panic!("there is one for each"));
        let length = |vector: &Vector| vector.iter().map(|v| v * v).sum::<f32>();
        assert!((length(&vectors.tool) - 1.0).abs() < 1e-6);
        assert!((vectors.server[0] - vectors.server[1]).abs() < 1e-6);
        assert!(vectors.tool[0] > vectors.tool[1]);
    }
}
