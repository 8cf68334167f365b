//! Personal accounts at servers. Their credentials are stored in the vault and never returned.

mod values;

use std::collections::BTreeSet;
use std::time::Duration;

use axum::{Json, extract::State, response::AppendHeaders, response::IntoResponse, response::Response};
use futures::future::join_all;
use http::{HeaderMap, StatusCode, header};
use secrecy::SecretString;
use serde::Deserialize;
use troupe_connections::upstream::{AccountKey, CONNECT_TOOL, ConnectionOwner, OnBehalfOf};
use troupe_edge::auth::{cookie, set_cookie};
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_protocol::{
    access::{Role, SecretInfo, SecretName},
    api::Page,
    error::Code,
    health::HealthStatus,
    mcp::{ListKind, Profile},
    server::{
        AccountLogin, AccountLoginStarted, AccountValue, Accounts, ServerAccount, ServerEntry, ServerName,
        ServerSummary, Transport,
    },
    upstream::ServerLogin,
};
use troupe_registry::account_of;
use troupe_runtime::Deadline;
use ulid::Ulid;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::logins::redirect_uri;
use super::shown;
use crate::state::ApiState;

/// Timeout for the list of a server's tools, to count them.
const COUNT_TIMEOUT: Duration = Duration::from_secs(1);
/// Identifies the browser that has started a login: the node that knows the login, a dot, and a secret.
const BROWSER_COOKIE: &str = "troupe_account_login";
/// Maximum duration of a login at the authorization server.
const LOGIN_AGE_S: u64 = 600;
/// Timeout for the test of new credentials.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(30);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_server_accounts))
        .routes(routes!(values::put_server_account, remove_server_account))
        .routes(routes!(start_account_login))
}

/// The owner of the accounts.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
struct AccountQuery {
    /// Name of the user who owns the account, such as a program. Only administrators can name another user. Default:
    /// the caller.
    user: Option<String>,
}

impl AccountQuery {
    /// The identity of the owner.
    fn identity(&self, state: &ApiState, caller: &Caller) -> ApiResult<String> {
        let Some(name) = &self.user else {
            return Ok(caller.principal.identity());
        };
        if !caller.principal.may(Role::Admin) {
            let detail = "only administrators can manage the accounts of other users; without `user`, the \
                          request concerns your own account";
            return Err(ApiError::new(Code::Forbidden, detail));
        }
        let users = state.access.users();
        let user = users.iter().find(|user| user.name == *name);
        let user = user.ok_or_else(|| AccessError::UserNotFound { name: name.clone() })?;
        Ok(user.id.identity())
    }
}

/// A personal account, and its server.
struct AccountSubject {
    identity: String,
    account: AccountKey,
    entry: std::sync::Arc<ServerEntry>,
}

async fn subject(
    state: &ApiState,
    caller: &Caller,
    name: &str,
    query: &AccountQuery,
) -> ApiResult<AccountSubject> {
    let name = shown(state, caller, name).await?;
    let identity = query.identity(state, caller)?;
    let entry = state.registry.view().get(name.as_str());
    let entry = entry.filter(|entry| entry.operation.accounts == Accounts::Personal);
    let entry = entry.ok_or_else(|| {
        let detail = format!(
            "server {name} uses one account for all callers, so you cannot connect an account of your own"
        );
        ApiError::new(Code::InvalidField, detail)
    })?;
    let account = AccountKey::new(&identity, &name).ok_or_else(|| {
        let detail = "to connect an account at a server, sign in or send an API key";
        ApiError::new(Code::Forbidden, detail)
    })?;
    Ok(AccountSubject {
        identity,
        account,
        entry,
    })
}

