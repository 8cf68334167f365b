#![allow(clippy::unwrap_used)]

use serde_json::json;
use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::event::FlowEvent;
use troupe_protocol::id::{ConversationId, CorrelationId, TurnId};
use troupe_protocol::routing::{Candidate, Decision, PlannerKind, Route};
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::*;
use troupe_router::responder::{PlannedCall, ReadCall, Response, TurnEnding};

mod approvals;
mod calls;
mod interruptions;
mod random_order;
mod sight;
mod thought;

fn route(tool: &str, arguments: Value, decision: Decision) -> Route {
    Route {
        server: "s".to_owned(),
        tool: tool.to_owned(),
        arguments,
        confidence: 0.9,
        decision,
        candidates: vec![candidate("first"), candidate("second")],
        planner: PlannerKind::Rules,
        sources: Vec::new(),
        why: "because".to_owned(),
        by_search: false,
    }
}

fn candidate(tool: &str) -> Candidate {
    Candidate {
        server: "s".to_owned(),
        tool: tool.to_owned(),
        score: 1.0,
        lexical_score: 1.0,
        dense_score: None,
        confidence: 0.5,
    }
}

fn offer(tool: &str, title: &str) -> ToolOffer {
    ToolOffer {
        server: "s".to_owned(),
        tool: tool.to_owned(),
        title: title.to_owned(),
        input_schema: json!({}),
        arguments: json!({}),
        missing: Vec::new(),
        confidence: 0.5,
        may_change: true,
    }
}

fn planned(tool: &str, arguments: Value, safe_to_repeat: bool) -> PlannedCall {
    PlannedCall {
        route: route(tool, arguments, Decision::Call),
        question: None,
        safe_to_repeat,
        may_change: false,
        replaces: None,
        approval: Approval::Auto,
        is_asked_each_time: false,
        tool_digest: None,
        after: None,
        has_untyped_url: false,
        inserted: Vec::new(),
        problem: None,
        note: None,
    }
}

fn call(tool: &str, arguments: Value, safe_to_repeat: bool) -> Response {
    calls_of(vec![planned(tool, arguments, safe_to_repeat)])
}

fn calls_of(planned: Vec<PlannedCall>) -> Response {
    let said = String::new();
    let refused = Vec::new();
    Response::Calls {
        said,
        planned,
        refused,
    }
}

fn ending(status: TurnStatus, offers: Vec<ToolOffer>) -> Response {
    Response::Ended(Box::new(TurnEnding {
        offers,
        ..TurnEnding::new(status, "The end.".to_owned())
    }))
}

fn at(ms: i64) -> Timestamp {
    Timestamp::from_unix_ms(ms)
}

/// A conversation with what a shell would have written.
struct Played {
    state: ConversationState,
    written: Vec<FlowEvent>,
    turn_id: TurnId,
    now_ms: i64,
}

impl Played {
    fn new() -> Self {
        Self {
            state: ConversationState::default(),
            written: Vec::new(),
            turn_id: TurnId::from_ulid(Ulid::nil()),
            now_ms: 0,
        }
    }

    fn say(&mut self, text: &str) -> Vec<TurnEffect> {
        self.say_instead(text, None)
    }

    /// As the actor does it: the steps of replaced turns that do not stay are deleted.
    fn say_instead(&mut self, text: &str, replaced: Option<TurnId>) -> Vec<TurnEffect> {
        let first = replaced.map(|turn_id| self.state.first_replaced(turn_id));
        if let Some(first) = first {
            let state = ConversationState::before_replacing(self.written.clone(), first);
            self.state = state.within(self.state.limits, self.state.has_model);
            self.written
                .retain(|step| self.state.turns().any(|turn| turn.id == step.turn_id));
        }
        self.turn_id = TurnId::from_ulid(Ulid(self.turn_id.as_ulid().0 + 1));
        let effects = self.state.said(text, Vec::new(), at(self.now_ms));
        self.play(crate::service::replacing::noted(effects, first, None))
    }

