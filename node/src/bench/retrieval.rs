//! `troupe bench documents --corpus …`: how well passages are found, on texts and questions with known answers.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Args;
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_documents::bench;
use troupe_documents::bench::{RetrievalFigures, RetrievalReport, RowsFile};
use troupe_multimodal::files::RERANKER;
use troupe_multimodal::reranking::CrossEncoder;
use troupe_router::bench::Embed;
use troupe_runtime::blocking;

use super::{
    model_folders,
    routing::{describe_times, model},
};

/// The files, all three or none.
#[derive(Debug, Args)]
pub struct RetrievalArgs {
    /// File with texts for measuring accuracy instead of speed. Each line is a JSON object with id, text and an
    /// optional title.
    #[arg(long, value_name = "FILE", requires_all = ["queries", "judgements"])]
    corpus: Option<PathBuf>,
    /// File with questions. Each line is a JSON object with id and query.
    #[arg(long, value_name = "FILE", requires = "corpus")]
    queries: Option<PathBuf>,
    /// File with relevance judgements. Each line is a JSON object with query, document and relevance (0: not relevant).
    #[arg(long, value_name = "FILE", requires = "corpus")]
    judgements: Option<PathBuf>,
    /// Folder with the embedding model [default: the folder in the environment variable TROUPE_MODELS, the folder of
    /// the program, or the data folder].
    #[arg(long, value_name = "DIR", requires = "corpus")]
    models: Option<PathBuf>,
    /// Use only keyword search, without the embedding model.
    #[arg(long, requires = "corpus")]
    lexical: bool,
}

/// The files that were given.
struct Files {
    corpus: RowsFile,
    queries: RowsFile,
    judgements: RowsFile,
}

impl RetrievalArgs {
    /// Measures and prints, where files are given; else nothing happens.
    pub async fn run(&self, output: Output) -> Result<Option<ExitCode>, CliError> {
        let Some(corpus) = &self.corpus else {
            return Ok(None);
        };
        let Some(queries) = &self.queries else {
            return Ok(None);
        };
        let Some(judgements) = &self.judgements else {
            return Ok(None);
        };
        let files = Files {
            corpus: read(corpus)?,
            queries: read(queries)?,
            judgements: read(judgements)?,
        };
        let lexical = self.lexical;
        let models = self.models.clone();
        // The model and the ranking keep a core busy: not on the runtime's threads.
        let measured = blocking(move || measure(&files, lexical, models.as_deref())).await;
        let report = measured.map_err(super::interrupted)??;
        let answer = serde_json::to_value(&report).map_err(|error| CliError::Failed(error.to_string()))?;
        output.show(answer, |_: serde_json::Value| describe(&report))?;
        Ok(Some(ExitCode::SUCCESS))
    }
}

fn read(path: &Path) -> Result<RowsFile, CliError> {
    let name = path.display().to_string();
    match std::fs::read_to_string(path) {
        Ok(text) => Ok(RowsFile { name, text }),
        Err(error) => Err(CliError::Failed(format!("{name}: {error}"))),
    }
}

fn measure(files: &Files, lexical: bool, models: Option<&Path>) -> Result<RetrievalReport, CliError> {
    let mut model = if lexical { None } else { Some(model(None, models)?) };
    let embed = model.as_mut().map(|model| model as &mut dyn Embed);
    let folders = model_folders(models)?;
    let mut reader = match RERANKER.find(&folders) {
        Ok(found) if !lexical => {
            Some(CrossEncoder::load(&found).map_err(|error| CliError::Failed(error.to_string()))?)
        }
        _ => None,
    };
    let measured = bench::run(
        &files.corpus,
        &files.queries,
        &files.judgements,
        embed,
        reader.as_mut(),
    );
    measured.map_err(|error| CliError::Failed(error.to_string()))
}

fn describe(report: &RetrievalReport) -> String {
    let RetrievalReport {
        documents,
        passages,
        queries,
        ..
    } = report;
    let mut text = format!("{queries} questions on {documents} texts, {passages} passages\n");
    let mut line = |how: &str, figures: &RetrievalFigures| {
        let _ = writeln!(
            text,
            "{how:23} nDCG@10 {:.3}   recall@10 {:.3}   MRR@10 {:.3}   time of a search: {}",
            figures.ndcg_at_10,
            figures.recall_at_10,
            figures.mrr_at_10,
            describe_times(figures.search),
        );
    };
    line("lexical search", &report.words);
    if let (Some(meaning), Some(both)) = (&report.meaning, &report.both) {
        line("semantic search", meaning);
        line("hybrid search", both);
        if let Some(again) = &report.rerank {
            line("hybrid search, reranked", again);
        }
        let _ = write!(
            text,
            "time to embed the passages: {:.1} s; to embed a question: {}",
            report.vectors_s,
            describe_times(report.query_vector),
        );
    }
    text.truncate(text.trim_end().len());
    text
}
