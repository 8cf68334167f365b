//! The page on deploys, on three nodes and under calls, with the real FastMCP, TypeScript SDK and compiler.

use std::cell::Cell;
use std::fs;
use std::time::Duration;

use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Api, Cluster, eventually};

use super::blocks::steps;
use super::machine::Machine;
use crate::docs::root;

pub const PAGE: &str = "docs/deploy.md";
/// Another node may still be installing the project.
const TAKEN_OVER_WITHIN: Duration = Duration::from_secs(300);

fn greeting(server: &str) -> String {
    format!("/api/v1/servers/{server}/tools/greet/call")
}

fn visit_in(answer: &Value) -> u32 {
    let text = answer["result"]["content"][0]["text"].as_str().unwrap();
    let (_, number) = text.trim_end_matches('.').rsplit_once("Visit ").expect(text);
    number.parse().unwrap()
}

/// Calls the server from its first deploy on, and notes the number of the last visit. Never ends.
async fn keep_calling(api: &Api, server: &str, visit: &Cell<u32>) {
    let path = format!("/api/v1/servers/{server}");
    let is_online = async || (api.try_get(&path).await?["status"] == "online").then_some(());
    eventually("the first deploy", 4 * TAKEN_OVER_WITHIN, is_online).await;
    loop {
        let answer = api.post(&greeting(server), &json!({})).await.ok();
        assert!(visit_in(&answer) > visit.replace(visit_in(&answer)), "{answer}");
        // The pace of a busy team.
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

/// What the page shows only for Python.
async fn change_the_typescript_server(machine: &Machine) {
    let node = &machine.nodes[0];
    let key = node
        .cli(&["key", "add", "door-ci", "--deploy", "door"])
        .await
        .ok();
    let folder = machine.work().join("door");
    let deploy = async |old: &str, new: &str| {
        let file = folder.join("main.ts");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
        let folder = folder.to_str().unwrap();
        node.cli(&["server", "deploy", "door", folder, "--key", key.trim()])
            .await
    };
    deploy("Hello", "Welcome").await.ok();
    let refused = deploy("${visits}", "${vists}").await.failed();
    assert!(
        refused.contains("build failed") && refused.contains("vists"),
        "{refused}"
    );
    let answer = node.cli(&["tool", "call", "door", "greet"]).await.ok();
    assert!(answer.contains("Welcome, key:admin."), "{answer}");
}

async fn lose_the_node_of(machine: &mut Machine, server: &str, visit: u32) {
    let path = format!("/api/v1/servers/{server}");
    let detail = machine.nodes[0].api.get(&path).await.ok();
    let lost = (0..3).find(|node| detail["placement"]["nodes"][0] == Cluster::name(*node));
    let lost = lost.unwrap();
    machine.nodes[lost].kill().await;
    let api = &machine.nodes[(lost + 1) % 3].api;
    let answer = eventually("the failover", TAKEN_OVER_WITHIN, async || {
        let answer = api.post(&greeting(server), &json!({})).await;
        (answer.status == 200).then(|| answer.json())
    })
    .await;
    assert!(
        visit_in(&answer) > visit && answer.to_string().contains("Welcome"),
        "{answer}"
    );
    machine.nodes[lost].start_again().await;
    let api = &machine.nodes[lost].api;
    eventually("the node's return", SETTLED_WITHIN, async || {
        (troupe_tests::cluster::up(&api.try_get("/api/v1/cluster").await?).len() == 3).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_projects_of_the_manual_take_new_versions_and_outlast_a_node() {
    let page = fs::read_to_string(root().join(PAGE)).unwrap();
    let steps = steps(&page).unwrap();
    let Some(mut machine) = Machine::start(&steps).await else {
        return;
    };
    let api = machine.nodes[1].api.clone();
    let [desk, door] = [Cell::new(0), Cell::new(0)];
    let follow = async {
        for step in &steps {
            if let Err(fault) = machine.perform(step).await {
                panic!("{fault}");
            }
        }
        change_the_typescript_server(&machine).await;
    };
    tokio::select! {
        () = follow => {}
        () = keep_calling(&api, "desk", &desk) => unreachable!(),
        () = keep_calling(&api, "door", &door) => unreachable!(),
    }
    for (server, visit) in [("desk", desk.get()), ("door", door.get())] {
        assert!(visit > 3, "{server} had {visit} calls");
        lose_the_node_of(&mut machine, server, visit).await;
    }
}
