//! Tools, resources and prompts of servers, and calls to them.

use std::{collections::BTreeMap, time::Duration};

use axum::{Json, extract::State};
use serde::{Deserialize, Serialize};
use serde_json::{json, value::RawValue};
use tokio::time::Instant;
use troupe_calls::{ClientRequest, GatewayResponse, McpClient, McpEndpoint};
use troupe_connections::upstream::{CallOptions, OnBehalfOf, UpstreamHandle};
use troupe_edge::extract::OptionalJson;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_policy::{CallContext, CallSource};
use troupe_protocol::content_reference;
use troupe_protocol::{
    api::{CallToolRequest, CallToolResponse, GetPromptRequest, Page, ReadResourceRequest},
    error::Code,
    jsonrpc::{ErrorObject, RawReply},
    mcp::{Descriptor, Era, ListKind, method, names},
    server::{Audience, ServerName, name::BUILTIN_SERVER},
    time::Timestamp,
    upstream::LogLine,
};
use troupe_runtime::Deadline;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{resolve_server_name, shown};
use crate::everywhere::{RequestScope, as_it_is, log_lines};
use crate::state::ApiState;

/// Timeout for a list of a server, including its start.
const LIST_TIMEOUT: Duration = Duration::from_secs(60);

/// Requests to servers, which have timeouts of their own.
pub const CALL_PATHS: [&str; 3] = [
    "/api/v1/servers/{name}/tools/{tool}/call",
    "/api/v1/servers/{name}/resources/read",
    "/api/v1/servers/{name}/prompts/{prompt}/get",
];

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_tools_of_server))
        .routes(routes!(list_resources_of_server))
        .routes(routes!(list_prompts_of_server))
        .routes(routes!(call_tool))
        .routes(routes!(read_resource))
        .routes(routes!(get_prompt))
        .routes(routes!(show_log))
        .routes(routes!(show_own_log))
}

/// Lists a server's tools exactly as the server describes them (MCP's `Tool`).
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/tools", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = Page<Object>))
)]
async fn list_tools_of_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Page<Descriptor>>> {
    list(&state, &caller, &name, ListKind::Tools).await
}

/// Lists a server's resources exactly as the server describes them (MCP's `Resource`).
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/resources", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = Page<Object>))
)]
async fn list_resources_of_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Page<Descriptor>>> {
    list(&state, &caller, &name, ListKind::Resources).await
}

/// Lists a server's prompts exactly as the server describes them (MCP's `Prompt`).
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/prompts", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = Page<Object>))
)]
async fn list_prompts_of_server(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Page<Descriptor>>> {
    list(&state, &caller, &name, ListKind::Prompts).await
}

async fn list(
    state: &ApiState,
    caller: &Caller,
    name: &str,
    kind: ListKind,
) -> ApiResult<Json<Page<Descriptor>>> {
    let name = shown(state, caller, name).await?;
    let deadline = Deadline::within(LIST_TIMEOUT);
    let items = state
        .viewer(&caller.principal)
        .list(&name, kind, deadline)
        .await?;
    Ok(Json(Page::whole(items)))
}

/// Calls a tool.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/tools/{tool}/call", tag = "servers",
    params(("name" = ServerName, Path), ("tool" = String, Path)),
    request_body = CallToolRequest, responses((status = 200, body = CallToolResponse))
)]
async fn call_tool(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((name, tool)): ApiPath<(String, String)>,
    ApiJson(request): ApiJson<CallToolRequest>,
) -> ApiResult<Json<CallToolResponse>> {
    content_reference::check_absent(&request.arguments)?;
    let params = json!({ "name": tool, "arguments": request.arguments });
    if name == BUILTIN_SERVER && [names::CALL_TOOL, names::RUN_SCRIPT].contains(&tool.as_str()) {
        return through_gateway(&state, &caller, &params).await;
    }
    request_of(&state, &caller, &name, method::TOOLS_CALL, &params).await
}

/// Calls `call_tool` or `run_script`, whose calls only the gateway makes.
async fn through_gateway(
    state: &ApiState,
    caller: &Caller,
    params: &serde_json::Value,
) -> ApiResult<Json<CallToolResponse>> {
    let began = Instant::now();
    let request = ClientRequest {
        endpoint: McpEndpoint::Server(resolve_server_name(state, BUILTIN_SERVER).await?),
        client: McpClient {
            era: Era::Legacy,
            url_era: Era::Legacy,
            principal: caller.principal.clone(),
            capabilities: Default::default(),
        },
        method: method::TOOLS_CALL.into(),
        params: serde_json::value::to_raw_value(params).ok().map(Into::into),
        notifications: None,
        session: None,
        param_headers: None,
        in_script: None,
        disconnected: None,
    };
    match state.gateway.answer(request).await {
        GatewayResponse::Result(result) => Ok(Json(CallToolResponse {
            result: RawValue::from_string(result.into()).unwrap_or_default(),
            correlation_id: troupe_edge::problem::current_id(),
            duration_ms: began.elapsed().as_secs_f64() * 1_000.0,
        })),
        GatewayResponse::Error { object, .. } => Err(ApiError::new(
            Code::UpstreamError,
            format!("the server returned an error: {object}"),
        )),
    }
}

/// Reads a resource.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/resources/read", tag = "servers", params(("name" = ServerName, Path)),
    request_body = ReadResourceRequest, responses((status = 200, body = CallToolResponse))
)]
async fn read_resource(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(request): ApiJson<ReadResourceRequest>,
) -> ApiResult<Json<CallToolResponse>> {
    request_of(&state, &caller, &name, method::RESOURCES_READ, &request).await
}

