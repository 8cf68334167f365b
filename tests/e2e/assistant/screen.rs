//! What is on the screen: a real Chromium on a page of the test's, seen by a node through its DevTools.

use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::chromium::{Chromium, Site};
use troupe_tests::conversation::{ended_turn, last_turn, open_at};
use troupe_tests::{ClusterOptions, Node, NodeOptions, ServerProcess, eventually, parts};

const SHOP: &str = r#"<!doctype html><html lang="en"><head><title>Shop</title></head><body>
<h1>Your basket</h1><p>Three pairs of red socks for 12 euros.</p>
<button>Back to the shelf</button>
<p role="alert">Payment from 4711-0815 failed: the card has <b>expired</b></p>
<label>E-mail <input type="email" value="ada@example.org"></label>
<label>Password <input type="password" value="hunter2-secret"></label>
<p>Account <span class="account">4711-0815</span></p><button>Pay from 4711-0815</button>
<div style="height: 2000px"></div>
<button>Place order now</button></body></html>"#;
const QUESTION: &str = "what does the button at the bottom of the page say?";
/// Generous: a debug build on a machine with other work.
const SOON: Duration = Duration::from_secs(60);

async fn looking_through(browser: &Chromium, settings: &[(&str, &str)]) -> Node {
    let options = NodeOptions::default().environment("TROUPE_GLAZYR_CDP_URL", &browser.url());
    let settings = settings.iter();
    let node = settings
        .fold(options, |options, (name, value)| options.environment(name, value))
        .start()
        .await;
    connect(&node).await;
    node
}

/// Connects the node to its browser, and removes the capture.
async fn connect(node: &Node) {
    node.api.get("/api/v1/screen?max_age_ms=0").await.ok();
    node.api.delete("/api/v1/screen").await.ok();
}

/// Another person with a key of the role `user`.
async fn eve(node: &Node) -> troupe_tests::Api {
    let made = node
        .api
        .post("/api/v1/keys", &json!({ "name": "eve", "role": "user" }))
        .await
        .ok();
    node.api.with_key(made["key"].as_str())
}

#[tokio::test]
async fn a_question_about_the_page_is_answered_from_it() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/basket")).await else {
        return;
    };
    let node = looking_through(&browser, &[("TROUPE_GLAZYR_REDACTED", ".account")]).await;
    let answer = node.ask(QUESTION).await;
    assert_eq!(answer["status"], "answered", "{answer:#}");
    let said = answer["answer"].as_str().unwrap();
    let screen = &answer["screen"];
    assert!(
        said.starts_with("The button at the bottom says “Place order now”."),
        "{said}"
    );
    let seen = format!("(Screen capture {} from cdp, ", screen["seq"]);
    assert!(said.contains(&seen) && said.ends_with(" s old.)"), "{said}");
    assert_eq!(
        (&screen["source"], &screen["title"]),
        (&json!("cdp"), &json!("Shop")),
        "{screen:#}"
    );

    let error = node.ask("What error is shown on my screen?").await["answer"].to_string();
    assert!(
        error.contains("Payment from [redacted] failed: the card has expired"),
        "{error}"
    );

    // Secrets are redacted wherever the page repeats them.
    let whole = answer.to_string();
    assert!(
        whole.contains("ada@example.org") && whole.contains("Pay from [redacted]"),
        "{answer:#}"
    );
    for secret in ["hunter2", "4711"] {
        assert!(!whole.contains(secret), "{secret}: {answer:#}");
    }

    // The trace has the steps, and the connector's part in them.
    let trace = format!("/api/v1/traces/{}", answer["correlation_id"].as_str().unwrap());
    for step in [
        "GlazyrContextRequested",
        "ContextRequested",
        "ContextReady",
        "AnswerReady",
    ] {
        // A step is recorded when it ends, which may be after the answer.
        eventually(&format!("the step {step} in the trace"), SOON, async || {
            let steps = node.api.try_get(&trace).await?;
            steps.to_string().contains(step).then_some(())
        })
        .await;
    }

    // A principal that may not use the browser sees nothing, not even the context of another one.
    let eve = eve(&node).await;
    let asked = eve.post("/api/v1/ask", &json!({ "text": QUESTION })).await.ok();
    assert!(
        asked["screen"].is_null() && !asked.to_string().contains("Place order"),
        "{asked:#}"
    );
    eve.get("/api/v1/screen").await.problem(404, "T5020");
    let shown = node.cli(&["screen"]).await.ok();
    assert!(shown.contains("“Place order now”"), "{shown}");

    // The switch turns screen reading off for all principals.
    node.cli(&["screen", "off"]).await.ok();
    node.api
        .get("/api/v1/screen?max_age_ms=0")
        .await
        .problem(403, "T5021");
    node.cli(&["screen", "on"]).await.ok();
    node.api.get("/api/v1/screen?max_age_ms=0").await.ok();
}

