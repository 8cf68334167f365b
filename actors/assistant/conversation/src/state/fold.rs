//! Turns as the fold of their steps: living through them and reading them back gives the same.

use std::collections::HashSet;
use std::time::Duration;

use serde_json::Value;
use troupe_protocol::conversation::{ApprovalRequest, ProposedCall, ToolCall, Turn, TurnStatus};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::{CorrelationId, TurnId};
use troupe_protocol::routing::Route;
use troupe_protocol::time::Timestamp;

use super::approval::PausedTurn;
use super::effect::CallOutcome;
use super::sight::{ScreenRequest, ScreenState};
use super::wording;
use super::{ConversationState, RunningCall, RunningTurn};
use troupe_glazyr::WantedParts;
use troupe_tools::{SERVER_NAME, results};

impl ConversationState {
    /// The state that these steps lead to.
    pub fn rebuild(steps: Vec<FlowEvent>) -> Self {
        let mut state = Self::default();
        for event in standing(steps) {
            match &event.step {
                FlowStep::UserQueryReceived { text, replaces, .. } => {
                    if let Some(first) = replaces {
                        state.mark_replaced(*first);
                    }
                    state.running = Some(state.approvals().begun_by(text));
                }
                FlowStep::ApprovalDecided { .. } => state.running = state.approvals().unpaused(),
                _ => {}
            }
            state.apply(event);
        }
        state
    }

    /// The state before a message that replaces this turn and all later ones.
    pub fn before_replacing(mut steps: Vec<FlowEvent>, first: TurnId) -> Self {
        remove_replaced(&mut steps, first);
        let mut state = Self::rebuild(steps);
        state.mark_replaced(first);
        state
    }

    /// The turn that a message names as replaced, if the person replaces this one. Turns that it replaced are included, because
    /// its own steps may be deleted.
    pub fn first_replaced(&self, turn_id: TurnId) -> TurnId {
        let before = self.turns.iter().rev().skip_while(|turn| turn.id >= turn_id);
        let first = before.take_while(|turn| turn.is_replaced).last();
        first.map_or(turn_id, |turn| turn.id)
    }

    /// Replaced turns that stay have used up their approvals, and wait for none.
    fn mark_replaced(&mut self, first: TurnId) {
        for turn in self.turns.iter_mut().filter(|turn| turn.id >= first) {
            turn.is_replaced = true;
            if let Some(request) = turn.approval.take() {
                turn.answer = request.said;
                turn.status = TurnStatus::Cancelled;
            }
            self.waiting = None;
        }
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
        if let FlowStep::UserQueryReceived {
            text,
            replaces,
            client,
        } = step
        {
            self.mark_unheard_request(client.as_ref());
            let turn = new_turn(turn_id, correlation_id, at, text);
            self.turns.push_back(Turn {
                replaces,
                client,
                ..turn
            });
            return;
        }
        let Some(turn) = self.turns.back_mut().filter(|turn| turn.id == turn_id) else {
            return;
        };
        let mut running = self.running.as_mut();
        if let Some((running, waiting)) = running.as_mut().zip(self.waiting.as_ref())
            && let Some(call) = decided(&step, waiting)
        {
            running.undecided = None;
            if matches!(step, FlowStep::McpCallStarted { .. }) {
                running.note_replaced([call]);
                running.take_over_allowed_tools(waiting, call, &turn.question);
            }
        }
        match step {
            FlowStep::DocumentsAttached { attachments } => turn.attachments = attachments,
            FlowStep::RouteChosen { route } => add_route(turn, route),
            FlowStep::ModelReplied { .. } | FlowStep::ApprovalRequested { .. } => {
                apply_to_replies(step, turn, running)
            }
            FlowStep::ApprovalDecided { allowed_tools } => {
                if let Some(running) = running {
                    running.allowed_tools.extend(allowed_tools);
                }
                let (number, said) = turn
                    .approval
                    .take()
                    .map(|request| (request.number, request.said))
                    .unzip();
                turn.answer = said.unwrap_or_default();
                turn.status = TurnStatus::Calling;
                turn.duration_ms = None;
                self.decided_by = Some((correlation_id, number));
            }
            FlowStep::McpCallRefused { .. }
            | FlowStep::McpCallStarted { .. }
            | FlowStep::McpResponseReady { .. }
            | FlowStep::McpCallFailed { .. } => {
                let known_calls = turn.calls.len();
                apply_to_calls(step, at, turn, running.as_deref_mut());
                if let Some(added) = turn.calls.get_mut(known_calls) {
                    added.remark = running.and_then(RunningTurn::take_remark);
                }
            }
            FlowStep::AnswerReady {
                status,
                text,
                problem,
                offers,
                ..
            } => {
                turn.status = status;
                turn.calls.iter_mut().for_each(|call| call.form = None);
                turn.offers = offers;
                turn.answer = text;
                turn.problem = problem;
                turn.duration_ms = Some(at.unix_ms().saturating_sub(turn.at.unix_ms()).max(0) as u64);
                turn.approval.take_if(|_| status != TurnStatus::ApprovalNeeded);
                self.waiting = self
                    .running
                    .take()
                    .and_then(|paused| PausedTurn::after(turn, paused));
            }
            FlowStep::GlazyrContextRequested { .. }
            | FlowStep::ContextReady(_)
            | FlowStep::ContextFailed { .. } => {
                apply_to_sight(step, turn, running);
            }
            FlowStep::UserQueryReceived { .. } => {}
        }
    }
}

