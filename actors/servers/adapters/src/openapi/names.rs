//! Names of tools and arguments: the APIs of language models allow few characters in them. Pure.

use std::collections::HashSet;

use serde_json::{Map, Value};

/// Characters of a name.
const NAME_CHARS_MAX: usize = 64;

/// The argument for a parameter, or for a member of the body.
pub(super) fn free_argument(name: &str, place: &str, taken: &Map<String, Value>) -> String {
    let clean = cleaned(name);
    let candidates = [clean.clone(), with_suffix(&clean, place)];
    let numbered = (2..).map(|number: u32| with_suffix(&clean, &number.to_string()));
    let mut candidates = candidates.into_iter().chain(numbered);
    let free = candidates.find(|candidate| !taken.contains_key(candidate));
    free.unwrap_or(clean)
}

/// The name of an operation's tool: its `operationId`, or its method and path.
pub(crate) fn free_name(
    operation_id: Option<&str>,
    method: &str,
    path: &str,
    taken: &mut HashSet<String>,
) -> String {
    let operation_id = operation_id.filter(|id| id.contains(|c: char| c.is_ascii_alphanumeric()));
    let name = operation_id.map_or_else(|| cleaned(&format!("{method}_{path}")), cleaned);
    let numbered = (2..).map(|number: u32| with_suffix(&name, &number.to_string()));
    let mut candidates = std::iter::once(name.clone()).chain(numbered);
    let free = candidates
        .find(|candidate| !taken.contains(candidate))
        .unwrap_or(name);
    taken.insert(free.clone());
    free
}

/// A name that [`cleaned`] has returned with a suffix, shortened if both together are too long.
fn with_suffix(name: &str, suffix: &str) -> String {
    let kept = name.len().min(NAME_CHARS_MAX.saturating_sub(suffix.len() + 1));
    format!("{}_{suffix}", &name[..kept])
}

/// A text of letters, digits, hyphens and underscores, at most [`NAME_CHARS_MAX`] of them.
fn cleaned(text: &str) -> String {
    let mut clean = String::with_capacity(text.len().min(NAME_CHARS_MAX));
    for c in text.chars() {
        let is_kept = c.is_ascii_alphanumeric() || c == '-';
        match (is_kept, clean.ends_with('_')) {
            (true, _) => clean.push(c),
            (false, false) if !clean.is_empty() => clean.push('_'),
            (false, _) => {}
        }
        if clean.len() == NAME_CHARS_MAX {
            break;
        }
    }
    clean.truncate(clean.trim_end_matches('_').len());
    if clean.is_empty() {
        "parameter".to_owned()
    } else {
        clean
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_a_suffix_are_not_too_long() {
        let long = "x".repeat(NAME_CHARS_MAX);
        let mut taken = Map::new();
        for end in ["x", "_query", "_2"] {
            let argument = free_argument(&long, "query", &taken);
            assert!(
                argument.len() == NAME_CHARS_MAX && argument.ends_with(end),
                "{argument}"
            );
            taken.insert(argument, Value::Null);
        }
    }
}
