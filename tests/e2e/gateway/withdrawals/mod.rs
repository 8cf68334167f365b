//! A withdrawal reaches all credentials of a person, opens nothing, and outlasts a restore.

mod applied_files;
mod demotions;
mod end_dates;
mod key_descendants;
mod new_servers;
mod office;
mod only_servers;
mod random_changes;
mod restored_rules;

use std::time::Duration;

use serde_json::json;
use troupe_tests::{Api, Node, NodeOptions};

use crate::grants::{Browser, Client, REDIRECT_URI, grants, may_call, shop};
use office::Office;

/// Runs a command whose arguments have no spaces; returns all that it printed.
async fn run(node: &Node, command: &str) -> String {
    let printed = node.cli(&command.split(' ').collect::<Vec<_>>()).await;
    assert_eq!(
        printed.code,
        Some(0),
        "{command}: {}{}",
        printed.stdout,
        printed.stderr
    );
    printed.stdout + &printed.stderr
}

async fn add_key(node: &Node, name: &str, user: &str) -> Api {
    let key = node.cli(&["key", "add", name, "--user", user]).await.ok();
    node.api.with_key(Some(key.trim()))
}

#[tokio::test]
async fn rules_on_a_role_a_claim_or_a_group_bind_every_credential() {
    let Some(office) = Office::start().await else {
        return;
    };
    let node = &office.company.node;
    let ada = office.hire("ada", "Operators", "legal").await;
    assert_eq!(ada.calls().await, [true; 3]);
    for rule in [
        "role:operator shop",
        "everyone shop --if caller.role=='operator'",
        "everyone shop --if caller.claims.department=='legal'",
    ] {
        run(node, &format!("access deny {rule} --name only")).await;
        assert_eq!(ada.calls().await, [false; 3], "{rule}");
    }
    run(
        node,
        "access deny everyone shop --if caller.claims.department=='sales' --name only",
    )
    .await;
    assert_eq!(ada.calls().await, [true; 3]);

    run(node, "access allow role:operator shop --name only").await;
    assert_eq!(
        ada.calls().await,
        [true, true, false],
        "the key has the role user"
    );
    let explained = run(node, "access explain ada shop__echo").await;
    assert!(explained.contains("but denied for ada-laptop"), "{explained}");

    run(node, "access allow group:sales shop --name only").await;
    office.change_membership(&ada, "add").await;
    assert_eq!(ada.calls().await, [true; 3]);
    office.change_membership(&ada, "remove").await;
    assert_eq!(ada.calls().await, [false; 3], "despite the claim");
    run(node, "group join sales ada").await;
    assert_eq!(ada.calls().await, [true; 3]);
}

#[tokio::test]
async fn a_restore_keeps_withdrawals_unless_it_is_told_otherwise() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let mut keys = Vec::new();
    for name in ["removed", "revoked", "rotated", "deactivated", "leaver"] {
        run(&node, &format!("user add {name}")).await;
        keys.push(add_key(&node, &format!("{name}-key"), name).await);
    }
    let calls = async || futures::future::join_all(keys.iter().map(may_call)).await;
    let file = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&file).await;
    for command in [
        "user remove removed",
        "key revoke revoked-key",
        "key rotate rotated-key --overlap 0",
        "user deactivate deactivated",
        "user erase leaver --yes",
    ] {
        run(&node, command).await;
    }
    assert_eq!(calls().await, [false; 5]);

    let restore = format!("restore {file} --replace-everything");
    for _ in 0..2 {
        let printed = run(&node, &restore).await;
        for line in [
            "stay revoked: revoked-key",
            "new secrets: rotated-key",
            "stay deactivated: removed, deactivated",
            "erased again: erased-",
        ] {
            assert!(printed.contains(line), "{printed}");
        }
        assert!(!printed.contains("does not know"), "{printed}");
        assert_eq!(calls().await, [false; 5]);
    }
    run(&node, &format!("{restore} --undo-withdrawals")).await;
    assert_eq!(calls().await, [true, true, true, true, false]);
    for command in ["user list", "key list", "audit"] {
        let printed = run(&node, command).await;
        assert!(!printed.contains("leaver"), "{printed}");
    }

    let restore = format!("{restore} --passphrase-file {}", node.passphrase_file());
    let printed = run(&Node::start().await, &restore).await;
    assert!(printed.contains("does not know"), "{printed}");
}

#[tokio::test]
async fn a_rotation_just_before_the_backup_is_no_later_withdrawal() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    run(&node, "user add ada").await;
    add_key(&node, "laptop", "ada").await;
    let rotated = node.cli(&["key", "rotate", "laptop"]).await.ok();
    let file = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&file).await;
    run(&node, "user remove ada").await;
    let printed = run(&node, &format!("restore {file} --replace-everything")).await;
    run(&node, "user activate ada").await;
    assert!(
        may_call(&node.api.with_key(Some(rotated.trim()))).await,
        "{printed}"
    );
}

#[tokio::test]
async fn a_running_restore_undoes_no_withdrawal() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let mut withdrawals = Vec::new();
    for number in 0..8 {
        let name = format!("person-{number}");
        run(&node, &format!("user add {name}")).await;
        let command = ["key revoke", "user deactivate"][number % 2];
        withdrawals.push((format!("{command} {name}"), add_key(&node, &name, &name).await));
    }
    let file = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&file).await;

    // Each withdrawal arrives in a later step of its restore.
    let restore = format!("restore {file} --replace-everything");
    let began = std::time::Instant::now();
    run(&node, &restore).await;
    let interval = began.elapsed() / 10;
    for (step, (command, key)) in (0..).zip(&withdrawals) {
        assert!(may_call(key).await, "{command}");
        let withdrawing = async {
            tokio::time::sleep(interval * step).await;
            run(&node, command).await
        };
        tokio::join!(run(&node, &restore), withdrawing);
        assert!(!may_call(key).await, "{command}");
    }
}

