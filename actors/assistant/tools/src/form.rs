//! Tools as forms: what a person gets to fill in and run, and the message that runs one. Pure.

use serde_json::{Value, json};
use troupe_protocol::conversation::ToolOffer;
use troupe_protocol::text::{escape_markdown, shortened};

use super::effect::may_change_something;
use super::results::capitalised;
use super::schema::Parameter;
use super::{Arguments, ToolDocument, schema};
use troupe_words::analysis;

/// Longest purpose of a tool, in characters.
const PURPOSE_CHARS_MAX: usize = 140;
/// Largest schema that an offer contains, in bytes of JSON: one record of the store holds all offers of a turn.
const SCHEMA_BYTES_MAX: usize = 12 * 1024;
/// Longest description of an argument that a question for it repeats, in bytes.
const DESCRIBED_BYTES_MAX: usize = 200;
/// Most allowed values that it lists.
const CHOICES_MAX: usize = 8;
/// Longest quotation of words that a form has no place for, in characters.
const IGNORED_CHARS_MAX: usize = 160;

/// A tool as a form, with the arguments that are known.
pub fn of(tool: &ToolDocument, arguments: &Arguments, confidence: f32) -> ToolOffer {
    let input_schema = tool.input_schema.read();
    let parameters = schema::parameters(&input_schema);
    let missing = parameters
        .iter()
        .filter(|parameter| parameter.required && !arguments.contains_key(parameter.name))
        .map(|parameter| parameter.name.to_owned())
        .collect();
    ToolOffer {
        server: tool.server.to_string(),
        tool: tool.name.clone(),
        title: capitalised(&purpose(&tool.name, &tool.description)),
        arguments: Value::Object(arguments.clone()),
        missing,
        confidence,
        may_change: may_change_something(tool),
        input_schema: fitting(input_schema, arguments),
    }
}

/// What a tool does: the first sentence of its description, or its name.
pub fn purpose(name: &str, description: &str) -> String {
    let line = description.trim().lines().next().unwrap_or_default();
    let sentence = line
        .split_inclusive(". ")
        .next()
        .unwrap_or_default()
        .trim()
        .trim_end_matches('.');
    let text = if sentence.chars().any(char::is_alphabetic) {
        sentence.to_owned()
    } else {
        analysis::spaced(name).to_lowercase()
    };
    let mut letters = text.chars();
    let first = letters.next();
    let second = letters.next();
    let is_word = first.is_some_and(char::is_uppercase) && second.is_some_and(char::is_lowercase);
    let text = match (is_word, first) {
        (true, Some(first)) => first.to_lowercase().chain(text.chars().skip(1)).collect(),
        _ => text,
    };
    shortened(&text, PURPOSE_CHARS_MAX)
}

/// The schema; if it is too large, only what is needed of it.
fn fitting(mut schema: Value, arguments: &Arguments) -> Value {
    if schema.to_string().len() <= SCHEMA_BYTES_MAX {
        return schema;
    }
    let required = schema.get("required").cloned().unwrap_or_else(|| json!([]));
    let is_needed = |name: &String| {
        let mut names = required.as_array().into_iter().flatten();
        arguments.contains_key(name) || names.any(|required| required.as_str() == Some(name))
    };
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        properties.retain(|name, _| is_needed(name));
    }
    if schema.to_string().len() <= SCHEMA_BYTES_MAX {
        return schema;
    }
    let names = schema.get("properties").and_then(Value::as_object);
    let properties = names.into_iter().flat_map(|properties| properties.keys());
    let properties: serde_json::Map<String, Value> =
        properties.map(|name| (name.clone(), json!({}))).collect();
    json!({"type": "object", "properties": properties, "required": required})
}

/// The sentence on the parts of a request that a form has no place for, with a space behind it. Empty if there are none.
pub fn describe_ignored(parts: &[&str]) -> String {
    if parts.is_empty() {
        return String::new();
    }
    let quoted = shortened(&parts.join("”, “"), IGNORED_CHARS_MAX);
    format!("I ignored “{}”. ", escape_markdown(&quoted))
}

/// The question for these arguments.
pub fn ask_for(input_schema: &Value, names: &[String]) -> String {
    let parameters = schema::parameters(input_schema);
    let missing = parameters
        .iter()
        .filter(|parameter| names.iter().any(|name| name == parameter.name));
    let wanted: Vec<String> = missing.map(describe_parameter).collect();
    match wanted.split_last() {
        Some((last, others))
            if !others.is_empty() && wanted.iter().all(|text| !text.contains([',', '('])) =>
        {
            format!("Please tell me {} and {last}.", others.join(", "))
        }
        _ => format!("Please tell me {}.", wanted.join("; ")),
    }
}

