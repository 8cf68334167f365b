//! Why a tool was chosen. The text that people read is made from it.

use std::fmt::{Display, Formatter, Result};
use std::sync::Arc;

use troupe_protocol::routing::Decision;

use troupe_assistant::router::selection::Ranked;
use troupe_assistant::tools::document::ToolDocument;

/// The reason for a choice of tool.
#[derive(Debug, Clone, PartialEq)]
pub enum ChoiceReason {
    /// No tool matches the question at all.
    NoMatch,
    /// The order of the matches.
    Ranking(Ranking),
    /// The question continues the one before.
    FollowUp,
    /// The person selected the tool.
    Selected,
    /// The person supplied the missing arguments.
    ArgumentsSupplied,
    /// The question asks one tool for several things.
    SeveralRequests,
    /// The question is about the content of documents.
    Documents,
    /// The tool was called in a search, and its result has the answer.
    Search,
    /// The question is about this subject, which the tool is for.
    Subject(&'static str),
    /// Documents with these names are attached.
    Attached(Vec<String>),
    /// A language model chose the tool.
    LanguageModel {
        model: String,
        tool: String,
        /// The number of tools that the model could choose from.
        offered: usize,
    },
}

/// The best match, compared with the next one.
#[derive(Debug, Clone, PartialEq)]
pub struct Ranking {
    decision: Decision,
    tool: String,
    lexical: f32,
    dense: Option<f32>,
    confidence: f32,
    /// The next tool, and the difference in score.
    next: Option<(String, f32)>,
    /// Other servers that have the same tool.
    same_at: Vec<Arc<str>>,
}

/// A tool's name with its server, as people read it.
pub fn full_name(tool: &ToolDocument) -> String {
    format!("{}/{}", tool.server, tool.name)
}

impl ChoiceReason {
    /// What a ranking gives as the reason for a decision.
    pub fn of_ranking(ranked: &[Ranked], decision: Decision) -> Self {
        let Some(first) = ranked.first() else {
            return Self::NoMatch;
        };
        let next = |second: &Ranked| (full_name(&second.tool), first.score - second.score);
        Self::Ranking(Ranking {
            decision,
            tool: full_name(&first.tool),
            lexical: first.lexical,
            dense: first.dense,
            confidence: first.confidence,
            next: ranked.get(1).map(next),
            same_at: first.same_at.clone(),
        })
    }
}

impl Display for ChoiceReason {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::NoMatch => f.write_str("No tool matches the question."),
            Self::Ranking(ranking) => ranking.fmt(f),
            Self::FollowUp => {
                f.write_str("The question continues the previous one, so the same tool answers it.")
            }
            Self::Selected => f.write_str("You selected this tool."),
            Self::ArgumentsSupplied => f.write_str("You supplied the missing arguments."),
            Self::SeveralRequests => f.write_str("The question asks this tool for several things."),
            Self::Subject(subject) => write!(f, "The question is about {subject}."),
            Self::Search => f.write_str("A search with this tool found the text of the answer."),
            Self::Documents => f.write_str("The question is about the content of documents."),
            Self::Attached(names) => write!(f, "Attached: {}.", names.join(", ")),
            Self::LanguageModel { model, tool, offered } => {
                write!(f, "{model} chose {tool} from {offered} tools.")
            }
        }
    }
}

impl Display for Ranking {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let tool = &self.tool;
        let meaning = match self.dense {
            Some(cosine) => format!(", semantic score {cosine:.2}"),
            None => String::new(),
        };
        let scores = format!(
            "keyword score {:.2}{meaning}, confidence {:.0} %",
            self.lexical,
            self.confidence * 100.0
        );
        match self.decision {
            Decision::Call => {
                write!(f, "{tool} is the best match ({scores})")?;
                if let Some((next, difference)) = &self.next {
                    write!(f, ", {difference:.2} ahead of {next}")?;
                }
                f.write_str(".")?;
                match self.same_at.as_slice() {
                    [] => Ok(()),
                    servers => write!(f, " The same tool is available on {}.", servers.join(", ")),
                }
            }
            Decision::Ask => write!(
                f,
                "{tool} matches ({scores}), but another tool matches equally well and the call may change something."
            ),
            Decision::OfferNearest => write!(
                f,
                "{tool} is the closest match, but its confidence is too low to call it without asking ({scores})."
            ),
            Decision::Nothing => write!(f, "No tool matches. The closest is {tool} ({scores})."),
        }
    }
}
