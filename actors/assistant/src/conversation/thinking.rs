//! Asking a language model what to do next: with the tools that the index offers for the question, within the rights of
//! the caller. The output of tools is data, and never changes what the model may call.
//!
//! # Layout
//! - here: the request and what follows from the reply
//! - `offer`: the tools that the model may call; `fitting`: requests that the model can read as a whole
//! - `system_text`: what the model is to keep to

mod fitting;
mod offer;
mod system_text;

use std::sync::Arc;

use jiff::Zoned;
use parking_lot::Mutex;
use serde_json::Value;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{ConversationEvent, ProposedCall};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::id::TurnId;
use troupe_protocol::routing::{Candidate, Decision, PlannerKind, Route};

use super::approval::ApprovalPolicy;
use super::direct;
use super::parts::Surroundings;
use super::shared::EventSender;
use super::state::{PlannedCall, Routed, Thought};
use super::understanding::{self, DocumentLookup};
use crate::router::RouterHandle;
use crate::router::index::document::ToolDocument;
use crate::router::planner::chat::repetition::said_once;
use crate::router::planner::chat::{
    ChatClient, ChatMessage, ChatReply, ChatRequest, EndpointError, FunctionCall, ToolChoice,
};
use crate::router::planner::{PlanContext, schema};
use crate::router::route::reason::{self, ChoiceReason};
use offer::{FIND_TOOLS, Offer, find_tools};
use troupe_runtime::Deadline;

/// How often a model may look for more tools before it calls one.
const SEARCHES_MAX: u32 = 2;
/// How often a request that is too long is shortened.
const SHORTENED_MAX: u32 = 3;
/// Longest answer, in bytes; a record has room for it.
const ANSWER_BYTES_MAX: usize = 32 * 1024;
/// The end of an answer that is longer …
const CUT: &str = " …\n\n(The answer was too long, so its end is missing.)";
/// … of one that the model did not finish in time …
const UNFINISHED: &str = " …\n\n(The answer is incomplete: the language model took too long.)";
/// … and of one that reached a token limit of the model server.
const AT_TOKEN_LIMIT: &str = " …\n\n(The answer is incomplete: the language model reached its token limit.)";

/// What a language model needs to go on with a turn.
pub(super) struct Thinking {
    pub model: Arc<ChatClient>,
    pub router: RouterHandle,
    pub policy: ApprovalPolicy,
    pub principal: Principal,
    pub question: String,
    /// The client program's instructions for the model.
    pub instructions: Option<String>,
    /// The conversation so far.
    pub messages: Vec<ChatMessage>,
    /// Tools that were at hand before.
    pub known: Vec<(String, String)>,
    /// Whether the person has documents.
    pub documents: DocumentLookup,
    /// Whether the model gets the content of the screen, and may answer without a tool.
    pub has_seen: bool,
    pub may_call: bool,
    pub turn_id: TurnId,
    /// The part of the answer that watchers have received.
    pub streamed: Arc<Mutex<String>>,
    pub events: EventSender,
    pub deadline: Deadline,
}