#[tokio::test]
async fn failed_browser_is_reported_and_reconnected() {
    let site = Site::start(SHOP).await;
    let page = site.url("127.0.0.1", "/");
    let Some(mut browser) = Chromium::start(&page).await else {
        return;
    };
    let node = looking_through(&browser, &[]).await;
    assert_eq!(node.ask(QUESTION).await["status"], "answered");
    node.api.delete("/api/v1/screen").await; // what was seen a moment ago would do
    browser.pause();
    let opened = node.api.post("/api/v1/conversations", &json!({})).await.ok();
    let id = opened["id"].as_str().unwrap();
    let path = format!("/api/v1/conversations/{id}/messages");
    node.api.post(&path, &json!({ "text": QUESTION })).await.ok();
    // It looks from then on, and cannot be answered.
    eventually("the turn is there", SOON, async || {
        (last_turn(&node.api, id).await["status"] == "routing").then_some(())
    })
    .await;
    browser.kill().await;
    let turn = ended_turn(&node.api, id).await;
    assert!(turn["screen"].is_null(), "{turn:#}");
    assert!(
        turn["answer"]
            .as_str()
            .unwrap()
            .contains("cannot read your screen, because the browser "),
        "{turn:#}"
    );

    browser.start_again(&page).await;
    let again = eventually("it is seen again", SOON, async || {
        let answer = node.ask(QUESTION).await;
        (answer["status"] == "answered").then_some(answer)
    })
    .await;
    assert!(
        again["answer"].as_str().unwrap().contains("“Place order now”"),
        "{again:#}"
    );
}

#[tokio::test]
async fn pages_of_other_domains_are_not_looked_at() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let node = looking_through(&browser, &[("TROUPE_GLAZYR_DOMAINS", "127.0.0.1")]).await;
    node.api.get("/api/v1/screen?max_age_ms=0").await.ok();
    browser.open(&site.url("localhost", "/private")).await;
    let refused = node
        .api
        .get("/api/v1/screen?max_age_ms=0")
        .await
        .problem(403, "T5021");
    assert!(
        refused["detail"].as_str().unwrap().contains("localhost"),
        "{refused:#}"
    );
    node.api.delete("/api/v1/screen").await;
    let answer = node.ask(QUESTION).await;
    assert!(
        answer["screen"].is_null() && !answer.to_string().contains("Place order"),
        "{answer:#}"
    );
}

#[tokio::test]
async fn sent_picture_is_private_and_expires() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let node = looking_through(&browser, &[]).await;
    let frame = async |api: &troupe_tests::Api, path: &str| {
        let answer = api.request(reqwest::Method::GET, path).send().await.unwrap();
        assert!(answer.status().is_success(), "{answer:?}");
        answer.bytes().await.unwrap()
    };
    let picture = frame(&node.api, "/api/v1/screen/frame?max_age_ms=1000").await;
    assert!(picture.starts_with(&[0xff, 0xd8, 0xff]), "a JPEG file");

    let eve = eve(&node).await;
    let send = |media_type: &'static str| {
        eve.request(reqwest::Method::POST, "/api/v1/screen?title=My%20window")
            .header("content-type", media_type)
            .body(picture.clone())
            .send()
    };
    assert_eq!(send("text/plain").await.unwrap().status(), 415);
    let sent: Value = send("image/jpeg").await.unwrap().json().await.unwrap();
    assert!(
        sent["summary_text"].as_str().unwrap().contains("My window"),
        "{sent:#}"
    );
    let newest = eve.get("/api/v1/screen").await.ok();
    assert_eq!(
        (&newest["source"], &newest["seq"]),
        (&json!("screen-share"), &sent["seq"]),
        "{newest:#}"
    );
    assert_eq!(frame(&eve, "/api/v1/screen/frame").await, picture);
    assert_eq!(
        node.api.get("/api/v1/screen").await.ok()["source"],
        "cdp",
        "each has its own"
    );
    eve.delete("/api/v1/screen").await;
    eve.get("/api/v1/screen").await.problem(404, "T5020");
    eve.get("/api/v1/screen/frame").await.problem(404, "T5020");
}

