//! Nodes that die (SIGKILL) while clients write and call: nothing acknowledged is lost, and the other nodes take over.

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::history::order;
use troupe_tests::journal::{Journal, folder_in_memory};
use troupe_tests::load::registry::RegistryLoad;
use troupe_tests::scene::Scene;
use troupe_tests::stage::Stage;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::wire::Session;
use troupe_tests::{Cluster, ClusterOptions, eventually, parts};

const JOURNAL_SERVER: &str = env!("CARGO_BIN_EXE_journal-server");

#[derive(Debug, Clone, Copy, PartialEq)]
enum Victim {
    Leader,
    Follower,
    /// The one that runs the placed server.
    Owner,
    /// One that does not vote; there is one among four.
    Learner,
}

/// Kills and restarts nodes under all loads. Every load succeeds while a node is dead, and everything holds afterwards.
async fn kills(cluster: Cluster, victims: &[Victim]) {
    let mut scene = Scene::set_in(cluster, HttpUpstream::start().await, JOURNAL_SERVER).await;
    let traffic = scene.traffic().await;
    for victim in victims {
        let node = match victim {
            Victim::Leader => scene.cluster.leader().await,
            Victim::Follower => scene.cluster.follower().await,
            Victim::Owner => scene.owner().await,
            Victim::Learner => scene.cluster.learner().await,
        };
        scene.cluster.kill(node).await;
        scene.cluster.wait_settled().await;
        traffic.wait_flowing().await;
        scene.cluster.nodes[node].start_again().await;
        scene.cluster.wait_settled().await;
        traffic.wait_flowing().await;
    }
    let outcome = traffic.finish().await;
    scene.assert_holds(&outcome).await;
}

