//! `troupe server revert`

use std::process::ExitCode;

use clap::Args;
use http::Method;
use serde_json::{Value, json};
use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ClearText, FormerDefinition, MissingValue, MissingValueKind, ServerPatch};
use troupe_protocol::text::quoted;

use super::key_value;
use super::set::send_patch;
use super::start::{WaitArgs, show_server};
use crate::change::{ChangeArgs, describe_fields};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, ago};
use crate::prompt::{ask_yes, has_terminal};
use crate::servers::{catalog, secret};

#[derive(Debug, Args)]
pub struct RevertArgs {
    /// Name of the server.
    name: String,
    /// Value of a variable, header or secret that must be entered again; can be repeated.
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = key_value)]
    values: Vec<(String, String)>,
    #[command(flatten)]
    wait: WaitArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

pub async fn run(client: &Client, args: RevertArgs, output: Output) -> Result<ExitCode, CliError> {
    let name = &args.name;
    let path = ["servers", name.as_str()];
    // The way back leads from the server as it is now.
    let change = client.change(Method::PATCH, &path).unless_changed().await?;
    let answer = client.get(&["servers", name, "former"], &[]).await?;
    let former: Option<FormerDefinition> =
        serde_json::from_value(answer.clone()).map_err(|error| CliError::unknown_format(&error))?;
    let former = former.ok_or_else(|| {
        CliError::Failed(format!(
            "{name} has not worked with another command or URL; correct it with `troupe server set {name}`"
        ))
    })?;
    if former.is_package_change {
        catalog::undo_upgrade(client, name, args.change, output).await?;
        return Ok(ExitCode::SUCCESS);
    }
    let text = describe(name, &former);
    if args.change.dry_run {
        output.note("dry run, nothing is changed:");
        output.show(answer, |_: Value| text)?;
        return Ok(ExitCode::SUCCESS);
    }
    if !args.change.yes && has_terminal() {
        ask_yes(&format!("{text}\nGo back?"))?;
    } else {
        output.note(&text);
    }
    let patch = completed(former, &args)?;
    let preview = client.change(Method::PATCH, &path).previewed(args.change, output);
    preview.is_confirmed(&json!(patch)).await?;
    let detail = send_patch(client, name, change, &patch, args.wait, output).await?;
    show_server(client, name, "reverted", detail, args.wait, output).await
}

fn describe(name: &str, former: &FormerDefinition) -> String {
    let mut text = format!(
        "{name} last worked with this until {}:\n{}",
        ago(former.replaced_at),
        describe_fields(&former.changes)
    );
    if !former.missing.is_empty() {
        let names = Vec::from_iter(former.missing.iter().map(|missing| missing.name.as_str()));
        text += &format!(
            "\nthese values were deleted, and must be entered again: {}",
            names.join(", ")
        );
    }
    text
}

/// The patch with the values that were deleted.
fn completed(former: FormerDefinition, args: &RevertArgs) -> Result<ServerPatch, CliError> {
    let server = &args.name;
    let is_missing = |given: &String| former.missing.iter().any(|missing| missing.name == *given);
    if let Some((given, _)) = args.values.iter().find(|(given, _)| !is_missing(given)) {
        return Err(CliError::Usage(format!(
            "{given} need not be entered again; `--dry-run` names the values that must"
        )));
    }
    let value_of = |name: &str| match args.values.iter().find(|(given, _)| given == name) {
        Some((_, value)) => Ok(ClearText::from(value.clone())),
        None if has_terminal() => secret::read_value(name).map(ClearText::from),
        None => Err(CliError::Usage(format!(
            "nothing was changed; add --set {}=VALUE",
            quoted(name)
        ))),
    };
    let mut patch = former.patch;
    for MissingValue { kind, name } in former.missing {
        match kind {
            MissingValueKind::Env => drop(patch.env.insert(name.clone(), Some(value_of(&name)?))),
            MissingValueKind::Header => drop(patch.headers.insert(name.clone(), Some(value_of(&name)?))),
            MissingValueKind::Secret => {
                let secret = SecretName::new(&name).map_err(|error| CliError::Failed(error.to_string()))?;
                patch.missing_secrets.insert(secret, value_of(&name)?);
            }
            MissingValueKind::Document => {
                return Err(CliError::Failed(format!(
                    "nothing was changed; give the former {name} with `troupe server set {server}`"
                )));
            }
        }
    }
    Ok(patch)
}
