//! Settings that must be equal on all nodes are compared.

use std::time::Duration;

use troupe_tests::cluster::Cluster;
use troupe_tests::eventually;

#[tokio::test]
async fn the_status_names_a_difference_and_no_answer_has_the_credential() {
    let mut cluster = Cluster::start(2).await;
    let api = cluster.apis().remove(0);
    assert!(!api.get("/api/v1/status").await.text.contains("settings_differ"));
    assert_eq!(api.get("/api/v1/cluster/upgrade-steps").await.text, "[]");
    cluster
        .join_with(|node| node.environment("TROUPE_CONSOLE_WEBHOOK_URL", "http://127.0.0.1:9/s3cr3t"))
        .await;
    for (route, expected) in [
        ("status", "for console.webhook_url (at node-2);"),
        ("cluster/settings", "http://127.0.0.1:9/…"),
    ] {
        eventually(expected, Duration::from_secs(60), async || {
            let text = api.get(&format!("/api/v1/{route}")).await.text;
            assert!(!text.contains("s3cr3t"), "{text}");
            text.contains(expected).then_some(())
        })
        .await;
    }
}
