//! Recognises housekeeping requests, and the format that they expect.
//!
//! Sources: the prompts of Open WebUI 0.12 (`config.py`), LibreChat (`agents/src/utils/title.ts`), Lobe Chat
//! (`summaryTitle.ts`) and n8n (`chat-hub.constants.ts`).

use serde_json::{Map, Value, json};

use super::{title, transcript::Transcript};

/// Open WebUI quotes the chat in this element.
const HISTORY: [&str; 2] = ["<chat_history>", "</chat_history>"];
/// The member for follow-up questions.
const FOLLOW_UPS: &str = "follow_ups";
/// Members of the JSON objects that Open WebUI asks for. A prompt names one of them.
const MEMBERS: [&str; 6] = [FOLLOW_UPS, "queries", "tags", "title", "prompt", "text"];
/// With these words, Open WebUI lets the model choose among its own tools.
const TOOL_CHOICE: [&str; 2] = ["Available Tools:", "\"tool_calls\""];
/// Number of characters at the beginning of a prompt that are searched for the task.
const PROMPT_START_CHARS: usize = 400;
/// Longest query, in characters.
const QUERY_CHARS_MAX: usize = 300;

/// What a program sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Prompt {
    /// The system messages.
    pub instructions: String,
    /// The last message of the role user.
    pub text: String,
}

impl Prompt {
    /// Takes the next message into account.
    pub fn add(&mut self, role: &str, text: &str) {
        match role {
            "system" | "developer" => {
                self.instructions.push_str(text);
                self.instructions.push('\n');
            }
            "user" => text.clone_into(&mut self.text),
            _ => {}
        }
    }
}

/// A request that is housekeeping.
#[derive(Debug, Clone, PartialEq)]
pub struct Housekeeping {
    pub prompt: Prompt,
    chat: Transcript,
    /// The members of the JSON object that is wanted; none: a title as text.
    members: Vec<String>,
}

impl Housekeeping {
    /// The request in this prompt, if it is one. `format` is the member `response_format` or `text.format` of the request.
    pub fn of(prompt: &Prompt, format: Option<&Value>) -> Option<Self> {
        let (members, chat) = wanted(prompt)?;
        let stated = format.map(members_of).unwrap_or_default();
        Some(Self {
            chat: Transcript::read(chat),
            members: if stated.is_empty() { members } else { stated },
            prompt: prompt.clone(),
        })
    }

    /// Whether follow-up questions are wanted.
    pub fn wants_follow_ups(&self) -> bool {
        self.members.iter().any(|member| member == FOLLOW_UPS)
    }

    /// The questions in the chat, the latest last.
    pub fn questions(&self) -> &[String] {
        &self.chat.questions
    }

    /// The answer from the text, and from these follow-up questions.
    pub fn by_rules(&self, follow_ups: &[String]) -> String {
        if self.members.is_empty() {
            return self.title();
        }
        let members = self.members.iter();
        let members: Map<String, Value> = members
            .map(|member| (member.clone(), self.member(member, follow_ups)))
            .collect();
        Value::Object(members).to_string()
    }

    /// The usable part of a language model's answer.
    pub fn checked(&self, reply: &str) -> Option<String> {
        let reply = reply
            .rsplit_once("</think>")
            .map_or(reply, |(_, answer)| answer)
            .trim();
        if self.members.is_empty() {
            return Some(reply.to_owned()).filter(|reply| !reply.is_empty());
        }
        let object = reply.get(reply.find('{')?..=reply.rfind('}')?)?;
        let object: Map<String, Value> = serde_json::from_str(object).ok()?;
        let is_complete = self.members.iter().all(|member| object.contains_key(member));
        is_complete.then(|| Value::Object(object).to_string())
    }

    fn member(&self, name: &str, follow_ups: &[String]) -> Value {
        match name {
            FOLLOW_UPS => json!(follow_ups),
            "title" => self.title().into(),
            "tags" => title::tags(&self.chat).into(),
            "queries" => match self.chat.questions.last() {
                Some(question) => json!([title::cut(question, QUERY_CHARS_MAX)]),
                None => json!([]),
            },
            "prompt" | "description" => {
                let question = self.chat.questions.last().map(String::as_str);
                title::cut(question.unwrap_or_default(), QUERY_CHARS_MAX).into()
            }
            "language" => "English".into(),
            // Rules choose none of the program's tools, which the prompt allows.
            "tool_calls" => json!([]),
            _ => "".into(),
        }
    }

    fn title(&self) -> String {
        title::title(self.chat.questions.first().map_or("", String::as_str))
    }
}

/// The members of the answer, and the chat that it is about.
fn wanted(prompt: &Prompt) -> Option<(Vec<String>, &str)> {
    let instructions = prompt.instructions.as_str();
    let text = prompt.text.as_str();
    if TOOL_CHOICE.iter().all(|words| instructions.contains(words)) {
        return Some((vec!["tool_calls".to_owned()], text));
    }
    if let Some((before, rest)) = text.split_once(HISTORY[0])
        && let Some((chat, _)) = rest.rsplit_once(HISTORY[1])
    {
        let member = MEMBERS
            .iter()
            .find(|member| before.contains(&format!("\"{member}\"")));
        if let Some(member) = member {
            return Some((vec![(*member).to_owned()], chat));
        }
        return asks_for_title(before).then(|| (Vec::new(), chat));
    }
    if asks_for_title(instructions) {
        return Some((Vec::new(), text));
    }
    let (asked, chat) = text.trim().split_once("\n\n")?;
    asks_for_title(asked).then(|| (Vec::new(), chat))
}

