//! A turn as events of a Realtime response. Pure: takes events of the conversation, returns events for the client.
//!
//! Each call is an item, and the message with the answer follows the calls. A spoken answer is synthesised sentence by sentence:
//! [`SpokenResponse::next_sentence`] returns the next sentence, and [`SpokenResponse::said`] takes its audio.
//!
//! Of an interrupted answer, all written text counts, whether or not it was played: the conversation continues from the answer of
//! the router.

use std::collections::VecDeque;

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::Value;
use troupe_multimodal::speech::sentences::SentenceSplitter;
use troupe_multimodal::speech::sound::{SPOKEN_HZ, pcm};
use troupe_protocol::{
    conversation::{ConversationEvent, ToolCall, Turn},
    language_model::ModelUsage,
    openai::{
        chat::Usage,
        error::ErrorObject,
        realtime::{
            server::{
                CallError, EventBody, Item, ItemPosition, Part, Response, ResponseUsage, SpokenPart, Status,
                StatusDetails,
            },
            session::Modality,
        },
    },
};

use super::remark::WrittenRemark;
use super::talk::new_id;
use crate::stream::{is_closed, output_of, rest_of};

/// Samples in one event: half a second.
const DELTA_SAMPLES: usize = SPOKEN_HZ as usize / 2;

/// Why a response ends early.
#[derive(Debug)]
pub enum StopReason {
    /// The client cancelled it.
    Client,
    /// The person has started to speak.
    Speech,
    /// An error has occurred.
    Failed(ErrorObject),
}

/// A response in progress.
#[derive(Debug)]
pub struct SpokenResponse {
    response: Response,
    prompt_bytes: u64,
    /// What the language model has used for the turn.
    model_usage: Option<Box<ModelUsage>>,
    /// The item before the response.
    before_id: Option<String>,
    /// The IDs of the calls that were sent, and whether their end was sent.
    calls: Vec<(String, bool)>,
    message: Option<ItemPosition>,
    /// The text that was sent.
    text: String,
    /// The text that was written, sent or not.
    written: String,
    /// Its length in UTF-16 code units.
    units: usize,
    /// Written text that is still to be synthesised.
    unsaid: SentenceSplitter,
    sentences: VecDeque<String>,
    /// The sentence that is being synthesised.
    saying: Option<String>,
    /// Whether the text is complete.
    is_written: bool,
}

impl SpokenResponse {
    /// A response in this format, after this item.
    pub fn new(
        modality: Modality,
        conversation_id: Option<String>,
        metadata: Option<Value>,
        prompt_bytes: u64,
        before_id: Option<String>,
    ) -> Self {
        let response = Response {
            id: new_id("resp"),
            object: "realtime.response",
            status: Status::InProgress,
            status_details: None,
            output: Vec::new(),
            conversation_id,
            output_modalities: [modality],
            metadata,
            usage: None,
        };
        Self {
            response,
            prompt_bytes,
            model_usage: None,
            before_id,
            calls: Vec::new(),
            message: None,
            text: String::new(),
            written: String::new(),
            units: 0,
            unsaid: SentenceSplitter::default(),
            sentences: VecDeque::new(),
            saying: None,
            is_written: false,
        }
    }

    /// The ID of the response.
    pub fn id(&self) -> &str {
        &self.response.id
    }

    /// Whether all events were sent.
    pub fn is_over(&self) -> bool {
        self.response.status != Status::InProgress
    }

    /// What it came to.
    pub fn into_output(self) -> Vec<Item> {
        self.response.output
    }

    /// The first events.
    pub fn opening(&self) -> Vec<EventBody> {
        vec![EventBody::ResponseCreated {
            response: self.response.clone(),
        }]
    }

    /// The events for a change of the turn.
    pub fn on(&mut self, event: &ConversationEvent) -> Vec<EventBody> {
        match event {
            ConversationEvent::TurnStarted { turn } | ConversationEvent::TurnChanged { turn } => {
                self.model_usage.clone_from(&turn.usage);
                self.calls_of(turn)
            }
            ConversationEvent::AnswerChunk { offset, text, .. } if *offset as usize == self.units => {
                self.write(text)
            }
            // Already sent, or after a gap, which the end of the turn closes.
            ConversationEvent::AnswerChunk { .. } => Vec::new(),
            ConversationEvent::TurnEnded { turn } => {
                self.model_usage.clone_from(&turn.usage);
                let mut events = self.calls_of(turn);
                events.extend(self.write_last(&rest_of(&turn.answer, &self.written)));
                events
            }
            ConversationEvent::SummaryChanged { .. } | ConversationEvent::Deleted => Vec::new(),
        }
    }

