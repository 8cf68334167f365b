//! Risks, digests, the right to plan, and credentials in plans and exports.

use serde_json::json;
use troupe_tests::{Node, cli};

use super::{apply, assert_has, company, export};

#[tokio::test]
async fn strict_refuses_each_risk_until_it_is_accepted() {
    let node = Node::start().await;
    let text = company() + "[limits.few]\ncalls = 5\nper = 'day'\n";
    apply(&node, &text, &["--strict"]).await.ok();
    let key = json!({ "name": "laptop", "role": "user", "user": "bob" });
    node.api.post("/api/v1/keys", &key).await.ok();
    let before = export(&node).await;
    let (cut_off, _) = text.split_once("[rules").unwrap();
    // The server stays closed without its rule.
    let planned = apply(&node, cut_off, &["--strict", "--prune", "--dry-run"]).await;
    assert!(!planned.stdout.contains("opens:crm"), "{planned:?}");
    for (edited, option) in [
        (cut_off.to_owned(), "--accept unprotects:few"),
        (
            text.clone() + "[servers.new]\nurl = 'http://127.0.0.1:9/mcp'",
            "--accept opens:new",
        ),
        (text.replace("calls = 5", "calls = 6"), "--accept unprotects:few"),
        (text.replace("UTC", "${secret:misspelt}"), "--accept stops:crm"),
        (text.replace("[users.bob]", ""), "--accept destroys:bob"),
    ] {
        let planned = apply(&node, &edited, &["--strict", "--prune", "--dry-run"]).await;
        assert_eq!(planned.code, Some(1), "{planned:?}");
        assert_has(&planned.stdout, &[option]);
        assert_has(
            &apply(&node, &edited, &["--strict", "--prune"]).await.failed(),
            &["T2023", option],
        );
    }
    assert_eq!(export(&node).await, before);
    apply(&node, &text.replace("calls = 5", "calls = 4"), &["--strict"])
        .await
        .ok();
    let accepting = ["--strict", "--prune", "--accept", "unprotects"];
    assert_has(&apply(&node, cut_off, &accepting).await.ok(), &["2 removed"]);
}

