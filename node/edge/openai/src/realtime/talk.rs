//! Settings and items of a session. Pure.

mod items;

use serde_json::Value;
use troupe_multimodal::speech::language::{Language, LanguageHint, NoLanguage};
use troupe_protocol::id::ConversationId;
use troupe_protocol::{
    error::Code,
    openai::{
        question::{ChatQuestion, Speaker, joined},
        realtime::{
            ClientEvent, GivenItem, ResponseOptions,
            server::{EventBody, Item, Part, Status},
            session::{
                Audio, AudioFormat, AudioInput, AudioOutput, Modality, SAMPLE_RATE_HZ, Session,
                SessionChange, TurnDetection,
            },
        },
    },
};

use self::items::{added, held_by, item_of, message_keys, text_of};
use super::answered::{AnsweredMessages, MessageKey};
use super::remark::RemarkRequest;
use crate::error::{HandlerResult, OpenAiRefusal};
use crate::voices;

/// Maximum number of items of a session.
const ITEMS_MAX: usize = 2_048;
/// Maximum size of all messages.
const MESSAGES_BYTES_MAX: usize = 1024 * 1024;
/// Speeds of speech.
const SPEED: std::ops::RangeInclusive<f32> = 0.25..=1.5;

/// The name of the default voice.
const USUAL_VOICE: &str = "heart";

const AFTER_REMARK: &str = "After your last answer the person was silent, and you spoke again. The next message may reply to that \
    instead. Your instructions for it were:";

/// A unique ID.
pub fn new_id(kind: &str) -> String {
    format!("{kind}_{}", ulid::Ulid::generate())
}

fn spoken(transcription: Option<&Value>) -> HandlerResult<LanguageHint> {
    let stated = transcription.and_then(|wanted| wanted.get("language")?.as_str());
    let Some(language) = stated.filter(|language| !language.is_empty()) else {
        return Ok(LanguageHint::Usual);
    };
    let language: Result<Language, _> = language.parse();
    let refused = |error: NoLanguage| {
        OpenAiRefusal::at("session.audio.input.transcription.language", error.to_string())
    };
    language.map(LanguageHint::In).map_err(refused)
}

/// A session.
#[derive(Debug)]
pub struct VoiceSession {
    /// The settings.
    pub session: Session,
    /// Why speech output is unavailable, if so.
    mute: Option<String>,
    items: Vec<Item>,
    /// Size of all messages.
    held_bytes: usize,
    pub answered: AnsweredMessages,
    /// The instructions of the last response, if that was a remark.
    last_remark: Option<String>,
    /// Absent before the first question, and after the client has rewritten the history.
    conversation: Option<SessionConversation>,
}

/// What a response answers.
#[derive(Debug)]
pub enum ResponseInput {
    NewQuestion(ChatQuestion),
    /// The last message, whose response has ended before any call.
    RepeatedQuestion(ChatQuestion),
    Remark(RemarkRequest),
}

#[derive(Debug)]
struct SessionConversation {
    id: ConversationId,
    model: String,
    /// How many messages it had with its last question.
    messages: usize,
}

impl VoiceSession {
    /// A session with this model, without items. Answers are spoken unless speech output is unavailable.
    pub fn new(model: String, mute: Option<String>) -> Self {
        let modality = match mute {
            None => Modality::Audio,
            Some(_) => Modality::Text,
        };
        let session = Session {
            kind: "realtime",
            object: "realtime.session",
            id: new_id("sess"),
            model,
            output_modalities: [modality],
            instructions: String::new(),
            tools: [],
            tool_choice: "auto",
            max_output_tokens: "inf",
            audio: Audio {
                input: AudioInput {
                    format: AudioFormat::default(),
                    transcription: None,
                    noise_reduction: None,
                    turn_detection: Some(TurnDetection::default()),
                },
                output: AudioOutput {
                    format: AudioFormat::default(),
                    voice: USUAL_VOICE.to_owned(),
                    speed: 1.0,
                },
            },
        };
        Self {
            session,
            mute,
            items: Vec::new(),
            held_bytes: 0,
            answered: AnsweredMessages::default(),
            last_remark: None,
            conversation: None,
        }
    }