    /// The events for a remark, which is the whole response.
    pub fn on_remark(&mut self, remark: WrittenRemark) -> Vec<EventBody> {
        self.model_usage = remark.usage.map(Box::new);
        self.write_last(&remark.text)
    }

    fn write_last(&mut self, text: &str) -> Vec<EventBody> {
        let mut events = self.write(text);
        self.is_written = true;
        self.sentences.extend(self.unsaid.finish());
        events.extend(self.end_if_complete());
        events
    }

    /// The next sentence to synthesise; `None` while one is in progress, or until a sentence is complete.
    pub fn next_sentence(&mut self) -> Option<String> {
        if self.saying.is_none() {
            self.saying = self.sentences.pop_front();
            return self.saying.clone();
        }
        None
    }

    /// Takes the audio of this sentence.
    pub fn said(&mut self, samples: &[f32]) -> Vec<EventBody> {
        let Some(sentence) = self.saying.take() else {
            return Vec::new();
        };
        let (at, mut events) = self.message();
        self.text.push_str(&sentence);
        events.push(EventBody::TranscriptDelta {
            at: at.clone(),
            delta: sentence,
        });
        events.extend(samples.chunks(DELTA_SAMPLES).map(|some| EventBody::AudioDelta {
            at: at.clone(),
            delta: STANDARD.encode(pcm::encode(some)),
        }));
        events.extend(self.end_if_complete());
        events
    }

    fn end_if_complete(&mut self) -> Vec<EventBody> {
        if self.is_written && self.sentences.is_empty() && self.saying.is_none() {
            self.end(Status::Completed, None)
        } else {
            Vec::new()
        }
    }

    fn is_heard(&self) -> bool {
        self.response.output_modalities == [Modality::Audio]
    }

    /// Ends the response early.
    pub fn stop(&mut self, why: StopReason) -> Vec<EventBody> {
        let mut events = Vec::new();
        // The conversation continues from the written text, whether or not it was played.
        if self.is_written {
            let unsaid = self.saying.take().into_iter().chain(self.sentences.drain(..));
            let unsaid: String = unsaid.collect();
            if !unsaid.is_empty() {
                events = self.message().1;
                self.text.push_str(&unsaid);
            }
        }
        let (status, reason, error) = match why {
            StopReason::Client => (Status::Cancelled, Some("client_cancelled"), None),
            StopReason::Speech => (Status::Cancelled, Some("turn_detected"), None),
            StopReason::Failed(error) => (Status::Failed, None, Some(error)),
        };
        let details = StatusDetails {
            kind: status,
            reason,
            error,
        };
        events.extend(self.end(status, Some(details)));
        events
    }

    fn calls_of(&mut self, turn: &Turn) -> Vec<EventBody> {
        let mut events = Vec::new();
        for (place, call) in turn.calls.iter().enumerate() {
            if place >= self.calls.len() {
                events.extend(self.call_started(call));
            }
            if is_closed(call, turn) && !self.calls[place].1 {
                events.extend(self.call_ended(place, call));
            }
        }
        events
    }

    fn call_started(&mut self, call: &ToolCall) -> Vec<EventBody> {
        let id = new_id("mcp");
        let output_index = self.next_index();
        self.calls.push((id.clone(), false));
        let item = item_of(id.clone(), call);
        let mut events = self.added(output_index, item);
        events.push(EventBody::CallArguments {
            response_id: self.response.id.clone(),
            item_id: id.clone(),
            output_index,
            arguments: call.arguments.to_string(),
        });
        events.push(EventBody::CallInProgress {
            item_id: id,
            output_index,
        });
        events
    }

    fn call_ended(&mut self, place: usize, call: &ToolCall) -> Vec<EventBody> {
        self.calls[place].1 = true;
        let item_id = self.calls[place].0.clone();
        let output = &self.response.output;
        let output_index = output
            .iter()
            .position(|item| item.id() == item_id)
            .unwrap_or_default() as u32;
        let item = item_of(item_id.clone(), call);
        if !call.is_over() {
            return self.done(output_index, item);
        }
        let end = if call.failed {
            EventBody::CallFailed {
                item_id,
                output_index,
            }
        } else {
            EventBody::CallCompleted {
                item_id,
                output_index,
            }
        };
        let mut events = vec![end];
        events.extend(self.done(output_index, item));
        events
    }

    /// Adds text to the answer.
    fn write(&mut self, text: &str) -> Vec<EventBody> {
        if text.is_empty() {
            return Vec::new();
        }
        self.written.push_str(text);
        self.units += text.encode_utf16().count();
        if self.is_heard() {
            self.sentences.extend(self.unsaid.push(text));
            return Vec::new();
        }
        let (at, mut events) = self.message();
        self.text.push_str(text);
        let delta = text.to_owned();
        events.push(EventBody::TextDelta { at, delta });
        events
    }

