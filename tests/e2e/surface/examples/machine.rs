//! A reader's machine. Installed packages stand for those that `uvx` and `npx` would fetch, local services for the hosts in the
//! examples, and free ports for 7500 to 7599.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use axum::{Json, Router, routing::get};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use troupe_tests::node::free_address;
use troupe_tests::parts::CommandLine;
use troupe_tests::{ClusterOptions, Node, NodeOptions, binary, eventually, files, parts};

use super::blocks::edited;
use super::blocks::{Ending, Run, Step, missing_line};

const BLOCK_RUNS_WITHIN: Duration = Duration::from_secs(120);
const SERVICE_LISTENS_WITHIN: Duration = Duration::from_secs(60);
/// What a node prints once it is ready.
const IS_UP: &str = "is up at";
const DEFAULT_ADDRESS: &str = "127.0.0.1:7500";
/// The value of a secret that a command asks for.
const TYPED: &str = "a value\n";
/// Lets a block find the variables and the folder that the one before it left.
const SAME_SHELL: &str = r#"source ~/shell; trap '{ export -p; echo "cd ${PWD@Q}"; } > ~/shell' EXIT"#;
/// Written before the last command of a block that has to fail.
const LAST_COMMAND: &str = "(the last command)";

pub struct Machine {
    /// The processes end before their folder is deleted.
    processes: Vec<Child>,
    waiting: Vec<Child>,
    /// The reader's commands go to the first.
    pub nodes: Vec<Node>,
    home: TempDir,
    path: String,
    /// What stands in the manual, and what stands for it here.
    places: Vec<(String, String)>,
    shop: JoinHandle<()>,
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.shop.abort();
    }
}

