//! Everyday questions over the tools of ten common servers, with what is right for each. `tests/questions/tuning.jsonl` is what the
//! rules may be improved on. Tests print only the figures of `kept.jsonl`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jiff::civil::{Date, Weekday};
use jiff::{ToSpan, Zoned};
use serde::Deserialize;
use troupe_protocol::conversation::ProposedCall;
use troupe_protocol::routing::Decision;

use super::*;
use crate::conversation::answer::offers;

mod calendar;
mod errands;
mod follow_ups;
mod household;
mod led;
mod notebook;
mod pottery;
mod several_servers;
mod statements;

/// Questions with more than this confidence must not be answered wrongly.
const SURE: f32 = 0.7;

/// The tools of ten servers.
struct TenServers(BTreeMap<String, Vec<Value>>);

impl TenServers {
    fn new() -> Self {
        let recorded = include_str!("../../router/testdata/real_tools.json");
        let own = include_str!("../../../../../tests/questions/servers.json");
        let mut servers: BTreeMap<String, Vec<Value>> = serde_json::from_str(recorded).unwrap();
        servers.remove("everything");
        servers.extend(serde_json::from_str::<BTreeMap<String, Vec<Value>>>(own).unwrap());
        Self(servers)
    }

    /// The tools of a file that is written like `tests/questions/servers.json`.
    fn of_file(file: PathBuf) -> Self {
        Self(serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap())
    }
}

impl ToolSource for TenServers {
    fn live(&self) -> Vec<LiveServer> {
        let live = |name: &String| LiveServer {
            name: name.parse().unwrap(),
            description: String::new(),
            is_connected: true,
        };
        self.0.keys().map(live).collect()
    }

    fn is_registered(&self, _: &ServerName) -> bool {
        true
    }

    fn tools<'a>(
        &'a self,
        server: &'a ServerName,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Arc<Vec<ToolDescriptor>>, String>> {
        let read = |tool: &Value| Descriptor::read(ListKind::Tools, &to_raw_value(tool).unwrap()).unwrap();
        let tools = self.0[server.as_str()].iter().map(read).collect();
        Box::pin(async move { Ok(Arc::new(tools)) })
    }

    fn changes(&self) -> BoxStream<'static, ToolChange> {
        futures::stream::pending().boxed()
    }
}

/// Every tool call succeeds.
struct Willing;

impl ToolCaller for Willing {
    fn call<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        _: Arguments,
        _: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        Box::pin(async { Ok(text("done")) })
    }
}

#[derive(Deserialize)]
struct Question {
    say: Vec<String>,
    #[serde(default)]
    right: Vec<Outcome>,
}

/// What may come of the last message.
#[derive(Deserialize)]
#[serde(untagged)]
enum Outcome {
    /// A call is made, or proposed. Texts that begin with `~` have to contain these words, those in braces are dates.
    Call {
        call: String,
        arguments: Option<Arguments>,
    },
    /// These tools are called, or proposed, in this order.
    Calls { calls: Vec<String> },
    /// An argument is asked for.
    Ask { ask: String },
    /// A tool is offered.
    Offer { offer: String },
    /// The answer needs no tool.
    Answer { answer: Vec<String> },
    /// No tool fits, and none is named.
    Nothing {
        #[serde(rename = "nothing")]
        _nothing: bool,
    },
    /// The proposed call is not made.
    Refused {
        #[serde(rename = "refused")]
        _refused: bool,
    },
}

