//! Keys that were created with a stolen key or by a leaver, and keys that users have created themselves.

use std::time::Duration;

use serde_json::json;
use troupe_protocol::time::Timestamp;
use troupe_tests::{Api, Node, NodeOptions};

use super::{add_key, run};
use crate::grants::{Browser, Client, REDIRECT_URI, may_call, shop};
use crate::scim::Provider;

/// Returns the ID, too.
async fn create_key(by: &Api, name: &str, role: &str) -> (Api, String) {
    let key = by
        .post("/api/v1/keys", &json!({ "name": name, "role": role }))
        .await
        .ok();
    (
        by.with_key(key["key"].as_str()),
        key["id"].as_str().unwrap().to_owned(),
    )
}

/// No command runs when SCIM or an end date ends a user's access.
async fn assert_status_names_the_descendants_of_leavers(node: &Node) {
    const TITLE: &str = "Keys of a former user stay valid";
    let scim = Provider::of(node).await;
    let (_, scim_path) = scim.create("/Users", json!({ "userName": "eve" })).await;
    run(node, "user role eve admin").await;
    let new = json!({ "name": "eve-laptop", "role": "admin", "user": "eve" });
    let key = node.api.post("/api/v1/keys", &new).await.ok();
    let (robot, _) = create_key(&node.api.with_key(key["key"].as_str()), "robot", "operator").await;
    let is_named = async || run(node, "status").await.contains(TITLE);
    assert!(!is_named().await);

    scim.set_active(&scim_path, false).await;
    let status = run(node, "status").await;
    for expected in [
        TITLE,
        "secrets: robot (role: operator)",
        "key revoke user:eve --descendants",
    ] {
        assert!(status.contains(expected), "{expected}: {status}");
    }
    assert!(!robot.get("/api/v1/status").await.ok().to_string().contains(TITLE));
    scim.set_active(&scim_path, true).await;
    assert!(!is_named().await);

    // The warning ends by itself.
    let now: Timestamp = key["created_at"].as_str().unwrap().parse().unwrap();
    for (days_ago, is_recent) in [(31, false), (29, true)] {
        let end = json!({ "expires_at": now.minus(Duration::from_secs(days_ago * 86_400)) });
        node.api.patch("/api/v1/users/eve", &end).await.ok();
        assert_eq!(is_named().await, is_recent, "{days_ago}");
    }
    run(node, "key revoke user:eve --descendants --yes").await;
    assert!(!is_named().await && !may_call(&robot).await);
}

