//! Export over OTLP, and what servers get of the trace.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::upstream::{HttpUpstream, Traceparents};
use troupe_tests::wire::modern_call;
use troupe_tests::{Answer, CollectorStandIn, Node, NodeOptions, eventually};

const EXPORTED_WITHIN: Duration = Duration::from_secs(60);
const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const STEP: &str = "b7ad6b7169203331";

async fn register(node: &Node, server: &HttpUpstream) {
    let body = json!({ "name": "shop", "url": server.url });
    node.api.post("/api/v1/servers", &body).await.ok();
    node.wait_online("shop").await;
}

/// Calls a tool with this `traceparent` in `_meta`.
async fn call(node: &Node, traceparent: &str) {
    let request = modern_call(&node.api, "/mcp/servers/shop", "echo", &json!({ "text": "hi" }));
    let request = request.build().unwrap();
    let body = request.body().and_then(|body| body.as_bytes()).unwrap();
    let mut message: Value = serde_json::from_slice(body).unwrap();
    message["params"]["_meta"]["traceparent"] = traceparent.into();
    let headers = request.headers().clone();
    let request = node
        .api
        .request(Method::POST, "/mcp/servers/shop")
        .headers(headers);
    Answer::of(request.body(message.to_string())).await.ok();
}

#[tokio::test]
async fn a_clients_trace_continues_here_and_at_the_server() {
    let collector = CollectorStandIn::start().await;
    let server = HttpUpstream::start().await;
    let headers = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(headers.path(), "authorization=Bearer%20abc\n").unwrap();
    let node = NodeOptions::default()
        .environment("TROUPE_TELEMETRY_ENDPOINT", &collector.url)
        .environment("TROUPE_TELEMETRY_HEADERS_FILE", headers.path().to_str().unwrap())
        .environment("OTEL_METRIC_EXPORT_INTERVAL", "500")
        .environment("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")
        .environment("OTEL_EXPORTER_OTLP_METRICS_COMPRESSION", "none")
        .start()
        .await;
    register(&node, &server).await;
    call(&node, &format!("00-{TRACE}-{STEP}-01")).await;
    let spans = eventually("the spans of the call", EXPORTED_WITHIN, async || {
        let spans = collector.trace(TRACE);
        let has_both = ["tools/call", "tools/call echo"]
            .iter()
            .all(|name| spans.iter().any(|span| span.name == *name));
        has_both.then_some(spans)
    })
    .await;
    let named = |name: &str| spans.iter().find(|span| span.name == name).unwrap();
    let received = named("tools/call");
    let sent = named("tools/call echo");
    assert_eq!(received.parent, STEP);
    assert_eq!(sent.parent, received.id);
    let traceparent = Some(format!("00-{TRACE}-{}-01", sent.id));
    assert_eq!(server.traceparents(), [[traceparent.clone(), traceparent]]);

    // The client does not export this trace, so Troupe does not either.
    let unsampled = "1af7651916cd43dd8448eb211c80319c";
    call(&node, &format!("00-{unsampled}-{STEP}-00")).await;
    let [of_header, _] = &server.traceparents()[1];
    let of_header = of_header.as_deref().unwrap();
    assert!(
        of_header.contains(unsampled) && of_header.ends_with("-00"),
        "{of_header}"
    );
    let seen = collector.spans_count();
    node.api.post("/api/v1/ask", &json!({ "text": "hello" })).await;
    eventually("later spans", EXPORTED_WITHIN, async || {
        (collector.spans_count() > seen).then_some(())
    })
    .await;
    assert_eq!(collector.trace(unsampled).len(), 0);

    eventually("metrics and logs", EXPORTED_WITHIN, async || {
        let has = |name: &str| collector.metrics().iter().any(|metric| metric == name);
        let has_metrics = has("mcp.client.operation.duration") && has("troupe_calls");
        (has_metrics && !collector.logs().is_empty()).then_some(())
    })
    .await;
    assert!(collector.keys().iter().all(|key| key == "Bearer abc"));
    assert_eq!(collector.compressed(), ["logs", "traces"]);
}

#[tokio::test]
async fn without_telemetry_a_call_passes_as_it_is() {
    let server = HttpUpstream::start().await;
    let node = Node::start().await;
    register(&node, &server).await;
    let of_client = format!("00-{TRACE}-{STEP}-01");
    call(&node, &of_client).await;
    let expected: Traceparents = [None, Some(of_client)];
    assert_eq!(server.traceparents(), [expected]);
}

/// The ID of the trace of a call that fails.
async fn failing_call(node: &Node) -> String {
    let path = "/api/v1/servers/shop/tools/echo/call";
    let answer = node
        .api
        .post(path, &json!({ "arguments": { "text": "fail" } }))
        .await;
    answer.headers["x-correlation-id"].to_str().unwrap().to_owned()
}

#[tokio::test]
async fn failed_calls_are_shown_as_failed() {
    const CALLS: usize = 10;
    let server = HttpUpstream::start().await;
    let node = NodeOptions::default()
        .environment("TROUPE_UPSTREAM_RESTART_WAIT_MS_MAX", "0")
        .start()
        .await;
    register(&node, &server).await;
    let mut traces = Vec::new();
    for _ in 0..CALLS {
        traces.push(failing_call(&node).await);
    }
    drop(server);
    for _ in 0..CALLS {
        traces.push(failing_call(&node).await);
    }
    for id in traces {
        let trace = node.api.get(&format!("/api/v1/traces/{id}")).await.ok();
        let steps = trace["roots"][0]["children"].as_array().unwrap();
        let is_failed = |step: &Value| step["kind"] == "upstream" && step["outcome"]["kind"] == "failed";
        assert!(steps.iter().any(is_failed), "{trace:#}");
    }
    let metrics = node.api.get("/metrics").await.text;
    for outcome in ["tool_error", "lost"] {
        let series =
            format!("troupe_calls_total{{server=\"shop\",tool=\"echo\",outcome=\"{outcome}\"}} {CALLS}\n");
        assert!(metrics.contains(&series), "{metrics}");
    }
}
