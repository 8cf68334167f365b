use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::index::question;
use crate::index::vocabulary::Vocabulary;
use troupe_words::analysis;

const NAME_AND_TEXT: [FieldWeight; 2] = [
    FieldWeight {
        weight: 3.0,
        length_normalisation: 0.3,
        coverage: 1.0,
        is_name: true,
    },
    FieldWeight {
        weight: 1.5,
        length_normalisation: 0.6,
        coverage: 0.8,
        is_name: false,
    },
];

struct Indexed {
    vocabulary: Vocabulary,
    index: LexicalIndex,
}

impl Indexed {
    fn of(documents: &[(&str, &str)]) -> Self {
        let mut vocabulary = Vocabulary::default();
        let mut numbers = |text: &str| -> Vec<TermNumber> {
            let terms = analysis::index_terms(text);
            terms.iter().map(|term| vocabulary.number_or_add(term)).collect()
        };
        let documents: Vec<[Vec<TermNumber>; 2]> = documents
            .iter()
            .map(|(name, text)| [numbers(name), numbers(text)])
            .collect();
        let index = LexicalIndex::build(&NAME_AND_TEXT, vocabulary.len(), || {
            documents
                .iter()
                .map(|[name, text]| [name.as_slice(), text.as_slice()])
        });
        Self { vocabulary, index }
    }

    fn question(&self, text: &str) -> Vec<QueryTerm> {
        question::query_terms(text, |term| self.vocabulary.number(term))
    }
}

#[test]
fn a_rare_word_in_a_name_beats_a_common_word_in_a_text() {
    let indexed = Indexed::of(&[
        ("convert_time", "between zones"),
        ("list_files", "time of change"),
        ("read", "a file"),
    ]);
    let scores = indexed.index.scores(&indexed.question("convert the time"));
    assert!(scores.bm25[0] > scores.bm25[1] && scores.bm25[1] > scores.bm25[2]);
    assert!((scores.name[0] - 1.0).abs() < 1e-6 && scores.name[1].abs() < 1e-6);
}

#[test]
fn coverage_does_not_count_absent_values() {
    let indexed = Indexed::of(&[("get_current_time", "in a timezone")]);
    let coverage = |question: &str| indexed.index.coverage(&indexed.question(question), 0);
    let with_value = coverage("current time of Tokyo");
    let with_foreign_intent = coverage("current time of arrival");
    assert!(with_value > 0.99, "{with_value}");
    assert!(with_foreign_intent < 0.8, "{with_foreign_intent}");
}

const SATURATION: f32 = 1.2;

/// BM25F as the source writes it, document by document and term by term.
fn naive_scores(documents: &[(&str, &str)], question: &[QueryTerm]) -> Vec<f32> {
    let terms: Vec<[Vec<String>; 2]> = documents
        .iter()
        .map(|(name, text)| [analysis::index_terms(name), analysis::index_terms(text)])
        .collect();
    let mean_length = |field: usize| {
        let filled: Vec<usize> = terms
            .iter()
            .map(|d| d[field].len())
            .filter(|length| *length > 0)
            .collect();
        filled.iter().sum::<usize>() as f32 / filled.len().max(1) as f32
    };
    let frequencies = |document: &[Vec<String>; 2]| {
        let mut frequencies: BTreeMap<String, f32> = BTreeMap::new();
        for (field, weight) in NAME_AND_TEXT.iter().enumerate() {
            let b = weight.length_normalisation;
            let norm = 1.0 - b + b * document[field].len() as f32 / mean_length(field);
            for term in &document[field] {
                *frequencies.entry(term.clone()).or_default() += weight.weight / norm;
            }
        }
        frequencies
    };
    let all: Vec<BTreeMap<String, f32>> = terms.iter().map(frequencies).collect();
    let score = |document: &BTreeMap<String, f32>, asked: &QueryTerm| {
        let containing = all.iter().filter(|d| d.contains_key(&asked.term)).count() as f32;
        let rarity = (1.0 + (all.len() as f32 - containing + 0.5) / (containing + 0.5)).ln();
        document.get(&asked.term).map_or(0.0, |frequency| {
            asked.weight * (asked.occurrences as f32).sqrt() * rarity * frequency / (SATURATION + frequency)
        })
    };
    all.iter()
        .map(|document| question.iter().map(|asked| score(document, asked)).sum())
        .collect()
}

/// Few words, so that they meet.
fn text() -> impl Strategy<Value = String> {
    let words = proptest::sample::select(vec![
        "list",
        "files",
        "gitHub",
        "key",
        "vault",
        "keyvault",
        "time",
        "the",
        "天气预报",
        "MySQL",
        "x9",
    ]);
    proptest::collection::vec(words, 0..6).prop_map(|words| words.join(" "))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    /// What is searched is what the source says, whatever the documents.
    #[test]
    fn the_index_scores_as_one_would_by_hand(
        documents in proptest::collection::vec((text(), text()), 1..8),
        asked in text(),
    ) {
        let documents: Vec<(&str, &str)> =
            documents.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        let indexed = Indexed::of(&documents);
        let question = indexed.question(&asked);
        let scores = indexed.index.scores(&question);
        for (found, wanted) in scores.bm25.iter().zip(naive_scores(&documents, &question)) {
            prop_assert!((found - wanted).abs() < 1e-4, "{found} instead of {wanted}");
        }
        prop_assert!(scores.name.iter().all(|said| (0.0..=1.0 + 1e-5).contains(said)));
    }
}
