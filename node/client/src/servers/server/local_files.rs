//! Files and folders that a command names, as the node has to see them.

use std::path::{Path, PathBuf};

use troupe_protocol::command_paths::{is_relative, relative_path, with_home};
use troupe_protocol::{access::SecretTemplate, address::is_on_this_machine};

use super::read_input;
use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Makes the paths of a server's command line mean what they mean in this shell.
pub fn resolve(
    client: &Client,
    line: &mut [String],
    env: &mut [(String, String)],
    cwd: &mut Option<String>,
    output: Output,
) {
    let Ok(here) = std::env::current_dir() else { return };
    let is_local = is_on_this_machine(client.base());
    if is_local && let Some(home) = std::env::home_dir() {
        for text in line
            .iter_mut()
            .chain(&mut *cwd)
            .chain(env.iter_mut().map(|(_, value)| value))
        {
            *text = with_home(text, &home.to_string_lossy());
        }
    }
    let relative = match cwd.as_deref() {
        Some(cwd) => Some(cwd).filter(|cwd| {
            !cwd.is_empty() && !SecretTemplate::is_meant_by(cwd) && Path::new(cwd).is_relative()
        }),
        None if line.is_empty() => None,
        None => relative_path(line, |name| here.join(name).exists()).or_else(|| {
            env.iter()
                .find(|(_, value)| is_relative(value))
                .map(|(name, _)| name.as_str())
        }),
    };
    let Some(relative) = relative else { return };
    if !is_local {
        return output.note(&format!(
            "{relative} is a relative path, but the node is on another machine; set the folder there with --cwd"
        ));
    }
    let folder: PathBuf = here
        .join(cwd.as_deref().unwrap_or_default())
        .components()
        .collect();
    output.note(&format!(
        "the server runs in {}, because {relative} is a relative path; --cwd sets another folder",
        folder.display()
    ));
    *cwd = Some(folder.display().to_string());
}

/// The folder in which a client starts the servers of this file: that of the file's project, or else the current one.
pub fn project_of(file: &Path) -> Option<PathBuf> {
    let file = std::path::absolute(file).ok()?;
    let is_hidden = |folder: &Path| {
        folder
            .file_name()
            .is_some_and(|name| name.to_string_lossy().starts_with('.'))
    };
    // Clients keep their files beside the project's files, or below a hidden folder such as `.vscode`.
    let of_client = file.ancestors().skip(1).take(2).find(|folder| is_hidden(folder));
    let project = of_client.unwrap_or(&file).parent()?;
    if std::env::home_dir().is_some_and(|home| home == project || project.starts_with(home.join(".config"))) {
        std::env::current_dir().ok()
    } else {
        Some(project.to_owned())
    }
}

/// The text of the file in `--ca-file`; empty for an empty name.
pub fn certificates(file: Option<&str>) -> Result<Option<String>, CliError> {
    let Some(file) = file.filter(|file| !file.is_empty()) else {
        return Ok(file.map(str::to_owned));
    };
    match read_input(Path::new(file))? {
        text if text.is_empty() => Err(CliError::Usage(format!(
            "{file} is empty; --ca-file takes certificates in PEM format"
        ))),
        text => Ok(Some(text)),
    }
}
