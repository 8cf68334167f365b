//! New secrets for API keys.

use axum::{Json, extract::State};
use http::HeaderMap;
use secrecy::ExposeSecret;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_protocol::{
    access::{KeyId, KeyInfo, KeyRotation, Principal, Role},
    api::CreatedKey,
    error::Code,
};
use troupe_runtime::clock;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(rotate_key))
}

/// Gives an API key a new secret. Only this response contains the new key. Name, role, restrictions and owner stay, and
/// access rules and limits continue to apply. The old secret stays valid for the overlap. Users can rotate the key that
/// they use, unless the setting `edge.user_keys` is `false`.
#[utoipa::path(
    post, path = "/api/v1/keys/{id}/rotate", tag = "keys", params(("id" = KeyId, Path)), request_body = KeyRotation,
    responses((status = 200, body = CreatedKey))
)]
async fn rotate_key(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiPath(id): ApiPath<String>,
    ApiJson(rotation): ApiJson<KeyRotation>,
) -> ApiResult<Json<CreatedKey>> {
    check_overlap(&rotation)?;
    let key = super::keys::key_id(&id)?;
    let mut known = state.access.keys_for(&caller.principal).into_iter();
    let known = known.find(|known| known.id == key);
    let is_admin = caller.principal.may(Role::Admin);
    let is_theirs = known.is_some() || is_admin;
    let own = if !is_admin { known.as_ref() } else { None };
    let refused = own.and_then(|known| why_refused(&state, &caller.principal, known));
    let subject = known.map_or(id, |known| {
        state.naming_user(&caller, &known.name, known.user.as_deref())
    });
    let audited = state.auditing(&caller, "key.rotate", &subject);
    let rotated = match refused {
        _ if !is_theirs => Err(AccessError::NotFound { id: key }),
        Some(reason) => Err(AccessError::OwnKey(reason.to_owned())),
        None => state.access.rotate(key, rotation.overlap()).await,
    };
    audited.ended(&rotated);
    let (info, key) = rotated?;
    Ok(Json(CreatedKey {
        info,
        key: key.expose_secret().to_owned(),
        url: Some(state.address.url_for(&headers)),
    }))
}

/// Why a user cannot rotate this key. Another key can have a higher role, a later expiry, or other rules and limits.
fn why_refused(state: &ApiState, caller: &Principal, known: &KeyInfo) -> Option<&'static str> {
    let is_beyond_caller = match caller.key_id {
        Some(own) => own != known.id,
        None => known.role > caller.role,
    };
    let now = clock::now();
    if !state.config.edge.user_keys {
        Some("only administrators can rotate API keys, because edge.user_keys is off")
    } else if is_beyond_caller {
        Some("you can rotate only the API key that you use; use the other key, or ask an administrator")
    } else if known.old_secret_expires_at.is_some_and(|end| end > now) {
        Some(
            "the old secret of this API key is still valid, so only an administrator can rotate the key again",
        )
    } else {
        None
    }
}

fn check_overlap(rotation: &KeyRotation) -> ApiResult<()> {
    let overlap = rotation.overlap();
    if overlap > KeyRotation::OVERLAP_MAX {
        let max_ms = KeyRotation::OVERLAP_MAX.as_millis();
        let detail = format!(
            "`overlap_ms` is {}; the limit is {max_ms} (30 days)",
            overlap.as_millis()
        );
        return Err(ApiError::new(Code::InvalidField, detail));
    }
    Ok(())
}
