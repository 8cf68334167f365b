//! Stored expectations, and the warnings of commands and of the status.

use serde_json::{Value, json};
use troupe_tests::cli::Printed;
use troupe_tests::{Node, eventually};

use super::{PATIENCE, apply, assert_has, export};

const PAYROLL: &str = r#"
[servers.payroll]
url = "http://127.0.0.1:9/mcp"
enabled = false

[groups.hr]
[groups.interns]

[users.ida]
groups = ["interns"]

[rules.hr-payroll]
effect = "allow"
callers = ["group:hr"]
servers = ["payroll"]
"#;
const EXPECTATIONS: &str = "
[expectations]
interns-stay-out = { caller = 'group:interns', server = 'payroll', allowed = false }
hr-works = { caller = 'group:hr', server = 'payroll', allowed = true }
";

async fn with_payroll() -> Node {
    let node = Node::start().await;
    let applied = apply(&node, &format!("{PAYROLL}{EXPECTATIONS}"), &[]).await.ok();
    assert_has(&applied, &["expectations: 2 newly stored", "5 added, 0 changed"]);
    node
}

async fn apply_second(node: &Node, text: &str, options: &[&str]) -> Printed {
    apply(node, text, &[&["--source", "second"], options].concat()).await
}

/// The findings in the status, each with its severity.
async fn findings(node: &Node) -> String {
    let status = node.cli(&["status", "--json"]).await.json();
    let warnings = status["cluster_warnings"].as_array().unwrap().iter();
    let findings = warnings.filter(|warning| warning.to_string().contains("setup_finding"));
    findings.map(Value::to_string).collect()
}

#[tokio::test]
async fn expectations_are_stored_and_pruned_without_counting_as_changes() {
    let node = with_payroll().await;
    assert_has(&export(&node).await, &["interns-stay-out"]);
    let same = apply(&node, &format!("{PAYROLL}{EXPECTATIONS}"), &[]).await.ok();
    assert!(
        same.contains("no changes") && !same.contains("expectations"),
        "{same}"
    );
    assert_has(
        &apply(&node, PAYROLL, &[]).await.ok(),
        &["expectations interns-stay-out", "--prune"],
    );
    let refused = apply(&node, PAYROLL, &["--prune", "--strict"]).await.failed();
    assert_has(&refused, &["--accept unprotects:interns-stay-out"]);
    assert_has(
        &apply(&node, PAYROLL, &["--prune"]).await.ok(),
        &["2 removed", "no changes"],
    );
    assert!(!export(&node).await.contains("expectations"));
}

#[tokio::test]
async fn a_second_file_can_withdraw_but_not_open_against_an_expectation() {
    let node = with_payroll().await;
    let opening = "rules.more = { effect = 'allow', callers = ['group:interns'], servers = ['payroll'] }\n";
    let replacing =
        "expectations.interns-stay-out = { caller = 'user:ida', server = 'payroll', allowed = true }";
    for text in [opening.to_owned(), format!("{opening}{replacing}")] {
        let refused = apply_second(&node, &text, &[]).await.failed();
        assert_has(
            &refused,
            &["interns-stay-out of the source company", "user:ida may call it"],
        );
    }
    let withdrawal = "rules.stop = { effect = 'deny', callers = ['group:hr'], servers = ['payroll'] }";
    let applied = apply_second(&node, withdrawal, &[]).await.ok();
    assert_has(
        &applied,
        &[
            "risk (stops): expectations hr-works",
            "hr-works of the source company",
            "1 added",
        ],
    );
    assert_has(&findings(&node).await, &["expectations.hr-works", "\"info\""]);
}

