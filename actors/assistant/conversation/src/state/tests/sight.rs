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
    fn seen(&mut self, seen: Result<Box<ScreenContext>, Problem>) -> Vec<TurnEffect> {
        let effects = self.state.seen(seen);
        self.play(effects)
    }
}

#[test]
fn a_question_about_the_screen_goes_on_without_seeing_it_and_says_so() {
    let mut played = Played::new();
    played.say("what am I looking at?");
    let effects = played.routed(Response::Look);
    assert!(matches!(effects.as_slice(), [TurnEffect::Look(_)]), "{effects:?}");
    assert_eq!(
        played.crashed().state.resume(|_| false),
        effects,
        "it is looked at again after a crash"
    );
    let problem = Problem::new(Code::ContextUnavailable, "your screen cannot be seen");
    let effects = played.seen(Err(problem));
    assert!(
        matches!(effects.as_slice(), [TurnEffect::Think { may_call: true }]),
        "{effects:?}"
    );
    let mut again = played.crashed();
    assert_eq!(
        again.state.resume(|_| false),
        effects,
        "it is not looked at twice"
    );
    again.routed(ending(TurnStatus::NothingFits, Vec::new()));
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
fn the_screen_that_was_seen_survives_a_crash() {
    let mut played = Played::new();
    played.say("what does the button say?");
    played.routed(Response::Look);
    assert!(!played.state.has_looked());
    let effects = played.seen(Ok(shop()));
    let mut again = played.crashed();
    assert_eq!(again.state.resume(|_| false), effects);
    assert!(again.state.has_looked());
    assert_eq!(again.last().screen, Some(shop()));
}
