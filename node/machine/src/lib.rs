//! What a node and its commands both read on their machine.

mod service;
mod setup_files;

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use troupe_protocol::text::decode_unicode;

pub use service::{SERVICE_DATA, SystemService};
pub use setup_files::read_setup_files;

/// Files that Docker and Podman create in each container.
const CONTAINER_FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// Kubernetes sets this variable in each container.
const CONTAINER_VARIABLE: &str = "KUBERNETES_SERVICE_HOST";

/// The environment names no home folder.
#[derive(Debug, thiserror::Error)]
#[error("cannot choose a data folder, because HOME is not set; set the folder with --data DIR")]
pub struct NoHome;

/// Reads a file with keys or settings. Blocks.
///
/// # Errors
/// When the file cannot be read, or is not [Unicode](decode_unicode).
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(decode_unicode(&fs::read(path)?)?)
}

/// `$XDG_DATA_HOME/troupe`, else the platform's folder below the home folder.
///
/// # Errors
/// When the environment names no home folder.
pub fn data_dir_default() -> Result<PathBuf, NoHome> {
    let folder_of = |name: &str| {
        env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    if let Some(data_home) = folder_of("XDG_DATA_HOME") {
        return Ok(data_home.join("troupe"));
    }
    let home = env::home_dir()
        .filter(|home| !home.as_os_str().is_empty())
        .ok_or(NoHome)?;
    let below_home = if cfg!(target_os = "macos") {
        "Library/Application Support/troupe"
    } else if cfg!(windows) {
        "AppData/Local/troupe"
    } else {
        ".local/share/troupe"
    };
    Ok(home.join(below_home))
}

/// The folder in which `troupe login` saves its key.
pub fn login_folder() -> Option<PathBuf> {
    let chosen = env::var_os("XDG_CONFIG_HOME")
        .map(PathBuf::from)
        .filter(|folder| folder.is_absolute());
    Some(
        chosen
            .or_else(|| Some(env::home_dir()?.join(".config")))?
            .join("troupe"),
    )
}

/// Whether this process runs in a container.
pub fn is_container() -> bool {
    env::var_os(CONTAINER_VARIABLE).is_some() || CONTAINER_FILES.iter().any(|file| Path::new(file).exists())
}
