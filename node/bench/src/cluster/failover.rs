//! Time from the kill of a node to the next acknowledged write, and to the next answer of a server that it ran.
//!
//! Every kill hits the leader, the worst case: the cluster must elect another leader before it can declare the node lost and
//! start its servers elsewhere.

use std::{
    collections::HashMap,
    path::Path,
    time::{Duration, Instant},
};

use futures::future::select_all;
use reqwest::Method;
use serde::Serialize;
use serde_json::{Value, json};
use troupe_cluster::Timing;
use troupe_protocol::mcp::Era;
use troupe_testbed::process::parent;

use super::{ClusterArgs, bench_cluster::BenchCluster, latency::LatencyStatistics};
use crate::{
    BenchError, Progress, failed,
    fixture::{TOOL, Transport, fixture_arguments, process_id},
    node::BenchNode,
    program,
    report::Limit,
};

const NODES: usize = 3;
/// Servers that run on one node each; enough for every node to run some.
const PLACED_SERVERS: usize = 12;
/// The server whose entry is changed.
const WRITTEN_SERVER: &str = "written";
/// Between two attempts: the resolution of the measurement.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// Servers move back to a restarted node when they are idle.
const MOVE_BACK_TIMEOUT: Duration = Duration::from_secs(2);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// Limits of the 99th percentiles. A server starts only after the lease of its node, which outlasts the tolerated stall.
const WRITE_MS_MAX: f64 = 1_000.0;
const ANSWER_MS_MAX: f64 = Timing::DEFAULT.stall_tolerance_ms as f64 + 1_000.0;

#[derive(Debug, Serialize)]
pub struct FailoverReport {
    nodes: usize,
    /// From the kill of the leader to the next acknowledged write.
    write: LatencyStatistics,
    /// From the kill of the leader to the next answer of a server that it ran.
    answer: LatencyStatistics,
}

