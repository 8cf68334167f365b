//! Runs a program with access to system files, its own package, a private home folder, and what was allowed.
//!
//! The node starts itself with the hidden command [`COMMAND`] and an empty environment, and sends it a plan. That process restricts
//! itself and then runs the program. Landlock and seccomp always apply. Where the system allows namespaces, other files are
//! invisible as well, and the program has a network, processes and a `/tmp` of its own.
//!
//! A program without a sandbox is confined by the same means: it loses only the node's secrets and other processes' variables.
//!
//! # Layout
//! - `hosts`: the list of allowed hosts; pure
//! - `linux/launcher`: the node's side of a start; `linux/paths`: the files that a program gets
//! - `layer`: what a program has written into its package; `linux/package` prepares it; `linux/temporary`: `/tmp` and `TMPDIR`
//! - `linux/copy`: copies of folders that a program controls
//! - `linux/enter`: the restrictions, in the new process; `linux/search_path`: a `PATH` without npm
//! - `linux/network`: the node connects the program to allowed hosts; `linux/refusals`: what the program did not get
//! - `linux/confinement`: programs without a sandbox; `linux/plan_socket`: how a new process gets its plan
//! - `linux/remedies`: what gives a machine the full sandbox

mod hosts;
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub mod layer;
#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod unsupported;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use troupe_protocol::sandbox::{PermissionKind, Restriction};

pub use hosts::HostRule;
#[cfg(target_os = "linux")]
pub use linux::{
    ConfinedLaunch, ConfinedProcess, Launch, Launcher, ProcessConfiner, Refusals, RunningSandbox,
    copy_missing, restrict_to_streams, serve,
};
#[cfg(not(target_os = "linux"))]
pub use unsupported::{
    ConfinedLaunch, ConfinedProcess, Launch, Launcher, ProcessConfiner, Refusals, RunningSandbox,
    copy_missing, restrict_to_streams, serve,
};

/// The hidden command that restricts itself and executes a program. Its argument is the name of the node's socket.
pub const COMMAND: &str = "run-sandboxed";

/// The running program, even if an upgrade has replaced its file.
pub const OWN_PROGRAM: &str = "/proc/self/exe";

/// A program to run in a sandbox. Not `Debug`, because its environment has secrets.
#[derive(Clone, Default)]
pub struct LaunchRequest {
    /// The absolute path of the program.
    pub program: PathBuf,
    pub args: Vec<String>,
    /// Default: the private home folder.
    pub cwd: Option<PathBuf>,
    pub env: BTreeMap<String, String>,
    /// The folder for the private home folder and the layer.
    pub private: PathBuf,
    /// A new, empty folder on the same file system, for this process only. The caller removes it afterwards.
    pub scratch: PathBuf,
    /// The provided folder that gets a writable [`layer`].
    pub package: Option<PathBuf>,
    /// Whether a copy of the package may stand in for an overlay.
    pub may_copy_package: bool,
    /// The folder in the package that has the version of Python in its name, as a relative path. The layer's files follow it.
    pub python_folder: Option<PathBuf>,
    pub write_access: WriteAccess,
    /// Programs and scripts that are readable with their installations and interpreters. No file of a stranger belongs here, because
    /// its first line or its link could name any other program.
    pub programs: Vec<PathBuf>,
    /// Paths that the node provides for reading, such as an installed package. They may lie in the data folder.
    pub provided: Vec<PathBuf>,
    /// For a package tool: the folder in which it installs. The tool needs the network wherever it runs, so an HTTP proxy is
    /// accepted for it.
    pub install_dir: Option<PathBuf>,
    pub allowed: troupe_protocol::server::Sandbox,
}

/// A program to run without a sandbox. Not `Debug`, because its environment has secrets.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct ConfinedProgram {
    pub path: PathBuf,
    pub args: Vec<String>,
    /// Default: that of the node.
    pub cwd: Option<PathBuf>,
    /// A later variable replaces an earlier one of its name.
    pub env: Vec<(OsString, OsString)>,
}

/// How a system keeps the node's secrets from a program without a sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum ConfinementMeans {
    /// A mount namespace alone, for root, who would lose the files of other users in a user namespace.
    Mounts,
    /// A mount namespace in a user namespace.
    UserMounts,
    /// The program cannot create entries in the parents of secrets, nor open those that appear there later.
    Landlock,
}

impl ConfinementMeans {
    /// What a node with these means does for commands without a sandbox.
    pub fn restriction(means: Option<Self>) -> Restriction {
        let detail = match means {
            Some(Self::Mounts | Self::UserMounts) => {
                "the node's secrets are hidden from every command (mount namespace)"
            }
            Some(Self::Landlock) => {
                "the node's secrets are closed to every command that others than administrators may call (Landlock)"
            }
            None => {
                "a command can read the node's secrets, so others than administrators can call it only with --unconfined"
            }
        };
        Restriction {
            name: "other commands".to_owned(),
            holds: means.is_some(),
            detail: detail.to_owned(),
        }
    }
}

/// What becomes of changes in the paths that a program may write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum WriteAccess {
    #[default]
    Real,
    /// They are refused.
    ReadOnly,
    /// They go to these copies, by the paths without links. Needs namespaces.
    Copies(BTreeMap<PathBuf, PathBuf>),
}

/// Something that a program has tried to use, and that is not allowed.
#[derive(Debug, Clone, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    Read(PathBuf),
    Write(PathBuf),
    /// With its port.
    Host(String),
    /// The same, for a host that a pattern with `*` leaves out because of its address.
    PrivateHost(String),
}

/// Receives each refusal once.
pub type OnRefusal = Arc<dyn Fn(Refusal) + Send + Sync>;

impl Refusal {
    /// The path or host.
    pub fn subject(&self) -> String {
        match self {
            Self::Read(path) | Self::Write(path) => path.display().to_string(),
            Self::Host(host) | Self::PrivateHost(host) => host.clone(),
        }
    }

    /// The permission that is missing.
    pub fn kind(&self) -> PermissionKind {
        match self {
            Self::Read(_) => PermissionKind::Read,
            Self::Write(_) => PermissionKind::Write,
            Self::Host(_) | Self::PrivateHost(_) => PermissionKind::Host,
        }
    }

    /// What was refused, such as `reading /srv/notes`.
    pub fn action(&self) -> String {
        let what = match self.kind() {
            PermissionKind::Read => "reading",
            PermissionKind::Write => "writing to",
            PermissionKind::Host => "connections to",
        };
        format!("{what} {}", self.subject())
    }

    /// Whether its path no longer exists on this node.
    pub fn is_outdated(&self) -> bool {
        matches!(self, Self::Read(path) | Self::Write(path) if !path.exists())
    }

    /// Whether these permissions include the missing one.
    pub fn is_lifted_by(&self, allowed: &troupe_protocol::server::Sandbox) -> bool {
        let is_in =
            |path: &PathBuf, folders: &[String]| folders.iter().any(|folder| path.starts_with(folder));
        let mut hosts = allowed.allow_hosts.iter();
        match self {
            Self::Read(path) => is_in(path, &allowed.allow_read) || is_in(path, &allowed.allow_write),
            Self::Write(path) => is_in(path, &allowed.allow_write),
            Self::Host(host) => hosts.any(|rule| hosts::covers(rule, host)),
            Self::PrivateHost(host) => hosts.any(|rule| !rule.contains('*') && hosts::covers(rule, host)),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = self.action();
        let kind = self.kind();
        let value = self.subject();
        write!(
            f,
            "the sandbox does not allow {action}; to allow it, set --allow-{kind} {value}"
        )
    }
}
