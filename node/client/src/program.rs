//! The path of this program, for files that start it later.

use std::{
    env,
    path::{Path, PathBuf},
};

use super::error::CliError;

/// Folders whose content may be deleted at any time: `uvx` and `npx` run programs from there.
const TEMPORARY_FOLDERS: [&str; 4] = [".cache", "Caches", "_npx", "tmp"];

/// The absolute path of this program. A link on the PATH is preferred: its target may change with the next upgrade.
pub fn path() -> Result<PathBuf, CliError> {
    let own = env::current_exe()
        .and_then(|own| own.canonicalize())
        .map_err(|error| CliError::Failed(format!("cannot find the path of this program: {error}")))?;
    let same = on_path(own.file_name().unwrap_or_default())
        .into_iter()
        .find(|found| found.canonicalize().is_ok_and(|found| found == own));
    Ok(same.unwrap_or(own))
}

/// Files with this name in the folders of the PATH.
pub fn on_path(name: impl AsRef<Path>) -> Vec<PathBuf> {
    let folders = env::var_os("PATH").unwrap_or_default();
    let folders = env::split_paths(&folders).filter(|folder| folder.is_absolute());
    let files = folders.map(|folder| folder.join(&name));
    files.filter(|file| file.is_file()).collect()
}

/// A warning if the program may disappear.
pub fn warning(program: &Path) -> Option<String> {
    let is_temporary = program
        .components()
        .any(|part| TEMPORARY_FOLDERS.iter().any(|folder| part.as_os_str() == *folder));
    is_temporary.then(|| {
        format!(
            "warning: {} is in a folder for temporary files. Install Troupe permanently, then run this command again.",
            program.display()
        )
    })
}
