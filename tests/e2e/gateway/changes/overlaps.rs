//! Changes that overlap.

use std::collections::BTreeSet;

use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use troupe_edge::rules::RULES;
use troupe_tests::api::Answer;
use troupe_tests::{Api, Cluster, Node, NodeOptions};

use super::{REACHING, add_shop, add_user, assert_has, printed};

/// The routes that replace no more than one value, or only what is the caller's own.
const SINGLE_VALUES: [&str; 12] = [
    "/api/v1/access/default",
    "/api/v1/accounts/{server}",
    "/api/v1/allowed-tools",
    "/api/v1/catalogs/{name}",
    "/api/v1/collections/{name}/sync",
    "/api/v1/conversations/{id}",
    "/api/v1/documents/{id}",
    "/api/v1/instructions",
    "/api/v1/language-model",
    "/api/v1/screen/switch",
    "/api/v1/secrets/{name}",
    "/api/v1/servers/{name}/tools/{tool}/expected-duration",
];

/// A route that replaces an object, and how a program adds an element to a list of that object.
struct Replacing {
    method: Method,
    route: &'static str,
    object: &'static str,
    /// The body for the object as it was read.
    add: fn(&Value, &str) -> Value,
}

fn with(list: &Value, element: impl Into<Value>) -> Value {
    let known = list.as_array().into_iter().flatten().cloned();
    known.chain([element.into()]).collect()
}

fn replacing() -> [Replacing; 8] {
    let case = |method, route, object, add| Replacing {
        method,
        route,
        object,
        add,
    };
    [
        case(
            Method::PATCH,
            "/api/v1/users/{name}",
            "/api/v1/users/dave",
            |user, new| json!({ "groups": with(&user["groups"], new) }),
        ),
        case(
            Method::POST,
            "/api/v1/groups",
            "/api/v1/groups/team",
            |group, new| json!({ "name": "team", "claims": with(&group["claims"], new) }),
        ),
        case(
            Method::POST,
            "/api/v1/access/rules",
            "/api/v1/access/rules/few",
            |rule, new| json!({ "name": "few", "effect": "deny", "callers": ["user:dave"], "servers": ["shop"], "tools": with(&rule["tools"], new) }),
        ),
        case(
            Method::PUT,
            "/api/v1/limits/{name}",
            "/api/v1/limits/budget",
            |limit, new| {
                let mut prices = limit["definition"]["prices"].clone();
                prices[format!("shop__{new}")] = json!(1);
                json!({ "cost": 5, "per": "day", "prices": prices })
            },
        ),
        case(
            Method::PUT,
            "/api/v1/guards/{name}",
            "/api/v1/guards/mail",
            |guard, new| json!({ "find": ["email"], "tools": with(&guard["definition"]["tools"], new) }),
        ),
        case(
            Method::PUT,
            "/api/v1/virtual/{name}",
            "/api/v1/virtual/desk",
            |desk, new| {
                let item = json!({ "server": "shop", "name": "read", "as": new });
                json!({ "items": with(&desk["definition"]["items"], item) })
            },
        ),
        case(
            Method::PATCH,
            "/api/v1/servers/{name}",
            "/api/v1/servers/shop",
            |server, new| json!({ "labels": with(&server["operation"]["labels"], new) }),
        ),
        case(
            Method::PATCH,
            "/api/v1/collections/{name}",
            "/api/v1/collections/notes",
            |_, new| json!({ "add_readers": [format!("group:{new}")] }),
        ),
    ]
}

impl Replacing {
    async fn write(&self, api: &Api, seen: &Answer, element: &str) -> Answer {
        let path = if self.method == Method::POST {
            self.route
        } else {
            self.object
        };
        let request = api
            .request(self.method.clone(), path)
            .header("if-match", &seen.headers["etag"]);
        Answer::of(request.json(&(self.add)(&seen.json(), element))).await
    }

    /// As the commands and the UI do it.
    async fn merge(&self, api: &Api, element: &str) {
        loop {
            let written = self.write(api, &api.get(self.object).await, element).await;
            if written.status != 412 {
                written.ok();
                return;
            }
        }
    }
}

