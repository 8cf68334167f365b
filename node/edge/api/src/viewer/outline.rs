//! Steps and errors as people see them who do not own them. They keep their fields, so that programs can still read them.
//!
//! No pattern here skips a variant or a field: a new one does not compile until it is classified.

use serde_json::json;
use troupe_protocol::{
    conversation::ProposedCall,
    document::Attachment,
    error::{Code, Problem},
    event::{FlowEvent, FlowStep},
    routing::{Decision, Route},
    screen::ScreenContext,
    text::PRIVATE,
    trace::{Outcome, SERVER_ERROR},
};

/// An error with a code keeps only the code, and its HTTP status or title. Errors without one are failures of actors.
pub fn of_outcome(outcome: Outcome) -> Outcome {
    let Outcome::Failed { error } = &outcome else {
        return outcome;
    };
    let (code, detail) = error.split_once(": ").unwrap_or_default();
    let is_status = detail
        .strip_prefix("HTTP ")
        .is_some_and(|status| status.parse::<u16>().is_ok());
    let title = match code.parse::<Code>() {
        Ok(_) if is_status => detail,
        Ok(known) => known.entry().title,
        Err(_) if code.parse::<i64>().is_ok() => SERVER_ERROR,
        Err(_) => return outcome,
    };
    let error = format!("{code}: {title}");
    Outcome::Failed { error }
}

/// A step of another person's turn: without texts, arguments, results and names of documents.
pub fn of_event(event: &FlowEvent) -> FlowEvent {
    FlowEvent {
        correlation_id: event.correlation_id,
        conversation_id: event.conversation_id,
        turn_id: event.turn_id,
        at: event.at,
        step: of_step(event.step.clone()),
    }
}

fn of_step(step: FlowStep) -> FlowStep {
    match step {
        FlowStep::UserQueryReceived {
            text: _,
            replaces,
            client: _,
        } => FlowStep::UserQueryReceived {
            text: private(),
            replaces,
            client: None,
        },
        FlowStep::DocumentsAttached { attachments } => FlowStep::DocumentsAttached {
            attachments: attachments.into_iter().map(of_attachment).collect(),
        },
        FlowStep::GlazyrContextRequested { want, max_age_ms } => {
            FlowStep::GlazyrContextRequested { want, max_age_ms }
        }
        FlowStep::ContextReady(screen) => FlowStep::ContextReady(Box::new(of_screen(*screen))),
        FlowStep::ContextFailed { problem } => FlowStep::ContextFailed {
            problem: of_problem(problem),
        },
        FlowStep::RouteChosen { route } => FlowStep::RouteChosen {
            route: of_route(route),
        },
        FlowStep::ModelReplied {
            text: _,
            tokens,
            usage,
            notes: _,
        } => FlowStep::ModelReplied {
            text: private(),
            tokens,
            usage,
            notes: Vec::new(),
        },
        FlowStep::ApprovalRequested { calls, expires_at } => FlowStep::ApprovalRequested {
            calls: calls.into_iter().map(of_call).collect(),
            expires_at,
        },
        FlowStep::ApprovalDecided { .. } => FlowStep::ApprovalDecided {
            allowed_tools: Vec::new(),
        },
        FlowStep::McpCallRefused { call, problem } => FlowStep::McpCallRefused {
            call: Box::new(of_call(*call)),
            problem: of_problem(problem),
        },
        FlowStep::McpCallStarted {
            server,
            tool,
            arguments: _,
            safe_to_repeat,
            question: _,
            in_turn,
            may_change,
            in_script,
        } => FlowStep::McpCallStarted {
            server,
            tool,
            arguments: json!({}),
            safe_to_repeat,
            question: None,
            in_turn,
            may_change,
            in_script,
        },
        FlowStep::McpResponseReady {
            call,
            result,
            duration_ms,
            files,
            table: _,
        } => FlowStep::McpResponseReady {
            call,
            result: json!({ "content": [], "isError": result["isError"] == true }),
            duration_ms,
            files: files.into_iter().map(of_attachment).collect(),
            table: None,
        },
        FlowStep::McpCallFailed {
            call,
            problem,
            may_have_had_effects,
        } => FlowStep::McpCallFailed {
            call,
            problem: of_problem(problem),
            may_have_had_effects,
        },
        FlowStep::AnswerReady {
            status,
            text: _,
            missing: _,
            problem,
            offers: _,
        } => FlowStep::AnswerReady {
            status,
            text: private(),
            missing: Vec::new(),
            problem: problem.map(of_problem),
            offers: Vec::new(),
        },
    }
}

