//! Turns as the fold of their steps: living through them and reading them back gives the same.

use std::time::Duration;

use serde_json::Value;
use troupe_protocol::conversation::{ProposedCall, ToolCall, Turn, TurnStatus};
use troupe_protocol::error::Problem;
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::{CorrelationId, TurnId};
use troupe_protocol::routing::Route;
use troupe_protocol::time::Timestamp;

use super::approval::Waiting;
use super::effect::Outcome;
use super::sight::{Glance, Sight};
use super::wording;
use super::{ConversationState, Running, RunningCall, TURNS_MAX};
use crate::screen::Want;
use crate::tools::{SERVER_NAME, results};

impl ConversationState {
    /// The state that these steps lead to.
    pub fn rebuild(steps: Vec<FlowEvent>) -> Self {
        let mut state = Self::default();
        for event in standing(steps) {
            if let FlowStep::UserQueryReceived { text, .. } = &event.step {
                state.running = Some(state.begun_by(text));
            }
            state.apply(event);
        }
        while state.turns.len() > TURNS_MAX {
            state.turns.pop_front();
        }
        state
    }

    /// What a step changes.
    pub fn apply(&mut self, event: FlowEvent) {
        if let Some(running) = self.running.as_mut() {
            running.steps += 1;
        }
        let FlowEvent {
            correlation_id,
            turn_id,
            at,
            step,
            ..
        } = event;
        if let FlowStep::UserQueryReceived { text, replaces } = step {
            let turn = new_turn(turn_id, correlation_id, at, text);
            self.turns.push_back(Turn { replaces, ..turn });
            return;
        }
        let Some(turn) = self.turns.back_mut().filter(|turn| turn.id == turn_id) else {
            return;
        };
        let mut running = self.running.as_mut();
        if let Some((running, call)) = running.as_mut().zip(decided(&step, self.waiting.as_ref())) {
            running.undecided = None;
            running.note_replaced(matches!(step, FlowStep::McpCallStarted { .. }).then_some(call));
        }
        match step {
            FlowStep::DocumentsAttached { attachments } => turn.attachments = attachments,
            FlowStep::RouteChosen { route } => add_route(turn, route),
            FlowStep::ModelReplied { text, tokens, usage } => {
                if let Some(usage) = usage {
                    turn.usage.get_or_insert_default().add(&usage);
                }
                turn.answer.clone_from(&text);
                if let Some(running) = running {
                    running.said = text;
                    running.replies += 1;
                    running.tokens += tokens;
                }
            }
            FlowStep::ApprovalRequested { calls, expires_at } => {
                turn.approval = Some(troupe_protocol::conversation::ApprovalRequest { calls, expires_at });
            }
            FlowStep::McpCallRefused { .. }
            | FlowStep::McpCallStarted { .. }
            | FlowStep::McpResponseReady { .. }
            | FlowStep::McpCallFailed { .. } => apply_to_calls(step, at, turn, running),
            FlowStep::AnswerReady {
                status,
                text,
                problem,
                offers,
                ..
            } => {
                turn.status = status;
                turn.offers = offers;
                turn.answer = text;
                turn.problem = problem;
                turn.duration_ms = Some(at.unix_ms().saturating_sub(turn.at.unix_ms()).max(0) as u64);
                self.running = None;
                self.waiting = Waiting::after(turn);
            }
            FlowStep::GlazyrContextRequested { want, max_age_ms } => {
                if let Some(running) = running {
                    running.sight = Sight::Wanted(Glance {
                        want: Want::named(&want),
                        age_max: Duration::from_millis(max_age_ms),
                    });
                }
            }
            FlowStep::ContextReady(context) => {
                if let Some(running) = running {
                    running.sight = Sight::Had;
                }
                turn.screen = Some(context);
            }
            FlowStep::ContextFailed { problem } => {
                if let Some(running) = running {
                    running.sight = Sight::Had;
                    running.notes.push(problem.detail);
                }
            }
            FlowStep::UserQueryReceived { .. } => {}
        }
    }
}