    /// The position of the message, which is created with its first words.
    fn message(&mut self) -> (ItemPosition, Vec<EventBody>) {
        if let Some(place) = &self.message {
            return (place.clone(), Vec::new());
        }
        let at = ItemPosition {
            response_id: self.response.id.clone(),
            item_id: new_id("item"),
            output_index: self.next_index(),
            content_index: 0,
        };
        self.message = Some(at.clone());
        let item = self.message_item(&at, Status::InProgress);
        let mut events = self.added(at.output_index, item);
        let part = self.part();
        events.push(EventBody::PartAdded { at: at.clone(), part });
        (at, events)
    }

    fn end(&mut self, status: Status, details: Option<StatusDetails>) -> Vec<EventBody> {
        let mut events = Vec::new();
        if let Some(at) = self.message.clone() {
            let text = self.text.clone();
            if self.is_heard() {
                events.push(EventBody::AudioDone { at: at.clone() });
                events.push(EventBody::TranscriptDone {
                    at: at.clone(),
                    transcript: text,
                });
            } else {
                events.push(EventBody::TextDone { at: at.clone(), text });
            }
            let part = self.part();
            events.push(EventBody::PartDone { at: at.clone(), part });
            let how = match status {
                Status::Completed => Status::Completed,
                _ => Status::Incomplete,
            };
            let item = self.message_item(&at, how);
            events.extend(self.done(at.output_index, item));
        }
        let usage = Usage::new(
            self.model_usage.as_deref(),
            self.prompt_bytes,
            self.text.len() as u64,
        );
        self.response.usage = Some(ResponseUsage {
            input_tokens: usage.prompt_tokens,
            output_tokens: usage.completion_tokens,
            total_tokens: usage.total_tokens,
            input_token_details: usage.prompt_tokens_details,
        });
        self.response.status = status;
        self.response.status_details = details;
        events.push(EventBody::ResponseDone {
            response: self.response.clone(),
        });
        events
    }

    /// The ID of the item before the one at this position of the response.
    fn id_before(&self, place: usize) -> Option<String> {
        match place.checked_sub(1) {
            Some(before) => self.response.output.get(before).map(|item| item.id().to_owned()),
            None => self.before_id.clone(),
        }
    }

    fn next_index(&self) -> u32 {
        self.response.output.len() as u32
    }

    fn added(&mut self, output_index: u32, item: Item) -> Vec<EventBody> {
        let previous_item_id = self.id_before(self.response.output.len());
        self.response.output.push(item.clone());
        vec![
            EventBody::OutputItemAdded {
                response_id: self.response.id.clone(),
                output_index,
                item: item.clone(),
            },
            EventBody::ItemAdded {
                item,
                previous_item_id,
            },
        ]
    }

    fn done(&mut self, output_index: u32, item: Item) -> Vec<EventBody> {
        let place = output_index as usize;
        let previous_item_id = self.id_before(place);
        self.response.output[place] = item.clone();
        vec![
            EventBody::OutputItemDone {
                response_id: self.response.id.clone(),
                output_index,
                item: item.clone(),
            },
            EventBody::ItemDone {
                item,
                previous_item_id,
            },
        ]
    }

    fn part(&self) -> SpokenPart {
        let text = self.text.clone();
        if self.is_heard() {
            SpokenPart::Audio { transcript: text }
        } else {
            SpokenPart::Text { text }
        }
    }

    fn message_item(&self, at: &ItemPosition, status: Status) -> Item {
        let said = || {
            if self.is_heard() {
                Part {
                    kind: "output_audio",
                    text: None,
                    transcript: Some(self.text.clone()),
                }
            } else {
                Part {
                    kind: "output_text",
                    text: Some(self.text.clone()),
                    transcript: None,
                }
            }
        };
        Item::Message {
            id: at.item_id.clone(),
            object: "realtime.item",
            status,
            role: "assistant",
            content: (status != Status::InProgress).then(said).into_iter().collect(),
        }
    }
}

fn item_of(id: String, call: &ToolCall) -> Item {
    let output = output_of(call);
    let error = call.failed.then(|| CallError {
        kind: "tool_execution_error",
        message: output.clone().unwrap_or_else(|| "the call failed".to_owned()),
    });
    Item::McpCall {
        id,
        server_label: call.server.clone(),
        name: call.tool.clone(),
        arguments: call.arguments.to_string(),
        output,
        error,
        approval_request_id: None,
    }
}

#[cfg(test)]
mod tests;
