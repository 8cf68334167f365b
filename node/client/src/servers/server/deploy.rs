//! `troupe server deploy`; `archive` packs the folder.

mod archive;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use base64::{Engine, engine::general_purpose::STANDARD};
use clap::Args;
use troupe_protocol::server::catalog::{Difference, UpgradeReport};
use troupe_protocol::server::deployment::short_code;
use troupe_protocol::server::{DeployRequest, ServerDetail};

use super::process::SandboxArgs;
use super::start::wait_for_test;
use super::{key_value, templates};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, counted};
use crate::servers::catalog::changes;
use archive::PackedFolder;

/// An installation, a build and two starts.
const DEPLOY_TIMEOUT: Duration = Duration::from_mins(31);

#[derive(Debug, Args)]
pub struct DeployArgs {
    /// Name of the server.
    name: String,
    /// Top folder of the project, with its pyproject.toml, requirements.txt or package.json.
    folder: PathBuf,
    /// Environment variable of a new server; can be repeated. The value is stored encrypted.
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = key_value)]
    env: Vec<(String, String)>,
    #[command(flatten)]
    sandbox: SandboxArgs,
    /// Command, which runs in the project's folder [default: that of the last deploy that named one, or else the project's only
    /// script].
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
}

pub async fn run(client: &Client, args: DeployArgs, output: Output) -> Result<ExitCode, CliError> {
    let name = &args.name;
    let packed = PackedFolder::of(&args.folder)?;
    for (file, reason) in &packed.left_out {
        output.note(&format!(
            "warning: {} is not sent, because {reason}",
            file.display()
        ));
    }
    output.note(&format!("sending {}", counted(packed.files, "file")));
    let request = DeployRequest {
        archive: STANDARD.encode(packed.archive),
        command: args.command,
        env: templates(args.env),
        sandbox: args.sandbox.change(client),
    };
    let path = ["servers", name, "deploy"];
    let answer = wait_for_test(name, client.post_within(&path, &request, DEPLOY_TIMEOUT), output).await?;
    output.show(answer, |report: UpgradeReport| describe(name, report))?;
    Ok(ExitCode::SUCCESS)
}

fn describe(name: &str, mut report: UpgradeReport) -> String {
    let is_unchanged = report.endpoint == Difference::default();
    if report.from != report.to {
        // It has only the long form of both versions.
        report.endpoint = Difference::default();
    }
    let UpgradeReport { from, to, .. } = &report;
    if from.is_empty() {
        format!(
            "deployed {name} with version {to}. To let others call it, run `troupe access allow CALLER {name}`"
        )
    } else if is_unchanged {
        format!("{name} already has version {to}")
    } else {
        let changes = changes(&report);
        format!(
            "{changes}deployed {name}: version {to} replaces {from}. To go back, run `troupe catalog upgrade {name} --undo`"
        )
    }
}

/// The lines of `server show`.
pub(super) fn lines(detail: &ServerDetail) -> Vec<(&'static str, String)> {
    let operation = &detail.operation;
    let in_use = detail
        .package
        .as_ref()
        .and_then(|package| package.version.as_deref());
    let mut codes = operation
        .deployments
        .iter()
        .map(|deployment| short_code(&deployment.code));
    let present = codes.position(|code| Some(code) == in_use);
    let mut lines = Vec::new();
    for (position, deployment) in operation.deployments.iter().enumerate() {
        let version = deployment.version.as_ref().map(|version| format!(" ({version})"));
        let line = format!(
            "{}{} by {} at {}{}",
            short_code(&deployment.code),
            version.unwrap_or_default(),
            deployment.by,
            deployment.at,
            if present == Some(position) { ", in use" } else { "" }
        );
        lines.push((if position == 0 { "deployed" } else { "" }, line));
    }
    lines.extend(
        operation
            .owners_deploy
            .then(|| ("owners deploy", "yes".to_owned())),
    );
    lines
}
