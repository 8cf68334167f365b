//! A running node: a real `troupe` process on a free port with a data folder of its own.

mod backup;
mod lifecycle;
mod options;
mod servers;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Child;
use troupe_testbed::address;

pub use options::{NodeOptions, folder_on_disk};

use crate::api::Api;
use crate::cli::{self, Printed};
use crate::mcp::{self, Era};
use crate::wait::eventually;

/// Only ends a hang: a debug build may start slowly beside other work.
const READY_WITHIN: Duration = Duration::from_secs(120);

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
    /// Whether the last start may have created a cluster.
    is_founding: bool,
    folder: TempDir,
    /// On a disk: a node that cannot see the writes of its servers keeps them to itself.
    working_directory: TempDir,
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

    /// Gives an option that the node has another value, from its next start on.
    pub fn set_option(&mut self, option: &str, value: &str) {
        let arguments = &mut self.options.arguments;
        let at = arguments.iter().position(|argument| argument == option);
        value.clone_into(&mut arguments[at.expect("the node has the option") + 1]);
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

    /// A folder beside the data folder, for files that a test needs; removed with the node.
    pub fn scratch(&self) -> PathBuf {
        let scratch = self.folder.path().join("scratch");
        std::fs::create_dir_all(&scratch).expect("a scratch folder");
        scratch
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

    /// Waits until texts can be embedded.
    pub async fn wait_embedding_model(&self) {
        eventually("the embedding model", READY_WITHIN, async || {
            let status = self.api.try_get("/api/v1/status").await?;
            (status["model"]["state"] == "ready").then_some(())
        })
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
