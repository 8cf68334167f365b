//! Users; in the modules, groups, access rules, keys and what else decides about access.

pub(crate) mod access_changes;
pub(crate) mod access_explanation;
pub mod accounts;
pub(crate) mod approvals;
pub(crate) mod audit;
pub(crate) mod client_summary;
pub(super) mod consent;
pub(crate) mod granting;
pub(crate) mod groups;
pub(super) mod guards;
pub(crate) mod key_descendants;
pub(crate) mod key_rotation;
pub(crate) mod keys;
pub(crate) mod limits;
pub(crate) mod on_behalf;
pub(crate) mod rules;
pub(crate) mod secrets;
mod server_callers;
pub(crate) mod session;
mod upgrade;

pub use upgrade::upgrade_child;

use axum::{Extension, Json, extract::State, response::IntoResponse};
use http::{HeaderMap, StatusCode};
use secrecy::ExposeSecret;
use troupe_edge::address::login_url;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::{AccessError, INVITATION_TTL};
use troupe_policy::Policy;
use troupe_protocol::{
    access::{ListedUser, NewLinkedAccount, NewUser, RuleCaller, User, UserInvitation, UserPatch},
    api::{Page, PageQuery},
    error::Code,
    time::Timestamp,
};
use troupe_runtime::clock;
use troupe_setup::references::{HasReferences, ReferenceTarget};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;
use crate::status::{findings::ChangeWarnings, setup::override_warning, sponsored_keys};

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_users, create_user))
        .routes(routes!(show_user, change_user, remove_user))
        .routes(routes!(invite_user))
        .routes(routes!(link_account))
        .routes(routes!(unlink_account))
        .merge(groups::routes())
        .merge(rules::routes())
        .merge(client_summary::routes())
        .merge(key_descendants::routes())
        .merge(server_callers::routes())
}

fn page<T>(mut items: Vec<T>, name: impl Fn(&T) -> &str, query: &PageQuery) -> Page<T> {
    let search = query.search.as_deref().unwrap_or_default().to_lowercase();
    items.retain(|item| name(item).to_lowercase().contains(&search));
    Page::slice(items.into_iter(), query.cursor.as_deref(), query.limit)
}

fn with_groups(policy: &Policy, user: User) -> ListedUser {
    ListedUser {
        member_of: policy.groups_of(&user),
        user,
    }
}

/// Lists the users: people and programs.
#[utoipa::path(
    get, path = "/api/v1/users", tag = "access", params(PageQuery), responses((status = 200, body = Page<ListedUser>))
)]
async fn list_users(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> Json<Page<ListedUser>> {
    let policy = state.access.policy().load_full();
    let users = state.access.users().into_iter().map(|user| ListedUser {
        user,
        member_of: Vec::new(),
    });
    let mut page = page(users.collect(), |listed| listed.user.name.as_str(), &query);
    for listed in &mut page.items {
        listed.member_of = policy.groups_of(&listed.user);
    }
    Json(page)
}

/// Creates a user. Keys are created for the user with `POST /api/v1/keys`.
#[utoipa::path(
    post, path = "/api/v1/users", tag = "access", request_body = NewUser, responses((status = 201, body = User))
)]
async fn create_user(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(new): ApiJson<NewUser>,
) -> ApiResult<impl IntoResponse> {
    let rule = new.rule();
    if let Some(rule) = &rule {
        access_changes::check_rule(&state, rule)?;
    }
    let mut account = None;
    if let Some(subject) = &new.account {
        let id = state.issuers.user_id_of(subject).await;
        account = Some(id.map_err(|reason| ApiError::new(Code::InvalidField, reason))?);
    }
    let audited = state.auditing(&caller, "user.create", &format!("{} ({})", new.name, new.role));
    let created = state.access.create_user(new, account, &caller.principal).await;
    audited.ended(&created);
    let user = created?;
    if let Some(rule) = &rule {
        granting::grant_listed(&state, &caller, rule, None).await?;
    }
    let warnings = match rule {
        Some(rule) => access_changes::warn_of_stored_rule(&state, &caller.principal, rule).await,
        None => ChangeWarnings(Vec::new()),
    };
    Ok((StatusCode::CREATED, Extension(warnings), Json(user)))
}

/// Returns a user.
#[utoipa::path(
    get, path = "/api/v1/users/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 200, body = ListedUser))
)]
async fn show_user(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<ListedUser>> {
    let found = state.access.users().into_iter().find(|user| user.name == name);
    let user = found.ok_or(AccessError::UserNotFound { name })?;
    Ok(Json(with_groups(&state.access.policy().load(), user)))
}

/// Changes a user. If the request deactivates the user, all nodes immediately reject the user's keys, accounts and
/// sessions, and close open streams.
#[utoipa::path(
    patch, path = "/api/v1/users/{name}", tag = "access", params(("name" = String, Path)), request_body = UserPatch,
    responses((status = 200, body = ListedUser))
)]
async fn change_user(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(patch): ApiJson<UserPatch>,
) -> ApiResult<(Extension<ChangeWarnings>, Json<ListedUser>)> {
    let sets_end_date = patch.expires_at.flatten().is_some();
    let is_demoted = |user: &User| user.name == name && patch.role.is_some_and(|role| role < user.role);
    let is_departure = sets_end_date
        || patch.is_deactivated == Some(true)
        || state.access.policy().load().users().any(is_demoted);
    let action = match patch.is_deactivated {
        Some(true) => "user.deactivate",
        Some(false) => "user.activate",
        None => "user.change",
    };
    let audited = state.auditing(&caller, action, &name);
    let before = provisioned_user(&state, &name);
    let changed = state.access.change_user(&name, patch).await;
    audited.ended(&changed);
    let user = changed?;
    let mut cautions = Vec::from_iter(override_warning(&state, &user).map(|warning| warning.text));
    cautions.extend(sponsored_keys::cautions(&state, &[user.id]));
    if is_departure {
        cautions.extend(key_descendants::of_leaver(&state, &caller, user.id).await);
    }
    if let Some(before) = before {
        cautions.extend(membership_cautions(&state, &before, &user));
    }
    let user = with_groups(&state.access.policy().load(), user);
    Ok((Extension(ChangeWarnings(cautions)), Json(user)))
}

