//! What a subject makes of a message.

use serde_json::Value;
use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::routing::Route;
use troupe_router::responder::{PlannedCall, ReadCall, Response, TurnEnding};
use troupe_tools::{Arguments, ToolDocument, form};

use super::memo::{Memo, Told};
use super::tools::Unread;

/// An answer with a lower confidence has to say that it may not be the answer.
const SURE_MIN: f32 = 0.5;

#[derive(Debug, Clone)]
pub struct Outcome {
    pub response: Response,
    /// Empty to keep the memo of the turn before.
    pub memo: Option<Memo>,
    /// Whether it declines a request that some tool may answer all the same.
    pub wants_guesses: bool,
}

impl Outcome {
    /// An answer in Markdown. Users' text in it goes through `escape_markdown`.
    pub fn said(text: impl Into<String>) -> Self {
        Self {
            memo: Some(Memo::default()),
            ..TurnEnding::new(TurnStatus::Answered, text.into()).into()
        }
    }

    /// An answer after which follow-ups refer to what they did before: to "thanks", or to "at what time?"
    pub fn aside(text: impl Into<String>) -> Self {
        TurnEnding::new(TurnStatus::Answered, text.into()).into()
    }

    /// No answer, with the true reason.
    pub fn declined(reason: impl Into<String>) -> Self {
        TurnEnding::new(TurnStatus::NothingFits, reason.into()).into()
    }

    /// A question back. The subject keeps in the memo what it needs for the reply.
    pub fn question(text: impl Into<String>) -> Self {
        Self {
            memo: Some(Memo::default()),
            ..TurnEnding::new(TurnStatus::ArgumentNeeded, text.into()).into()
        }
    }

    /// Calls, in this order and with one approval.
    pub fn calls(planned: Vec<PlannedCall>) -> Self {
        let said = String::new();
        let refused = Vec::new();
        Self {
            response: Response::Calls {
                said,
                planned,
                refused,
            },
            memo: Some(Memo::default()),
            wants_guesses: false,
        }
    }

    /// A tool as a form with the arguments that are known; nothing is called.
    pub fn form(text: impl Into<String>, tool: &ToolDocument, arguments: Arguments, subject: &str) -> Self {
        let offer = form::of(tool, &arguments, 1.0);
        let ending = TurnEnding {
            route: Some(route(tool, arguments, subject)),
            missing: offer.missing.clone(),
            offers: vec![offer],
            ..TurnEnding::new(TurnStatus::ArgumentNeeded, text.into())
        };
        ending.into()
    }

    /// With the calls that have read what the answer says, and how well it fits the question.
    #[must_use]
    pub fn with_sources(mut self, sources: impl IntoIterator<Item = ReadCall>, confidence: f32) -> Self {
        if let Response::Ended(ending) = &mut self.response {
            ending.sources.extend(sources);
            ending.confidence = confidence;
        }
        self
    }

    /// With these paragraphs behind the answer, and before its list of sources.
    #[must_use]
    pub fn with_remarks(mut self, remarks: &[String]) -> Self {
        if let Response::Ended(ending) = &mut self.response {
            for remark in remarks {
                if !ending.text.contains(remark.as_str()) {
                    let before_sources = ending.text.rfind("\n\n[").unwrap_or(ending.text.len());
                    ending.text.insert_str(before_sources, &format!("\n\n{remark}"));
                }
            }
        }
        self
    }

    /// With the sentence that says what the calls have changed.
    #[must_use]
    pub fn told(self, text: impl Into<String>) -> Self {
        let Response::Calls { planned, .. } = &self.response else {
            return self;
        };
        let routes = planned.iter().map(|call| &call.route);
        let calls = Told::hash(routes.map(|route| (&*route.server, &*route.tool, &route.arguments)));
        let text = text.into();
        self.noting(|memo| memo.told = Some(Told { text, calls }))
    }

    /// With what later messages may refer to.
    #[must_use]
    pub fn noting(mut self, note: impl FnOnce(&mut Memo)) -> Self {
        note(self.memo.get_or_insert_default());
        self
    }

    pub fn ending(&self) -> Option<&TurnEnding> {
        match &self.response {
            Response::Ended(ending) => Some(ending),
            _ => None,
        }
    }

    /// Whether it makes calls, or answers without a doubt.
    pub fn is_sure(&self) -> bool {
        let is_answer =
            |ending: &TurnEnding| ending.status == TurnStatus::Answered && ending.confidence >= SURE_MIN;
        self.ending().is_none_or(is_answer)
    }
}

impl From<TurnEnding> for Outcome {
    fn from(ending: TurnEnding) -> Self {
        Self {
            response: Response::Ended(Box::new(ending)),
            memo: None,
            wants_guesses: false,
        }
    }
}

/// A source that could not be read is not an empty one. Follow-ups are still about it.
impl From<Unread> for Outcome {
    fn from(unread: Unread) -> Self {
        let text = format!(
            "I could not read {}: {}.",
            unread.source,
            unread.problem.detail.trim_end_matches('.')
        );
        let ending = TurnEnding {
            problem: Some(*unread.problem),
            ..TurnEnding::new(TurnStatus::Failed, text)
        };
        Self::from(ending).noting(|_| ())
    }
}

/// The choice of a tool for a sentence about this subject: "a list".
fn route(tool: &ToolDocument, arguments: Arguments, subject: &str) -> Route {
    let why = format!("The question is about {subject}.");
    Route::call(&tool.server, &tool.name, Value::Object(arguments), why)
}

pub fn call(tool: &ToolDocument, arguments: Arguments, subject: &str) -> PlannedCall {
    PlannedCall::new(route(tool, arguments, subject), tool)
}
