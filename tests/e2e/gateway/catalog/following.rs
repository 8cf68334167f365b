//! A catalogue follows a registry that withdraws entries without a status, and fails.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::Router;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::registries::Registries;
use troupe_tests::{Node, eventually};

use super::{PATIENCE, assert_has, entry, greeter, run};

#[derive(Default)]
pub struct List {
    /// Each version as JSON, and whether it is the latest. The cursor is a position in this list.
    pub versions: Vec<(String, bool)>,
    pub page_size: usize,
    /// A cursor, how often it still fails, and the `Retry-After` of the failures.
    pub failing: Option<(usize, u32, &'static str)>,
    /// Whether each request was for the latest versions, and its cursor.
    pub requests: Vec<(bool, usize)>,
}

/// A registry that ignores `updated_since`.
pub struct ListServer {
    pub url: String,
    list: Arc<Mutex<List>>,
    _serving: JoinSet<()>,
}

impl ListServer {
    pub async fn start(page_size: usize) -> Self {
        let list = Arc::new(Mutex::new(List {
            page_size,
            ..List::default()
        }));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let app = Router::new()
            .route("/v0.1/servers", get(page))
            .with_state(Arc::clone(&list));
        let mut serving = JoinSet::new();
        serving.spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self {
            url,
            list,
            _serving: serving,
        }
    }

    pub fn list(&self) -> MutexGuard<'_, List> {
        self.list.lock().unwrap()
    }

    /// Appends servers with one version each.
    fn fill(&self, count: usize) {
        for number in 0..count {
            let server = entry("npm", &format!("other{number}"), "1.0.0", json!([]));
            self.list().versions.push((server.to_string(), true));
        }
    }
}

async fn page(
    State(list): State<Arc<Mutex<List>>>,
    Query(query): Query<HashMap<String, String>>,
) -> Response {
    let mut list = list.lock().unwrap();
    let start: usize = query.get("cursor").map_or(0, |cursor| cursor.parse().unwrap());
    let wants_latest = query.contains_key("version");
    list.requests.push((wants_latest, start));
    if let Some((cursor, times, pause)) = &mut list.failing
        && *cursor == start
        && *times > 0
    {
        *times -= 1;
        return (StatusCode::BAD_GATEWAY, [("retry-after", *pause)]).into_response();
    }
    let mut listed = (start..list.versions.len()).filter(|at| !wants_latest || list.versions[*at].1);
    let servers: Vec<&str> = listed
        .by_ref()
        .take(list.page_size)
        .map(|at| list.versions[at].0.as_str())
        .collect();
    let metadata = json!({ "nextCursor": listed.next().map(|at| at.to_string()) });
    format!(
        r#"{{"servers": [{}], "metadata": {metadata}}}"#,
        servers.join(",")
    )
    .into_response()
}

/// Waits until the node has all of the catalogue `company`.
pub async fn wait_whole(node: &Node, within: std::time::Duration) -> Value {
    eventually("the whole catalogue", within, async || {
        let catalogs = node.api.get("/api/v1/catalogs").await.ok();
        let company = catalogs
            .as_array()?
            .iter()
            .find(|catalog| catalog["name"] == "company")?;
        (company["is_partial"] == false && company["error"].is_null()).then(|| company.clone())
    })
    .await
}

#[tokio::test]
async fn a_first_reading_survives_errors_and_goes_on_after_a_restart() {
    let registry = ListServer::start(2).await;
    let mut node = Node::start().await;
    registry.fill(20);
    registry.list().failing = Some((14, 4, "0"));
    let added = run(&node, &format!("catalog add company {}", registry.url))
        .await
        .ok();
    assert_eq!(added.trim(), "company: 20 servers");
    assert_eq!(registry.list().requests[0], (true, 0));
    run(&node, "catalog remove company").await.ok();

    registry.list().failing = Some((14, u32::MAX, "600"));
    let added = run(&node, &format!("catalog add company {}", registry.url))
        .await
        .ok();
    assert_has(&added, &["14 servers", "partial", "502"]);
    assert_has(
        &run(&node, "catalog request other1").await.failed(),
        &[
            "not read completely",
            "full name: com.example/other1 --catalog company",
        ],
    );
    assert_has(
        &run(&node, "catalog show com.example/other1").await.stderr,
        &["partial"],
    );
    node.kill().await;
    registry.list().failing = None;
    registry.list().requests.clear();
    node.start_again().await;
    assert_eq!(wait_whole(&node, PATIENCE).await["entries"], 20);
    assert!(!registry.list().requests.contains(&(true, 0)));
    run(&node, "catalog show other19").await.ok();
}

#[tokio::test]
async fn only_a_whole_reading_removes_entries() {
    let Some(packages) = Registries::start().await else {
        return;
    };
    let registry = ListServer::start(2).await;
    let node = packages.node().start().await;
    let official = json!({ "status": "deprecated", "statusMessage": "Use the successor" });
    let deprecated = json!({ "server": greeter("1.0.0"), "_meta": { "io.modelcontextprotocol.registry/official": official } });
    registry.list().versions.push((deprecated.to_string(), true));
    registry.fill(6);
    let add = format!("catalog add company {}", registry.url);
    run(&node, &add).await.ok();
    assert_has(
        &run(&node, "catalog show greeter").await.ok(),
        &["Use the successor"],
    );
    run(&node, "catalog install greeter").await.ok();

    registry.list().versions.remove(0);
    registry.list().failing = Some((4, u32::MAX, "600"));
    assert_has(&run(&node, "catalog refresh company").await.failed(), &["502"]);
    assert_has(&run(&node, "catalog outdated").await.ok(), &["deprecated"]);
    registry.list().failing = None;
    assert_has(&run(&node, "catalog refresh company").await.ok(), &["6 servers"]);
    assert_has(
        &run(&node, "catalog outdated").await.ok(),
        &["greeter", "deleted"],
    );
    run(&node, "catalog show greeter").await.failed();

    run(&node, "catalog remove company").await.ok();
    registry.list().failing = Some((4, u32::MAX, "600"));
    assert_has(&run(&node, &add).await.ok(), &["partial"]);
    assert!(!run(&node, "catalog outdated").await.ok().contains("greeter"));
}
