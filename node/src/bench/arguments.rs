//! `troupe bench arguments`: how often the arguments of a call are filled correctly, on a file with known answers.

use std::{fmt::Write as _, path::PathBuf, process::ExitCode, sync::Arc, time::Duration};

use clap::Args;
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_config::read_key_file;
use troupe_phrasebook::routing::planner::bench::{self, ArgumentsFigures, ArgumentsReport, ToolLine};
use troupe_phrasebook::routing::planner::{Planner, RulesPlanner};
use troupe_providers::{ChatClient, EndpointSettings};
use troupe_router::bench::parse_lines;
use url::Url;

use super::endpoint_planner::EndpointPlanner;

/// Timeout of one question.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub struct ArgumentsArgs {
    /// File with pairs of a tool and a question, one JSON object per line, such as tests/arguments/pairs.jsonl.
    #[arg(long, value_name = "FILE")]
    pairs: PathBuf,
    /// Use the language model at the OpenAI-compatible endpoint with this base URL.
    #[arg(long, requires = "model")]
    url: Option<Url>,
    /// Name of the language model at the endpoint.
    #[arg(long, requires = "url")]
    model: Option<String>,
    /// File with the API key of the endpoint.
    #[arg(long, value_name = "FILE", requires = "url")]
    key_file: Option<String>,
    /// Number of wrong results to print. Results from the held-out test set are never printed.
    #[arg(long, default_value_t = 0, value_name = "N")]
    misses: usize,
}

/// Measures and prints.
pub async fn run(args: ArgumentsArgs, output: Output) -> Result<ExitCode, CliError> {
    let named = |reason: String| CliError::Failed(format!("{}: {reason}", args.pairs.display()));
    let text = std::fs::read_to_string(&args.pairs).map_err(|error| named(error.to_string()))?;
    let lines: Vec<ToolLine> = parse_lines(&text).map_err(|error| named(error.to_string()))?;
    let planner = planner(&args)?;
    let mut report = bench::run(&lines, &*planner, QUESTION_TIMEOUT).await;
    // Who reads the misses of the kept questions has begun to tune on them.
    report.misses.retain(|miss| miss.set == bench::PairSet::Tuning);
    report.misses.truncate(args.misses);
    let answer = serde_json::to_value(&report).map_err(|error| CliError::Failed(error.to_string()))?;
    output.show(answer, |_: serde_json::Value| describe(&report, &*planner))?;
    Ok(ExitCode::SUCCESS)
}

fn planner(args: &ArgumentsArgs) -> Result<Arc<dyn Planner>, CliError> {
    let failed = CliError::Failed;
    let Some(url) = &args.url else {
        return Ok(Arc::new(RulesPlanner));
    };
    let Some(model) = &args.model else {
        return Ok(Arc::new(RulesPlanner));
    };
    let key = read_key_file("--key-file", args.key_file.as_deref().unwrap_or_default());
    let settings = EndpointSettings {
        api_key: key.map_err(|error| failed(error.to_string()))?,
        ..EndpointSettings::new(url.clone(), model, QUESTION_TIMEOUT)
    };
    let client = ChatClient::new(settings).map_err(|error| failed(error.to_string()))?;
    Ok(EndpointPlanner::new(client))
}

fn describe(report: &ArgumentsReport, planner: &dyn Planner) -> String {
    let mut text = format!("arguments filled by {}\n", planner.kind());
    for (set, figures) in [("tuning", report.tuning), ("kept", report.kept)] {
        let ArgumentsFigures {
            questions,
            right,
            asked,
            wrong_optional,
            guessed,
            exact,
            score,
        } = figures;
        let _ = writeln!(
            text,
            "{set:6} all arguments right {exact:.3} ({right} of {questions})   needless questions {asked}   wrong optional \
             arguments {wrong_optional}   guessed required arguments {guessed}   score {score:.3}"
        );
    }
    let time = report.time;
    let _ = write!(
        text,
        "time of a question: p50 {:.2} ms, p99 {:.2} ms",
        time.p50_ms, time.p99_ms
    );
    if report.fallbacks > 0 {
        let _ = write!(
            text,
            "\n{} questions were answered by the phrasebook instead",
            report.fallbacks
        );
    }
    for miss in &report.misses {
        let _ = write!(
            text,
            "\n{}: {}\n    wanted {}\n    found  {}",
            miss.tool, miss.question, miss.wanted, miss.found
        );
    }
    text
}
