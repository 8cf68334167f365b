//! Groups that own servers, and auditors.

use serde_json::{Value, json};
use troupe_tests::api::Api;
use troupe_tests::{Cluster, Node, cli, eventually};

use super::{PATIENCE, apply, assert_has, company, export};

pub(super) const TEAMS: &str = r#"
[servers.payroll]
url = "http://127.0.0.1:9/mcp"
enabled = false

[groups.crm-team]
owns = ["crm"]

[groups.audit]
audits = true

[users.olga]
groups = ["crm-team"]

[users.ian]
groups = ["audit"]

[rules.no-payroll]
effect = "deny"
callers = ["everyone"]
servers = ["payroll"]
"#;

async fn key_of(node: &Node, user: &str, scope: Value) -> String {
    let new = json!({ "name": format!("{user} {}", scope.to_string().len()), "role": "user", "user": user, "scope": scope });
    node.api.post("/api/v1/keys", &new).await.ok()["key"]
        .as_str()
        .unwrap()
        .to_owned()
}

pub(super) async fn api_of(node: &Node, user: &str) -> Api {
    node.api.with_key(Some(&key_of(node, user, json!({})).await))
}

#[tokio::test]
async fn owners_manage_their_server_and_nothing_else() {
    let node = Node::start().await;
    apply(&node, &(company() + TEAMS), &[]).await.ok();
    let key = key_of(&node, "olga", json!({})).await;
    let no_data = node.scratch();
    let url = node.url("");
    let run = async |line: &str| {
        let words = Vec::from_iter(line.split(' ').chain(["--node", &url]));
        cli::run_with_key(&no_data, Some(&key), &words).await
    };
    let olga = node.api.with_key(Some(&key));
    let before = export(&node).await;
    for patch in [
        json!({ "command": "sh" }),
        json!({ "args": [] }),
        json!({ "env": { "PYTHONPATH": null } }),
        json!({ "cwd": "" }),
        json!({ "url": "http://127.0.0.1:9/mcp" }),
        json!({ "sandbox": { "enabled": false } }),
        json!({ "title": "CRM", "sharing": "shared" }),
    ] {
        assert_eq!(
            olga.patch("/api/v1/servers/crm", &patch).await.status,
            403,
            "{patch}"
        );
    }
    let foreign = node.api.get("/api/v1/access/rules?search=payroll").await.ok()["items"][0]["id"].take();
    let foreign = foreign.as_str().unwrap();
    for line in [
        "server enable payroll",
        "server remove crm",
        "access allow user:olga payroll",
        "access allow user:olga crm payroll",
        "access deny everyone crm*",
        "access allow user:olga crm --name no-payroll",
        &format!("access allow user:olga crm --name {foreign}"),
        &format!("access remove {foreign} --yes"),
        "access default closed",
        "group add crm-team --owns payroll",
        "audit",
        "export",
    ] {
        assert_has(&run(line).await.failed(), &["troupe: T"]);
    }
    assert_eq!(
        olga.delete(&format!("/api/v1/access/rules/{foreign}"))
            .await
            .status,
        403
    );
    let restricted = key_of(&node, "olga", json!({ "read_only": true })).await;
    assert_eq!(
        node.api
            .with_key(Some(&restricted))
            .get("/api/v1/access/rules")
            .await
            .status,
        403
    );
    assert_eq!(export(&node).await, before);

    // The rules close the server to its owner, who manages it all the same.
    olga.patch("/api/v1/servers/crm", &json!({ "call_timeout_ms": 9000 }))
        .await
        .ok();
    for line in [
        "server show crm",
        "server restart crm",
        "server log crm",
        "access allow user:bob crm --name bob",
    ] {
        run(line).await.ok();
    }
    for line in ["access list", "access matrix", "server list"] {
        let shown = run(line).await.ok();
        assert!(shown.contains("crm") && !shown.contains("payroll"), "{shown}");
    }
    run("access remove bob --yes").await.ok();

    // A later server with this name is not theirs.
    node.api.delete("/api/v1/servers/crm").await.ok();
    node.api
        .post(
            "/api/v1/servers",
            &json!({ "name": "crm", "url": "http://127.0.0.1:9/mcp" }),
        )
        .await
        .ok();
    assert_eq!(olga.get("/api/v1/me").await.ok()["owns"], Value::Null);
}

#[tokio::test]
async fn owners_approve_calls_to_their_server() {
    let node = Node::start().await;
    apply(&node, &(company() + TEAMS), &[]).await.ok();
    let ada = api_of(&node, "ada").await;
    let olga = api_of(&node, "olga").await;
    let ian = api_of(&node, "ian").await;
    let rule = json!({ "effect": "ask", "callers": ["everyone"], "servers": ["crm"] });
    olga.post("/api/v1/access/rules", &rule).await.ok();
    let arguments = json!({ "arguments": {} });
    let approve = async {
        let pending = async || olga.get("/api/v1/approvals").await.ok()["items"].get(0).cloned();
        let approval = eventually("the approval", PATIENCE, pending).await;
        let path = format!("/api/v1/approvals/{}", approval["id"].as_str().unwrap());
        let yes = json!({ "approved": true });
        assert!(matches!(ian.post(&path, &yes).await.status, 403 | 404));
        olga.post(&path, &yes).await.ok();
    };
    let (called, ()) = tokio::join!(
        ada.post("/api/v1/servers/crm/tools/work/call", &arguments),
        approve
    );
    called.ok();
}

#[tokio::test]
async fn auditors_read_the_records_of_all_nodes_and_change_nothing() {
    let cluster = Cluster::start(2).await;
    let first = &cluster.nodes[0];
    let second = &cluster.nodes[1];
    apply(first, &(company() + TEAMS), &[]).await.ok();
    second
        .api
        .post("/api/v1/users", &json!({ "name": "made-at-second" }))
        .await
        .ok();
    let ian = api_of(first, "ian").await;
    eventually("the other node's entry", PATIENCE, async || {
        let audit = ian.get("/api/v1/audit").await.ok().to_string();
        audit.contains("made-at-second").then_some(())
    })
    .await;
    for path in ["call-records", "access/rules", "access/matrix"] {
        ian.get(&format!("/api/v1/{path}")).await.ok();
    }
    let rule = json!({ "effect": "allow", "callers": ["user:ian"], "servers": ["crm"] });
    assert_eq!(ian.post("/api/v1/access/rules", &rule).await.status, 403);
    assert_eq!(
        ian.patch("/api/v1/servers/crm", &json!({ "enabled": false }))
            .await
            .status,
        403
    );
    first.cli(&["group", "add", "audit", "--no-audits"]).await.ok();
    assert_eq!(ian.get("/api/v1/audit").await.status, 403);
}
