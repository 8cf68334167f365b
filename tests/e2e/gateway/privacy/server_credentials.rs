//! A server repeats its credentials in an error or in a link to the next page. No caller gets them, and the rest stays.

use axum::http::{HeaderMap, Uri};
use axum::{Json, Router};
use serde_json::json;
use tokio::net::TcpListener;
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Cluster, Node, parts};

/// A query has it percent-encoded.
const KEY: &str = "4f9c2e71/b8a0+5d36=";
/// The part of the key that no encoding changes.
const KEY_START: &str = "4f9c2e71";

fn assert_masked(way: &str, text: &str) {
    assert!(
        text.contains("q=Kiell&units=imperial&appid=[secret]") && !text.contains(KEY_START),
        "{way}: {text}"
    );
}

#[tokio::test]
async fn a_typing_error_gives_no_caller_the_key_of_a_fastmcp_server() {
    let Some(command) = parts::fastmcp(3, "weather.py") else {
        return;
    };
    // One of the two nodes forwards its calls.
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    let key = format!("API_KEY={KEY}");
    let options = ["--env", &key, "--env", "UNITS=imperial"];
    first.add_server_with("weather", &options, &command).await;
    first
        .cli(&["virtual", "add", "v", "--server", "weather"])
        .await
        .ok();
    let arguments = json!({ "city": "Kiell" });
    for node in &cluster.nodes {
        node.wait_online("weather").await;
        node.wait_tools("weather").await;
        let result = node
            .call_tool("weather", "forecast", json!({ "city": "Kiel" }))
            .await;
        assert_eq!(result["content"][0]["text"], "rain");

        let call = json!({ "arguments": arguments });
        let answer = node
            .api
            .post("/api/v1/servers/weather/tools/forecast/call", &call)
            .await;
        assert_masked("REST", &answer.text);
        let read = json!({ "uri": "weather://cities/Kiell" });
        let answer = node
            .api
            .post("/api/v1/servers/weather/resources/read", &read)
            .await;
        assert_masked("a JSON-RPC error", &answer.text);

        let indirect = json!({ "server": "weather", "tool": "forecast", "arguments": arguments });
        for era in Era::BOTH {
            for (path, tool, arguments) in [
                ("/mcp", "weather__forecast", &arguments),
                ("/mcp", "call_tool", &indirect),
                ("/mcp/servers/weather", "forecast", &arguments),
                ("/mcp/virtual/v", "forecast", &arguments),
            ] {
                let client = node.mcp(path, era).await;
                let result = mcp::call(&client, tool, arguments.clone()).await.unwrap();
                assert_eq!(result.is_error, Some(true), "{result:?}");
                assert_masked(&format!("{tool} at {path}"), &format!("{result:?}"));
            }
        }
    }
}

#[tokio::test]
async fn the_link_to_a_next_page_has_no_key_and_keeps_ordinary_values() {
    const TENANT: &str = "7c9e6679-7425-40de-944b-e07fc1f90ae7";
    let page = async |uri: Uri, headers: HeaderMap| {
        let header = |name: &str| headers.get(name).map(|value| value.to_str().unwrap().to_owned());
        let next = format!("{uri}&page=2");
        let link = format!("<{next}>; rel=next");
        let body = json!({ "next": next, "zone": header("time-zone"), "tenant": header("x-tenant-id") });
        ([("link", link)], Json(body))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let app = Router::new().fallback(page);
    let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let document = json!({
        "openapi": "3.0.3", "info": { "title": "Shop", "version": "1" }, "security": [{ "key": [] }],
        "components": { "securitySchemes": { "key": { "type": "apiKey", "in": "query", "name": "code" } } },
        "paths": { "/orders": { "get": { "operationId": "orders", "responses": { "200": { "description": "a page" } } } } },
    });
    let node = Node::start().await;
    let file = node.scratch().join("shop.json");
    std::fs::write(&file, document.to_string()).unwrap();
    let file = file.display().to_string();
    let secret = format!("--secret=key={KEY}");
    let tenant = format!("--header=X-Tenant-Id: {TENANT}");
    let zone = "--header=Time-Zone: Europe/Berlin";
    let add = [
        "server",
        "add",
        "shop",
        "--openapi",
        &file,
        "--base-url",
        &url,
        &secret,
        &tenant,
        zone,
    ];
    node.cli(&add).await.ok();
    node.wait_online("shop").await;

    let result = node.call_tool("shop", "orders", json!({})).await;
    serving.abort();
    let next = "/orders?code=[secret]&page=2";
    assert_eq!(
        result["structuredContent"],
        json!({ "next": next, "zone": "Europe/Berlin", "tenant": TENANT })
    );
    assert_eq!(result["content"][1]["text"], format!("link: <{next}>; rel=next"));
    assert!(!result.to_string().contains(KEY_START), "{result:#}");
}
