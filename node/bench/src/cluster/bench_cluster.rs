//! Clusters of the benchmark: nodes on loopback.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use reqwest::Method;
use troupe_protocol::cluster::{ClusterStatus, MemberState};
use troupe_testbed::{node::clean_command, process::cpu_time};

use crate::{
    BenchError, failed,
    node::{BenchNode, NodeSetup, READY_TIMEOUT},
    program,
};

/// Longest time for all members to see each other.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Nodes of one cluster. A killed node is `None`.
pub struct BenchCluster {
    nodes: Vec<Option<BenchNode>>,
    pub folder: PathBuf,
}

impl BenchCluster {
    /// Starts a cluster with its data in a new folder below `folder`, and waits until all nodes are up.
    pub async fn start(folder: &Path, nodes: usize) -> Result<Self, BenchError> {
        let folder = folder.join(format!("cluster-{}", fastrand::u32(..)));
        std::fs::create_dir_all(&folder).map_err(failed("temporary folder"))?;
        let mut cluster = Self {
            nodes: Vec::new(),
            folder,
        };
        cluster.grow(nodes, READY_TIMEOUT).await?;
        Ok(cluster)
    }

    /// Adds nodes until there are so many, and waits until all are up.
    pub async fn grow(&mut self, nodes: usize, ready_within: Duration) -> Result<(), BenchError> {
        for number in self.nodes.len()..nodes {
            let mut setup = NodeSetup::new(&self.folder, &format!("bench-{number}"))?;
            setup.ready_within = ready_within;
            // A killed node gets its servers back before it is killed again.
            let move_back = ("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS".to_owned(), "0".to_owned());
            setup.command.environment.push(move_back);
            if let Some(first) = self.nodes.first().and_then(Option::as_ref) {
                setup.key = Some(first.key.clone());
                setup.command.join = Some(invite(first).await?);
            }
            self.nodes.push(Some(BenchNode::start(setup).await?));
        }
        self.settle().await
    }

    /// The running nodes with their numbers.
    pub fn live(&self) -> impl Iterator<Item = (usize, &BenchNode)> {
        let all = self.nodes.iter().enumerate();
        all.filter_map(|(number, node)| Some((number, node.as_ref()?)))
    }

    /// The first running node.
    pub fn first(&self) -> Result<&BenchNode, BenchError> {
        let first = self.live().next();
        first
            .map(|(_, node)| node)
            .ok_or_else(|| failed("cluster")("no node is running"))
    }

    /// Waits until every running node sees exactly the running nodes up, a leader, and a majority.
    pub async fn settle(&self) -> Result<(), BenchError> {
        let expected = self.live().count();
        let started = Instant::now();
        while started.elapsed() < SETTLE_TIMEOUT {
            let mut settled = 0;
            for (_, node) in self.live() {
                let Ok(status) = status(node).await else { break };
                let members = status.members.iter();
                let up = members.filter(|status| status.member.state == MemberState::Up);
                let has_leader = status.members.iter().any(|status| status.is_leader);
                settled += usize::from(status.has_quorum && has_leader && up.count() == expected);
            }
            if settled == expected {
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Err(failed("cluster")(format!(
            "the {expected} nodes did not agree within {SETTLE_TIMEOUT:?}"
        )))
    }

    /// The number of the leader.
    pub async fn leader(&self) -> Result<usize, BenchError> {
        let status = status(self.first()?).await?;
        let leader = status.members.iter().find(|status| status.is_leader);
        let name = leader.map(|leader| leader.member.name.as_str());
        let mut live = self.live();
        live.find(|(_, node)| Some(node.setup.name.as_str()) == name)
            .map(|(number, _)| number)
            .ok_or_else(|| failed("cluster")(format!("the leader is {name:?}, which is not running")))
    }

    /// Kills a node (SIGKILL); returns the moment, and the setup that starts the node again.
    pub async fn kill(&mut self, number: usize) -> Result<(Instant, NodeSetup), BenchError> {
        let node = self.nodes.get_mut(number).and_then(Option::take);
        let node = node.ok_or_else(|| failed("cluster")(format!("node {number} is not running")))?;
        let killed_at = Instant::now();
        Ok((killed_at, node.kill().await))
    }

    /// Starts a killed node again.
    pub async fn restart(&mut self, number: usize, setup: NodeSetup) -> Result<(), BenchError> {
        let node = BenchNode::start(setup).await?;
        if let Some(slot) = self.nodes.get_mut(number) {
            *slot = Some(node);
        }
        Ok(())
    }

    /// CPU time of all running nodes.
    pub fn cpu_time(&self) -> Result<Duration, BenchError> {
        let times = self.live().map(|(_, node)| cpu_time(node.pid));
        Ok(times.sum::<Result<_, _>>()?)
    }

    /// Kills all nodes and deletes their data.
    pub async fn end(self) {
        for node in self.nodes.into_iter().flatten() {
            node.kill().await;
        }
        // Files that remain are deleted with the folder of the benchmark.
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}

/// Starts a cluster of each size.
pub async fn start_clusters(folder: &Path, sizes: &[usize]) -> Result<Vec<BenchCluster>, BenchError> {
    let mut clusters = Vec::new();
    for &nodes in sizes {
        match BenchCluster::start(folder, nodes).await {
            Ok(cluster) => clusters.push(cluster),
            Err(error) => {
                end_clusters(clusters).await;
                return Err(error);
            }
        }
    }
    Ok(clusters)
}

/// Ends all these clusters.
pub async fn end_clusters(clusters: Vec<BenchCluster>) {
    for cluster in clusters {
        cluster.end().await;
    }
}

/// The cluster as this node sees it.
async fn status(node: &BenchNode) -> Result<ClusterStatus, BenchError> {
    let answer = node.send(Method::GET, "/api/v1/cluster", None).await?;
    serde_json::from_value(answer).map_err(failed("/api/v1/cluster"))
}

/// A join string from the command line.
async fn invite(node: &BenchNode) -> Result<String, BenchError> {
    let mut command = clean_command(program()?);
    command
        .args(["node", "invite", "--json", "--data"])
        .arg(&node.setup.command.data);
    let printed = command.output().await.map_err(failed("troupe node invite"))?;
    let answer: serde_json::Value = serde_json::from_slice(&printed.stdout).unwrap_or_default();
    let string = answer["join_string"].as_str().or(answer["join"].as_str());
    string
        .map(str::to_owned)
        .ok_or_else(|| failed("troupe node invite")("no join string in its output"))
}
