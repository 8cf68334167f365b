//! The calls that a model requests: searches for tools are answered, the others are checked and planned.

use serde_json::Value;
use troupe_protocol::conversation::ProposedCall;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::routing::{PlannerKind, Route};

use super::budget::truncate;
use super::listing;
use super::offer::{FIND_TOOLS, function_name};
use super::transcript::TranscriptCall;
use super::{ModelAttempt, ModelTurn};
use crate::calling::references;
use troupe_providers::FunctionCall;
use troupe_router::responder::{PlannedCall, Response};
use troupe_tools::document::ToolDocument;
use troupe_tools::{Arguments, schema};

/// Tools that one search adds.
const TOOLS_FOUND_MAX: usize = 5;
/// Matches among which those of one server are looked for.
const RANKED_MAX: usize = 200;
/// The arguments of one reply are stored with one write.
pub(crate) const ARGUMENTS_BYTES_MAX: usize = 60 * 1024;

impl ModelTurn {
    /// The calls for the transcript, and what the turn does about them. `fault` is why the arguments could not be read.
    pub(super) async fn wanted(
        &self,
        functions: Vec<FunctionCall>,
        fault: Option<String>,
        attempt: &mut ModelAttempt<'_>,
    ) -> (Vec<TranscriptCall>, Response) {
        let mut calls = Vec::new();
        let mut planned = Vec::new();
        let mut refused = Vec::new();
        let mut bytes = 0;
        let is_listed = listing::is_in_use(&attempt.transcript.tools);
        for function in functions {
            let (name, arguments) = listing::target(&function.name, &function.arguments);
            let values = Value::Object(arguments.clone());
            bytes += values.to_string().len();
            let tool = attempt.tools.get(name).cloned();
            let answer = if is_listed
                && let Some(answer) = listing::answer(name, arguments, attempt.tools, attempt.budget)
            {
                Some(answer)
            } else if name == FIND_TOOLS && !is_listed {
                Some(match &fault {
                    Some(fault) => format!("The arguments are invalid: {fault}."),
                    None => self.find_tools(arguments, attempt).await,
                })
            } else if bytes > ARGUMENTS_BYTES_MAX {
                attempt.notes.push(format!(
                    "a call was not made, because the arguments of one reply may have at most {ARGUMENTS_BYTES_MAX} bytes"
                ));
                Some(format!(
                    "The call was not made: the arguments of one reply may have {ARGUMENTS_BYTES_MAX} bytes. Make smaller calls, one after another."
                ))
            } else if let Some(tool) = tool {
                // A permitted tool may be called even if it was not offered; from now on it is.
                if !is_listed {
                    attempt
                        .tools
                        .require(&mut attempt.transcript.tools, &[name.to_owned()], attempt.budget);
                }
                // Arguments with references are validated once those are resolved.
                let has_references = references::are_in(&values);
                let faults = || {
                    if has_references {
                        String::new()
                    } else {
                        schema::faults(&tool.input_schema.read(), arguments).join("; ")
                    }
                };
                match fault.clone().unwrap_or_else(faults) {
                    faults if faults.is_empty() => {
                        planned.push(PlannedCall::new(route(&tool, values, attempt), &tool))
                    }
                    faults => refused.push(refusal(
                        &tool.server,
                        &tool.name,
                        values,
                        Problem::new(Code::ArgumentsInvalid, faults),
                    )),
                }
                None
            } else {
                let problem = match &fault {
                    Some(fault) => Problem::new(Code::ArgumentsInvalid, fault.clone()),
                    None => Problem::new(Code::ToolNotFound, "no tool has this name"),
                };
                refused.push(refusal("", name, values, problem));
                None
            };
            calls.push(TranscriptCall {
                id: function.id,
                name: function.name,
                arguments: function.arguments,
                answer,
            });
        }
        let said = self.answer.said();
        (
            calls,
            Response::Calls {
                said,
                planned,
                refused,
            },
        )
    }

    /// The names of the best tools for a text, however unlikely they are: the model judges.
    pub(super) async fn best_tools(
        &self,
        text: &str,
        count: usize,
        attempt: &mut ModelAttempt<'_>,
    ) -> Vec<String> {
        let ranked = self
            .router
            .candidates(text, &self.principal, count, self.deadline)
            .await;
        attempt.candidates = ranked
            .iter()
            .take(super::TOOLS_SUGGESTED_MAX)
            .map(|ranked| ranked.to_candidate())
            .collect();
        let names = ranked
            .iter()
            .map(|ranked| function_name(&ranked.tool.server, &ranked.tool.name));
        names.filter(|name| attempt.tools.get(name).is_some()).collect()
    }

    async fn find_tools(&self, arguments: &Arguments, attempt: &mut ModelAttempt<'_>) -> String {
        let text = |name: &str| arguments.get(name).and_then(Value::as_str).unwrap_or_default();
        let at_server = attempt.tools.names_at(text("server"));
        let mut found = self.best_tools(text("query"), RANKED_MAX, attempt).await;
        if let Some(general) = attempt
            .tools
            .general_for(text("query"), &attempt.transcript.tools)
        {
            found.insert(0, general);
        }
        if !at_server.is_empty() {
            found.retain(|name| at_server.contains(name));
            let unranked: Vec<String> = at_server
                .iter()
                .filter(|name| !found.contains(name))
                .cloned()
                .collect();
            found.extend(unranked);
        }
        found.truncate(TOOLS_FOUND_MAX);
        attempt
            .tools
            .require(&mut attempt.transcript.tools, &found, attempt.budget);
        let matches = found.join(", ");
        found.retain(|name| attempt.transcript.tools.contains(name));
        let mut answer = match found.is_empty() {
            true if !matches.is_empty() => {
                let note = format!("the context of the language model has no room for the tools {matches}");
                attempt.notes.push(note);
                format!("These tools match, but your context has no room for their descriptions: {matches}")
            }
            true => {
                "No tool has these words. Search with other words in English, or name a server.".to_owned()
            }
            false => format!("You can call these now: {}", found.join(", ")),
        };
        if at_server.len() > found.len() {
            answer += &format!(
                "\n\nAll tools of this server; search for a name to get its tool: {}",
                at_server.join(", ")
            );
        }
        truncate(&answer, attempt.budget.results_bytes())
    }
}

fn route(tool: &ToolDocument, arguments: Value, attempt: &ModelAttempt<'_>) -> Route {
    let mut candidates = attempt.candidates.iter();
    let candidate =
        candidates.find(|candidate| candidate.server == *tool.server && candidate.tool == tool.name);
    let model = attempt.model.name();
    let offered = if listing::is_in_use(&attempt.transcript.tools) {
        attempt.tools.names().len()
    } else {
        attempt.transcript.tools.len()
    };
    let why = format!(
        "{model} chose {}/{} from {offered} tools.",
        tool.server, tool.name
    );
    Route {
        confidence: candidate.map_or(1.0, |candidate| candidate.confidence),
        candidates: attempt.candidates.clone(),
        planner: PlannerKind::Endpoint,
        ..Route::call(&tool.server, &tool.name, arguments, why)
    }
}

fn refusal(server: &str, tool: &str, arguments: Value, problem: Problem) -> (ProposedCall, Problem) {
    let call = ProposedCall {
        server: server.to_owned(),
        tool: tool.to_owned(),
        arguments,
        ..ProposedCall::default()
    };
    (call, problem)
}
