//! What monitoring systems see of a cluster: Prometheus with the alert rules of the documentation, and traces over several nodes.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::collector::SeenSpan;
use troupe_tests::load::PAUSE;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{ClusterOptions, CollectorStandIn, Node, Prometheus, eventually, parts, prometheus};

/// Scrapes, rates over ten seconds and health checks, on a busy machine.
const NOTICED_WITHIN: Duration = Duration::from_secs(120);
/// More than a test lasts.
const CALLS_MAX: u32 = 1_000_000;

#[tokio::test]
async fn an_alert_fires_while_a_server_is_down() {
    if !prometheus::check_documented().await {
        return;
    }
    let options = ClusterOptions::default()
        .environment("TROUPE_HEALTH_PROBE_INTERVAL_MS", "200")
        .environment("TROUPE_UPSTREAM_RESTART_WAIT_MS_MAX", "0");
    let cluster = options.start(3).await;
    let server = HttpUpstream::start().await;
    let address: SocketAddr = {
        let url: reqwest::Url = server.url.parse().unwrap();
        url.socket_addrs(|| None).unwrap()[0]
    };
    let body = json!({ "name": "shop", "url": server.url });
    cluster.nodes[0].api.post("/api/v1/servers", &body).await.ok();
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    let mut load = JoinSet::new();
    for api in cluster.apis() {
        load.spawn(async move {
            let path = "/api/v1/servers/shop/tools/echo/call";
            for _ in 0..CALLS_MAX {
                // Most fail while the server is down.
                api.post(path, &json!({ "arguments": { "text": "hi" } })).await;
                tokio::time::sleep(PAUSE).await;
            }
        });
    }
    let Some(prometheus) = Prometheus::start(&cluster.nodes).await else {
        return;
    };
    let calls = r#"count(rate(troupe_calls_total{server="shop",tool="echo",outcome="answered"}[10s]) > 0)"#;
    eventually("calls of all nodes", NOTICED_WITHIN, async || {
        (prometheus.value(calls).await? == 3.0).then_some(())
    })
    .await;
    // One late scrape or health check on a busy machine is no failure.
    eventually("all nodes ready and no alert", NOTICED_WITHIN, async || {
        let are_ready = prometheus.value("sum(troupe_ready)").await? == 3.0;
        (are_ready && prometheus.firing("TroupeServerDown").await.is_empty()).then_some(())
    })
    .await;

    drop(server);
    for alert in ["TroupeServerDown", "TroupeCallsFail"] {
        eventually(alert, NOTICED_WITHIN, async || {
            (prometheus.firing(alert).await == ["shop"]).then_some(())
        })
        .await;
    }
    let _server = HttpUpstream::start_on(address).await;
    for alert in ["TroupeServerDown", "TroupeCallsFail"] {
        eventually(&format!("the end of {alert}"), NOTICED_WITHIN, async || {
            prometheus.firing(alert).await.is_empty().then_some(())
        })
        .await;
    }

    let api = &cluster.nodes[0].api;
    let metrics = api
        .request(reqwest::Method::GET, "/metrics")
        .header("accept", "text/plain");
    let metrics = metrics.send().await.unwrap().text().await.unwrap();
    let deprecated: BTreeSet<&str> = metrics
        .lines()
        .filter(|line| line.starts_with("# HELP ") && line.contains(" Deprecated: "))
        .filter_map(|line| line.split(' ').nth(2))
        .collect();
    let is_present = |line: &&str| {
        let mut words = line.split([' ', '{']);
        let name = if line.starts_with('#') {
            words.nth(2)
        } else {
            words.next()
        };
        !name.is_some_and(|name| deprecated.contains(name))
    };
    let present: Vec<&str> = metrics.lines().filter(is_present).collect();
    prometheus::check_metrics(&(present.join("\n") + "\n")).await;
}

