#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use super::*;
use troupe_multimodal::embedding::Vector;

fn file(name: &str, rows: &[&str]) -> RowsFile {
    RowsFile {
        name: name.to_owned(),
        text: rows.join("\n"),
    }
}

fn corpus() -> RowsFile {
    file(
        "corpus.jsonl",
        &[
            r#"{"id": 1, "title": "Harbour", "text": "The pilot boards every ship before the breakwater."}"#,
            "",
            r#"{"id": "2", "text": "Bread rises for two hours beside the oven."}"#,
            r#"{"id": 3, "text": "The landaulet is on the ferry."}"#,
        ],
    )
}

fn queries() -> RowsFile {
    file(
        "queries.jsonl",
        &[
            r#"{"id": "a", "query": "how long does bread rise?"}"#,
            r#"{"id": "b", "query": "where is my car ?"}"#,
            r#"{"id": "c", "query": "nobody has judged this"}"#,
        ],
    )
}

/// Knows that a landaulet is a car, and nothing else.
struct Cars;

impl Embed for Cars {
    fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, String> {
        let is_about_cars = |text: &String| text.contains("landaulet") || text.contains("car ");
        let vector = |text: &String| {
            if is_about_cars(text) {
                Arc::from([1.0, 0.0])
            } else {
                Arc::from([0.0, 1.0])
            }
        };
        Ok(texts.iter().map(vector).collect())
    }
}

#[test]
fn a_question_is_answered_by_words_by_meaning_or_by_both() {
    let judgements = file(
        "judgements.jsonl",
        &[
            r#"{"query": "a", "document": 2, "relevance": 1}"#,
            r#"{"query": "a", "document": 3, "relevance": 0}"#,
            r#"{"query": "b", "document": "3", "relevance": 2}"#,
        ],
    );
    let by_words = run(&corpus(), &queries(), &judgements, None, None).unwrap();
    assert_eq!(
        (by_words.documents, by_words.passages, by_words.queries),
        (3, 3, 2)
    );
    assert!((by_words.words.ndcg_at_10 - 0.5).abs() < 1e-9, "{by_words:?}");
    assert!(by_words.both.is_none());

    let with_model = run(&corpus(), &queries(), &judgements, Some(&mut Cars), None).unwrap();
    let both = with_model.both.unwrap();
    assert!(
        (both.ndcg_at_10 - 1.0).abs() < 1e-9 && (both.mrr_at_10 - 1.0).abs() < 1e-9,
        "{both:?}"
    );
    assert!(with_model.meaning.unwrap().ndcg_at_10 < 1.0);
}

#[test]
fn a_wrong_row_is_named_with_its_file_and_line() {
    let refused = |corpus: &RowsFile, judgement: &str| {
        let judgements = file("judgements.jsonl", &["", judgement]);
        run(corpus, &queries(), &judgements, None, None)
            .unwrap_err()
            .to_string()
    };
    let good = r#"{"query": "a", "document": 2, "relevance": 1}"#;
    let unknown = refused(&corpus(), r#"{"query": "a", "document": 9, "relevance": 1}"#);
    assert_eq!(
        unknown,
        r#"judgements.jsonl, line 2: document "9" is not in corpus.jsonl"#
    );
    let unknown = refused(&corpus(), r#"{"query": "z", "document": 2, "relevance": 1}"#);
    assert_eq!(
        unknown,
        r#"judgements.jsonl, line 2: query "z" is not in queries.jsonl"#
    );
    let row = r#"{"id": 1, "text": "again"}"#;
    let twice = refused(&file("corpus.jsonl", &[row, row]), good);
    assert_eq!(twice, r#"corpus.jsonl, line 2: id "1" occurs twice"#);
    let incomplete = refused(&file("corpus.jsonl", &[r#"{"id": 1}"#]), good);
    assert!(
        incomplete.starts_with("corpus.jsonl, line 1: missing field `text`"),
        "{incomplete}"
    );
    let nothing = refused(&corpus(), r#"{"query": "a", "document": 2, "relevance": 0}"#);
    assert_eq!(nothing, "judgements.jsonl: no text is relevant to any question");
}
