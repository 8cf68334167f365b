//! Withdrawals of access while a node is cut off.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::cluster::{SETTLED_WITHIN, STALL_TOLERANCE};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, Node, eventually};

const HEADER: &str = "troupe-unconfirmed-nodes";
const OUT_OF_DATE: &str = "T8014";

/// Creates the operator ada in the group sales, and returns her key.
async fn add_ada(node: &Node) -> String {
    node.cli(&["group", "add", "sales"]).await.ok();
    let add = ["user", "add", "ada", "--group", "sales", "--role", "operator"];
    node.cli(&add).await.ok();
    let key = node
        .cli(&["key", "add", "laptop", "--user", "ada", "--json"])
        .await;
    key.json()["key"].as_str().expect("the key").to_owned()
}

/// Signs in with a key, and returns the cookie of the session.
async fn sign_in(node: &Node, key: &str) -> String {
    let answer = node
        .api
        .with_key(None)
        .post("/api/v1/login", &json!({ "key": key }))
        .await;
    let cookie = answer.headers["set-cookie"].to_str().unwrap();
    cookie.split(';').next().unwrap().to_owned()
}

async fn call(api: &Api) -> Answer {
    let call = json!({ "arguments": { "text": "hello" } });
    api.post("/api/v1/servers/shop/tools/echo/call", &call).await
}

#[tokio::test]
async fn every_withdrawal_names_the_nodes_that_have_not_confirmed() {
    let mut cluster = Cluster::start(2).await;
    let cookie = sign_in(&cluster.nodes[0], &add_ada(&cluster.nodes[0]).await).await;
    cluster.pause(1);
    let node = &cluster.nodes[0];

    let logout = node.api.with_key(None).request(Method::POST, "/api/v1/logout");
    let logout = Answer::of(logout.header("cookie", cookie)).await;
    assert_eq!(logout.headers[HEADER], "node-1", "a member that is silent");
    cluster.wait_state(1, "down").await;
    let lowered = node
        .api
        .patch("/api/v1/users/ada", &json!({ "role": "user" }))
        .await;
    assert_eq!(lowered.headers[HEADER], "node-1", "a member that is down");
    assert!(!node.api.get("/api/v1/users").await.headers.contains_key(HEADER));
    for command in [
        "access deny everyone shop",
        "group leave sales ada",
        "key rotate laptop --overlap 0",
        "key revoke laptop",
        "user deactivate ada",
        "user remove ada",
    ] {
        let printed = node.cli(&Vec::from_iter(command.split(' '))).await;
        let warnings = printed.stderr.matches("warning: node node-1 has not confirmed");
        assert_eq!(
            (printed.code, warnings.count()),
            (Some(0), 1),
            "{command}: {printed:?}"
        );
    }
    let printed = node.cli(&["group", "remove", "sales", "--json"]).await;
    let warning: Value = serde_json::from_str(&printed.stderr).expect("one line of JSON");
    assert_eq!(warning["unconfirmed_nodes"], json!(["node-1"]));
    printed.json();

    cluster.resume(1);
    let node = &cluster.nodes[0];
    node.cli(&["user", "add", "bob"]).await.ok();
    eventually(
        "a withdrawal that all nodes confirm",
        SETTLED_WITHIN,
        async || {
            let printed = node.cli(&["user", "deactivate", "bob"]).await;
            (printed.code == Some(0) && !printed.stderr.contains("not confirmed")).then_some(())
        },
    )
    .await;
}

