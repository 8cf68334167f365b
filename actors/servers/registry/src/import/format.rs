//! Recognises what a file contains.

use serde_json::Value;

use super::super::error::RegistryError;
use super::client;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DetectedFormat {
    /// The configuration of an MCP client.
    Client,
    /// Entries of an MCP registry.
    Registry,
}

pub(super) fn recognise(value: &Value) -> Result<DetectedFormat, RegistryError> {
    // A manifest may quote a client's configuration, and Continue's files have a name and a version.
    let is_manifest = ["packages", "remotes", "version_detail"]
        .iter()
        .any(|member| value.get(member).is_some());
    if !is_manifest && client::has_servers(value) {
        return Ok(DetectedFormat::Client);
    }
    let is_registry = match value {
        Value::Array(entries) => entries.iter().any(is_entry),
        Value::Object(object) => match object.get("servers") {
            Some(Value::Array(entries)) => entries.is_empty() || entries.iter().any(is_entry),
            _ => is_entry(value),
        },
        _ => false,
    };
    if is_registry {
        return Ok(DetectedFormat::Registry);
    }
    Err(RegistryError::import(other_content(value).unwrap_or(
        "no MCP servers found. Import a server.json or the configuration file of an MCP client, such as \
         {\"mcpServers\": {\"NAME\": {\"command\": …}}}",
    )))
}

/// Whether a value is an entry of a registry: a manifest, bare or with what the registry says of it.
fn is_entry(value: &Value) -> bool {
    let manifest = value.get("server").filter(|server| server.is_object());
    let manifest = manifest.unwrap_or(value);
    let members = ["version", "version_detail", "packages", "remotes", "repository"];
    manifest["name"].is_string() && members.iter().any(|member| manifest.get(member).is_some())
}

/// What to do with a file that people take for one of MCP servers.
fn other_content(value: &Value) -> Option<&'static str> {
    let has = |member: &str| value.get(member).is_some();
    if has("openapi") || has("swagger") {
        Some("the file is an OpenAPI document; add the document with `troupe server add NAME --openapi FILE`")
    } else if has("manifest_version") || has("dxt_version") {
        Some(
            "the file is the manifest of an MCP bundle; add the bundle with `troupe server add NAME -- mcpb URL`",
        )
    } else if client::is_server(value) {
        Some("the server has no name; write {\"mcpServers\": {\"NAME\": {…}}}")
    } else {
        None
    }
}