/// Warns of each group that the identity provider manages, and that a provisioned user has joined or left.
fn membership_cautions(state: &ApiState, before: &User, after: &User) -> Vec<String> {
    let mut groups = Vec::from_iter(state.access.scim().provisioned_groups().unwrap_or_default());
    groups.retain(|group| before.groups.contains(group) != after.groups.contains(group));
    let caution = |group| {
        format!(
            "the identity provider manages whether `{}` is in the group `{group}`, and can undo this change; change the \
             membership there",
            after.name
        )
    };
    groups.into_iter().map(caution).collect()
}

/// The user with this name, if SCIM manages the user.
fn provisioned_user(state: &ApiState, name: &str) -> Option<User> {
    let user = state.access.users().into_iter().find(|user| user.name == name);
    user.filter(|user| state.access.scim().is_provisioned(user).unwrap_or_default())
}

/// Removes a user with its keys, sessions and accounts at servers. The request fails if an access rule names the user,
/// except the user's own list of the only servers.
#[utoipa::path(
    delete, path = "/api/v1/users/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 204, description = "removed"))
)]
async fn remove_user(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<(Extension<ChangeWarnings>, StatusCode)> {
    let caution = provisioned_user(&state, &name).map(|_| {
        format!("the identity provider manages the user `{name}`, and can create the user again; unassign the person there")
    });
    let mut descendants = Vec::new();
    // Before the removal, while the names of the user's keys are known.
    if let Some(user) = state.access.users().iter().find(|user| user.name == name) {
        descendants = key_descendants::of_leaver(&state, &caller, user.id).await;
    }
    let audited = state.auditing(&caller, "user.remove", &name);
    let removed = state.access.remove_user(&name).await;
    audited.ended(&removed);
    let removed = removed?;
    let mut cautions = sponsored_keys::cautions(&state, &[removed.id]);
    cautions.extend(caution);
    cautions.extend(descendants);
    state.setups.set_user_aside(&removed).await?;
    Ok((Extension(ChangeWarnings(cautions)), StatusCode::NO_CONTENT))
}

/// Creates a link that signs the user in once. Earlier links of the user stop working.
#[utoipa::path(
    post, path = "/api/v1/users/{name}/invitation", tag = "access", params(("name" = String, Path)),
    responses((status = 200, body = UserInvitation))
)]
async fn invite_user(
    State(state): State<ApiState>,
    caller: Caller,
    headers: HeaderMap,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<UserInvitation>> {
    let audited = state.auditing(&caller, "user.invite", &name);
    let code = state.access.invite(&name).await;
    audited.ended(&code);
    let url = login_url(&state.address.url_for(&headers), code?.expose_secret());
    let expires_at = Timestamp::from(clock::precise() + INVITATION_TTL);
    Ok(Json(UserInvitation { url, expires_at }))
}

/// Links an account of the authorization server to a user. An account without a link is a separate user. The link moves
/// the keys, conversations and documents of that separate user to the user in the path. The request fails if an access
/// rule or limit names the separate user.
#[utoipa::path(
    post, path = "/api/v1/users/{name}/accounts", tag = "access", params(("name" = String, Path)),
    request_body = NewLinkedAccount, responses((status = 200, body = User))
)]
async fn link_account(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(NewLinkedAccount { account }): ApiJson<NewLinkedAccount>,
) -> ApiResult<Json<User>> {
    let audited = state.auditing(&caller, "user.link", &format!("{name} ({account})"));
    let limits = limits_with(&state, ReferenceTarget::Account, &account);
    let linked = if limits.is_empty() {
        state.access.link_account(&name, &account).await
    } else {
        Err(state.access.in_use(&RuleCaller::User(account), limits))
    };
    audited.ended(&linked);
    Ok(Json(linked?))
}

/// Unlinks an account from a user. From its next request, the account is a separate user again.
#[utoipa::path(
    delete, path = "/api/v1/users/{name}/accounts/{account}", tag = "access",
    params(("name" = String, Path), ("account" = String, Path)), responses((status = 200, body = User))
)]
async fn unlink_account(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((name, account)): ApiPath<(String, String)>,
) -> ApiResult<Json<User>> {
    let audited = state.auditing(&caller, "user.unlink", &format!("{name} ({account})"));
    let unlinked = state.access.unlink_account(&name, &account).await;
    audited.ended(&unlinked);
    Ok(Json(unlinked?))
}

/// The limits that name this caller, as an error lists them.
pub(crate) fn limits_with(state: &ApiState, target: ReferenceTarget, name: &str) -> Vec<String> {
    let limits = state.limits.list().into_iter();
    let meant = limits.filter(|limit| limit.definition.refers_to(target, name));
    meant.map(|limit| format!("limit {}", limit.name)).collect()
}
