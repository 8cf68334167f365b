//! `troupe catalog install` and `troupe catalog upgrade`

use std::{collections::BTreeMap, process::ExitCode, time::Duration};

use clap::Args;
use http::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use troupe_protocol::error::Code;
use troupe_protocol::server::Restriction;
use troupe_protocol::server::SandboxChange;
use troupe_protocol::{
    server::{
        ClearText, OfficialStatus,
        catalog::{CatalogEntryDetail, Install, SetupInput, Upgrade, UpgradeReport},
    },
    text::escaped,
    time::Timestamp,
};

use super::{ENTRIES, SLOW_TIMEOUT, VersionArgs, words};
use crate::access;
use crate::assistant::ask;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;
use crate::prompt::{ask_yes, has_terminal};
use crate::servers::server::process::{ProcessArgs, SandboxArgs};
use crate::servers::server::start::{WaitArgs, show_server, wait_for_test};
use crate::servers::server::{headings, installed, key_value, note_consequences};

/// Interval and number of the requests that wait for a new server's tools. Rules and guards can hide all of them.
const TOOLS_POLL: Duration = Duration::from_millis(50);
const TOOLS_POLLS_MAX: u32 = 40;

#[derive(Debug, Args)]
pub struct InstallArgs {
    /// Value of an input that `troupe catalog show` lists; can be repeated. Troupe stores secrets encrypted. To insert a
    /// secret, write ${secret:NAME}.
    #[arg(long = "set", value_name = "INPUT=VALUE", value_parser = key_value)]
    values: Vec<(String, String)>,
    /// Name of the server [default: derived from the entry].
    #[arg(long)]
    name: Option<String>,
    #[command(flatten)]
    entry: VersionArgs,
    /// Environment variable beside or instead of the entry's, such as LOG_LEVEL=debug; can be repeated. Troupe stores the
    /// value encrypted. To insert a secret, write ${secret:NAME}.
    ///
    /// An entry cannot set PATH, NPM_… or UV_… by itself, because these decide which code is installed.
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = key_value)]
    env: Vec<(String, String)>,
    #[command(flatten)]
    share: access::ShareArgs,
    #[command(flatten)]
    wait: WaitArgs,
    #[command(flatten)]
    process: ProcessArgs,
    /// Remove a permission that the entry or an input proposes: a path or a host; can be repeated.
    #[arg(long, value_name = "PATH|HOST", help_heading = headings::SANDBOX)]
    disallow: Vec<String>,
    /// Arguments of the server, after those of the entry.
    #[arg(last = true, value_name = "ARGUMENTS")]
    arguments: Vec<String>,
}

#[derive(Debug, Default, Args)]
pub struct UpgradeArgs {
    /// Name of the server.
    name: String,
    /// New version [default: the latest, unless it is older than the installed one].
    #[arg(long)]
    version: Option<String>,
    /// Test the new version and show the changes, but keep the installed version.
    ///
    /// The new version starts with the server's secrets, unless it names another package or host, or has no sandbox.
    #[arg(long)]
    dry_run: bool,
    /// Take back the last upgrade, or the last change of a sandboxed package by `troupe server set`, an import or a setup.
    ///
    /// The server gets its former command and libraries. After the upgrade of a catalogue's entry, it also gets its former values and
    /// permissions.
    #[arg(long, conflicts_with = "version")]
    undo: bool,
    /// With or after --undo: bring back the home folders from before the upgrade. The newer files are kept for seven days.
    ///
    /// The earlier files stay for seven days on the node that ran the server during the upgrade.
    #[arg(long, conflicts_with = "version")]
    restore_files: bool,
    /// Keep the command, and resolve its libraries anew. This works for every server that runs npx or uvx in the sandbox. A package
    /// without a version in the command gets its newest one, too.
    #[arg(long, conflicts_with_all = ["version", "undo", "restore_files", "values"])]
    libraries: bool,
    /// Date as of which --libraries resolves them, such as 2026-12-01, or `now` for an urgent fix [default:
    /// upstream.library_age_days_min ago].
    #[arg(long, value_name = "DATE", requires = "libraries", value_parser = date)]
    as_of: Option<Timestamp>,
    /// New value of an input; can be repeated. Other inputs keep their values.
    #[arg(long = "set", value_name = "INPUT=VALUE", value_parser = key_value)]
    values: Vec<(String, String)>,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    sandbox: SandboxArgs,
    /// Remove a permission, also one that the new version adds: a path or a host; can be repeated.
    #[arg(long, value_name = "PATH|HOST", help_heading = headings::SANDBOX)]
    disallow: Vec<String>,
}

