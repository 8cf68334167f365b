//! Time from the start of the process to its first answer to a call, on a data folder with one server.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use serde::Serialize;
use serde_json::json;
use troupe_protocol::mcp::Era;
use troupe_testbed::{node::admin_key, statistics::median};

use crate::{
    BenchError, Progress, failed,
    fixture::HttpFixture,
    node::{BenchNode, NodeSetup},
    report::{Limit, Section},
    target::{HttpTarget, Target},
};

const SERVER: &str = "outside";
const MS_MAX: f64 = 20.0;
const TIMEOUT: Duration = Duration::from_secs(30);
/// Between two attempts: the resolution of the measurement.
const RETRY_INTERVAL: Duration = Duration::from_micros(500);

/// Times of all starts.
#[derive(Debug, Serialize)]
pub struct StartReport {
    starts: usize,
    best_ms: f64,
    median_ms: f64,
    /// Median of `troupe --version`, in turn with the starts: what loading the program takes on this machine.
    baseline_ms: f64,
}

/// Starts and kills a node several times.
pub async fn measure(
    repeats: usize,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<StartReport, BenchError> {
    progress(&format!("start: {repeats} times"));
    let fixture = HttpFixture::start(Era::Modern).await?;
    let node = BenchNode::start(NodeSetup::new(folder, "start")?).await?;
    let setup = node.setup.clone();
    let registered = node
        .register(&json!({ "name": SERVER, "url": fixture.url }))
        .await;
    node.stop().await;
    registered?;
    let mut times_ms = Vec::new();
    let mut baselines_ms = Vec::new();
    for _ in 0..repeats {
        baselines_ms.push(print_version(&setup).await?.as_secs_f64() * 1e3);
        times_ms.push(start(&setup).await?.as_secs_f64() * 1e3);
    }
    Ok(StartReport {
        starts: repeats,
        best_ms: times_ms.iter().copied().fold(f64::NAN, f64::min),
        median_ms: median(times_ms),
        baseline_ms: median(baselines_ms),
    })
}

async fn print_version(setup: &NodeSetup) -> Result<Duration, BenchError> {
    let mut command = tokio::process::Command::new(&setup.command.program);
    let started = Instant::now();
    command.arg("--version").output().await.map_err(failed("start"))?;
    Ok(started.elapsed())
}

async fn start(setup: &NodeSetup) -> Result<Duration, BenchError> {
    let command = &setup.command;
    let key = admin_key(&command.data)?;
    let url = format!("http://{}/mcp/servers/{SERVER}", command.listen);
    let target = Target::http(HttpTarget::new(&url, Some(&key), Era::Modern)?);
    let mut command = command.command();
    let started = Instant::now();
    let mut process = command.spawn().map_err(failed("start"))?;
    let answered = tokio::time::timeout(TIMEOUT, async {
        while call(&target).await.is_err() {
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        started.elapsed()
    });
    let answered = answered.await;
    let _ = process.kill().await;
    answered.map_err(|_| failed("start")(format!("no answer within {TIMEOUT:?}")))
}

async fn call(target: &Target) -> Result<(), BenchError> {
    target.caller().await?.call().await
}

impl StartReport {
    /// Limit of the median.
    pub fn limits(&self) -> Vec<Limit> {
        let quantity = format!(
            "start of the process to its first answered call, median of {}",
            self.starts
        );
        vec![Limit::at_most(quantity, self.median_ms, MS_MAX, "ms")]
    }

    /// The report for people.
    pub fn text(&self) -> [Section; 1] {
        let text = format!(
            "\nstart to first answer, median of {}: {:.1} ms; `troupe --version`: {:.1} ms\n",
            self.starts, self.median_ms, self.baseline_ms
        );
        [text.into()]
    }
}