const ELEMENTS: [&str; 6] = ["alder", "birch", "cedar", "hazel", "larch", "maple"];

async fn add_objects(node: &Node) {
    add_shop(node).await;
    for group in ELEMENTS.into_iter().chain(["team", "first"]) {
        node.api
            .post("/api/v1/groups", &json!({ "name": group }))
            .await
            .ok();
    }
    for line in [
        "user add dave",
        "access deny user:dave shop --name few --tool write",
        "limit set budget --cost 5/day --price shop__read=1",
        "guard set mail --find email --tool write",
        "virtual add desk --server shop",
    ] {
        printed(node, line).await;
    }
    node.api
        .post("/api/v1/collections", &json!({ "name": "notes" }))
        .await
        .ok();
}

#[test]
fn every_route_that_replaces_an_object_is_tested() {
    let tested = BTreeSet::from(replacing().map(|case| case.route));
    for rule in RULES
        .iter()
        .filter(|rule| ["PUT", "PATCH"].contains(&rule.method))
    {
        let is_known = tested.contains(rule.path) || SINGLE_VALUES.contains(&rule.path);
        assert!(
            is_known || rule.path.starts_with("/scim/"),
            "{} {}",
            rule.method,
            rule.path
        );
    }
}

#[tokio::test]
async fn overlapping_changes_at_two_nodes_all_hold() {
    let cluster = Cluster::start(2).await;
    let admin = &cluster.nodes[0].api;
    add_objects(&cluster.nodes[0]).await;
    let apis = [
        admin.clone(),
        cluster.nodes[1].api.with_key(Some(&cluster.nodes[0].key)),
    ];
    for case in replacing() {
        let stale = admin.get(case.object).await;
        case.write(&apis[1], &stale, "first").await.ok();
        case.write(admin, &stale, "alder").await.problem(412, "T1021");
        assert!(
            !admin.get(case.object).await.text.contains("alder"),
            "{}",
            case.route
        );

        let writers = ELEMENTS.iter().zip(apis.iter().cycle());
        join_all(writers.map(|(element, api)| case.merge(api, element))).await;
        assert_has(&admin.get(case.object).await.text, &ELEMENTS);
    }
}

