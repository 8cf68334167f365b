//! Requests that arrive while a node is still starting.

use std::time::Duration;

use axum::body::Body;
use http::{Method, StatusCode, header};
use serde_json::json;
use troupe_identity::access::AccessMessage;
use troupe_runtime::{ActorPath, Mailbox};

use super::Bed;

#[tokio::test]
async fn a_request_waits_until_a_starting_node_has_read_its_servers() {
    let bed = Bed::new().await;
    // The mailbox of an actor that has not started, so the node counts as starting.
    let _starting = Mailbox::<AccessMessage>::new(&bed.node.state.system, ActorPath::new("slow"), 1);
    let server = json!({ "name": "late", "command": "true" });
    let message = json!({ "jsonrpc": "2.0", "id": 1, "method": "ping" });
    let mcp = bed
        .request(Method::POST, "/mcp/servers/late")
        .header(header::CONTENT_TYPE, "application/json")
        .header(header::ACCEPT, "application/json, text/event-stream")
        .body(Body::from(message.to_string()))
        .unwrap();
    let register = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        bed.post("/api/v1/servers", server.to_string()).await
    };
    let (shown, taken, registered) = tokio::join!(bed.get("/api/v1/servers/late"), bed.send(mcp), register);
    assert_eq!(registered.status, StatusCode::CREATED, "{}", registered.text);
    assert_eq!(shown.status, StatusCode::OK, "{}", shown.text);
    // The response of the server itself does not matter here.
    assert!(!taken.text.contains("just started"), "{}", taken.text);
}
