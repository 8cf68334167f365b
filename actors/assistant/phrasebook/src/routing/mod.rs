//! Any tool, chosen by its description and filled by its schema. It is called only if every word that carries meaning has a place in
//! the tool or its arguments; otherwise its form is offered with the values that are certain.
//!
//! # Layout
//! - `arguments`: a message as the arguments of one tool; [`planner`]: the benchmark of that
//! - `choosing`: which tool is meant; `offers`: calls and forms; `replies`: replies to forms and to requests for approval
//! - `guessing`: the values of the tools that are guessed after a decline

mod arguments;
mod choosing;
mod guessing;
mod offers;
pub mod planner;
mod replies;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use serde_json::Value;
use troupe_protocol::routing::Decision;
use troupe_router::selection::RankedTool;
use troupe_tools::{Arguments, SERVER_NAME, ToolDocument, form, results};
use troupe_words::analysis;

pub use choosing::called;
pub(crate) use guessing::add_guesses;
pub(crate) use replies::{consent, reply};

use crate::asking::{self, Ask, Outcome, only};
use arguments::{Known, Question, Reading, WORDS, is_changing};
use choosing::Choice;

pub(crate) struct Routed {
    pub outcome: Outcome,
    /// Whether it goes before tables and quotations.
    pub is_certain: bool,
}

fn is_for_quotes(tool: &ToolDocument) -> bool {
    &*tool.server == SERVER_NAME && ["search_documents", "find_similar_pictures"].contains(&&*tool.name)
}

/// Calls or forms. Nothing if no tool is near.
pub(crate) async fn answer(ask: &Ask<'_>) -> Option<Routed> {
    if let Some(outcome) = by_name(ask) {
        return Some(Routed {
            outcome,
            is_certain: true,
        });
    }
    let question = Question::read(&ask.sentence)?;
    let node = ask.tools.node;
    let mut known = Known {
        earlier: ask.memo.lasting.clone(),
        ..Known::default()
    };
    let page = ask
        .turns
        .last()
        .and_then(|turn| turn.screen.as_ref()?.url.clone());
    known
        .earlier
        .extend(page.map(|url| ("url".to_owned(), url.into())));
    let pointed = pointed_at(ask, &question, &known);
    let mut text = choosing::search_text(&question, &|word| node.knows(word));
    text.extend(
        pointed
            .iter()
            .flat_map(|(_, pointed)| &pointed.about)
            .map(|term| format!(" {term}")),
    );
    let read = |ranked: &RankedTool| {
        let pointed = pointed
            .as_ref()
            .filter(|(server, _)| **server == *ranked.tool.server);
        Reading::of(
            &question,
            &ranked.tool,
            pointed.map_or(&known, |(_, pointed)| pointed),
        )
    };
    let ranked = node.rank(&text, is_for_quotes).await;
    let choice = Choice::of(ranked, read);
    let first = choice.candidates.first()?;
    if !first.is_evident() {
        let mut others = node.tools().iter().filter(|tool| &*tool.server != SERVER_NAME);
        let mut offered = choice.offered(others.nth(1).is_none());
        offered.retain(|one| !node.is_denied(&one.ranked.tool));
        let outcome = offers::choice(&choice, &offered)?;
        return Some(Routed {
            outcome,
            is_certain: false,
        });
    }
    let tool = &first.ranked.tool;
    let reading = &first.reading;
    let route = offers::ranked_route(&choice, first, Decision::Call);
    // A table or a text may have what a tool reads, but it does not do what a tool does.
    let is_named = reading.unsaid == 0
        && (!ask.has_new_attachments() || (reading.has_verb && !question.asks) || reading.typed > 0);
    Some(Routed {
        is_certain: (reading.acts && reading.unplaced.is_empty())
            || (reading.is_complete() && (is_named || reading.typed > 0)),
        outcome: if reading.is_complete() {
            offers::calls(tool, reading, route)
        } else {
            offers::form(tool, reading, route)
        },
    })
}

/// "Run list_orders": the only tool of this name, or its form if it needs arguments.
fn by_name(ask: &Ask<'_>) -> Option<Outcome> {
    let sentence = &ask.sentence;
    let at = arguments::FORMS
        .longest("by_name", sentence, 0)
        .filter(|at| at + 1 == sentence.words.len())?;
    let name = sentence.written(at..at + 1);
    let is_it = |tool: &&Arc<ToolDocument>| {
        tool.name == name || name.split_once('/') == Some((&tool.server, &tool.name))
    };
    let tool = only(ask.tools.node.tools().iter().filter(is_it))?;
    let none = Arguments::new();
    let subject = "this tool";
    let missing = form::of(tool, &none, 1.0).missing;
    Some(if missing.is_empty() {
        Outcome::calls(vec![asking::call(tool, none, subject)])
    } else {
        Outcome::form(
            form::ask_for(&tool.input_schema.read(), &missing),
            tool,
            none,
            subject,
        )
    })
}

/// For "close it": the server of the call before, with that call's arguments and result.
fn pointed_at<'a>(ask: &Ask<'a>, question: &Question<'_>, known: &Known) -> Option<(&'a str, Known)> {
    let [call] = ask.previous()?.calls.as_slice() else {
        return None;
    };
    if question.asks || call.failed || !matches!(question.word(question.lead + 1), "it" | "that") {
        return None;
    }
    let result = call
        .result
        .as_ref()
        .and_then(results::only_value)
        .unwrap_or_default();
    let fields = [&result, &call.arguments]
        .into_iter()
        .filter_map(Value::as_object)
        .flatten();
    let name = analysis::spaced(&call.tool).to_lowercase();
    let nouns = name
        .split(' ')
        .filter(|word| !is_changing(word) && !WORDS.looking.has(word));
    let pointed = Known {
        earlier: known
            .earlier
            .iter()
            .chain(fields)
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect(),
        about: nouns.flat_map(analysis::terms).collect(),
        ..Known::default()
    };
    Some((&call.server, pointed))
}
