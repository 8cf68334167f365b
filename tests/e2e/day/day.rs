//! The cluster behind its proxy, two agents of one kind, and the differences between what their models get.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde_json::{Map, Value, json};
use tempfile::TempDir;
use tokio::process::Command;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::folder_on_disk;
use troupe_tests::{Cluster, ClusterOptions, Nginx, binary};

use crate::agent::{Agent, Client, text};
use crate::servers::{Paths, Servers};

/// The entry that `troupe client add` writes.
pub const ENTRY: &str = "troupe";
/// The tool that stands for the servers that are still starting.
const UNAVAILABLE_TOOL: &str = "troupe_unavailable_servers";
/// The home folder in which the day begins with that entry.
const CONNECTED_HOME: &str = "through";

/// One window, opened twice: with and without Troupe.
pub struct Window {
    /// Has an entry for each of its servers.
    pub direct: Agent,
    /// Has only Troupe's entry.
    pub through: Agent,
    /// The working directory of both.
    pub project: PathBuf,
    /// Whether `direct` has all servers, so that the lists of tools can be compared.
    has_all_servers: bool,
}

pub struct Day {
    pub client: Client,
    /// The window that makes the calls.
    pub window: Window,
    other_window: Option<Window>,
    pub cluster: Cluster,
    pub paths: Paths,
    /// The proxy's address.
    pub url: String,
    /// The key of the agents' user.
    pub key: String,
    job: &'static str,
    differences: Vec<String>,
    differing_tools: BTreeSet<String>,
    servers: Servers,
    _proxy: Nginx,
    folder: TempDir,
    /// Of the nodes, which bind their servers unless they see the writes there.
    _homes: TempDir,
}

impl Day {
    /// `None` if a part is not set up.
    pub async fn begin(client: Client) -> Option<Self> {
        Self::begin_with(client, binary::path()).await
    }

    /// Begins with this program as the nodes and as `troupe connect`.
    pub async fn begin_with(client: Client, program: &Path) -> Option<Self> {
        client.program()?;
        let folder = tempfile::tempdir().expect("a temporary folder");
        let paths = Paths::create_in(folder.path());
        let options = ClusterOptions::default().program(program.to_owned());
        let homes = folder_on_disk();
        let starting = options.start_with_homes(3, homes.path());
        let (servers, cluster) = tokio::join!(Servers::start(&paths, Ipv4Addr::LOCALHOST.into()), starting);
        let servers = servers?;
        let port = Nginx::free_port();
        let nodes: Vec<_> = cluster.nodes.iter().map(|node| node.listen).collect();
        let proxy = Nginx::start_round_robin(port, &nodes).await?;
        let url = format!("http://127.0.0.1:{port}");

        // Commands without the sandbox get only the roots of administrators.
        cluster.nodes[0]
            .cli(&["user", "add", "ada", "--role", "admin"])
            .await
            .ok();
        let added = cluster.nodes[0].cli(&["key", "add", "laptop", "--user", "ada"]);
        let key = added.await.ok().trim().to_owned();
        let direct_home = new_folder(folder.path(), "direct");
        let mut entries = Map::new();
        for server in &servers.all {
            server.add(&cluster.nodes[0], folder.path()).await;
            entries.insert(server.name.to_owned(), server.entry(&direct_home));
        }
        for node in &cluster.nodes {
            for server in &servers.all {
                node.wait_online(server.name).await;
            }
        }
        let direct = Agent::start(client, &direct_home, &paths.work, &entries.into()).await;
        let home = new_folder(folder.path(), CONNECTED_HOME);
        add_client(program, client, &home, &url, &key).await;
        let mut through = Agent::start(client, &home, &paths.work, &json!({})).await;
        wait_for_starting_servers(&mut through, &servers).await;
        Some(Self {
            client,
            window: Window {
                direct,
                through,
                project: paths.work.clone(),
                has_all_servers: true,
            },
            other_window: None,
            cluster,
            paths,
            url,
            key,
            job: "the start",
            differences: Vec::new(),
            differing_tools: BTreeSet::new(),
            servers,
            _proxy: proxy,
            folder,
            _homes: homes,
        })
    }

    /// Names the job to which the next differences belong.
    pub fn job(&mut self, name: &'static str) {
        self.job = name;
    }

    /// An empty home folder for one more agent.
    pub fn new_home(&self) -> PathBuf {
        new_folder(self.folder.path(), self.job)
    }

