//! A chat that a program quotes in a prompt, in the form `USER: …` or `<user>…</user>`.

use troupe_protocol::openai::context;

const USERS: [&str; 2] = ["user", "human"];
const ASSISTANTS: [&str; 5] = ["assistant", "ai", "response", "system", "tool"];

/// A quoted chat.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Transcript {
    /// What the person said, in order.
    pub questions: Vec<String>,
    /// How many messages there are, those of the assistant included.
    pub messages: usize,
}

impl Transcript {
    /// Reads a chat. A text without labels is one question.
    pub fn read(text: &str) -> Self {
        let mut messages: Vec<(bool, String)> = Vec::new();
        for line in text.lines() {
            match labelled(line) {
                Some((is_user, rest)) => messages.push((is_user, rest.to_owned())),
                None => {
                    if let Some((_, message)) = messages.last_mut() {
                        message.push('\n');
                        message.push_str(line);
                    }
                }
            }
        }
        if messages.is_empty() {
            messages.push((true, text.to_owned()));
        }
        let count = messages.len();
        let questions = messages.into_iter().filter(|(is_user, _)| *is_user);
        let questions = questions.map(|(_, message)| context::split(&without_end_tag(&message)).question);
        Self {
            questions: questions.filter(|question| !question.is_empty()).collect(),
            messages: count,
        }
    }
}

/// Whether a line begins a message of the person, and the rest of the line.
fn labelled(line: &str) -> Option<(bool, &str)> {
    let line = line.trim();
    let tag = line.strip_prefix('<').and_then(|line| line.split_once('>'));
    let (label, rest) = tag.or_else(|| line.split_once(':'))?;
    let is_one_of = |labels: &[&str]| labels.iter().any(|known| label.eq_ignore_ascii_case(known));
    let is_user = is_one_of(&USERS);
    (is_user || is_one_of(&ASSISTANTS)).then(|| (is_user, rest.trim()))
}

fn without_end_tag(message: &str) -> String {
    let message = message.trim();
    let end = USERS.iter().find_map(|user| message.find(&format!("</{user}>")));
    end.map_or(message, |end| &message[..end]).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chats_are_read_in_the_forms_of_several_programs() {
        for (text, questions, messages) in [
            (
                "USER: hi\nthere\nASSISTANT: Hello.\nUSER: bye",
                vec!["hi\nthere", "bye"],
                3,
            ),
            (
                "<user>\nhi\n</user>\n<assistant>\nHello.\n</assistant>",
                vec!["hi"],
                2,
            ),
            ("Conversation:\nHuman: hi\nAI: Hello: you.", vec!["hi"], 2),
            ("Note: hi", vec!["Note: hi"], 1),
            ("", vec![], 1),
        ] {
            let expected = Transcript {
                questions: questions.into_iter().map(str::to_owned).collect(),
                messages,
            };
            assert_eq!(Transcript::read(text), expected);
        }
    }
}
