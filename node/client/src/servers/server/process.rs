//! Options for servers that are processes: the sandbox, and the stop while idle.

use clap::Args;
use troupe_protocol::command_paths::with_home;
use troupe_protocol::{address::is_on_this_machine, server::SandboxChange};

use super::headings;
use crate::client::Client;
use crate::duration::duration_ms;

#[derive(Debug, Args)]
pub struct ProcessArgs {
    #[command(flatten)]
    pub sandbox: SandboxArgs,
    /// Stop the process after this time without calls, such as 30s, 10m or 2h; `never` keeps it running. Its tools stay
    /// listed, and the next call starts it.
    ///
    /// The server loses what it keeps in memory. Health checks do not start it.
    #[arg(long, value_name = "DURATION", value_parser = duration_ms, help_heading = headings::TIMEOUTS)]
    pub idle_stop: Option<u64>,
}

#[derive(Debug, Default, Args)]
pub struct SandboxArgs {
    /// Run the process in a sandbox (Linux). It can then use system files, its own package, a private home folder, and
    /// what the --allow options name. Each of these options turns the sandbox on, too.
    #[arg(long, help_heading = headings::SANDBOX)]
    sandbox: bool,
    /// File or folder that the process can read; can be repeated.
    ///
    /// Without user namespaces, a browser needs /proc, which shows the command lines of other processes.
    #[arg(long, value_name = "PATH", help_heading = headings::SANDBOX)]
    allow_read: Vec<String>,
    /// File or folder that the process can read and change; can be repeated.
    ///
    /// For a Unix socket, this allows connections, from Landlock ABI 9. Before that, a server can create Unix sockets
    /// only with user namespaces and without an allowed folder.
    #[arg(long, value_name = "PATH", help_heading = headings::SANDBOX)]
    allow_write: Vec<String>,
    /// Host to which the process can connect; can be repeated. Without PORT: ports 80 and 443. '*.example.com' allows the
    /// hosts of a domain, and '*' all public hosts.
    ///
    /// A domain does not include addresses of this machine or link-local ones; name such a host, as in localhost:8080.
    #[arg(long, value_name = "HOST[:PORT]", help_heading = headings::SANDBOX)]
    allow_host: Vec<String>,
    /// Name of a variable of --env that the install scripts of packages get, too, such as PUPPETEER_SKIP_DOWNLOAD; can be repeated.
    ///
    /// Install scripts reach all public hosts. What npm's scripts write to their home is added to the server's home folder, where it
    /// replaces no file.
    #[arg(long, value_name = "NAME", help_heading = headings::SANDBOX)]
    install_env: Vec<String>,
    /// Run the process without a sandbox. It has the files and the network of the node's user, except for the node's secrets.
    ///
    /// Troupe forgets the server's permissions, and a consent of --unconfined.
    #[arg(long, conflicts_with_all = ["sandbox", "allow_read", "allow_write", "allow_host", "install_env"], help_heading = headings::SANDBOX)]
    no_sandbox: bool,
    /// Consent that the process can read the node's secrets, and so can make each of its callers an administrator. Implies
    /// --no-sandbox.
    ///
    /// Other people can call a command that Troupe cannot confine, such as docker or any command on macOS, only with this consent.
    #[arg(long, conflicts_with_all = ["sandbox", "allow_read", "allow_write", "allow_host", "install_env"], help_heading = headings::SANDBOX)]
    unconfined: bool,
}

impl SandboxArgs {
    /// The change that the options ask for. Paths mean what they mean in this shell, if the node is on this machine.
    pub fn change(&self, client: &Client) -> Option<SandboxChange> {
        self.change_without(client, &[])
    }

    /// As [`Self::change`], and removes these paths and hosts.
    pub fn change_without(&self, client: &Client, disallow: &[String]) -> Option<SandboxChange> {
        let absolute = |path: &String| {
            let home = std::env::home_dir()?;
            if !is_on_this_machine(client.base()) {
                return None;
            }
            let path = std::path::PathBuf::from(with_home(path, home.to_str()?));
            let absolute = if path.is_absolute() {
                path
            } else {
                path.canonicalize().ok()?
            };
            absolute.into_os_string().into_string().ok()
        };
        let paths = |paths: &[String]| {
            paths
                .iter()
                .map(|path| absolute(path).unwrap_or_else(|| path.clone()))
                .collect()
        };
        let change = SandboxChange {
            enabled: (self.sandbox || self.no_sandbox || self.unconfined).then_some(self.sandbox),
            unconfined: self.unconfined,
            allow_read: paths(&self.allow_read),
            allow_write: paths(&self.allow_write),
            allow_hosts: self.allow_host.clone(),
            install_env: self.install_env.clone(),
            disallow: paths(disallow),
        };
        (change != SandboxChange::default()).then_some(change)
    }
}
