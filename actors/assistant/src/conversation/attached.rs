//! Questions with documents attached, now or earlier in the conversation. The documents are searched if no other tool fits, and
//! questions for similar pictures refer to the attached picture. Pure.

use serde_json::{Value, json};
use troupe_protocol::conversation::Turn;
use troupe_protocol::document::Attachment;
use troupe_protocol::event::FlowStep;
use troupe_protocol::routing::{Decision, Route};

use super::approval::ApprovalPolicy;
use super::fill;
use super::state::{Effect, PlannedCall, Routed};
use crate::builtin::SERVER_NAME;
use crate::router::index::document::ToolDocument;
use crate::router::planner::{Arguments, Filled};
use crate::router::route::reason::ChoiceReason;

/// The tool that finds what documents say.
pub const SEARCH: &str = "search_documents";
/// The tool that finds pictures that look like one.
pub const SIMILAR: &str = "find_similar_pictures";
/// Words of questions for similar pictures. Other questions ask for the content of a picture.
const LIKENESS: [&str; 8] = [
    "alike",
    "duplicate",
    "duplicates",
    "like",
    "resemble",
    "resembles",
    "same",
    "similar",
];
/// A question with new attachments is about them, unless another tool has this confidence.
const OTHER_CONFIDENCE_MIN: f32 = 0.8;

/// The confidence that documents answer a question for which no tool fits …
const SEARCH_CONFIDENCE: f32 = 0.5;
/// … and a question to which they are attached.
const ATTACHED_CONFIDENCE: f32 = 0.9;

/// The documents that a question is about.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Attached {
    /// Those of the last turn that has attachments.
    documents: Vec<Attachment>,
    /// Whether that is the running turn.
    is_new: bool,
}

/// Whether a tool is the one that finds what documents say.
pub fn is_search(server: &str, tool: &str) -> bool {
    server == SERVER_NAME && tool == SEARCH
}

/// Whether a tool searches, compares or lists the uploaded documents.
pub fn is_for_documents(server: &str, tool: &str) -> bool {
    const LIST: &str = "list_documents";
    server == SERVER_NAME && [SEARCH, SIMILAR, LIST].contains(&tool)
}

/// The tool that a routing leads to, by itself or after a question.
fn nearest(routed: &Routed) -> Option<(&str, &str)> {
    match routed {
        Routed::Calls(calls) => {
            let [only] = calls.as_slice() else { return None };
            Some((&only.route.server, &only.route.tool))
        }
        Routed::Missing { route, .. } | Routed::Refused { route, .. } => Some((&route.server, &route.tool)),
        Routed::Said(_) | Routed::Explained { .. } => None,
        Routed::NoCall { route, .. } => {
            let near = route.as_ref()?;
            Some((&near.server, &near.tool))
        }
    }
}

/// Adds a step with the attachments after the question.
pub fn noted(mut effects: Vec<Effect>, attachments: Vec<Attachment>) -> Vec<Effect> {
    let is_question = |effect: &Effect| matches!(effect, Effect::Write(FlowStep::UserQueryReceived { .. }));
    if !attachments.is_empty()
        && let Some(at) = effects.iter().position(is_question)
    {
        effects.insert(at + 1, Effect::Write(FlowStep::DocumentsAttached { attachments }));
    }
    effects
}

