//! The replicated audit log.

use futures::future::join_all;
use serde_json::json;
use troupe_tests::Cluster;

#[tokio::test]
async fn concurrent_changes_form_one_chain_that_outlives_a_node() {
    let mut cluster = Cluster::start(3).await;
    cluster.wait_voters(3).await;
    let apis = cluster.apis();
    let creations = (0..15).map(|number| {
        let api = &apis[number % 3];
        let user = json!({ "name": format!("user-{number}") });
        async move { api.post("/api/v1/users", &user).await.ok() }
    });
    join_all(creations).await;

    let mut listed = Vec::new();
    let mut cursor = String::new();
    loop {
        let path = format!("/api/v1/audit?action=user.create&limit=4{cursor}");
        let page = apis[0].get(&path).await.ok();
        listed.extend(page["items"].as_array().unwrap().clone());
        let Some(next) = page["next_cursor"].as_str() else {
            break;
        };
        cursor = format!("&cursor={next}");
    }
    assert_eq!(listed.len(), 15, "{listed:?}");

    let entry = cluster.follower().await;
    cluster.nodes[entry]
        .cli(&["user", "role", "user-1", "admin"])
        .await
        .ok();
    cluster.kill(entry).await;
    let leader = cluster.leader().await;
    let node = &cluster.nodes[leader];
    let page = node.wait_audited("person=user-1", "user.change").await;
    assert_eq!(page["items"][0]["role"], "admin");
    assert_ne!(page["items"][0]["principal"], "node");
    let shown = node.cli(&["audit", "--person", "user-1", "--since", "1h"]).await;
    assert!(shown.stdout.contains(r#"role: "user" -> "admin""#), "{shown:?}");
    assert!(shown.stderr.contains("no response from"), "{shown:?}");
    assert!(node.cli(&["audit", "verify"]).await.ok().contains("intact"));
}
