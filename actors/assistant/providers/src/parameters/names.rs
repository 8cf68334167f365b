//! Names of functions and arguments as every endpoint accepts them: letters, digits, `_` and `-`, at most 64, and first a letter
//! or `_`. Pure.

use serde_json::Value;

use super::reading::SchemaMembers;

const CHARS_MAX: usize = 64;

fn is_accepted(name: &str) -> bool {
    let is_accepted = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    let begins_well = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
    begins_well && name.len() <= CHARS_MAX && name.chars().all(is_accepted)
}

/// The name under which an endpoint knows a function. Two functions may come to the same one.
pub(crate) fn accepted_name(name: &str) -> String {
    if is_accepted(name) {
        return name.to_owned();
    }
    let accepted = |c: char| match c {
        'a'..='z' | 'A'..='Z' | '0'..='9' | '-' => c,
        _ => '_',
    };
    let name: String = name.chars().map(accepted).collect();
    let begins_well = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_');
    let name = if begins_well { name } else { format!("_{name}") };
    name.chars().take(CHARS_MAX).collect()
}

/// The accepted and the own name of each property. No two have the same accepted name.
pub(super) fn of_properties(members: &SchemaMembers) -> Vec<(String, &str)> {
    let Some(properties) = members.get("properties").and_then(Value::as_object) else {
        return Vec::new();
    };
    let mut names: Vec<(String, &str)> = Vec::with_capacity(properties.len());
    for own in properties.keys() {
        let accepted = match accepted_name(own) {
            name if name == *own => name,
            name => {
                let name = name.trim_end_matches('_');
                let is_free = |name: &String| {
                    !properties.contains_key(name) && names.iter().all(|(other, _)| other != name)
                };
                let numbered = (2..).map(|number| {
                    let end = format!("_{number}");
                    let room = CHARS_MAX - end.len();
                    name.get(..room).unwrap_or(name).to_owned() + &end
                });
                let first = if name.is_empty() { "argument" } else { name };
                std::iter::once(first.to_owned())
                    .chain(numbered)
                    .find(is_free)
                    .unwrap_or_default()
            }
        };
        names.push((accepted, own));
    }
    names
}
