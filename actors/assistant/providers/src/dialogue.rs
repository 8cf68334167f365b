//! A request in the order that every API accepts, before it is written in one of them. Pure.
//!
//! Instructions come first, a reply follows a message or results, and each call has a unique ID and its result. Nothing depends on
//! later messages, so a request begins like the one that it extends, and prompt caches work.

use std::collections::HashSet;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::adaptation::RequestAttempt;
use super::native::{NativeParts, NativeReply, Thought};
use super::parameters::accepted_name;
use super::picture::Picture;
use super::request::{ChatMessage, ChatRequest, FunctionCall, FunctionDeclaration};
use crate::Arguments;

/// Several endpoints accept no empty text.
pub(super) const NOTHING: &str = "…";
const EMPTY_RESULT: &str = "(empty)";
const NO_RESULT: &str = "(no result)";
const PICTURE_LEFT_OUT: &str = "[A picture is left out here, because the model does not accept it.]";
/// For calls that Gemini did not make itself: Gemini API, "Thought signatures".
pub(super) const NO_SIGNATURE: &str = "skip_thought_signature_validator";

pub(super) struct Dialogue<'a> {
    /// May be empty.
    pub system: String,
    pub steps: Vec<DialogueStep<'a>>,
    pub tools: Vec<FunctionDeclaration>,
}

pub(super) enum DialogueStep<'a> {
    User(DialogueContent<'a>),
    Assistant(DialogueReply<'a>),
}

/// A person's message, or a result. The text is never empty.
pub(super) struct DialogueContent<'a> {
    pub text: String,
    pub pictures: Vec<&'a Picture>,
}

pub(super) struct DialogueReply<'a> {
    /// Absent only beside calls.
    pub text: Option<&'a str>,
    pub members: Map<String, Value>,
    pub items: Vec<Value>,
    pub thoughts: Vec<Thought>,
    pub calls: Vec<DialogueCall<'a>>,
}

pub(super) struct DialogueCall<'a> {
    pub id: String,
    /// Whether the ID is from the provider.
    pub has_native_id: bool,
    pub name: String,
    pub arguments: &'a Arguments,
    pub signature: Option<Value>,
    /// Whether it needs [`NO_SIGNATURE`].
    pub lacks_signature: bool,
    pub result: DialogueContent<'a>,
    pub is_error: bool,
    /// The ID by which its result is found, until it is.
    awaited: Option<&'a str>,
}

impl<'a> Dialogue<'a> {
    /// The request for the model that `origin` identifies.
    pub fn of(request: &'a ChatRequest, origin: &str, attempt: &RequestAttempt) -> Self {
        let tools = attempt
            .offered
            .iter()
            .filter_map(|place| request.tools.get(*place));
        let mut dialogue = Self {
            system: String::new(),
            steps: Vec::new(),
            tools: tools.map(|tool| tool.declared(attempt.quirks())).collect(),
        };
        let mut ids = HashSet::new();
        let mut end = 0;
        for group in request.messages.chunk_by(|_, next| next.picture().is_some()) {
            let place = end;
            end += group.len();
            let pictures: Vec<&Picture> = group.iter().filter_map(ChatMessage::picture).collect();
            let content =
                |text: &str| DialogueContent::new(text, pictures.clone(), place < attempt.pictures_from);
            let message = match &group[0] {
                ChatMessage::User(text) => content(text),
                ChatMessage::Picture(_) => content(""),
                ChatMessage::System(text) if dialogue.steps.is_empty() && pictures.is_empty() => {
                    append(&mut dialogue.system, text);
                    continue;
                }
                ChatMessage::System(text) => content(text),
                ChatMessage::Assistant { text, calls, native } => {
                    let parts = parts_of(native.as_ref(), origin, place >= attempt.reasoning_from);
                    let wants_signatures = attempt.quirks().wants_signatures;
                    dialogue.add_reply(DialogueReply::new(text, calls, parts, &mut ids, wants_signatures));
                    if pictures.is_empty() {
                        continue;
                    }
                    content("")
                }
                ChatMessage::Tool {
                    call_id,
                    text,
                    is_error,
                } => {
                    let result = content(said(text).unwrap_or(EMPTY_RESULT));
                    match dialogue.awaiting(call_id) {
                        Some(call) => {
                            call.result = result;
                            call.is_error = *is_error;
                            call.awaited = None;
                            continue;
                        }
                        None => result,
                    }
                }
            };
            dialogue.steps.push(DialogueStep::User(message));
        }
        for note in attempt.notes_on_tools(request) {
            append(&mut dialogue.system, &format!("[Note: {note}.]"));
        }
        dialogue
    }

    fn add_reply(&mut self, reply: DialogueReply<'a>) {
        if !self.steps.last().is_some_and(DialogueStep::awaits_reply) {
            self.steps
                .push(DialogueStep::User(DialogueContent::plain(NOTHING)));
        }
        self.steps.push(DialogueStep::Assistant(reply));
    }

