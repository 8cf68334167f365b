//! The nodes of a server that is a process: the options, `troupe server move` and `revert-files`, and the lines of
//! `troupe server show`.

use std::{process::ExitCode, time::Duration};

use clap::Args;
use serde_json::{Value, json};
use troupe_protocol::server::{McpGeneration, Operation, ServerMove, ServerPatch, ServerPlacement, Sharing};
use troupe_protocol::text::escaped;

use super::headings;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, ago};
use crate::prompt::{ask_yes, has_terminal};

/// Timeout of a move at the node, and some time for the response.
const MOVE_TIMEOUT: Duration = Duration::from_secs(330);
/// Timeout of work on a server's files at the node, and some time for the response.
const REVERT_TIMEOUT: Duration = Duration::from_secs(3_660);

#[derive(Debug, Args)]
pub struct PlacementArgs {
    /// Run COMMAND only on the node with this name, or on nodes with this label; '' allows all nodes.
    #[arg(long, value_name = "NODE|LABEL", help_heading = headings::PLACEMENT)]
    pub on: Option<String>,
    /// The process keeps nothing that later calls need. It may then move at any time, and run on several nodes.
    #[arg(long, help_heading = headings::PLACEMENT)]
    stateless: bool,
    /// The process keeps files or other state, which later calls need. This is the default of a new server.
    #[arg(long, conflicts_with = "stateless", help_heading = headings::PLACEMENT)]
    no_stateless: bool,
    /// The files that COMMAND keeps outside its private home folders are only caches or logs, or on a disk that all nodes share. They
    /// then do not bind it to its node.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", help_heading = headings::PLACEMENT)]
    pub only_caches: Option<bool>,
    /// Number of processes, each on another node: 1 to 64. More than 1 needs --stateless.
    #[arg(long, value_name = "N", help_heading = headings::PLACEMENT)]
    pub replicas: Option<u32>,
    /// Restart a process that uses more memory than this, such as 500MB or 2GiB; `none` removes the limit (Linux).
    ///
    /// The limit applies to each process with all that it has started. The server loses what it keeps in memory.
    #[arg(long, value_name = "SIZE", value_parser = super::memory::limit_bytes, help_heading = headings::PLACEMENT)]
    pub memory: Option<u64>,
}

impl PlacementArgs {
    /// `None` if neither option is given.
    pub fn is_stateless(&self) -> Option<bool> {
        (self.stateless || self.no_stateless).then_some(self.stateless)
    }
}

#[derive(Debug, Args)]
pub struct MoveArgs {
    /// Name of the server.
    name: String,
    /// Name or ID of the node; see `troupe node list`.
    #[arg(id = "member", value_name = "NODE")] // not the id of the flag --node, which every command has
    node: String,
    /// Move the server although files that Troupe cannot carry stay behind, or its copy lacks changes. The server then answers without them.
    #[arg(long)]
    leave_files: bool,
}

#[derive(Debug, Args)]
pub struct RevertFilesArgs {
    /// Name of the server.
    name: String,
    /// Skip the confirmation prompt. Required without a terminal.
    #[arg(long, short)]
    yes: bool,
}

pub async fn move_server(client: &Client, args: MoveArgs, output: Output) -> Result<ExitCode, CliError> {
    let name = args.name;
    output.note(&format!("moving {name} to {} …", args.node));
    let request = ServerMove {
        node: args.node,
        leave_files: args.leave_files,
    };
    let path = ["servers", name.as_str(), "move"];
    let moved = client.post_within(&path, &request, MOVE_TIMEOUT).await?;
    output.show(moved, |placement: ServerPlacement| {
        let people = describe_people(&placement).map(|text| format!("; its people: {text}"));
        escaped(&format!(
            "{name} is on {}{}",
            placement.nodes.join(", "),
            people.unwrap_or_default()
        ))
        .to_string()
    })?;
    Ok(ExitCode::SUCCESS)
}

