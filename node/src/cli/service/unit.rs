//! The text of the systemd unit.

use std::{
    fmt,
    path::{Path, PathBuf},
};

use troupe_machine::SERVICE_DATA;

/// Account of the system service.
pub const ACCOUNT: &str = "troupe";

/// The owner of the service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Runs with the rights of the user who installs it.
    User,
    /// Runs in a sandbox, with an account of its own.
    System,
}

/// All paths are absolute.
#[derive(Debug, Clone)]
pub struct Unit {
    pub scope: Scope,
    pub program: PathBuf,
    pub config: PathBuf,
    pub data: PathBuf,
    /// `PATH` for the commands of MCP servers, if the one of systemd is not sufficient.
    pub search_path: Option<String>,
    /// Folder for relative paths in the settings; `None`: the home folder of the account.
    pub working_folder: Option<PathBuf>,
    pub stop_timeout_s: u64,
}

/// MCP servers run in this sandbox too. Some restrictions are missing because they break Node.js (`MemoryDenyWriteExecute`) and
/// browsers (`RestrictNamespaces`, `SystemCallFilter`). `ProtectHostname`, `ProtectKernelLogs` and `ProtectKernelTunables` cover parts of
/// `/proc`, and the kernel then refuses a sandboxed server its own `/proc`. The account has no right to change these parts anyway.
const SANDBOX: &str = "
# Sandbox, for MCP servers too. To change it: systemctl edit troupe
NoNewPrivileges=yes
ProtectSystem=full
ProtectHome=yes
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectProc=invisible
LockPersonality=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
# Allow ports below 1024.
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
";

impl fmt::Display for Unit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (network, account, sandbox, target) = match self.scope {
            Scope::User => ("", String::new(), "", "default.target"),
            Scope::System => (
                "Wants=network-online.target\nAfter=network-online.target\n",
                self.account(),
                SANDBOX,
                "multi-user.target",
            ),
        };
        let search_path = self.search_path.as_ref().map(|path| {
            format!(
                "# For the commands of MCP servers, such as npx and uvx.\nEnvironment=\"PATH={}\"\n",
                escaped(path)
            )
        });
        // A missing folder does not stop the service.
        let working_folder = self.working_folder.as_ref().map(|folder| {
            let folder = folder.to_string_lossy().replace('%', "%%");
            format!("WorkingDirectory=-{folder}\n")
        });
        write!(
            f,
            "\
[Unit]
Description=Troupe, gateway to MCP servers
{network}# Keep trying: an address or a disk may come late.
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart={program} up --config {config} --data {data}
{account}{working_folder}{search_path}UMask=0077
Restart=on-failure
RestartSec=5
# Exit code 2: wrong settings.
RestartPreventExitStatus=2
# Troupe finishes running calls, then stops its MCP servers.
KillMode=mixed
TimeoutStopSec={stop_timeout_s}
# Troupe goes on if an MCP server runs out of memory.
OOMPolicy=continue
{sandbox}
[Install]
WantedBy={target}
",
            program = quoted(&self.program),
            config = argument(&self.config),
            data = argument(&self.data),
            search_path = search_path.unwrap_or_default(),
            working_folder = working_folder.unwrap_or_default(),
            stop_timeout_s = self.stop_timeout_s,
        )
    }
}

impl Unit {
    /// `HOME` stays the data folder: the node gives commands a home in it, when all nodes of its cluster can.
    fn account(&self) -> String {
        let data = self.data.to_string_lossy();
        let state = if data == SERVICE_DATA {
            format!("StateDirectory={ACCOUNT}\nStateDirectoryMode=0700\n")
        } else {
            String::new()
        };
        format!(
            "User={ACCOUNT}\n{state}WorkingDirectory={}\nEnvironment=\"HOME={}\"\n",
            data.replace('%', "%%"),
            escaped(&data)
        )
    }
}

/// Escapes a text for double quotes. `%` begins a specifier.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('%', "%%")
}

fn quoted(path: &Path) -> String {
    let text = path.to_string_lossy();
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-+@:$".contains(c);
    if text.chars().all(is_plain) {
        text.into_owned()
    } else {
        format!("\"{}\"", escaped(&text))
    }
}

/// As [`quoted`], but `$` begins a variable.
fn argument(path: &Path) -> String {
    quoted(path).replace('$', "$$")
}
