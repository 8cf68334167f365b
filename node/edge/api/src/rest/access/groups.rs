//! Groups of users.

use std::collections::HashMap;

use axum::{Extension, Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::AccessError;
use troupe_policy::Policy;
use troupe_protocol::{
    access::{Group, GroupDetail, ListedGroup, NewAccessRule, NewGroup, RuleCaller, User},
    api::{Page, PageQuery},
    error::Code,
};
use troupe_registry::RegistryError;
use troupe_runtime::blocking;
use troupe_setup::references::ReferenceTarget;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{access_changes, granting, limits_with, membership_cautions, page};
use crate::state::ApiState;
use crate::status::findings::ChangeWarnings;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_groups, put_group))
        .routes(routes!(show_group, remove_group))
}

fn list_of<'a>(policy: &'a Policy, group: &str) -> Option<&'a NewAccessRule> {
    let caller = RuleCaller::Group(group.to_owned());
    let mut rules = policy.rules().map(|rule| &rule.definition);
    rules.find(|rule| rule.is_server_list_of(&caller))
}

pub(crate) fn detail_of(policy: &Policy, name: &str) -> Option<GroupDetail> {
    let group = policy.groups().find(|group| group.name == name)?.clone();
    let names = |is_member: &dyn Fn(&User) -> bool| {
        let members = policy.users().filter(|user| is_member(user));
        let mut names = Vec::from_iter(members.map(|user| user.name.clone()));
        names.sort();
        names
    };
    Some(GroupDetail {
        named_members: names(&|user| user.groups.contains(&group.name)),
        only_servers: list_of(policy, name).and_then(|list| list.except_servers.clone()),
        listed: ListedGroup {
            members: names(&|user| policy.groups_of(user).contains(&group.name)),
            group,
        },
    })
}

/// Returns a group with its members and its list of the only servers.
#[utoipa::path(
    get, path = "/api/v1/groups/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 200, body = GroupDetail))
)]
async fn show_group(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<GroupDetail>> {
    let detail = detail_of(&state.access.policy().load(), &name);
    Ok(Json(detail.ok_or(AccessError::GroupNotFound { name })?))
}

/// Lists the groups.
#[utoipa::path(
    get, path = "/api/v1/groups", tag = "access", params(PageQuery), responses((status = 200, body = Page<ListedGroup>))
)]
async fn list_groups(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<ListedGroup>>> {
    let listing = blocking(move || {
        let policy = state.access.policy().load_full();
        let mut members: HashMap<String, Vec<String>> = HashMap::new();
        for user in state.access.users() {
            for group in policy.groups_of(&user) {
                members.entry(group).or_default().push(user.name.clone());
            }
        }
        let groups = state.access.groups().into_iter().map(|group| ListedGroup {
            members: members.remove(&group.name).unwrap_or_default(),
            group,
        });
        page(groups.collect(), |listed| listed.group.name.as_str(), &query)
    });
    let page = listing
        .await
        .map_err(|error| ApiError::new(Code::Internal, error.to_string()))?;
    Ok(Json(page))
}

/// Creates or changes a group. Absent fields of an existing group keep their values.
/// Its members and its list of the only servers change in the same write.
#[utoipa::path(
    post, path = "/api/v1/groups", tag = "access", request_body = NewGroup, responses((status = 200, body = Group))
)]
async fn put_group(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(new): ApiJson<NewGroup>,
) -> ApiResult<(Extension<ChangeWarnings>, Json<Group>)> {
    let mut subject = new.name.clone();
    if let Some(owns) = &new.owns {
        for name in owns {
            let entry = state.registry.view().get(name);
            entry.ok_or_else(|| RegistryError::NotFound { name: name.clone() })?;
        }
        subject = format!("{subject}, owns [{}]", owns.join(", "));
    }
    if let Some(audits) = new.audits {
        subject = format!("{subject}, audits: {audits}");
    }
    if let Some(plans) = new.plans {
        subject = format!("{subject}, plans: {plans}");
    }
    let list = new.rule();
    if let Some(list) = &list {
        access_changes::check_rule(&state, list)?;
    }
    let former_list = list_of(&state.access.policy().load(), &new.name).cloned();
    let of_members = NewGroup {
        name: new.name.clone(),
        join: new.join.clone(),
        leave: new.leave.clone(),
        ..NewGroup::default()
    };
    let members = [&new.join[..], &new.leave].concat();
    // Memberships are in the records of the users.
    let audited = if new == of_members && !members.is_empty() {
        state.auditing(&caller, "user.change", &members.join(", "))
    } else {
        state.auditing(&caller, "group.put", &subject)
    };
    let mut provisioned = state.access.users();
    provisioned.retain(|user| {
        members.contains(&user.name) && state.access.scim().is_provisioned(user).unwrap_or_default()
    });
    let put = state.access.put_group(new, &caller.principal).await;
    audited.ended(&put);
    let group = put?;
    if let Some(list) = &list {
        granting::grant_listed(&state, &caller, list, former_list).await?;
    }
    let mut cautions = Vec::new();
    let users = state.access.users();
    for before in &provisioned {
        if let Some(after) = users.iter().find(|user| user.id == before.id) {
            cautions.extend(membership_cautions(&state, before, after));
        }
    }
    Ok((Extension(ChangeWarnings(cautions)), Json(group)))
}

/// Removes a group, but not the users in the group. The request fails if an access rule or limit names the group.
#[utoipa::path(
    delete, path = "/api/v1/groups/{name}", tag = "access", params(("name" = String, Path)),
    responses((status = 204, description = "removed"))
)]
async fn remove_group(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "group.remove", &name);
    let limits = limits_with(&state, ReferenceTarget::Group, &name);
    let removed = if limits.is_empty() {
        state.access.remove_group(&name).await
    } else {
        Err(state.access.in_use(&RuleCaller::Group(name), limits))
    };
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}
