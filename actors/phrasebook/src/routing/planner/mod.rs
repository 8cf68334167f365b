//! Fills a tool's arguments from a question.
//!
//! Which tool to call is not decided here (`selection` does); whether one can be filled at all may settle a tie.
//!
//! # Layout
//! - [`embedded`]: a small language model in the node, where there is one; falls back to the rules
//! - [`source`]: where each argument came from
//! - [`repair`]: what becomes of arguments that the schema does not accept
//! - [`bench`]: `troupe bench arguments`

pub mod bench;
pub mod embedded;
pub mod repair;
pub mod source;

use std::time::Duration;

use futures::future::BoxFuture;
use troupe_protocol::routing::{ArgumentSource, PlannerKind};

use super::arguments as rules;
use source::ValueSource;
use troupe_assistant::tools::ToolDocument;
pub use troupe_assistant::tools::{Arguments, schema};

/// What is known beside the question.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PlanContext {
    /// Arguments of earlier turns of the conversation, the latest value of each name.
    pub earlier: Arguments,
    /// Whether the question goes on from the turn before ("and in Paris?"): then its arguments hold for optional
    /// ones too, and the question may leave out what it had said.
    pub follows_up: bool,
    /// The last turn that a tool has answered.
    pub previous: Option<PreviousTurn>,
}

/// A turn before the question.
#[derive(Debug, Clone, PartialEq)]
pub struct PreviousTurn {
    /// The server whose tool answered it.
    pub server: String,
    pub question: String,
}

/// A tool to be filled from a question.
#[derive(Debug, Clone, Copy)]
pub struct PlanRequest<'a> {
    pub question: &'a str,
    pub tool: &'a ToolDocument,
    /// What else is known.
    pub context: &'a PlanContext,
    /// The current time in the caller's time zone.
    pub now: &'a jiff::Zoned,
    /// How long it may take.
    pub within: Duration,
}

/// What came of it.
#[derive(Debug, Clone, PartialEq)]
pub enum Plan {
    /// All required arguments are there and the schema accepts them.
    Filled(Filled),
    /// Required arguments are not in the question.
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
    pub planner: PlannerKind,
}

impl Filled {
    /// Where each argument came from, in words.
    pub fn explained_sources(&self) -> Vec<ArgumentSource> {
        let explained = |(argument, source): &(String, ValueSource)| ArgumentSource {
            argument: argument.clone(),
            found: source.to_string(),
        };
        self.sources.iter().map(explained).collect()
    }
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
