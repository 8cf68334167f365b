//! HTTP errors as the SDKs for MCP read them: as JSON-RPC errors with an ID.

use super::*;

const PING: &str = r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#;

async fn ping(bed: &Bed, path: &str, key: Option<&str>, content_type: &str) -> Answer {
    let request = bed
        .bare(Method::POST, path)
        .header(header::ACCEPT, "application/json, text/event-stream")
        .header(header::CONTENT_TYPE, content_type);
    let request = match key {
        Some(key) => request.header(header::AUTHORIZATION, format!("Bearer {key}")),
        None => request,
    };
    bed.send(request.body(Body::from(PING)).unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_read_the_reason_of_each_refusal() {
    let bed = Bed::new().await;
    let new = json!({ "name": "desk", "role": "user", "scope": { "virtual_servers": ["desk"] } });
    let made = bed.post("/api/v1/keys", new.to_string()).await;
    assert_eq!(made.status, StatusCode::CREATED, "{}", made.text);
    let made = made.json();
    let admin = Some(bed.key.as_str());
    let desk = made["key"].as_str();
    let json_type = "application/json";
    for (path, key, content_type, status, id, reason) in [
        ("/mcp", None, json_type, 401, Value::Null, "API key"),
        ("/mcp", desk, json_type, 403, Value::Null, "/mcp/virtual/NAME"),
        ("/mcp/servers/missing", admin, json_type, 404, json!(1), "missing"),
        ("/mcp/virtual/missing", admin, json_type, 404, json!(1), "missing"),
        ("/mcp", admin, "text/plain", 415, json!(1), "application/json"),
    ] {
        let answer = ping(&bed, path, key, content_type).await;
        assert_eq!(answer.status.as_u16(), status, "{path}: {}", answer.text);
        assert_eq!(answer.headers[header::CONTENT_TYPE], "application/json");
        let body = answer.json();
        assert_eq!(body.get("id"), Some(&id), "{path}: {body}");
        let message = body["error"]["message"].as_str().unwrap();
        assert!(message.contains(reason), "{path}: {message}");
    }
}
