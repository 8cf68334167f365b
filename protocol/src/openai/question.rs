//! The question in what a client sends: the last message of the person, with all that was said before.

use serde_json::Value;

use super::{
    content::{SentFile, files_of, text_of},
    context::{self, SplitMessage},
};

/// File name of passages that a program added to a question. Troupe handles them like an attached file.
const CONTEXT_NAME: &str = "context.txt";

/// A part of a request that Troupe does not support.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Unsupported {
    /// Path of the part, such as `messages[2].content`.
    pub param: String,
    /// Reason, with the supported values.
    pub reason: String,
}

impl Unsupported {
    /// An error in this part of the request.
    pub fn new(param: impl Into<String>, reason: impl Into<String>) -> Self {
        let param = param.into();
        let reason = reason.into();
        Self { param, reason }
    }
}

/// Author of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Speaker {
    /// The user.
    User,
    /// The assistant.
    Assistant,
}

/// The content of a chat request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChatQuestion {
    /// Messages before the question, oldest first.
    pub before: Vec<(Speaker, String)>,
    /// Last message of the user.
    pub question: String,
    /// System messages, for the language model.
    pub instructions: String,
    /// Images, files and passages of the question.
    pub files: Vec<SentFile>,
    /// Images and files of earlier messages, oldest first.
    pub earlier_files: Vec<SentFile>,
    /// Size of all texts in bytes.
    pub bytes: u64,
    /// Number of client-side functions in the request.
    pub functions: usize,
}

/// A message as a client sent it.
#[derive(Debug, Clone)]
pub struct SentMessage<'a> {
    /// Path of the content in the request, such as `messages[2].content`.
    pub param: String,
    /// `system`, `developer`, `user`, `assistant`, `tool` or `function`.
    pub role: &'a str,
    /// Content: a text, or a list of parts.
    pub content: &'a Value,
}

/// A message of the user or the assistant.
struct Said {
    place: usize,
    speaker: Speaker,
    text: SplitMessage,
}

impl Said {
    /// Whether the message contains only text that a program added to the previous message.
    fn is_addition(&self) -> bool {
        self.speaker == Speaker::User && self.text.question.is_empty() && !self.text.context.is_empty()
    }
}