/// Whether a prompt asks for the title of a chat.
fn asks_for_title(prompt: &str) -> bool {
    let start: String = prompt.chars().take(PROMPT_START_CHARS).collect();
    let start = start.to_lowercase();
    let has = |text: &str, words: &[&str]| words.iter().any(|word| text.contains(word));
    let is_title = |sentence: &str| {
        sentence.contains("title") && has(sentence, &["concise", "short", "brief", "words", "characters"])
    };
    has(&start, &["conversation", "chat", "messages"])
        && has(&start, &["generate", "provide", "write", "create", "summarize"])
        && start.split(['.', '\n']).any(is_title)
}

/// The members of a JSON Schema in a request's format.
fn members_of(format: &Value) -> Vec<String> {
    let schema = format
        .pointer("/json_schema/schema")
        .or_else(|| format.get("schema"));
    let members = schema.and_then(|schema| schema["properties"].as_object());
    members.map_or_else(Vec::new, |members| members.keys().cloned().collect())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const CHAT: &str =
        "USER: What time is it in Tokyo?\nASSISTANT: 21:30.\nUSER: and in Paris?\nASSISTANT: 13:30.";

    fn prompt(instructions: &str, text: &str) -> Prompt {
        Prompt {
            instructions: instructions.to_owned(),
            text: text.to_owned(),
        }
    }

    fn answer(prompt: &Prompt, format: Option<&Value>) -> Option<String> {
        let next = ["What time is it in London?".to_owned()];
        Housekeeping::of(prompt, format).map(|request| request.by_rules(&next))
    }

    /// A prompt with the structure of Open WebUI's.
    fn open_webui(task: &str, form: &str) -> Prompt {
        let text = format!(
            "### Task:\n{task}\n### Output:\nJSON format: {form}\n### Chat History:\n<chat_history>\n{CHAT}\n</chat_history>"
        );
        prompt("", &text)
    }

    #[test]
    fn open_webui_gets_the_json_that_it_asks_for() {
        let cases = [
            (
                "Name the chat.",
                r#"{ "title": "a title" }"#,
                r#"{"title":"Time in Tokyo"}"#,
            ),
            (
                "Tag the chat.",
                r#"{ "tags": ["a", "b"] }"#,
                r#"{"tags":["Time","Tokyo","Paris"]}"#,
            ),
            (
                "Suggest questions.",
                r#"{ "follow_ups": ["A?"] }"#,
                r#"{"follow_ups":["What time is it in London?"]}"#,
            ),
            (
                "Search?",
                r#"{ "queries": ["a"] }"#,
                r#"{"queries":["and in Paris?"]}"#,
            ),
            (
                "Complete <text>.",
                r#"{ "text": "<completion>" }"#,
                r#"{"text":""}"#,
            ),
        ];
        for (task, form, expected) in cases {
            assert_eq!(
                answer(&open_webui(task, form), None).as_deref(),
                Some(expected),
                "{task}"
            );
        }
        let tools = "Available Tools: []\nAnswer with { \"tool_calls\": [] } if none fits.";
        let chosen = answer(&prompt(tools, "Query: what time is it?"), None);
        assert_eq!(chosen.as_deref(), Some(r#"{"tool_calls":[]}"#));
    }

    #[test]
    fn titles_are_texts_for_other_programs() {
        let chat = "User: What time is it in Tokyo?\nAI: 21:30.";
        let cases = [
            // LibreChat
            prompt(
                "",
                &format!(
                    "Provide a concise, 5-word-or-less title for the conversation.\n\nConversation:\n{chat}"
                ),
            ),
            prompt(
                "",
                &format!("Analyze this conversation and provide:\n1. A concise title\n\n{chat}"),
            ),
            // Lobe Chat
            prompt(
                "You summarize conversations. Generate a concise title.",
                "user: What time is it in Tokyo?",
            ),
            // n8n
            prompt(
                "Generate a concise, descriptive title for this conversation.\n- 3 to 5 words",
                "What time is it in Tokyo?",
            ),
        ];
        for prompt in cases {
            assert_eq!(
                answer(&prompt, None).as_deref(),
                Some("Time in Tokyo"),
                "{prompt:?}"
            );
        }
    }

    #[test]
    fn a_schema_decides_the_members() {
        let schema =
            json!({"type": "object", "properties": {"title": {"type": "string"}, "description": {}}});
        let lobe = prompt(
            "Generate a concise title for the conversation.",
            "<conversation>\n<user>\nWhat time is it in Tokyo?\n</user>\n</conversation>",
        );
        let expected = r#"{"title":"Time in Tokyo","description":"What time is it in Tokyo?"}"#;
        for format in [
            json!({"type": "json_schema", "json_schema": {"name": "topic", "schema": schema}}),
            json!({"type": "json_schema", "name": "topic", "schema": schema}),
        ] {
            assert_eq!(answer(&lobe, Some(&format)).as_deref(), Some(expected));
        }
    }

    #[test]
    fn questions_of_people_are_no_housekeeping() {
        for (instructions, text) in [
            ("You are a helpful assistant.", "What time is it in Tokyo?"),
            ("", "Create a page with the title \"Chat\"."),
            ("", "Write a short title for this conversation"),
            (
                "Answer briefly. The chat is shown on a page with a title.",
                "Who wrote \"Emma\"?",
            ),
        ] {
            assert_eq!(answer(&prompt(instructions, text), None), None, "{text}");
        }
    }

    #[test]
    fn a_models_answer_is_used_if_it_has_the_form() {
        let title = Housekeeping::of(&open_webui("Name it.", r#"{ "title": "a" }"#), None).unwrap();
        let fenced = "<think>Hm.</think>```json\n{ \"title\": \"World Clocks\" }\n```";
        assert_eq!(
            title.checked(fenced).as_deref(),
            Some(r#"{"title":"World Clocks"}"#)
        );
        assert_eq!(title.checked("World Clocks"), None);
    }
}
