//! The tools of all available servers: list and search.

use std::{sync::Arc, time::Duration};

use axum::{Json, extract::State};
use http::StatusCode;
use serde::Deserialize;
use troupe_edge::{ApiError, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    access::Role,
    api::{Page, ToolListing},
    error::Code,
    routing::{ToolMatch, ToolOutcomes},
    server::ServerSummary,
};
use troupe_runtime::Deadline;
use troupe_tools::document::ToolDocument;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

const FIND_TIMEOUT: Duration = Duration::from_secs(5);
const FOUND_DEFAULT: usize = 10;
const FOUND_MAX: usize = 100;
const QUERY_BYTES_MAX: usize = 8 * 1024;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_tools))
        .routes(routes!(find_tools))
        .routes(routes!(list_outcomes, reset_outcomes))
}

/// Which tools to list.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ToolQuery {
    /// Words that must occur in the server, name, title or description.
    search: Option<String>,
    /// List only tools of this server.
    server: Option<String>,
    /// Maximum number of items, 1 to 500.
    limit: Option<u32>,
    /// `next_cursor` of the previous page.
    cursor: Option<String>,
}

/// Lists the tools of all available servers.
#[utoipa::path(
    get, path = "/api/v1/tools", tag = "tools", params(ToolQuery),
    responses((status = 200, body = Page<ToolListing>))
)]
async fn list_tools(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<ToolQuery>,
) -> Json<Page<ToolListing>> {
    let words: Vec<String> = query
        .search
        .unwrap_or_default()
        .split_whitespace()
        .map(str::to_lowercase)
        .collect();
    let router = state.viewer(&caller.principal).router().await;
    let mut tools = router.tools(&caller.principal);
    tools.retain(|tool| {
        let of_server = query
            .server
            .as_deref()
            .is_none_or(|server| *tool.server == *server);
        of_server && words.iter().all(|word| mentions(tool, word))
    });
    let page = Page::slice(tools.iter().map(listing), query.cursor.as_deref(), query.limit);
    Json(page)
}

fn mentions(tool: &ToolDocument, word: &str) -> bool {
    let texts = [
        &*tool.server,
        &tool.name,
        tool.title.as_deref().unwrap_or_default(),
        &tool.description,
    ];
    texts.iter().any(|text| text.to_lowercase().contains(word))
}

fn listing(tool: &Arc<ToolDocument>) -> ToolListing {
    ToolListing {
        server: tool.server.to_string(),
        tool: tool.name.clone(),
        title: tool.title.clone(),
        description: tool.description.clone(),
        input_schema: tool.input_schema.read(),
    }
}

/// Counts only the tools that the caller may use, where access rules or the scope of the key deny some.
pub fn count_permitted(state: &ApiState, caller: &Caller, servers: &mut [ServerSummary]) {
    let policy = state.access.policy();
    let principal = &caller.principal;
    if principal.may(Role::Admin) {
        return;
    }
    let owned = state.delegation(principal).owns;
    let is_restricted = |server: &ServerSummary| {
        !policy.shows_all_tools(principal, server.name.as_str())
            && !owned.iter().any(|name| name == server.name.as_str())
    };
    if !servers.iter().any(is_restricted) {
        return;
    }
    let counts = state.router.tools_counts(principal);
    for server in servers.iter_mut().filter(|server| is_restricted(server)) {
        server.tools_count = counts.get(server.name.as_str()).copied();
    }
}

/// The search query.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct FindQuery {
    /// Task in plain words, such as `close an issue`.
    q: String,
    /// Maximum number of items, 1 to 100.
    limit: Option<usize>,
}

/// Finds the tools that match a question best.
#[utoipa::path(
    get, path = "/api/v1/tools/search", tag = "tools", params(FindQuery),
    responses((status = 200, body = Page<ToolMatch>))
)]
async fn find_tools(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<FindQuery>,
) -> ApiResult<Json<Page<ToolMatch>>> {
    if query.q.len() > QUERY_BYTES_MAX {
        let detail = format!(
            "the query parameter `q` has {} bytes; the limit is {QUERY_BYTES_MAX}",
            query.q.len()
        );
        return Err(ApiError::new(Code::InvalidField, detail));
    }
    let limit = query.limit.unwrap_or(FOUND_DEFAULT).clamp(1, FOUND_MAX);
    let router = state.viewer(&caller.principal).router().await;
    let found = router
        .find_tools(&query.q, &caller.principal, limit, Deadline::within(FIND_TIMEOUT))
        .await;
    Ok(Json(Page::whole(found)))
}

/// Filter for success rates.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct OutcomesQuery {
    /// Only this server. Default: all servers.
    server: Option<String>,
    /// Only this tool. Default: all tools.
    tool: Option<String>,
}

/// Returns the success rates of tools that the router chose. Of two tools that match about equally well, the router
/// prefers the one with the better rate.
#[utoipa::path(
    get, path = "/api/v1/tools/outcomes", tag = "tools", params(OutcomesQuery),
    responses((status = 200, body = Page<ToolOutcomes>))
)]
async fn list_outcomes(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<OutcomesQuery>,
) -> Json<Page<ToolOutcomes>> {
    let OutcomesQuery { server, tool } = query;
    let mut outcomes = state.outcomes.list_stored().await;
    outcomes.retain(|known| {
        server.as_ref().is_none_or(|server| known.server == *server)
            && tool.as_ref().is_none_or(|tool| known.tool == *tool)
    });
    Json(Page::whole(outcomes))
}

/// Resets the success rates of tools.
#[utoipa::path(
    delete, path = "/api/v1/tools/outcomes", tag = "tools", params(OutcomesQuery),
    responses((status = 204, description = "reset"))
)]
async fn reset_outcomes(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<OutcomesQuery>,
) -> ApiResult<StatusCode> {
    let OutcomesQuery { server, tool } = query;
    let [of_server, of_tool] = [&server, &tool].map(|name| name.as_deref().unwrap_or("*"));
    let audited = state.auditing(&caller, "outcomes.reset", &format!("{of_server}/{of_tool}"));
    let reset = state.outcomes.reset(server.as_deref(), tool.as_deref()).await;
    audited.ended(&reset);
    reset?;
    Ok(StatusCode::NO_CONTENT)
}
