//! Swagger 2.0 as OpenAPI 3.0, as far as tools need it. Schemas stay where references find them. Pure.

use serde_json::{Map, Value, json};

use super::document::{headers_of_responses, resolved};
use super::style::SLASH_EXTENSIONS;
use super::tool::METHODS;

/// Members of a parameter that are not part of its schema.
const NOT_OF_SCHEMA: [&str; 7] = [
    "name",
    "in",
    "description",
    "required",
    "allowEmptyValue",
    "collectionFormat",
    "schema",
];
const FORM: &str = "application/x-www-form-urlencoded";
const MULTIPART: &str = "multipart/form-data";

/// Converts a document.
pub(super) fn converted(mut root: Value) -> Value {
    let mut paths = Map::new();
    let of_document = resolved(&root, &root["paths"]).and_then(Value::as_object);
    for (path, item) in of_document.into_iter().flatten() {
        if let Some(item) = resolved(&root, item) {
            paths.insert(path.clone(), path_item(&root, item));
        }
    }
    let schemes = root["securityDefinitions"].as_object().into_iter().flatten();
    let schemes: Map<String, Value> = schemes
        .map(|(name, scheme)| (name.clone(), security_scheme(scheme)))
        .collect();
    let servers = servers(&root);
    if let Value::Object(root) = &mut root {
        root.retain(|name, _| !matches!(name.as_str(), "swagger" | "securityDefinitions" | "responses"));
        root.insert("openapi".to_owned(), json!("3.0.4"));
        root.insert("servers".to_owned(), servers);
        root.insert("components".to_owned(), json!({ "securitySchemes": schemes }));
        root.insert("paths".to_owned(), Value::Object(paths));
    }
    root
}

/// `host`, `basePath` and `schemes` as servers. Without a host or a scheme, those of the document's URL count.
fn servers(root: &Value) -> Value {
    let base_path = root["basePath"].as_str().unwrap_or("/");
    let Some(host) = root["host"].as_str().filter(|host| !host.is_empty()) else {
        return json!([{ "url": base_path }]);
    };
    let is_local = ["localhost", "127.", "[::1]"]
        .iter()
        .any(|local| host.starts_with(local));
    let preferred = if is_local {
        ["http", "https"]
    } else {
        ["https", "http"]
    };
    let named = strings(&root["schemes"]);
    let mut schemes: Vec<&str> = preferred
        .into_iter()
        .filter(|scheme| named.contains(scheme))
        .collect();
    let mut urls = Vec::new();
    if schemes.is_empty() {
        urls.push(json!({ "url": format!("//{host}{base_path}") }));
        schemes.push(preferred[0]);
    }
    let url = |scheme| json!({ "url": format!("{scheme}://{host}{base_path}") });
    urls.extend(schemes.into_iter().map(url));
    Value::Array(urls)
}

fn strings(list: &Value) -> Vec<&str> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(Value::as_str).collect()
}

fn security_scheme(scheme: &Value) -> Value {
    if scheme["type"] == "basic" {
        json!({ "type": "http", "scheme": "basic" })
    } else {
        scheme.clone()
    }
}

fn path_item(root: &Value, item: &Value) -> Value {
    let mut converted = Map::new();
    for method in METHODS {
        let operation = item.get(method).and_then(|operation| resolved(root, operation));
        if let Some(Value::Object(operation)) = operation {
            converted.insert(method.to_owned(), converted_operation(root, item, operation));
        }
    }
    Value::Object(converted)
}

fn converted_operation(root: &Value, item: &Value, operation: &Map<String, Value>) -> Value {
    let mut converted = operation.clone();
    converted.retain(|name, _| !matches!(name.as_str(), "responses" | "consumes" | "produces" | "schemes"));
    let headers = operation
        .get("responses")
        .and_then(|responses| headers_of_responses(root, responses));
    converted.extend(headers.map(|headers| ("responses".to_owned(), headers)));
    let consumes = operation.get("consumes").unwrap_or(&root["consumes"]);
    let consumes = strings(consumes);
    let mut parameters = Vec::new();
    let mut fields = Vec::new();
    for parameter in all_parameters(root, item, operation) {
        match parameter["in"].as_str() {
            Some("body") => {
                converted.insert("requestBody".to_owned(), body(parameter, &consumes));
            }
            Some("formData") => fields.push(parameter),
            _ => parameters.push(converted_parameter(parameter)),
        }
    }
    if !fields.is_empty() {
        converted.insert("requestBody".to_owned(), form(&fields, &consumes));
    }
    converted.insert("parameters".to_owned(), Value::Array(parameters));
    Value::Object(converted)
}

