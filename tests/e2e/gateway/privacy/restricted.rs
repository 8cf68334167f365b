//! Restricted keys, owners and administrators, and the data of one person.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::mcp::{self, Era};
use troupe_tests::{Answer, Api, Cluster, Node};

use super::{
    ARGUMENT, Leaks, MARK, Things, add_mailbox, call, chat, connect_account, key_of, routes, text, wait_shown,
};

/// Changes that concern only the key itself.
const OWN_CHANGES: [&str; 4] = [
    "/api/v1/conversations",
    "/api/v1/documents",
    "/api/v1/instructions",
    "/api/v1/logout",
];

/// Requests the routes that the other callers skip, with a restricted key of Ada.
pub async fn try_the_rest(node: &Node, key: &str, things: &Things, leaks: &mut Leaks) {
    let api = node.api.with_key(Some(key));
    for [treatment, method, route, _] in routes::table() {
        if treatment != "skip" || !route.starts_with('/') || route.starts_with("/api/v1/live") {
            continue;
        }
        let path = route
            .replace(
                "conversations/{id}",
                &format!("conversations/{}", things.conversation),
            )
            .replace("documents/{id}", &format!("documents/{}", things.document))
            .replace("users/{name}", "users/ada")
            .replace("{name}", "mail")
            .replace("{server}", "mail")
            .replace(['{', '}'], "");
        let request = api.request(method.parse().unwrap(), &path);
        let answer = Answer::of(request.json(&json!({}))).await;
        leaks.search(&format!("restricted, {path}"), &answer.text);
        if answer.status < 300 && method != "GET" && !OWN_CHANGES.contains(&route) {
            leaks.0.push(format!("restricted: {method} {path} succeeds"));
        }
    }
}

async fn restricted_key(node: &Node, name: &str, scope: Value) -> String {
    let key = json!({ "name": name, "role": "user", "user": "ada", "scope": scope });
    text(&node.api.post("/api/v1/keys", &key).await.ok()["key"])
}

async fn names(api: &Api, path: &str) -> String {
    api.get(path).await.ok()["items"].to_string()
}

#[tokio::test]
async fn a_restricted_key_has_its_own_chats_and_the_documents_of_its_tools() {
    let cluster = Cluster::start(1).await;
    let node = &cluster.nodes[0];
    add_mailbox(node, &["--env", "TOKEN=${secret:mine/token}"]).await;
    let ada = node.api.with_key(Some(&key_of(&cluster, "ada", "user").await));
    connect_account(&ada, "zanzibaraccount:password").await;
    let things = chat(&ada).await;

    let key = restricted_key(node, "reader", json!({ "read_only": true })).await;
    let reader = node.api.with_key(Some(&key));
    let own = text(&reader.post("/api/v1/conversations", &json!({})).await.ok()["id"]);
    reader.get(&format!("/api/v1/conversations/{own}")).await.ok();
    assert!(
        !names(&reader, "/api/v1/conversations")
            .await
            .contains(&things.conversation)
    );
    let upload = reader.request(Method::POST, "/api/v1/documents?name=own.txt");
    Answer::of(upload.body("A note.")).await.ok();
    let listed = reader.get("/api/v1/documents").await.ok().to_string();
    assert!(listed.contains("own.txt") && !listed.contains(MARK), "{listed}");

    let client = mcp::connect(&node.url("/mcp"), Some(&key), Era::Modern).await;
    for (tool, finds) in [("search_documents", true), ("search_chats", false)] {
        let found = mcp::call(&client, tool, json!({ "query": "rent" }))
            .await
            .unwrap();
        assert_eq!(format!("{found:?}").contains(MARK), finds, "{found:?}");
    }
}

#[tokio::test]
async fn an_owner_does_not_read_calls_with_personal_accounts() {
    let cluster = Cluster::start(1).await;
    let node = &cluster.nodes[0];
    add_mailbox(node, &["--env", "TOKEN=${secret:mine/token}"]).await;
    let ada = node.api.with_key(Some(&key_of(&cluster, "ada", "user").await));
    let olga = node.api.with_key(Some(&key_of(&cluster, "olga", "user").await));
    node.cli(&["group", "add", "post", "--owns", "mail"]).await.ok();
    node.cli(&["group", "join", "post", "olga"]).await.ok();
    connect_account(&ada, "ada:password").await;
    let ask =
        json!({ "effect": "ask", "callers": ["everyone"], "servers": ["mail"], "approvers": ["user:olga"] });
    olga.post("/api/v1/access/rules", &ask).await.ok();
    let waiting = tokio::spawn(async move { call(&ada, "forward").await });
    wait_shown(&node.api, "/api/v1/approvals", ARGUMENT).await;
    assert_eq!(names(&olga, "/api/v1/approvals").await, "[]");
    // The same rule from an administrator names her.
    node.api.post("/api/v1/access/rules", &ask).await.ok();
    wait_shown(&olga, "/api/v1/approvals", ARGUMENT).await;
    waiting.abort();
}

#[tokio::test]
async fn a_user_sees_the_keys_that_others_created_for_her() {
    let cluster = Cluster::start(1).await;
    let node = &cluster.nodes[0];
    let ada = node.api.with_key(Some(&key_of(&cluster, "ada", "user").await));
    ada.post("/api/v1/keys", &json!({ "name": "phone", "role": "user" }))
        .await
        .ok();
    node.cli(&["key", "add", "monitoring", "--user", "ada"])
        .await
        .ok();
    node.cli(&["key", "revoke", "monitoring"]).await.ok();
    let shown = wait_shown(&ada, "/api/v1/me/audit", "monitoring").await;
    assert!(
        shown.contains("key.create") && !shown.contains("phone"),
        "{shown}"
    );
}