fn of_attachment(attachment: Attachment) -> Attachment {
    Attachment {
        id: attachment.id,
        name: private(),
        media_type: attachment.media_type,
    }
}

fn of_screen(screen: ScreenContext) -> ScreenContext {
    ScreenContext {
        source: screen.source,
        seq: screen.seq,
        captured_at: screen.captured_at,
        latency_measured_ms: screen.latency_measured_ms,
        url: None,
        title: private(),
        frame: None,
        tree: Vec::new(),
        text: private(),
        ocr: None,
        unread: None,
        summary_text: private(),
        truncated: screen.truncated,
    }
}

/// Tools that only came close tell what the question was about.
fn of_route(route: Route) -> Route {
    let (server, tool) = match route.decision {
        Decision::Call => (route.server, route.tool),
        Decision::Ask | Decision::OfferNearest | Decision::Nothing => (private(), private()),
    };
    Route {
        server,
        tool,
        arguments: json!({}),
        confidence: route.confidence,
        decision: route.decision,
        candidates: Vec::new(),
        planner: route.planner,
        sources: Vec::new(),
        why: private(),
        by_search: route.by_search,
    }
}

fn of_call(call: ProposedCall) -> ProposedCall {
    ProposedCall {
        inserted: Vec::new(),
        server: call.server,
        tool: call.tool,
        arguments: json!({}),
        question: None,
        safe_to_repeat: call.safe_to_repeat,
        needs_approval: call.needs_approval,
        may_change: call.may_change,
        replaces: None,
        in_script: call.in_script,
        may_repeat: call.may_repeat,
        is_asked_each_time: call.is_asked_each_time,
        tool_digest: None,
        after: None,
        has_untyped_url: call.has_untyped_url,
    }
}

fn of_problem(problem: Problem) -> Problem {
    Problem {
        kind: problem.kind,
        title: problem.title,
        status: problem.status,
        detail: private(),
        code: problem.code,
        instance: None,
        correlation_id: problem.correlation_id,
        failure: None,
        sandbox_refusal: None,
        requires: None,
        reason: None,
    }
}

fn private() -> String {
    PRIVATE.to_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn steps_keep_their_kind_and_lose_their_content() {
        let at = "2026-01-01T00:00:00Z";
        let id = "01KD2M5QW8N3T7VYB4XZC9RFHE";
        let problem = Problem::new(Code::UpstreamError, "MARK");
        let call = json!({
            "server": "s", "tool": "t", "arguments": { "MARK": 1 }, "question": "MARK", "safe_to_repeat": true,
            "needs_approval": true,
        });
        for step in [
            json!({ "event": "DocumentsAttached", "attachments": [{ "id": id, "name": "MARK", "media_type": "text/plain" }] }),
            json!({
                "event": "ContextReady", "source": "cdp", "seq": 1, "captured_at": at, "latency_measured_ms": 1,
                "url": "MARK", "title": "MARK", "text": "MARK", "ocr": "MARK", "unread": "MARK", "summary_text": "MARK",
            }),
            json!({ "event": "ContextFailed", "problem": problem }),
            json!({ "event": "ModelReplied", "text": "MARK", "tokens": 1 }),
            json!({ "event": "ApprovalRequested", "calls": [call], "expires_at": at }),
            json!({ "event": "McpCallRefused", "call": call, "problem": problem }),
            json!({ "event": "McpResponseReady", "result": { "isError": "MARK" }, "duration_ms": 1 }),
        ] {
            let shown = json!(of_step(serde_json::from_value(step.clone()).unwrap()));
            assert_eq!(shown["event"], step["event"]);
            assert!(!shown.to_string().contains("MARK"), "{shown}");
        }
    }

    #[test]
    fn errors_keep_their_code() {
        let failed = |error: &str| Outcome::Failed { error: error.into() };
        for (error, shown) in [
            ("T3001: HTTP 401", "T3001: HTTP 401"),
            ("T3001: HTTP 401 (for ada)", "T3001: server unreachable"),
            ("T1003: no file MARK", "T1003: not found"),
            ("-32602: no customer MARK", "-32602: the server returned an error"),
            ("cannot write: disk full", "cannot write: disk full"),
        ] {
            assert_eq!(of_outcome(failed(error)), failed(shown));
        }
    }
}