fn describe_parameter(parameter: &Parameter<'_>) -> String {
    let mut text = format!("the {}", analysis::spaced(parameter.name).to_lowercase());
    let description = parameter.description.trim().trim_end_matches('.');
    if (1..=DESCRIBED_BYTES_MAX).contains(&description.len()) {
        text += &format!(" ({description})");
    }
    if (1..=CHOICES_MAX).contains(&parameter.choices.len()) {
        let plain = |value: &&Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        text += &format!(
            ", one of {}",
            parameter.choices.iter().map(plain).collect::<Vec<_>>().join(", ")
        );
    }
    text
}

/// A form that a person has filled in.
#[derive(Debug, Clone, PartialEq)]
pub struct FormSubmission {
    pub server: String,
    pub tool: String,
    pub arguments: Arguments,
    /// Whether Troupe had offered the tool in this conversation.
    pub is_offered: bool,
}

impl FormSubmission {
    /// Reads a message that runs a tool, as `time/get_current_time {"timezone": "Asia/Tokyo"}`. `is_offered` tells whether
    /// the tool of a server was offered.
    pub fn read(message: &str, is_offered: impl Fn(&str, &str) -> bool) -> Option<Self> {
        let message = message.trim();
        let at = message.find(" {")?;
        let (server, tool) = message[..at].split_once('/')?;
        let is_name = |name: &str| !name.is_empty() && !name.contains(char::is_whitespace);
        if !is_name(server) || !is_name(tool) {
            return None;
        }
        Some(Self {
            arguments: serde_json::from_str(&message[at..]).ok()?,
            is_offered: is_offered(server, tool),
            server: server.to_owned(),
            tool: tool.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::document::ToolHints;

    fn tool(input_schema: Value) -> ToolDocument {
        ToolDocument {
            server: "mail".into(),
            name: "send_mail".to_owned(),
            title: None,
            description: "Send an email message. Needs a login.".to_owned(),
            input_schema: input_schema.into(),
            hints: ToolHints::default(),
        }
    }

    #[test]
    fn a_tool_is_described_by_what_it_does() {
        for (name, description, text) in [
            (
                "list_events",
                "List the events. Needs a login.",
                "list the events",
            ),
            ("get_ip", "IP address of the host", "IP address of the host"),
            ("get_leaveBalance", "", "get leave balance"),
            ("read", "Reads v1.2 files.\nMore.", "reads v1.2 files"),
        ] {
            assert_eq!(purpose(name, description), text);
        }
    }

    #[test]
    fn an_offer_has_the_known_values_and_names_the_missing_ones() {
        let properties =
            json!({"to": {"type": "string"}, "subject": {"type": "string"}, "cc": {"type": "string"}});
        let tool = tool(json!({"type": "object", "properties": properties, "required": ["to", "subject"]}));
        let known = json!({"to": "bob@example.org"});
        let offer = of(&tool, known.as_object().unwrap(), 0.4);
        assert_eq!(
            (
                offer.title.as_str(),
                &offer.arguments,
                offer.missing.as_slice(),
                offer.may_change
            ),
            ("Send an email message", &known, &["subject".to_owned()][..], true)
        );
        let message = offer.message(&json!({"to": "bob@example.org", "subject": "a {b}"}));
        let submission = FormSubmission::read(&message, |server, _| server == "mail").unwrap();
        assert_eq!(
            (submission.tool.as_str(), submission.is_offered),
            ("send_mail", true)
        );
        assert_eq!(submission.arguments["subject"], "a {b}");
    }

    #[test]
    fn other_messages_run_nothing() {
        for message in [
            "read src/main.rs",
            "src/main.rs {",
            "a b/c {}",
            "mail/send_mail {\"to\"}",
            "{}",
        ] {
            assert_eq!(FormSubmission::read(message, |_, _| true), None, "{message}");
        }
    }

    #[test]
    fn of_a_large_schema_the_required_properties_are_left() {
        let large = "x".repeat(SCHEMA_BYTES_MAX);
        for (required, cc, left) in [
            (
                json!({"type": "string"}),
                json!({"description": large}),
                json!({"type": "string"}),
            ),
            (json!({"description": large}), json!({}), json!({})),
        ] {
            let properties = json!({"to": required, "cc": cc});
            let tool = tool(json!({"type": "object", "properties": properties, "required": ["to"]}));
            let offer = of(&tool, &Arguments::new(), 0.4);
            assert_eq!(offer.input_schema["properties"], json!({"to": left}));
        }
    }
}
