//! Secrets in the vault. They can be written but not read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::{Json, extract::State};
use http::StatusCode;
use secrecy::SecretString;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    access::{SecretInfo, SecretName, SecretSourceInfo, SecretsKeyRotation},
    api::{Page, PageQuery, PutSecret},
    error::Code,
    guard::Guard,
    server::{ServerEntry, ServerName},
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Maximum number of objects that are listed for a secret.
const USED_BY_MAX: usize = 100;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_secrets))
        .routes(routes!(show_secret, put_secret, remove_secret))
        .routes(routes!(rotate_secrets_key))
        .routes(routes!(list_secret_sources))
}

/// Lists the secrets' names and dates, never their values.
#[utoipa::path(
    get, path = "/api/v1/secrets", tag = "secrets", params(PageQuery),
    responses((status = 200, body = Page<SecretInfo>))
)]
async fn list_secrets(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<SecretInfo>> {
    let mut secrets = state.vault.list();
    // People manage the credentials of their accounts themselves.
    secrets.retain(|secret| secret.name.account_value().is_none());
    name_users(&state, &mut secrets);
    if let Some(search) = &query.search {
        secrets.retain(|secret| secret.name.as_str().contains(search.as_str()));
    }
    Json(Page::slice(
        secrets.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    ))
}

/// Returns the dates and the users of a secret, never its value.
#[utoipa::path(
    get, path = "/api/v1/secrets/{name}", tag = "secrets", params(("name" = String, Path)), responses((status = 200, body = SecretInfo))
)]
async fn show_secret(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<SecretInfo>> {
    let name = secret_name(&name)?;
    let info = state.vault.info(&name).ok_or_else(|| {
        let detail = format!(
            "secret {:?} does not exist; see `troupe secret list`",
            name.as_str()
        );
        ApiError::new(Code::SecretNotFound, detail)
    });
    let mut info = info?;
    name_users(&state, std::slice::from_mut(&mut info));
    Ok(Json(info))
}

/// Creates or replaces a secret. Servers that use the secret restart or reconnect with the new value; their running calls
/// finish first.
#[utoipa::path(
    put, path = "/api/v1/secrets/{name}", tag = "secrets",
    params(("name" = SecretName, Path, description = "with %2F for slashes")),
    request_body = PutSecret, responses((status = 200, body = SecretInfo))
)]
async fn put_secret(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(secret): ApiJson<PutSecret>,
) -> ApiResult<Json<SecretInfo>> {
    let name = secret_name(&name)?;
    let value = SecretString::from(secret.value);
    let is_new_value = !state.vault.has_value(&name, &value);
    let audited = state.auditing(&caller, "secret.put", name.as_str());
    let put = state.vault.put(name, value).await;
    audited.ended(&put);
    let mut info = put?;
    if is_new_value {
        info.restarted = enabled_servers_with(&state, &info.name);
    }
    name_users(&state, std::slice::from_mut(&mut info));
    Ok(Json(info))
}

/// The enabled servers whose commands, URLs or documents refer to a secret.
fn enabled_servers_with(state: &ApiState, secret: &SecretName) -> Vec<ServerName> {
    let view = state.registry.view();
    let uses = |entry: &&Arc<ServerEntry>| {
        let transport = entry.operation.transport.as_ref();
        transport.is_some_and(|transport| transport.secrets().contains(secret))
    };
    let servers = view.enabled().filter(uses).take(USED_BY_MAX);
    servers.map(|entry| entry.name.clone()).collect()
}

/// The objects that use each secret, as `KIND/NAME`.
pub(crate) fn users_by_secret(state: &ApiState) -> BTreeMap<SecretName, Vec<String>> {
    let mut users: BTreeMap<SecretName, Vec<String>> = BTreeMap::new();
    let mut add = |secret: SecretName, user: String| {
        let known = users.entry(secret).or_default();
        if known.len() < USED_BY_MAX && !known.contains(&user) {
            known.push(user);
        }
    };
    for (model, secret) in state.language_model.secrets() {
        add(secret, format!("model/{model}"));
    }
    for (catalog, secret) in state.catalogs.secrets() {
        add(secret, format!("catalog/{catalog}"));
    }
    for guard in state.guards.list() {
        if let Some(secret) = guard.definition.webhook.and_then(|webhook| webhook.secret) {
            add(secret, format!("guard/{}", guard.name));
        }
    }
    for (secret, servers) in state.registry.view().servers_by_secret() {
        for server in servers.iter().take(USED_BY_MAX) {
            add(secret.clone(), format!("server/{server}"));
        }
    }
    users
}

