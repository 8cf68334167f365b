//! What the files of the benchmark hold, as JSON lines: texts, questions, and which texts answer which question.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use serde::Deserialize;

use troupe_router::bench::lines::text_or_number;

/// A file that was read.
#[derive(Debug, Clone)]
pub struct RowsFile {
    /// Its name in errors.
    pub name: String,
    pub text: String,
}

/// Why a file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum RowsError {
    /// A line is wrong.
    #[error("{file}, line {line}: {reason}")]
    Row {
        file: String,
        /// Which, from 1.
        line: usize,
        /// What is wrong with it.
        reason: String,
    },
    /// There is nothing to measure.
    #[error("{file}: no text is relevant to any question")]
    NothingRelevant {
        /// The name of the file with the judgements.
        file: String,
    },
}

/// A text to be found.
#[derive(Debug, Clone, Deserialize)]
pub(super) struct CorpusRow {
    #[serde(deserialize_with = "text_or_number")]
    pub id: String,
    #[serde(default)]
    pub title: String,
    pub text: String,
}

#[derive(Deserialize)]
struct QueryRow {
    #[serde(deserialize_with = "text_or_number")]
    id: String,
    query: String,
}

#[derive(Deserialize)]
struct JudgementRow {
    #[serde(deserialize_with = "text_or_number")]
    query: String,
    #[serde(deserialize_with = "text_or_number")]
    document: String,
    relevance: i32,
}

impl RowsFile {
    fn rows<Row: for<'de> Deserialize<'de>>(&self) -> Result<Vec<(usize, Row)>, RowsError> {
        let lines = (1..).zip(self.text.lines());
        lines
            .filter(|(_, line)| !line.trim().is_empty())
            .map(|(number, line)| {
                let row = serde_json::from_str(line);
                Ok((
                    number,
                    row.map_err(|reason| self.wrong(number, reason.to_string()))?,
                ))
            })
            .collect()
    }

    fn wrong(&self, line: usize, reason: String) -> RowsError {
        RowsError::Row {
            file: self.name.clone(),
            line,
            reason,
        }
    }
}

/// Texts and questions with known answers.
#[derive(Debug)]
pub(super) struct TestCollection {
    pub corpus: Vec<CorpusRow>,
    /// The questions that have a relevant text.
    pub queries: Vec<JudgedQuery>,
}

/// A question, and what answers it.
#[derive(Debug)]
pub(super) struct JudgedQuery {
    pub text: String,
    /// By their numbers in the corpus.
    pub relevant: HashMap<usize, u32>,
}

impl TestCollection {
    pub fn of(corpus: &RowsFile, queries: &RowsFile, judgements: &RowsFile) -> Result<Self, RowsError> {
        let texts: Vec<(usize, CorpusRow)> = corpus.rows()?;
        let documents = numbers(corpus, texts.iter().map(|(line, row)| (*line, row.id.as_str())))?;
        let asked: Vec<(usize, QueryRow)> = queries.rows()?;
        let questions = numbers(queries, asked.iter().map(|(line, row)| (*line, row.id.as_str())))?;
        let mut relevant: Vec<HashMap<usize, u32>> = vec![HashMap::new(); asked.len()];
        for (line, row) in judgements.rows::<JudgementRow>()? {
            let unknown = |what: &str, file: &RowsFile| {
                judgements.wrong(line, format!("{what} is not in {}", file.name))
            };
            let document = documents.get(row.document.as_str());
            let document =
                document.ok_or_else(|| unknown(&format!("document {:?}", row.document), corpus))?;
            let question = questions.get(row.query.as_str());
            let question = question.ok_or_else(|| unknown(&format!("query {:?}", row.query), queries))?;
            if let (Some(relevant), Ok(relevance @ 1..)) =
                (relevant.get_mut(*question), u32::try_from(row.relevance))
            {
                relevant.insert(*document, relevance);
            }
        }
        let judged = asked.into_iter().zip(relevant);
        let judged: Vec<JudgedQuery> = judged
            .filter(|(_, relevant)| !relevant.is_empty())
            .map(|((_, row), relevant)| JudgedQuery {
                text: row.query,
                relevant,
            })
            .collect();
        if judged.is_empty() {
            let file = judgements.name.clone();
            return Err(RowsError::NothingRelevant { file });
        }
        Ok(Self {
            corpus: texts.into_iter().map(|(_, row)| row).collect(),
            queries: judged,
        })
    }
}

/// Names with their positions.
fn numbers<'a>(
    file: &RowsFile,
    names: impl Iterator<Item = (usize, &'a str)>,
) -> Result<HashMap<&'a str, usize>, RowsError> {
    let mut numbers = HashMap::new();
    for (number, (line, name)) in names.enumerate() {
        match numbers.entry(name) {
            Entry::Vacant(free) => free.insert(number),
            Entry::Occupied(_) => return Err(file.wrong(line, format!("id {name:?} occurs twice"))),
        };
    }
    Ok(numbers)
}
