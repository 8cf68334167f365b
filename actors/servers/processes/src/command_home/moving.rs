//! Moves the files of commands from the top of the data folder into their home. Each step can be repeated after a kill.
//!
//! An entry that moves leaves a link, because files such as virtual environments contain its old path. An entry that stays gets a
//! link in the home.

use std::ffi::{OsStr, OsString};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use troupe_store::files;

use super::is_own_entry;

pub(super) const RECORD_FILE: &str = "command-home.json";
const HOME: &str = "home";
const NAMES_TRIED_MAX: usize = 100;
/// The Helm chart mounts it elsewhere too.
const MOUNTED: &str = "server-files";
/// Exists once a command has run on the node.
const PROCESSES: &str = "processes";
/// They get links even if they are new, so that a tool which an operator runs with the node's `HOME` installs for the commands.
const TOOL_FOLDERS: [&str; 3] = [".cache", ".local", ".npm"];

/// What happens to an entry that does not have one of Troupe's own names.
#[derive(PartialEq, Eq)]
pub(super) enum EntryPlace {
    Moves,
    /// Commands go on using it where it is.
    Stays,
    /// The node's settings name it.
    OfNode,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct HomeRecord {
    /// The name of the home in the data folder.
    pub folder: String,
    pub is_moved: bool,
    /// The entries of commands that could not move.
    left: Vec<String>,
}

impl HomeRecord {
    pub fn read(data: &Path) -> io::Result<Option<Self>> {
        match fs::read(data.join(RECORD_FILE)) {
            Ok(text) => Ok(Some(serde_json::from_slice(&text)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Chooses and creates the home, unless an earlier attempt has.
    pub fn begin(data: &Path) -> io::Result<Self> {
        let record = match Self::read(data)? {
            Some(record) => record,
            None => {
                let record = Self {
                    folder: free_name(data)?,
                    is_moved: false,
                    left: Vec::new(),
                };
                record.write(data)?;
                record
            }
        };
        files::create_private_folder(&data.join(&record.folder)).map_err(io::Error::other)?;
        Ok(record)
    }

    fn write(&self, data: &Path) -> io::Result<()> {
        files::write_private(&data.join(RECORD_FILE), &serde_json::to_vec(self)?).map_err(io::Error::other)
    }

    /// No command may run.
    pub fn finish(&self, data: &Path, fate_of: impl Fn(&OsStr) -> EntryPlace) -> io::Result<()> {
        let home = data.join(&self.folder);
        for name in foreign_entries(data, &self.folder)? {
            let old = data.join(&name);
            let new = home.join(&name);
            // A relative link would lead elsewhere from its new place.
            if name == MOUNTED || fate_of(&name) != EntryPlace::Moves || old.is_symlink() || exists(&new) {
                continue;
            }
            match fs::rename(&old, &new) {
                Ok(()) => {
                    if let Err(error) = self.leave_link(data, &name) {
                        fs::rename(&new, &old)?;
                        return Err(error);
                    }
                }
                // A mount point, for example.
                Err(error) => {
                    tracing::info!(%error, path = %old.display(), "a file of commands stays in the data folder");
                }
            }
        }
        link_remaining(data, &self.folder)?;
        for name in TOOL_FOLDERS.into_iter().filter(|name| !exists(&home.join(name))) {
            fs::create_dir(home.join(name))?;
        }
        // Also for what an interrupted attempt has moved.
        for entry in fs::read_dir(&home)? {
            self.leave_link(data, &entry?.file_name())?;
        }
        for folder in [&home, data] {
            files::sync_folder(folder).map_err(io::Error::other)?;
        }
        let left = foreign_entries(data, &self.folder)?.into_iter();
        let left = left.filter(|name| fate_of(name) != EntryPlace::OfNode);
        let moved = Self {
            folder: self.folder.clone(),
            is_moved: true,
            left: left.flat_map(OsString::into_string).collect(),
        };
        moved.write(data)
    }

    /// The entries of commands outside their home. Of those that came later, only settings of tools count: others may be backups.
    pub fn remaining(&self, data: &Path) -> io::Result<Vec<PathBuf>> {
        let is_of_commands = |name: &OsString| {
            name.as_encoded_bytes().starts_with(b".") || self.left.iter().any(|left| name == left.as_str())
        };
        let names = foreign_entries(data, &self.folder)?.into_iter();
        Ok(names.filter(is_of_commands).map(|name| data.join(name)).collect())
    }

    fn leave_link(&self, data: &Path, name: &OsStr) -> io::Result<()> {
        if is_own_entry(name) {
            return Ok(());
        }
        link(&Path::new(&self.folder).join(name), &data.join(name))
    }
}

/// Gives the home a link to each entry that has stayed in the data folder, or was put there later.
pub(super) fn link_remaining(data: &Path, folder: &str) -> io::Result<()> {
    for name in foreign_entries(data, folder)? {
        link(&Path::new("..").join(&name), &data.join(folder).join(&name))?;
    }
    Ok(())
}

/// Whether this name at the top of the data folder stands for an entry of the home, which need not exist yet.
pub(super) fn is_in_home(data: &Path, folder: &str, name: &OsStr) -> bool {
    let old = data.join(name);
    !is_own_entry(name) && (!exists(&old) || is_left_link(&old, folder, name))
}

fn is_left_link(old: &Path, folder: &str, name: &OsStr) -> bool {
    fs::read_link(old).is_ok_and(|target| target == Path::new(folder).join(name))
}

fn foreign_entries(data: &Path, folder: &str) -> io::Result<Vec<OsString>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(data)? {
        let name = entry?.file_name();
        if name != folder && !is_own_entry(&name) && !is_left_link(&data.join(&name), folder, &name) {
            names.push(name);
        }
    }
    Ok(names)
}

/// A `home` that commands may have used is one of their entries, and moves like the others: to merge it would give its paths two
/// meanings. One that was prepared before the first command is the home.
fn free_name(data: &Path) -> io::Result<String> {
    let is_folder = |path: PathBuf| path.symlink_metadata().is_ok_and(|entry| entry.is_dir());
    if is_folder(data.join(HOME)) && !exists(&data.join(PROCESSES)) {
        return Ok(HOME.to_owned());
    }
    let others = (1..NAMES_TRIED_MAX).map(|number| format!("{HOME}.{number}"));
    std::iter::once(HOME.to_owned())
        .chain(others)
        .find(|name| !exists(&data.join(name)))
        .ok_or_else(|| io::ErrorKind::AlreadyExists.into())
}

/// Replaces nothing.
fn link(target: &Path, place: &Path) -> io::Result<()> {
    match symlink(target, place) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}