    /// The call of the last reply that a result with this ID belongs to. IDs may repeat or be empty: then the order counts.
    fn awaiting(&mut self, id: &str) -> Option<&mut DialogueCall<'a>> {
        let calls = self.steps.iter_mut().rev().find_map(|step| match step {
            DialogueStep::Assistant(reply) => Some(&mut reply.calls),
            DialogueStep::User(_) => None,
        })?;
        let place = calls.iter().position(|call| call.awaited == Some(id));
        let place = place.or_else(|| calls.iter().position(|call| call.awaited.is_some()))?;
        calls.get_mut(place)
    }

    /// About how many bytes of text the model reads. Pictures and reasoning say little about tokens, and do not count.
    pub fn text_bytes(&self) -> usize {
        let of_call = |call: &DialogueCall<'_>| {
            let arguments = serde_json::to_string(call.arguments).unwrap_or_default();
            call.name.len() + arguments.len() + call.result.text.len()
        };
        let of_step = |step: &DialogueStep<'_>| match step {
            DialogueStep::User(content) => content.text.len(),
            DialogueStep::Assistant(reply) => {
                reply.text.map_or(0, str::len) + reply.calls.iter().map(of_call).sum::<usize>()
            }
        };
        let tools: usize = self.tools.iter().map(FunctionDeclaration::bytes).sum();
        self.system.len() + tools + self.steps.iter().map(of_step).sum::<usize>()
    }
}

/// What this model gets back of a reply.
fn parts_of(native: Option<&NativeReply>, origin: &str, with_reasoning: bool) -> NativeParts {
    let Some(native) = native.filter(|native| native.origin == origin) else {
        return NativeParts::default();
    };
    let parts = NativeParts::deserialize(&native.parts).unwrap_or_default();
    if with_reasoning {
        parts
    } else {
        parts.without_reasoning()
    }
}

impl<'a> DialogueContent<'a> {
    fn plain(text: &str) -> Self {
        Self::new(text, Vec::new(), false)
    }

    fn new(text: &str, mut pictures: Vec<&'a Picture>, without_pictures: bool) -> Self {
        let mut text = said(text).unwrap_or(NOTHING).to_owned();
        if without_pictures {
            pictures
                .drain(..)
                .for_each(|_| append(&mut text, PICTURE_LEFT_OUT));
        }
        Self { text, pictures }
    }
}

impl<'a> DialogueReply<'a> {
    /// `ids` are those of earlier calls, and get those of these calls.
    fn new(
        text: &'a str,
        calls: &'a [FunctionCall],
        mut parts: NativeParts,
        ids: &mut HashSet<String>,
        wants_signatures: bool,
    ) -> Self {
        let mut reply = Self {
            text: said(text).or(calls.is_empty().then_some(NOTHING)),
            members: parts.members,
            items: parts.items,
            thoughts: parts.thoughts,
            calls: Vec::with_capacity(calls.len()),
        };
        for call in calls {
            let has_native_id = parts.ids.contains(&call.id) && !ids.contains(&call.id);
            // Nine letters and digits, which every endpoint accepts.
            let mut made_up = (ids.len()..).map(|number| format!("call{number:05}"));
            let id = if has_native_id {
                call.id.clone()
            } else {
                made_up.find(|id| !ids.contains(id)).unwrap_or_default()
            };
            ids.insert(id.clone());
            let signature = parts.signatures.remove(&call.id);
            reply.calls.push(DialogueCall {
                id,
                has_native_id,
                name: accepted_name(&call.name),
                arguments: &call.arguments,
                // Gemini signs the first call of a reply.
                lacks_signature: wants_signatures && signature.is_none() && reply.calls.is_empty(),
                signature,
                result: DialogueContent::plain(NO_RESULT),
                is_error: true,
                awaited: Some(&call.id),
            });
        }
        reply
    }

    /// The pictures of the results, as a person's message, for APIs whose results are text.
    pub fn pictures_of_results(&self) -> Option<DialogueContent<'a>> {
        let shown = self.calls.iter().filter(|call| !call.result.pictures.is_empty());
        let mut sources = Vec::new();
        let mut pictures = Vec::new();
        for call in shown {
            sources.push(format!("{} from {}", call.result.pictures.len(), call.name));
            pictures.extend(call.result.pictures.iter().copied());
        }
        let text = format!("[Pictures in the results above: {}]", sources.join(", "));
        (!pictures.is_empty()).then_some(DialogueContent { text, pictures })
    }
}

impl DialogueStep<'_> {
    fn awaits_reply(&self) -> bool {
        match self {
            Self::User(_) => true,
            Self::Assistant(reply) => !reply.calls.is_empty(),
        }
    }
}

fn said(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.trim().is_empty())
}

fn append(text: &mut String, paragraph: &str) {
    if !text.is_empty() {
        text.push_str("\n\n");
    }
    text.push_str(paragraph);
}
