//! Nodes of the benchmarks: the running program, started again on an empty data folder.

use std::{path::Path, process::Stdio, time::Duration};

use reqwest::Method;
use serde_json::Value;
use tokio::process::Child;
use troupe_outbound::http_client;
use troupe_testbed::{
    address::lasting_address,
    node::{NodeCommand, admin_key, wait_ready},
    process::stop,
};

use crate::{BenchError, failed, program};

pub const READY_TIMEOUT: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Nodes are killed on purpose: neither they nor their libraries log that.
const LOG_FILTER: &str = "off,openraft=off,ractor=off,ractor_cluster=off";

/// How a node is started. It keeps its addresses when it is started again.
#[derive(Debug, Clone)]
pub struct NodeSetup {
    pub command: NodeCommand,
    /// The node's name in the cluster.
    pub name: String,
    /// The administrator's key of the cluster that the node joins; a node that joins none creates its own.
    pub key: Option<String>,
    pub ready_within: Duration,
}

impl NodeSetup {
    /// A node with its data in `folder/NAME`.
    pub fn new(folder: &Path, name: &str) -> Result<Self, BenchError> {
        let cluster_listen = lasting_address()?.to_string();
        let arguments = [
            "--cluster-listen",
            &cluster_listen,
            "--name",
            name,
            "--log",
            LOG_FILTER,
        ];
        Ok(Self {
            command: NodeCommand {
                program: program()?,
                runner: Vec::new(),
                working_directory: folder.to_owned(),
                data: folder.join(name),
                listen: lasting_address()?,
                arguments: arguments.map(str::to_owned).to_vec(),
                environment: Vec::new(),
                join: None,
            },
            name: name.to_owned(),
            key: None,
            ready_within: READY_TIMEOUT,
        })
    }
}

/// A running node. It is killed when dropped.
pub struct BenchNode {
    pub url: String,
    pub key: String,
    pub pid: u32,
    pub setup: NodeSetup,
    pub http: reqwest::Client,
    process: Child,
}

impl BenchNode {
    /// Starts a node and waits until it is ready.
    pub async fn start(mut setup: NodeSetup) -> Result<Self, BenchError> {
        let http = http_client::builder()
            .no_gzip()
            .no_proxy()
            .timeout(REQUEST_TIMEOUT)
            .build()
            .map_err(failed("HTTP client"))?;
        let command = &setup.command;
        let mut process = command
            .command()
            .stderr(Stdio::inherit())
            .spawn()
            .map_err(failed("node"))?;
        let pid = process.id().unwrap_or_default();
        wait_ready(
            &mut process,
            command.listen,
            &command.data,
            &http,
            setup.ready_within,
        )
        .await
        .map_err(failed(&setup.name))?;
        let key = match &setup.key {
            Some(key) => key.clone(),
            None => admin_key(&command.data)?,
        };
        let url = format!("http://{}", command.listen);
        setup.command.join = None;
        Ok(Self {
            url,
            key,
            pid,
            setup,
            http,
            process,
        })
    }

    /// Sends a request to the API and returns the body of a successful answer.
    pub async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, BenchError> {
        self.send_as(&self.key, method, path, body).await
    }

    /// As [`send`](Self::send), with another key than the administrator's.
    pub async fn send_as(
        &self,
        key: &str,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, BenchError> {
        let step = format!("{method} {path}");
        let mut request = self
            .http
            .request(method, format!("{}{path}", self.url))
            .bearer_auth(key);
        if let Some(body) = body {
            request = request.json(body);
        }
        let answer = request.send().await.map_err(failed(&step))?;
        let is_success = answer.status().is_success();
        let text = answer.text().await.map_err(failed(&step))?;
        if is_success {
            return Ok(serde_json::from_str(&text).unwrap_or_default());
        }
        Err(failed(&step)(text))
    }

    /// Lets every user call the servers, without a rule whose cost would be measured.
    pub async fn open_servers(&self) -> Result<(), BenchError> {
        let open = serde_json::json!({ "closed": false });
        self.send(Method::PUT, "/api/v1/access/default", Some(&open))
            .await?;
        Ok(())
    }

    pub async fn register(&self, server: &Value) -> Result<(), BenchError> {
        self.send(Method::POST, "/api/v1/servers", Some(server)).await?;
        Ok(())
    }

    /// Stops the node in order, so that it ends its server processes.
    pub async fn stop(mut self) {
        // A node that does not stop in time is killed when it is dropped.
        let _ = stop(&mut self.process, READY_TIMEOUT).await;
    }

    /// Kills the node (SIGKILL). The setup starts it again on its data.
    pub async fn kill(mut self) -> NodeSetup {
        let _ = self.process.kill().await;
        self.setup
    }
}