    fn decide(&mut self, choice: ApprovalChoice<'_>) -> Vec<TurnEffect> {
        let effects = self.state.continued(choice, at(self.now_ms));
        self.play(effects)
    }

    fn script_waits(&mut self, number: u32, planned: &[PlannedCall]) -> Vec<TurnEffect> {
        let effects = self.state.script_waits(number, planned, at(self.now_ms));
        self.play(effects)
    }

    fn tool(&self, number: u32) -> &str {
        &self.last().calls[number as usize].tool
    }

    /// Writes what is to be written, and has a phrasebook leave results as they are; answers the rest.
    fn play(&mut self, effects: Vec<TurnEffect>) -> Vec<TurnEffect> {
        let mut rest = Vec::new();
        for effect in effects {
            if effect == TurnEffect::GoOn {
                let effects = self.state.go_on();
                rest.extend(self.play(effects));
                continue;
            }
            if effect == (TurnEffect::Think { may_call: false }) && !self.state.thinks() {
                rest.extend(self.routed(Response::Silent { said: String::new() }));
                continue;
            }
            let TurnEffect::Write(step) = effect else {
                rest.push(effect);
                continue;
            };
            let event = FlowEvent {
                correlation_id: CorrelationId(1),
                conversation_id: ConversationId::from_ulid(Ulid::nil()),
                turn_id: self.turn_id,
                at: Timestamp::from_unix_ms(1_000 + self.written.len() as i64),
                step,
            };
            self.written.push(event.clone());
            self.state.apply(event);
        }
        rest
    }

    fn routed(&mut self, response: Response) -> Vec<TurnEffect> {
        let effects = self.state.responded(response, None, at(self.now_ms));
        self.play(effects)
    }

    fn thought(&mut self, thought: Response) -> Vec<TurnEffect> {
        let effects = self
            .state
            .responded(thought, Some(ModelReply::default()), at(self.now_ms));
        self.play(effects)
    }

    fn answered(&mut self, text: &str) -> Vec<TurnEffect> {
        self.call_answered(0, text)
    }

    fn call_answered(&mut self, number: u32, text: &str) -> Vec<TurnEffect> {
        let result = json!({"content": [{"type": "text", "text": text}]});
        let result = CallResult {
            result,
            ..CallResult::default()
        };
        let effects = self.state.call_answered(number, result, 5);
        self.play(effects)
    }

    fn play_resumed(&mut self) -> Vec<TurnEffect> {
        let effects = self.state.resume(|_| false);
        self.play(effects)
    }

    /// Led by a language model.
    fn with_model(mut self) -> Self {
        self.state = self.state.within(TurnLimits::default(), true);
        self
    }

    fn steps(&self) -> Vec<&'static str> {
        self.written.iter().map(|event| (&event.step).into()).collect()
    }

    fn last(&self) -> &Turn {
        self.state.last_turn().unwrap()
    }

    /// The state after a crash now.
    fn crashed(&self) -> Self {
        Self {
            state: ConversationState::rebuild(self.written.clone()),
            written: self.written.clone(),
            turn_id: self.turn_id,
            now_ms: self.now_ms,
        }
    }
}

fn failure(may_have_had_effects: bool, is_retryable: bool) -> CallFailure {
    CallFailure {
        problem: Problem::new(Code::UpstreamDied, "it died"),
        may_have_had_effects,
        is_retryable,
    }
}

