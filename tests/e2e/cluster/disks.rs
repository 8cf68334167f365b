//! Nodes whose disks come back as they were earlier, each from another moment.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Cluster, eventually};

const WRITES_BETWEEN: usize = 8;

/// The registered servers, as a node sees them.
async fn servers(cluster: &Cluster, node: usize) -> Option<BTreeSet<String>> {
    let answer = cluster.nodes[node].api.get("/api/v1/servers").await;
    let listed = answer.json();
    let servers = listed["items"].as_array()?.iter();
    let names = servers.map(|server| server["name"].as_str().map(str::to_owned));
    names.collect()
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    fs::set_permissions(to, fs::metadata(from).expect("a folder").permissions()).expect("its mode");
    for entry in fs::read_dir(from).expect("a folder").flatten() {
        let to = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), &to).unwrap_or_else(|error| panic!("{}: {error}", to.display()));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_agree_after_all_disks_come_back_from_different_moments() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let others = (0..3).filter(|node| *node != leader);
    let order: Vec<usize> = [leader].into_iter().chain(others).collect();
    for &node in &order {
        for number in 0..WRITES_BETWEEN {
            cluster
                .wait_writable(leader, &format!("before-{node}-{number}"))
                .await;
        }
        cluster.pause(node);
        let from = cluster.nodes[node].data();
        copy_folder(&from, &cluster.nodes[node].scratch().join("disk"));
        cluster.resume(node);
    }
    for &node in &order {
        cluster.kill(node).await;
    }
    for &node in &order {
        let node = &mut cluster.nodes[node];
        node.wipe();
        copy_folder(&node.scratch().join("disk"), &node.data());
        node.launch();
    }
    for node in &mut cluster.nodes {
        node.wait_ready().await;
    }
    cluster.wait_writable(order[1], "after").await;
    let agreed = eventually("the same servers at all nodes", SETTLED_WITHIN, async || {
        let first = servers(&cluster, 0).await?;
        let others = [servers(&cluster, 1).await?, servers(&cluster, 2).await?];
        (first.contains("after") && others.iter().all(|other| *other == first)).then_some(first)
    })
    .await;
    assert!(agreed.len() > WRITES_BETWEEN, "{agreed:?}");
}
