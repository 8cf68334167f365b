//! An MCP server with two tools that change nothing: `stock` returns a text, and `photo` a text and a picture.

use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use troupe_tests::Node;

/// A red square of 8 by 8 pixels.
const PNG: &str =
    "iVBORw0KGgoAAAANSUhEUgAAAAgAAAAICAIAAABLbSncAAAAEUlEQVR42mP4z8CAFTEMLQkAKP8/wc53yE8AAAAASUVORK5CYII=";

/// Adds the server `shop`, which runs until the test ends.
pub async fn add_to(node: &Node) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let app = Router::new().route("/mcp", post(answer));
    tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    node.add_url_server("shop", &url).await;
}

async fn answer(Json(message): Json<Value>) -> Response {
    let tool = |name: &str, description: &str| {
        json!({ "name": name, "description": description, "annotations": { "readOnlyHint": true },
            "inputSchema": { "type": "object", "properties": { "item": { "type": "string" } }, "required": ["item"] } })
    };
    let text = |text: &str| json!({ "type": "text", "text": text });
    let mut result = match (message["method"].as_str(), message["params"]["name"].as_str()) {
        (Some("server/discover"), _) => {
            json!({ "supportedVersions": ["2026-07-28"], "capabilities": { "tools": {} } })
        }
        (Some("tools/list"), _) => json!({ "tools": [
            tool("photo", "Returns a photo of an item of the shop"),
            tool("stock", "Returns how many pieces of an item the shop has in stock"),
        ] }),
        (Some("tools/call"), Some("stock")) => json!({ "content": [text("17 pieces")] }),
        (Some("tools/call"), _) => {
            json!({ "content": [text("From the front"), { "type": "image", "mimeType": "image/png", "data": PNG }] })
        }
        _ => {
            let error = json!({ "code": -32601, "message": "method not found" });
            return Json(json!({ "jsonrpc": "2.0", "id": message["id"], "error": error })).into_response();
        }
    };
    result["resultType"] = json!("complete");
    Json(json!({ "jsonrpc": "2.0", "id": message["id"], "result": result })).into_response()
}
