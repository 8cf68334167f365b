//! One request installs the local models on every node, and the nodes use them without a restart.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use axum::Router;
use axum::http::{StatusCode, Uri};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::api::Answer;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, ClusterOptions, eventually, parts};

const SEARCH_MODELS: &str = "/api/v1/cluster/models?feature=search";
/// No word of the question is in the text that answers it.
const SEARCH: &str = "/api/v1/documents/search?q=sailors+on+the+ocean";

/// Serves a model folder once it is opened, and counts the downloads of the embedding model.
struct Mirror {
    url: String,
    is_open: Arc<AtomicBool>,
    downloads: Arc<AtomicUsize>,
    _server: JoinSet<()>,
}

impl Mirror {
    async fn start(folder: PathBuf) -> Self {
        let is_open = Arc::new(AtomicBool::new(false));
        let downloads = Arc::new(AtomicUsize::new(0));
        let switch = Arc::clone(&is_open);
        let counter = Arc::clone(&downloads);
        let files = Router::new().fallback(move |uri: Uri| {
            let mut file = Err(StatusCode::NOT_FOUND);
            if switch.load(Ordering::SeqCst) {
                counter.fetch_add(usize::from(uri.path().ends_with(".onnx")), Ordering::SeqCst);
                file = Ok(std::fs::read(folder.join(&uri.path()[1..])).unwrap());
            }
            std::future::ready(file)
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let mut server = JoinSet::new();
        server.spawn(async move { axum::serve(listener, files).await.unwrap() });
        Self {
            url,
            is_open,
            downloads,
            _server: server,
        }
    }

    fn downloads(&self) -> usize {
        self.downloads.load(Ordering::SeqCst)
    }
}

/// The tests have the library of ONNX Runtime, but not the archive that a node would download.
pub fn folder_with_runtime(models: &Path) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for file in std::fs::read_dir(models).unwrap().map(Result::unwrap) {
        if file.file_name().to_string_lossy().starts_with("libonnxruntime") {
            std::os::unix::fs::symlink(file.path(), folder.path().join(file.file_name())).unwrap();
        }
    }
    folder
}

/// Waits until this node reports these states of all nodes, and returns its report.
async fn wait_states(api: &Api, expected: [&str; 3]) -> Value {
    eventually(&format!("the states {expected:?}"), SETTLED_WITHIN, async || {
        let cluster = api.get(SEARCH_MODELS).await.ok();
        let nodes = cluster["nodes"].as_array().unwrap().iter();
        let states: Vec<Value> = nodes.map(|node| node["status"]["state"].clone()).collect();
        (states == expected).then_some(cluster)
    })
    .await
}

async fn best_document(api: &Api) -> Value {
    api.get(SEARCH).await.ok()["passages"][0]["name"].clone()
}

async fn add_document(api: &Api) {
    let request = api.request(Method::POST, "/api/v1/documents?name=tide.txt");
    let added = Answer::of(request.body("A vessel departs from a quay two hours before high tide.")).await;
    assert_eq!(added.status, 202, "{added:?}");
    eventually("the document is read", SETTLED_WITHIN, async || {
        let found = api.get("/api/v1/documents/search?q=vessel").await.ok();
        (found["passages"][0]["name"] == "tide.txt").then_some(())
    })
    .await;
}

#[tokio::test]
async fn every_node_installs_on_request_and_searches_by_meaning_without_a_restart() {
    let Some(models) = parts::models() else {
        return;
    };
    let mirror = Mirror::start(models.clone()).await;
    // Two nodes share a folder, as those of the demo do.
    let shared = folder_with_runtime(&models);
    let separate = folder_with_runtime(&models);
    let options = ClusterOptions::default().environment("TROUPE_MODELS_MIRROR_URL", &mirror.url);
    let mut cluster = options.models(shared.path().to_owned()).start(2).await;
    cluster
        .join_with(|node| node.models(separate.path().to_owned()))
        .await;
    cluster.wait_voters(3).await;
    let apis = cluster.apis();
    add_document(&apis[0]).await;
    assert_eq!(best_document(&apis[0]).await, Value::Null);
    let before = wait_states(&apis[2], ["missing"; 3]).await;
    assert_eq!(before["nodes"][0]["status"]["missing"], json!(["minilm-l6-v2"]));

    let refused = cluster.nodes[0].cli(&["model", "install", "search"]).await;
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert_eq!(
        refused.stdout.matches("models.mirror_url").count(),
        3,
        "{refused:?}"
    );

    mirror.is_open.store(true, Ordering::SeqCst);
    cluster.kill(2).await;
    let installed = Answer::of(apis[1].request(Method::POST, SEARCH_MODELS)).await;
    let lines: Vec<Value> = installed
        .text
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let has_progress = |line: &Value| line["status"]["received_bytes"].as_u64() > Some(0);
    assert!(lines.iter().any(has_progress), "{installed:?}");
    for (name, state) in [
        ("node-0", "ready"),
        ("node-1", "ready"),
        ("node-2", "unreachable"),
    ] {
        let last = lines.iter().rfind(|line| line["name"] == name).unwrap();
        assert_eq!(last["status"]["state"], state, "{installed:?}");
    }
    for api in &apis[..2] {
        assert_eq!(api.get("/api/v1/status").await.ok()["model"]["state"], "ready");
    }

    cluster.nodes[2].start_again().await;
    cluster.wait_settled().await;
    wait_states(&apis[0], ["ready", "ready", "missing"]).await;
    assert_eq!(mirror.downloads(), 1);
    eventually(
        "the returned node uses the others' model",
        SETTLED_WITHIN,
        async || (best_document(&apis[2]).await == "tide.txt").then_some(()),
    )
    .await;
    let report = apis[0].get(SEARCH_MODELS).await.ok();
    assert_eq!(report["nodes"][2]["status"]["is_available"], true, "{report}");
    let install_on = async |on| {
        cluster.nodes[0]
            .cli(&["model", "install", "search", "--on", on])
            .await
    };
    assert!(
        install_on("gpu")
            .await
            .stderr
            .contains("no node has the name or label")
    );
    let installed = install_on("node-1").await;
    assert_eq!(installed.stdout.trim(), "node-1: installed", "{installed:?}");
    assert_eq!(mirror.downloads(), 1);
    cluster.nodes[0].cli(&["model", "install", "search"]).await.ok();
    assert_eq!(mirror.downloads(), 2);
    for api in &apis {
        eventually(
            "the document and the tools have vectors",
            SETTLED_WITHIN,
            async || {
                let status = api.get("/api/v1/status").await.ok();
                let has_tools = status["index"]["tools_embedded"] == status["index"]["tools"];
                (has_tools && best_document(api).await == "tide.txt").then_some(())
            },
        )
        .await;
    }
}
