//! What the loop itself says: questions for approval, failures, titles. Pure.

use serde_json::Value;
use troupe_protocol::conversation::{ProposedCall, ReplacedText};
use troupe_protocol::error::Problem;
use troupe_protocol::text::{escape_markdown, shortened, with_visible_marks};

use crate::tools::results::values;

/// Longest argument that a question for approval shows, in characters.
const ARGUMENT_CHARS_MAX: usize = 1_000;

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
    let arguments = call.arguments.as_object().into_iter().flatten();
    for (name, value) in arguments {
        let value = match value {
            Value::String(text) if !text.contains('\n') => escape_markdown(text),
            value => format!("`{value}`"),
        };
        let value = shortened(&value, ARGUMENT_CHARS_MAX);
        text.push_str(&format!("\n  - {}: {value}", values::label(name)));
    }
    text
}

/// The note on a call that replaces the text of a file.
pub fn of_replaced(replaced: &ReplacedText) -> String {
    let file = escape_markdown(&replaced.file);
    match replaced.certain {
        true => format!("this call replaces the whole text of {file}"),
        false => {
            format!("this call replaces the whole text of {file} if the file exists; I could not read it")
        }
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
            question: None,
            safe_to_repeat: false,
            needs_approval: true,
            may_change: true,
            replaces: None,
        };
        assert_eq!(
            of_approval(&[call]),
            "May I call this tool?\n\n- files/write_file\n  - path: a.txt\n  - content: `\"one\\ntwo\"`\n  - mode: `7`\n\n\
             Reply yes or no."
        );
    }
}