/// Lists the servers that require a personal account, and whether the caller's account is connected.
#[utoipa::path(
    get, path = "/api/v1/accounts", tag = "accounts", params(AccountQuery),
    responses((status = 200, body = Page<ServerAccount>))
)]
async fn list_server_accounts(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<AccountQuery>,
) -> ApiResult<Json<Page<ServerAccount>>> {
    let identity = query.identity(&state, &caller)?;
    let secrets = state.vault.list();
    let view = state.registry.view();
    let personal = view
        .enabled()
        .filter(|entry| entry.operation.accounts == Accounts::Personal)
        .filter(|entry| state.shows_server(&caller.principal, entry.name.as_str()));
    let accounts = personal.filter_map(|entry| {
        let account = AccountKey::new(&identity, &entry.name)?;
        let mut shown = describe(entry, &account, &secrets);
        let rejected_at = state.upstreams.credentials_rejected_at(&account);
        if shown.is_connected && rejected_at > shown.renewed_at {
            let problem = format!(
                "server {} rejected the credentials; connect the account again",
                entry.name
            );
            shown.problem = Some(problem);
        }
        Some((account, shown))
    });
    let accounts: Vec<(AccountKey, ServerAccount)> = accounts.collect();
    let mut items = Vec::with_capacity(accounts.len());
    for (account, mut shown) in accounts {
        match state.upstreams.account_login_state(&account).await {
            Ok(login) => (shown.cannot_renew, shown.ends_at) = (login.cannot_renew, login.ends_at),
            Err(error) => shown.problem = Some(error.to_string()),
        }
        if shown.is_connected {
            values::test_if_untested(&state, &identity, &account, &mut shown).await;
        } else if let Some(at) = disconnected_at(&state, &account) {
            shown.problem = Some(format!(
                "the account was disconnected at {at}, because server {} got another address or program; connect it again",
                account.server
            ));
        }
        items.push(shown);
    }
    Ok(Json(Page::whole(items)))
}

fn disconnected_at(state: &ApiState, account: &AccountKey) -> Option<troupe_protocol::time::Timestamp> {
    let is_own = |secret: &str| SecretName::new(secret).is_ok_and(|secret| account.owns(&secret));
    let found = state
        .registry
        .soft_deleted()
        .disconnected_at(&account.server, is_own);
    // The status names unreadable records by itself.
    found.unwrap_or_default()
}

/// Counts the tools of servers with personal accounts as the caller sees them. Health checks have no account, so their
/// number may be wrong.
pub async fn count_tools(state: &ApiState, caller: &Caller, servers: &mut [ServerSummary]) {
    let is_personal = |server: &&mut ServerSummary| state.upstreams.has_personal_accounts(&server.name);
    let counted = servers.iter_mut().filter(is_personal).map(|server| async move {
        let is_online = matches!(server.status, HealthStatus::Online | HealthStatus::Degraded);
        let count = if is_online {
            tools_count(state, caller, &server.name).await
        } else {
            None
        };
        server.tools_count = count.filter(|count| *count > 0);
    });
    join_all(counted).await;
}

async fn tools_count(state: &ApiState, caller: &Caller, server: &ServerName) -> Option<u32> {
    let viewer = state.viewer(&caller.principal);
    let deadline = Deadline::within(COUNT_TIMEOUT);
    let tools = viewer.list(server, ListKind::Tools, deadline).await.ok()?;
    u32::try_from(tools.iter().filter(|tool| tool.name != CONNECT_TOOL).count()).ok()
}

/// The account without its credentials.
fn describe(entry: &ServerEntry, account: &AccountKey, secrets: &[SecretInfo]) -> ServerAccount {
    let own: Vec<&SecretInfo> = secrets
        .iter()
        .filter(|secret| account.owns(&secret.name))
        .collect();
    let is_set = |secret: Result<SecretName, _>| {
        secret.is_ok_and(|secret| own.iter().any(|known| known.name == secret))
    };
    let transport = entry.operation.transport.as_ref();
    let names = transport.map(Transport::account_values).unwrap_or_default();
    let values: Vec<AccountValue> = names
        .into_iter()
        .map(|name| AccountValue {
            is_set: is_set(account.value(&name)),
            name,
        })
        .collect();
    ServerAccount {
        server: entry.name.clone(),
        title: entry.title().to_owned(),
        is_connected: if values.is_empty() {
            is_set(account.login())
        } else {
            values.iter().all(|value| value.is_set)
        },
        values,
        is_automatic: entry.operation.token_audience.is_some(),
        connected_at: own.iter().map(|secret| secret.created_at).min(),
        renewed_at: own.iter().map(|secret| secret.updated_at).max(),
        cannot_renew: false,
        is_untested: false,
        is_rejected: false,
        ends_at: None,
        problem: None,
    }
}

/// Lists the tools for a new account, so that the server is running at the first call.
pub async fn first_use(state: &ApiState, identity: &str, server: &ServerName) {
    let owner = OnBehalfOf {
        profile: Profile::NONE,
        owner: ConnectionOwner::Identity(identity),
        session: None,
        window: None,
    };
    let deadline = state.work_deadline().earlier(Deadline::within(TRIAL_TIMEOUT));
    let listed = async {
        let upstream = state.upstreams.get_as(server, &owner, deadline).await?;
        upstream.tools(deadline).await
    };
    if let Err(error) = listed.await {
        tracing::debug!(%server, %error, "cannot list the tools for a new account");
    }
}