#[test]
fn a_question_goes_through_its_steps_to_the_answer() {
    let mut played = Played::new();
    let effects = played.say("what time is it in Tokyo?");
    assert_eq!(effects, [TurnEffect::Think { may_call: true }]);
    let effects = played.routed(call("now", json!({"timezone": "Asia/Tokyo"}), true));
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if played.tool(*number) == "now"),
        "{effects:?}"
    );
    assert_eq!(played.last().status, TurnStatus::Calling);
    assert!(played.answered("21:30").is_empty());
    assert_eq!(
        played.steps(),
        [
            "UserQueryReceived",
            "RouteChosen",
            "McpCallStarted",
            "McpResponseReady",
            "AnswerReady"
        ]
    );
    assert_eq!(
        (played.last().status, played.last().answer.as_str()),
        (TurnStatus::Answered, "21:30")
    );
    assert_eq!(played.last().duration_ms, Some(4));
    assert!(played.state.running_turn().is_none());
    let again = played.crashed();
    assert_eq!(again.last(), played.last(), "read back it is the same");
    assert!(again.state.running_turn().is_none());
}

#[test]
fn an_offered_form_comes_back_filled_in() {
    let mut played = Played::new();
    played.say("do the thing");
    played.routed(ending(
        TurnStatus::NothingFits,
        vec![offer("first", "Does one thing")],
    ));
    for mut played in [played.crashed(), played] {
        assert_eq!(played.last().offers.len(), 1);
        for (message, is_offered) in [
            ("s/first {\"n\": 1}", true),
            ("s/other {\"what is on my screen\": 1}", false),
        ] {
            let effects = played.state.said(message, Vec::new(), at(0));
            let [_, TurnEffect::Run(submission)] = effects.as_slice() else {
                panic!("{effects:?}")
            };
            assert_eq!(submission.is_offered, is_offered, "{message}");
        }
    }
}

#[test]
fn no_turn_is_dropped_to_make_room() {
    let mut played = Played::new();
    for number in 0..300 {
        played.say(&format!("question {number}"));
        played.routed(ending(TurnStatus::NothingFits, Vec::new()));
    }
    assert_eq!(played.crashed().state.turns().len(), 300);
}

#[test]
fn a_large_result_is_kept_as_what_the_answer_says() {
    let mut played = Played::new();
    played.say("read it all");
    played.routed(call("read", json!({}), true));
    played.answered(&"x".repeat(200_000));
    let kept = serde_json::to_vec(&played.written).unwrap().len();
    assert!(kept < 3 * RESULT_BYTES_MAX, "{kept} bytes");
    assert_eq!(
        played.last().calls[0].result.as_ref().unwrap()["_meta"]["troupe/result_bytes"],
        200_039
    );
}

fn script() -> PlannedCall {
    let mut script = planned("run_script", json!({"code": "…"}), true);
    script.route.server = "troupe".to_owned();
    script
}

fn asking(tool: &str) -> PlannedCall {
    PlannedCall {
        approval: Approval::Ask,
        ..planned(tool, json!({"to": "bob"}), false)
    }
}

#[test]
fn a_turn_of_an_earlier_version_is_read() {
    let route = serde_json::to_value(route("look", json!({}), Decision::Call)).unwrap();
    let steps = [
        json!({"event": "UserQueryReceived", "text": "look"}),
        json!({"event": "RouteChosen", "route": route}),
        json!({"event": "McpCallStarted", "server": "s", "tool": "look", "arguments": {}, "safe_to_repeat": false}),
        json!({"event": "McpResponseReady", "result": {"content": [{"type": "text", "text": "seen"}]}, "duration_ms": 5}),
    ];
    let envelope = json!({"correlation_id": CorrelationId(1), "conversation_id": ConversationId::from_ulid(Ulid::nil()),
        "turn_id": TurnId::from_ulid(Ulid::nil()), "at": at(0)});
    let event = |step: &Value| {
        let mut event = envelope.clone();
        event
            .as_object_mut()
            .unwrap()
            .extend(step.as_object().unwrap().clone());
        serde_json::from_value(event).unwrap()
    };
    let mut state = ConversationState::rebuild(steps.iter().map(event).collect());
    assert_eq!(state.resume(|_| false), [TurnEffect::Think { may_call: false }]);
    assert_eq!(state.last_turn().unwrap().calls[0].duration_ms, Some(5));
}
