//! `troupe bench routing`: how well and how fast tools are found, on files with known answers.

use std::{
    collections::HashMap,
    fmt::Write as _,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use clap::Args;
use tokio::runtime::Handle;
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_config::{EmbeddingConfig, read_key_file};
use troupe_multimodal::embedding::endpoint::EndpointSettings;
use troupe_multimodal::embedding::model::EmbeddingModel;
use troupe_multimodal::embedding::{Embedder, Vector};
use troupe_multimodal::endpoint::EndpointAddress;
use troupe_multimodal::endpoint::usage::Prices;
use troupe_protocol::routing::ModelState;
use troupe_router::bench;
use troupe_router::bench::figures::RankingScores;
use troupe_router::bench::{CatalogLine, Embed, QueryLine, RankingFigures, RoutingReport, TimeFigures};
use troupe_runtime::blocking;
use url::Url;

use super::calls::{self, CachingEmbedder};
use super::model_folders;

/// Timeout of a request to an endpoint.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const MODEL_OPTIONS: &str = "Embedding model";
const ENDPOINT_OPTIONS: &str = "Endpoint for embeddings";

#[derive(Debug, Args)]
pub struct RoutingArgs {
    /// File with one tool per line, as a JSON object with server, tool, description, inputSchema and
    /// server_description. A line without the field `tool` describes a server; the field `tools` can list all tools of
    /// the server.
    #[arg(long, value_name = "FILE")]
    catalog: PathBuf,
    /// File with queries. Each line is a JSON object with id, query and the expected result: server (or servers), tool,
    /// or both.
    #[arg(long, value_name = "FILE")]
    queries: PathBuf,
    /// File with additional tools that match no query, in the format of --catalog.
    #[arg(long, value_name = "FILE")]
    distractors: Option<PathBuf>,
    /// Number of wrong results to print.
    #[arg(long, default_value_t = 0, value_name = "N")]
    misses: usize,
    /// Folder with the embedding model [default: the folder in the environment variable TROUPE_MODELS, the folder of
    /// the program, or the data folder].
    #[arg(long, value_name = "DIR", help_heading = MODEL_OPTIONS)]
    models: Option<PathBuf>,
    /// Use only keyword search, without the embedding model.
    #[arg(long, help_heading = MODEL_OPTIONS)]
    lexical: bool,
    /// Use embeddings from the OpenAI-compatible endpoint with this base URL, not from the node's own model.
    #[arg(long, requires = "model", conflicts_with_all = ["lexical", "models"], help_heading = ENDPOINT_OPTIONS)]
    url: Option<Url>,
    /// Embedding model: a model of the endpoint in --url, or one of the node's own models (minilm-l6-v2,
    /// multilingual-minilm-l12-v2).
    #[arg(long, conflicts_with = "lexical", help_heading = MODEL_OPTIONS)]
    model: Option<String>,
    /// Prefix that the endpoint's model expects before each query.
    #[arg(long, value_name = "TEXT", requires = "url", help_heading = ENDPOINT_OPTIONS)]
    query_prefix: Option<String>,
    /// Prefix that the endpoint's model expects before each description of a tool.
    #[arg(long, value_name = "TEXT", requires = "url", help_heading = ENDPOINT_OPTIONS)]
    document_prefix: Option<String>,
    /// File with the API key of the endpoint.
    #[arg(long, value_name = "FILE", requires = "url", help_heading = ENDPOINT_OPTIONS)]
    key_file: Option<String>,
}

/// Measures and prints.
pub async fn run(args: RoutingArgs, output: Output) -> Result<ExitCode, CliError> {
    let shown_misses = args.misses;
    // The model and the ranking keep a core busy: not on the runtime's threads.
    let measured = blocking(move || measure(&args)).await;
    let mut report = measured.map_err(super::interrupted)??;
    report.misses.truncate(shown_misses);
    let answer = serde_json::to_value(&report).map_err(|error| CliError::Failed(error.to_string()))?;
    output.show(answer, |_: serde_json::Value| describe(&report))?;
    Ok(ExitCode::SUCCESS)
}

fn measure(args: &RoutingArgs) -> Result<RoutingReport, CliError> {
    let (mut catalog, mut tools): (Vec<CatalogLine>, Vec<serde_json::Value>) = Default::default();
    for file in [&args.catalog].into_iter().chain(&args.distractors) {
        catalog.extend(lines::<CatalogLine>(file)?);
        tools.extend(lines::<serde_json::Value>(file)?);
    }
    let queries: Vec<QueryLine> = lines(&args.queries)?;
    let model: Option<Box<dyn Embed>> = match (args.lexical, &args.url) {
        (true, _) => None,
        (false, Some(url)) => Some(Box::new(EndpointModel::new(url, args)?)),
        (false, None) => Some(Box::new(model(args.model.as_deref(), args.models.as_deref())?)),
    };
    let mut model = model.map(|model| CachingEmbedder {
        model,
        vectors: HashMap::new(),
    });
    let failed = |error: bench::BenchError| CliError::Failed(error.to_string());
    let embed = model.as_mut().map(|model| model as &mut dyn Embed);
    let mut report = bench::run(catalog, &queries, embed).map_err(failed)?;
    calls::measure(&mut report, &tools, &queries, model).map_err(failed)?;
    Ok(report)
}

/// An endpoint, for callers outside of the runtime's threads.
struct EndpointModel {
    embedder: Embedder,
    runtime: Handle,
}

impl EndpointModel {
    fn new(url: &Url, args: &RoutingArgs) -> Result<Self, CliError> {
        let failed = |error: String| CliError::Failed(error);
        let key = read_key_file("--key-file", args.key_file.as_deref().unwrap_or_default());
        let settings = EndpointSettings {
            address: EndpointAddress {
                base_url: url.clone(),
                api_key: key.map_err(|error| failed(error.to_string()))?,
                timeout: REQUEST_TIMEOUT,
                prices: Prices::default(),
            },
            model: args.model.clone().unwrap_or_default(),
            query_prefix: args.query_prefix.clone().unwrap_or_default(),
            document_prefix: args.document_prefix.clone().unwrap_or_default(),
        };
        let runtime = Handle::current();
        let embedder = Embedder::at_endpoint(settings).map_err(|error| failed(error.to_string()))?;
        let status = runtime.block_on(embedder.settled());
        if status.state != ModelState::Ready {
            return Err(failed(status.detail.clone()));
        }
        Ok(Self { embedder, runtime })
    }
}

impl Embed for EndpointModel {
    fn embed(&mut self, texts: &[String]) -> Result<Vec<Vector>, String> {
        let vectors = self.runtime.block_on(self.embedder.embed_patiently(texts));
        vectors.map_err(|error| error.to_string())
    }
}

/// The embedding model of this name, or the usual one, from this folder, or from where a node looks for it.
pub(super) fn model(name: Option<&str>, folder: Option<&Path>) -> Result<EmbeddingModel, CliError> {
    let settings = EmbeddingConfig {
        model: name.unwrap_or_default().to_owned(),
        ..EmbeddingConfig::default()
    };
    let model = settings.own_model().map_err(CliError::Failed)?;
    let found = model
        .wanted()
        .find(&model_folders(folder)?)
        .map_err(|missing| CliError::Failed(format!("{missing}; or measure with --lexical")))?;
    EmbeddingModel::load(model, &found).map_err(|error| CliError::Failed(error.to_string()))
}

fn lines<Line: for<'de> serde::Deserialize<'de>>(path: &Path) -> Result<Vec<Line>, CliError> {
    let named = |reason: String| CliError::Failed(format!("{}: {reason}", path.display()));
    let text = std::fs::read_to_string(path).map_err(|error| named(error.to_string()))?;
    bench::parse_lines(&text).map_err(|error| named(error.to_string()))
}

fn describe(report: &RoutingReport) -> String {
    let RoutingReport {
        servers,
        tools,
        queries,
        ..
    } = report;
    let how = if report.with_model {
        "hybrid search (lexical and semantic)"
    } else {
        "lexical search"
    };
    let mut text = format!("{queries} queries on {tools} tools of {servers} servers, by {how}\n");
    for (kind, figures) in [("server", &report.server), ("tool", &report.tool)] {
        if let Some(figures) = figures {
            text.push_str(&describe_ranking(kind, figures));
        }
    }
    let _ = write!(
        text,
        "share of queries that lead to a tool call {:.3}, to the right tool {:.3} of these {:.0} calls; calibration error {:.3}; \
         of {} queries without a matching tool, refused {:.3}\n\
         time to index: lexical {:.0} ms, embeddings {:.0} ms\n\
         time of a query: {}; embedding {}, search {}",
        report.called,
        report.called_right,
        report.called * *queries as f64,
        report.confidence.calibration_error,
        report.confidence.unanswerable,
        report.confidence.refused,
        report.index_words_ms,
        report.index_vectors_ms,
        describe_times(report.query),
        describe_times(report.query_vector),
        describe_times(report.query_search),
    );
    for miss in &report.misses {
        let place = miss
            .rank
            .map_or("not found".to_owned(), |rank| format!("rank {rank}"));
        let _ = write!(
            text,
            "\n{}: wanted {}, found {} ({place})",
            miss.id, miss.wanted, miss.found
        );
    }
    text
}

fn describe_ranking(kind: &str, figures: &RankingFigures) -> String {
    let scores = |of: &str, scores: RankingScores| {
        format!(
            "{kind:6} hit@1 {:.3}   hit@3 {:.3}   hit@5 {:.3}   MRR {:.3}   nDCG@10 {:.3}   {of}\n",
            scores.hit_at_1, scores.hit_at_3, scores.hit_at_5, scores.mrr, scores.ndcg_at_10
        )
    };
    let mut text = scores(&format!("of all {}", figures.queries), figures.of_all);
    if figures.answerable < figures.queries {
        let of = format!("of the {} that the catalog can answer", figures.answerable);
        text.push_str(&scores(&of, figures.of_answerable));
    }
    text
}

pub(super) fn describe_times(times: TimeFigures) -> String {
    format!("p50 {:.2} ms, p99 {:.2} ms", times.p50_ms, times.p99_ms)
}
