//! Servers that are added without options: what their callers share, and what they are told about it.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rmcp::service::RunningService;
use rmcp::{ClientHandler, RoleClient};
use serde_json::json;
use troupe_tests::mcp::{self, Era, Person, Worker};
use troupe_tests::node::free_address;
use troupe_tests::{Cluster, Node, ServerProcess, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);

async fn connect<Handler: ClientHandler>(
    handler: Handler,
    node: &Node,
    key: &str,
    era: Era,
) -> RunningService<RoleClient, Handler> {
    mcp::connect_as(handler, &node.url("/mcp"), Some(key), era)
        .await
        .unwrap()
}

/// The text of the result or error of a tool of the server `desk`.
async fn said<Handler: ClientHandler>(client: &RunningService<RoleClient, Handler>, tool: &str) -> String {
    match mcp::call(client, &format!("desk__{tool}"), json!({})).await {
        Ok(result) => mcp::text(&result),
        Err(error) => error.to_string(),
    }
}

async fn key_of_user(node: &Node, name: &str) -> String {
    node.api
        .post("/api/v1/users", &json!({ "name": name }))
        .await
        .ok();
    let new = json!({ "name": format!("{name}-key"), "role": "user", "user": name });
    let made = node.api.post("/api/v1/keys", &new).await.ok();
    made["key"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn a_shared_process_asks_its_callers_at_every_node_or_names_the_option() {
    let Some(desk) = parts::desk(None) else { return };
    let cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let key = &cluster.nodes[0].key;
    first.add_server("desk", &desk).await;
    let state = async || {
        let result = first.call_tool("desk", "state", json!({})).await;
        result["content"][0]["text"].as_str().unwrap().to_owned()
    };
    let at_start = state().await;

    for node in &cluster.nodes {
        node.wait_online("desk").await;
        for era in Era::BOTH {
            let person = connect(Person::default(), node, key, era).await;
            assert_eq!(said(&person, "sign").await, "ada", "{era:?}");
            assert_eq!(*person.service().asked.lock().unwrap(), ["Who signs?"]);
            assert_eq!(said(&person, "state").await, state().await, "{era:?}");
        }
    }
    assert_eq!(state().await, at_start.replace("signed 0", "signed 6"));
    let person = connect(Person::default(), first, key, Era::Modern).await;
    let refusal = said(&person, "confirm").await;
    assert!(
        refusal.contains("server set desk --generation modern"),
        "{refusal}"
    );

    let refusal = said(&first.mcp("/mcp", Era::Legacy).await, "sign").await;
    assert!(
        refusal.contains("server set desk --process-per-capabilities"),
        "{refusal}"
    );
    assert_eq!(state().await, at_start.replace("signed 0", "signed 7"));

    let folder = Arc::new(Mutex::new(PathBuf::from("/srv/shop")));
    let worker = connect(Worker { folder }, first, key, Era::Legacy).await;
    let refusal = said(&worker, "folder").await;
    assert!(
        refusal.contains("server set desk --sharing per_session"),
        "{refusal}"
    );
    for node in &cluster.nodes {
        let advice = async || {
            node.cli(&["server", "show", "desk"])
                .await
                .stdout
                .contains("The process asks")
                .then_some(())
        };
        eventually("the advice", PATIENCE, advice).await;
    }
    first
        .cli(&["server", "set", "desk", "--sharing", "per_session"])
        .await
        .ok();
    // The worker has called the shared process, whose state it no longer has.
    let first_answer = said(&worker, "folder").await;
    assert!(
        first_answer.starts_with("file:///srv/shop\nThe earlier process"),
        "{first_answer}"
    );
    assert_eq!(said(&worker, "folder").await, "file:///srv/shop");
}

#[tokio::test]
async fn a_process_in_the_newer_era_asks_all_clients_at_every_node() {
    let Some(desk) = parts::desk(None) else { return };
    let cluster = Cluster::start(3).await;
    let first = &cluster.nodes[0];
    let key = &cluster.nodes[0].key;
    first
        .add_server_with("desk", &["--generation", "modern"], &desk)
        .await;
    let mut processes = BTreeSet::new();
    let owner = cluster.owner("desk.py").await;
    // The first call enters at a node that does not run the process.
    for node in cluster.nodes.iter().cycle().skip(owner + 1).take(3) {
        node.wait_online("desk").await;
        for era in Era::BOTH {
            let person = connect(Person::default(), node, key, era).await;
            assert_eq!(said(&person, "confirm").await, "accept", "{era:?}");
            assert_eq!(*person.service().asked.lock().unwrap(), ["Sure?"]);
            processes.insert(said(&person, "state").await);
        }
    }
    assert_eq!(processes.len(), 1, "{processes:?}");
}

#[tokio::test]
async fn a_shared_process_stays_one_in_the_generation_that_is_chosen_for_it() {
    let Some(desk) = parts::desk(None) else { return };
    let node = Node::start().await;
    node.add_server("desk", &desk).await;
    let modern = connect(Person::default(), &node, &node.key, Era::Modern).await;
    let legacy = connect(Person::default(), &node, &node.key, Era::Legacy).await;
    let refusal = said(&modern, "confirm").await;
    assert_eq!(
        said(&modern, "sign").await,
        "ada",
        "the first call has changed no generation"
    );
    assert!(
        refusal.contains("server set desk --generation modern"),
        "{refusal}"
    );
    let status = node.cli(&["status"]).await.stdout;
    assert!(status.contains("set --generation modern"), "{status}");

    node.cli(&["server", "set", "desk", "--generation", "modern"])
        .await
        .ok();
    let restarted = async || said(&modern, "state").await.ends_with("signed 0").then_some(());
    eventually("the restart", PATIENCE, restarted).await;
    assert_eq!(said(&modern, "confirm").await, "accept");
    assert_eq!(said(&legacy, "confirm").await, "accept");
    assert_eq!(said(&legacy, "state").await, said(&modern, "state").await);
    let status = node.cli(&["status"]).await.stdout;
    assert!(!status.contains("--generation"), "{status}");
}

#[tokio::test]
async fn a_stateless_command_gets_each_call_in_the_generation_of_its_client() {
    let Some(desk) = parts::desk(None) else { return };
    let node = Node::start().await;
    node.add_server_with("desk", &["--stateless"], &desk).await;
    let modern = connect(Person::default(), &node, &node.key, Era::Modern).await;
    let legacy = connect(Person::default(), &node, &node.key, Era::Legacy).await;
    assert_eq!(said(&legacy, "sign").await, "ada");
    assert!(said(&modern, "state").await.ends_with("signed 0"));
    assert_eq!(said(&modern, "confirm").await, "accept");
    assert!(said(&legacy, "state").await.ends_with("signed 1"));
}

#[tokio::test]
async fn two_users_share_no_session_at_a_new_server_unless_an_administrator_chooses_it() {
    let port = free_address().port();
    let Some(desk) = parts::desk(Some(port)) else {
        return;
    };
    let _server = ServerProcess::start(&desk, &[]).await;
    let node = Node::start().await;
    let url = format!("http://127.0.0.1:{port}/mcp");
    node.cli(&["server", "add", "desk", "--url", &url]).await.ok();
    let ada = key_of_user(&node, "ada").await;
    let bob = key_of_user(&node, "bob").await;
    let session = async |key: &str| {
        said(
            &connect(Person::default(), &node, key, Era::Legacy).await,
            "session",
        )
        .await
    };

    let of_ada = session(&ada).await;
    assert_eq!(of_ada.len(), 32, "{of_ada}");
    assert_eq!(session(&ada).await, of_ada);
    assert_ne!(session(&bob).await, of_ada);
    let folder = Arc::new(Mutex::new(PathBuf::from("/srv/shop")));
    let refusal = said(
        &connect(Worker { folder }, &node, &ada, Era::Legacy).await,
        "folder",
    )
    .await;
    assert!(refusal.contains("--sharing per_session"), "{refusal}");

    node.cli(&["server", "set", "desk", "--sharing", "shared"])
        .await
        .ok();
    assert_eq!(session(&ada).await, session(&bob).await);
}
