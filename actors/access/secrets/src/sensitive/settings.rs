//! Masks credentials in settings, for plans, exports, errors and the audit log. References to secrets stay as they are.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde_json::Value;
use troupe_protocol::server::names_credential;

use super::mask::{MaskPurpose, Masker};
use super::named::{NameHint, is_placeholder, without_scheme};

/// Stands for a credential in a setting.
pub const MASKED_CREDENTIAL: &str = "[masked credential]";
/// Fields that have names, or the published description of a service with its examples.
const PUBLIC_FIELDS: [&str; 5] = [
    "api_key_secret",
    "webhook.secret",
    "token_audience",
    "openapi.document",
    "grpc.descriptors",
];

type Pattern = LazyLock<Option<Regex>>;

static REFERENCE: Pattern = LazyLock::new(|| Regex::new(r"\$\{secret:[^}]*\}").ok());
pub(super) static ARGUMENT: Pattern =
    LazyLock::new(|| Regex::new(r"^(?<before>(?<name>[\w.-]+)(?:=|: ?))(?<value>.+)").ok());
pub(super) static QUERY: Pattern =
    LazyLock::new(|| Regex::new(r#"(?<before>[?&](?<name>[\w.-]+)=)(?<value>[^&#\s"`]+)"#).ok());
pub(super) static PASSWORD: Pattern =
    LazyLock::new(|| Regex::new(r"(?<before>://[^/:@\s]*:)(?<value>[^/\s]+)(?<after>@)").ok());

/// A value with [`MASKED_CREDENTIAL`] in place of each credential. `field` is its name or dotted path, or empty. Only texts change.
pub fn without_credentials(field: &str, value: &Value) -> Value {
    match value {
        Value::String(text) => masked_text(field, text).into(),
        Value::Array(items) => {
            let mut masked = Vec::new();
            let mut former = "";
            for item in items {
                let text = item.as_str().unwrap_or_default();
                let is_of_flag = former.starts_with('-') && !former.contains('=') && !text.starts_with('-');
                masked.push(if is_of_flag && is_credential(former, text) {
                    MASKED_CREDENTIAL.into()
                } else {
                    without_credentials(field, item)
                });
                former = text;
            }
            masked.into()
        }
        Value::Object(members) => {
            let label = members.get("name").and_then(Value::as_str);
            let masked = members.iter().map(|(key, member)| {
                let name = if key == "value" { label.unwrap_or(key) } else { key };
                (
                    key.clone(),
                    without_credentials(&format!("{field}.{name}"), member),
                )
            });
            Value::Object(masked.collect())
        }
        other => other.clone(),
    }
}

fn is_literal(value: &str) -> bool {
    !value.contains("${") && !is_placeholder(without_scheme(value))
}

/// Whether the value of an option or of a query parameter is a credential.
fn is_credential(name: &str, value: &str) -> bool {
    // `--max-tokens 100` is a number.
    let is_suspected = names_credential(name) && value.parse::<u32>().is_err();
    is_literal(value) && (is_suspected || NameHint::of(name, true) == Some(NameHint::Certain))
}

fn masked_text(field: &str, text: &str) -> String {
    if PUBLIC_FIELDS.iter().any(|public| field.ends_with(public)) {
        return text.to_owned();
    }
    let (parent, name) = field.rsplit_once('.').unwrap_or(("", field));
    let is_named = NameHint::of(name, false).is_some_and(|name| name.hides(without_scheme(text), true));
    if (is_named || parent.ends_with("openapi.security")) && is_literal(text) {
        return MASKED_CREDENTIAL.to_owned();
    }
    // The patterns would take the name in a reference for a secret.
    let references = REFERENCE.iter().flat_map(|pattern| pattern.find_iter(text));
    let references: Vec<&str> = references.map(|found| found.as_str()).collect();
    let mut masked = text.to_owned();
    for (number, reference) in references.iter().enumerate() {
        masked = masked.replace(reference, &format!("${{{number}}}"));
    }
    if let Some(found) = Masker::of_secrets(MaskPurpose::Guard(&[])).text(&masked) {
        masked = found.replace("[masked secret]", MASKED_CREDENTIAL);
    }
    if name == "args" {
        masked = masked_values(&ARGUMENT, &masked);
    }
    if masked.contains("://") {
        masked = masked_values(&PASSWORD, &masked_values(&QUERY, &masked));
    }
    for (number, reference) in references.iter().enumerate() {
        masked = masked.replace(&format!("${{{number}}}"), reference);
    }
    masked
}

/// Masks the group `value` of each match, unless the group `name` shows that it is no credential.
fn masked_values(pattern: &Pattern, text: &str) -> String {
    let Some(pattern) = pattern.as_ref() else {
        return MASKED_CREDENTIAL.to_owned();
    };
    let masked = pattern.replace_all(text, |found: &Captures<'_>| {
        let part = |group: &str| found.name(group).map(|part| part.as_str());
        if is_credential(part("name").unwrap_or("password"), &found["value"]) {
            [
                &found["before"],
                MASKED_CREDENTIAL,
                part("after").unwrap_or_default(),
            ]
            .concat()
        } else {
            found[0].to_owned()
        }
    });
    masked.into_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn credentials_are_masked_and_references_stay() {
        let masked = |text: &str| text.replace('§', MASKED_CREDENTIAL);
        let given = json!({
            "url": "https://a.example/mcp?team=a&key=abc&token=${secret:token-2024}",
            "args": ["--api-key", "abc", "--max-tokens", "100", "--token=abc", "postgres://me:abc@db/shop"],
            "headers": { "Authorization": "Bearer abc123xyz", "Cookie": "id=${secret:id}" },
            "webhook": { "secret": "hook2024" },
        });
        let expected = json!({
            "url": masked("https://a.example/mcp?team=a&key=§&token=${secret:token-2024}"),
            "args": ["--api-key", masked("§"), "--max-tokens", "100", masked("--token=§"), masked("postgres://§@db/shop")],
            "headers": { "Authorization": masked("§"), "Cookie": "id=${secret:id}" },
            "webhook": { "secret": "hook2024" },
        });
        assert_eq!(without_credentials("", &given), expected);
    }
}
