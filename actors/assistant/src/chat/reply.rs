//! What an endpoint answers, put together from its pieces. Pure.
//!
//! Servers differ in how they send tool calls: some leave out the index or the id, some send the arguments as an object
//! instead of text, some the whole call at once, some the model's text with the call in it. All of that is read.

use serde::Deserialize;
use serde_json::{Map, Value};

use super::error::EndpointError;
use super::native::{NativeReply, Parts};
use super::repetition::Recent;
use super::request::ChatRequest;
use super::thoughts::{Said, Spoken};
use super::written_calls::{self, Withholding};
use crate::tools::Arguments;
use troupe_models::endpoint::usage::TokenUsage;

/// Calls in one answer.
pub(super) const CALLS_MAX: usize = 128;
/// Repeated calls in one answer after which the model is stopped: small models go on with the same call until their context is full.
const REPEATED_CALLS_MAX: usize = 3;
/// Longest text of an answer, in bytes. Longer ones are cut.
const TEXT_BYTES_MAX: usize = 64 * 1024;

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
    /// Whether the provider's content filter ended the reply.
    pub is_filtered: bool,
    /// Whether the server ended the reply at a token limit.
    pub is_cut_off: bool,
    /// Whether it began with thoughts without an opening tag. `text` omits them, but they may have been handed on.
    pub began_with_thoughts: bool,
}

/// A call of a function.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionCall {
    /// What its result is to be sent with.
    pub id: String,
    pub name: String,
    /// Its arguments; not yet held against its schema.
    pub arguments: Arguments,
}

impl ChatReply {
    /// About how many bytes the model has written.
    pub(super) fn bytes(&self) -> usize {
        let of_call =
            |call: &FunctionCall| call.name.len() + Value::Object(call.arguments.clone()).to_string().len();
        self.text.len() + self.calls.iter().map(of_call).sum::<usize>()
    }
}

/// A whole completion, or a piece of one.
#[derive(Deserialize)]
struct Completion {
    #[serde(default)]
    choices: Vec<Choice>,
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

/// Why an answer ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Complete,
    /// At the server's token limit.
    CutOff,
    Filtered,
}

/// An answer of which not all may have come.
#[derive(Default)]
pub(super) struct Assembly {
    text: String,
    spoken: Spoken,
    withholding: Withholding,
    calls: Vec<PartialCall>,
    pub usage: TokenUsage,
    pub parts: Parts,
    is_complete: bool,
    is_cut_off: bool,
    is_filtered: bool,
    began_with_thoughts: bool,
    recent: Recent,
    is_endless: bool,
}

/// Reads an answer that came in one piece.
pub(super) fn whole(body: &[u8], request: &ChatRequest) -> Result<ChatReply, EndpointError> {
    let mut assembly = Assembly::default();
    let text = std::str::from_utf8(body).map_err(|error| EndpointError::Unexpected(error.to_string()))?;
    assembly.take(text)?;
    let is_complete = assembly.is_complete;
    let reply = assembly.finish(request)?;
    if !is_complete && reply.text.is_empty() && reply.calls.is_empty() {
        return Err(EndpointError::Unexpected(
            "neither text nor a tool call".to_owned(),
        ));
    }
    Ok(reply)
}

impl Assembly {
    pub fn new(spoken: Spoken) -> Self {
        Self {
            spoken,
            ..Self::default()
        }
    }

