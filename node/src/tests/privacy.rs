//! What users and operators see of servers.

use super::*;

/// A bed with the key of a new principal of this role.
async fn key_of(bed: &Bed, role: &str) -> String {
    let new = json!({ "name": format!("a {role}"), "role": role });
    let made = bed.post("/api/v1/keys", new.to_string()).await;
    made.json()["key"].as_str().unwrap().to_owned()
}

async fn ask(bed: &Bed, key: &str, method: Method, path: &str, body: Value) -> String {
    let request = bed
        .bare(method, path)
        .header(header::AUTHORIZATION, format!("Bearer {key}"))
        .header(header::ACCEPT, "application/json, text/event-stream")
        .header(header::CONTENT_TYPE, "application/json");
    let body = if body.is_null() {
        String::new()
    } else {
        body.to_string()
    };
    bed.send(request.body(body.into()).unwrap()).await.text
}

#[tokio::test(flavor = "multi_thread")]
async fn arguments_and_addresses_are_for_administrators() {
    let bed = Bed::new().await;
    // Says its arguments on standard error, as many servers do.
    let script = "echo \"bad login: $*\" >&2; exit 3";
    let manifest = json!({
        "name": "com.example/published", "description": "x", "version": "1.0.0",
        "remotes": [{ "type": "streamable-http", "url": "http://127.0.0.1:9/mcp?key=VALUE4" }],
    });
    for new in [
        json!({ "name": "process", "command": "/bin/sh", "args": ["-c", script, "sh", "VALUE1", "-p", "VALUE2"] }),
        json!({ "name": "address", "url": "http://127.0.0.1:9/VALUE3/mcp" }),
        json!({ "name": "published", "manifest": manifest }),
    ] {
        let answer = bed.post("/api/v1/servers", new.to_string()).await;
        assert_eq!(answer.status, StatusCode::CREATED, "{}", answer.text);
    }
    let user = key_of(&bed, "user").await;
    let operator = key_of(&bed, "operator").await;
    let call = json!({ "arguments": {} });
    let message = |method: &str, params: Value| json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
    let hello = json!({
        "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": { "name": "x", "version": "1" },
    });
    let mut asked = Vec::new();
    for name in ["process", "address", "published"] {
        let server = format!("/api/v1/servers/{name}");
        asked.extend([
            // First, so that there is an error to report.
            (Method::POST, format!("{server}/tools/x/call"), call.clone()),
            (Method::GET, server.clone(), Value::Null),
            (Method::GET, format!("{server}/tools"), Value::Null),
            (
                Method::POST,
                format!("/mcp/servers/{name}"),
                message("initialize", hello.clone()),
            ),
        ]);
    }
    asked.extend(
        [
            "/api/v1/servers",
            "/v0.1/servers",
            "/v0.1/servers/com.example%2Fpublished/versions",
        ]
        .map(|path| (Method::GET, path.to_owned(), Value::Null)),
    );
    let of_operators = [
        (Method::POST, "/api/v1/servers/process/probe"),
        (Method::GET, "/api/v1/servers/process/log"),
        (Method::GET, "/api/v1/servers/address/log"),
        (Method::GET, "/api/v1/traces"),
        (Method::GET, "/api/v1/status"),
    ];
    let of_operators = of_operators.map(|(method, path)| (method, path.to_owned(), Value::Null));
    for (key, asked) in [
        (&user, &asked[..]),
        (&operator, &asked[..]),
        (&operator, &of_operators[..]),
    ] {
        for (method, path, body) in asked {
            let response = ask(&bed, key, method.clone(), path, body.clone()).await;
            assert!(
                !response.is_empty() && !response.contains("VALUE"),
                "{method} {path}: {response}"
            );
        }
    }
    let listed = ask(&bed, &user, Method::GET, "/api/v1/servers", Value::Null).await;
    let listed: Value = serde_json::from_str(&listed).unwrap();
    let endpoints: Vec<&Value> = listed["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| &item["endpoint"])
        .collect();
    assert_eq!(
        endpoints,
        [
            &Value::Null,
            &json!("127.0.0.1"),
            &json!("sh"),
            &json!("127.0.0.1")
        ]
    );
    // Administrators see everything, the reason of a failure included.
    let shown = bed.get("/api/v1/servers/process").await.text;
    assert!(shown.contains("VALUE1") && shown.contains("VALUE2"), "{shown}");
    let failed = bed
        .post("/api/v1/servers/process/tools/x/call", call.to_string())
        .await
        .text;
    assert!(failed.contains("bad login: VALUE1"), "{failed}");
}
