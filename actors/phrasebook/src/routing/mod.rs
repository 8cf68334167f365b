//! Any tool, chosen by its description and filled by its schema.

pub mod arguments;
pub(crate) mod choice;
mod fill;
pub(crate) mod offers;
mod other_time;
pub mod planner;
mod preserving;
mod removal;
mod replies;
mod route;
mod search_text;
mod synonyms;

use std::time::Duration;

use troupe_assistant::responder::Ending;
use troupe_assistant::tools::{SERVER_NAME, ToolDocument};
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::routing::Decision;

use crate::asking::{Ask, Outcome};
use planner::{PlanContext, Planner};
use route::RouteRequest;

/// How long a planner may take.
const PLANNED_WITHIN: Duration = Duration::from_secs(30);
/// From this confidence on, a call goes before tables and quotations.
const CERTAIN_MIN: f32 = 0.7;

pub(crate) struct Routed {
    pub outcome: Outcome,
    pub is_certain: bool,
}

fn context(ask: &Ask<'_>) -> PlanContext {
    let calls = ask.turns.iter().flat_map(|turn| &turn.calls);
    let mut earlier: planner::Arguments = calls
        .filter_map(|call| call.arguments.as_object().cloned())
        .flatten()
        .collect();
    earlier.extend(ask.memo.lasting.clone());
    let page = ask
        .turns
        .last()
        .and_then(|turn| turn.screen.as_ref()?.url.clone());
    earlier.extend(page.map(|url| ("url".to_owned(), url.into())));
    PlanContext {
        earlier,
        ..PlanContext::default()
    }
}

fn is_for_quotes(tool: &ToolDocument) -> bool {
    &*tool.server == SERVER_NAME && ["search_documents", "find_similar_pictures"].contains(&&*tool.name)
}

pub(crate) async fn answer(ask: &Ask<'_>, planner: &dyn Planner) -> Option<Routed> {
    let (question, now, node) = (&ask.sentence.text, &ask.sentence.now, ask.tools.node);
    let search_text = search_text::of(question, now, |word| node.knows(word));
    let ranked = node.rank(&search_text, is_for_quotes).await;
    let request = RouteRequest {
        question,
        search_text: &search_text,
        context: &context(ask),
        now,
        within: PLANNED_WITHIN,
    };
    let routed = fill::interpret(route::choose(ranked, request, planner).await);
    let is_certain = matches!(&routed, fill::Routed::Calls(calls) if calls.iter().all(|call| call.route.confidence >= CERTAIN_MIN));
    Some(Routed {
        outcome: outcome(routed)?,
        is_certain,
    })
}

/// A reply to a request for arguments, or to a choice of forms.
pub(crate) async fn reply(ask: &Ask<'_>, planner: &dyn Planner) -> Option<Outcome> {
    let turn = ask.previous().filter(|turn| !turn.offers.is_empty())?;
    let (route, reply) = (turn.route.as_ref()?, &ask.sentence.text);
    let (form, missing) = match route.decision {
        Decision::Call => (turn.offers.first()?, turn.offers.first()?.missing.clone()),
        _ => match choice::choice(reply, &route.candidates)? {
            choice::Choice::Tool(chosen) => (
                turn.offers
                    .iter()
                    .find(|offer| offer.tool == chosen.tool && offer.server == chosen.server)?,
                Vec::new(),
            ),
            choice::Choice::Nothing => {
                return Some(Outcome::aside("All right. Ask me in other words, if you like."));
            }
        },
    };
    let task = fill::FillTask {
        server: form.server.clone(),
        tool: form.tool.clone(),
        question: turn.question.clone(),
        reply: reply.clone(),
        arguments: form.arguments.as_object().cloned().unwrap_or_default(),
        missing,
        confidence: form.confidence,
        is_bare: false,
        context: context(ask),
    };
    let tool = ask.tools.node.tool(&form.server, &form.tool)?;
    outcome(fill::go_on(&task, &tool, planner, &ask.sentence.now, PLANNED_WITHIN).await?)
}

fn outcome(routed: fill::Routed) -> Option<Outcome> {
    let ending = match routed {
        fill::Routed::Calls(calls) => return Some(Outcome::calls(calls)),
        fill::Routed::Missing {
            route,
            names,
            question,
            offer,
        } => Ending {
            route: Some(route),
            missing: names,
            offers: vec![*offer],
            ..Ending::new(TurnStatus::ArgumentNeeded, question)
        },
        fill::Routed::Refused { route, reason } => {
            let text = format!(
                "The tool {}/{} was not called, because {reason}.",
                route.server, route.tool
            );
            Ending {
                route: Some(route),
                problem: Some(Problem::new(Code::ArgumentsInvalid, reason)),
                ..Ending::new(TurnStatus::Failed, text)
            }
        }
        fill::Routed::NoCall { offered, .. } if offered.is_empty() => return None,
        fill::Routed::NoCall {
            route,
            decision,
            offered,
        } => {
            let status = if decision == Decision::Ask {
                TurnStatus::ArgumentNeeded
            } else {
                TurnStatus::NothingFits
            };
            let text = offers::of_no_call(decision, &offered);
            Ending {
                route,
                offers: offered,
                ..Ending::new(status, text)
            }
        }
    };
    Some(ending.into())
}
