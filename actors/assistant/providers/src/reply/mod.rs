//! What an endpoint answers, put together from its pieces. Pure.
//!
//! Servers differ in how they send tool calls: some leave out the index or the id, some send the arguments as an object
//! instead of text, some the whole call at once, some the model's text with the call in it. All of that is read.

use std::mem::take;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::ending::{CALLS_MAX, FinishReason};
use super::error::EndpointError;
use super::native::{NativeParts, NativeReply};
use super::repetition::{RecentOutput, said_once};
use super::request::{ChatRequest, FunctionCall};
use super::thoughts::{FilteredText, ThoughtFilter};
use super::written_calls::{self, CallTextBuffer};
use crate::Arguments;
use troupe_multimodal::endpoint::usage::TokenUsage;
use troupe_protocol::openai::chat::tokens_of;

/// Repeated calls in one answer after which the model is stopped: small models go on with the same call until their context is full.
const REPEATED_CALLS_MAX: usize = 3;
/// Longest text of an answer, in bytes. Longer ones are cut.
const TEXT_BYTES_MAX: usize = 64 * 1024;
const CUT_ARGUMENTS: &str = "the reply reached its token limit within the arguments. Make a smaller call";
const REASONING_DROPPED: &str = "the reasoning of the language model was too long to keep for its next reply";

/// What the model said.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChatReply {
    /// Its text; may be empty.
    pub text: String,
    /// The functions that it calls.
    pub calls: Vec<FunctionCall>,
    pub usage: TokenUsage,
    /// What has to be sent back with this reply in later requests.
    pub native: Option<NativeReply>,
    pub ending: FinishReason,
    /// What the model did not get of the request, or will not get back of the reply. For the person.
    pub notes: Vec<String>,
    /// Whether it began with thoughts without an opening tag. `text` omits them, but they may have been handed on.
    pub began_with_thoughts: bool,
    /// Whether its server has read the calls from the model's text.
    pub has_structured_calls: bool,
}

/// A whole completion, or a piece of one.
#[derive(Deserialize)]
struct Completion {
    #[serde(default)]
    choices: Option<Vec<Choice>>,
    #[serde(default)]
    usage: Option<TokenUsage>,
    #[serde(default)]
    error: Option<Value>,
}

#[derive(Deserialize)]
struct Choice {
    #[serde(default, alias = "delta")]
    message: Option<Message>,
    #[serde(default)]
    finish_reason: Option<String>,
}

#[derive(Deserialize)]
struct Message {
    #[serde(default)]
    content: Option<Value>,
    /// The words with which an OpenAI model declines.
    #[serde(default)]
    refusal: Option<Value>,
    #[serde(default)]
    tool_calls: Option<Vec<CallPiece>>,
    /// Among them the reasoning.
    #[serde(flatten)]
    others: Map<String, Value>,
}

#[derive(Deserialize)]
struct CallPiece {
    #[serde(default)]
    index: Option<usize>,
    #[serde(default)]
    id: Option<String>,
    #[serde(default)]
    function: Option<FunctionPiece>,
    /// Gemini's signature.
    #[serde(default)]
    extra_content: Option<Value>,
}

#[derive(Default, Deserialize)]
struct FunctionPiece {
    #[serde(default)]
    name: Option<String>,
    #[serde(default)]
    arguments: Option<Value>,
}

/// A call of which not all may have come.
#[derive(Default)]
struct PartialCall {
    index: Option<usize>,
    id: String,
    name: String,
    arguments: String,
    signature: Option<Value>,
}

/// What becomes of calls in the text of a reply.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum WrittenCalls {
    /// They are text, since a provider reads its model's calls itself.
    #[default]
    Text,
    /// The same for a server that has shown that. But some send each call both ways.
    TextUnlessRepeated,
    Made,
}

