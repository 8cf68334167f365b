//! The sandbox of a server that is a process: what it allows, and which restrictions a kernel enforces.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Introduces commands for the node's machine in a message. They can name its paths, so only administrators see them.
pub const NODE_REMEDIES: &str = ". Remedies on the node: ";

/// The permissions of a server in a sandbox, beside system files, its own package and its private home folder.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Sandbox {
    /// Absolute paths of files and folders that the server can read.
    pub allow_read: Vec<String>,
    /// Absolute paths of files and folders that the server can read and change.
    pub allow_write: Vec<String>,
    /// Hosts to which the server can connect, as `HOST` (ports 80 and 443) or `HOST:PORT`. `*.example.com` stands for
    /// the hosts in a domain, and `*` for all public hosts.
    pub allow_hosts: Vec<String>,
    /// Names of the server's variables that the install scripts of its packages get, too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub install_env: Vec<String>,
}

/// Turns the sandbox of a server on or off, or changes its permissions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SandboxChange {
    /// Whether the server runs in a sandbox. Default: true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// With `enabled = false`: the consent that the command can read the node's secrets, also for other callers. Without it, Troupe hides
    /// them from the command, and where it cannot, only administrators can call the command.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unconfined: bool,
    /// Paths to add for reading.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow_read: Vec<String>,
    /// Paths to add for reading and writing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow_write: Vec<String>,
    /// Hosts to add.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow_hosts: Vec<String>,
    /// Names of the server's variables to give to the install scripts of its packages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub install_env: Vec<String>,
    /// Paths, hosts and names of variables to remove, before the others are added.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub disallow: Vec<String>,
}

impl Sandbox {
    /// The permissions as options of the command line, such as `--allow-host example.com`.
    pub fn options(&self) -> Vec<String> {
        self.permissions()
            .map(|(option, value)| format!("{option} {value}"))
            .collect()
    }

    /// Each permission as an option and its value.
    pub fn permissions(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let lists = [
            ("--allow-read", &self.allow_read),
            ("--allow-write", &self.allow_write),
            ("--allow-host", &self.allow_hosts),
            ("--install-env", &self.install_env),
        ];
        lists
            .into_iter()
            .flat_map(|(option, values)| values.iter().map(move |value| (option, value)))
    }
}

impl SandboxChange {
    /// The change that gives a new server these settings; `None` for the defaults.
    pub fn of(sandbox: Option<Sandbox>, unconfined: bool) -> Option<Self> {
        let without = unconfined.then(|| Self {
            enabled: Some(false),
            unconfined,
            ..Self::default()
        });
        sandbox.map(Self::from).or(without)
    }
}

impl From<Sandbox> for SandboxChange {
    fn from(added: Sandbox) -> Self {
        Self {
            allow_read: added.allow_read,
            allow_write: added.allow_write,
            allow_hosts: added.allow_hosts,
            install_env: added.install_env,
            ..Self::default()
        }
    }
}

/// The means of isolation that a node can use.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SandboxSupport {
    /// Version of the kernel's Landlock interface.
    pub landlock_abi: u8,
    /// Whether the node's user can create user, mount and network namespaces.
    pub has_namespaces: bool,
    /// Whether a server also gets a process namespace with its own `/proc`.
    #[serde(default)]
    pub has_own_processes: bool,
    /// Whether an overlay can make a server's package writable.
    #[serde(default)]
    pub has_overlay: bool,
}

/// A restriction of the sandbox.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Restriction {
    /// Subject of the restriction, such as `files`.
    pub name: String,
    /// Whether the kernel enforces the restriction.
    pub holds: bool,
    /// What is restricted, or what remains possible.
    pub detail: String,
}

impl Restriction {
    /// The name of the only entry of a node that has no sandbox.
    pub const ALL: &'static str = "all";

