//! `troupe export` and `troupe apply`

use std::{
    io::{IsTerminal, Write as _},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use clap::Args;
use troupe_machine::read_setup_files;
use troupe_protocol::{
    access::AccessImpact,
    setup::{ApplySetup, ExportedSetup, FieldChange, Setup, SetupAction, SetupReport},
    text::escaped,
};

use crate::access::impact_in_words;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, quoted};

/// New OpenAPI documents are fetched one after another.
const APPLIED_WITHIN: Duration = Duration::from_secs(900);

#[derive(Debug, Args)]
pub struct ExportArgs {
    /// Print the JSON Schema of setup files instead, for editors. Needs no node.
    #[arg(long)]
    pub schema: bool,
}

#[derive(Debug, Args)]
pub struct ApplyArgs {
    /// A TOML file as `troupe export` prints it, or a folder with such files.
    ///
    /// A folder stands for the .toml files in it and in its subfolders, except hidden ones. Each object may be in one
    /// file only. Commands and paths are those of the nodes, so write absolute paths. Where JSON needs null, write
    /// `{ "$json" = "null" }`.
    ///
    /// Names of tools and arguments are checked only for servers that run and do not change. Language models are stored
    /// without a test. Secrets that no server needs any more stay stored.
    #[arg(value_name = "FILE|FOLDER")]
    path: PathBuf,
    /// Show the changes and check the expectations, but change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Remove the objects of this source that the files no longer have.
    ///
    /// Removing a user removes the user's keys. An empty file is refused.
    #[arg(long)]
    prune: bool,
    /// Name that the objects remember [default: the name of the file without .toml, or of the folder].
    ///
    /// An object that a command created joins the first source that has it. Changing an object of another source is an
    /// error.
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
}

pub fn print_schema() -> ExitCode {
    writeln!(std::io::stdout(), "{:#}", Setup::json_schema())
        .map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

pub async fn export(client: &Client, output: Output) -> Result<ExitCode, CliError> {
    let answer = client.get(&["setup"], &[]).await?;
    let exported: ExportedSetup =
        serde_json::from_value(answer.clone()).map_err(|error| CliError::unknown_format(&error))?;
    exported
        .notes
        .iter()
        .for_each(|note| output.note(&format!("warning: {}", escaped(note))));
    match output.json || std::io::stdout().is_terminal() {
        true => output.show(answer, |exported: ExportedSetup| exported.text)?,
        // What protects a terminal would change the file.
        false => write!(std::io::stdout(), "{}", exported.text)
            .map_err(|error| CliError::Failed(error.to_string()))?,
    }
    Ok(ExitCode::SUCCESS)
}

pub async fn apply(client: &Client, args: ApplyArgs, output: Output) -> Result<ExitCode, CliError> {
    let files = read_setup_files(&args.path).map_err(|error| CliError::Failed(error.to_string()))?;
    // A folder may be given as `.` or `..`.
    let path = args
        .path
        .canonicalize()
        .ok()
        .filter(|path| path.is_dir())
        .unwrap_or(args.path);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let request = ApplySetup {
        source: args
            .source
            .unwrap_or_else(|| name.trim_end_matches(".toml").to_owned()),
        files,
        dry_run: args.dry_run,
        prune: args.prune,
    };
    let answer = client.post_within(&["setup"], &request, APPLIED_WITHIN).await?;
    let holds = answer["failed_expectations"]
        .as_array()
        .is_some_and(Vec::is_empty);
    output.show(answer, |report: SetupReport| in_words(&report, args.dry_run))?;
    Ok(if holds {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn in_words(report: &SetupReport, is_dry_run: bool) -> String {
    let (mut text, mut counts) = (String::new(), [0; 3]);
    let mut line = |line: String| text.extend([escaped(&line), "\n".to_owned()]);
    for change in &report.changes {
        let (kind, mark) = match change.action {
            SetupAction::Add => (0, '+'),
            SetupAction::Change => (1, '~'),
            SetupAction::Remove => (2, '-'),
        };
        counts[kind] += 1;
        line(
            format!("{mark} {} {}", change.table, change.name)
                .trim_end()
                .to_owned(),
        );
        for FieldChange { field, from, to } in &change.fields {
            line(match (from, to) {
                (Some(from), Some(to)) => format!("    ~ {field}: {from} -> {to}"),
                (None, to) => format!("    + {field}: {}", to.as_deref().unwrap_or_default()),
                (Some(from), None) => format!("    - {field}: {from}"),
            });
        }
    }
    if report.access != AccessImpact::default() {
        impact_in_words(&report.access)
            .lines()
            .for_each(|impact| line(impact.to_owned()));
    }
    report
        .access
        .warnings
        .iter()
        .chain(&report.notes)
        .for_each(|note| line(format!("note: {note}")));
    for secret in &report.missing_secrets {
        line(format!(
            "missing secret: run `troupe secret set {}`",
            quoted(secret.as_str())
        ));
    }
    report
        .failed_expectations
        .iter()
        .for_each(|failed| line(format!("FAILED {failed}")));
    let [added, changed, removed] = counts;
    line(match is_dry_run {
        _ if report.changes.is_empty() => "no changes".to_owned(),
        true => format!("dry run: {added} to add, {changed} to change, {removed} to remove"),
        false => format!("{added} added, {changed} changed, {removed} removed"),
    });
    text
}
