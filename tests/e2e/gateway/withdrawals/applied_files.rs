//! An unchanged table gives back no right that a command has taken away.

use serde_json::{Value, json};
use troupe_tests::Node;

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