/// An answer of which not all may have come.
#[derive(Default)]
pub(super) struct PartialReply {
    text: String,
    spoken: ThoughtFilter,
    written_calls: WrittenCalls,
    withholding: CallTextBuffer,
    calls: Vec<PartialCall>,
    pub usage: TokenUsage,
    pub parts: NativeParts,
    /// Why the provider ended the reply.
    ending: Option<FinishReason>,
    /// Why Troupe reads no further.
    stopped: Option<FinishReason>,
    began_with_thoughts: bool,
    recent: RecentOutput,
    /// Of thoughts, text and arguments.
    written_bytes: usize,
}

impl PartialReply {
    pub fn new(spoken: ThoughtFilter, written_calls: WrittenCalls) -> Self {
        Self {
            spoken,
            written_calls,
            ..Self::default()
        }
    }

    /// Takes a chat completion that came in one piece. Nothing of it has to be withheld.
    pub fn take_whole(&mut self, body: &[u8]) -> Result<(), EndpointError> {
        self.spoken.withhold_nothing();
        let text = std::str::from_utf8(body).map_err(|error| EndpointError::Unexpected(error.to_string()))?;
        self.take(text)?;
        if !self.has_ended() && self.written_bytes == 0 && self.calls.is_empty() {
            return Err(EndpointError::Unexpected(
                "neither text nor a tool call".to_owned(),
            ));
        }
        Ok(())
    }

    /// Takes a piece of a chat completion and returns the text that it adds.
    pub fn take(&mut self, piece: &str) -> Result<FilteredText, EndpointError> {
        let piece: Completion =
            serde_json::from_str(piece).map_err(|error| EndpointError::Unexpected(error.to_string()))?;
        if let Some(usage) = piece.usage {
            self.usage = usage;
        }
        if let Some(said) = piece.error.filter(|said| !said.is_null()) {
            return Err(EndpointError::in_stream(&said));
        }
        let Some(choice) = piece.choices.unwrap_or_default().into_iter().next() else {
            return Ok(FilteredText::default());
        };
        if let Some(reason) = choice.finish_reason.filter(|reason| !reason.is_empty()) {
            self.end(FinishReason::named(&reason));
        }
        let Some(message) = choice.message else {
            return Ok(FilteredText::default());
        };
        for call in message.tool_calls.unwrap_or_default() {
            self.take_call(call);
        }
        // Thoughts come by one of two names, or by both.
        let thoughts = ["reasoning_content", "reasoning"].map(|name| message.others.get(name)?.as_str());
        self.listen(thoughts.into_iter().flatten().next().unwrap_or_default());
        self.parts.take_members(message.others);
        let content: String = [message.content, message.refusal]
            .into_iter()
            .flatten()
            .map(text_of)
            .collect();
        Ok(self.take_text(&content))
    }

    /// Takes a piece of the model's text and returns what it adds to the answer.
    pub fn take_text(&mut self, content: &str) -> FilteredText {
        self.listen(content);
        let said = self.spoken.take(content);
        if said.begins_anew {
            self.began_with_thoughts = true;
            (self.text, self.withholding) = Default::default();
        }
        let text = match self.written_calls {
            WrittenCalls::Text => said.text.clone(),
            _ => self.withholding.take(&said.text),
        };
        self.text.push_str(&text);
        if self.text.len() > TEXT_BYTES_MAX {
            self.stopped.get_or_insert(FinishReason::TooLong);
        }
        FilteredText { text, ..said }
    }

    pub fn take_whole_call(
        &mut self,
        id: Option<String>,
        name: String,
        arguments: Value,
        signature: Option<Value>,
    ) {
        let name = Some(name);
        let arguments = Some(arguments);
        self.take_call(CallPiece {
            index: None,
            id,
            function: Some(FunctionPiece { name, arguments }),
            extra_content: signature,
        });
    }

    /// A later reason does not make a reply whole again.
    pub fn end(&mut self, ending: FinishReason) {
        if matches!(self.ending, None | Some(FinishReason::Complete)) {
            self.ending = Some(ending);
        }
    }

    /// Whether the endpoint has said why it ended.
    pub fn has_ended(&self) -> bool {
        self.ending.is_some()
    }

    /// Whether the model repeats itself or writes too much, so that nothing useful will follow.
    pub fn is_endless(&self) -> bool {
        self.stopped.is_some()
    }

