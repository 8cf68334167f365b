//! The items of a session: reading them from events, their texts and their sizes. Pure.

use troupe_protocol::openai::realtime::server::{EventBody, Item, Part, Status};
use troupe_protocol::openai::realtime::{GivenItem, GivenPart};

use super::new_id;
use crate::error::{HandlerResult, OpenAiRefusal};
use crate::realtime::answered::MessageKey;

/// Memory of a part of a message besides its text.
pub(super) const PART_BYTES: usize = size_of::<Part>();

pub(super) fn added(item: Item, previous_item_id: Option<String>) -> Vec<EventBody> {
    vec![
        EventBody::ItemAdded {
            item: item.clone(),
            previous_item_id: previous_item_id.clone(),
        },
        EventBody::ItemDone {
            item,
            previous_item_id,
        },
    ]
}

pub(super) fn item_of(given: &GivenItem) -> HandlerResult<Item> {
    if given.kind != "message" {
        let reason = format!("must be \"message\", not {:?}", given.kind);
        return Err(OpenAiRefusal::at("item.type", reason));
    }
    let role = match given.role.as_deref() {
        Some("user") => "user",
        Some("assistant") => "assistant",
        Some("system") => "system",
        _ => {
            return Err(OpenAiRefusal::at(
                "item.role",
                "must be \"user\", \"assistant\" or \"system\"",
            ));
        }
    };
    let parts = given.content.iter().enumerate();
    let content: Vec<Part> = parts
        .map(|(place, part)| part_of(place, part))
        .collect::<HandlerResult<_>>()?;
    Ok(Item::Message {
        id: given.id.clone().unwrap_or_else(|| new_id("item")),
        object: "realtime.item",
        status: Status::Completed,
        role,
        content,
    })
}

fn part_of(place: usize, part: &GivenPart) -> HandlerResult<Part> {
    let kind = match part.kind.as_str() {
        "input_text" | "text" => "input_text",
        "output_text" => "output_text",
        "output_audio" => "output_audio",
        "input_audio" if part.transcript.is_some() => "input_audio",
        other => {
            let reason = format!("has the unsupported type {other:?}; only text is supported");
            return Err(OpenAiRefusal::at(format!("item.content[{place}]"), reason));
        }
    };
    Ok(Part {
        kind,
        text: part.text.clone(),
        transcript: part.transcript.clone(),
    })
}

/// Size of a message with all of its texts. The router limits the size of calls.
pub(super) fn held_by(item: &Item) -> usize {
    let Item::Message { id, content, .. } = item else {
        return 0;
    };
    let length = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let parts = content
        .iter()
        .map(|part| PART_BYTES + length(&part.text) + length(&part.transcript));
    id.len() + parts.sum::<usize>()
}

/// The person's messages among these items.
pub(super) fn message_keys(items: &[Item]) -> Vec<MessageKey> {
    let messages = items
        .iter()
        .filter(|item| matches!(item, Item::Message { role: "user", .. }));
    messages
        .map(|item| MessageKey::new(item.id(), &text_of(item)))
        .collect()
}

/// The text of a message.
pub(super) fn text_of(item: &Item) -> String {
    let Item::Message { content, .. } = item else {
        return String::new();
    };
    let texts = content
        .iter()
        .filter_map(|part| part.text.as_deref().or(part.transcript.as_deref()));
    texts.collect::<Vec<_>>().join("\n")
}
