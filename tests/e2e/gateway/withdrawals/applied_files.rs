//! An unchanged table gives back no right that a command has taken away.

use serde_json::{Value, json};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Node, NodeOptions};

use super::run;

const GROUPS: &str = "[groups.fin]\n[groups.hr]\n";
const BOB: &str = "[users.bob]\nrole = 'admin'\ngroups = ['fin']\nis_deactivated = false\n";

async fn apply(node: &Node, setup: &str) -> String {
    let file = node.scratch().join("setup.toml");
    std::fs::write(&file, setup).unwrap();
    run(node, &format!("apply {}", file.display())).await
}

async fn bob(node: &Node) -> Value {
    let user = node.api.get("/api/v1/users/bob").await.ok();
    json!([user["role"], user["groups"], user["is_deactivated"] == true])
}

#[tokio::test]
async fn a_demotion_lasts_until_a_command_or_a_change_of_the_table_ends_it() {
    let node = Node::start().await;
    let file = format!("{GROUPS}{BOB}");
    apply(&node, &file).await;
    for command in ["user role bob user", "group leave fin bob", "user deactivate bob"] {
        run(&node, command).await;
    }
    for _ in 0..2 {
        let printed = apply(&node, &format!("{file}[users.ada]")).await;
        for remedy in ["troupe user role", "troupe group join", "troupe user activate"] {
            assert!(printed.contains(remedy), "{printed}");
        }
        assert_eq!(bob(&node).await, json!(["user", [], true]));
    }
    apply(&node, &file.replace("['fin']", "['fin', 'hr']")).await;
    assert_eq!(bob(&node).await, json!(["user", ["hr"], true]));

    apply(&node, &format!("{GROUPS}[users.bob]")).await;
    apply(&node, &file).await;
    assert_eq!(bob(&node).await, json!(["admin", ["fin"], false]));

    // The members of a removed group return with it.
    run(&node, "group remove fin").await;
    apply(&node, &file).await;
    assert_eq!(bob(&node).await, json!(["admin", ["fin"], false]));

    run(&node, "group leave fin bob").await;
    let renamed = file.replace("fin", "money") + "[former.groups]\nmoney = 'fin'";
    apply(&node, &renamed).await;
    assert_eq!(bob(&node).await, json!(["admin", [], false]));
    run(&node, "group join money bob").await;
    assert!(!apply(&node, &renamed).await.contains("outside the files"));
}

#[tokio::test]
async fn a_server_that_stayed_closed_is_closed_wherever_its_export_is_applied() {
    let upstream = HttpUpstream::start().await;
    let node = Node::start().await;
    let servers = ["open", "withdrawn", "ruled"];
    for server in servers {
        node.add_url_server(server, &upstream.url).await;
    }
    let older = node.cli(&["export"]).await.ok();
    for command in [
        "access allow role:operator withdrawn --name first",
        "access remove first",
        "access allow role:operator ruled",
    ] {
        run(&node, command).await;
    }
    let exported = node.cli(&["export"]).await.ok();
    let access_at = async |node: &Node| {
        let mut access = Vec::new();
        for server in servers {
            access.push(node.api.get(&format!("/api/v1/servers/{server}")).await.ok()["access"].take());
        }
        access
    };
    let expected = ["open", "admins", "closed"];
    apply(&node, &older).await;
    assert_eq!(access_at(&node).await, expected);

    let other = NodeOptions::default().real_access_default().start().await;
    apply(&other, &exported).await;
    assert_eq!(access_at(&other).await, expected);
    assert_eq!(other.cli(&["export"]).await.ok(), exported);

    // The list alone is a change, which the plan shows.
    let printed = apply(&other, "[access]\nclosed = false\nclosed_servers = ['open']").await;
    assert!(printed.contains("closed_servers"), "{printed}");
    assert_eq!(access_at(&other).await, ["closed", "admins", "closed"]);
}
