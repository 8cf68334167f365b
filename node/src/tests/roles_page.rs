//! The table of routes in `docs/access.md`, made from the rules that are enforced.

use std::fmt::Write as _;

use troupe_edge::rules::{Access, RULES, Rule};
use troupe_edge_api::rest::openapi;
use troupe_protocol::access::Role;

use super::*;

const MARK: &str = "<!-- generated from node/edge/core/src/rules.rs: TROUPE_TEST_WRITE=1 cargo test -p troupe roles_page -->\n";

/// What a route does: the first sentence of its summary in the OpenAPI document, or the purpose of all paths like it.
fn purpose(rule: &Rule, document: &Value) -> String {
    let operation = &document["paths"][rule.path][rule.method.to_lowercase()];
    if let Some(summary) = operation["summary"].as_str() {
        let summary = summary.replace('\n', " ").replace('|', "\\|");
        let first = summary.split(". ").next().unwrap_or_default();
        return first.trim_end_matches('.').to_owned();
    }
    let families = [
        ("/mcp", "MCP"),
        ("/v1/", "OpenAI API"),
        ("/v0.1/", "MCP registry API"),
        ("/metrics", "Prometheus metrics"),
        ("/errors", "Error reference"),
        ("/.well-known/", "OAuth metadata"),
        ("/", "Health"),
    ];
    let family = families.iter().find(|(prefix, _)| rule.path.starts_with(prefix));
    family.map_or("", |(_, purpose)| purpose).to_owned()
}

fn table() -> String {
    let document = serde_json::to_value(openapi::document()).unwrap();
    let sections = [
        ("Without a key", None),
        ("`user`", Some(Role::User)),
        ("`operator`", Some(Role::Operator)),
        ("`admin`", Some(Role::Admin)),
    ];
    let mut text = String::new();
    for (title, wanted) in sections {
        let _ = write!(text, "\n### {title}\n\n| Route | Purpose |\n|---|---|\n");
        for rule in RULES {
            let also = match rule.access {
                Access::Delegated(_, delegates) => format!("; also for {}", delegates.in_words()),
                _ => String::new(),
            };
            let (role, note) = match rule.access {
                Access::Public => (None, ""),
                Access::Role(role) | Access::Delegated(role, _) => (Some(role), ""),
                Access::Open => (Some(Role::User), "; with `--open` without a key"),
                Access::Registry => (
                    Some(Role::User),
                    "; with `--open` or `edge.registry_public` without a key",
                ),
            };
            if role == wanted {
                let method = if rule.method == "*" { "any" } else { rule.method };
                let purpose = purpose(rule, &document);
                let _ = writeln!(text, "| {method} `{}` | {purpose}{note}{also} |", rule.path);
            }
        }
    }
    text
}

/// `TROUPE_TEST_WRITE=1 cargo test -p troupe roles_page` writes the table.
#[test]
fn the_page_lists_every_route_with_its_role() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/access.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (prose, listed) = page.split_once(MARK).unwrap();
    let table = table();
    if std::env::var_os("TROUPE_TEST_WRITE").is_some() {
        std::fs::write(path, format!("{prose}{MARK}{table}")).unwrap();
        return;
    }
    assert!(
        listed == table,
        "docs/access.md differs from node/edge/core/src/rules.rs"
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
