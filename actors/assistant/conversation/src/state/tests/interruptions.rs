//! Crashes, failed calls and cancelled turns.

use super::*;

#[test]
fn a_call_that_may_have_had_effects_is_not_made_again_after_a_crash() {
    let mut played = Played::new();
    played.say("send it");
    played.routed(call("send", json!({}), false));
    let mut again = played.crashed();
    let effects = again.state.resume(|_| false);
    assert!(again.play(effects).is_empty(), "nothing is called");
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
fn a_call_that_waited_for_approval_is_made_after_a_crash() {
    let mut played = Played::new();
    played.say("send it");
    played.routed(call("send", json!({}), false));
    let mut again = played.crashed();
    let effects = again.state.resume(|call| call.tool == "send");
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if again.tool(*number) == "send"),
        "{effects:?}"
    );
    again.answered("sent");
    assert_eq!(again.last().status, TurnStatus::Answered);
}

#[test]
fn a_harmless_call_is_made_again_after_a_crash() {
    let mut played = Played::new();
    played.say("look");
    played.routed(call("look", json!({"a": 1}), true));
    let mut again = played.crashed();
    let effects = again.state.resume(|_| false);
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Call { number }] if again.tool(*number) == "look"),
        "{effects:?}"
    );
    again.answered("seen");
    assert_eq!(again.last().status, TurnStatus::Answered);
}

#[test]
fn a_crash_at_any_other_step_goes_on_from_there() {
    let mut played = Played::new();
    played.say("look");
    let effects = played.crashed().state.resume(|_| false);
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Think { may_call: true }]),
        "{effects:?}"
    );

    played.routed(call("look", json!({}), false));
    played.answered("seen");
    let mut cut = played.crashed();
    cut.written.pop();
    let mut cut = cut.crashed();
    let effects = cut.state.resume(|_| false);
    assert!(cut.play(effects).is_empty());
    assert_eq!(
        (cut.last().status, cut.last().answer.as_str()),
        (TurnStatus::Answered, "seen")
    );
}

#[test]
fn a_failed_call_is_made_once_more_only_where_that_is_safe() {
    let attempts = |safe: bool, failure_: CallFailure| {
        let mut played = Played::new();
        played.say("go");
        played.routed(call("go", json!({}), safe));
        let mut calls = 1;
        loop {
            let effects = played.state.call_failed(0, failure_.clone());
            let rest = played.play(effects);
            if rest.is_empty() {
                return (calls, played.last().answer.contains("Check the data before"));
            }
            calls += 1;
        }
    };
    assert_eq!(attempts(false, failure(true, true)), (1, true));
    assert_eq!(attempts(true, failure(true, true)), (2, false));
    assert_eq!(attempts(false, failure(false, true)), (2, false));
    assert_eq!(attempts(true, failure(true, false)), (1, false));
}

#[test]
fn cancelling_says_what_may_have_happened() {
    let mut played = Played::new();
    played.say("go");
    played.routed(call("go", json!({}), false));
    let effects = played.state.cancelled();
    assert_eq!(played.play(effects), [TurnEffect::Abort]);
    assert_eq!(played.last().status, TurnStatus::Cancelled);
    assert!(played.last().answer.contains("may have changed data"));
    assert!(
        played.state.cancelled().is_empty(),
        "there is nothing left to cancel"
    );
}
