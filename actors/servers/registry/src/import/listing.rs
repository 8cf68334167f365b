//! Entries of registries as the versions that a catalogue lists.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::server::{OfficialStatus, ServerJson};
use troupe_protocol::text::without_byte_order_mark;

use super::server_json::{self, REGISTRY_META};
use super::{catalog, checked, legacy_registry, text};
use crate::RegistryError;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ListedVersion {
    pub manifest: ServerJson,
    pub status: OfficialStatus,
    /// Orders versions that are not semantic.
    pub published_at: Option<jiff::Timestamp>,
    /// Whether the registry marks it as the latest version.
    pub is_latest: bool,
}

impl ListedVersion {
    /// Reads an entry in any form that can be imported.
    ///
    /// # Errors
    /// The name of the entry, and what is wrong with it.
    pub fn read(entry: Value) -> Result<Self, String> {
        let status = match server_json::status_of(&entry).as_deref() {
            Some("deleted") => OfficialStatus::Deleted,
            Some("deprecated") => OfficialStatus::Deprecated,
            _ => OfficialStatus::Active,
        };
        let published_at = entry["_meta"][REGISTRY_META[0]]["publishedAt"]
            .as_str()
            .and_then(|at| at.parse().ok());
        let is_latest = entry["_meta"][REGISTRY_META[0]]["isLatest"] == true;
        let entry = server_json::unwrapped(entry);
        let name: String = entry["name"]
            .as_str()
            .filter(|name| !name.is_empty())
            .unwrap_or("an entry without a name")
            .chars()
            .take(200)
            .collect();
        let item = if entry["server"].is_string() {
            serde_json::from_value(entry)
                .map(|row| catalog::item(0, row))
                .map_err(|error| error.to_string())
        } else if legacy_registry::is_entry(&entry) {
            legacy_registry::convert_item(0, entry)
        } else {
            server_json::item(0, entry, false)
        };
        let manifest = item
            .and_then(checked)
            .map_err(|reason| format!("{name}: {reason}"))?
            .manifest;
        Ok(Self {
            manifest,
            status,
            published_at,
            is_latest,
        })
    }
}

/// The entries in a file: one entry, a list, a page of a registry's API, or JSON lines of these.
///
/// # Errors
/// Where the syntax is wrong.
pub fn entries_in(content: &str) -> Result<Vec<Value>, String> {
    let content = without_byte_order_mark(content);
    let lines: Result<Vec<Value>, _> = serde_json::Deserializer::from_str(content).into_iter().collect();
    let is_json = |line: &str| line.trim().is_empty() || serde_json::from_str::<Value>(line).is_ok();
    let documents = lines.or_else(|_| text::parse(content).map(|value| vec![value]));
    let documents = documents.map_err(|error| {
        // A parser of the whole file notices a line that was cut off only in the next one.
        let has_lines = content.trim_start().lines().next().is_some_and(is_json);
        match (content.lines().position(|line| !is_json(line)), error) {
            (Some(index), _) if has_lines => format!("line {} is not valid JSON", index + 1),
            (_, RegistryError::Import { detail }) => detail,
            (_, other) => other.to_string(),
        }
    })?;
    let entries = documents.into_iter().flat_map(|mut document| {
        match document.get_mut("servers").map(Value::take).unwrap_or(document) {
            Value::Array(entries) => entries,
            entry => vec![entry],
        }
    });
    Ok(entries.collect())
}
