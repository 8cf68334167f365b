//! What the loop itself says: questions for approval, failures, titles. Pure.

use serde_json::Value;
use troupe_protocol::conversation::{ProposedCall, ReplacedText};
use troupe_protocol::error::Problem;
use troupe_protocol::text::{escape_markdown, with_visible_marks};

use troupe_tools::results::values;

/// Longest title that is made of a question, in characters.
const TITLE_CHARS_MAX: usize = 60;
/// Size of the pieces in which an answer is streamed, in characters.
const CHUNK_CHARS: usize = 120;
/// The reply that approves the calls, and allows their tools for the rest of the answer. No model judges it.
const ALLOW_PHRASE: &str = "yes to all";
/// The like calls whose values are read out.
const SPOKEN_CALLS_MAX: usize = 3;

/// The answer after a failed call.
pub fn of_failure(server: &str, tool: &str, problem: &Problem, may_have_had_effects: bool) -> String {
    let mut text = format!(
        "The call to {server}/{tool} failed ({}): {}.",
        problem.code, problem.detail
    );
    if may_have_had_effects {
        text.push_str(" The call may still have changed data. Check the data before you ask again.");
    }
    text
}

/// Whether a message is [`ALLOW_PHRASE`]. Speech recognition adds capitals and punctuation.
pub fn is_allow_phrase(text: &str) -> bool {
    let text = text.trim_end_matches(['.', '!']).to_lowercase();
    let words = text.split([' ', ',']).filter(|word| !word.is_empty());
    words.eq(ALLOW_PHRASE.split(' '))
}

/// The question for an approval. It shows all arguments, so that a missing part is noticed.
pub fn of_approval(calls: &[ProposedCall], may_continue: bool) -> String {
    let groups = group_like_calls(calls);
    let opening = match (calls, groups.as_slice()) {
        ([_], _) => "May I call this tool?".to_owned(),
        (_, [_]) => format!("May I call this tool {} times?", calls.len()),
        _ => format!("May I make these {} calls?", calls.len()),
    };
    let listed: Vec<String> = calls.iter().map(proposed).collect();
    let loop_note = loop_note(&groups, may_continue, "Reply");
    format!(
        "{opening}\n\n{}\n\nReply yes or no.{loop_note}",
        listed.join("\n")
    )
}

/// The calls that differ only in their values, in the order of the first of each group.
fn group_like_calls(calls: &[ProposedCall]) -> Vec<Vec<&ProposedCall>> {
    let is_like = |one: &ProposedCall, other: &ProposedCall| {
        one.server == other.server
            && one.tool == other.tool
            && one.inserted == other.inserted
            && warnings(one) == warnings(other)
    };
    let mut groups: Vec<Vec<&ProposedCall>> = Vec::new();
    for call in calls {
        match groups.iter_mut().find(|group| is_like(group[0], call)) {
            Some(group) => group.push(call),
            None => groups.push(vec![call]),
        }
    }
    groups
}

/// What a question adds if its calls look like a loop. `verb` is how the person answers.
fn loop_note(groups: &[Vec<&ProposedCall>], may_continue: bool, verb: &str) -> String {
    let mut note = String::new();
    if may_continue {
        note += " More calls may follow.";
    }
    let mut calls = groups.iter().flatten();
    let can_be_allowed = calls.any(|call| call.needs_approval && !call.is_asked_each_time);
    if can_be_allowed && (may_continue || groups.iter().any(|group| group.len() > 1)) {
        let tools = if groups.len() == 1 {
            "this tool"
        } else {
            "these tools"
        };
        note += &format!(" {verb} “{ALLOW_PHRASE}” to allow {tools} for the rest of this answer.");
    }
    note
}

