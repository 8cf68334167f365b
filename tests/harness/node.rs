//! A running node: a real `troupe` process on a free port with a data folder of its own.

use std::fs::{File, OpenOptions};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::{Child, Command};
use troupe_testbed::node::NodeCommand;
use troupe_testbed::{address, node};

use crate::api::{Api, http_client};
use crate::cli::{self, Printed};
use crate::mcp::{self, Era};
use crate::wait::eventually;
use crate::{binary, process};

/// Only ends a hang: a debug build may start slowly beside other work.
const READY_WITHIN: Duration = Duration::from_secs(120);
/// Only ends a hang: a real server starts an interpreter and imports its packages.
const ONLINE_WITHIN: Duration = Duration::from_secs(120);
const LOG_LINES_SHOWN: usize = 120;

/// How a node is started. The default has no model: routing is lexical.
#[derive(Default, Clone)]
pub struct NodeOptions {
    listen: Option<SocketAddr>,
    arguments: Vec<String>,
    environment: Vec<(String, String)>,
    models: Option<PathBuf>,
    data: Option<PathBuf>,
    /// What runs the node, as `nsenter --net=…`.
    runner: Vec<String>,
    /// Another program than the one that is tested.
    program: Option<PathBuf>,
}

impl NodeOptions {
    /// Adds arguments to `troupe up`.
    pub fn arguments(mut self, arguments: &[&str]) -> Self {
        self.arguments
            .extend(arguments.iter().map(|argument| (*argument).to_owned()));
        self
    }

    /// Sets an environment variable of the node.
    pub fn environment(mut self, name: &str, value: &str) -> Self {
        self.environment.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Gives the node the folder with the embedding model.
    pub fn models(mut self, folder: PathBuf) -> Self {
        self.models = Some(folder);
        self
    }

    /// Listens here for people and clients; else on a free port of the loopback address.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.listen = Some(address);
        self
    }

    /// Keeps the data in this folder instead of one of the node's own.
    pub fn data(mut self, folder: PathBuf) -> Self {
        self.data = Some(folder);
        self
    }

    /// Starts the node through another program, which must become the node.
    pub fn runner(mut self, command: Vec<String>) -> Self {
        self.runner = command;
        self
    }

    /// Runs this program, such as an earlier release, in place of the one that is tested.
    pub fn program(mut self, program: PathBuf) -> Self {
        self.program = Some(program);
        self
    }

    /// Starts the node on an empty data folder and waits until it is ready.
    pub async fn start(self) -> Node {
        let mut node = self.create();
        node.spawn().await;
        node
    }

    /// The node with an empty data folder, not yet started.
    pub fn create(self) -> Node {
        let folder = tempfile::Builder::new()
            .prefix("troupe-test-")
            .tempdir()
            .expect("a temporary folder");
        let listen = self.listen.unwrap_or_else(free_address);
        Node {
            listen,
            api: Api::new(format!("http://{listen}"), None),
            key: String::new(),
            ready_after: Duration::ZERO,
            child: None,
            options: self,
            join: None,
            has_given_key: false,
            folder,
        }
    }
}

/// A node that runs, or ran until it was killed. Dropping it kills the process; when a test fails its log is shown.
pub struct Node {
    /// Where the node listens for people and clients.
    pub listen: SocketAddr,
    /// The API, with the administrator's key.
    pub api: Api,
    pub key: String,
    /// From starting the process to `/readyz` answering 200, at the last start.
    pub ready_after: Duration,
    child: Option<Child>,
    options: NodeOptions,
    join: Option<String>,
    has_given_key: bool,
    folder: TempDir,
}

impl Node {
    /// A fresh node without a model.
    pub async fn start() -> Self {
        NodeOptions::default().start().await
    }

    /// The node's data folder.
    pub fn data(&self) -> PathBuf {
        let own = || self.folder.path().join("data");
        self.options.data.clone().unwrap_or_else(own)
    }

