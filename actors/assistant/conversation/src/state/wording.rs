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

/// The question for an approval. It shows all arguments, so that a missing part is noticed.
pub fn of_approval(calls: &[ProposedCall]) -> String {
    let opening = match calls {
        [_] => "May I call this tool?",
        _ => "May I call these tools?",
    };
    let calls: Vec<String> = calls.iter().map(proposed).collect();
    format!("{opening}\n\n{}\n\nReply yes or no.", calls.join("\n"))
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

/// The question for an approval as one sentence. A listener has no other way to learn the arguments, so it names all of them.
pub fn of_spoken_approval(calls: &[ProposedCall]) -> String {
    let mut actions = Vec::new();
    for call in calls {
        let mut action = format!("use {} on {}", values::label(&call.tool), call.server);
        let arguments = spoken(&call.arguments, call);
        if !arguments.is_empty() {
            action += &format!(" with {arguments}");
        }
        actions.push(action + &warnings(call));
    }
    format!("May I {}? Please say yes or no.", actions.join(", and then "))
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
            of_approval(&[call]),
            "May I call this tool?\n\n- files/write_file\n  - path: a.txt\n  - content: `\"one\\ntwo\"`\n  - mode: `7`\n\n\
             Reply yes or no."
        );
        let long = "a`b\n".repeat(2_000) + "end";
        let call = ProposedCall {
            arguments: json!({ "content": long }),
            ..ProposedCall::default()
        };
        assert!(of_approval(&[call]).contains(&format!("``{}``", json!(long))));
    }
}
