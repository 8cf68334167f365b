//! The results of calls in words. Nothing is added to what a tool returned.
//!
//! # Layout
//! - `clock`: times; `graph`: notes about people and things; `values`: all other JSON

mod clock;
mod graph;
mod values;

use serde_json::Value;
use troupe_protocol::text::shortened;
use troupe_tools::results;
use troupe_tools::results::values::label;

use crate::asking::{Ask, Outcome, Told};

/// In the memo: the request for which calls were made after a reply to a form.
pub const SUBJECT: &str = "results";
/// Most values of a result that the memo keeps, and the longest one in characters.
const FIELDS_MAX: usize = 30;
const FIELD_CHARS_MAX: usize = 200;

/// The answer after the calls of the running turn, which have succeeded.
pub fn of_calls(ask: &Ask<'_>) -> Outcome {
    let made = ask.turns.last().into_iter().flat_map(|turn| &turn.calls);
    let made: Vec<_> = made
        .filter_map(|call| Some((call, call.result.as_ref()?)))
        .collect();
    let hash = Told::hash(
        made.iter()
            .map(|(call, _)| (&*call.server, &*call.tool, &call.arguments)),
    );
    if let Some(told) = ask.memo.told.as_ref().filter(|told| told.calls == hash) {
        return Outcome::aside(&told.text);
    }
    // After "yes" or "and in Paris?", the memo has the question.
    let request = ask.memo.own(SUBJECT).unwrap_or_else(|| ask.memo.question.clone());
    let whole = format!("{request} {}", ask.sentence.text);
    let mut parts = Vec::new();
    for (call, result) in &made {
        let question = call.question.as_deref().unwrap_or(&whole);
        let names_subject =
            results::only_value(result).is_some_and(|value| clock::describe(&value, question).is_some());
        let heading = if made.len() > 1 && !names_subject {
            call.question.as_deref()
        } else {
            None
        };
        parts.push((heading, describe(result, question)));
    }
    parts.dedup();
    let answer = Outcome::aside(results::of_parts(
        parts.iter().map(|(heading, text)| (*heading, text.as_str())),
    ));
    let [(_, result)] = made.as_slice() else {
        return answer;
    };
    let Some(Value::Object(object)) = results::only_value(result) else {
        return answer;
    };
    // For "what's her phone number?" and "what day of the week is that?"
    let fields = object
        .iter()
        .filter(|(_, value)| !value.is_object() && !value.is_array());
    let fields = fields.take(FIELDS_MAX).map(|(name, value)| {
        (
            label(name),
            shortened(
                &value.as_str().map_or_else(|| value.to_string(), str::to_owned),
                FIELD_CHARS_MAX,
            ),
        )
    });
    answer.noting(|memo| {
        *memo = ask.memo.clone();
        memo.fields = fields.collect();
        let dates: Vec<_> = memo
            .fields
            .iter()
            .filter_map(|(_, value)| value.get(..10)?.parse().ok())
            .collect();
        memo.date = if dates.len() == 1 {
            dates.first().copied()
        } else {
            None
        };
    })
}

/// A `CallToolResult` as an answer: the tool's own short answer, a sentence for a time or a few values, or all of it.
pub fn describe(result: &Value, question: &str) -> String {
    let value = if results::short(result).is_none() {
        results::only_value(result)
    } else {
        None
    };
    let worded = value.and_then(|value| values::describe(&value, question));
    worded.unwrap_or_else(|| results::of_result(result))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn results_are_worded_by_their_shape() {
        let of = |texts: &[&str]| {
            let blocks: Vec<_> = texts
                .iter()
                .map(|text| json!({"type": "text", "text": text}))
                .collect();
            super::describe(&json!({ "content": blocks }), "")
        };
        assert_eq!(of(&[r#"{"entities": [], "relations": []}"#]), "Nothing found.");
        assert_eq!(of(&[r#"{"a": 1}"#]), "A: 1.");
        assert_eq!(
            of(&[r#"{"id":1}"#, r#"{"id":2}"#]),
            "| id |\n| --- |\n| 1 |\n| 2 |"
        );
    }
}
