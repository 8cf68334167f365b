//! The handlers for users and groups.

use std::collections::BTreeSet;

use axum::{
    extract::{FromRequestParts, State},
    response::{IntoResponse, Response},
};
use http::{HeaderMap, StatusCode, header, request::Parts};
use serde_json::Value;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_identity::access::{AccessError, ProvisionRequest, ProvisionedKind, ProvisionedResource};
use troupe_protocol::{
    access::{AccountSubject, UserId},
    error::Code,
};
use troupe_setup::references::ReferenceTarget;
use troupe_store::replicated::Conflict;
use troupe_store::retry_on_conflict;

use super::filter::{Condition, Unsupported};
use super::patch;
use super::response::{PAGE_RESOURCES_MAX, complete, respond, respond_list, selected};
use super::schema::{Object, RESOURCES, Resource, field, invalid_value};
use crate::rest::access::limits_with;
use crate::state::ApiState;

/// A request for one kind of resource. An extractor.
pub struct ResourceRequest {
    state: ApiState,
    caller: Caller,
    resource: &'static Resource,
    /// Empty if the path names no single resource.
    id: String,
    query: Object,
    base: String,
}

impl FromRequestParts<ApiState> for ResourceRequest {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> ApiResult<Self> {
        let ApiPath(segments) = ApiPath::<Vec<String>>::from_request_parts(parts, state).await?;
        let ApiQuery(query) = ApiQuery::<Object>::from_request_parts(parts, state).await?;
        let mut segments = segments.into_iter();
        let endpoint = segments.next().unwrap_or_default();
        let Some(resource) = RESOURCES.into_iter().find(|known| known.endpoint == endpoint) else {
            let detail = format!("/scim/v2/{endpoint} does not exist; use Users or Groups");
            return Err(ApiError::new(Code::NotFound, detail));
        };
        Ok(Self {
            state: state.clone(),
            caller: Caller::from_request_parts(parts, state).await?,
            resource,
            id: segments.next().unwrap_or_default(),
            query,
            base: base_url(state, &parts.headers),
        })
    }
}

fn base_url(state: &ApiState, headers: &HeaderMap) -> String {
    format!("{}/scim/v2", state.address.url_for(headers))
}

pub async fn list(call: ResourceRequest) -> ApiResult<Response> {
    page(&call.state, &[call.resource], &call.query, &call.base).await
}

pub async fn search(call: ResourceRequest, ApiJson(query): ApiJson<Object>) -> ApiResult<Response> {
    page(&call.state, &[call.resource], &query, &call.base).await
}

pub async fn search_all(
    State(state): State<ApiState>,
    headers: HeaderMap,
    ApiJson(query): ApiJson<Object>,
) -> ApiResult<Response> {
    page(&state, &RESOURCES, &query, &base_url(&state, &headers)).await
}

pub async fn show(call: ResourceRequest) -> ApiResult<Response> {
    Ok(call.respond(&call.stored().await?))
}

pub async fn create(call: ResourceRequest, ApiJson(body): ApiJson<Object>) -> ApiResult<Response> {
    let attributes = patch::whole(call.resource, &body)?;
    let name = attributes.get(call.resource.key).and_then(Value::as_str);
    let action = call.action("user.create", "group.put");
    let audited = call
        .state
        .auditing(&call.caller, action, name.unwrap_or_default());
    let change = call.provision(None, attributes).await;
    let created = match change {
        Ok(change) => call.write(change).await.map_err(ApiError::from),
        Err(error) => Err(error),
    };
    audited.ended(&created.as_ref().map_err(|error| error.problem()));
    let created = created?;
    let location = format!("{}/{}/{}", call.base, call.resource.endpoint, created.id);
    Ok((
        StatusCode::CREATED,
        [(header::LOCATION, location)],
        call.respond(&created),
    )
        .into_response())
}

pub async fn replace(call: ResourceRequest, ApiJson(body): ApiJson<Object>) -> ApiResult<Response> {
    let replaced = call.update(|_| patch::whole(call.resource, &body)).await?;
    Ok(call.respond(&replaced))
}

pub async fn change(call: ResourceRequest, ApiJson(body): ApiJson<Object>) -> ApiResult<Response> {
    let edit = |stored: &ProvisionedResource| {
        patch::patched(call.resource, complete(call.resource, stored, &call.base), &body)
    };
    let changed = call.update(edit).await?;
    // The members of a large group would be sent after each change of one.
    if matches!(call.resource.kind, ProvisionedKind::Group) && field(&call.query, "attributes").is_none() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    Ok(call.respond(&changed))
}

