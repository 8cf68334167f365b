//! A restore keeps what rules have withdrawn since its backup, and brings back the rules that went with a server or a user.

use troupe_tests::{Node, NodeOptions};

use super::{add_key, run};
use crate::grants::{may_call, shop};

/// Returns the command that restores the backup.
async fn back_up(node: &Node, name: &str) -> String {
    let file = node.scratch().join(name).display().to_string();
    node.back_up(&file).await;
    format!("restore {file} --replace-everything")
}

#[tokio::test]
async fn a_restore_keeps_and_names_what_rules_have_withdrawn() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let mut keys = Vec::new();
    for name in [
        "denied", "dropped", "replaced", "limited", "steady", "later", "stranger",
    ] {
        run(&node, &format!("user add {name}")).await;
        keys.push(add_key(&node, name, name).await);
    }
    for name in ["denied", "dropped", "replaced", "limited", "steady"] {
        run(&node, &format!("access allow user:{name} shop --name {name}")).await;
    }
    run(&node, "server add wiki --disabled -- wiki").await;
    run(&node, "access only user:limited shop,wiki").await;
    run(&node, "access deny user:stranger wiki --name moved").await;
    let calls = async || futures::future::join_all(keys.iter().map(may_call)).await;
    let restore = back_up(&node, "backup").await;
    for command in [
        "access deny user:denied shop",
        "access ask user:steady wiki",
        "access remove dropped --yes",
        "access deny user:replaced shop --name replaced",
        "access only user:limited wiki",
        "access remove steady --yes",
        "access allow user:steady shop --name steady",
        "access allow user:later shop",
        "access deny user:stranger crm --name moved",
    ] {
        run(&node, command).await;
    }

    for round in 0..2 {
        let printed = run(&node, &restore).await;
        for text in [
            "(deny user:denied: shop)",
            "(ask user:steady: wiki",
            "(allow user:dropped: shop, named dropped)",
            "(deny user:replaced: shop, named replaced)",
            "(deny user:limited: * except wiki)",
            "--undo-withdrawals",
        ] {
            assert!(printed.contains(text), "{text}: {printed}");
        }
        assert_eq!(printed.contains("crm, named moved"), round == 0, "{printed}");
        assert_eq!(calls().await, [false, false, false, false, true, false, false]);
    }
    run(&node, &format!("{restore} --undo-withdrawals")).await;
    assert_eq!(calls().await, [true, true, true, true, true, false, false]);
}

#[tokio::test]
async fn a_mistaken_removal_returns_with_its_rules() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let mut keys = Vec::new();
    for name in ["ada", "bob", "revoked"] {
        run(&node, &format!("user add {name}")).await;
        run(&node, &format!("access allow user:{name} shop --name {name}")).await;
        keys.push(add_key(&node, name, name).await);
    }
    let calls = async || futures::future::join_all(keys.iter().map(may_call)).await;
    let restore = back_up(&node, "backup").await;
    for command in [
        "access remove revoked --yes",
        "access remove ada --yes",
        "user remove ada",
        "server remove shop",
    ] {
        run(&node, command).await;
    }
    let printed = run(&node, &restore).await;
    for text in ["stay deactivated: ada", "troupe user activate", "named revoked"] {
        assert!(printed.contains(text), "{printed}");
    }
    node.wait_online("shop").await;
    assert_eq!(calls().await, [false, true, false]);
    run(&node, "user activate ada").await;
    assert_eq!(calls().await, [true, true, false]);
    run(&node, &restore).await;
    assert_eq!(calls().await, [true, true, false]);
}

#[tokio::test]
async fn the_restore_of_an_older_backup_withdraws_nothing() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    run(&node, "access deny everyone shop --name closed").await;
    let older = back_up(&node, "older").await;
    for command in [
        "access remove closed --yes",
        "user add ada",
        "access allow role:user shop",
    ] {
        run(&node, command).await;
    }
    let ada = add_key(&node, "laptop", "ada").await;
    let newer = back_up(&node, "newer").await;
    run(&node, &older).await;
    let printed = run(&node, &newer).await;
    assert!(!printed.contains("--undo-withdrawals"), "{printed}");
    assert!(may_call(&ada).await);
}
