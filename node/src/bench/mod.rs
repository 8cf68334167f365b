//! `troupe bench`: benchmarks.
//!
//! # Layout
//! - here: the commands; prints the reports of `troupe-bench`, which measures gateway and clusters for developers
//! - `routing`: accuracy of tool search; `arguments`: accuracy of call arguments
//! - `documents`: speed of document search; `retrieval`: its accuracy

mod arguments;
mod calls;
mod documents;
mod endpoint_planner;
mod retrieval;
mod routing;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Subcommand;
use serde_json::Value;
use troupe_bench::{
    BenchError,
    cluster::{self, ClusterArgs},
    company::{self, CompanyArgs},
    fixture::{self, FixtureArgs},
    gateway::{self, GatewayArgs},
    questions::{self, QuestionsArgs},
    report::{Report, Section},
};
use troupe_client::error::CliError;
use troupe_client::output::{Output, Table};
use troupe_machine::data_dir_default;
use troupe_multimodal::files::folders_to_search;

#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Measure the gateway: overhead of tool calls, memory, start time and server restarts.
    ///
    /// Tool calls through a node are compared with direct calls and calls through nginx: CPU time, latency and
    /// throughput.
    Gateway(GatewayArgs),
    /// Measure clusters: connections between nodes, writes, failover, forwarded calls, and the load of an idle cluster.
    Cluster(ClusterArgs),
    /// Measure a growing cluster with the people, servers and chats of a large company.
    Company(CompanyArgs),
    /// Measure the disk space of questions, and how much of it returns when their chats are deleted.
    Questions(QuestionsArgs),
    /// Measure accuracy and speed of tool search on queries with known answers.
    Routing(routing::RoutingArgs),
    /// Measure how often Troupe derives the right arguments of a tool call from a question.
    Arguments(arguments::ArgumentsArgs),
    /// Measure the speed of document search, or its accuracy on questions with known answers.
    Documents(documents::DocumentsArgs),
    /// Serve MCP for the benchmarks.
    #[command(hide = true)]
    Fixture(FixtureArgs),
}

/// Runs a benchmark.
pub async fn run(command: BenchCommand, output: Output) -> Result<ExitCode, CliError> {
    if let Some(notice) = crate::trial_build::NOTICE
        && !matches!(command, BenchCommand::Fixture(_))
    {
        output.note(notice);
    }
    let progress = |step: &str| output.note(step);
    match command {
        BenchCommand::Gateway(args) => show(gateway::run(&args, &progress).await.map_err(failed)?, output)?,
        BenchCommand::Cluster(args) => show(cluster::run(&args, &progress).await.map_err(failed)?, output)?,
        BenchCommand::Company(args) => show(company::run(&args, &progress).await.map_err(failed)?, output)?,
        BenchCommand::Questions(args) => {
            show(questions::run(&args, &progress).await.map_err(failed)?, output)?
        }
        BenchCommand::Routing(args) => return routing::run(args, output).await,
        BenchCommand::Arguments(args) => return arguments::run(args, output).await,
        BenchCommand::Documents(args) => return documents::run(args, output).await,
        BenchCommand::Fixture(args) => fixture::run(&args).await.map_err(failed)?,
    }
    Ok(ExitCode::SUCCESS)
}

fn failed(error: BenchError) -> CliError {
    match error {
        BenchError::Usage(text) => CliError::Usage(text),
        BenchError::Failed(text) => CliError::Failed(text),
    }
}

/// The error of a measurement that panicked.
fn interrupted(panic: tokio::task::JoinError) -> CliError {
    CliError::Failed(format!("internal error during the measurement: {panic}"))
}

fn show(report: Report, output: Output) -> Result<(), CliError> {
    let section = |section: Section| match section {
        Section::Text(text) => text,
        Section::Table(table) => {
            let mut aligned = Table::new(&table.headings);
            for row in table.rows {
                aligned.row(row);
            }
            aligned.or("")
        }
    };
    output.show(report.json, |_: Value| {
        report.text.into_iter().map(section).collect()
    })
}

/// Folders with models: this one, or those of a node without settings.
fn model_folders(folder: Option<&Path>) -> Result<Vec<PathBuf>, CliError> {
    Ok(folders_to_search(folder, &data_dir_default()?))
}
