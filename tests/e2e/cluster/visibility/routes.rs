//! Each route that may change something is tested, or listed in `exempt.txt`.
//!
//! The routes are those of the node's access table, because the OpenAPI document lacks SCIM and OAuth.

use std::collections::BTreeSet;

use troupe_edge::rules::RULES;

const EXEMPT: &str = include_str!("exempt.txt");

/// The method and the path pattern of each route. The method `*` stands for all.
fn all_routes() -> impl Iterator<Item = (&'static str, &'static str)> {
    RULES.iter().map(|rule| (rule.method, rule.path))
}

fn matches_pattern(path: &str, pattern: &str) -> bool {
    let mut segments = path.split('/').zip(pattern.split('/'));
    path.split('/').count() == pattern.split('/').count()
        && segments.all(|(given, wanted)| given == wanted || wanted.starts_with('{'))
}

/// The route that serves a request, such as `DELETE /api/v1/keys/{id}`.
pub fn find_route(method: &str, path_and_query: &str) -> String {
    let path = path_and_query.split('?').next().unwrap();
    let found = all_routes()
        .filter(|&(allowed, pattern)| (allowed == method || allowed == "*") && matches_pattern(path, pattern))
        .min_by_key(|&(_, pattern)| pattern.matches('{').count());
    let (_, pattern) = found.unwrap_or_else(|| panic!("no route serves {method} {path}"));
    format!("{method} {pattern}")
}

pub fn assert_covered(tested: &BTreeSet<String>) {
    let untested: BTreeSet<String> = all_routes()
        .filter(|&(method, _)| method != "GET")
        .map(|(method, pattern)| format!("{method} {pattern}"))
        .filter(|route| !tested.contains(route))
        .collect();
    let mut exempt = BTreeSet::new();
    for line in EXEMPT
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (route, _) = line
            .split_once(": ")
            .unwrap_or_else(|| panic!("{line} has no reason"));
        exempt.insert(route.to_owned());
    }
    let missing = Vec::from_iter(untested.difference(&exempt));
    assert!(
        missing.is_empty(),
        "test these routes, or add them to visibility/exempt.txt: {missing:#?}"
    );
    let outdated = Vec::from_iter(exempt.difference(&untested));
    assert!(
        outdated.is_empty(),
        "remove from visibility/exempt.txt: {outdated:#?}"
    );
}