#[tokio::test]
async fn scim_lifts_its_own_deactivation_after_two_restores_but_not_an_administrators() {
    let Some(office) = Office::start().await else {
        return;
    };
    let node = &office.company.node;
    let older = node.scratch().join("older.backup").display().to_string();
    let newer = node.scratch().join("newer.backup").display().to_string();
    node.back_up(&older).await;
    let ada = office.hire("ada", "Operators", "legal").await;
    node.back_up(&newer).await;
    let path = format!("/Users/{}", ada.scim_id);
    office.scim.set_active(&path, false).await;
    for file in [older, newer] {
        run(node, &format!("restore {file} --replace-everything")).await;
    }
    assert_eq!(ada.calls().await, [false; 3]);
    office.scim.set_active(&path, true).await;
    assert!(may_call(&ada.credentials[2].api).await);

    run(node, "user deactivate ada").await;
    office.scim.set_active(&path, false).await;
    office.scim.set_active(&path, true).await;
    assert_eq!(ada.calls().await, [false; 3]);
    let status = run(node, "status").await;
    assert!(
        status.contains("ada is active at the provider, but stays deactivated"),
        "{status}"
    );
    run(node, "user activate ada").await;
    assert!(may_call(&ada.credentials[2].api).await);
}

#[tokio::test]
async fn an_erasure_opens_no_server_that_was_reserved_for_the_person() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    for command in ["user add leaver", "user add bob", "access allow user:leaver shop"] {
        run(&node, command).await;
    }
    let printed = run(&node, "user erase leaver --yes").await;
    assert!(printed.contains("keeps its servers closed"), "{printed}");
    assert!(!run(&node, "access list").await.contains("leaver"));
    run(&node, "user add leaver").await;
    for user in ["bob", "leaver"] {
        assert!(!may_call(&add_key(&node, user, user).await).await, "{user}");
    }
}

#[tokio::test]
async fn a_revocation_ends_and_names_the_clients_that_were_connected_with_the_key() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    run(&node, "user add ada").await;
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    let browser = Browser::signed_in(&node, &json!({ "key": key.trim() })).await;
    Client::register(&node, REDIRECT_URI)
        .await
        .connect(&browser)
        .await;
    let grant = grants(&node).await.remove(0);
    let printed = run(&node, "key revoke laptop").await;
    assert!(
        printed.contains(&format!("revoked too: {}", grant["name"].as_str().unwrap())),
        "{printed}"
    );
    assert!(grants(&node).await.is_empty());
}

#[tokio::test]
async fn the_key_that_a_leaver_made_for_a_program_is_named_and_can_be_taken_over() {
    let Some(office) = Office::start().await else {
        return;
    };
    let node = &office.company.node;
    office.hire("ada", "Admins", "legal").await;
    let session = office.company.sign_in("ada").await.unwrap();
    let script = office.company.key(&session, None, "admin").await;
    for command in ["user deactivate ada", "status", "user remove ada"] {
        let printed = run(node, command).await;
        assert!(
            printed.contains("`script`") && printed.contains("take-over"),
            "{command}: {printed}"
        );
        assert!(!may_call(&script).await);
    }
    run(node, "key take-over script").await;
    assert!(may_call(&script).await);
    assert!(!run(node, "status").await.contains("take-over"));
}

#[tokio::test]
async fn a_lost_administrator_key_is_replaced_at_a_stopped_node() {
    let mut node = Node::start().await;
    let file = node.data().join("admin.key");
    let lost = std::fs::read_to_string(&file).unwrap();
    std::fs::remove_file(&file).unwrap();
    let refusal = troupe_tests::cli::run(&node.data(), &["key", "list"])
        .await
        .failed();
    assert!(refusal.contains("troupe key recover"), "{refusal}");
    node.cli(&["key", "recover"]).await.failed();

    node.stop(Duration::from_secs(60)).await;
    run(&node, "key recover").await;
    node.start_again().await;
    let new = std::fs::read_to_string(&file).unwrap();
    assert_ne!(new, lost);
    node.use_key(new.trim());
    node.wait_audited("action=key.recover", "key.recover").await;
}

#[tokio::test]
async fn an_erasure_keeps_the_meaning_of_a_condition_or_says_that_it_cannot() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    run(&node, "user add bob").await;
    let bob = add_key(&node, "laptop", "bob").await;
    for (condition, is_kept) in [
        ("caller.user == 'leaver'", true),
        (r#"caller.user in ["eve", "leaver"]"#, true),
        ("caller.user == 'leaver' || arguments.text == 'leaver'", false),
    ] {
        run(&node, "user add leaver").await;
        run(&node, "access deny user:leaver shop").await;
        node.cli(&[
            "access", "deny", "everyone", "shop", "--name", "only", "--if", condition,
        ])
        .await
        .ok();
        let printed = run(&node, "user erase leaver --yes").await;
        assert!(printed.contains("is removed"), "{printed}");
        assert_eq!(
            printed.contains("other users can lose access"),
            !is_kept,
            "{printed}"
        );
        assert_eq!(may_call(&bob).await, is_kept, "{condition}");
        assert!(!run(&node, "access list").await.contains("leaver"));
    }
}