#[tokio::test]
async fn nothing_acknowledged_is_lost_when_leader_follower_and_owner_are_killed() {
    let victims = [Victim::Leader, Victim::Owner, Victim::Follower];
    kills(Cluster::start(3).await, &victims).await;
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn fifty_kills_lose_nothing_that_was_acknowledged() {
    let round = [
        Victim::Leader,
        Victim::Owner,
        Victim::Follower,
        Victim::Leader,
        Victim::Owner,
        Victim::Learner,
    ];
    let victims: Vec<Victim> = round.into_iter().cycle().take(50).collect();
    kills(ClusterOptions::default().start(4).await, &victims).await;
}

#[tokio::test]
async fn a_real_stdio_server_answers_again_after_its_node_died() {
    let Some(time) = parts::time() else { return };
    let mut cluster = Cluster::start(3).await;
    cluster.nodes[1].add_server("time", &time).await;
    let call = json!({ "arguments": { "timezone": "Asia/Tokyo" } });
    let path = "/api/v1/servers/time/tools/get_current_time/call";
    for node in &cluster.nodes {
        node.wait_online("time").await;
        node.api.post(path, &call).await.ok();
    }
    let owner = cluster.owner("mcp-server-time").await;
    cluster.kill(owner).await;
    for node in cluster.live() {
        eventually("the server answers again", SETTLED_WITHIN, async || {
            (cluster.nodes[node].api.post(path, &call).await.status == 200).then_some(())
        })
        .await;
    }
    let heir = cluster.owner("mcp-server-time").await;
    assert_ne!(owner, heir);
}

#[tokio::test]
async fn a_read_only_call_is_repeated_when_the_node_of_its_session_dies() {
    let mut cluster = Cluster::start(3).await;
    let stage = Stage::start(&["call 7"]).await;
    let api = cluster.nodes[0].api.clone();
    let body = json!({ "name": "shop", "url": stage.tools_url });
    api.post("/api/v1/servers", &body).await.ok();
    cluster.nodes[0].wait_online("shop").await;
    // After the check, this node knows that the tool only reads.
    cluster.nodes[0].check_server("shop").await;
    // A session is at the node that opened it, and any node takes its calls there.
    let session = Session::open(&cluster.nodes[1].api, "/mcp/servers/shop");
    // After a second the response would become a stream, which the client has to resume itself.
    let session = session.await.unwrap().json_only();
    let order = json!({ "order": 7 });
    // Fails at once and with the response, if the node answers instead of repeating the call.
    let reading = async {
        let read = session.call(&api, "show_order", &order, SETTLED_WITHIN);
        read.await.unwrap();
    };
    let killing = async {
        stage.reached("call 7").await;
        cluster.kill(1).await;
        let repeated = async || (stage.calls("show_order", 7) == 2).then_some(());
        eventually("the call is repeated", SETTLED_WITHIN, repeated).await;
        stage.release();
    };
    tokio::join!(reading, killing);
    assert_eq!(stage.calls("show_order", 7), 2, "repeated once");
}

#[tokio::test]
async fn a_cluster_killed_at_once_comes_back_with_everything_acknowledged() {
    let mut cluster = Cluster::start(3).await;
    let apis = cluster.apis();
    let writers = RegistryLoad::start(&apis).await;
    writers.wait_acknowledged(10).await;
    let pids: Vec<u32> = cluster.nodes.iter().map(troupe_tests::Node::pid).collect();
    for pid in pids {
        troupe_tests::process::signal(pid, "KILL");
    }
    for node in 0..3 {
        cluster.kill(node).await;
    }
    for node in &mut cluster.nodes {
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.wait_ready().await;
    }
    cluster.wait_settled().await;
    for node in 0..3 {
        cluster
            .wait_writable(node, &format!("after-the-restart-{node}"))
            .await;
    }
    let record = writers.finish().await;
    record.assert_holds(&apis).await;
}

#[tokio::test]
async fn a_minority_refuses_writes_and_serves_reads() {
    let mut cluster = Cluster::start(3).await;
    let folder = folder_in_memory();
    let journal = Journal::new(folder.path(), "placed");
    let command = journal.command(JOURNAL_SERVER, "placed");
    let upstream = HttpUpstream::start().await;
    let body = json!({ "name": "outliving", "url": upstream.url });
    cluster.nodes[0].api.post("/api/v1/servers", &body).await.ok();
    cluster.nodes[0].add_server("placed", &command).await;
    // what survives is the owner, so that it has something to stop
    let survivor = cluster.owner("journal-server").await;
    cluster.nodes[survivor].wait_online("outliving").await;
    let others: Vec<usize> = (0..3).filter(|node| *node != survivor).collect();
    for node in &others {
        cluster.kill(*node).await;
    }
    let api = cluster.nodes[survivor].api.clone();
    eventually("the placed server stopped", SETTLED_WITHIN, async || {
        cluster.runs("journal-server").is_none().then_some(())
    })
    .await;
    let new = json!({ "name": "refused", "command": "true", "enabled": false });
    // For one sent before the loss was noticed, the answer may be that its outcome is unknown.
    eventually("writes refused", SETTLED_WITHIN, async || {
        let sent = api.post("/api/v1/servers", &new).await;
        assert!(matches!(sent.status, 503 | 504), "{sent:?}");
        (sent.status == 503).then(|| sent.problem(503, "T8001"))
    })
    .await;
    api.get("/api/v1/servers/placed").await.ok();
    assert_eq!(api.get("/api/v1/servers/refused").await.status, 404);
    let call = json!({ "arguments": { "text": "stateless" } });
    api.post("/api/v1/servers/outliving/tools/echo/call", &call)
        .await
        .ok();
    let status = cluster.status(survivor).await;
    assert_eq!(status["has_quorum"], false, "{status}");
    let said = cluster.nodes[survivor].cli(&["status"]).await.ok();
    assert!(said.contains("no quorum"), "{said}");
    eventually("the killed nodes down", SETTLED_WITHIN, async || {
        let status = cluster.try_status(survivor).await?;
        let mut members = status["members"].as_array()?.iter();
        members
            .all(|member| {
                member["is_self"] == true || (member["state"] == "down" && member["is_leader"] == false)
            })
            .then_some(())
    })
    .await;
    cluster.nodes[survivor].wait_status("placed", "offline").await;
    let outliving = api.get("/api/v1/servers/outliving").await.ok();
    assert_ne!(outliving["status"], "offline", "{outliving:#}");

    cluster.nodes[others[0]].start_again().await;
    eventually("writes again", SETTLED_WITHIN, async || {
        let sent = api.post("/api/v1/servers", &new).await;
        // A write whose outcome was unknown may have happened: then the name is taken.
        matches!(sent.status, 201 | 409).then_some(())
    })
    .await;
    cluster.owner("journal-server").await;
    order::one_at_a_time(&journal.lives()).unwrap_or_else(|wrong| panic!("{wrong}"));
}

#[tokio::test]
async fn a_node_that_lost_its_disk_comes_back_as_a_new_member() {
    let mut cluster = Cluster::start(3).await;
    let body = json!({ "name": "before", "command": "true", "enabled": false });
    cluster.nodes[0].api.post("/api/v1/servers", &body).await.ok();
    cluster.kill(2).await;
    cluster.nodes[2].wipe();
    cluster.wait_state(2, "down").await;
    // the cluster knows a node of this name that may come back: the newcomer is refused until the old one is removed
    let string = cluster.invite(0).await;
    cluster.nodes[2].join_at_start(&string);
    let said = cluster.nodes[2].start_refused(SETTLED_WITHIN).await;
    assert!(said.contains("T8006"), "{said}");
    cluster.nodes[0]
        .cli(&["node", "remove", &Cluster::name(2)])
        .await
        .ok();
    cluster.nodes[2].wipe();
    let string = cluster.invite(0).await;
    cluster.nodes[2].join_at_start(&string);
    cluster.nodes[2].start_again().await;
    cluster.wait_settled().await;
    eventually("it has everything", SETTLED_WITHIN, async || {
        let read = cluster.nodes[2].api.get("/api/v1/servers/before").await;
        (read.status == 200).then_some(())
    })
    .await;
}