impl Machine {
    /// Nothing if tests without the programs of the examples are allowed.
    pub async fn start(steps: &[Step<'_>]) -> Option<Self> {
        let texts = steps.iter().map(|step| match step {
            Step::Run(Run { text, .. })
            | Step::Terminal(text)
            | Step::Waiting(text)
            | Step::Edit { text, .. }
            | Step::File { text, .. } => *text,
        });
        let text = texts.collect::<Vec<_>>().join("\n");
        let home = tempfile::tempdir().unwrap();
        let programs = home.path().join("bin");
        let mut path = install_programs(&programs)?;
        // The sandbox installs a package with the real program.
        if text.contains("catalog install") || text.contains("server deploy") {
            fs::remove_file(programs.join("uvx")).unwrap();
            path = format!("{path}:{}", parts::sandbox()?.display());
        }
        let (shop, shop_url) = shop().await;
        let mut machine = Self {
            processes: Vec::new(),
            waiting: Vec::new(),
            nodes: Vec::new(),
            home,
            path,
            places: vec![("https://shop.example.com".to_owned(), shop_url)],
            shop,
        };
        machine.write_files();
        for (there, line, path) in [
            ("https://mcp.example.com/sse", parts::everything_sse()?, "/sse"),
            ("https://mcp.example.com", parts::everything_http()?, ""),
        ] {
            if text.contains(there) {
                let (process, url) = service(&line).await;
                machine.processes.push(process);
                machine.places.push((there.to_owned(), format!("{url}{path}")));
            }
        }
        if text.contains("server deploy") {
            machine.start_cluster().await;
        } else if !matches!(steps.first(), Some(Step::Terminal(text)) if !text.contains("--join")) {
            machine.start_node(&text).await;
        }
        for port in 7500..7600 {
            let there = format!("127.0.0.1:{port}");
            if text.contains(&there) || there == DEFAULT_ADDRESS {
                machine.places.push((there, free_address().to_string()));
            }
        }
        Some(machine)
    }

    /// Starts a node with what the tutorial adds, except for what the page's own blocks (`text`) add.
    async fn start_node(&mut self, text: &str) {
        let node = NodeOptions::default()
            .real_access_default()
            .environment("PATH", &self.path)
            .start()
            .await;
        if text.contains("time") && !text.contains("server add time ") {
            let add = ["server", "add", "time", "--", "uvx", "mcp-server-time"];
            node.cli(&add).await.ok();
            let share = ["access", "allow", "everyone", "time", "--name", "time-for-all"];
            node.cli(&share).await.ok();
        }
        if !text.contains("user add ada") {
            node.cli(&["user", "add", "ada"]).await.ok();
        }
        self.places
            .push((DEFAULT_ADDRESS.to_owned(), node.listen.to_string()));
        self.places.push(("trp_…".to_owned(), node.key.clone()));
        self.nodes.push(node);
    }

    async fn start_cluster(&mut self) {
        let options = ClusterOptions::default().real_access_default();
        let cluster = options.environment("PATH", &self.path).start(3).await;
        cluster.nodes[0].cli(&["user", "add", "ada"]).await.ok();
        self.nodes = cluster.nodes;
    }

    pub fn work(&self) -> PathBuf {
        self.home.path().join("work")
    }

    /// The files that the examples name.
    fn write_files(&self) {
        // A refused request is a failure.
        fs::write(self.home.path().join(".curlrc"), "fail\nsilent\nshow-error\n").unwrap();
        fs::write(self.home.path().join("typed"), TYPED).unwrap();
        fs::write(self.home.path().join("shell"), "").unwrap();
        let work = self.work();
        fs::create_dir(&work).unwrap();
        for (name, text) in [
            ("contract.pdf", "The notice period is three months."),
            ("letter.pdf", "We thank you for your order of two chairs."),
            ("handbook.pdf", "Holidays are booked a month ahead."),
        ] {
            fs::write(work.join(name), files::pdf(&[text.to_owned()])).unwrap();
        }
        let passphrase = work.join("passphrase");
        fs::write(&passphrase, "correct horse battery staple\n").unwrap();
        fs::set_permissions(&passphrase, Permissions::from_mode(0o600)).unwrap();
        let servers = json!({ "mcpServers": { "clock": { "command": "uvx", "args": ["mcp-server-time"] } } });
        fs::write(work.join("servers.json"), servers.to_string()).unwrap();
    }

    pub async fn perform(&mut self, step: &Step<'_>) -> Result<(), String> {
        match step {
            Step::File { name, text } => {
                let file = self.work().join(name);
                fs::create_dir_all(file.parent().unwrap()).unwrap();
                fs::write(file, self.here(text) + "\n").unwrap();
                Ok(())
            }
            Step::Edit { name, text } => {
                let file = self.work().join(name);
                fs::write(&file, edited(fs::read_to_string(&file).unwrap(), text)?).unwrap();
                Ok(())
            }
            Step::Waiting(text) => {
                let mut command = self.command("bash", &self.home.path().join("other-screen"));
                self.waiting
                    .push(command.args(["-c", &self.here(text)]).spawn().unwrap());
                Ok(())
            }
            Step::Terminal(text) => self.open_terminal(text).await,
            Step::Run(run) if run.ending == Ending::SucceedsInTime => {
                let look = async || self.run(run).await.inspect_err(|fault| eprintln!("{fault}")).ok();
                eventually(run.text, BLOCK_RUNS_WITHIN, look).await;
                Ok(())
            }
            Step::Run(run) => self
                .run(run)
                .await
                .map_err(|fault| format!("\n{}\n{fault}", run.text)),
        }
    }

    pub async fn finish(&mut self) -> Result<(), String> {
        for process in &mut self.waiting {
            if !matches!(timeout(BLOCK_RUNS_WITHIN, process.wait()).await, Ok(Ok(status)) if status.success())
            {
                return Err(fs::read_to_string(self.home.path().join("other-screen")).unwrap());
            }
        }
        Ok(())
    }

    /// Fills in what a person copies from the output before.
    fn with_copied(&self, mut text: String) -> String {
        for line in fs::read_to_string(self.home.path().join("screen"))
            .unwrap_or_default()
            .lines()
        {
            if let Some(digest) = line.strip_prefix("digest: ") {
                text = text.replace("DIGEST", digest);
            }
            if let Some((id, _)) = line.split_once("needs your decision") {
                text = text.replace("REQUEST_ID", id.trim());
            }
        }
        text
    }

    /// The text with what stands for its places on this machine.
    fn here(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (there, here) in &self.places {
            text = text.replace(there, here);
        }
        text
    }

    /// A command that writes both of its streams to a new file, as a terminal shows them.
    fn command(&self, program: &str, screen: &Path) -> Command {
        let screen = File::create(screen).unwrap();
        let mut command = Command::new(program);
        command
            .current_dir(self.work())
            .stdin(File::open(self.home.path().join("typed")).unwrap())
            .stdout(screen.try_clone().unwrap())
            .stderr(screen)
            .env_clear()
            .envs(std::env::vars().filter(|(name, _)| name.starts_with("SSL_") || name.starts_with("UV_")))
            .env("HOME", self.home.path())
            .env("PATH", &self.path)
            .env("LANG", "C.UTF-8")
            .envs([("TOKEN", "t"), ("KEY", "k")])
            .kill_on_drop(true);
        if let Some(node) = self.nodes.first() {
            command
                .env("TROUPE_DATA", node.data())
                .env("TROUPE_KEY", &node.key);
        }
        command
    }

    async fn open_terminal(&mut self, text: &str) -> Result<(), String> {
        let screen = self
            .home
            .path()
            .join(format!("terminal-{}", self.processes.len()));
        let mut command = self.command("bash", &screen);
        command
            .args(["-c", &format!("exec {}", self.here(text))])
            .env("TROUPE_EDGE_LISTEN", self.here(DEFAULT_ADDRESS))
            .env("TROUPE_CLUSTER_LISTEN", free_address().to_string());
        let mut process = command.spawn().unwrap();
        let printed = eventually(text, BLOCK_RUNS_WITHIN, async || {
            let has_ended = process.try_wait().unwrap().is_some();
            let printed = fs::read_to_string(&screen).unwrap();
            (has_ended || printed.contains(IS_UP)).then_some(printed)
        })
        .await;
        self.processes.push(process);
        if !printed.contains(IS_UP) {
            return Err(format!("\n{text}\nstarts no node:\n{printed}"));
        }
        Ok(())
    }

    async fn run(&self, run: &Run<'_>) -> Result<(), String> {
        let mut text = self.with_copied(self.here(run.text));
        let mut addresses = ["http://", "https://"]
            .into_iter()
            .flat_map(|scheme| text.split(scheme).skip(1));
        if let Some(address) = addresses.find(|address| !address.starts_with("127.0.0.1")) {
            return Err(format!("no service stands for {address}"));
        }
        if run.ending == Ending::Fails {
            let joined = text.replace("\\\n", "");
            let (first, last) = joined.rsplit_once('\n').unwrap_or(("", &joined));
            text = format!("{first}\necho '{LAST_COMMAND}'\n{last}");
        }
        let screen = self.home.path().join("screen");
        let mut command;
        if run.language == "python" {
            let Some(python) = parts::openai_python() else {
                return Ok(());
            };
            command = self.command(&python[0], &screen);
            command.args(["-c", &text]);
        } else {
            command = self.command("bash", &screen);
            command.args(["-euo", "pipefail", "-c", &format!("{SAME_SHELL}\n{text}")]);
        }
        let status = timeout(BLOCK_RUNS_WITHIN, command.status()).await;
        let printed = String::from_utf8_lossy(&fs::read(&screen).unwrap()).into_owned();
        let status = status.map_err(|_| format!("does not end:\n{printed}"))?.unwrap();
        let is_as_expected = match run.ending {
            Ending::Fails => !status.success() && printed.contains(LAST_COMMAND),
            Ending::Succeeds | Ending::SucceedsInTime => status.success(),
        };
        if !is_as_expected {
            return Err(format!("ends with {status}:\n{printed}"));
        }
        match missing_line(&self.here(run.output), &printed) {
            Some(line) => Err(format!("does not print {line:?}:\n{printed}")),
            None => Ok(()),
        }
    }
}

/// Puts `troupe`, `uvx` and `npx` into a new folder, and returns a `PATH` that begins with it.
fn install_programs(folder: &Path) -> Option<String> {
    let time = parts::time()?.join(" ");
    let inspector = parts::inspector()?;
    let node = &inspector[0];
    let programs = Path::new(&inspector[1]).parent()?.display();
    let uvx = format!("[ \"$1\" = mcp-server-time ] && shift && exec {time} \"$@\"");
    let npx = format!(
        "[ \"$1\" = -y ] && shift\nname=${{1#@modelcontextprotocol/}}; shift\nexec {node} {programs}/mcp-$name \"$@\""
    );
    fs::create_dir(folder).unwrap();
    symlink(binary::path(), folder.join("troupe")).unwrap();
    for (name, script) in [("uvx", uvx), ("npx", npx)] {
        fs::write(folder.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(folder.join(name), Permissions::from_mode(0o755)).unwrap();
    }
    Some(format!("{}:{}", folder.display(), std::env::var("PATH").unwrap()))
}

/// A server of an example on a port of its own, and its URL.
async fn service(line: &CommandLine) -> (Child, String) {
    let address = free_address();
    let process = Command::new(&line[0])
        .args(&line[1..])
        .env("PORT", address.port().to_string())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let listens = async || TcpStream::connect(address).await.ok();
    eventually("the service listens", SERVICE_LISTENS_WITHIN, listens).await;
    (process, format!("http://{address}"))
}

/// A service with an OpenAPI document.
async fn shop() -> (JoinHandle<()>, String) {
    let document: Value = json!({
        "openapi": "3.1.0", "info": { "title": "Shop", "version": "1" },
        "paths": { "/orders": { "get": { "operationId": "listOrders", "security": [{ "api_key": [] }] } } },
        "components": { "securitySchemes": { "api_key": { "type": "apiKey", "in": "header", "name": "X-Key" } } },
    });
    let app = Router::new().route("/openapi.json", get(async || Json(document)));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    (serving, url)
}
