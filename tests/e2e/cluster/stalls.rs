//! Nodes that stand still or fail for a while, with the default settings.

use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use troupe_tests::cluster::{SETTLED_WITHIN, STALL_TOLERANCE};
use troupe_tests::load::calls;
use troupe_tests::scene::{PLACED, Scene};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::wire::Session;
use troupe_tests::{ClusterOptions, Node, NodeOptions, eventually, process};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");

/// The term of the leader, and the epoch of the members.
async fn counts(scene: &Scene) -> [u64; 2] {
    let status = scene.cluster.status(scene.cluster.any_live()).await;
    [&status["log"]["term"], &status["epoch"]].map(|count| count.as_u64().unwrap())
}

/// Stops these nodes, one group after the other, under load on so many server processes.
async fn stalls(servers: usize, stall: Duration, groups: &[&[usize]]) {
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let more = scene.add_placed(servers - 1, JOURNAL_SERVER).await;
    let traffic = scene.traffic().await;
    let apis = scene.cluster.apis();
    let pause = Duration::from_millis(100);
    let loads: Vec<_> = more
        .iter()
        .map(|(_, name)| calls::placed(&apis, name, 1, pause))
        .collect();
    let before = counts(&scene).await;
    for nodes in groups {
        nodes.iter().for_each(|node| scene.cluster.pause(*node));
        tokio::time::sleep(stall).await;
        nodes.iter().for_each(|node| scene.cluster.resume(*node));
        traffic.wait_flowing().await;
        assert_eq!(counts(&scene).await, before, "after a stall of {nodes:?}");
    }
    let outcome = traffic.finish().await;
    for load in loads {
        load.account()
            .await
            .assert_all_succeeded("further servers", outcome.began);
    }
    scene.assert_holds(&outcome).await;
    outcome.assert_all_succeeded();
    for journal in more.iter().map(|(journal, _)| journal).chain([&scene.journal]) {
        assert_eq!(journal.lives().len(), 1);
    }
    for node in &scene.cluster.nodes {
        assert_eq!(node.metric("troupe_cluster_leases_lost_total").await, Some(0.0));
    }
}

