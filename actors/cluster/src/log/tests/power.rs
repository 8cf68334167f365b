//! Three nodes that lose power at the same moment start again with everything that was acknowledged.

use std::path::Path;

use futures::future::join_all;
use troupe_runtime::blocking;
use troupe_store::power_cut::{Recording, cuts_wanted, seed};

use super::super::LogSettings;
use super::world::{World, unhurried};

const FOLDER_VARIABLE: &str = "TROUPE_LOG_POWER_FOLDER";
const NODES: u128 = 3;
const WRITERS: u64 = 8;

/// Snapshots are made, and entries purged, all the while.
fn settings() -> LogSettings {
    LogSettings {
        snapshot_every_entries: 60,
        keep_entries: 20,
        ..unhurried()
    }
}

fn value(number: u64) -> String {
    "x".repeat(usize::try_from(number * 997 % 30_000).unwrap())
}

/// The nodes that lose power. As a test of its own it does nothing.
#[test]
#[ignore = "started by the test below"]
fn writer() {
    let Some(folder) = std::env::var_os(FOLDER_VARIABLE) else {
        return;
    };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let world = World::in_folder(Path::new(&folder), NODES, settings()).await;
        let writers = (0..WRITERS).map(|writer| {
            let node = &world.nodes[&(u128::from(writer) % NODES + 1)];
            async move {
                for number in 0..u64::MAX {
                    let key = format!("{writer}-{number}");
                    node.put(&key, &value(number)).await.unwrap();
                    println!("acknowledged {key}");
                }
            }
        });
        join_all(writers).await;
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_writes_survive_power_cuts_of_all_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    std::fs::create_dir(&data).unwrap();
    let recorded = blocking(move || {
        let recording = Recording::of(&data, "log::tests::power::writer", FOLDER_VARIABLE, 300);
        let mut left = Vec::new();
        recording.cuts(cuts_wanted(12), seed(), |cut, folder, said| {
            let whole = said.rfind('\n').map_or("", |end| &said[..end]);
            let acknowledged = whole
                .lines()
                .filter_map(|line| line.strip_prefix("acknowledged "));
            let acknowledged: Vec<String> = acknowledged.map(str::to_owned).collect();
            // Before the first acknowledged write, the cluster may not have been formed.
            if !acknowledged.is_empty() {
                left.push((cut, folder, acknowledged));
            }
        });
        left
    });
    let left = recorded.await.unwrap();
    assert!(!left.is_empty());
    for some in left.chunks(4) {
        let checks = some.iter().map(|(cut, folder, acknowledged)| async move {
            let mut world = World::again(folder.path(), NODES, settings()).await;
            world.leader().await;
            let all = world.same_everywhere().await;
            for key in acknowledged {
                let number = key.split_once('-').unwrap().1.parse().unwrap();
                assert_eq!(
                    all.get(key),
                    Some(&value(number)),
                    "cut {cut}: {key} was acknowledged"
                );
            }
            world.stop_all().await;
        });
        join_all(checks).await;
    }
}