/// Returns a prompt with its arguments filled in.
#[utoipa::path(
    post, path = "/api/v1/servers/{name}/prompts/{prompt}/get", tag = "servers",
    params(("name" = ServerName, Path), ("prompt" = String, Path)),
    request_body = GetPromptRequest, responses((status = 200, body = CallToolResponse))
)]
async fn get_prompt(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((name, prompt)): ApiPath<(String, String)>,
    OptionalJson(request): OptionalJson<GetPromptRequest>,
) -> ApiResult<Json<CallToolResponse>> {
    let arguments: BTreeMap<String, String> = request.arguments;
    let params = json!({ "name": prompt, "arguments": arguments });
    request_of(&state, &caller, &name, method::PROMPTS_GET, &params).await
}

async fn request_of(
    state: &ApiState,
    caller: &Caller,
    name: &str,
    method: &str,
    params: &impl Serialize,
) -> ApiResult<Json<CallToolResponse>> {
    let began = Instant::now();
    let name = resolve_server_name(state, name).await?;
    let params: Box<RawValue> = serde_json::value::to_raw_value(params)
        .map_err(|error| ApiError::new(Code::Internal, format!("cannot encode the request: {error}")))?;
    let timeout = state.upstreams.request_timeout(&name, method, Some(&params));
    let deadline = Deadline::within(timeout.idle);
    let on_behalf_of = OnBehalfOf::principal(&caller.principal);
    let for_caller = |error| {
        state
            .upstreams
            .diagnostics()
            .error_for(Audience::of(&caller.principal), error)
    };
    // Callers without any access to a server neither start it nor learn its state.
    let source = CallSource::Rest;
    let principal = &caller.principal;
    let request = CallContext::new(&source, principal, &name, method, Some(&params));
    let checked = state.upstreams.gate().check_server(&request);
    checked.map_err(for_caller)?;
    let connected = state
        .upstreams
        .get_for_call(&request, &on_behalf_of, began, deadline);
    let upstream = connected.await.map_err(for_caller)?;
    let deadline = Deadline::within(timeout.total);
    let mut options = CallOptions::on_behalf_of(caller.principal.clone(), deadline).with_timeout(timeout);
    options.source = CallSource::Rest;
    options.began = Some(began);
    let reply = upstream.request(method, Some(params), options).await;
    let reply = reply.map_err(for_caller)?;
    let result = match reply {
        RawReply::Result(result) => result,
        RawReply::Error(error) => return Err(refused_by(&upstream, &error)),
    };
    Ok(Json(CallToolResponse {
        result,
        correlation_id: troupe_edge::problem::current_id(),
        duration_ms: began.elapsed().as_secs_f64() * 1_000.0,
    }))
}

fn refused_by(upstream: &UpstreamHandle, error: &RawValue) -> ApiError {
    if let Some(problem) = upstream.own_problem(error) {
        return ApiError::from(problem);
    }
    error_of_server(upstream.name(), error)
}

pub(super) fn error_of_server(name: &ServerName, error: &RawValue) -> ApiError {
    let said = match ErrorObject::read(error) {
        Some(error) => format!("{} ({})", error.message, error.code),
        None => error.get().to_owned(),
    };
    ApiError::new(
        Code::UpstreamError,
        format!("server {name} returned an error: {said}"),
    )
}

/// Which lines of a log to show.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
struct LogQuery {
    /// Show only lines since this time.
    #[param(value_type = Option<String>)]
    since: Option<Timestamp>,
    /// Number of lines, counted from the end.
    lines: Option<usize>,
}

impl LogQuery {
    /// The chosen lines of this node and of the other nodes.
    async fn page(
        &self,
        here: Vec<LogLine>,
        state: &ApiState,
        caller: &Caller,
        scope: RequestScope,
    ) -> Page<LogLine> {
        let others = scope.ask_others(state, caller, as_it_is).await;
        let mut page = log_lines(self.choose(here), others);
        page.items = self.choose(page.items);
        page.total = page.items.len() as u64;
        page
    }

    fn choose(&self, mut lines: Vec<LogLine>) -> Vec<LogLine> {
        lines.retain(|line| self.since.is_none_or(|since| line.at >= since));
        let first = lines.len().saturating_sub(self.lines.unwrap_or(usize::MAX));
        lines.split_off(first)
    }
}

/// Returns the last lines of a server's log from all nodes: its standard error output, connection events and health
/// checks. Operators do not see the parts of the log that repeat the server's arguments or URL. The lines of a
/// connection that one person uses are shown only to that person.
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/log", tag = "servers",
    params(
        ("name" = ServerName, Path),
        LogQuery,
        ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)"),
    ),
    responses((status = 200, body = Page<LogLine>))
)]
async fn show_log(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<LogQuery>,
    scope: RequestScope,
) -> ApiResult<Json<Page<LogLine>>> {
    let name = resolve_server_name(&state, &name).await?;
    let here = state.viewer(&caller.principal).log(&name);
    Ok(Json(query.page(here, &state, &caller, scope).await))
}

/// Returns the last lines from the caller's own connections to a server, from all nodes. No other caller can read them.
#[utoipa::path(
    get, path = "/api/v1/accounts/{server}/log", tag = "accounts",
    params(
        ("server" = ServerName, Path),
        LogQuery,
        ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)"),
    ),
    responses((status = 200, body = Page<LogLine>))
)]
async fn show_own_log(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<LogQuery>,
    scope: RequestScope,
) -> ApiResult<Json<Page<LogLine>>> {
    let name = shown(&state, &caller, &name).await?;
    let here = state.viewer(&caller.principal).own_log(&name);
    Ok(Json(query.page(here, &state, &caller, scope).await))
}
