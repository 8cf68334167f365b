//! `troupe warning …`

use std::process::ExitCode;

use clap::Subcommand;
use serde_json::{Value, json};
use troupe_protocol::cluster::ClusterStatus;
use troupe_protocol::console::Attention;

use super::status::describe_warning;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

#[derive(Debug, Subcommand)]
pub enum WarningCommand {
    /// List the warnings and notes of the whole cluster, the most harmful first.
    #[command(alias = "ls")]
    List,
    /// End a warning about calls or a sync on all nodes.
    ///
    /// The warning returns if further calls fail, are slow or are refused, or if a further sync fails.
    Dismiss {
        /// ID of the warning, as `troupe status` shows it.
        id: String,
    },
}

pub async fn run(client: &Client, command: WarningCommand, output: Output) -> Result<ExitCode, CliError> {
    let id = match command {
        WarningCommand::List => return list(client, output).await,
        WarningCommand::Dismiss { id } => id,
    };
    let answer = client.delete(&["warnings", &id]).await?;
    output.show(answer, |_: Value| format!("dismissed {id}"))?;
    Ok(ExitCode::SUCCESS)
}

async fn list(client: &Client, output: Output) -> Result<ExitCode, CliError> {
    let mut overview = client.get(&["overview"], &[]).await?;
    let warnings = overview["warnings"].take();
    if output.json {
        output.show(json!({ "items": warnings }), |_: Value| String::new())?;
        return Ok(ExitCode::SUCCESS);
    }
    let cluster = client.get(&["cluster"], &[]).await?;
    output.show(
        json!([warnings, cluster]),
        |(warnings, cluster): (Vec<Attention>, ClusterStatus)| {
            if warnings.is_empty() {
                return "no warnings".to_owned();
            }
            warnings
                .iter()
                .map(|found| describe_warning(found, &cluster))
                .collect()
        },
    )?;
    Ok(ExitCode::SUCCESS)
}
