//! What a user learns of a process that has ended on another node: the cause, and nothing private.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::{Api, Cluster, Node, eventually};

use super::{ARGUMENT, MARK, call, key_of, text};

const SETTING: &str = "zanzibarsetting";

/// Adds a server on the first node that prints its arguments when it ends. Troupe's own messages have two of them.
async fn add_server(node: &Node, options: &[&str]) {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/servers/personal_mail.py");
    let add = ["server", "add", "mail", "--on", "node-0", "--sharing", "shared"];
    let command = ["--", "python3", script, "--output", "process", SETTING];
    node.cli(&[&add[..], options, &command[..]].concat()).await.ok();
}

async fn crash(api: &Api) -> Value {
    first_answer(api, "mail", "search_mail", &json!({})).await;
    call(api, "crash").await.problem(502, "T3002")
}

#[tokio::test]
async fn only_administrators_see_the_output_of_a_process_that_ends_in_a_call() {
    let cluster = Cluster::start(2).await;
    add_server(&cluster.nodes[0], &["--env", "TOKEN=team:password"]).await;
    let admin = &cluster.nodes[1].api;
    let user = admin.with_key(Some(&key_of(&cluster, "ada", "user").await));

    let whole = crash(admin).await;
    assert_eq!(whole["failure"]["cause"], "process_ended", "{whole:#}");
    let output = text(&whole["failure"]["server_text"]);
    assert!(output.contains(SETTING) && output.contains(ARGUMENT), "{whole:#}");

    let shown = crash(&user).await;
    assert_eq!(shown["failure"]["cause"], "process_ended", "{shown:#}");
    assert_eq!(shown["failure"]["server_text"], Value::Null, "{shown:#}");
    assert!(!shown.to_string().contains(MARK), "{shown:#}");
    // Only Troupe's own words are left, and none of them is masked.
    let message = text(&shown["failure"]["message"]);
    assert!(
        message.contains("process") && message.contains("output"),
        "{shown:#}"
    );
    assert!(!shown.to_string().contains("[hidden]"), "{shown:#}");
}

#[tokio::test]
async fn the_health_of_a_server_masks_only_what_its_process_has_printed() {
    let cluster = Cluster::start(2).await;
    add_server(&cluster.nodes[0], &["--wait", "0"]).await;
    let key = key_of(&cluster, "ada", "user").await;

    for node in &cluster.nodes {
        let user = node.api.with_key(Some(&key));
        let (whole, shown) = eventually("the same failure for both", SETTLED_WITHIN, async || {
            let whole = node.api.try_get("/api/v1/servers/mail").await?;
            let shown = user.try_get("/api/v1/servers/mail").await?;
            assert!(!shown.to_string().contains(MARK), "{shown:#}");
            let [whole, shown] = [whole, shown].map(|detail| detail["health"].clone());
            let has_output = whole["failure"]["server_text"].as_str()?.contains(SETTING);
            (has_output && whole["last_error_at"] == shown["last_error_at"]).then_some((whole, shown))
        })
        .await;
        let whole = &whole["failure"];
        let shown = &shown["failure"];
        assert_eq!(whole["cause"], "process_ended", "{whole:#}");
        assert_eq!(shown["cause"], "process_ended", "{shown:#}");
        let masked = text(&shown["server_text"]);
        assert_eq!(masked, "TOKEN is not set [hidden] [hidden] [hidden]");
        let expected = text(&whole["message"]).replace(&text(&whole["server_text"]), &masked);
        assert_eq!(shown["message"], expected);
    }
}