#[tokio::test]
async fn a_tolerated_stall_of_any_node_costs_no_election_no_process_and_no_call() {
    // The leader and the node of the server are among them. Other tests may make a stall longer.
    stalls(1, STALL_TOLERANCE / 2, &[&[0], &[1], &[2], &[0, 1, 2]]).await;
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn fifty_stalls_of_three_seconds_cost_nine_servers_no_process_and_no_call() {
    let groups: Vec<&[usize]> = [&[0][..], &[1], &[2]].into_iter().cycle().take(50).collect();
    stalls(9, Duration::from_secs(3), &groups).await;
}

#[tokio::test]
async fn a_follower_that_was_declared_down_returns_without_an_election() {
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let [term, _] = counts(&scene).await;
    let follower = scene.cluster.follower().await;
    scene.cluster.pause(follower);
    scene.cluster.wait_settled().await;
    tokio::time::sleep(STALL_TOLERANCE / 2).await; // the others close their links
    scene.cluster.resume(follower);
    scene.cluster.wait_settled().await;
    assert_eq!(counts(&scene).await[0], term);
}

#[tokio::test]
async fn status_and_doctor_name_a_node_with_another_tolerance() {
    let mut cluster = ClusterOptions::default().start(2).await;
    cluster.kill(1).await;
    cluster.nodes[1].set_environment("TROUPE_CLUSTER_STALL_TOLERANCE_MS", "10000");
    cluster.nodes[1].launch();
    for command in ["status", "doctor"] {
        eventually(command, SETTLED_WITHIN, async || {
            let printed = cluster.nodes[0].cli(&[command]).await.stdout;
            printed.contains("node node-1 has other timings").then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn a_single_node_keeps_its_lease_through_any_stall() {
    let node = Node::start().await;
    node.pause();
    tokio::time::sleep(STALL_TOLERANCE * 3 / 2).await;
    node.resume();
    node.ask("what is 2 + 3?").await;
    assert_eq!(node.metric("troupe_cluster_leases_lost_total").await, Some(0.0));
}

#[tokio::test]
async fn a_request_on_a_kept_connection_is_answered_after_a_stall() {
    const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
    let timeout_ms = IDLE_TIMEOUT.as_millis().to_string();
    let options = NodeOptions::default().environment("TROUPE_EDGE_HEADER_TIMEOUT_MS", &timeout_ms);
    let node = options.start().await;
    let request = format!("HEAD /healthz HTTP/1.1\r\nhost: {}\r\n\r\n", node.listen);
    let assert_answered = async |connection: &mut TcpStream| {
        let mut answer = Vec::new();
        while !answer.ends_with(b"\r\n\r\n") {
            assert_ne!(connection.read_buf(&mut answer).await.unwrap(), 0);
        }
        assert!(answer.starts_with(b"HTTP/1.1 200"));
    };
    // After a stall, each idle timer races against the request on its connection.
    let mut connections = Vec::new();
    for _ in 0..50 {
        let mut connection = TcpStream::connect(node.listen).await.unwrap();
        connection.write_all(request.as_bytes()).await.unwrap();
        connections.push(connection);
    }
    for connection in &mut connections {
        assert_answered(connection).await;
    }
    node.pause();
    let is_paused = async || (!process::can_act(node.pid())).then_some(());
    eventually("the node is paused", SETTLED_WITHIN, is_paused).await;
    for connection in &mut connections {
        connection.write_all(request.as_bytes()).await.unwrap();
    }
    tokio::time::sleep(IDLE_TIMEOUT).await;
    node.resume();
    for connection in &mut connections {
        assert_answered(connection).await;
    }
}

#[tokio::test]
async fn a_server_moves_back_to_its_returned_node_only_when_no_session_uses_it() {
    let options = ClusterOptions::default().environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", "0");
    let mut scene = Scene::set_in(
        options.start(3).await,
        HttpUpstream::start().await,
        JOURNAL_SERVER,
    )
    .await;
    let home = scene.owner().await;
    let caller = scene.cluster.nodes[(home + 1) % 3].api.clone();
    scene.cluster.kill(home).await;
    let heir = scene.owner().await;
    let path = format!("/mcp/servers/{PLACED}");
    let session = Session::open(&caller, &path).await.unwrap();
    let note = json!({ "text": "state" });
    session
        .call(&caller, "note", &note, SETTLED_WITHIN)
        .await
        .unwrap();
    scene.cluster.wait_placed_on(PLACED, heir).await;
    scene.cluster.nodes[home].start_again().await;
    scene.cluster.wait_settled().await;
    tokio::time::sleep(STALL_TOLERANCE).await;
    assert_eq!((scene.owner().await, scene.journal.lives().len()), (heir, 2));
    let end = caller
        .request(Method::DELETE, &path)
        .header("mcp-session-id", &session.id);
    assert!(end.send().await.unwrap().status().is_success());
    eventually("the server moves back", SETTLED_WITHIN, async || {
        scene.cluster.runs("journal-server").filter(|node| *node == home)
    })
    .await;
}

/// How long callers wait for all servers after the leader or a follower has fallen silent.
async fn wait_after_silence(is_leader: bool) -> Duration {
    let mut scene = Scene::set(3, JOURNAL_SERVER).await;
    let servers = scene.add_placed(8, JOURNAL_SERVER).await;
    let silent = (scene.cluster.leader().await + usize::from(!is_leader)) % 3;
    let mut family = process::descendants(scene.cluster.nodes[silent].pid()).into_iter();
    assert!(family.any(|pid| process::command_line(pid).contains("journal-server")));
    let caller = scene.cluster.nodes[(silent + 1) % 3].api.clone();
    let call = json!({ "arguments": { "text": "hello" } });
    let began = Instant::now();
    scene.cluster.pause(silent);
    for (_, name) in &servers {
        let path = format!("/api/v1/servers/{name}/tools/note/call");
        eventually(&path, SETTLED_WITHIN, async || {
            (caller.post(&path, &call).await.status == 200).then_some(())
        })
        .await;
    }
    let waited = began.elapsed();
    let reported_ms = eventually("the report of the failover", SETTLED_WITHIN, async || {
        let events = caller.get("/api/v1/events").await.ok();
        let mut events = events["items"].as_array()?.iter();
        events.find_map(|event| event["failover"]["moved_ms"].as_u64())
    })
    .await;
    let share = Duration::from_millis(reported_ms).div_duration_f64(waited);
    assert!(share > 0.6, "{reported_ms} ms reported, {waited:?} waited");
    scene.cluster.resume(silent);
    waited
}

#[tokio::test]
#[ignore = "a timing: make faults"]
async fn the_servers_of_a_silent_leader_return_as_fast_as_those_of_a_follower() {
    let follower = wait_after_silence(false).await;
    let leader = wait_after_silence(true).await;
    // Without the answers of the voters, the ratio is 1.7.
    assert!(
        leader.div_duration_f64(follower) < 1.3,
        "{leader:?}, {follower:?}"
    );
}