#[tokio::test]
async fn a_revocation_names_the_descendants_and_one_option_ends_them() {
    let (node, _upstream) = shop(NodeOptions::default()).await;
    let (ci, ci_id) = create_key(&node.api, "ci", "admin").await;
    let (earlier, _) = create_key(&ci, "earlier", "user").await;
    assert!(run(&node, "key list").await.contains("earlier"));
    let (hidden, _) = create_key(&ci, "hidden", "admin").await;
    let (back_door, _) = create_key(&hidden, "back-door", "admin").await;
    let keys = node.api.get("/api/v1/keys?search=hidden").await.ok();
    assert_eq!(keys["items"][0]["parent"], ci_id);
    let theft = keys["items"][0]["created_at"].as_str().unwrap();
    run(&node, "key revoke hidden").await;

    let printed = run(&node, "key revoke ci").await;
    let command = format!("key revoke {ci_id} --descendants");
    for expected in ["back-door (role: admin)", "earlier", &command] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
    let unconfirmed = node.cli(&command.split(' ').collect::<Vec<_>>()).await;
    assert!(
        unconfirmed.code == Some(2) && unconfirmed.stdout.contains("back-door"),
        "{unconfirmed:?}"
    );
    assert!(may_call(&back_door).await);
    run(&node, &format!("{command} --since {theft} --yes")).await;
    assert!(!may_call(&back_door).await && may_call(&earlier).await);
    node.wait_audited("action=key.revoke", "back-door").await;

    // A leaver's key for a program.
    run(&node, "user add ada --role admin").await;
    run(&node, "user add deployer --program --role admin").await;
    let ada = node
        .cli(&["key", "add", "laptop", "--user", "ada", "--role", "admin"])
        .await
        .ok();
    let deploy = [
        "key",
        "add",
        "deploy",
        "--user",
        "deployer",
        "--role",
        "admin",
        "--key",
        ada.trim(),
    ];
    let deploy = node.api.with_key(Some(node.cli(&deploy).await.ok().trim()));
    let ada_id = node.api.get("/api/v1/users/ada").await.ok()["id"].clone();
    let file = node.scratch().join("leaver.toml");
    std::fs::write(&file, "[users.ada]\nis_deactivated = true").unwrap();
    let printed = run(&node, &format!("apply {} --dry-run", file.display())).await;
    assert!(printed.contains("and stay valid: deploy"), "{printed}");
    for command in ["user role ada user", "user deactivate ada", "user remove ada"] {
        let printed = run(&node, command).await;
        assert!(
            printed.contains("troupe key revoke deploy"),
            "{command}: {printed}"
        );
    }
    run(
        &node,
        &format!("key revoke user:{} --descendants --yes", ada_id.as_str().unwrap()),
    )
    .await;
    assert!(!may_call(&deploy).await);

    assert_status_names_the_descendants_of_leavers(&node).await;

    // A user reaches only the own keys.
    run(&node, "user add bob").await;
    let bob = add_key(&node, "bob-laptop", "bob").await;
    bob.post("/api/v1/key-revocations", &json!({ "key": ci_id }))
        .await
        .problem(404, "T4004");
    let (phone, phone_id) = create_key(&bob, "phone", "user").await;
    let (tablet, _) = create_key(&phone, "tablet", "user").await;
    bob.post("/api/v1/key-revocations", &json!({ "key": phone_id }))
        .await
        .ok();
    assert!(may_call(&earlier).await && !may_call(&phone).await && !may_call(&tablet).await);

    let printed = run(&node, "key revoke admin --descendants --yes").await;
    assert!(printed.contains("the last administrator key"), "{printed}");
    assert!(may_call(&node.api).await && !may_call(&bob).await && !may_call(&earlier).await);
}

/// Returns the secret of a key that is created with `by`.
async fn add_with(node: &Node, by: &str, line: &str) -> String {
    let words = Vec::from_iter(["key", "add", "--key", by].into_iter().chain(line.split(' ')));
    node.cli(&words).await.ok().trim().to_owned()
}

async fn working<const N: usize>(node: &Node, keys: [&String; N]) -> [bool; N] {
    let mut works = [false; N];
    for (works, key) in works.iter_mut().zip(keys) {
        *works = node.api.with_key(Some(key)).get("/api/v1/me").await.status == 200;
    }
    works
}

#[tokio::test]
async fn a_revocation_ends_the_descendants_of_the_same_user() {
    let node = Node::start().await;
    run(&node, "user add ada --role admin").await;
    run(&node, "user add bob").await;
    let unrelated = add_with(&node, &node.key, "unrelated --user ada").await;
    let stolen = add_with(&node, &node.key, "stolen --user ada --role admin").await;
    let middle = add_with(&node, &stolen, "middle --user ada --role admin").await;
    let back_door = add_with(&node, &middle, "back-door --user ada").await;
    let of_bob = add_with(&node, &stolen, "of-bob --user bob").await;
    let program = add_with(&node, &stolen, "program").await;
    run(&node, "key revoke middle --keep-descendants").await;
    assert_eq!(working(&node, [&middle, &back_door]).await, [false, true]);

    let printed = run(&node, "key revoke stolen").await;
    for expected in [
        "revoked too: back-door.",
        "key revoke of-bob",
        "key revoke program",
    ] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
    assert_eq!(working(&node, [&stolen, &back_door]).await, [false; 2]);
    assert_eq!(working(&node, [&unrelated, &of_bob, &program]).await, [true; 3]);
    node.wait_audited("action=key.revoke", "back-door").await;

    // Without a user, the clients that share the key's data.
    let (ci, ci_id) = create_key(&node.api, "ci", "admin").await;
    let (job, _) = create_key(&ci, "job", "user").await;
    let client = json!({ "name": "cursor", "role": "user", "for_caller": true });
    let client = ci.with_key(ci.post("/api/v1/keys", &client).await.ok()["key"].as_str());
    let preview = json!({ "key": ci_id, "dry_run": true });
    let own = node.api.post("/api/v1/key-revocations", &preview).await.ok()["own"].take();
    assert_eq!(
        (own.as_array().unwrap().len(), &own[0]["name"]),
        (1, &json!("cursor"))
    );
    assert_eq!(
        node.api.delete(&format!("/api/v1/keys/{ci_id}")).await.status,
        204
    );
    assert_eq!(client.get("/api/v1/me").await.status, 401);
    job.get("/api/v1/me").await.ok();
}

