//! Pauses for approvals, replaced turns, and scripts that wait.

use super::*;
use troupe_protocol::conversation::ChatClientInfo;

const APPROVE: ApprovalChoice<'_> = ApprovalChoice::Approve { rejected: &[] };
const THINK: [TurnEffect; 1] = [TurnEffect::Think { may_call: true }];

fn paused(calls: Vec<PlannedCall>) -> Played {
    let mut played = Played::new().with_model();
    played.say("tell bob");
    played.thought(Response::Calls {
        said: "I will.".to_owned(),
        planned: calls,
        refused: Vec::new(),
    });
    played
}

fn done() -> Response {
    Response::Answered {
        said: "Done.".to_owned(),
    }
}

#[test]
fn a_decision_continues_the_same_turn_for_each_call() {
    let played = paused(vec![asking("send"), asking("fax"), asking("print")]);
    for mut played in [played.crashed().with_model(), played] {
        let request = played.state.approvals().open_request().unwrap();
        assert_eq!((request.number, request.said.as_str()), (0, "I will."));
        let effects = played.decide(ApprovalChoice::Approve { rejected: &[1] });
        assert_eq!(effects, [TurnEffect::Call { number: 0 }]);
        assert_eq!(
            (played.last().answer.as_str(), &played.last().approval),
            ("I will.", &None)
        );
        assert_eq!(played.answered("sent"), [TurnEffect::Call { number: 1 }]);
        assert_eq!(played.call_answered(1, "printed"), THINK);
        assert_eq!(
            [0, 1, 2].map(|number| played.tool(number)),
            ["send", "print", "fax"]
        );
        assert_eq!(played.crashed().state.steps_written(), played.written.len());
        played.thought(calls_of(vec![asking("call")]));
        assert_eq!(played.state.approvals().open_request().unwrap().number, 1);
        assert_eq!(played.state.turns().len(), 1);
        assert_eq!(played.crashed().last(), played.last());
    }
}

#[test]
fn a_late_decision_is_asked_for_again() {
    let mut played = paused(vec![asking("send")]);
    played.now_ms = 601_000;
    assert_eq!(played.decide(APPROVE), []);
    assert_eq!(played.state.approvals().open_request().unwrap().number, 1);
    assert_eq!(played.decide(APPROVE), [TurnEffect::Call { number: 0 }]);
}

#[test]
fn a_regenerated_yes_approves_nothing_and_its_change_stays() {
    let mut played = paused(vec![asking("send")]);
    played.say("yes");
    played.answered("sent");
    played.thought(done());
    for _ in 0..2 {
        assert_eq!(played.say_instead("yes", Some(played.turn_id)), THINK);
        played.thought(done());
        let state = played.crashed().state;
        let turns: Vec<_> = state
            .turns()
            .map(|turn| (turn.is_replaced, turn.calls.len()))
            .collect();
        assert_eq!(turns, [(false, 0), (true, 1), (false, 0)]);
    }
}

#[test]
fn a_regenerated_answer_asks_before_a_change_that_needs_no_approval() {
    let send = |to| PlannedCall {
        may_change: true,
        ..planned("send", json!({ "to": to }), false)
    };
    let mut played = paused(vec![send("bob")]);
    played.answered("sent");
    played.thought(done());
    played.say_instead("tell bob", Some(played.turn_id));
    assert_eq!(played.thought(calls_of(vec![send("Bob")])), []);
    assert!(played.last().answer.contains("may repeat a change"));
}

