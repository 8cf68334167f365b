//! A real Prometheus that scrapes nodes with the settings and alert rules of `deploy/monitoring`.

use std::process::Stdio;
use std::time::Duration;

use reqwest::Url;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use crate::api::Api;
use crate::node::{Node, free_address};
use crate::parts;
use crate::wait::eventually;

const READY_WITHIN: Duration = Duration::from_secs(60);

/// A running Prometheus; it ends when dropped.
pub struct Prometheus {
    api: Api,
    _process: Child,
    _folder: TempDir,
}

fn documented(file: &str) -> String {
    let path = format!("{}/../deploy/monitoring/{file}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

impl Prometheus {
    /// Scrapes these nodes each second. Alerts fire at once, and rates are those of the last seconds. Nothing where Prometheus may
    /// be missing.
    pub async fn start(nodes: &[Node]) -> Option<Self> {
        let program = parts::prometheus("prometheus")?;
        let folder = tempfile::tempdir().expect("a temporary folder");
        let targets: Vec<String> = nodes.iter().map(|node| format!("\"{}\"", node.listen)).collect();
        let settings = documented("prometheus.yaml")
            .replace("15s", "1s")
            .replace("\"127.0.0.1:7500\"", &targets.join(", "));
        let rules = documented("alerts.yaml").replace("[5m]", "[10s]");
        let rules = rules
            .lines()
            .filter(|line| !line.trim_start().starts_with("for: "));
        let rules = rules.collect::<Vec<_>>().join("\n");
        for (file, text) in [
            ("prometheus.yaml", settings.as_str()),
            ("alerts.yaml", rules.as_str()),
            ("troupe.key", nodes.first()?.key.as_str()),
        ] {
            std::fs::write(folder.path().join(file), text).expect("a file is written");
        }
        let listen = free_address();
        let process = Command::new(program)
            .current_dir(folder.path())
            .args(["--config.file=prometheus.yaml", "--storage.tsdb.path=data"])
            .arg(format!("--web.listen-address={listen}"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("Prometheus starts");
        let prometheus = Self {
            api: Api::new(format!("http://{listen}"), None),
            _process: process,
            _folder: folder,
        };
        eventually("Prometheus ready", READY_WITHIN, async || {
            let ready = prometheus.api.request(reqwest::Method::GET, "/-/ready").send();
            ready.await.ok()?.status().is_success().then_some(())
        })
        .await;
        Some(prometheus)
    }

    /// The value of an expression that has one.
    pub async fn value(&self, expression: &str) -> Option<f64> {
        let url = format!("{}/api/v1/query", self.api.base);
        let url = Url::parse_with_params(&url, [("query", expression)]).expect("a URL");
        let found = self
            .api
            .get(&format!("{}?{}", url.path(), url.query()?))
            .await
            .ok();
        let result = found["data"]["result"].as_array()?.first()?;
        result["value"][1].as_str()?.parse().ok()
    }

    /// The servers for which this alert fires.
    pub async fn firing(&self, alert: &str) -> Vec<String> {
        let found = self.api.get("/api/v1/alerts").await.ok();
        let alerts = found["data"]["alerts"].as_array().cloned().unwrap_or_default();
        let is_meant = |found: &&Value| found["labels"]["alertname"] == alert && found["state"] == "firing";
        let servers = alerts.iter().filter(is_meant);
        servers
            .map(|found| found["labels"]["server"].as_str().unwrap_or_default().to_owned())
            .collect()
    }
}

/// Has `promtool check` look at a text; panics if it finds something. False where Prometheus may be missing.
pub async fn check_metrics(text: &str) -> bool {
    let Some(program) = parts::prometheus("promtool") else {
        return false;
    };
    let mut process = Command::new(program)
        .args(["check", "metrics"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("promtool starts");
    let mut input = process.stdin.take().expect("it is piped");
    input.write_all(text.as_bytes()).await.expect("promtool reads");
    drop(input);
    let output = process.wait_with_output().await.expect("promtool ends");
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said);
    assert!(output.status.success() && said.is_empty(), "{said}");
    true
}

/// Has promtool check the settings and rules of the documentation. False where Prometheus may be missing.
pub async fn check_documented() -> bool {
    let Some(program) = parts::prometheus("promtool") else {
        return false;
    };
    let folder = tempfile::tempdir().expect("a temporary folder");
    std::fs::write(folder.path().join("troupe.key"), "key").expect("a file is written");
    for file in ["prometheus.yaml", "alerts.yaml"] {
        std::fs::write(folder.path().join(file), documented(file)).expect("a file is written");
    }
    let output = Command::new(program)
        .current_dir(folder.path())
        .args(["check", "config", "prometheus.yaml"])
        .output()
        .await
        .expect("promtool runs");
    assert!(output.status.success(), "{output:?}");
    true
}
