//! What an operator does to a cluster under load: nodes added, drained, restarted one after the other, removed.

use std::time::{Duration, Instant};

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::history::order;
use troupe_tests::load::calls;
use troupe_tests::scene::Scene;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Cluster, ClusterOptions, eventually, process};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");
/// Stateless servers, of which a newcomer takes its share.
const PLACED_SERVERS: usize = 40;
/// How often each of them is called.
const CALLED_EVERY: Duration = Duration::from_secs(2);
/// Only ends a hang.
const STOPPED_WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_node_that_joins_under_load_takes_its_share_and_no_call_fails() {
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let journals = scene.add_stateless(PLACED_SERVERS, JOURNAL_SERVER).await;
    let traffic = scene.traffic().await;
    let apis = scene.cluster.apis();
    let shared: Vec<_> = journals
        .iter()
        .map(|(_, name)| calls::placed(&apis, name, 1, CALLED_EVERY))
        .collect();
    let wait_called = || {
        futures::future::join_all(
            shared
                .iter()
                .map(|load| load.wait_success("a call of each server")),
        )
    };
    wait_called().await;

    let joins = Instant::now();
    let newcomer = scene.cluster.join().await;
    scene.cluster.wait_settled().await;
    eventually("a call that the newcomer serves", SETTLED_WITHIN, async || {
        let family = process::descendants(scene.cluster.nodes[newcomer].pid());
        let mut serving = journals.iter().flat_map(|(journal, _)| journal.serving());
        serving.any(|life| family.contains(&life.process)).then_some(())
    })
    .await;
    wait_called().await;
    let outcome = traffic.finish().await;
    for load in shared {
        let account = load.account().await;
        account.assert_all_succeeded("calls of servers that move", joins);
    }
    outcome
        .placed
        .assert_all_succeeded("calls of the placed server", joins);
    scene.assert_holds(&outcome).await;
    assert_eq!(scene.journal.lives().len(), 1, "a server with state stays");
    // The next process of a stateless server starts before the former one ends.
    for (journal, name) in &journals {
        order::one_at_a_time(&journal.serving()).unwrap_or_else(|wrong| panic!("{name}: {wrong}"));
    }
}

#[tokio::test]
async fn a_rolling_restart_under_load_loses_no_call() {
    let mut scene = scene_with_time_to_drain().await;
    let traffic = scene.traffic().await;
    let began = Instant::now();
    for node in 0..3 {
        let code = scene.cluster.nodes[node].stop(STOPPED_WITHIN).await;
        assert_eq!(code, Some(0), "an orderly stop");
        scene.cluster.nodes[node].start_again().await;
        scene.cluster.wait_settled().await;
        traffic.wait_flowing().await;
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
    for node in &scene.cluster.nodes {
        let path = "/api/v1/servers/placed/tools/note/call";
        node.api.post(path, &call).await.ok();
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
    let cluster = Cluster::start(3).await;
    let apis = cluster.apis();
    for change in 0..CHANGES {
        let [first, second, third] = [0, 1, 2].map(|node| &apis[(change + node) % 3]);
        let name = format!("new-{change}");
        let made = first
            .post("/api/v1/keys", &json!({ "name": name, "role": "admin" }))
            .await
            .ok();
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
    let stranger = apis[0].with_key(Some("trp_wrong"));
    stranger.get("/api/v1/me").await.problem(401, "T4001");
}

/// Longer than [`STOPPED_WITHIN`], so that a node that waits for others which stop too fails the test.
const DRAIN_TIMEOUT_MS: &str = "120000";

async fn scene_with_time_to_drain() -> Scene {
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_DRAIN_TIMEOUT_MS", DRAIN_TIMEOUT_MS);
    Scene::set_in(
        options.start(3).await,
        HttpUpstream::start().await,
        JOURNAL_SERVER,
    )
    .await
}

#[tokio::test]
async fn a_whole_cluster_stops_without_waiting_for_itself_and_starts_again() {
    let mut scene = scene_with_time_to_drain().await;
    // so many that most nodes run some
    scene.add_placed(6, JOURNAL_SERVER).await;
    for round in ["at once", "again"] {
        let stops = scene
            .cluster
            .nodes
            .iter_mut()
            .map(|node| node.stop(STOPPED_WITHIN));
        let codes = futures::future::join_all(stops).await;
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
    let mut cluster = Cluster::start(3).await;
    cluster.wait_settled().await;
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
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
    let losses = lines(&cluster, "node unreachable") - unreachable;
    let returns = lines(&cluster, "node reachable again") - before;
    assert_eq!((losses, returns), (1, 1), "{log}");
    assert!(!log.contains("openraft"), "{log}");
    cluster.nodes[follower].stop(STOPPED_WITHIN).await;
    let log = cluster.nodes[follower].log();
    assert!(!log.contains("may still run on this node"), "{log}");
}
