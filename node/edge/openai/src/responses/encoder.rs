//! A turn as a response: its calls are items of their own, and the answer is a message. Pure: events of the conversation in,
//! events of the stream out, and the response at any time.

use troupe_protocol::{
    conversation::{ConversationEvent, ToolCall, Turn},
    language_model::ModelUsage,
    openai::chat::Usage,
    openai::responses::{
        event::{EventBody, PartPosition, StreamEvent},
        response::{CallError, Item, Part, Response, ResponseError, ResponseOptions, Status},
    },
};

use super::place::ResponsePlace;
use crate::stream::{is_closed, output_of, rest_of};

/// A response while its turn runs.
#[derive(Debug)]
pub struct ResponseEncoder {
    place: ResponsePlace,
    response: Response,
    prompt_bytes: u64,
    sequence_number: u64,
    /// The items of the calls, and whether each has ended.
    calls: Vec<(usize, bool)>,
    /// The item of the message, from its first words.
    message: Option<usize>,
    /// The text so far.
    text: String,
    /// Its length in UTF-16 code units.
    units: usize,
}

/// What a response has from its request.
#[derive(Debug, Clone)]
pub struct ResponseHead {
    pub model: String,
    pub created_at: i64,
    pub previous_response_id: Option<String>,
    pub prompt_bytes: u64,
    pub options: ResponseOptions,
}

impl ResponseEncoder {
    pub fn new(place: ResponsePlace, head: ResponseHead) -> Self {
        Self {
            response: Response {
                id: place.response_id(&head.model),
                object: "response",
                created_at: head.created_at,
                completed_at: None,
                status: Status::InProgress,
                error: None,
                incomplete_details: None,
                model: head.model,
                output: Vec::new(),
                previous_response_id: head.previous_response_id,
                usage: None,
                options: head.options,
            },
            place,
            prompt_bytes: head.prompt_bytes,
            sequence_number: 0,
            calls: Vec::new(),
            message: None,
            text: String::new(),
            units: 0,
        }
    }

    /// The response as far as it is known.
    pub fn into_response(self) -> Response {
        self.response
    }

    /// The first events.
    pub fn opening(&mut self) -> Vec<StreamEvent> {
        let response = Box::new(self.response.clone());
        self.numbered(vec![
            EventBody::Created {
                response: response.clone(),
            },
            EventBody::InProgress { response },
        ])
    }

    /// The events for a change of the turn.
    pub fn on(&mut self, event: &ConversationEvent) -> Vec<StreamEvent> {
        let events = match event {
            ConversationEvent::TurnStarted { turn } | ConversationEvent::TurnChanged { turn } => {
                self.calls_of(turn)
            }
            ConversationEvent::AnswerChunk { offset, text, .. } if *offset as usize == self.units => {
                self.write(text)
            }
            // Already sent, or after a gap, which the end of the turn closes.
            ConversationEvent::AnswerChunk { .. } => Vec::new(),
            ConversationEvent::TurnEnded { turn } => {
                let mut events = self.calls_of(turn);
                events.extend(self.write(&rest_of(&turn.answer, &self.text)));
                let ended_ms = turn.at.unix_ms() + turn.duration_ms.unwrap_or_default() as i64;
                events.extend(self.end(ended_ms.div_euclid(1_000), turn.usage.as_deref()));
                events
            }
            ConversationEvent::SummaryChanged { .. } | ConversationEvent::Deleted => Vec::new(),
        };
        self.numbered(events)
    }

    /// The events of an answer that needed no turn.
    pub fn answer(&mut self, text: &str, usage: Option<&ModelUsage>) -> Vec<StreamEvent> {
        let mut events = self.write(text);
        events.extend(self.end(self.response.created_at, usage));
        self.numbered(events)
    }

    /// The last event of a response that fails.
    pub fn fail(&mut self, message: String, is_for_load: bool) -> Vec<StreamEvent> {
        self.response.status = Status::Failed;
        self.response.error = Some(ResponseError {
            code: if is_for_load {
                "rate_limit_exceeded"
            } else {
                "server_error"
            },
            message,
        });
        let response = Box::new(self.response.clone());
        self.numbered(vec![EventBody::Failed { response }])
    }

    fn numbered(&mut self, events: Vec<EventBody>) -> Vec<StreamEvent> {
        let numbered = events.into_iter().map(|what| {
            let sequence_number = self.sequence_number;
            self.sequence_number += 1;
            StreamEvent {
                what,
                sequence_number,
            }
        });
        numbered.collect()
    }

