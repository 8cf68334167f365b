//! `troupe bench arguments`: how often a planner fills what a question means, on questions to real tools.
//!
//! Reading the file and printing belong to the caller; here is what is measured and how. A right answer is the whole
//! object, value for value, or, where a required argument is not in the question, asking for it. A required argument that
//! is filled wrongly is worse than one that is asked for: nobody sees the mistake before the call.
//!
//! Half of `tests/arguments/pairs.jsonl` is kept for the final measurement: its misses are counted and never printed,
//! so that nobody tunes for them.

use std::time::{Duration, Instant};

use jiff::{Timestamp, ZonedDateTime, tz::TimeZone};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Arguments, Plan, PlanContext, PlanRequest, Planner, schema};
use troupe_router::bench::figures::TimeFigures;
use troupe_tools::document::{ToolDocument, ToolHints};

/// The moment at which all questions are asked, a Sunday: 2026-11-22, 12:30 UTC.
const NOW: Timestamp = Timestamp::constant(1_795_350_600, 0);

/// A line of the file: a tool and questions to it.
#[derive(Debug, Clone, Deserialize)]
pub struct ToolLine {
    /// What its questions are for.
    pub set: PairSet,
    pub server: String,
    pub tool: String,
    pub description: String,
    /// The schema of its arguments.
    #[serde(rename = "inputSchema")]
    pub input_schema: Value,
    pub questions: Vec<PairLine>,
}

/// What questions are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PairSet {
    /// Planners may be improved on them.
    Tuning,
    /// Only ever counted.
    Kept,
}

/// A question and its right answer.
#[derive(Debug, Clone, Deserialize)]
pub struct PairLine {
    pub question: String,
    /// The right arguments; absent where some are missing.
    #[serde(default)]
    pub arguments: Option<Arguments>,
    /// Others that are as good.
    #[serde(default)]
    pub also: Vec<Arguments>,
    /// The required arguments that the question does not tell.
    #[serde(default)]
    pub missing: Vec<String>,
}

#[derive(Debug, Clone, Serialize)]
pub struct ArgumentsReport {
    /// On the questions that planners were improved on.
    pub tuning: ArgumentsFigures,
    /// On those that were only ever counted.
    pub kept: ArgumentsFigures,
    /// A question from its text to its arguments.
    pub time: TimeFigures,
    /// Questions that another planner answered, as this one failed.
    pub fallbacks: usize,
    /// What was not right.
    pub misses: Vec<Miss>,
}

/// How the questions of one set came out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct ArgumentsFigures {
    pub questions: usize,
    pub right: usize,
    /// All was there, but it was asked for more, or the tool was not called.
    pub asked: usize,
    /// The required arguments are right, others not.
    pub wrong_optional: usize,
    /// A required argument is wrong: filled with something else, or with anything where the question tells nothing.
    pub guessed: usize,
    /// The share that is right.
    pub exact: f64,
    /// The same with each wrong guess taken off: 1 is best, −1 worst.
    pub score: f64,
}

/// A question that was not answered rightly.
#[derive(Debug, Clone, Serialize)]
pub struct Miss {
    pub set: PairSet,
    pub tool: String,
    pub question: String,
    /// How it came out.
    pub outcome: Outcome,
    pub wanted: String,
    pub found: String,
}

/// How a question came out; see [`ArgumentsFigures`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Right,
    /// Asked for what was there.
    Asked,
    /// Optional arguments are wrong.
    WrongOptional,
    /// A required argument is wrong.
    Guessed,
}

/// Puts every question to the planner, each with so much time.
pub async fn run(lines: &[ToolLine], planner: &dyn Planner, within: Duration) -> ArgumentsReport {
    let now = ZonedDateTime::new(NOW, TimeZone::UTC);
    let context = PlanContext::default();
    let mut times = Vec::new();
    let mut outcomes = Vec::new();
    let mut misses = Vec::new();
    let mut fallbacks = 0;
    for line in lines {
        let tool = document(line);
        for pair in &line.questions {
            let request = PlanRequest {
                question: &pair.question,
                tool: &tool,
                context: &context,
                now: &now,
                within,
            };
            let began = Instant::now();
            let plan = planner.fill(request).await;
            times.push(began.elapsed());
            fallbacks += usize::from(has_note(&plan));
            let outcome = judge(pair, &plan, &line.input_schema);
            outcomes.push((line.set, outcome));
            if outcome != Outcome::Right {
                misses.push(miss(line, pair, outcome, &plan));
            }
        }
    }
    ArgumentsReport {
        tuning: figures(&outcomes, PairSet::Tuning),
        kept: figures(&outcomes, PairSet::Kept),
        time: TimeFigures::of(times),
        fallbacks,
        misses,
    }
}

fn document(line: &ToolLine) -> ToolDocument {
    ToolDocument {
        server: line.server.as_str().into(),
        name: line.tool.clone(),
        title: None,
        description: line.description.clone(),
        input_schema: line.input_schema.clone().into(),
        hints: ToolHints::default(),
    }
}

