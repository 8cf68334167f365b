//! The folders of one process for temporary files. Their paths are short, because the path of a Unix socket has at most 107 bytes.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use tempfile::TempPath;

use super::paths::{PathAccess, SandboxPaths};
use super::{ErrorContext, private_folder};
use crate::{LaunchRequest, OnRefusal, Refusal};

/// The usual places, and the names of the folders behind them.
const PLACES: [(&str, &str); 2] = [("/tmp", "tmp"), ("/dev/shm", "shm")];
const VARIABLE: &str = "TMPDIR";

/// Adds the folders to the paths, and sets `TMPDIR`. Returns a link that has to exist as long as the process.
pub(super) fn provide(
    request: &mut LaunchRequest,
    paths: &mut SandboxPaths,
    has_namespaces: bool,
    on_refusal: &OnRefusal,
) -> Result<Option<TempPath>, String> {
    let scratch = request
        .scratch
        .canonicalize()
        .doing("find the temporary folder")?;
    for (place, name) in PLACES {
        let folder = private_folder(&scratch, name)?;
        // An allowed folder stays the real one.
        if has_namespaces && paths.access(Path::new(place)).is_none() {
            paths.temporary.insert(place.into(), folder);
        }
    }
    let mut folder = PathBuf::from("/tmp");
    let mut link = None;
    if !paths.temporary.contains_key(&folder) {
        folder = scratch.join("tmp");
        paths.grant(&folder, PathAccess::Own);
        let link_in = |place| {
            tempfile::Builder::new()
                .prefix("troupe-")
                .make_in(place, |link| symlink(&folder, link))
        };
        link = PLACES
            .iter()
            .find_map(|(place, _)| link_in(place).ok())
            .map(|link| link.into_temp_path());
    }
    // A package tool has only the node's value.
    if let Some(own) = request.env.get(VARIABLE)
        && request.install_dir.is_none()
    {
        let real = Path::new(own).canonicalize().unwrap_or_else(|_| own.into());
        if paths.temporary.contains_key(&real) || paths.access(&real) >= Some(PathAccess::Write) {
            return Ok(link);
        }
        on_refusal(Refusal::Write(own.into()));
    }
    request.env.insert(
        VARIABLE.to_owned(),
        link.as_deref().unwrap_or(&folder).display().to_string(),
    );
    Ok(link)
}
