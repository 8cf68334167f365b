//! Keeps the node's secrets from a program without a sandbox. Its other files and its network stay.
//!
//! With a mount namespace, the secrets are covered. Landlock can only allow paths, so without one, the program gets all that lies
//! beside the secrets and their parents at its start.
//!
//! # Layout
//! - here: the node's side of a start; `../enter/confinement`: that of the new process
//! - `paths`: what is hidden and what is open; `secrets`: the secret files as they change

mod paths;
mod secrets;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use tokio::sync::OnceCell;
use troupe_runtime::blocking;

use super::launcher::LANDLOCK_ABI_MIN;
use super::plan_socket::{LaunchResponse, PlanSocket};
use super::{ErrorContext, enter};
use crate::{ConfinedProgram, ConfinementMeans};
pub(super) use paths::HiddenPaths;
use secrets::{FoundSecrets, SecretPaths};

pub(super) const SOCKET_PREFIX: &str = "troupe-confinement-";
/// What package tools, browsers and `mcp-remote` create in a home at their first start.
const TOOL_FOLDERS: [&str; 13] = [
    ".cache",
    ".config/chromium",
    ".config/google-chrome",
    ".local/bin",
    ".local/share/pipx",
    ".local/share/pki",
    ".local/share/pnpm",
    ".local/share/uv",
    ".local/state",
    ".mcp-auth",
    ".npm",
    ".pki",
    ".playwright-mcp",
];

/// What the node sends to the new process. Not `Debug`, because the environment has secrets.
#[derive(Serialize, Deserialize)]
pub(super) struct ConfinementPlan {
    pub means: ConfinementMeans,
    pub paths: HiddenPaths,
    pub target: PlanTarget,
}

#[derive(Serialize, Deserialize)]
pub(super) enum PlanTarget {
    /// Try the means, and end.
    Trial,
    Program(ConfinedProgram),
    /// Cover further paths for this process, and end.
    Running {
        process: u32,
    },
}

/// Starts confined programs.
#[derive(Debug)]
pub struct ProcessConfiner {
    /// Understands [`COMMAND`](crate::COMMAND).
    launcher: PathBuf,
    data: PathBuf,
    secrets: Arc<SecretPaths>,
    login_folder: Option<PathBuf>,
    means: OnceCell<Option<ConfinementMeans>>,
}

/// A start that is prepared. The caller starts [`ConfinedLaunch::command`] with an empty environment.
pub struct ConfinedLaunch {
    socket: PlanSocket,
    plan: ConfinementPlan,
    process: ConfinedProcess,
}

/// The node's part of a confined process.
pub struct ConfinedProcess {
    launcher: PathBuf,
    means: ConfinementMeans,
    paths: HiddenPaths,
    secrets: Arc<SecretPaths>,
    found: FoundSecrets,
    closed_home: Option<PathBuf>,
    _temporary: Option<TempDir>,
}

impl ProcessConfiner {
    pub(super) fn new(launcher: PathBuf, data: &Path) -> Self {
        Self {
            launcher,
            data: data.to_owned(),
            secrets: Arc::default(),
            login_folder: None,
            means: OnceCell::new(),
        }
    }

    /// Sets the files and folders that are hidden beside the data folder. They need not exist yet.
    pub fn hide(&mut self, mut secrets: Vec<PathBuf>, login_folder: Option<PathBuf>) {
        secrets.extend(login_folder.clone());
        self.secrets = Arc::new(SecretPaths::new(secrets));
        self.login_folder = login_folder;
    }

    /// The best means that work on this system, found by trying them once.
    pub async fn means(&self) -> Option<ConfinementMeans> {
        let has_landlock = enter::landlock_abi() >= LANDLOCK_ABI_MIN;
        let find = async || {
            // `troupe doctor` also asks before the first start.
            let data = self.data.canonicalize().unwrap_or_else(|_| std::env::temp_dir());
            for means in [ConfinementMeans::Mounts, ConfinementMeans::UserMounts] {
                let paths = HiddenPaths {
                    hidden: [data.clone()].into(),
                    data: data.clone(),
                    kept: BTreeSet::new(),
                };
                let target = PlanTarget::Trial;
                let plan = ConfinementPlan { means, paths, target };
                let answer = PlanSocket::new(SOCKET_PREFIX)?.run(&self.launcher, &plan).await?;
                if matches!(answer, LaunchResponse::Restricted(..)) {
                    return Ok(Some(means));
                }
            }
            Ok::<_, String>(has_landlock.then_some(ConfinementMeans::Landlock))
        };
        // A trial that could not be made says nothing about the system, so the next start tries again.
        self.means.get_or_try_init(find).await.ok().copied().flatten()
    }

