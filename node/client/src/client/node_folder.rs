//! The data folder that a command means, and what it says about its node.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use troupe_machine::{SERVICE_DATA, SystemService, data_dir_default};

use crate::Target;
use crate::error::CliError;

/// File in the data folder of a running node with its addresses.
pub const NODE_FILE: &str = "node.json";
/// File in the data folder with the first administrator key.
pub const ADMIN_KEY_FILE: &str = "admin.key";

/// File in each data folder that a node has used.
const STORE_FILE: &str = "store.json";
pub(super) const START_ADVICE: &str = "start the node with `troupe up`";

/// The content of [`NODE_FILE`].
#[derive(Debug, Serialize, Deserialize)]
pub struct NodeFile {
    /// Where the node listens, such as `http://127.0.0.1:7500`.
    pub url: String,
    /// The ID of its process.
    pub pid: u32,
    /// The settings file with which it was started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings_file: Option<PathBuf>,
    /// Where the node listens for people and clients, and where other nodes reach it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
}

impl NodeFile {
    pub(super) fn listens_on_loopback(&self) -> bool {
        let listen = self.addresses.first().map(|listen| listen.parse::<SocketAddr>());
        matches!(listen, Some(Ok(listen)) if listen.ip().is_loopback())
    }
}

/// The data folder that the flags select: the user's default folder, or that of the system service.
pub fn data_folder(target: &Target) -> Result<PathBuf, CliError> {
    match &target.data {
        Some(folder) => Ok(folder.clone()),
        None => default_folder(),
    }
}

pub(super) fn default_folder() -> Result<PathBuf, CliError> {
    let own = data_dir_default()?;
    Ok(match SystemService::installed() {
        Some(service) => own_or_service(own, service.data, true),
        // In the image, nothing but its running node tells of that folder.
        None => own_or_service(own, SERVICE_DATA.into(), false),
    })
}

/// How the node of this data folder is started.
pub fn start_advice(folder: &Path) -> &'static str {
    match SystemService::with_data(folder) {
        Some(_) => {
            "start the system service with `sudo systemctl restart troupe`; if it stays down, run `sudo troupe doctor`"
        }
        None => START_ADVICE,
    }
}

/// The folder in which a node runs. If none does, the user's own if it has data, and else that of an installed service.
fn own_or_service(own: PathBuf, service: PathBuf, is_installed: bool) -> PathBuf {
    let has_node = |folder: &Path| folder.join(NODE_FILE).exists();
    let is_service_meant = has_node(&service) || (is_installed && !own.join(STORE_FILE).exists());
    if is_service_meant && !has_node(&own) {
        service
    } else {
        own
    }
}

/// The data folder whose `members.json` may be used. `None` if both the user and the service have one: without a running node, nothing
/// says which cluster is meant.
pub fn certain_folder(target: &Target) -> Option<PathBuf> {
    if let Some(folder) = &target.data {
        return Some(folder.clone());
    }
    let own = data_dir_default().ok()?;
    let service = SystemService::installed().map_or_else(|| SERVICE_DATA.into(), |service| service.data);
    let is_used = |folder: &Path| folder.join(ADMIN_KEY_FILE).exists();
    match (is_used(&own), is_used(&service)) {
        (true, true) if own != service => None,
        (false, true) => Some(service),
        _ => Some(own),
    }
}

/// The addresses of the node on a data folder.
///
/// # Errors
/// [`CliError::NoNode`] if no node runs there.
pub fn node_of(folder: &Path) -> Result<NodeFile, CliError> {
    let path = folder.join(NODE_FILE);
    let text = fs::read_to_string(&path).map_err(|error| {
        let shown = folder.display();
        CliError::NoNode(match error.kind() {
            io::ErrorKind::PermissionDenied => format!(
                "you may not read the node's data folder {shown}; run the command with sudo, or use `troupe login URL`"
            ),
            _ => format!(
                "no running node uses the data folder {shown}; {}, or choose another node with --data DIR or --node URL",
                start_advice(folder)
            ),
        })
    })?;
    serde_json::from_str(&text)
        .map_err(|error| CliError::Failed(format!("cannot read {}: {error}", path.display())))
}

pub(super) fn key_of(folder: &Path) -> Result<Option<String>, CliError> {
    let path: PathBuf = folder.join(ADMIN_KEY_FILE);
    match troupe_machine::read_text(&path) {
        Ok(key) => Ok(Some(key.trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(CliError::NoKey(format!(
            "cannot read the key in {}: {error}. To use another key, add --key KEY",
            path.display()
        ))),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn commands_find_the_service_unless_the_user_runs_a_node() {
        let own = tempfile::tempdir().unwrap();
        let service = tempfile::tempdir().unwrap();
        let found_if =
            |is_installed| own_or_service(own.path().to_owned(), service.path().to_owned(), is_installed);
        assert_eq!(found_if(false), own.path(), "there is no service");
        let found = || found_if(true);
        assert_eq!(found(), service.path(), "no node runs");
        fs::write(own.path().join(STORE_FILE), "{}").unwrap();
        assert_eq!(found(), own.path(), "the user has data");
        fs::write(service.path().join(NODE_FILE), "{}").unwrap();
        assert_eq!(found(), service.path());
        fs::write(own.path().join(NODE_FILE), "{}").unwrap();
        assert_eq!(found(), own.path());
    }
}