/// Waits until a node has so many warnings about the failed calls to `shop`, and checks that it says so everywhere. Returns them.
async fn wait_failing(node: &Node, count: usize) -> Vec<Value> {
    let warnings = eventually("the warnings about calls", SETTLED_WITHIN, async || {
        let overview = node.api.try_get("/api/v1/overview").await?;
        let mut warnings = overview["warnings"].as_array()?.clone();
        warnings.retain(|warning| warning["code"] == "calls_failing");
        (warnings.len() == count && overview["servers"][0]["is_failing"] == (count > 0)).then_some(warnings)
    })
    .await;
    for series in [
        r#"troupe_server_failing{server="shop"}"#,
        r#"troupe_warnings{code="calls_failing"}"#,
    ] {
        assert_eq!(node.metric(series).await, Some(count as f64), "{series}");
    }
    let status = node.api.get("/api/v1/status").await.ok();
    assert_eq!(status["servers_failing"]["total"], count, "{status:#}");
    let listed = node.call_tool("troupe", "list_servers", json!({})).await;
    assert_eq!(
        listed["structuredContent"]["servers"][0]["is_failing"],
        count > 0,
        "{listed:#}"
    );
    for command in [&["status"][..], &["server", "list"], &["server", "show", "shop"]] {
        let printed = node.cli(command).await.ok();
        assert_eq!(printed.contains(" failing"), count > 0, "{printed}");
    }
    for (status, is_listed) in [("failing", count > 0), ("online", count == 0)] {
        let printed = node.cli(&["server", "list", "--status", status]).await.ok();
        assert_eq!(printed.contains("shop"), is_listed, "{printed}");
    }
    warnings
}

#[tokio::test]
async fn all_nodes_warn_of_a_failing_tool_until_a_person_or_a_success_ends_that() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let delivered = Arc::<Mutex<String>>::default();
    let taken = Arc::clone(&delivered);
    let take = move |Json(event): Json<Value>| {
        taken.lock().unwrap().push_str(&event.to_string());
        std::future::ready(())
    };
    let mut webhook = JoinSet::new();
    webhook.spawn(async move {
        axum::serve(listener, Router::new().route("/", post(take)))
            .await
            .unwrap()
    });
    let wait_event = async |text: &str| {
        eventually(text, SETTLED_WITHIN, async || {
            delivered.lock().unwrap().contains(text).then_some(())
        })
        .await;
    };
    let options = ClusterOptions::default().environment("TROUPE_CONSOLE_WEBHOOK_URL", &url);
    let mut cluster = options.start(3).await;
    cluster.wait_voters(3).await;
    let server = HttpUpstream::start().await;
    let body = json!({ "name": "shop", "url": server.url });
    cluster.nodes[0].api.post("/api/v1/servers", &body).await.ok();
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    let fail = async |node: &Node| {
        let arguments = json!({ "arguments": { "status": "500 Internal Server Error" } });
        let answer = node
            .api
            .post("/api/v1/servers/shop/tools/echo/call", &arguments)
            .await;
        assert!(answer.text.contains("HTTP 500"), "{answer:?}");
        node.call_tool("shop", "read", json!({})).await;
    };

    for node in cluster.nodes.iter().cycle().take(5) {
        fail(node).await;
    }
    wait_event("Calls to shop/echo began to fail").await;
    let first = wait_failing(&cluster.nodes[0], 1).await;
    for node in &cluster.nodes[1..] {
        assert_eq!(wait_failing(node, 1).await, first);
    }
    let id = first[0]["id"].as_str().unwrap();
    assert!(cluster.nodes[1].cli(&["status"]).await.ok().contains(id));
    cluster.nodes[1].cli(&["warning", "dismiss", id]).await.ok();
    cluster.nodes[1].wait_audited("", "warning.dismiss").await;
    for node in &cluster.nodes {
        wait_failing(node, 0).await;
    }
    let ended = "The warning about failed calls to shop/echo ended.";
    wait_event(ended).await;
    delivered.lock().unwrap().clear();

    let leader = cluster.leader().await;
    for _ in 0..5 {
        fail(&cluster.nodes[leader]).await;
    }
    wait_event("Calls to shop/echo began to fail").await;
    for node in &cluster.nodes {
        wait_failing(node, 1).await;
    }
    cluster.kill(leader).await;
    wait_event("became the leader").await;
    for node in cluster.live() {
        assert_eq!(wait_failing(&cluster.nodes[node], 1).await[0]["id"], id);
    }
    let survivor = &cluster.nodes[cluster.any_live()];
    survivor.call_tool("shop", "echo", json!({ "text": "hi" })).await;
    for node in cluster.live() {
        wait_failing(&cluster.nodes[node], 0).await;
    }
    wait_event(ended).await;
}

