//! Continuing with the tool of the previous turn: with a missing argument, after a choice of tools, or with another value. Pure but
//! for the planner.

use std::time::Duration;

use jiff::Zoned;
use serde_json::Value;
use troupe_protocol::conversation::ToolOffer;
use troupe_protocol::routing::{Decision, PlannerKind, Route};

use super::planner::{Arguments, PlanContext};
use super::replies::{self, Reply};
use crate::routing::arguments::{self as rules, ask_for_names};
use crate::routing::planner::source::ValueSource;
use crate::routing::planner::{Filled, Plan, PlanRequest, Planner, schema};
use crate::routing::route::Routing;
use crate::routing::route::evidence;
use crate::routing::route::reason::ChoiceReason;
use troupe_assistant::responder::PlannedCall;
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::tools::form as offer;

/// A tool that was chosen in the turn before and is to be filled now.
#[derive(Debug, Clone, PartialEq)]
pub struct FillTask {
    pub server: String,
    pub tool: String,
    /// The question that led to it.
    pub question: String,
    /// What was said now.
    pub reply: String,
    /// What is filled already.
    pub arguments: Arguments,
    /// What was asked for; empty when the tool itself was.
    pub missing: Vec<String>,
    /// The confidence with which the tool was chosen. An argument says nothing about the choice.
    pub confidence: f32,
    /// Whether the message may be nothing but a value for the tool of the turn before: "Tokyo?"
    pub is_bare: bool,
    /// What is known beside it.
    pub context: PlanContext,
}

/// What a routing came to.
#[derive(Debug, Clone, PartialEq)]
pub enum Routed {
    /// Make these calls, which do not need each other.
    Calls(Vec<PlannedCall>),
    Missing {
        route: Route,
        names: Vec<String>,
        question: String,
        /// The tool as a form.
        offer: Box<ToolOffer>,
    },
    /// The arguments cannot be had.
    Refused { route: Route, reason: String },
    /// No tool is to be called unasked.
    NoCall {
        /// The nearest, if any.
        route: Option<Route>,
        decision: Decision,
        /// Those that may be meant, best first.
        offered: Vec<ToolOffer>,
    },
}

/// The result of the task; nothing if the message does not continue the previous turn.
pub async fn go_on(
    task: &FillTask,
    tool: &ToolDocument,
    planner: &dyn Planner,
    now: &Zoned,
    within: Duration,
) -> Option<Routed> {
    if !task.missing.is_empty() {
        return answered(task, tool, now).map(|routed| with_confidence(routed, task.confidence));
    }
    let request = PlanRequest {
        question: &task.question,
        tool,
        context: &task.context,
        now,
        within,
    };
    if task.context.follows_up {
        let (_, usage) = rules::read(request);
        // "and the weather in Rome?" is for another tool.
        if !evidence::covers(tool, &evidence::asked_terms(&task.question, &usage)) {
            return None;
        }
    }
    let plan = planner.fill(request).await;
    if task.is_bare && !has_typed_value(&plan) {
        return None;
    }
    // "and in Atlantis?" has a place, though an unknown one.
    let contradicts = match &plan {
        Plan::Missing { names, .. } => names.iter().any(|name| task.context.earlier.contains_key(name)),
        _ => false,
    };
    if task.context.follows_up && !says_something_new(&plan) && !contradicts {
        return None;
    }
    let reason = if task.context.follows_up {
        ChoiceReason::FollowUp
    } else {
        ChoiceReason::Selected
    };
    Some(with_confidence(routed(plan, tool, &reason), task.confidence))
}

/// The same, stated with the confidence with which the tool was chosen.
pub(super) fn with_confidence(routed: Routed, confidence: f32) -> Routed {
    match routed {
        Routed::Calls(mut calls) => {
            calls
                .iter_mut()
                .for_each(|call| call.route.confidence = confidence);
            Routed::Calls(calls)
        }
        Routed::Missing {
            route,
            names,
            question,
            offer,
        } => Routed::Missing {
            route: Route { confidence, ..route },
            names,
            question,
            offer: Box::new(ToolOffer { confidence, ..*offer }),
        },
        other => other,
    }
}

/// The result of filling a chosen tool's arguments.
pub fn routed(plan: Plan, tool: &ToolDocument, choice: &ChoiceReason) -> Routed {
    match plan {
        Plan::Filled(filled) => Routed::Calls({
            let note = filled.note.clone();
            let mut call = PlannedCall::new(route(tool, filled, choice), tool);
            call.note = note;
            vec![call]
        }),
        Plan::Missing {
            filled,
            names,
            question,
        } => missing(tool, filled, names, question, choice),
        Plan::Refused { reason } => Routed::Refused {
            route: route(tool, Filled::default(), choice),
            reason,
        },
    }
}

/// The question for missing arguments, with the tool as a form.
pub(super) fn missing(
    tool: &ToolDocument,
    filled: Filled,
    names: Vec<String>,
    question: String,
    choice: &ChoiceReason,
) -> Routed {
    Routed::Missing {
        offer: Box::new(offer::of(tool, &filled.arguments, 1.0)),
        route: route(tool, filled, choice),
        names,
        question,
    }
}

