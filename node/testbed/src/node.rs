//! The command that starts a node, and what a caller waits for.

use std::{
    ffi::OsStr,
    fs, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    time::{Duration, Instant},
};

use tokio::process::{Child, Command};

/// In the data folder of a node that serves: where it listens. The command line finds the node by this file.
const NODE_FILE: &str = "node.json";
/// In the data folder of the node that founded a cluster: the administrator's key.
const ADMIN_KEY_FILE: &str = "admin.key";
/// One request for readiness. A connection that the node accepts and never answers must not use up the whole time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Short compared with every limit that is measured.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A node that did not become ready.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("the node ended before it was ready: {0}")]
    Ended(ExitStatus),
    /// The time is over.
    #[error("the node was not ready within {0:?}")]
    NotReady(Duration),
    /// The process cannot be observed.
    #[error("the node's process: {0}")]
    Process(#[from] io::Error),
}

/// How to start a node.
#[derive(Debug, Clone)]
pub struct NodeCommand {
    /// The `troupe` program.
    pub program: PathBuf,
    /// A program with arguments that starts the node, such as `nsenter --net=FILE`; may be empty.
    pub runner: Vec<String>,
    /// Working directory of the node.
    pub working_directory: PathBuf,
    pub data: PathBuf,
    /// Address for people and clients.
    pub listen: SocketAddr,
    /// Further arguments of `troupe up`.
    pub arguments: Vec<String>,
    pub environment: Vec<(String, String)>,
    /// Join string of the cluster, for the first start.
    pub join: Option<String>,
}

impl NodeCommand {
    /// The command, without standard streams.
    pub fn command(&self) -> Command {
        let mut command = match self.runner.split_first() {
            Some((runner, arguments)) => {
                let mut command = clean_command(runner);
                command.args(arguments).arg(&self.program);
                command
            }
            None => clean_command(&self.program),
        };
        command
            .args(["up", "--listen", &self.listen.to_string(), "--data"])
            .arg(&self.data)
            .args(&self.arguments)
            .current_dir(&self.working_directory)
            .envs(self.environment.iter().map(|(name, value)| (name, value)))
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        if let Some(join) = &self.join {
            command.env("TROUPE_JOIN", join);
        }
        command
    }
}

/// A command that does not inherit Troupe's settings from this process. The program ends when its handle is dropped.
pub fn clean_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TROUPE_") {
            command.env_remove(name);
        }
    }
    command
        .env("NO_COLOR", "1")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    command
}

/// Waits until a node serves requests and the command line finds it. Returns the moment of the first successful `/readyz`.
///
/// # Errors
/// When the process ends or the time is over.
pub async fn wait_ready(
    node: &mut Child,
    listen: SocketAddr,
    data: &Path,
    http: &reqwest::Client,
    within: Duration,
) -> Result<Instant, StartError> {
    let url = format!("http://{listen}/readyz");
    let node_file = data.join(NODE_FILE);
    let started = Instant::now();
    let mut ready_at = None;
    while started.elapsed() < within {
        if let Some(status) = node.try_wait()? {
            return Err(StartError::Ended(status));
        }
        if ready_at.is_none() {
            let answer = http.get(&url).timeout(REQUEST_TIMEOUT).send().await;
            ready_at = answer
                .is_ok_and(|answer| answer.status().is_success())
                .then(Instant::now);
        }
        if let Some(ready_at) = ready_at
            && node_file.exists()
        {
            return Ok(ready_at);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(StartError::NotReady(within))
}

/// The administrator's key in a node's data folder.
///
/// # Errors
/// When the folder has none, as that of a node that joined a cluster.
pub fn admin_key(data: &Path) -> io::Result<String> {
    let path = data.join(ADMIN_KEY_FILE);
    let key = fs::read_to_string(&path);
    key.map(|key| key.trim().to_owned())
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}