    /// Applies an event that concerns only the session; returns the events for the client.
    pub fn on(&mut self, event: ClientEvent) -> HandlerResult<Vec<EventBody>> {
        match event {
            ClientEvent::SessionUpdate { session } => {
                self.set(*session)?;
                let session = Box::new(self.session.clone());
                Ok(vec![EventBody::SessionUpdated { session }])
            }
            ClientEvent::ItemCreate {
                item,
                previous_item_id,
            } => {
                let is_inserted = previous_item_id.is_some() && previous_item_id != self.last_id();
                let events = self.add(&item, previous_item_id.as_deref())?;
                if is_inserted
                    || matches!(
                        self.items.last(),
                        Some(Item::Message {
                            role: "assistant",
                            ..
                        })
                    )
                {
                    self.conversation = None;
                }
                Ok(events)
            }
            ClientEvent::ItemDelete { item_id } => {
                let place = self.place_of(&item_id)?;
                self.held_bytes -= held_by(&self.items.remove(place));
                self.answered.forget_deleted(|| message_keys(&self.items));
                self.conversation = None;
                Ok(vec![EventBody::ItemDeleted { item_id }])
            }
            ClientEvent::ItemRetrieve { item_id } => {
                let item = self.items[self.place_of(&item_id)?].clone();
                Ok(vec![EventBody::ItemRetrieved { item }])
            }
            // Answered messages stay unchanged, as they do in the conversation.
            ClientEvent::ItemTruncate {
                item_id,
                content_index,
                audio_end_ms,
            } => {
                self.place_of(&item_id)?;
                Ok(vec![EventBody::ItemTruncated {
                    item_id,
                    content_index,
                    audio_end_ms,
                }])
            }
            _ => Ok(Vec::new()),
        }
    }

    /// The language that people speak.
    pub fn spoken(&self) -> LanguageHint {
        // Invalid values were rejected earlier.
        spoken(self.session.audio.input.transcription.as_ref()).unwrap_or_default()
    }

    /// The ID of the last item.
    pub fn last_id(&self) -> Option<String> {
        self.items.last().map(|item| item.id().to_owned())
    }

    /// Adds the items of a response.
    pub fn take_in(&mut self, items: Vec<Item>) {
        self.held_bytes += items.iter().map(held_by).sum::<usize>();
        self.items.extend(items);
    }

    /// Notes the conversation that has received so many messages.
    pub fn set_conversation(&mut self, id: ConversationId, messages: usize) {
        let model = self.session.model.clone();
        self.conversation = Some(SessionConversation { id, model, messages });
    }

    pub fn conversation_id(&self) -> Option<ConversationId> {
        self.conversation.as_ref().map(|conversation| conversation.id)
    }

    /// The conversation that a question continues. All that the person has said since the last question becomes part of this one.
    pub fn continue_conversation(&self, said: &mut ChatQuestion) -> Option<ConversationId> {
        let conversation = self
            .conversation
            .as_ref()
            .filter(|known| known.model == self.session.model)?;
        for (speaker, text) in said.before.iter().skip(conversation.messages).rev() {
            if *speaker == Speaker::User {
                said.question = format!("{text}\n{}", said.question);
            }
        }
        Some(conversation.id)
    }

    /// The format of the response.
    pub fn modality(&self, options: &ResponseOptions) -> HandlerResult<Modality> {
        let wanted = options.output_modalities.as_deref();
        wanted.map_or(Ok(self.session.output_modalities[0]), |wanted| {
            self.able("response.output_modalities", wanted)
        })
    }

