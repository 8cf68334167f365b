//! Forms for offered tools on a terminal: the known values, and a question for each missing one.

use std::fmt::Write;

use serde_json::{Map, Value};
use troupe_protocol::conversation::ToolOffer;

use crate::error::CliError;

/// The form that a reply selects by its number, if values are missing in it.
pub fn selected<'a>(reply: &str, offers: &'a [ToolOffer]) -> Option<&'a ToolOffer> {
    let number: usize = reply.trim().parse().ok()?;
    let offer = offers.get(number.checked_sub(1)?)?;
    (!offer.missing.is_empty()).then_some(offer)
}

/// The message that runs a tool, after `ask` has returned the missing values; `None` if a value stays empty.
pub fn filled(
    offer: &ToolOffer,
    mut ask: impl FnMut(&str) -> Result<String, CliError>,
) -> Result<Option<String>, CliError> {
    let mut arguments = offer.arguments.as_object().cloned().unwrap_or_default();
    for name in &offer.missing {
        let answer = ask(&question(offer, name))?;
        if answer.trim().is_empty() {
            return Ok(None);
        }
        arguments.insert(name.clone(), typed(property(offer, name), answer.trim()));
    }
    Ok(Some(offer.message(&Value::Object(arguments))))
}

/// The values of a form that are known, one a line.
pub fn known(offer: &ToolOffer) -> String {
    let mut text = format!("{} ({}/{})", offer.title, offer.server, offer.tool);
    for (name, value) in offer.arguments.as_object().into_iter().flatten() {
        let _ = write!(text, "\n{name}: {}", plain(value));
    }
    text
}

/// A command that runs the tool, with empty places for what is missing.
pub fn command(offer: &ToolOffer, conversation: &str) -> String {
    let mut arguments = offer.arguments.as_object().cloned().unwrap_or_else(Map::new);
    for name in &offer.missing {
        arguments.insert(name.clone(), Value::String(String::new()));
    }
    let message = offer.message(&Value::Object(arguments));
    format!("troupe ask {conversation} '{}'", message.replace('\'', r"'\''"))
}

fn property<'a>(offer: &'a ToolOffer, name: &str) -> &'a Value {
    &offer.input_schema["properties"][name]
}

fn question(offer: &ToolOffer, name: &str) -> String {
    let property = property(offer, name);
    let mut text = name.to_owned();
    if let Some(description) = property["description"].as_str() {
        let _ = write!(text, " ({})", description.trim().trim_end_matches('.'));
    }
    if let Some(choices) = property["enum"].as_array() {
        let choices: Vec<String> = choices.iter().map(plain).collect();
        let _ = write!(text, ", one of {}", choices.join(", "));
    }
    text
}

/// Converts typed text to the type in the schema.
fn typed(property: &Value, text: &str) -> Value {
    let as_text = || Value::String(text.to_owned());
    match property["type"].as_str() {
        Some("string") | None => as_text(),
        Some("array") if !text.starts_with('[') => text
            .split(',')
            .map(|item| typed(&property["items"], item.trim()))
            .collect(),
        _ => serde_json::from_str(text).unwrap_or_else(|_| as_text()),
    }
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn offer() -> ToolOffer {
        let offer = json!({
            "server": "calendar", "tool": "create_event", "title": "Add an event to the calendar",
            "input_schema": {"type": "object", "properties": {
                "title": {"type": "string"}, "guests": {"type": "array", "items": {"type": "string"}}, "hours": {"type": "number", "description": "Length in hours."}
            }},
            "arguments": {"title": "Tom's lunch"}, "missing": ["guests", "hours"], "confidence": 0.4, "may_change": true,
        });
        serde_json::from_value(offer).unwrap()
    }

    #[test]
    fn a_form_asks_for_what_is_missing() {
        let mut asked = Vec::new();
        let message = filled(&offer(), |question| {
            asked.push(question.to_owned());
            Ok(["Ann, Bob", "1.5"][asked.len() - 1].to_owned())
        });
        assert_eq!(asked, ["guests", "hours (Length in hours)"]);
        assert_eq!(
            message.unwrap().unwrap(),
            r#"calendar/create_event {"title":"Tom's lunch","guests":["Ann","Bob"],"hours":1.5}"#
        );
        assert_eq!(filled(&offer(), |_| Ok(String::new())).unwrap(), None);
    }

    #[test]
    fn a_form_is_selected_by_its_number_and_written_as_a_command() {
        let offers = [offer()];
        assert!(selected("1", &offers).is_some());
        assert!(selected("0", &offers).is_none() && selected("one more", &offers).is_none());
        assert_eq!(
            command(&offers[0], "--continue"),
            r#"troupe ask --continue 'calendar/create_event {"title":"Tom'\''s lunch","guests":"","hours":""}'"#
        );
    }
}
