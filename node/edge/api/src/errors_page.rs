//! The error reference: `/errors/T1001` for one code, `/errors` for all.

use std::fmt::Write;

use axum::response::{Html, IntoResponse, Response};
use http::{HeaderMap, header};
use troupe_edge::extract::ApiPath;
use troupe_edge::problem::ApiError;
use troupe_protocol::error::{Code, CodeEntry};

use crate::html;

/// One code: what it means and what to do. A page for browsers, text for others.
pub async fn error_page(ApiPath(code): ApiPath<String>, headers: HeaderMap) -> Response {
    let Ok(code) = code.parse::<Code>() else {
        return ApiError::not_found(&format!("/errors/{code}")).into_response();
    };
    let entry = code.entry();
    if !html::is_accepted(&headers) {
        return section(entry).into_response();
    }
    // The texts need no escaping: they are part of the program.
    let body = format!(
        "<p>HTTP status {}</p><h2>What it means</h2><p>{}</p><h2>What to do</h2><p>{}</p>\
         <p><a href=\"../#/manual/reference/errors?heading={}\">Open this code in the manual</a></p>",
        entry.http_status,
        entry.meaning,
        entry.action,
        code.to_string().to_lowercase(),
    );
    Html(html::page(&format!("{code}: {}", entry.title), &body)).into_response()
}

pub async fn error_reference() -> impl IntoResponse {
    (
        [(header::CONTENT_TYPE, "text/markdown; charset=utf-8")],
        reference(),
    )
}

/// The whole reference as Markdown. `docs/reference/errors.md` is made from it, with other headings.
fn reference() -> String {
    let mut text = "# Error codes\n\n\
        Every error that Troupe reports has a stable code. It appears as `code` in problem documents\n\
        (`application/problem+json`, RFC 9457) and logs, and before the message on the command line. A code never\n\
        changes its meaning. Each node serves the explanation of a code at `/errors/CODE`.\n\n\
        This page is generated from `protocol/src/error.rs`; a test compares the two.\n"
        .to_owned();
    for (first_digit, family) in FAMILIES {
        let _ = write!(text, "\n## {family}\n");
        for entry in Code::TABLE
            .iter()
            .filter(|entry| entry.code as u16 / 1000 == *first_digit)
        {
            let _ = write!(text, "\n{}", section(entry));
        }
    }
    text
}

const FAMILIES: &[(u16, &str)] = &[
    (1, "T1…: requests"),
    (2, "T2…: registry"),
    (3, "T3…: MCP servers and calls"),
    (4, "T4…: keys, roles, secrets"),
    (5, "T5…: routing and conversations"),
    (6, "T6…: storage and settings"),
    (7, "T7…: actors"),
    (8, "T8…: cluster"),
    (9, "T9…: models, speech and images"),
];

fn section(entry: &CodeEntry) -> String {
    format!(
        "### {} {} (HTTP {})\n\n{}\n\nWhat to do: {}\n",
        entry.code, entry.title, entry.http_status, entry.meaning, entry.action
    )
}
