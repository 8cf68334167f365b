//! The keys that were created with a key or by a user: their revocation, and the warnings that name them.

use axum::{Json, extract::State};
use troupe_connections::upstream::is_secret_of_owner;
use troupe_edge::{ApiError, ApiJson, ApiResult, Caller};
use troupe_identity::access::{AccessError, DescendantsQuery, KeyAncestor};
use troupe_protocol::{
    access::{KeyId, KeyInfo, KeyRevocation, NewKeyRevocation, Role, UserId, listed},
    error::Code,
    text::{counted, quoted},
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::servers::server_accounts;
use crate::state::ApiState;
use crate::status::descendant_keys::{ValidDescendant, list_valid, query_for};

/// The most keys that the warnings of a response name; its headers have little room.
const NAMED_KEYS_MAX: usize = 5;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(revoke_descendants))
}

/// Revokes a key together with its descendants, or the descendants of a user: the keys and connected clients that were
/// created with it, also through keys that are revoked. The response names those that stay, such as the last administrator
/// key. Users reach only their own keys.
#[utoipa::path(
    post, path = "/api/v1/key-revocations", tag = "keys", request_body = NewKeyRevocation,
    responses((status = 200, body = KeyRevocation))
)]
async fn revoke_descendants(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(new): ApiJson<NewKeyRevocation>,
) -> ApiResult<Json<KeyRevocation>> {
    let ancestor = match (new.key, &new.user) {
        (Some(id), None) => KeyAncestor::Key(id),
        (None, Some(_)) if !caller.principal.may(Role::Admin) => {
            return Err(ApiError::new(
                Code::Forbidden,
                "only administrators revoke the descendants of a user",
            ));
        }
        (None, Some(name)) => KeyAncestor::User(user_id(&state, name)?),
        _ => {
            return Err(ApiError::new(
                Code::InvalidField,
                "exactly one of `key` and `user` is required",
            ));
        }
    };
    let query = DescendantsQuery {
        since: new.since,
        ..query_for(&state, &caller.principal, ancestor)
    };
    let is_known = match ancestor {
        KeyAncestor::Key(id) if caller.principal.may(Role::Admin) => {
            state.access.has_key(id) || query.former_name.is_some()
        }
        KeyAncestor::Key(_) => false,
        KeyAncestor::User(_) => true,
    };
    let planned = state.access.revoke_descendants(query.clone(), true).await?;
    if let Some(id) = new.key
        && !is_known
        && planned == KeyRevocation::default()
    {
        return Err(AccessError::NotFound { id }.into());
    }
    if new.dry_run {
        return Ok(Json(planned));
    }
    let names: Vec<&str> = planned.revoked.iter().map(|key| key.name.as_str()).collect();
    let audited = state.auditing(&caller, "key.revoke_descendants", &names.join(", "));
    let revocation = state.access.revoke_descendants(query, false).await;
    audited.ended(&revocation);
    let revocation = revocation?;
    remove_accounts(&state, revocation.revoked.iter().map(|key| key.id).collect()).await?;
    Ok(Json(revocation))
}

/// Removes the accounts at servers that revoked keys without a user had.
pub(super) async fn remove_accounts(state: &ApiState, keys: Vec<KeyId>) -> ApiResult<()> {
    let owners: Vec<String> = keys.iter().map(KeyId::to_string).collect();
    server_accounts::remove(state, |secret| {
        owners.iter().any(|owner| is_secret_of_owner(secret, owner))
    })
    .await?;
    Ok(())
}

/// A key that revokes itself may have leaked, or may have just created its successor. Only the caller knows which.
pub(super) async fn refuse_lockout(state: &ApiState, caller: &Caller, id: KeyId) -> ApiResult<()> {
    let query = query_for(state, &caller.principal, KeyAncestor::Key(id));
    let plan = state.access.revoke_descendants(query, true).await?;
    let successors = plan
        .own
        .iter()
        .filter(|key| key.user.is_some() && key.grant.is_none());
    let names: Vec<&str> = successors.map(|key| key.name.as_str()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let detail = format!(
        "nothing was revoked, because you would also lose the keys that were created with this key: {}. To keep one, revoke \
         with that key. To end them all, run `troupe key revoke {id} --yes`, or send `keep_descendants=false`",
        listed(&names)
    );
    Err(ApiError::new(Code::InvalidField, detail))
}

/// The user with this name, or else with this ID, which a removed user has left in the keys.
fn user_id(state: &ApiState, name: &str) -> Result<UserId, AccessError> {
    let named = state
        .access
        .policy()
        .load()
        .users()
        .find(|user| user.name == name)
        .map(|user| user.id);
    named.map_or_else(
        || {
            name.parse().map_err(|_| AccessError::UserNotFound {
                name: name.to_owned(),
            })
        },
        Ok,
    )
}

/// The warnings about the descendants of a key that was just revoked: those that `ended` with it, and those that stay.
pub(super) async fn of_revoked_key(
    state: &ApiState,
    caller: &Caller,
    id: KeyId,
    ended: &[KeyInfo],
) -> Vec<String> {
    let mut all = Vec::new();
    if !ended.is_empty() {
        let names: Vec<&str> = ended.iter().map(|key| key.name.as_str()).collect();
        all.push(format!(
            "these keys and clients were created with this key, and are revoked too: {}. Give those that you still need a new \
             key, for example with `troupe client add`",
            listed(&names)
        ));
    }
    all.extend(warnings(state, caller, KeyAncestor::Key(id)).await);
    all
}

/// The warnings about the descendants of a user who leaves, or loses a role.
pub(crate) async fn of_leaver(state: &ApiState, caller: &Caller, id: UserId) -> Vec<String> {
    warnings(state, caller, KeyAncestor::User(id)).await
}

async fn warnings(state: &ApiState, caller: &Caller, ancestor: KeyAncestor) -> Vec<String> {
    let (source, command) = match ancestor {
        KeyAncestor::Key(id) => ("this key", format!("troupe key revoke {id} --descendants")),
        KeyAncestor::User(id) => ("this user", format!("troupe key revoke user:{id} --descendants")),
    };
    // A withdrawal must not fail for its warnings.
    let keys = match list_valid(state, &caller.principal, ancestor).await {
        Ok(keys) => keys,
        Err(error) => {
            return vec![format!(
                "cannot list the keys that descend from {source} ({error}); run `{command}`"
            )];
        }
    };
    let mut warnings = Vec::new();
    for ValidDescendant { key, is_guessed } in keys.iter().take(NAMED_KEYS_MAX) {
        let (what, name) = match &key.grant {
            Some(grant) => (
                format!("client {} from {}", key.name, grant.site),
                key.id.to_string(),
            ),
            None => (
                format!("key {} (role: {})", key.name, key.role),
                quoted(&key.name),
            ),
        };
        let descends = if *is_guessed { "may descend" } else { "descends" };
        warnings.push(format!(
            "the {what} {descends} from {source}, and stays valid; to end it, run `troupe key revoke {name}`"
        ));
    }
    if keys.len() > 1 {
        warnings.push(format!(
            "to list and end the {} that descend from {source}, run `{command}`",
            counted(keys.len(), "key")
        ));
    }
    warnings
}