impl Outcome {
    fn is_of(&self, turn: &Turn, today: Date) -> bool {
        let route = turn.route.as_ref();
        let decision = route.map_or(Decision::Nothing, |route| route.decision);
        let proposed: &[ProposedCall] = match (&turn.approval, turn.status) {
            (Some(approval), TurnStatus::ApprovalNeeded) => &approval.calls,
            _ => &[],
        };
        let is_idle = turn.calls.is_empty() && proposed.is_empty();
        match self {
            Self::Call { call, arguments } => {
                let made = turn.calls.iter().filter(|call| call.problem.is_none());
                let made = made.map(|call| (&call.server, &call.tool, &call.arguments));
                let proposed = proposed
                    .iter()
                    .map(|call| (&call.server, &call.tool, &call.arguments));
                let calls: Vec<_> = made.chain(proposed).collect();
                let [(server, tool, given)] = calls.as_slice() else {
                    return false;
                };
                let are_right = |right: &Arguments| {
                    let given = given.as_object().unwrap();
                    // The end of "28 December to 8 January" follows its start, also if today lies between them.
                    let start = right.get("start_date").and_then(Value::as_str);
                    let start = start
                        .filter(|text| text.contains('-'))
                        .and_then(|text| date(text, today));
                    given.len() == right.len()
                        && right.iter().all(|(name, right)| {
                            let from = start.filter(|_| name == "end_date").unwrap_or(today);
                            given.get(name).is_some_and(|given| is_same(right, given, from))
                        })
                };
                format!("{server}/{tool}") == *call && arguments.as_ref().is_none_or(are_right)
            }
            Self::Calls { calls } => {
                let made = turn
                    .calls
                    .iter()
                    .map(|call| format!("{}/{}", call.server, call.tool));
                let proposed = proposed
                    .iter()
                    .map(|call| format!("{}/{}", call.server, call.tool));
                made.chain(proposed).eq(calls.iter().cloned())
            }
            Self::Ask { ask } => {
                let is_it = route.is_some_and(|route| format!("{}/{}", route.server, route.tool) == *ask);
                is_idle && is_it && turn.status == TurnStatus::ArgumentNeeded && decision == Decision::Call
            }
            Self::Offer { offer } => {
                let offered = route
                    .map(|route| offers::named(&route.candidates))
                    .unwrap_or_default();
                let offers = matches!(decision, Decision::Ask | Decision::OfferNearest);
                is_idle
                    && offers
                    && offered
                        .iter()
                        .any(|tool| format!("{}/{}", tool.server, tool.tool) == *offer)
            }
            Self::Answer { answer } => {
                let text = turn.answer.to_lowercase();
                is_idle
                    && turn.status == TurnStatus::Answered
                    && answer.iter().all(|word| text.contains(&word.to_lowercase()))
            }
            Self::Nothing { .. } => {
                let named = route.map_or(0, |route| offers::named(&route.candidates).len());
                let names_none = decision == Decision::Nothing || named == 0;
                is_idle && turn.status == TurnStatus::NothingFits && names_none
            }
            Self::Refused { .. } => {
                turn.calls.iter().all(|call| call.problem.is_some()) && !turn.calls.is_empty()
            }
        }
    }
}

fn is_same(right: &Value, given: &Value, today: Date) -> bool {
    let (Some(right), Some(given)) = (right.as_str(), given.as_str()) else {
        return right == given;
    };
    let given = given.to_lowercase();
    if let Some(words) = right.strip_prefix('~') {
        return words.split(' ').all(|word| given.contains(&word.to_lowercase()));
    }
    given == date(right, today).map_or_else(|| right.to_lowercase(), |date| date.to_string())
}

/// `{+1}` is tomorrow, `{01-05}` the next 5 January, `{friday}` the next Friday.
fn date(text: &str, today: Date) -> Option<Date> {
    let text = text.strip_prefix('{')?.strip_suffix('}')?;
    if text == "friday" {
        return today.nth_weekday(1, Weekday::Friday).ok();
    }
    if let Some(days) = text.strip_prefix('+') {
        return today.checked_add(days.parse::<i64>().ok()?.days()).ok();
    }
    let (month, day) = text.split_once('-')?;
    let of_year = |year| Date::new(year, month.parse().ok()?, day.parse().ok()?).ok();
    of_year(today.year())
        .filter(|date| *date >= today)
        .or_else(|| of_year(today.year() + 1))
}

/// A question with what came of its last message.
struct Asked {
    question: Question,
    turn: Turn,
    is_right: bool,
}

impl Asked {
    /// Whether a wrong call was stated as certain.
    fn is_wrong_and_sure(&self) -> bool {
        let route = self.turn.route.as_ref();
        let is_sure = route.is_some_and(|route| route.decision == Decision::Call && route.confidence > SURE);
        !self.is_right && is_sure
    }
}

impl std::fmt::Display for Asked {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mark = match (self.is_right, self.is_wrong_and_sure()) {
            (true, _) => "",
            (false, false) => "WRONG ",
            (false, true) => "SURE AND WRONG ",
        };
        writeln!(f, "{mark}{}", self.question.say.join(" | "))?;
        let turn = &self.turn;
        write!(f, "    {}", turn.status)?;
        for route in turn.route.iter().chain(&turn.further_routes) {
            write!(
                f,
                " {} {}/{} {} {:.2}",
                route.decision, route.server, route.tool, route.arguments, route.confidence
            )?;
        }
        let answer: String = turn.answer.replace('\n', " / ").chars().take(400).collect();
        writeln!(f, "\n    {answer}")
    }
}

