//! Request data that is mirrored into headers (revision 2026-07-28, transports): names, and the arguments of tools
//! that are annotated with `x-mcp-header`. Pure.

use std::collections::{BTreeMap, HashSet};

use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use serde_json::Value;
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::{edit, string_of};
use troupe_protocol::mcp::{ToolDescriptor, header};

/// The annotation in a property's schema.
const ANNOTATION: &str = "x-mcp-header";
/// Keywords whose values are data and not schemas.
const DATA_KEYWORDS: [&str; 4] = ["const", "default", "enum", "examples"];

/// An argument that is mirrored into a header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MirroredArgument {
    header: HeaderName,
    /// The property names that lead from the arguments to the value.
    path: Vec<String>,
}

/// The mirrored arguments in a tool's input schema.
///
/// What is wrong with an annotation. Tools with invalid annotations must not be used over HTTP.
pub(crate) fn mirrors_of(schema: &Value) -> Result<Vec<MirroredArgument>, String> {
    let mut mirrors = Vec::new();
    visit(schema, &mut Vec::new(), true, &mut mirrors)?;
    let mut seen = HashSet::new();
    match mirrors.iter().find(|mirror| !seen.insert(mirror.header.clone())) {
        Some(twice) => Err(format!(
            "two properties of the input schema map to the same header {} (`{ANNOTATION}`)",
            twice.header
        )),
        None => Ok(mirrors),
    }
}

/// The headers for the arguments of one call.
pub(crate) fn headers_for(mirrors: &[MirroredArgument], params: &RawValue) -> HeaderMap {
    let mut headers = HeaderMap::new();
    let Some(arguments) = edit::member(params, "arguments") else {
        return headers;
    };
    for mirror in mirrors {
        if let Some(text) = mirror.value_in(arguments) {
            headers.insert(mirror.header.clone(), header_value(&text));
        }
    }
    headers
}

/// The decoded `Mcp-Param-*` headers of a client's request; `None` for a value that cannot be decoded.
pub type ParamHeaders = BTreeMap<String, Option<String>>;

/// Checks that a client's headers match its arguments.
///
/// Which header is missing, cannot be decoded, or differs from the argument.
pub(crate) fn check(
    mirrors: &[MirroredArgument],
    params: Option<&RawValue>,
    given: &ParamHeaders,
) -> Result<(), String> {
    let arguments = params.and_then(|params| edit::member(params, "arguments"));
    for mirror in mirrors {
        let header = mirror.header.as_str();
        let in_body = arguments.and_then(|arguments| mirror.value_in(arguments));
        match (given.get(header), in_body) {
            (None, None) => {}
            (None, Some(_)) => {
                return Err(format!(
                    "the header {header} is missing; repeat the value of the argument in this header"
                ));
            }
            (Some(None), _) => {
                return Err(format!(
                    "the value of the header {header} is not Base64-encoded UTF-8"
                ));
            }
            (Some(Some(in_header)), Some(in_body)) if is_same(in_header, &in_body) => {}
            (Some(Some(in_header)), _) => {
                return Err(format!(
                    "the header {header} is {in_header:?}, but the arguments contain another value"
                ));
            }
        }
    }
    Ok(())
}

/// Compares values. Numbers can have several notations.
fn is_same(in_header: &str, in_body: &str) -> bool {
    let number = |text: &str| text.parse::<f64>().ok().filter(|number| number.is_finite());
    in_header == in_body
        || number(in_header)
            .zip(number(in_body))
            .is_some_and(|(header, body)| header == body)
}

impl MirroredArgument {
    /// The argument as text for the header; `None` if it is absent or null.
    fn value_in(&self, arguments: &RawValue) -> Option<String> {
        let value = self
            .path
            .iter()
            .try_fold(arguments, |object, name| edit::member(object, name))?;
        let is_there = value.get() != "null";
        is_there.then(|| string_of(value).map_or_else(|| value.get().to_owned(), |text| text.into_owned()))
    }
}

/// `path` leads to the schema if `reachable` is set: the schema is then reachable through `properties` alone.
fn visit(
    schema: &Value,
    path: &mut Vec<String>,
    reachable: bool,
    mirrors: &mut Vec<MirroredArgument>,
) -> Result<(), String> {
    let members = match schema {
        Value::Object(members) => members,
        Value::Array(items) => {
            return items
                .iter()
                .try_for_each(|item| visit(item, path, false, mirrors));
        }
        _ => return Ok(()),
    };
    if let Some(annotation) = members.get(ANNOTATION) {
        if !reachable || path.is_empty() {
            return Err(format!(
                "`{ANNOTATION}` is not allowed in this part of the input schema"
            ));
        }
        mirrors.push(mirror(annotation, members.get("type"), path)?);
    }
    for (keyword, value) in members {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(properties)) => {
                for (name, property) in properties {
                    path.push(name.clone());
                    visit(property, path, reachable, mirrors)?;
                    path.pop();
                }
            }
            (keyword, _) if DATA_KEYWORDS.contains(&keyword) => {}
            (_, value) => visit(value, path, false, mirrors)?,
        }
    }
    Ok(())
}

