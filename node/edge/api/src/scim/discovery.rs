//! What the server says about itself: its features, its resources and their schemas.

use axum::extract::State;
use axum::response::Response;
use scim_v2::schema_urns;
use serde_json::{Value, json};
use troupe_edge::{ApiError, ApiPath, ApiResult};
use troupe_protocol::error::Code;

use super::patch::OPERATIONS_MAX;
use super::response::{PAGE_RESOURCES_MAX, respond, respond_list};
use super::schema::{Attribute, AttributeType, RESOURCES, Resource};
use crate::state::ApiState;

pub async fn features(State(state): State<ApiState>) -> Response {
    let bytes_max = state.config.edge.body_bytes_max.count();
    respond(&json!({
        "schemas": [schema_urns::SERVICE_PROVIDER_CONFIG],
        "patch": { "supported": true },
        "filter": { "supported": true, "maxResults": PAGE_RESOURCES_MAX },
        // authentik divides a PATCH by these limits.
        "bulk": { "supported": false, "maxOperations": OPERATIONS_MAX, "maxPayloadSize": bytes_max },
        "changePassword": { "supported": false },
        "sort": { "supported": false },
        "etag": { "supported": false },
        "authenticationSchemes": [
            { "type": "oauthbearertoken", "name": "API key", "description": "A key from `troupe key add NAME --scim`" },
        ],
    }))
}

pub async fn resource_types() -> Response {
    respond_list(&RESOURCES.map(type_of), 1, RESOURCES.len())
}

pub async fn resource_type(ApiPath(id): ApiPath<String>) -> ApiResult<Response> {
    one_of(&RESOURCES.map(type_of), &id)
}

pub async fn schemas() -> Response {
    respond_list(&RESOURCES.map(schema_of), 1, RESOURCES.len())
}

pub async fn schema(ApiPath(id): ApiPath<String>) -> ApiResult<Response> {
    one_of(&RESOURCES.map(schema_of), &id)
}

fn one_of(all: &[Value], id: &str) -> ApiResult<Response> {
    let found = all.iter().find(|one| one["id"] == id).map(respond);
    found.ok_or_else(|| {
        ApiError::new(
            Code::NotFound,
            format!("`{id}` does not exist; omit it to list all"),
        )
    })
}

fn type_of(resource: &Resource) -> Value {
    json!({
        "schemas": [schema_urns::RESOURCE_TYPE],
        "id": resource.name,
        "name": resource.name,
        "endpoint": format!("/{}", resource.endpoint),
        "schema": resource.urn,
    })
}

fn schema_of(resource: &Resource) -> Value {
    // All resources have these two, so no schema lists them.
    let own = resource
        .attributes
        .iter()
        .filter(|attribute| !["id", "externalId"].contains(&attribute.name));
    let attributes: Vec<Value> = own
        .map(|attribute| describe(attribute, attribute.name == resource.key))
        .collect();
    json!({ "schemas": [schema_urns::SCHEMA], "id": resource.urn, "name": resource.name, "attributes": attributes })
}

fn describe(attribute: &Attribute, is_key: bool) -> Value {
    let mut described = json!({
        "name": attribute.name,
        "type": "string",
        "multiValued": matches!(attribute.form, AttributeType::List(_)),
        "required": is_key,
        "caseExact": matches!(attribute.form, AttributeType::Exact | AttributeType::Reference(_)),
        "mutability": if attribute.is_read_only { "readOnly" } else { "readWrite" },
        "returned": "default",
        "uniqueness": if is_key { "server" } else { "none" },
    });
    match attribute.form {
        AttributeType::Text | AttributeType::Exact => {}
        AttributeType::Boolean => described["type"] = json!("boolean"),
        AttributeType::Reference(to) => {
            described["type"] = json!("reference");
            described["referenceTypes"] = json!([to]);
        }
        AttributeType::Complex(parts) | AttributeType::List(parts) => {
            described["type"] = json!("complex");
            described["subAttributes"] = parts.iter().map(|part| describe(part, false)).collect();
        }
    }
    described
}