    /// What a node can enforce with these means, or why it has no sandbox. `remedies` are those for missing namespaces.
    pub fn all(
        support: Result<SandboxSupport, String>,
        accepts_proxy: bool,
        remedies: Option<&str>,
    ) -> Vec<Self> {
        let mut all = match support {
            Ok(support) => support.restrictions(true),
            Err(detail) => vec![Self {
                name: Self::ALL.to_owned(),
                holds: false,
                detail,
            }],
        };
        for hosts in all
            .iter_mut()
            .filter(|found| found.name == "hosts" && !found.holds)
        {
            if !accepts_proxy {
                "without namespaces, a server has no network, and one with allowed hosts does not start (upstream.sandbox_proxy)"
                    .clone_into(&mut hosts.detail);
            }
            if let Some(remedies) = remedies {
                hosts.detail = format!("{}{NODE_REMEDIES}{remedies}", hosts.detail);
            }
        }
        all
    }
}

impl SandboxSupport {
    /// The version of Landlock from which it restricts TCP ports.
    pub const TCP_ABI: u8 = 4;
    /// The version of Landlock from which it restricts connections to Unix sockets.
    pub const UNIX_SOCKETS_ABI: u8 = 9;

    /// The restrictions of a sandbox with or without allowed hosts.
    pub fn restrictions(self, has_hosts: bool) -> Vec<Restriction> {
        let restriction = |name: &str, holds, detail: &str| Restriction {
            name: name.to_owned(),
            holds,
            detail: detail.to_owned(),
        };
        let files = format!(
            "only system files, the own package, a private home and allowed paths (Landlock ABI {})",
            self.landlock_abi
        );
        let attributes = if self.has_namespaces {
            "other files are invisible (mount namespace)"
        } else {
            "without namespaces, a server can see the names and sizes of other files, and change the \
                 permissions and times of files that belong to the node's user"
        };
        let hosts = match (self.has_namespaces, has_hosts) {
            (true, _) => "TCP connections only to allowed hosts (network namespace)",
            (false, false) => "no connections (seccomp)",
            (false, true) if self.landlock_abi < Self::TCP_ABI => {
                "without namespaces and before Linux 6.7, a server with allowed hosts does not start"
            }
            (false, true) => {
                "without namespaces, hosts are reached through an HTTP proxy, and the proxy's port number is \
                 open at every address; only programs that honour HTTPS_PROXY reach their hosts (upstream.sandbox_proxy)"
            }
        };
        let processes = if self.has_own_processes {
            "other processes are invisible (process namespace)"
        } else {
            "no signals or access to other processes. Without a process namespace, a server cannot create process \
                 groups, and a browser needs --allow-read /proc, which shows the command lines of other processes"
        };
        let sockets = match (self.landlock_abi >= Self::UNIX_SOCKETS_ABI, self.has_namespaces) {
            (true, _) => "no UDP or Unix sockets of other programs",
            (false, true) => {
                "no UDP or Unix sockets of other programs. On this kernel, a server with an allowed folder cannot create \
                 Unix sockets, which Chromium needs"
            }
            (false, false) => {
                "no UDP or Unix sockets of other programs. On this kernel, a server without namespaces cannot create \
                 Unix sockets, which Chromium needs"
            }
        };
        let package = if self.has_overlay {
            "a server's changes to its package go to a private layer (overlayfs)"
        } else {
            "without overlayfs, a server changes a private copy of its package; for personal accounts, the package is read-only"
        };
        let temporary = if self.has_namespaces {
            "a private /tmp and /dev/shm"
        } else {
            "a private folder in TMPDIR; without namespaces, a server cannot use /tmp and /dev/shm"
        };
        vec![
            restriction("files", true, &files),
            restriction("file attributes", self.has_namespaces, attributes),
            restriction("package", true, package),
            restriction("temporary files", true, temporary),
            restriction("processes", true, processes),
            restriction("sockets", true, sockets),
            restriction("hosts", self.has_namespaces || !has_hosts, hosts),
        ]
    }
}

/// Kind of a permission in a sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum PermissionKind {
    /// Reading a path.
    Read,
    /// Reading and changing a path.
    Write,
    /// Connections to a host.
    Host,
}

/// A path or host that a server has tried to use, and that its sandbox does not allow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SandboxRefusal {
    /// Kind of the missing permission.
    pub kind: PermissionKind,
    /// The path, or the host with its port.
    pub value: String,
    /// Command that gives the permission.
    pub remedy: String,
}
