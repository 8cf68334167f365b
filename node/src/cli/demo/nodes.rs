//! The nodes of the demo: this program, started again for each node.

use std::{
    env,
    fs::{self, File},
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::future::select_all;
use serde_json::json;
use tokio::process::Child;
use troupe_client::Target;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_protocol::cluster::{ClusterStatus, Role};
use troupe_testbed::{
    address::lasting_address,
    node::{NodeCommand, wait_ready},
};

use super::{OUTPUT, POLL_INTERVAL, STEP_TIMEOUT, failed, sandbox::Sandbox};

/// The first node serves the console and the commands.
pub const NAMES: [&str; 3] = ["alpha", "beta", "gamma"];
/// Long enough to see the cluster without a node.
pub const RESTART_AFTER: Duration = Duration::from_secs(30);

const SETTINGS: &str = r#"
[call_records]
arguments = "full"
"#;

pub struct Nodes<'a> {
    sandbox: &'a Sandbox,
    nodes: Vec<Node>,
}

struct Node {
    name: &'static str,
    command: NodeCommand,
    process: Child,
}

impl<'a> Nodes<'a> {
    /// Starts the cluster, and waits until all nodes are ready.
    pub async fn start(
        sandbox: &'a Sandbox,
        mut listen: Option<SocketAddr>,
        environment: &[(String, String)],
    ) -> Result<Self, CliError> {
        let settings = sandbox.folder().join("cluster.toml");
        fs::write(settings, SETTINGS).map_err(failed("cannot write the settings of the demo"))?;
        let http = troupe_client::system::http_builder().build();
        let http = http.map_err(failed("cannot create an HTTP client"))?;
        let mut cluster = Self {
            sandbox,
            nodes: Vec::new(),
        };
        for name in NAMES {
            let step = format!("cannot start node {name} of the demo");
            let mut command = command(sandbox.folder(), name, listen.take()).map_err(failed(&step))?;
            command.environment = environment.to_vec();
            if !cluster.nodes.is_empty() {
                let admin = cluster.client(0, None)?;
                let invitation = admin.post(&["cluster", "invitations"], &json!({})).await?;
                command.join = invitation["join"].as_str().map(str::to_owned);
            }
            let mut process = spawn(sandbox, &command).map_err(failed(&step))?;
            let ready = wait_ready(&mut process, command.listen, &command.data, &http, STEP_TIMEOUT).await;
            ready
                .map_err(|error| CliError::Failed(format!("{step}: {error}\n{}", last_log_line(&command))))?;
            command.join = None;
            cluster.nodes.push(Node {
                name,
                command,
                process,
            });
        }
        let voting = tokio::time::timeout(STEP_TIMEOUT, cluster.wait_for_voters()).await;
        voting.map_err(failed("the nodes of the demo did not become voters"))??;
        Ok(cluster)
    }

    /// A node is ready before it votes. Until all vote, the cluster warns, and may not survive the loss of a node.
    async fn wait_for_voters(&self) -> Result<(), CliError> {
        for node in 0..NAMES.len() {
            let client = self.client(node, None)?;
            while voters_count(&client).await? < NAMES.len() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// The data folder with the administrator key.
    pub fn first_data(&self) -> PathBuf {
        self.sandbox.folder().join(NAMES[0])
    }

    /// A client of the node with this index in [`NAMES`]; without a key, as administrator.
    pub fn client(&self, node: usize, key: Option<&str>) -> Result<Client, CliError> {
        Client::find(&Target {
            data: Some(self.first_data()),
            node: self
                .nodes
                .get(node)
                .map(|node| format!("http://{}", node.command.listen)),
            key: key.map(str::to_owned),
            json: false,
        })
    }

    /// Name and process ID of the node whose failure moves the most servers and leaves the console open.
    pub fn busiest_other(&self) -> (&str, u32) {
        let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
        // The records of `upstream::orphans`: one for each server process.
        let servers = |node: &&Node| {
            let runs = entries(node.command.data.join("processes"));
            runs.flat_map(|run| entries(run.path())).count()
        };
        let busiest = self.nodes.iter().skip(1).max_by_key(servers);
        busiest
            .and_then(|node| Some((node.name, node.process.id()?)))
            .unwrap_or_default()
    }

    /// Restarts nodes that are killed or stopped. Ends when the first node is stopped, or when that node fails.
    pub async fn keep_running(mut self) -> Result<(), CliError> {
        let nodes = self.nodes.iter_mut();
        select_all(nodes.map(|node| Box::pin(node.keep_running(self.sandbox))))
            .await
            .0
    }
}

impl Node {
    async fn keep_running(&mut self, sandbox: &Sandbox) -> Result<(), CliError> {
        let name = self.name;
        loop {
            let status = self
                .process
                .wait()
                .await
                .map_err(failed("cannot wait for a node"))?;
            let is_first = name == NAMES[0];
            match status.code() {
                Some(0) if is_first => return Ok(()),
                Some(0) | None => {}
                // Such as a node that was removed from the cluster.
                Some(_) => {
                    let reason = format!("node {name} has ended: {}", last_log_line(&self.command));
                    if is_first {
                        return Err(CliError::Failed(reason));
                    }
                    OUTPUT.note(&reason);
                    return std::future::pending().await;
                }
            }
            OUTPUT.note(&format!(
                "Node {name} is down. It starts again in {} s.",
                RESTART_AFTER.as_secs()
            ));
            tokio::time::sleep(RESTART_AFTER).await;
            self.process = spawn(sandbox, &self.command).map_err(failed("cannot restart a node"))?;
            let pid = self.process.id().unwrap_or_default();
            OUTPUT.note(&format!("Node {name} is starting again, as process {pid}."));
        }
    }
}

async fn voters_count(client: &Client) -> Result<usize, CliError> {
    let status = client.get(&["cluster"], &[]).await?;
    let status: ClusterStatus =
        serde_json::from_value(status).map_err(|error| CliError::unknown_format(&error))?;
    Ok(status
        .members
        .iter()
        .filter(|known| known.member.role == Role::Voter)
        .count())
}

fn command(folder: &Path, name: &str, listen: Option<SocketAddr>) -> io::Result<NodeCommand> {
    let cluster_listen = lasting_address()?.to_string();
    Ok(NodeCommand {
        program: env::current_exe()?,
        runner: Vec::new(),
        working_directory: folder.to_owned(),
        data: folder.join(name),
        listen: listen.map_or_else(lasting_address, Ok)?,
        arguments: ["--name", name, "--cluster-listen", &cluster_listen]
            .map(str::to_owned)
            .to_vec(),
        environment: Vec::new(),
        join: None,
    })
}

fn spawn(sandbox: &Sandbox, node: &NodeCommand) -> io::Result<Child> {
    // This command inherits no `TROUPE_` variables. The person's OpenTelemetry collector must get no demo data either.
    let mut command = node.command();
    for (name, _) in env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"OTEL_")) {
        command.env_remove(name);
    }
    // A node creates the login folder in order to hide it, and the demo must leave nothing behind.
    if troupe_machine::login_folder().is_some_and(|folder| !folder.exists()) {
        command.env("XDG_CONFIG_HOME", node.working_directory.join("config"));
    }
    command.stderr(File::create(node.data.with_extension("log"))?);
    sandbox.spawn(command)
}

/// Why a node ended. The log itself is deleted with the demo.
fn last_log_line(node: &NodeCommand) -> String {
    let log = fs::read_to_string(node.data.with_extension("log")).unwrap_or_default();
    let line = log.lines().next_back().unwrap_or_default();
    line.trim_start_matches("troupe: ").to_owned()
}
