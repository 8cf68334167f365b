//! What a definition may say, whatever the servers behind it are. Pure.
//!
//! Everything has a bound, and each refusal names its place. Whether servers have what is chosen is no reason to refuse:
//! they may be down, or register later. The answer has a warning then (`super::view`).

use std::collections::HashSet;

use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::{VirtualDefinition, VirtualItem, VirtualKind};
use url::Url;

use super::VirtualServerError;

/// The most things of one virtual server.
pub const ITEMS_MAX: usize = 500;
/// The most characters of a title.
const TITLE_CHARS_MAX: usize = 200;
/// The most characters of a description, and of instructions.
const TEXT_CHARS_MAX: usize = 16_384;
/// The most characters of a tool's or prompt's name that is given here (2025-11-25, server/tools, "Tool Names").
const NAME_CHARS_MAX: usize = 128;
/// The most bytes of a server's own name for something: addresses may be long.
const OWN_NAME_BYTES_MAX: usize = 4_096;
/// The most arguments that are fixed or hidden, each.
const ARGUMENTS_MAX: usize = 64;
/// The most bytes of the fixed values of one thing.
const FIXED_BYTES_MAX: usize = 32 * 1024;
/// The most bytes of a definition: a record in the log, and a body that every node keeps.
const DEFINITION_BYTES_MAX: usize = 512 * 1024;
/// The longest time a call may be allowed, in milliseconds.
const TIMEOUT_MS_MAX: u64 = 3_600_000;

type CheckResult = Result<(), VirtualServerError>;

/// Checks a definition, which is to be kept under this name.
///
/// # Errors
/// What is wrong, where, and what would be right.
pub fn check(name: &ServerName, definition: &VirtualDefinition) -> CheckResult {
    if let Some(other) = definition.name.as_ref().filter(|other| *other != name) {
        return Err(VirtualServerError::invalid(
            "`name`",
            format!(
                "is `{other}`, but the request names the virtual server `{name}`; remove the field from the \
                 definition, or use the same name"
            ),
        ));
    }
    checked_chars("title", definition.title.as_deref(), TITLE_CHARS_MAX)?;
    checked_chars("description", definition.description.as_deref(), TEXT_CHARS_MAX)?;
    checked_chars("instructions", definition.instructions.as_deref(), TEXT_CHARS_MAX)?;
    let count = definition.items.len();
    if count == 0 || count > ITEMS_MAX {
        return Err(VirtualServerError::invalid(
            "`items`",
            format!("has {count} entries; allowed: 1 to {ITEMS_MAX}"),
        ));
    }
    let mut names = HashSet::new();
    for (index, item) in definition.items.iter().enumerate() {
        let place = place(index, item);
        checked_item(&place, item)?;
        // What a `*` overlaps with is known only from the lists of the servers.
        if !item.is_whole() && !names.insert((item.kind(), item.exposed_name())) {
            return Err(VirtualServerError::invalid(
                place,
                format!(
                    "is the second {} with the name {:?}; set another name in `as`",
                    item.kind().words(),
                    item.exposed_name()
                ),
            ));
        }
    }
    let bytes = serde_json::to_vec(definition).map_or(usize::MAX, |text| text.len());
    if bytes > DEFINITION_BYTES_MAX {
        return Err(VirtualServerError::invalid(
            "the definition",
            format!("has {bytes} bytes; the limit is {DEFINITION_BYTES_MAX}"),
        ));
    }
    Ok(())
}

/// What people call the place of an item.
pub(super) fn place(index: usize, item: &VirtualItem) -> String {
    format!("items[{index}] ({}/{})", item.server, item.name)
}

fn checked_item(place: &str, item: &VirtualItem) -> CheckResult {
    let wrong = |reason: String| Err(VirtualServerError::invalid(place, reason));
    if item.name.is_empty() || item.name.len() > OWN_NAME_BYTES_MAX {
        return wrong(format!(
            "needs the name that the server lists in `name` (1 to {OWN_NAME_BYTES_MAX} bytes)"
        ));
    }
    let is_described = item.exposed_as.is_some() || item.title.is_some() || item.description.is_some();
    if item.is_whole() && (is_described || item.conceals_any()) {
        return wrong(
            "takes a whole server, so it cannot have `as`, `title`, `description`, `fixed` or `hidden`; set \
             them in a further item that names one tool, resource or prompt"
                .to_owned(),
        );
    }
    checked_chars(&format!("{place}.title"), item.title.as_deref(), TITLE_CHARS_MAX)?;
    let description = item.description.as_deref();
    checked_chars(&format!("{place}.description"), description, TEXT_CHARS_MAX)?;
    if let Some(exposed_as) = &item.exposed_as {
        checked_new_name(place, item.kind(), exposed_as)?;
    }
    if item.timeout_ms.is_some_and(|ms| ms == 0 || ms > TIMEOUT_MS_MAX) {
        return wrong(format!(
            "has an invalid `timeout_ms`; allowed: 1 to {TIMEOUT_MS_MAX}"
        ));
    }
    checked_arguments(place, item)
}