    fn calls_of(&mut self, turn: &Turn) -> Vec<EventBody> {
        let mut events = Vec::new();
        for (number, call) in turn.calls.iter().enumerate() {
            if number >= self.calls.len() {
                events.extend(self.call_started(number, call));
            }
            let (output_index, is_over) = self.calls[number];
            if is_closed(call, turn) && !is_over {
                self.calls[number].1 = true;
                events.extend(self.call_ended(number, output_index, call));
            }
        }
        events
    }

    fn call_started(&mut self, number: usize, call: &ToolCall) -> Vec<EventBody> {
        let output_index = self.response.output.len();
        self.calls.push((output_index, false));
        let item_id = self.place.call_id(number);
        let item = call_item(item_id.clone(), call, Status::InProgress);
        self.response.output.push(item.clone());
        let arguments = call.arguments.to_string();
        vec![
            EventBody::ItemAdded { output_index, item },
            EventBody::CallInProgress {
                output_index,
                item_id: item_id.clone(),
            },
            EventBody::ArgumentsDelta {
                output_index,
                item_id: item_id.clone(),
                delta: arguments.clone(),
            },
            EventBody::ArgumentsDone {
                output_index,
                item_id,
                arguments,
            },
        ]
    }

    fn call_ended(&mut self, number: usize, output_index: usize, call: &ToolCall) -> Vec<EventBody> {
        let item_id = self.place.call_id(number);
        let status = if call.failed {
            Status::Failed
        } else if call.is_over() {
            Status::Completed
        } else {
            Status::Incomplete
        };
        let item = call_item(item_id.clone(), call, status);
        self.response.output[output_index] = item.clone();
        if !call.is_over() {
            return vec![EventBody::ItemDone { output_index, item }];
        }
        let ended = if call.failed {
            EventBody::CallFailed {
                output_index,
                item_id,
            }
        } else {
            EventBody::CallCompleted {
                output_index,
                item_id,
            }
        };
        vec![ended, EventBody::ItemDone { output_index, item }]
    }

    fn write(&mut self, text: &str) -> Vec<EventBody> {
        if text.is_empty() {
            return Vec::new();
        }
        let mut events = Vec::new();
        if self.message.is_none() {
            let output_index = self.response.output.len();
            self.message = Some(output_index);
            let item = self.message_item(Status::InProgress);
            self.response.output.push(item.clone());
            events.push(EventBody::ItemAdded { output_index, item });
            let part = Part::output("");
            events.push(EventBody::PartAdded { at: self.at(), part });
        }
        self.text.push_str(text);
        self.units += text.encode_utf16().count();
        events.push(EventBody::TextDelta {
            at: self.at(),
            delta: text.to_owned(),
            logprobs: [],
        });
        events
    }

    fn end(&mut self, completed_at: i64, usage: Option<&ModelUsage>) -> Vec<EventBody> {
        let mut events = Vec::new();
        if let Some(output_index) = self.message {
            let item = self.message_item(Status::Completed);
            self.response.output[output_index] = item.clone();
            events.push(EventBody::TextDone {
                at: self.at(),
                text: self.text.clone(),
                logprobs: [],
            });
            let part = Part::output(self.text.clone());
            events.push(EventBody::PartDone { at: self.at(), part });
            events.push(EventBody::ItemDone { output_index, item });
        }
        self.response.status = Status::Completed;
        self.response.completed_at = Some(completed_at);
        let usage = Usage::new(usage, self.prompt_bytes, self.text.len() as u64);
        self.response.usage = Some(usage.into());
        events.push(EventBody::Completed {
            response: Box::new(self.response.clone()),
        });
        events
    }

    fn at(&self) -> PartPosition {
        PartPosition {
            item_id: self.place.message_id(),
            output_index: self.message.unwrap_or_default(),
            content_index: 0,
        }
    }

    fn message_item(&self, status: Status) -> Item {
        let part = (status != Status::InProgress).then(|| Part::output(self.text.clone()));
        Item::Message {
            id: self.place.message_id(),
            status,
            role: "assistant",
            content: part.into_iter().collect(),
        }
    }
}

fn call_item(id: String, call: &ToolCall, status: Status) -> Item {
    let result = output_of(call);
    let reason = || call.problem.as_ref().map(|problem| problem.detail.clone());
    let error = call.failed.then(|| CallError {
        kind: "mcp_tool_execution_error",
        content: result
            .clone()
            .or_else(reason)
            .unwrap_or_else(|| "the call failed".to_owned()),
    });
    Item::McpCall {
        id,
        status,
        server_label: call.server.clone(),
        name: call.tool.clone(),
        arguments: call.arguments.to_string(),
        output: if !call.failed { result } else { None },
        error,
        approval_request_id: None,
    }
}

#[cfg(test)]
mod tests;