    /// `kept` are entries of the data folder that stay, below its path without links.
    pub async fn prepare(
        &self,
        means: ConfinementMeans,
        mut program: ConfinedProgram,
        kept: BTreeSet<PathBuf>,
    ) -> Result<ConfinedLaunch, String> {
        let data = self.data.clone();
        let launcher = self.launcher.clone();
        let secrets = Arc::clone(&self.secrets);
        let login_folder = self.login_folder.clone();
        let plan = move || {
            let data = data.canonicalize().doing("find the data folder")?;
            let hidden = [data.clone()].into();
            let mut paths = HiddenPaths { data, hidden, kept };
            if let Some(folder) = &login_folder {
                create_unless_hidden(folder, &paths);
            }
            let found = secrets.find();
            paths.hidden.extend(found.keys().cloned());
            if program.cwd.is_none() {
                program.cwd = std::env::current_dir().ok().filter(|cwd| paths.hides(cwd));
            }
            let mut temporary = None;
            let mut closed_home = None;
            if means == ConfinementMeans::Landlock {
                closed_home = variable(&program, "HOME").filter(|home| paths.is_parent(home));
                if let Some(home) = &closed_home {
                    create_tool_folders(home);
                }
                temporary = own_temporary_folder(&mut program, &paths)?;
            }
            let process = ConfinedProcess {
                launcher,
                means,
                paths: paths.clone(),
                secrets,
                found,
                closed_home,
                _temporary: temporary,
            };
            let target = PlanTarget::Program(program);
            Ok::<_, String>((ConfinementPlan { means, paths, target }, process))
        };
        let (plan, process) = blocking(plan).await.doing("confine the process")??;
        let socket = PlanSocket::new(SOCKET_PREFIX)?;
        Ok(ConfinedLaunch {
            socket,
            plan,
            process,
        })
    }
}

/// Only a folder that exists can be hidden before a secret is written to it.
fn create_unless_hidden(folder: &Path, paths: &HiddenPaths) {
    let existing = folder.ancestors().find_map(|outer| outer.canonicalize().ok());
    if !existing.is_some_and(|outer| paths.hides(&outer)) {
        // What the node cannot create, a login of its user cannot create either.
        let _ = create_private_folder(folder);
    }
}

/// The program could not create them in a home that is the parent of a secret.
fn create_tool_folders(home: &Path) {
    for folder in TOOL_FOLDERS {
        // The home may be read-only, and most programs need none of them.
        let _ = create_private_folder(&home.join(folder));
    }
}

fn create_private_folder(folder: &Path) -> std::io::Result<()> {
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
}

fn variable(program: &ConfinedProgram, name: &str) -> Option<PathBuf> {
    let found = program.env.iter().rfind(|(own, _)| own == name);
    found.map(|(_, value)| PathBuf::from(value))
}

/// Gives the program a temporary folder, if the usual one is the parent of a secret.
fn own_temporary_folder(
    program: &mut ConfinedProgram,
    paths: &HiddenPaths,
) -> Result<Option<TempDir>, String> {
    let usual = variable(program, "TMPDIR").unwrap_or_else(|| "/tmp".into());
    if !paths.is_parent(&usual) {
        return Ok(None);
    }
    let own = tempfile::tempdir_in(usual).doing("create a temporary folder")?;
    program.env.push(("TMPDIR".into(), OsString::from(own.path())));
    Ok(Some(own))
}

impl ConfinedLaunch {
    /// The program to start, and its arguments.
    pub fn command(&self) -> (&Path, [&str; 2]) {
        (&self.process.launcher, self.socket.arguments())
    }

    /// Waits until the process with this ID is confined and has started the program.
    pub async fn complete(self, process: Option<u32>) -> Result<ConfinedProcess, String> {
        match self.socket.send(&self.plan, process).await? {
            LaunchResponse::Restricted(..) => Ok(self.process),
            LaunchResponse::NotRestricted(reason) => Err(reason),
        }
    }
}

impl ConfinedProcess {
    /// The home of the process, if Landlock lets it create no entry there.
    pub fn closed_home(&self) -> Option<&Path> {
        self.closed_home.as_deref()
    }

    /// Hides the secret files that are created or replaced while the process runs: a new file has no cover. Returns the reason if
    /// the process has to end instead.
    pub async fn follow_secrets(&self, process: u32) -> String {
        let mut known = self.found.clone();
        loop {
            let found = self.secrets.changed(&known).await;
            let news = found.iter().filter(|(path, file)| known.get(*path) != Some(file));
            if let Err(reason) = self
                .hide(process, news.map(|(path, _)| path.clone()).collect())
                .await
            {
                return format!(
                    "the process was stopped, because it could read a new secret file of the node ({reason})"
                );
            }
            known = found;
        }
    }

    async fn hide(&self, process: u32, news: BTreeSet<PathBuf>) -> Result<(), String> {
        if self.means == ConfinementMeans::Landlock {
            let parents = self.paths.parents();
            // An entry that is new in a parent of a secret has no rule, and so is closed already.
            let is_closed = |path: &PathBuf| {
                self.paths.hides(path) || path.parent().is_some_and(|folder| parents.contains(folder))
            };
            let is_safe = news.iter().all(is_closed);
            return is_safe
                .then_some(())
                .ok_or_else(|| "Landlock cannot add rules".to_owned());
        }
        let plan = ConfinementPlan {
            means: self.means,
            paths: HiddenPaths {
                hidden: news,
                ..self.paths.clone()
            },
            target: PlanTarget::Running { process },
        };
        match PlanSocket::new(SOCKET_PREFIX)?.run(&self.launcher, &plan).await? {
            LaunchResponse::Restricted(..) => Ok(()),
            LaunchResponse::NotRestricted(reason) => Err(reason),
        }
    }
}