/// What a step of a call changes.
fn apply_to_calls(step: FlowStep, at: Timestamp, turn: &mut Turn, running: Option<&mut Running>) {
    match step {
        FlowStep::McpCallRefused { call, problem } => {
            if let Some(running) = running {
                running.calls.push(RunningCall::refused(&call, &problem));
            }
            turn.calls.push(refused_call(call, problem));
        }
        FlowStep::McpCallStarted {
            server,
            tool,
            arguments,
            safe_to_repeat,
            question,
            in_turn,
        } => {
            turn.status = TurnStatus::Calling;
            turn.calls.push(ToolCall {
                started_at: Some(at),
                ..new_call(server, tool, arguments, question)
            });
            if let Some(running) = running {
                running.calls.push(RunningCall {
                    in_turn,
                    ..RunningCall::new(safe_to_repeat)
                });
            }
        }
        FlowStep::McpResponseReady {
            call: number,
            result,
            duration_ms,
        } => {
            let outcome = Outcome::of_result(&result);
            if let Some(confidence) = results::confidence(&result) {
                rate_search(turn, number, confidence);
            }
            if let Some(call) = turn.calls.get_mut(number as usize) {
                call.failed = outcome.has_failed;
                call.progress = None;
                call.result = Some(result);
                call.duration_ms = Some(duration_ms);
            }
            if let Some(running) = running {
                running.end(number, outcome);
            }
        }
        FlowStep::McpCallFailed {
            call: number,
            problem,
            may_have_had_effects,
        } => {
            if let Some(call) = turn.calls.get_mut(number as usize) {
                call.failed = true;
                call.progress = None;
                call.problem = Some(problem.clone());
                if let Some(running) = running {
                    running.end(number, Outcome::of_failure(call, problem, may_have_had_effects));
                }
            }
        }
        _ => {}
    }
}

/// The steps without those of replaced turns.
pub fn standing(steps: Vec<FlowEvent>) -> Vec<FlowEvent> {
    let mut standing: Vec<FlowEvent> = Vec::with_capacity(steps.len());
    for step in steps {
        if let FlowStep::UserQueryReceived {
            replaces: Some(first),
            ..
        } = &step.step
        {
            standing.retain(|earlier| earlier.turn_id < *first);
        }
        standing.push(step);
    }
    standing
}

impl Outcome {
    pub fn of_failure(call: &ToolCall, problem: Problem, is_unsure: bool) -> Self {
        Self {
            text: wording::of_failure(&call.server, &call.tool, &problem, is_unsure),
            is_result: false,
            has_failed: true,
            is_unsure,
            problem: Some(problem),
        }
    }
}

/// The call that waited for an approval, if this step makes or refuses it.
fn decided<'a>(step: &FlowStep, waiting: Option<&'a Waiting>) -> Option<&'a ProposedCall> {
    let decided = match step {
        FlowStep::McpCallStarted {
            server,
            tool,
            arguments,
            ..
        } => (server, tool, arguments),
        FlowStep::McpCallRefused { call, .. } => (&call.server, &call.tool, &call.arguments),
        _ => return None,
    };
    let is_it =
        |call: &&ProposedCall| call.needs_approval && (&call.server, &call.tool, &call.arguments) == decided;
    waiting?.request.calls.iter().find(is_it)
}

/// The same choice made again after an interruption is one choice.
fn add_route(turn: &mut Turn, route: Route) {
    let is_same = |known: &Route| {
        (&known.server, &known.tool, &known.arguments) == (&route.server, &route.tool, &route.arguments)
    };
    if turn.route.iter().chain(&turn.further_routes).any(is_same) {
        return;
    }
    match &turn.route {
        None => turn.route = Some(route),
        Some(_) => turn.further_routes.push(route),
    }
}

/// The choice to search documents is as certain as the answer that the search has found.
fn rate_search(turn: &mut Turn, number: u32, confidence: f32) {
    let call = turn.calls.get(number as usize);
    let Some(call) = call.filter(|call| call.server == SERVER_NAME && call.tool == "search_documents") else {
        return;
    };
    let mut routes = turn.route.iter_mut().chain(&mut turn.further_routes);
    let route = routes.find(|route| {
        (&route.server, &route.tool, &route.arguments) == (&call.server, &call.tool, &call.arguments)
    });
    if let Some(route) = route {
        route.confidence = confidence;
    }
}

fn new_turn(id: TurnId, correlation_id: CorrelationId, at: Timestamp, question: String) -> Turn {
    Turn {
        id,
        correlation_id,
        at,
        question,
        replaces: None,
        attachments: Vec::new(),
        answer: String::new(),
        status: TurnStatus::Routing,
        screen: None,
        route: None,
        further_routes: Vec::new(),
        calls: Vec::new(),
        approval: None,
        offers: Vec::new(),
        usage: None,
        duration_ms: None,
        problem: None,
    }
}

fn new_call(server: String, tool: String, arguments: Value, question: Option<String>) -> ToolCall {
    ToolCall {
        server,
        tool,
        arguments,
        result: None,
        failed: false,
        started_at: None,
        progress: None,
        duration_ms: None,
        question,
        problem: None,
    }
}

fn refused_call(call: ProposedCall, problem: Problem) -> ToolCall {
    ToolCall {
        failed: true,
        problem: Some(problem),
        ..new_call(call.server, call.tool, call.arguments, call.question)
    }
}
