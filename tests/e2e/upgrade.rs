//! A cluster of the last release is upgraded node by node while clients write, call and ask.
//!
//! `make test-upgrade` builds that release and names it in `TROUPE_RELEASED`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::load::{Attempt, Load};
use troupe_tests::report::figure;
use troupe_tests::scene::{OUTLIVING, Scene};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{ClusterOptions, eventually};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
const RELEASED_VERSION: &str = "0.3.0";
/// The format of both releases.
const FORMAT: u64 = 3;
/// A node hands over what it runs before it ends.
const STOPPED_WITHIN: Duration = Duration::from_secs(60);
/// Longer than a question takes on a machine with other work.
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);
const QUESTION_PAUSE: Duration = Duration::from_millis(200);
/// What a node logs that cannot read what another has written or sent.
const UNREADABLE: [&str; 9] = [
    "cannot decode",
    "not understood",
    "unknown field",
    "left over after the message",
    "has an unexpected format",
    "unexpected bytes at its end",
    "gave up",
    "failed too often",
    "panicked",
];

fn released() -> PathBuf {
    let path = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    PathBuf::from(path)
}

/// Replaces the program of one node, as an operator does: SIGTERM, then the same folder with the other program.
async fn replace_program(scene: &mut Scene, node: usize, program: Option<PathBuf>) {
    let node = &mut scene.cluster.nodes[node];
    assert_eq!(node.stop(STOPPED_WITHIN).await, Some(0), "the exit code");
    node.use_program(program);
    node.start_again().await;
    scene.cluster.wait_settled().await;
    // The next node must not take the majority with it.
    scene.cluster.wait_voters(3).await;
}

/// Waits until a node sees the released version on just these members. No member holds the format back.
async fn wait_released(scene: &Scene, node: usize, expected: &[&str]) {
    let what = format!("node-{node} sees the released version on {expected:?}");
    eventually(&what, SETTLED_WITHIN, async || {
        let status = scene.cluster.nodes[node].api.get("/api/v1/cluster").await.ok();
        assert_eq!(status["format"], FORMAT, "{status:#}");
        assert_eq!(status["outdated_members"], json!([]), "{status:#}");
        let members = status["members"].as_array().expect("a list").iter();
        let released = members.filter(|member| member["version"] == RELEASED_VERSION);
        let mut names: Vec<&str> = released.filter_map(|member| member["name"].as_str()).collect();
        names.sort_unstable();
        (names == expected).then_some(())
    })
    .await;
}

/// Stores a record of each kind that people make, through this node. Answers the new key.
async fn write_records(api: &Api, name: &str) -> String {
    let definition =
        json!({ "title": name, "items": [{ "server": OUTLIVING, "name": "echo", "as": "say" }] });
    api.put(&format!("/api/v1/virtual/{name}"), &definition)
        .await
        .ok();
    api.put(&format!("/api/v1/secrets/{name}"), &json!({ "value": name }))
        .await
        .ok();
    let file = api.request(
        reqwest::Method::POST,
        &format!("/api/v1/documents?name={name}.txt"),
    );
    let file = file
        .header("content-type", "text/plain")
        .body(format!("About {name}."));
    Answer::of(file).await.ok();
    let key = api
        .post("/api/v1/keys", &json!({ "name": name, "role": "user" }))
        .await
        .ok();
    key["key"].as_str().expect("a key").to_owned()
}

/// Waits until each node, of whatever release, reads the records.
async fn wait_records(scene: &Scene, name: &str, key: &str) {
    for (node, api) in scene.cluster.apis().iter().enumerate() {
        eventually(
            &format!("the records of {name} at node-{node}"),
            SETTLED_WITHIN,
            async || {
                let virtual_server = api.get(&format!("/api/v1/virtual/{name}")).await;
                let key = api.with_key(Some(key)).get("/api/v1/me").await;
                let secrets = api.get("/api/v1/secrets").await.ok().to_string();
                let documents = api.get("/api/v1/documents").await.ok();
                let documents = documents["documents"].as_array().expect("a list").iter();
                let is_ready = documents
                    .filter(|document| document["name"] == format!("{name}.txt"))
                    .any(|document| document["status"] == "ready");
                let is_read = virtual_server.status == 200 && key.status == 200 && secrets.contains(name);
                (is_read && is_ready).then_some(())
            },
        )
        .await;
    }
}

