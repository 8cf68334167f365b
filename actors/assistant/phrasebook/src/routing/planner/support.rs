//! Whether a value that a model wrote stands in the question.

use serde_json::Value;

use troupe_tools::schema::Parameter;
use troupe_words::analysis;

use crate::matcher::values;

/// The share of a text's words that must be in the question.
const WORDS_SHARE_MIN: f64 = 0.75;

/// Whether the question says this value of this parameter.
pub fn is_in_question(value: &Value, parameter: &Parameter<'_>, question: &str) -> bool {
    match value {
        Value::Null => false,
        // A flag is set by its name.
        Value::Bool(_) => {
            let asked = analysis::terms(question);
            let wanted = analysis::terms(parameter.name);
            !wanted.is_empty() && wanted.iter().any(|word| asked.contains(word))
        }
        Value::Number(number) => number.as_f64().is_some_and(|number| is_counted(number, question)),
        Value::String(text) => is_said(text, question),
        Value::Array(items) => {
            !items.is_empty() && items.iter().all(|item| is_in_question(item, parameter, question))
        }
        Value::Object(members) => {
            !members.is_empty()
                && members
                    .values()
                    .all(|member| is_in_question(member, parameter, question))
        }
    }
}

/// Whether the number is there, in digits or as a word; also one that belongs to a date or a time.
fn is_counted(number: f64, question: &str) -> bool {
    let is_it = |said: f64| said == number || said == -number;
    let digits = question
        .split(|c: char| !c.is_ascii_digit() && c != '.')
        .filter_map(|piece| piece.trim_end_matches('.').parse().ok());
    let words = question.split(|c: char| !c.is_alphanumeric());
    words
        .filter_map(|word| values::number(word)?.parse().ok())
        .chain(digits)
        .any(is_it)
}

fn is_said(text: &str, question: &str) -> bool {
    let text = text.trim().to_lowercase();
    if text.is_empty() {
        return false;
    }
    let wanted = analysis::terms(&text);
    let asked = analysis::terms(question);
    if wanted.is_empty() {
        // Signs and small words alone: as they stand, between blanks.
        return question
            .to_lowercase()
            .split(|c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`' | ',' | '?'))
            .any(|word| word == text);
    }
    let said = wanted.iter().filter(|word| asked.contains(word)).count();
    said as f64 >= wanted.len() as f64 * WORDS_SHARE_MIN
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use troupe_tools::schema;

    #[test]
    fn what_is_not_said_has_no_support() {
        let question = "a report on solar panels for the last 3 days, with sources";
        let schema = json!({"properties": {"with_sources": {"type": "boolean"}}});
        let parameter = &schema::parameters(&schema)[0];
        for value in [
            json!("solar panel"),
            json!(3),
            json!(true),
            json!(["solar", "panels"]),
        ] {
            assert!(is_in_question(&value, parameter, question), "{value}");
        }
        for value in [
            json!("wind power"),
            json!(7),
            json!(""),
            json!([]),
            json!(["solar", "wind"]),
        ] {
            assert!(!is_in_question(&value, parameter, question), "{value}");
        }
    }
}
