//! One command connects a language model on all nodes.

use std::path::Path;

use serde_json::json;
use tokio::sync::Notify;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::stage::Stage;
use troupe_tests::{ClusterOptions, Node, NodeOptions, cli, eventually};

/// Long and odd, so that a match is no coincidence.
const KEY: &str = "sk-planted-Vn3xT8rLq6WmZ1cJ";

/// The planner of a question for an order at this node.
async fn planner_at(node: &Node, order: u32) -> String {
    let turn = node.ask(&format!("show order {order}")).await;
    turn["route"]["planner"].as_str().unwrap_or_default().to_owned()
}

fn assert_without_key(folder: &Path) {
    for entry in std::fs::read_dir(folder).unwrap().flatten() {
        let path = entry.path();
        if path.is_dir() {
            assert_without_key(&path);
            continue;
        }
        // The node may delete a file in the meantime.
        let content = std::fs::read(&path).unwrap_or_default();
        let has_key = content.windows(KEY.len()).any(|window| window == KEY.as_bytes());
        assert!(!has_key, "{} has the API key", path.display());
    }
}

#[tokio::test]
async fn connecting_a_model_reaches_all_nodes_without_a_model_in_their_file() {
    let stage = Stage::start(&[]).await;
    let own = Stage::start(&[]).await;
    let mut cluster = ClusterOptions::default().start(2).await;
    let settings = [
        ("TROUPE_ROUTER_PLANNER_URL", own.model_url.as_str()),
        ("TROUPE_ROUTER_PLANNER_MODEL", "own"),
    ];
    let with_own = |options: NodeOptions| {
        settings
            .iter()
            .fold(options, |options, (name, value)| options.environment(name, value))
    };
    cluster.join_with(with_own).await;
    let [first, second, third] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    first.add_url_server("shop", &stage.tools_url).await;

    let key_file = first.scratch().join("key");
    std::fs::write(&key_file, format!("{KEY}\n")).unwrap();
    let key_file = key_file.display().to_string();
    let connect = ["llm", "connect", &stage.model_url, "--key-file", &key_file];
    let printed = first.cli(&connect).await.ok();
    assert!(printed.starts_with("scripted at http://127.0.0.1:"), "{printed}");
    let planner = planner_at(first, 1).await;
    assert_eq!(
        planner, "endpoint",
        "the first question already goes to the model"
    );
    for node in [first, second] {
        assert_eq!(planner_at(node, 1).await, "endpoint");
        let status = node.api.get("/api/v1/language-model").await.ok();
        assert_eq!(
            (&status["connected"]["has_key"], &status["problem"]),
            (&json!(true), &json!(null)),
            "{status:#}"
        );
        assert!(!status.to_string().contains(KEY), "{status:#}");
    }
    eventually("the context length is known", SETTLED_WITHIN, async || {
        let status = second.api.get("/api/v1/language-model").await.ok();
        (status["connected"]["context_tokens"] == 32_000).then_some(())
    })
    .await;
    assert!(
        stage.keys().contains(KEY) && stage.keys().len() == 1,
        "{:?}",
        stage.keys()
    );

    assert_eq!(planner_at(third, 1).await, "endpoint");
    assert!(
        own.keys().is_empty(),
        "the model of the configuration file gets no key of another endpoint"
    );
    let shown = third.cli(&["llm", "show"]).await.ok();
    assert!(
        shown.starts_with("own at ") && shown.contains("configuration file"),
        "{shown}"
    );
    let refused = third.cli(&connect).await.failed();
    assert!(refused.contains("router.planner_url"), "{refused}");

    second.cli(&["llm", "disconnect"]).await.ok();
    for node in [first, second] {
        assert_eq!(planner_at(node, 1).await, "rules");
        assert_without_key(&node.data());
        assert!(!node.log().contains(KEY), "the log has the API key");
    }
}

#[tokio::test]
async fn a_model_that_loads_longer_than_the_request_timeout_is_connected() {
    let stage = Stage::start(&["load"]).await;
    let options = NodeOptions::default().environment("TROUPE_EDGE_REQUEST_TIMEOUT_MS", "3000");
    let node = options.start().await;
    let connect = ["llm", "connect", &stage.model_url, "--model", "scripted"];
    let data = node.data();
    let timed_out = Notify::new();
    let connecting = cli::run_watched(&data, &connect, |note| {
        if note.contains("still loading") {
            timed_out.notify_one();
        }
    });
    let loading = async {
        // The response to the request that has timed out reports the running trial.
        let noted = tokio::time::timeout(SETTLED_WITHIN, timed_out.notified());
        noted
            .await
            .expect("the command says that the model is still loading");
        eventually(
            "the trial goes on after the request",
            SETTLED_WITHIN,
            async || {
                let status = node.api.get("/api/v1/language-model").await.ok();
                (status["trial"]["model"] == "scripted").then_some(())
            },
        )
        .await;
        stage.release();
    };
    let (printed, ()) = tokio::join!(connecting, loading);
    assert!(printed.stderr.contains("still loading"), "{printed:?}");
    assert!(printed.ok().starts_with("scripted at "));
    let status = node.api.get("/api/v1/language-model").await.ok();
    assert!(
        status["trial"].is_null() && status["connected"]["model"] == "scripted",
        "{status:#}"
    );
}

#[tokio::test]
async fn a_model_server_that_is_down_is_reported() {
    let stage = Stage::start(&[]).await;
    let node = Node::start().await;
    node.cli(&["llm", "connect", &stage.model_url]).await.ok();
    let shown = node.cli(&["llm", "show"]).await.ok();
    assert!(!shown.contains("unavailable"), "{shown}");
    drop(stage);
    let shown = node.cli(&["llm", "show"]).await.ok();
    assert!(
        shown.starts_with("scripted at ") && shown.contains("unavailable: cannot reach"),
        "{shown}"
    );
    let status = node.cli(&["status"]).await.ok();
    assert!(
        status.contains("warning  scripted is unavailable: cannot reach"),
        "{status}"
    );
}

#[tokio::test]
async fn a_model_that_fails_its_trial_is_not_connected() {
    let stage = Stage::start(&[]).await;
    let node = Node::start().await;
    let wrong = json!({ "url": stage.model_url.replace("/v1", "/v2"), "model": "scripted" });
    node.api
        .put("/api/v1/language-model", &wrong)
        .await
        .problem(502, "T5005");
    let status = node.api.get("/api/v1/language-model").await.ok();
    assert!(
        status["connected"].is_null() && status["trial"].is_null(),
        "{status:#}"
    );
}
