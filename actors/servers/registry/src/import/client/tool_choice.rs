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

/// The tools of a server that opencode switches off at the top of its file, with patterns for `SERVER_TOOL`.
pub(super) fn switched_off_in(root: &Value, server: &str) -> Vec<String> {
    let prefix = format!("{server}_");
    let settings = ["tools", "permission"]
        .into_iter()
        .filter_map(|member| root[member].as_object())
        .flatten();
    let off = settings
        .filter(|(_, setting)| root["mcp"].is_object() && (**setting == false || **setting == "deny"));
    let tool_of = |pattern: &str| {
        let covers_server = pattern
            .strip_suffix('*')
            .is_some_and(|start| prefix.starts_with(start));
        let tool = if covers_server {
            "*"
        } else {
            pattern.strip_prefix(&prefix)?
        };
        Some(tool.to_owned())
    };
    off.filter_map(|(pattern, _)| tool_of(pattern)).collect()
}

/// Takes the members that switch tools off, and returns the commands that do the same for these and for the further tools.
pub(super) fn take(
    members: &mut Map<String, Value>,
    further: &[String],
    server: &ServerName,
) -> Option<String> {
    let mut options = Vec::from_iter(options_of_rule(EXCLUDING[0], &further.into()));
    members.retain(|member, value| {
        let found = options_of_rule(member, value);
        options.extend(found.clone());
        found.is_none()
    });
    let rules: Vec<String> = options
        .iter()
        .map(|options| format!("`troupe access deny everyone {server} {options}`"))
        .collect();
    (!rules.is_empty()).then(|| rules.join(" and "))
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
