//! A setup file and the identity provider describe the same people.

use serde_json::json;
use troupe_tests::NodeOptions;

use super::Company;

impl Company {
    /// What `troupe apply --prune` prints.
    pub async fn apply(&self, text: &str) -> String {
        let file = self.node.scratch().join("people.toml");
        std::fs::write(&file, text).unwrap();
        let printed = self.node.cli(&["apply", file.to_str().unwrap(), "--prune"]).await;
        assert_eq!(printed.code, Some(0), "{printed:?}");
        printed.stdout + &printed.stderr
    }
}

#[tokio::test]
async fn a_file_undoes_neither_a_demotion_nor_a_departure() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    let node = &company.node;
    company
        .set_claims("ada", json!({ "roles": ["Admins"], "groups": ["hr"] }))
        .await;
    let session = company.sign_in("ada").await.unwrap();
    let key = company.key(&session, Some("ada"), "admin").await;
    key.post("/api/v1/keys", &json!({ "name": "spare", "role": "user" }))
        .await
        .ok();
    let file = node.cli(&["export"]).await.ok();

    company
        .set_claims("ada", json!({ "roles": ["Staff"], "groups": [] }))
        .await;
    company.sign_in("ada").await.unwrap();
    let printed = company.apply(&file).await;
    assert!(
        printed.contains("no changes") && printed.contains("not admin"),
        "{printed}"
    );
    assert_eq!(key.get("/api/v1/secrets").await.status, 403);
    assert!(company.user("ada").await["claims"].is_null());

    let printed = node.cli(&["user", "deactivate", "ada"]).await;
    assert!(printed.stderr.contains("troupe key revoke spare"), "{printed:?}");
    company.apply("# empty").await;
    assert_eq!(company.sign_in("ada").await, None);
    node.wait_audited("action=session.open", "the user was removed")
        .await;
    assert!(company.user("ada").await.is_null());

    company.apply(&file).await;
    assert_eq!(company.user("ada").await["is_deactivated"], true);
    node.cli(&["user", "activate", "ada"]).await.ok();
    company.sign_in("ada").await.unwrap();
    company.apply("# empty").await;
    assert_eq!(company.sign_in("ada").await, None);
}

#[tokio::test]
async fn a_removal_ends_the_sign_ins_until_an_administrator_undoes_it() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    let node = &company.node;
    company.set_claims("ada", json!({ "roles": ["Staff"] })).await;
    company.sign_in("ada").await.unwrap();
    let file = node.scratch().join("ada.toml").display().to_string();
    std::fs::write(&file, "[users.ada]\naccount = { subject = 'ada' }").unwrap();
    let backup = node.scratch().join("cluster.backup").display().to_string();
    node.back_up(&backup).await;
    let apply = format!("apply {file} --restore ada");
    let restore = format!("restore {backup} --replace-everything");
    let undo = format!("{restore} --undo-withdrawals");
    for (command, is_admitted) in [
        ("user remove ada", false),
        (apply.as_str(), true),
        ("user remove ada", false),
        (restore.as_str(), false),
        ("user activate ada", true),
        ("user remove ada", false),
        (undo.as_str(), true),
        ("user erase ada --yes", false),
        ("user add ada --account ada", false),
        ("user activate ada", true),
    ] {
        node.cli(&Vec::from_iter(command.split(' '))).await.ok();
        assert_eq!(company.sign_in("ada").await.is_some(), is_admitted, "{command}");
    }
}

#[tokio::test]
async fn an_account_is_named_by_its_subject_and_never_by_its_name() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    let node = &company.node;
    let file = "[users.Nora]\naccount = { subject = 'nora' }\n[users.olaf]";
    company.apply(file).await;
    node.cli(&["user", "add", "Pia", "--account", "pia"]).await.ok();
    let refused = node
        .cli(&["user", "add", "twin", "--account", "pia"])
        .await
        .failed();
    assert!(refused.contains("belongs to the user Pia"), "{refused}");
    for person in ["nora", "olaf", "pia"] {
        company.set_claims(person, json!({ "roles": ["Staff"] })).await;
        company.sign_in(person).await.unwrap();
    }
    let users = node.api.get("/api/v1/users").await.ok();
    let names = users["items"].as_array().unwrap().iter();
    let names: Vec<&str> = names.map(|user| user["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["Nora", "Pia", "olaf", "olaf 2"]);
    assert!(company.apply(file).await.contains("no changes"));

    let warns = async || node.cli(&["status"]).await.stdout.contains("troupe user link");
    assert!(warns().await);
    node.cli(&["user", "link", "olaf", "--account", "olaf 2"])
        .await
        .ok();
    assert!(!warns().await);
}