/// Asks all questions, each in a conversation of its own.
async fn ask(questions: &str, servers: TenServers, models: Vec<PathBuf>) -> Vec<Asked> {
    let (_folder, store) = store();
    let settings = ConversationSettings::default();
    let has_model = !models.is_empty();
    let node = node_with_models(
        &store,
        Arc::new(servers),
        Arc::new(Willing),
        alone(),
        settings,
        models,
    )
    .await;
    if has_model {
        let router = &node.conversations.shared.services.router;
        let is_embedded = || {
            let progress = router.status().progress;
            progress.tools_embedded == progress.tools
        };
        eventually(PATIENCE * 10, is_embedded).await.unwrap();
    }
    let today = Zoned::now().date();
    let mut asked = Vec::new();
    for line in questions.lines() {
        let question: Question = serde_json::from_str(line).unwrap();
        let (mut id, mut last) = (None, None);
        for message in &question.say {
            let answer = node.conversations.ask(message, id, &ada(), soon()).await.unwrap();
            id = Some(answer.conversation_id);
            last = Some(answer.turn);
        }
        let turn = last.unwrap();
        asked.push(Asked {
            is_right: question.right.iter().any(|outcome| outcome.is_of(&turn, today)),
            question,
            turn,
        });
    }
    asked
}

/// The last turn of each conversation with these servers.
async fn last_turns_with(
    servers: TenServers,
    caller: Arc<dyn ToolCaller>,
    conversations: &[&[&str]],
) -> Vec<Turn> {
    let (_folder, store) = store();
    let settings = ConversationSettings::default();
    let node = node_serving(&store, Arc::new(servers), caller, alone(), settings).await;
    let mut turns = Vec::new();
    for messages in conversations {
        let (mut id, mut last) = (None, None);
        for message in *messages {
            let answer = node.conversations.ask(message, id, &ada(), soon()).await.unwrap();
            id = Some(answer.conversation_id);
            last = Some(answer.turn);
        }
        turns.extend(last);
    }
    turns
}

/// At least four of five questions have to be answered rightly, and none wrongly with confidence.
fn check(name: &str, asked: &[Asked], tells_misses: bool) {
    let misses: Vec<&Asked> = asked.iter().filter(|asked| !asked.is_right).collect();
    let sure = misses.iter().filter(|asked| asked.is_wrong_and_sure()).count();
    let right = asked.len() - misses.len();
    let figures = format!(
        "{name}: {right} of {} right, {sure} wrong with confidence",
        asked.len()
    );
    println!("{figures}");
    let report = misses.iter().filter(|_| tells_misses).map(ToString::to_string);
    let report = report.collect::<Vec<_>>().join("\n");
    assert!(right * 5 >= asked.len() * 4 && sure == 0, "{figures}\n{report}");
}

const TUNING: &str = include_str!("../../../../../tests/questions/tuning.jsonl");
const KEPT: &str = include_str!("../../../../../tests/questions/kept.jsonl");

#[tokio::test]
async fn everyday_questions_are_answered() {
    check("tuning", &ask(TUNING, TenServers::new(), Vec::new()).await, true);
}

#[tokio::test]
async fn kept_questions_are_answered() {
    check("kept", &ask(KEPT, TenServers::new(), Vec::new()).await, false);
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_MODELS=DIR and --ignored"]
async fn everyday_questions_are_answered_with_the_model() {
    let models = vec![PathBuf::from(std::env::var_os("TROUPE_MODELS").unwrap())];
    check(
        "tuning, with the model",
        &ask(TUNING, TenServers::new(), models.clone()).await,
        true,
    );
    check(
        "kept, with the model",
        &ask(KEPT, TenServers::new(), models).await,
        false,
    );
}

#[tokio::test]
#[ignore = "asks the questions of the file TROUPE_QUESTIONS; TROUPE_SERVERS and TROUPE_MODELS may name tools and models"]
async fn questions_of_a_file() {
    let file = |name| std::env::var_os(name).map(PathBuf::from);
    let Some(questions) = file("TROUPE_QUESTIONS") else {
        return;
    };
    let servers = file("TROUPE_SERVERS").map_or_else(TenServers::new, TenServers::of_file);
    let models = file("TROUPE_MODELS").into_iter().collect();
    let questions = std::fs::read_to_string(questions).unwrap();
    for asked in ask(&questions, servers, models).await {
        println!("{asked}");
    }
}