    /// Replaces the agent that uses Troupe with a new one.
    pub async fn connect_again(&mut self) {
        let home = self.new_home();
        add_client(binary::path(), self.client, &home, &self.url, &self.key).await;
        self.window.through = Agent::start(self.client, &home, &self.paths.work, &json!({})).await;
    }

    /// Lets the windows that open from now on run this release's `troupe connect`.
    pub async fn upgrade_entry(&self) {
        let home = self.folder.path().join(CONNECTED_HOME);
        add_client(binary::path(), self.client, &home, &self.url, &self.key).await;
    }

    /// Opens a window in a new project folder, and switches to it. To start quickly, its direct agent has only
    /// these servers.
    pub async fn open_second_window(&mut self, servers: &[&str]) {
        let project = new_folder(self.folder.path(), "second-project");
        let direct_home = new_folder(self.folder.path(), "second-direct");
        let mut entries = json!({});
        for server in &self.servers.all {
            if servers.contains(&server.name) {
                entries[server.name] = server.entry(&direct_home);
            }
        }
        let home = self.folder.path().join(CONNECTED_HOME);
        let direct = Agent::start(self.client, &direct_home, &project, &entries).await;
        let mut through = Agent::start(self.client, &home, &project, &json!({})).await;
        wait_for_starting_servers(&mut through, &self.servers).await;
        let first = self.window.through.latest.tools.clone();
        let second = &through.latest.tools;
        let names: BTreeSet<&String> = first.keys().chain(second.keys()).collect();
        // Claude Code keeps that tool after the servers have arrived.
        for name in names.into_iter().filter(|name| !name.ends_with(UNAVAILABLE_TOOL)) {
            let pair = (first.get(name), second.get(name));
            if pair.0 != pair.1 {
                self.differs(&format!("the two windows differ in the tool {name}: {pair:?}"));
            }
        }
        self.other_window = Some(Window {
            direct,
            through,
            project,
            has_all_servers: false,
        });
        self.switch_windows();
    }

    pub fn switch_windows(&mut self) {
        let other = self.other_window.as_mut().expect("two windows are open");
        std::mem::swap(&mut self.window, other);
    }

    /// Call this from the first window.
    pub async fn close_second_window(&mut self) {
        let mut other = self.other_window.take().expect("two windows are open");
        tokio::join!(other.direct.finish(), other.through.finish());
    }

    /// Both models make this call, and must get the same result and the same tools. The direct result must contain `expected`,
    /// so that two equal failures do not pass.
    pub async fn both(&mut self, server: &str, tool: &str, arguments: Value, expected: &str) {
        let direct = self.call_directly(server, tool, &arguments, expected).await;
        let through = self.call_through(server, tool, &arguments).await;
        self.compare(&format!("{server} {tool} {arguments}"), &direct, &through);
        if self.window.has_all_servers {
            self.compare_tools();
        }
    }

    /// The result must contain `expected`.
    pub async fn call_directly(
        &mut self,
        server: &str,
        tool: &str,
        arguments: &Value,
        expected: &str,
    ) -> Value {
        let result = self.window.direct.call(server, tool, arguments).await;
        assert!(
            text(&result).contains(expected),
            "{}: even directly, {server} {tool} {arguments} lacks {expected:?}: {result}",
            self.job
        );
        result
    }

    pub async fn call_through(&mut self, server: &str, tool: &str, arguments: &Value) -> Value {
        self.window
            .through
            .call(ENTRY, &format!("{server}__{tool}"), arguments)
            .await
    }

    pub fn compare(&mut self, what: &str, direct: &Value, through: &Value) {
        let direct = direct.to_string();
        let through = self.with_direct_names(&through.to_string());
        if direct != through {
            self.differs(&format!("{what}\n  directly: {direct}\n  through:  {through}"));
        }
    }

    /// Compares the tools in the latest requests. Each tool is reported once.
    pub fn compare_tools(&mut self) {
        let tools = json!(self.window.through.latest.tools).to_string();
        let mut through: Map<String, Value> =
            serde_json::from_str(&self.with_direct_names(&tools)).expect("only names have changed");
        // Troupe's own tools belong to no server, so they have kept the entry's name.
        through.retain(|name, _| !name.contains(ENTRY));
        let direct = self.window.direct.latest.tools.clone();
        for name in direct.keys().chain(through.keys()) {
            if direct.get(name) == through.get(name) || !self.differing_tools.insert(name.clone()) {
                continue;
            }
            match (direct.get(name), through.get(name)) {
                (Some(direct), Some(through)) => self.compare(&format!("the tool {name}"), direct, through),
                (Some(_), None) => self.differs(&format!("the tool {name} is missing")),
                (None, _) => self.differs(&format!("the tool {name} is listed only through Troupe")),
            }
        }
    }