    /// Takes note of something that the model writes, to notice repetitions.
    pub fn listen(&mut self, piece: &str) {
        self.written_bytes += piece.len();
        if self.recent.repeats_with(piece) {
            self.stopped.get_or_insert(FinishReason::Repetition);
        }
    }

    /// The tokens that the provider charges for this reply to so many bytes of text, also if it failed.
    pub fn paid(&self, sent_bytes: usize, error: Option<&EndpointError>) -> TokenUsage {
        if self.written_bytes == 0 && error.is_some_and(EndpointError::is_free) {
            return self.usage;
        }
        let mut usage = self.usage.or_estimated(sent_bytes, self.written_bytes);
        // The last count comes with the ending.
        let written = tokens_of(self.written_bytes as u64);
        if !self.has_ended() && written > usage.output_tokens {
            usage.output_tokens = written;
            usage.is_estimate = true;
        }
        usage
    }

    /// The answer as a whole. Its text begins with all that was returned before, without thoughts and endless repetitions.
    pub fn finish(&mut self, request: &ChatRequest) -> Result<ChatReply, EndpointError> {
        let mut ending = match (self.ending.clone(), self.stopped.clone()) {
            (Some(FinishReason::Complete), Some(of_calls)) if of_calls.keeps_calls() => of_calls,
            (ending, stopped) => ending.or(stopped).unwrap_or(FinishReason::Missing),
        };
        let mut calls = Vec::new();
        if ending.keeps_calls() {
            calls = self.finish_calls(ending == FinishReason::TokenLimit)?;
        } else {
            // Signatures cover what is missing now.
            self.parts = take(&mut self.parts).only_learnt_quirks();
        }
        match ending {
            FinishReason::Repetition => self.text = said_once(&self.text).to_owned(),
            // A model that begins with thoughts was still thinking when it was stopped.
            FinishReason::TokenLimit | FinishReason::TooLong => {}
            _ => self
                .text
                .push_str(&self.withholding.take(&take(&mut self.spoken).rest())),
        }
        let withheld = take(&mut self.withholding).rest();
        let has_structured_calls = !calls.is_empty();
        let is_read = match self.written_calls {
            WrittenCalls::Text => false,
            WrittenCalls::TextUnlessRepeated => has_structured_calls,
            WrittenCalls::Made => true,
        };
        let written = is_read.then(|| written_calls::read(&self.text, &withheld, request));
        let (text_end, written) = written.flatten().unwrap_or((withheld.len(), Vec::new()));
        self.text.push_str(&withheld[..text_end]);
        if !has_structured_calls && ending.keeps_calls() {
            calls = written;
        }
        if calls.len() > CALLS_MAX {
            calls.truncate(CALLS_MAX);
            ending = FinishReason::TooManyCalls;
        }
        let requested = calls.len();
        let calls = without_repeated(calls);
        if ending == FinishReason::Complete && calls.len() < requested {
            ending = FinishReason::RepeatedCalls;
        }
        let mut notes = Vec::new();
        if self.parts.is_too_large() {
            self.parts = take(&mut self.parts).without_reasoning();
            notes.push(REASONING_DROPPED.to_owned());
        }
        Ok(ChatReply {
            text: take(&mut self.text),
            calls,
            usage: self.usage,
            native: take(&mut self.parts).into_reply(),
            ending,
            notes,
            began_with_thoughts: self.began_with_thoughts,
            has_structured_calls,
        })
    }

    fn finish_calls(&mut self, is_cut_off: bool) -> Result<Vec<FunctionCall>, EndpointError> {
        // A token limit costs only the last call. Without arguments, it may have been cut before the first one.
        let is_cut = |last: &mut PartialCall| is_cut_off && (!last.is_whole() || last.arguments == "{}");
        if let Some(cut) = self.calls.pop_if(is_cut)
            && self.calls.is_empty()
        {
            return Err(EndpointError::Arguments {
                function: cut.name,
                detail: CUT_ARGUMENTS.to_owned(),
            });
        }
        let mut calls: Vec<FunctionCall> = Vec::with_capacity(self.calls.len());
        for (place, mut call) in take(&mut self.calls).into_iter().enumerate() {
            if call.id.is_empty() || calls.iter().any(|other| other.id == call.id) {
                call.id = format!("call_{place}");
            } else {
                self.parts.ids.push(call.id.clone());
            }
            if let Some(signature) = call.signature.take() {
                self.parts.signatures.insert(call.id.clone(), signature);
            }
            calls.push(call.finish()?);
        }
        Ok(calls)
    }