fn checked_new_name(place: &str, kind: VirtualKind, name: &str) -> CheckResult {
    let wrong = |reason: &str| Err(VirtualServerError::invalid(place, reason));
    match kind {
        VirtualKind::Tool | VirtualKind::Prompt => {
            let may_stand = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.');
            if name.is_empty() || name.len() > NAME_CHARS_MAX || !name.bytes().all(may_stand) {
                return wrong(
                    "has an invalid new name in `as`; allowed: 1 to 128 characters (A-Z a-z 0-9 _ - .)",
                );
            }
        }
        VirtualKind::Resource => {
            if name.len() > OWN_NAME_BYTES_MAX || Url::parse(name).is_err() {
                return wrong("has an invalid new address in `as`; expected a URI such as docs://handbook");
            }
        }
        VirtualKind::ResourceTemplate => {
            return wrong("has a new address in `as`, but the URI of a resource template cannot be changed");
        }
    }
    Ok(())
}

fn checked_arguments(place: &str, item: &VirtualItem) -> CheckResult {
    let wrong = |reason: String| Err(VirtualServerError::invalid(place, reason));
    let has_arguments = matches!(item.kind(), VirtualKind::Tool | VirtualKind::Prompt);
    if item.conceals_any() && !has_arguments {
        return wrong(format!(
            "fixes or hides arguments, but a {} has no arguments",
            item.kind().words()
        ));
    }
    if item.fixed.len() > ARGUMENTS_MAX || item.hidden.len() > ARGUMENTS_MAX {
        return wrong(format!("fixes or hides more than {ARGUMENTS_MAX} arguments"));
    }
    if let Some(both) = item.fixed.keys().find(|argument| item.hidden.contains(*argument)) {
        return wrong(format!(
            "fixes and hides the argument {both:?}; remove the argument from the list `hidden`, because \
             fixed arguments are always hidden"
        ));
    }
    let fixed_bytes = serde_json::to_vec(&item.fixed).map_or(usize::MAX, |text| text.len());
    if fixed_bytes > FIXED_BYTES_MAX {
        return wrong(format!(
            "has fixed values of {fixed_bytes} bytes; the limit is {FIXED_BYTES_MAX}"
        ));
    }
    let no_text = item.fixed.iter().find(|(_, value)| !value.is_string());
    if let (VirtualKind::Prompt, Some((argument, _))) = (item.kind(), no_text) {
        return wrong(format!(
            "fixes the argument {argument:?} to a value that is not a string; prompt arguments are strings"
        ));
    }
    Ok(())
}

fn checked_chars(field: &str, text: Option<&str>, chars_max: usize) -> CheckResult {
    match text.map(|text| text.chars().count()) {
        Some(count) if count > chars_max => Err(VirtualServerError::invalid(
            format!("`{field}`"),
            format!("has {count} characters; the limit is {chars_max}"),
        )),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::{Value, json};

    fn of(items: Value) -> CheckResult {
        let definition = serde_json::from_value(json!({ "items": items })).unwrap();
        check(&ServerName::new("desk").unwrap(), &definition)
    }

    #[test]
    fn valid_input_passes() {
        of(json!([
            { "server": "time", "name": "now" },
            { "kind": "prompt", "server": "time", "name": "now", "fixed": { "zone": "UTC" } },
            { "server": "other", "name": "now", "as": "other.now-2", "timeout_ms": 1,
                "fixed": { "limit": 3 }, "hidden": ["debug"] },
            { "kind": "resource", "server": "time", "name": "a://b", "as": "docs://b" },
            { "kind": "resource_template", "server": "time", "name": "a://{b}" },
        ]))
        .unwrap();
    }

    #[test]
    fn invalid_values_are_named() {
        let cases = [
            (json!([]), "1 to 500"),
            (
                json!([{ "server": "a", "name": "x" }, { "server": "b", "name": "y", "as": "x" }]),
                "items[1] (b/y) is the second tool with the name \"x\"",
            ),
            (json!([{ "server": "a", "name": "" }]), "`name`"),
            (json!([{ "server": "a", "name": "*", "as": "b" }]), "whole server"),
            (
                json!([{ "server": "a", "name": "*", "hidden": ["b"] }]),
                "whole server",
            ),
            (json!([{ "server": "a", "name": "x", "as": "a b" }]), "A-Z"),
            (
                json!([{ "server": "a", "name": "x", "timeout_ms": 0 }]),
                "timeout_ms",
            ),
            (
                json!([{ "kind": "resource", "server": "a", "name": "x", "as": "y" }]),
                "expected a URI",
            ),
            (
                json!([{ "kind": "resource_template", "server": "a", "name": "x", "as": "y" }]),
                "cannot be changed",
            ),
            (
                json!([{ "kind": "resource", "server": "a", "name": "x", "hidden": ["y"] }]),
                "has no arguments",
            ),
            (
                json!([{ "server": "a", "name": "x", "hidden": ["y"], "fixed": { "y": 1 } }]),
                "fixes and hides",
            ),
            (
                json!([{ "kind": "prompt", "server": "a", "name": "x", "fixed": { "y": 1 } }]),
                "not a string",
            ),
        ];
        for (items, named) in cases {
            let error = of(items.clone()).unwrap_err().to_string();
            assert!(error.contains(named), "{items}: {error}");
        }
        let named = serde_json::from_value(json!({ "name": "x", "items": [] })).unwrap();
        let error = check(&ServerName::new("y").unwrap(), &named).unwrap_err();
        assert!(
            error
                .to_string()
                .contains("the request names the virtual server `y`"),
            "{error}"
        );
    }
}
