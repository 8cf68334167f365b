//! From what happens in conversations to what came of calls. Pure.
//!
//! A call succeeds or fails by its answer. It was not what was meant when the person says so, or puts the same question
//! again and another tool is called for it.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::error::Code;
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::ConversationId;

use troupe_words::analysis;

/// Conversations that are followed; beyond, all are forgotten: a correction comes soon or never.
const CONVERSATIONS_MAX: usize = 2_000;
/// Two questions are the same when they share this much of their words.
const SAME_WORDS_SHARE: f32 = 0.6;

/// How people begin when they did not get what they meant …
static SAYS_WRONG: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let openings = [
        "no|nope|wrong|nein|falsch",
        "(?:that|this|it)(?:['’]s| is| was) (?:wrong|not)",
        "not (?:that|this|what)",
        "i meant",
    ];
    Regex::new(&format!(r"(?i)^\W*(?:{})\b", openings.join("|"))).ok()
});

/// … and when it only sounds so.
static SOUNDS_WRONG: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?i)^\W*no\W+(?:problem|worries|thanks|thank|need|more)\b").ok());

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ToolName {
    pub server: String,
    pub tool: String,
}

/// What came of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallOutcome {
    Succeeded,
    /// The call failed, or the tool answered with an error.
    Failed,
    /// The person wanted something else.
    Corrected,
}

/// A call, and what was asked with it.
type ObservedCall = (ToolName, String);

/// What is known of a conversation.
#[derive(Debug, Default)]
struct ConversationCalls {
    question: String,
    /// Whether a tool was chosen for the question. Other calls only read what its answer says.
    has_route: bool,
    /// The calls of the running turn; nothing for a refused one.
    calls: Vec<Option<ObservedCall>>,
    /// Those that were answered.
    answered: Vec<ObservedCall>,
    /// The only call that answered the previous question: of several, it is unknown which one was wrong.
    before: Option<ObservedCall>,
}

#[derive(Debug, Default)]
pub struct OutcomeTracker {
    talks: HashMap<ConversationId, ConversationCalls>,
}

impl OutcomeTracker {
    /// What an event says of tools.
    pub fn see(&mut self, event: &FlowEvent) -> Vec<(ToolName, CallOutcome)> {
        if self.talks.len() >= CONVERSATIONS_MAX && !self.talks.contains_key(&event.conversation_id) {
            self.talks.clear();
        }
        let talk = self.talks.entry(event.conversation_id).or_default();
        let outcome = match &event.step {
            FlowStep::UserQueryReceived { text, .. } => talk.asked(text),
            FlowStep::RouteChosen { route } => {
                talk.has_route |= !route.by_search;
                None
            }
            FlowStep::McpCallStarted {
                server,
                tool,
                question,
                ..
            } => {
                let tool = ToolName {
                    server: server.clone(),
                    tool: tool.clone(),
                };
                talk.called(tool, question.as_deref())
            }
            FlowStep::McpResponseReady { call, result, .. } => {
                let has_failed = result.get("isError").and_then(Value::as_bool) == Some(true);
                talk.ended(*call, has_failed)
            }
            // It was never made, or its arguments were wrong.
            FlowStep::McpCallFailed { problem, .. }
                if [Code::CallCancelled, Code::ArgumentsInvalid]
                    .iter()
                    .any(|code| problem.code == code.to_string()) =>
            {
                None
            }
            FlowStep::McpCallFailed { call, .. } => talk.ended(*call, true),
            FlowStep::McpCallRefused { .. } => {
                talk.calls.push(None);
                None
            }
            FlowStep::AnswerReady { status, text, .. } => {
                let asks = matches!(status, TurnStatus::ApprovalNeeded | TurnStatus::ArgumentNeeded)
                    || text.trim_end().ends_with('?');
                if asks || !talk.has_route {
                    // A "no" is the answer to that, and says nothing of a tool.
                    talk.answered.clear();
                }
                None
            }
            _ => None,
        };
        outcome.into_iter().collect()
    }
}

impl ConversationCalls {
    fn asked(&mut self, question: &str) -> Option<(ToolName, CallOutcome)> {
        question.clone_into(&mut self.question);
        self.has_route = false;
        self.calls.clear();
        let answered = std::mem::take(&mut self.answered);
        self.before = <[ObservedCall; 1]>::try_from(answered).ok().map(|[only]| only);
        let corrected = says_wrong(question).then(|| self.before.take()).flatten();
        corrected.map(|(tool, _)| (tool, CallOutcome::Corrected))
    }