impl Attached {
    /// The attachments of these turns, of which the last is running.
    pub fn of<'a>(turns: impl DoubleEndedIterator<Item = &'a Turn>) -> Self {
        let with_some = |(_, turn): &(usize, &Turn)| !turn.attachments.is_empty();
        let found = turns.rev().enumerate().find(with_some);
        found.map_or_else(Self::default, |(age, turn)| Self {
            documents: turn.attachments.clone(),
            is_new: age == 0,
        })
    }

    /// Whether nothing is attached, now or before.
    pub fn is_empty(&self) -> bool {
        self.documents.is_empty()
    }

    /// Whether the current message has attachments.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// The routing, adjusted to the attachments. `search` and `similar` are the tools for documents and pictures, if the caller may use
    /// them.
    pub fn decide(
        &self,
        routed: Routed,
        question: &str,
        [search, similar]: [Option<&ToolDocument>; 2],
        policy: &ApprovalPolicy,
    ) -> Routed {
        let names_another = matches!(routed, Routed::Calls(_)) && !self.is_new;
        let is_meant = nearest(&routed) == Some((SERVER_NAME, SIMILAR)) && !names_another;
        let picture = self.picture().filter(|_| is_meant);
        if let Some((similar, picture)) = similar.zip(picture)
            && is_about_likeness(question)
        {
            return compared(picture, similar, policy);
        }
        let Some(search) = search else {
            return routed;
        };
        let is_kept = match &routed {
            _ if picture.is_some() => false,
            Routed::Calls(calls) => calls.iter().all(|call| {
                let route = &call.route;
                !is_search(&route.server, &route.tool)
                    && (!self.is_new || route.confidence >= OTHER_CONFIDENCE_MIN)
            }),
            Routed::Missing { route, .. } | Routed::Refused { route, .. } => {
                !self.is_new && !is_search(&route.server, &route.tool)
            }
            Routed::Said(_) | Routed::Explained { .. } => true,
            Routed::NoCall { decision, .. } => {
                // A search changes nothing, so it needs no question first.
                let is_nearest = nearest(&routed).is_some_and(|(server, tool)| is_search(server, tool));
                self.documents.is_empty() && !(is_nearest && *decision == Decision::OfferNearest)
            }
        };
        match is_kept {
            true => routed,
            false => self.searched(question, search, policy),
        }
    }

    /// The picture that is meant when something is to look like one.
    fn picture(&self) -> Option<&Attachment> {
        let mut documents = self.documents.iter().rev();
        documents.find(|document| document.media_type.starts_with("image/"))
    }

    /// The call that searches for the whole question: a word that a planner would leave out may be the one that finds the answer.
    pub fn searched(&self, question: &str, search: &ToolDocument, policy: &ApprovalPolicy) -> Routed {
        let mut arguments = Arguments::new();
        arguments.insert("query".to_owned(), Value::String(question.to_owned()));
        let reason = match self.documents.as_slice() {
            [] => ChoiceReason::Documents,
            documents => {
                let ids: Vec<_> = documents.iter().map(|document| document.id).collect();
                arguments.insert("documents".to_owned(), json!(ids));
                let names = documents.iter().map(|document| document.name.clone());
                ChoiceReason::Attached(names.collect())
            }
        };
        let confidence = match self.documents.is_empty() {
            true => SEARCH_CONFIDENCE,
            false => ATTACHED_CONFIDENCE,
        };
        call(search, arguments, &reason, confidence, policy)
    }
}

fn is_about_likeness(question: &str) -> bool {
    let mut words = question.split(|letter: char| !letter.is_alphanumeric());
    words.any(|word| LIKENESS.iter().any(|known| word.eq_ignore_ascii_case(known)))
}

/// The call that looks for pictures that look like this one.
fn compared(picture: &Attachment, similar: &ToolDocument, policy: &ApprovalPolicy) -> Routed {
    let mut arguments = Arguments::new();
    arguments.insert("picture".to_owned(), json!(picture.id));
    let reason = ChoiceReason::Attached(vec![picture.name.clone()]);
    call(similar, arguments, &reason, ATTACHED_CONFIDENCE, policy)
}

fn call(
    tool: &ToolDocument,
    arguments: Arguments,
    reason: &ChoiceReason,
    confidence: f32,
    policy: &ApprovalPolicy,
) -> Routed {
    let filled = Filled {
        arguments,
        ..Filled::default()
    };
    let route = Route {
        confidence,
        ..fill::route(tool, filled, reason)
    };
    Routed::Calls(vec![PlannedCall::new(route, tool, policy)])
}

#[cfg(test)]
mod tests {
    use super::is_about_likeness;

    #[test]
    fn what_looks_like_a_picture_is_not_what_is_in_it() {
        for question in ["Which pictures look like this one?", "Similar photos, please"] {
            assert!(is_about_likeness(question), "{question}");
        }
        for question in ["What is in this picture?", "Who is likely to be on it?"] {
            assert!(!is_about_likeness(question), "{question}");
        }
    }
}