pub async fn measure(
    args: &ClusterArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<FailoverReport, BenchError> {
    progress(&format!("failover: {} kills", args.kills));
    let mut cluster = BenchCluster::start(folder, NODES).await?;
    let measured = kills(&mut cluster, args.kills, progress).await;
    cluster.end().await;
    let (writes, answers) = measured?;
    Ok(FailoverReport {
        nodes: NODES,
        write: LatencyStatistics::of(writes),
        answer: LatencyStatistics::of(answers),
    })
}

/// Times to the next write and to the next answer.
async fn kills(
    cluster: &mut BenchCluster,
    kills: u32,
    progress: Progress<'_>,
) -> Result<(Vec<Duration>, Vec<Duration>), BenchError> {
    let program = program()?;
    let fixture = fixture_arguments(Transport::Stdio, Era::Legacy);
    let first = cluster.first()?;
    for server in 0..PLACED_SERVERS {
        let server =
            json!({ "name": placed(server), "command": program, "args": fixture, "only_caches": true });
        first.register(&server).await?;
    }
    first
        .register(&json!({ "name": WRITTEN_SERVER, "command": "true", "enabled": false }))
        .await?;
    let mut writes = Vec::new();
    let mut answers = Vec::new();
    for kill in 1..=kills {
        cluster.settle().await?;
        tokio::time::sleep(MOVE_BACK_TIMEOUT).await;
        let victim = cluster.leader().await?;
        let server = server_of(cluster, victim).await?;
        let (killed, setup) = cluster.kill(victim).await?;
        let written = recovered(cluster, Attempt::Write);
        let answered = async {
            match server {
                Some(server) => recovered(cluster, Attempt::Call(server)).await.map(Some),
                None => Ok(None), // by chance it ran none
            }
        };
        let (written, answered) = futures::future::try_join(written, answered).await?;
        let write = written - killed;
        let answer = answered.map(|answered| answered - killed);
        let answer_ms = answer.map_or(f64::NAN, |answer| answer.as_secs_f64() * 1e3);
        let write_ms = write.as_secs_f64() * 1e3;
        progress(&format!(
            "kill {kill}: after {write_ms:.0} ms written, after {answer_ms:.0} ms answered"
        ));
        writes.push(write);
        answers.extend(answer);
        cluster.restart(victim, setup).await?;
    }
    Ok((writes, answers))
}

fn placed(server: usize) -> String {
    format!("placed-{server}")
}

#[derive(Debug, Clone, Copy)]
enum Attempt {
    Write,
    /// A call of this placed server.
    Call(usize),
}

/// The moment of the first success at any running node. All of them are tried repeatedly.
async fn recovered(cluster: &BenchCluster, attempt: Attempt) -> Result<Instant, BenchError> {
    let trying = cluster
        .live()
        .map(|(_, node)| Box::pin(until_success(node, attempt)));
    let first = select_all(trying);
    match tokio::time::timeout(RECOVERY_TIMEOUT, first).await {
        Ok((moment, ..)) => Ok(moment),
        Err(_) => Err(failed("failover")(format!(
            "no {attempt:?} succeeded within {RECOVERY_TIMEOUT:?}"
        ))),
    }
}

async fn until_success(node: &BenchNode, attempt: Attempt) -> Instant {
    loop {
        let tried = match attempt {
            Attempt::Write => write(node).await,
            Attempt::Call(server) => call(node, server).await.map(|_| ()),
        };
        if tried.is_ok() {
            return Instant::now();
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn write(node: &BenchNode) -> Result<(), BenchError> {
    let body = json!({ "labels": [format!("v{}", fastrand::u64(..))] });
    let path = format!("/api/v1/servers/{WRITTEN_SERVER}");
    let sent = node.send(Method::PATCH, &path, Some(&body));
    let answered = tokio::time::timeout(ATTEMPT_TIMEOUT, sent).await;
    answered.map_err(|_| failed("failover")("no answer"))??;
    Ok(())
}

/// Calls a placed server; returns its process id.
async fn call(node: &BenchNode, server: usize) -> Result<u32, BenchError> {
    let path = format!("/api/v1/servers/{}/tools/{TOOL}/call", placed(server));
    let body = json!({ "arguments": {} });
    let sent = node.send(Method::POST, &path, Some(&body));
    let answered = tokio::time::timeout(ATTEMPT_TIMEOUT, sent).await;
    let answer = answered.map_err(|_| failed("failover")("no answer"))??;
    process_in(&answer).ok_or_else(|| failed("failover")(format!("no process id in {answer}")))
}

/// The process id, which the fixture returns as text.
fn process_in(answer: &Value) -> Option<u32> {
    match answer {
        Value::Object(fields) => match fields.get("text").and_then(Value::as_str) {
            Some(text) => process_id(text),
            None => fields.values().find_map(process_in),
        },
        Value::Array(items) => items.iter().find_map(process_in),
        _ => None,
    }
}

/// A placed server whose process is a child of this node. Waits until all placed servers answer.
async fn server_of(cluster: &BenchCluster, number: usize) -> Result<Option<usize>, BenchError> {
    let nodes: HashMap<u32, usize> = cluster.live().map(|(number, node)| (node.pid, number)).collect();
    let node = cluster.first()?;
    let mut found = None;
    for server in 0..PLACED_SERVERS {
        recovered(cluster, Attempt::Call(server)).await?;
        let Ok(process) = call(node, server).await else {
            continue; // it has moved again
        };
        if parent(process).is_ok_and(|parent| nodes.get(&parent) == Some(&number)) {
            found = Some(server);
        }
    }
    Ok(found)
}

impl FailoverReport {
    /// The report for people.
    pub fn text(&self) -> String {
        let mut text = format!(
            "\nfrom the kill (SIGKILL) of the leader of {} nodes\n{:<42}{:>6}{:>9}{:>9}{:>9}\n",
            self.nodes, "to the next", "kills", "p50 ms", "p99 ms", "max ms"
        );
        let rows = [
            ("acknowledged write", &self.write),
            ("answer of a server that the leader ran", &self.answer),
        ];
        for (what, times) in rows {
            text.push_str(&format!(
                "{what:<42}{:>6}{:>9.0}{:>9.0}{:>9.0}\n",
                times.count, times.p50_ms, times.p99_ms, times.max_ms
            ));
        }
        text
    }

    /// Limits of both recovery times.
    pub fn limits(&self) -> Vec<Limit> {
        let limit = |to: &str, times: &LatencyStatistics, ms_max| {
            let measured = if times.count > 0 { times.p99_ms } else { f64::NAN };
            let what = format!("kill of the leader to {to}: p99 of {}", times.count);
            Limit::at_most(what, measured, ms_max, "ms")
        };
        vec![
            limit("the next acknowledged write", &self.write, WRITE_MS_MAX),
            limit(
                "the next answer of a server that the leader ran",
                &self.answer,
                ANSWER_MS_MAX,
            ),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_id_is_found_at_any_depth() {
        let answer = json!({ "result": { "content": [{ "type": "text", "text": "4711 " }] } });
        assert_eq!(process_in(&answer), Some(4711));
        assert_eq!(process_in(&json!({ "content": [] })), None);
    }

    #[test]
    fn limits_do_not_hold_without_measurements() {
        let nothing = || LatencyStatistics::of(Vec::new());
        let failover = FailoverReport {
            nodes: NODES,
            write: nothing(),
            answer: nothing(),
        };
        assert!(failover.limits().iter().all(|limit| !limit.holds));
    }
}
