//! Stand-ins for the official MCP registry, npm and PyPI: `tests/servers/registries.py`.

use serde_json::{Value, json};

use crate::node::free_address;
use crate::{Api, NodeOptions, ServerProcess, parts};

/// The running stand-ins.
pub struct Registries {
    /// Its `base` is the URL of the MCP registry.
    pub api: Api,
    pub process: ServerProcess,
    /// The variables with which a node installs packages from here.
    pub environment: [(&'static str, String); 3],
}

impl Registries {
    /// `None` if this machine cannot run a sandbox.
    pub async fn start() -> Option<Self> {
        Self::of_script(concat!(env!("CARGO_MANIFEST_DIR"), "/servers/registries.py")).await
    }

    /// npm and PyPI alone, with the packages that a test [releases](Self::release).
    pub async fn with_dates() -> Option<Self> {
        Self::of_script(concat!(env!("CARGO_MANIFEST_DIR"), "/servers/dated_registry.py")).await
    }

    async fn of_script(script: &str) -> Option<Self> {
        let programs = parts::sandbox()?;
        let address = free_address();
        let line = ["python3", script, &address.port().to_string()].map(str::to_owned);
        let path = std::env::var("PATH").unwrap_or_default();
        Some(Self {
            api: Api::new(format!("http://{address}"), None),
            process: ServerProcess::start(&line.to_vec(), &[]).await,
            environment: [
                ("NPM_CONFIG_REGISTRY", format!("http://{address}/npm/")),
                ("UV_DEFAULT_INDEX", format!("http://{address}/simple/")),
                ("PATH", format!("{path}:{}", programs.display())),
            ],
        })
    }

    /// A node that installs packages from here.
    pub fn node(&self) -> NodeOptions {
        let set = |node: NodeOptions, (name, value): &(&str, String)| node.environment(name, value);
        self.environment.iter().fold(NodeOptions::default(), set)
    }

    /// Releases a version of `notes` or `library`; `tests/servers/dated_registry.py` says what `code` does.
    pub async fn release(&self, name: &str, version: &str, days_ago: u32, code: &str) {
        let order = json!({ "name": name, "version": version, "days_ago": days_ago, "code": code });
        self.api.post("/publish", &order).await.ok();
    }

    /// Adds versions, or changes their status.
    pub async fn publish(&self, status: &str, servers: &[Value]) {
        let order = json!({ "servers": servers, "status": status });
        self.api.post("/publish", &order).await.ok();
    }
}
