//! `troupe warning …`

use std::process::ExitCode;

use clap::Subcommand;
use serde_json::Value;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

#[derive(Debug, Subcommand)]
pub enum WarningCommand {
    /// End a warning about calls on all nodes.
    ///
    /// The warning returns if further calls fail, are slow or are refused.
    Dismiss {
        /// ID of the warning, as `troupe status` shows it.
        id: String,
    },
}

pub async fn run(client: &Client, command: WarningCommand, output: Output) -> Result<ExitCode, CliError> {
    let WarningCommand::Dismiss { id } = command;
    let answer = client.delete(&["warnings", &id]).await?;
    output.show(answer, |_: Value| format!("dismissed {id}"))?;
    Ok(ExitCode::SUCCESS)
}
