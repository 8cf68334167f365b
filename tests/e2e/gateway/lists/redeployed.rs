//! A server at a URL gets other tools, and announces nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Json, Response};
use axum::routing::post;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::Cluster;

use super::{call, follow_changes, listen, names};

/// Has the tool `stable`, and one that is named after its version. Its sessions end with the version.
struct VersionedServer {
    version: AtomicU32,
    has_sessions: bool,
}

async fn answer(
    State(server): State<Arc<VersionedServer>>,
    headers: HeaderMap,
    Json(request): Json<Value>,
) -> Response {
    let version = format!("v{}", server.version.load(Ordering::SeqCst));
    if headers
        .get("mcp-session-id")
        .is_some_and(|session| session != version.as_str())
    {
        return StatusCode::NOT_FOUND.into_response();
    }
    if request["id"].is_null() {
        return StatusCode::ACCEPTED.into_response();
    }
    let tools = ["stable", version.as_str()];
    let mut reply_headers = HeaderMap::new();
    let mut reply = json!({ "jsonrpc": "2.0", "id": request["id"] });
    match request["method"].as_str().unwrap() {
        "initialize" => {
            if server.has_sessions {
                reply_headers.insert("mcp-session-id", version.parse().unwrap());
            }
            reply["result"] = json!({
                "protocolVersion": "2025-11-25",
                "capabilities": { "tools": {} },
                "serverInfo": { "name": "shop", "version": version },
            });
        }
        "tools/list" => {
            let listed = tools.map(|name| json!({ "name": name, "inputSchema": { "type": "object" } }));
            reply["result"] = json!({ "tools": listed });
        }
        "tools/call" => {
            let is_known = tools.contains(&request["params"]["name"].as_str().unwrap());
            let text = if is_known { "done" } else { "no such tool" };
            reply["result"] = json!({ "content": [{ "type": "text", "text": text }], "isError": !is_known });
        }
        "ping" => reply["result"] = json!({}),
        _ => reply["error"] = json!({ "code": -32601, "message": "Method not found" }),
    }
    (reply_headers, Json(reply)).into_response()
}

async fn assert_call_renews_lists(has_sessions: bool, tool: &str, expected_answer: &str) {
    let server = Arc::new(VersionedServer {
        version: AtomicU32::new(1),
        has_sessions,
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let app = Router::new()
        .route("/mcp", post(answer))
        .with_state(Arc::clone(&server));
    let mut serving = JoinSet::new();
    serving.spawn(async move { axum::serve(listener, app).await.unwrap() });
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    first.add_url_server("shop", &url).await;
    assert!(call(&first.api, "/mcp", tool).await.contains("done"));
    let mut listeners = Vec::new();
    for node in &cluster.nodes {
        assert_eq!(names(&node.api).await, ["shop__stable", "shop__v1"]);
        listeners.push((node, listen(&node.api).await));
    }

    server.version.store(2, Ordering::SeqCst);
    let answered = call(&first.api, "/mcp", tool).await;
    assert!(answered.contains(expected_answer), "{answered}");
    for (node, mut events) in listeners {
        follow_changes(&node.api, &mut events, &["shop__stable", "shop__v2"]).await;
    }
}

#[tokio::test]
async fn a_refused_tool_renews_the_list_at_every_node() {
    assert_call_renews_lists(false, "shop__v1", "no such tool").await;
}

#[tokio::test]
async fn an_ended_session_renews_the_list_at_every_node() {
    assert_call_renews_lists(true, "shop__stable", "done").await;
}
