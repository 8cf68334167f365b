//! The folders in which recipes keep their data without the sandbox. No sandbox can reach them. Pure.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ClearText, Operation, ServerName, Transport};
use troupe_protocol::time::Timestamp;

use crate::error::RegistryError;
use crate::record::ServerRecord;

/// The folder of all of them, in the node's data folder. Troupe deletes nothing in it.
const SERVER_DATA: &str = "server-data";
/// Of a Unix time in milliseconds.
const TIME_DIGITS: usize = 13;

/// The folder of a server that is installed at this time.
pub fn new_folder(data_folder: &Path, name: &ServerName, now: Timestamp) -> PathBuf {
    data_folder
        .join(SERVER_DATA)
        .join(format!("{name}.{}", now.unix_ms()))
}

/// Checks that a sandbox would not hide the data of a server, which could then answer from an empty file. Every change of a
/// server passes this check.
///
/// # Errors
/// When the server has a sandbox, and names the folder that it got without one.
pub fn check_fits_sandbox(name: &ServerName, operation: &Operation) -> Result<(), RegistryError> {
    if operation.sandbox.is_none() {
        return Ok(());
    }
    for (input, path) in operation
        .origin
        .iter()
        .flat_map(|origin| &origin.installed.values)
    {
        if is_in_own_folder(path) {
            return Err(RegistryError::DataHidden {
                name: name.clone(),
                path: path.clone(),
                remedy: format!("run `troupe catalog upgrade {name} --sandbox --set {input}=PATH`"),
            });
        }
    }
    // A setup file can leave out the origin.
    check_command(name, operation)
}

/// The same for the arguments and the unencrypted variables. A new server passes only this check, because it cannot be upgraded.
pub(crate) fn check_command(name: &ServerName, operation: &Operation) -> Result<(), RegistryError> {
    let Some(Transport::Stdio { args, env, .. }) = &operation.transport else {
        return Ok(());
    };
    let variables = env.values().map(|value| value.as_str());
    check_words(name, operation, args.iter().map(String::as_str).chain(variables))
}

/// The same for the values that are encrypted with the change of one server, as the variables of a command or an import are.
pub(crate) fn check_new_secrets(
    changed: &[Arc<ServerRecord>],
    secrets: &[(SecretName, ClearText)],
) -> Result<(), RegistryError> {
    for record in changed {
        let values = secrets.iter().map(|(_, value)| value.expose());
        check_words(&record.name, &record.operation, values)?;
    }
    Ok(())
}

fn check_words<'a>(
    name: &ServerName,
    operation: &Operation,
    mut words: impl Iterator<Item = &'a str>,
) -> Result<(), RegistryError> {
    if operation.sandbox.is_some()
        && let Some(path) = words.find(|word| is_in_own_folder(word))
    {
        return Err(RegistryError::DataHidden {
            name: name.clone(),
            path: path.to_owned(),
            remedy: "give the server that path instead".to_owned(),
        });
    }
    Ok(())
}

/// Whether a path lies in such a folder. By its form, because the server's node may have another data folder than this one.
pub fn is_in_own_folder(path: &str) -> bool {
    Path::new(path).ancestors().any(|folder| {
        let time = folder.extension().and_then(|time| time.to_str());
        let has_time = time.is_some_and(|time| time.len() == TIME_DIGITS && time.parse::<i64>().is_ok());
        has_time && folder.parent().is_some_and(|all| all.ends_with(SERVER_DATA))
    })
}
