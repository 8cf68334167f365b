//! `troupe client list`: the entries of Troupe in the files of clients, and why one cannot work.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::error::Code;

use super::catalogue::{McpClient, UserFolders};
use super::installed::is_installed;
use super::{ListArgs, command, document, entry, to_json, troupe_entries, working_directory};
use crate::Target;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};
use crate::text_file::TextFile;

/// The list also works without a node.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Serialize, Deserialize)]
struct ListedClient {
    client: String,
    is_installed: bool,
    /// Names of the entries that start Troupe.
    entries: Vec<String>,
    file: PathBuf,
    /// Why the client cannot use the file or an entry.
    problem: Option<String>,
}

pub async fn run(target: &Target, args: &ListArgs, output: Output) -> Result<ExitCode, CliError> {
    let target = &crate::login::with_saved(target, output)?;
    let folders = UserFolders::current()?;
    let project = if args.project {
        Some(working_directory()?)
    } else {
        None
    };
    let mut listed = Vec::new();
    for client in McpClient::value_variants() {
        let file = match &project {
            Some(project) => client.project_file(project),
            None => Some(client.file(&folders)),
        };
        if let Some(file) = file {
            listed.push(inspect(target, *client, file, &folders).await);
        }
    }
    output.show(to_json(&listed)?, |clients: Vec<ListedClient>| {
        let mut table = Table::new(&["client", "installed", "connected", "file"]);
        let mut problems = String::new();
        for client in clients {
            let connected = match client.entries.as_slice() {
                [] => "no".to_owned(),
                entries => format!("as {}", entries.join(", ")),
            };
            if let Some(problem) = client.problem {
                problems += &format!("\n{}: {problem}", client.client);
            }
            let installed = if client.is_installed { "yes" } else { "no" };
            let file = client.file.display().to_string();
            table.row([client.client, installed.to_owned(), connected, file]);
        }
        format!("{table}{problems}")
    })?;
    Ok(ExitCode::SUCCESS)
}

async fn inspect(target: &Target, client: McpClient, file: PathBuf, folders: &UserFolders) -> ListedClient {
    let profile = client.profile();
    let entries = TextFile::read(&file)
        .map_err(|error| error.to_string())
        .and_then(|text| troupe_entries(&*document::parse(profile.syntax, text.text())?, profile));
    let mut listed = ListedClient {
        client: client.name(),
        is_installed: is_installed(client, folders),
        entries: Vec::new(),
        file,
        problem: entries.as_ref().err().cloned(),
    };
    for (name, entry) in entries.unwrap_or_default() {
        if listed.problem.is_none() {
            listed.problem = problem_of(target, &listed.client, &name, &entry).await;
        }
        listed.entries.push(name);
    }
    listed
}

async fn problem_of(target: &Target, client: &str, name: &str, entry: &Value) -> Option<String> {
    if let Some(program) = entry::missing_program(entry) {
        return Some(format!(
            "{program} does not exist; run `troupe client add {client}` again"
        ));
    }
    // Only the node of this command is asked: the file of a project may come from a stranger.
    let server = command::connect_command(target, None)
        .ok()?
        .server_on_same_node(entry)?;
    let node = Client::find(target).ok()?;
    let answer = tokio::time::timeout(CHECK_TIMEOUT, node.get(&["servers", server], &[]))
        .await
        .ok()?;
    if !answer.is_err_and(|error| error.has_code(Code::ServerNotFound)) {
        return None;
    }
    Some(format!(
        "the entry {name} uses the server {server}, which was not found. If it has a new name, run \
         `troupe client add {client} --name {name} --server NAME`"
    ))
}
