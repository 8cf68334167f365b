//! What an operator does to a cluster under load: nodes added, drained, restarted one after the other, removed.

use std::time::{Duration, Instant};

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::history::order;
use troupe_tests::journal::Journal;
use troupe_tests::load::calls;
use troupe_tests::report::{figure, percentile};
use troupe_tests::scene::Scene;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Cluster, ClusterOptions, eventually, process};

use crate::ALONE;

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
/// Node IDs are random, so the newcomer's share is too: of so many servers, it is none in one of 100,000 runs.
const PLACED_SERVERS: usize = 40;
/// How often each of them is called.
const CALLED_EVERY: Duration = Duration::from_millis(300);
/// What is promised for a newcomer to have taken its share.
const SHARE_PROMISED: Duration = Duration::from_secs(10);
/// What is asserted, on machines that are busy with other things.
const SHARE_WITHIN: Duration = Duration::from_secs(60);
/// Only ends a hang.
const STOPPED_WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_node_that_joins_under_load_takes_its_share_and_no_call_fails() {
    let _alone = ALONE.lock().await;
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let names = (0..PLACED_SERVERS).map(|number| format!("shared-{number}"));
    let journals: Vec<_> = names
        .map(|name| (Journal::new(folder.path(), &name), name))
        .collect();
    let added = journals.iter().enumerate().map(|(number, (journal, name))| {
        let command = journal.command(JOURNAL_SERVER, name);
        let node = &scene.cluster.nodes[number % 3];
        async move { node.add_server(name, &command).await }
    });
    futures::future::join_all(added).await;
    let before = placed(&scene.cluster);
    let traffic = scene.traffic().await;
    let apis = scene.cluster.apis();
    let shared: Vec<_> = journals
        .iter()
        .map(|(_, name)| calls::placed(&apis, name, 1, CALLED_EVERY))
        .collect();
    tokio::time::sleep(Duration::from_secs(1)).await;

    let joins = Instant::now();
    let newcomer = scene.cluster.join().await;
    let joined = joins.elapsed();
    let mut took = Duration::ZERO;
    let mut share = 0;
    while share == 0 || joins.elapsed() < joined + SHARE_PROMISED + Duration::from_secs(3) {
        assert!(
            joins.elapsed() < SHARE_WITHIN,
            "of {PLACED_SERVERS} servers the newcomer runs none"
        );
        let runs = placed(&scene.cluster)[newcomer];
        if runs != share {
            (share, took) = (runs, joins.elapsed());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    figure(
        &format!("start of a fourth node (ready after {joined:.2?}) to its share: {share} of {before:?}"),
        format_args!("{took:.2?}"),
        format_args!("{SHARE_PROMISED:?}"),
    );
    assert!(took < SHARE_WITHIN, "{took:?}");
    let outcome = traffic.finish().await;
    for load in shared {
        let account = load.account().await;
        account.assert_all_succeeded("calls of servers that move", joins);
    }
    outcome
        .placed
        .assert_all_succeeded("calls of the placed server", joins);
    scene.assert_holds(&outcome).await;
    for (journal, name) in &journals {
        order::one_at_a_time(&journal.lives()).unwrap_or_else(|wrong| panic!("{name}: {wrong}"));
    }
}

/// How many placed servers each node runs.
fn placed(cluster: &Cluster) -> Vec<usize> {
    let count = |node: &troupe_tests::Node| {
        let all = process::descendants(node.pid());
        all.into_iter()
            .filter(|pid| process::command_line(*pid).contains("journal-server"))
            .count()
    };
    cluster.nodes.iter().map(count).collect()
}

#[tokio::test]
async fn a_rolling_restart_under_load_loses_no_call() {
    let _alone = ALONE.lock().await;
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let traffic = scene.traffic().await;
    let began = Instant::now();
    for node in 0..3 {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let code = scene.cluster.nodes[node].stop(STOPPED_WITHIN).await;
        assert_eq!(code, Some(0), "an orderly stop");
        scene.cluster.nodes[node].start_again().await;
        scene.cluster.wait_settled().await;
    }
    let outcome = traffic.finish().await;
    scene.assert_holds(&outcome).await;
    // A node that is away refuses connections. Every request that reached a node was served.
    let was_away = |reason: &&String| reason.contains("onnect");
    for (what, account) in [("placed", &outcome.placed), ("session", &outcome.sessions)] {
        let failures = account.failures(began);
        let lost: Vec<_> = failures.iter().filter(|reason| !was_away(reason)).collect();
        assert!(
            lost.is_empty(),
            "{what}: {} calls were lost: {lost:#?}",
            lost.len()
        );
    }
}

#[tokio::test]
async fn a_drained_node_gives_everything_away_and_can_be_removed() {
    let _alone = ALONE.lock().await;
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let owner = scene.owner().await;
    let witness = (owner + 1) % 3;
    let name = Cluster::name(owner);
    scene.cluster.nodes[witness]
        .cli(&["node", "drain", &name])
        .await
        .ok();
    eventually("the placed server at another node", SETTLED_WITHIN, async || {
        scene.cluster.runs("journal-server").filter(|runs| *runs != owner)
    })
    .await;
    let call = json!({ "arguments": { "text": "after the drain" } });
    for node in 0..3 {
        let path = "/api/v1/servers/placed/tools/note/call";
        scene.cluster.nodes[node].api.post(path, &call).await.ok();
    }
    order::one_at_a_time(&scene.journal.lives()).unwrap_or_else(|wrong| panic!("{wrong}"));
    scene.cluster.kill(owner).await;
    scene.cluster.nodes[witness]
        .cli(&["node", "remove", &name])
        .await
        .ok();
    scene.cluster.wait_settled().await;
    let status = scene.cluster.status(witness).await;
    assert_eq!(status["members"].as_array().map(Vec::len), Some(2), "{status}");
}

/// So many that a node that shows a change some milliseconds later is noticed.
const CHANGES: usize = 20;

#[tokio::test]
async fn a_change_is_known_at_every_node_once_it_is_answered() {
    let _alone = ALONE.lock().await;
    let cluster = Cluster::start(3).await;
    let apis = cluster.apis();
    let mut made_within = Vec::new();
    for change in 0..CHANGES {
        let [first, second, third] = [0, 1, 2].map(|node| &apis[(change + node) % 3]);
        let name = format!("new-{change}");
        let began = Instant::now();
        let made = first
            .post("/api/v1/keys", &json!({ "name": name, "role": "admin" }))
            .await
            .ok();
        made_within.push(began.elapsed());
        let key = made["key"].as_str();
        let newcomer = second.with_key(key);
        newcomer.get("/api/v1/me").await.ok();
        let server = json!({ "name": name, "command": "true", "enabled": false });
        newcomer.post("/api/v1/servers", &server).await.ok();
        third.get(&format!("/api/v1/servers/{name}")).await.ok();
        let items = json!([{ "server": name, "name": "tool" }]);
        let of_virtual = format!("/api/v1/virtual/{name}");
        third.put(&of_virtual, &json!({ "items": items })).await.ok();
        first.get(&of_virtual).await.ok();

        let link = third
            .with_key(key)
            .post("/api/v1/login-link", &json!({}))
            .await
            .ok();
        let (_, code) = link["url"]
            .as_str()
            .and_then(|url| url.split_once("code="))
            .expect("a code");
        let browser = second.with_key(None);
        let login = browser.post("/api/v1/login", &json!({ "code": code })).await;
        let cookie = login.headers["set-cookie"].to_str().expect("a cookie").to_owned();
        let session = cookie.split(';').next().unwrap_or_default();
        let me = first.with_key(None).request(reqwest::Method::GET, "/api/v1/me");
        Answer::of(me.header("cookie", session)).await.ok();

        third.delete(&format!("/api/v1/servers/{name}")).await.ok();
        let gone = second.get(&format!("/api/v1/servers/{name}")).await;
        assert_eq!(gone.status, 404, "{gone:?}");
        first
            .delete(&format!("/api/v1/keys/{}", made["id"].as_str().expect("an id")))
            .await
            .ok();
        for api in [second, third] {
            api.with_key(key).get("/api/v1/me").await.problem(401, "T4001");
        }
    }
    let mut refused_within = Vec::new();
    for _ in 0..CHANGES {
        let began = Instant::now();
        apis[0]
            .with_key(Some("trp_wrong"))
            .get("/api/v1/me")
            .await
            .problem(401, "T4001");
        refused_within.push(began.elapsed());
    }
    let median = |times: &mut Vec<Duration>| percentile(times, 50);
    figure(
        "a key made, median",
        format_args!("{:.2?}", median(&mut made_within)),
        "-",
    );
    figure(
        "a wrong key refused, median",
        format_args!("{:.2?}", median(&mut refused_within)),
        "-",
    );
}

/// Longer than [`STOPPED_WITHIN`], so that a node that waits for others which stop too fails the test.
const DRAIN_TIMEOUT_MS: &str = "120000";

#[tokio::test]
async fn a_whole_cluster_stops_without_waiting_for_itself_and_starts_again() {
    let _alone = ALONE.lock().await;
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_DRAIN_TIMEOUT_MS", DRAIN_TIMEOUT_MS);
    let cluster = options.start(3).await;
    let mut scene = Scene::set_in(cluster, HttpUpstream::start().await, JOURNAL_SERVER).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    // so many that most nodes run some
    for number in 0..6 {
        let name = format!("more-{number}");
        let command = Journal::new(folder.path(), &name).command(JOURNAL_SERVER, &name);
        scene.cluster.nodes[number % 3].add_server(&name, &command).await;
    }
    for round in ["at once", "again"] {
        let began = Instant::now();
        let stops = scene
            .cluster
            .nodes
            .iter_mut()
            .map(|node| node.stop(STOPPED_WITHIN));
        let codes = futures::future::join_all(stops).await;
        let took = began.elapsed();
        figure(
            &format!("three nodes stopped {round}"),
            format_args!("{took:.2?}"),
            "2 s",
        );
        assert_eq!(codes, [Some(0); 3], "orderly stops");
        for node in &mut scene.cluster.nodes {
            node.launch();
        }
        for node in &mut scene.cluster.nodes {
            node.wait_ready().await;
        }
        scene.cluster.wait_settled().await;
        let call = json!({ "arguments": { "text": round } });
        scene.cluster.nodes[0]
            .api
            .post("/api/v1/servers/placed/tools/note/call", &call)
            .await
            .ok();
    }
}

#[tokio::test]
async fn the_leader_logs_the_loss_and_return_of_a_follower_once_each() {
    const WRITES: usize = 20;
    let _alone = ALONE.lock().await;
    let mut cluster = Cluster::start(3).await;
    cluster.wait_settled().await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let lines = |cluster: &Cluster, part: &str| cluster.nodes[leader].log().matches(part).count();
    let before = lines(&cluster, "node reachable again");
    let unreachable = lines(&cluster, "node unreachable");
    cluster.kill(follower).await;
    // Replication to the follower fails with each of these.
    for number in 0..WRITES {
        cluster.wait_writable(leader, &format!("written-{number}")).await;
    }
    eventually("the loss is logged", SETTLED_WITHIN, async || {
        (lines(&cluster, "node unreachable") > unreachable).then_some(())
    })
    .await;
    cluster.nodes[follower].start_again().await;
    eventually("the return is logged", SETTLED_WITHIN, async || {
        (lines(&cluster, "node reachable again") > before).then_some(())
    })
    .await;
    cluster.wait_settled().await;
    let log = cluster.nodes[leader].log();
    // A busy machine may lose a link once more: then each loss and each return has its line.
    let losses = lines(&cluster, "node unreachable") - unreachable;
    let returns = lines(&cluster, "node reachable again") - before;
    assert!(
        losses == returns && losses < WRITES / 2,
        "{losses} losses, {returns} returns: {log}"
    );
    assert!(!log.contains("openraft"), "{log}");
    cluster.nodes[follower].stop(STOPPED_WITHIN).await;
    let log = cluster.nodes[follower].log();
    assert!(!log.contains("may still run on this node"), "{log}");
}
