//! `troupe client`: connects MCP clients by editing their configuration files.
//!
//! # Layout
//! - here: `add` and `remove`; `list`: which clients are connected; `catalogue`: clients, their files and formats
//! - `checks`: which keys and servers an entry may get; `command`: what a client starts; `entry`: how this looks in a file
//! - `installed`: whether a client seems to be installed; `startup_wait`: how long Codex waits for tools
//! - `document`: edits one entry of a file; `json` and `toml` do so for each syntax

mod catalogue;
mod checks;
mod command;
mod document;
mod entry;
mod installed;
mod json;
mod list;
mod startup_wait;
#[cfg(test)]
mod tests;
mod toml;

use std::{
    env,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::access::KeyId;

use self::{
    catalogue::{ClientProfile, McpClient, UserFolders},
    document::ConfigDocument,
    entry::{ConnectCommand, EntryChange, KEY_VARIABLE},
    installed::is_installed,
};
use super::client_key;
use super::connect::LEGACY_URLS_FLAG;
use crate::Target;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;
use crate::text_file::{FileAccess, TextFile};

const NAME_DEFAULT: &str = "troupe";
const NEW_FILE_MODE: u32 = 0o600;

#[derive(Debug, Subcommand)]
pub enum ClientCommand {
    /// Connect a client: add Troupe to the client's configuration file. Without --key, the client gets its own API key.
    ///
    /// The key has the role user and the name of the client, and shares your documents and personal accounts. It is stored in
    /// the data folder, or beside the key of `troupe login`; the entry contains only its ID.
    /// After you revoke or rotate the key, run this command again. With --key,
    /// the file contains the key itself, which must not be an administrator's.
    ///
    /// The node must be running, because it creates or checks the key. An existing entry keeps its key, or gets one if it has none.
    Add(AddArgs),
    /// Disconnect a client: remove Troupe from the client's configuration file, and revoke the client's own API key.
    Remove(RemoveArgs),
    /// List the supported clients with their configuration files, and show which are installed and connected.
    #[command(alias = "ls")]
    List(ListArgs),
}

#[derive(Debug, Args)]
pub struct AddArgs {
    /// Client to connect.
    #[arg(value_enum)]
    client: McpClient,
    /// Show the client only the tools of this server [default: all servers]. This does not restrict its key.
    #[arg(long, value_name = "SERVER")]
    server: Option<String>,
    /// Name of Troupe's entry in the configuration file [default: troupe, or troupe-SERVER with --server].
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    edit: EditArgs,
}

#[derive(Debug, Args)]
pub struct RemoveArgs {
    /// Client to disconnect.
    #[arg(value_enum)]
    client: McpClient,
    /// Name of Troupe's entry in the configuration file.
    #[arg(long, value_name = "NAME", default_value = NAME_DEFAULT)]
    name: String,
    #[command(flatten)]
    edit: EditArgs,
}

#[derive(Debug, Args)]
struct EditArgs {
    /// Edit the configuration file of the project in the working directory, such as .mcp.json [default: the client's
    /// file in your home folder].
    #[arg(long)]
    project: bool,
    /// Print the change without writing the file.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub struct ListArgs {
    /// Check the configuration files of the project in the working directory, such as .mcp.json [default: the clients'
    /// files in your home folder].
    #[arg(long)]
    project: bool,
}

/// The result of a change.
#[derive(Debug, Serialize, Deserialize)]
struct EditResult {
    client: String,
    file: PathBuf,
    name: String,
    change: EntryChange,
    dry_run: bool,
}

pub async fn run(target: &Target, command: ClientCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        ClientCommand::Add(args) => {
            let logged_in = crate::login::with_saved(target, output)?;
            let is_logged_in = logged_in.node != target.node;
            // The key of the login only creates that of the client.
            let of_client = Target {
                key: target.key.clone(),
                ..logged_in.clone()
            };
            let target = &logged_in;
            let command = command::connect_command(&of_client, args.server.as_deref())?;
            if command.key.is_some() {
                if args.edit.project {
                    return Err(CliError::Usage(format!(
                        "the configuration file of a project is shared and must not contain an API key; set {KEY_VARIABLE} in \
                         the environment of the client instead of --key"
                    )));
                }
                checks::check_key(target, is_logged_in).await?;
            }
            if let Some(server) = &args.server {
                checks::check_server(target, server, output).await?;
            }
            let code = add(target, &args, command, output).await?;
            if args.server.is_none()
                && let Ok(client) = Client::find(target)
            {
                crate::tool_count::note_many_tools(&client, output).await;
            }
            Ok(code)
        }
        ClientCommand::Remove(args) => remove(target, &args, output).await,
        ClientCommand::List(args) => list::run(target, &args, output).await,
    }
}

