//! API keys.

use axum::{Extension, Json, extract::State, response::IntoResponse};
use http::{HeaderMap, StatusCode};
use secrecy::ExposeSecret;
use serde::Deserialize;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_protocol::{
    access::{KeyId, KeyInfo, NewKey, Role},
    api::{CreatedKey, Page, PageQuery},
    error::Code,
};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::key_descendants;
use crate::rest::servers::deploy;
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_keys, create_key))
        .routes(routes!(revoke_key))
        .routes(routes!(take_over_key))
}

/// Lists the API keys without their secret part. Administrators and auditors see all keys; other users see their own keys.
#[utoipa::path(
    get, path = "/api/v1/keys", tag = "keys", params(PageQuery), responses((status = 200, body = Page<KeyInfo>))
)]
async fn list_keys(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<KeyInfo>> {
    let mut keys = if state.delegation(&caller.principal).audits {
        state.access.list()
    } else {
        state.access.keys_for(&caller.principal)
    };
    if let Some(search) = &query.search {
        keys.retain(|key| key.name.contains(search.as_str()));
    }
    mark_suspended(&state, &mut keys);
    Json(Page::slice(
        keys.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    ))
}

pub(crate) fn mark_suspended(state: &ApiState, keys: &mut [KeyInfo]) {
    for key in keys {
        key.is_suspended = state.suspending_setting(key.id).is_some();
    }
}

/// Creates an API key. Only this response contains the key itself. Users can create keys for themselves, with no more
/// rights than they have, unless the setting `edge.user_keys` is `false`.
#[utoipa::path(
    post, path = "/api/v1/keys", tag = "keys", request_body = NewKey, responses((status = 201, body = CreatedKey))
)]
async fn create_key(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiJson(mut new): ApiJson<NewKey>,
) -> ApiResult<impl IntoResponse> {
    let is_own = !caller.principal.may(Role::Admin);
    if !is_own && let Some(scope) = &mut new.scope.deploy {
        scope.registered_at = Some(deploy::deployed_server(&state, &scope.server)?.created_at);
    }
    let subject = state.naming_user(
        &caller,
        &format!("{} ({})", new.name, new.role),
        new.user.as_deref(),
    );
    let audited = state.auditing(&caller, "key.create", &subject);
    let made = match is_own.then(|| check_own_key(&state, &caller, &new)) {
        Some(Err(refused)) => Err(refused),
        _ => state.access.create_key(new, &caller.principal).await,
    };
    audited.ended(&made);
    let (info, key) = made?;
    let caution = info
        .sponsor
        .map(|_| "this key stops when the person who made it leaves, until an administrator runs `troupe key take-over`".to_owned());
    Ok((
        StatusCode::CREATED,
        Extension(ChangeWarnings(Vec::from_iter(caution))),
        Json(CreatedKey {
            info,
            key: key.expose_secret().to_owned(),
            url: Some(state.address.url_for(&headers)),
        }),
    ))
}

fn check_own_key(state: &ApiState, caller: &Caller, new: &NewKey) -> Result<(), AccessError> {
    if !state.config.edge.user_keys {
        let reason = "only administrators can create API keys, because edge.user_keys is off";
        return Err(AccessError::OwnKey(reason.to_owned()));
    }
    check_evasion(state, caller, &new.name)
}

/// A user's new key must not evade a limit on another key.
pub(super) fn check_evasion(state: &ApiState, caller: &Caller, new_name: &str) -> Result<(), AccessError> {
    let own = caller.principal.key_id.map(|_| caller.principal.name.as_str());
    let limits = state.limits.list();
    let mut limited = limits.iter().filter_map(|limit| limit.definition.key.as_deref());
    match limited.find(|name| *name == new_name || Some(*name) == own) {
        Some(name) => Err(AccessError::OwnKey(format!(
            "a limit applies to the API key `{name}`; ask an administrator to create the key"
        ))),
        None => Ok(()),
    }
}

/// What a revocation does with the descendants of the key's own user.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct RevocationQuery {
    /// Leave the keys that were created with this key valid. Default: false. Required if a key revokes itself and its user has
    /// created other keys with it.
    keep_descendants: Option<bool>,
}

/// Revokes an API key and ends its sessions. Users can revoke their own keys. The keys and clients that were created with it for
/// the same user end too, except the key of this request with its descendants, and the last administrator key. Warnings name the
/// descendants that end and those that stay; `POST /api/v1/key-revocations` ends all.
#[utoipa::path(
    delete, path = "/api/v1/keys/{id}", tag = "keys", params(("id" = KeyId, Path), RevocationQuery),
    responses((status = 204, description = "revoked"))
)]
async fn revoke_key(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiQuery(query): ApiQuery<RevocationQuery>,
) -> ApiResult<(Extension<ChangeWarnings>, StatusCode)> {
    let key = key_id(&id)?;
    let in_use = caller.principal.key_id;
    if query.keep_descendants.is_none() && in_use == Some(key) {
        key_descendants::refuse_lockout(&state, &caller, key).await?;
    }
    let known = state.access.keys_for(&caller.principal).into_iter();
    let known = known
        .map(|known| (known.id, known.name))
        .find(|(id, _)| *id == key);
    let is_theirs = known.is_some() || caller.principal.may(Role::Admin);
    let audited = state.auditing(&caller, "key.revoke", &known.map_or(id, |(_, name)| name));
    let revoked = if !is_theirs {
        Err(AccessError::NotFound { id: key })
    } else if query.keep_descendants == Some(true) {
        state.access.revoke(key).await.map(|_| Vec::new())
    } else {
        state.access.revoke_with_own_descendants(key, in_use).await
    };
    audited.ended(&revoked);
    let descendants = revoked?;
    if !descendants.is_empty() {
        let names: Vec<&str> = descendants.iter().map(|key| key.name.as_str()).collect();
        state.record(&caller.principal, "key.revoke_descendants", &names.join(", "));
    }
    let cautions = key_descendants::of_revoked_key(&state, &caller, key, &descendants).await;
    let ended = descendants.iter().map(|key| key.id).chain([key]);
    key_descendants::remove_accounts(&state, ended.collect()).await?;
    Ok((Extension(ChangeWarnings(cautions)), StatusCode::NO_CONTENT))
}

/// Takes over a key for a program that depends on the person who made it. The key then works as if the caller had
/// made it, with the same secret.
#[utoipa::path(
    post, path = "/api/v1/keys/{id}/take-over", tag = "keys", params(("id" = KeyId, Path)),
    responses((status = 200, body = KeyInfo))
)]
async fn take_over_key(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<KeyInfo>> {
    let key = key_id(&id)?;
    let audited = state.auditing(&caller, "key.change", &id);
    let taken = state.access.take_over_key(key, &caller.principal).await;
    audited.ended(&taken);
    Ok(Json(taken?))
}

pub(super) fn key_id(id: &str) -> ApiResult<KeyId> {
    id.parse().map_err(|_| {
        ApiError::new(
            Code::KeyNotFound,
            format!("key {id:?} does not exist; see `troupe key list`"),
        )
    })
}
