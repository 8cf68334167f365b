//! Memory, CPU time and network traffic of idle nodes.
//!
//! Traffic is read from the kernel's counters of the loopback device, which include all headers. To exclude other traffic, this
//! program starts itself again in a separate network namespace (`unshare`). If the machine does not allow that, the figures
//! include other traffic on loopback, and the report says so. [`socket_traffic`](super::socket_traffic) reads the traffic of
//! each node.

use std::{path::Path, process::Stdio, time::Duration};

use serde::{Deserialize, Serialize};
use troupe_testbed::{node::clean_command, process::resident_bytes};

use super::{
    ClusterArgs,
    bench_cluster::BenchCluster,
    socket_traffic::{SentTraffic, sent_by_process},
};
use crate::{
    BenchError, Progress, failed, program,
    report::{Limit, Section, Table},
};

/// Set for the process in the separate network.
const OWN_NETWORK: &str = "TROUPE_BENCH_OWN_NETWORK";
/// By then the nodes of a new cluster are idle.
const SETTLE: Duration = Duration::from_secs(6);
/// Limit for each node of a cluster of ten.
const BYTES_PER_S_MAX: f64 = 4_096.0;
const NODES_WITH_LIMITS: usize = 10;

/// One size of cluster.
#[derive(Debug, Serialize, Deserialize)]
pub struct IdleRow {
    nodes: usize,
    /// Mean resident memory of a node.
    memory_mib: f64,
    /// Mean CPU time of a node, in per cent of a core.
    cpu_percent: f64,
    /// Mean traffic that a node sends, with headers.
    bytes_per_s: f64,
    /// The same in packets, including acknowledgements.
    packets_per_s: f64,
    /// The node that sends most, which is the leader. `None` if `ss` is not installed.
    busiest: Option<BusiestNode>,
    /// Whether the figures exclude other traffic on loopback.
    #[serde(rename = "alone_on_the_wire")]
    has_own_network: bool,
}

/// Traffic of the node that sends most.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct BusiestNode {
    written_bytes_per_s: f64,
    /// Payload and headers, including acknowledgements.
    bytes_per_s: f64,
    messages_per_s: f64,
}