/// What a model's reply or a request for approval changes.
fn apply_to_replies(step: FlowStep, turn: &mut Turn, running: Option<&mut RunningTurn>) {
    let Some(running) = running else {
        return;
    };
    match step {
        FlowStep::ModelReplied {
            text,
            tokens,
            usage,
            notes,
        } => {
            if let Some(usage) = usage {
                turn.usage.get_or_insert_default().add(&usage);
            }
            turn.answer.clone_from(&text);
            running.said = text;
            running.replies += 1;
            running.tokens += tokens;
            notes.into_iter().for_each(|note| running.note(note));
        }
        FlowStep::ApprovalRequested { calls, expires_at } => {
            let number = running.approvals;
            let said = running.said.clone();
            turn.approval = Some(ApprovalRequest {
                calls,
                expires_at,
                number,
                said,
            });
            running.approvals += 1;
        }
        _ => {}
    }
}

/// What a step of reading the screen changes.
fn apply_to_sight(step: FlowStep, turn: &mut Turn, running: Option<&mut RunningTurn>) {
    let Some(running) = running else {
        return;
    };
    running.sight = ScreenState::Had;
    match step {
        FlowStep::GlazyrContextRequested { want, max_age_ms } => {
            running.sight = ScreenState::Wanted(ScreenRequest {
                want: WantedParts::named(&want),
                age_max: Duration::from_millis(max_age_ms),
            });
        }
        FlowStep::ContextReady(context) => turn.screen = Some(context),
        FlowStep::ContextFailed { problem } => running.notes.push(problem.detail),
        _ => {}
    }
}

/// The script that is running in a turn. Calls are ordered around a script, so it is the first that has not ended.
pub(super) fn running_script(turn: &Turn) -> Option<u32> {
    let place = turn.calls.iter().position(|call| !call.is_over())?;
    u32::try_from(place).ok()
}

/// What a step of a call changes.
fn apply_to_calls(step: FlowStep, at: Timestamp, turn: &mut Turn, running: Option<&mut RunningTurn>) {
    let may_change = step.starts_change();
    match step {
        FlowStep::McpCallRefused { call, problem } => {
            if let Some(running) = running {
                running.calls.push(RunningCall::refused(&call, &problem));
            }
            let script = if call.in_script {
                running_script(turn)
            } else {
                None
            };
            turn.calls.push(ToolCall {
                script,
                ..refused_call(*call, problem)
            });
        }
        FlowStep::McpCallStarted {
            server,
            tool,
            arguments,
            safe_to_repeat,
            question,
            in_turn,
            may_change: _,
            in_script,
        } => {
            let script = if in_script { running_script(turn) } else { None };
            turn.status = TurnStatus::Calling;
            turn.calls.push(ToolCall {
                started_at: Some(at),
                may_change,
                script,
                ..new_call(server, tool, arguments, question)
            });
            if let Some(running) = running {
                running.calls.push(RunningCall {
                    in_turn,
                    in_script,
                    ..RunningCall::new(safe_to_repeat)
                });
            }
        }
        FlowStep::McpResponseReady {
            call: number,
            result,
            duration_ms,
            files,
            table,
        } => {
            let outcome = CallOutcome::of_result(&result);
            if let Some(confidence) = results::confidence(&result) {
                rate_search(turn, number, confidence);
            }
            if let Some(call) = turn.calls.get_mut(number as usize) {
                call.failed = outcome.has_failed;
                call.progress = None;
                call.form = None;
                call.result = Some(result);
                call.duration_ms = Some(duration_ms);
                call.files = files;
                call.table = table;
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
                call.form = None;
                call.problem = Some(problem.clone());
                // The outcome of a call that is safe to repeat is never reported as unknown.
                let state = running
                    .as_ref()
                    .and_then(|running| running.calls.get(number as usize));
                let was_started = problem.code != Code::CallCancelled.to_string();
                call.may_change &=
                    may_have_had_effects || (was_started && state.is_some_and(|state| state.safe_to_repeat));
                if let Some(running) = running {
                    running.end(
                        number,
                        CallOutcome::of_failure(call, problem, may_have_had_effects),
                    );
                }
            }
        }
        _ => {}
    }
}

/// The steps without those of replaced turns, unless these may have changed something.
pub fn standing(steps: Vec<FlowEvent>) -> Vec<FlowEvent> {
    let mut standing: Vec<FlowEvent> = Vec::with_capacity(steps.len());
    for step in steps {
        if let FlowStep::UserQueryReceived {
            replaces: Some(first),
            ..
        } = &step.step
        {
            remove_replaced(&mut standing, *first);
        }
        standing.push(step);
    }
    standing
}

fn remove_replaced(steps: &mut Vec<FlowEvent>, first: TurnId) {
    let changes = steps.iter().filter(|event| event.step.starts_change());
    let with_changes: HashSet<TurnId> = changes.map(|event| event.turn_id).collect();
    steps.retain(|event| event.turn_id < first || with_changes.contains(&event.turn_id));
}

impl CallOutcome {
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
fn decided<'a>(step: &FlowStep, waiting: &'a PausedTurn) -> Option<&'a ProposedCall> {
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
    waiting.request.calls.iter().find(is_it)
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
        is_replaced: false,
        client: None,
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
        may_change: false,
        script: None,
        files: Vec::new(),
        table: None,
        form: None,
        remark: None,
    }
}

fn refused_call(call: ProposedCall, problem: Problem) -> ToolCall {
    ToolCall {
        failed: true,
        problem: Some(problem),
        ..new_call(call.server, call.tool, call.arguments, call.question)
    }
}
