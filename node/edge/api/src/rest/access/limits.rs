//! Limits on tool calls and language models.

use axum::{Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    access::Principal,
    api::{Page, PageQuery},
    known_fields::KnownFields,
    limits::{CallerLimit, Limit, LimitDefinition, ListedLimit},
};
use troupe_setup::kinds::{LimitKind, ObjectError};
use utoipa_axum::{router::OpenApiRouter, routes};

use super::access_explanation::named;
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_limits))
        .routes(routes!(list_own_limits))
        .routes(routes!(list_user_limits))
        .routes(routes!(show_limit, set_limit, remove_limit))
}

/// Lists the limits by name, with their usage.
#[utoipa::path(
    get, path = "/api/v1/limits", tag = "limits", params(PageQuery), responses((status = 200, body = Page<ListedLimit>))
)]
async fn list_limits(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<ListedLimit>> {
    let mut page = Page::found(state.limits.list(), &query, |limit, search| {
        limit.name.contains(search)
    });
    let items = state.limits.with_usage(std::mem::take(&mut page.items)).await;
    Json(page.with_items(items))
}

/// Lists the limits that apply to the caller: what is used, what is left, and when more is available.
#[utoipa::path(
    get, path = "/api/v1/me/limits", tag = "limits", params(PageQuery), responses((status = 200, body = Page<CallerLimit>))
)]
async fn list_own_limits(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<CallerLimit>> {
    Json(limits_of(&state, &caller.principal, &caller.principal, &query).await)
}

/// Lists the limits that apply to a user, with the user's usage. The name of an API key without a user is `key:NAME`.
#[utoipa::path(
    get, path = "/api/v1/users/{name}/limits", tag = "limits", params(("name" = String, Path), PageQuery),
    responses((status = 200, body = Page<CallerLimit>))
)]
async fn list_user_limits(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<CallerLimit>>> {
    let user = named(&state, &name)?;
    Ok(Json(limits_of(&state, &user, &caller.principal, &query).await))
}

/// The limits of a principal, without those that would name a server that is hidden from the reader.
async fn limits_of(
    state: &ApiState,
    principal: &Principal,
    reader: &Principal,
    query: &PageQuery,
) -> Page<CallerLimit> {
    let is_shown = |server: &str| match server.parse() {
        Ok(name) if state.virtual_servers.get(server).is_some() => {
            state.gateway.directory().shows_virtual_server(reader, &name)
        }
        Ok(_) => state.shows_server(reader, server),
        Err(_) => true, // a pattern
    };
    let mut counts = {
        let policy = state.access.policy().load_full();
        let caller = policy.caller(principal);
        let user = caller.user().map(|user| &user.name);
        let mut keys = if state.reads_records(reader) {
            state.access.list()
        } else {
            state.access.keys_for(reader)
        };
        keys.retain(|key| principal.key_id == Some(key.id) || (user.is_some() && key.user.as_ref() == user));
        let keys: Vec<String> = keys.into_iter().map(|key| key.name).collect();
        state.limits.counts_of(&caller, &keys)
    };
    counts.retain(|count| count.limit().definition.server.as_deref().is_none_or(is_shown));
    let mut page = Page::found(counts, query, |count, search| count.limit().name.contains(search));
    let mut items = state.limits.caller_limits(std::mem::take(&mut page.items)).await;
    for limit in &mut items {
        let prices = &mut limit.definition.prices;
        prices.retain(|tool, _| tool.split_once("__").is_none_or(|(server, _)| is_shown(server)));
    }
    page.with_items(items)
}

/// Returns a limit.
#[utoipa::path(
    get, path = "/api/v1/limits/{name}", tag = "limits", params(("name" = String, Path)), responses((status = 200, body = Limit))
)]
async fn show_limit(State(state): State<ApiState>, ApiPath(name): ApiPath<String>) -> ApiResult<Json<Limit>> {
    let limit = state.limits.list().into_iter().find(|limit| limit.name == name);
    Ok(Json(
        limit.ok_or_else(|| ObjectError::not_found::<LimitKind>(&name))?,
    ))
}

/// Creates or replaces a limit. All nodes apply the limit when the response arrives. If the request changes only the
/// maximum, earlier calls still count.
#[utoipa::path(
    put, path = "/api/v1/limits/{name}", tag = "limits", params(("name" = String, Path)),
    request_body = LimitDefinition, responses((status = 200, body = Limit))
)]
async fn set_limit(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(KnownFields(definition)): ApiJson<KnownFields<LimitDefinition>>,
) -> ApiResult<Json<Limit>> {
    let audited = state.auditing(&caller, "limit.set", &name);
    let set = state
        .setups
        .objects()
        .set::<LimitKind>(&name, &definition, &caller.principal.name)
        .await;
    audited.ended(&set);
    Ok(Json(set?))
}

/// Removes a limit.
#[utoipa::path(
    delete, path = "/api/v1/limits/{name}", tag = "limits", params(("name" = String, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn remove_limit(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "limit.remove", &name);
    let removed = state.setups.objects().remove::<LimitKind>(&name).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}
