//! Edits, regenerations, approvals and kills in random order. The model always proposes the mail that the last request names.

use std::collections::HashMap;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

use super::*;

#[derive(Debug, Clone)]
enum Action {
    Request {
        in_script: bool,
    },
    /// Sends the message of a turn again, or an edited one.
    Replace {
        turn: usize,
        edit: Option<&'static str>,
    },
    Decide {
        is_approved: bool,
        is_message: bool,
    },
    AllowTool,
    /// The next piece of work ends.
    Work,
    Cancel,
    Kill,
    Expire,
}

fn action() -> impl Strategy<Value = Action> {
    let edit = prop::sample::select(vec![None, None, Some("yes"), Some("something else")]);
    prop_oneof![
        3 => any::<bool>().prop_map(|in_script| Action::Request { in_script }),
        4 => (0..3_usize, edit).prop_map(|(turn, edit)| Action::Replace { turn, edit }),
        6 => (prop::bool::weighted(0.8), any::<bool>()).prop_map(|(is_approved, is_message)| Action::Decide { is_approved, is_message }),
        1 => Just(Action::AllowTool),
        16 => Just(Action::Work),
        1 => Just(Action::Cancel),
        3 => Just(Action::Kill),
        1 => Just(Action::Expire),
    ]
}

struct World {
    played: Played,
    /// Thinking and calls that have begun.
    work: Vec<TurnEffect>,
    requests: u64,
    in_script: bool,
    is_tool_allowed: bool,
    /// By the number of a mail: how often the person has agreed to it, and how often the server got it.
    agreed: HashMap<u64, usize>,
    sent: HashMap<u64, usize>,
}

impl World {
    fn begin(&mut self, effects: Vec<TurnEffect>) {
        for effect in effects {
            match effect {
                TurnEffect::Abort => self.work.clear(),
                TurnEffect::Call { number } if self.played.tool(number) == "send" => {
                    let mail = self.played.last().calls[number as usize].arguments["mail"]
                        .as_u64()
                        .unwrap();
                    *self.sent.entry(mail).or_default() += 1;
                    self.work.push(effect);
                }
                effect => self.work.push(effect),
            }
        }
    }

    /// The mail that the running turn's message names, unless the turn has a call for it.
    fn mail(&self) -> Option<PlannedCall> {
        let turn = self.played.last();
        let mail: u64 = turn.question.strip_prefix("mail ")?.parse().ok()?;
        let is_new = turn.calls.iter().all(|call| call.tool != "send");
        is_new.then(|| PlannedCall {
            may_change: true,
            approval: if self.is_tool_allowed {
                Approval::Auto
            } else {
                Approval::Ask
            },
            ..planned("send", json!({ "mail": mail }), false)
        })
    }

    fn work(&mut self) -> Vec<TurnEffect> {
        let mail = self.mail();
        let has_calls = !self.played.last().calls.is_empty();
        match (self.work.remove(0), mail) {
            (TurnEffect::Judge, _) => self.played.thought(Response::Judged(None)),
            (TurnEffect::Call { number }, Some(mail)) if self.played.tool(number) == "run_script" => {
                self.played.script_waits(number, &[mail])
            }
            (TurnEffect::Call { number }, _) => self.played.call_answered(number, "done"),
            (_, Some(_)) if self.in_script && !has_calls => self.played.thought(calls_of(vec![script()])),
            (_, Some(mail)) => self.played.thought(calls_of(vec![mail])),
            (_, None) => self.played.thought(Response::Answered {
                said: "Done.".to_owned(),
            }),
        }
    }

    /// The person sees a request for approval, and agrees to it.
    fn agree(&mut self) {
        let request = self.played.state.approvals().open_request().unwrap();
        if at(self.played.now_ms) <= request.expires_at {
            let mail = request.calls[0].arguments["mail"].as_u64().unwrap();
            *self.agreed.entry(mail).or_default() += 1;
        }
    }

    /// The standing approval covers a request once.
    fn note_allowed(&mut self) {
        for mail in (1..=self.requests).filter(|mail| self.is_tool_allowed && !self.sent.contains_key(mail)) {
            self.agreed.insert(mail, 1);
        }
    }

    fn replace(&mut self, from_end: usize, edit: Option<&str>) -> Vec<TurnEffect> {
        let Some(turn) = self.played.state.turns().rev().nth(from_end).cloned() else {
            return Vec::new();
        };
        let text = edit.unwrap_or(&turn.question);
        // A "yes" in place of a message that made no change is the first approval of the request before it.
        let later = self.played.state.turns().filter(|later| later.id >= turn.id);
        let has_changed = later.flat_map(|turn| &turn.calls).any(|call| call.may_change);
        let before = self.played.state.turns().rfind(|before| before.id < turn.id);
        let request = before.and_then(|turn| turn.approval.as_ref());
        if text == "yes"
            && !has_changed
            && let Some(request) = request
        {
            let mail = request.calls[0].arguments["mail"].as_u64().unwrap();
            *self.agreed.entry(mail).or_default() += 1;
        }
        self.played.say_instead(text, Some(turn.id))
    }

    fn act(&mut self, action: &Action) -> Vec<TurnEffect> {
        let is_idle = self.played.state.running_turn().is_none();
        match *action {
            Action::Request { in_script } if is_idle => {
                self.requests += 1;
                self.in_script = in_script;
                self.played.say(&format!("mail {}", self.requests))
            }
            Action::Replace { turn, edit } if is_idle => self.replace(turn, edit),
            Action::Decide {
                is_approved,
                is_message,
            } if self.played.state.approvals().open_request().is_some() => {
                if is_approved {
                    self.agree();
                }
                if is_message {
                    self.played.say(if is_approved { "yes" } else { "no" })
                } else {
                    self.played.decide(ApprovalChoice::of(is_approved))
                }
            }
            Action::Work if !self.work.is_empty() => self.work(),
            Action::Cancel => {
                let effects = self.played.state.cancelled();
                self.played.play(effects)
            }
            Action::Kill => {
                self.work.clear();
                self.played = self.played.crashed().with_model();
                self.played.play_resumed()
            }
            Action::AllowTool => {
                self.is_tool_allowed = true;
                Vec::new()
            }
            Action::Expire => {
                self.played.now_ms += 601_000;
                Vec::new()
            }
            _ => Vec::new(),
        }
    }
}

proptest! {
    #![proptest_config(Config { cases: 300, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn no_approved_change_is_made_twice_and_none_is_hidden(actions in prop::collection::vec(action(), 1..80)) {
        let mut world = World {
            played: Played::new().with_model(),
            work: Vec::new(),
            requests: 0,
            in_script: false,
            is_tool_allowed: false,
            agreed: HashMap::new(),
            sent: HashMap::new(),
        };
        for action in &actions {
            world.note_allowed();
            let effects = world.act(action);
            world.begin(effects);
            let live = &world.played.state;
            let stored = world.played.crashed().state;
            prop_assert!(live.turns().eq(stored.turns()));
            prop_assert_eq!(live.running_turn().is_some(), !world.work.is_empty(), "a running turn has work");
            for (mail, sent) in &world.sent {
                prop_assert!(Some(sent) <= world.agreed.get(mail), "mail {} was sent {} times", mail, sent);
                let calls = stored.turns().flat_map(|turn| &turn.calls);
                let shown = calls.filter(|call| call.may_change && call.arguments["mail"] == *mail).count();
                prop_assert_eq!(shown, *sent, "calls in the chat for mail {}", mail);
            }
        }
    }
}
