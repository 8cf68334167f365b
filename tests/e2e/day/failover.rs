//! A node dies. Its servers were added as their READMEs say, and their packages are not precompiled: with an empty
//! `PYTHONPYCACHEPREFIX`, Python compiles every module that it imports.

use std::path::Path;

use serde_json::{Value, json};
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::{Cluster, ClusterOptions, parts};

/// The servers about which `troupe status` warns that they cannot leave their node.
async fn bound_servers(cluster: &Cluster) -> Vec<Value> {
    let status = cluster.nodes[0].cli(&["status", "--json"]).await.json();
    let warnings = status["cluster_warnings"].as_array().unwrap().iter();
    let bound = warnings.filter(|warning| warning["code"] == "server_bound");
    bound.map(|warning| warning["subject"].clone()).collect()
}

#[tokio::test]
async fn the_time_server_fails_over_and_sqlite_never_answers_from_another_file() {
    // The same path is another file at each node, as on separate hosts.
    let Some(time) = parts::time() else {
        return;
    };
    let Some(sqlite) = parts::sqlite(Path::new("~/shop.db")) else {
        return;
    };
    // Writes to a folder in memory would not be seen.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut cluster = ClusterOptions::default().start_with_homes(3, folder.path()).await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let env = json!({ "PYTHONPYCACHEPREFIX": folder.path().join("sqlite") });
            let shop = json!({ "name": "shop", "command": sqlite[0], "args": sqlite[1..], "env": env });
            cluster.nodes[2].api.post("/api/v1/servers", &shop).await.ok();
            let variable = format!("PYTHONPYCACHEPREFIX={}", folder.path().join("time").display());
            cluster.nodes[0]
                .add_server_with("time", &["--env", &variable], &time)
                .await;
            cluster.nodes[0].wait_online("shop").await;
            assert_eq!(cluster.node_of("shop").await, 2, "where it was added");
            let api = cluster.nodes[0].api.clone();
            let noon = json!({ "source_timezone": "UTC", "time": "12:00", "target_timezone": "Asia/Tokyo" });
            try_call(&api, "time", "convert_time", &noon).await.unwrap();
            cluster.nodes[0]
                .cli(&["server", "move", "time", "node-2"])
                .await
                .ok();
            try_call(&api, "time", "convert_time", &noon).await.unwrap();

            assert_eq!(bound_servers(cluster).await, ["shop"]);
            let warning = cluster.wait_warning(0, "server_bound", "shop").await;
            for words in ["argument --db-path", "--on node-2"] {
                assert!(warning.contains(words), "{warning}");
            }
            // That option would give all people one process.
            assert!(!warning.contains("--stateless"), "{warning}");

            // No call has written to the database so far.
            cluster.kill(2).await;
            cluster.wait_settled().await;
            assert!(
                first_answer(&api, "time", "convert_time", &noon)
                    .await
                    .contains("21:00")
            );
            let failure = try_call(&api, "shop", "list_tables", &json!({}))
                .await
                .unwrap_err();
            assert!(failure.contains("node-2"), "{failure}");
            cluster.nodes[2].start_again().await;
            cluster.wait_stable().await;
            first_answer(&api, "shop", "list_tables", &json!({})).await;
            for node in 0..3 {
                let file = folder.path().join(Cluster::name(node)).join("shop.db");
                assert_eq!(file.exists(), node == 2, "{}", file.display());
            }

            cluster.nodes[0]
                .cli(&["server", "set", "shop", "--on", "node-2"])
                .await
                .ok();
            assert!(bound_servers(cluster).await.is_empty());
        })
        .await;
}
