//! Whether a tool may change something. Only what is declared counts: a name that sounds harmless proves nothing. Pure.

use super::document::ToolDocument;
use troupe_words::analysis;

/// Verbs with which a request asks for a change.
const CHANGING: &[&str] = &[
    "add", "append", "apply", "approve", "archive", "assign", "book", "buy", "cancel", "clear", "click",
    "close", "commit", "copy", "create", "delete", "deploy", "disable", "drop", "edit", "enable", "exec",
    "execute", "install", "insert", "kill", "merge", "modify", "move", "order", "pay", "post", "publish",
    "push", "put", "remove", "rename", "replace", "reset", "restart", "run", "save", "send", "set", "start",
    "stop", "submit", "transfer", "trigger", "update", "upload", "write",
];

/// Verbs in names and titles of tools after which something is gone.
const DESTROYING: &[&str] = &[
    "cancel",
    "clear",
    "delete",
    "destroy",
    "discard",
    "drop",
    "erase",
    "overwrite",
    "purge",
    "remove",
    "trash",
    "truncate",
    "wipe",
];

/// Whether requests that begin with this verb change something.
pub fn is_changing_verb(word: &str) -> bool {
    CHANGING.contains(&word)
}

/// Whether calling the tool may change something. That it destroys nothing (`destructiveHint`) is no reason to call it unasked:
/// sending a mail destroys nothing either.
pub fn may_change_something(tool: &ToolDocument) -> bool {
    !tool.hints.read_only
}

/// Whether neither the tool nor its recipe says if it changes something.
pub fn has_unknown_effect(tool: &ToolDocument) -> bool {
    !tool.hints.read_only && !tool.hints.says_it_changes
}

/// Whether a tool deletes, cancels, clears or overwrites, by its name and title. One that "adds or removes" does not always.
pub fn destroys(tool: &ToolDocument) -> bool {
    let says_so = |text: &str| {
        let text = analysis::spaced(text).to_lowercase();
        let has_choice = text.split(' ').any(|word| word == "or");
        !has_choice && text.split(' ').any(|word| DESTROYING.contains(&word))
    };
    let title = tool.title.as_deref().unwrap_or_default();
    may_change_something(tool) && (says_so(&tool.name) || says_so(title))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::document::ToolHints;

    #[test]
    fn destroying_tools_are_known_by_name_or_title() {
        for (name, title, is_destroying) in [
            ("delete_note", None, true),
            ("eventCancel", None, true),
            ("action_7", Some("Clear the list"), true),
            ("add_or_remove_label", None, false),
            ("add_note", None, false),
            ("complete_task", None, false),
        ] {
            let tool = ToolDocument {
                server: "s".into(),
                name: name.to_owned(),
                title: title.map(str::to_owned),
                description: String::new(),
                input_schema: json!({}).into(),
                hints: ToolHints::default(),
            };
            assert_eq!(destroys(&tool), is_destroying, "{name}");
        }
    }
}
