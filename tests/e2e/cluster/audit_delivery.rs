//! Audit entries leave the cluster: by webhook, by OTLP, as events and as an export.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{ClusterOptions, CollectorStandIn, Node, NodeOptions, eventually};

#[derive(Default)]
struct Webhook {
    is_up: bool,
    refused: usize,
    taken: Vec<Value>,
}

async fn take(State(webhook): State<Arc<Mutex<Webhook>>>, Json(body): Json<Value>) -> StatusCode {
    let mut webhook = webhook.lock().unwrap();
    if !webhook.is_up {
        webhook.refused += 1;
        return StatusCode::SERVICE_UNAVAILABLE;
    }
    webhook.taken.push(body["data"].clone());
    StatusCode::OK
}

#[tokio::test]
async fn delivery_outlasts_an_outage_of_the_receiver_and_the_death_of_the_leader() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let webhook = Arc::<Mutex<Webhook>>::default();
    let app = Router::new()
        .route("/", post(take))
        .with_state(Arc::clone(&webhook));
    let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let collector = CollectorStandIn::start().await;
    let options = ClusterOptions::default()
        .environment("TROUPE_AUDIT_WEBHOOK_URL", &url)
        .environment("TROUPE_AUDIT_OTLP", "true")
        .environment("TROUPE_TELEMETRY_ENDPOINT", &collector.url);
    let mut cluster = options.start(3).await;
    cluster.wait_voters(3).await;

    let leader = cluster.leader().await;
    let api = &cluster.nodes[leader].api;
    api.post("/api/v1/users", &json!({ "name": "ada" })).await.ok();
    eventually("a refused request", SETTLED_WITHIN, async || {
        (webhook.lock().unwrap().refused > 0).then_some(())
    })
    .await;
    cluster.kill(leader).await;
    webhook.lock().unwrap().is_up = true;

    let entry = eventually("the entry at the webhook", SETTLED_WITHIN, async || {
        let taken = webhook.lock().unwrap().taken.clone();
        taken.into_iter().find(|entry| entry["person"]["name"] == "ada")
    })
    .await;
    let id = entry["id"].as_str().unwrap();
    let digest = entry["digest"].as_str().unwrap();
    eventually("the entry at the collector", SETTLED_WITHIN, async || {
        let mut logs = collector.logs().into_iter();
        logs.find(|log| log.text.contains(id) && log.text.contains(digest))
    })
    .await;
    let node = &cluster.nodes[cluster.leader().await];
    node.cli(&["audit", "verify", "--contains", digest]).await.ok();
    let partial = node.cli(&["audit", "export"]).await;
    assert!(
        partial.code == Some(1) && partial.stdout.contains(id),
        "{partial:?}"
    );
    serving.abort();
}

#[tokio::test]
async fn an_export_has_all_pages_and_a_large_apply_gives_few_events() {
    const LIMITS: usize = 520;
    let node = NodeOptions::default().real_access_default().start().await;
    let mut setup = String::new();
    for number in 0..LIMITS {
        setup += &format!("[limits.limit-{number}]\ncalls = 5\nper = \"minute\"\n");
    }
    let file = node.scratch().join("setup.toml");
    std::fs::write(&file, setup).unwrap();
    node.cli(&["apply", file.to_str().unwrap()]).await.ok();

    let exported = node.cli(&["audit", "export", "--action", "limit.set"]).await.ok();
    let entries = exported
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let ids: BTreeSet<String> = entries.map(|entry| entry["id"].to_string()).collect();
    assert_eq!((ids.len(), exported.lines().count()), (LIMITS, LIMITS));

    let page = node.api.get("/api/v1/events?kind=change&limit=500").await.ok();
    let events = page["items"].as_array().unwrap();
    assert!((1..=55).contains(&events.len()), "{page}");
    assert!(
        events.iter().all(|event| ids.contains(&event["id"].to_string())),
        "{page}"
    );
}

#[tokio::test]
async fn a_new_description_of_a_server_is_one_entry_and_one_event() {
    let node = Node::start().await;
    let server = json!({ "name": "shop", "command": "true", "enabled": false });
    node.api.post("/api/v1/servers", &server).await.ok();
    let change = json!({ "description": "Orders" });
    node.api.patch("/api/v1/servers/shop", &change).await.ok();

    let page = node.api.get("/api/v1/audit?action=server.change").await.ok();
    assert_eq!(page["items"].as_array().unwrap().len(), 1, "{page}");
    let entry = &page["items"][0];
    assert_eq!(entry["changes"][0]["field"], "description", "{entry}");
    let events = node.api.get("/api/v1/events?kind=change&limit=1").await.ok();
    assert_eq!(events["items"][0]["id"], entry["id"]);
    assert_eq!(events["items"][0]["text"], "admin changed the server shop.");
    assert_eq!(events["next_cursor"], entry["id"]);
}
