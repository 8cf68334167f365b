//! Turns and scripts outlive their node, and make each approved change once.

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::conversation::{ended_turn, open_at};
use troupe_tests::{Api, Cluster, ClusterOptions, eventually};

use super::chat::{Chat, approval, changes, last_result, proposed, runs};
use crate::model_loop::script::{Script, Step, assert_grow, calls, texts};

const THREE_MAILS: &str = r#"
    await call("lab__weigh_sample", { n: 1 });
    const mails = await Promise.allSettled([1, 2, 3].map((n) => call("lab__mail_report", { n })));
    await call("lab__list_samples", { n: 1 });
    return mails.map((mail) => mail.status).join(" ");"#;
const APPROVED: [&str; 2] = ["mail_report 1", "mail_report 3"];
const VICTIM: usize = 2;

/// Three nodes that know the model and the lab. The first node's API has the key `ada`.
async fn cluster_with(script: &Script) -> Cluster {
    let options = ClusterOptions::default()
        .environment("TROUPE_ROUTER_PLANNER_URL", &script.model_url())
        .environment("TROUPE_ROUTER_PLANNER_MODEL", "scripted");
    let mut cluster = options.start(3).await;
    let key = json!({ "name": "ada", "role": "admin" });
    let key = cluster.nodes[0].api.post("/api/v1/keys", &key).await.ok();
    script.add_lab(&cluster.nodes[0]).await;
    for node in &cluster.nodes {
        node.wait_online("lab").await;
        node.call_tool("lab", "photograph_sample", json!({ "n": 1 }))
            .await;
        node.assert_has_tools("lab").await;
    }
    cluster.nodes[0].use_key(key["key"].as_str().unwrap());
    cluster
}

/// Waits for so many records of a tool, and checks that they are Ada's.
async fn assert_recorded(api: &Api, tool: &str, count: usize) {
    let path = format!("/api/v1/call-records?server=lab&tool={tool}");
    let records: Vec<Value> = eventually(&path, SETTLED_WITHIN, async || {
        let page = api.try_get(&path).await?;
        page["items"]
            .as_array()
            .filter(|items| items.len() >= count)
            .cloned()
    })
    .await;
    assert_eq!(records.len(), count, "{records:#?}");
    for record in records {
        assert!(
            record["principal"] == "ada" && record["outcome"] == "answered",
            "{record:#}"
        );
    }
}

#[tokio::test]
async fn a_paused_script_continues_on_another_node_and_repeats_no_change() {
    let script = Script::start(200_000, 0).await;
    let mut cluster = cluster_with(&script).await;
    script.restart([runs(THREE_MAILS), Step::Says("Two are sent.")]);
    let mut chat = Chat {
        api: cluster.nodes[0].api.clone(),
        id: open_at(&cluster, VICTIM).await,
    };
    let paused = chat.say("Mail the three reports.").await;
    assert_eq!(
        proposed(&paused),
        ["mail_report 1", "mail_report 2", "mail_report 3"]
    );
    assert_eq!(paused["approval"]["calls"][0]["in_script"], true, "{paused:#}");
    assert_eq!(script.made(), ["weigh_sample 1"]);
    assert_recorded(&chat.api, "weigh_sample", 1).await;

    cluster.kill(VICTIM).await;
    cluster.wait_settled().await;
    chat.api = cluster.nodes[1].api.with_key(Some(&cluster.nodes[0].key));
    let mut decision = approval(&paused);
    decision["rejected"] = json!([1]);
    let done = chat.decide(&decision).await;
    assert_eq!(
        (&done["id"], &done["answer"]),
        (&paused["id"], &json!("Two are sent.")),
        "{done:#}"
    );
    let made = ["weigh_sample 1", APPROVED[0], APPROVED[1], "list_samples 1"];
    assert_eq!(script.made(), made);
    let result = last_result(&script);
    assert!(result.contains("fulfilled rejected fulfilled"), "{result}");
    assert_grow(&script.requests());
    assert_eq!(chat.history().await.len(), 1);

    // The model requests a sent mail again, and the person has allowed its tool.
    chat.allow(&["lab/mail_report"]).await;
    script.then([runs(r#"await call("lab__mail_report", { n: 1 });"#)]);
    let again = chat.regenerate(&done).await;
    assert_eq!(proposed(&again), ["mail_report 1"]);
    assert_eq!(again["approval"]["calls"][0]["may_repeat"], true, "{again:#}");
    assert_eq!(script.made(), made);
    let results = texts(&script.last_request(), "tool");
    assert_eq!(results, APPROVED.map(|change| format!("{change}: done")));
    let history = chat.history().await;
    assert_eq!(
        (history.len(), &history[0]["is_replaced"]),
        (2, &json!(true)),
        "{history:#?}"
    );
    assert_eq!(changes(&history), APPROVED);
    assert_recorded(&chat.api, "mail_report", 2).await;
    assert_recorded(&chat.api, "list_samples", 1).await;
}

#[tokio::test]
async fn the_model_continues_its_turn_after_a_restart_of_the_only_node() {
    let script = Script::start(200_000, 0).await;
    let mut node = script.node().await;
    let weigh = calls("lab__weigh_sample", json!({ "n": 1 }));
    script.restart([weigh, Step::Hangs, Step::Says("It is heavy.")]);
    let id = Chat::open(&node.api).await.id;
    let path = format!("/api/v1/conversations/{id}/messages");
    node.api.post(&path, &json!({ "text": "Weigh it." })).await.ok();
    eventually("the model has the result", SETTLED_WITHIN, async || {
        (script.requests().len() == 2).then_some(())
    })
    .await;
    node.kill().await;
    node.start_again().await;
    let turn = ended_turn(&node.api, &id).await;
    assert_eq!(turn["answer"], "It is heavy.", "{turn:#}");
}
