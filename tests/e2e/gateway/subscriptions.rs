//! Subscriptions to resources: clients and servers of both eras, over HTTP and stdio, at the endpoint of one server
//! and of all servers. Only subscribers are notified, and Troupe subscribes once at the server.

use std::time::Duration;

use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use troupe_tests::conformance::Fixture;
use troupe_tests::wire::{self, Session};
use troupe_tests::{Answer, Api, Events, Node, eventually, process};

const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
const URI: &str = "test://static-text";
const OTHER: &str = "test://static-binary";
const UPDATED: &str = "notifications/resources/updated";
/// Longer than a notification takes.
const QUIET: Duration = Duration::from_millis(400);

/// An endpoint of the fixture: its path, and the prefixes of names there.
struct Endpoint {
    path: &'static str,
    resources: &'static str,
    tools: &'static str,
}

const ENDPOINTS: [Endpoint; 2] = [
    Endpoint {
        path: "/mcp/servers/fixture",
        resources: "",
        tools: "",
    },
    Endpoint {
        path: "/mcp",
        resources: "troupe://fixture/",
        tools: "fixture__",
    },
];

impl Endpoint {
    fn uri(&self, own: &str) -> String {
        format!("{}{own}", self.resources)
    }

    /// Makes the server report a change of a resource; returns its number of subscriptions to the resource.
    async fn change(&self, api: &Api, uri: &str) -> String {
        let tool = format!("{}test_trigger_resource_change", self.tools);
        let arguments = json!({ "uri": uri });
        let called = wire::call_modern(api, self.path, &tool, &arguments, Duration::from_secs(60)).await;
        wire::text(&called.expect("the tool is there"))
    }

    async fn ask(&self, api: &Api, session: &Session, method: &str, uri: &str) -> Value {
        let params = json!({ "uri": self.uri(uri) });
        let request = json!({ "jsonrpc": "2.0", "id": 5, "method": method, "params": params });
        Answer::of(session.post(api, &request)).await.ok()
    }

    async fn subscribe(&self, api: &Api, session: &Session, uri: &str) {
        let subscribed = self.ask(api, session, "resources/subscribe", uri).await;
        assert_eq!(subscribed["result"], json!({}), "{subscribed}");
    }

    async fn open(&self, api: &Api) -> (Session, Events) {
        let session = Session::open(api, self.path).await.unwrap();
        let mut events = Events::of(session.listen(api, None).send().await.unwrap());
        events.event().await.unwrap();
        (session, events)
    }

    /// Listens to changes of these resources as a modern client.
    async fn listen(&self, api: &Api, uris: &[&str]) -> Events {
        let uris: Vec<String> = uris.iter().map(|uri| self.uri(uri)).collect();
        let mut events = Events::of(listening(api, self.path, &uris).send().await.unwrap());
        let acknowledged = events.next().await.unwrap();
        assert_eq!(acknowledged["method"], "notifications/subscriptions/acknowledged");
        let agreed = &acknowledged["params"]["notifications"]["resourceSubscriptions"];
        assert_eq!(*agreed, json!(uris), "{acknowledged}");
        events
    }

    async fn expect(&self, events: &mut Events, uri: &str) {
        let updated = events.expect(UPDATED).await;
        assert_eq!(updated["params"]["uri"], self.uri(uri), "{updated}");
    }
}

fn listening(api: &Api, path: &str, uris: &[String]) -> RequestBuilder {
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    let params = json!({ "notifications": { "resourceSubscriptions": uris }, "_meta": meta });
    let message = json!({ "jsonrpc": "2.0", "id": 9, "method": "subscriptions/listen", "params": params });
    api.request(Method::POST, path)
        .json(&message)
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", "subscriptions/listen")
}

async fn expect_quiet(events: &mut Events) {
    let notified = tokio::time::timeout(QUIET, events.expect(UPDATED)).await;
    assert!(
        notified.is_err(),
        "a client without a subscription was notified: {notified:?}"
    );
}

