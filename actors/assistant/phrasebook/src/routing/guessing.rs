//! What a declined request says to the tools that the router guesses.

use troupe_router::guesses::{self, GuessRequest};
use troupe_router::responder::TurnEnding;
use troupe_tools::{ToolDocument, form};
use troupe_words::analysis;

use super::arguments::{Known, Question, Reading, Role, Slot, is_among};
use crate::asking::abilities::QUERY;
use crate::asking::{Ask, only};

pub async fn add_guesses(ending: &mut TurnEnding, ask: &Ask<'_>) {
    let Some(turn) = ask.turns.last() else { return };
    let tools = ask.tools.node;
    let ranked = tools.rank(&turn.question, guesses::is_left_out).await;
    let question = Question::read(&ask.sentence);
    let known_arguments = |tool: &ToolDocument| {
        let read = |question: &Question<'_>| Reading::of(question, tool, &Known::default()).arguments;
        question.as_ref().map(read).unwrap_or_default()
    };
    let request = GuessRequest {
        turn,
        tools,
        ranked: &ranked,
        known_arguments: &known_arguments,
        query_argument,
    };
    guesses::add_guesses(ending, &request);
}

/// The argument for the query, if the tool says that it searches and needs nothing but free text.
pub(super) fn query_argument(tool: &ToolDocument) -> Option<String> {
    let about = format!("{} {}", tool.name, form::purpose(&tool.name, &tool.description));
    if !is_among("search", &analysis::terms(&about)) {
        return None;
    }
    let input_schema = tool.input_schema.read();
    let slots = Slot::all(&input_schema, tool);
    let needs_nothing = slots.iter().all(|slot| !slot.parameter.required);
    let is_needed =
        |slot: &&Slot<'_>| slot.parameter.required || (needs_nothing && QUERY.contains(&slot.parameter.name));
    let slot = only(slots.iter().filter(is_needed))?;
    (slot.role == Role::Prose && !slot.is_list()).then(|| slot.parameter.name.to_owned())
}
