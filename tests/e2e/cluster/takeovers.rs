//! A server without a sandbox fails over only if it leaves no files behind, and a failover is promised only if it can happen.

use serde_json::{Value, json};
use troupe_tests::cluster::notes;
use troupe_tests::cluster::servers::{first_answer, try_call};
use troupe_tests::{Cluster, ClusterOptions};

use crate::placement::path_with;

async fn placement_of(cluster: &Cluster, server: &str) -> Value {
    cluster.wait_placement(server, "placed", |_| true).await
}

#[tokio::test]
async fn a_working_folder_and_unseen_writes_bind_a_server_until_its_files_are_declared_caches() {
    let in_memory = tempfile::tempdir_in("/dev/shm").unwrap();
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(3).await;
    let steps = async |cluster: &mut Cluster| {
        let node = &cluster.nodes[2];
        let options = ["--cwd", folder.path().to_str().unwrap()];
        node.add_server_with("working", &options, &notes::command("working"))
            .await;
        let placement = placement_of(cluster, "working").await;
        assert_eq!(placement["nodes"], json!(["node-2"]));
        assert!(placement["bound_by"].to_string().contains("--cwd"), "{placement}");

        let home = in_memory.path().to_str().unwrap();
        let hidden = cluster.join_with(|node| node.environment("HOME", home)).await;
        let node = &cluster.nodes[0];
        node.add_server_with(
            "unseen",
            &["--on", &Cluster::name(hidden)],
            &notes::command("unseen"),
        )
        .await;
        node.cli(&["server", "set", "unseen", "--on", ""]).await.ok();
        let placement = placement_of(cluster, "unseen").await;
        assert!(
            placement["bound_by"].to_string().contains("cannot see"),
            "{placement}"
        );
        cluster.wait_stable().await;
        cluster.kill(hidden).await;
        cluster.wait_settled().await;
        let node = &cluster.nodes[0];
        assert!(try_call(&node.api, "unseen", "work", &json!({})).await.is_err());

        let warning = cluster.wait_warning(0, "server_bound", "working").await;
        assert!(
            warning.contains("--only-caches") && !warning.contains("--stateless"),
            "{warning}"
        );
        for server in ["working", "unseen"] {
            let path = format!("/api/v1/servers/{server}");
            let sharing_before = node.api.get(&path).await.ok()["sharing_effect"].take();
            assert!(
                sharing_before.to_string().contains("own process"),
                "{sharing_before}"
            );
            node.cli(&["server", "set", server, "--only-caches"]).await.ok();
            assert_eq!(node.api.get(&path).await.ok()["sharing_effect"], sharing_before);
            first_answer(&node.api, server, "work", &json!({})).await;
            assert!(placement_of(cluster, server).await["bound_by"].is_null());
        }
        node.cli(&["node", "drain", "node-2"]).await.ok();
        assert_ne!(cluster.node_of("working").await, 2);
    };
    cluster.explained(steps).await;
}

#[tokio::test]
async fn an_addition_to_a_file_from_the_start_binds_a_server_also_after_a_declaration_is_taken_back() {
    let script = format!(
        r#"echo started >> calls; while IFS= read -r line; do
             case $line in *tools/call*) echo called >> calls;; esac; printf '%s\n' "$line"
           done | {}"#,
        notes::PROGRAM
    );
    let mut cluster = Cluster::start(2).await;
    let steps = async |cluster: &mut Cluster| {
        let node = &cluster.nodes[0];
        // Its own note goes nowhere.
        let options = ["--env", "HOME=/nonexistent"];
        node.add_server_with("adding", &options, &["sh", "-c", &script].map(str::to_owned))
            .await;
        assert!(placement_of(cluster, "adding").await["bound_by"].is_null());
        first_answer(&node.api, "adding", "write", &json!({ "text": "a" })).await;
        let is_bound = |placement: &Value| placement["bound_by"].to_string().contains("has written");
        cluster.wait_placement("adding", "bound", is_bound).await;

        node.cli(&["server", "set", "adding", "--only-caches"]).await.ok();
        first_answer(&node.api, "adding", "work", &json!({})).await;
        cluster.wait_stable().await;
        node.cli(&["server", "set", "adding", "--only-caches=false"])
            .await
            .ok();
        cluster.wait_placement("adding", "bound again", is_bound).await;
    };
    cluster.explained(steps).await;
}

#[tokio::test]
async fn no_failover_is_promised_until_a_second_node_has_the_program() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|name| folder.path().join(name));
    notes::install(&first, "desk-tool");
    let mut cluster = ClusterOptions::default()
        .environment("PATH", &path_with(&first))
        .start(1)
        .await;
    let steps = async |cluster: &mut Cluster| {
        cluster
            .join_with(|node| node.environment("PATH", &path_with(&second)))
            .await;
        cluster.wait_stable().await;
        let node = &cluster.nodes[1];
        node.add_server("desk", &["desk-tool".to_owned()]).await;
        let missing = "on node-1, the program desk-tool is missing";
        let shown = node.cli(&["server", "show", "desk"]).await.ok();
        assert!(
            shown.contains(missing) && !shown.contains("takes over"),
            "{shown}"
        );
        assert!(
            cluster
                .wait_warning(0, "server_bound", "desk")
                .await
                .contains(missing)
        );

        notes::install(&second, "desk-tool");
        let is_promised = |placement: &Value| placement["on_failure"].to_string().contains("takes over");
        cluster
            .wait_placement("desk", "with a takeover", is_promised)
            .await;
    };
    cluster.explained(steps).await;
}