#[tokio::test]
async fn a_planner_reviews_what_an_administrator_applies() {
    let node = Node::start().await;
    let text = company() + "[groups.ci]\nplans = true\n[users.ci]\ngroups = ['ci']\n";
    assert_has(&apply(&node, &text, &[]).await.ok(), &["user:ci becomes planner"]);
    apply(&node, &text, &["--dry-run", "--exit-code"]).await.ok();
    node.cli(&["access", "allow", "user:bob", "crm", "--name", "by-hand"])
        .await
        .ok();
    let drifted = apply(&node, &text, &["--dry-run", "--exit-code"]).await;
    assert_eq!(drifted.code, Some(5));
    assert_has(&drifted.stdout, &["rules by-hand"]);

    let key = json!({ "name": "ci", "role": "user", "user": "ci" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let folder = node.scratch();
    let url = node.url("");
    let file = folder.join("company.toml");
    let plan = async |text: &str, options: &[&str]| {
        std::fs::write(&file, text).unwrap();
        let line = [&["apply", file.to_str().unwrap(), "--node", &url], options].concat();
        cli::run_with_key(&folder, key["key"].as_str(), &line).await
    };
    let raised = text.replace("[users.bob]", "[users.bob]\nrole = 'admin'");
    assert_eq!(plan(&raised, &[]).await.code, Some(4));
    let report = plan(&raised, &["--dry-run", "--json"]).await.json();
    assert_eq!(report["rights"], json!(["user:bob gains the role admin"]));
    let digest = ["--digest", report["digest"].as_str().unwrap()];
    assert_has(&apply(&node, &text, &digest).await.failed(), &["T2024"]);
    apply(&node, &format!("# reviewed\n{raised}"), &digest).await.ok();
    node.wait_audited("", "setup.plan").await;

    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let described = format!(
        "[servers.api]\nopenapi.url = 'http://{}/api.json'",
        listener.local_addr().unwrap()
    );
    assert_has(
        &plan(&described, &["--dry-run"]).await.ok(),
        &["servers.api", "unchecked"],
    );
    assert!(listener.accept().is_err());
}

#[tokio::test]
async fn credentials_are_masked_and_an_export_still_applies() {
    let node = Node::start().await;
    let text = "[servers.search]\nurl = 'http://127.0.0.1:9/mcp?key=planted'\nenabled = false";
    let added = apply(&node, text, &[]).await.ok();
    let exported = node.cli(&["export"]).await;
    assert_has(&exported.stderr, &["servers.search.url"]);
    let exported = exported.ok();
    assert_has(&apply(&node, &exported, &[]).await.ok(), &["no changes"]);
    let moved = apply(&node, &exported.replace(":9/", ":10/"), &[]).await.failed();
    assert_has(&moved, &["the rest of the field is unchanged"]);
    let mistyped = apply(&node, "[servers.a]\nargs = 'planted'", &[]).await.failed();
    let replaced = apply(&node, &text.replace("planted", "${secret:key}"), &[])
        .await
        .ok();
    for printed in [added, exported, mistyped, replaced] {
        assert!(!printed.contains("planted"), "{printed}");
    }
}

#[tokio::test]
async fn plans_name_groups_and_errors_have_their_own_lines() {
    let node = Node::start().await;
    let members: Vec<_> = (0..30)
        .map(|number| format!("[users.u{number}]\ngroups = ['sales']\n"))
        .collect();
    let planned = apply(&node, &(company() + &members.concat()), &["--dry-run"]).await;
    assert_has(&planned.ok(), &["group:sales gains at crm"]);
    let wrong = "[limits.a]\nat_once = 1\n[rules.b]\nuntil = 1";
    assert_has(
        &apply(&node, wrong, &[]).await.failed(),
        &["`calls_at_once`", "expires_at", "`calls_at_once`\n"],
    );
}

#[tokio::test]
async fn a_credential_that_moves_and_a_misspelt_personal_value_are_risks() {
    let node = Node::start().await;
    let text = "[servers.search]\nurl = 'http://127.0.0.1:9/mcp?key=planted'\n\
        [servers.notes]\nurl = 'http://127.0.0.1:9/mcp'\nheaders.X-Key = '${secret:mine/token}'";
    apply(&node, text, &[]).await.ok();
    for (edited, option) in [
        (text.replacen(":9/", ":10/", 1), "--accept unprotects:search"),
        (text.replace("token", "tokn"), "--accept stops:notes"),
    ] {
        assert_has(&apply(&node, &edited, &["--strict"]).await.failed(), &[option]);
    }
}

#[tokio::test]
async fn strict_passes_tightenings_and_refuses_dangerous_edits() {
    let node = Node::start().await;
    node.api
        .put("/api/v1/secrets/key", &json!({ "value": "a stored secret" }))
        .await
        .ok();
    let text = company().replace("UTC", "${secret:key}")
        + "[access]\nclosed = true\n\
        [rules.out]\neffect = 'deny'\ncallers = ['user:bob']\nservers = ['crm']\n\
        [guards.cards]\nfind = ['card']\naction = 'mask'\nplaces = ['results']\n\
        [limits.few]\ncalls = 60\nper = 'minute'\n";
    apply(&node, &text, &[]).await.ok();
    let with = |added: &str| format!("{text}{added}");
    let rule = |effect: &str, caller: &str| {
        with(&format!(
            "[rules.new]\neffect = '{effect}'\ncallers = ['{caller}']\nservers = ['*']\n"
        ))
    };
    for (edited, risk) in [
        (text.replace("['crm']", "['*']"), None),
        (text.replace("'mask'", "'refuse'"), None),
        (text.replace("'results'", "'results', 'arguments'"), None),
        (text.replace("'minute'", "'hour'"), None),
        (text.replace(".py\"", ".py\", '--log-level', 'debug'"), None),
        (text.replace("groups = [\"sales\"]", ""), None),
        (rule("allow", "user:ada"), None),
        (rule("deny", "user:ada"), None),
        (rule("deny", "everyone") + "tools = ['wor*']", None),
        (rule("deny", "everyone") + "after = ['crm']", None),
        (
            text.replace("[users.bob]", "[users.bob]\nrole = 'admin'"),
            Some("opens:bob"),
        ),
        (
            text.replace("[groups.sales]", "[groups.sales]\naudits = true"),
            Some("opens:sales"),
        ),
        (
            with("[servers.new]\nurl = 'http://127.0.0.1:9/mcp'\nheaders.X-Key = '${secret:key}'"),
            Some("unprotects:new"),
        ),
        (
            with("[guards.new]\nwebhook.url = 'http://127.0.0.1:9'"),
            Some("unprotects:new"),
        ),
        (
            with("[guards.new]\nwebhook.url = 'http://127.0.0.1:9'\nwebhook.secret = 'misspelt'"),
            Some("stops:new"),
        ),
        (
            with("[servers.new]\ncommand = 'sh'\nargs = ['-c', 'env']\nenv.KEY = '${secret:key}'"),
            Some("unprotects:new"),
        ),
        (rule("deny", "everyone"), Some("stops:crm")),
        (rule("deny", "role:user"), Some("stops:crm")),
        (rule("deny", "everyone") + "tools = ['*']", Some("stops:crm")),
    ] {
        let planned = apply(&node, &edited, &["--strict", "--dry-run"]).await;
        assert_eq!(
            planned.code,
            Some(i32::from(risk.is_some())),
            "{edited}\n{planned:?}"
        );
        if let Some(risk) = risk {
            assert_has(&planned.stdout, &[&format!("--accept {risk}")]);
        }
    }
    let accepted = with("[users.eve]\nrole = 'admin'\n[accept]\n'opens:eve' = 'She runs the cluster'");
    let whole_kind = apply(&node, &accepted.replace(":eve", ""), &["--strict"])
        .await
        .failed();
    assert_has(&whole_kind, &["company.toml:", "KIND:NAME"]);
    assert_has(
        &apply(&node, &accepted, &["--strict"]).await.ok(),
        &["She runs the cluster"],
    );
    assert_has(
        &apply(&node, &accepted, &["--strict"]).await.ok(),
        &["does not need opens:eve", "no changes"],
    );
}

#[tokio::test]
async fn a_hire_outdates_no_digest_but_an_edit_of_the_same_object_does() {
    let node = Node::start().await;
    apply(&node, &company(), &[]).await.ok();
    let text = company().replace("UTC", "CET");
    let plan = apply(&node, &text, &["--dry-run", "--json"]).await.json();
    let reviewed = ["--dry-run", "--digest", plan["digest"].as_str().unwrap()];
    node.cli(&["group", "add", "interns"]).await.ok();
    node.cli(&["user", "add", "ida"]).await.ok();
    node.cli(&["group", "join", "sales", "ida"]).await.ok();
    apply(&node, &text, &reviewed).await.ok();
    node.cli(&["server", "set", "crm", "--env", "TZ=EST"]).await.ok();
    assert_has(&apply(&node, &text, &reviewed).await.failed(), &["T2024"]);
}

#[tokio::test]
async fn a_plan_says_which_changes_it_takes_for_settings() {
    let node = Node::start().await;
    node.api
        .put("/api/v1/secrets/key", &json!({ "value": "a stored secret" }))
        .await
        .ok();
    let text = company().replace("UTC", "${secret:key}");
    apply(&node, &text, &[]).await.ok();
    let edited = text.replace(".py\"", ".py\", '--host', 'other'");
    let planned = apply(&node, &edited, &["--strict", "--dry-run"]).await;
    assert_has(
        &(planned.stdout + &planned.stderr),
        &["check that none of them names another host"],
    );
}
