//! Turns with several calls, and calls that need a yes.

use troupe_protocol::conversation::ToolCall;

use super::*;

#[test]
fn calls_that_do_not_need_each_other_run_at_once_and_are_answered_together() {
    let mut played = Played::new();
    played.say("what time is it in Tokyo and in Paris?");
    let part = |zone: &str| PlannedCall {
        question: Some(format!("in {zone}")),
        ..planned("now", json!({"timezone": zone}), true)
    };
    let effects = played.routed(calls_of(vec![part("Tokyo"), part("Paris")]));
    assert!(
        matches!(
            effects.as_slice(),
            [TurnEffect::Call { number: 0 }, TurnEffect::Call { number: 1 }]
        ),
        "{effects:?}"
    );
    assert!(played.call_answered(1, "14:30").is_empty());
    assert_eq!(played.last().status, TurnStatus::Calling, "one is still at work");
    let mut again = played.crashed();
    let effects = again.state.resume(|_| false);
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number: 0 }]),
        "the other is not made again: {effects:?}"
    );
    for mut played in [played, again] {
        played.call_answered(0, "21:30");
        let answer = "**In Tokyo**\n\n21:30\n\n**In Paris**\n\n14:30";
        assert_eq!(
            (played.last().status, played.last().answer.as_str()),
            (TurnStatus::Answered, answer)
        );
        assert_eq!(played.crashed().last(), played.last(), "read back it is the same");
    }
}

/// "Send bob the time and show what was sent": who looks at once would not see it.
#[test]
fn what_comes_with_a_change_is_done_after_it_and_not_if_it_failed() {
    let mut played = Played::new();
    played.say("tell bob the time and list what was sent");
    played.routed(calls_of(vec![asking("send"), planned("list", json!({}), true)]));
    let effects = played.say("yes");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number: 0 }]),
        "{effects:?}"
    );
    let mut failed = played.crashed();
    assert!(
        failed.play_resumed().is_empty(),
        "whether it was sent is for people to find out"
    );
    assert_eq!(failed.last().status, TurnStatus::Failed);
    let problem = failed.last().calls[1].problem.as_ref().unwrap();
    assert_eq!(problem.code, Code::CallCancelled.to_string());

    let effects = played.answered("sent");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number: 1 }]),
        "{effects:?}"
    );
    let effects = played.crashed().play_resumed();
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number: 1 }]),
        "{effects:?}"
    );
    played.call_answered(1, "one message");
    assert_eq!(played.last().status, TurnStatus::Answered);
    assert!(
        played.last().answer.ends_with("one message"),
        "{}",
        played.last().answer
    );
}

#[test]
fn a_change_comes_before_what_is_asked_with_it_though_nobody_is_asked() {
    let mut played = Played::new();
    played.say("send it, list what was sent and count it");
    let send = PlannedCall {
        may_change: true,
        replaces: None,
        ..planned("send", json!({}), false)
    };
    let calls = vec![
        send,
        planned("list", json!({}), true),
        planned("count", json!({}), true),
    ];
    let effects = played.routed(calls_of(calls));
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number: 0 }]),
        "{effects:?}"
    );

    let mut failed = played.crashed();
    let effects = failed.state.call_failed(0, failure(false, false));
    assert!(failed.play(effects).is_empty());
    let ends = ["McpCallFailed", "McpCallFailed", "McpCallFailed", "AnswerReady"];
    assert!(failed.steps().ends_with(&ends), "{:?}", failed.steps());

    assert!(
        played.crashed().play_resumed().is_empty(),
        "it may have been sent"
    );
    for number in 1..=2 {
        played.call_answered(number - 1, "done");
        let effects = played.crashed().play_resumed();
        assert!(
            matches!(effects.as_slice(), [TurnEffect::Call { number: next }] if *next == number),
            "{effects:?}"
        );
    }
}

