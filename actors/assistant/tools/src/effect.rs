//! Whether a tool may change something, by its annotations (MCP, `ToolAnnotations`). Most tools have none: their names and
//! descriptions tell. Pure.

use super::document::ToolDocument;
use troupe_words::analysis;

/// Verbs in the name of a tool that only looks …
const LOOKING: &[&str] = &[
    "analyze",
    "browse",
    "calculate",
    "check",
    "compare",
    "compute",
    "convert",
    "count",
    "describe",
    "diff",
    "echo",
    "explain",
    "extract",
    "fetch",
    "find",
    "get",
    "grep",
    "inspect",
    "list",
    "lookup",
    "ls",
    "parse",
    "ping",
    "preview",
    "read",
    "resolve",
    "retrieve",
    "scrape",
    "search",
    "show",
    "summarize",
    "translate",
    "validate",
    "verify",
    "view",
    "what",
    "which",
];
/// … and of one that changes something: the first verb counts, and one after "and" or "or".
const CHANGING: &[&str] = &[
    "add", "append", "apply", "approve", "archive", "assign", "book", "buy", "cancel", "clear", "click",
    "close", "commit", "copy", "create", "delete", "deploy", "disable", "drop", "edit", "enable", "exec",
    "execute", "install", "insert", "kill", "merge", "modify", "move", "order", "pay", "post", "publish",
    "push", "put", "remove", "rename", "replace", "reset", "restart", "run", "save", "send", "set", "start",
    "stop", "submit", "transfer", "trigger", "update", "upload", "write",
];
/// They change something wherever they stand: "find_and_replace", "search_replace".
const ALWAYS_CHANGING: &[&str] = &["delete", "overwrite", "remove", "replace"];
/// To resolve one of these is to decide on it, not to look it up.
const DECIDED_ON: &[&str] = &[
    "alert",
    "case",
    "comment",
    "conflict",
    "conflicts",
    "discussion",
    "dispute",
    "incident",
    "issue",
    "problem",
    "task",
    "thread",
    "ticket",
];
/// What a name without a verb is about when the tool only looks …
const LOOKED_AT: &[&str] = &[
    "forecast", "history", "info", "status", "time", "version", "weather",
];
/// … unless one of these is there, which are verbs then: "log_time", "purge_history", "change_status".
const VERBS_BESIDE_IT: &[&str] = &[
    "adjust",
    "block",
    "bump",
    "change",
    "clean",
    "erase",
    "log",
    "mark",
    "purge",
    "record",
    "release",
    "restore",
    "return",
    "revert",
    "roll",
    "rollback",
    "schedule",
    "switch",
    "sync",
    "toggle",
    "track",
    "transition",
    "turn",
    "undo",
    "wipe",
];
/// How descriptions of tools begin that only look, beside the verbs in names.
const DESCRIBED_AS_LOOKING: &[&str] = &["display", "look", "return"];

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
    let hints = tool.hints;
    if hints.read_only {
        return false;
    }
    if hints.says_it_changes {
        return true;
    }
    let name = analysis::spaced(&tool.name).to_lowercase();
    let words: Vec<&str> = name.split_whitespace().collect();
    let has = |list: &[&str]| words.iter().any(|word| list.contains(word));
    if has(ALWAYS_CHANGING) {
        return true;
    }
    let verb = words
        .iter()
        .find(|word| LOOKING.contains(word) || is_changing_verb(word));
    match verb {
        Some(&"resolve") if has(DECIDED_ON) => true,
        // "check_out_book" is no look at a book.
        Some(&"check")
            if words
                .windows(2)
                .any(|pair| matches!(pair, ["check", "in" | "off" | "out"])) =>
        {
            true
        }
        // "order_status", "book_info": the verb is a noun here.
        Some(verb) if is_changing_verb(verb) && ends_with_noun(&words) => !is_described_as_looking(tool),
        Some(verb) => {
            let mut joined = words.windows(2).filter(|pair| matches!(pair[0], "and" | "or"));
            is_changing_verb(verb) || joined.any(|pair| is_changing_verb(pair[1]))
        }
        None if has(VERBS_BESIDE_IT) => true,
        None => !has(LOOKED_AT) && !is_described_as_looking(tool),
    }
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

fn ends_with_noun(words: &[&str]) -> bool {
    words.len() > 1 && words.last().is_some_and(|last| LOOKED_AT.contains(last))
}

/// Whether the first sentence of a description begins with a verb that looks and names none that changes something.
fn is_described_as_looking(tool: &ToolDocument) -> bool {
    let sentence = tool.description.split(['.', '\n']).next().unwrap_or_default();
    let words: Vec<String> = sentence
        .split(|c: char| !c.is_alphabetic())
        .filter(|word| !word.is_empty())
        .map(str::to_lowercase)
        .collect();
    let is_one_of = |word: &str, verbs: &[&str]| {
        let forms = [Some(word), word.strip_suffix('s'), word.strip_suffix("es")];
        forms.into_iter().flatten().any(|form| verbs.contains(&form))
    };
    let looks = words
        .first()
        .is_some_and(|first| is_one_of(first, LOOKING) || is_one_of(first, DESCRIBED_AS_LOOKING));
    let changes_too = words.windows(2).any(|pair| {
        matches!(pair[0].as_str(), "and" | "or" | "then" | "to" | "rid") && is_one_of(&pair[1], CHANGING)
    });
    looks && !changes_too && !words.iter().any(|word| word == "rid")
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

    #[test]
    fn a_description_tells_where_the_name_does_not() {
        for (name, description, changes) in [
            (
                "leave_balance",
                "Get the days of leave that an employee has left.",
                false,
            ),
            ("order_status", "Returns the status of an order.", false),
            ("order_status", "Sets the status of an order.", true),
            ("employees", "Lists all employees", false),
            ("employees", "Finds and deletes employees", true),
            ("old_records", "Get rid of old records", true),
            ("place_order", "Returns the number of a new order.", true),
            ("frobnicate", "", true),
            ("grant_access", "Give a user access to a project", true),
            ("reply_to_email", "Answer an email", true),
            ("notify_team", "Tell the team about a release", true),
            ("return_item", "Return an item for a refund", true),
            ("check_out_book", "Check a book out", true),
            ("check_stock", "Check how many are left", false),
        ] {
            let tool = ToolDocument {
                server: "s".into(),
                name: name.to_owned(),
                title: None,
                description: description.to_owned(),
                input_schema: json!({}).into(),
                hints: ToolHints::default(),
            };
            assert_eq!(may_change_something(&tool), changes, "{name}: {description}");
        }
    }
}