#[tokio::test]
async fn a_command_that_breaks_an_expectation_warns_and_so_does_the_status() {
    let node = with_payroll().await;
    assert_eq!(findings(&node).await, "");
    let joined = node.cli(&["group", "join", "hr", "ida"]).await;
    let warning = "warning: expectations.interns-stay-out: does not hold: user:ida may call it";
    assert_has(&joined.stderr, &[warning]);
    joined.ok();
    assert_has(
        &node.cli(&["status"]).await.ok(),
        &["expectations.interns-stay-out"],
    );
    assert_has(
        &apply_second(&node, "[groups.other]", &[]).await.ok(),
        &["1 added"],
    );

    let key = node.cli(&["key", "add", "watch", "--role", "operator"]).await;
    assert!(!key.stderr.contains("expectations"), "{key:?}");
    let operator = node.api.with_key(Some(key.ok().trim()));
    for path in ["/api/v1/status", "/api/v1/overview"] {
        assert!(!operator.get(path).await.ok().to_string().contains("interns"));
    }

    node.cli(&["group", "leave", "hr", "ida"]).await.ok();
    assert_eq!(findings(&node).await, "");
    let user = json!({ "name": "zoë", "role": "user", "groups": ["hr", "interns"] });
    let created = node.api.post("/api/v1/users", &user).await;
    let header = created.headers["troupe-warning"].to_str().unwrap();
    assert_has(header, &["user:zo%C3%AB may call it"]);
}

#[tokio::test]
async fn a_broken_expectation_refuses_only_a_change_that_breaks_it_further() {
    let node = with_payroll().await;
    let hire = json!({ "name": "zoë", "role": "user", "groups": ["hr", "interns"] });
    node.api.post("/api/v1/users", &hire).await.ok();
    let text = format!("{PAYROLL}{EXPECTATIONS}[groups.other]");
    assert_has(
        &apply(&node, &text, &[]).await.ok(),
        &["did not hold before", "1 added"],
    );
    assert_eq!(apply(&node, &text, &["--dry-run"]).await.code, Some(1));
    let worse = text.replace(r#"["group:hr"]"#, r#"["group:hr", "group:interns"]"#);
    assert_has(
        &apply(&node, &worse, &[]).await.failed(),
        &["user:ida may call it"],
    );
}

#[tokio::test]
async fn a_caller_who_breaks_an_expectation_gains_no_further_calls() {
    let node = with_payroll().await;
    node.cli(&["access", "allow", "user:ida", "payroll", "--tool", "find"])
        .await
        .ok();
    let wider = "rules.more = { effect = 'allow', callers = ['user:ida'], servers = ['payroll'] }";
    assert_has(
        &apply_second(&node, wider, &[]).await.failed(),
        &["user:ida may call it"],
    );
}

#[tokio::test]
async fn an_unknown_server_is_one_warning() {
    let node = Node::start().await;
    let denied = node.cli(&["access", "deny", "everyone", "payrol"]).await;
    let warnings = denied.stderr.lines().filter(|line| line.starts_with("warning: "));
    assert_eq!(
        warnings.filter(|line| line.contains("no server")).count(),
        1,
        "{denied:?}"
    );
    assert_has(&findings(&node).await, &["no server matches `payrol`"]);
}

#[tokio::test]
async fn a_misspelt_tool_warns_once_its_server_has_listed_its_tools() {
    let node = Node::start().await;
    let text = format!(
        "rules.slow = {{ effect = 'deny', callers = ['everyone'], servers = ['crm'], tools = ['hury', 'drop_*'] }}
        servers.crm = {{ command = 'python3', args = ['{}/servers/serial.py'] }}",
        env!("CARGO_MANIFEST_DIR")
    );
    apply(&node, &text, &[]).await.ok();
    let found = eventually("a warning", PATIENCE, async || {
        Some(findings(&node).await).filter(|found| !found.is_empty())
    })
    .await;
    assert_has(&found, &["rules.slow.tools", "`hury`", "`hurry`"]);
    assert!(!found.contains("drop_"), "{found}");
}

#[tokio::test]
async fn a_misspelt_secret_breaks_an_expectation_about_a_server_that_ran() {
    let node = Node::start().await;
    let file = |env: &str| {
        format!(
            "expectations.works = {{ caller = 'everyone', server = 'crm', allowed = true }}
            servers.crm = {{ command = 'python3', args = ['{}/servers/serial.py'], env = {{ A = '{env}' }} }}",
            env!("CARGO_MANIFEST_DIR")
        )
    };
    let waiting = file("${secret:tokne}");
    apply(&node, &waiting, &["--dry-run"]).await.ok();
    apply(&node, &file("1"), &[]).await.ok();
    assert_has(
        &apply(&node, &waiting, &[]).await.failed(),
        &["expectations.works", "a secret is missing"],
    );
}
