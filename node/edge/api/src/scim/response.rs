//! Responses: resources with the attributes that the caller has selected, and lists of them.

use axum::response::{IntoResponse, Response};
use http::header;
use scim_v2::schema_urns;
use serde_json::{Value, json};
use troupe_edge::scim_problem::SCIM_JSON;
use troupe_identity::access::ProvisionedResource;

use super::schema::{Object, Resource, field};

/// Maximum number of resources in a list.
pub const PAGE_RESOURCES_MAX: usize = 1_000;

pub fn respond(body: &Value) -> Response {
    ([(header::CONTENT_TYPE, SCIM_JSON)], body.to_string()).into_response()
}

/// `start` counts from 1.
pub fn respond_list(page: &[Value], start: usize, total: usize) -> Response {
    respond(&json!({
        "schemas": [schema_urns::LIST_RESPONSE],
        "totalResults": total,
        "startIndex": start,
        "itemsPerPage": page.len(),
        "Resources": page,
    }))
}

/// A resource with all its attributes. `base` is the URL of `/scim/v2`.
pub fn complete(resource: &Resource, stored: &ProvisionedResource, base: &str) -> Object {
    let mut object = Object::new();
    object.insert("schemas".to_owned(), json!([resource.urn]));
    object.insert("id".to_owned(), json!(stored.id));
    object.extend(stored.attributes.clone());
    let (name, endpoint) = resource.related;
    let mut related = Vec::new();
    for (id, display) in &stored.related {
        related.push(json!({ "value": id, "display": display, "$ref": format!("{base}/{endpoint}/{id}") }));
    }
    object.insert(name.to_owned(), Value::Array(related));
    let meta = json!({
        "resourceType": resource.name,
        "created": stored.created_at,
        "lastModified": stored.updated_at,
        "location": format!("{base}/{}/{}", resource.endpoint, stored.id),
    });
    object.insert("meta".to_owned(), meta);
    object
}

/// A resource as the parameters `attributes` and `excludedAttributes` select it.
pub fn selected(resource: &Resource, mut object: Object, parameters: &Object) -> Value {
    for (parameter, is_wanted) in [("attributes", true), ("excludedAttributes", false)] {
        let lists: Vec<&str> = match field(parameters, parameter) {
            Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).collect(),
            other => Vec::from_iter(other.and_then(Value::as_str)),
        };
        let names = lists.iter().flat_map(|list| list.split(','));
        let mut paths: Vec<&str> = names.map(|name| resource.local(name.trim())).collect();
        paths.retain(|path| !path.is_empty());
        if !paths.is_empty() {
            object.retain(|name, value| {
                name == "id" || name == "schemas" || select(name, value, &paths, is_wanted)
            });
        }
    }
    Value::Object(object)
}

/// Returns whether an attribute stays, and removes those of its parts that do not.
fn select(name: &str, value: &mut Value, paths: &[&str], is_wanted: bool) -> bool {
    let mut parts = Vec::new();
    for path in paths {
        match path.split_once('.') {
            None if path.eq_ignore_ascii_case(name) => return is_wanted,
            Some((parent, part)) if parent.eq_ignore_ascii_case(name) => parts.push(part),
            _ => {}
        }
    }
    if parts.is_empty() {
        return !is_wanted;
    }
    let elements = match value {
        Value::Array(elements) => elements.as_mut_slice(),
        single => std::slice::from_mut(single),
    };
    for element in elements.iter_mut().filter_map(Value::as_object_mut) {
        element.retain(|name, value| select(name, value, &parts, is_wanted));
    }
    true
}
