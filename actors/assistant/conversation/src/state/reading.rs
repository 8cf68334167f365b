//! Calls that have read what an answer says, such as a file that it quotes. The turn lists them with their results.

use serde_json::{Value, json};
use troupe_protocol::event::FlowStep;
use troupe_protocol::routing::Route;
use troupe_protocol::text::shortened;

use super::{RESULT_BYTES_KEY, RunningTurn, TurnEffect};
use troupe_router::responder::{ReadCall, TurnEnding};

/// Most such calls of a turn.
const CALLS_MAX: usize = 5;
/// Their size as JSON. They share one write with the answer.
const BYTES_MAX: usize = 40 * 1024;
/// The beginning that is kept of a result that does not fit, in characters.
const BEGINNING_CHARS: usize = 500;

impl RunningTurn {
    /// The sources, the route and the end of the turn.
    pub(super) fn ended(&self, mut ending: TurnEnding) -> Vec<TurnEffect> {
        let route = ending
            .route
            .take()
            .or_else(|| Some(route(ending.sources.first()?, ending.confidence)));
        let mut steps = Vec::new();
        let mut bytes_left = BYTES_MAX;
        for (number, read) in (self.calls.len() as u32..).zip(ending.sources.iter().take(CALLS_MAX)) {
            let arguments = Value::Object(read.arguments.clone());
            let Some(left) = bytes_left.checked_sub(arguments.to_string().len()) else {
                break;
            };
            let bytes = read.result.to_string().len();
            let result = if bytes <= left {
                Value::clone(&read.result)
            } else {
                json!({
                    "content": [{"type": "text", "text": shortened(read.text(), BEGINNING_CHARS)}],
                    "_meta": {RESULT_BYTES_KEY: bytes},
                })
            };
            bytes_left = left.checked_sub(bytes).unwrap_or(left);
            steps.push(FlowStep::McpCallStarted {
                server: read.server.clone(),
                tool: read.tool.clone(),
                arguments,
                safe_to_repeat: true,
                question: None,
                in_turn: false,
                may_change: Some(false),
                in_script: false,
            });
            let duration_ms = read.duration_ms;
            steps.push(FlowStep::McpResponseReady {
                call: number,
                result,
                duration_ms,
                files: Vec::new(),
                table: None,
            });
        }
        steps.extend(route.map(|route| FlowStep::RouteChosen { route }));
        steps
            .into_iter()
            .map(TurnEffect::Write)
            .chain([self.end_with(ending)])
            .collect()
    }
}

fn route(read: &ReadCall, confidence: f32) -> Route {
    let why = "The answer uses the result of this tool.".to_owned();
    Route {
        confidence,
        by_search: true,
        ..Route::call(
            &read.server,
            &read.tool,
            Value::Object(read.arguments.clone()),
            why,
        )
    }
}