/// What a routing means for the conversation.
pub fn interpret(routing: Routing) -> Routed {
    let route = routing.to_route();
    match (routing.plan, routing.tool, route) {
        (Some(plan), Some(tool), Some(route)) => match routed(plan, &tool, &routing.reason) {
            Routed::Calls(mut calls) => {
                calls.iter_mut().for_each(|call| call.route = route.clone());
                Routed::Calls(calls)
            }
            Routed::Missing {
                names,
                question,
                offer,
                ..
            } => Routed::Missing {
                offer: Box::new(ToolOffer {
                    confidence: route.confidence,
                    ..*offer
                }),
                route,
                names,
                question,
            },
            Routed::Refused { reason, .. } => Routed::Refused { route, reason },
            other @ Routed::NoCall { .. } => other,
        },
        (_, _, route) => Routed::NoCall {
            route,
            decision: match routing.decision {
                Decision::Call => Decision::Nothing,
                decision => decision,
            },
            offered: routing
                .offered
                .iter()
                .map(|offered| match &offered.plan {
                    Plan::Filled(filled) | Plan::Missing { filled, .. } => {
                        offer::of(&offered.tool, &filled.arguments, offered.confidence)
                    }
                    Plan::Refused { .. } => offer::of(&offered.tool, &Arguments::new(), offered.confidence),
                })
                .collect(),
        },
    }
}

/// Reads a reply as the arguments that were asked for. Nothing if it is a request of its own.
fn answered(task: &FillTask, tool: &ToolDocument, now: &Zoned) -> Option<Routed> {
    let reply = task.reply.trim();
    // "At 11" is on the day that is known.
    let mut context = task.context.clone();
    context.earlier.extend(task.arguments.clone());
    let request = PlanRequest {
        question: reply,
        tool,
        context: &context,
        now,
        within: Duration::ZERO,
    };
    let input_schema = tool.input_schema.read();
    let reason = ChoiceReason::ArgumentsSupplied;
    let found = match replies::read(request, &input_schema, &task.missing) {
        Reply::Request => return None,
        Reply::Values(found) => found,
        // Asking again is better than a wrong value.
        Reply::Unreadable => {
            let kept = Filled {
                arguments: task.arguments.clone(),
                ..Filled::default()
            };
            let names = task.missing.clone();
            let question = format!(
                "I can't use “{reply}” here. {}",
                ask_for_names(&input_schema, &names)
            );
            return Some(missing(tool, kept, names, question, &reason));
        }
    };
    let mut sources = Vec::new();
    let mut arguments = task.arguments.clone();
    for (name, value) in found {
        sources.push((name.clone(), ValueSource::Reply(value.clone())));
        arguments.insert(name, value);
    }
    let still_missing: Vec<String> = task
        .missing
        .iter()
        .filter(|name| !arguments.contains_key(*name))
        .cloned()
        .collect();
    let filled = Filled {
        arguments,
        sources,
        note: None,
        planner: PlannerKind::Rules,
    };
    if !still_missing.is_empty() {
        let question = ask_for_names(&input_schema, &still_missing);
        return Some(missing(tool, filled, still_missing, question, &reason));
    }
    let faults = schema::faults(&input_schema, &filled.arguments);
    if faults.is_empty() {
        return Some(routed(Plan::Filled(filled), tool, &reason));
    }
    // Asks again, and says what is wrong.
    let names = task.missing.clone();
    let question = format!(
        "This value is not valid ({}). {}",
        faults.join("; "),
        ask_for_names(&input_schema, &names)
    );
    let kept = Filled {
        arguments: task.arguments.clone(),
        ..Filled::default()
    };
    Some(missing(tool, kept, names, question, &reason))
}

pub(super) fn route(tool: &ToolDocument, filled: Filled, reason: &ChoiceReason) -> Route {
    Route {
        server: tool.server.to_string(),
        tool: tool.name.clone(),
        sources: filled.explained_sources(),
        arguments: Value::Object(filled.arguments),
        confidence: 1.0,
        decision: Decision::Call,
        candidates: Vec::new(),
        planner: filled.planner,
        why: reason.to_string(),
        by_search: false,
    }
}

/// Whether a plan took a value that is no free text: a place, a date, a path.
fn has_typed_value(plan: &Plan) -> bool {
    let Plan::Filled(filled) = plan else { return false };
    let mut sources = filled.sources.iter();
    sources.any(|(_, source)| {
        source.is_given() && !matches!(source, ValueSource::Text(_) | ValueSource::Mention(_))
    })
}

/// Whether a plan took anything from the question itself.
pub(super) fn says_something_new(plan: &Plan) -> bool {
    let (Plan::Filled(filled) | Plan::Missing { filled, .. }) = plan else {
        return false;
    };
    filled.sources.iter().any(|(_, source)| source.is_given())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::routing::planner::{PlanContext, rules};
    use troupe_assistant::tools::document::ToolHints;

    #[test]
    fn a_follow_up_may_name_a_value_called_default() {
        let tool = ToolDocument {
            server: "cluster".into(),
            name: "list_pods".to_owned(),
            title: None,
            description: "List pods".to_owned(),
            input_schema: json!({"required": ["namespace"], "properties": {"namespace": {"type": "string"}}})
                .into(),
            hints: ToolHints::default(),
        };
        let mut context = PlanContext {
            follows_up: true,
            ..PlanContext::default()
        };
        context.earlier.insert("namespace".to_owned(), json!("staging"));
        let plan = rules::plan(PlanRequest {
            question: "and in namespace default?",
            tool: &tool,
            context: &context,
            now: &Zoned::now(),
            within: Duration::ZERO,
        });
        assert!(says_something_new(&plan), "{plan:?}");
    }
}