    /// What the next response answers. All messages count as answered from now on.
    pub fn begin_response(&mut self, options: &ResponseOptions) -> HandlerResult<ResponseInput> {
        if options.conversation.as_deref() == Some("none") || options.input.is_some() {
            let reason = "must be \"auto\", and `response.input` must be left out";
            return Err(OpenAiRefusal::at("response.conversation", reason));
        }
        // The answer will need memory, too.
        self.check_room_for(0)?;
        let own_instructions = options.instructions.clone().unwrap_or_default();
        let mut before = Vec::new();
        let mut instructions = vec![self.session.instructions.clone()];
        let mut last_message = None;
        let mut ends_with_noise = false;
        for item in &self.items {
            let Item::Message { id, role, .. } = item else {
                continue;
            };
            let text = text_of(item);
            match *role {
                "user" if text.trim().is_empty() => ends_with_noise = true,
                "user" => {
                    ends_with_noise = false;
                    last_message = Some((before.len(), MessageKey::new(id, &text)));
                    before.push((Speaker::User, text));
                }
                "assistant" if text.trim().is_empty() => {}
                "assistant" => before.push((Speaker::Assistant, text)),
                _ => instructions.push(text),
            }
        }
        let is_new = last_message.is_some_and(|(_, key)| self.answered.is_new(key));
        let is_repeated = own_instructions.trim().is_empty()
            && !ends_with_noise
            && last_message.is_some_and(|(_, key)| self.answered.may_repeat(key));
        let question = if is_new || is_repeated { last_message } else { None };
        self.answered
            .note_response(&message_keys(&self.items), question.map(|(_, key)| key));
        let Some((place, _)) = question else {
            self.last_remark = Some(own_instructions.clone());
            return Ok(ResponseInput::Remark(RemarkRequest {
                session_instructions: joined(&instructions),
                instructions: own_instructions,
                history: before,
            }));
        };
        instructions.push(own_instructions);
        // A remark is not among the turns of a conversation.
        if let Some(remark) = self.last_remark.take()
            && self.conversation.is_some()
        {
            instructions.push(format!("{AFTER_REMARK} {remark:?}"));
        }
        let bytes = before.iter().map(|(_, text)| text.len() as u64).sum();
        let (_, question) = before.swap_remove(place);
        before.truncate(place);
        let said = ChatQuestion {
            before,
            question,
            instructions: joined(&instructions),
            files: Vec::new(),
            earlier_files: Vec::new(),
            bytes,
            functions: 0,
        };
        if is_new {
            Ok(ResponseInput::NewQuestion(said))
        } else {
            Ok(ResponseInput::RepeatedQuestion(said))
        }
    }

    /// Adds a message after the named item, at the beginning (`root`), or at the end.
    pub fn add(&mut self, given: &GivenItem, after: Option<&str>) -> HandlerResult<Vec<EventBody>> {
        let item = item_of(given)?;
        self.check_room(&item)?;
        let place = match after {
            None => self.items.len(),
            Some("root") => 0,
            Some(id) => self.place_of(id)? + 1,
        };
        let previous_item_id = place
            .checked_sub(1)
            .map(|before| self.items[before].id().to_owned());
        self.held_bytes += held_by(&item);
        self.items.insert(place, item.clone());
        // A framework that connects again sends the history, whose messages have been answered.
        if matches!(
            item,
            Item::Message {
                role: "assistant",
                ..
            }
        ) {
            self.answered
                .note_response(&message_keys(&self.items[..place]), None);
        }
        Ok(added(item, previous_item_id))
    }

    fn check_room(&self, item: &Item) -> HandlerResult<()> {
        self.check_room_for(held_by(item))?;
        let id = item.id();
        match self.place_of(id) {
            Ok(_) => Err(OpenAiRefusal::at(
                "item.id",
                format!("must be unique, but {id:?} already exists"),
            )),
            Err(_) => Ok(()),
        }
    }

    /// Whether there is room for another item of this size.
    fn check_room_for(&self, bytes: usize) -> HandlerResult<()> {
        if self.items.len() < ITEMS_MAX && self.held_bytes + bytes <= MESSAGES_BYTES_MAX {
            return Ok(());
        }
        let detail = format!(
            "the session is full (limits: {ITEMS_MAX} items, {MESSAGES_BYTES_MAX} bytes of messages); delete \
             some items, or open another session"
        );
        Err(OpenAiRefusal::new(Code::BodyTooLarge, detail))
    }

    /// Adds a recording, whose transcript is not known yet.
    pub fn add_sound(&mut self, id: String) -> HandlerResult<Vec<EventBody>> {
        let previous_item_id = self.last_id();
        let heard = Part {
            kind: "input_audio",
            ..Part::default()
        };
        let item = Item::Message {
            id,
            object: "realtime.item",
            status: Status::Completed,
            role: "user",
            content: vec![heard],
        };
        self.check_room(&item)?;
        self.held_bytes += held_by(&item);
        self.items.push(item.clone());
        Ok(added(item, previous_item_id))
    }

