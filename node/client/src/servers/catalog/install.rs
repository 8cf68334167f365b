//! `troupe catalog install` and `troupe catalog upgrade`

use std::{collections::BTreeMap, process::ExitCode};

use clap::Args;
use http::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use troupe_protocol::{
    server::{
        ClearText, OfficialStatus,
        catalog::{CatalogEntryDetail, Install, SetupInput, Upgrade, UpgradeReport},
    },
    text::escaped,
};

use super::{ENTRIES, SLOW_WITHIN, VersionArgs, words};
use crate::access;
use crate::assistant::ask;
use crate::client::Client;
use crate::cluster::node::{ask_yes, has_terminal};
use crate::error::CliError;
use crate::output::Output;
use crate::servers::server::key_value;
use crate::servers::server::process::{ProcessArgs, SandboxArgs};
use crate::servers::server::start::{WaitArgs, show_server, wait_for_test};

#[derive(Debug, Args)]
pub struct InstallArgs {
    #[command(flatten)]
    entry: VersionArgs,
    /// Name of the server [default: derived from the entry].
    #[arg(long)]
    name: Option<String>,
    /// Value of an input that `troupe catalog show` lists; can be repeated. Troupe stores secrets encrypted. To insert a
    /// secret, write ${secret:NAME}.
    #[arg(long = "set", value_name = "INPUT=VALUE", value_parser = key_value)]
    values: Vec<(String, String)>,
    #[command(flatten)]
    process: ProcessArgs,
    #[command(flatten)]
    wait: WaitArgs,
}

#[derive(Debug, Args)]
pub struct UpgradeArgs {
    /// Name of the server.
    name: String,
    /// New version [default: the latest].
    #[arg(long)]
    version: Option<String>,
    /// Return to the version, values and permissions from before the last upgrade.
    #[arg(long, conflicts_with = "version")]
    undo: bool,
    /// New value of an input; can be repeated. Other inputs keep their values.
    #[arg(long = "set", value_name = "INPUT=VALUE", value_parser = key_value)]
    values: Vec<(String, String)>,
    #[command(flatten)]
    sandbox: SandboxArgs,
    /// Test the new version and show the changes, but keep the installed version.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
}

pub async fn install(client: &Client, args: InstallArgs, output: Output) -> Result<ExitCode, CliError> {
    let detail: CatalogEntryDetail = typed(args.entry.detail(client).await?)?;
    let (entry, mut values) = (&detail.entry, values_of(args.values));
    if entry.status == OfficialStatus::Deprecated {
        output.note(&format!(
            "warning: the catalogue marks {} {} as deprecated",
            entry.name, entry.version
        ));
    }
    if let Some(setup) = &detail.setup {
        ask_for(setup.inputs.iter().filter(|input| input.is_required), &mut values)?;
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
        sandbox: args.process.sandbox.change(client),
        idle_stop_ms: args.process.idle_stop,
    };
    let (path, query) = ([ENTRIES, &entry.name, "install"], args.entry.query());
    let installing = client.send_within(Method::POST, &path, &query, &request, SLOW_WITHIN);
    let server = wait_for_test(&entry.name, installing, output).await?;
    let name = server["name"].as_str().unwrap_or_default().to_owned();
    let is_closed = server["operation"]["sandbox"]["allow_hosts"]
        .as_array()
        .is_some_and(Vec::is_empty);
    let ended = show_server(client, &name, "installed", server, args.wait, output).await;
    if is_closed {
        output.note(&format!(
            "{name} runs in a sandbox without a network; `troupe server log {name}` names the refusals that Troupe can see"
        ));
    }
    access::note_closed(client, vec![name], output).await;
    ended
}

pub async fn upgrade(client: &Client, args: UpgradeArgs, output: Output) -> Result<(), CliError> {
    let (name, is_confirmed) = (
        &args.name,
        args.dry_run || args.yes || output.json || !has_terminal(),
    );
    let mut request = Upgrade {
        version: args.version,
        undo: args.undo,
        values: values_of(args.values),
        sandbox: args.sandbox.change(client),
        dry_run: args.dry_run || !is_confirmed,
    };
    let send = async |request: &Upgrade| {
        wait_for_test(
            name,
            client.post_within(&["servers", name, "upgrade"], request, SLOW_WITHIN),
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
        ask_yes(&format!(
            "Change {name} from version {} to {}?",
            escaped(&report.from),
            escaped(&report.to)
        ))?;
        ask_for(report.missing.iter(), &mut request.values)?;
        // What was confirmed, even if the catalogue has changed since.
        (request.dry_run, request.version) = (false, Some(report.to));
        answer = send(&request).await?;
    }
    output.show(answer, |report: UpgradeReport| {
        let (changes, from, to) = (words::changes(&report), escaped(&report.from), escaped(&report.to));
        match args.dry_run {
            true => format!("{changes}dry run: {name} keeps version {from}, and would get {to}"),
            false => format!("{changes}{name} has version {to}; to return to {from}, run `troupe catalog upgrade {name} --undo`"),
        }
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
    for input in inputs.filter(|_| has_terminal()) {
        if !values.contains_key(&input.name) {
            eprintln!("{}: {}", input.name, escaped(&words::input(input)));
            let value = match input.is_secret {
                true => rpassword::prompt_password("value (not shown): ")
                    .map_err(|error| CliError::Failed(error.to_string()))?,
                false => ask::line("value: ")?,
            };
            values.insert(input.name.clone(), value.trim().into());
        }
    }
    Ok(())
}
