//! The results of calls in words. Nothing is added to what a tool returned.
//!
//! # Layout
//! - `clock`: times; [`file_info`]: sizes and times of files; [`graph`]: notes about people and things; `values`: all other JSON

mod clock;
pub mod file_info;
pub mod graph;
mod values;

use serde_json::Value;
use troupe_assistant::tools::results;

use crate::asking::{Ask, Outcome, Told};

/// In the memo: the request for which calls were made after a reply to a form.
pub const SUBJECT: &str = "results";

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
            results::only_value(result).is_some_and(|value| clock::in_words(&value, question).is_some());
        let heading = call
            .question
            .as_deref()
            .filter(|_| made.len() > 1 && !names_subject);
        parts.push((heading, in_words(result, question)));
    }
    parts.dedup();
    Outcome::aside(results::of_parts(
        parts.iter().map(|(heading, text)| (*heading, text.as_str())),
    ))
}

/// A `CallToolResult` as an answer: the tool's own short answer, a sentence for a time or a few values, or all of it.
pub fn in_words(result: &Value, question: &str) -> String {
    let value = results::only_value(result).filter(|_| results::short(result).is_none());
    let worded = value.and_then(|value| values::in_words(&value, question));
    worded.unwrap_or_else(|| results::of_result(result))
}
