//! What a planner gets and returns, and the planner that is always there.

use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::routing::PlannerKind;
use troupe_tools::{Arguments, ToolDocument, form};

use crate::matcher::Sentence;
use crate::routing::arguments::{Known, Question, Reading, ValueSource};

/// What is known beside the question.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PlanContext {
    /// Values that hold for the whole conversation, by the name of their argument.
    pub earlier: Arguments,
}

/// A tool to be filled from a question.
#[derive(Debug, Clone, Copy)]
pub struct PlanRequest<'a> {
    pub question: &'a str,
    pub tool: &'a ToolDocument,
    /// What else is known.
    pub context: &'a PlanContext,
    /// The current time in the caller's time zone.
    pub now: &'a jiff::ZonedDateTime,
    /// How long it may take.
    pub within: Duration,
}

/// What came of it.
#[derive(Debug, Clone, PartialEq)]
pub enum Plan {
    /// All required arguments are there and the schema accepts them.
    Filled(Filled),
    /// Required arguments are not in the question, or words of the question have no place.
    Missing {
        /// What could be filled.
        filled: Filled,
        names: Vec<String>,
        /// How to ask for them.
        question: String,
    },
    /// The tool cannot be called for this question.
    Refused { reason: String },
}

/// Arguments and where they came from.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Filled {
    pub arguments: Arguments,
    /// The source of each, by the argument's name.
    pub sources: Vec<(String, ValueSource)>,
    /// Something people should see, as "the configured endpoint did not answer; filled by rules".
    pub note: Option<String>,
}

impl Plan {
    /// With something that people should see.
    pub fn with_note(self, note: String) -> Self {
        match self {
            Self::Filled(filled) => Self::Filled(Filled {
                note: Some(note),
                ..filled
            }),
            Self::Missing {
                filled,
                names,
                question,
            } => Self::Missing {
                filled: Filled {
                    note: Some(note),
                    ..filled
                },
                names,
                question,
            },
            Self::Refused { reason } => Self::Refused {
                reason: format!("{reason} ({note})"),
            },
        }
    }
}

pub trait Planner: Send + Sync {
    /// Which planner this is.
    fn kind(&self) -> PlannerKind;

    /// Fills the tool's arguments. Never fails: what goes wrong falls back to rules or is refused.
    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan>;
}

/// Fills by the schema alone.
#[derive(Debug, Clone, Copy, Default)]
pub struct RulesPlanner;

impl RulesPlanner {
    pub fn plan(request: PlanRequest<'_>) -> Plan {
        let sentence = Sentence::read(request.question, request.now);
        let Some(question) = Question::read(&sentence) else {
            return Plan::Refused {
                reason: "the question is empty or too long".to_owned(),
            };
        };
        let known = Known {
            earlier: request.context.earlier.clone(),
            ..Known::default()
        };
        let Reading {
            arguments,
            sources,
            missing,
            unplaced,
            ..
        } = Reading::of(&question, request.tool, &known);
        let filled = Filled {
            arguments,
            sources,
            ..Filled::default()
        };
        let question = match (missing.is_empty(), unplaced.is_empty()) {
            (true, true) => return Plan::Filled(filled),
            (true, false) => format!("No argument takes “{}”.", unplaced.join("”, “")),
            (false, _) => form::ask_for(&request.tool.input_schema.read(), &missing),
        };
        Plan::Missing {
            filled,
            names: missing,
            question,
        }
    }
}

impl Planner for RulesPlanner {
    fn kind(&self) -> PlannerKind {
        PlannerKind::Rules
    }

    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan> {
        Box::pin(async move { Self::plan(request) })
    }
}