/// Finds the question in messages. `list` is the member of the request that contains them.
///
/// # Errors
/// If there is no question, or if a part of a message is not supported.
pub fn question_of(list: &str, messages: &[SentMessage<'_>]) -> Result<ChatQuestion, Unsupported> {
    let mut said = Vec::new();
    let mut instructions = Vec::new();
    let mut bytes = 0;
    for (place, message) in messages.iter().enumerate() {
        let text = text_of(&message.param, message.content)?;
        bytes += text.len() as u64;
        let (speaker, text) = match message.role {
            "user" => (Speaker::User, context::split(&text)),
            "assistant" => {
                let text = SplitMessage {
                    question: text,
                    context: String::new(),
                };
                (Speaker::Assistant, text)
            }
            "system" | "developer" => {
                instructions.push(text);
                continue;
            }
            "tool" | "function" => continue,
            other => {
                let reason = format!(
                    "unknown role {other:?}; use system, developer, user, assistant, tool or function"
                );
                return Err(Unsupported::new(
                    message.param.replace(".content", ".role"),
                    reason,
                ));
            }
        };
        said.push(Said { place, speaker, text });
    }
    let last = said.iter().rposition(|said| said.speaker == Speaker::User);
    let Some(last) = last else {
        return Err(Unsupported::new(
            list,
            "no message has the role \"user\"; send the question in a message with this role",
        ));
    };
    said.truncate(last + 1);
    let mut asked = last;
    while asked > 0 && said[asked].is_addition() && said[asked - 1].speaker == Speaker::User {
        asked -= 1;
    }
    let with_question = said.split_off(asked);
    let mut files = Vec::new();
    for said in &with_question {
        let message = &messages[said.place];
        files.extend(files_of(&message.param, message.content)?);
    }
    let contexts = with_question.iter().map(|said| said.text.context.as_str());
    let context = contexts.collect::<Vec<_>>().join("\n\n");
    if !context.trim().is_empty() {
        files.push(SentFile::text(CONTEXT_NAME, &context));
    }
    let question = with_question.into_iter().next();
    let question = question.map_or_else(String::new, |said| said.text.question);
    if question.is_empty() {
        let param = messages[last_place(messages)].param.clone();
        return Err(Unsupported::new(
            param,
            "the last message with the role \"user\" is empty",
        ));
    }
    let of_earlier = said.iter().map(|said| &messages[said.place]);
    // What cannot be read was refused when it was the question, or was meant for another model.
    let earlier_files =
        of_earlier.flat_map(|message| files_of(&message.param, message.content).unwrap_or_default());
    let earlier_files = earlier_files.collect();
    let before = said.into_iter().map(|said| (said.speaker, said.text.question));
    Ok(ChatQuestion {
        before: before.filter(|(_, text)| !text.is_empty()).collect(),
        question,
        instructions: joined(&instructions),
        files,
        earlier_files,
        bytes,
        functions: 0,
    })
}

/// Joins instructions, separated by blank lines.
pub fn joined(instructions: &[String]) -> String {
    let texts = instructions.iter().map(|text| text.trim());
    let texts: Vec<&str> = texts.filter(|text| !text.is_empty()).collect();
    texts.join("\n\n")
}

fn last_place(messages: &[SentMessage<'_>]) -> usize {
    let last = messages.iter().rposition(|message| message.role == "user");
    last.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn asked(messages: &Value) -> Result<ChatQuestion, Unsupported> {
        let messages = messages.as_array().unwrap().iter().enumerate();
        let messages = messages.map(|(place, message)| SentMessage {
            param: format!("messages[{place}].content"),
            role: message["role"].as_str().unwrap(),
            content: &message["content"],
        });
        question_of("messages", &messages.collect::<Vec<_>>())
    }

    #[test]
    fn passages_are_read_as_a_file_and_not_as_the_question() {
        let rag =
            "### Task:\nAnswer.\n<context>\n<source id=\"1\">Ann pays.</source>\n</context>\n\nWho pays?";
        let said = asked(
            &json!([{"role": "user", "content": rag}, {"role": "assistant", "content": "Ann."},
            {"role": "user", "content": rag}]),
        )
        .unwrap();
        assert_eq!(said.question, "Who pays?");
        assert_eq!(said.before[0], (Speaker::User, "Who pays?".to_owned()));
        assert_eq!(said.files, [SentFile::text("context.txt", "Ann pays.")]);
    }

    #[test]
    fn system_messages_are_instructions_wherever_they_stand() {
        let said = asked(
            &json!([{"role": "system", "content": "Be brief.\n"}, {"role": "developer", "content": ""},
            {"role": "user", "content": "Who pays?"}, {"role": "developer", "content": "Answer in French."}]),
        )
        .unwrap();
        assert_eq!(said.instructions, "Be brief.\n\nAnswer in French.");
        assert_eq!(said.question, "Who pays?");
    }

    #[test]
    fn a_message_that_a_program_added_is_not_the_question() {
        let added = "<!-- SYSTEM CONTEXT (NOT PART OF USER QUERY) -->notes<!-- END SYSTEM CONTEXT -->";
        let said =
            asked(&json!([{"role": "user", "content": "Who pays?"}, {"role": "user", "content": added}]))
                .unwrap();
        assert_eq!((said.question.as_str(), said.files.len()), ("Who pays?", 1));
        let empty = asked(
            &json!([{"role": "user", "content": "Who pays?"}, {"role": "assistant", "content": "Ann."},
            {"role": "user", "content": added}]),
        );
        assert_eq!(empty.unwrap_err().param, "messages[2].content");
    }
}
