#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use serde_json::json;
use troupe_protocol::server::{ImportFormat, ImportSource, Operation, ServerJson, Transport};
use troupe_protocol::time::Timestamp;

use super::*;
use crate::import;
use crate::state::{Registration, RegistryState};

fn view_of(servers: &[(&str, &str, &[&str])]) -> RegistryView {
    let mut state = RegistryState::default();
    for (name, description, labels) in servers {
        let name = ServerName::new(name).unwrap();
        let new = Registration {
            manifest: ServerJson {
                name: format!("local/{name}"),
                title: Some(format!("The {name}")),
                description: (*description).to_owned(),
                version: "1.0.0".into(),
                ..ServerJson::default()
            },
            operation: Operation {
                enabled: true,
                transport: Some(Transport::StreamableHttp {
                    url: "https://h/".into(),
                    headers: BTreeMap::new(),
                }),
                labels: labels.iter().map(|label| (*label).to_owned()).collect(),
                ..Operation::default()
            },
            name,
        };
        state.apply(state.register(new, Timestamp::from_unix_ms(0)).unwrap());
    }
    RegistryView::new(&state, &RegistryView::default())
}

fn health(reports: &[(&str, HealthStatus, Option<f64>)]) -> HealthByServer {
    let report = |status, latency_ms| HealthReport {
        status,
        latency_ms,
        ..HealthReport::default()
    };
    let named = |(name, status, latency): &(&str, HealthStatus, Option<f64>)| {
        (
            ServerName::new(name).unwrap(),
            Arc::new(report(*status, *latency)),
        )
    };
    reports.iter().map(named).collect()
}

fn query(value: serde_json::Value) -> ServerQuery {
    serde_json::from_value(value).unwrap()
}

fn names(page: &ServerPage) -> Vec<&str> {
    page.items.iter().map(|item| item.name.as_str()).collect()
}

#[test]
fn a_search_finds_words_anywhere_and_puts_names_first() {
    let view = view_of(&[
        ("clock", "What time it is in any zone", &["utility"]),
        ("time", "Zones", &[]),
        ("timer", "Wakes you", &[]),
        ("overtime", "Hours", &["Work"]),
        ("git", "Repositories", &["code"]),
    ]);
    let mut health = health(&[]);
    let found = |text: &str, health: &HealthByServer| -> Vec<String> {
        let page = view
            .list(&query(json!({"search": text})), health, Audience::Others)
            .unwrap();
        names(&page).into_iter().map(str::to_owned).collect()
    };
    assert_eq!(found("time", &health), ["time", "timer", "overtime", "clock"]);
    assert_eq!(found("  TIME zone ", &health), ["clock", "time"]);
    assert_eq!(found("work", &health), ["overtime"]);
    assert_eq!(found("nothing", &health), [""; 0]);
    // The tools that a server listed are searched too.
    let report = HealthReport {
        tool_names: "git_log\ngit_diff".into(),
        ..HealthReport::default()
    };
    health.insert(ServerName::new("git").unwrap(), Arc::new(report));
    assert_eq!(found("git_diff", &health), ["git"]);
    let hidden = view.list_shown(
        &query(json!({"search": "git_diff"})),
        &health,
        &BTreeSet::new(),
        Audience::Others,
        |_| true,
        |_| false,
    );
    assert!(hidden.unwrap().items.is_empty(), "not if some are hidden");
}