#[tokio::test]
async fn registered_glazyr_viz_is_used_whatever_its_tools_are_called() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let port = troupe_tests::node::free_address().port();
    let Some(flat) = parts::glazyr_viz(&browser.url(), "BC", None) else {
        return;
    };
    let Some(tree) = parts::glazyr_viz(&browser.url(), "A", Some(port)) else {
        return;
    };
    let options = NodeOptions::default().environment("TROUPE_GLAZYR_SERVERS", "viz-sse,viz-stdio");
    let node = options.start().await;
    // A flat list and pictures over standard input and output.
    node.add_server("viz-stdio", &flat).await;
    let answer = node.ask(QUESTION).await;
    assert_eq!(answer["screen"]["source"], "viz-stdio", "{answer:#}");
    assert!(
        answer["answer"].as_str().unwrap().contains("“Place order now”"),
        "{answer:#}"
    );
    let path = "/api/v1/screen/frame?max_age_ms=1000";
    let picture = node.api.request(reqwest::Method::GET, path).send().await.unwrap();
    assert!(
        picture.bytes().await.unwrap().starts_with(&[0xff, 0xd8, 0xff]),
        "a JPEG file"
    );
    // A semantic tree over HTTP with server-sent events, from the server that is named first.
    let _serving = ServerProcess::start(&tree, &[]).await;
    let url = format!("http://127.0.0.1:{port}/mcp/sse");
    node.cli(&["server", "add", "viz-sse", "--url", &url, "--sse"])
        .await
        .ok();
    node.wait_online("viz-sse").await;
    node.assert_has_tools("viz-sse").await;
    node.api.delete("/api/v1/screen").await; // what was seen a moment ago would do
    let answer = node.ask(QUESTION).await;
    assert_eq!(
        (&answer["screen"]["source"], &answer["screen"]["title"]),
        (&json!("viz-sse"), &json!("Shop")),
        "{answer:#}"
    );
    assert!(
        answer["answer"].as_str().unwrap().contains("“Place order now”"),
        "{answer:#}"
    );
}

const RUNTIME_KEY: &str = "runtime-key";

/// A mock of a Glazyr runtime that records its requests.
async fn runtime(browser: &Chromium, port: u16, answers: bool) -> Option<ServerProcess> {
    let line = parts::glazyr_runtime(&browser.url(), port, answers)?;
    Some(ServerProcess::start(&line, &[("GLAZYR_RUNTIME_API_KEY", RUNTIME_KEY)]).await)
}

#[tokio::test]
async fn glazyr_runtime_reads_pictures_and_its_failure_is_reported() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let port = troupe_tests::node::free_address().port();
    let Some(viz) = parts::glazyr_viz(&browser.url(), "B", None) else {
        return;
    };
    let mut runtime_server = runtime(&browser, port, false).await.expect("as the one before");
    let key = tempfile::NamedTempFile::new().unwrap(); // for its owner alone, else it is refused
    std::fs::write(key.path(), RUNTIME_KEY).unwrap();
    let node = NodeOptions::default()
        .environment("TROUPE_GLAZYR_SERVERS", "viz")
        .environment("TROUPE_GLAZYR_RUNTIME_URL", &format!("http://127.0.0.1:{port}"))
        .environment(
            "TROUPE_GLAZYR_RUNTIME_KEY_FILE",
            &key.path().display().to_string(),
        )
        .start()
        .await;
    node.add_server("viz", &viz).await;

    // It has the picture and dies over it.
    let question = "how many pairs of socks are on my screen?";
    let (answer, ()) = futures::join!(node.ask(question), async {
        runtime_server.tells("POST /runtime/vision/ocr").await;
        runtime_server.kill().await;
    });
    let said = answer["answer"].as_str().unwrap();
    assert!(answer["screen"].is_null(), "{answer:#}");
    assert!(
        said.contains("cannot read your screen")
            && said.contains("the request to the Glazyr runtime failed ("),
        "{said}"
    );

    // The next question finds it again.
    let _runtime = runtime(&browser, port, true).await;
    let answer = node.ask(question).await;
    let said = answer["answer"].as_str().unwrap();
    assert!(
        said.contains("Three pairs of red socks for 12 euros."),
        "{answer:#}"
    );
    assert_eq!(answer["screen"]["source"], "viz", "{answer:#}");
    assert!(
        !answer.to_string().contains("Place order"),
        "that is below what can be seen: {answer:#}"
    );
}

#[tokio::test]
async fn another_node_answers_when_the_first_fails_during_a_look() {
    let site = Site::start(SHOP).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let options = ClusterOptions::default().environment("TROUPE_GLAZYR_CDP_URL", &browser.url());
    let mut cluster = options.start(3).await;
    for node in &cluster.nodes {
        connect(node).await;
    }
    let id = open_at(&cluster, 1).await;
    let api = cluster.nodes[0].api.clone();
    browser.pause();
    let path = format!("/api/v1/conversations/{id}/messages");
    api.post(&path, &json!({ "text": QUESTION })).await.ok();
    eventually("the turn is there", SOON, async || {
        (last_turn(&api, &id).await["status"] == "routing").then_some(())
    })
    .await;
    cluster.kill(1).await;
    browser.resume();
    let turn = ended_turn(&api, &id).await;
    assert!(
        turn["answer"].as_str().unwrap().contains("“Place order now”"),
        "{turn:#}"
    );
}
