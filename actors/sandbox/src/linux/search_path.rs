//! A `PATH` without npm, for systems on which no mount can hide it.

use std::env::{join_paths, split_paths};
use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use crate::LaunchRequest;

const PROGRAMS: [&str; 2] = ["npm", "npx"];

/// Replaces each folder whose npm is in one of the `unwanted` folders by links to its other programs.
pub(super) fn hide_npm(request: &mut LaunchRequest, unwanted: &[PathBuf]) -> io::Result<()> {
    let Some(path) = request.env.get_mut("PATH") else {
        return Ok(());
    };
    let mut folders = Vec::new();
    for folder in split_paths(path) {
        let npm = folder.join("npm").canonicalize().unwrap_or_default();
        if folder.is_relative() || !unwanted.iter().any(|unwanted| npm.starts_with(unwanted)) {
            folders.push(folder);
            continue;
        }
        let links = request.scratch.join(format!("path-{}", folders.len()));
        fs::create_dir(&links)?;
        for entry in fs::read_dir(&folder)? {
            let name = entry?.file_name();
            if !PROGRAMS.iter().any(|program| name == *program) {
                symlink(folder.join(&name), links.join(&name))?;
            }
        }
        folders.push(links);
    }
    let joined = join_paths(folders).map_err(io::Error::other)?;
    *path = joined.to_string_lossy().into_owned();
    Ok(())
}