async fn add(
    target: &Target,
    args: &AddArgs,
    mut command: ConnectCommand,
    output: Output,
) -> Result<ExitCode, CliError> {
    let profile = args.client.profile();
    let name = entry_name(args)?;
    if args.client.has_legacy_urls() {
        command.arguments.push(LEGACY_URLS_FLAG.to_owned());
    }
    let mut file = ConfigFile::open(args.client, &args.edit)?;
    let path = [profile.servers, name.as_str()];
    let existing = file.document.get(&path).map_err(|what| file.refused(&what))?;
    let old_key = existing.as_ref().and_then(entry::own_key);
    if let Some(entry) = &existing
        && target.key.is_none()
    {
        command.keep_key(entry, profile.style);
    }
    let is_installed = is_installed(args.client, &UserFolders::current()?); // before the command creates a folder for the client
    let mut own_key = None;
    // Otherwise `troupe connect` does not read the administrator key.
    if command.key.is_none() && (target.node.is_none() || target.data.is_some()) {
        own_key = key_for(target, args, existing.as_ref(), output).await?;
    } else if command.key.is_none() && target.key.is_some() {
        // The key of another node must not be sent to this one.
        let is_kept = |entry: &&Value| command.has_same_node(entry) || !entry::starts_troupe(entry);
        own_key = key_for(target, args, existing.as_ref().filter(is_kept), output).await?;
    }
    if let Some(id) = own_key {
        command
            .arguments
            .extend([client_key::FLAG.to_owned(), id.to_string()]);
    }
    let written = file.put(&command, &name, output);
    let unused_key = if written.is_ok() { old_key } else { own_key };
    if old_key != own_key
        && !args.edit.dry_run
        && let Some(id) = unused_key
    {
        client_key::revoke(target, id, output).await;
    }
    let change = written?;
    let edited = file.edited(&name, change);
    if args.edit.dry_run {
        return show_dry_run(&edited, output, preview(&command, profile, &name)?);
    }
    output.show(to_json(&edited)?, |edited: EditResult| {
        let state = if change == EntryChange::Unchanged {
            "was already connected"
        } else {
            "is connected"
        };
        format!(
            "{} {state}: entry {name:?} in {}\n{} to use the tools.",
            profile.title,
            edited.file.display(),
            reload(profile)
        )
    })?;
    let mut notes = command::notes(target, &command);
    let entries = troupe_entries(&*file.document, profile).unwrap_or_default();
    if has_several_holders(target, &command, &entries, profile).await {
        notes.push(format!(
            "warning: the entries of {} have different keys that do not belong to one user. A rule with --after misses what the \
             client has read through the others. Keep one entry, or pass the same --key for all",
            profile.title
        ));
    }
    if !is_installed {
        notes.push(format!("note: {} was not found on this machine", profile.title));
    }
    if args.edit.project {
        notes.push("note: the entry contains a path of this machine; do not commit it".to_owned());
    }
    for note in notes {
        output.note(&note);
    }
    Ok(ExitCode::SUCCESS)
}

/// Whether rules with `after` may count the reads of these entries separately. The keys of one user share their reads.
async fn has_several_holders(
    target: &Target,
    command: &ConnectCommand,
    entries: &[(String, Value)],
    profile: ClientProfile,
) -> bool {
    let mut pairs = entries.windows(2);
    if pairs.all(|pair| entry::have_same_key(&pair[0].1, &pair[1].1, profile.style)) {
        return false;
    }
    let mut users = Vec::new();
    for (_, entry) in entries {
        // The key of another node must not be sent to this one.
        if !command.has_same_node(entry) {
            return true;
        }
        match user_of_entry(target, entry, profile).await {
            Ok(Some(user)) => users.push(user),
            Ok(None) | Err(_) => return true,
        }
    }
    users.dedup();
    users.len() > 1
}