fn name_users(state: &ApiState, secrets: &mut [SecretInfo]) {
    let mut users = users_by_secret(state);
    for secret in secrets {
        secret.used_by = users.remove(&secret.name).unwrap_or_default();
    }
}

/// Deletes a secret.
#[utoipa::path(
    delete, path = "/api/v1/secrets/{name}", tag = "secrets",
    params(("name" = SecretName, Path, description = "with %2F for slashes")),
    responses((status = 204, description = "deleted"))
)]
async fn remove_secret(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let name = secret_name(&name)?;
    let audited = state.auditing(&caller, "secret.remove", name.as_str());
    if let Some(guard) = guard_with(&state, &name) {
        let detail = format!(
            "guard `{guard}` uses the secret `{name}`; first select another secret with `troupe guard set \
             {guard} --secret NAME`, or none with --unset-secret"
        );
        let refused = ApiError::new(Code::StillInUse, detail);
        audited.ended(&Err::<(), _>(&refused.problem().detail));
        return Err(refused);
    }
    let removed = state.vault.remove(&name).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Encrypts all secrets with a new key, which removed nodes do not have.
///
/// Servers keep running. If the request fails or is interrupted, repeat it.
#[utoipa::path(
    post, path = "/api/v1/secret-key/rotate", tag = "secrets",
    responses((status = 200, body = SecretsKeyRotation))
)]
async fn rotate_secrets_key(
    State(state): State<ApiState>,
    caller: Caller,
) -> ApiResult<Json<SecretsKeyRotation>> {
    let audited = state.auditing(&caller, "secret.rotate_key", "");
    let rotated = state.vault.rotate_key().await;
    audited.ended(&rotated);
    Ok(Json(rotated?))
}

/// Lists the external sources of secrets, such as HashiCorp Vault, and whether each source responds.
///
/// Each node has its own connection to a source. The response shows the state at one node.
#[utoipa::path(
    get, path = "/api/v1/secret-sources", tag = "secrets",
    params(("node" = Option<String>, Query, description = "name or ID of a member; default: this node")),
    responses((status = 200, body = Page<SecretSourceInfo>))
)]
async fn list_secret_sources(State(state): State<ApiState>) -> Json<Page<SecretSourceInfo>> {
    let mut sources = state.vault.sources().list().await;
    let by_secret = state.registry.view().servers_by_secret();
    for source in &mut sources {
        let is_of_source = |secret: &SecretName| {
            let reference = secret.source_reference();
            reference.is_some_and(|reference| reference.source == source.name)
        };
        let used = by_secret.iter().filter(|(secret, _)| is_of_source(secret));
        let servers: BTreeSet<&ServerName> = used.flat_map(|(_, servers)| servers).collect();
        let named = servers.into_iter().take(USED_BY_MAX);
        source.used_by = named.map(|server| format!("server/{server}")).collect();
    }
    Json(Page::whole(sources))
}

/// The name of a guard whose webhook uses the secret.
fn guard_with(state: &ApiState, secret: &SecretName) -> Option<String> {
    let uses = |guard: &Guard| {
        let webhook = guard.definition.webhook.as_ref();
        webhook.is_some_and(|webhook| webhook.secret.as_ref() == Some(secret))
    };
    let mut guards = state.guards.list().into_iter();
    guards.find(uses).map(|guard| guard.name)
}

fn secret_name(name: &str) -> ApiResult<SecretName> {
    let name = SecretName::new(name).map_err(|error| ApiError::new(Code::InvalidName, error.to_string()))?;
    if name.account_value().is_some() {
        let detail = "secret names must not begin with `mine/`, which `troupe account connect` uses for \
                      personal values";
        return Err(ApiError::new(Code::InvalidName, detail));
    }
    if let Some(reference) = name.source_reference() {
        let detail = format!(
            "the secret `{name}` is stored outside of Troupe; change the secret in the source `{}`",
            reference.source
        );
        return Err(ApiError::new(Code::InvalidName, detail));
    }
    Ok(name)
}
