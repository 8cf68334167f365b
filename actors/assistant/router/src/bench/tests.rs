#![allow(clippy::unwrap_used)]

use super::*;

fn measured(catalog: &str, queries: &str) -> RoutingReport {
    let queries: Vec<QueryLine> = parse_lines(queries).unwrap();
    run(parse_lines(catalog).unwrap(), &queries, None).unwrap()
}

const CATALOG: &str = r#"
    {"server":"time","tool":"now","description":"current time"}
    {"server":"time","tool":"convert","description":"convert time between zones"}
    {"server":"git","tool":"log","description":"commits over time"}"#;

#[test]
fn servers_and_tools_are_judged_by_what_a_query_names() {
    let report = measured(
        CATALOG,
        r#"{"id":"a","query":"commits","servers":["git","svn"]}
           {"id":"b","query":"convert time","tool":"convert"}
           {"id":3,"query":"current time","server":"time","tool":"convert"}
           {"id":"d","query":"current time","server":"mail"}"#,
    );
    assert_eq!((report.servers, report.tools, report.queries), (2, 3, 4));
    let server = report.server.unwrap();
    assert_eq!((server.queries, server.answerable), (3, 2));
    assert!((server.of_all.hit_at_1 - 2.0 / 3.0).abs() < 1e-9);
    assert!((server.of_answerable.hit_at_1 - 1.0).abs() < 1e-9);
    let tool = report.tool.unwrap();
    assert_eq!((tool.queries, tool.answerable), (2, 2));
    assert!((tool.of_all.hit_at_1 - 0.5).abs() < 1e-9 && (tool.of_all.hit_at_3 - 1.0).abs() < 1e-9);
    let misses: Vec<_> = report
        .misses
        .iter()
        .map(|miss| (miss.id.as_str(), miss.wanted.as_str(), miss.rank))
        .collect();
    assert_eq!(misses, [("3", "time/convert", Some(2)), ("d", "mail", None)]);
}

#[test]
fn a_line_may_be_a_tool_a_server_without_tools_or_a_server_with_tools() {
    let report = measured(
        r#"{"server":"mail","description":"letters and inboxes"}
           {"server":"maps","server_description":"streets and routes"}
           {"server":"git","description":"source code","tools":[{"name":"log","description":"commits"},{"name":"diff"}]}"#,
        r#"{"id":"a","query":"my inboxes","server":"mail"}
           {"id":"b","query":"routes","server":"maps"}
           {"id":"c","query":"commits","server":"git","tool":"log"}"#,
    );
    assert_eq!((report.servers, report.tools), (3, 4));
    assert!(report.misses.is_empty(), "{:?}", report.misses);
}

#[test]
fn a_line_that_cannot_be_used_is_named() {
    let error = |text: &str| parse_lines::<QueryLine>(text).unwrap_err().to_string();
    let good = r#"{"id":"a","query":"b","tool":"c"}"#;
    assert!(error(&format!("{good}\nnonsense")).starts_with("line 2:"));
    let nothing_named = error(&format!("{good}\n\n{{\"id\":\"x\",\"query\":\"b\"}}"));
    assert!(
        nothing_named.starts_with("line 3: query x has no expected answer"),
        "{nothing_named}"
    );
    let empty = error(r#"{"id":"x","query":" ","tool":"c"}"#);
    assert!(empty.contains("the text of query x is empty"), "{empty}");
    let no_server = parse_lines::<CatalogLine>(r#"{"tool":"x"}"#).unwrap_err();
    assert!(no_server.to_string().contains("missing field `server`"));
    let queries: Vec<QueryLine> = parse_lines(good).unwrap();
    assert!(matches!(
        run(Vec::new(), &queries, None),
        Err(BenchError::NoTools)
    ));
    let catalog = parse_lines(CATALOG).unwrap();
    assert!(matches!(run(catalog, &[], None), Err(BenchError::NoQueries)));
}
