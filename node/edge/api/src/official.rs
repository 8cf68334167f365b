//! `/v0.1`: the official registry API, exactly as its clients know it (errors excepted: those are problem documents).
//!
//! Source: `docs/reference/api/openapi.yaml` (2025-12-01) of the repository `modelcontextprotocol/registry`.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use axum::{
    Json, Router,
    extract::State,
    response::IntoResponse,
    routing::{get, post},
};
use http::{HeaderMap, StatusCode};
use serde::Deserialize;
use troupe_edge::Caller;
use troupe_edge::extract::{ApiPath, ApiQuery};
use troupe_edge::problem::{ApiResult, PROBLEM_JSON};
use troupe_policy::{Action, DecisionReason};
use troupe_protocol::{
    error::{Code, Problem},
    server::{
        Audience, OfficialQuery, ServerList, ServerName, ServerResponse,
        manifest::{Input, KeyValueInput, Remote, TransportKind},
    },
};
use troupe_registry::RegistryError;

use crate::state::ApiState;

pub fn routes() -> Router<ApiState> {
    Router::new()
        .route("/v0.1/servers", get(list))
        .route("/v0.1/servers/{name}/versions", get(versions))
        .route("/v0.1/servers/{name}/versions/{version}", get(version))
        .route("/v0.1/publish", post(publish))
}

async fn list(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiQuery(query): ApiQuery<OfficialQuery>,
) -> ApiResult<Json<ServerList>> {
    let view = state.registry.view();
    let is_shown = |name: &str| shows(&state, &caller, name);
    let mut list = view.official_list_shown(&query, Audience::of(&caller.principal), is_shown)?;
    add_gateway_remotes(&mut list.servers, &state, &headers);
    Ok(Json(list))
}

/// Gives enabled servers their address at this node if their manifest has neither a package nor a remote. An editor cannot install a
/// server without one of these.
fn add_gateway_remotes(entries: &mut [ServerResponse], state: &ApiState, headers: &HeaderMap) {
    let view = state.registry.view();
    let enabled: HashMap<&str, &ServerName> = view
        .enabled()
        .map(|server| (server.manifest.name.as_str(), &server.name))
        .collect();
    let base_url = state.address.url_for(headers);
    let needs_key = !state.config.edge.open && state.issuers.is_empty();
    for ServerResponse { server: manifest, .. } in entries {
        if manifest.packages.is_empty()
            && manifest.remotes.is_empty()
            && let Some(name) = enabled.get(manifest.name.as_str())
        {
            Arc::make_mut(manifest).remotes.push(Remote {
                kind: TransportKind::StreamableHttp,
                url: format!("{base_url}/mcp/servers/{name}"),
                headers: needs_key.then(key_header).into_iter().collect(),
                ..Remote::default()
            });
        }
    }
}

/// The header for which an editor asks its user for a key.
fn key_header() -> KeyValueInput {
    let key = Input {
        description: Some("Your Troupe key".to_owned()),
        is_required: Some(true),
        is_secret: Some(true),
        ..Input::default()
    };
    KeyValueInput {
        name: "Authorization".to_owned(),
        input: Input {
            value: Some("Bearer {troupe_key}".to_owned()),
            variables: BTreeMap::from([("troupe_key".to_owned(), key)]),
            ..Input::default()
        },
    }
}

/// Whether the caller may see the versions of this name: those of a server of which the caller may use something, or of a mere
/// entry that no rule hides.
fn shows(state: &ApiState, caller: &Caller, manifest_name: &str) -> bool {
    if state.upstreams.gate().permits_everything(&caller.principal) {
        return true;
    }
    let view = state.registry.view();
    let mut servers = view.named(manifest_name).peekable();
    let policy = state.access.policy().load();
    let is_mere_entry = |name: &str| {
        let decision = policy.decide(&policy.caller(&caller.principal), name, &Action::Anything);
        decision.reason == DecisionReason::AdminsOnly
            && view
                .entry(name)
                .is_some_and(|entry| entry.operation.transport.is_none())
    };
    servers.peek().is_none()
        || servers.any(|server| {
            state.shows_server(&caller.principal, server.as_str()) || is_mere_entry(server.as_str())
        })
}

fn check_shown(state: &ApiState, caller: &Caller, manifest_name: &str) -> ApiResult<()> {
    if shows(state, caller, manifest_name) {
        Ok(())
    } else {
        Err(RegistryError::NotFound {
            name: manifest_name.chars().take(200).collect(),
        }
        .into())
    }
}

#[derive(Debug, Deserialize)]
struct Deleted {
    #[serde(default)]
    include_deleted: bool,
}

async fn versions(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<Deleted>,
) -> ApiResult<Json<ServerList>> {
    check_shown(&state, &caller, &name)?;
    let audience = Audience::of(&caller.principal);
    let view = state.registry.view();
    let mut list = view.official_versions(&name, query.include_deleted, audience)?;
    add_gateway_remotes(&mut list.servers, &state, &headers);
    Ok(Json(list))
}

async fn version(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiPath((name, version)): ApiPath<(String, String)>,
    ApiQuery(query): ApiQuery<Deleted>,
) -> ApiResult<Json<ServerResponse>> {
    check_shown(&state, &caller, &name)?;
    let audience = Audience::of(&caller.principal);
    let view = state.registry.view();
    let mut entry = view.official_version(&name, &version, query.include_deleted, audience)?;
    add_gateway_remotes(std::slice::from_mut(&mut entry), &state, &headers);
    Ok(Json(entry))
}

/// The specification makes publishing through this API optional.
async fn publish() -> impl IntoResponse {
    let mut problem = Problem::new(
        Code::NotFound,
        "to publish a server in this registry, use POST /api/v1/servers",
    );
    problem.status = StatusCode::NOT_IMPLEMENTED.as_u16();
    let mut response = (StatusCode::NOT_IMPLEMENTED, Json(problem)).into_response();
    response
        .headers_mut()
        .insert(http::header::CONTENT_TYPE, PROBLEM_JSON);
    response
}