pub async fn measure(
    args: &ClusterArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<Vec<IdleRow>, BenchError> {
    if std::env::var_os(OWN_NETWORK).is_none()
        && let Some(rows) = in_own_network(args, progress).await?
    {
        return Ok(rows);
    }
    let mut rows = Vec::new();
    for &nodes in &args.idle_nodes {
        progress(&format!("idle: {nodes} nodes"));
        let cluster = BenchCluster::start(folder, nodes).await?;
        let row = measure_cluster(&cluster, nodes, args.idle_seconds).await;
        cluster.end().await;
        rows.push(row?);
    }
    Ok(rows)
}

/// Runs this part in a separate network. Returns `None` if the machine does not allow that.
async fn in_own_network(
    args: &ClusterArgs,
    progress: Progress<'_>,
) -> Result<Option<Vec<IdleRow>>, BenchError> {
    let sizes: Vec<String> = args.idle_nodes.iter().map(usize::to_string).collect();
    let sizes = sizes.join(",");
    let seconds = args.idle_seconds.to_string();
    let mut command = clean_command("unshare");
    command
        .args(["--user", "--map-root-user", "--net", "--", "sh", "-c"])
        .arg("ip link set lo up && exec \"$0\" \"$@\"")
        .arg(program()?)
        .args(["bench", "cluster", "--only", "idle", "--json"])
        .args(["--idle-nodes", &sizes, "--idle-seconds", &seconds])
        .env(OWN_NETWORK, "1")
        .stderr(Stdio::null());
    progress(&format!("idle: {sizes} nodes, in a network of their own"));
    let Ok(printed) = command.output().await else {
        return Ok(None); // unshare is not installed
    };
    #[derive(Deserialize)]
    struct Answer {
        idle: Vec<IdleRow>,
    }
    let answer: Option<Answer> = serde_json::from_slice(&printed.stdout).ok();
    Ok(answer.map(|answer| answer.idle))
}

async fn measure_cluster(cluster: &BenchCluster, nodes: usize, seconds: f64) -> Result<IdleRow, BenchError> {
    tokio::time::sleep(SETTLE).await;
    let sockets = sent_by_process().await;
    let wire = LoopbackTraffic::now()?;
    let cpu = cluster.cpu_time()?;
    tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
    let sockets_after = sent_by_process().await;
    let wire_after = LoopbackTraffic::now()?;
    let cpu_after = cluster.cpu_time()?;
    let per_node_second = |count: u64| count as f64 / (seconds * nodes as f64);
    let mut memory_bytes = 0;
    for (_, node) in cluster.live() {
        memory_bytes += resident_bytes(node.pid)?;
    }
    let busiest = cluster
        .live()
        .filter_map(|(_, node)| Some(sockets_after.get(&node.pid)?.since(*sockets.get(&node.pid)?)))
        .max_by_key(SentTraffic::wire_bytes);
    Ok(IdleRow {
        nodes,
        memory_mib: memory_bytes as f64 / f64::from(1 << 20) / nodes as f64,
        cpu_percent: (cpu_after.saturating_sub(cpu)).as_secs_f64() * 100.0 / (seconds * nodes as f64),
        bytes_per_s: per_node_second(wire_after.bytes.saturating_sub(wire.bytes)),
        packets_per_s: per_node_second(wire_after.packets.saturating_sub(wire.packets)),
        busiest: busiest.map(|sent| BusiestNode {
            written_bytes_per_s: sent.bytes as f64 / seconds,
            bytes_per_s: sent.wire_bytes() as f64 / seconds,
            messages_per_s: sent.messages as f64 / seconds,
        }),
        has_own_network: std::env::var_os(OWN_NETWORK).is_some(),
    })
}

/// Traffic that the loopback device has sent so far.
struct LoopbackTraffic {
    bytes: u64,
    packets: u64,
}

impl LoopbackTraffic {
    fn now() -> Result<Self, BenchError> {
        let path = "/proc/self/net/dev";
        let table = std::fs::read_to_string(path).map_err(failed(path))?;
        Self::parse(&table).ok_or_else(|| failed(path)("unexpected format"))
    }

    /// The name, eight fields of received traffic, then sent bytes and packets.
    fn parse(table: &str) -> Option<Self> {
        let line = table
            .lines()
            .find_map(|line| line.trim_start().strip_prefix("lo:"))?;
        let fields: Vec<u64> = line
            .split_whitespace()
            .filter_map(|field| field.parse().ok())
            .collect();
        Some(Self {
            bytes: *fields.get(8)?,
            packets: *fields.get(9)?,
        })
    }
}

/// The report for people.
pub fn text(rows: &[IdleRow]) -> Vec<Section> {
    let headings = vec![
        "idle nodes",
        "memory MiB",
        "cpu %",
        "bytes/s",
        "packets/s",
        "leader: written b/s",
        "bytes/s",
        "messages/s",
    ];
    let row = |row: &IdleRow| {
        let busiest = |figure: fn(&BusiestNode) -> f64| {
            let figure = row.busiest.as_ref().map(figure);
            figure.map_or_else(|| "-".to_owned(), |figure| format!("{figure:.0}"))
        };
        vec![
            row.nodes.to_string(),
            format!("{:.1}", row.memory_mib),
            format!("{:.2}", row.cpu_percent),
            format!("{:.0}", row.bytes_per_s),
            format!("{:.1}", row.packets_per_s),
            busiest(|busiest| busiest.written_bytes_per_s),
            busiest(|busiest| busiest.bytes_per_s),
            busiest(|busiest| busiest.messages_per_s),
        ]
    };
    let table = Table {
        headings,
        rows: rows.iter().map(row).collect(),
    };
    let mut text = vec!["\n".into(), table.into()];
    if rows.iter().any(|row| !row.has_own_network) {
        text.push(
            "this machine does not allow a separate network: the figures include other traffic on the loopback interface\n"
                .into(),
        );
    }
    text
}

/// Limits for a cluster of ten nodes.
pub fn limits(rows: &[IdleRow]) -> Vec<Limit> {
    let Some(row) = rows.iter().find(|row| row.nodes == NODES_WITH_LIMITS) else {
        return Vec::new();
    };
    let limit = |what: &str, measured: f64| {
        let quantity = format!("idle, {NODES_WITH_LIMITS} nodes: {what}");
        Limit::at_most(quantity, measured, BYTES_PER_S_MAX, "B/s")
    };
    let leader = |figure: fn(BusiestNode) -> f64| row.busiest.map_or(f64::NAN, figure);
    vec![
        limit(
            "traffic that a node sends, headers included, mean",
            row.bytes_per_s,
        ),
        limit(
            "data that the leader sends, encrypted",
            leader(|busiest| busiest.written_bytes_per_s),
        ),
        limit(
            "traffic that the leader sends, headers included",
            leader(|busiest| busiest.bytes_per_s),
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sent_traffic_is_read_from_the_kernels_table() {
        let table = "Inter-|   Receive    |  Transmit\n face |bytes packets errs\n\
                        lo: 100 2 0 0 0 0 0 0 300 4 0 0 0 0 0 0\n\
                      eth0: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0\n";
        let wire = LoopbackTraffic::parse(table).map(|wire| (wire.bytes, wire.packets));
        assert_eq!(wire, Some((300, 4)));
        assert!(LoopbackTraffic::parse("nothing").is_none());
    }
}
