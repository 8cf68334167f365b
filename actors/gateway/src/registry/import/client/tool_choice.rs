//! Tools that an entry switches off. Access rules decide on tools in Troupe, so the server stays disabled until an administrator has
//! added one.

use serde_json::{Map, Value};
use troupe_protocol::server::ServerName;

const EXCLUDING: [&str; 3] = ["disabledTools", "disabled_tools", "excludeTools"];
const INCLUDING: [&str; 6] = [
    "enabledTools",
    "enabled_tools",
    "includeTools",
    "available_tools",
    "allowedTools",
    "tools",
];

/// Takes the members that switch tools off, and returns the note with the commands that do the same.
pub(super) fn take(members: &mut Map<String, Value>, server: &ServerName) -> Option<String> {
    let mut options = Vec::new();
    members.retain(|member, value| {
        let found = options_of_rule(member, value);
        options.extend(found.clone());
        found.is_none()
    });
    let rules: Vec<String> = options
        .iter()
        .map(|options| format!("`troupe access deny everyone {server} {options}`"))
        .collect();
    (!rules.is_empty()).then(|| {
        format!(
            "the file switches tools off; to keep them off, run {}, then `troupe server enable {server}`",
            rules.join(" and ")
        )
    })
}

fn options_of_rule(member: &str, value: &Value) -> Option<String> {
    let is_including = INCLUDING.contains(&member);
    let quoted = |text: &str| shlex::try_quote(text).unwrap_or_default().into_owned();
    let names: Vec<&str> = match value {
        _ if !is_including && !EXCLUDING.contains(&member) => return None,
        Value::Array(names) => names
            .iter()
            .filter_map(|name| name.get("name").unwrap_or(name).as_str())
            .collect(),
        Value::String(names) => names
            .split(',')
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .collect(),
        Value::Object(tools) => {
            let off = tools
                .iter()
                .filter(|(_, tool)| **tool == !is_including || tool["enabled"] == false);
            off.map(|(name, _)| name.as_str()).collect()
        }
        _ => return None,
    };
    if is_including && !value.is_object() {
        // Goose writes an empty list for all tools.
        let is_all = names.contains(&"*") || (names.is_empty() && member == "available_tools");
        return (!is_all).then(|| {
            format!(
                "--tool '*' --if {}",
                quoted(&format!("!(tool in {})", Value::from(names)))
            )
        });
    }
    let options: Vec<String> = names
        .iter()
        .map(|name| format!("--tool {}", quoted(name)))
        .collect();
    (!options.is_empty()).then(|| options.join(" "))
}