fn proposed(call: &ProposedCall) -> String {
    let mut text = format!("- {}/{}", call.server, escape_markdown(&call.tool));
    text.push_str(&warnings(call));
    let arguments = call.arguments.as_object().into_iter().flatten();
    for (name, value) in arguments {
        let value = match value {
            Value::String(text) if !text.contains('\n') => escape_markdown(text),
            value => code(&value.to_string()),
        };
        text.push_str(&format!("\n  - {}: {value}", values::label(name)));
    }
    for content in &call.inserted {
        text.push_str(&format!(
            "\n  - sends {} ({} bytes)",
            escape_markdown(&content.name),
            content.size_bytes
        ));
        if !content.preview.is_empty() {
            text.push_str(&format!(
                ", which begins with {}",
                code(&Value::from(content.preview.as_str()).to_string())
            ));
        }
    }
    text
}

fn warnings(call: &ProposedCall) -> String {
    let mut text = String::new();
    if call.may_repeat {
        text.push_str(" (this may repeat a change that was already made)");
    }
    if let Some(read) = &call.after {
        text.push_str(&format!(
            " (this could pass on {})",
            escape_markdown(&read.to_string())
        ));
    } else if call.has_untyped_url {
        text.push_str(" (you did not type this URL, and it could carry data from this conversation)");
    }
    text
}

/// The question for an approval as one sentence. A listener has no other way to learn the arguments, so it names all of them. Of many
/// like calls, it names the count and the first values.
pub fn of_spoken_approval(calls: &[ProposedCall], may_continue: bool) -> String {
    let groups = group_like_calls(calls);
    let actions = if groups.iter().any(|group| group.len() > SPOKEN_CALLS_MAX) {
        // The calls of several groups may alternate.
        let actions: Vec<String> = groups.iter().map(|group| spoken_group(group)).collect();
        actions.join(", and also ")
    } else {
        let actions: Vec<String> = calls.iter().map(|call| spoken_group(&[call])).collect();
        actions.join(", and then ")
    };
    let loop_note = loop_note(&groups, may_continue, "Say");
    format!("May I {actions}? Please say yes or no.{loop_note}")
}

fn spoken_group(calls: &[&ProposedCall]) -> String {
    let Some(first) = calls.first() else {
        return String::new();
    };
    let mut action = format!("use {} on {}", values::label(&first.tool), first.server);
    if calls.len() > 1 {
        action += &format!(" {} times", calls.len());
    }
    let named = calls.iter().take(SPOKEN_CALLS_MAX);
    let mut arguments: Vec<String> = named.map(|call| spoken(&call.arguments, call)).collect();
    arguments.retain(|text| !text.is_empty());
    if !arguments.is_empty() {
        action += &format!(" with {}", arguments.join(", then with "));
    }
    if calls.len() > SPOKEN_CALLS_MAX {
        action += &format!(
            ", and {} more that I do not read out",
            calls.len() - SPOKEN_CALLS_MAX
        );
    }
    action + &warnings(first)
}

fn spoken(value: &Value, call: &ProposedCall) -> String {
    if let Some(content) = call
        .inserted
        .iter()
        .find(|content| value["$insert"] == content.id)
    {
        return format!("from {}", escape_markdown(&content.name));
    }
    let parts: Vec<String> = match value {
        Value::Object(members) => members
            .iter()
            .map(|(name, member)| format!("{} {}", values::label(name), spoken(member, call)))
            .collect(),
        Value::Array(items) => items.iter().map(|item| spoken(item, call)).collect(),
        Value::String(text) => return format!("“{}”", escape_markdown(&text.replace('\n', " "))),
        other => return other.to_string(),
    };
    parts.join(", ")
}

/// A Markdown code span that no backtick of the text can end.
fn code(text: &str) -> String {
    let longest = text
        .split(|letter| letter != '`')
        .map(str::len)
        .max()
        .unwrap_or(0);
    let mark = "`".repeat(longest + 1);
    format!("{mark}{text}{mark}")
}

/// The note on a turn in which the language model had to answer.
pub fn of_limit(limit: &str) -> String {
    format!(
        "I could call no further tools, because {limit}. The answer may be incomplete; send a message to continue"
    )
}