#[tokio::test]
async fn a_node_without_a_majority_trusts_its_keys_for_a_bounded_time() {
    // The loss of the majority shows within a lease; the rest is for the calls before the bound.
    let bound_ms = (STALL_TOLERANCE * 4).as_millis().to_string();
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_ISOLATION_MS_MAX", &bound_ms);
    let mut cluster = options.start(3).await;
    let upstream = HttpUpstream::start().await;
    let shop = json!({ "name": "shop", "url": upstream.url });
    cluster.nodes[0].api.post("/api/v1/servers", &shop).await.ok();
    let key = add_ada(&cluster.nodes[0]).await;
    let cookie = sign_in(&cluster.nodes[0], &cluster.nodes[0].key).await;
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    let admin = cluster.nodes[0].api.clone();
    let ada = cluster.nodes[2].api.with_key(Some(&key));
    call(&ada).await.ok();

    // Node 2 misses the withdrawal.
    cluster.pause(2);
    cluster.wait_state(2, "down").await;
    cluster.nodes[0].cli(&["user", "deactivate", "ada"]).await.ok();

    // Node 0 loses the majority. It serves until the bound, and then ends its streams and calls.
    let feed = admin.request(Method::GET, "/api/v1/live/feed?topics=servers");
    let feed = feed.timeout(SETTLED_WITHIN).send().await.unwrap();
    assert_eq!(feed.status(), 200);
    cluster.pause(1);
    cluster.wait_without_quorum(0).await;
    call(&admin).await.ok();
    let slow = json!({ "arguments": { "ms": 50_000 } });
    let (ended, cancelled) = tokio::join!(
        feed.text(),
        admin.post("/api/v1/servers/shop/tools/wait/call", &slow)
    );
    ended.expect("the stream ends");
    assert!(
        cancelled.status == 403 && cancelled.text.contains("cut off"),
        "{cancelled:?}"
    );
    call(&admin).await.problem(503, OUT_OF_DATE);
    let me = admin.with_key(None).request(Method::GET, "/api/v1/me");
    Answer::of(me.header("cookie", cookie))
        .await
        .problem(503, OUT_OF_DATE);
    cluster.kill(0).await;

    // Node 2 was paused for longer than the bound: it refuses its first request, and operators see why.
    cluster.resume(2);
    call(&ada).await.problem(503, OUT_OF_DATE);
    let node = &cluster.nodes[2];
    let ready = node.api.get("/readyz").await;
    assert!(
        ready.status == 503 && ready.text.contains("isolation_ms_max"),
        "{ready:?}"
    );
    let status = node.cli(&["status"]).await.ok();
    assert!(
        status.contains("isolation_ms_max") && status.contains("node recover"),
        "{status}"
    );
    let doctor = node.cli(&["doctor"]).await;
    assert!(doctor.stdout.contains(OUT_OF_DATE), "{doctor:?}");
    assert_eq!(
        node.api
            .with_key(Some("trp_x"))
            .get("/api/v1/status")
            .await
            .status,
        401
    );

    // A restart extends nothing.
    cluster.kill(2).await;
    cluster.nodes[2].launch();
    cluster.status(2).await;
    call(&ada).await.problem(503, OUT_OF_DATE);

    // With a majority, the node serves again only when it knows of the withdrawal.
    cluster.resume(1);
    let answer = eventually("node 2 has caught up", SETTLED_WITHIN, async || {
        Some(call(&ada).await).filter(|answer| answer.json()["code"] != OUT_OF_DATE)
    });
    assert_eq!(answer.await.status, 401);
    cluster.nodes[2].wait_ready().await;

    // A recovered node is its own majority.
    cluster.kill(1).await;
    cluster.kill(2).await;
    cluster.nodes[0]
        .cli(&["node", "recover", "--forget-other-nodes"])
        .await
        .ok();
    cluster.nodes[0].start_again().await;
    cluster.nodes[0].api.get("/api/v1/users").await.ok();
}

#[tokio::test]
async fn a_restarted_node_refuses_callers_until_it_has_met_a_majority() {
    let mut cluster = Cluster::start(3).await;
    let key = add_ada(&cluster.nodes[0]).await;
    let ada = cluster.nodes[2].api.with_key(Some(&key));
    ada.get("/api/v1/documents").await.ok();
    cluster.kill(2).await;
    cluster.wait_settled().await;
    cluster.wait_writable(0, "before").await;
    cluster.nodes[0].cli(&["key", "revoke", "laptop"]).await.ok();
    cluster.kill(0).await;
    cluster.kill(1).await;

    cluster.nodes[2].launch();
    cluster.status(2).await;
    let node = &cluster.nodes[2];
    ada.get("/api/v1/documents").await.problem(503, OUT_OF_DATE);
    let ready = node.api.get("/readyz").await;
    assert!(
        ready.status == 503 && ready.text.contains("since its start"),
        "{ready:?}"
    );
    cluster.wait_warning(2, "out_of_date", "").await;
    let status = node.cli(&["status"]).await.ok();
    assert!(status.contains("node recover"), "{status}");
    assert!(node.cli(&["node", "list"]).await.ok().contains(&Cluster::name(0)));

    // One more node is a majority.
    cluster.nodes[1].start_again().await;
    cluster.nodes[2].wait_ready().await;
    assert_eq!(ada.get("/api/v1/documents").await.status, 401);
    cluster.nodes[2].api.get("/api/v1/servers/before").await.ok();

    // The operator can stop and recover a node that waits in vain.
    cluster.kill(1).await;
    cluster.kill(2).await;
    std::fs::remove_file(cluster.nodes[2].data().join("node.json")).unwrap();
    cluster.nodes[2].launch();
    cluster.status(2).await;
    eventually("the node's own file", SETTLED_WITHIN, async || {
        cluster.nodes[2].data().join("node.json").exists().then_some(())
    })
    .await;
    let node = &mut cluster.nodes[2];
    node.cli(&["stop"]).await.ok();
    assert_eq!(node.wait_exit(SETTLED_WITHIN).await, Some(0));
    node.cli(&["node", "recover", "--forget-other-nodes"]).await.ok();
    node.start_again().await;
    node.api.get("/api/v1/servers/before").await.ok();
}
