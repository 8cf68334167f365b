//! `routes.md`, from the access rules of the routes and the OpenAPI document.

use std::fmt::Write as _;

use serde_json::Value;
use troupe_edge::rules::{RULES, RouteAccess, RouteRule};
use troupe_edge_api::rest::openapi;
use troupe_protocol::access::Role;

use super::{cell, compare_or_write, inline};

const INTRODUCTION: &str = "\
# Routes

Every HTTP route of a node, under the lowest role that may use it. `/api/openapi.json` on a node describes the requests and responses of
the routes below `/api/v1`.
";

/// The purposes of routes outside of the OpenAPI document, by the beginning of their paths. The first match applies.
const PURPOSES: [(&str, &str); 12] = [
    ("/mcp", "MCP"),
    ("/v1/completions", "Always refuses; use `/v1/chat/completions`"),
    ("/v1/", "OpenAI API"),
    ("/v0.1/publish", "Always refuses; use `POST /api/v1/servers`"),
    ("/v0.1/", "MCP registry API, read-only"),
    ("/metrics", "Prometheus metrics"),
    ("/errors", "Error reference"),
    ("/.well-known/", "OAuth metadata"),
    ("/oauth/", "Sign-in of MCP clients with OAuth"),
    ("/scim/", "SCIM 2.0"),
    ("/healthz", "Whether the node is alive"),
    ("/readyz", "Whether the node accepts requests"),
];

/// What a route does: the first sentence of its summary in the OpenAPI document, or the purpose of all paths like it.
fn purpose(rule: &RouteRule, document: &Value) -> String {
    let operation = &document["paths"][rule.path][rule.method.to_lowercase()];
    if let Some(summary) = operation["summary"].as_str() {
        let summary = cell(summary);
        let first = summary.split(". ").next().unwrap_or_default();
        return first.trim_end_matches('.').to_owned();
    }
    let Some((_, purpose)) = PURPOSES.iter().find(|(prefix, _)| rule.path.starts_with(prefix)) else {
        panic!(
            "{} {} needs a summary, or an entry in PURPOSES",
            rule.method, rule.path
        );
    };
    (*purpose).to_owned()
}

fn tables(document: &Value) -> String {
    let sections = [
        ("Without a key", None),
        ("Role `user`", Some(Role::User)),
        ("Role `operator`", Some(Role::Operator)),
        ("Role `admin`", Some(Role::Admin)),
    ];
    let mut text = String::new();
    for (title, wanted) in sections {
        let _ = write!(text, "\n## {title}\n\n| Route | Purpose |\n|---|---|\n");
        for rule in RULES {
            let also = match rule.access {
                RouteAccess::Delegated(_, delegates) => format!("; also for {}", delegates.describe()),
                _ => String::new(),
            };
            let (role, note) = match rule.access {
                RouteAccess::Public => (None, ""),
                RouteAccess::Role(role) | RouteAccess::Delegated(role, _) => (Some(role), ""),
                RouteAccess::Open => (Some(Role::User), "; with `--open` without a key"),
                RouteAccess::Registry => (
                    Some(Role::User),
                    "; with `--open` or `edge.registry_public` without a key",
                ),
            };
            if role == wanted {
                let method = if rule.method == "*" { "any" } else { rule.method };
                let purpose = purpose(rule, document);
                let _ = writeln!(text, "| {method} `{}` | {purpose}{note}{also} |", rule.path);
            }
        }
    }
    text
}

#[test]
fn the_page_lists_every_route_with_its_role() {
    let document = serde_json::to_value(openapi::document()).unwrap();
    let mut page = format!("{INTRODUCTION}\n## Conventions\n");
    for paragraph in document["info"]["description"].as_str().unwrap().split("\n\n") {
        let _ = write!(page, "\n{}\n", inline(paragraph));
    }
    page.push_str(&tables(&document));
    compare_or_write(
        "routes.md",
        "node/edge/core/src/rules.rs and the OpenAPI document",
        &page,
    );
}

#[test]
fn operations_name_the_role_they_require() {
    let document = serde_json::to_value(openapi::document()).unwrap();
    let role = |path: &str, method: &str| document["paths"][path][method]["x-required-role"].clone();
    assert_eq!(role("/api/v1/servers", "get"), "user");
    assert_eq!(role("/api/v1/servers/{name}/log", "get"), "operator");
    assert_eq!(role("/api/v1/servers", "post"), "admin");
    assert_eq!(role("/api/v1/login", "post"), Value::Null);
    let described = document["paths"]["/api/v1/servers"]["post"]["description"].to_string();
    assert!(described.contains("Requires the role `admin`."), "{described}");
}
