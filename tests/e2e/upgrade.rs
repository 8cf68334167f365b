//! A cluster of the last release is upgraded node by node while clients write, call and ask.
//!
//! `make test-upgrade` builds that release and names it in `TROUPE_RELEASED`.

#[path = "upgrade/access.rs"]
mod access;
#[path = "upgrade/command_home.rs"]
mod command_home;
#[path = "upgrade/failures.rs"]
mod failures;
#[path = "upgrade/files.rs"]
mod files;
#[path = "upgrade/homes.rs"]
mod homes;
#[path = "upgrade/migration.rs"]
mod migration;
#[path = "upgrade/windows.rs"]
mod windows;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api};
use troupe_tests::cluster::servers::first_answer;
use troupe_tests::cluster::{SETTLED_WITHIN, notes};
use troupe_tests::ledger::Ledger;
use troupe_tests::load::{Attempt, Load};
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::node::lasting_address;
use troupe_tests::report::figure;
use troupe_tests::scene::{OUTLIVING, Scene};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, ClusterOptions, Node, ServerProcess, eventually, parts, wire};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
const RELEASED_VERSION: &str = "0.6.0";
/// The format of the cluster while a member runs the released version.
const RELEASED_FORMAT: u64 = 6;
/// The format once all members are upgraded.
const FORMAT: u64 = 7;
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

/// Runs a command of the released program, whose backups need no passphrase.
async fn run_released(node: &troupe_tests::Node, arguments: &[&str]) {
    let mut command = tokio::process::Command::new(released());
    command.args(arguments).arg("--data").arg(node.data());
    let output = command.output().await.expect("the release runs");
    assert!(output.status.success(), "{output:?}");
}

fn released() -> PathBuf {
    let path = std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
    PathBuf::from(path)
}

/// Replaces the program of one node, as an operator does: SIGTERM, then the same folder with the other program.
async fn replace_program(cluster: &mut Cluster, node: usize, program: Option<PathBuf>) {
    let node = &mut cluster.nodes[node];
    assert_eq!(node.stop(STOPPED_WITHIN).await, Some(0), "the exit code");
    node.use_program(program);
    node.start_again().await;
    cluster.wait_settled().await;
    // The next node must not take the majority with it.
    cluster.wait_voters(3).await;
}

