//! Files do not undo an emergency stop, and old files do not undo new ones.

use std::path::Path;

use serde_json::json;
use troupe_tests::{ClusterOptions, Node, NodeOptions, eventually};

use super::{PATIENCE, apply, assert_has, export};

const SERVER: &str = "[servers.crm]\nurl = 'http://127.0.0.1:9/mcp'\n";
const WAITING: &str =
    "[servers.wiki]\nurl = 'http://127.0.0.1:9/mcp'\nheaders.Key = '${secret:wiki-token}'\n";

async fn is_enabled(node: &Node, server: &str) -> bool {
    let detail = node.api.get(&format!("/api/v1/servers/{server}")).await.ok();
    detail["operation"]["enabled"] == true
}

async fn wait_warning(node: &Node, text: &str) {
    eventually(text, PATIENCE, async || {
        let status = node.api.get("/api/v1/status").await;
        status.text.contains(text).then_some(())
    })
    .await;
}

fn with_folder(options: NodeOptions, folder: &Path) -> NodeOptions {
    options.environment("TROUPE_NODE_SETUP_FOLDER", folder.to_str().unwrap())
}

#[tokio::test]
async fn a_stop_by_command_lasts_until_the_file_changes_to_enabled() {
    let node = Node::start().await;
    for (is_stopped_before, line, expected) in [
        (false, "enabled = false", false),
        (false, "", true),
        (true, "", false),
        (false, "", false),
        (false, "enabled = true", true),
        (true, "enabled = true", false),
    ] {
        if is_stopped_before {
            node.cli(&["server", "disable", "crm"]).await.ok();
        }
        let printed = apply(&node, &format!("{SERVER}{line}"), &[]).await.ok();
        assert_eq!(is_enabled(&node, "crm").await, expected, "{line}: {printed}");
        if is_stopped_before {
            assert_has(&printed, &["troupe server enable crm", "no changes"]);
        }
    }
    apply(&node, WAITING, &[]).await.ok();
    wait_warning(&node, "troupe secret set wiki-token").await;
}

#[tokio::test]
async fn a_secret_that_appears_enables_its_server_and_changes_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let text = format!("{WAITING}[groups.sales]\n[users.ada]\ngroups = ['sales']");
    std::fs::write(folder.path().join("company.toml"), text).unwrap();
    let node = with_folder(NodeOptions::default(), folder.path()).start().await;
    wait_warning(&node, "the setup folder names secrets").await;
    node.cli(&["group", "leave", "sales", "ada"]).await.ok();
    let secret = json!({ "value": "hunter2" });
    node.api.put("/api/v1/secrets/wiki-token", &secret).await.ok();
    eventually("the server", PATIENCE, async || {
        is_enabled(&node, "wiki").await.then_some(())
    })
    .await;
    assert_eq!(node.api.get("/api/v1/users/ada").await.ok()["groups"], json!([]));
}

#[tokio::test]
async fn a_new_leader_does_not_apply_older_files() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let revert = || std::fs::write(old.path().join("company.toml"), "[users.ada]\nrole = 'admin'").unwrap();
    revert();
    std::fs::write(new.path().join("company.toml"), "[users.ada]\nrole = 'operator'").unwrap();
    let options =
        ClusterOptions::default().environment("TROUPE_NODE_SETUP_FOLDER", new.path().to_str().unwrap());
    let mut cluster = options.start(1).await;
    let has_role = async |node: &Node, role: &str| {
        let line = format!("role = \"{role}\"");
        eventually(role, PATIENCE, async || {
            export(node).await.contains(&line).then_some(())
        })
        .await;
    };
    has_role(&cluster.nodes[0], "operator").await;
    for _ in 0..2 {
        cluster
            .join_with(|options| with_folder(options, old.path()))
            .await;
    }
    cluster.wait_voters(3).await;
    wait_warning(&cluster.nodes[1], "give all nodes the same files").await;

    cluster.kill(0).await;
    wait_warning(&cluster.nodes[1], "are not newer than the applied ones").await;
    has_role(&cluster.nodes[1], "operator").await;
    revert();
    has_role(&cluster.nodes[1], "admin").await;
}