/// The operation's parameters, and those of its path that it does not replace.
fn all_parameters<'a>(root: &'a Value, item: &'a Value, operation: &'a Map<String, Value>) -> Vec<&'a Value> {
    let lists = [operation.get("parameters"), item.get("parameters")];
    let named = lists.into_iter().flatten().filter_map(Value::as_array).flatten();
    let mut parameters: Vec<&Value> = Vec::new();
    for parameter in named.filter_map(|parameter| resolved(root, parameter)) {
        let is_same = |other: &&Value| other["name"] == parameter["name"] && other["in"] == parameter["in"];
        if !parameters.iter().any(is_same) {
            parameters.push(parameter);
        }
    }
    parameters
}

fn body(parameter: &Value, consumes: &[&str]) -> Value {
    let media_types = if consumes.is_empty() {
        &["application/json"][..]
    } else {
        consumes
    };
    let content = media_types.iter().map(|media_type| {
        let schema = &parameter["schema"];
        ((*media_type).to_owned(), json!({ "schema": schema }))
    });
    json!({
        "description": parameter["description"],
        "required": parameter["required"],
        "content": content.collect::<Map<String, Value>>(),
    })
}

fn form(fields: &[&Value], consumes: &[&str]) -> Value {
    let mut properties = Map::new();
    let mut encoding = Map::new();
    let mut required = Vec::new();
    for field in fields {
        let Some(name) = field["name"].as_str() else {
            continue;
        };
        let mut schema = schema_of(field);
        if let Some(description) = field["description"].as_str() {
            schema["description"] = description.into();
        }
        if schema["type"] == "array" {
            let (style, explode) = style(field);
            encoding.insert(name.to_owned(), json!({ "style": style, "explode": explode }));
        }
        if field["required"] == true {
            required.push(name);
        }
        properties.insert(name.to_owned(), schema);
    }
    let has_file = fields.iter().any(|field| field["type"] == "file");
    let is_multipart = has_file || (consumes.contains(&MULTIPART) && !consumes.contains(&FORM));
    let media_type = if is_multipart { MULTIPART } else { FORM };
    let schema = json!({ "type": "object", "properties": properties, "required": required });
    json!({
        "required": !required.is_empty(),
        "content": { media_type: { "schema": schema, "encoding": encoding } },
    })
}

fn converted_parameter(parameter: &Value) -> Value {
    let mut converted = json!({
        "name": parameter["name"],
        "in": parameter["in"],
        "description": parameter["description"],
        "required": parameter["required"],
        "schema": schema_of(parameter),
    });
    for name in SLASH_EXTENSIONS
        .into_iter()
        .filter(|name| parameter[name] == true)
    {
        converted[name] = true.into();
    }
    if parameter["in"] == "query" && parameter["type"] == "array" {
        let (style, explode) = style(parameter);
        converted["style"] = style.into();
        converted["explode"] = explode.into();
    }
    converted
}

fn schema_of(parameter: &Value) -> Value {
    let members = parameter.as_object().into_iter().flatten();
    let members = members.filter(|(name, _)| !NOT_OF_SCHEMA.contains(&name.as_str()));
    let schema: Map<String, Value> = members
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect();
    Value::Object(schema)
}

/// The style for a `collectionFormat`.
fn style(parameter: &Value) -> (&'static str, bool) {
    match parameter["collectionFormat"].as_str() {
        Some("multi") => ("form", true),
        Some("ssv") => ("spaceDelimited", false),
        Some("tsv") => ("tabDelimited", false),
        Some("pipes") => ("pipeDelimited", false),
        _ => ("form", false),
    }
}