/// The note on a call that may have changed something, and brought no result.
pub fn of_unknown_outcome(server: &str, tool: &str) -> String {
    format!(
        "a call to {server}/{} brought no result, but may have changed data",
        escape_markdown(tool)
    )
}

/// The note on a call that replaces the text of a file.
pub fn of_replaced(replaced: &ReplacedText) -> String {
    let file = escape_markdown(&replaced.file);
    if replaced.certain {
        format!("this call replaces the whole text of {file}")
    } else {
        format!("this call replaces the whole text of {file} if the file exists; I could not read it")
    }
}

/// The answer after a refused call.
pub fn of_refusal(call: &ProposedCall, problem: &Problem) -> String {
    // A language model may name a tool that does not exist.
    let name = match call.server.as_str() {
        "" => call.tool.clone(),
        server => format!("{server}/{}", call.tool),
    };
    format!("{name} was not called: {}.", problem.detail)
}

/// An answer in pieces that end between words.
pub fn pieces(text: &str) -> Vec<String> {
    let mut pieces = vec![String::new()];
    for word in text.split_inclusive(char::is_whitespace) {
        let is_full = pieces
            .last()
            .is_some_and(|piece| !piece.is_empty() && piece.len() + word.len() > CHUNK_CHARS);
        if is_full {
            pieces.push(String::new());
        }
        if let Some(piece) = pieces.last_mut() {
            piece.push_str(word);
        }
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

/// A title made of a question.
pub fn title_of(question: &str) -> String {
    let line = with_visible_marks(question.lines().next().unwrap_or_default().trim());
    match line.char_indices().nth(TITLE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", line[..end].trim_end()),
        None => line.into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_question_for_approval_shows_every_argument() {
        let call = ProposedCall {
            server: "files".to_owned(),
            tool: "write_file".to_owned(),
            arguments: json!({"path": "a.txt", "content": "one\ntwo", "mode": 7}),
            ..ProposedCall::default()
        };
        assert_eq!(
            of_approval(&[call], false),
            "May I call this tool?\n\n- files/write_file\n  - path: a.txt\n  - content: `\"one\\ntwo\"`\n  - mode: `7`\n\n\
             Reply yes or no."
        );
        let long = "a`b\n".repeat(2_000) + "end";
        let call = ProposedCall {
            arguments: json!({ "content": long }),
            ..ProposedCall::default()
        };
        assert!(of_approval(&[call], false).contains(&format!("``{}``", json!(long))));
    }

    #[test]
    fn like_calls_are_counted_and_one_with_a_warning_is_named() {
        let close = |id: u32| ProposedCall {
            server: "ops".to_owned(),
            tool: "close_ticket".to_owned(),
            arguments: json!({ "id": id }),
            needs_approval: true,
            ..ProposedCall::default()
        };
        let mut calls: Vec<ProposedCall> = (400..430).map(close).collect();
        assert!(of_approval(&calls, false).starts_with("May I call this tool 30 times?"));
        assert_eq!(
            of_spoken_approval(&calls, true),
            "May I use close ticket on ops 30 times with id 400, then with id 401, then with id 402, and 27 more that I do not read \
             out? Please say yes or no. More calls may follow. Say “yes to all” to allow this tool for the rest of this answer."
        );
        calls[20].has_untyped_url = true;
        assert!(of_spoken_approval(&calls, false).contains("with id 420 (you did not type this URL"));
        calls[0].is_asked_each_time = true;
        assert!(of_approval(&calls[..1], true).ends_with("More calls may follow."));
    }

    #[test]
    fn only_the_exact_phrase_allows_a_tool() {
        assert!(is_allow_phrase("yes to all") && is_allow_phrase("Yes, to all."));
        for text in ["yes", "yes to all?", "yes to all but the last", "no to all"] {
            assert!(!is_allow_phrase(text), "{text}");
        }
    }
}