impl Thinking {
    pub async fn think(mut self) -> Thought {
        if let Some(answer) = self.answer_without_model().await {
            return Thought::NothingFits(Box::new(Routed::Said(answer)));
        }
        if !(self.documents)(&self.principal, None) {
            self.router = self.router.without(understanding::is_about_documents);
        }
        let mut offer = Offer::of(&self).await;
        let mut messages = vec![ChatMessage::System(system_text::own(&Zoned::now()))];
        messages.append(&mut self.messages);
        let has_results = matches!(messages.last(), Some(ChatMessage::Tool { .. }));
        let (mut searches, mut shortened, mut tokens) = (0, 0, 0);
        loop {
            let may_search = self.may_call && searches < SEARCHES_MAX;
            let request = self.request(&messages, &mut offer, may_search, shortened);
            let (mut begins, streamed_bytes) = (true, self.streamed.lock().len());
            let mut tell = |piece: &str| self.tell(piece, std::mem::take(&mut begins));
            let replied = self.model.complete(&request, &mut tell, self.deadline).await;
            if let Ok(reply) = &replied
                && reply.began_with_thoughts
            {
                replace_end(&mut self.streamed.lock(), streamed_bytes, &reply.text);
            }
            let said = said_once(&self.streamed.lock()).to_owned();
            let mut reply = match replied {
                Ok(reply) => reply,
                // A partial answer is more useful than none.
                Err(EndpointError::Late) if !begins && !has_results => {
                    return Thought::Answered {
                        said: said + UNFINISHED,
                    };
                }
                Err(EndpointError::TooLong { .. }) if shortened < SHORTENED_MAX => {
                    shortened += 1;
                    continue;
                }
                Err(error) => return self.failed(said, error, &offer),
            };
            tokens += reply.usage.input_tokens + reply.usage.output_tokens;
            let (mut found, calls): (Vec<_>, Vec<_>) =
                reply.calls.into_iter().partition(|call| call.name == FIND_TOOLS);
            reply.calls = calls;
            if may_search && reply.calls.is_empty() && !found.is_empty() {
                searches += 1;
                let mut results = Vec::with_capacity(found.len());
                for (place, call) in found.iter_mut().enumerate() {
                    // Some models give all calls one id.
                    call.id = format!("search_{searches}_{place}");
                    let text = offer.find(call, &self).await;
                    let call_id = call.id.clone();
                    results.push(ChatMessage::Tool {
                        call_id,
                        text,
                        is_error: false,
                    });
                }
                let text = reply.text;
                messages.push(ChatMessage::Assistant {
                    text,
                    calls: found,
                    native: None,
                });
                messages.append(&mut results);
                continue;
            }
            let is_silent = reply.text.trim().is_empty();
            return match reply.calls.is_empty() || !self.may_call {
                true if is_silent && has_results => Thought::Silent { said },
                true if is_silent => without_model(said, "returned an empty answer"),
                true if reply.is_cut_off => Thought::Answered {
                    said: said + AT_TOKEN_LIMIT,
                },
                true => Thought::Answered { said },
                false => self.wanted(said, tokens, reply, &offer),
            };
        }
    }

    /// Greetings, sums and the date need no language model. Instructions may say how to greet, and in which language.
    async fn answer_without_model(&self) -> Option<String> {
        let is_new = matches!(self.messages.last(), Some(ChatMessage::User(said)) if *said == self.question);
        if !is_new || self.has_seen {
            return None;
        }
        if self.instructions.is_some() {
            return direct::computed(&self.question);
        }
        let around = Surroundings {
            router: &self.router,
            policy: &self.policy,
            principal: &self.principal,
            context: &PlanContext::default(),
            deadline: self.deadline,
        };
        direct::answer(&self.question, &Zoned::now(), &around).await
    }

    /// The request in a length that the model can read.
    fn request(
        &self,
        messages: &[ChatMessage],
        offer: &mut Offer,
        may_search: bool,
        shortened: u32,
    ) -> ChatRequest {
        let context_tokens = self.model.context_tokens().unwrap_or(u32::MAX);
        // What is too long again has more tokens than it seems.
        let bytes_max = fitting::bytes_max(context_tokens >> shortened.saturating_sub(1));
        let mut tools = offer.functions(bytes_max / 2);
        tools.extend(may_search.then(find_tools));
        let mut messages = messages.to_vec();
        if let (Some(ChatMessage::System(text)), Some(instructions)) =
            (messages.first_mut(), &self.instructions)
        {
            *text = system_text::with_instructions(text, instructions, bytes_max / 4);
        }
        let tools_bytes: usize = tools.iter().map(|tool| tool.bytes()).sum();
        fitting::fit(&mut messages, bytes_max.saturating_sub(tools_bytes));
        ChatRequest {
            messages,
            tools,
            tool_choice: match self.may_call {
                true => ToolChoice::Auto,
                false => ToolChoice::None,
            },
        }
    }

    fn failed(&self, said: String, error: EndpointError, offer: &Offer) -> Thought {
        match error {
            // The model may correct the call if it gets the error.
            EndpointError::Arguments { function, detail } if self.may_call => Thought::Calls {
                said,
                tokens: 0,
                planned: Vec::new(),
                refused: vec![refused(
                    offer,
                    &function,
                    Value::Null,
                    Code::ArgumentsInvalid,
                    detail,
                )],
            },
            error => without_model(said, &error.to_string()),
        }
    }

    /// Streams a piece of the answer to watchers.
    fn tell(&self, piece: &str, begins: bool) {
        let mut streamed = self.streamed.lock();
        let offset = streamed.encode_utf16().count() as u32;
        let text = append(&mut streamed, piece, begins);
        if text.is_empty() {
            return;
        }
        // Sending fails without watchers, which is no error.
        let _ = self.events.send(Arc::new(ConversationEvent::AnswerChunk {
            turn_id: self.turn_id,
            offset,
            text,
        }));
    }

