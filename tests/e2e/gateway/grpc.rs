//! A gRPC service in Python as a server: every kind of method, errors, streams, TLS, and restarts under load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rcgen::{CertificateParams, KeyPair};
use serde_json::{Value, json};
use troupe_tests::mcp::{self, Era};
use troupe_tests::node::{free_address, lasting_address};
use troupe_tests::{Answer, Api, Node, NodeOptions, ServerProcess, eventually, parts};

const PATIENCE: Duration = Duration::from_secs(60);
const CALLERS: usize = 8;

/// Methods with arguments, and a part of the result.
const CALLS: [(&str, &str, &str); 20] = [
    ("Orders_GetOrder", r#"{"id": 1}"#, "Ada"),
    ("Orders_ListOrders", r#"{"state": "OPEN", "limit": 1}"#, "Ada"),
    (
        "Orders_CreateOrder",
        r#"{"customer": "Bo", "items": {"pear": 1}}"#,
        "OPEN",
    ),
    (
        "Orders_UpdateOrder",
        r#"{"order": {"id": "1", "note": "soon"}, "mask": "note"}"#,
        "soon",
    ),
    ("Orders_CancelOrder", r#"{"id": 2}"#, "CANCELLED"),
    ("Orders_DeleteOrder", r#"{"id": 99}"#, "{}"),
    ("Orders_CountOrders", "{}", ""),
    ("Orders_ExportOrders", r#"{"count": 3}"#, "messages"),
    ("Stock_SetItems", r#"{"pieces": {"pear": 7}}"#, "7"),
    ("Stock_CountItem", r#"{"value": "pear"}"#, "7"),
    ("Stock_FindItems", r#"{"value": "ear"}"#, "pear"),
    ("Stock_GetCategories", r#"{"value": 9}"#, "leaf"),
    (
        "Diagnostics_Echo",
        r#"{"large": "9007199254740993", "states": ["PAID"], "text": "é"}"#,
        "9007199254740993",
    ),
    ("Diagnostics_Wait", r#"{"value": "0.01s"}"#, "{}"),
    ("Diagnostics_CountCancelled", "{}", "0"),
    ("Diagnostics_GetMetadata", "{}", "troupe/"),
    ("Diagnostics_GetBytes", r#"{"value": 3}"#, "AAAA"),
    ("Diagnostics_GetTime", "{}", "2001-09-09T01:46:40Z"),
    ("Diagnostics_GetValues", "{}", "two"),
    ("Diagnostics_SetServing", r#"{"value": true}"#, "{}"),
];

/// A node with the service as the server `shop`.
async fn start() -> Option<(Node, ServerProcess)> {
    let port = free_address().port();
    let line = parts::grpc_shop(port, None)?;
    let service = ServerProcess::start(&line, &[]).await;
    let node = Node::start().await;
    let url = format!("http://127.0.0.1:{port}");
    node.cli(&["server", "add", "shop", "--grpc", &url]).await.ok();
    node.wait_online("shop").await;
    node.assert_has_tools("shop").await;
    Some((node, service))
}

async fn call(api: &Api, tool: &str, arguments: Value) -> Answer {
    let path = format!("/api/v1/servers/shop/tools/{tool}/call");
    api.post(&path, &json!({ "arguments": arguments })).await
}

#[tokio::test]
async fn methods_are_called_from_mcp_clients_and_the_command_line() {
    let Some((node, _service)) = start().await else {
        return;
    };
    let detail = node.api.get("/api/v1/servers/shop").await.ok();
    assert_eq!(
        (&detail["transport"], &detail["tools_count"]),
        (&json!("grpc"), &json!(22))
    );
    let client = node.mcp("/mcp", Era::Modern).await;
    for (tool, arguments, part) in CALLS {
        let given: Value = serde_json::from_str(arguments).unwrap();
        let result = mcp::call(&client, &format!("shop__{tool}"), given.clone())
            .await
            .unwrap();
        assert_ne!(result.is_error, Some(true), "{tool}: {result:?}");
        assert!(mcp::text(&result).contains(part), "{tool}: {result:?}");
        let by_name = json!({ "server": "shop", "tool": tool, "arguments": given });
        let result = mcp::call(&client, "call_tool", by_name).await.unwrap();
        assert_ne!(result.is_error, Some(true), "{tool}: {result:?}");
        assert!(mcp::text(&result).contains(part), "{tool}: {result:?}");
        let printed = node.cli(&["tool", "call", "shop", tool, arguments]).await.ok();
        assert!(printed.contains(part), "{tool}: {printed}");
    }
}

#[tokio::test]
async fn a_value_in_a_question_is_sent_or_nothing_is_called() {
    let Some((node, _service)) = start().await else {
        return;
    };
    let answer = node.ask("show order 1").await;
    assert_eq!(answer["calls"][0]["arguments"], json!({ "id": 1 }), "{answer}");
    assert!(answer["answer"].as_str().unwrap().contains("Ada"), "{answer}");

    let answer = node.ask("count the orders 12").await;
    assert_eq!(answer["calls"], json!([]), "{answer}");
}

#[tokio::test]
async fn streams_outlast_the_timeout_and_endless_ones_end() {
    let Some((node, _service)) = start().await else {
        return;
    };
    let timeouts = [
        "--tool-timeout-ms",
        "Orders_ExportOrders=4000",
        "--tool-timeout-ms",
        "Orders_WatchOrders=4000",
    ];
    node.cli(&[["server", "set", "shop"].as_slice(), timeouts.as_slice()].concat())
        .await
        .ok();
    let arguments = json!({ "count": 24, "pause": "0.25s" });
    let exported = node.call_tool("shop", "Orders_ExportOrders", arguments).await;
    let messages = exported["structuredContent"]["messages"].as_array().unwrap();
    assert_eq!((messages.len(), &messages[23]["id"]), (24, &json!("24")));
    let watched = node.call_tool("shop", "Orders_WatchOrders", json!({})).await;
    let messages = watched["structuredContent"]["messages"].as_array().unwrap();
    assert_eq!(messages.len(), 1);
    assert!(
        watched["content"][1]["text"]
            .to_string()
            .contains("no further message"),
        "{watched}"
    );
    let broken = call(
        &node.api,
        "Orders_ExportOrders",
        json!({ "count": 2, "fails": true }),
    )
    .await;
    let result = &broken.ok()["result"];
    assert_eq!(result["isError"], true, "{result}");
    assert!(
        result.to_string().contains("DATA_LOSS: the rest is lost"),
        "{result}"
    );
    assert_eq!(
        result["structuredContent"]["messages"].as_array().map(Vec::len),
        Some(2)
    );
}

#[tokio::test]
async fn errors_say_whose_mistake_it_was() {
    let Some((node, _service)) = start().await else {
        return;
    };
    let wrong = call(&node.api, "Orders_GetOrder", json!({ "number": 1 })).await;
    let problem = wrong.problem(422, "T5002");
    assert!(problem["detail"].to_string().contains("number"), "{problem}");

    let failing = json!({ "code": 3, "message": "wrong order", "field": "customer" });
    let result = call(&node.api, "Diagnostics_Fail", failing).await.ok()["result"].clone();
    assert_eq!(result["isError"], true);
    let text = result["content"][0]["text"].as_str().unwrap();
    assert!(text.starts_with("INVALID_ARGUMENT: wrong order\n"), "{text}");
    assert!(
        text.contains("google.rpc.BadRequest") && text.contains("customer"),
        "{text}"
    );

    let large = call(&node.api, "Diagnostics_GetBytes", json!({ "value": 17 << 20 }))
        .await
        .ok();
    assert_eq!(large["result"]["isError"], true);
    assert!(large.to_string().contains("16777216 bytes"), "{large}");

    // The service counts only a call that it has begun before the timeout.
    let timeout = [
        "server",
        "set",
        "shop",
        "--tool-timeout-ms",
        "Diagnostics_Wait=10000",
    ];
    node.cli(&timeout).await.ok();
    let slow = call(&node.api, "Diagnostics_Wait", json!({ "value": "600s" })).await;
    slow.problem(504, "T3003");
    eventually("the call is cancelled at the service", PATIENCE, async || {
        let cancelled = call(&node.api, "Diagnostics_CountCancelled", json!({}))
            .await
            .ok();
        (cancelled["result"]["content"][0]["text"] == "1").then_some(())
    })
    .await;

    node.call_tool("shop", "Diagnostics_SetServing", json!({ "value": false }))
        .await;
    let report = node.api.post("/api/v1/servers/shop/probe", &json!({})).await.ok();
    assert!(
        report["last_error"].to_string().contains("NOT_SERVING"),
        "{report}"
    );
}

#[tokio::test]
async fn a_service_with_tls_is_registered_with_its_proto_file_and_metadata() {
    let folder = tempfile::tempdir().unwrap();
    let certificate = folder.path().join("certificate.pem");
    let key = folder.path().join("key.pem");
    let pair = KeyPair::generate().unwrap();
    let parameters = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    std::fs::write(&certificate, parameters.self_signed(&pair).unwrap().pem()).unwrap();
    std::fs::write(&key, pair.serialize_pem()).unwrap();
    let port = free_address().port();
    let Some(line) = parts::grpc_shop(port, Some((&certificate, &key))) else {
        return;
    };
    let _service = ServerProcess::start(&line, &[]).await;
    let options = NodeOptions::default().environment("SSL_CERT_FILE", certificate.to_str().unwrap());
    let node = options.start().await;
    let url = format!("https://localhost:{port}");
    let proto = parts::grpc_shop_proto();
    let options = [
        "server",
        "add",
        "shop",
        "--grpc",
        &url,
        "--proto",
        proto.to_str().unwrap(),
        "--header",
        "X-Key=planted",
    ];
    let added = node.cli(&options).await.ok();
    assert!(
        added.contains("ImportOrders is left out, because client-streaming methods are not supported"),
        "{added}"
    );
    node.wait_online("shop").await;
    let metadata = node.call_tool("shop", "Diagnostics_GetMetadata", json!({})).await;
    let metadata = &metadata["structuredContent"];
    assert_eq!(metadata["x-key"], "planted", "{metadata}");
    assert!(
        metadata["seconds left"]
            .as_f64()
            .is_some_and(|left| (590.0..602.0).contains(&left)),
        "{metadata}"
    );
    let detail = node.api.get("/api/v1/servers/shop").await.ok().to_string();
    assert!(!detail.contains("planted"), "{detail}");
    let client = node.mcp("/mcp/servers/shop", Era::Legacy).await;
    let tools = client.list_all_tools().await.unwrap();
    let tool = tools.iter().find(|tool| tool.name == "Orders_GetOrder").unwrap();
    assert_eq!(tool.description.as_deref(), Some("Returns an order."));

    let other = Node::start().await;
    other
        .cli(&[
            "server",
            "add",
            "shop",
            "--grpc",
            &url,
            "--header=X-User=${caller:name}",
            "--ca-file",
            certificate.to_str().unwrap(),
        ])
        .await
        .ok();
    let metadata = other
        .call_tool("shop", "Diagnostics_GetMetadata", json!({}))
        .await;
    assert_eq!(metadata["structuredContent"]["x-user"], "key:admin");

    // Back to server reflection, where comments are missing.
    node.cli(&["server", "set", "shop", "--descriptors", ""])
        .await
        .ok();
    let detail = node.wait_online("shop").await;
    assert_eq!(detail["operation"]["transport"]["descriptors"], Value::Null);
    node.call_tool("shop", "Orders_GetOrder", json!({ "id": 1 }))
        .await;
    let wrong = json!({ "name": "wrong", "grpc": { "url": url, "protos": { "a.proto": "message {" } } });
    let refused = node.api.post("/api/v1/servers", &wrong).await;
    refused.problem(422, "T2017");
}

/// Calls a method until `is_over`; returns the number of successful calls, and the errors.
async fn call_on(
    api: Api,
    tool: &'static str,
    arguments: Value,
    is_over: Arc<AtomicBool>,
) -> (usize, Vec<Answer>) {
    let mut answered = 0;
    let mut failed = Vec::new();
    while !is_over.load(Ordering::Relaxed) {
        let answer = call(&api, tool, arguments.clone()).await;
        match answer.status {
            200 => answered += 1,
            _ => failed.push(answer),
        }
    }
    (answered, failed)
}

#[tokio::test]
async fn a_service_is_killed_and_restarted_under_load() {
    let port = lasting_address().port();
    let Some(line) = parts::grpc_shop(port, None) else {
        return;
    };
    let mut service = ServerProcess::start(&line, &[]).await;
    let node = Node::start().await;
    let url = format!("http://127.0.0.1:{port}");
    node.cli(&["server", "add", "shop", "--grpc", &url]).await.ok();
    node.wait_online("shop").await;
    node.assert_has_tools("shop").await;

    let is_over = Arc::new(AtomicBool::new(false));
    let start = |tool, arguments: Value| {
        let calling = call_on(node.api.clone(), tool, arguments, Arc::clone(&is_over));
        tokio::spawn(calling)
    };
    let reading: Vec<_> = (0..CALLERS)
        .map(|_| start("Diagnostics_Echo", json!({ "text": "hello" })))
        .collect();
    let writing: Vec<_> = (0..CALLERS)
        .map(|_| start("Orders_CreateOrder", json!({ "customer": "Bo" })))
        .collect();
    let count = async || {
        let answer = call(&node.api, "Orders_CountOrders", json!({})).await;
        let text = answer.ok()["result"]["content"][0]["text"].clone();
        text.as_str().unwrap().trim_matches('"').parse::<usize>().unwrap()
    };
    eventually("orders arrive", PATIENCE, async || {
        (count().await > 100).then_some(())
    })
    .await;
    service.kill().await;
    let _service = ServerProcess::start(&line, &[]).await;
    eventually("orders arrive again", PATIENCE, async || {
        (count().await > 100).then_some(())
    })
    .await;
    is_over.store(true, Ordering::Relaxed);

    for caller in reading {
        let (answered, failed) = caller.await.unwrap();
        assert!(answered > 0 && failed.is_empty(), "{failed:?}");
    }
    // A call that may have taken effect is not repeated: at most the one in flight fails.
    for caller in writing {
        let (answered, failed) = caller.await.unwrap();
        assert!(answered > 0 && failed.len() <= 1, "{failed:?}");
        for answer in failed {
            answer.problem(502, "T3002");
        }
    }
}

#[tokio::test]
async fn a_response_with_a_type_that_the_service_does_not_import_is_kept() {
    let Some((node, _service)) = start().await else {
        return;
    };
    for (name, field, value) in [
        ("grpc.health.v1.HealthCheckRequest", "service", "x"),
        ("other.Unknown", "value", "CgF4"),
    ] {
        let url = format!("type.googleapis.com/{name}");
        let echo = node
            .call_tool("shop", "Diagnostics_Echo", json!({ "text": url }))
            .await;
        assert_eq!(
            echo["structuredContent"]["any"],
            json!({ "@type": url, field: value })
        );
    }
}
