//! Access rules.

use axum::{Extension, Json, extract::State, response::IntoResponse};
use http::StatusCode;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_policy::Policy;
use troupe_protocol::{
    access::{AccessRule, NewAccessRule, Role, RuleId},
    api::{Page, PageQuery},
    error::Code,
    known_fields::KnownFields,
};
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{access_changes, granting};
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_rules, add_rule))
        .routes(routes!(show_rule, remove_rule))
}

/// The rule with this ID or name.
pub(crate) fn named<'a>(policy: &'a Policy, name: &str) -> Option<&'a AccessRule> {
    let by_name = || {
        policy
            .rules()
            .find(|rule| rule.definition.name.as_deref() == Some(name))
    };
    name.parse().ok().and_then(|id| policy.rule(id)).or_else(by_name)
}

fn not_found(id: &str) -> ApiError {
    let detail = format!("access rule {id:?} does not exist; see `troupe access list`");
    ApiError::new(Code::AccessRuleNotFound, detail)
}

/// Returns an access rule. Owners get only the rules that name nothing but their servers.
#[utoipa::path(
    get, path = "/api/v1/access/rules/{id}", tag = "access", params(("id" = String, Path, description = "ID or name")),
    responses((status = 200, body = AccessRule))
)]
async fn show_rule(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<AccessRule>> {
    let own = state.readable_servers(&caller.principal);
    let rule = named(&state.access.policy().load(), &id).cloned();
    let rule = rule.filter(|rule| own.is_none_or(|own| own.covers(&rule.definition.servers)));
    Ok(Json(rule.ok_or_else(|| not_found(&id))?))
}

/// Lists the access rules, oldest first. Owners get the rules that name only their servers.
#[utoipa::path(
    get, path = "/api/v1/access/rules", tag = "access", params(PageQuery),
    responses((status = 200, body = Page<AccessRule>))
)]
async fn list_rules(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<AccessRule>> {
    let mut rules: Vec<AccessRule> = state.access.policy().load().rules().cloned().collect();
    if let Some(own) = state.readable_servers(&caller.principal) {
        rules.retain(|rule| own.covers(&rule.definition.servers));
    }
    if let Some(search) = &query.search {
        rules.retain(|rule| serde_json::to_string(rule).is_ok_and(|text| text.contains(search.as_str())));
    }
    Json(Page::slice(
        rules.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    ))
}

/// Adds an access rule. All nodes apply the rule when the response arrives. If the same rule exists, the response is
/// that rule. A rule whose `name` is the name or ID of another rule replaces that rule. The header
/// `Troupe-Warning` has the warnings about the rule that the preview has too.
#[utoipa::path(
    post, path = "/api/v1/access/rules", tag = "access", request_body = NewAccessRule,
    responses((status = 201, body = AccessRule))
)]
async fn add_rule(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(KnownFields(new)): ApiJson<KnownFields<NewAccessRule>>,
) -> ApiResult<impl IntoResponse> {
    state.check_manages(&caller.principal, &new)?;
    access_changes::check_rule(&state, &new)?;
    let opens = access_changes::virtual_names(&state, &new);
    let before = state.access.policy().load_full();
    let audited = state.auditing(&caller, "access.add", &new.describe());
    let added = state.access.add_rule(new, opens, false, &caller.principal).await;
    audited.ended(&added);
    let rule = added?;
    let former = before.rule(rule.id).map(|former| former.definition.clone());
    granting::grant_listed(&state, &caller, &rule.definition, former).await?;
    let warnings =
        access_changes::warn_of_stored_rule(&state, &caller.principal, rule.definition.clone()).await;
    Ok((StatusCode::CREATED, Extension(warnings), Json(rule)))
}

/// Removes an access rule.
#[utoipa::path(
    delete, path = "/api/v1/access/rules/{id}", tag = "access", params(("id" = RuleId, Path)),
    responses((status = 204, description = "removed"))
)]
async fn remove_rule(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let rule: RuleId = id.parse().map_err(|_| not_found(&id))?;
    let known = state.access.policy().load().rule(rule).cloned();
    match &known {
        Some(known) => state.check_manages(&caller.principal, &known.definition)?,
        None if caller.principal.may(Role::Admin) => {}
        None => return Err(AccessError::RuleNotFound { id: rule }.into()),
    }
    let audited = state.auditing(
        &caller,
        "access.remove",
        &known.map_or(id, |rule| rule.definition.describe()),
    );
    let removed = state.access.remove_rule(rule).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}