/// Waits until an upgraded node sees the released version on just these members. They hold the format back.
async fn wait_released(cluster: &Cluster, node: usize, expected: &[&str]) {
    let what = format!("node-{node} sees the released version on {expected:?}");
    eventually(&what, SETTLED_WITHIN, async || {
        let status = cluster.nodes[node].api.get("/api/v1/cluster").await.ok();
        let members = status["members"].as_array().expect("a list").iter();
        let released = members.filter(|member| member["version"] == RELEASED_VERSION);
        let mut names: Vec<&str> = released.filter_map(|member| member["name"].as_str()).collect();
        names.sort_unstable();
        let format = if names.is_empty() { FORMAT } else { RELEASED_FORMAT };
        assert_eq!(status["format"], format, "{status:#}");
        let outdated = status["outdated_members"].as_array().expect("a list").iter();
        let outdated: Vec<&str> = outdated.filter_map(|member| member["name"].as_str()).collect();
        assert_eq!(outdated, names, "{status:#}");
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
    let rule = json!({
        "name": name, "effect": "deny", "callers": ["role:user"], "servers": ["outbox-*"],
        "tools": [name], "after": ["inbox-*"],
    });
    api.post("/api/v1/access/rules", &rule).await.ok();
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
                let rules = api.get("/api/v1/access/rules").await.ok().to_string();
                let documents = api.get("/api/v1/documents").await.ok();
                let documents = documents["documents"].as_array().expect("a list").iter();
                let is_ready = documents
                    .filter(|document| document["name"] == format!("{name}.txt"))
                    .any(|document| document["status"] == "ready");
                let is_read = virtual_server.status == 200 && key.status == 200 && secrets.contains(name);
                (is_read && is_ready && rules.contains(name)).then_some(())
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
    let status = answer.status();
    let text = answer.text().await;
    let text = text.map_err(|error| format!("half an answer: {error:?}"))?;
    if !status.is_success() {
        return Err(format!("{status}: {text}"));
    }
    serde_json::from_str(&text).map_err(|error| error.to_string())
}

/// Asks questions at one node after the other; one that fails is asked once more at the next node.
fn questions(apis: &[Api], expected: &Value) -> Load<Vec<Attempt>> {
    Load::start(1, QUESTION_PAUSE, |_, pace| {
        let apis = apis.to_vec();
        let expected = expected.clone();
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

    replace_program(&mut scene.cluster, 0, None).await;
    wait_released(&scene.cluster, 0, &["node-1", "node-2"]).await;
    let said = scene.cluster.nodes[0].cli(&["status"]).await.ok();
    let skew = format!("nodes run different versions ({RELEASED_VERSION}, ");
    assert!(said.contains(&skew), "{said}");
    eventually("the models of a released node", SETTLED_WITHIN, async || {
        let models = apis[0].get("/api/v1/cluster/models").await.ok();
        // The sizes differ, because the releases download different runtimes.
        let is_same = |field| models["nodes"][2]["status"][field] == models["nodes"][0]["status"][field];
        (is_same("state") && is_same("missing")).then_some(())
    })
    .await;
    let by_upgraded = write_records(&apis[0], "by-upgraded").await;
    wait_records(&scene, "by-upgraded", &by_upgraded).await;
    let by_released = write_records(&apis[2], "by-released").await;
    wait_records(&scene, "by-released", &by_released).await;
    replace_program(&mut scene.cluster, 1, None).await;
    wait_released(&scene.cluster, 1, &["node-2"]).await;
    // The format has not changed yet, so a node can go back to the earlier release.
    replace_program(&mut scene.cluster, 1, Some(released())).await;
    wait_released(&scene.cluster, 0, &["node-1", "node-2"]).await;
    wait_records(&scene, "by-upgraded", &by_upgraded).await;
    replace_program(&mut scene.cluster, 1, None).await;
    wait_released(&scene.cluster, 0, &["node-2"]).await;
    replace_program(&mut scene.cluster, 2, None).await;
    for node in 0..3 {
        wait_released(&scene.cluster, node, &[]).await;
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

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn stored_servers_return_to_their_nodes_and_keep_their_files() {
    if parts::sandbox().is_none() {
        return;
    }
    let folder = tempfile::tempdir().expect("a temporary folder");
    let writable = folder.path().to_str().expect("UTF-8");
    let servers = [
        ("stored-plain-0", vec![]),
        ("stored-plain-1", vec![]),
        ("stored-plain-2", vec![]),
        ("stored-home", vec!["--sandbox"]),
        ("stored-path", vec!["--allow-write", writable]),
    ];
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "0");
    let mut cluster = options.program(released()).start(3).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let api = cluster.nodes[0].api.clone();
            let mut places = Vec::new();
            for (name, options) in &servers {
                cluster.nodes[0]
                    .add_server_with(name, options, &notes::command(name))
                    .await;
                places.push((*name, cluster.owner(name).await));
            }
            notes::write(&api, "stored-home", "from before").await;
            let is_bound = |placement: &Value| placement["bound_by"].is_string();
            cluster.wait_placement("stored-path", "bound", is_bound).await;

            // Each server that can move leaves its node for the other release, and returns.
            for upgraded in 0..3 {
                replace_program(cluster, upgraded, None).await;
                for (name, node) in &places {
                    cluster.wait_placed_on(name, *node).await;
                }
                assert_eq!(
                    first_answer(&api, "stored-home", "read", &json!({})).await,
                    "from before"
                );
            }
            for node in 0..3 {
                wait_released(cluster, node, &[]).await;
            }
            for (name, node) in places {
                let placement = cluster.wait_placed_on(name, node).await;
                assert_eq!(is_bound(&placement), name == "stored-path", "{name}: {placement}");
                first_answer(&api, name, "work", &json!({})).await;
                assert_eq!(cluster.owner(name).await, node, "the process of {name}");
            }

            let target = Cluster::name((cluster.node_of("stored-home").await + 1) % 3);
            cluster.nodes[0]
                .cli(&["server", "move", "stored-home", &target])
                .await
                .ok();
            assert_eq!(notes::call(&api, "stored-home", "read").await, "from before");
        })
        .await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_released_backup_with_a_passphrase_restores_into_a_new_cluster() {
    // Only its owner can read a temporary file.
    let passphrase = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&passphrase, "correct horse battery").expect("a passphrase");
    let passphrase = passphrase.path().to_str().expect("UTF-8");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let backup = folder.path().join("released.backup");
    let backup = backup.to_str().expect("UTF-8");
    let old = ClusterOptions::default().program(released()).start(1).await;
    let secret = json!({ "value": "a-token-that-must-survive" });
    old.nodes[0].api.put("/api/v1/secrets/token", &secret).await.ok();
    old.nodes[0]
        .cli(&["backup", backup, "--passphrase-file", passphrase])
        .await
        .ok();

    let new = troupe_tests::Node::start().await;
    let verified = new.cli(&["backup", "verify", backup, "--json"]).await.json();
    assert_eq!(verified["version"], RELEASED_VERSION, "{verified:#}");
    assert_eq!(verified["contents"]["secrets"], 1, "{verified:#}");
    let restore = [
        "restore",
        backup,
        "--replace-everything",
        "--passphrase-file",
        passphrase,
        "--json",
    ];
    let restored = new.cli(&restore).await.json();
    assert_eq!(restored["with_secrets"], true, "{restored:#}");
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_released_node_that_returns_late_reads_the_snapshot_of_upgraded_ones() {
    // The log keeps 1,000 entries behind a snapshot, and removes 256 at a time.
    const ENTRIES_BEHIND: u64 = 1_300;
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_SNAPSHOT_ENTRIES", "100");
    let mut cluster = options.program(released()).start(3).await;
    for node in 0..2 {
        replace_program(&mut cluster, node, None).await;
    }
    assert_eq!(cluster.nodes[2].stop(STOPPED_WITHIN).await, Some(0));
    cluster.wait_writable(0, "while-away").await;
    let position = async |of: &str| cluster.status(0).await["log"][of].as_u64().expect("a position");
    let missed = position("last").await;
    for number in 0..ENTRIES_BEHIND + 300 {
        let secret = json!({ "value": format!("value number {number}") });
        cluster.nodes[0]
            .api
            .put("/api/v1/secrets/token", &secret)
            .await
            .ok();
    }
    cluster.wait_writable(0, "at-last").await;
    eventually("a snapshot far ahead of the node", SETTLED_WITHIN, async || {
        (position("snapshot").await > missed + ENTRIES_BEHIND).then_some(())
    })
    .await;

    cluster.nodes[2].start_again().await;
    let late = &cluster.nodes[2];
    for server in ["while-away", "at-last"] {
        let path = format!("/api/v1/servers/{server}");
        eventually(server, SETTLED_WITHIN, async || late.api.try_get(&path).await).await;
    }
    // Today's command at the released node.
    let listed = late.cli(&["server", "list", "--status", "disabled"]).await.ok();
    assert!(listed.contains("at-last"), "{listed}");
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn calls_have_records_during_an_upgrade_and_can_be_long_after_it() {
    let Some(ledger) = Ledger::new() else {
        return;
    };
    let book = async |api: &Api, arguments: &Value| {
        let request = wire::modern_call(api, "/mcp", "ledger__book", arguments);
        Answer::of(request).await.json()["result"].take()
    };
    let answer_early = ["server", "set", "ledger", "--answer-within", "500ms"];
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    cluster.nodes[0].add_server("ledger", &ledger.command).await;

    // Wherever the process runs, a call from the other release reaches it.
    let mut calls = 0;
    for upgraded in 0..3 {
        replace_program(&mut cluster, upgraded, None).await;
        for node in &cluster.nodes {
            node.wait_online("ledger").await;
            node.wait_tools("ledger").await;
            let result = book(&node.api, &json!({ "entry": "short" })).await;
            assert_eq!(wire::text(&result), "booked short", "{result}");
            calls += 1;
        }
        for node in &cluster.nodes {
            eventually("a record of each call", SETTLED_WITHIN, async || {
                let page = node.api.try_get("/api/v1/call-records?tool=book").await?;
                (page["items"].as_array()?.len() == calls).then_some(())
            })
            .await;
        }
    }
    assert_eq!(ledger.lines("booked").len(), calls);

    for node in 0..3 {
        wait_released(&cluster, node, &[]).await;
    }
    cluster.nodes[0].cli(&answer_early).await.ok();
    let held = json!({ "entry": "long", "held": true });
    for node in &cluster.nodes {
        eventually("the option", SETTLED_WITHIN, async || {
            let server = node.api.try_get("/api/v1/servers/ledger").await?;
            server
                .to_string()
                .contains(r#""answer_within_ms":500"#)
                .then_some(())
        })
        .await;
        let result = book(&node.api, &held).await;
        assert!(result["_meta"]["troupe/longCall"]["id"].is_string(), "{result}");
    }
    ledger.release("long");
    eventually("the result", SETTLED_WITHIN, async || {
        let result = book(&cluster.nodes[1].api, &held).await;
        (result["content"][0]["text"] == "booked long").then_some(())
    })
    .await;
    assert_eq!(ledger.lines("booked").len(), calls + 1);
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn generations_and_sessions_at_servers_hold_during_an_upgrade() {
    let Some(desk) = parts::desk(None) else { return };
    let Some(mut basket) = parts::python_server("basket.py") else {
        return;
    };
    let address = lasting_address();
    basket.push(address.port().to_string());
    let _basket = ServerProcess::start(&basket, &[]).await;
    let mut cluster = ClusterOptions::default().program(released()).start(3).await;
    cluster.nodes[0]
        .add_server_with("desk", &["--stateless"], &desk)
        .await;
    cluster.nodes[0]
        .add_server_with("forms", &["--generation", "modern"], &desk)
        .await;
    let url = format!("http://{address}/mcp");
    cluster.nodes[0]
        .cli(&["server", "add", "shop", "--url", &url])
        .await
        .ok();
    let said = async |node: &Node, era: Era, tool: &str, arguments: Value| {
        let url = node.url("/mcp");
        let client = mcp::connect_as(Person::default(), &url, Some(&node.key), era).await;
        mcp::text(&mcp::call(&client.unwrap(), tool, arguments).await.unwrap())
    };

    let mut items = Vec::new();
    for upgraded in 0..3 {
        replace_program(&mut cluster, upgraded, None).await;
        for node in &cluster.nodes {
            node.wait_online("desk").await;
            node.wait_online("forms").await;
            // Only the legacy generation can sign, and only the modern one can confirm.
            assert_eq!(said(node, Era::Legacy, "desk__sign", json!({})).await, "ada");
            assert_eq!(
                said(node, Era::Modern, "desk__confirm", json!({})).await,
                "accept"
            );
            assert_eq!(
                said(node, Era::Legacy, "forms__confirm", json!({})).await,
                "accept"
            );

            let item = format!("item-{}", items.len());
            let added = said(node, Era::Legacy, "shop__add", json!({ "item": item })).await;
            items.push(item);
            assert!(added.ends_with(&items.join(" ")), "{added}");
        }
    }
}