#[tokio::test]
async fn commands_repeat_after_a_conflict() {
    let node = Node::start().await;
    add_objects(&node).await;
    let lines = [
        "group join alder dave",
        "group join birch dave",
        "limit set budget --price shop__write=2",
        "limit set budget --price shop__own=3",
        "limit set budget --each user",
        "guard set mail --server shop",
        "guard set mail --action refuse",
    ];
    join_all(lines.map(|line| printed(&node, line))).await;
    let read = async |path: &str| node.api.get(path).await.text;
    assert_has(&read("/api/v1/users/dave").await, &["alder", "birch"]);
    assert_has(
        &read("/api/v1/limits/budget").await,
        &["shop__read", "shop__write", "shop__own", r#""each":"user""#],
    );
    assert_has(&read("/api/v1/guards/mail").await, &["shop", "refuse", "write"]);
    let replaced = printed(&node, "access deny user:dave shop --name few --tool read").await;
    assert_has(
        &replaced,
        &[r#"tools: ["write"] -> ["read"]"#, "replaced access rule"],
    );
}

#[tokio::test]
async fn an_addition_replaces_nothing() {
    let node = Node::start().await;
    add_objects(&node).await;
    let add = async |method, path: &str, body: Value| {
        let request = node.api.request(method, path).header("if-none-match", "*");
        Answer::of(request.json(&body)).await
    };
    let list = |servers: [&str; 1]| json!({ "effect": "deny", "callers": ["user:dave"], "servers": ["*"], "except_servers": servers });
    add(Method::POST, "/api/v1/access/rules", list(["shop"]))
        .await
        .ok();
    add(Method::PUT, "/api/v1/secrets/token", json!({ "value": "one" }))
        .await
        .ok();
    let before = printed(&node, "export").await;
    for (method, path, body) in [
        (
            Method::POST,
            "/api/v1/groups",
            json!({ "name": "team", "audits": true }),
        ),
        (Method::POST, "/api/v1/access/rules", list(["desk"])),
        (
            Method::PUT,
            "/api/v1/limits/budget",
            json!({ "calls_at_once": 1 }),
        ),
        (Method::PUT, "/api/v1/guards/mail", json!({ "find": ["iban"] })),
        (
            Method::PUT,
            "/api/v1/virtual/desk",
            json!({ "title": "Desk", "items": [{ "server": "shop", "name": "*" }] }),
        ),
        (Method::PUT, "/api/v1/secrets/token", json!({ "value": "two" })),
    ] {
        add(method, path, body).await.problem(412, "T1021");
    }
    assert_eq!(printed(&node, "export").await, before);
    // A condition is never ignored.
    assert!(
        add(Method::POST, "/api/v1/servers/shop/restart", json!({}))
            .await
            .status
            >= 400
    );
}

#[tokio::test]
async fn a_group_with_its_members_and_servers_is_saved_whole_or_not_at_all() {
    let node = Node::start().await;
    add_shop(&node).await;
    add_user(&node, "ada", "user").await;
    let group = |members: [&str; 2]| json!({ "name": "team", "join": members, "only_servers": ["shop"] });
    let before = printed(&node, "export").await;
    assert_eq!(
        node.api
            .post("/api/v1/groups", &group(["ada", "bbo"]))
            .await
            .status,
        404
    );
    assert_eq!(printed(&node, "export").await, before);

    add_user(&node, "bob", "user").await;
    node.api.post("/api/v1/groups", &group(["ada", "bob"])).await.ok();
    let saved = node.api.get("/api/v1/groups/team").await.ok();
    assert_eq!(saved["named_members"], json!(["ada", "bob"]));
    assert_eq!(saved["only_servers"], json!(["shop"]));
    let lifting = json!({ "name": "team", "leave": ["bob"], "only_servers": null });
    node.api.post("/api/v1/groups", &lifting).await.ok();
    let saved = node.api.get("/api/v1/groups/team").await.ok();
    assert_eq!(
        json!([saved["named_members"], saved["only_servers"]]),
        json!([["ada"], null])
    );
}

#[tokio::test]
async fn two_users_can_both_ask_for_a_key_called_laptop() {
    let node = Node::start().await;
    let key = json!({ "name": "laptop", "role": "user" });
    let ada = add_user(&node, "ada", "user").await;
    let bob = add_user(&node, "bob", "user").await;
    assert_has(
        &ada.post("/api/v1/keys", &key).await.ok().to_string(),
        &[r#""laptop""#],
    );
    assert_has(
        &bob.post("/api/v1/keys", &key).await.ok().to_string(),
        &["laptop (bob)"],
    );
    assert_eq!(ada.post("/api/v1/keys", &key).await.status, 409);
}

#[tokio::test]
async fn a_new_server_is_saved_with_its_rule_or_not_at_all() {
    let options = NodeOptions::default().environment("TROUPE_CAPACITY_ACCESS_RULES_MAX", "2");
    let node = options.start().await;
    let ada = add_user(&node, "ada", "user").await;
    let command = json!({ "command": "python3", "args": [REACHING] });
    let shop = json!({ "name": "shop", "command": "python3", "args": [REACHING] });
    let before = printed(&node, "export").await;
    let mistyped = node
        .api
        .post("/api/v1/servers?share=user:ada,user:bbo", &shop)
        .await;
    assert_has(&mistyped.text, &["bbo"]);
    let three = json!({ "content": { "mcpServers": { "a": command, "b": command, "c": command } } });
    let too_many = node
        .api
        .post("/api/v1/servers/import?share=user:ada", &three)
        .await;
    assert_has(&too_many.text, &["limit of 2 access rules"]);
    assert_eq!(printed(&node, "export").await, before);

    node.api.post("/api/v1/servers?share=user:ada", &shop).await.ok();
    let one = json!({ "content": { "mcpServers": { "desk": command } } });
    node.api
        .post("/api/v1/servers/import?share=user:ada", &one)
        .await
        .ok();
    for server in ["shop", "desk"] {
        ada.get(&format!("/api/v1/servers/{server}/tools")).await.ok();
    }
}
