//! What a schema restricts, in words for the description: endpoints differ in the keywords that they accept, and models read
//! both. Pure.

use serde_json::Value;

use super::reading::{SchemaMembers, SchemaType};

const DESCRIPTION_CHARS_MAX: usize = 1_024;
/// Longer defaults, patterns and lists of values are left out.
const VALUE_CHARS_MAX: usize = 100;

/// The description of a schema with its restrictions.
pub(super) fn description(members: &SchemaMembers, kind: Option<SchemaType>) -> String {
    let written = members.get("description").and_then(Value::as_str);
    let written = written.unwrap_or_default().trim();
    let written: String = written.chars().take(DESCRIPTION_CHARS_MAX).collect();
    let hints = hints(members, kind, &written.to_lowercase()).join("; ");
    match (written.is_empty(), hints.is_empty()) {
        (_, true) => written,
        (true, false) => hints,
        (false, false) => format!("{written} ({hints})"),
    }
}

fn hints(members: &SchemaMembers, kind: Option<SchemaType>, written: &str) -> Vec<String> {
    let mut hints = Vec::new();
    let text = |keyword: &str| {
        let text = members.get(keyword)?.as_str()?;
        (!text.is_empty() && text.len() <= VALUE_CHARS_MAX).then_some(text)
    };
    let is_number = matches!(kind, Some(SchemaType::Integer | SchemaType::Number));
    if !is_number && let Some(format) = text("format") {
        hints.push(format!("format {format}"));
    }
    if let Some(pattern) = text("pattern") {
        hints.push(format!("matches {pattern}"));
    }
    if kind != Some(SchemaType::Text) {
        let listed = members.get("enum").and_then(Value::as_array);
        let listed = listed
            .cloned()
            .or_else(|| Some(vec![members.get("const")?.clone()]));
        let values = listed.unwrap_or_default();
        let values: Vec<String> = values
            .iter()
            .filter(|value| !value.is_null())
            .map(Value::to_string)
            .collect();
        let values = values.join(", ");
        if !values.is_empty() && values.len() <= VALUE_CHARS_MAX {
            hints.push(format!("one of {values}"));
        }
    }
    hints.extend(range(members, ["minimum", "maximum"], ""));
    hints.extend(range(members, ["minItems", "maxItems"], " items"));
    let length = range(members, ["minLength", "maxLength"], " characters");
    hints.extend(length.filter(|length| length != "at least 1 characters"));
    let default = members
        .get("default")
        .filter(|value| !value.is_null() && !written.contains("default"));
    if let Some(default) = default
        .map(Value::to_string)
        .filter(|text| text.len() <= VALUE_CHARS_MAX)
    {
        hints.push(format!("default {default}"));
    }
    hints
}

fn range(members: &SchemaMembers, [lowest, highest]: [&str; 2], unit: &str) -> Option<String> {
    // In draft 4 the exclusive bounds were no numbers, but said whether the others are excluded.
    let number = |keyword: &str| members.get(keyword).filter(|value| value.is_number());
    let low = number(lowest);
    let high = number(highest);
    if let (Some(low), Some(high)) = (low, high) {
        return Some(format!("{low} to {high}{unit}"));
    }
    let exclusive = |keyword| {
        if lowest == "minimum" {
            number(keyword)
        } else {
            None
        }
    };
    let low = match (low, exclusive("exclusiveMinimum")) {
        (Some(low), _) => Some(format!("at least {low}")),
        (None, low) => low.map(|low| format!("more than {low}")),
    };
    let high = match (high, exclusive("exclusiveMaximum")) {
        (Some(high), _) => Some(format!("at most {high}")),
        (None, high) => high.map(|high| format!("less than {high}")),
    };
    let bounds: Vec<String> = [low, high].into_iter().flatten().collect();
    (!bounds.is_empty()).then(|| bounds.join(" and ") + unit)
}
