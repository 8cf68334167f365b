//! The command that a client starts to reach the node that the flags name.

use std::{
    env,
    io::ErrorKind,
    path::{self, Path, PathBuf},
};

use troupe_machine::data_dir_default;
use url::Url;

use super::entry::ConnectCommand;
use crate::client::{ADMIN_KEY_FILE, NODE_FILE};
use crate::error::CliError;
use crate::{Target, program};

/// `troupe connect` with the flags that it needs when a desktop program starts it.
pub fn connect_command(target: &Target, server: Option<&str>) -> Result<ConnectCommand, CliError> {
    let mut arguments = vec!["connect".to_owned()];
    arguments.extend(server.map(str::to_owned));
    if let Some(node) = &target.node {
        if !Url::parse(node).is_ok_and(|url| url.has_host()) {
            return Err(CliError::Usage(format!(
                "invalid address {node} (--node); use a URL such as http://127.0.0.1:7500"
            )));
        }
        arguments.extend(["--node".to_owned(), node.clone()]);
    }
    if let Some(data) = data_argument(target)? {
        arguments.extend(["--data".to_owned(), text_of(&data)?]);
    }
    let own_key = key_of_data_folder(target)?;
    Ok(ConnectCommand {
        program: text_of(&program::path()?)?,
        arguments,
        key: target.key.clone().filter(|key| own_key.as_ref() != Some(key)),
    })
}

/// The data folder, if `troupe connect` needs the flag: some clients do not pass on `XDG_DATA_HOME`.
fn data_argument(target: &Target) -> Result<Option<PathBuf>, CliError> {
    let folder = match &target.data {
        Some(data) => data.clone(),
        None if target.node.is_none() && env::var_os("XDG_DATA_HOME").is_some() => data_dir_default()?,
        None => return Ok(None),
    };
    let absolute = path::absolute(&folder);
    let absolute = absolute
        .map_err(|error| CliError::Usage(format!("invalid data folder {folder:?} (--data): {error}")))?;
    Ok(Some(absolute))
}

/// The key that `troupe connect` reads itself.
fn key_of_data_folder(target: &Target) -> Result<Option<String>, CliError> {
    let folder = match &target.data {
        Some(data) => data.clone(),
        None if target.node.is_none() => data_dir_default()?,
        None => return Ok(None),
    };
    match troupe_machine::read_text(folder.join(ADMIN_KEY_FILE)) {
        Ok(key) => Ok(Some(key.trim().to_owned())),
        Err(error) if error.kind() == ErrorKind::PermissionDenied && target.key.is_none() => {
            Err(CliError::NoKey(format!(
                "cannot read the key in {}: {error}. To use another key, add --node URL --key KEY",
                folder.display()
            )))
        }
        Err(_) => Ok(None),
    }
}

/// Advice on a command that has been written into a configuration file.
pub fn notes(target: &Target, command: &ConnectCommand) -> Vec<String> {
    let mut notes: Vec<String> = program::warning(Path::new(&command.program))
        .into_iter()
        .collect();
    if command.key.is_some() {
        notes.push("note: the file contains the API key in clear text".to_owned());
    } else if target.node.is_some() && target.data.is_none() && target.key.is_none() {
        notes.push("note: without --key, the client reaches only a node that runs with --open".to_owned());
    }
    if target.node.is_none() {
        let data = target.data.clone().map_or_else(data_dir_default, Ok);
        if data.is_ok_and(|data| !data.join(NODE_FILE).exists()) {
            notes.push("note: none of your nodes is running; start a node with `troupe up`, or connect to another node with --node URL --key KEY".to_owned());
        }
    }
    notes
}

fn text_of(path: &Path) -> Result<String, CliError> {
    let text = path.to_str().map(str::to_owned);
    text.ok_or_else(|| CliError::Failed(format!("the path {} is not valid UTF-8", path.display())))
}