    fn called(&mut self, tool: ToolName, part: Option<&str>) -> Option<(ToolName, CallOutcome)> {
        let question = part.unwrap_or(&self.question).to_owned();
        let before = self.before.take();
        let corrected =
            before.filter(|(before, asked)| *before != tool && is_same_question(asked, &question));
        self.calls.push(Some((tool, question)));
        corrected.map(|(tool, _)| (tool, CallOutcome::Corrected))
    }

    /// `call` is counted from 0.
    fn ended(&mut self, call: u32, has_failed: bool) -> Option<(ToolName, CallOutcome)> {
        // Of a turn that began on another node not all calls are known.
        let call = self.calls.get(call as usize)?.clone()?;
        let tool = call.0.clone();
        if has_failed {
            return Some((tool, CallOutcome::Failed));
        }
        self.answered.push(call);
        Some((tool, CallOutcome::Succeeded))
    }
}

fn says_wrong(text: &str) -> bool {
    let fits = |pattern: &Option<Regex>| pattern.as_ref().is_some_and(|pattern| pattern.is_match(text));
    fits(&SAYS_WRONG) && !fits(&SOUNDS_WRONG)
}

fn is_same_question(before: &str, now: &str) -> bool {
    let terms = |text: &str| -> HashSet<String> { analysis::index_terms(text).into_iter().collect() };
    let before = terms(before);
    let now = terms(now);
    let all = before.union(&now).count();
    all > 0 && before.intersection(&now).count() as f32 >= SAME_WORDS_SHARE * all as f32
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;
    use troupe_protocol::conversation::ProposedCall;
    use troupe_protocol::error::Problem;
    use troupe_protocol::time::Timestamp;

    use super::*;

    struct Conversation(OutcomeTracker, FlowEvent);

    impl Conversation {
        fn new() -> Self {
            let event = json!({
                "correlation_id": "0af7651916cd43dd8448eb211c80319c", "conversation_id": ulid::Ulid::generate(), "turn_id": ulid::Ulid::generate(),
                "at": Timestamp::from_unix_ms(0), "event": "UserQueryReceived", "text": ""
            });
            Self(OutcomeTracker::default(), serde_json::from_value(event).unwrap())
        }

        fn step(&mut self, step: FlowStep) -> Vec<(String, CallOutcome)> {
            self.1.step = step;
            let seen = self.0.see(&self.1);
            seen.into_iter()
                .map(|(tool, outcome)| (tool.tool, outcome))
                .collect()
        }

        /// Asks, has a tool called, and is answered.
        fn ask(&mut self, text: &str, tool: &str, result: Value) -> Vec<(String, CallOutcome)> {
            let text = text.to_owned();
            let mut seen = self.step(FlowStep::UserQueryReceived {
                text,
                replaces: None,
                client: None,
            });
            seen.extend(self.step(FlowStep::McpCallStarted {
                server: "s".to_owned(),
                tool: tool.to_owned(),
                arguments: json!({}),
                safe_to_repeat: true,
                question: None,
                in_turn: false,
                may_change: None,
                in_script: false,
            }));
            seen.extend(self.step(FlowStep::McpResponseReady {
                call: 0,
                result,
                duration_ms: 1,
                files: Vec::new(),
                table: None,
            }));
            seen
        }
    }

    fn outcome_of(tool: &str, outcome: CallOutcome) -> (String, CallOutcome) {
        (tool.to_owned(), outcome)
    }

    #[test]
    fn an_answer_is_a_success_and_an_error_none() {
        let mut talk = Conversation::new();
        assert_eq!(
            talk.ask("a", "x", json!({"content": []})),
            [outcome_of("x", CallOutcome::Succeeded)]
        );
        assert_eq!(
            talk.ask("b", "x", json!({"isError": true})),
            [outcome_of("x", CallOutcome::Failed)]
        );
    }

    #[test]
    fn who_says_that_it_was_wrong_corrects_the_last_tool_once() {
        let mut talk = Conversation::new();
        talk.ask("the weather in Paris", "weather_texas", json!({}));
        let seen = talk.ask("No, I meant Paris in France", "weather", json!({}));
        assert_eq!(
            seen,
            [
                outcome_of("weather_texas", CallOutcome::Corrected),
                outcome_of("weather", CallOutcome::Succeeded)
            ]
        );
        assert_eq!(
            talk.ask("thanks", "x", json!({})),
            [outcome_of("x", CallOutcome::Succeeded)]
        );
        for text in [
            "no problem, and tomorrow?",
            "Nothing else",
            "notes of today",
            "No thanks",
        ] {
            assert!(!says_wrong(text), "{text}");
        }
        for text in [
            "that's not it",
            "Wrong.",
            "not what I asked",
            "no",
            "… no, the other one",
        ] {
            assert!(says_wrong(text), "{text}");
        }
    }

    #[test]
    fn the_same_question_with_another_tool_is_a_correction() {
        let mut talk = Conversation::new();
        talk.ask("list the open issues of the project", "list_projects", json!({}));
        let seen = talk.ask("list open issues of project acme", "list_issues", json!({}));
        assert_eq!(seen[0], outcome_of("list_projects", CallOutcome::Corrected));
        let seen = talk.ask("what time is it in Tokyo", "time", json!({}));
        assert_eq!(
            seen,
            [outcome_of("time", CallOutcome::Succeeded)],
            "another question"
        );
    }

    #[test]
    fn a_refused_call_counts_for_nobody_and_has_its_number() {
        let mut talk = Conversation::new();
        let text = "tidy up".to_owned();
        talk.step(FlowStep::UserQueryReceived {
            text,
            replaces: None,
            client: None,
        });
        talk.step(FlowStep::McpCallRefused {
            call: Box::new(ProposedCall {
                server: "s".to_owned(),
                tool: "wipe".to_owned(),
                ..ProposedCall::default()
            }),
            problem: Problem::new(Code::CallForbidden, "no"),
        });
        for tool in ["list", "sort"] {
            talk.step(FlowStep::McpCallStarted {
                server: "s".to_owned(),
                tool: tool.to_owned(),
                arguments: json!({}),
                safe_to_repeat: true,
                question: None,
                in_turn: false,
                may_change: None,
                in_script: false,
            });
        }
        let answered = talk.step(FlowStep::McpResponseReady {
            call: 1,
            result: json!({}),
            duration_ms: 1,
            files: Vec::new(),
            table: None,
        });
        assert_eq!(answered, [outcome_of("list", CallOutcome::Succeeded)]);
    }

    #[test]
    fn who_says_no_to_what_was_asked_corrects_nothing() {
        for (status, answer) in [
            (TurnStatus::ApprovalNeeded, "Shall I? Answer yes or no."),
            (TurnStatus::Answered, "It rains. Shall I tell Bob?"),
        ] {
            let mut talk = Conversation::new();
            talk.ask("tell bob the weather", "weather", json!({}));
            talk.step(FlowStep::AnswerReady {
                status,
                text: answer.to_owned(),
                missing: Vec::new(),
                problem: None,
                offers: Vec::new(),
            });
            let text = "No.".to_owned();
            assert_eq!(
                talk.step(FlowStep::UserQueryReceived {
                    text,
                    replaces: None,
                    client: None
                }),
                []
            );
        }
    }

    #[test]
    fn of_several_calls_for_one_question_none_is_corrected() {
        let mut talk = Conversation::new();
        talk.ask("compare the weather of Rome and Oslo", "rome", json!({}));
        let started = talk.step(FlowStep::McpCallStarted {
            server: "s".to_owned(),
            tool: "oslo".to_owned(),
            arguments: json!({}),
            safe_to_repeat: true,
            question: None,
            in_turn: false,
            may_change: None,
            in_script: false,
        });
        assert_eq!(started, []);
        let answered = talk.step(FlowStep::McpResponseReady {
            call: 1,
            result: json!({}),
            duration_ms: 1,
            files: Vec::new(),
            table: None,
        });
        assert_eq!(answered, [outcome_of("oslo", CallOutcome::Succeeded)]);
        let text = "no, that is wrong".to_owned();
        assert_eq!(
            talk.step(FlowStep::UserQueryReceived {
                text,
                replaces: None,
                client: None
            }),
            []
        );
    }
}