fn judge(pair: &PairLine, plan: &Plan, input_schema: &Value) -> Outcome {
    let found = match plan {
        Plan::Missing { names, .. } => {
            let asks_for_these = !names.is_empty()
                && names.len() == pair.missing.len()
                && names.iter().all(|name| pair.missing.contains(name));
            return if asks_for_these {
                Outcome::Right
            } else {
                Outcome::Asked
            };
        }
        Plan::Refused { .. } => return Outcome::Asked,
        Plan::Filled(filled) => &filled.arguments,
    };
    let right: Vec<&Arguments> = pair.arguments.iter().chain(&pair.also).collect();
    if right.iter().any(|right| are_equal(right, found)) {
        return Outcome::Right;
    }
    let required: Vec<&str> = schema::parameters(input_schema)
        .iter()
        .filter(|parameter| parameter.required)
        .map(|parameter| parameter.name)
        .collect();
    let has_required = |right: &&Arguments| {
        required
            .iter()
            .all(|name| match (right.get(*name), found.get(*name)) {
                (Some(right), Some(found)) => is_same(right, found),
                _ => false,
            })
    };
    if right.iter().any(has_required) {
        Outcome::WrongOptional
    } else {
        Outcome::Guessed
    }
}

fn are_equal(a: &Arguments, b: &Arguments) -> bool {
    a.len() == b.len()
        && a.iter()
            .all(|(name, value)| b.get(name).is_some_and(|other| is_same(value, other)))
}

/// Whether two values are the same; 5 and 5.0 are.
fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::Array(a), Value::Array(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b))
        }
        (Value::Object(a), Value::Object(b)) => are_equal(a, b),
        _ => a == b,
    }
}

fn figures(outcomes: &[(PairSet, Outcome)], set: PairSet) -> ArgumentsFigures {
    let count = |wanted: Outcome| {
        outcomes
            .iter()
            .filter(|(of, outcome)| *of == set && *outcome == wanted)
            .count()
    };
    let [right, asked, wrong_optional, guessed] = [
        Outcome::Right,
        Outcome::Asked,
        Outcome::WrongOptional,
        Outcome::Guessed,
    ]
    .map(count);
    let questions = right + asked + wrong_optional + guessed;
    let share = |part: f64| part / questions.max(1) as f64;
    ArgumentsFigures {
        questions,
        right,
        asked,
        wrong_optional,
        guessed,
        exact: share(right as f64),
        score: share(right as f64 - guessed as f64),
    }
}

fn has_note(plan: &Plan) -> bool {
    match plan {
        Plan::Filled(filled) | Plan::Missing { filled, .. } => filled.note.is_some(),
        Plan::Refused { .. } => false,
    }
}

fn miss(line: &ToolLine, pair: &PairLine, outcome: Outcome, plan: &Plan) -> Miss {
    let shown = |arguments: &Arguments| Value::Object(arguments.clone()).to_string();
    let asks = |names: &[String]| format!("asks for {}", names.join(", "));
    Miss {
        set: line.set,
        tool: line.tool.clone(),
        question: pair.question.clone(),
        outcome,
        wanted: pair.arguments.as_ref().map_or_else(|| asks(&pair.missing), shown),
        found: match plan {
            Plan::Filled(filled) => shown(&filled.arguments),
            Plan::Missing { names, question, .. } if names.is_empty() => question.clone(),
            Plan::Missing { names, .. } => asks(names),
            Plan::Refused { reason } => reason.clone(),
        },
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::routing::planner::RulesPlanner;
    use troupe_router::bench::parse_lines;

    /// A little below what was measured: a change that loses more than a question or two says so here.
    const TUNING_RIGHT_MIN: usize = 47;
    const KEPT_RIGHT_MIN: usize = 44;
    const GUESSED_MAX: usize = 2;
    /// Of 64 requests to the tools of common servers.
    const EVERYDAY_RIGHT_MIN: usize = 42;

    #[tokio::test]
    async fn the_rules_fill_as_much_as_they_did() {
        let lines: Vec<ToolLine> =
            parse_lines(include_str!("../../../../../../tests/arguments/pairs.jsonl")).unwrap();
        let report = run(&lines, &RulesPlanner, Duration::from_secs(1)).await;
        let tuning = report.tuning;
        let kept = report.kept;
        assert_eq!((tuning.questions, kept.questions), (100, 100));
        assert!(
            tuning.right >= TUNING_RIGHT_MIN && kept.right >= KEPT_RIGHT_MIN,
            "{tuning:?} {kept:?}"
        );
        assert!(
            tuning.guessed + kept.guessed <= GUESSED_MAX,
            "{tuning:?} {kept:?}"
        );
    }

    /// Their tools have the names and parameters of the public servers.
    #[tokio::test]
    async fn the_rules_fill_everyday_requests_to_common_servers() {
        let lines: Vec<ToolLine> =
            parse_lines(include_str!("../../../../../../tests/arguments/everyday.jsonl")).unwrap();
        let report = run(&lines, &RulesPlanner, Duration::from_secs(1)).await;
        let missed = |miss: &Miss| format!("{}\n    {}, not {}", miss.question, miss.found, miss.wanted);
        let misses: Vec<String> = report.misses.iter().map(missed).collect();
        assert!(
            report.tuning.right >= EVERYDAY_RIGHT_MIN,
            "{:?}\n{}",
            report.tuning,
            misses.join("\n")
        );
    }
}