pub async fn install(client: &Client, args: InstallArgs, output: Output) -> Result<ExitCode, CliError> {
    let detail: CatalogEntryDetail = typed(args.entry.detail(client).await?)?;
    let entry = &detail.entry;
    let share = args.share.check(client).await?;
    let mut values = values_of(args.values);
    if entry.status == OfficialStatus::Deprecated {
        output.note(&format!(
            "warning: the catalogue marks {} {} as deprecated",
            entry.name, entry.version
        ));
    }
    if !entry.installed_as.is_empty() {
        output.note(&format!(
            "{} is already installed as {}; this adds another server",
            entry.name,
            access::listed(&entry.installed_as)
        ));
    }
    let env: BTreeMap<String, ClearText> = args
        .env
        .into_iter()
        .map(|(name, value)| (name, value.into()))
        .collect();
    let mut sandbox = args.process.sandbox.change_without(client, &args.disallow);
    if let Some(setup) = &detail.setup {
        if setup.has_sandbox && sandbox.is_none() {
            sandbox = ask_without_sandbox(client, &setup.endpoint).await?;
        }
        let is_open = |input: &&SetupInput| input.is_required && !env.contains_key(&input.name);
        ask_for(setup.inputs.iter().filter(is_open), &mut values)?;
        output.note(&format!(
            "installing {} {} via {} …",
            entry.name,
            escaped(&entry.version),
            setup.via
        ));
    }
    let request = Install {
        name: args.name,
        values,
        env,
        args: args.arguments,
        sandbox,
        idle_stop_ms: args.process.idle_stop,
    };
    let path = [ENTRIES, &entry.name, "install"];
    let mut query = args.entry.query();
    // Several catalogues can have the full name.
    query.retain(|(name, _)| *name != "catalog");
    query.push(("catalog", entry.catalog.to_string()));
    query.extend(share.query());
    let installing = client.send_within(Method::POST, &path, &query, &request, SLOW_TIMEOUT);
    let server = wait_for_test(&entry.name, installing, output).await;
    let server = server.map_err(|error| suggest_request(error, &entry.name))?;
    let name = server["name"].as_str().unwrap_or_default().to_owned();
    let proposal = server["proposed_permissions"].clone();
    let ended = show_server(client, &name, "installed", server, args.wait, output).await;
    wait_for_tools(client, &name).await;
    let notes = |detail: &Value| installed::notes(&name, detail);
    note_consequences(client, std::slice::from_ref(&name), notes, output).await;
    installed::note_proposal(&name, &proposal, output);
    share.report(client, vec![name], output).await?;
    ended
}

/// A caller who may not install an entry can still request it.
fn suggest_request(error: CliError, entry: &str) -> CliError {
    let CliError::Problem(problem) = &error else {
        return error;
    };
    let detail = format!(
        "{}. To request the server, run `troupe catalog request {entry}`",
        problem.detail
    );
    error.with_detail(Code::Forbidden, detail)
}

/// On a node without a sandbox, asks whether the command may run unrestricted, and returns that choice.
async fn ask_without_sandbox(client: &Client, command: &str) -> Result<Option<SandboxChange>, CliError> {
    // The installation reports whatever makes this fail.
    let Ok(answer) = client.get(&["sandbox"], &[]).await else {
        return Ok(None);
    };
    let restrictions: Vec<Restriction> = typed(answer)?;
    let Some(missing) = restrictions.iter().find(|found| found.name == Restriction::ALL) else {
        return Ok(None);
    };
    let danger = format!(
        "The node has no sandbox ({}). `{}` and its install scripts would run unrestricted: they could read the files and secrets of the node's user, and reach any host.",
        missing.detail,
        escaped(command)
    );
    if !has_terminal() {
        return Err(CliError::Failed(format!(
            "{danger} To accept that, add --no-sandbox"
        )));
    }
    ask_yes(&format!("{danger}\nInstall it?"))?;
    Ok(Some(SandboxChange {
        enabled: Some(false),
        ..SandboxChange::default()
    }))
}

/// The list of all tools follows a server's status with a short delay.
async fn wait_for_tools(client: &Client, name: &str) {
    let server = client.get(&["servers", name], &[]).await.unwrap_or_default();
    if server["tools_count"].as_u64().unwrap_or_default() == 0 {
        return;
    }
    let query = [("server", name.to_owned()), ("limit", "1".to_owned())];
    for _ in 0..TOOLS_POLLS_MAX {
        if client.get(&["tools"], &query).await.unwrap_or_default()["total"] != 0 {
            return;
        }
        tokio::time::sleep(TOOLS_POLL).await;
    }
}

