//! The home of commands without a sandbox, where the node's own home or working directory is the data folder, as in the service and
//! the image. They get `DATA/home` instead, so that the data folder can be hidden from them. Local.
//!
//! No record changes: a path into the data folder is given its new place at each start. That also serves nodes that move later, restored
//! backups and setup files.
//!
//! # Layout
//! - here: what a command gets, and when the files move; `moving`: the move; `paths`: old paths in a command's words
//! - `own_entries`: what stays, because it is Troupe's

mod moving;
mod own_entries;
mod paths;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::{env, io};

use secrecy::{ExposeSecret, SecretString};
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

pub use own_entries::is_own_entry;

use crate::CommandLine;
use crate::environment::inherited;
use moving::{EntryPlace, HomeRecord};

/// A folder with one of these is a person's home, which is not rearranged.
const OF_A_PERSON: [&str; 3] = [".bashrc", ".zshrc", "Desktop"];

#[derive(Debug)]
pub struct CommandHome {
    /// Without links.
    data: PathBuf,
    /// The ways in which a command may name the data folder.
    spellings: Vec<String>,
    replaces_home: bool,
    replaces_working_folder: bool,
    /// The name of the home in the data folder, once commands use it.
    name: OnceLock<String>,
    /// Each running command holds it for reading, and the move for writing.
    users: Arc<RwLock<()>>,
}

/// Keeps the files in place while a command runs.
#[derive(Debug)]
pub struct HomeUse {
    _guard: OwnedRwLockReadGuard<()>,
}

/// No command runs or starts until this is dropped.
#[derive(Debug)]
pub struct NoCommands {
    _guard: OwnedRwLockWriteGuard<()>,
}

/// A command line whose paths name the present places of its files.
pub struct FollowedLine {
    pub command: String,
    pub args: Vec<String>,
    pub cwd: Option<String>,
    pub env: BTreeMap<String, SecretString>,
}

impl CommandHome {
    /// For a node with this data folder, which exists.
    pub fn new(data: &Path) -> Self {
        Self::in_environment(data, env::home_dir(), env::current_dir().ok())
    }

    fn in_environment(given: &Path, home: Option<PathBuf>, working_folder: Option<PathBuf>) -> Self {
        let given = std::path::absolute(given).unwrap_or_else(|_| given.to_owned());
        let data = given.canonicalize().unwrap_or_else(|_| given.clone());
        let is_data = |folder: &PathBuf| folder.canonicalize().is_ok_and(|real| real == data);
        let home = home.filter(is_data);
        let spellings = [&given, &data].into_iter().chain(&home);
        let mut spellings: Vec<String> = spellings
            .filter(|path| path.is_absolute())
            .filter_map(|path| Some(path.to_str()?.trim_end_matches('/').to_owned()))
            .filter(|path| !path.is_empty())
            .collect();
        spellings.sort();
        spellings.dedup();
        let moved = HomeRecord::read(&data).ok().flatten();
        let moved = moved.filter(|record| record.is_moved);
        Self {
            spellings,
            replaces_home: home.is_some(),
            replaces_working_folder: working_folder.as_ref().is_some_and(is_data),
            name: moved.map_or_else(OnceLock::new, |record| record.folder.into()),
            users: Arc::default(),
            data,
        }
    }

    /// What overrides the variables that a command inherits from the node.
    pub fn variables(&self) -> Vec<(OsString, OsString)> {
        let Some(folder) = self.folder() else {
            return Vec::new();
        };
        let others = inherited(true, env::vars_os()).filter(|(name, _)| name != "HOME");
        let changed = others.filter_map(|(name, value)| {
            let followed = self.followed(value.to_str()?);
            (value != *followed).then(|| (name, followed.into()))
        });
        let home = self.replaces_home.then(|| ("HOME".into(), folder.into()));
        changed.chain(home).collect()
    }

    /// What overrides the node's working directory.
    pub fn working_folder(&self) -> Option<PathBuf> {
        if self.replaces_working_folder {
            self.folder()
        } else {
            None
        }
    }

    /// The folder in the data folder, once commands use it.
    pub fn folder(&self) -> Option<PathBuf> {
        self.name.get().map(|name| self.data.join(name))
    }