async fn ask(api: &Api) -> Result<Value, String> {
    let question = json!({ "text": "read and answer after a while, 1 ms" });
    let request = api.request(reqwest::Method::POST, "/api/v1/ask").json(&question);
    let answer = request.timeout(ANSWERED_WITHIN).send().await;
    let answer = answer.map_err(|error| format!("no answer: {error:?}"))?;
    let (status, text) = (answer.status(), answer.text().await);
    let text = text.map_err(|error| format!("half an answer: {error:?}"))?;
    if !status.is_success() {
        return Err(format!("{status}: {text}"));
    }
    serde_json::from_str(&text).map_err(|error| error.to_string())
}

/// Asks questions at one node after the other; one that fails is asked once more at the next node.
fn questions(apis: &[Api], expected: &Value) -> Load<Vec<Attempt>> {
    Load::start(1, QUESTION_PAUSE, |_, pace| {
        let (apis, expected) = (apis.to_vec(), expected.clone());
        async move {
            let mut attempts = Vec::new();
            for number in 0usize.. {
                if pace.beat().await.is_none() {
                    break;
                }
                let twice = async {
                    let mut answer = ask(&apis[number % apis.len()]).await;
                    if let Err(first) = answer {
                        let again = ask(&apis[(number + 1) % apis.len()]).await;
                        answer = again.map_err(|second| format!("{first}; then: {second}"));
                    }
                    match &answer?["status"] {
                        status if *status == expected => Ok(()),
                        other => Err(format!("the turn ended as {other}, not {expected}")),
                    }
                };
                attempts.push(pace.attempt(number % apis.len(), twice).await);
            }
            attempts
        }
    })
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_rolling_upgrade_loses_nothing() {
    let began = Instant::now();
    let cluster = ClusterOptions::default().program(released()).start(3).await;
    let mut scene = Scene::set_in(cluster, HttpUpstream::start().await, JOURNAL_SERVER).await;
    let apis = scene.cluster.apis();
    let first = ask(&apis[0]).await.expect("an answer");
    let traffic = scene.traffic().await;
    let questions = questions(&apis, &first["status"]);

    replace_program(&mut scene, 0, None).await;
    wait_released(&scene, 0, &["node-1", "node-2"]).await;
    let said = scene.cluster.nodes[0].cli(&["status"]).await.ok();
    let skew = format!("nodes run different versions ({RELEASED_VERSION}, ");
    assert!(said.contains(&skew), "{said}");
    let by_upgraded = write_records(&apis[0], "by-upgraded").await;
    wait_records(&scene, "by-upgraded", &by_upgraded).await;
    let by_released = write_records(&apis[2], "by-released").await;
    wait_records(&scene, "by-released", &by_released).await;
    replace_program(&mut scene, 1, None).await;
    wait_released(&scene, 1, &["node-2"]).await;
    // The format has not changed, so a node can go back to the earlier release.
    replace_program(&mut scene, 1, Some(released())).await;
    wait_released(&scene, 0, &["node-1", "node-2"]).await;
    wait_records(&scene, "by-upgraded", &by_upgraded).await;
    replace_program(&mut scene, 1, None).await;
    wait_released(&scene, 0, &["node-2"]).await;
    replace_program(&mut scene, 2, None).await;
    for node in 0..3 {
        wait_released(&scene, node, &[]).await;
    }
    let by_all = write_records(&apis[0], "by-all").await;
    for (name, key) in [
        ("by-upgraded", &by_upgraded),
        ("by-released", &by_released),
        ("by-all", &by_all),
    ] {
        wait_records(&scene, name, key).await;
    }

    let questions = questions.account().await;
    let outcome = traffic.finish().await;
    for (what, account) in [
        ("calls", &outcome.modern),
        ("calls of the placed server", &outcome.placed),
        ("calls in sessions", &outcome.sessions),
        ("writes", &outcome.registry.writes),
        ("questions", &questions),
    ] {
        figure(
            &format!("{what} during the upgrade"),
            format_args!(
                "{} done, failed: {:?}",
                account.succeeded(),
                account.failures(began)
            ),
            "stated only",
        );
    }
    questions.assert_all_succeeded("questions that are asked again once", began);
    scene.assert_holds(&outcome).await;
    for node in &scene.cluster.nodes {
        let log = node.log();
        let unreadable: Vec<&str> = log
            .lines()
            .filter(|line| UNREADABLE.iter().any(|words| line.contains(words)))
            .collect();
        assert!(unreadable.is_empty(), "{unreadable:#?}");
    }
}
