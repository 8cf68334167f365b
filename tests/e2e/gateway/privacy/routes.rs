//! Reads the routes in `routes.txt`, which must name every route of the node's OpenAPI document.

use reqwest::Method;
use serde_json::Value;
use troupe_tests::{Answer, Node};

use super::{ARGUMENT, Leaks, RESOURCE, Things, text};

const ROUTES: &str = include_str!("routes.txt");

/// The lines of the table: treatment, method, path and the rest.
pub fn table() -> impl Iterator<Item = [&'static str; 4]> {
    let lines = ROUTES
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| {
        let mut words = line.splitn(4, ' ');
        [(); 4].map(|()| words.next().unwrap_or_default())
    })
}

/// Fails with the lines that the table lacks.
pub async fn assert_covered(node: &Node) {
    let document = node.api.get("/api/openapi.json").await.ok();
    let mut missing = String::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for method in operations.as_object().unwrap().keys() {
            let method = method.to_uppercase();
            if !table().any(|line| line[1] == method && line[2] == *path) {
                missing += &format!("read {method} {path}\n");
            }
        }
    }
    assert!(missing.is_empty(), "add to privacy/routes.txt:\n{missing}");
}

/// The values for the first parameter of a path, by the segment before it.
async fn values_after(segment: &str, node: &Node, things: &Things) -> Vec<String> {
    let all = async |path: &str, field: &str| -> Vec<String> {
        let page = node.api.get(path).await.ok();
        let plain = |item: &Value| item[field].to_string().replace('"', "");
        page["items"].as_array().unwrap().iter().map(plain).collect()
    };
    let one = match segment {
        "servers" | "accounts" => "mail",
        "virtual" => "desk",
        "users" => "ada",
        "conversations" => &things.conversation,
        "collections" => "personal",
        "documents" => &things.document,
        "responses" => &things.response,
        "approvals" => return all("/api/v1/approvals", "id").await,
        // The audit log would repeat a filter for the address.
        "call-records" => {
            return all(
                "/api/v1/call-records?method=resources/read&outcome=answered",
                "id",
            )
            .await;
        }
        "traces" => return things.traces.clone(),
        "actors" => {
            let name = text(&node.api.get("/api/v1/status").await.ok()["node_name"]);
            return all(&format!("/api/v1/actors?node={name}"), "id").await;
        }
        _ => panic!("name a value for the parameter after /{segment}/"),
    };
    vec![one.to_owned()]
}

/// Reads all routes with this key.
pub async fn read_all(node: &Node, key: &str, things: &Things, who: &str, leaks: &mut Leaks) {
    let api = node.api.with_key(Some(key));
    for [treatment, method, route, rest] in table().filter(|line| line[0] != "skip") {
        let paths = match route.split_once("/{") {
            Some((before, after)) => {
                let values = values_after(before.rsplit('/').next().unwrap(), node, things).await;
                let after = after.split_once('}').unwrap().1;
                values
                    .iter()
                    .map(|value| format!("{before}/{value}{after}"))
                    .collect()
            }
            None => vec![route.to_owned()],
        };
        let mut successes = 0;
        for path in paths {
            let method: Method = method.parse().unwrap();
            let request = match serde_json::from_str::<Value>(rest) {
                Ok(body) => api.request(method, &path).json(&body),
                Err(_) => api.request(method, &format!("{path}{rest}")),
            };
            let mut answer = Answer::of(request).await;
            successes += usize::from(answer.status < 300);
            let for_administrators = match treatment {
                "record" => Some(RESOURCE),
                "approval" => Some(ARGUMENT),
                _ => None,
            };
            if let Some(shown) = for_administrators
                && who.starts_with("admin")
            {
                assert!(answer.text.contains(shown), "{answer:?}");
                answer.text = answer.text.replace(shown, "");
            }
            leaks.search(&format!("{who}, {path}"), &answer.text);
        }
        let is_as_listed = match treatment {
            "refused" => successes == 0,
            _ => successes > 0 || !who.starts_with("admin"),
        };
        if !is_as_listed {
            leaks
                .0
                .push(format!("{who}: {method} {route} is not `{treatment}`"));
        }
    }
}