    /// For what has no direct counterpart.
    pub fn expect(&mut self, what: &str, seen: &str, expected: &str) {
        if !seen.contains(expected) {
            self.differs(&format!("{what} lacks {expected:?}: {seen:?}"));
        }
    }

    /// The result must tell the model that the server's process has lost its state.
    pub fn expect_lost_state_notice(&mut self, what: &str, result: &Value) {
        self.expect(what, &text(result), "state");
    }

    /// Records a difference. The day goes on, so that one run shows them all.
    pub fn differs(&mut self, difference: &str) {
        let line = format!("{}: {difference}", self.job);
        eprintln!("DIFFERENCE in {line}");
        self.differences.push(line);
    }

    pub async fn end(mut self) {
        tokio::join!(self.window.direct.finish(), self.window.through.finish());
        self.expect_no_alarm().await;
        assert!(self.differences.is_empty(), "\n{}", self.differences.join("\n"));
    }

    /// The mistakes are counted, but nothing warns of them.
    async fn expect_no_alarm(&self) {
        for node in &self.cluster.nodes {
            let status = node.cli(&["status"]).await.ok();
            assert!(
                status.starts_with("ok ") && status.lines().count() <= 10,
                "{status}"
            );
            // The series on which the alerts about calls fire.
            for code in ["calls_failing", "calls_slow", "callers_refused", "calls_dropped"] {
                let series = format!("troupe_warnings{{code=\"{code}\"}}");
                assert_eq!(node.metric(&series).await, Some(0.0), "{series}");
            }
        }
        let sums = self.cluster.nodes[0]
            .cli(&["call", "summary", "--by", "tool"])
            .await
            .ok();
        let is_counted = |line: &str| {
            line.split_whitespace()
                .take(3)
                .eq(["files__get_file_info", "5", "5"])
        };
        assert!(sums.lines().any(is_counted), "{sums}");
    }

    /// Replaces the prefixes that tools' names have through Troupe with those that they have directly.
    fn with_direct_names(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for server in &self.servers.all {
            let name = server.name;
            // What the clients put between an entry and a tool, in lists and in errors.
            for separator in ["__", "_", "/", ""] {
                text = text.replace(
                    &format!("{ENTRY}{separator}{name}__"),
                    &format!("{name}{separator}"),
                );
            }
            for quote in ['\'', '"'] {
                text = text.replace(&format!("{quote}{name}__"), &quote.to_string());
            }
        }
        text
    }
}

/// A window's own process may need longer to start than a list waits. The model then calls the tool that waits for it, until the client
/// has read the list again.
async fn wait_for_starting_servers(agent: &mut Agent, servers: &Servers) {
    let began = Instant::now();
    loop {
        let tools = &agent.latest.tools;
        let Some((_, entry)) = tools.iter().find(|(name, _)| name.ends_with(UNAVAILABLE_TOOL)) else {
            return;
        };
        let entry = entry.to_string();
        let is_listed = |server: &str| tools.keys().any(|name| name.contains(&format!("{server}__")));
        let mut named = servers.all.iter().filter(|server| entry.contains(server.name));
        if named.all(|server| is_listed(server.name)) {
            return;
        }
        assert!(
            began.elapsed() < SETTLED_WITHIN,
            "a server stays unavailable: {entry}"
        );
        agent.call(ENTRY, UNAVAILABLE_TOOL, &json!({})).await;
    }
}

fn new_folder(parent: &Path, name: &str) -> PathBuf {
    let folder = parent.join(name);
    std::fs::create_dir(&folder).expect("a new folder");
    folder
}

/// Writes Troupe's entry into the client's configuration in `home`, as a person does on a machine without a node.
pub async fn add_client(program: &Path, client: Client, home: &Path, url: &str, key: &str) {
    let added = Command::new(program)
        .args(["client", "add", client.name(), "--node", url, "--key", key])
        .env_clear()
        .env("HOME", home)
        .output();
    let added = added.await.expect("troupe runs");
    assert!(added.status.success(), "{added:?}");
}