#[tokio::test]
async fn a_node_that_joins_later_names_a_revoked_key() {
    let mut cluster = ClusterOptions::default().start(1).await;
    let api = &cluster.nodes[0].api;
    let new = json!({ "name": "old", "role": "user" });
    let key = api.post("/api/v1/keys", &new).await.ok();
    let path = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    api.delete(&path).await.ok();
    let joined = cluster.join().await;
    let api = &cluster.nodes[joined].api;
    eventually("a request under the key's name", SETTLED_WITHIN, async || {
        api.with_key(key["key"].as_str()).get("/v1/models").await;
        let history = api.try_get("/api/v1/call-history?client=old").await?;
        (history["total"]["refused"].as_u64()? > 0).then_some(())
    })
    .await;
}

/// The spans from this one to the first of its trace.
fn way_up<'a>(spans: &'a [SeenSpan], from: &'a SeenSpan) -> Vec<&'a SeenSpan> {
    let mut way = vec![from];
    while let Some(parent) = spans.iter().find(|span| span.id == way[way.len() - 1].parent) {
        way.push(parent);
    }
    way
}

#[tokio::test]
async fn a_question_is_one_trace_over_the_nodes() {
    let Some(time) = parts::time() else { return };
    let collector = CollectorStandIn::start().await;
    let options = ClusterOptions::default().environment("OTEL_EXPORTER_OTLP_ENDPOINT", &collector.url);
    let cluster = options.start(2).await;
    cluster.nodes[0].add_server("time", &time).await;
    let owner = cluster.owner("mcp-server-time").await;
    let asked = &cluster.nodes[1 - owner];
    asked.wait_online("time").await;
    asked.assert_has_tools("time").await;
    let question = json!({ "text": "what time is it in Tokyo?" });
    let answer = asked.api.post("/api/v1/ask", &question).await;
    let id = answer.headers["x-correlation-id"].to_str().unwrap().to_owned();
    answer.ok();

    let way = eventually(
        "a call of the other node in the trace",
        SETTLED_WITHIN,
        async || {
            let spans = collector.trace(&id);
            let calls = spans
                .iter()
                .filter(|span| span.name == "tools/call get_current_time");
            let mut ways = calls.map(|call| way_up(&spans, call));
            let whole = ways.find(|way| {
                let nodes: BTreeSet<&str> = way.iter().map(|span| span.node.as_str()).collect();
                nodes.len() == 2 && way[way.len() - 1].name == "POST /api/v1/ask"
            })?;
            Some(whole.into_iter().cloned().collect::<Vec<SeenSpan>>())
        },
    )
    .await;
    let call = &way[0].attributes;
    assert_eq!(
        (
            &*call["mcp.method.name"],
            &*call["gen_ai.operation.name"],
            &*call["troupe.server"]
        ),
        ("tools/call", "execute_tool", "time")
    );
    assert!(
        way.iter()
            .any(|span| span.attributes["troupe.actor"].starts_with("node/conversations/")),
        "{way:#?}"
    );
    let spans = collector.trace(&id);
    let is_call = |span: &&SeenSpan| {
        let tool = span.attributes.get("gen_ai.tool.name");
        tool.is_some_and(|tool| tool == "get_current_time")
    };
    assert_eq!(spans.iter().filter(is_call).count(), 1, "{spans:#?}");
    let steps = asked.api.get(&format!("/api/v1/traces/{id}")).await.ok();
    assert!(!steps.to_string().contains("bring events here"), "{steps:#}");
}
