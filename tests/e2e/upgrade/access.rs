//! Stored servers keep their callers, and a new one serves administrators at nodes of both releases.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, ClusterOptions, eventually};

use super::{released, replace_program};

const SERVERS: [&str; 4] = ["open", "reserved", "new", "leaving"];

/// Waits until each key reaches exactly its servers at every node.
async fn wait_reached(cluster: &Cluster, expected: &[(&str, &[&str])]) {
    for (at, node) in cluster.nodes.iter().enumerate() {
        for (key, servers) in expected {
            let api = node.api.with_key(Some(key));
            eventually(&format!("{servers:?} at node-{at}"), SETTLED_WITHIN, async || {
                let mut reached = Vec::new();
                for server in SERVERS {
                    let path = format!("/api/v1/servers/{server}/tools/echo/call");
                    let answer = api
                        .post(&path, &json!({ "arguments": { "text": "hello" } }))
                        .await;
                    reached.extend((answer.status == 200).then_some(server));
                }
                (reached == *servers).then_some(())
            })
            .await;
        }
    }
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_new_server_serves_administrators_during_an_upgrade_and_stored_ones_keep_their_callers() {
    let upstream = HttpUpstream::start().await;
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    let old = cluster.nodes[2].api.clone();
    let key = async |new: Value| old.post("/api/v1/keys", &new).await.ok()["key"].take();
    let program = key(json!({ "name": "program", "role": "user" })).await;
    let client = key(json!({ "name": "editor", "role": "user", "for_caller": true })).await;
    for name in ["open", "reserved", "leaving"] {
        let server = json!({ "name": name, "url": upstream.url });
        old.post("/api/v1/servers", &server).await.ok();
    }
    let rule = json!({ "effect": "allow", "callers": ["key:program"], "servers": ["reserved"] });
    old.post("/api/v1/access/rules", &rule).await.ok();
    let rule = json!({ "effect": "allow", "callers": ["key:program"], "servers": ["leaving"] });
    old.post("/api/v1/access/rules", &rule).await.ok();

    replace_program(&mut cluster, 0, None).await;
    let add = [
        "server",
        "add",
        "late",
        "--url",
        &upstream.url,
        "--share",
        "key:program",
    ];
    let refusal = troupe_tests::cli::run(&cluster.nodes[2].data(), &add)
        .await
        .failed();
    assert!(
        refusal.contains("troupe access allow key:program late"),
        "{refusal}"
    );
    old.delete("/api/v1/servers/late").await.ok();
    cluster.nodes[0].add_url_server("new", &upstream.url).await;
    // The released node writes the default without the fields that it does not know.
    old.delete("/api/v1/servers/leaving").await.ok();
    // It also leaves the allow rule, which the next server of that name must not inherit.
    cluster.nodes[0].add_url_server("leaving", &upstream.url).await;
    let admin = cluster.nodes[0].key.clone();
    let expected: [(&str, &[&str]); 3] = [
        (&admin, &["open", "new", "leaving"]),
        (client.as_str().unwrap(), &["open", "new", "leaving"]),
        (program.as_str().unwrap(), &["open", "reserved"]),
    ];
    wait_reached(&cluster, &expected).await;

    for node in [1, 2] {
        replace_program(&mut cluster, node, None).await;
    }
    eventually("only the administrator's own rule", SETTLED_WITHIN, async || {
        (old.try_get("/api/v1/access/rules").await?["total"] == 1).then_some(())
    })
    .await;
    wait_reached(&cluster, &expected).await;
}