#[test]
fn a_call_that_needs_approval_is_made_after_a_yes_and_only_once() {
    let mut played = Played::new();
    played.say("tell bob the time");
    let calls = vec![planned("now", json!({}), true), asking("send")];
    assert!(
        played.routed(calls_of(calls)).is_empty(),
        "nothing is called before"
    );
    assert_eq!(played.last().status, TurnStatus::ApprovalNeeded);
    assert!(
        played.last().answer.contains("- s/send\n  - to: bob"),
        "{}",
        played.last().answer
    );
    assert!(played.state.approvals().waits_for_approval(played.last().id, 0));

    let mut denied = played.crashed();
    let effects = denied.say("no");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if denied.tool(*number) == "now"),
        "{effects:?}"
    );
    denied.call_answered(0, "21:30");
    assert!(
        denied.last().answer.contains("s/send was not called"),
        "{}",
        denied.last().answer
    );
    assert_eq!(denied.last().status, TurnStatus::Answered);

    let mut other = played.crashed();
    assert!(matches!(
        other.say("what is new?").as_slice(),
        [TurnEffect::Judge]
    ));

    let mut late = played.crashed();
    late.now_ms = 601_000;
    assert!(late.say("yes").is_empty());
    assert_eq!(
        late.last().status,
        TurnStatus::ApprovalNeeded,
        "it is asked for again"
    );

    let effects = played.say("yes");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if played.tool(*number) == "now"),
        "{effects:?}"
    );
    assert!(!played.state.approvals().waits_for_approval(played.last().id, 0));
    let effects = played.answered("21:30");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if played.tool(*number) == "send"),
        "{effects:?}"
    );
    let mut again = played.crashed();
    let called = again.play_resumed();
    assert!(
        called.is_empty(),
        "what may have been sent is not sent again: {called:?}"
    );
    assert_eq!(again.last().status, TurnStatus::Failed);
    assert!(
        again
            .last()
            .answer
            .contains("Check the data before you ask again"),
        "{}",
        again.last().answer
    );
}

#[test]
fn a_new_message_names_the_calls_that_were_not_approved() {
    let mut played = Played::new();
    played.say("tell bob the time");
    played.routed(calls_of(vec![asking("send")]));
    let mut again = played.crashed();
    for played in [&mut played, &mut again] {
        played.say("what is new?");
        played.routed(ending(TurnStatus::Answered, Vec::new()));
        assert_eq!(
            played.last().answer,
            "The end.\n\n(Note: I did not call s/send, because you did not reply yes.)"
        );
        played.say("thanks");
        played.routed(ending(TurnStatus::Answered, Vec::new()));
        assert_eq!(played.last().answer, "The end.");
    }
}

#[test]
fn what_the_operator_denies_is_never_called() {
    let mut played = Played::new();
    played.say("wipe it");
    let forbidden = PlannedCall {
        approval: Approval::Deny,
        ..planned("wipe", json!({}), true)
    };
    assert!(played.routed(calls_of(vec![forbidden])).is_empty());
    assert_eq!(played.last().status, TurnStatus::Failed);
    let problem = played.last().problem.as_ref().unwrap();
    assert_eq!(problem.code, Code::CallForbidden.to_string());
}

#[test]
fn calls_behind_an_answer_are_listed_within_one_write() {
    let mut played = Played::new();
    played.say("when do we close on Saturdays?");
    let read = |text: &str| ReadCall {
        server: "files".to_owned(),
        tool: "read".to_owned(),
        arguments: json!({"path": "/data/hours.md"}).as_object().unwrap().clone(),
        result: json!({"content": [{"type": "text", "text": text}]}).into(),
        duration_ms: 3,
    };
    let long = "x".repeat(30_000);
    let ending = TurnEnding {
        sources: vec![read("Saturday: until noon"), read(&long), read(&long)],
        confidence: 0.8,
        ..TurnEnding::new(TurnStatus::Answered, "Until noon.".to_owned())
    };
    assert!(played.routed(Response::Ended(Box::new(ending))).is_empty());
    let turn = played.last();
    let is_cut = |call: &ToolCall| call.result.as_ref().unwrap().get("_meta").is_some();
    assert_eq!(
        turn.calls.iter().map(is_cut).collect::<Vec<_>>(),
        [false, false, true]
    );
    let route = turn.route.as_ref().unwrap();
    assert_eq!(
        (route.tool.as_str(), route.confidence, route.by_search),
        ("read", 0.8, true)
    );
    assert_eq!(played.crashed().last(), turn);
}
