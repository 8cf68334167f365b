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
    error::Code,
    setup::{ApplySetup, ExportedSetup, Setup, SetupReport},
    text::escaped,
};

use super::server::start;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;
use crate::prompt::{ask_yes, has_terminal};

/// New OpenAPI documents are fetched one after another.
const APPLY_TIMEOUT: Duration = Duration::from_secs(900);
/// The exit code of `--exit-code`.
const DIFFERS: u8 = 5;

/// How long `server rename` waits for the server.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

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
    /// Do not ask before a change with consequences or risks. With --strict or --digest, or without a terminal, the command
    /// never asks.
    #[arg(long, short)]
    yes: bool,
    /// With --dry-run: exit with 5 if the cluster differs from the files.
    ///
    /// It differs if an object would change, if the source has objects that the files lack, or if an object that no source
    /// manages gives rights: an allow rule, an open server, a user with a higher role or a group, or a group with claims
    /// or delegations.
    #[arg(long, requires = "dry_run", help_heading = "Review")]
    exit_code: bool,
    /// Refuse a change with a risk that --accept does not name. A dry run then exits with 1.
    #[arg(long, help_heading = "Review")]
    strict: bool,
    /// Accept all risks of a kind, or those of one object; can be repeated.
    ///
    /// `opens`: a server becomes open to every user, a deny rule denies less, or a user gains a role. `unprotects`: a guard,
    /// limit, ask rule or sandbox may protect less, or a secret or data goes to a new address or command. `stops`: an enabled
    /// server, a virtual server or the default model stops working, or is closed to every user. `destroys`: a user or server is
    /// removed with its dependent records, or personal accounts are disconnected.
    ///
    /// A file can hold acceptances too, in its table `accept`.
    #[arg(
        long,
        value_name = "KIND[:NAME]",
        requires = "strict",
        help_heading = "Review"
    )]
    accept: Vec<String>,
    /// Refuse unless the plan has this digest, which a dry run prints.
    ///
    /// The digest covers the source, --prune, --restore, the meaning of the files, the objects that change and the access rules.
    /// It covers no other user, and no document that is fetched from a URL.
    #[arg(long, value_name = "DIGEST", help_heading = "Review")]
    digest: Option<String>,
    /// Remove the objects of this source that the files no longer have.
    ///
    /// Removing a user removes the user's keys. An empty file is refused, and so are files that share no object with the
    /// earlier ones, unless their table [former] has their own source in `sources`.
    #[arg(long)]
    prune: bool,
    /// Give a server or user of the files what its removal within the last seven days has taken; can be repeated.
    ///
    /// A server gets its personal accounts, login, secrets and home folder, unless it has accounts or a login of its own. A
    /// user whom this apply adds gets the former ID, chats, documents and personal accounts, but no keys. If both have the
    /// name, write servers.NAME or users.NAME.
    #[arg(long, value_name = "NAME")]
    restore: Vec<String>,
    /// Name that the objects remember [default: the name of the file without .toml, or of the folder].
    ///
    /// An object that a command created joins the first source that has it. Changing an object of another source is an
    /// error, unless the table [former] of the files has that source in `sources`.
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
    if output.json || std::io::stdout().is_terminal() {
        output.show(answer, |exported: ExportedSetup| exported.text)?
    } else {
        // What protects a terminal would change the file.
        write!(std::io::stdout(), "{}", exported.text).map_err(|error| CliError::Failed(error.to_string()))?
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
    let mut request = ApplySetup {
        source: args
            .source
            .unwrap_or_else(|| name.trim_end_matches(".toml").to_owned()),
        files,
        dry_run: args.dry_run,
        prune: args.prune,
        strict: args.strict,
        accept: args.accept,
        digest: args.digest,
        restore: args.restore,
        is_command: false,
    };
    let is_reviewed = args.yes || request.strict || request.digest.is_some();
    if !request.dry_run && !is_reviewed && has_terminal() {
        request.digest = confirm(client, &request, output).await?;
    }
    let (answer, report) = match send(client, &request, output).await {
        Err(error) if !is_reviewed && error.has_code(Code::PlanChanged) => {
            let reason =
                "the setup has changed while you were asked, so nothing was applied; run the command again";
            return Err(CliError::Failed(reason.to_owned()));
        }
        sent => sent?,
    };
    output.show(answer, |_: serde_json::Value| report.describe(args.dry_run))?;
    if !report.failed_expectations.is_empty() || !report.unaccepted.is_empty() {
        return Ok(ExitCode::FAILURE);
    }
    if args.exit_code && (report.has_extra_objects || !report.changes.is_empty()) {
        return Ok(ExitCode::from(DIFFERS));
    }
    Ok(ExitCode::SUCCESS)
}

/// Asks if the plan can do harm. Returns the digest of the plan that the person has seen, so that no other is applied.
async fn confirm(client: &Client, request: &ApplySetup, output: Output) -> Result<Option<String>, CliError> {
    let dry_run = ApplySetup {
        dry_run: true,
        ..request.clone()
    };
    let (_, mut plan) = send(client, &dry_run, output).await?;
    // Applying it reports the failure, and changes nothing.
    if !plan.failed_expectations.is_empty() {
        return Ok(None);
    }
    let mut consequences = plan
        .consequences
        .iter()
        .cloned()
        .chain(plan.access.consequences());
    if plan.risks.is_empty() && !consequences.any(|item| item.kind.needs_confirmation()) {
        return Ok(None);
    }
    let digest = std::mem::take(&mut plan.digest);
    // They follow with the result.
    plan.notes.clear();
    let text = plan.describe(true);
    let (effects, _counts) = text.trim_end().rsplit_once('\n').unwrap_or_default();
    ask_yes(&format!("{effects}\nContinue?"))?;
    Ok(Some(digest))
}

async fn send(
    client: &Client,
    request: &ApplySetup,
    output: Output,
) -> Result<(serde_json::Value, SetupReport), CliError> {
    let answer = match client.post_within(&["setup"], request, APPLY_TIMEOUT).await {
        // These errors have a line for each finding.
        Err(error)
            if !output.json
                && (error.has_code(Code::InvalidSetup) || error.has_code(Code::RiskNotAccepted)) =>
        {
            return Err(CliError::Failed(error.to_string()));
        }
        answer => answer?,
    };
    let report = serde_json::from_value(answer.clone()).map_err(|error| CliError::unknown_format(&error))?;
    Ok((answer, report))
}

pub(super) async fn rename_server(
    client: &Client,
    old: &str,
    new: &str,
    output: Output,
) -> Result<ExitCode, CliError> {
    let answer = client
        .post(&["servers", old, "rename"], &serde_json::json!({ "name": new }))
        .await?;
    output.show(answer, |report: SetupReport| {
        let mut lines = vec![format!("renamed {old} to {new}; its tools are now {new}__TOOL")];
        lines.extend(report.notes.iter().map(|note| format!("note: {note}")));
        lines.join("\n")
    })?;
    // The server starts anew, and the next command may need its tools.
    if client
        .get(&["servers", new], &[])
        .await
        .is_ok_and(|detail| detail["enabled"] == true)
    {
        start::wait_for_servers(client, [new.to_owned()].iter(), RESTART_TIMEOUT, output).await;
    }
    Ok(ExitCode::SUCCESS)
}