    /// Joins a cluster at the next start, once.
    pub fn join_at_start(&mut self, join_string: &str) {
        self.join = Some(join_string.to_owned());
    }

    /// Uses this key instead of the administrator's key in the data folder. Each node of a cluster has a key of its own there,
    /// and each key stands for another user.
    pub fn use_key(&mut self, key: &str) {
        self.has_given_key = true;
        self.key = key.to_owned();
        self.api = self.api.with_key(Some(key));
    }

    /// Sets an environment variable from the next start on.
    pub fn set_environment(&mut self, name: &str, value: &str) {
        self.options.environment.push((name.to_owned(), value.to_owned()));
    }

    /// From the next start on, runs this program; `None` is the one that is tested.
    pub fn use_program(&mut self, program: Option<PathBuf>) {
        assert!(self.child.is_none(), "kill or stop the node first");
        self.options.program = program;
    }

    /// Deletes the data of the stopped node.
    pub fn wipe(&self) {
        assert!(self.child.is_none(), "kill or stop the node first");
        let data = self.data();
        for entry in std::fs::read_dir(&data).expect("a data folder").flatten() {
            let path = entry.path();
            let removed = if path.is_dir() {
                std::fs::remove_dir_all(&path)
            } else {
                std::fs::remove_file(&path)
            };
            removed.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        }
    }

    /// Whether its process was started and not waited for since.
    pub fn is_started(&self) -> bool {
        self.child.is_some()
    }

    /// Stops the process where it stands (SIGSTOP).
    pub fn pause(&self) {
        process::signal(self.pid(), "STOP");
    }

    /// Lets a paused process go on (SIGCONT).
    pub fn resume(&self) {
        process::signal(self.pid(), "CONT");
    }

    /// A folder beside the data folder, for files that a test needs; removed with the node.
    pub fn scratch(&self) -> PathBuf {
        let scratch = self.folder.path().join("scratch");
        std::fs::create_dir_all(&scratch).expect("a scratch folder");
        scratch
    }

    /// Everything the node's processes wrote to stdout and stderr so far.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    /// The process id of the running node.
    pub fn pid(&self) -> u32 {
        self.child.as_ref().and_then(Child::id).expect("the node runs")
    }