#[test]
fn lists_are_filtered_sorted_and_paged() {
    let view = view_of(&[("a", "x", &[]), ("b", "x", &[]), ("c", "x", &[]), ("d", "x", &[])]);
    let health = health(&[
        ("a", HealthStatus::Online, Some(9.0)),
        ("b", HealthStatus::Offline, None),
        ("c", HealthStatus::Online, Some(3.0)),
    ]);
    let list = |value| view.list(&query(value), &health, Audience::Others).unwrap();
    assert_eq!(names(&list(json!({"status": "online"}))), ["a", "c"]);
    assert_eq!(
        names(&list(json!({"status": "testing"}))),
        ["d"],
        "enabled, and nothing is known of it yet"
    );
    assert_eq!(names(&list(json!({"sort": "latency"}))), ["c", "a", "b", "d"]);
    assert_eq!(names(&list(json!({"sort": "-latency"}))), ["a", "c", "b", "d"]);
    assert_eq!(names(&list(json!({"sort": "status"}))), ["b", "d", "a", "c"]);
    let by_status = query(json!({"sort": "status"}));
    let failing = BTreeSet::from(["c".to_owned()]);
    let judged = view.list_shown(
        &by_status,
        &health,
        &failing,
        Audience::Others,
        |_| true,
        |_| true,
    );
    assert_eq!(names(&judged.unwrap()), ["b", "c", "d", "a"]);
    // The filter finds a failing server beyond the first page, and leaves out one that is offline.
    let failing = BTreeSet::from(["b".to_owned(), "c".to_owned()]);
    let only_failing = query(json!({"failing": true, "limit": 1}));
    let page = view.list_shown(
        &only_failing,
        &health,
        &failing,
        Audience::Others,
        |_| true,
        |_| true,
    );
    let page = page.unwrap();
    assert_eq!((names(&page), page.total), (vec!["c"], 1));
    assert_eq!(names(&list(json!({"sort": "-name"}))), ["d", "c", "b", "a"]);

    let first = list(json!({"limit": 3}));
    assert_eq!((names(&first), first.total), (vec!["a", "b", "c"], 4));
    let second = list(json!({"limit": 3, "cursor": first.next_cursor}));
    assert_eq!((names(&second), second.next_cursor.is_none()), (vec!["d"], true));
    // The next page begins after the last server of the one before, wherever that is by then.
    let smaller = view_of(&[("c", "x", &[]), ("d", "x", &[])]);
    let page = smaller
        .list(
            &query(json!({"limit": 3, "cursor": first.next_cursor})),
            &health,
            Audience::Others,
        )
        .unwrap();
    assert_eq!(names(&page), ["d"]);

    let counts = view.status_counts(&health);
    assert_eq!(
        (counts.total, counts.online, counts.offline, counts.testing),
        (4, 2, 1, 1)
    );
}

#[test]
fn bad_parameters_are_named() {
    let view = view_of(&[("a", "x", &[])]);
    for (value, parameter) in [
        (json!({"limit": 0}), "limit"),
        (json!({"limit": 501}), "limit"),
        (json!({"cursor": "?"}), "cursor"),
        (json!({"cursor": "YWJj"}), "cursor"),
        (json!({"search": "x".repeat(201)}), "search"),
    ] {
        let error = view
            .list(&query(value), &HealthByServer::new(), Audience::Others)
            .unwrap_err()
            .to_string();
        assert!(error.starts_with(&format!("`{parameter}` ")), "{error}");
    }
    assert!(serde_json::from_value::<ServerQuery>(json!({"sort": "colour"})).is_err());
}

#[test]
fn a_search_of_the_whole_catalogue_finds_the_same_in_every_order() {
    let content = import::tests::catalogue();
    let source = ImportSource {
        format: Some(ImportFormat::Catalog),
        content,
        ..ImportSource::default()
    };
    let read = import::read(&source, &import::ImportContext::default()).unwrap();
    let mut state = RegistryState::default();
    state.apply(
        import::plan(
            &state,
            read,
            "test",
            Timestamp::from_unix_ms(0),
            &import::tests::Vault::default(),
        )
        .change,
    );
    let view = RegistryView::new(&state, &RegistryView::default());
    let health = HealthByServer::new();
    let searches = [
        "weather",
        "github issues",
        "a",
        "time",
        "search web",
        "postgres",
        "zzzz",
        "e",
        "mysql query",
        "image",
    ];
    let sorts = [
        None,
        Some("name"),
        Some("-title"),
        Some("status"),
        Some("-last_active"),
    ];
    for search in searches {
        let totals = sorts.map(|sort| {
            let query = query(json!({"search": search, "sort": sort}));
            let page = view.list(&query, &health, Audience::Others).unwrap();
            assert!(page.items.len() <= 50);
            page.total
        });
        assert_eq!(totals, [totals[0]; 5], "{search}");
        assert_eq!(totals[0] == 0, search == "zzzz", "{search}");
    }
}

#[test]
fn an_error_is_listed_while_it_lasts() {
    let view = view_of(&[("time", "", &[]), ("git", "", &[])]);
    let failed = |status, failures_in_a_row| {
        Arc::new(HealthReport {
            status,
            failures_in_a_row,
            last_error: Some("killed".to_owned()),
            ..HealthReport::default()
        })
    };
    let health = HealthByServer::from([
        (ServerName::new("time").unwrap(), failed(HealthStatus::Online, 0)),
        (ServerName::new("git").unwrap(), failed(HealthStatus::Offline, 3)),
    ]);
    let error_of = |name| {
        let summary = view.summary(name, &health, Audience::Administrators);
        summary.unwrap().last_error
    };
    assert_eq!(
        (error_of("time"), error_of("git")),
        (None, Some("killed".to_owned()))
    );
    assert_eq!(view.offline(&health), [ServerName::new("git").unwrap()]);
}
