//! Turns that a language model leads.

use super::*;

fn wants(said: &str, planned: Vec<PlannedCall>) -> Response {
    Response::Calls {
        said: said.to_owned(),
        planned,
        refused: Vec::new(),
    }
}

fn says(said: &str) -> Response {
    Response::Answered {
        said: said.to_owned(),
    }
}

#[test]
fn a_model_sees_each_result_before_it_goes_on() {
    let mut played = Played::new().with_model();
    assert_eq!(
        played.say("who is on call, and where?"),
        [TurnEffect::Think { may_call: true }]
    );
    played.thought(wants("Let me look.", vec![planned("on_call", json!({}), true)]));
    assert_eq!(played.answered("ada"), [TurnEffect::Think { may_call: true }]);
    played.thought(wants(
        "Let me look.",
        vec![planned("where", json!({"who": "ada"}), true)],
    ));
    assert_eq!(
        played.call_answered(1, "Oslo"),
        [TurnEffect::Think { may_call: true }]
    );
    let mut again = played.crashed().with_model();
    assert_eq!(
        again.state.resume(|_| false),
        [TurnEffect::Think { may_call: true }]
    );
    played.thought(says("Let me look.\n\nAda, in Oslo."));
    assert_eq!(
        (played.last().status, played.last().answer.as_str()),
        (TurnStatus::Answered, "Let me look.\n\nAda, in Oslo.")
    );
    assert_eq!(played.last().calls.len(), 2);
}

#[test]
fn a_model_has_to_answer_when_its_budget_is_spent() {
    let mut played = Played::new().with_model();
    let mut effects = played.say("go on for ever");
    let mut replies = 1;
    while effects == [TurnEffect::Think { may_call: true }] {
        let number = played.last().calls.len() as u32;
        played.thought(wants("", vec![planned("look", json!({"n": number}), true)]));
        effects = played.call_answered(number, "nothing yet");
        replies += 1;
    }
    assert_eq!(
        (effects, replies),
        (vec![TurnEffect::Think { may_call: false }], 32)
    );
    played.thought(says("Nothing so far."));
    let answer = &played.last().answer;
    assert!(answer.contains("conversation.replies_max"), "{answer}");
}

#[test]
fn a_repeated_call_is_refused_and_a_model_that_insists_has_to_answer() {
    let mut played = Played::new().with_model();
    played.say("is the job done?");
    let look = || wants("", vec![planned("look", json!({"job": 1}), true)]);
    played.thought(look());
    assert_eq!(played.answered("running"), [TurnEffect::Think { may_call: true }]);
    played.thought(look());
    assert_eq!(
        played.call_answered(1, "running"),
        [TurnEffect::Think { may_call: true }]
    );
    played.thought(look());
    played.call_answered(2, "running");
    assert_eq!(played.thought(look()), [TurnEffect::Think { may_call: true }]);
    let refusal = played.last().calls[3].problem.clone().unwrap();
    assert!(refusal.detail.contains("troupe__wait"), "{refusal:?}");
    let other = wants("", vec![planned("book", json!({}), true)]);
    assert_eq!(
        played.crashed().with_model().thought(other),
        [TurnEffect::Call { number: 4 }]
    );
    played.thought(look());
    assert_eq!(played.thought(look()), [TurnEffect::Think { may_call: false }]);
    let said = "I look.".to_owned();
    played.thought(Response::Silent { said });
    let answer = &played.last().answer;
    assert!(
        answer.starts_with("I look.\n\n") && answer.contains("running"),
        "{answer}"
    );
}

#[test]
fn a_model_cannot_request_a_denied_call_again() {
    let mut played = Played::new().with_model();
    played.say("tell bob the time");
    played.thought(wants("", vec![asking("send")]));
    assert_eq!(played.last().status, TurnStatus::ApprovalNeeded);
    assert_eq!(played.say("no"), [TurnEffect::Think { may_call: true }]);
    let again = wants("", vec![asking("send"), planned("look", json!({}), true)]);
    assert_eq!(played.thought(again), [TurnEffect::Call { number: 1 }]);
    assert_eq!(played.tool(1), "look");
    assert!(played.last().calls[2].problem.is_some());
}

#[test]
fn a_model_hears_of_a_change_that_timed_out_and_repeats_it_only_with_an_approval() {
    let mut played = Played::new().with_model();
    played.say("book it");
    let book = || {
        wants(
            "",
            vec![PlannedCall {
                may_change: true,
                ..planned("book", json!({}), false)
            }],
        )
    };
    played.thought(book());
    let late = CallFailure {
        problem: Problem::new(Code::DeadlineExceeded, "too late"),
        ..failure(true, true)
    };
    let effects = played.state.call_failed(0, late);
    assert_eq!(played.play(effects), [TurnEffect::Think { may_call: true }]);
    let mut answering = played.crashed().with_model();
    answering.thought(says("It is booked."));
    assert!(answering.last().answer.contains("may have changed data"));
    assert_eq!(played.thought(book()), []);
    assert!(played.last().approval.as_ref().unwrap().calls[0].may_repeat);
}

#[test]
fn a_model_judges_replies_to_an_approval_in_other_words() {
    for (decision, calls, is_noted) in [(Some(true), 1, false), (Some(false), 1, false), (None, 0, true)] {
        let mut played = Played::new().with_model();
        played.say("tell bob the time");
        played.thought(wants("", vec![asking("send")]));
        assert_eq!(played.say("はい"), [TurnEffect::Judge]);
        let effects = played.thought(Response::Judged(decision));
        assert_eq!(
            matches!(effects[0], TurnEffect::Call { .. }),
            decision == Some(true)
        );
        if decision == Some(true) {
            played.answered("sent");
        }
        let mut played = played.crashed().with_model();
        played.thought(says("Done."));
        let turn = played.last();
        assert_eq!(
            (turn.calls.len(), turn.answer.contains("did not call")),
            (calls, is_noted),
            "{decision:?}"
        );
    }
}

#[test]
fn the_phrasebook_answers_when_a_model_calls_only_what_is_not_there() {
    let call = planned("wether", json!({}), true).proposed();
    let problem = Problem::new(Code::ToolNotFound, "unknown tool");
    let mistake = Response::Calls {
        said: String::new(),
        planned: Vec::new(),
        refused: vec![(call, problem)],
    };
    let mut played = Played::new().with_model();
    played.say("what time is it?");
    assert_eq!(played.thought(mistake), [TurnEffect::Think { may_call: true }]);
    let said = String::new();
    let effects = played.thought(Response::Silent { said });
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Think { may_call: true }]),
        "{effects:?}"
    );
    played.routed(super::call("now", json!({}), true));
    played.call_answered(1, "21:30");
    assert_eq!(
        (played.last().status, played.last().answer.as_str()),
        (TurnStatus::Answered, "21:30")
    );
}

#[test]
fn without_its_model_a_turn_ends_with_what_is_there() {
    let failed = |said: &str| Response::Failed {
        said: said.to_owned(),
        note: "it did not answer".to_owned(),
    };
    let mut played = Played::new().with_model();
    played.say("what time is it?");
    let effects = played.thought(failed(""));
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Think { may_call: true }]),
        "by the phrasebook: {effects:?}"
    );

    let mut played = Played::new().with_model();
    played.say("what time is it?");
    played.thought(wants("", vec![planned("now", json!({}), true)]));
    played.answered("21:30");
    played.thought(failed("It is"));
    assert_eq!(
        played.last().answer,
        "It is\n\n21:30\n\n(Note: it did not answer.)"
    );
}