async fn assert_subscriptions_work(node: &Node, endpoint: &Endpoint) {
    let api = &node.api;
    assert_eq!(
        endpoint.change(api, URI).await,
        "0",
        "there are no subscriptions yet"
    );
    let (first, mut first_events) = endpoint.open(api).await;
    let (second, mut second_events) = endpoint.open(api).await;
    let (_third, mut third_events) = endpoint.open(api).await;
    endpoint.subscribe(api, &first, URI).await;
    endpoint.subscribe(api, &second, URI).await;
    endpoint.subscribe(api, &second, OTHER).await;
    let mut modern = endpoint.listen(api, &[URI]).await;

    assert_eq!(
        endpoint.change(api, URI).await,
        "1",
        "there is one subscription for all clients"
    );
    for events in [&mut first_events, &mut second_events, &mut modern] {
        endpoint.expect(events, URI).await;
    }
    assert_eq!(endpoint.change(api, OTHER).await, "1");
    endpoint.expect(&mut second_events, OTHER).await;
    for events in [&mut first_events, &mut modern, &mut third_events] {
        expect_quiet(events).await;
    }

    let unsubscribed = endpoint.ask(api, &first, "resources/unsubscribe", URI).await;
    assert_eq!(unsubscribed["result"], json!({}), "{unsubscribed}");
    drop(modern);
    assert_eq!(
        endpoint.change(api, URI).await,
        "1",
        "one of three clients is still subscribed"
    );
    endpoint.expect(&mut second_events, URI).await;
    expect_quiet(&mut first_events).await;
    let ended = api
        .request(Method::DELETE, endpoint.path)
        .header("mcp-session-id", &second.id)
        .header("mcp-protocol-version", "2025-11-25");
    assert_eq!(Answer::of(ended).await.status, 204);
    eventually(
        "the server has no subscriptions",
        Duration::from_secs(60),
        async || {
            (endpoint.change(api, URI).await == "0" && endpoint.change(api, OTHER).await == "0").then_some(())
        },
    )
    .await;
}

#[tokio::test]
async fn an_http_server_has_one_subscription_for_all_subscribers() {
    for eras in ["legacy", "modern"] {
        let node = Node::start().await;
        let _fixture = Fixture::start_at(&node, "fixture", FIXTURE, eras).await;
        for endpoint in &ENDPOINTS {
            assert_subscriptions_work(&node, endpoint).await;
        }
    }
}

#[tokio::test]
async fn subscriptions_are_restored_after_the_restart_of_a_process() {
    for eras in ["legacy", "modern"] {
        let node = Node::start().await;
        let command = [FIXTURE, eras, "--stdio"].map(str::to_owned);
        node.add_server("fixture", &command).await;
        let endpoint = &ENDPOINTS[0];
        assert_subscriptions_work(&node, endpoint).await;

        let (session, mut events) = endpoint.open(&node.api).await;
        endpoint.subscribe(&node.api, &session, URI).await;
        let running = process::descendants(node.pid());
        let server = running
            .iter()
            .find(|pid| process::command_line(**pid).contains("conformance-server"));
        process::signal(*server.expect("the server runs"), "KILL");
        eventually(
            "the subscription is made again",
            Duration::from_secs(60),
            async || {
                let tool = "test_trigger_resource_change";
                let within = Duration::from_secs(5);
                let called =
                    wire::call_modern(&node.api, endpoint.path, tool, &json!({ "uri": URI }), within).await;
                (wire::text(&called.ok()?) == "1").then_some(())
            },
        )
        .await;
        endpoint.expect(&mut events, URI).await;
    }
}

#[tokio::test]
async fn invalid_subscriptions_are_rejected_or_left_out() {
    let node = Node::start().await;
    let (session, _events) = ENDPOINTS[1].open(&node.api).await;
    let refused = ENDPOINTS[1]
        .ask(&node.api, &session, "resources/subscribe", URI)
        .await;
    assert_eq!(refused["error"]["code"], -32002, "no such server: {refused}");
    let uris = ["troupe://nobody/a".to_owned()];
    let mut events = Events::of(listening(&node.api, "/mcp", &uris).send().await.unwrap());
    let acknowledged = events.next().await.unwrap();
    assert_eq!(
        acknowledged["params"]["notifications"],
        json!({}),
        "{acknowledged}"
    );
    let wrong = json!({ "jsonrpc": "2.0", "id": 5, "method": "resources/subscribe", "params": {} });
    let wrong = Answer::of(session.post(&node.api, &wrong)).await.ok();
    assert_eq!(wrong["error"]["code"], -32602, "{wrong}");
}
