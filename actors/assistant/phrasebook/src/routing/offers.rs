//! A reading as calls, or as forms with a question.

use serde_json::Value;
use troupe_protocol::conversation::{ToolOffer, TurnStatus};
use troupe_protocol::routing::{Decision, Route};
use troupe_protocol::text::{escape_markdown, shortened};
use troupe_router::guesses::{self, NearTool};
use troupe_router::responder::{PlannedCall, TurnEnding};
use troupe_tools::{ToolDocument, form};

use super::arguments::{Reading, ValueSource, explained};
use super::choosing::{Candidate, Choice};
use crate::asking::Outcome;

/// Candidates that a route lists.
const EXPLAINED_TOOLS_MAX: usize = 5;
/// Longest name of an unknown place that is repeated, in characters.
const PLACE_CHARS_MAX: usize = 160;

/// The route to a tool with the arguments of a reading.
pub fn route(tool: &ToolDocument, reading: &Reading, why: String, confidence: f32) -> Route {
    Route {
        sources: explained(&reading.sources, &reading.arguments),
        confidence,
        ..Route::call(
            &tool.server,
            &tool.name,
            Value::Object(reading.arguments.clone()),
            why,
        )
    }
}

/// The route to a candidate, with the others that were considered.
pub fn ranked_route(choice: &Choice, chosen: &Candidate, decision: Decision) -> Route {
    let ranked = &chosen.ranked;
    let why = ranked.explain(decision);
    let others = choice
        .candidates
        .iter()
        .filter(|other| !std::ptr::eq(*other, chosen));
    let candidates = [chosen].into_iter().chain(others).take(EXPLAINED_TOOLS_MAX);
    Route {
        decision,
        candidates: candidates
            .map(|candidate| candidate.ranked.to_candidate())
            .collect(),
        ..route(&ranked.tool, &chosen.reading, why, ranked.confidence)
    }
}

/// The call of a route, and one for each further value.
pub fn calls(tool: &ToolDocument, reading: &Reading, route: Route) -> Outcome {
    let mut planned = vec![PlannedCall::new(route.clone(), tool)];
    for (name, value, words) in &reading.further {
        let mut other = reading.clone();
        other.arguments.insert(name.clone(), value.clone());
        for (_, source) in other.sources.iter_mut().filter(|(argument, _)| argument == name) {
            if let ValueSource::Said(first) = std::mem::replace(source, ValueSource::Said(words.clone())) {
                planned[0].question = Some(first);
            }
        }
        let route = Route {
            sources: explained(&other.sources, &other.arguments),
            arguments: Value::Object(other.arguments),
            ..route.clone()
        };
        let mut call = PlannedCall::new(route, tool);
        call.question = Some(words.clone());
        planned.push(call);
    }
    Outcome::calls(planned)
}

fn offer(tool: &ToolDocument, reading: &Reading, confidence: f32) -> ToolOffer {
    ToolOffer {
        missing: reading.missing.clone(),
        ..form::of(tool, &reading.arguments, confidence)
    }
}

/// The sentence on the words without a place, with a space behind it.
fn ignored(reading: &Reading) -> String {
    let further = reading.further.iter().map(|(_, _, words)| words);
    let parts = reading.unplaced.iter().chain(further).map(String::as_str);
    form::describe_ignored(&parts.collect::<Vec<_>>())
}

/// The form of the tool that is meant, with the question for what it lacks.
pub fn form(tool: &ToolDocument, reading: &Reading, route: Route) -> Outcome {
    let text = match &reading.unknown_place {
        Some(place) => format!(
            "I don't know the time zone of {}. Please name a larger city near it, or a time zone such as Europe/Paris.",
            escape_markdown(&shortened(place, PLACE_CHARS_MAX))
        ),
        None if reading.missing.is_empty() => format!(
            "{}Nothing was called. Check the form and run it, or reply yes.",
            ignored(reading)
        ),
        None => ignored(reading) + &form::ask_for(&tool.input_schema.read(), &reading.missing),
    };
    let ending = TurnEnding {
        offers: vec![offer(tool, reading, route.confidence)],
        missing: reading.missing.clone(),
        route: Some(route),
        ..TurnEnding::new(TurnStatus::ArgumentNeeded, text)
    };
    ending.into()
}

/// The forms of the tools that may be meant: a question if several take the whole message, or else a decline with them as guesses.
pub fn choice(choice: &Choice, offered: &[&Candidate]) -> Option<Outcome> {
    let first = offered.first()?;
    let is_tied = offered.iter().filter(|one| one.reading.is_complete()).count() > 1;
    let decision = if is_tied {
        Decision::Ask
    } else {
        Decision::OfferNearest
    };
    let near_tools = offered.iter().map(|one| NearTool {
        tool: &one.ranked.tool,
        offer: offer(&one.ranked.tool, &one.reading, one.ranked.confidence),
        is_requested: one.reading.is_complete() && one.reading.has_verb,
    });
    let route = ranked_route(choice, first, decision);
    let ending = guesses::offer_near_tools(near_tools.collect(), route, &ignored(&first.reading));
    Some(Outcome {
        wants_guesses: !is_tied,
        ..Outcome::from(ending)
    })
}
