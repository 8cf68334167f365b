//! The output of a process that has had calls reaches no user, whichever release runs the process or answers.

use serde_json::{Value, json};
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::{Api, Cluster, ClusterOptions};

use super::{released, replace_program, wait_released};

/// An argument of a call, which the process prints when it ends.
const PRIVATE: &str = "zanzibar";

async fn crash(api: &Api, server: &str) -> Value {
    first_answer(api, server, "search_mail", &json!({})).await;
    let path = format!("/api/v1/servers/{server}/tools/crash/call");
    let call = json!({ "arguments": { "text": PRIVATE } });
    api.post(&path, &call).await.problem(502, "T3002")
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn no_user_sees_the_last_output_of_a_process_across_releases() {
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/personal_mail.py");
    let command = ["python3", script].map(str::to_owned);
    // Each server, its node, and the node of the other release at which it is called.
    let directions = [("on-upgraded", 0, 1), ("on-released", 1, 0)];
    for (server, owner, _) in directions {
        let node = Cluster::name(owner);
        let options = [
            "--on",
            &node,
            "--sharing",
            "shared",
            "--env",
            "TOKEN=team:password",
        ];
        cluster.nodes[0].add_server_with(server, &options, &command).await;
    }
    let key = json!({ "name": "reader", "role": "user" });
    let key = cluster.nodes[0].api.post("/api/v1/keys", &key).await.ok();
    let key = key["key"].as_str();
    replace_program(&mut cluster, 0, None).await;
    wait_released(&cluster, 0, &["node-1", "node-2"]).await;

    for (server, owner, asked) in directions {
        cluster.wait_placed_on(server, owner).await;
        let admin = &cluster.nodes[asked].api;
        let whole = crash(admin, server).await;
        assert!(whole["detail"].to_string().contains(PRIVATE), "{whole:#}");

        let shown = crash(&admin.with_key(key), server).await;
        assert!(!shown.to_string().contains(PRIVATE), "{shown:#}");
        for node in &cluster.nodes {
            for path in ["/api/v1/servers".to_owned(), format!("/api/v1/servers/{server}")] {
                let shown = node.api.with_key(key).get(&path).await.ok();
                assert!(!shown.to_string().contains(PRIVATE), "{shown:#}");
            }
        }
    }
}
