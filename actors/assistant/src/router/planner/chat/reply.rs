//! What an endpoint answers, put together from its pieces. Pure.
//!
//! Servers differ in how they send tool calls: some leave out the index or the id, some send the arguments as an object
//! instead of text, some the whole call at once, some the model's text with the call in it. All of that is read.

use serde::Deserialize;
use serde_json::Value;

use super::error::{self, EndpointError};
use super::repetition::Recent;
use super::request::ChatRequest;
use super::thoughts::{Said, Spoken};
use super::written_calls::{self, Withholding};
use crate::router::planner::Arguments;
use troupe_models::endpoint::usage::TokenUsage;

/// Calls in one answer.
pub(super) const CALLS_MAX: usize = 128;
/// Repeated calls in one answer after which the model is stopped: small models go on with the same call until their context is full.
const REPEATED_CALLS_MAX: usize = 3;
/// `finish_reason` of an answer that reached the server's token limit.
const CUT_OFF: &str = "length";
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

/// The parts of a reply that only its provider understands, such as reasoning and signatures. Stored with the conversation.
#[derive(Debug, Clone, PartialEq, serde::Serialize, Deserialize)]
pub struct NativeReply {
    /// Identifies the endpoint and the model that replied: no other gets `parts`.
    pub origin: String,
    pub parts: Value,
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
    /// Thoughts, by one of two names or by both.
    #[serde(default)]
    reasoning_content: Option<Value>,
    #[serde(default)]
    reasoning: Option<Value>,
    #[serde(default)]
    tool_calls: Option<Vec<CallPiece>>,
}

#[derive(Deserialize)]
struct CallPiece {
    #[serde(default)]
    index: Option<usize>,
    #[serde(default)]
    id: Option<String>,
    function: FunctionPiece,
}

#[derive(Deserialize)]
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
}

/// An answer of which not all may have come.
#[derive(Default)]
pub(super) struct Assembly {
    text: String,
    spoken: Spoken,
    withholding: Withholding,
    calls: Vec<PartialCall>,
    usage: TokenUsage,
    is_complete: bool,
    is_cut_off: bool,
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

    /// Takes a piece and returns the text that it adds.
    pub fn take(&mut self, piece: &str) -> Result<Said, EndpointError> {
        let piece: Completion =
            serde_json::from_str(piece).map_err(|error| EndpointError::Unexpected(error.to_string()))?;
        if let Some(said) = piece.error.filter(|said| !said.is_null()) {
            let words = error::message(&said).unwrap_or_else(|| said.to_string());
            return Err(EndpointError::Unexpected(words));
        }
        if let Some(usage) = piece.usage {
            self.usage = usage;
        }
        let Some(choice) = piece.choices.into_iter().next() else {
            return Ok(Said::default());
        };
        self.is_complete |= choice.finish_reason.is_some();
        self.is_cut_off |= choice.finish_reason.as_deref() == Some(CUT_OFF);
        let Some(message) = choice.message else {
            return Ok(Said::default());
        };
        for call in message.tool_calls.unwrap_or_default() {
            self.take_call(call)?;
        }
        let thoughts = message.reasoning_content.or(message.reasoning);
        self.listen(&thoughts.map(text_of).unwrap_or_default());
        let content = message.content.map(text_of).unwrap_or_default();
        self.listen(&content);
        let said = self.spoken.take(&content);
        if said.begins_anew {
            self.began_with_thoughts = true;
            (self.text, self.withholding) = Default::default();
        }
        let text = self.withholding.take(&said.text);
        self.text.push_str(&text);
        Ok(Said { text, ..said })
    }

    /// Whether the endpoint has said why it ended.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Whether the model repeats itself or writes too much, so that nothing useful will follow.
    pub fn is_endless(&self) -> bool {
        self.is_endless || self.text.len() > TEXT_BYTES_MAX
    }

    fn listen(&mut self, piece: &str) {
        self.is_endless |= self.recent.repeats_with(piece);
    }

    /// The answer as a whole. Its text begins with all that was returned before, without thoughts.
    pub fn finish(mut self, request: &ChatRequest) -> Result<ChatReply, EndpointError> {
        let mut calls = Vec::with_capacity(self.calls.len());
        for call in self.calls.into_iter().enumerate().map(PartialCall::finish) {
            match call {
                Ok(call) => calls.push(call),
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
            native: None,
            is_filtered: false,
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
        let name = piece.function.name.unwrap_or_default();
        // Some servers count all calls as the first: a call with an id and a name of its own is another one.
        let goes_on = |call: &PartialCall| {
            let is_another = !id.is_empty() && id != call.id;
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
        match piece.function.arguments {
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
    fn finish((place, call): (usize, Self)) -> Result<FunctionCall, EndpointError> {
        let text = call.arguments.trim();
        let arguments = if text.is_empty() || text == "null" {
            Arguments::new()
        } else {
            serde_json::from_str(text).map_err(|error| EndpointError::Arguments {
                function: call.name.clone(),
                detail: error.to_string(),
            })?
        };
        let id = if call.id.is_empty() {
            format!("call_{place}")
        } else {
            call.id
        };
        Ok(FunctionCall {
            id,
            name: call.name,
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