    /// The calls that the model requests, without invalid ones.
    fn wanted(&self, said: String, tokens: u64, reply: ChatReply, offer: &Offer) -> Thought {
        let (mut planned, mut refusals) = (Vec::new(), Vec::new());
        for FunctionCall { name, arguments, .. } in reply.calls {
            let Some((_, tool)) = offer.tools.iter().find(|(known, _)| *known == name) else {
                let detail = "no tool has this name".to_owned();
                refusals.push(refused(
                    offer,
                    &name,
                    Value::Object(arguments),
                    Code::ToolNotFound,
                    detail,
                ));
                continue;
            };
            let faults = schema::faults(&tool.input_schema.read(), &arguments);
            if !faults.is_empty() {
                let detail = faults.join("; ");
                refusals.push(refused(
                    offer,
                    &name,
                    Value::Object(arguments),
                    Code::ArgumentsInvalid,
                    detail,
                ));
                continue;
            }
            let route = self.route(tool, Value::Object(arguments), offer);
            planned.push(PlannedCall::new(route, tool, &self.policy));
        }
        Thought::Calls {
            said,
            tokens,
            planned,
            refused: refusals,
        }
    }

    fn route(&self, tool: &ToolDocument, arguments: Value, offer: &Offer) -> Route {
        let is_it = |candidate: &&Candidate| candidate.server == *tool.server && candidate.tool == tool.name;
        let candidate = offer.candidates.iter().find(is_it);
        Route {
            server: tool.server.to_string(),
            tool: tool.name.clone(),
            arguments,
            confidence: candidate.map_or(1.0, |candidate| candidate.confidence),
            decision: Decision::Call,
            candidates: offer.candidates.clone(),
            planner: PlannerKind::Endpoint,
            sources: Vec::new(),
            why: ChoiceReason::LanguageModel {
                model: self.model.model().to_owned(),
                tool: reason::full_name(tool),
                offered: offer.tools.len(),
            }
            .to_string(),
            by_search: false,
        }
    }
}

/// Adds a piece to an answer, up to the longest answer. Returns what was added.
fn append(answer: &mut String, piece: &str, begins: bool) -> String {
    let text = match begins && !answer.is_empty() {
        true => format!("\n\n{piece}"),
        false => piece.to_owned(),
    };
    let text = match answer.len() + text.len() > ANSWER_BYTES_MAX {
        false => text,
        true if answer.ends_with(CUT) => String::new(),
        true => CUT.to_owned(),
    };
    answer.push_str(&text);
    text
}

/// Replaces the thoughts and the text that a model has added to an answer by the text alone. Watchers get the correct answer at the
/// end of the turn.
fn replace_end(answer: &mut String, kept_bytes: usize, text: &str) {
    answer.truncate(kept_bytes);
    for (place, piece) in text.split_inclusive(char::is_whitespace).enumerate() {
        append(answer, piece, place == 0);
    }
}

fn refused(
    offer: &Offer,
    function: &str,
    arguments: Value,
    code: Code,
    detail: String,
) -> (ProposedCall, Problem) {
    let tool = offer.tools.iter().find(|(name, _)| name == function);
    let call = ProposedCall {
        server: tool.map(|(_, tool)| tool.server.to_string()).unwrap_or_default(),
        tool: tool.map_or_else(|| function.to_owned(), |(_, tool)| tool.name.clone()),
        arguments,
        question: None,
        safe_to_repeat: false,
        needs_approval: false,
        may_change: false,
        replaces: None,
    };
    (call, Problem::new(code, detail))
}

fn without_model(said: String, why: &str) -> Thought {
    Thought::Failed {
        said,
        note: format!("the built-in rules answered, because the language model endpoint {why}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thoughts_are_removed_from_the_end_of_an_answer() {
        let mut answer = String::new();
        for (text, expected) in [
            ("I look.", "I look."),
            ("It is noon.", "I look.\n\nIt is noon."),
            ("", "I look.\n\nIt is noon."),
        ] {
            let kept_bytes = answer.len();
            append(&mut answer, "They ask for the time.", true);
            append(&mut answer, text, false);
            replace_end(&mut answer, kept_bytes, text);
            assert_eq!(answer, expected);
        }
        replace_end(&mut answer, 0, &"long ".repeat(ANSWER_BYTES_MAX));
        assert!(answer.starts_with("long long") && answer.ends_with(CUT));
        assert!(answer.len() <= ANSWER_BYTES_MAX + CUT.len());
    }
}