#[test]
fn a_script_continues_after_its_calls_with_a_decision_or_a_message() {
    for is_message in [false, true] {
        let mut played = paused(vec![script(), planned("look", json!({}), true)]);
        assert_eq!(played.script_waits(0, &[asking("send"), asking("fax")]), []);
        let mut played = played.crashed().with_model();
        let effects = if is_message {
            played.say("yes")
        } else {
            played.decide(APPROVE)
        };
        assert_eq!(effects, [TurnEffect::Call { number: 2 }]);
        // The second call is cancelled, and the script learns of both.
        let effects = played.state.call_failed(2, failure(false, false));
        assert_eq!(played.play(effects), [TurnEffect::Call { number: 0 }]);
        let scripts: Vec<_> = played.last().calls.iter().map(|call| call.script).collect();
        assert_eq!(scripts, [None, None, Some(0), Some(0)]);
        assert_eq!(
            played.crashed().with_model().play_resumed(),
            [TurnEffect::Call { number: 0 }]
        );
        assert_eq!(played.answered("none sent"), [TurnEffect::Call { number: 1 }]);
        assert_eq!(played.call_answered(1, "seen"), THINK);
    }
}

#[test]
fn words_that_cut_off_a_request_do_not_approve_it() {
    let mut played = paused(vec![asking("send")]);
    let client = ChatClientInfo {
        interrupts_answer: true,
        ..ChatClientInfo::default()
    };
    played.state.mark_unheard_request(Some(&client));
    assert_eq!(played.say("yes"), []);
    assert_eq!(played.last().status, TurnStatus::ApprovalNeeded);
    assert_eq!(played.say("yes"), [TurnEffect::Call { number: 0 }]);
}

#[test]
fn an_interrupted_turn_begins_no_call_on_its_next_node() {
    let mut played = paused(vec![asking("build"), asking("deploy")]);
    played.decide(APPROVE);
    let mut next = played.crashed().with_model();
    next.state.mark_interrupted();
    next.state.rejoined(0);
    assert_eq!(next.state.resume(|_| false), []);
    assert!(!next.answered("built").contains(&TurnEffect::Call { number: 1 }));
    assert_eq!(next.last().status, TurnStatus::Cancelled);
}

#[test]
fn a_remark_belongs_to_the_first_call_after_it() {
    let mut played = paused(vec![asking("send"), asking("fax")]);
    played.decide(APPROVE);
    for played in [played.crashed(), played] {
        let remarks: Vec<_> = played
            .last()
            .calls
            .iter()
            .map(|call| call.remark.as_deref())
            .collect();
        assert_eq!(remarks, [Some("I will."), None]);
    }
}

fn sending(to: u32) -> PlannedCall {
    let mut call = asking("send");
    call.route.arguments = json!({ "to": to });
    call
}

#[test]
fn a_phrase_allows_a_tool_until_the_answer_ends() {
    let mut played = paused(vec![sending(1)]);
    assert_eq!(played.say("Yes to all."), [TurnEffect::Call { number: 0 }]);
    played.answered("sent");
    let mut played = played.crashed().with_model();
    assert_eq!(
        played.thought(calls_of(vec![sending(2)])),
        [TurnEffect::Call { number: 1 }]
    );
    played.call_answered(1, "sent");
    // Another tool still asks, and a plain yes for it keeps the permission.
    assert_eq!(played.thought(calls_of(vec![asking("fax")])), []);
    played.say("yes");
    played.answered("faxed");
    assert_eq!(
        played.thought(calls_of(vec![sending(3)])),
        [TurnEffect::Call { number: 1 }]
    );
    played.call_answered(1, "sent");
    played.thought(done());

    played.say("tell ann");
    assert_eq!(played.thought(calls_of(vec![sending(4)])), []);
}

#[test]
fn a_phrase_allows_no_tool_that_a_button_approves_later() {
    let mut played = paused(vec![asking("fax")]);
    played.say("yes to all");
    played.answered("faxed");
    played.thought(calls_of(vec![sending(1)]));
    assert_eq!(played.decide(APPROVE), [TurnEffect::Call { number: 1 }]);
    played.call_answered(1, "sent");
    assert_eq!(played.thought(calls_of(vec![sending(2)])), []);
}

#[test]
fn a_phrase_allows_nothing_after_the_request_has_expired() {
    let mut played = paused(vec![sending(1)]);
    played.now_ms = 601_000;
    assert_eq!(played.say("yes to all"), []);
    played.say("yes");
    played.answered("sent");
    assert_eq!(played.thought(calls_of(vec![sending(2)])), []);
}
