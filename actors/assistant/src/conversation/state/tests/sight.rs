//! Questions about the screen.

use troupe_protocol::screen::ScreenContext;

use super::*;

/// A page with one button, as a source reports it.
fn shop() -> Box<ScreenContext> {
    let button =
        json!({"id": 0, "role": "button", "name": "Send order", "actionable": true, "visible": true});
    let context = json!({"source": "cdp", "seq": 4, "captured_at": at(900), "latency_measured_ms": 3, "title": "Shop",
        "tree": [button], "summary_text": "button “Send order”"});
    serde_json::from_value(context).unwrap()
}

impl Played {
    fn seen(&mut self, seen: Result<Box<ScreenContext>, Problem>) -> Vec<Effect> {
        let effects = self.state.seen(seen, at(1_000));
        self.play(effects)
    }
}

#[test]
fn a_question_about_the_screen_goes_on_without_seeing_it_and_says_so() {
    let mut played = Played::new();
    let effects = played.say("what am I looking at?");
    assert!(matches!(effects.as_slice(), [Effect::Look(_)]), "{effects:?}");
    assert_eq!(
        played.crashed().state.resume(|_| false),
        effects,
        "it is looked at again after a crash"
    );
    let problem = Problem::new(Code::ContextUnavailable, "your screen cannot be seen");
    let effects = played.seen(Err(problem));
    assert!(
        matches!(effects.as_slice(), [Effect::Route { .. }]),
        "{effects:?}"
    );
    let mut again = played.crashed();
    assert_eq!(
        again.state.resume(|_| false),
        effects,
        "it is not looked at twice"
    );
    again.routed(Routed::NoCall {
        route: None,
        decision: Decision::Nothing,
        offered: Vec::new(),
    });
    assert_eq!(
        again.steps(),
        [
            "UserQueryReceived",
            "GlazyrContextRequested",
            "ContextFailed",
            "AnswerReady"
        ]
    );
    assert!(
        again.last().answer.contains("your screen cannot be seen"),
        "{}",
        again.last().answer
    );
}

#[test]
fn what_the_screen_answers_needs_no_tool() {
    let mut played = Played::new();
    played.say("what does the button at the bottom of the page say?");
    assert!(played.seen(Ok(shop())).is_empty());
    let last = played.last();
    assert_eq!(
        (last.status, last.answer.as_str()),
        (
            TurnStatus::Answered,
            "The button at the bottom says “Send order”.\n\n(Screen capture 4 from cdp, 0.1 s old.)"
        )
    );
    assert_eq!(last.screen, Some(shop()));
    assert_eq!(
        played.steps(),
        [
            "UserQueryReceived",
            "GlazyrContextRequested",
            "ContextReady",
            "AnswerReady"
        ]
    );
    // The node dies before the answer is written: the next one has it from what was seen, and does not look again.
    played.written.pop();
    let mut again = played.crashed();
    let effects = again.state.resume(|_| false);
    assert!(again.play(effects).is_empty());
    assert_eq!(again.last().answer, played.last().answer);
}

#[test]
fn rules_look_at_the_screen_when_the_model_fails() {
    let mut played = Played::new().with_model();
    assert_eq!(
        played.say("what is on my screen?"),
        [Effect::Think { may_call: true }]
    );
    let effects = played.thought(Thought::Failed {
        said: String::new(),
        note: "it did not answer".to_owned(),
    });
    assert!(matches!(effects.as_slice(), [Effect::Look(_)]), "{effects:?}");
    played.seen(Ok(shop()));
    assert!(
        played.last().answer.starts_with("You are looking at “Shop”."),
        "{}",
        played.last().answer
    );
}