    /// Sets the transcript of a recording.
    pub fn understood(&mut self, id: &str, text: &str) {
        let item = self.items.iter_mut().find(|item| item.id() == id);
        if let Some(Item::Message { content, .. }) = item
            && let Some(part) = content.first_mut()
        {
            let before = part.transcript.replace(text.to_owned());
            self.held_bytes = self.held_bytes + text.len() - before.map_or(0, |before| before.len());
        }
    }

    fn able(&self, param: &str, wanted: &[Modality]) -> HandlerResult<Modality> {
        match (wanted, &self.mute) {
            ([Modality::Text], _) => Ok(Modality::Text),
            ([Modality::Audio], None) => Ok(Modality::Audio),
            ([Modality::Audio], Some(reason)) => Err(OpenAiRefusal::new(Code::ModelMissing, reason.clone())),
            _ => Err(OpenAiRefusal::at(param, "must be [\"text\"] or [\"audio\"]")),
        }
    }

    fn place_of(&self, id: &str) -> HandlerResult<usize> {
        let place = self.items.iter().position(|item| item.id() == id);
        place.ok_or_else(|| OpenAiRefusal::at("item_id", format!("is {id:?}, but this item does not exist")))
    }

    fn set(&mut self, change: SessionChange) -> HandlerResult<()> {
        let mut session = self.session.clone();
        if let Some(kind) = change.kind.filter(|kind| kind != "realtime") {
            let reason = format!("must be \"realtime\", not {kind:?}");
            return Err(OpenAiRefusal::at("session.type", reason));
        }
        if let Some(model) = change.model.filter(|model| *model != session.model) {
            let reason = format!(
                "cannot change from `{}` to `{model}`; open another session",
                session.model
            );
            return Err(OpenAiRefusal::at("session.model", reason));
        }
        if let Some(wanted) = &change.output_modalities {
            session.output_modalities = [self.able("session.output_modalities", wanted)?];
        }
        if change
            .tool_choice
            .is_some_and(|choice| choice != "auto" && choice != "none")
        {
            let reason = "must be \"auto\" or \"none\", because client-side functions are not supported";
            return Err(OpenAiRefusal::at("session.tool_choice", reason));
        }
        if let Some(instructions) = change.instructions {
            session.instructions = instructions;
        }
        let input = change.audio.input;
        let output = change.audio.output;
        if let Some(format) = input.format {
            session.audio.input.format = pcm("session.audio.input.format", format)?;
        }
        if let Some(transcription) = input.transcription {
            spoken(transcription.as_ref())?;
            session.audio.input.transcription = transcription;
        }
        if let Some(detection) = input.turn_detection {
            session.audio.input.turn_detection = detection;
        }
        if let Some(format) = output.format {
            session.audio.output.format = pcm("session.audio.output.format", format)?;
        }
        if let Some(stated) = output.voice {
            session.audio.output.voice =
                voices::known(&stated).map_or_else(|| USUAL_VOICE.to_owned(), |voice| voice.to_string());
        }
        if let Some(speed) = output.speed {
            if !SPEED.contains(&speed) {
                let reason = format!("must be {} to {}, not {speed}", SPEED.start(), SPEED.end());
                return Err(OpenAiRefusal::at("session.audio.output.speed", reason));
            }
            session.audio.output.speed = speed;
        }
        self.session = session;
        Ok(())
    }
}

fn pcm(param: &str, format: AudioFormat) -> HandlerResult<AudioFormat> {
    if format.kind == "audio/pcm" && format.rate == SAMPLE_RATE_HZ {
        Ok(format)
    } else {
        let reason = format!(
            "must be `audio/pcm` at {SAMPLE_RATE_HZ} Hz, not `{}` at {} Hz",
            format.kind, format.rate
        );
        Err(OpenAiRefusal::at(param, reason))
    }
}

#[cfg(test)]
mod tests;