    /// Takes a piece of a chat completion and returns the text that it adds.
    pub fn take(&mut self, piece: &str) -> Result<Said, EndpointError> {
        let piece: Completion =
            serde_json::from_str(piece).map_err(|error| EndpointError::Unexpected(error.to_string()))?;
        if let Some(said) = piece.error.filter(|said| !said.is_null()) {
            return Err(EndpointError::in_stream(&said));
        }
        if let Some(usage) = piece.usage {
            self.usage = usage;
        }
        let Some(choice) = piece.choices.into_iter().next() else {
            return Ok(Said::default());
        };
        match choice.finish_reason.as_deref() {
            Some("length") => self.end(Ending::CutOff),
            Some("content_filter") => self.end(Ending::Filtered),
            Some(_) => self.end(Ending::Complete),
            None => {}
        }
        let Some(message) = choice.message else {
            return Ok(Said::default());
        };
        for call in message.tool_calls.unwrap_or_default() {
            self.take_call(call)?;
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
    pub fn take_text(&mut self, content: &str) -> Said {
        self.listen(content);
        let said = self.spoken.take(content);
        if said.begins_anew {
            self.began_with_thoughts = true;
            (self.text, self.withholding) = Default::default();
        }
        let text = self.withholding.take(&said.text);
        self.text.push_str(&text);
        Said { text, ..said }
    }

    pub fn take_whole_call(
        &mut self,
        id: Option<String>,
        name: String,
        arguments: Value,
        signature: Option<Value>,
    ) -> Result<(), EndpointError> {
        let (name, arguments) = (Some(name), Some(arguments));
        self.take_call(CallPiece {
            index: None,
            id,
            function: Some(FunctionPiece { name, arguments }),
            extra_content: signature,
        })
    }

    pub fn end(&mut self, ending: Ending) {
        self.is_complete = true;
        self.is_cut_off |= ending == Ending::CutOff;
        self.is_filtered |= ending == Ending::Filtered;
    }

    /// Whether the endpoint has said why it ended.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Whether the model repeats itself or writes too much, so that nothing useful will follow.
    pub fn is_endless(&self) -> bool {
        self.is_endless || self.text.len() > TEXT_BYTES_MAX
    }

    /// Takes note of something that the model writes, to notice repetitions.
    pub fn listen(&mut self, piece: &str) {
        self.is_endless |= self.recent.repeats_with(piece);
    }

    /// The answer as a whole. Its text begins with all that was returned before, without thoughts.
    pub fn finish(mut self, request: &ChatRequest) -> Result<ChatReply, EndpointError> {
        let mut calls: Vec<FunctionCall> = Vec::with_capacity(self.calls.len());
        // What a filter has ended is not carried out.
        for (place, mut call) in self.calls.into_iter().enumerate().filter(|_| !self.is_filtered) {
            let has_native_id = !call.id.is_empty() && calls.iter().all(|other| other.id != call.id);
            if !has_native_id {
                call.id = format!("call_{place}");
            }
            let signature = call.signature.take();
            match call.finish() {
                Ok(call) => {
                    self.parts.ids.extend(has_native_id.then(|| call.id.clone()));
                    self.parts
                        .signatures
                        .extend(signature.map(|signature| (call.id.clone(), signature)));
                    calls.push(call);
                }
                // Only the last call is incomplete. The model can repeat it after the results of the others.
                Err(_) if self.is_cut_off && !calls.is_empty() => break,
                Err(error) => return Err(error),
            }
        }
        // A model that begins with thoughts was still thinking when it was stopped.
        if !self.is_cut_off && !self.is_endless {
            self.text.push_str(&self.withholding.take(&self.spoken.rest()));
        }
        let withheld = self.withholding.rest();
        match written_calls::read(&withheld, self.text.trim().is_empty(), request) {
            Some(written) if calls.is_empty() => calls = written,
            // Some servers send calls both ways.
            Some(_) => {}
            None => self.text.push_str(&withheld),
        }
        Ok(ChatReply {
            text: self.text,
            calls: without_repeated(calls),
            usage: self.usage,
            native: self.parts.into_reply(),
            is_filtered: self.is_filtered,
            is_cut_off: self.is_cut_off,
            began_with_thoughts: self.began_with_thoughts,
        })
    }

    /// Whether the model repeats calls instead of ending its answer.
    fn repeats_calls(&self) -> bool {
        let is_repeated = |(place, call): &(usize, &PartialCall)| {
            let mut earlier = self.calls[..*place].iter();
            earlier.any(|other| (&other.name, &other.arguments) == (&call.name, &call.arguments))
        };
        self.calls.iter().enumerate().filter(is_repeated).count() >= REPEATED_CALLS_MAX
    }

    fn take_call(&mut self, piece: CallPiece) -> Result<(), EndpointError> {
        let id = piece.id.unwrap_or_default();
        let function = piece.function.unwrap_or_default();
        let name = function.name.unwrap_or_default();
        let has_arguments = function
            .arguments
            .as_ref()
            .is_some_and(|arguments| arguments != "");
        // Some servers count all calls as the first. Another call has its own id, or begins after whole arguments.
        let goes_on = |call: &PartialCall| {
            let is_another = match id.is_empty() {
                true => !name.is_empty() && (name != call.name || has_arguments) && call.is_whole(),
                false => id != call.id,
            };
            !is_another && (piece.index.is_some() || name.is_empty()) && piece.index == call.index
        };
        let place = match self.calls.iter().rposition(goes_on) {
            Some(place) => place,
            None if self.repeats_calls() => {
                self.is_endless = true;
                return Ok(());
            }
            None if self.calls.len() < CALLS_MAX => {
                self.calls.push(PartialCall {
                    index: piece.index,
                    ..PartialCall::default()
                });
                self.calls.len() - 1
            }
            None => {
                return Err(EndpointError::Unexpected(format!(
                    "more than {CALLS_MAX} tool calls"
                )));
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
            Some(other) => call.arguments = other.to_string(),
        }
        Ok(())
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
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn assembled(deltas: &[Value]) -> ChatReply {
        let mut assembly = Assembly::default();
        for delta in deltas {
            assembly
                .take(&json!({"choices": [{"index": 0, "delta": delta}]}).to_string())
                .unwrap();
        }
        assembly.finish(&ChatRequest::default()).unwrap()
    }

    fn calls(reply: &ChatReply) -> Vec<(&str, &str, String)> {
        let shown = |call: &FunctionCall| Value::Object(call.arguments.clone()).to_string();
        reply
            .calls
            .iter()
            .map(|call| (call.id.as_str(), call.name.as_str(), shown(call)))
            .collect()
    }

    #[test]
    fn calls_are_put_together_by_their_index() {
        let reply = assembled(&[
            json!({"role": "assistant", "content": null, "tool_calls": [
                {"index": 0, "id": "a", "type": "function", "function": {"name": "add", "arguments": ""}}]}),
            json!({"tool_calls": [{"index": 0, "function": {"arguments": "{\"x\":"}}]}),
            json!({"tool_calls": [{"index": 1, "id": "b", "function": {"name": "now"}}]}),
            json!({"tool_calls": [{"index": 0, "function": {"arguments": "1}"}}]}),
        ]);
        assert_eq!(
            calls(&reply),
            [
                ("a", "add", r#"{"x":1}"#.to_owned()),
                ("b", "now", "{}".to_owned())
            ]
        );
    }

    #[test]
    fn whole_calls_without_index_or_under_the_same_one_stay_apart() {
        let call = |id, name| json!({"id": id, "function": {"name": name, "arguments": {"city": "Oslo"}}, "index": 0});
        let same_index = assembled(&[
            json!({"tool_calls": [call("a", "x")]}),
            json!({"tool_calls": [call("b", "y")]}),
        ]);
        assert_eq!(same_index.calls.len(), 2);
        let bare = |name| json!({"function": {"name": name, "arguments": {"city": "Oslo"}}});
        let no_index = assembled(&[json!({"tool_calls": [bare("x"), bare("y")]})]);
        assert_eq!(
            calls(&no_index),
            [
                ("call_0", "x", r#"{"city":"Oslo"}"#.to_owned()),
                ("call_1", "y", r#"{"city":"Oslo"}"#.to_owned())
            ]
        );
    }

    #[test]
    fn whole_calls_with_the_same_index_and_no_id_stay_apart() {
        let call = |arguments| json!({"tool_calls": [{"index": 0, "id": "", "function": {"name": "x", "arguments": arguments}}]});
        let signed =
            json!({"tool_calls": [{"index": 0, "extra_content": {"google": {"thought_signature": "s"}}}]});
        let reply = assembled(&[call("{\"a\":"), call("1}"), signed, call("{\"a\":2}")]);
        assert_eq!(
            calls(&reply),
            [
                ("call_0", "x", r#"{"a":1}"#.to_owned()),
                ("call_1", "x", r#"{"a":2}"#.to_owned())
            ]
        );
        assert_eq!(
            reply.native.unwrap().parts,
            json!({"signatures": {"call_0": {"google": {"thought_signature": "s"}}}})
        );
    }

    #[test]
    fn a_repeated_call_counts_once_and_ends_the_answer() {
        let piece = |place: usize| {
            let call = json!({"index": place, "id": format!("id{place}"),
                "function": {"name": "add_task", "arguments": "{\"title\": \"Milk\"}"}});
            json!({"choices": [{"index": 0, "delta": {"tool_calls": [call]}}]}).to_string()
        };
        let mut assembly = Assembly::default();
        let taken = (0..100).take_while(|place| {
            assembly.take(&piece(*place)).unwrap();
            !assembly.is_endless()
        });
        assert_eq!(taken.count(), REPEATED_CALLS_MAX + 1);
        let reply = assembly.finish(&ChatRequest::default()).unwrap();
        assert_eq!(
            calls(&reply),
            [("id0", "add_task", r#"{"title":"Milk"}"#.to_owned())]
        );
    }

    #[test]
    fn a_token_limit_costs_only_the_last_call() {
        let body = |calls: Value| {
            json!({"choices": [{"message": {"tool_calls": calls}, "finish_reason": "length"}]}).to_string()
        };
        let whole_call = json!({"id": "a", "function": {"name": "now", "arguments": "{\"city\": \"Oslo\"}"}});
        let cut_call = json!({"id": "b", "function": {"name": "now", "arguments": "{\"city\": \"Ber"}});
        let read = |calls| whole(body(calls).as_bytes(), &ChatRequest::default());
        let reply = read(json!([whole_call, cut_call])).unwrap();
        assert_eq!(calls(&reply), [("a", "now", r#"{"city":"Oslo"}"#.to_owned())]);
        assert!(matches!(
            read(json!([cut_call])),
            Err(EndpointError::Arguments { .. })
        ));
    }

    #[test]
    fn what_is_no_json_object_is_named() {
        let body = json!({"choices": [{"message": {"tool_calls": [
            {"id": "1", "function": {"name": "add", "arguments": "{x: 1}"}}]}}]});
        let error = whole(body.to_string().as_bytes(), &ChatRequest::default()).unwrap_err();
        assert!(
            error.to_string().starts_with("called add with invalid arguments"),
            "{error}"
        );
    }
}