fn mirror(annotation: &Value, kind: Option<&Value>, path: &[String]) -> Result<MirroredArgument, String> {
    if !matches!(
        kind.and_then(Value::as_str),
        Some("string" | "integer" | "boolean")
    ) {
        return Err(format!(
            "`{ANNOTATION}` requires a property of the type `string`, `integer` or `boolean`"
        ));
    }
    let name = annotation.as_str().filter(|name| !name.is_empty());
    let name = name.ok_or_else(|| format!("`{ANNOTATION}` must be a string that is not empty"))?;
    let header = format!("{}{}", header::PARAM_PREFIX, name.to_ascii_lowercase());
    let header = HeaderName::try_from(header)
        .map_err(|_| format!("`{ANNOTATION}` is {name:?}, which is not valid in the name of a header"))?;
    Ok(MirroredArgument {
        header,
        path: path.to_vec(),
    })
}

/// Encodes a header value as revision 2026-07-28 requires.
fn header_value(text: &str) -> HeaderValue {
    HeaderValue::from_str(&header::encode_value(text)).unwrap_or_else(|_| HeaderValue::from_static(""))
}

/// As [`check`], with the description of the called tool.
pub(crate) fn check_call(
    tools: &[ToolDescriptor],
    params: Option<&RawValue>,
    given: &ParamHeaders,
) -> Result<(), String> {
    let name = params.and_then(|params| edit::string_member(params, "name"));
    let tool = tools.iter().find(|tool| Some(&*tool.name) == name.as_deref());
    // Few tools have annotations, and parsing a schema takes longer than the rest of a call.
    let Some(tool) = tool.filter(|tool| tool.raw.get().contains(ANNOTATION)) else {
        return Ok(());
    };
    match mirrors_of(&tool.tool().input_schema) {
        Ok(mirrors) => check(&mirrors, params, given),
        // An invalid annotation is an error of the server, not of the client.
        Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn annotated_arguments_are_also_sent_as_headers() {
        let schema = json!({"type": "object", "properties": {
            "region": {"type": "string", "x-mcp-header": "Region"},
            "x-mcp-header": {"type": "string"},
            "options": {"type": "object", "properties": {"limit": {"type": "integer", "x-mcp-header": "Limit"}}},
            "dry": {"type": "boolean", "x-mcp-header": "Dry"},
        }});
        let mirrors = mirrors_of(&schema).unwrap();
        let params = r#"{"name":"t","arguments":{"region":"us-west1","options":{"limit":42},"dry":null}}"#;
        let headers = headers_for(&mirrors, &RawValue::from_string(params.to_owned()).unwrap());
        assert_eq!(
            (
                headers.len(),
                &headers["mcp-param-region"],
                &headers["mcp-param-limit"]
            ),
            (2, &header_value("us-west1"), &header_value("42"))
        );
    }

    #[test]
    fn invalid_annotations_are_rejected() {
        let property = |schema: Value| mirrors_of(&json!({"properties": {"a": schema}}));
        for wrong in [
            json!({"type": "number", "x-mcp-header": "A"}),
            json!({"type": "string", "x-mcp-header": ""}),
            json!({"type": "string", "x-mcp-header": "a b"}),
            json!({"type": "array", "items": {"type": "string", "x-mcp-header": "A"}}),
            json!({"anyOf": [{"type": "string", "x-mcp-header": "A"}]}),
        ] {
            assert!(property(wrong.clone()).is_err(), "{wrong}");
        }
        let twice = json!({"properties": {
            "a": {"type": "string", "x-mcp-header": "Same"},
            "b": {"type": "string", "x-mcp-header": "same"},
        }});
        assert!(mirrors_of(&twice).is_err());
    }

    #[test]
    fn headers_must_match_arguments() {
        let schema = serde_json::json!({ "properties": {
            "region": { "type": "string", "x-mcp-header": "Region" },
            "count": { "type": "integer", "x-mcp-header": "Count" },
        } });
        let mirrors = mirrors_of(&schema).unwrap();
        let check = |arguments: &str, given: &[(&str, Option<&str>)]| {
            let params = format!(r#"{{"arguments":{arguments}}}"#);
            let params = RawValue::from_string(params).unwrap();
            let given = given
                .iter()
                .map(|(name, value)| (format!("mcp-param-{name}"), value.map(str::to_owned)));
            super::check(&mirrors, Some(&params), &given.collect())
        };
        let region = ("region", Some("eu"));
        let count = ("count", Some("42.0"));
        assert!(check(r#"{"region":"eu","count":42}"#, &[region, count]).is_ok());
        assert!(check(r#"{"region":null}"#, &[]).is_ok());
        assert!(check(r#"{"region":"eu"}"#, &[region, ("unknown", None)]).is_ok());
        assert!(check(r#"{"region":"eu"}"#, &[]).is_err(), "left out");
        assert!(check(r#"{"region":"us"}"#, &[region]).is_err(), "another");
        assert!(check("{}", &[region]).is_err(), "only in the header");
        assert!(
            check(r#"{"region":"eu"}"#, &[("region", None)]).is_err(),
            "unreadable"
        );
    }
}
