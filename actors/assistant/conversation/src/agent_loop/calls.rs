//! The calls that a model requests: searches for tools are answered, the others are checked and planned.

use serde_json::Value;
use troupe_protocol::conversation::ProposedCall;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::routing::{PlannerKind, Route};

use super::offer::OfferForm;
use super::toolset::{CALL_TOOL, FIND_TOOLS, call_target};
use super::transcript::TranscriptCall;
use super::{ModelAttempt, ModelTurn};
use crate::calling::references;
use troupe_providers::FunctionCall;
use troupe_router::responder::{PlannedCall, Response};
use troupe_tools::document::ToolDocument;
use troupe_tools::schema;

const INVALID_CALL_TOOL: &str =
    "The call was not made: call_tool takes exactly the string `name` and the object `arguments`.";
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
        for function in functions {
            let (name, arguments) = call_target(&function.name, &function.arguments);
            let values = Value::Object(arguments.clone());
            bytes += values.to_string().len();
            let tool = attempt.tools.get(name).cloned();
            let answer = if name == CALL_TOOL {
                Some(INVALID_CALL_TOOL.to_owned())
            } else if name == FIND_TOOLS {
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
                if attempt.form == OfferForm::Declared {
                    attempt.declare(&[name.to_owned()]);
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
}

fn route(tool: &ToolDocument, arguments: Value, attempt: &ModelAttempt<'_>) -> Route {
    let mut candidates = attempt.candidates.iter();
    let candidate =
        candidates.find(|candidate| candidate.server == *tool.server && candidate.tool == tool.name);
    let model = attempt.model.name();
    let offered = if attempt.form == OfferForm::Described {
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