/// Takes back the last change of a package. Its files stay: they have what the server has answered since.
pub async fn undo_upgrade(
    client: &Client,
    name: &str,
    change: crate::change::ChangeArgs,
    output: Output,
) -> Result<(), CliError> {
    let args = UpgradeArgs {
        name: name.to_owned(),
        undo: true,
        dry_run: change.dry_run,
        yes: change.yes,
        ..UpgradeArgs::default()
    };
    upgrade(client, args, output).await
}

pub async fn upgrade(client: &Client, args: UpgradeArgs, output: Output) -> Result<(), CliError> {
    let name = &args.name;
    let is_confirmed = args.dry_run || args.yes || output.json || !has_terminal();
    let mut request = Upgrade {
        version: args.version,
        undo: args.undo,
        restore_files: args.restore_files,
        libraries: args.libraries,
        libraries_as_of: args.as_of,
        values: values_of(args.values),
        sandbox: args.sandbox.change_without(client, &args.disallow),
        dry_run: args.dry_run || !is_confirmed,
    };
    let send = async |request: &Upgrade| {
        wait_for_test(
            name,
            client.post_within(&["servers", name, "upgrade"], request, SLOW_TIMEOUT),
            output,
        )
        .await
    };
    let mut answer = send(&request).await?;
    let report: UpgradeReport = typed(answer.clone())?;
    if report.from == report.to && report.tools.is_none() && report.notes.is_empty() {
        return output.show(answer, |_: Value| {
            format!("{name} already has version {}", escaped(&report.to))
        });
    }
    if !is_confirmed {
        output.note(&words::changes(&report));
        let question = if report.from == report.to {
            format!("Make these changes to {name}?")
        } else {
            format!(
                "Change {name} from version {} to {}?",
                escaped(&report.from),
                escaped(&report.to)
            )
        };
        ask_yes(&question)?;
        ask_for(report.missing.iter(), &mut request.values)?;
        // What was confirmed, even if the catalogue has changed since.
        if args.libraries {
            request.libraries_as_of = report.package.and_then(|package| package.libraries_as_of);
        } else if !args.undo && !args.restore_files {
            request.version = Some(report.to);
        }
        request.dry_run = false;
        answer = send(&request).await?;
    }
    output.show(answer, |report: UpgradeReport| {
        let changes = words::changes(&report);
        let from = escaped(&report.from);
        let to = escaped(&report.to);
        let undo = format!("run `troupe catalog upgrade {name} --undo`");
        if args.dry_run && from == to {
            format!("{changes}dry run: {name} is unchanged")
        } else if args.dry_run {
            format!("{changes}dry run: {name} keeps version {from}, and would get {to}")
        } else if args.restore_files && !args.undo {
            format!("{changes}{name} has its earlier files")
        } else if args.undo {
            format!("{changes}{name} has version {to} again")
        } else if from == to {
            format!("{changes}{name} has version {to}; to take this change back, {undo}")
        } else {
            format!("{changes}{name} has version {to}; to return to {from}, {undo}")
        }
    })
}

/// A day stands for its end in UTC.
fn date(text: &str) -> Result<Timestamp, String> {
    if text == "now" {
        return Ok(crate::system::now().into());
    }
    let time = text.parse().or_else(|_| format!("{text}T23:59:59Z").parse());
    time.map_err(|_| {
        "expected a date such as 2026-12-01, a time such as 2026-12-01T09:00:00Z, or `now`".to_owned()
    })
}

fn typed<T: DeserializeOwned>(answer: Value) -> Result<T, CliError> {
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}

fn values_of(pairs: Vec<(String, String)>) -> BTreeMap<String, ClearText> {
    pairs
        .into_iter()
        .map(|(name, value)| (name.trim_start_matches('-').to_owned(), value.into()))
        .collect()
}

/// Asks a person at a terminal for the inputs that have no value.
fn ask_for<'a>(
    inputs: impl Iterator<Item = &'a SetupInput>,
    values: &mut BTreeMap<String, ClearText>,
) -> Result<(), CliError> {
    if has_terminal() {
        for input in inputs {
            if !values.contains_key(&input.name) {
                eprintln!("{}: {}", input.name, escaped(&words::input(input)));
                let value = if input.is_secret {
                    rpassword::prompt_password("value (not shown): ")
                        .map_err(|error| CliError::Failed(error.to_string()))?
                } else {
                    ask::line("value: ")?
                };
                values.insert(input.name.clone(), value.trim().into());
            }
        }
    }
    Ok(())
}