    /// The entries of commands that are still at the top of the data folder, such as a mounted `.npmrc`. The home has links to them.
    pub fn remaining(&self) -> Vec<PathBuf> {
        let record = HomeRecord::read(&self.data).ok().flatten();
        let entries = record.and_then(|record| record.remaining(&self.data).ok());
        entries.unwrap_or_default()
    }

    /// The `HOME` of a command that sets none, on any node.
    pub fn of_commands(&self) -> PathBuf {
        let own = if self.replaces_home { self.folder() } else { None };
        own.or_else(env::home_dir).unwrap_or_default()
    }

    /// Whether commands still have the data folder as their home or working directory.
    pub fn is_data_folder(&self) -> bool {
        (self.replaces_home || self.replaces_working_folder) && self.name.get().is_none()
    }

    /// Waits while the files move. Called before a command starts, and before anything else is asked for that start.
    ///
    /// # Errors
    /// When the home would lack one of its files, as on a full disk.
    pub async fn enter(&self) -> io::Result<HomeUse> {
        let guard = Arc::clone(&self.users).read_owned().await;
        if let Some(name) = self.name.get() {
            troupe_store::files::create_private_folder(&self.data.join(name)).map_err(io::Error::other)?;
            moving::link_remaining(&self.data, name)?;
        }
        Ok(HomeUse { _guard: guard })
    }

    /// A link at the old place is not enough: a program may replace its file, or create one beside it.
    pub fn follow(&self, line: &CommandLine<'_>) -> FollowedLine {
        // Its paths are those of another host.
        let is_remote = Path::new(line.command).ends_with("ssh");
        let argument = |word: &String| {
            if is_remote {
                word.clone()
            } else {
                self.followed(word)
            }
        };
        let variable = |(name, value): (&String, &SecretString)| {
            (name.clone(), self.followed(value.expose_secret()).into())
        };
        FollowedLine {
            command: self.followed(line.command),
            args: line.args.iter().map(argument).collect(),
            cwd: line.cwd.map(|cwd| self.followed(cwd)),
            env: line.env.iter().map(variable).collect(),
        }
    }

    fn followed(&self, text: &str) -> String {
        let Some(folder) = self.name.get() else {
            return text.to_owned();
        };
        let is_in_home =
            |name: &str| name.is_empty() || moving::is_in_home(&self.data, folder, name.as_ref());
        self.spellings.iter().fold(text.to_owned(), |text, data| {
            paths::followed(&text, data, folder, is_in_home)
        })
    }

    /// Holds back new commands, and waits until the running ones have ended.
    pub async fn wait_for_no_commands(&self) -> NoCommands {
        NoCommands {
            _guard: Arc::clone(&self.users).write_owned().await,
        }
    }

    /// Creates the home, so that no command is stopped for a move that cannot begin. Blocks.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn prepare_move(&self) -> io::Result<()> {
        HomeRecord::begin(&self.data).map(drop)
    }

    /// Moves the files of commands, and gives commands their home from now on. `of_node` are paths that the node itself uses, whose
    /// entries stay. Blocks.
    ///
    /// # Errors
    /// When the disk fails. Commands then keep the data folder, where links lead to what has moved.
    pub fn move_files(&self, of_node: &[PathBuf], _: &NoCommands) -> io::Result<()> {
        let record = HomeRecord::begin(&self.data)?;
        // As after `troupe up --data .` in a project.
        let is_of_person =
            !self.replaces_home || OF_A_PERSON.iter().any(|name| self.data.join(name).exists());
        let fate_of = |name: &OsStr| {
            let entries = self.spellings.iter().map(|data| Path::new(data).join(name));
            let inside =
                entries.flat_map(|entry| of_node.iter().flat_map(move |path| path.strip_prefix(&entry)));
            match inside.map(|rest| rest.iter().count()).min() {
                Some(0) => EntryPlace::OfNode,
                None if !is_of_person => EntryPlace::Moves,
                _ => EntryPlace::Stays,
            }
        };
        record.finish(&self.data, fate_of)?;
        self.name.get_or_init(|| record.folder);
        Ok(())
    }
}