#[tokio::test]
async fn replacing_a_key_locks_nobody_out() {
    let node = Node::start().await;
    run(&node, "user add ada --role admin").await;
    let old = add_with(&node, &node.key, "old --user ada --role admin").await;
    let new = add_with(&node, &old, "new --user ada --role admin").await;
    let of_new = add_with(&node, &new, "of-new --user ada").await;
    let of_old = add_with(&node, &old, "of-old --user ada").await;

    let refused = node.cli(&["key", "revoke", "old", "--key", &old]).await.failed();
    assert!(
        refused.contains("nothing was revoked") && refused.contains("of-old"),
        "{refused}"
    );
    assert_eq!(working(&node, [&old, &new]).await, [true; 2]);

    run(&node, &format!("key revoke old --key {new}")).await;
    assert_eq!(
        working(&node, [&old, &of_old, &new, &of_new]).await,
        [false, false, true, true]
    );

    // The last administrator key outlasts its parent.
    run(&node, &format!("key revoke admin --key {new}")).await;
    let last = add_with(&node, &new, "last --user ada --role admin").await;
    let printed = run(&node, &format!("key revoke new --yes --key {new}")).await;
    assert!(printed.contains("key revoke last"), "{printed}");
    assert_eq!(working(&node, [&new, &of_new, &last]).await, [false, false, true]);
}

#[tokio::test]
async fn the_settings_suspend_the_keys_and_clients_that_users_have_created() {
    let (mut node, _upstream) = shop(NodeOptions::default()).await;
    run(&node, "user add ada").await;
    let given = node.cli(&["key", "add", "given", "--user", "ada"]).await.ok();
    let own = node.cli(&["key", "add", "own", "--key", given.trim()]).await.ok();
    let browser = Browser::signed_in(&node, &json!({ "key": given.trim() })).await;
    let client = Client::register(&node, REDIRECT_URI).await;
    let tokens = client.connect(&browser).await;
    let token = tokens["access_token"].as_str().unwrap();
    node.set_environment("TROUPE_EDGE_USER_KEYS", "false");
    for (user_clients, has_client) in [("auto", false), ("on", true)] {
        node.set_environment("TROUPE_EDGE_USER_CLIENTS", user_clients);
        node.stop(Duration::from_secs(60)).await;
        node.start_again().await;
        let mut calls = Vec::new();
        for secret in [given.trim(), own.trim(), token] {
            calls.push(may_call(&node.api.with_key(Some(secret))).await);
        }
        assert_eq!(calls, [true, false, has_client], "{user_clients}");
    }
    let keys = node.api.get("/api/v1/keys").await.ok();
    let mut keys = keys["items"].as_array().unwrap().iter();
    assert_eq!(
        keys.find(|key| key["name"] == "own").unwrap()["is_suspended"],
        true
    );
    let who = node.api.get("/api/v1/access/callers?server=shop").await.text;
    assert!(who.contains("\"given\"") && !who.contains("\"own\""), "{who}");
}