pub async fn revert_files(
    client: &Client,
    args: RevertFilesArgs,
    output: Output,
) -> Result<ExitCode, CliError> {
    let name = args.name;
    if !args.yes {
        if !has_terminal() {
            let reason =
                "the server will lack its later changes; to confirm that without a terminal, add --yes";
            return Err(CliError::Usage(reason.to_owned()));
        }
        ask_yes(&format!(
            "Replace the files of {name} with the last copy that was made between calls? The server will lack all later changes."
        ))?;
    }
    let path = ["servers", name.as_str(), "revert-files"];
    let answer = client.post_within(&path, &json!({}), REVERT_TIMEOUT).await?;
    output.show(answer, |_: Value| {
        format!("{name} has the files of the last copy that was made between calls; the replaced files are set aside")
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Where a server runs, and what happens when that node fails; `None` unless files bind it to that node.
pub fn note(detail: &Value) -> Option<String> {
    let placement: ServerPlacement = serde_json::from_value(detail["placement"].clone()).ok()?;
    placement.bound_by.as_ref()?;
    Some(format!(
        "runs on {}. {}",
        placement.nodes.join(", "),
        placement.on_failure?
    ))
}

/// Warns of a change that can separate a server from the files that bind it, or people from theirs.
pub async fn warn_of_left_files(
    client: &Client,
    name: &str,
    patch: &ServerPatch,
    output: Output,
) -> Result<(), CliError> {
    let asks_for_sandbox = patch
        .sandbox
        .as_ref()
        .is_some_and(|change| change.enabled != Some(false));
    let on = patch.on.as_deref().filter(|on| !on.is_empty());
    let ends_personal_homes =
        patch.stateless == Some(true) || patch.as_is == Some(true) || patch.sharing == Some(Sharing::Shared);
    if !asks_for_sandbox && on.is_none() && !ends_personal_homes {
        return Ok(());
    }
    let detail = client.get(&["servers", name], &[]).await?;
    let placement = &detail["placement"];
    let keeps_homes = patch.sharing != Some(Sharing::Shared)
        && patch.stateless != Some(true)
        && detail["operation"]["sandbox"].is_object();
    if ends_personal_homes && !keeps_homes && placement["people"].is_object() {
        output.note(&format!(
            "warning: the people of {name} stop using their own files, and can see what the others store from now on. Their \
             files are kept, and return when you take this change back"
        ));
    }
    let Some(node) = placement["nodes"][0].as_str() else {
        return Ok(());
    };
    let reason = placement["bound_by"].as_str();
    // Troupe has not seen the files from before the server was added.
    let warning = match reason {
        Some(reason) => format!("warning: {name} has files on {node}: {reason}"),
        None => format!("warning: {name} may have files on {node}"),
    };
    let operation = &detail["operation"];
    if asks_for_sandbox && operation["sandbox"].is_null() && operation["stateless"] != true {
        output.note(&format!(
            "{warning}. In the sandbox it has another home folder, and finds these files only if its command names them and \
             --allow-write allows them. They are kept, and --no-sandbox goes back to them"
        ));
    }
    if reason.is_some() && on.is_some_and(|on| on != node) {
        output.note(&format!(
            "{warning}. --on moves no files, and `troupe status` warns if they keep the server on a node that does not match"
        ));
    }
    Ok(())
}

/// The labels and values of the lines about a server's nodes.
pub fn lines(operation: &Operation, placement: Option<&ServerPlacement>) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if let Some(placement) = placement {
        let label = if placement.nodes.len() > 1 {
            "nodes"
        } else {
            "node"
        };
        lines.push((label, placement.nodes.join(", ")));
        lines.push(("  reason", placement.reason.clone()));
        lines.extend(placement.moving_to.clone().map(|node| ("  moving to", node)));
        lines.extend(placement.home.clone().map(|node| ("  home", node)));
        lines.extend(describe_second(placement).map(|text| ("  second node", text)));
        if let Some(at) = placement.revertible_to {
            let text = format!(
                "made between calls {}; see `troupe server revert-files --help`",
                ago(at)
            );
            lines.push(("  earlier copy", text));
        }
        lines.extend(placement.on_failure.clone().map(|text| ("  failover", text)));
        lines.extend(describe_people(placement).map(|text| ("personal homes", text)));
    }
    lines.extend(operation.on.clone().map(|on| ("only on", on)));
    lines.extend(operation.stateless.then(|| ("stateless", "yes".to_owned())));
    lines.extend(operation.only_caches.then(|| ("only caches", "yes".to_owned())));
    lines.extend(operation.replicas.map(|count| ("replicas", count.to_string())));
    if let Some(chosen @ (McpGeneration::Legacy | McpGeneration::Modern)) = operation.generation {
        lines.push(("generation", <&str>::from(chosen).to_owned()));
    }
    lines
}

fn describe_people(placement: &ServerPlacement) -> Option<String> {
    let nodes = placement
        .people
        .iter()
        .map(|(node, count)| format!("{count} on {node}"));
    (!placement.people.is_empty()).then(|| Vec::from_iter(nodes).join(", "))
}

fn describe_second(placement: &ServerPlacement) -> Option<String> {
    let node = placement.second.as_ref()?;
    Some(match placement.copied_at {
        _ if placement.is_copy_behind => format!("{node} (lacks some answered changes)"),
        Some(at) => format!("{node} (files copied {})", ago(at)),
        None => node.clone(),
    })
}