    /// `http://HOST:PORT/PATH`.
    pub fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.listen)
    }

    /// Runs a `troupe` command against this node, as a person on its machine would.
    pub async fn cli(&self, arguments: &[&str]) -> Printed {
        cli::run_with_key(&self.data(), Some(&self.key), arguments).await
    }

    /// Connects an MCP client with the administrator's key.
    pub async fn mcp(&self, path: &str, era: Era) -> mcp::Client {
        mcp::connect(&self.url(path), Some(&self.key), era).await
    }

    /// Registers a server with a command, by the command line, and waits until it is online.
    pub async fn add_server(&self, name: &str, command: &[String]) {
        self.add_server_with(name, &[], command).await;
    }

    /// As [`Self::add_server`], with options such as `--env K=V` before the command.
    pub async fn add_server_with(&self, name: &str, options: &[&str], command: &[String]) {
        let mut arguments = vec!["server", "add", name];
        arguments.extend(options);
        arguments.push("--");
        arguments.extend(command.iter().map(String::as_str));
        self.cli(&arguments).await.ok();
        // The command also succeeds if the server comes online later, and earlier releases do not wait for
        // their index.
        self.wait_online(name).await;
        self.wait_tools(name).await;
    }

    /// Registers a server that already listens at a URL and checks it, so that every node finds its tools.
    pub async fn add_url_server(&self, name: &str, url: &str) {
        let server = json!({ "name": name, "url": url });
        self.api.post("/api/v1/servers", &server).await.ok();
        self.check_server(name).await;
    }

    /// Runs a health check, after which this node must find the server's tools.
    pub async fn check_server(&self, name: &str) {
        let path = format!("/api/v1/servers/{name}/probe");
        let report = self.api.post(&path, &json!({})).await.ok();
        assert!(report["tools_count"].is_number(), "the check failed: {report:#}");
        if self.options.models.is_some() {
            // While the node loads its models, the index can take longer than the check waits.
            self.wait_tools(name).await;
        } else {
            self.assert_has_tools(name).await;
        }
    }

    /// Waits until texts can be embedded.
    pub async fn wait_embedding_model(&self) {
        eventually("the embedding model", READY_WITHIN, async || {
            let status = self.api.try_get("/api/v1/status").await?;
            (status["model"]["state"] == "ready").then_some(())
        })
        .await;
    }

    /// What a tool answers, called over the API.
    pub async fn call_tool(&self, server: &str, tool: &str, arguments: Value) -> Value {
        let path = format!("/api/v1/servers/{server}/tools/{tool}/call");
        let answer = self
            .api
            .post(&path, &json!({ "arguments": arguments }))
            .await
            .ok();
        assert_ne!(answer["result"]["isError"], true, "{answer:#}");
        assert!(
            answer["correlation_id"].is_string() && answer["duration_ms"].is_number(),
            "{answer:#}"
        );
        answer["result"].clone()
    }

    /// Waits until the prober reports the server online; answers its detail.
    pub async fn wait_online(&self, name: &str) -> Value {
        self.wait_status(name, "online").await
    }

    /// Waits until the server has this status; answers its detail.
    pub async fn wait_status(&self, name: &str, status: &str) -> Value {
        eventually(&format!("server {name} {status}"), ONLINE_WITHIN, async || {
            // Another node may have registered the server a moment ago.
            let detail = self.api.try_get(&format!("/api/v1/servers/{name}")).await?;
            (detail["status"] == status).then_some(detail)
        })
        .await
    }

    /// Asserts that the index has tools of this server, as it must after a successful check at any node.
    pub async fn assert_has_tools(&self, server: &str) {
        let path = format!("/api/v1/tools?server={server}&limit=1");
        let listed = self.api.get(&path).await.ok();
        assert!(
            listed["total"].as_u64() > Some(0),
            "the index has no tools of {server}"
        );
    }

    /// Waits until the tools of a server are found, where no check guarantees that, as after a node's start.
    pub async fn wait_tools(&self, server: &str) {
        eventually(
            &format!("tools of {server} in the index"),
            ONLINE_WITHIN,
            async || {
                let path = format!("/api/v1/tools?server={server}&limit=1");
                let listed = self.api.try_get(&path).await?;
                (listed["total"].as_u64()? > 0).then_some(())
            },
        )
        .await;
    }

    /// The audit entries for this query, once they contain the text: they are written in the background, in order.
    pub async fn wait_audited(&self, query: &str, text: &str) -> Value {
        eventually(&format!("{text} in the audit log"), READY_WITHIN, async || {
            let page = self.api.get(&format!("/api/v1/audit?{query}")).await.ok();
            page["items"].to_string().contains(text).then_some(page)
        })
        .await
    }

    /// The value of a series in `/metrics`, such as `troupe_link_up{node="beta"}`.
    pub async fn metric(&self, series: &str) -> Option<f64> {
        let metrics = self.api.get("/metrics").await.text;
        let mut values = metrics
            .lines()
            .filter_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        values.next()?.parse().ok()
    }

    /// Asks in words and waits for the answer.
    pub async fn ask(&self, text: &str) -> Value {
        self.api.post("/api/v1/ask", &json!({ "text": text })).await.ok()
    }

    /// SIGKILL, and waits until the process is gone.
    pub async fn kill(&mut self) {
        let mut child = self.child.take().expect("the node runs");
        child.kill().await.expect("the node is killed");
    }

    /// Asks the node to stop (SIGTERM) and answers its exit code.
    pub async fn stop(&mut self, within: Duration) -> Option<i32> {
        let mut child = self.child.take().expect("the node runs");
        let status = troupe_testbed::process::stop(&mut child, within).await;
        status.expect("the node stops in time").code()
    }

    /// Waits for the node to end by itself and answers its exit code.
    pub async fn wait_exit(&mut self, within: Duration) -> Option<i32> {
        let mut child = self.child.take().expect("the node runs");
        let ended = tokio::time::timeout(within, child.wait())
            .await
            .expect("the node ends in time");
        ended.expect("an exit status").code()
    }

    /// Starts the node again on the same data folder and address.
    pub async fn start_again(&mut self) {
        assert!(self.child.is_none(), "kill or stop the node first");
        self.spawn().await;
    }

    /// Starts the node, which is expected to refuse; answers what it said.
    pub async fn start_refused(&mut self, within: Duration) -> String {
        assert!(self.child.is_none(), "kill or stop the node first");
        let said_before = self.log().len();
        self.child = Some(self.command().spawn().expect("troupe starts"));
        self.join = None;
        let code = self.wait_exit(within).await;
        let log = self.log();
        assert!(code.is_some_and(|code| code != 0), "exit code {code:?}: {log}");
        log[said_before..].to_owned()
    }

    /// Starts the process and does not wait for anything.
    pub fn launch(&mut self) {
        assert!(self.child.is_none(), "kill or stop the node first");
        self.child = Some(self.command().spawn().expect("troupe starts"));
        self.join = None;
    }

    /// Waits until the node is ready after [`Self::launch`].
    pub async fn wait_ready(&mut self) {
        self.ready(Instant::now()).await;
    }

    fn log_path(&self) -> PathBuf {
        self.folder.path().join("node.log")
    }

    async fn spawn(&mut self) {
        let started = Instant::now();
        self.launch();
        self.ready(started).await;
    }

    async fn ready(&mut self, started: Instant) {
        let listen = self.listen;
        let data = self.data();
        let child = self.child.as_mut().expect("just started");
        let ready = node::wait_ready(child, listen, &data, &http_client(), READY_WITHIN).await;
        let ready_at = ready.unwrap_or_else(|error| panic!("{error}:\n{}", tail(&self.log_path())));
        self.ready_after = ready_at - started;
        if !self.has_given_key {
            self.key = node::admin_key(&data).expect("the administrator's key");
            self.api = self.api.with_key(Some(&self.key));
        }
    }

    fn command(&self) -> Command {
        let log = append(&self.log_path());
        // A folder without a model, so that none found elsewhere on this machine changes what is tested.
        let models = self
            .options
            .models
            .clone()
            .unwrap_or_else(|| self.folder.path().join("no-models"));
        std::fs::create_dir_all(&models).expect("a models folder");
        let mut environment = vec![("TROUPE_MODELS".to_owned(), models.display().to_string())];
        environment.extend(self.options.environment.iter().cloned());
        let program = self.options.program.clone();
        let node = NodeCommand {
            program: program.unwrap_or_else(|| binary::path().to_owned()),
            runner: self.options.runner.clone(),
            working_directory: self.folder.path().to_owned(),
            data: self.data(),
            listen: self.listen,
            arguments: self.options.arguments.clone(),
            environment,
            join: self.join.clone(),
        };
        let mut command = node.command();
        command.stdout(log.try_clone().expect("the log file")).stderr(log);
        command
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!(
                "--- the node's log, its end ---\n{}\n--- end of log ---",
                tail(&self.log_path())
            );
        }
    }
}

fn append(path: &Path) -> File {
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .expect("the log file")
}

fn tail(log: &Path) -> String {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n")
}

/// A loopback address on which no program listens. The system assigns its port to no other program, so that the port is
/// still free when the test uses it, and while a node is down.
pub fn free_address() -> SocketAddr {
    address::lasting_address().expect("a free port")
}

/// As [`free_address`].
pub fn lasting_address() -> SocketAddr {
    free_address()
}