pub async fn remove(call: ResourceRequest) -> ApiResult<StatusCode> {
    let name = call.name_of(&call.stored().await?);
    let mut limited_groups: Vec<String> = call
        .state
        .access
        .groups()
        .into_iter()
        .map(|group| group.name)
        .collect();
    limited_groups.retain(|group| !limits_with(&call.state, ReferenceTarget::Group, group).is_empty());
    let audited = call.state.auditing(
        &call.caller,
        call.action("user.deactivate", "group.remove"),
        &name,
    );
    let removed = call
        .state
        .access
        .scim()
        .deprovision(call.resource.kind, &call.id, limited_groups)
        .await;
    audited.ended(&removed);
    if !removed? {
        return Err(call.not_found());
    }
    Ok(StatusCode::NO_CONTENT)
}

impl ResourceRequest {
    fn respond(&self, stored: &ProvisionedResource) -> Response {
        respond(&selected(
            self.resource,
            complete(self.resource, stored, &self.base),
            &self.query,
        ))
    }

    fn action(&self, of_user: &'static str, of_group: &'static str) -> &'static str {
        match self.resource.kind {
            ProvisionedKind::User => of_user,
            ProvisionedKind::Group => of_group,
        }
    }

    fn name_of(&self, stored: &ProvisionedResource) -> String {
        let name = stored.attributes.get(self.resource.key).and_then(Value::as_str);
        name.unwrap_or_default().to_owned()
    }

    fn not_found(&self) -> ApiError {
        let detail = format!(
            "/scim/v2/{} has no resource with the ID `{}`",
            self.resource.endpoint, self.id
        );
        ApiError::new(Code::NotFound, detail)
    }

    async fn stored(&self) -> ApiResult<ProvisionedResource> {
        let stored = self
            .state
            .access
            .scim()
            .provisioned(self.resource.kind, &self.id)
            .await?;
        stored.ok_or_else(|| self.not_found())
    }

    /// Writes what `edit` makes of the resource, and begins again if another request has changed it meanwhile.
    async fn update(
        &self,
        edit: impl Fn(&ProvisionedResource) -> ApiResult<Object>,
    ) -> ApiResult<ProvisionedResource> {
        let mut stored = self.stored().await?;
        let action = self.action("user.change", "group.put");
        let audited = self.state.auditing(&self.caller, action, &self.name_of(&stored));
        let attempts = async {
            let mut is_outdated = false;
            let written = retry_on_conflict!({
                if is_outdated {
                    stored = self.stored().await?;
                }
                let attributes = edit(&stored)?;
                let change = self.provision(Some(&stored), attributes).await?;
                match self.write(change).await {
                    Err(AccessError::Outdated) => is_outdated = true,
                    written => return written.map_err(ApiError::from),
                }
                Err(Conflict::at(self.resource.endpoint, &self.id).into())
            });
            // In SCIM, status 409 reports a duplicate. Status 429 asks the identity provider to retry.
            written.map_err(|error| ApiError::new(Code::TooManyRequests, error.to_string()))
        };
        let updated: ApiResult<ProvisionedResource> = attempts.await;
        audited.ended(&updated.as_ref().map_err(|error| error.problem()));
        updated
    }

    /// Applies a change, and reports the parts that have no effect.
    async fn write(&self, change: ProvisionRequest) -> Result<ProvisionedResource, AccessError> {
        let mut skipped: BTreeSet<String> = change.members.iter().cloned().collect();
        let written = self
            .state
            .access
            .scim()
            .provision(&self.caller.principal, change)
            .await?;
        for (id, _) in &written.related {
            skipped.remove(id);
        }
        if !skipped.is_empty() {
            let group = self.name_of(&written);
            let members = Vec::from_iter(skipped).join(", ");
            tracing::warn!(
                group,
                members,
                "SCIM skipped members that are not provisioned users"
            );
            let text = format!(
                "The group {group} lacks members that are not provisioned users, such as nested groups: {members}"
            );
            self.state.scim_reports.add(&text);
        }
        if written.attributes.get("active") == Some(&true.into())
            && let Ok(id) = written.id.parse()
            && let Some(user) = self.state.access.policy().load().user(id)
            && user.is_deactivated
        {
            self.state.scim_reports.add(&format!(
                "The user {} is active at the provider, but stays deactivated until an administrator activates the user in Troupe",
                user.name
            ));
        }
        Ok(written)
    }

    async fn provision(
        &self,
        former: Option<&ProvisionedResource>,
        mut attributes: Object,
    ) -> ApiResult<ProvisionRequest> {
        let listed = attributes.remove("members").unwrap_or_default();
        let mut members = Vec::new();
        for member in listed.as_array().into_iter().flatten() {
            members.extend(member["value"].as_str().map(str::to_owned));
        }
        members.sort_unstable();
        members.dedup();
        // A deactivation must not wait for the provider's metadata, which the ID of an account needs.
        let subject = attributes.get("externalId");
        let keeps_account = former.is_some_and(|former| former.attributes.get("externalId") == subject);
        let subject = if !keeps_account {
            subject.and_then(Value::as_str)
        } else {
            None
        };
        Ok(ProvisionRequest {
            kind: self.resource.kind,
            former: former.map(|former| (former.id.clone(), former.version)),
            account: self.account(subject).await?,
            has_provider: !self.state.issuers.is_empty(),
            attributes,
            members,
        })
    }

    /// The account at the first identity provider that has this subject.
    async fn account(&self, subject: Option<&str>) -> ApiResult<Option<UserId>> {
        let issuer = self.state.issuers.names().into_iter().next();
        let ProvisionedKind::User = self.resource.kind else {
            return Ok(None);
        };
        let Some(_) = &issuer else {
            return Ok(None);
        };
        let Some(subject) = subject else {
            return Ok(None);
        };
        let subject = subject.to_owned();
        let id = self
            .state
            .issuers
            .user_id_of(&AccountSubject { issuer, subject })
            .await;
        id.map(Some).map_err(invalid_value)
    }
}