/// The name of the user to whom the key of an entry belongs.
async fn user_of_entry(
    target: &Target,
    entry: &Value,
    profile: ClientProfile,
) -> Result<Option<String>, CliError> {
    let mut target = target.clone();
    if let Some(id) = entry::own_key(entry) {
        target = client_key::with_key(&target, id)?;
    } else if let Some(key) = entry[profile.style.variables()][KEY_VARIABLE].as_str() {
        target.key = Some(key.to_owned());
    } else {
        return Ok(None);
    }
    let me = Client::find(&target)?.get(&["me"], &[]).await?;
    Ok(me["user"].as_str().map(str::to_owned))
}

/// The client's own key, which is created if necessary. `None` only if the entry will not be written.
async fn key_for(
    target: &Target,
    args: &AddArgs,
    existing: Option<&Value>,
    output: Output,
) -> Result<Option<KeyId>, CliError> {
    let old_key = existing.and_then(entry::own_key);
    match old_key {
        Some(id) if !client_key::is_lost(target, id).await => Ok(old_key),
        _ if existing.is_some_and(|entry| !entry::starts_troupe(entry)) => Ok(None), // the write fails
        _ if args.edit.dry_run => {
            output.note("note: without --dry-run, the entry also gets its own API key");
            Ok(None)
        }
        _ => match client_key::create(target, &args.client.name(), &entry_name(args)?).await {
            Err(CliError::NoNode(reason)) => Err(CliError::NoNode(format!(
                "{} was not connected, because only a running node can create its key: {reason}",
                args.client.profile().title
            ))),
            created => created.map(Some),
        },
    }
}

