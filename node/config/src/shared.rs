//! The settings that must be equal on all nodes, because a request or a new leader would otherwise meet other rules.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::Config;

/// Whole sections, and single settings.
const SHARED: [&str; 26] = [
    "audit.age_ms_max",
    "audit.otlp",
    "audit.webhook_secret",
    "audit.webhook_url",
    "call_records.arguments",
    "capacity",
    "cluster.election_timeout_ms",
    "cluster.lease_ms",
    "cluster.stall_tolerance_ms",
    "console",
    "conversation.age_ms_max",
    "conversation.approval",
    "conversation.approval_rules",
    "conversation.confirm_urls",
    "documents.qdrant_collection",
    "edge.acme.hosts",
    "edge.user_clients",
    "edge.user_keys",
    "embedding.document_prefix",
    "embedding.model",
    "embedding.query_prefix",
    "mcp.read_mark_ms",
    "oauth",
    "secrets",
    "store.erase_within_ms",
    "telemetry.sample_ratio",
];

impl Config {
    /// The values of these settings, by name. Some can hold a credential; see [`without_secret`].
    pub fn shared_settings(&self) -> BTreeMap<String, Value> {
        let all = json!(self);
        let mut settings = BTreeMap::new();
        for name in SHARED {
            flatten(
                name,
                name.split('.').fold(&all, |table, key| &table[key]),
                &mut settings,
            );
        }
        // Each machine has its own paths and its own address.
        settings.retain(|name, _| !name.ends_with("_file") && name != "oauth.url");
        settings
    }
}

fn flatten(name: &str, value: &Value, settings: &mut BTreeMap<String, Value>) {
    match value {
        Value::Object(table) => {
            for (key, value) in table {
                flatten(&format!("{name}.{key}"), value, settings);
            }
        }
        Value::Array(tables) if tables.iter().any(Value::is_object) => {
            for (number, table) in (1..).zip(tables) {
                flatten(&format!("{name}.{number}"), table, settings);
            }
        }
        Value::Null => {}
        value => {
            settings.insert(name.to_owned(), value.clone());
        }
    }
}

/// A value as people may see it. The path of a webhook, and the role or command of a secret store, can be credentials.
pub fn without_secret(name: &str, value: &Value) -> String {
    if *value == "" || *value == json!([]) {
        return value.to_string();
    }
    if name.ends_with("url")
        || (name.starts_with("secrets.") && (name.ends_with(".role") || name.ends_with(".command")))
    {
        let url = value.as_str().and_then(|url| url::Url::parse(url).ok());
        return url.map_or_else(
            || "(hidden)".to_owned(),
            |url| format!("{}/…", url.origin().ascii_serialization()),
        );
    }
    value.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_is_a_setting() {
        let all = json!(Config::default());
        for name in SHARED.into_iter().filter(|name| *name != "secrets") {
            assert!(
                all.pointer(&format!("/{}", name.replace('.', "/"))).is_some(),
                "{name}"
            );
        }
    }
}