/// A page of the resources that the parameters ask for.
async fn page(
    state: &ApiState,
    resources: &[&'static Resource],
    parameters: &Object,
    base: &str,
) -> ApiResult<Response> {
    let start = number(parameters, "startIndex")?.unwrap_or(1).max(1);
    let count = number(parameters, "count")?
        .unwrap_or(PAGE_RESOURCES_MAX)
        .min(PAGE_RESOURCES_MAX);
    let mut page = Vec::new();
    let mut total = 0;
    for &resource in resources {
        let condition = match field(parameters, "filter") {
            Some(text) => Some(Condition::parse(
                resource,
                text.as_str().ok_or(Unsupported::Syntax)?,
            )?),
            None => None,
        };
        for stored in candidates(state, resource, condition.as_ref()).await? {
            let object = || complete(resource, &stored, base);
            if condition
                .as_ref()
                .is_some_and(|condition| !condition.holds(&object(), &[]))
            {
                continue;
            }
            total += 1;
            if total >= start && page.len() < count {
                page.push(selected(resource, object(), parameters));
            }
        }
    }
    Ok(respond_list(&page, start, total))
}

/// The resources that can meet a condition, as far as the ID or the stored attributes show.
async fn candidates(
    state: &ApiState,
    resource: &Resource,
    condition: Option<&Condition>,
) -> ApiResult<Vec<ProvisionedResource>> {
    let implied = condition.map(Condition::implied).unwrap_or_default();
    if let Some(id) = implied.get("id").and_then(Value::as_str) {
        return Ok(Vec::from_iter(
            state.access.scim().provisioned(resource.kind, id).await?,
        ));
    }
    if let Some(name) = implied.get(resource.key).and_then(Value::as_str) {
        return Ok(Vec::from_iter(
            state.access.scim().provisioned_named(resource.kind, name).await?,
        ));
    }
    let derived = ["id", resource.related.0];
    let keep = |attributes: &Object| condition.is_none_or(|condition| condition.holds(attributes, &derived));
    Ok(state.access.scim().all_provisioned(resource.kind, keep).await?)
}

/// A parameter in a query or in a body. A negative number counts as 0.
fn number(parameters: &Object, name: &str) -> ApiResult<Option<usize>> {
    let Some(value) = field(parameters, name) else {
        return Ok(None);
    };
    let number = value.as_i64().or_else(|| value.as_str()?.parse().ok());
    let number = number.ok_or_else(|| invalid_value(format!("`{name}` must be a whole number")))?;
    Ok(Some(usize::try_from(number).unwrap_or(0)))
}