async fn remove(target: &Target, args: &RemoveArgs, output: Output) -> Result<ExitCode, CliError> {
    let profile = args.client.profile();
    let mut file = ConfigFile::open(args.client, &args.edit)?;
    let path = [profile.servers, args.name.as_str()];
    let entry = file.document.get(&path).map_err(|what| file.refused(&what))?;
    match &entry {
        Some(entry) if entry::starts_troupe(entry) => {}
        Some(_) => return Err(file.refused(&format!("the entry {:?} is for another program", args.name))),
        None => return Err(file.no_entry(&args.name)),
    }
    file.document.remove(&path).map_err(|what| file.refused(&what))?;
    let edited = file.edited(&args.name, EntryChange::Removed);
    if args.edit.dry_run {
        return show_dry_run(&edited, output, format!("remove the entry {:?}", args.name));
    }
    file.write(false)?;
    if let Some(id) = entry.as_ref().and_then(entry::own_key) {
        let of_login = entry.as_ref().and_then(entry::other_node).map(|node| Target {
            node: Some(node.to_owned()),
            data: None,
            ..target.clone()
        });
        client_key::revoke(of_login.as_ref().unwrap_or(target), id, output).await;
    }
    output.show(to_json(&edited)?, |edited: EditResult| {
        format!(
            "{} is disconnected: removed entry {:?} from {}\n{} to apply the change.",
            profile.title,
            edited.name,
            edited.file.display(),
            reload(profile)
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

/// The file of a client while it is edited.
struct ConfigFile {
    client: McpClient,
    path: PathBuf,
    text: TextFile,
    document: Box<dyn ConfigDocument>,
    is_dry_run: bool,
}

impl ConfigFile {
    fn open(client: McpClient, args: &EditArgs) -> Result<Self, CliError> {
        let path = if args.project {
            client.project_file(&working_directory()?).ok_or_else(|| {
                let title = client.profile().title;
                CliError::Usage(format!(
                    "{title} has no configuration file for projects; leave out --project"
                ))
            })?
        } else {
            client.file(&UserFolders::current()?)
        };
        let text = TextFile::read(&path)?;
        let document =
            document::parse(client.profile().syntax, text.text()).map_err(|what| refused(&path, &what))?;
        Ok(Self {
            client,
            path,
            text,
            document,
            is_dry_run: args.dry_run,
        })
    }

    /// Adds or updates the entry, and writes the file if necessary.
    fn put(&mut self, command: &ConnectCommand, name: &str, output: Output) -> Result<EntryChange, CliError> {
        let profile = self.client.profile();
        let mut change = command
            .write(&mut *self.document, [profile.servers, name], profile.style)
            .map_err(|what| self.refused(&what))?;
        let note = startup_wait::add_setting(self.client, &mut *self.document)
            .map_err(|what| self.refused(&what))?;
        if note.is_some() && change == EntryChange::Unchanged {
            change = EntryChange::Updated;
        }
        if change != EntryChange::Unchanged && !self.is_dry_run {
            self.write(command.key.is_some())?;
        }
        if let Some(note) = note {
            output.note(&note);
        }
        Ok(change)
    }

    fn write(&self, has_key: bool) -> Result<(), CliError> {
        let access = if has_key {
            FileAccess::Owner
        } else {
            FileAccess::Keep { new: NEW_FILE_MODE }
        };
        self.text.replace(&self.document.to_string(), access)
    }

    fn edited(&self, name: &str, change: EntryChange) -> EditResult {
        EditResult {
            client: self.client.name(),
            file: self.path.clone(),
            name: name.to_owned(),
            change,
            dry_run: self.is_dry_run,
        }
    }

    fn refused(&self, what: &str) -> CliError {
        refused(&self.path, what)
    }

    fn no_entry(&self, name: &str) -> CliError {
        let profile = self.client.profile();
        let names = match troupe_entries(&*self.document, profile) {
            Ok(entries) => entries.into_iter().map(|(name, _)| name).collect::<Vec<_>>(),
            Err(what) => return self.refused(&what),
        };
        let file = self.path.display();
        CliError::Failed(if names.is_empty() {
            format!("{} is not connected: {file} has no entry {name:?}", profile.title)
        } else {
            format!(
                "{file} has no entry {name:?}; choose one of Troupe's entries with --name: {}",
                names.join(", ")
            )
        })
    }
}

/// Entries of a file that start Troupe.
fn troupe_entries(
    document: &dyn ConfigDocument,
    profile: ClientProfile,
) -> Result<Vec<(String, Value)>, String> {
    let servers = document.get(&[profile.servers])?;
    let entries = servers.as_ref().and_then(Value::as_object).into_iter().flatten();
    let of_troupe = entries.filter(|(_, entry)| entry::starts_troupe(entry));
    Ok(of_troupe
        .map(|(name, entry)| (name.clone(), entry.clone()))
        .collect())
}

fn entry_name(args: &AddArgs) -> Result<String, CliError> {
    // Accepted by every client.
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    match (&args.name, &args.server) {
        (Some(name), _) if name.is_empty() || !name.chars().all(is_allowed) => Err(CliError::Usage(format!(
            "invalid name {name:?} (--name); use only letters, digits, - and _"
        ))),
        (Some(name), _) => Ok(name.clone()),
        (None, Some(server)) => Ok(format!(
            "{NAME_DEFAULT}-{}",
            server.replace(|c: char| !is_allowed(c), "-")
        )),
        (None, None) => Ok(NAME_DEFAULT.to_owned()),
    }
}

/// The entry as it looks in an empty file, without the key.
fn preview(command: &ConnectCommand, profile: ClientProfile, name: &str) -> Result<String, CliError> {
    let command = ConnectCommand {
        key: command.key.as_ref().map(|_| "…".to_owned()),
        ..command.clone()
    };
    let mut document = document::parse(profile.syntax, "").map_err(CliError::Failed)?;
    command
        .write(&mut *document, [profile.servers, name], profile.style)
        .map_err(CliError::Failed)?;
    Ok(document.to_string())
}

fn show_dry_run(edited: &EditResult, output: Output, preview: String) -> Result<ExitCode, CliError> {
    output.show(to_json(edited)?, |_: EditResult| preview)?;
    output.note(&format!("not written to {} (--dry-run)", edited.file.display()));
    Ok(ExitCode::SUCCESS)
}

fn reload(profile: ClientProfile) -> String {
    if profile.is_terminal {
        format!("Start a new session of {}", profile.title)
    } else {
        format!("Restart {}", profile.title)
    }
}

fn refused(path: &Path, what: &str) -> CliError {
    CliError::Failed(format!(
        "cannot edit {}: {what}. The file is unchanged",
        path.display()
    ))
}

fn working_directory() -> Result<PathBuf, CliError> {
    env::current_dir()
        .map_err(|error| CliError::Failed(format!("cannot find the working directory: {error}")))
}

fn to_json(value: &impl Serialize) -> Result<Value, CliError> {
    serde_json::to_value(value).map_err(|error| CliError::Failed(error.to_string()))
}