    /// Whether the model repeats calls instead of ending its answer.
    fn repeats_calls(&self) -> bool {
        let is_repeated = |(place, call): &(usize, &PartialCall)| {
            let mut earlier = self.calls[..*place].iter();
            earlier.any(|other| (&other.name, &other.arguments) == (&call.name, &call.arguments))
        };
        self.calls.iter().enumerate().filter(is_repeated).count() >= REPEATED_CALLS_MAX
    }

    fn take_call(&mut self, piece: CallPiece) {
        let id = piece.id.unwrap_or_default();
        let function = piece.function.unwrap_or_default();
        let name = function.name.unwrap_or_default();
        let has_arguments = function
            .arguments
            .as_ref()
            .is_some_and(|arguments| arguments != "");
        // Some servers count all calls as the first. Another call has its own id, or begins after whole arguments.
        let goes_on = |call: &PartialCall| {
            let is_another = if id.is_empty() {
                !name.is_empty() && (name != call.name || has_arguments) && call.is_whole()
            } else {
                id != call.id
            };
            !is_another && (piece.index.is_some() || name.is_empty()) && piece.index == call.index
        };
        let place = match self.calls.iter().rposition(goes_on) {
            Some(place) => place,
            None if self.repeats_calls() => {
                self.stopped = Some(FinishReason::RepeatedCalls);
                return;
            }
            None if self.calls.len() < CALLS_MAX => {
                self.calls.push(PartialCall {
                    index: piece.index,
                    ..PartialCall::default()
                });
                self.calls.len() - 1
            }
            None => {
                self.stopped = Some(FinishReason::TooManyCalls);
                return;
            }
        };
        let call = &mut self.calls[place];
        if call.id.is_empty() {
            call.id = id;
        }
        if call.name.is_empty() {
            call.name = name;
        }
        call.signature = call.signature.take().or(piece.extra_content);
        match function.arguments {
            // The reference says text with JSON; several servers send the object itself.
            Some(Value::String(text)) => {
                call.arguments.push_str(&text);
                self.listen(&text);
            }
            Some(Value::Null) | None => {}
            Some(other) => {
                call.arguments = other.to_string();
                self.written_bytes += call.arguments.len();
            }
        }
    }
}

impl PartialCall {
    fn is_whole(&self) -> bool {
        serde_json::from_str::<Arguments>(&self.arguments).is_ok()
    }

    fn finish(self) -> Result<FunctionCall, EndpointError> {
        let text = self.arguments.trim();
        let arguments = if text.is_empty() || text == "null" {
            Arguments::new()
        } else {
            serde_json::from_str(text).map_err(|error| EndpointError::Arguments {
                function: self.name.clone(),
                detail: error.to_string(),
            })?
        };
        Ok(FunctionCall {
            id: self.id,
            name: self.name,
            arguments,
        })
    }
}

/// The calls without repetitions: a change must not be made twice because a model wrote its call twice.
fn without_repeated(calls: Vec<FunctionCall>) -> Vec<FunctionCall> {
    let mut kept: Vec<FunctionCall> = Vec::with_capacity(calls.len());
    for call in calls {
        let is_same = |other: &FunctionCall| (&other.name, &other.arguments) == (&call.name, &call.arguments);
        if !kept.iter().any(is_same) {
            kept.push(call);
        }
    }
    kept
}

/// Text, or the text among several parts.
fn text_of(content: Value) -> String {
    match content {
        Value::String(text) => text,
        Value::Array(parts) => parts
            .iter()
            .filter_map(|part| part.get("text")?.as_str())
            .collect(),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests;