/// Disconnects an account: its credentials are deleted, and its connections end.
#[utoipa::path(
    delete, path = "/api/v1/accounts/{server}", tag = "accounts", params(("server" = ServerName, Path), AccountQuery),
    responses((status = 204, description = "disconnected"))
)]
async fn remove_server_account(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<AccountQuery>,
) -> ApiResult<StatusCode> {
    let subject = subject(&state, &caller, &name, &query).await?;
    let audited = state.auditing(&caller, "account.disconnect", subject.entry.name.as_str());
    let removed = remove(&state, |secret| subject.account.owns(secret)).await;
    audited.ended(&removed.as_ref().map_err(|error| error.problem().detail.clone()));
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Starts an OAuth login with the caller's own account at a server. The response sets a cookie. Only the browser with
/// this cookie can complete the login. With client credentials, the login is already complete.
#[utoipa::path(
    post, path = "/api/v1/accounts/{server}/login", tag = "accounts",
    params(("server" = ServerName, Path), AccountQuery),
    request_body = AccountLogin, responses((status = 200, body = AccountLoginStarted))
)]
async fn start_account_login(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<AccountQuery>,
    ApiJson(request): ApiJson<AccountLogin>,
) -> ApiResult<Response> {
    let subject = subject(&state, &caller, &name, &query).await?;
    let redirect_uri = redirect_uri(&state, &request.origin)?;
    let request = ServerLogin {
        grant: request.grant,
        client_id: request.client_id,
        client_secret: request.client_secret,
        scopes: request.scopes,
        parameters: request.parameters,
        ..ServerLogin::default()
    };
    let browser = format!("{}{}", Ulid::generate(), Ulid::generate());
    let named = state.naming_user(&caller, subject.entry.name.as_str(), query.user.as_deref());
    let audited = state.auditing(&caller, "account.connect", &named);
    let started = state.upstreams.start_account_login(
        &subject.identity,
        &subject.account,
        request,
        redirect_uri.as_str(),
        &browser,
    );
    let started = started.await;
    audited.ended(&started);
    let started = AccountLoginStarted { url: started?.url };
    let value = SecretString::from(format!("{}.{browser}", state.node_id));
    let scope = state.address.cookie_scope(&headers);
    // The browser returns from another site.
    let kept = set_cookie(BROWSER_COOKIE, &value, LOGIN_AGE_S, "SameSite=Lax", &scope);
    Ok((AppendHeaders([(header::SET_COOKIE, kept)]), Json(started)).into_response())
}

/// The node at which this browser has started a login, and the secret of the browser.
pub fn started_by(headers: &HeaderMap) -> Option<(&str, &str)> {
    cookie(headers, BROWSER_COOKIE)?.split_once('.')
}

/// The number of personal accounts at a server.
pub fn count_at(state: &ApiState, server: &ServerName) -> u32 {
    let secrets = state.vault.list();
    let accounts = secrets
        .iter()
        .filter_map(|secret| account_of(secret.name.as_str()));
    let accounts: BTreeSet<_> = accounts.filter(|(_, at)| *at == server.as_str()).collect();
    u32::try_from(accounts.len()).unwrap_or(u32::MAX)
}

/// The servers at which the principal with this identity has an account.
pub fn servers_of(state: &ApiState, identity: &str) -> Vec<ServerName> {
    let secrets = state.vault.list();
    let has_account = |server: &&ServerName| {
        let account = AccountKey::new(identity, server);
        account.is_some_and(|account| secrets.iter().any(|secret| account.owns(&secret.name)))
    };
    let view = state.registry.view();
    let personal = view
        .entries()
        .filter(|entry| entry.operation.accounts == Accounts::Personal);
    personal
        .map(|entry| &entry.name)
        .filter(has_account)
        .cloned()
        .collect()
}

/// Deletes the credentials of accounts that were disconnected, or whose key was revoked.
///
/// # Errors
/// When the store fails.
pub async fn remove(state: &ApiState, is_gone: impl Fn(&SecretName) -> bool) -> ApiResult<()> {
    let secrets = state.vault.list().into_iter().map(|secret| secret.name);
    let gone: Vec<SecretName> = secrets.filter(|secret| is_gone(secret)).collect();
    Ok(state.vault.remove_all(&gone).await?)
}
